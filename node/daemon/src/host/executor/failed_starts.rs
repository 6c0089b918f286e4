//! Ends what a failed start has left, before the stop of its service counts.
//!
//! An agent only stops what it knows of. A database in recovery may have no pid file yet, and would come up beside its
//! successor on another node. Promotions, demotions and reloads can launch a daemon, too, so they count as starts here.
//! If an agent abandons the workers of a crashed daemon, the crash makes the daemon's start a failed one.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use lockstep_base::process::Process;
use lockstep_model::known_agents::Fact;
use lockstep_model::orders::{MAY_CLEAR, Operation, Outcome, ResultCode};
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use super::logins::Logins;
use super::offspring::Origin;
use super::stored_set::StoredSet;
use crate::host::agent::deadline::within;
use crate::host::agent::{Pending, Site, scope_name, variables_of_order};

#[cfg(test)]
mod tests;

const NAME: &str = "failed-starts.json";
/// The least time that the processes get, even if the agent has used up the timeout.
const LEAST_TIME: Duration = Duration::from_secs(4);
/// Pause between two looks at the processes.
const LOOK_EVERY: Duration = Duration::from_millis(100);
const UNREADABLE: &str = "cannot look for the processes of its failed start: storage may hang";

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Failed {
    resource: String,
    order: String,
    /// The id and the start time of its agent's process.
    agent: (u32, u64),
    /// The start has succeeded, and only counts once a monitor misses its daemon.
    #[serde(default)]
    is_dormant: bool,
}

impl Failed {
    fn new(operation: &Operation, order: &str, agent: Process) -> Self {
        let (resource, order) = (operation.resource.clone(), order.to_owned());
        Self { resource, order, agent: (agent.id, agent.started), is_dormant: false }
    }
}

/// The failed starts that no stop has cleared yet.
#[derive(Clone)]
pub(super) struct FailedStarts {
    failed: StoredSet<Failed>,
    site: Arc<Site>,
    logins: Logins,
}

impl FailedStarts {
    /// Reads the file in an executor's folder.
    pub(super) fn open(folder: &Path, site: &Site, logins: Logins) -> Self {
        Self { failed: StoredSet::open(folder.join(NAME)), site: Arc::new(site.clone()), logins }
    }

    /// Takes note of an operation that has ended, if the agent's stop may overlook its processes.
    pub(super) fn ended(&self, operation: &Operation, order: &str, agent: Process, end: &Outcome) {
        if !end.is_running() {
            self.note(operation, order, agent);
        }
        if !Fact::AbandonsWorkers.holds_for(&operation.agent.kind) || agent.started == 0 {
            return;
        }
        let is_earlier = |it: &Failed| it.is_dormant && it.resource == operation.resource;
        self.failed.change(|all| match (operation.task.as_str(), end.code.effective()) {
            ("start", ResultCode::OK) => {
                all.retain(|it| !is_earlier(it));
                all.insert(Failed { is_dormant: true, ..Failed::new(operation, order, agent) });
            }
            // A probe may be about another service that has got the name of a renamed one.
            ("monitor", ResultCode::NOT_RUNNING) if operation.interval_ms != 0 => {
                let crashed = all.extract_if(.., is_earlier).next();
                all.extend(crashed.map(|it| Failed { is_dormant: false, ..it }));
            }
            _ => {}
        });
    }

    /// Takes note of an operation that has failed, or whose result is unknown.
    pub(super) fn note(&self, operation: &Operation, order: &str, agent: Process) {
        if operation.may_launch() && agent.started != 0 {
            self.failed.change(|all| all.insert(Failed::new(operation, order, agent)));
        }
    }

    pub(super) fn rename(&self, old: &str, new: &str) {
        self.failed.edit_each(|it| {
            if it.resource == old {
                new.clone_into(&mut it.resource);
            }
        });
    }

    /// Carries out an operation. A stop or a probe cannot call the service absent while its failed start has processes.
    pub(super) async fn attend(self, operation: Operation, call: Pending<Outcome>) -> Outcome {
        let began = Instant::now();
        let outcome = call.await;
        let time = Duration::from_millis(operation.timeout_ms).saturating_sub(began.elapsed());
        let (resource, time) = (&operation.resource, time.max(LEAST_TIME));
        let failure = match (operation.task.as_str(), outcome.code.effective()) {
            // The core excuses "not installed" after a start that has said the same.
            ("stop", ResultCode::OK | ResultCode::NOT_INSTALLED) => {
                self.clear(resource, time).await.err()
            }
            // A process that needs longer gets the time of a stop, which follows the failed probe.
            ("monitor", ResultCode::NOT_RUNNING) if operation.parameter(MAY_CLEAR).is_some() => {
                within(Some(time / 2), self.terminate(resource, &mut Vec::new())).await;
                self.confirm_absence(resource, time / 2).await.err()
            }
            ("monitor", ResultCode::NOT_RUNNING) if operation.interval_ms == 0 => {
                self.confirm_absence(resource, time).await.err()
            }
            _ => None,
        };
        failure.unwrap_or(outcome)
    }

    async fn confirm_absence(&self, resource: &str, time: Duration) -> Result<(), Outcome> {
        match within(Some(time), self.left_of(resource, Vec::new())).await.as_deref() {
            Some([]) => Ok(()),
            Some([Process { id, .. }, ..]) => {
                Err(Outcome::error(format!("process {id} of its failed start still runs")))
            }
            None => Err(Outcome::error(UNREADABLE)),
        }
    }

    /// Sends SIGTERM to the processes, and SIGKILL after half of the time.
    async fn clear(&self, resource: &str, time: Duration) -> Result<(), Outcome> {
        let mut left = Vec::new();
        if within(Some(time / 2), self.terminate(resource, &mut left)).await.is_none() {
            let killed = async {
                left = self.left_of(resource, left.clone()).await;
                self.await_end(resource, &mut left, |it| _ = it.kill()).await;
            };
            if within(Some(time / 2), killed).await.is_none() {
                let survivor = left.first().map(|it| Outcome::unkillable("start", it.id));
                return Err(survivor.unwrap_or_else(|| Outcome::error(UNREADABLE)));
            }
        }
        self.failed.change(|all| all.retain(|it| it.resource != resource));
        Ok(())
    }

    /// Sends SIGTERM to the processes, and waits until none is `left`.
    async fn terminate(&self, resource: &str, left: &mut Vec<Process>) {
        *left = self.left_of(resource, Vec::new()).await;
        for process in left.iter().filter(|it| it.terminate()) {
            tracing::warn!(resource, process = process.id, "ending what a failed start left");
        }
        // The processes that a daemon starts in order to shut down get no signal.
        self.await_end(resource, left, |_| ()).await;
    }

    /// Waits until no process is `left`, and calls `urge` for each one meanwhile.
    async fn await_end(&self, resource: &str, left: &mut Vec<Process>, urge: impl Fn(Process)) {
        while !left.is_empty() {
            left.iter().copied().for_each(&urge);
            sleep(LOOK_EVERY).await;
            *left = self.left_of(resource, left.clone()).await;
        }
    }

    /// The living processes of a resource's failed starts. `known` are those of the previous look.
    async fn left_of(&self, resource: &str, mut known: Vec<Process>) -> Vec<Process> {
        let origins = self.failed.change(|all| self.origins(resource, all));
        if origins.is_empty() {
            return Vec::new();
        }
        known.extend(self.logins.members(resource).await);
        let search = move || origins.iter().flat_map(|it| it.offspring(&known)).collect();
        spawn_blocking(search).await.unwrap_or_default()
    }

    fn origins(&self, resource: &str, all: &BTreeSet<Failed>) -> Vec<Origin> {
        let origin = |Failed { order, agent: (id, started), .. }: &Failed| Origin {
            agent: Process { id: *id, started: *started },
            scope: scope_name(resource, *id),
            variables: variables_of_order(&self.site, order),
        };
        all.iter().filter(|it| it.resource == resource && !it.is_dormant).map(origin).collect()
    }
}
