//! Keeps a service off the nodes on which one of its [prerequisites] has a fault.
//!
//! A service only leaves its node for one that has answered that it is well, and only if no service is lost by that. So a
//! fault on all nodes moves nothing. Each plan decides this again. A ban is a fail count without a failed operation:
//! the service is stopped in order, and no `on-fail` gets its node fenced.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::parse::Document;
use lockstep_engine::places;
use lockstep_engine::state::State;
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::boolean;

use super::failing::{Reversible, failure_attributes, make_harmless};
use super::prerequisites::{self, Condition};
use crate::cluster::cib::Cib;
use crate::cluster::plan::policy::guarded;
use crate::cluster::status::failures::UNFIT;
use crate::cluster::status::{attributes, base_name};
use crate::edit;

/// The ban of a resource from some nodes.
struct Ban {
    resource: String,
    nodes: Vec<String>,
    at: i64,
}

/// Whether the latest plan keeps a resource off a node because of a fault there.
pub fn is_banned(cib: &Document, node: &str, resource: &str) -> bool {
    attributes::transient(cib, node, &format!("fail-count-{resource}#{UNFIT}")).is_some()
}

/// Ends the bans of the last plan, so that no other correction takes them for failures.
pub(in crate::cluster) fn lift_bans(cib: &mut Document) {
    let is_ban = |name| places::failures_of(name).is_some_and(|(_, it)| it == Some(UNFIT));
    let found = failure_attributes(cib).filter(|(_, name)| is_ban(name));
    for (node, name) in Vec::from_iter(found.map(|(node, name)| (node.to_owned(), name.to_owned())))
    {
        attributes::set_transient(cib, &node, &name, None);
    }
}

/// Makes the bans of the next plan.
pub(in crate::cluster) fn avoid_faults(cib: &mut Cib, now: Timestamp) {
    // Idle nodes come first. Otherwise a group with two faults would keep moving from one of them to the other.
    for bans in wanted_bans(cib, now).into_iter().flatten().filter(|it| !it.is_empty()) {
        let before = cib.prospects(now);
        make_harmless(cib, &Vec::from_iter(&bans), now, |after| {
            after.keep_the_services_of(&before)
        });
    }
}

/// The bans from nodes that do not run the service, and those that move it.
fn wanted_bans(cib: &Document, now: Timestamp) -> Option<[Vec<Ban>; 2]> {
    let mut by_resource: BTreeMap<String, Vec<(&str, Condition)>> = BTreeMap::new();
    for (node, condition) in prerequisites::conditions(cib) {
        by_resource.entry(condition.question.resource.clone()).or_default().push((node, condition));
    }
    by_resource.retain(|_, all| all.iter().any(|(_, it)| it.fault.is_some()));
    by_resource.first_key_value()?;
    let state = &guarded(|| lockstep_engine::Cluster::read(cib, now).ok())??.state;
    let (mut precautions, mut moves) = (Vec::new(), Vec::new());
    for (resource, conditions) in &by_resource {
        let Some(active) = movable_instances(cib, state, resource) else { continue };
        let faults = || conditions.iter().filter(|(_, it)| it.fault.is_some());
        let faulty = BTreeSet::from_iter(faults().map(|(node, _)| *node));
        let has_answered = |node: &str| {
            faults().all(|(_, fault)| {
                conditions.iter().any(|(on, it)| *on == node && it.question == fault.question)
            })
        };
        let online = state.nodes.enumerate().filter(|(id, _)| state.node_states[*id].online);
        let others = online.map(|(_, it)| it.name.as_str()).filter(|it| !faulty.contains(it));
        let (well, silent): (BTreeSet<_>, BTreeSet<_>) = others.partition(|it| has_answered(it));
        let ban = |nodes: BTreeSet<&str>| {
            let nodes = Vec::from_iter(nodes.into_iter().map(str::to_owned));
            (!nodes.is_empty()).then(|| Ban { resource: resource.clone(), nodes, at: now.seconds })
        };
        precautions.extend(ban(&faulty - &active));
        if !well.is_empty() && (active.is_empty() || !active.is_disjoint(&faulty)) {
            moves.extend(ban(&(&faulty & &active) | &(&silent - &active)));
        }
    }
    Some([precautions, moves])
}

/// The nodes on which a resource is active; `None` if its operator wants no recovery.
fn movable_instances<'s>(
    cib: &Document,
    state: &'s State,
    name: &str,
) -> Option<BTreeSet<&'s str>> {
    let is_left_alone = |op| {
        cib.attr(op, "name") == Some("monitor")
            && matches!(cib.attr(op, "on-fail"), Some("block" | "ignore"))
    };
    if cib.descendants(edit::resource(cib, base_name(name))?).any(is_left_alone) {
        return None;
    }
    let mut nodes = BTreeSet::new();
    let instances = state.resources.enumerate();
    for (id, resource) in instances.filter(|(_, it)| it.id == name || it.config_id == name) {
        let seen = &state.resource_states[id];
        let is_watched = resource.meta_text.get("lockstep-watch").and_then(|it| boolean(it));
        if is_watched == Some(false) || !resource.meta.managed {
            return None;
        }
        nodes.extend(seen.active_on.iter().map(|node| state.nodes[*node].name.as_str()));
    }
    Some(nodes)
}

impl Ban {
    /// Without a time, the ban would expire together with older failures.
    fn set(&self, cib: &mut Document, holds: bool) {
        let Self { resource, nodes, at } = self;
        for (kind, value) in [("fail-count", "INFINITY"), ("last-failure", &at.to_string())] {
            let name = format!("{kind}-{resource}#{UNFIT}");
            for node in nodes {
                attributes::set_transient(cib, node, &name, holds.then_some(value));
            }
        }
    }
}

impl Reversible for Ban {
    fn make(&self, cib: &mut Document) {
        self.set(cib, true);
    }

    fn undo(&self, cib: &mut Document) {
        self.set(cib, false);
    }
}
