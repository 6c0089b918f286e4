//! Has the leader take the steps of a rolling restart.

use std::time::Duration;

use lockstep_model::cluster::command::Command;
use lockstep_model::cluster::rollout::Rollout;

use super::{Audience, CoreHandle, assessed};
use crate::analysis::rollout::{Next, Situation, in_order};

/// Pause between two looks at a rollout.
const LOOK: Duration = Duration::from_secs(1);

impl CoreHandle {
    /// Runs until the core ends.
    pub(crate) async fn drive_rollouts(self) {
        loop {
            tokio::time::sleep(LOOK).await;
            let group = self.group();
            if group.leader != Some(group.node_id) {
                continue;
            }
            let Some((rollout, next)) = self.rollout().await else { return };
            if let Some(Next::Step(step)) = next {
                tracing::info!(?step, "rolling restart");
                // After a refusal, the next look decides again.
                let _ = self.submit(Command::Rollout { version: rollout.version, step }).await;
            }
        }
    }

    /// The latest rollout, and what comes next if it is under way. `None` if the core has ended.
    pub(crate) async fn rollout(&self) -> Option<(Rollout, Option<Next>)> {
        let mut rollout = self.ask(|view| view.cluster().rollout().clone()).await?;
        if !rollout.is_under_way() {
            return Some((rollout, None));
        }
        let (status, known) = self.knowledge().await?;
        let status = assessed(status, known, Audience::Program).await?;
        let (cib, now) = self.ask(|view| (view.cluster().cib().clone(), view.now().at)).await?;
        let members = self.group().members;
        let answering = self.silence.answering(&members);
        let lacking = members
            .names
            .iter()
            .filter(|(id, node)| !members.voters.contains(id) || !answering.contains(*node));
        let lacking_votes: Vec<String> = lacking.map(|(_, node)| node.clone()).collect();
        let decide = move || {
            let next = Situation { status: &status, cib: &cib, lacking_votes: &lacking_votes, now }
                .next(&rollout);
            rollout.waiting = in_order(&status.resources, rollout.waiting);
            (rollout, Some(next))
        };
        tokio::task::spawn_blocking(decide).await.ok()
    }
}
