//! Passes agents' questions to a controller, and the answers back.
//!
//! Over the connections that the executor has anyway. One controller is asked for as long as it is
//! connected, so that an agent finds what it changed itself; the next one when that is gone, or says
//! that it cannot answer now.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use lockstep_model::orders::ConnectionId;
use tokio::sync::{mpsc, oneshot, watch};

use crate::host::fabric::{Answer, Asked, ToController};

#[cfg(test)]
mod tests;

/// An agent waits no longer for an answer.
pub(super) const PATIENCE: Duration = Duration::from_secs(28);
/// Pause before a controller that cannot answer now is asked again.
const AGAIN: Duration = Duration::from_millis(200);
/// "Not now": another controller may know more.
const NOT_NOW: u16 = 503;

/// Queues to controllers. They are the executor's: a connection ends when that drops its queue.
type Ways = BTreeMap<ConnectionId, mpsc::WeakSender<ToController>>;
/// Open questions by number: the controller's connection, and the channel for the answer.
type Waiting = BTreeMap<u64, (ConnectionId, oneshot::Sender<Answer>)>;

/// Passes questions on.
#[derive(Clone)]
pub(super) struct Relay {
    ways: Arc<watch::Sender<Ways>>,
    waiting: Arc<Mutex<Waiting>>,
    next: Arc<AtomicU64>,
}

impl Default for Relay {
    fn default() -> Self {
        Self {
            ways: Arc::new(watch::Sender::new(Ways::new())),
            waiting: Arc::default(),
            next: Arc::default(),
        }
    }
}

impl Relay {
    fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Lets a controller be asked until the returned value is dropped.
    pub(super) fn opened(&self, way: ConnectionId, send: &mpsc::Sender<ToController>) -> Way {
        let queue = send.downgrade();
        self.ways.send_modify(|ways| drop(ways.insert(way, queue)));
        Way { relay: self.clone(), way }
    }

    /// A controller answers.
    pub(super) fn answered(&self, number: u64, answer: Answer) {
        // The client may have given up.
        if let Some((_, reply)) = self.waiting().remove(&number) {
            let _ = reply.send(answer);
        }
    }

    /// Asks controllers until one answers, with a bound.
    pub(super) async fn ask(&self, asked: Asked) -> Answer {
        self.ask_within(PATIENCE, asked).await
    }

    /// Whether there is a controller to ask, now or soon.
    pub(super) async fn has_a_way_within(&self, patience: Duration) -> bool {
        let mut ways = self.ways.subscribe();
        let there = ways.wait_for(|ways| !ways.is_empty());
        tokio::time::timeout(patience, there).await.is_ok()
    }

    /// The same with another bound.
    pub(super) async fn ask_within(&self, patience: Duration, asked: Asked) -> Answer {
        self.ask_newest(patience, || asked.clone()).await
    }

    /// The same with a question that is made again for each attempt.
    pub(super) async fn ask_newest(
        &self,
        patience: Duration,
        mut asked: impl FnMut() -> Asked + Send,
    ) -> Answer {
        let attempts = async {
            let mut ways = self.ways.subscribe();
            let mut tried: Option<ConnectionId> = None;
            loop {
                // Never fails: this relay keeps the sender.
                let _ = ways.wait_for(|ways| !ways.is_empty()).await;
                let Some((way, queue)) = next_way(&ways.borrow_and_update(), tried) else {
                    continue;
                };
                match self.ask_one(way, &queue, asked()).await {
                    Some(answer) if answer.code != NOT_NOW => return answer,
                    Some(_) => tokio::time::sleep(AGAIN).await,
                    None => tokio::task::yield_now().await,
                }
                tried = Some(way);
            }
        };
        tokio::time::timeout(patience, attempts)
            .await
            .unwrap_or_else(|_| Answer::problem(NOT_NOW, "no controller answers"))
    }

    /// `None` if its connection ends before it answers.
    async fn ask_one(
        &self,
        way: ConnectionId,
        queue: &mpsc::WeakSender<ToController>,
        asked: Asked,
    ) -> Option<Answer> {
        let Some(send) = queue.upgrade() else {
            return Some(Answer::problem(NOT_NOW, "the connection is about to end"));
        };
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let (reply, answer) = oneshot::channel();
        self.waiting().insert(number, (way, reply));
        let forget = Forget { relay: self, number };
        let message = ToController::Ask { number, asked };
        if send.send(message).await.is_err() {
            return None;
        }
        drop(send);
        // The connection may have ended before the question was among those that wait.
        if !self.ways.borrow().contains_key(&way) {
            return None;
        }
        let answer = answer.await.ok();
        drop(forget);
        answer
    }
}

/// The connection after the one that failed, or else the first.
fn next_way(
    ways: &Ways,
    tried: Option<ConnectionId>,
) -> Option<(ConnectionId, mpsc::WeakSender<ToController>)> {
    let behind = tried.and_then(|tried| ways.range(tried..).find(|(way, _)| **way != tried));
    let (way, queue) = behind.or_else(|| ways.iter().next())?;
    Some((*way, queue.clone()))
}

/// Removes a question from the open ones when its asker gives up waiting.
struct Forget<'r> {
    relay: &'r Relay,
    number: u64,
}

impl Drop for Forget<'_> {
    fn drop(&mut self) {
        self.relay.waiting().remove(&self.number);
    }
}

/// A controller that can be asked.
pub(super) struct Way {
    relay: Relay,
    way: ConnectionId,
}

impl Drop for Way {
    fn drop(&mut self) {
        self.relay.ways.send_modify(|ways| drop(ways.remove(&self.way)));
        // Their answers will not come; others are asked.
        self.relay.waiting().retain(|_, (way, _)| *way != self.way);
    }
}
