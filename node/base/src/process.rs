//! Identifies processes. Ids are reused, so the start time is part of the identity.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use bincode::{Decode, Encode};
use rustix::param::clock_ticks_per_second;
use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use rustix::time::{ClockId, clock_gettime};

/// A process, or the group that it leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Process {
    /// The process id.
    pub id: u32,
    /// Start time by the kernel's count; 0 if unknown.
    pub started: u64,
}

/// The processes that are killed together with an agent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum KillScope {
    /// The agent and all processes that it started, except for daemons, which have a session of their own.
    #[default]
    Group,
    /// The agent itself. What it started runs on.
    Agent,
}

impl Process {
    /// The process that now has this id.
    pub fn of(id: u32) -> Self {
        Self { id, started: start_time(id).unwrap_or(0) }
    }

    /// The current process.
    pub fn own() -> Self {
        Self::of(std::process::id())
    }

    /// All processes of this namespace.
    pub fn all() -> impl Iterator<Item = Self> {
        let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
        entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).map(Self::of)
    }

    /// The start time that a process would get now.
    pub fn start_time_now() -> u64 {
        let uptime = Duration::try_from(clock_gettime(ClockId::Boottime)).unwrap_or_default();
        (uptime.as_secs_f64() * clock_ticks_per_second() as f64) as u64
    }

    /// The id of its parent, if it has one in this namespace.
    pub fn parent(self) -> Option<u32> {
        field(self.id, 1)?.parse().ok().filter(|id| *id != 0)
    }

    /// The ids of its children, of their children, and so on.
    pub fn descendants(self) -> Vec<u32> {
        let (mut open, mut all) = (children(self.id), Vec::new());
        while let Some(id) = open.pop() {
            all.push(id);
            open.extend(children(id));
        }
        if self.is_alive() { all } else { Vec::new() }
    }

    /// Whether it still exists, possibly as a zombie.
    pub fn is_alive(self) -> bool {
        self.started != 0 && start_time(self.id) == Some(self.started)
    }

    /// Whether it is still running, and not a zombie.
    pub fn is_running(self) -> bool {
        self.is_alive() && field(self.id, 0).is_some_and(|state| state != "Z")
    }

    /// Whether all of its threads have ended. The first one can be a zombie while another one hangs.
    pub fn has_ended(self) -> bool {
        const THREADS: usize = 17;
        let has_threads = || field(self.id, THREADS).is_some_and(|it| it != "0" && it != "1");
        !(self.is_running() || self.is_alive() && has_threads())
    }

    /// Sends SIGKILL if it still exists. Returns whether it did.
    pub fn kill(self) -> bool {
        self.pid().is_some_and(|pid| self.is_alive() && kill_process(pid, Signal::KILL).is_ok())
    }

    /// Sends SIGTERM if it still exists. Returns whether it did.
    pub fn terminate(self) -> bool {
        self.pid().is_some_and(|pid| self.is_alive() && kill_process(pid, Signal::TERM).is_ok())
    }

    /// Sends SIGKILL to its group and to those of its descendants, if the leader still exists. Returns whether it did.
    pub fn kill_group(self) -> bool {
        self.is_alive() && kill_groups_of(self.id)
    }

    /// `kill -9` for the leader of a group, with as much of the group as `scope` says; returns whether the
    /// leader was still there.
    pub fn kill_agent(self, scope: KillScope) -> bool {
        match scope {
            KillScope::Group => self.kill_group(),
            KillScope::Agent => self.kill(),
        }
    }

    fn pid(self) -> Option<Pid> {
        i32::try_from(self.id).ok().and_then(Pid::from_raw)
    }
}

impl fmt::Display for Process {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.id, self.started)
    }
}

impl FromStr for Process {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (id, started) = text.split_once(' ').unwrap_or((text, ""));
        Ok(Self { id: id.parse()?, started: started.parse()? })
    }
}

/// Sends SIGKILL to a process group, and to the groups that descendants of its leader have begun, as `timeout` does.
/// Daemons are spared. Returns whether the first group existed.
pub fn kill_groups_of(leader: u32) -> bool {
    signal_groups_of(leader, Signal::KILL)
}

/// The same with SIGTERM.
pub fn terminate_groups_of(leader: u32) -> bool {
    signal_groups_of(leader, Signal::TERM)
}

fn signal_groups_of(leader: u32, signal: Signal) -> bool {
    let (mut open, mut descendants) = (commands_of(leader), Vec::new());
    while let Some(id) = open.pop() {
        descendants.push(id);
        open.extend(commands_of(id));
    }
    let kill = |id: u32| {
        let group = i32::try_from(id).ok().and_then(Pid::from_raw);
        group.is_some_and(|group| kill_process_group(group, signal).is_ok())
    };
    let existed = kill(leader);
    for id in descendants {
        // Most of them lead no group.
        kill(id);
    }
    existed
}

/// The children of a process, without daemons. A child with its own session is a daemon, unless its parent gives one to
/// every command. A database that is still starting must survive, because its agent could not stop it after a SIGKILL.
fn commands_of(parent: u32) -> Vec<u32> {
    const SESSION: usize = 3;
    let program = std::fs::read_to_string(format!("/proc/{parent}/comm")).unwrap_or_default();
    let begins_sessions = matches!(program.trim_end(), "su" | "runuser");
    let session = field(parent, SESSION);
    let mut commands = children(parent);
    commands.retain(|child| begins_sessions || field(*child, SESSION) == session);
    commands
}

fn children(id: u32) -> Vec<u32> {
    let threads = std::fs::read_dir(format!("/proc/{id}/task")).into_iter().flatten().flatten();
    let lists = threads.filter_map(|it| std::fs::read_to_string(it.path().join("children")).ok());
    lists.collect::<String>().split_whitespace().filter_map(|id| id.parse().ok()).collect()
}

/// Whether a local user has at least the rights of this process.
pub fn is_trusted(uid: u32) -> bool {
    uid == 0 || uid == rustix::process::geteuid().as_raw()
}

/// The start time of a process, by the kernel's count.
fn start_time(id: u32) -> Option<u64> {
    field(id, 19)?.parse().ok()
}

/// A field of `/proc/ID/stat`, counted from the state.
fn field(id: u32, number: usize) -> Option<String> {
    let stat = std::fs::read_to_string(format!("/proc/{id}/stat")).ok()?;
    // The name may contain spaces and parentheses, so fields are counted after it.
    let (_, fields) = stat.rsplit_once(')')?;
    fields.split_whitespace().nth(number).map(str::to_owned)
}
