//! Keeps a controller's certificate valid, and carries out its part in a
//! [rotation](lockstep_model::cluster::rotation) of the authority.
//!
//! The leader makes the new authority, and moves from stage to stage. The other controllers fetch its key from any
//! controller that has it, outside of the log.

use std::sync::Arc;
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_base::text::some_of;
use lockstep_consensus::tls::Credentials;
use lockstep_consensus::types::NodeId;
use lockstep_model::cluster::command::{Command, Party, RotationStep};
use lockstep_model::cluster::rotation::{Requirement, Rotation, Stage};
use tokio::time::{sleep, timeout};

use super::{Asker, CoreHandle};
use crate::analysis::assessment::Remark;
use crate::host::fabric::Answer;
use crate::host::fabric::peer_request::PeerRequest;
use crate::host::security::files::{Files, found};
use crate::host::security::rotation::{Instruction, Task};
use crate::host::security::{SecurityError, renew};

/// Pause between two looks at the rotation.
const LOOK: Duration = Duration::from_secs(1);
/// Pause after the files could not be changed.
const RETRY_PAUSE: Duration = Duration::from_secs(10);
/// Time limit for another controller to send the key.
const ANSWER_TIME: Duration = Duration::from_secs(2);

/// The certificates of one controller.
pub(crate) struct Certificates {
    pub(crate) cluster: String,
    pub(crate) node: String,
    pub(crate) id: NodeId,
    pub(crate) files: Files,
    pub(crate) credentials: Arc<Credentials>,
    pub(crate) core: CoreHandle,
}

impl Certificates {
    /// Runs until it is aborted.
    pub(crate) async fn keep(self) {
        let renewal =
            renew::keep_fresh(self.files.clone(), self.credentials.clone(), || self.renew());
        tokio::join!(renewal, self.follow_rotations());
    }

    async fn renew(&self) {
        let (cluster, node, id) = (self.cluster.clone(), self.node.clone(), self.id);
        let now = Clock::start().unix_s();
        match self.files.aside(move |files| renew::renew(files, &cluster, &node, id, now)).await {
            Ok(until) => tracing::info!(until, "renewed this node's certificate"),
            Err(error) => tracing::error!(%error, "cannot renew this node's certificate"),
        }
    }

    async fn follow_rotations(&self) {
        loop {
            sleep(LOOK).await;
            if let Err(error) = self.take_part().await {
                tracing::error!(%error, "cannot follow the replacement of the authority");
                sleep(RETRY_PAUSE).await;
            }
            if self.leads()
                && let Some((rotation, awaited)) = self.core.rotation().await
                && let Some(stage) = rotation.stage.filter(|_| awaited.is_empty())
            {
                tracing::info!(?stage, "replacing the authority: all machines have confirmed");
                self.core.step_rotation(RotationStep::Advance { round: rotation.round }).await;
            }
        }
    }

    fn leads(&self) -> bool {
        self.core.group().leader == Some(self.id)
    }

    async fn take_part(&self) -> Result<(), SecurityError> {
        let party = Party::Controller(self.id);
        let Some(rotation) = self.core.rotation_awaiting(&party).await else { return Ok(()) };
        let round = rotation.round;
        match rotation.requirement() {
            Some(requirement) if self.obtain_key(&requirement.authority).await? => {
                self.meet(requirement).await?;
                self.core.step_rotation(RotationStep::Confirm { round, party }).await;
            }
            // The only controller with the key may be gone. No machine relies on that authority yet.
            _ if rotation.stage == Some(Stage::Trust) && self.leads() => {
                let made = found(&self.cluster, Clock::start().unix_s())?;
                let authority = made.certificate_pem().to_owned();
                self.trust(&authority, made.key_pem().to_owned()).await?;
                self.core.step_rotation(RotationStep::Propose { round, authority }).await;
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns whether this controller has the key of an authority afterwards.
    async fn obtain_key(&self, authority: &str) -> Result<bool, SecurityError> {
        let wanted = authority.to_owned();
        if self.files.aside(move |files| files.has_key_of(&wanted)).await? {
            return Ok(true);
        }
        for id in self.core.group().members.ids() {
            let request = PeerRequest::AuthorityKey(authority.to_owned());
            if let Some(pending) = self.core.others.get().and_then(|all| all.question(id, request))
                && let Ok(Ok(Answer { code: 200, body })) = timeout(ANSWER_TIME, pending).await
            {
                self.trust(authority, String::from_utf8_lossy_owned(body)).await?;
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn trust(&self, authority: &str, key: String) -> Result<(), SecurityError> {
        let authority = authority.to_owned();
        self.files.aside(move |files| files.trust(&authority, Some(&key))).await
    }

    async fn meet(&self, requirement: Requirement) -> Result<(), SecurityError> {
        let (cluster, node, id) = (self.cluster.clone(), self.node.clone(), self.id);
        let change = move |files: &Files| {
            if files.next_task(&requirement)? == Some(Task::Reissue) {
                files.reissue(&cluster, &node, id, Clock::start().unix_s())?;
            }
            match files.next_task(&requirement)? {
                Some(Task::Retire) => files.retire(&requirement.authority),
                _ => Ok(()),
            }
        };
        self.files.aside(change).await?;
        self.files.load_into(&self.credentials).await
    }
}

impl CoreHandle {
    /// The rotation that is under way, and the parties that it waits for.
    async fn rotation(&self) -> Option<(Rotation, Vec<Party>)> {
        let controllers = self.group().members.ids();
        self.ask(|view| {
            let cluster = view.cluster();
            cluster.rotation().stage?;
            Some((cluster.rotation().clone(), cluster.awaited_by_rotation(controllers)))
        })
        .await?
    }

    /// The rotation, if it waits for this party. An outdated state, such as one from the replay of the log, could make
    /// a machine trust an authority that was given up since.
    async fn rotation_awaiting(&self, party: &Party) -> Option<Rotation> {
        let awaiting = async || {
            let party = party.clone();
            self.ask(move |view| {
                let rotation = view.cluster().rotation();
                rotation.awaits(&party).then(|| rotation.clone())
            })
            .await?
        };
        awaiting().await?;
        if self.behind(Asker::Operator).await.is_some() { None } else { awaiting().await }
    }

    async fn step_rotation(&self, step: RotationStep) {
        // After a refusal, the next look decides again.
        let _ = self.submit(Command::Rotation { step }).await;
    }

    /// Records that an executor has `met` the requirement of a round, or tells it the present requirement.
    pub(crate) async fn instruct_executor(&self, node: &str, met: Option<u64>) -> Answer {
        let party = Party::Executor(node.to_owned());
        let instruction = match self.rotation_awaiting(&party).await.and_then(|it| it.requirement())
        {
            Some(Requirement { round, .. }) if met == Some(round) => {
                self.step_rotation(RotationStep::Confirm { round, party }).await;
                Instruction::Wait
            }
            Some(requirement) => Instruction::Meet(requirement),
            None => match self.ask(|view| view.cluster().rotation().stage).await.flatten() {
                Some(_) => Instruction::Wait,
                None => Instruction::Rest,
            },
        };
        Answer { code: 200, body: serde_json::to_vec(&instruction).unwrap_or_default() }
    }

    /// The warning about an unfinished rotation.
    pub(super) async fn rotation_remark(&self) -> Option<Remark> {
        let (rotation, awaited) = self.rotation().await?;
        let names = self.group().members.names.clone();
        let name = |party| match party {
            Party::Controller(id) => names.get(&id).cloned().unwrap_or_else(|| id.to_string()),
            Party::Executor(node) => node,
        };
        let mut nodes: Vec<String> = awaited.into_iter().map(name).collect();
        nodes.sort();
        nodes.dedup();
        let task = match rotation.stage? {
            Stage::Trust => "trust the new authority (step 1 of 3)",
            Stage::Reissue => "get a new certificate (step 2 of 3)",
            Stage::Retire => "forget the old authority (step 3 of 3)",
        };
        let reason = match &nodes[..] {
            [] => format!("all machines have done their part: {task}"),
            nodes => format!("it waits for {} to {task}", some_of(nodes)),
        };
        Some(Remark::warning(
            "The replacement of the cluster's authority is unfinished, and the old key still counts",
            reason,
            "wait a minute. Start machines that are off, and upgrade those with an older release. If one will not \
             return, run `lockstep cluster remove NODE`",
        ))
    }
}
