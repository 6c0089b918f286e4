//! Kills the agent of a run that a later order pre-empts.

use lockstep_base::process::{KillScope, Process};
use lockstep_model::orders::{Outcome, ResultCode, Status};
use tokio::sync::{oneshot, watch};

use crate::host::agent::Pending;

/// Cancels one run.
pub(super) struct Cancel(oneshot::Sender<()>);

impl Cancel {
    /// Does nothing if the run has just ended.
    pub(super) fn now(self) {
        let _ = self.0.send(());
    }
}

/// A run that can be cancelled.
pub(super) struct Cancellable {
    cancelled: oneshot::Receiver<()>,
    agent: Agent,
    scope: KillScope,
    is_fencing: bool,
}

/// The process of a run's agent: the latest one, if several run one after the other.
#[derive(Clone, Default)]
pub(super) struct Agent(watch::Sender<Option<Process>>);

impl Agent {
    pub(super) fn started(&self, process: Process) {
        self.0.send_replace(Some(process));
    }

    /// Notes that no agent runs, and that none has left its work half done.
    pub(super) fn rests(&self) {
        self.0.send_replace(None);
    }

    pub(super) fn process(&self) -> Option<Process> {
        *self.0.borrow()
    }

    /// Its process group.
    pub(super) fn group(&self) -> Option<u32> {
        self.0.borrow().map(|process| process.id)
    }

    pub(super) fn kill(&self, scope: KillScope) -> bool {
        let process = *self.0.borrow();
        process.is_some_and(|process| process.kill_agent(scope))
    }
}

impl Cancellable {
    pub(super) fn new(scope: KillScope) -> (Cancel, Self) {
        let (cancel, cancelled) = oneshot::channel();
        (Cancel(cancel), Self { cancelled, agent: Agent::default(), scope, is_fencing: false })
    }

    /// The same for a fencing, which can only be cancelled while its agent [rests](Agent::rests). Within a level,
    /// one of a machine's power supplies might stay off.
    pub(super) fn for_fencing(scope: KillScope) -> (Cancel, Self) {
        let (cancel, run) = Self::new(scope);
        (cancel, Self { is_fencing: true, ..run })
    }

    /// The place to note the agent's process.
    pub(super) fn agent(&self) -> Agent {
        self.agent.clone()
    }

    /// Waits until the run has ended or is cancelled. It does not wait for a killed agent to disappear: one that
    /// hangs in the kernel, for example on a lost file server, would hold up the stop that is to release it.
    /// [`super::survivors`] keeps track of it instead.
    pub(super) async fn ended(self, mut run: Pending<Outcome>) -> Outcome {
        let Self { cancelled, agent, scope, is_fencing } = self;
        let may_end = async {
            cancelled.await.ok()?;
            if is_fencing && agent.group().is_some() {
                tracing::warn!("a fencing has reached its device, and ends after this level");
                agent.0.subscribe().wait_for(Option::is_none).await.ok()?;
            }
            Some(())
        };
        tokio::select! {
            // A run that has just come to rest must not go on.
            biased;
            Some(()) = may_end => {
                let was_running = agent.kill(scope);
                tracing::info!(was_running, "cancelled a run that is no longer needed");
                Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Cancelled, "")
            }
            outcome = &mut run => outcome,
        }
    }
}

#[cfg(test)]
mod tests;
