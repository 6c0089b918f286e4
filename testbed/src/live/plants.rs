//! Plants bugs of the simulator on real hosts.
//!
//! No build of Lockstep contains any of them. Hosts run the testbed's own program under another
//! name ([`main`]), and `/testbed/planted` selects the bug: a policy around the engine, or
//! something that it does to its host. Disks that lie and clocks that differ come from the library
//! in front of the C library (`hosts/levers.c`), and a fence agent that hides failures from
//! `hosts/power.rs`.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::Path;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::Document;
use lockstep_engine::time::{Date, Timestamp};
use lockstep_model::cluster::plan::policy::{ActionResult, Planned, Policy};
use lockstep_node::cli;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::live::hosts::levers::Levers;
use lockstep_sim::policy::{self, SharedClock};
use lockstep_sim::{BUGS, Bug};

#[cfg(test)]
mod tests;

/// The file with the name of the planted bug, as hosts see it.
const PLANTED: &str = "/testbed/planted";
/// The clocks of two hosts differ by so much: certificates allow for less than an hour in all.
const APART_MS: i64 = 15 * 60_000;
/// The delay of syncs that were reported as done, for [`Bug::AckBeforeWrite`].
const LATE_MS: i64 = 2_000;
/// Pause between two looks of an executor for its controller, whose loss it should not care about.
const LOOKS_EACH: Duration = Duration::from_millis(200);

/// A bug that hosts can have, and a scenario that finds it.
#[derive(Clone, Copy, Debug)]
pub struct Plant {
    pub bug: Bug,
    /// The scenario that finds it, often at the first seed.
    pub scenario: &'static str,
    /// Whether it needs the library of levers, which only a C compiler makes.
    pub needs_levers: bool,
}

const fn plant(bug: Bug, scenario: &'static str, needs_levers: bool) -> Plant {
    Plant { bug, scenario, needs_levers }
}

/// All that can be planted. The others take a core that is wrong, in a moment that hosts rarely
/// meet: a vote between two elections, an order of a leader that is deposed as it says it.
pub const PLANTS: &[Plant] = &[
    plant(Bug::SkipFsync, "load-blackout", true),
    plant(Bug::AckBeforeWrite, "load-blackout", true),
    plant(Bug::LocalClock, "stop", true),
    plant(Bug::StartBeforeFencing, "split-brain", false),
    plant(Bug::TrustFencing, "load-fencing-fails", false),
    plant(Bug::StopWithoutControllers, "reattach", false),
    plant(Bug::UnstablePlan, "stop", false),
];

impl Plant {
    /// The one of that name.
    ///
    /// # Errors
    /// If there is none: says whether it is one of the simulator's.
    pub fn by_name(name: &str) -> io::Result<Self> {
        let bug = Bug::by_name(name);
        let plant = PLANTS.iter().find(|plant| Some(plant.bug) == bug);
        plant.copied().ok_or_else(|| {
            let names: Vec<_> = PLANTS.iter().map(|plant| plant.bug.name()).collect();
            let why = match bug {
                Some(_) => "can only be planted in the simulator",
                None => "is not known",
            };
            io::Error::other(format!("'{name}' {why}; hosts have {}", names.join(", ")))
        })
    }

    /// A description in one line.
    #[must_use]
    pub fn about(&self) -> &'static str {
        let mut all = BUGS.iter();
        all.find(|(bug, ..)| *bug == self.bug).map_or("", |(.., about)| about)
    }

    /// When the database is to move, if it is: by some of the hosts' clocks now, by others' not
    /// yet.
    #[must_use]
    pub fn date(&self, now_s: i64) -> Option<Date> {
        let at = Timestamp { seconds: now_s + APART_MS / 2_000, offset: 0 };
        (self.bug == Bug::LocalClock).then(|| Date::new(at))
    }

    /// Faults that a host's disk and clock have all the time because of the bug.
    #[must_use]
    pub fn levers(&self, host: usize) -> Levers {
        let mut levers = Levers::default();
        match self.bug {
            Bug::SkipFsync => levers.lies = true,
            Bug::AckBeforeWrite => levers.late_ms = LATE_MS,
            Bug::LocalClock => {
                let others = i64::try_from(host).unwrap_or_default() - 1;
                levers.clock_ms = others * APART_MS;
            }
            _ => {}
        }
        levers
    }
}

/// The bug that is planted on this host, if any.
#[must_use]
pub fn here() -> Option<Bug> {
    Bug::by_name(std::fs::read_to_string(PLANTED).ok()?.trim())
}

/// Runs `lockstep` on a host of the testbed, with the bug that is planted there.
pub fn main() -> ExitCode {
    let Some(bug) = here() else {
        return cli::main();
    };
    let is_executor = std::env::args().nth(1).as_deref() == Some("executor");
    if bug == Bug::StopWithoutControllers && is_executor {
        std::thread::spawn(stop_without_controllers);
    }
    cli::main_with(policy_of(bug, &name()))
}

fn name() -> String {
    let name = nix::unistd::gethostname().unwrap_or_default();
    name.to_string_lossy().into_owned()
}

/// The engine with the bug in it, for the controller of a host.
fn policy_of(bug: Bug, host: &str) -> Arc<dyn Policy> {
    let number: usize = host.trim_start_matches('n').parse().unwrap_or(1);
    let date = SharedClock::default();
    Arc::new(OnHost {
        policy: policy::of(Some(bug), number.saturating_sub(1), &date, None),
        clock: Clock::start(),
        date,
    })
}

/// One of the simulator's policies, with this host's date.
struct OnHost {
    policy: Box<dyn Policy>,
    clock: Clock,
    date: SharedClock,
}

impl Policy for OnHost {
    fn plan(&self, cib: &Document, transition: u64, now: Timestamp) -> Result<Planned, String> {
        self.date.set(self.clock.unix_s());
        self.policy.plan(cib, transition, now)
    }

    fn record(&self, cib: &mut Document, action: &GraphAction, result: &ActionResult) {
        self.policy.record(cib, action, result);
    }

    fn record_fencing(&self, cib: &mut Document, node: &str, operation: &str) {
        self.policy.record_fencing(cib, node, operation);
    }
}

/// Kills the services of this host whenever its controller, once seen, answers no more.
fn stop_without_controllers() {
    let api = SocketAddr::from((Ipv4Addr::LOCALHOST, 4747));
    let mut was_there = false;
    loop {
        let is_there = TcpStream::connect_timeout(&api, LOOKS_EACH).is_ok();
        if was_there && !is_there {
            stop_services(Path::new("/run"));
        }
        was_there = is_there;
        std::thread::park_timeout(LOOKS_EACH);
    }
}

/// Kills the processes that the agents noted in files of this folder.
fn stop_services(noted: &Path) {
    for entry in std::fs::read_dir(noted).into_iter().flatten().flatten() {
        let name = entry.file_name();
        let name = name.to_string_lossy();
        if !(name.starts_with("testbed-") && name.ends_with(".pid")) {
            continue;
        }
        let pid = std::fs::read_to_string(entry.path()).unwrap_or_default();
        if let Ok(pid) = pid.trim().parse() {
            let _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
        }
    }
}
