//! Finds work that a completed plan has left.
//!
//! The engine's choice depends on where services run, through stickiness and the order of placement. So a plan can lead
//! to a state in which the engine wants something else. Without a follow-up, that service would move at the next
//! unrelated event, long after the operator has left.

use std::collections::BTreeSet;

use lockstep_engine::graph::{Graph, GraphAction};
use lockstep_engine::task::Task;

use super::Plans;
use super::action::{changes_role, is_probe};
use crate::cluster::cib::Cib;

/// The highest number of follow-ups in a row.
pub(crate) const FOLLOW_UPS: usize = 3;

pub(in crate::cluster) const REASON: &str = "the last plan has changed where services belong";

/// The reason for a plan that looks at withheld work again.
pub(in crate::cluster) const EARLIER_ENDED: &str = "actions of an earlier plan have ended";

/// Whether a graph starts, stops, moves, promotes or demotes a service.
pub(crate) fn changes_placement(graph: &Graph) -> bool {
    graph.synapses.iter().any(|synapse| changes_role(&synapse.action))
}

/// Whether only the next graph has the monitor of an instance that was promoted. With `on-fail=demote`, the engine counts
/// on the monitor that has failed, although the demotion ends it.
pub(in crate::cluster) fn leaves_primary_unwatched(done: &Graph, next: &Graph) -> bool {
    let is_monitor = |it: &GraphAction| it.to_task() == Task::Monitor && !is_probe(it);
    let promoted = places(done, |it| it.to_task() == Task::Promote);
    let (watched, due) = (places(done, is_monitor), places(next, is_monitor));
    promoted.difference(&watched).any(|place| due.contains(place))
}

/// Whether a demotion has cancelled a reload that is still due.
pub(in crate::cluster) fn leaves_reload(done: &Graph, next: &Graph) -> bool {
    let demoted = places(done, |it| it.to_task() == Task::Demote);
    !demoted.is_disjoint(&places(next, |it| it.to_task() == Task::ReloadAgent))
}

/// The resources of the chosen actions, each with its node.
fn places(graph: &Graph, is_chosen: impl Fn(&GraphAction) -> bool) -> BTreeSet<(&str, &str)> {
    let chosen = graph.synapses.iter().map(|synapse| &synapse.action).filter(|it| is_chosen(it));
    chosen.filter_map(|it| Some((&*it.primitive.as_ref()?.id, &*it.node.as_ref()?.name))).collect()
}

impl Plans {
    /// Whether the latest plans have only followed each other, and the engine will never be content. Then they only end if
    /// one of them waits for all actions.
    pub(in crate::cluster) fn is_going_round(&self, cib: &Cib) -> bool {
        let mut latest = self.history.records().rev().take(FOLLOW_UPS);
        let plan = self.transition.as_ref().filter(|plan| plan.aborted.is_none());
        latest.all(|plan| plan.head.reason == EARLIER_ENDED)
            && plan.is_some_and(|plan| !cib.comes_to_rest(plan.now))
    }
}
