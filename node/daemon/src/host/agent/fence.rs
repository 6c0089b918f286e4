//! Calls fence agents.
//!
//! By the fence agent API: `key=value` lines on standard input, `action=` among them, the exit code
//! is the result. A fence resource's `start` only makes its device known to this node and `stop`
//! forgets it; what proves that the device works is its `monitor`. Fencing itself is the task
//! [`FENCE`] with the parameters of the device, the `action` and the target (`nodename`); a
//! `Fencing` is several of them, one after the other, until the target is fenced.
//!
//! | file | question |
//! |---|---|
//! | `check.rs` | whether a device would fence a node |
//! | `disks.rs` | how shared disks replace an agent |
//! | `glue.rs` | how plug-ins of cluster-glue are called |
//! | `input.rs` | what the agent reads |
//! | `reach.rs` | whether a device can fence a node |
//! | `reboot.rs` | when a fenced machine is switched on again |
//! | `switch.rs` | when a node is fenced |

mod check;
mod disks;
pub mod glue;
mod input;
mod reach;
mod reboot;
mod switch;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_base::process::KillScope;
use lockstep_model::orders::{
    AgentName, Device, FENCE, Operation, Outcome, ResultCode, Status, WATCHDOG_AGENT,
};
use lockstep_model::sbd;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::metadata::Metadata;
use super::process::{self, Finished, Invocation};
use super::stand_in::nodes_of;
use super::{Agent, Pending, Run, Site, power};
pub use input::standard_input;
use reach::Listed;

/// The folders in which fence agents are installed.
const FOLDERS: [&str; 2] = ["/usr/sbin", "/usr/bin"];
/// Time limit for an agent to describe itself.
const METADATA_MS: u64 = 20_000;
/// The answer to `status` for a plug that is off, by the fence agent API.
const IS_OFF: ResultCode = ResultCode(2);
/// Pause after a failed try.
const PAUSE: Duration = Duration::from_secs(1);

/// Runs fence agents.
pub(super) struct Fence {
    site: Arc<Site>,
    clock: Clock,
    devices: Mutex<BTreeMap<String, Registered>>,
    /// Meta-data of agents, by type.
    known: Mutex<BTreeMap<String, Arc<Metadata>>>,
    disks: disks::Sender,
}

/// The state of a device on this node.
#[derive(Clone, Default)]
struct Registered {
    /// Whether it was started on this node.
    started: bool,
    /// The device's latest answer to `list`.
    listed: Option<Listed>,
    /// The limit of simultaneous actions, and the permits that are left of it.
    room: Option<(usize, Arc<Semaphore>)>,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Fence {
    pub(super) fn new(site: Arc<Site>) -> Self {
        Self {
            site,
            clock: Clock::start(),
            devices: Mutex::default(),
            known: Mutex::default(),
            disks: disks::Sender::default(),
        }
    }

    /// Whether this program does the agent's work, with shared disks.
    fn uses_disks(&self, kind: &str) -> bool {
        sbd::is_agent(kind) && !self.site.stand_in
    }

    fn is_plugin(&self, kind: &str) -> bool {
        glue::is_plugin(kind) && !self.site.stand_in
    }

    /// The metadata of an agent that is not installed, and need not be.
    pub(super) fn built_in_metadata(&self, kind: &str) -> Option<&'static str> {
        (self.uses_disks(kind) && self.program(kind).is_err()).then_some(disks::METADATA)
    }

    /// The program and its arguments before standard input, or why there is none.
    fn program(&self, kind: &str) -> Result<(PathBuf, Vec<OsString>), Outcome> {
        if kind == power::NAME || self.site.stand_in {
            return Ok((self.site.program.clone(), vec!["agent".into(), power::NAME.into()]));
        }
        let name = if glue::is_plugin(kind) {
            let plugins = glue::installed(self.site.fence_folder.as_deref());
            plugins.iter().any(|plugin| plugin == kind).then_some(glue::PROGRAM)
        } else {
            (!kind.contains('/')).then_some(kind)
        };
        let folders = self.site.fence_folder.iter().cloned();
        let folders = folders.chain(FOLDERS.map(PathBuf::from));
        match folders.filter_map(|folder| Some(folder.join(name?))).find(|path| path.is_file()) {
            Some(path) => Ok((path, Vec::new())),
            None => Err(Outcome::not_installed(format!("no fence agent {kind} is installed"))),
        }
    }

    fn environment(&self, order: &str) -> Vec<(OsString, OsString)> {
        let mut all: Vec<(OsString, OsString)> = vec![
            ("PATH".into(), "/usr/sbin:/usr/bin:/sbin:/bin".into()),
            ("LC_ALL".into(), "C".into()),
            // With this, agents let their caller end them in time.
            ("PCMK_service".into(), "pacemaker-fenced".into()),
            // Ours: so that the bundled device can bear witness.
            ("LOCKSTEP_ORDER".into(), order.into()),
        ];
        if let Some(witness) = &self.site.witness {
            all.push(("LOCKSTEP_WITNESS".into(), witness.into()));
        }
        if let Some(nodes) = nodes_of(&self.site.bundled_state_dir).filter(|_| self.site.stand_in) {
            all.push((power::NODES.into(), nodes.into()));
        }
        all
    }

    /// The call of a device's agent for an action, under the agent's name for it.
    pub(super) fn invocation(
        &self,
        operation: &Operation,
        action: &str,
        metadata: Option<&Metadata>,
        order: &str,
    ) -> Result<Invocation, Outcome> {
        let (program, mut arguments) = self.program(&operation.agent.kind)?;
        let mut environment = self.environment(order);
        let mut input = String::new();
        if self.is_plugin(&operation.agent.kind) {
            arguments = glue::arguments(operation, action)?;
            environment.extend(glue::environment(operation));
        } else {
            input = standard_input(operation, action, metadata);
        }
        Ok(Invocation {
            program,
            arguments,
            environment,
            input: input.into_bytes(),
            timeout: super::ocf::timeout(operation),
            kill_scope: KillScope::Group,
            keep: None,
        })
    }

    /// Asks the device once.
    async fn ask(
        &self,
        operation: &Operation,
        action: &str,
        run: &Run,
    ) -> Result<Finished, Outcome> {
        let invocation = self.question(operation, action, run).await?;
        Ok(process::run(invocation, |group| (run.started)(group)).await)
    }

    /// The call for an action, with the parameters that the agent's meta-data names.
    async fn question(
        &self,
        operation: &Operation,
        action: &str,
        run: &Run,
    ) -> Result<Invocation, Outcome> {
        let metadata = self.metadata(&operation.agent).await;
        self.invocation(operation, action, metadata.as_deref(), &run.order)
    }

    /// The meta-data of an agent, if it can be had.
    async fn metadata(&self, agent: &AgentName) -> Option<Arc<Metadata>> {
        if self.uses_disks(&agent.kind) {
            return Metadata::parse(disks::METADATA.as_bytes()).ok().map(Arc::new);
        }
        if self.is_plugin(&agent.kind) {
            return Some(Arc::new(glue::abilities()));
        }
        if let Some(known) = locked(&self.known).get(&agent.kind) {
            return Some(known.clone());
        }
        let (program, arguments) = self.program(&agent.kind).ok()?;
        let asked = Metadata::ask(Invocation {
            program,
            arguments,
            environment: self.environment(""),
            input: b"action=metadata\n".to_vec(),
            timeout: Some(Duration::from_millis(METADATA_MS)),
            kill_scope: KillScope::Group,
            keep: None,
        });
        match asked.await {
            Ok((_, metadata)) => {
                let metadata = Arc::new(metadata);
                locked(&self.known).insert(agent.kind.clone(), metadata.clone());
                Some(metadata)
            }
            Err(error) => {
                tracing::warn!(%agent, %error, "the agent does not describe itself");
                None
            }
        }
    }

    /// Waits until the device may begin one more action.
    async fn room(&self, device: &str, limit: Option<usize>) -> Option<OwnedSemaphorePermit> {
        let limit = limit?;
        let room = {
            let mut devices = locked(&self.devices);
            let registered = devices.entry(device.to_owned()).or_default();
            match &registered.room {
                Some((present, room)) if *present == limit => room.clone(),
                // A changed limit counts from here on.
                _ => {
                    let room = Arc::new(Semaphore::new(limit));
                    registered.room = Some((limit, room.clone()));
                    room
                }
            }
        };
        room.acquire_owned().await.ok()
    }

    /// Has an action done, tried again as the device's parameters say.
    async fn call(&self, operation: &Operation, action: &str, run: &Run) -> Outcome {
        if is_watchdog(operation) {
            return match action {
                // There is nothing to reach.
                "monitor" | "validate-all" => Outcome::new(ResultCode::OK, Status::Done, ""),
                _ => Outcome::not_supported("nodes reset themselves by their watchdogs"),
            };
        }
        if self.uses_disks(&operation.agent.kind) {
            return self.disks.call(operation, action, &self.site.node).await;
        }
        let limit = Device::new(&operation.parameters).action_limit();
        let _room = self.room(&operation.resource, limit).await;
        self.call_agent(operation, action, run).await
    }

    /// Runs the agent for an action, without regard to the device's other actions.
    async fn call_agent(&self, operation: &Operation, action: &str, run: &Run) -> Outcome {
        let device = Device::new(&operation.parameters);
        let clock = Clock::start();
        let timeout_ms = device.timeout_ms(action).unwrap_or(operation.timeout_ms);
        let tries = device.tries(action);
        for attempt in 1.. {
            let mut this = operation.clone();
            let spent_ms = clock.monotonic_ms();
            // 0 means no limit.
            this.timeout_ms = timeout_ms.saturating_sub(spent_ms).max(timeout_ms.min(1));
            let agents = device.action(action);
            let outcome = match self.ask(&this, agents, run).await {
                Ok(finished) => {
                    this.timeout_ms = timeout_ms;
                    reboot::read_switching(&this, finished)
                }
                Err(outcome) => return outcome,
            };
            let answered = outcome.status == Status::Done;
            let is_state = action == "status" && outcome.code == IS_OFF;
            let spent_ms = clock.monotonic_ms();
            // One for which little time is left would only hide why the others failed.
            let is_late = timeout_ms > 0 && spent_ms >= timeout_ms / 10 * 7;
            let is_last = attempt >= tries || is_late;
            if outcome.code == ResultCode::OK || !answered || is_state || is_last {
                return outcome;
            }
            tokio::time::sleep(PAUSE).await;
        }
        unreachable!("the last try returns")
    }

    /// Makes the device known to this node, once it works.
    async fn start(self: &Arc<Self>, operation: &Operation, run: &Run) -> Outcome {
        // A device that cannot be reached must not count as started.
        let outcome = self.call(operation, "monitor", run).await;
        if outcome.code == ResultCode::OK {
            let mut devices = locked(&self.devices);
            devices.entry(operation.resource.clone()).or_default().started = true;
            if !is_watchdog(operation) {
                tokio::spawn(self.clone().look_ahead(operation.clone()));
            }
        }
        outcome
    }
}

fn is_watched_as_running(monitor: &Operation) -> bool {
    monitor.interval_ms > 0 && monitor.parameter("CRM_meta_role") != Some("Stopped")
}

/// Whether a device stands for the watchdogs that nodes have themselves: no program operates those.
fn is_watchdog(operation: &Operation) -> bool {
    operation.agent.kind == WATCHDOG_AGENT
}

impl Agent for Fence {
    fn run(self: Arc<Self>, operation: Operation, run: Run) -> Pending<Outcome> {
        Box::pin(async move {
            let done = |code| Outcome::new(code, Status::Done, "");
            let started = || {
                let devices = locked(&self.devices);
                devices.get(&operation.resource).is_some_and(|device| device.started)
            };
            match operation.task.as_str() {
                "start" => self.start(&operation, &run).await,
                "stop" => {
                    locked(&self.devices).remove(&operation.resource);
                    done(ResultCode::OK)
                }
                // An earlier process of the executor has started it.
                "monitor" if !started() && is_watched_as_running(&operation) => {
                    self.start(&operation, &run).await
                }
                "monitor" if !started() => done(ResultCode::NOT_RUNNING),
                "monitor" | "validate-all" => self.call(&operation, &operation.task, &run).await,
                // The executor has waited for its start.
                FENCE => self.fence(&operation, 0, &run, None).await,
                task => Outcome::not_supported(format!("fence devices have no task '{task}'")),
            }
        })
    }
}
