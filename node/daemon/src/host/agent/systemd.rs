//! Starts, stops and monitors systemd units as resources.
//!
//! As Pacemaker's executor does it: a job for start and stop, awaited to its end; `ActiveState` for
//! monitor. A unit on its way up or down is neither running nor stopped: it is looked at again until
//! it has arrived, or the operation's time is over. While the cluster manages a unit it adds an
//! override to it, see [`unit::Override`].

mod boot;
mod check;
#[cfg(test)]
mod double;
pub(super) mod journal;
mod manager;
mod scope;
mod session;
mod signals;
#[cfg(test)]
mod tests;
mod triggers;
mod unit;

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_model::orders::{Operation, Outcome, ResultCode, Status};
use tokio::sync::watch;
use zbus::OwnedObjectPath;

pub use self::boot::BootHold;
use self::manager::{Job, Manager, ManagerError};
pub(crate) use self::scope::name as scope_name;
use self::unit::Override;
use super::deadline::within;
use super::metadata::{Described, service_description};
use super::result::is_failure;
use super::{Agent, Ending, Pending, Run, Services};
use crate::analysis::redact::Secrets;

/// Longest pause before a unit between two states is looked at again.
const LOOK_AGAIN: Duration = Duration::from_secs(2);

/// Pause before a job that was lost track of is asked for again.
const ASK_AGAIN: Duration = Duration::from_millis(200);

/// Pause before the signals of a unit are asked for again.
const WATCH_AGAIN: Duration = Duration::from_secs(5);

/// Time from a stop until systemd reloads its files. A reload would hold up a recovery for tenths of a second.
const RELOAD_AFTER: Duration = Duration::from_secs(2);

/// Time for systemd to confirm a reload. It reads no other request meanwhile, so a job cannot overtake a slow one.
const RELOAD_TIMEOUT: Duration = Duration::from_secs(5);

/// The actions that every unit has.
const ACTIONS: [&str; 5] = ["start", "stop", "status", "monitor", "meta-data"];

/// Manages units of systemd.
pub(super) struct Systemd {
    manager: Manager,
    overrides: PathBuf,
    /// Whether this process is a daemon that systemd has started.
    is_own_unit: bool,
    is_reload_pending: AtomicBool,
    /// The units that a monitor has found running, and that have not been stopped since.
    monitored: watch::Sender<BTreeSet<String>>,
}

impl Systemd {
    pub(super) fn new(services: &Services) -> Self {
        Self {
            manager: Manager::new(services.bus.clone()),
            overrides: services.unit_folder.clone(),
            is_own_unit: lockstep_base::machine::own_unit().is_some(),
            is_reload_pending: AtomicBool::new(false),
            monitored: watch::Sender::default(),
        }
    }

    /// Whether there is a unit that an agent's name means. Without systemd there is none.
    pub(super) async fn has(&self, kind: &str) -> bool {
        let state = self.about(kind, "LoadState").await;
        matches!(state.as_deref(), Ok("loaded" | "masked"))
    }

    /// Names of all that can be resources; none without systemd.
    pub(super) async fn kinds(&self) -> Vec<String> {
        let files = self.manager.unit_files().await.unwrap_or_default();
        let kinds = files.iter().filter_map(|path| unit::kind_of_file(path));
        kinds.map(str::to_owned).collect()
    }

    /// The description that Pacemaker gives of a unit, in place of the meta-data that units do not
    /// have.
    pub(super) async fn metadata(&self, kind: &str) -> String {
        let description = self.about(kind, "Description").await;
        service_description(&Described {
            name: kind,
            long: &description.unwrap_or_else(|_| format!("Systemd unit file for {kind}")),
            short: &format!("systemd unit file for {kind}"),
            actions: &ACTIONS,
            timeout: "100s",
            interval: "60s",
            special: "  <special tag=\"systemd\"/>\n",
        })
    }

    /// Whether systemd is restarting the unit of this process. Without systemd it is not.
    pub(super) async fn restarts_this_process(&self) -> bool {
        self.manager.restarts_this_process().await.unwrap_or(false)
    }

    /// Calls `on_end` whenever a unit fails or becomes inactive. Never ends.
    pub(super) async fn watch(&self, kind: &str, on_end: impl Fn(Ending)) {
        let unit = unit::name(kind);
        // Many programs fail their units when they are told to stop.
        let on_state = |state: &str, is_told_to_stop: bool| match state {
            "failed" if !is_told_to_stop => on_end(Ending::Abrupt),
            "failed" | "inactive" => on_end(Ending::InOrder),
            _ => {}
        };
        loop {
            let Err(error) = self.manager.follow_state(&unit, on_state).await;
            tracing::debug!(unit, %error, "lost the signals of a unit");
            tokio::time::sleep(WATCH_AGAIN).await;
        }
    }

    async fn about(&self, kind: &str, property: &str) -> Result<String, ManagerError> {
        let path = self.manager.load(&unit::name(kind)).await?;
        self.manager.property(&path, property).await
    }

    async fn carry_out(self: &Arc<Self>, operation: &Operation) -> Outcome {
        let task = operation.task.as_str();
        let kind = operation.agent.kind.as_str();
        let name = unit::name(kind);
        let done = match task {
            "monitor" | "status" => return self.look(operation, &name).await,
            "meta-data" => {
                let text = self.metadata(kind).await;
                return Outcome::new(ResultCode::OK, Status::Done, "").with_output(text.as_bytes());
            }
            "start" => self.start(&name).await,
            "stop" => self.stop(&name, super::ocf::timeout(operation)).await,
            "restart" => self.run_job(Job::Restart, &name).await,
            _ => {
                let reason = format!("Action {task} not implemented for systemd resources");
                return Outcome::new(ResultCode::UNIMPLEMENTED, Status::Error, reason);
            }
        };
        match done {
            Ok(end) => end.outcome(task),
            Err(NotDone::Override(error)) => {
                let code = match error.kind() {
                    io::ErrorKind::PermissionDenied => ResultCode::INSUFFICIENT_PRIVILEGES,
                    _ => ResultCode::UNKNOWN_ERROR,
                };
                let reason = format!("Failed to create systemd override file for {kind}: {error}");
                Outcome::new(code, Status::Error, reason)
            }
            // A unit that systemd does not know does not run.
            Err(NotDone::Manager(ManagerError::NoUnit(_))) if task == "stop" => {
                Outcome::new(ResultCode::OK, Status::Done, "")
            }
            Err(NotDone::Manager(error)) => read_error(kind, &error),
        }
    }

    /// Loads a unit, and waits for a bus that restarts, until the operation's timeout.
    async fn load_patiently(&self, name: &str) -> Result<OwnedObjectPath, ManagerError> {
        loop {
            match self.manager.load(name).await {
                Err(ManagerError::Disconnected) => tokio::time::sleep(ASK_AGAIN).await,
                loaded => return loaded,
            }
        }
    }

    async fn start(&self, name: &str) -> Result<JobEnd, NotDone> {
        // A unit that cannot be loaded gets no override.
        let path = self.load_patiently(name).await?;
        Override::of(&self.overrides, name).write()?;
        let still_has_override = self.is_reload_pending.load(Ordering::SeqCst)
            && self
                .manager
                .property(&path, "Description")
                .await
                .is_ok_and(|text| text == unit::description(name));
        if !still_has_override {
            self.reload(name).await;
        }
        self.run_job(Job::Start, name).await
    }

    async fn stop(
        self: &Arc<Self>,
        name: &str,
        timeout: Option<Duration>,
    ) -> Result<JobEnd, NotDone> {
        let kill_at = timeout.map(triggers::kill_time);
        self.monitored.send_if_modified(|all| all.remove(name));
        let path = self.load_patiently(name).await?;
        // If an operator has edited the unit, the next start must use the new file.
        let may_wait = self.is_own_unit && self.manager.is_current(&path).await;
        match Override::of(&self.overrides, name).remove() {
            Ok(true) if may_wait => self.reload_later(name),
            Ok(true) => self.reload(name).await,
            Ok(false) => {}
            Err(error) => tracing::warn!(unit = name, %error, "cannot remove its override"),
        }
        let end = self.run_job(Job::Stop, name).await?;
        let failure =
            if unit::is_trigger(name) { self.stop_triggered(name, kill_at).await? } else { None };
        Ok(failure.unwrap_or(end))
    }

    fn reload_later(self: &Arc<Self>, name: &str) {
        if self.is_reload_pending.swap(true, Ordering::SeqCst) {
            return;
        }
        let (systemd, name) = (Arc::clone(self), name.to_owned());
        tokio::spawn(async move {
            tokio::time::sleep(RELOAD_AFTER).await;
            systemd.is_reload_pending.store(false, Ordering::SeqCst);
            systemd.reload(&name).await;
        });
    }

    /// Starts a job of systemd and waits for it. If systemd re-executes itself meanwhile, its jobs continue, but it does
    /// not report their ends: then the unit's state tells, or the job is started again, until the operation's timeout.
    async fn run_job(&self, job: Job, name: &str) -> Result<JobEnd, NotDone> {
        let end = |result| JobEnd { unit: name.to_owned(), result };
        let mut is_lost = false;
        loop {
            match self.manager.carry_out(job, name).await {
                Err(ManagerError::Disconnected) => is_lost = true,
                // It is not back yet.
                Err(ManagerError::Refused(_)) if is_lost => {}
                ended => return Ok(end(ended?)),
            }
            tracing::warn!(unit = name, "lost track of a job of systemd, and looks after it");
            if self.has_arrived(job, name).await {
                return Ok(end("done".to_owned()));
            }
            tokio::time::sleep(ASK_AGAIN).await;
        }
    }

    /// Whether a unit is where a job takes it.
    async fn has_arrived(&self, job: Job, name: &str) -> bool {
        let state = match self.manager.load(name).await {
            Ok(path) => self.manager.property(&path, "ActiveState").await,
            Err(error) => Err(error),
        };
        match job {
            Job::Start | Job::Restart => matches!(state.as_deref(), Ok("active")),
            Job::Stop => matches!(state.as_deref(), Ok("inactive" | "failed")),
        }
    }

    /// A unit whose override is not read yet can be started and stopped all the same.
    async fn reload(&self, name: &str) {
        match tokio::time::timeout(RELOAD_TIMEOUT, self.manager.reload()).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => {
                tracing::warn!(unit = name, %error, "systemd cannot read its override")
            }
            Err(_) => tracing::warn!(unit = name, "systemd has not confirmed its reload: going on"),
        }
    }

    /// Looks at a unit until it is in a state that says something.
    async fn look(&self, operation: &Operation, name: &str) -> Outcome {
        let tenth = Duration::from_millis(operation.timeout_ms / 10);
        let pause = match operation.timeout_ms {
            0 => LOOK_AGAIN,
            _ => tenth.min(LOOK_AGAIN),
        };
        loop {
            let state = match self.manager.load(name).await {
                Ok(path) => self.manager.property(&path, "ActiveState").await,
                Err(error) => Err(error),
            };
            match state.as_deref() {
                Ok("active" | "reloading" | "refreshing") => {
                    self.monitored.send_if_modified(|all| all.insert(name.to_owned()));
                    return Outcome::new(ResultCode::OK, Status::Done, "");
                }
                Ok("activating" | "deactivating") => {}
                Ok(state) => return Outcome::new(ResultCode::NOT_RUNNING, Status::Done, state),
                // It may be re-executing itself.
                Err(ManagerError::Disconnected) => {}
                Err(error) => return read_error(&operation.agent.kind, error),
            }
            tokio::time::sleep(pause).await;
        }
    }
}

impl Agent for Systemd {
    fn run(self: Arc<Self>, operation: Operation, _run: Run) -> Pending<Outcome> {
        Box::pin(async move {
            // A monitor notices what has happened since the previous one.
            let since_s = Clock::start().unix_s() - (operation.interval_ms / 1000).cast_signed();
            let ended = within(super::ocf::timeout(&operation), self.carry_out(&operation)).await;
            let outcome = ended.unwrap_or_else(|| {
                let (task, kind) = (&operation.task, &operation.agent.kind);
                let reason = format!("{task} of systemd unit {kind} did not complete in time");
                Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Timeout, reason)
            });
            if !is_failure(&operation, &outcome) || !self.is_own_unit {
                return outcome;
            }
            let unit = unit::name(&operation.agent.kind);
            outcome.with_output(&journal::of_unit(&unit, since_s).await)
        })
    }
}

/// Why a job was not carried out.
enum NotDone {
    Override(io::Error),
    Manager(ManagerError),
}

impl From<io::Error> for NotDone {
    fn from(error: io::Error) -> Self {
        Self::Override(error)
    }
}

impl From<ManagerError> for NotDone {
    fn from(error: ManagerError) -> Self {
        Self::Manager(error)
    }
}

/// A job that has ended.
struct JobEnd {
    unit: String,
    /// In systemd's words.
    result: String,
}

impl JobEnd {
    fn outcome(&self, task: &str) -> Outcome {
        let Self { unit, result } = self;
        let (status, how) = match result.as_str() {
            "done" => return Outcome::new(ResultCode::OK, Status::Done, ""),
            "timeout" => (Status::Timeout, "timed out".to_owned()),
            _ => (Status::Error, format!("failed with result '{result}'")),
        };
        Outcome::new(
            ResultCode::UNKNOWN_ERROR,
            status,
            format!("systemd {task} job for {unit} {how}"),
        )
    }
}

fn read_error(kind: &str, error: &ManagerError) -> Outcome {
    match error {
        ManagerError::NoUnit(_) => Outcome::not_installed(format!("systemd unit {kind} not found")),
        _ => Outcome::error(Secrets::default().take_out(&error.to_string())),
    }
}
