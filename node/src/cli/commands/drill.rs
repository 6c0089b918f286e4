//! `lockstep drill`: predicts what would happen if machines or services failed.

pub(crate) mod text;

use std::collections::BTreeMap;
use std::path::PathBuf;

use lockstep_base::clock;
use lockstep_base::exit::Exit;
use lockstep_daemon::analysis::drill::{Baseline, DrillError, Scenario};
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::{Drill, DrillConditions, DrillKind, Drills};
use lockstep_engine::simulate::execution_date;

use crate::cli::shared::arguments::Target;
use crate::cli::shared::cib_file::{self};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::live::Live;
use crate::cli::shared::output;

#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    lockstep drill                        play all failures; nothing is changed\n  \
    lockstep drill --what n2,n3           play one failure, and show its steps\n  \
    lockstep drill --what rack=7          lose all machines with this attribute\n  \
    lockstep drill --cib new.xml --check  test a configuration without a cluster\n\n\
    To preview a change, add --dry-run to its command.")]
pub(crate) struct Args {
    /// Play only this failure: machines, an attribute of machines, a service or a saved incident
    #[arg(long, value_name = "FAILURE")]
    what: Option<String>,
    /// Use the CIB in FILE instead of the running cluster
    #[arg(long, value_name = "FILE")]
    cib: Option<PathBuf>,
    /// Exit with code 1 unless the loss of any one machine (or the failure of --what) is survived
    #[arg(long)]
    check: bool,
    /// Print as JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    target: Target,
}

impl From<DrillError> for Failure {
    fn from(error: DrillError) -> Self {
        let exit = match error {
            DrillError::Config(_) => Exit::Config,
            DrillError::Unknown(_) => Exit::NoSuch,
            DrillError::Engine => Exit::Software,
        };
        Self::new(exit, error)
    }
}

pub(crate) fn run(arguments: &Args) -> Outcome {
    let Args { what, cib, check, json, target } = arguments;
    let (baseline, played) = match cib {
        Some(file) => {
            let cib = cib_file::read_upgraded(file)?;
            let now = execution_date(&cib).map_or_else(Live::now, clock::local);
            (Baseline::new(cib, now, DrillConditions::default())?, Drills::default())
        }
        None => {
            let live = Live::new(target)?;
            (
                Baseline::new(live.cib()?, Live::now(), live.ask(Client::drill_conditions)?)?,
                live.ask(Client::drills)?,
            )
        }
    };
    let drills = match what {
        Some(what) => vec![baseline.play(&baseline.scenario(what)?)?],
        None => {
            let mut scenarios = baseline.scenarios();
            // There is a drill for each service, so all of them together take quadratic time.
            scenarios.retain(|scenario| !check || *json || scenario.kind == DrillKind::Machine);
            play_missing(&baseline, &scenarios, played.current)?
        }
    };
    match (what, json) {
        (_, true) => output::json(&drills)?,
        (Some(_), false) => output::print(&text::one(&drills[0]))?,
        (None, false) => output::print(&text::all(&drills, &baseline.repair(&drills)))?,
    }
    let mut required =
        drills.iter().filter(|drill| what.is_some() || drill.kind == DrillKind::Machine);
    if *check && !required.all(Drill::is_survived) {
        return Err(Failure::new(Exit::Error, ""));
    }
    Ok(())
}

/// The drills of some scenarios. Those that the controller has not got to yet are played here.
fn play_missing(
    baseline: &Baseline,
    scenarios: &[Scenario],
    played: Vec<Drill>,
) -> Result<Vec<Drill>, DrillError> {
    let mut played: BTreeMap<_, _> =
        played.into_iter().map(|drill| (drill.what.clone(), drill)).collect();
    let results = (1..).zip(scenarios).map(|(number, scenario)| {
        output::progress(&format!("drill {number} of {}", scenarios.len()));
        match played.remove(&scenario.what) {
            Some(drill) => Ok(drill),
            None => Ok(Drill { steps: Vec::new(), ..baseline.play(scenario)? }),
        }
    });
    let drills = results.collect();
    output::progress("");
    drills
}
