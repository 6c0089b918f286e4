//! Asks a fence device about a node, without fencing it.

use lockstep_model::checks::Verdict;
use lockstep_model::controller::PowerStatus;
use lockstep_model::controller::forecast::controls_access;
use lockstep_model::orders::{Ask, Device, Operation, Outcome, Reach, ResultCode, Status, TARGET};

use super::{Fence, IS_OFF, PAUSE};
use crate::host::agent::Run;
use crate::host::agent::check::fails;
use crate::host::agent::process::run_question;
use crate::host::agent::read_result;

/// The line that agents print beside [`IS_OFF`].
const OFF_LINE: &str = "Status: OFF";

/// What a device says about the target of a fencing.
enum Answer {
    On,
    /// `is_printed` tells it from an error with the same exit code, as `grep` and the shell have.
    Off {
        is_printed: bool,
    },
    /// Its agent has no action `status`, but works.
    Monitored,
    NotListed,
    Failed(Outcome),
}

impl Fence {
    /// Whether the device of a fencing would work. The question takes no turn from real fencings.
    pub(in crate::host::agent) async fn check(&self, fencing: &Operation, run: &Run) -> Verdict {
        let kind = &fencing.agent.kind;
        // The controllers watch shared disks all the time.
        if self.uses_disks(kind) {
            return Verdict::Works;
        }
        let fencing = &Operation { task: "status".to_owned(), ..fencing.clone() };
        let mut answer = self.ask_about_target(fencing, run).await;
        for _ in 1..Device::new(&fencing.parameters).tries("status") {
            // An agent that was interrupted or has timed out is not asked again.
            if matches!(&answer, Answer::Failed(outcome) if outcome.status == Status::Done) {
                tokio::time::sleep(PAUSE).await;
                answer = self.ask_about_target(fencing, run).await;
            }
        }
        match answer {
            Answer::On | Answer::Monitored => Verdict::Works,
            // A node has no access to its disks until it is let in.
            Answer::Off { .. } if controls_access(kind) => Verdict::Works,
            Answer::Off { .. } => Verdict::SaysOff,
            Answer::NotListed => Verdict::OutOfReach,
            Answer::Failed(outcome) if outcome.status == Status::Timeout => {
                Verdict::Unchecked { why: outcome.reason }
            }
            Answer::Failed(outcome) => fails(outcome),
        }
    }

    /// Whether the target of a fencing has power.
    pub(in crate::host::agent) async fn power(&self, fencing: &Operation) -> PowerStatus {
        match self.ask_about_target(fencing, &Run::by_hand()).await {
            Answer::On => PowerStatus::On,
            Answer::Off { is_printed: true } => PowerStatus::Off,
            _ => PowerStatus::Unknown,
        }
    }

    async fn ask_about_target(&self, fencing: &Operation, run: &Run) -> Answer {
        let device = Device::new(&fencing.parameters);
        let target = device.last(TARGET).unwrap_or_default();
        let metadata = self.metadata(&fencing.agent).await;
        let has = |action| metadata.as_ref().is_some_and(|metadata| metadata.has_action(action));
        let may_list = matches!(device.reach(target), Reach::Ask(Ask::List | Ask::Either));
        if may_list && has("list") && self.is_listed(fencing, target, run).await == Some(false) {
            return Answer::NotListed;
        }
        let action = if has("status") { "status" } else { "monitor" };
        let finished = match self.question(fencing, device.action(action), run).await {
            Ok(question) => run_question(&question, |group| (run.started)(group)).await,
            Err(outcome) => return Answer::Failed(outcome),
        };
        let is_printed =
            String::from_utf8_lossy(&finished.stdout).lines().any(|line| line.trim() == OFF_LINE);
        let outcome = read_result(fencing, finished);
        match (action, outcome.code) {
            ("status", ResultCode::OK) => Answer::On,
            (_, ResultCode::OK) => Answer::Monitored,
            ("status", IS_OFF) if outcome.status == Status::Done => Answer::Off { is_printed },
            _ => Answer::Failed(outcome),
        }
    }
}
