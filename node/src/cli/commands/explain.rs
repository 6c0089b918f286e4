//! `lockstep explain`: explains what the cluster does, and what it does not do.

mod wire;

use std::path::PathBuf;
use std::time::Duration;

use lockstep_base::clock::thread_time;
use lockstep_base::exit::Exit;
use lockstep_daemon::analysis::problems::{Problem, Seen};
use lockstep_daemon::analysis::problems::{capacity, replicas};
use lockstep_daemon::analysis::remedies::prove;
use lockstep_daemon::api::types::TroubleText;
use lockstep_daemon::server::http::happening;
use lockstep_engine::Cluster;
use lockstep_engine::explain::{Explainer, Unknown, quoted};
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_model::command_line::CommandLine;

use super::simulate;
use crate::cli::shared::arguments::Target;
use crate::cli::shared::cib_file;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output::print;
use crate::cli::shared::status_text::look::Look;
use crate::cli::shared::status_text::plan::waits;
use crate::cli::shared::status_text::problems::problems_text;

/// Processor time for trying remedies.
const TIME_FOR_PROOFS: Duration = Duration::from_secs(10);

/// Explain where a resource runs, why not elsewhere, and why an action happens
#[derive(Clone, Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
        lockstep explain -x cib.xml                      everything that happens or is wrong\n  \
        lockstep explain -x cib.xml vip                  why vip runs there, and not on the other nodes\n  \
        lockstep explain -x cib.xml vip --node node2     … only for node2\n  \
        lockstep explain -x cib.xml --node node2         what is wrong with node2\n  \
        lockstep explain -x cib.xml --action vip_stop_0  why an action happens, or cannot happen\n  \
        lockstep explain -L vip                          the same for the running cluster\n\n\
        For something that has already happened, use `history explain`.")]
pub(crate) struct Args {
    #[command(flatten)]
    question: Question,
    /// Ask about the running cluster (the default on a terminal)
    #[arg(short = 'L', long, conflicts_with_all = ["xml_file", "xml_pipe"])]
    live: bool,
    #[command(flatten)]
    target: Target,
    /// Read the CIB from FILE (plain or .bz2)
    #[arg(short = 'x', long, value_name = "FILE")]
    xml_file: Option<PathBuf>,
    /// Read the CIB from standard input (the default, except on a terminal)
    #[arg(short = 'p', long)]
    xml_pipe: bool,
    /// Explain for DATETIME (ISO 8601) instead of the current time
    #[arg(short = 't', long, value_name = "DATETIME")]
    set_datetime: Option<String>,
}

// What to explain, and how.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Question {
    /// The resource
    pub(crate) resource: Option<String>,
    /// The node; with a resource, explain only this node
    #[arg(short = 'N', long, value_name = "NODE")]
    pub(crate) node: Option<String>,
    /// The action's key in the transition graph (RSC_TASK_MS, stonith-NODE-OPERATION, …)
    #[arg(long, value_name = "KEY", conflicts_with = "resource")]
    pub(crate) action: Option<String>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

impl From<Unknown> for Failure {
    fn from(unknown: Unknown) -> Self {
        Failure::new(Exit::NoSuch, format!("explain: {unknown}"))
    }
}

/// Runs the command.
pub(crate) fn run(args: &Args) -> Outcome {
    let named =
        |failure: Failure| Failure::new(failure.exit, format!("explain: {}", failure.message));
    let has_input = args.xml_file.is_some() || args.xml_pipe;
    if args.live || (!has_input && cib_file::asks_cluster_by_default()) {
        return about_live(&args.question, &args.target, args.set_datetime.as_deref())
            .map_err(named);
    }
    let (name, cib) = simulate::read(args.xml_file.as_deref()).map_err(named)?;
    let now = simulate::effective_time(args.set_datetime.as_deref(), &cib)?;
    about(&args.question, &name, &cib, now, &args.again())
}

impl Args {
    /// The command that explains a resource in the same CIB at the same time, without the resource.
    fn again(&self) -> String {
        let mut command = "lockstep explain".to_owned();
        match &self.xml_file {
            Some(file) => command += &format!(" -x {}", quoted(&file.to_string_lossy())),
            None => command += " -p",
        }
        if let Some(time) = &self.set_datetime {
            command += &format!(" -t {}", quoted(time));
        }
        command
    }
}

/// Explains the running cluster, beginning with the actions that it waits for.
pub(crate) fn about_live(question: &Question, target: &Target, time: Option<&str>) -> Outcome {
    let live = Live::new(target)?;
    let cib = live.cib()?;
    let plan = live.status()?.plan;
    let now = match time {
        Some(_) => simulate::effective_time(time, &cib)?,
        None => Live::now(),
    };
    let under_way = plan.as_ref().and_then(waits);
    explain(question, "the cluster's CIB", &cib, now, (under_way, LIVE))
}

/// The command that explains a resource of the running cluster, without the resource.
pub(crate) const LIVE: &str = "lockstep explain -L";

/// Explains what the engine decides for a CIB at a given time. `again` is the command that explains a
/// resource in this CIB, without the resource.
pub(crate) fn about(
    question: &Question,
    name: &str,
    cib: &Document,
    now: Timestamp,
    again: &str,
) -> Outcome {
    explain(question, name, cib, now, (None, again))
}

fn explain(
    question: &Question,
    name: &str,
    cib: &Document,
    now: Timestamp,
    (under_way, again): (Option<String>, &str),
) -> Outcome {
    let config = |error| Failure::new(Exit::Config, format!("explain: {name}: {error}"));
    let cluster = Cluster::read(cib, now).map_err(config)?;
    let decided = cluster.decide_with_ledger(cib, now);
    let explainer = Explainer::new(&cluster, cib, &decided, now);
    let mut answer = answer(question, &explainer, (&cluster, cib, now))?;
    if let Some(under_way) = under_way {
        let (initial, rest) = under_way.split_at(1);
        let line = format!("{}{rest}.\n", initial.to_uppercase());
        let gap = if answer.text.is_empty() { "" } else { "\n" };
        answer.text = format!("{line}{gap}{}", answer.text);
        if let Some(fields) = answer.json.as_object_mut() {
            fields.insert("under_way".to_owned(), under_way.into());
        }
    }
    if question.is_general() {
        let is_live = again == LIVE;
        let seen =
            Seen { is_live, cib, cluster: &cluster, decided: &decided, explainer: &explainer };
        let problems = seen.problems(&[]).into_iter().map(|problem| asked_again(problem, again));
        answer.begin_with(problems.map(TroubleText::from));
    }
    if question.json {
        let text = serde_json::to_string_pretty(&answer.json)
            .map_err(|error| Failure::new(Exit::Software, error))?;
        print(&format!("{text}\n"))
    } else {
        print(&answer.text)
    }
}

/// Has a problem's command ask about the same CIB, not about the running cluster.
fn asked_again(problem: Problem, again: &str) -> Problem {
    let resource = problem.command.as_deref().and_then(|command| {
        let arguments = command.strip_prefix(LIVE)?;
        Some(format!("{again}{arguments}"))
    });
    match resource {
        Some(command) => problem.helped_by(CommandLine::already_quoted(command)),
        None => problem,
    }
}

impl Question {
    /// Whether nothing in particular was asked for.
    fn is_general(&self) -> bool {
        self.resource.is_none() && self.node.is_none() && self.action.is_none()
    }
}

/// An answer as text and as JSON.
struct Answer {
    text: String,
    json: serde_json::Value,
}

impl Answer {
    /// Adds problems before the explanation of what happens.
    fn begin_with(&mut self, problems: impl Iterator<Item = TroubleText>) {
        let problems: Vec<_> = problems.collect();
        let mut text = String::new();
        text += &problems_text(&problems, Look::of_stdout());
        if self.text.is_empty() {
            self.text = if problems.iter().any(|problem| problem.severity == "error") {
                "The cluster cannot solve this by itself.\n"
            } else {
                "Nothing to do.\n"
            }
            .to_owned();
        }
        self.text = text + &self.text;
        self.json["amiss"] = serde_json::json!(problems);
    }
}

fn answer(
    question: &Question,
    explainer: &Explainer<'_>,
    (cluster, cib, now): (&Cluster, &Document, Timestamp),
) -> Result<Answer, Failure> {
    let node = question.node.as_deref();
    let node = node.map(|name| explainer.find_node(name)).transpose()?;
    if let Some(key) = &question.action {
        let found = explainer.find_actions(key, node)?;
        let explained: Vec<_> = found.into_iter().map(|id| explainer.action(id)).collect();
        return Ok(Answer {
            text: explained.iter().map(|action| action.text()).collect(),
            json: explained.iter().map(wire::action).collect(),
        });
    }
    match (&question.resource, node) {
        (Some(name), only) => {
            let id = explainer.find_resource(name)?;
            let mut explained = explainer.resource(id, only);
            let until = thread_time() + TIME_FOR_PROOFS;
            let proof = prove(cib, now, name, &|| thread_time() < until);
            let for_room = capacity::remedies(cluster, explainer, id);
            let by_hand = Vec::from_iter(replicas::remedy(cib, cluster, id, now));
            explained.remedies = [for_room, by_hand, proof.remedies(explained.remedies)].concat();
            Ok(Answer { text: explained.text(), json: wire::proved(&explained, &proof) })
        }
        (None, Some(node)) => {
            let explained = explainer.node(node);
            Ok(Answer { text: explained.text(), json: wire::node(&explained) })
        }
        (None, None) => Ok(everything(explainer, question.json)),
    }
}

/// Selects each resource that an action changes or that runs nowhere, and each node with a problem.
fn everything(explainer: &Explainer<'_>, is_for_json: bool) -> Answer {
    let nodes = explainer.all_nodes().map(|node| explainer.node(node));
    let nodes: Vec<_> = nodes.filter(|node| !node.usable || !node.actions.is_empty()).collect();
    let resources: Vec<_> =
        if is_for_json { explainer.unsettled().collect() } else { explainer.changing().collect() };
    Answer {
        // Where nothing happens, the problems say enough.
        text: happening(&nodes, &resources),
        json: serde_json::json!({
            "nodes": nodes.iter().map(wire::node).collect::<Vec<_>>(),
            "resources": resources.iter().map(wire::resource).collect::<Vec<_>>(),
        }),
    }
}
