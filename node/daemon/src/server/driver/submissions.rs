//! Commands that were submitted here and have no answer yet.

use std::collections::BTreeMap;
use std::time::Duration;

use lockstep_model::cluster::command::RequestId;

use super::handle::{Reply, SubmitError};

/// Commands without an answer, each with its sender.
pub(super) struct Submissions {
    controller: u64,
    /// Differs from process to process, so that no id is used twice.
    incarnation: u64,
    number: u64,
    waiting: BTreeMap<RequestId, Waiting>,
}

struct Waiting {
    reply: Reply,
    /// When the command was submitted, by the core's clock.
    since: Duration,
}

impl Submissions {
    pub(super) fn new(controller: u64, incarnation: u64) -> Self {
        Self { controller, incarnation, number: 0, waiting: BTreeMap::new() }
    }

    /// Remembers the sender of a command, and returns the id of its request.
    pub(super) fn add(&mut self, reply: Reply, now: Duration) -> RequestId {
        self.number += 1;
        let number = self.incarnation.wrapping_add(self.number);
        let request = RequestId { controller: self.controller, number };
        self.remember(request, reply, now);
        request
    }

    /// The same for a command that has its id already.
    pub(super) fn remember(&mut self, request: RequestId, reply: Reply, now: Duration) {
        // Senders that stopped waiting are removed here, so this cannot grow.
        self.waiting.retain(|_, waiting| !waiting.reply.is_closed());
        self.waiting.insert(request, Waiting { reply, since: now });
    }

    /// Answers the sender. Returns when the command was submitted; `None` if its sender is not known here.
    pub(super) fn answer(
        &mut self,
        request: RequestId,
        answer: Result<u64, SubmitError>,
    ) -> Option<Duration> {
        let Waiting { reply, since } = self.waiting.remove(&request)?;
        // The sender may have stopped waiting.
        let _ = reply.send(answer);
        Some(since)
    }
}
