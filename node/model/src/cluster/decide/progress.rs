//! Moves the plan in force on, abandons it, and detects its end.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::graph::{Graph, GraphAction};
use lockstep_engine::task::Task;

use super::expiry::{expiry_reason, unhandled_failures};
use crate::cluster::event::What;
use crate::cluster::plan::action::{
    carry_out_here, guest_that_goes_down, is_own, is_switching_off, resource,
};
use crate::cluster::plan::follow_up::{
    EARLIER_ENDED, FOLLOW_UPS, REASON, changes_placement, leaves_primary_unwatched, leaves_reload,
};
use crate::cluster::plan::transition::{Progress, Transition};
use crate::cluster::safety::life::{Life, Phase};
use crate::cluster::{Cluster, status};

impl Cluster {
    /// A plan counts a guest as down. If that is only because its machine has yet to be probed, its services keep a mark.
    fn guest_is_given_up(&mut self, guest: &str) {
        let open = if self.occupancy().may_machine_run(guest) {
            self.cib.open_histories(guest)
        } else {
            Vec::new()
        };
        self.nodes.remote_is_down(&mut self.cib, guest);
        for (resource, agent) in open {
            status::suspect(&mut self.cib.xml, guest, &resource, &agent);
        }
    }

    /// Whether a completed graph may have left the engine with other choices than it had. A fencing that was given up
    /// waits for the next event.
    fn may_leave_work(&self, graph: &Graph) -> bool {
        if graph.synapses.iter().any(|synapse| is_switching_off(&synapse.action)) {
            self.fencing.failures.is_empty()
        } else {
            changes_placement(graph)
        }
    }

    /// Asks for another plan if the completed one has left work, and that work has an end.
    fn follow_up(&mut self) {
        // Real agents may not do what the look ahead assumes.
        let mut latest = self.plans.history.records().rev().take(FOLLOW_UPS);
        if latest.all(|plan| plan.head.reason == REASON) {
            return;
        }
        let completed = self.plans.transition.as_ref().filter(|_| self.plans.wanted.is_none());
        let Some(done) = completed.filter(|it| self.may_leave_work(&it.graph)) else { return };
        let Ok(next) = self.cib.plan(self.plans.planned + 1, done.now) else {
            return;
        };
        let has_work = changes_placement(&next.graph)
            || leaves_primary_unwatched(&done.graph, &next.graph)
            || leaves_reload(&done.graph, &next.graph);
        if has_work && self.cib.comes_to_rest(done.now) {
            self.plans.wanted = Some(REASON.to_owned());
        }
    }

    /// Handles an event that the present plan did not expect.
    pub(in crate::cluster) fn interrupt(&mut self, reason: &str, news: &mut Vec<What>) {
        if self.plans.abandon(reason, self.nodes.absent(), news) {
            self.advance(news);
        }
    }

    /// Has a new leader plan again if it has only the outline of the plan in force.
    pub(in crate::cluster) fn leave_outline(&mut self, news: &mut Vec<What>) {
        const NOT_REPEATED: &str = "the new leader's engine has not repeated the plan";
        let Some(plan) = self.plans.transition.as_mut().filter(|it| it.is_outline()) else {
            return;
        };
        // An outline looks complete whenever no order is under way.
        if plan.aborted.is_none() && plan.count(Progress::Waiting) > 0 {
            plan.abort(NOT_REPEATED);
            news.push(What::Aborted { transition: plan.number, reason: NOT_REPEATED.to_owned() });
        }
        self.interrupt(NOT_REPEATED, news);
    }

    /// Gives up the rest of an abandoned plan on a node that was lost or has restarted.
    pub(in crate::cluster) fn give_up_on(&mut self, node: &str, news: &mut Vec<What>) {
        let abandoned = self.plans.transition.as_mut().filter(|t| t.aborted.is_some());
        if let Some(transition) = abandoned {
            transition.lose(node);
            self.advance(news);
        }
    }

    /// Completes actions that only concern this state, and detects the end of the plan.
    pub(in crate::cluster) fn advance(&mut self, news: &mut Vec<What>) {
        let removed = self.nodes.removed_remote_nodes();
        let lost =
            self.nodes.remote_names().filter(|node| self.occupancy().is_lost_with_services(node));
        let lost = BTreeSet::from_iter(lost.cloned());
        let Some(transition) = &mut self.plans.transition else {
            return;
        };
        let (mut went_down, mut clearings, mut erased) = (Vec::new(), Vec::new(), None);
        while let Some(synapse) = transition.next_own(&self.nodes.lives, &removed) {
            let action = transition.action(synapse).clone();
            transition.confirm(synapse, true);
            let clears = action.to_task() == Task::ClearFailCount;
            // Only the failure of its connection has a remote node fenced.
            if clears && resource(&action).is_some_and(|node| lost.contains(node)) {
                continue;
            }
            if carry_out_here(&mut self.cib.xml, &action) {
                erased = Some(action.clone());
            }
            went_down.extend(guest_that_goes_down(&action));
            if clears {
                clearings.push(action);
            }
        }
        if transition.is_outdated() {
            self.plans.wanted.get_or_insert_with(|| EARLIER_ENDED.to_owned());
        }
        let is_complete = transition.aborted.is_none() && transition.is_over();
        if is_complete {
            news.push(What::Completed { transition: transition.number });
            if transition.withheld().is_empty() {
                self.fencing.forgive_losses(&self.nodes);
            }
            self.resume_migrations();
        }
        for guest in went_down {
            self.guest_is_given_up(&guest);
        }
        self.probe_unhandled(&clearings, news);
        if let Some(action) = erased {
            self.plans.plan_after(&action);
        }
        if is_complete {
            self.follow_up();
            if let Some((guest, host)) = self.nodes.stale_connections(&self.cib).first() {
                self.plans
                    .wanted
                    .get_or_insert_with(|| format!("the guest {guest} has left {host}"));
            }
        }
    }

    /// After the present plan has cleared failures: forgets the histories that end with one of them.
    fn probe_unhandled(&mut self, clearings: &[GraphAction], news: &mut Vec<What>) {
        for (node, resource) in unhandled_failures(&self.cib, &self.plans, &self.nodes, clearings) {
            self.forget_for_probe(node, resource, news);
            self.interrupt(&expiry_reason(node, resource), news);
        }
    }
}

impl Transition {
    fn next_own(&self, lives: &BTreeMap<String, Life>, removed: &[String]) -> Option<u32> {
        let needs_no_order = |action| is_own(action) || unfences_too_early(action, lives, removed);
        self.due_elsewhere().find(|synapse| needs_no_order(self.action(*synapse)))
    }
}

/// Whether an action would give a node its storage back while services from before its fencing may run there. The engine
/// unfences a remote node before it connects to it. That is left out: the plan after the connection has it again.
/// A removed node has no life any more that would tell of its services.
fn unfences_too_early(
    action: &GraphAction,
    lives: &BTreeMap<String, Life>,
    removed: &[String],
) -> bool {
    let is_cut_off = |node: &String| {
        lives.get(node).map_or_else(|| removed.contains(node), |life| life.phase == Phase::Fenced)
    };
    action.to_task() == Task::Fence
        && !is_switching_off(action)
        && action.node.as_ref().is_some_and(|node| is_cut_off(&node.name))
}
