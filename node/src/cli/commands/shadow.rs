//! `lockstep shadow`: plans beside a cluster that is in service, and compares the decisions. It changes nothing.

mod pacemaker;
mod release;

use std::path::PathBuf;
use std::time::Duration;

use lockstep_base::exit::Exit;
use lockstep_daemon::analysis::decisions::Difference;
use lockstep_engine::value::interval;
use serde::Serialize;

use crate::cli::shared::arguments::Target;
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::process::runtime;
use crate::cli::shared::{output, process};
use pacemaker::Pacemaker;
use release::Release;

/// Pause between two looks for new decisions.
const LOOK: Duration = Duration::from_secs(2);
/// Upper bound on the findings that are kept for `--json`. All of them are counted.
const MAX_FINDINGS: usize = 1000;

#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep shadow              compare with all decisions that Pacemaker has saved here\n  \
    lockstep shadow --for P3D    also with each new one, for three days or until Ctrl-C\n  \
    lockstep shadow --release    compare this program with the Lockstep that is running\n\n\
    Exit codes: 0 all decisions are the same, 1 some differ or could not be compared")]
pub(crate) struct Args {
    /// The folder with the inputs of Pacemaker's scheduler
    #[arg(default_value = "/var/lib/pacemaker/pengine")]
    folder: PathBuf,
    /// Use this crm_simulate of Pacemaker
    #[arg(long, value_name = "FILE", default_value = "/usr/sbin/crm_simulate")]
    crm_simulate: PathBuf,
    /// Compare with the release of a running Lockstep cluster instead of Pacemaker
    #[arg(long, conflicts_with_all = ["folder", "crm_simulate"])]
    release: bool,
    /// Keep comparing new decisions for this time, for example 12h or P3D
    #[arg(long = "for", value_name = "DURATION", value_parser = duration)]
    watch: Option<Duration>,
    /// Print the report as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

fn duration(text: &str) -> Result<Duration, &'static str> {
    let parsed = interval(text);
    parsed
        .valid
        .then(|| Duration::from_millis(parsed.ms.into()))
        .ok_or("use a duration, for example 12h or P3D")
}

/// The cluster manager whose decisions are in force.
trait Incumbent {
    const NAME: &'static str;
    /// Names one decision.
    type Input: std::fmt::Display;

    /// The inputs that are new since the last call, the oldest first.
    async fn new_inputs(&mut self) -> Result<Vec<Self::Input>, Failure>;

    /// Has both plan for an input. The error says why one of them could not.
    async fn compare(&self, input: &Self::Input) -> Result<Compared, String>;
}

/// Two plans for one input.
struct Compared {
    difference: Option<Difference>,
    /// Whether the incumbent had anything to do.
    has_actions: bool,
    /// How long the incumbent and this program took, if that is comparable.
    took: Option<[Duration; 2]>,
}

/// The result of all comparisons, as `--json` prints it.
#[derive(Debug, Default, Serialize)]
struct Report {
    decisions: u32,
    with_actions: u32,
    same: u32,
    different: u32,
    not_compared: u32,
    /// Total time to plan for the compared inputs, in microseconds.
    incumbent_us: u128,
    lockstep_us: u128,
    findings: Vec<Finding>,
}

/// An input with different decisions, or without a comparison.
#[derive(Debug, Serialize)]
#[serde(untagged)]
enum Finding {
    Different { input: String, difference: Difference },
    NotCompared { input: String, error: String },
}

impl Finding {
    fn text(&self, incumbent: &str) -> String {
        match self {
            Self::Different { input, difference } => {
                format!("{input}: DIFFERENT\n{}", difference.lines(incumbent, "this program"))
            }
            Self::NotCompared { input, error } => format!("{input}: not compared: {error}\n"),
        }
    }
}

impl Report {
    fn count(&mut self, input: String, compared: Result<Compared, String>) -> Option<Finding> {
        self.decisions += 1;
        let Compared { difference, has_actions, took } = match compared {
            Ok(compared) => compared,
            Err(error) => {
                self.not_compared += 1;
                return Some(Finding::NotCompared { input, error });
            }
        };
        let [theirs, ours] = took.unwrap_or_default();
        self.incumbent_us += theirs.as_micros();
        self.lockstep_us += ours.as_micros();
        self.with_actions += u32::from(has_actions);
        self.same += u32::from(difference.is_none());
        self.different += u32::from(difference.is_some());
        Some(Finding::Different { input, difference: difference? })
    }

    fn text(&self, incumbent: &str) -> String {
        let Self { decisions, with_actions, same, different, not_compared, .. } = self;
        let mut text = format!(
            "Decisions of {incumbent}: {decisions} ({with_actions} with actions)\n\
             The same: {same}, different: {different}, not compared: {not_compared}\n"
        );
        if self.incumbent_us > 0 {
            let [theirs, ours] = [self.incumbent_us, self.lockstep_us]
                .map(|us| us.div_ceil(u128::from(same + different) * 1000));
            let lead = format!(
                "{} ms {}",
                theirs.abs_diff(ours),
                if ours <= theirs { "sooner" } else { "later" }
            );
            text += &format!(
                "Mean time from input to plan: {ours} ms instead of crm_simulate's {theirs} ms, {lead}\n"
            );
        }
        text
    }
}

pub(crate) fn run(arguments: &Args) -> Outcome {
    // The machine is in service. Threads and processes that start later inherit the priority.
    let _ = rustix::process::nice(10);
    runtime(1)?.block_on(async {
        if arguments.release {
            shadow(Release::new(arguments.target.client()), arguments).await
        } else {
            shadow(Pacemaker::new(&arguments.folder, &arguments.crm_simulate)?, arguments).await
        }
    })
}

async fn shadow<I: Incumbent>(mut incumbent: I, arguments: &Args) -> Outcome {
    let mut signals = process::signals()?;
    let mut report = Report::default();
    tokio::select! {
        biased;
        _ = signals.wait_for(|count| *count > 0) => {}
        ended = follow(&mut incumbent, arguments, &mut report) => ended?,
    }
    if report.decisions == 0 {
        let hint =
            if arguments.release { "" } else { ": only a node that has been the DC saves them" };
        return Err(Failure::new(
            Exit::NoInput,
            format!("found no decisions of {}{hint}", I::NAME),
        ));
    }
    if arguments.json {
        output::json(&report)?
    } else {
        output::print(&report.text(I::NAME))?
    }
    if report.same == report.decisions { Ok(()) } else { Err(Failure::new(Exit::Error, "")) }
}

/// Compares the saved decisions, and new ones until the time is over. Findings are printed at once.
async fn follow<I: Incumbent>(incumbent: &mut I, arguments: &Args, report: &mut Report) -> Outcome {
    let until = tokio::time::Instant::now() + arguments.watch.unwrap_or_default();
    let mut inputs = incumbent.new_inputs().await?;
    loop {
        for input in inputs {
            let Some(finding) = report.count(input.to_string(), incumbent.compare(&input).await)
            else {
                continue;
            };
            if !arguments.json {
                output::print(&finding.text(I::NAME))?;
            } else if report.findings.len() < MAX_FINDINGS {
                report.findings.push(finding);
            }
        }
        if tokio::time::Instant::now() >= until {
            return Ok(());
        }
        tokio::time::sleep(LOOK).await;
        // A restart of the cluster must not end a trial of several days.
        inputs = incumbent
            .new_inputs()
            .await
            .inspect_err(|failure| output::remark(&failure.message))
            .unwrap_or_default();
    }
}
