//! Keeps track of agents that survive their kill, for example on storage that hangs.
//!
//! Such a process still completes its system call, which may mount or write. So its operation fails at the timeout, but
//! no later operation of the resource can tell the cluster that the service is gone while the process lives.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use lockstep_base::process::Process;
use lockstep_model::orders::{Operation, Outcome, ResultCode};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::offspring;
use super::stored_set::StoredSet;
use crate::host::agent::process::TIME_TO_DIE;
use crate::host::agent::{Pending, with_reason_in};
use crate::host::blocking::may_block;

#[cfg(test)]
mod tests;

const NAME: &str = "survivors.json";
/// Longest pause between two looks at the processes.
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// An agent that was killed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Killed {
    resource: String,
    task: String,
    /// Its process group.
    group: u32,
}

/// The killed agents that may still live.
#[derive(Clone)]
pub(super) struct Survivors {
    killed: StoredSet<Killed>,
    /// Finds a process of a group that was killed, and still lives.
    find: Arc<dyn Fn(u32) -> Option<u32> + Send + Sync>,
}

impl Survivors {
    /// Reads the file in an executor's folder.
    pub(super) fn open(folder: &Path) -> Self {
        Self { killed: StoredSet::open(folder.join(NAME)), find: Arc::new(killed_in_group) }
    }

    /// Takes note of an agent that may have been killed.
    pub(super) fn note(&self, operation: &Operation, group: u32) {
        // A fence device is not a service: its agent cannot run anything twice.
        if operation.agent.class == "stonith" || may_block(|| (self.find)(group)).is_none() {
            return;
        }
        let (resource, task) = (operation.resource.clone(), operation.task.clone());
        self.killed.change(|killed| killed.insert(Killed { resource, task, group }));
    }

    pub(super) fn rename(&self, old: &str, new: &str) {
        self.killed.edit_each(|it| {
            if it.resource == old {
                new.clone_into(&mut it.resource);
            }
        });
    }

    /// Carries out an operation with `run`, as far as the survivors of its resource allow. `group` gives the process
    /// group of the latest run.
    pub(super) async fn carry_out(
        &self,
        mut operation: Operation,
        run: impl Fn(Operation) -> Pending<Outcome>,
        group: impl Fn() -> Option<u32>,
    ) -> Outcome {
        let (began, timeout_ms) = (Instant::now(), operation.timeout_ms);
        let deadline = (timeout_ms > 0).then(|| began + Duration::from_millis(timeout_ms));
        let resource = operation.resource.clone();
        // A stop may release the survivor, and a notification must not wait. Other operations would hang as well.
        let is_stop = operation.task == "stop";
        let mut runs_beside = is_stop || operation.task == "notify";
        loop {
            let limit = if runs_beside { Some(began + TIME_TO_DIE) } else { deadline };
            let earlier = self.await_end(&resource, limit).await;
            if let Some(failure) = earlier.clone().filter(|_| !runs_beside) {
                return failure;
            }
            // Only whole seconds count, so that the usual wait for a cancelled monitor does not show in messages.
            let waited_ms = began.elapsed().as_secs() * 1000;
            operation.timeout_ms = timeout_ms.saturating_sub(waited_ms).max(timeout_ms.min(1000));
            let outcome = run(operation.clone()).await;
            if let Some(group) = group().filter(|_| outcome.code == ResultCode::UNKNOWN_ERROR) {
                self.note(&operation, group);
            }
            if outcome.code.effective() != ResultCode::OK {
                let survivor = self.await_end(&resource, Some(Instant::now() + TIME_TO_DIE)).await;
                return match survivor {
                    Some(failure) => with_reason_in(failure, &outcome.output),
                    None => outcome,
                };
            }
            if earlier.is_none() || !is_stop {
                return outcome;
            }
            // The survivor may undo this stop. So the stop runs again after the survivor's end.
            runs_beside = false;
        }
    }

    /// Waits until a resource has no survivor. Returns the failure if it still has one at the deadline.
    async fn await_end(&self, resource: &str, deadline: Option<Instant>) -> Option<Outcome> {
        let mut pause = Duration::from_millis(1);
        loop {
            let (task, process) = self.survivor_of(resource)?;
            if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                tracing::error!(resource, task, process, "cannot kill an agent: storage may hang");
                return Some(Outcome::unkillable(&task, process));
            }
            tokio::time::sleep(pause).await;
            pause = LOOK_EVERY.min(pause * 2);
        }
    }

    /// The task and process of a survivor. Forgets those that have ended.
    fn survivor_of(&self, resource: &str) -> Option<(String, u32)> {
        let mut found = None;
        let may_live = |agent: &Killed| {
            if agent.resource != resource || found.is_some() {
                return true;
            }
            found = (self.find)(agent.group).map(|process| (agent.task.clone(), process));
            found.is_some()
        };
        self.killed.change(|killed| killed.retain(may_live));
        found
    }
}

/// A process of an agent that has got SIGKILL, and has not ended. Commands such as `timeout` leave the agent's group.
fn killed_in_group(group: u32) -> Option<u32> {
    let read = |id: u32, name| std::fs::read_to_string(format!("/proc/{id}/{name}")).ok();
    // rustix's `getpgid` cannot be used: it panics for the group 0, which kernel threads have.
    let group_of =
        |id| read(id, "stat")?.rsplit_once(')')?.1.split_whitespace().nth(2)?.parse().ok();
    let mut killed = Process::all().filter(|it| {
        read(it.id, "status").is_some_and(|status| has_got_sigkill(&status)) && !it.has_ended()
    });
    let is_of_agent = |id| [group_of(id), offspring::agent_of(id)].contains(&Some(group));
    killed.find(|it| is_of_agent(it.id)).map(|it| it.id)
}

/// Whether the text of `/proc/ID/status` shows a pending SIGKILL.
fn has_got_sigkill(status: &str) -> bool {
    const SIGKILL: u64 = 1 << 8;
    let pending = status.lines().find_map(|line| line.strip_prefix("ShdPnd:")).unwrap_or("");
    u64::from_str_radix(pending.trim(), 16).is_ok_and(|set| set & SIGKILL != 0)
}
