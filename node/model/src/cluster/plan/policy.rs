//! The interface between the replicated state and the engine.
//!
//! It is a trait, so that tests can run the state machine with handmade graphs.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};

use lockstep_engine::graph::{Graph, GraphAction};
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;

use super::prospects::Prospects;

/// A digest of an encoded graph.
pub type Digest = [u8; 32];

/// The engine's plan for a state.
#[derive(Clone, Debug, PartialEq)]
pub struct Planned {
    /// The actions and their order.
    pub graph: Graph,
    /// Digest of its encoding; equal on all controllers.
    pub digest: Digest,
}

/// Kinds of nodes that are reached through a connection resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub enum Reached {
    /// A machine that runs the remote daemon.
    Remote,
    /// A virtual machine that is a resource.
    Guest,
    /// A container of a bundle.
    Container,
}

/// The result of an action, in the terms of its history entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActionResult {
    /// The attribute `rc-code`.
    pub rc: i32,
    /// The attribute `op-status`.
    pub op_status: i32,
    /// The code that the graph expects.
    pub expected_rc: i32,
    /// The attribute `exit-reason`.
    pub exit_reason: String,
    /// The attribute `transition-key`.
    pub transition_key: String,
    /// `last-rc-change`, in seconds since the epoch.
    pub last_rc_change: i64,
    /// `exec-time` in milliseconds.
    pub exec_ms: u64,
    /// `queue-time` in milliseconds.
    pub queue_ms: u64,
    /// Parameters that cannot change without a restart, although the agent can reload others.
    pub restart_for: Option<Vec<String>>,
    /// Node on which it ran.
    pub node: String,
}

/// The engine as seen by the replicated state. The result of every method depends only on its
/// arguments.
pub trait Policy: Send + Sync {
    /// Plans for this CIB at this time. An error names a place in the CIB.
    fn plan(&self, cib: &Document, transition: u64, now: Timestamp) -> Result<Planned, String>;

    /// Writes an action's history entry into the status.
    fn record(&self, cib: &mut Document, action: &GraphAction, result: &ActionResult);

    /// Records in the status that a node was fenced.
    fn record_fencing(&self, cib: &mut Document, node: &str, operation: &str);

    /// The nodes that are reached by a connection: remote nodes, guests and those of bundles.
    fn remote_nodes(&self, _cib: &Document) -> BTreeMap<String, Reached> {
        BTreeMap::new()
    }

    /// The nodes with capacity for all that runs there and for all `arrivals`, each a resource with its node.
    fn ample_nodes(
        &self,
        _cib: &Document,
        _now: Timestamp,
        _arrivals: &BTreeSet<(&str, &str)>,
    ) -> BTreeSet<String> {
        BTreeSet::new()
    }

    /// The primitives that can migrate, except for instances of clones and connections.
    fn migratable(&self, _cib: &Document) -> BTreeSet<String> {
        BTreeSet::new()
    }

    /// The clones whose instances do not depend on each other: each node may have one, whatever the others do.
    fn independent_clones(&self, _cib: &Document, _now: Timestamp) -> BTreeSet<String> {
        BTreeSet::new()
    }

    /// Whether a few more plans would leave nothing to move.
    fn comes_to_rest(&self, _cib: &Document, _now: Timestamp) -> bool {
        false
    }

    /// How well the next plan provides for each service.
    fn prospects(&self, _cib: &Document, _now: Timestamp) -> Prospects {
        Prospects::default()
    }
}

/// Calls the engine; `None` if it panics. All controllers have the same CIB, so a bug that it
/// triggers would stop every controller, again at each start. Instead, all of them continue without
/// this answer.
pub fn guarded<T>(ask: impl FnOnce() -> T) -> Option<T> {
    catch_unwind(AssertUnwindSafe(ask)).ok()
}
