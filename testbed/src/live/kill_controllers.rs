//! Kills controllers at random moments, and checks the safety rules.
//!
//! The cluster consists of three controllers and three executors, as real processes. Each round
//! changes the configuration, so that resources restart or move, and kills one or two controllers
//! with SIGKILL at a moment that the seed decides. Then they are restarted. The rules are checked
//! after each round, from what the processes themselves recorded:
//!
//! | rule | holds if | read from |
//! |---|---|---|
//! | 1 | no primitive was ever active on two nodes | the agents' witness |
//! | 3 | every acknowledged change is there, on every controller | the controllers' CIBs |
//! | 5 | states and graphs are equal at equal indices | the controllers' digests, all the time |
//! | – | nothing was run twice | the executors' journals, the witness |
//!
//! Unlike the [`scenarios`](crate::live::scenarios), this needs no rights and no hosts of its own: the
//! processes are those of `lockstep demo`, and only controllers fail.
//!
//! The schedule follows from the seed. Its effect also depends on the speed of the processes, so
//! the same seed finds the same problem often, not always.

mod change;
pub mod schedule;
mod story;

use std::path::PathBuf;

use lockstep_daemon::api::client::ClientError;
use lockstep_daemon::host::config::Timers;
use lockstep_node::cli::local_cluster::{LocalCluster, LocalClusterError, cluster};

use crate::live::observer::ledger::Violation;
use schedule::Schedule;
use story::Story;

/// The settings of a run.
#[derive(Clone, Debug)]
pub struct KillSettings {
    /// Seed of the whole schedule.
    pub seed: u64,
    /// Number of rounds.
    pub rounds: usize,
    /// An empty folder, for all files of the run.
    pub folder: PathBuf,
}

/// Why a run failed.
#[derive(Debug, thiserror::Error)]
pub enum Broken {
    /// Controllers differ, or lost an acknowledged change.
    #[error(transparent)]
    Violation(#[from] Violation),
    /// The traces of agents and executors contradict a rule.
    #[error("{rule}: {how}")]
    Evidence { rule: &'static str, how: String },
    /// Something that must happen did not.
    #[error("waited {seconds} s in vain until {what}\n{standing}")]
    InVain {
        seconds: u64,
        /// The event that did not come.
        what: String,
        /// The state of every controller, one a line.
        standing: String,
    },
    /// A controller ended that was not killed.
    #[error("the controller of {node}: {how}\n{log}")]
    Ended {
        node: String,
        /// Its exit status or signal.
        how: String,
        /// The end of its log.
        log: String,
    },
    /// A controller refused a change that is right.
    #[error("a change was refused: {0}")]
    Refused(ClientError),
    /// A controller told something that cannot be read.
    #[error("the controller of {node} told nonsense: {how}")]
    Nonsense { node: String, how: String },
    /// The cluster could not be started.
    #[error(transparent)]
    LocalCluster(#[from] LocalClusterError),
    /// The system refuses to start threads.
    #[error("cannot start threads: {0}")]
    Threads(std::io::Error),
}

/// Runs the scenario, telling what happens line by line.
///
/// # Errors
/// The first thing that does not hold.
pub fn run(settings: &KillSettings, tell: &dyn Fn(&str)) -> Result<(), Broken> {
    let mut cluster = cluster::built_in();
    cluster.name = "kill-controllers".to_owned();
    // Executors are never killed here, and without fencing a node that is wrongly taken for lost
    // would run its resources beside those that replace them: a busy machine must not look dead.
    cluster.timers = Timers { silence_ms: 5_000, node_lost_ms: 30_000, ..Timers::default() };
    let schedule = Schedule::new(settings.seed, settings.rounds);
    tell(&format!("seed {}", settings.seed));
    for round in &schedule.rounds {
        tell(&format!("  {round}"));
    }
    let runtime = crate::base::runtime::runtime(2).map_err(Broken::Threads)?;
    runtime.block_on(async {
        let local = LocalCluster::start(&settings.folder, &cluster)?;
        let mut story = Story::new(local, tell);
        let ended = story.play(&schedule).await;
        story.stop().await;
        ended
    })
}
