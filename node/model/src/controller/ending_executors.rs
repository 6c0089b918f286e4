//! Notices an executor that keeps ending.
//!
//! Each of its processes is back before the node counts as lost. But no plan is made while it is away, each return
//! abandons the plan in force, and nothing watches its services. So the leader keeps such an executor waiting, and the
//! node is lost. Every controller counts, because a leader hands over before its own node is fenced.

use std::collections::BTreeMap;

use lockstep_base::moment::Moment;

use crate::controller::{Controller, Peer};
use crate::orders::tenure::Tenure;

/// A process that has no successor within this time ends the count, in milliseconds.
const STEADY_MS: u64 = 20_000;
/// Number of restarts in a row from which the status names the executor.
const NAMED_FROM: u32 = 3;
/// Number of restarts in a row from which the node is lost, and the least time that they must span, in milliseconds. An
/// operator's restarts stay below one of the two.
const LOST_FROM: u32 = 4;
const LOST_AFTER_MS: u64 = 15_000;

/// The latest processes of each node's executor.
#[derive(Debug, Default)]
pub(super) struct Restarts(BTreeMap<String, Series>);

/// Processes of one tenure, each of which has soon been followed by the next.
#[derive(Debug)]
struct Series {
    tenure: Tenure,
    process: u64,
    /// When that process has connected.
    latest_ms: u64,
    restarts: u32,
    first_restart_ms: u64,
    /// Whether the status names the executor. That outlasts a fencing, of which it is the cause.
    is_named: bool,
}

impl Series {
    fn goes_on(&self, now: Moment) -> bool {
        now.monotonic_ms.saturating_sub(self.latest_ms) < STEADY_MS
    }
}

impl Restarts {
    /// Takes in the connected executor of a node.
    pub(super) fn note(&mut self, peer: &Peer, now: Moment) {
        let (node, process) = (&peer.executor.node, peer.executor.incarnation);
        let (tenure, latest_ms) = (peer.executor.tenure, now.monotonic_ms);
        let (restarts, first_restart_ms) = match self.0.get(node) {
            Some(earlier) if earlier.process == process => return,
            Some(earlier) if earlier.tenure != tenure => (0, latest_ms),
            Some(earlier) if earlier.restarts > 0 && earlier.goes_on(now) => {
                (earlier.restarts.saturating_add(1), earlier.first_restart_ms)
            }
            Some(_) => (1, latest_ms),
            None => (0, latest_ms),
        };
        let was_named = self.0.get(node).is_some_and(|it| it.is_named && it.goes_on(now));
        let is_named = was_named || restarts >= NAMED_FROM;
        let series = Series { tenure, process, latest_ms, restarts, first_restart_ms, is_named };
        self.0.insert(node.clone(), series);
    }

    /// Whether a node's executor has kept ending for longer than a silent one may be away.
    pub(super) fn count_as_loss(&self, node: &str, node_lost_ms: u64, now: Moment) -> bool {
        self.0.get(node).is_some_and(|series| {
            let span_ms = series.latest_ms.saturating_sub(series.first_restart_ms);
            series.goes_on(now)
                && series.restarts >= LOST_FROM
                && span_ms >= LOST_AFTER_MS.max(node_lost_ms)
        })
    }
}

impl Controller {
    /// The nodes whose executors keep ending.
    pub fn ending_executors(&self, now: Moment) -> impl Iterator<Item = &str> {
        self.restarts
            .0
            .iter()
            .filter(move |(_, series)| series.is_named && series.goes_on(now))
            .map(|(node, _)| node.as_str())
    }
}
