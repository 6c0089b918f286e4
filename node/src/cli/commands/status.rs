//! `lockstep status`: shows problems, nodes, resources and the plan.

#[cfg(test)]
mod breakage_tests;
mod screen;
#[cfg(test)]
mod tests;
mod text;

use lockstep_base::clock::{self, Clock};
use lockstep_base::exit::Exit;
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{FencingText, ResourceStatus, Status};
use lockstep_engine::listing::{FencingEvent, Sections, StatusContext, status_text, status_xml};
use lockstep_engine::parse::Document;

use crate::cli::shared::arguments::{OutputAs, Target};
use crate::cli::shared::confirm::has_terminal;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::output;
use crate::cli::shared::process::runtime;
use crate::cli::shared::status_text::look::Look;
use crate::cli::shared::status_text::problems;
use crate::cli::shared::status_text::problems::sentence;
use crate::cli::shared::upgrade;
use text::{Focus, text};

/// Show problems and remedies, nodes, resources and the current plan.
///
/// Any controller can answer.
#[derive(Debug, clap::Args)]
#[command(long_about = None, after_help = "Examples:\n  \
    lockstep status                    problems first, then nodes, resources and the plan\n  \
    lockstep status web                only one resource or node\n  \
    lockstep status --check            one line and an exit code, for monitoring\n  \
    lockstep status --watch            update it after every event\n  \
    lockstep status --output-as=text   in crm_mon's format\n  \
    lockstep status --output-as=xml    in crm_mon's XML format")]
pub(crate) struct Args {
    #[command(flatten)]
    focus: Focus,
    #[command(flatten)]
    target: Target,
    /// Print JSON
    #[arg(long)]
    json: bool,
    /// Print one line for monitoring. Exit codes: 0 OK, 1 warnings, 2 errors; any other: no answer
    #[arg(long, conflicts_with_all = ["json", "output_as", "watch"])]
    check: bool,
    /// Print in the format of `crm_mon`
    #[arg(long, value_enum, conflicts_with = "json")]
    output_as: Option<OutputAs>,
    /// Keep it up to date, until q or Ctrl-C
    #[arg(long)]
    watch: bool,
}

/// Time that a controller waits for events before it answers, in milliseconds.
const WAIT_MS: u64 = 2_000;

pub(crate) fn run(arguments: Args) -> Outcome {
    let client = arguments.target.client();
    runtime(1)?.block_on(async {
        if arguments.check {
            return check(&client.status_with_problems().await?);
        }
        let first = arguments.look(&client).await?;
        first.upgrade.iter().for_each(|steps| output::remark(steps));
        let has_screen = has_terminal() && Look::of_stdout().columns.is_some() && !arguments.json;
        match (arguments.watch, has_screen) {
            (false, _) => output::print(&first.text),
            (true, false) => arguments.follow(&client, first).await,
            (true, true) => tokio::select! {
                ended = arguments.keep_on_screen(&client) => ended,
                () = screen::quit() => Ok(()),
            },
        }
    })
}

/// The output for the status at a log index.
struct Seen {
    text: String,
    index: u64,
    /// What the user has to do, if the controller runs 0.1.
    upgrade: Option<String>,
}

impl Args {
    async fn look(&self, client: &Client) -> Result<Seen, Failure> {
        // crm_mon's formats have no place for problems, and finding them costs a run of the engine.
        let status = match self.output_as {
            Some(_) => client.status().await?,
            None => client.status_with_problems().await?,
        };
        let names = || {
            status
                .resources
                .iter()
                .flat_map(ResourceStatus::names)
                .chain(status.all_nodes().map(|node| node.name.as_str()))
        };
        if let Some(name) =
            self.focus.name.as_ref().filter(|name| !names().any(|known| known == *name))
        {
            return Err(crate::cli::shared::lookup::no_such(
                "resource or node",
                name,
                names(),
                "lockstep status",
            ));
        }
        let text = match self.output_as {
            Some(form) => as_crm_mon(
                &crate::cli::shared::live::parse_cib(&client.cib_with_pending().await?)?,
                &status,
                form,
            )?,
            None if self.json => {
                serde_json::to_string_pretty(&status)
                    .map_err(|error| Failure::new(Exit::Software, error))?
                    + "\n"
            }
            None => {
                text(&status, &self.focus, Look::of_stdout())
                    + &super::cluster::links::summary(client, self.focus.verbose).await
            }
        };
        Ok(Seen { text, index: status.controller.applied, upgrade: upgrade::steps_for(&status) })
    }

    /// Prints every new status below the last one.
    async fn follow(&self, client: &Client, mut last: Seen) -> Outcome {
        output::print(&last.text)?;
        loop {
            // The controller's own problems may change without an event.
            client.events(last.index, WAIT_MS).await?;
            let seen = self.look(client).await?;
            if seen.text != last.text {
                output::print(&seen.text)?;
            }
            last = seen;
        }
    }

    /// Also outlasts a restart of the controller.
    async fn keep_on_screen(&self, client: &Client) -> Outcome {
        loop {
            match self.look(client).await {
                Ok(Seen { text, index, .. }) => {
                    screen::draw(&text)?;
                    if client.events(index, WAIT_MS).await.is_ok() {
                        continue;
                    }
                }
                Err(Failure { message, .. }) => screen::draw(&message)?,
            }
            tokio::time::sleep(std::time::Duration::from_millis(WAIT_MS)).await;
        }
    }
}

/// The status in the format of `crm_mon`, with the leader as its DC.
pub(crate) fn as_crm_mon(
    cib: &Document,
    status: &Status,
    form: OutputAs,
) -> Result<String, Failure> {
    let version = env!("CARGO_PKG_VERSION");
    let mut cib = cib.clone();
    if let Some(at) = status.configured_at {
        let root = cib.root();
        cib.set_attr(root, "cib-last-written", &clock::zone().ctime(at));
    }
    let cib = &cib;
    let leader = status.controller.leader_node.as_deref();
    let fenced: Vec<_> = status.fencing.iter().rev().map(fenced).collect();
    let asked = StatusContext {
        request: "crm_mon -1 --output-as=xml",
        fenced: &fenced,
        stack: "lockstep",
        leader: leader.map(|name| (name, version)),
        at: Clock::start().unix_s(),
        zone: &clock::zone(),
    };
    let sections = Sections { failures: true, attributes: false, pending: true };
    match form {
        OutputAs::Text => status_text(cib, &asked, sections),
        OutputAs::Xml => status_xml(cib, &asked).map(|document| document.to_xml()),
    }
    .map_err(|error| Failure::new(Exit::Config, error))
}

/// A fencing in `crm_mon`'s terms, requested by the leader.
pub(crate) fn fenced(record: &FencingText) -> FencingEvent {
    let FencingText { at, target, action, by, succeeded, detail, .. } = record;
    FencingEvent {
        action: action.clone(),
        target: target.clone(),
        client: "lockstep".to_owned(),
        origin: by.clone().unwrap_or_default(),
        delegate: by.clone(),
        completed: *at,
        failure: (!succeeded).then(|| detail.clone()),
    }
}

/// Prints one line about problems. The exit codes are those of monitoring plug-ins.
fn check(status: &Status) -> Outcome {
    let problems = problems::problems(status);
    let headline = status.headline.iter().map(|headline| headline.severity.as_str());
    let severities: Vec<&str> =
        problems.iter().map(|problem| problem.severity.as_str()).chain(headline).collect();
    let (word, exit) = match severities {
        all if all.contains(&"error") => ("CRITICAL", Exit::Critical),
        all if all.contains(&"warning") => ("WARNING", Exit::Error),
        _ => ("OK", Exit::Ok),
    };
    let severe = problems.iter().filter(|one| one.severity != "notice");
    let severe: Vec<String> = severe.map(sentence).collect();
    let line = match (&severe[..], &status.headline) {
        ([], Some(headline)) => headline.text.clone(),
        ([], None) => format!("cluster {}", status.cluster),
        // A monitoring system takes what follows a `|` for numbers.
        _ => severe.join("; ").replace('|', "/"),
    };
    let line = match &status.reserve {
        Some(reserve) if severe.is_empty() && !reserve.outdated => {
            format!("{line}; {}", reserve.text)
        }
        _ => line,
    };
    output::print(&format!("{word}: {line}\n"))?;
    match exit {
        Exit::Ok => Ok(()),
        exit => Err(Failure::new(exit, "")),
    }
}
