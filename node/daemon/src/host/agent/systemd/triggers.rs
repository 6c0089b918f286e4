//! Stops the units that a timer, socket or path has started.
//!
//! systemd leaves them running. A job would go on beside its successor on another node, and without its storage.

use std::time::Duration;

use lockstep_model::orders::ResultCode;
use tokio::time::{Instant, sleep_until};

use super::manager::{Job, ManagerError};
use super::unit::Override;
use super::{JobEnd, NotDone, Systemd};

/// Time that is left of a trigger's timeout when its units are killed, unless that is more than half.
const KILL_MARGIN: Duration = Duration::from_secs(10);

/// The time at which the stop of a trigger kills its units, if it begins now. A timeout would get the node fenced.
pub(super) fn kill_time(timeout: Duration) -> Instant {
    Instant::now() + (timeout - KILL_MARGIN.min(timeout / 2))
}

impl Systemd {
    /// Stops the units of a trigger that is stopped already. A unit that is a resource itself is left to the plan.
    /// Returns the first job that has failed.
    pub(super) async fn stop_triggered(
        &self,
        trigger: &str,
        kill_at: Option<Instant>,
    ) -> Result<Option<JobEnd>, NotDone> {
        let mut units = loop {
            match self.triggered_by(trigger).await {
                Err(ManagerError::Disconnected) => {}
                units => break units?,
            }
        };
        units.retain(|unit| !self.is_resource(unit));
        for unit in units {
            let ended = tokio::select! {
                ended = self.run_job(Job::Stop, &unit) => ended,
                never = self.kill_late(&unit, kill_at) => never,
            };
            match ended {
                Ok(end) if end.outcome("stop").code != ResultCode::OK => return Ok(Some(end)),
                // A connection's instance may have ended meanwhile.
                Ok(_) | Err(NotDone::Manager(ManagerError::NoUnit(_))) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(None)
    }

    /// A unit that already ran when it became a resource has no override.
    fn is_resource(&self, unit: &str) -> bool {
        Override::of(&self.overrides, unit).exists() || self.monitored.borrow().contains(unit)
    }

    async fn kill_late<T>(&self, unit: &str, at: Option<Instant>) -> T {
        let Some(at) = at else { return std::future::pending().await };
        sleep_until(at).await;
        let killed = self.manager.kill(unit).await;
        tracing::warn!(
            unit,
            ?killed,
            "does not stop within the timeout of its trigger, and is killed"
        );
        std::future::pending().await
    }

    async fn triggered_by(&self, trigger: &str) -> Result<Vec<String>, ManagerError> {
        let path = self.load_patiently(trigger).await?;
        match trigger.strip_suffix(".socket") {
            // After a reload, systemd may not list the instances of connections as triggered any more.
            Some(stem) if self.manager.accepts(&path).await => {
                let template = stem.split('@').next().unwrap_or(stem);
                self.manager.running(&format!("{template}@*.service")).await
            }
            _ => self.manager.triggered(&path).await,
        }
    }
}
