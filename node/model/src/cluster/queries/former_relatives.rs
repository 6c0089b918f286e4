//! Finds the actions that have to wait for running ones because of relations that are no longer configured.
//!
//! A plan withholds actions by the present configuration. But a deleted member of a group still uses the earlier members
//! until it has stopped, and deleting a constraint does not free a service that is half started. So a running action
//! keeps the relations that its service has had since the last completed plan before it.
//!
//! The stops of deleted resources also [keep their order](super::retirement) within one plan. Only the leader holds these
//! actions back.

use std::collections::BTreeMap;

use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::Document;
use lockstep_engine::task::Task;

use super::retirement::Retirement;
use crate::cluster::Cluster;
use crate::cluster::plan::action::{changes_role, resource};
use crate::cluster::plan::dependence::relations::{Bond, Relations, Service, Visited};
use crate::cluster::plan::transition::Transition;
use crate::edit::difference::{self, Difference};

/// Upper bound on the earlier configurations that are read for one plan.
pub(super) const MAX_CONFIGURATIONS: usize = 64;

/// The synapses of one plan that have to wait, each with the running one that it waits for.
#[derive(Debug, Default)]
pub(crate) struct FormerRelatives {
    plan: u64,
    waiting: BTreeMap<u32, u32>,
    retirement: Retirement,
}

impl FormerRelatives {
    /// The running synapse that this one waits for.
    pub(crate) fn awaited_by(&self, plan: &Transition, synapse: u32) -> Option<u32> {
        self.waiting.get(&synapse).copied().filter(|_| self.plan == plan.number)
    }

    /// Each waiting synapse with the running one.
    pub(crate) fn all(&self, plan: &Transition) -> impl Iterator<Item = (&u32, &u32)> {
        self.waiting.iter().filter(move |_| self.plan == plan.number)
    }

    /// The timeout that the action of a deleted resource used to have.
    pub(crate) fn timeout_ms(&self, plan: &Transition, synapse: u32) -> Option<u64> {
        self.retirement.timeouts_ms.get(&synapse).copied().filter(|_| self.plan == plan.number)
    }

    /// Searches again after a new plan, and after the end of an action that was waited for. Returns whether that end may
    /// have freed an action on any node.
    pub(crate) fn update(&mut self, cluster: &Cluster, plan: &Transition) -> bool {
        if self.plan != plan.number {
            (self.plan, self.retirement) = (plan.number, Retirement::of(cluster, plan));
        } else if self.waiting.values().all(|it| plan.is_open(*it)) {
            return false;
        }
        self.waiting = search(cluster, plan);
        for (at, cause) in self.retirement.waits(plan) {
            self.waiting.entry(at).or_insert(cause);
        }
        self.retirement.holds_any()
    }
}

fn search(cluster: &Cluster, plan: &Transition) -> BTreeMap<u32, u32> {
    let is_change =
        |action: &GraphAction| changes_role(action) || action.to_task() == Task::MigrateFrom;
    let inherited = plan.open_inherited().filter_map(|order| plan.find(order));
    let mut running = Vec::from_iter(inherited.filter(|at| is_change(plan.action(*at))));
    if running.is_empty() {
        return BTreeMap::new();
    }
    let present = relations(&cluster.cib);
    // Only the first cause of each service counts.
    running.sort_by_key(|at| (plan.plan_of(*at), service(&present, plan.action(*at)).is_some()));
    let completed = cluster.plans.endings.completed_before(plan.plan_of(running[0]));
    let since =
        completed.and_then(|it| cluster.plans.history.record(it)).map_or(0, |it| it.head.index);

    let mut deleted = running.clone();
    deleted.retain(|at| service(&present, plan.action(*at)).is_none());
    let changes = cluster.changelog().iter().rev();
    let changes = changes.filter(|change| change.differences.iter().any(may_end_relation));
    let (mut earlier, mut waiting) = (None, BTreeMap::new());
    for change in changes.take(MAX_CONFIGURATIONS) {
        // The stop of a deleted resource may come many plans after its deletion.
        if change.index < since && deleted.is_empty() {
            break;
        }
        let earlier = earlier.get_or_insert_with(|| cluster.cib.xml.clone());
        difference::undo(earlier, &change.differences);
        let former = relations(earlier);
        deleted.retain(|at| service(&former, plan.action(*at)).is_none());
        // The plan has already withheld what these relations ask for, node by node.
        if former == present {
            continue;
        }
        let causes = relatives(plan, &running, &former, &present);
        for (at, action) in plan.open_actions().filter(|(_, action)| changes_role(action)) {
            let cause = service(&former, action).and_then(|it| causes.get(it));
            // The actions of one plan are ordered by its graph, unless their resources were deleted.
            let is_unordered = |cause: &&u32| {
                plan.plan_of(**cause) < plan.plan_of(at)
                    || service(&present, plan.action(**cause)).is_none()
            };
            if let Some(cause) = cause.filter(is_unordered)
                && plan.inherited(at).is_none()
            {
                waiting.insert(at, *cause);
            }
        }
    }
    waiting
}

/// The services that were related to those of running synapses, each with the first of these. Relations continue
/// through deleted services, because no graph orders those.
fn relatives<'a>(
    plan: &Transition,
    running: &[u32],
    former: &Relations<'a>,
    present: &Relations<'_>,
) -> BTreeMap<Service<'a>, u32> {
    let (mut found, mut visited) = (BTreeMap::new(), Visited::default());
    for &cause in running {
        let mut open = Vec::from_iter(service(former, plan.action(cause)));
        while let Some(next) = open.pop() {
            let neighbours = former.neighbours(next, &Bond::MANDATORY, &mut visited);
            open.extend(neighbours.iter().filter(|it| present.configured(it).is_none()));
            for relative in neighbours.into_iter().chain([next]) {
                found.entry(relative).or_insert(cause);
            }
        }
    }
    found
}

fn may_end_relation(difference: &Difference) -> bool {
    difference.before.is_some()
        && matches!(difference.section.as_str(), "resources" | "constraints" | "tags")
}

fn relations(cib: &Document) -> Relations<'_> {
    Relations::new(cib, std::iter::empty())
}

fn service<'a>(relations: &Relations<'a>, action: &GraphAction) -> Option<Service<'a>> {
    relations.configured(resource(action)?)
}
