//! Requests to the group to continue without the other controllers, by itself or for an operator.

use std::collections::BTreeSet;
use std::time::Duration;

use lockstep_base::text::{listed, some_of};
use lockstep_consensus::group::Rejection;
use lockstep_consensus::group::takeover::{NoTakeOver, Prepared};
use lockstep_consensus::runtime::{Handle, ProposeError};
use lockstep_consensus::types::{self, NodeId};
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::view::left_behind;
use lockstep_model::controller::{Basis, ByHand, Input, Outlook, TakeOverAnswer};
use tokio::task::spawn_blocking;

use super::core::Core;
use super::handle::{CoreHandle, Message};
use super::membership::Membership;
use crate::analysis::drill::lost_in_take_over;
use crate::host::fabric::peer_request::PeerRequest;

/// Time limit for a controller to take over. After that, it cannot.
const BY_HAND_TIME: Duration = Duration::from_secs(5);
/// How long a leader that has just died still counts as leader.
const NEWS: Duration = Duration::from_secs(1);

impl Core {
    /// Asks the group whether this controller may take over, and which controllers must be off for
    /// that.
    pub(super) fn prepare_take_over(&self, basis: Basis) {
        let group = self.group.clone();
        let basis = match basis {
            Basis::Fencing => types::Basis::Fencing,
            Basis::Force => types::Basis::Force,
            Basis::Trust => types::Basis::Trust,
        };
        self.answer_later(async move {
            let prepared = group.prepare_take_over(basis).await;
            Some(prepared.map_or_else(refused, |prepared| names(&group, prepared)))
        });
    }

    /// Confirms to the group that these controllers are off.
    pub(super) fn take_over(&self, attempt: u64, ended: BTreeSet<NodeId>) {
        let group = self.group.clone();
        // If it leads now, nothing more has to be reported.
        self.answer_later(async move { group.take_over(attempt, ended).await.err().map(refused) });
    }

    fn answer_later(&self, answer: impl Future<Output = Option<TakeOverAnswer>> + Send + 'static) {
        let inbox = self.inbox.clone();
        self.runtime.spawn(async move {
            if let (Some(answer), Some(inbox)) = (answer.await, inbox.upgrade()) {
                let input = Input::TakeOver(answer);
                // A core that has ended needs no answer.
                let _ = inbox.send(Message::Input(input)).await;
            }
        });
    }
}

impl CoreHandle {
    /// How this controller can get a quorum, while it has none.
    pub(crate) async fn outlook(&self) -> Outlook {
        // A process that has never had a leader does not know what the others did last.
        let is_in_step = self.leadership().borrow().was_known;
        if !is_in_step || self.group().members.voters.len() % 2 == 1 {
            return Outlook::NeedsOthers;
        }
        self.ask(|view| view.outlook()).await.unwrap_or_default()
    }

    /// Accepts an operator's confirmation that a node is down. If there is no leader, this may make
    /// this controller the leader. Returns whether it did, or an error with the reason if there
    /// still is no leader.
    pub(crate) async fn hear_that_it_is_down(&self, node: &str) -> Result<bool, String> {
        if self.leadership().borrow().is_known {
            // The confirmation becomes a command in the log.
            return Ok(false);
        }
        let node = node.to_owned();
        // The group chooses which of the remaining controllers takes over.
        let (request, silent) = (PeerRequest::IsDown(node.clone()), self.silent());
        let ids = self.group().members.ids().into_iter().filter(|id| !silent.contains(id));
        let _answers =
            Vec::from_iter(ids.filter_map(|id| self.others.get()?.question(id, request.clone())));
        self.go_on(ByHand::IsDown { node }).await?;
        Ok(self.ask(|view| view.leads()).await == Some(true))
    }

    /// Accepts a confirmation that another controller has got. It has no effect while there is a quorum.
    pub(crate) async fn hear_from_another_that_it_is_down(&self, node: String) {
        if self.keeps_answering(&node).await.is_none() {
            self.send(Message::Input(Input::ByHand(ByHand::IsDown { node }))).await;
        }
    }

    async fn go_on(&self, said: ByHand) -> Result<(), String> {
        self.send(Message::Input(Input::ByHand(said))).await;
        let mut leadership = self.leadership();
        let is_led = async {
            let leadership = leadership.wait_for(|leadership| leadership.is_known);
            leadership.await.is_ok()
        };
        if tokio::time::timeout(BY_HAND_TIME, is_led).await == Ok(true) {
            return Ok(());
        }
        let why = self.ask(|view| view.no_quorum()).await.flatten();
        Err(why.unwrap_or_else(|| "this controller is stopping".to_owned()))
    }
}

impl Membership {
    /// Lets this controller continue without those that it cannot reach. Without `force`, returns
    /// what may be lost.
    pub(crate) async fn take_over(&self, force: bool) -> Result<NodeId, NotByHand> {
        // The group learns of it first, and the core has to know it before it can be told to
        // continue.
        let mut leadership = self.core.leadership();
        let is_lost = leadership.wait_for(|leadership| !leadership.is_known);
        let _ = tokio::time::timeout(NEWS, is_lost).await;
        let status = self.status();
        if let Some(leader) = status.leader {
            return Err(NotByHand::Led(leader));
        }
        if self.core.ask(|view| view.config().executor).await == Some(false) {
            let why = "it has no node, like a witness. Start one of the other controllers instead";
            return Err(NotByHand::Refused(why.to_owned()));
        }
        if !force {
            let names = &status.members.names;
            let missing = status.missing.keys().filter_map(|id| names.get(id));
            let missing: Vec<&str> = missing.map(String::as_str).collect();
            let left = self.core.ask(|view| left_running(view.cluster().cib())).await;
            let connected = self.core.ask(|view| view.connected()).await.unwrap_or_default();
            let fences_storage = self.core.ask(|view| view.cluster().fences_storage()).await;
            let state = self.core.ask(|view| (view.cluster().cib().clone(), view.time())).await;
            let remaining = connected.iter().chain(names.get(&self.me())).cloned().collect();
            let predict = move || state.map(|(cib, now)| staying_down(cib, &remaining, now));
            return Err(NotByHand::Unsafe {
                down: spawn_blocking(predict).await.ok().flatten().unwrap_or_default(),
                storage: if fences_storage == Some(true) { REBOOT_FIRST } else { "" },
                missing: missing.join(", "),
                left: left.unwrap_or_default(),
                connected: if connected.is_empty() { "none".into() } else { connected.join(", ") },
            });
        }
        let done = self.core.go_on(ByHand::GoOn).await;
        done.map(|()| self.me()).map_err(NotByHand::Refused)
    }
}

/// A lost entry may have fenced any remaining machine. Unfencing it with its old services could destroy data.
const REBOOT_FIRST: &str =
    "Reboot each of these first: it may have lost its storage, and still run old services. ";

/// Why this controller does not continue without the others at an operator's request.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NotByHand {
    /// There is a quorum.
    #[error("controller {0} is the leader: a take-over is not necessary")]
    Led(NodeId),
    /// The operator did not confirm with `--force`.
    #[error(
        "whatever the others decided without this controller is lost. And if one of them still runs ({missing}), \
         services run twice, and their data may be destroyed. {left}They may also have started services on \
         machines that this controller does not know. Connected to it: {connected}. {down}{storage}Make sure that all other \
         machines of the cluster are off and stay off, and confirm with --force"
    )]
    Unsafe { missing: String, left: String, connected: String, down: String, storage: &'static str },
    /// The group refuses.
    #[error("this controller cannot take over: {0}")]
    Refused(String),
}

/// A sentence for each node on which Lockstep has ended, and has left services running.
fn left_running(cib: &Document) -> String {
    let all = left_behind::all(cib);
    let sentences = all.chunk_by(|one, other| one.node == other.node).map(|here| {
        let services = listed(&Vec::from_iter(here.iter().map(|it| it.service.to_owned())));
        format!("{} may still run {services}, although Lockstep has ended there. ", here[0].node)
    });
    sentences.collect()
}

/// A sentence for each reason why services would not come back on the remaining nodes.
fn staying_down(cib: Document, remaining: &BTreeSet<String>, now: Timestamp) -> String {
    let mut lost = lost_in_take_over(cib, remaining, now).unwrap_or_default();
    lost.retain(|it| !it.unreplicated);
    let sentences = lost.chunk_by(|one, other| one.why == other.why).map(|alike| {
        let services = some_of(&Vec::from_iter(alike.iter().map(|it| it.service.clone())));
        format!("{services} would stay down: {}. ", alike[0].why)
    });
    sentences.collect()
}

fn names(group: &Handle, prepared: Prepared) -> TakeOverAnswer {
    let members = group.status().members;
    let named = |id: NodeId| (id, members.names.get(&id).cloned().unwrap_or_default());
    TakeOverAnswer::Prepared {
        attempt: prepared.attempt,
        absent: prepared.absent.into_iter().map(named).collect(),
    }
}

fn refused(error: ProposeError) -> TakeOverAnswer {
    match error {
        ProposeError::Rejected(Rejection::TakeOver(NoTakeOver::LeftTo { .. })) => {
            TakeOverAnswer::LeftToAnother
        }
        ProposeError::Rejected(Rejection::TakeOver(NoTakeOver::Odd { .. })) => {
            TakeOverAnswer::NoHalves
        }
        error => TakeOverAnswer::Refused { reason: error.to_string() },
    }
}
