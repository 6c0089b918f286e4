//! Stops the units that a timer, socket or path has started.
//!
//! systemd leaves them running. A job would go on beside its successor on another node, and without its storage.

use lockstep_model::orders::ResultCode;

use super::manager::{Job, ManagerError};
use super::unit::Override;
use super::{JobEnd, NotDone, Systemd};

impl Systemd {
    /// Stops the units of a trigger that is stopped already. A unit that is a resource itself is left to the plan.
    /// Returns the first job that has failed.
    pub(super) async fn stop_triggered(&self, trigger: &str) -> Result<Option<JobEnd>, NotDone> {
        let mut units = loop {
            match self.triggered_by(trigger).await {
                Err(ManagerError::Disconnected) => {}
                units => break units?,
            }
        };
        units.retain(|unit| !Override::of(&self.overrides, unit).exists());
        for unit in units {
            match self.run_job(Job::Stop, &unit).await {
                Ok(end) if end.outcome("stop").code != ResultCode::OK => return Ok(Some(end)),
                // A connection's instance may have ended meanwhile.
                Ok(_) | Err(NotDone::Manager(ManagerError::NoUnit(_))) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(None)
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
