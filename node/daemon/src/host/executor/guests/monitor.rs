//! Corrects the result of a guest's monitor or probe by the state that its hypervisor reports.

use std::time::Duration;

use lockstep_base::process::Process;
use lockstep_model::checks::Verdict;
use lockstep_model::orders::{Operation, Outcome, ResultCode, Status};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use super::{Guest, GuestRun};
use crate::host::agent::Pending;
use crate::host::agent::libvirt::{self, GuestState, VirshError};
use crate::host::executor::pid_files;
use crate::host::executor::warnings::{Topic, Warning};

/// Pause between two questions to a hypervisor that does not answer.
const ASK_AGAIN: Duration = Duration::from_secs(2);

impl GuestRun {
    pub(super) async fn monitor(&self, mut call: Pending<Outcome>) -> Outcome {
        let before = self.find().await;
        if before.is_none() && self.is_absent_from_silent_host().await {
            return Outcome::new(ResultCode::NOT_RUNNING, Status::Done, "");
        }
        let (outcome, silence) = tokio::select! {
            outcome = &mut call => (outcome, None),
            silence = self.until_silent(before.as_ref()) => (call.await, Some(silence)),
        };
        let Some(guest) = self.find().await else { return self.without_process(outcome) };
        // A daemon that answers again has still spoilt the agent's run.
        let state = match silence.filter(|_| !outcome.is_running()) {
            Some(silence) => silence,
            None => self.state_of(Some(&guest)).await,
        };
        if !guest.process.is_running() {
            return self.without_process(outcome);
        }
        self.warn(warning(&state, &self.operation, &outcome));
        judge(&state, &self.operation, outcome)
    }

    /// Whether a probe needs no agent, which would hang. Each guest is probed on all hosts before its recovery, so one
    /// silent hypervisor would delay them all. It may still carry out a start that has timed out.
    async fn is_absent_from_silent_host(&self) -> bool {
        if self.is_held || self.operation.interval_ms > 0 {
            return false;
        }
        if !self.guests.known().is_silent() {
            let Err(error @ VirshError::Silent(_)) = self.hypervisor.connect().await else {
                return false;
            };
            self.warn_of_silence(None, error.to_string());
        }
        let operation = self.operation.clone();
        // Only a definition that can be read tells which process to look for.
        let search = spawn_blocking(move || {
            let process = pid_files::named_by(&libvirt::pid_file(&operation)?).map(Process::of);
            Some(process.is_some_and(|it| it.is_running()))
        });
        matches!(timeout(self.hypervisor.answer_time, search).await, Ok(Ok(Some(false))))
    }

    /// Asks the hypervisor while the agent is slow, and returns once it does not answer.
    async fn until_silent(&self, guest: Option<&Guest>) -> GuestState {
        loop {
            sleep(self.hypervisor.answer_time).await;
            if let state @ GuestState::Unknown(_) = self.state_of(guest).await {
                return state;
            }
        }
    }

    /// Asks for the state of a guest. If the hypervisor is silent, this host has a warning until it answers.
    async fn state_of(&self, guest: Option<&Guest>) -> GuestState {
        let name = guest.map(|guest| guest.name.clone());
        let state = match guest {
            Some(guest) => self.present_state(guest).await,
            None => self.hypervisor.state_of(None).await,
        };
        if let GuestState::Unknown(why) = &state {
            self.warn_of_silence(name, why.clone());
        }
        state
    }

    fn warn_of_silence(&self, guest: Option<String>, why: String) {
        let mut known = self.guests.known();
        if known.is_silent() {
            return;
        }
        tracing::warn!(why, "the hypervisor does not answer");
        let warning = Warning::of_machine(&self.guests.warnings, Topic::Guest);
        warning.raise(Verdict::NoHypervisor { why });
        let hypervisor = self.hypervisor.clone();
        known.silence.spawn(async move {
            while let GuestState::Unknown(_) = hypervisor.state_of(guest.as_deref()).await {
                sleep(ASK_AGAIN).await;
            }
            tracing::info!("the hypervisor answers again");
            drop(warning);
        });
    }

    /// Leaves the result to the agent. libvirt lists a guest for a moment after the end of its process. The monitor that
    /// this end has made due may fall into that moment, so another one follows.
    fn without_process(&self, outcome: Outcome) -> Outcome {
        if outcome.is_running() && self.latest().is_some() {
            (self.hasten)();
        } else {
            self.forget();
        }
        self.warn(None);
        outcome
    }

    fn warn(&self, verdict: Option<Verdict>) {
        let (resource, warnings) = (&self.operation.resource, &mut self.guests.known().warnings);
        let new = || Warning::new(&self.guests.warnings, resource, Topic::Guest);
        match verdict {
            Some(verdict) => warnings.entry(resource.clone()).or_insert_with(new).raise(verdict),
            None => drop(warnings.remove(resource)),
        }
    }
}

/// The result that counts for a guest whose process lives.
fn judge(state: &GuestState, monitor: &Operation, outcome: Outcome) -> Outcome {
    let (code, reason) = match state {
        GuestState::Unknown(_) => (ResultCode::OK, ""),
        GuestState::Running | GuestState::Paused(_) if overlooks(monitor, &outcome) => {
            (ResultCode::OK, "")
        }
        GuestState::Stranded => {
            (ResultCode::UNKNOWN_ERROR, "an unfinished migration has left it paused")
        }
        // A probe finds this guest: it can still write to its disks, and an inquiry may ignore a failed probe.
        GuestState::Incomplete if monitor.interval_ms > 0 => (
            ResultCode::UNKNOWN_ERROR,
            "a failed post-copy migration has lost a part of its memory",
        ),
        _ => return outcome,
    };
    Outcome { code, status: Status::Done, reason: reason.into(), output: String::new(), ..outcome }
}

fn warning(state: &GuestState, monitor: &Operation, outcome: &Outcome) -> Option<Verdict> {
    match state {
        GuestState::Paused(why) => Some(Verdict::Paused { why: why.clone() }),
        GuestState::Running if overlooks(monitor, outcome) => Some(Verdict::Overlooked),
        _ => None,
    }
}

/// Whether the agent has not found its guest. A timeout counts, because the guest's storage may hang.
fn overlooks(monitor: &Operation, outcome: &Outcome) -> bool {
    // An unreadable definition and a failed script give the same code.
    let has_scripts = monitor.parameter("monitor_scripts").is_some_and(|it| !it.is_empty());
    outcome.status == Status::Done
        && (outcome.code == ResultCode::NOT_RUNNING
            || outcome.code == ResultCode::UNKNOWN_ERROR && !has_scripts)
}
