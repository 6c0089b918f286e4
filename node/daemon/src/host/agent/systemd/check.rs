//! Finds out whether a unit would start, whether systemd starts it by itself, and whether its monitor can fail.

use std::path::Path;
use std::time::Duration;

use lockstep_model::checks::{Verdict, Wrapper};
use lockstep_model::orders::{Operation, Outcome};
use tokio::time::{Instant, sleep, timeout_at};

use super::manager::ManagerError;
use super::{ASK_AGAIN, BootHold, Systemd, read_error, unit};
use crate::host::agent::check::{Activity, fails, needs};

impl Systemd {
    /// `storage` is active on another node, and may hold the unit's program.
    pub(in crate::host::agent) async fn check(
        &self,
        operation: &Operation,
        storage: Option<&str>,
    ) -> Verdict {
        let kind = &operation.agent.kind;
        let limit = Duration::from_millis(operation.timeout_ms);
        let (unit, until) = (unit::name(kind), Instant::now() + limit);
        let mut found = timeout_at(until, self.inspect(unit.clone(), storage)).await;
        // A start would wait that long for a bus that restarts, and then fail.
        while matches!(found, Ok(Err(ManagerError::Disconnected)))
            && Instant::now() + 2 * ASK_AGAIN < until
        {
            sleep(ASK_AGAIN).await;
            found = timeout_at(until, self.inspect(unit.clone(), storage)).await;
        }
        match found {
            // Each instance of a clone has its own runs to make up for.
            Ok(Ok(Verdict::CatchesUp { .. }))
                if operation.parameter("CRM_meta_clone_max").is_some() =>
            {
                Verdict::Works
            }
            Ok(Ok(verdict)) => verdict,
            Ok(Err(error @ ManagerError::Refused(_))) => {
                Verdict::Unchecked { why: error.to_string() }
            }
            Ok(Err(error)) => fails(read_error(kind, &error)),
            Err(_) => Verdict::Unchecked { why: "systemd does not answer".to_owned() },
        }
    }

    async fn inspect(&self, unit: String, storage: Option<&str>) -> Result<Verdict, ManagerError> {
        let path = self.manager.load(&unit).await?;
        match self.manager.property(&path, "LoadState").await?.as_str() {
            "loaded" => {}
            "not-found" => return Err(ManagerError::NoUnit(unit)),
            "masked" => return Ok(fails(Outcome::error(format!("{unit} is masked")))),
            state => {
                return Ok(fails(Outcome::error(format!("systemd cannot load {unit} ({state})"))));
            }
        }
        // Only a service has programs.
        let programs = self.manager.programs(&path).await.unwrap_or_default();
        let missing = programs.iter().find(|one| one.starts_with('/') && !Path::new(one).exists());
        let wrapper = self.wrapper(&unit).await;
        // The parts of a wrapper start without it.
        let is_held =
            wrapper.is_none() && BootHold::of_own_unit().is_some_and(|it| it.holds(&unit));
        let starts_at_boot =
            !is_held && self.manager.property(&path, "UnitFileState").await? == "enabled";
        let catches_up = unit.ends_with(".timer") && self.manager.is_persistent(&path).await;
        Ok(match (missing, storage) {
            (Some(program), None) => {
                fails(Outcome::error(format!("{unit} runs {program}, which does not exist")))
            }
            _ if starts_at_boot => Verdict::StartsAtBoot { unit },
            _ if catches_up => Verdict::CatchesUp { unit },
            (Some(_), Some(storage)) => needs(storage),
            (None, _) => wrapper.map_or(Verdict::Works, Verdict::Wraps),
        })
    }

    /// The unit of an agent, if it only starts other units, as Debian's `postgresql` does.
    pub(in crate::host::agent) async fn wrapper(&self, kind: &str) -> Option<Wrapper> {
        let unit = unit::name(kind);
        let path = self.manager.load(&unit).await.ok()?;
        let programs = self.manager.programs(&path).await.ok()?;
        if !matches!(&programs[..], [only] if Path::new(only).ends_with("true")) {
            return None;
        }
        let mut parts = self.manager.parts(&path).await.ok().filter(|all| !all.is_empty())?;
        parts.sort();
        let mut failed = Vec::new();
        for part in &parts {
            if self.about(part, "ActiveState").await.is_ok_and(|state| state == "failed") {
                failed.push(part.clone());
            }
        }
        Some(Wrapper { unit, parts, failed })
    }

    /// Whether a service runs or would start at boot; `None` if it does neither.
    pub(in crate::host::agent) async fn activity(&self, service: &str) -> Option<Activity> {
        let path = self.manager.load(service).await.ok()?;
        if self.manager.has_process(&path).await {
            return Some(Activity::Running);
        }
        let state = self.manager.property(&path, "UnitFileState").await.ok()?;
        (state == "enabled").then_some(Activity::Enabled)
    }
}
