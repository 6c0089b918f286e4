//! The timers of a node, which decide how soon a failure is noticed.

use serde::{Deserialize, Serialize};

/// Timers, in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Timers {
    /// Raft's unit of time.
    pub tick_ms: u64,
    /// Pause between two heartbeats of the leader.
    pub heartbeat_ms: u64,
    /// Time without a leader after which a controller starts an election; the actual time is
    /// random, up to twice this.
    pub election_ms: u64,
    /// Time without any message after which a connection between controller and executor
    /// ends.
    pub silence_ms: u64,
    /// Time after which a disconnected executor counts as lost.
    pub node_lost_ms: u64,
    /// Time without a leader after which a controller has lost quorum, and applies
    /// `no-quorum-policy` to its own node.
    pub quorum_lost_ms: u64,
    /// Time that a starting cluster waits for known nodes that have not connected yet.
    pub join_wait_ms: u64,
    /// Time that the leader waits for a result beyond the action's own timeout.
    pub patience_ms: u64,
    /// Time limit for an orderly stop.
    pub stop_ms: u64,
}

impl Default for Timers {
    fn default() -> Self {
        Self {
            tick_ms: 10,
            heartbeat_ms: 100,
            election_ms: 1_000,
            silence_ms: 600,
            node_lost_ms: 1_000,
            quorum_lost_ms: 5_000,
            join_wait_ms: 20_000,
            patience_ms: 60_000,
            stop_ms: 60_000,
        }
    }
}

impl Timers {
    /// Timers for machines that may pause for up to `node_lost_ms` without being lost. A node that has lost its
    /// quorum waits as long before it stops its services, and a starting cluster as long for its nodes.
    pub fn with_node_lost_ms(node_lost_ms: u64) -> Self {
        let default = Self::default();
        Self {
            node_lost_ms,
            quorum_lost_ms: default.quorum_lost_ms.max(node_lost_ms),
            join_wait_ms: default.join_wait_ms.max(node_lost_ms),
            ..default
        }
    }
}
