//! Finds out whether a service would start on this machine, or a device would fence, without doing either.

use std::collections::BTreeMap;
use std::time::Duration;

use lockstep_base::process::Process;
use lockstep_model::checks::{Check, Subject, Verdict, Wrapper, is_libvirt};
use lockstep_model::controller::{PowerQuery, PowerStatus};
use lockstep_model::orders::{AgentName, Operation, Outcome, ResultCode, Status};
use rustix::process::{Pid, setpriority_pgrp};
use tokio::time::{Instant, timeout};

use super::{Agents, Run, UNIT_QUERY_TIME, libvirt, secrets};

/// The time for all further devices to say "on", after an exact level has said "off".
const OBJECTION_TIME: Duration = Duration::from_secs(3);

/// The nice value of agents that only check.
const NICENESS: i32 = 19;

/// The exit reason of the agents' library for a program that is not installed.
const NO_PROGRAM: &str = "couldn't find command";

/// What a service of systemd does that is not at rest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Activity {
    /// It would start at boot.
    Enabled,
    Running,
}

impl Agents {
    /// Whether the fence devices prove in time that a machine is off. They are asked in turn, because some take only one
    /// session.
    pub(crate) async fn is_machine_off(&self, query: &PowerQuery, mut deadline: Instant) -> bool {
        let mut answers = BTreeMap::new();
        for mut call in Vec::from_iter(query.devices().cloned()) {
            call.timeout_ms = deadline.saturating_duration_since(Instant::now()).as_millis() as u64;
            let answer = if call.timeout_ms == 0 || secrets::reveal(&mut call).is_err() {
                PowerStatus::Unknown
            } else {
                self.fence.power(&call).await
            };
            answers.insert(call.resource, answer);
            if answer == PowerStatus::On {
                break;
            }
            if query.is_proved_off(&answers) {
                deadline = deadline.min(Instant::now() + OBJECTION_TIME);
            }
        }
        query.is_proved_off(&answers)
    }

    /// `started` gets the process of each agent that is called.
    pub(crate) async fn check(
        &self,
        check: &Check,
        started: impl Fn(Process) + Send + Sync + 'static,
    ) -> Verdict {
        let mut operation = check.operation("validate-all");
        if self.stand_in.replaces(&operation.agent) {
            return Verdict::Works;
        }
        if let Err(outcome) = secrets::reveal(&mut operation) {
            return fails(outcome);
        }
        if let Subject::Device { .. } = check.subject {
            // At a low priority, a device's agent could miss its timeout.
            let started = Box::new(move |group| started(Process::of(group)));
            return self.fence.check(&operation, &Run { order: String::new(), started }).await;
        }
        let kind = operation.agent.kind.clone();
        let class = match operation.agent.class.as_str() {
            "service" => self.class_of_service(&kind).await,
            class => class,
        };
        // The hypervisor may be one of the resources that are not active here.
        if is_libvirt(&operation.agent) && check.needs.is_none() {
            return match self.validate(operation.clone(), check, in_background(started)).await {
                verdict @ (Verdict::Fails { .. } | Verdict::NoAgent { .. }) => verdict,
                verdict => libvirt::check(check, &operation).await.unwrap_or(verdict),
            };
        }
        match class {
            "ocf" => match self.validate(operation.clone(), check, in_background(started)).await {
                Verdict::Works | Verdict::Unchecked { .. } | Verdict::Invalid { .. }
                    if self.lacks_notifications(&operation).await =>
                {
                    Verdict::LacksNotifications
                }
                verdict => verdict,
            },
            "systemd" => self.systemd.check(&operation, check.storage.as_deref()).await,
            "lsb" if self.lsb.has(&kind) => {
                self.wrapper(&operation.agent).await.map_or(Verdict::Works, Verdict::Wraps)
            }
            "lsb" => Verdict::NoAgent { why: format!("there is no init script {kind}") },
            class => {
                fails(Outcome::not_supported(format!("there are no agents of class '{class}'")))
            }
        }
    }

    /// The unit behind an agent, if it only starts other units. An init script hands over to the unit of its name.
    pub async fn wrapper(&self, agent: &AgentName) -> Option<Wrapper> {
        if !["lsb", "service", "systemd"].contains(&agent.class.as_str()) {
            return None;
        }
        timeout(UNIT_QUERY_TIME, self.systemd.wrapper(&agent.kind)).await.ok()?
    }

    /// `None` for a service of systemd that is at rest, or if systemd does not answer.
    pub(crate) async fn activity_of(&self, service: &str) -> Option<Activity> {
        timeout(UNIT_QUERY_TIME, self.systemd.activity(service)).await.ok()?
    }

    /// Instances of such agents find each other by notifications: without them, Redis does not replicate.
    async fn lacks_notifications(&self, operation: &Operation) -> bool {
        let is_promotable = operation.parameter("CRM_meta_promoted_max").is_some();
        if !is_promotable || operation.parameter("CRM_meta_notify") == Some("true") {
            return false;
        }
        let metadata = self.metadata(&operation.agent).await;
        metadata.is_ok_and(|(_, agent)| agent.actions.iter().any(|action| action.name == "notify"))
    }

    async fn validate(&self, mut operation: Operation, check: &Check, run: Run) -> Verdict {
        // By OCF 1.1, this level includes what depends on the machine.
        operation.parameters.retain(|(name, _)| name != "OCF_CHECK_LEVEL");
        operation.parameters.push(("OCF_CHECK_LEVEL".to_owned(), "10".to_owned()));
        let outcome = self.of_class("ocf").run(operation, run).await;
        match (of_validation(outcome, check.storage.as_deref()), &check.needs) {
            (Verdict::Invalid { .. }, Some(other)) => needs(other),
            (verdict, _) => verdict,
        }
    }
}

fn in_background(started: impl Fn(Process) + Send + Sync + 'static) -> Run {
    let started = move |group: u32| {
        started(Process::of(group));
        // If that fails, the check is only less polite.
        if let Some(group) = i32::try_from(group).ok().and_then(Pid::from_raw) {
            let _ = setpriority_pgrp(Some(group), NICENESS);
        }
    };
    Run { order: String::new(), started: Box::new(started) }
}

fn of_validation(outcome: Outcome, storage: Option<&str>) -> Verdict {
    match storage {
        _ if outcome.is_no_failure() => Verdict::Works,
        _ if outcome.status == Status::Timeout => Verdict::Unchecked { why: outcome.reason },
        // An agent without the action answers with its usage.
        _ if outcome.code == ResultCode::UNIMPLEMENTED => {
            Verdict::Unchecked { why: "its agent has no action validate-all".to_owned() }
        }
        _ if outcome.status == Status::NotInstalled => Verdict::NoAgent { why: outcome.reason },
        // A program with a path may lie on that storage.
        Some(storage) if outcome.reason.contains(&format!("{NO_PROGRAM}: /")) => needs(storage),
        _ if outcome.reason.contains(NO_PROGRAM) => fails(outcome),
        Some(storage) => needs(storage),
        None => Verdict::Invalid { code: outcome.code.0, why: reason(outcome) },
    }
}

/// The verdict for a defect that a resource on another node may explain.
pub(super) fn needs(other: &str) -> Verdict {
    Verdict::Unchecked { why: format!("it needs {other}, which is not active on this node") }
}

pub(super) fn fails(outcome: Outcome) -> Verdict {
    Verdict::Fails { code: outcome.code.0, why: reason(outcome) }
}

fn reason(Outcome { code, reason, .. }: Outcome) -> String {
    if reason.is_empty() { format!("its agent exited with code {}", code.0) } else { reason }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn storage_on_another_node_excuses_missing_files_but_not_programs_without_a_path() {
        let ended = |code, reason: &str| Outcome::new(ResultCode(code), Status::Done, reason);
        let no_program = "Setup problem: couldn't find command: nginx";
        for (outcome, alone, with_storage) in [
            (ended(0, ""), "works", "works"),
            (ended(3, ""), "unchecked", "unchecked"),
            (Outcome::new(ResultCode(1), Status::Timeout, "late"), "unchecked", "unchecked"),
            (ended(5, "/srv/nginx.conf not found"), "invalid", "unchecked"),
            (ended(6, ""), "invalid", "unchecked"),
            (ended(5, no_program), "fails", "fails"),
            (ended(5, "couldn't find command: /srv/bin/db"), "fails", "unchecked"),
            (Outcome::not_installed("no executable agent"), "no agent", "no agent"),
        ] {
            let word = |storage| match of_validation(outcome.clone(), storage) {
                Verdict::Works => "works",
                Verdict::Fails { .. } => "fails",
                Verdict::NoAgent { .. } => "no agent",
                Verdict::Invalid { .. } => "invalid",
                _ => "unchecked",
            };
            assert_eq!((word(None), word(Some("disk"))), (alone, with_storage), "{outcome:?}");
        }
    }
}
