//! Access to the core's thread: commands, questions and events.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use lockstep_consensus::runtime::{Event as GroupEvent, GroupStatus};
use lockstep_model::cluster::Refusal;
use lockstep_model::cluster::command::{Command, RequestId, Signature, Submission};
use lockstep_model::cluster::event::{Event, What};
use lockstep_model::cluster::store::Record;
use lockstep_model::controller::{Departure, Input, Joined};
use lockstep_model::orders::ConnectionId;
use tokio::sync::{mpsc, oneshot, watch};

use super::Silence;
use super::board::Board;
use super::drills::DrillBoard;
use super::event_log::EventLog;
use super::freshness::{Asker, Behind, Freshness, Leadership};
use super::proposer::Forwarder;
use super::report::View;
use crate::host::config::Timers;
use crate::host::fabric::FromController;

/// Time limit for a submitted command.
const SUBMIT_TIME: Duration = Duration::from_secs(20);
/// Pause before a command is submitted again if there was no leader.
const SUBMIT_AGAIN: Duration = Duration::from_millis(100);

/// Why a command was not applied.
#[derive(Debug, thiserror::Error)]
pub enum SubmitError {
    /// The command was applied, but changed nothing.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The command was not added to the log.
    #[error("{0}")]
    NotProposed(String),
    /// It is unknown whether the command was added to the log.
    #[error("no answer within {} s: it may still take effect", SUBMIT_TIME.as_secs())]
    Slow,
    /// This controller is stopping.
    #[error("this controller is stopping")]
    Stopping,
}

/// Receives the index at which a command was applied.
pub(super) type Reply = oneshot::Sender<Result<u64, SubmitError>>;

/// What the core sends to its group.
pub(crate) enum Outgoing {
    ToLog(Record),
    ToLeader(Box<Submission>),
}

/// Messages to the core's thread.
pub(crate) enum Message {
    Input(Input),
    Group(GroupEvent),
    /// An executor has connected; the last field takes messages for it.
    Opened(ConnectionId, Joined, mpsc::Sender<FromController>),
    Submit(Command, Signature, Reply),
    /// Another controller has passed a command on.
    Forwarded(Box<Submission>, Reply),
    Ask(Box<dyn FnOnce(&View<'_>) + Send>),
    /// A request has not reached the leader, for this reason.
    NotForwarded(RequestId, String),
    /// This controller has applied everything that was committed at this time, in milliseconds by
    /// its clock.
    InTouch(u64),
    /// The timers have changed.
    Timers(Timers),
    /// This node is to leave. The answer says how far it is.
    Leave(oneshot::Sender<Option<Departure>>),
    /// Asks whether the machine is reset if this process ends now.
    IsWatchdogArmed(oneshot::Sender<bool>),
}

/// Access to the core's thread.
#[derive(Clone)]
pub struct CoreHandle {
    pub(super) inbox: mpsc::Sender<Message>,
    pub(super) events: EventLog,
    pub(super) news: watch::Receiver<u64>,
    /// Whether this node has begun to leave.
    pub(super) leaving: watch::Receiver<bool>,
    /// Taken once, by the proposer.
    pub(super) proposals: Arc<Mutex<Option<mpsc::Receiver<Outgoing>>>>,
    pub(super) freshness: Freshness,
    pub(super) silence: Silence,
    pub(super) drills: DrillBoard,
    /// What this controller has found in the files of its machine.
    pub(crate) board: Board,
    /// The connections to other controllers, once they are kept.
    pub(super) others: Arc<OnceLock<Forwarder>>,
    /// Whether a command waits if there is no leader.
    pub(super) waits: bool,
}

impl CoreHandle {
    /// The handle of a core that a test simulates.
    #[cfg(test)]
    pub(crate) fn played(inbox: mpsc::Sender<Message>) -> Self {
        let news = watch::channel(0).1;
        Self {
            inbox,
            events: EventLog::default(),
            news: news.clone(),
            leaving: watch::channel(false).1,
            proposals: Arc::default(),
            freshness: Freshness::played(news),
            silence: Silence::default(),
            drills: DrillBoard::default(),
            board: Board::default(),
            others: Arc::default(),
            waits: true,
        }
    }

    /// The handle for agents, which repeat their requests themselves. Without a leader, a request
    /// is refused, so that it does not take effect later, when the agent has changed its mind.
    pub(crate) fn without_waiting(self) -> Self {
        Self { waits: false, ..self }
    }

    pub(crate) async fn send(&self, message: Message) -> bool {
        self.inbox.send(message).await.is_ok()
    }

    pub(crate) async fn tick(&self) -> bool {
        // A core that is busy planning does not need every tick.
        match self.inbox.try_send(Message::Input(Input::Tick)) {
            Err(mpsc::error::TrySendError::Closed(_)) => false,
            Ok(()) | Err(mpsc::error::TrySendError::Full(_)) => true,
        }
    }

    pub(super) fn take_proposals(&self) -> Option<mpsc::Receiver<Outgoing>> {
        self.proposals.lock().unwrap_or_else(PoisonError::into_inner).take()
    }

    /// Reads from the core's state; `None` if the core has ended.
    pub async fn ask<T: Send + 'static>(
        &self,
        question: impl FnOnce(&View<'_>) -> T + Send + 'static,
    ) -> Option<T> {
        let (reply, answer) = oneshot::channel();
        let ask = move |view: &View<'_>| drop(reply.send(question(view)));
        self.inbox.send(Message::Ask(Box::new(ask))).await.ok()?;
        answer.await.ok()
    }

    /// Returns once the controller has found that its node leaves. It never does if the core ends first.
    pub(crate) async fn begins_to_leave(&self) {
        if self.leaving.clone().wait_for(|leaves| *leaves).await.is_err() {
            std::future::pending::<()>().await;
        }
    }

    /// Begins or continues the departure of this node. Returns its next step; `None` if the core has ended.
    pub(crate) async fn leave(&self) -> Option<Departure> {
        let (reply, answer) = oneshot::channel();
        self.send(Message::Leave(reply)).await;
        answer.await.ok()?
    }

    /// Whether the watchdog resets this machine if the process ends now.
    pub(crate) async fn is_watchdog_armed(&self) -> bool {
        let (reply, answer) = oneshot::channel();
        self.send(Message::IsWatchdogArmed(reply)).await;
        answer.await == Ok(true)
    }

    /// Has a command applied, through the leader if necessary. Returns the index at which it was
    /// applied here.
    pub async fn submit(&self, command: Command) -> Result<u64, SubmitError> {
        self.submit_signed(command, Signature::default()).await
    }

    /// The same for a change whose author or message the history keeps.
    pub(crate) async fn submit_signed(
        &self,
        command: Command,
        signature: Signature,
    ) -> Result<u64, SubmitError> {
        let attempts = async {
            loop {
                let (reply, answer) = oneshot::channel();
                let message = Message::Submit(command.clone(), signature.clone(), reply);
                if self.inbox.send(message).await.is_err() {
                    return Err(SubmitError::Stopping);
                }
                match answer.await {
                    // There may be a leader soon.
                    Ok(Err(SubmitError::NotProposed(reason))) if self.waits => {
                        tracing::debug!(reason, "no leader yet: the command waits");
                        tokio::time::sleep(SUBMIT_AGAIN).await;
                    }
                    Ok(answer) => return answer,
                    Err(_) => return Err(SubmitError::Stopping),
                }
            }
        };
        tokio::time::timeout(SUBMIT_TIME, attempts).await.unwrap_or(Err(SubmitError::Slow))
    }

    /// Decides about a command of another controller, if this one leads.
    pub(super) async fn take_forwarded(&self, submission: Submission) -> Result<u64, SubmitError> {
        let (reply, answer) = oneshot::channel();
        self.send(Message::Forwarded(Box::new(submission), reply)).await;
        let answer = tokio::time::timeout(SUBMIT_TIME, answer).await;
        answer.map_err(|_| SubmitError::Slow)?.map_err(|_| SubmitError::Stopping)?
    }

    /// Waits until this controller has applied everything that is committed now, so that the next
    /// answer is up to date. Otherwise returns why it is out of date, and since when.
    pub(crate) async fn behind(&self, asker: Asker) -> Option<Behind> {
        self.freshness.behind(asker).await
    }

    /// The node of this controller.
    pub(crate) fn node(&self) -> &str {
        &self.freshness.node
    }

    /// The consensus group, as this controller knows it.
    pub(crate) fn group(&self) -> GroupStatus {
        self.freshness.group.status()
    }

    /// Whether this controller waits for space on its disk.
    pub(crate) fn is_disk_full(&self) -> bool {
        self.group().disk_full
    }

    /// The controllers that answer without a connection coming about, each with the reason.
    pub(crate) fn refused_connections(&self) -> Vec<(String, String)> {
        let status = self.group();
        let gone = status.peers.iter().filter(|peer| !peer.connected);
        gone.filter_map(|peer| Some((peer.name.clone(), peer.refused.clone()?))).collect()
    }

    /// Whether a leader is known.
    pub(super) fn leadership(&self) -> watch::Receiver<Leadership> {
        self.freshness.leadership.clone()
    }

    /// Changes after every event.
    pub fn news(&self) -> watch::Receiver<u64> {
        self.news.clone()
    }

    /// What the request with this index has caused.
    pub fn events_at(&self, index: u64) -> Vec<Event> {
        let mut events = self.events.at(index);
        events.retain(|event| !matches!(event.what, What::Signed { .. }));
        events
    }

    /// The events after an index, and the index up to which the answer is complete.
    pub fn events_after(&self, index: u64) -> (Vec<Event>, u64) {
        let upto = *self.news.borrow();
        (self.events.between(index, upto), upto.max(index))
    }
}
