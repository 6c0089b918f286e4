//! Keeps the notifications about fenced instances of a withheld clone.
//!
//! A plan tells the surviving instances that those on a fenced node were demoted and stopped. After the fencing, no
//! later plan knows of these instances. So copies of these notifications are added, which speak of nothing else.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::graph::{Graph, GraphAction, GraphActionKind, Synapse};
use lockstep_engine::task::Task;

use crate::cluster::plan::action::{is_switching_off, meta, resource};
use crate::cluster::plan::transition::INFINITY;

/// The rounds of notifications in their order, each with its operation and its type.
const ROUNDS: [(&str, &str); 4] =
    [("demote", "pre"), ("demote", "post"), ("stop", "pre"), ("stop", "post")];

/// Appends the copies to a graph. They follow the fencings, and the `running` actions of their own resource.
pub(in crate::cluster::plan) fn add(
    graph: &mut Graph,
    planned: usize,
    withheld: &BTreeMap<u32, u32>,
    running: &BTreeSet<u32>,
) {
    let is_fencing = |action: &GraphAction| {
        is_switching_off(action)
            || action.kind == GraphActionKind::Pseudo && action.to_task() == Task::Fence
    };
    let planned =
        (0u32..).zip(&graph.synapses[..planned]).filter(|(at, _)| !withheld.contains_key(at));
    let fencings: BTreeMap<String, u32> = planned
        .filter(|(_, synapse)| is_fencing(&synapse.action))
        .filter_map(|(at, synapse)| Some((synapse.action.node.as_ref()?.name.clone(), at)))
        .collect();
    if fencings.is_empty() {
        return;
    }
    let mut copies: BTreeMap<String, BTreeMap<(usize, String), GraphAction>> = BTreeMap::new();
    for at in withheld.keys() {
        let action = &graph.synapses[*at as usize].action;
        if let (Some((round, copy)), Some(id), Some(node)) =
            (copy_of(action, &fencings), resource(action), &action.node)
        {
            copies
                .entry(id.to_owned())
                .or_default()
                .entry((round, node.name.clone()))
                .or_insert(copy);
        }
    }
    let mut next_id = graph.synapses.iter().map(|synapse| synapse.action.id).max().unwrap_or(0);
    for (id, mut copies) in copies {
        let action_of = |at: &u32| &graph.synapses[*at as usize].action;
        let own: Vec<u32> =
            running.iter().filter(|at| resource(action_of(at)) == Some(&id)).copied().collect();
        let stops = own.iter().map(action_of).filter(|action| action.to_task() == Task::Stop);
        let stopping: BTreeSet<String> =
            stops.filter_map(|stop| Some(stop.node.as_ref()?.name.clone())).collect();
        copies.retain(|(_, node), _| !stopping.contains(node));
        let mut push = |priority, action: GraphAction, inputs| {
            next_id += 1;
            let action = GraphAction { id: next_id, ..action };
            graph.synapses.push(Synapse { priority, action, inputs, missing_inputs: Vec::new() });
            u32::try_from(graph.synapses.len() - 1).unwrap_or(u32::MAX)
        };
        let Some(any) = copies.values().next() else { continue };
        let named = copies
            .values()
            .flat_map(|copy| ["demote", "stop"].map(|of| list(copy, of, "uname")))
            .flatten();
        let awaited: BTreeSet<u32> = named.filter_map(|node| fencings.get(node).copied()).collect();
        // Unlike the notifications, this point is not passed after a fencing that has failed.
        let fenced = push(0, ordering_point(&id, any), Vec::from_iter(awaited));
        let mut before = [own, vec![fenced]].concat();
        for round in 0..ROUNDS.len() {
            let due = copies.iter().filter(|((of, _), _)| *of == round);
            let added: Vec<u32> =
                due.map(|(_, copy)| push(INFINITY, copy.clone(), before.clone())).collect();
            if !added.is_empty() {
                before = added;
            }
        }
    }
}

/// A notification without all that does not happen on these nodes, with its round; `None` if nothing is left.
fn copy_of(action: &GraphAction, fenced: &BTreeMap<String, u32>) -> Option<(usize, GraphAction)> {
    let (operation, kind) = (meta(action, "notify_operation")?, meta(action, "notify_type")?);
    let round = ROUNDS.iter().position(|round| *round == (operation, kind))?;
    let mut copy = action.clone();
    for of in ["demote", "stop", "start", "promote"] {
        let instances = list(action, of, "resource").zip(list(action, of, "uname"));
        let (resources, nodes): (Vec<_>, Vec<_>) =
            instances.filter(|(_, node)| fenced.contains_key(*node)).unzip();
        for (what, words) in [("resource", resources), ("uname", nodes)] {
            let name = format!("CRM_meta_notify_{of}_{what}");
            // An empty list is one space.
            let text = if words.is_empty() { " ".to_owned() } else { words.join(" ") };
            copy.attributes
                .iter_mut()
                .filter(|(key, _)| *key == name)
                .for_each(|(_, value)| value.clone_from(&text));
        }
    }
    let is_left = action.kind == GraphActionKind::Resource
        && list(&copy, operation, "uname").next().is_some();
    is_left.then_some((round, copy))
}

fn list<'a>(action: &'a GraphAction, operation: &str, what: &str) -> std::str::SplitWhitespace<'a> {
    meta(action, &format!("notify_{operation}_{what}")).unwrap_or_default().split_whitespace()
}

fn ordering_point(resource: &str, like: &GraphAction) -> GraphAction {
    GraphAction {
        kind: GraphActionKind::Pseudo,
        task: "fenced".to_owned(),
        key: format!("{resource}_fenced_0"),
        internal_key: None,
        node: None,
        router: None,
        primitive: None,
        attributes: Vec::new(),
        params: Vec::new(),
        ..like.clone()
    }
}
