//! Messages for one peer, and its possible addresses.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use tokio::sync::{Notify, watch};
use tokio::time::Instant;

use super::way_back::WayBack;
use crate::message::Message;

const MAX_MESSAGES: usize = 4_096;
const MAX_BYTES: usize = 128 << 20;

/// A bounded queue that drops its oldest messages; one snapshot waits beside it.
#[derive(Debug, Default)]
pub(super) struct Queue {
    state: Mutex<State>,
    news: Notify,
    route: Mutex<Route>,
    /// A caller knows that the peer is there.
    hurry: Notify,
    refused: Mutex<Option<String>>,
    /// The newest connection that the peer made.
    newest: watch::Sender<Option<Arrival>>,
    /// The peer's connection on which it was last heard, if it reads that one, too.
    offered: watch::Sender<Weak<WayBack>>,
    /// Whether the peer sends over this member's connection, instead of its own.
    is_answered: AtomicBool,
}

/// A connection that a peer made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Arrival {
    /// When; or when a connection to it was begun, on which this process of it answered.
    pub(super) at: Instant,
    /// The number of the peer's process.
    pub(super) process: u64,
}

impl Arrival {
    /// Whether this shows that the process is gone that was there in `other`.
    fn outlives(&self, other: &Arrival) -> bool {
        self.at > other.at && self.process != other.process
    }
}

/// The addresses at which a peer may be.
#[derive(Debug, Default)]
struct Route {
    /// The addresses in the log and in the configuration.
    listed: Vec<String>,
    /// The address that the peer itself said.
    claimed: Option<String>,
    /// Index of the address that was tried last.
    last: usize,
    /// Whether the peer has said its address since the last attempt.
    is_claimed_anew: bool,
}

impl Route {
    fn all(&self) -> Vec<&String> {
        let mut all: Vec<&String> = Vec::new();
        for address in self.listed.iter().chain(&self.claimed) {
            if !address.is_empty() && !all.contains(&address) {
                all.push(address);
            }
        }
        all
    }
}

#[derive(Debug, Default)]
struct State {
    connected: bool,
    messages: VecDeque<Message>,
    bytes: usize,
    /// A snapshot that waits to be sent.
    snapshot: Option<Message>,
    /// Bytes of the snapshot under way that are sent, and all there are.
    progress: Option<(u64, u64)>,
}

/// The next things to send.
#[derive(Debug, Default)]
pub(super) struct Work {
    pub(super) messages: VecDeque<Message>,
    pub(super) snapshot: Option<Message>,
}

impl Queue {
    /// Queues a message. How many were dropped: this one, or older ones to make room.
    pub(super) fn push(&self, message: Message) -> u64 {
        let mut state = self.lock();
        if !state.connected {
            return 1;
        }
        if message.is_snapshot() {
            if !state.takes_snapshot() {
                return 1;
            }
            state.snapshot = Some(message);
            drop(state);
            self.news.notify_one();
            return 0;
        }
        state.bytes += message.size();
        state.messages.push_back(message);
        let mut dropped = 0;
        while state.messages.len() > MAX_MESSAGES
            || (state.bytes > MAX_BYTES && state.messages.len() > 1)
        {
            let Some(oldest) = state.messages.pop_front() else {
                break;
            };
            state.bytes -= oldest.size();
            dropped += 1;
        }
        drop(state);
        self.news.notify_one();
        dropped
    }

    pub(super) fn set_listed(&self, addresses: Vec<String>) {
        self.route().listed = addresses;
    }

    /// The peer made a connection, and says where it listens: one that has moved is found again.
    /// `false` if it has made a newer one since: then this comes late, and may be of a process that
    /// is gone.
    pub(super) fn arrives(&self, arrival: Arrival, address: String) -> bool {
        let is_newest = self.newest.send_if_modified(|newest| {
            let is_newer = newest.is_none_or(|newest| arrival.at > newest.at);
            if is_newer {
                *newest = Some(arrival);
            }
            is_newer
        });
        if is_newest {
            let mut route = self.route();
            route.claimed = Some(address);
            route.is_claimed_anew = true;
            drop(route);
            // It is there: no reason to wait before it is called.
            self.hurry();
        }
        is_newest
    }

    /// The peer was heard on a connection that it has made.
    pub(super) fn offer(&self, way: &Arc<WayBack>) {
        self.offered.send_replace(Arc::downgrade(way));
        self.set_answered(false);
    }

    /// Waits until that happens the next time.
    pub(super) async fn next_offer(&self) -> Weak<WayBack> {
        let mut offered = self.offered.subscribe();
        // The sender is in this queue.
        let _ = offered.changed().await;
        offered.borrow().clone()
    }

    pub(super) fn is_answered(&self) -> bool {
        self.is_answered.load(Ordering::Relaxed)
    }

    pub(super) fn set_answered(&self, is_answered: bool) {
        self.is_answered.store(is_answered, Ordering::Relaxed);
    }

    /// Waits until the peer has made a newer connection than this one.
    pub(super) async fn newer_than(&self, than: Arrival) -> Arrival {
        self.arrival(|newest| newest.at > than.at).await
    }

    /// Waits until another process of the peer than the one that was there then has called.
    pub(super) async fn outlived(&self, then: Arrival) {
        self.arrival(|newest| newest.outlives(&then)).await;
    }

    async fn arrival(&self, is_it: impl Fn(&Arrival) -> bool) -> Arrival {
        let mut newest = self.newest.subscribe();
        let found = newest.wait_for(|newest| newest.as_ref().is_some_and(&is_it));
        match found.await.map(|newest| *newest) {
            Ok(Some(arrival)) => arrival,
            // The sender is in this queue.
            _ => std::future::pending().await,
        }
    }

    /// The address that was tried last, at which the peer is if it is connected. Empty if no
    /// address is known.
    pub(super) fn address(&self) -> String {
        let route = self.route();
        let all = route.all();
        all.get(route.last % all.len().max(1)).map(|address| (*address).clone()).unwrap_or_default()
    }

    /// The address to try next: the one that the peer just announced, otherwise each in turn.
    /// `None` without an address.
    pub(super) fn next_address(&self) -> Option<String> {
        let mut route = self.route();
        let all = route.all();
        let next = (route.last + 1).checked_rem(all.len())?;
        let claimed = all.iter().position(|at| Some(*at) == route.claimed.as_ref());
        let claimed = claimed.filter(|_| route.is_claimed_anew);
        route.last = claimed.unwrap_or(next);
        route.is_claimed_anew = false;
        route.all().get(route.last).map(|address| (*address).clone())
    }

    fn route(&self) -> MutexGuard<'_, Route> {
        self.route.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn is_connected(&self) -> bool {
        self.lock().connected
    }

    pub(super) fn snapshot_progress(&self) -> Option<(u64, u64)> {
        self.lock().progress
    }

    pub(super) fn set_progress(&self, progress: Option<(u64, u64)>) {
        self.lock().progress = progress;
    }

    /// Has the peer called now.
    fn hurry(&self) {
        if !self.is_connected() {
            self.hurry.notify_one();
        }
    }

    /// Waits until the peer should be called at once.
    pub(super) async fn hurried(&self) {
        self.hurry.notified().await;
    }

    /// Why the peer did not let this member in the last time.
    pub(super) fn refused(&self) -> Option<String> {
        self.refused.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(super) fn set_refused(&self, why: Option<String>) {
        *self.refused.lock().unwrap_or_else(PoisonError::into_inner) = why;
    }

    /// Opens the queue for a new connection.
    pub(super) fn open(&self) {
        let mut state = self.lock();
        *state = State { connected: true, ..State::default() };
    }

    /// Closes it. Whether a snapshot was waiting, or under way.
    pub(super) fn close(&self) -> bool {
        let state = std::mem::take(&mut *self.lock());
        state.snapshot.is_some() || state.progress.is_some()
    }

    /// Takes everything that waits; does not wait itself.
    pub(super) fn take(&self) -> Work {
        let mut state = self.lock();
        state.bytes = 0;
        let snapshot = state.snapshot.take();
        if snapshot.is_some() {
            // It has not begun; but from here on its fate is to be told.
            state.progress = Some((0, 0));
        }
        Work { messages: std::mem::take(&mut state.messages), snapshot }
    }

    /// Waits until there may be something to take.
    pub(super) async fn wait(&self) {
        self.news.notified().await;
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn takes_snapshot(&self) -> bool {
        self.connected && self.snapshot.is_none() && self.progress.is_none()
    }
}
