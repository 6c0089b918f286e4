//! Remembers the login sessions that agents open, so that a stop can reach the daemons in them, and a shutdown spares them.
//!
//! With `su -` or `runuser -`, `pam_systemd` moves a process out of its agent's scope. Nothing shows afterwards who has
//! opened that session, so the agent's descendants are looked at while it runs. A very short login can be missed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use lockstep_base::process::Process;
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

#[cfg(test)]
mod tests;

/// The pause between two looks at an agent grows from the first of these times to the second.
const LEAST_PAUSE: Duration = Duration::from_millis(5);
const LONGEST_PAUSE: Duration = Duration::from_millis(200);
/// Upper bound on the time from the last look at a login to the start of its daemon, in the kernel's ticks of 10 ms.
const SLACK_TICKS: u64 = 100;

/// The scopes of sessions, each with the time at which an agent was last seen in it, by the kernel's count.
type Sessions = BTreeMap<String, u64>;

/// The sessions of each resource since its last stop.
#[derive(Clone)]
pub(super) struct Logins {
    sessions: watch::Sender<BTreeMap<String, Sessions>>,
    /// Finds the session of a process.
    session_of: fn(u32) -> Option<String>,
}

impl Default for Logins {
    fn default() -> Self {
        let session_of =
            |id| session_in(&std::fs::read_to_string(format!("/proc/{id}/cgroup")).ok()?);
        Self { sessions: watch::Sender::default(), session_of }
    }
}

impl Logins {
    /// Notes the sessions that the agent of a run opens.
    pub(super) async fn follow(&self, resource: &str, agent: impl Fn() -> Option<Process>) -> ! {
        let (began, session_of) = (Instant::now(), self.session_of);
        loop {
            sleep((began.elapsed() / 200).clamp(LEAST_PAUSE, LONGEST_PAUSE)).await;
            let Some(agent) = agent() else { continue };
            let look = move || {
                let mut all =
                    BTreeSet::from_iter(agent.descendants().into_iter().filter_map(session_of));
                // An executor that was started by hand shares the operator's session with its agents.
                all.retain(|it| Some(it) != session_of(std::process::id()).as_ref());
                all
            };
            for session in spawn_blocking(look).await.unwrap_or_default() {
                self.sessions.send_modify(|all| {
                    all.entry(resource.to_owned())
                        .or_default()
                        .insert(session, Process::start_time_now());
                });
            }
        }
    }

    /// Kills all processes in the sessions of a resource.
    pub(super) async fn kill(&self, resource: &str) {
        let Some(sessions) = self.sessions.borrow().get(resource).cloned() else { return };
        let session_of = self.session_of;
        let kill = move || {
            for (session, seen) in sessions {
                kill_session(&session, seen, session_of);
            }
        };
        let _ = spawn_blocking(kill).await;
    }

    /// The processes in the sessions of a resource.
    pub(super) async fn members(&self, resource: &str) -> Vec<Process> {
        self.in_use(resource).await.into_values().flatten().collect()
    }

    /// The sessions of a resource that still have processes, each with these.
    pub(super) async fn in_use(&self, resource: &str) -> BTreeMap<String, Vec<Process>> {
        let Some(sessions) = self.sessions.borrow().get(resource).cloned() else {
            return BTreeMap::new();
        };
        let session_of = self.session_of;
        let search = move || {
            let found = sessions.into_iter().filter_map(|(name, seen)| {
                let all = members(&name, session_of);
                is_same_session(&all, seen).then_some((name, all))
            });
            found.collect()
        };
        spawn_blocking(search).await.unwrap_or_default()
    }

    pub(super) fn rename(&self, old: &str, new: &str) {
        self.sessions.send_modify(|all| {
            let sessions = all.remove(old);
            all.extend(sessions.map(|sessions| (new.to_owned(), sessions)));
        });
    }

    pub(super) fn forget(&self, resource: &str) {
        self.sessions.send_if_modified(|all| all.remove(resource).is_some());
    }
}

fn members(session: &str, session_of: fn(u32) -> Option<String>) -> Vec<Process> {
    Process::all().filter(|it| session_of(it.id).as_deref() == Some(session)).collect()
}

/// After a restart of logind, a later session can have the same name.
fn is_same_session(members: &[Process], seen: u64) -> bool {
    members.iter().any(|it| (1..=seen + SLACK_TICKS).contains(&it.started))
}

fn kill_session(session: &str, seen: u64, session_of: fn(u32) -> Option<String>) {
    let (mut left, mut killed) = (members(session, session_of), Vec::new());
    if !is_same_session(&left, seen) {
        return;
    }
    // A process may have forked meanwhile.
    while left.iter().filter(|it| it.kill()).count() > 0 {
        killed.append(&mut left);
        left = members(session, session_of);
        left.retain(|it| !killed.contains(it));
    }
    tracing::info!(session, "killed what was left of a service");
}

/// The scope of the login session in the text of `/proc/ID/cgroup`.
pub(super) fn session_in(groups: &str) -> Option<String> {
    let mut paths = groups.lines().filter_map(|line| line.split_once("/user.slice/user-"));
    let is_session = |name: &&str| name.starts_with("session-") && name.ends_with(".scope");
    paths.find_map(|(_, path)| path.split('/').nth(1).filter(is_session)).map(str::to_owned)
}
