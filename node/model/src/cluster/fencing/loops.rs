//! Ends fencing loops: a node that is fenced again and again for one cause is held out of the cluster.
//!
//! A hold begins with a successful fencing, so nothing runs on the node. The node then stays offline although its
//! executor is connected: it is not probed, gets no orders, and gives no reason for another fencing. Its controller
//! takes part as usual. A cleanup of the node admits it again.

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};

use super::Fencing;
use super::cause::{self, FencingCause};
use crate::cluster::cib::Cib;
use crate::cluster::command::Cleanup;
use crate::cluster::event::What;
use crate::cluster::nodes::Nodes;
use crate::cluster::plan::Plans;
use crate::cluster::plan::action::is_switching_off;
use crate::cluster::safety::life::Phase;
use crate::cluster::status::{self, attributes};

/// Number of fencings for one cause after which a node is held.
const HELD_AFTER: u32 = 3;

/// Fencings that are further apart than this, in seconds, are not part of one streak.
pub const STREAK_GAP_S: i64 = 60 * 60;

/// The fencings of one node for one cause.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Streak {
    /// The cause of the latest fencing.
    pub cause: FencingCause,
    pub count: u32,
    /// Times in seconds since the epoch.
    pub first_at: i64,
    pub latest_at: i64,
    /// The longest time between two of the fencings, in seconds.
    pub longest_gap_s: i64,
    /// How many of the fencings count towards a hold.
    strikes: u32,
}

/// Why nodes were fenced lately, and which of them are held.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(in crate::cluster) struct FencingLoops {
    /// The nodes that the latest plan fences, each with the cause when its fencing was first planned. By the time of
    /// the result, the fencing itself may have made the node look lost.
    planned: BTreeMap<String, FencingCause>,
    /// For each node, one streak for each cause. The latest comes last.
    streaks: BTreeMap<String, Vec<Streak>>,
    held: BTreeSet<String>,
    /// Nodes that were held, and that no plan has seen online since.
    admitted: BTreeSet<String>,
}

impl Streak {
    fn new(cause: FencingCause, at: i64) -> Self {
        Self { cause, count: 0, first_at: at, latest_at: at, longest_gap_s: 0, strikes: 0 }
    }

    fn is_continued_by(&self, cause: &FencingCause, at: i64) -> bool {
        self.cause.resource() == cause.resource() && at - self.latest_at <= STREAK_GAP_S
    }
}

impl FencingLoops {
    /// Forgets a node that was removed. Another machine may get its name.
    pub(in crate::cluster) fn forget(&mut self, node: &str) {
        self.planned.remove(node);
        self.streaks.remove(node);
        self.held.remove(node);
    }

    /// Replaces each time after `now` by `now`.
    pub(in crate::cluster) fn limit_times(&mut self, now: i64) {
        for streak in self.streaks.values_mut().flatten() {
            (streak.first_at, streak.latest_at) =
                (streak.first_at.min(now), streak.latest_at.min(now));
        }
    }

    /// Counts the planned fencing of a node, and returns its streak. A second result of the same incident finds no
    /// planned fencing any more.
    fn count(&mut self, node: &str, at: i64) -> Option<&Streak> {
        let cause = self.planned.remove(node).filter(|cause| *cause != FencingCause::Requested)?;
        let streaks = self.streaks.entry(node.to_owned()).or_default();
        streaks.retain(|streak| at - streak.latest_at <= STREAK_GAP_S);
        let known = streaks.iter().position(|streak| streak.is_continued_by(&cause, at));
        let before = known.map_or_else(|| Streak::new(cause.clone(), at), |i| streaks.remove(i));
        streaks.push(Streak {
            cause,
            count: before.count.saturating_add(1),
            first_at: before.first_at,
            latest_at: at,
            longest_gap_s: before.longest_gap_s.max(at - before.latest_at),
            strikes: before.strikes.saturating_add(1),
        });
        streaks.last()
    }
}

impl Fencing {
    /// Whether a node is kept out of the cluster until an operator admits it.
    pub(in crate::cluster) fn is_held(&self, node: &str) -> bool {
        self.loops.held.contains(node)
    }

    /// Whether a node was held, and has not been probed since.
    pub(in crate::cluster) fn was_just_admitted(&self, node: &str) -> bool {
        self.loops.admitted.contains(node)
    }

    /// Each node's latest streak of fencings.
    pub(in crate::cluster) fn fencing_streaks(&self) -> impl Iterator<Item = (&str, &Streak)> {
        let all = self.loops.streaks.iter();
        all.filter_map(|(node, streaks)| Some((node.as_str(), streaks.last()?)))
    }

    /// Whether the planned fencing of a node will begin a hold.
    pub(in crate::cluster) fn is_about_to_be_held(&self, cib: &Cib, node: &str) -> bool {
        let loops = &self.loops;
        let cause = loops.planned.get(node).filter(|cause| **cause != FencingCause::Requested);
        let mut streaks = loops.streaks.get(node).into_iter().flatten();
        cause.is_some_and(|cause| {
            streaks.any(|streak| {
                streak.is_continued_by(cause, cib.time) && streak.strikes >= HELD_AFTER - 1
            })
        })
    }

    /// Records why a new plan fences nodes, and forgets nodes that were removed.
    pub(in crate::cluster) fn note_planned_fencings(
        &mut self,
        cib: &Cib,
        plans: &Plans,
        nodes: &Nodes,
    ) {
        let earlier = std::mem::take(&mut self.loops.planned);
        let synapses = plans.transition.iter().flat_map(|plan| &plan.graph.synapses);
        let fencings = synapses.filter(|synapse| is_switching_off(&synapse.action));
        let targets = fencings.filter_map(|synapse| Some(&synapse.action.node.as_ref()?.name));
        let causes = targets.filter_map(|node| {
            let cause = earlier.get(node).cloned().or_else(|| counted_cause(cib, nodes, node))?;
            Some((node.clone(), cause))
        });
        let planned = causes.collect();
        let loops = &mut self.loops;
        loops.planned = planned;
        loops.streaks.retain(|node, _| status::node_id(cib, node).is_some());
        loops.held.retain(|node| loops.streaks.contains_key(node));
        loops.admitted.retain(|node| nodes.records.get(node).is_some_and(|record| !record.online));
    }

    /// Why the latest plan fences a node.
    pub(crate) fn planned_fencing(&self, node: &str) -> Option<&FencingCause> {
        self.loops.planned.get(node)
    }

    /// Records that a take-over is fencing a lost node, for which there is no plan.
    pub(in crate::cluster) fn note_take_over(&mut self, cib: &Cib, node: &str) {
        if status::is_expected(cib, node) {
            let planned = &mut self.loops.planned;
            planned.entry(node.to_owned()).or_insert(FencingCause::Lost);
        }
    }

    /// Counts a successful fencing, and holds the node if that is due.
    pub(in crate::cluster) fn count_fencing(
        &mut self,
        cib: &Cib,
        node: &str,
        news: &mut Vec<What>,
    ) {
        let loops = &mut self.loops;
        let streak = loops.count(node, cib.time);
        if let Some(fencings) = streak.filter(|s| s.strikes >= HELD_AFTER).map(|s| s.count) {
            loops.held.insert(node.to_owned());
            news.push(What::Held { node: node.to_owned(), fencings });
        }
    }

    /// Settles the planned fencing of a node that has restarted. A node that resets itself is often back before the
    /// leader has waited long enough, so that its fencing gets no result.
    pub(in crate::cluster) fn count_restart(&mut self, cib: &Cib, plans: &Plans, node: &str) {
        if plans.is_to_be_fenced(node) && cib.off_within_ms(node).is_some() {
            self.loops.count(node, cib.time);
        }
        self.forget_planned_fencing(node);
    }

    /// Drops the cause of a fencing that has become unnecessary.
    pub(in crate::cluster) fn forget_planned_fencing(&mut self, node: &str) {
        self.loops.planned.remove(node);
    }

    /// Called when a plan is complete. A node that is lost after it has gone back to work is not in a loop, so its
    /// earlier losses no longer count towards a hold.
    pub(in crate::cluster) fn forgive_losses(&mut self, nodes: &Nodes) {
        for (node, streaks) in &mut self.loops.streaks {
            if nodes.is_online(node) {
                let losses = streaks.iter_mut().filter(|streak| streak.cause == FencingCause::Lost);
                losses.for_each(|streak| streak.strikes = 0);
            }
        }
    }

    /// Forgets the fencings of the node that a cleanup names, and ends its hold. `primitives` are those of the
    /// cleanup's resource: such a cleanup counts only if one of them was the cause.
    pub(in crate::cluster) fn admit(
        &mut self,
        cleanup: &Cleanup,
        primitives: Option<&BTreeSet<String>>,
        news: &mut Vec<What>,
    ) {
        let loops = &mut self.loops;
        let Some(node) = &cleanup.node else { return };
        let Some(latest) = loops.streaks.get(node).and_then(|streaks| streaks.last()) else {
            return;
        };
        let culprit = latest.cause.resource();
        if primitives.is_some_and(|named| !culprit.is_some_and(|one| named.contains(one))) {
            return;
        }
        loops.streaks.remove(node);
        if loops.held.remove(node) {
            loops.admitted.insert(node.clone());
            news.push(What::Admitted { node: node.clone() });
        }
    }
}

/// Why a new plan fences a node, unless that does not count. The loss of a remote node is a failure of its
/// connection, which has limits of its own.
fn counted_cause(cib: &Cib, nodes: &Nodes, node: &str) -> Option<FencingCause> {
    if !nodes.is_remote(node) {
        return cause::cause(cib, node);
    }
    let is_up = nodes.is_in_phase(node, &Phase::Up);
    let counts = is_up && !attributes::is_fencing_asked(cib, node);
    counts.then(|| cause::failure_on(cib, node))?
}
