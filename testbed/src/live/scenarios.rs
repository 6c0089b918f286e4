//! Scenarios: a cluster on hosts, an event, and the expected result.
//!
//! Every scenario begins with a cluster in which everything runs. At the end, all faults are
//! removed, the cluster has settled, and all safety rules are checked against records made outside
//! of the cluster.

pub mod cib;
mod drills;
mod everyday;
mod founding;
mod harmless;
mod levers;
mod load;
mod members;
mod plans;
pub mod story;
mod two_nodes;
mod unfenced;
mod workload;

use std::path::Path;
use std::pin::Pin;

use crate::live::faults::Which;
use crate::record::report::chronicle::{Chronicle, Kind};
use crate::record::report::graph::PlanGraph;
pub use story::StorySettings;
use story::{Broken, Story, Told};

/// A scenario under way.
type Going<'s> = Pin<Box<dyn Future<Output = Told> + 's>>;

/// The ways to play a scenario.
#[derive(Clone, Copy)]
enum Play {
    /// As it is written.
    Written(for<'s> fn(&'s mut Story) -> Going<'s>),
    /// As it is written, and nothing after it: rules are broken on purpose.
    Canary(for<'s> fn(&'s mut Story) -> Going<'s>),
    /// A fault of a kind strikes while clients are at work.
    Under(Which),
}

#[derive(Clone)]
pub struct Scenario {
    pub name: String,
    /// Description in one line.
    pub about: String,
    play: Play,
    /// Number of further hosts that are no part of the cluster in the beginning.
    spare: usize,
    /// Number of hosts in the cluster; `None` leaves it to the settings.
    nodes: Option<usize>,
}

/// A written scenario: its name, what happens, and how.
macro_rules! written {
    ($($name:literal, $about:literal, $play:path;)*) => {
        vec![$(Scenario {
            name: $name.to_owned(),
            about: $about.to_owned(),
            play: Play::Written(|story| Box::pin($play(story))),
            spare: 0,
            nodes: None,
        }),*]
    };
}

#[must_use]
pub fn all() -> Vec<Scenario> {
    let mut all = written! {
        "levers", "hosts and links: do they lose what they should, and only that?", levers::levers;
        "start", "all hosts lose their power, and come back at once", everyday::start;
        "stop", "a controller is asked to stop: what runs there moves, and it comes back", everyday::stop;
        "simultaneous", "all are asked to stop at once, and started at once", everyday::simultaneous;
        "start-one-by-one", "all are asked to stop, and started one after the other", everyday::start_one_by_one;
        "stop-one-by-one", "they are asked to stop one after the other", everyday::stop_one_by_one;
        "restart-one-by-one", "all are restarted, one after the other", everyday::restart_one_by_one;
        "partial-start", "a controller is asked to stop while it starts", everyday::partial_start;
        "near-quorum", "controllers stop and start around the loss of the quorum", everyday::near_quorum;
        "standby", "a node is put into standby, and back", everyday::standby;
        "maintenance", "a service dies on a node in maintenance", everyday::maintenance;
        "move", "a resource is moved by hand, and let go again", everyday::moving;
        "component-failure", "the process of a service is killed: it is recovered", everyday::component_failure;
        "fencing", "an operator has a node fenced", everyday::fencing;
        "power-cut", "a host loses its power and what it had not synced: fenced, then recovered", everyday::power_cut;
        "split-brain", "the host of a service is cut off: fencing decides", everyday::split_brain;
        "no-quorum", "no host hears any other: all stop what they run", everyday::no_quorum;
        "reattach", "all controllers die: services do not care", everyday::reattach;
        "resynchronise", "a controller misses changes of the configuration", everyday::resynchronise;
        "pause", "hosts with the timers of a cloud are frozen for 10 s: nothing moves", harmless::pause;
        "link-cut", "each of two links is cut during a plan: nothing else moves", harmless::link_cut;
        "closed-port", "a firewall closes the port of one host after the other: nothing moves", harmless::closed_port;
        "hasty", "all are asked to stop and started, and asked again within the second", members::hasty;
        "rolling-upgrade", "hosts are upgraded one by one, from --program to this one", members::rolling_upgrade;
        "mixture", "faults of any kind, while clients change the configuration", load::mixture;
    };
    let with_one_more = written! {
        "worker-start", "a machine joins as a worker, and its executor is restarted", members::worker_start;
        "worker-move", "a resource is moved to a worker, and back", members::worker_move;
        "worker-failure", "a service dies on a worker: it is recovered", members::worker_failure;
        "worker-fencing", "a worker loses its power: fenced, then recovered", members::worker_fencing;
        "join-leave", "controllers join and leave, while clients change the configuration", load::join_and_leave;
    };
    all.extend(with_one_more.into_iter().map(|scenario| Scenario { spare: 1, ..scenario }));
    let of_two = written! {
        "two-death", "one of two hosts loses its power: the other one continues", two_nodes::one_dies;
        "two-cut", "two hosts do not hear each other: one is to survive", two_nodes::cut_with_delay;
        "two-race", "two hosts do not hear each other: the first one survives", two_nodes::cut_without_delay;
        "two-flapping", "the cable between two hosts flaps for a minute", two_nodes::flapping;
        "two-blackout", "power fails for both of two hosts, and one comes back first", two_nodes::both_die;
        "two-survivor", "one of two hosts dies; the survivor is started again, alone", two_nodes::survivor_restarts;
        "two-pause", "each of two hosts is frozen for 10 s, with the timers of a cloud", harmless::pause;
        "two-link-cut", "each of two links between two hosts is cut during a plan", harmless::link_cut;
        "two-closed-port", "a firewall closes the port of each of two hosts in turn", harmless::closed_port;
        "two-closed-alone", "one of two hosts has a closed port; the other one leaves, dies, and returns", two_nodes::closed_and_alone;
    };
    all.extend(of_two.into_iter().map(|scenario| Scenario { nodes: Some(2), ..scenario }));
    let with_witness = written! {
        "two-witness", "two hosts lose their witness, then one of them", two_nodes::witness_lost;
    };
    all.extend(with_witness.into_iter().map(|scenario| Scenario {
        nodes: Some(2),
        spare: 1,
        ..scenario
    }));
    all.extend(written! {
        "drill-machine", "a host dies: it ends as its drill predicts", drills::machine;
        "drill-service", "a service dies: it ends as its drill predicts", drills::service;
    });
    let of_five = written! {
        "drill-pair", "two of five hosts die: it ends as their drill predicts", drills::pair;
        "drill-rack", "the hosts of a rack die: it ends as their drill predicts", drills::rack;
    };
    all.extend(of_five.into_iter().map(|scenario| Scenario { nodes: Some(5), ..scenario }));
    all.push(Scenario {
        name: "canary".to_owned(),
        about: "the power switch lies: the checkers must find what follows".to_owned(),
        play: Play::Canary(|story| Box::pin(levers::canary(story))),
        spare: 0,
        nodes: None,
    });
    all.push(Scenario {
        name: "two-unfenced".to_owned(),
        about: "two hosts without fencing: one dies; then both go on alone, and meet again"
            .to_owned(),
        play: Play::Canary(|story| Box::pin(unfenced::dies_and_splits(story))),
        spare: 0,
        nodes: Some(2),
    });
    all.extend(Which::ALL.iter().map(|&which| Scenario {
        name: format!("load-{}", which.name()),
        about: format!("{}, while clients change the configuration", which.about()),
        play: Play::Under(which),
        spare: 0,
        nodes: None,
    }));
    all
}

/// The scenario of a name.
#[must_use]
pub fn find(name: &str) -> Option<Scenario> {
    all().into_iter().find(|scenario| scenario.name == name)
}

/// The result of a run.
#[derive(Debug)]
pub struct Run {
    /// The reason why the run failed, if it did.
    pub broken: Option<Broken>,
    /// Events of the run.
    pub chronicle: Chronicle,
    /// Counts of what was checked, by name.
    pub figures: Vec<(&'static str, usize)>,
    /// The latest plans.
    pub plans: Vec<PlanGraph>,
}

impl Scenario {
    /// Runs it to its end, and cleans up.
    ///
    /// # Errors
    /// If no runtime can be created.
    pub fn run(&self, settings: &StorySettings) -> std::io::Result<Run> {
        let runtime = crate::base::runtime::runtime(2)?;
        let chronicle = Chronicle::begin(settings.aloud);
        let settings =
            &StorySettings { nodes: self.nodes.unwrap_or(settings.nodes), ..settings.clone() };
        let (mut figures, mut plans) = (Vec::new(), Vec::new());
        let ended = runtime.block_on(async {
            let mut story = Story::begin(settings, self.spare, chronicle.clone())?;
            let ended = self.tell(&mut story).await;
            let (made, wrong) = story.plans().await;
            figures.extend(story.figures());
            figures.push(("plans made again", made.len()));
            plans = made;
            let ended = ended.and_then(|()| story::ensure(wrong.is_empty(), wrong.join("\n")));
            ended.map_err(|broken| story.broken_by(broken))
        });
        if let Err(broken) = &ended {
            chronicle.note(Kind::Violation, None, broken.to_string());
        }
        Ok(Run { broken: ended.err(), chronicle, figures, plans })
    }

    async fn tell(&self, story: &mut Story) -> Told {
        story.found().await?;
        story.step(format!("scenario {}: {}", self.name, self.about));
        match self.play {
            Play::Written(play) => play(story).await?,
            Play::Canary(play) => return play(story).await,
            Play::Under(which) => load::under(story, which).await?,
        }
        story.conclude().await
    }
}

/// Removes what only matters after a failure.
///
/// # Errors
/// If it cannot be removed.
pub fn tidy(folder: &Path) -> std::io::Result<()> {
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() && entry.file_name() != "shared" {
            std::fs::remove_dir_all(entry.path())?;
        }
    }
    std::fs::remove_dir_all(folder.join("shared/bin"))
}
