//! Traces of migrations: where a resource may be that was sent to another node.
//!
//! Only the history of the source node says where a resource was sent (`migrate_to`). Therefore:
//!
//! - If the source is lost, its orders are recorded there as pending.
//! - Before its history is deleted, the resource is marked for a probe on the target.
//! - Such a probe is followed by a new plan, whatever its result.
//! - Once a migration is complete, its trace is deleted. Otherwise a later probe of the target would make it
//!   look like a migration that never ended.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;
use lockstep_engine::task::Task;

use crate::cluster::cib::Cib;
use crate::cluster::event::What;
use crate::cluster::plan::transition::Transition;
use crate::cluster::plan::{Plans, action};
use crate::cluster::status::{self, Entry, entries};
use crate::orders::AgentName;

/// `op-status` of a result that is not known yet.
pub(super) const PENDING: i32 = -1;

/// Takes the migrations out of a new plan that lack their first half. The engine plans them while it recovers the
/// target's connection. The target would start a second copy, or hold up that recovery for ever. The service stays
/// on its source until the next plan.
pub(in crate::cluster) fn drop_half_migrations(cib: &Cib, plan: &mut Transition) {
    let planned = plan.open_actions().filter(|(at, _)| (*at as usize) < plan.planned_count());
    let halves = planned.map(|(at, _)| at).filter(|at| lacks_first_half(cib, plan, *at));
    for half in Vec::from_iter(halves) {
        let stops = plan.followers(half).iter().copied();
        for stop in Vec::from_iter(stops.filter(|at| is_of_same(plan, *at, Task::Stop, half))) {
            plan.confirm(stop, false);
        }
        plan.confirm(half, true);
    }
}

fn lacks_first_half(cib: &Cib, plan: &Transition, synapse: u32) -> bool {
    let (cib, action) = (cib, plan.action(synapse));
    let arriving = action.primitive.as_ref().filter(|_| action.to_task() == Task::MigrateFrom);
    arriving.is_some_and(|it| {
        let mut inputs = plan.graph.synapses[synapse as usize].inputs.iter();
        let mut histories =
            status::states(cib).filter_map(|(node, _)| status::resource_history(cib, node, &it.id));
        !inputs.any(|at| is_of_same(plan, *at, Task::MigrateTo, synapse))
            && !histories.any(|history| sent_from(cib, history).is_some())
    })
}

/// Has the target of a migration without a result probed. The lost source may have gone on with the migration
/// after the target had said that the resource does not run there.
pub(super) fn doubt_target(cib: &mut Cib, node: &str, resource: &str) -> Option<What> {
    cib.probe_if_stopped(&pending_target(cib, node, resource)?, resource)
}

/// The target of a migration from a node that has no result.
pub(in crate::cluster) fn pending_target(
    cib: &Document,
    node: &str,
    resource: &str,
) -> Option<String> {
    let (entry, target, _) = sent_from(cib, status::resource_history(cib, node, resource)?)?;
    (cib.attr(entry, "op-status")?.parse() == Ok(PENDING)).then_some(target)
}

/// Makes a copy of the present state say that whatever was being migrated to `node` runs there.
///
/// A node without quorum cannot know how far such a migration got. The engine would only stop the
/// resource on the node that it came from.
pub(in crate::cluster) fn assume_arrived(
    cib: &Cib,
    plans: &Plans,
    copy: &mut Document,
    node: &str,
) {
    for (resource, source) in &migrations_to(cib, plans, node) {
        let history = status::resource_history(cib, source, resource);
        let (Some(history), Some(state)) = (history, status::find_state(copy, node)) else {
            continue;
        };
        status::forget_resource(copy, source, resource);
        status::forget_resource(copy, node, resource);
        let histories = places::histories_or_new(copy, state);
        let arrived = copy.copy_from(cib, history, histories);
        if let Some((sent, ..)) = sent_from(copy, arrived) {
            copy.remove(sent);
        }
    }
    // A probe may have found the service since. The engine still takes its migration for half done.
    for (source, state) in status::states(cib) {
        for (resource, history) in status::histories(cib, state) {
            if sent_from(cib, history).is_some_and(|(_, target, _)| target == node) {
                status::forget_resource(copy, source, resource);
            }
        }
    }
}

/// Migrations to a node that may be under way: resource and source node.
fn migrations_to(cib: &Cib, plans: &Plans, node: &str) -> BTreeSet<(String, String)> {
    let sent = origins(cib).into_iter().filter(|((_, target), _)| target == node);
    let mut migrations: BTreeSet<_> =
        sent.map(|((resource, _), source)| (resource, source)).collect();
    migrations.extend(plans.being_sent_to(node).filter_map(|action| {
        let source = action.node.as_ref()?.name.clone();
        Some((action.primitive.as_ref()?.id.clone(), source))
    }));
    migrations
}

/// Before the history of a resource on a node is deleted: deletes what other nodes' histories cannot tell without it.
pub(in crate::cluster) fn forget_counterparts(
    cib: &mut Cib,
    node: &str,
    resource: &str,
) -> Vec<What> {
    if let Some(first_half) = ended_migration_to(cib, node, resource) {
        cib.xml.remove(first_half);
    }
    forget_targets(&mut cib.xml, node, resource)
}

/// The first half of a migration to a node, if the second one has ended and the source was stopped since. Alone, it
/// would look unfinished, and the engine would restart the resource wherever it runs now.
fn ended_migration_to(cib: &Document, node: &str, resource: &str) -> Option<ElementId> {
    let mut own = entries(cib, status::resource_history(cib, node, resource)?);
    let (source, arrived_in) = own.find_map(|it| Some((it.came_from()?, it.transition())))?;
    let there = status::resource_history(cib, source, resource)?;
    let sent = entries(cib, there)
        .find(|it| it.sent_to() == Some(node) && it.transition() <= arrived_in)?;
    let is_later = |it: Entry<'_>| {
        matches!(it.task(), "stop" | "start") && !it.has_failed() && it.call() > sent.call()
    };
    entries(cib, there).any(is_later).then_some(sent.element)
}

/// Deletes the history of a resource on the node to which it was sent, unless something newer is known there, so that it
/// is probed there.
fn forget_targets(cib: &mut Document, node: &str, resource: &str) -> Vec<What> {
    let mut forgotten = Vec::new();
    let mut waiting = targets(cib, node, resource);
    while let Some(target) = waiting.pop() {
        // It may have been migrated further from there.
        let further = targets(cib, &target, resource);
        if target == node || status::resource_history(cib, &target, resource).is_none() {
            continue;
        }
        status::forget_resource(cib, &target, resource);
        waiting.extend(further);
        forgotten.push(What::Cleaned { resource: resource.to_owned(), node: target });
    }
    forgotten
}

/// After a resource was stopped on a node: deletes the trace of its migration from there, if it
/// arrived.
pub(in crate::cluster) fn forget_if_complete(
    cib: &mut Document,
    node: &str,
    resource: &str,
    stopped_in: u64,
) {
    let Some(history) = status::resource_history(cib, node, resource) else {
        return;
    };
    let Some((entry, target, sent_in)) = sent_from(cib, history) else {
        return;
    };
    // Within one plan, the source is stopped after the target has taken over.
    if sent_in == Some(stopped_in) || has_taken_over(cib, &target, resource, node, sent_in) {
        cib.remove(entry);
    }
}

/// Whether the first half of a migration from a node has succeeded.
pub(in crate::cluster) fn has_sent(cib: &Document, node: &str, resource: &str) -> bool {
    let history = status::resource_history(cib, node, resource).into_iter();
    let mut all = history.flat_map(|history| entries(cib, history));
    all.any(|entry| entry.sent_to().is_some() && entry.code() == Some(0))
}

/// Whether the latest change of a resource on a node is a migration that its target has completed.
pub(super) fn has_arrived(cib: &Document, node: &str, resource: &str) -> bool {
    let history = status::resource_history(cib, node, resource).into_iter();
    let all = history.flat_map(|history| entries(cib, history));
    let latest = all.filter(|entry| entry.task() != "monitor").max_by_key(|entry| entry.call());
    latest.filter(|entry| entry.code() == Some(0)).is_some_and(|sent| {
        sent.sent_to().is_some_and(|to| has_taken_over(cib, to, resource, node, sent.transition()))
    })
}

/// Whether `target` has completed the migration that `source` began in this transition.
fn has_taken_over(
    cib: &Document,
    target: &str,
    resource: &str,
    source: &str,
    sent_in: Option<u64>,
) -> bool {
    let there = status::resource_history(cib, target, resource).into_iter();
    there.flat_map(|there| entries(cib, there)).any(|entry| {
        entry.came_from() == Some(source)
            && entry.code() == Some(0)
            && entry.transition() >= sent_in
    })
}

/// A resource is migrated from a node again. An earlier arrival from the same node at the same
/// target says nothing about this migration. The engine would mistake the two for one, and would
/// believe that the resource has left the target since.
pub(in crate::cluster) fn forget_earlier_arrivals(cib: &mut Document, node: &str, resource: &str) {
    let history = status::resource_history(cib, node, resource);
    let Some((_, target, sent_in)) = history.and_then(|history| sent_from(cib, history)) else {
        return;
    };
    let Some(there) = status::resource_history(cib, &target, resource) else {
        return;
    };
    let is_earlier =
        |entry: &Entry<'_>| entry.came_from() == Some(node) && entry.transition() < sent_in;
    let earlier = entries(cib, there).filter(is_earlier);
    let earlier: Vec<ElementId> = earlier.map(|entry| entry.element).collect();
    for arrival in earlier {
        cib.remove(arrival);
    }
}

/// Deletes the failed arrivals from a node that a later action has made up for, before that node's history goes. Without
/// it, only the clocks of two machines would tell the engine that the resource is not on its source any more.
pub(super) fn forget_settled_arrivals(cib: &mut Document, source: &str) {
    let mut settled = Vec::new();
    for (_, history) in status::states(cib).flat_map(|(_, state)| status::histories(cib, state)) {
        let changes = entries(cib, history).filter(|entry| entry.task() != "monitor");
        let latest = changes.filter_map(Entry::call).max();
        let failed = entries(cib, history)
            .filter(|entry| entry.came_from() == Some(source) && entry.has_failed());
        settled.extend(failed.filter(|entry| entry.call() < latest).map(|entry| entry.element));
    }
    for entry in settled {
        cib.remove(entry);
    }
}

/// Source nodes of migrations, by resource and target node.
pub(crate) type Origins = BTreeMap<(String, String), String>;

/// The sources of migrations whose targets have not reported anything newer.
pub(crate) fn origins(cib: &Document) -> Origins {
    let mut sent = Origins::new();
    for (node, state) in status::states(cib) {
        let histories = status::histories(cib, state);
        let left = histories.filter(|(_, history)| sent_from(cib, *history).is_some());
        for (resource, _) in left {
            for target in targets(cib, node, resource) {
                sent.insert((resource.to_owned(), target), node.to_owned());
            }
        }
    }
    sent
}

/// The node to which a resource was sent from `node`, if nothing newer is known there.
fn targets(cib: &Document, node: &str, resource: &str) -> Vec<String> {
    let Some(history) = status::resource_history(cib, node, resource) else {
        return Vec::new();
    };
    let Some((_, target, sent_in)) = sent_from(cib, history) else {
        return Vec::new();
    };
    let is_newer = |entry: Entry<'_>| {
        let seen_in = entry.transition();
        seen_in > sent_in || (entry.task() == "migrate_from" && seen_in == sent_in)
    };
    let there = status::resource_history(cib, &target, resource);
    if there.is_some_and(|there| entries(cib, there).any(is_newer)) {
        Vec::new()
    } else {
        vec![target]
    }
}

/// Whether a synapse has this task, and the resource of another one.
fn is_of_same(plan: &Transition, synapse: u32, task: Task, other: u32) -> bool {
    let (own, other) = (plan.action(synapse), plan.action(other));
    own.to_task() == task && action::resource(own) == action::resource(other)
}

/// The `migrate_to` of a history, with its target and transition.
pub(in crate::cluster) fn sent_from(
    cib: &Document,
    history: ElementId,
) -> Option<(ElementId, String, Option<u64>)> {
    entries(cib, history).find_map(|entry| {
        let target = entry.sent_to()?.to_owned();
        Some((entry.element, target, entry.transition()))
    })
}

pub(in crate::cluster) fn resources_with_history(cib: &Document, node: &str) -> BTreeSet<String> {
    let state = status::find_state(cib, node).into_iter();
    let histories = state.flat_map(|state| status::histories(cib, state));
    histories.map(|(resource, _)| resource.to_owned()).collect()
}

/// Replaces the history of a service on a node by a mark, so that the next plan probes it.
pub(in crate::cluster) fn mark_for_probe(
    cib: &mut Cib,
    node: &str,
    service: &str,
    agent: &AgentName,
    news: &mut Vec<What>,
) {
    news.append(&mut forget_counterparts(cib, node, service));
    status::suspect(&mut cib.xml, node, service, agent);
    status::bump(&mut cib.xml, "num_updates");
}
