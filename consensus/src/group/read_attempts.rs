//! Gives each attempt of a read a context of its own.
//!
//! Raft-rs counts the answers to a heartbeat by the context of a read. A majority confirms that read, and all reads
//! that were queued before it. If a context were used twice, a late answer to the first heartbeat would confirm reads
//! that began after it was sent, and a deposed leader could serve them.
//!
//! So a member appends a new number to a read's mark whenever it hands the read to raft, and removes the number from
//! the answer. The leader does the same with its followers' requests: the network may duplicate them, and earlier
//! versions repeat them unchanged.

use bytes::Bytes;

use super::Group;
use crate::message::{Body, Message, Plain};

/// Length of the number of an attempt, in bytes.
pub(super) const NUMBER_BYTES: usize = size_of::<u64>();

impl Group {
    /// Asks raft for the index of a read. This has no effect until a leader has committed an entry in its term.
    pub(super) fn attempt_read(&mut self, mark: &[u8]) {
        let context = self.new_context(mark);
        self.node.read_index(context);
    }

    /// A context that raft has not seen in this process.
    pub(super) fn new_context(&mut self, mark: &[u8]) -> Vec<u8> {
        self.read_attempts += 1;
        [mark, &self.read_attempts.to_le_bytes()].concat()
    }
}

/// The mark from which a context was made.
pub(super) fn mark_of(context: &[u8]) -> &[u8] {
    &context[..context.len().saturating_sub(NUMBER_BYTES)]
}

/// Gives the answer to a follower's read the context with which the follower asked.
pub(super) fn restore_context(mut message: Message) -> Message {
    if let Body::Plain(Plain::ReadIndexResponse { context, .. }) = &mut message.body {
        *context = Bytes::copy_from_slice(mark_of(context)).into();
    }
    message
}
