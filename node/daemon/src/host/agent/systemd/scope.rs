//! Gives the processes that an agent starts a control group of their own.
//!
//! Otherwise a database would belong to Lockstep's unit, and share its limits and its accounting.

use std::sync::Arc;
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_base::process::Process;
use rustix::process::{Pid, Signal, kill_process};

use super::{Run, Systemd, unit};

/// Time for which an agent waits for its scope. Then it starts its service without one.
const SCOPE_TIMEOUT: Duration = Duration::from_secs(1);
/// Upper bound on the part of a scope's name that comes from the resource.
const MAX_NAME: usize = 200;
/// Number of times that systemd is asked to move a running daemon.
const ADOPTION_ATTEMPTS: usize = 5;

/// A process that stands still while this value exists, so that it leaves no child in its former control group.
struct Paused(Pid);

impl Paused {
    fn new(id: u32) -> Option<Self> {
        let id = Pid::from_raw(id.cast_signed())?;
        kill_process(id, Signal::STOP).ok().map(|()| Self(id))
    }
}

impl Drop for Paused {
    fn drop(&mut self) {
        // It may have been killed meanwhile.
        let _ = kill_process(self.0, Signal::CONT);
    }
}

impl Systemd {
    /// The same run, whose agent is moved into a new scope as soon as it exists.
    pub(in crate::host::agent) fn in_own_scope(self: &Arc<Self>, resource: &str, run: Run) -> Run {
        if !self.is_own_unit {
            return run;
        }
        let (systemd, resource) = (Arc::clone(self), resource.to_owned());
        let started = move |agent| {
            let (paused, clock) = (Paused::new(agent), Clock::start());
            (run.started)(agent);
            let (systemd, scope, processes) =
                (Arc::clone(&systemd), name(&resource, agent), [agent]);
            tokio::spawn(async move {
                let made = systemd.manager.start_scope(&scope, &processes);
                let result = tokio::time::timeout(SCOPE_TIMEOUT, made).await;
                drop(paused);
                tracing::debug!(scope, ms = clock.monotonic_ms(), "waited");
                if !matches!(&result, Ok(Ok(word)) if word == "done") {
                    tracing::warn!(scope, ?result, "the service stays in Lockstep's control group");
                }
            });
        };
        Run { order: run.order, started: Box::new(started) }
    }

    /// Moves a running daemon and its descendants into a scope of their resource. Returns whether that has worked.
    pub(in crate::host::agent) async fn adopt(&self, resource: &str, daemon: Process) -> bool {
        // systemd may refuse the whole list if a worker has just ended.
        for _ in 0..ADOPTION_ATTEMPTS {
            let processes = [vec![daemon.id], daemon.descendants()].concat();
            let made = self.manager.start_scope(&name(resource, daemon.id), &processes).await;
            if made.is_ok_and(|word| word == "done") {
                return true;
            }
        }
        false
    }

    /// Moves the processes of a resource into scopes with its new name. systemd cannot rename a scope.
    pub(in crate::host::agent) async fn rename_scopes(&self, old: &str, new: &str) {
        for scope in self.scopes_of(old).await {
            // The number of the agent stays, because a failed start is known by it.
            let mut successor = scope.replacen(&prefix(old), &prefix(new), 1);
            // A process may fork or end meanwhile.
            for _ in 0..ADOPTION_ATTEMPTS {
                let processes = self.manager.processes(&scope).await.unwrap_or_default();
                let Some(first) = processes.first() else { break };
                if self.scopes_of(new).await.contains(&successor) {
                    successor = name(new, *first);
                }
                if let Err(error) = self.manager.start_scope(&successor, &processes).await {
                    tracing::warn!(scope, successor, %error, "cannot move a service's processes");
                }
            }
        }
    }

    /// The scopes of a resource that have processes.
    pub(in crate::host::agent) async fn scopes_of(&self, resource: &str) -> Vec<String> {
        if !self.is_own_unit {
            return Vec::new();
        }
        let prefix = prefix(resource);
        let mut all = self.manager.running(&format!("{prefix}*.scope")).await.unwrap_or_default();
        // The pattern for `web` also matches the scopes of `web-2`.
        all.retain(|scope| !scope.strip_prefix(&prefix).is_none_or(|rest| rest.contains('-')));
        all
    }

    /// Kills all processes in the scopes of a resource, and in its unit if it has one.
    pub(in crate::host::agent) async fn kill(&self, resource: &str, kind: Option<&str>) {
        for unit in self.scopes_of(resource).await.into_iter().chain(kind.map(unit::name)) {
            match self.manager.kill(&unit).await {
                Ok(()) => tracing::info!(unit, "killed what was left of a service"),
                Err(error) => tracing::debug!(unit, %error, "nothing was killed"),
            }
        }
    }
}

/// The scope of a resource that begins with this process.
pub(crate) fn name(resource: &str, first_process: u32) -> String {
    format!("{}{first_process}.scope", prefix(resource))
}

/// The beginning of the names of a resource's scopes. The id of an agent's process follows.
fn prefix(resource: &str) -> String {
    let permitted = |c: char| if c.is_ascii_alphanumeric() || "-.:".contains(c) { c } else { '_' };
    let resource: String = resource.chars().map(permitted).take(MAX_NAME).collect();
    format!("resource-{resource}-")
}
