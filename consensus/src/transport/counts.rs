//! Counts connections and messages at the peer port.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::rejected_connections::{Counter, RejectedConnections};

/// Counts of connections and of trouble at the peer port since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NetworkCounts {
    /// Connections that did not introduce themselves properly: not a peer at all.
    pub strangers: u64,
    /// Connections of this protocol that were refused: other cluster, other node, other version.
    pub refused: u64,
    /// Connections of peers that were dropped for sending garbage.
    pub garbage: u64,
    /// Messages that Raft would not accept from a correct peer.
    pub malformed: u64,
    /// Messages dropped because a peer's queue was full or it could not be reached.
    pub dropped: u64,
    /// Connections made to peers.
    pub connects: u64,
}

#[derive(Debug)]
pub(super) struct Counters {
    rejected: Arc<RejectedConnections>,
    refused: Counter,
    garbage: Counter,
    malformed: Counter,
    dropped: AtomicU64,
    connects: AtomicU64,
}

impl Counters {
    pub(super) fn new(rejected: Arc<RejectedConnections>) -> Self {
        Counters {
            rejected,
            refused: Counter::default(),
            garbage: Counter::default(),
            malformed: Counter::default(),
            dropped: AtomicU64::default(),
            connects: AtomicU64::default(),
        }
    }

    pub(super) fn reject(&self, from: &str, what: &str) {
        self.rejected.count(from, what);
    }

    pub(super) fn refused(&self, from: &str, why: &str) {
        if let Some(times) = self.refused.count() {
            tracing::warn!(from, why, times, "refused a peer");
        }
    }

    pub(super) fn garbage(&self, peer: u64, what: &str) {
        if let Some(times) = self.garbage.count() {
            tracing::warn!(peer, what, times, "dropped the connection of a peer that sent garbage");
        }
    }

    pub(super) fn malformed(&self, peer: u64, what: &str) {
        if let Some(times) = self.malformed.count() {
            tracing::warn!(peer, what, times, "ignored a message that no correct peer sends");
        }
    }

    pub(super) fn dropped(&self, messages: u64) {
        self.dropped.fetch_add(messages, Ordering::Relaxed);
    }

    pub(super) fn connected(&self) {
        self.connects.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn read(&self) -> NetworkCounts {
        NetworkCounts {
            strangers: self.rejected.read(),
            refused: self.refused.read(),
            garbage: self.garbage.read(),
            malformed: self.malformed.read(),
            dropped: self.dropped.load(Ordering::Relaxed),
            connects: self.connects.load(Ordering::Relaxed),
        }
    }
}
