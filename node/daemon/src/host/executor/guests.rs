//! Lets the stop of a guest succeed only after its process has ended.
//!
//! `VirtualDomain` calls a guest stopped if it cannot read the definition. Other services are left to their agents: the
//! executor only guesses which daemons are theirs, and a failed stop gets the node fenced.

use std::collections::BTreeMap;
use std::time::Duration;

use lockstep_base::process::Process;
use tokio::sync::watch;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use crate::host::agent::{Operation, Outcome, Pending, ResultCode, libvirt};

#[cfg(test)]
mod tests;

/// The longest time that a process gets to end by itself after its agent's stop.
const GRACE: Duration = Duration::from_secs(5);
/// The least time that a process gets in all, even if the agent has used up the timeout.
const LEAST_WAIT: Duration = Duration::from_secs(2);
/// Pause between two looks at a process.
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// The latest guest of each resource. A monitor that cannot find the process leaves the entry as it is.
#[derive(Clone, Default)]
pub(super) struct Guests(watch::Sender<BTreeMap<String, Guest>>);

#[derive(Clone, PartialEq, Eq)]
pub(super) struct Guest {
    /// The path of its definition.
    config: String,
    /// Its name in libvirt.
    name: String,
    process: Process,
}

impl Guests {
    /// Remembers the process in a guest's pid file, if it is that guest's QEMU. This may block.
    pub(super) fn note(&self, monitor: &Operation, name: &str, process: Process) {
        let Some(config) = monitor.parameter("config") else { return };
        let guest = Guest { config: config.to_owned(), name: name.to_owned(), process };
        // Reading the arguments waits for a lock of the process, so not every monitor does it.
        let is_known = self.0.borrow().get(&monitor.resource) == Some(&guest);
        if !is_known && libvirt::stop_ends_process(monitor) && guest.runs() {
            self.0.send_modify(|all| {
                all.retain(|_, known| known.process.is_alive());
                all.insert(monitor.resource.clone(), guest);
            });
        }
    }

    /// The guest that an operation stops. With another definition, the resource means another guest.
    pub(super) fn stopped_by(&self, operation: &Operation) -> Option<Guest> {
        let guest = self.0.borrow().get(&operation.resource)?.clone();
        let is_same = operation.parameter("config") == Some(&guest.config);
        (operation.task == "stop" && is_same && libvirt::stop_ends_process(operation))
            .then_some(guest)
    }
}

impl Guest {
    /// Carries out a stop. A process that outlives the agent's success gets SIGTERM, as from the `virsh destroy` with which
    /// the agent ends any guest that stays. Failing instead would end all guests of the host.
    pub(super) async fn stop(self, call: Pending<Outcome>, timeout_ms: u64) -> Outcome {
        let began = Instant::now();
        let outcome = call.await;
        let left =
            Duration::from_millis(timeout_ms).saturating_sub(began.elapsed()).max(LEAST_WAIT);
        let grace = GRACE.min(left / 2);
        if outcome.code.effective() != ResultCode::OK || self.ends_within(grace).await {
            return outcome;
        }
        let (guest, process) = (&self.name, self.process.id);
        tracing::warn!(guest, process, "the agent has not stopped its guest: sending SIGTERM");
        self.process.terminate();
        if self.ends_within(left.saturating_sub(grace)).await {
            return outcome;
        }
        Outcome::error(format!(
            "the agent calls {guest} stopped, but its process {process} still runs"
        ))
        .with_output(outcome.output.as_bytes())
    }

    async fn ends_within(&self, time: Duration) -> bool {
        let began = Instant::now();
        loop {
            // The last look comes after the limit, also if the executor has paused.
            let (guest, is_last) = (self.clone(), began.elapsed() >= time);
            let has_ended = spawn_blocking(move || !guest.runs()).await.unwrap_or(false);
            if has_ended || is_last {
                return has_ended;
            }
            sleep(LOOK_EVERY).await;
        }
    }

    /// Whether the process runs this guest. One that is exiting has no arguments, while it may free its memory for minutes.
    fn runs(&self) -> bool {
        let arguments = std::fs::read(format!("/proc/{}/cmdline", self.process.id));
        let is_name = |argument: &str| {
            argument.split(',').next().and_then(|it| it.strip_prefix("guest=")) == Some(&self.name)
        };
        String::from_utf8_lossy(&arguments.unwrap_or_default()).split('\0').any(is_name)
            && self.process.is_running()
    }
}
