//! Compares two plans by what they do to machines: their actions, and the order of those.
//!
//! Numbers of actions and ordering points do not count, because they differ between releases.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Input, plan};
use lockstep_model::cluster::plan::policy::guarded;
use serde::Serialize;

use crate::api::types::{PlannedAction, PlannedGraph};

/// What only one of two plans does: `db_start_0 on n1`, or `web_start_0 on n1 after db_start_0 on n1`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Difference {
    /// Only the reference does this.
    pub missing: Vec<String>,
    /// Only the other plan does this.
    pub extra: Vec<String>,
}

impl Difference {
    /// `None` if both plans do the same. Orderings are compared only if the actions are equal.
    #[must_use]
    pub fn between(reference: &[PlannedAction], other: &[PlannedAction]) -> Option<Self> {
        let (reference, other) = (Decisions::of(reference), Decisions::of(other));
        let found = |only: fn(&Decisions<'_>, &Decisions<'_>) -> Vec<String>| {
            Some(Self { missing: only(&reference, &other), extra: only(&other, &reference) })
                .filter(|found| *found != Self::default())
        };
        found(actions_only_in).or_else(|| found(orderings_only_in))
    }

    /// Indented lines, with a label for each side.
    pub fn lines(&self, reference: &str, other: &str) -> String {
        let missing = self.missing.iter().map(|what| format!("  only {reference}: {what}\n"));
        missing.chain(self.extra.iter().map(|what| format!("  only {other}: {what}\n"))).collect()
    }
}

/// The plan of this release's engine.
pub fn decide(cib: &Document, now: Timestamp) -> Result<Vec<PlannedAction>, String> {
    let planned = guarded(|| plan(&Input { cib, now }))
        .ok_or("the engine failed on this CIB: please report it")?;
    Ok(PlannedGraph::of(0, &planned.map_err(|error| error.to_string())?.graph, &[]).actions)
}

/// The actions of a graph in Pacemaker's format; `None` if the document is something else.
pub fn read_graph(graph: &Document) -> Option<Vec<PlannedAction>> {
    let number = |action: ElementId| graph.id(action)?.parse().ok();
    let read = |synapse| {
        let action = graph.first_child(graph.child(synapse, "action_set")?)?;
        let triggers =
            graph.child(synapse, "inputs").into_iter().flat_map(|inputs| graph.children(inputs));
        Some(PlannedAction {
            action: number(action)?,
            key: graph.attr(action, "operation_key")?.to_owned(),
            node: graph.attr(action, "on_node").map(str::to_owned),
            is_point: graph.name(action) == "pseudo_event",
            progress: "waiting".to_owned(),
            after: triggers.filter_map(|trigger| number(graph.first_child(trigger)?)).collect(),
        })
    };
    let root = Some(graph.root()).filter(|root| graph.name(*root) == "transition_graph")?;
    graph.children_named(root, "synapse").map(read).collect()
}

/// A plan, prepared for comparison.
struct Decisions<'p> {
    by_number: BTreeMap<u32, &'p PlannedAction>,
    /// The real actions. A monitor and its cancellation have the same name.
    by_name: BTreeMap<String, Vec<&'p PlannedAction>>,
}

impl<'p> Decisions<'p> {
    fn of(actions: &'p [PlannedAction]) -> Self {
        let mut by_name: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for action in actions.iter().filter(|action| !action.is_point) {
            by_name.entry(name(action)).or_default().push(action);
        }
        Self { by_number: actions.iter().map(|action| (action.action, action)).collect(), by_name }
    }

    /// The real actions that an action waits for. The search continues behind those that `passes` accepts.
    fn before(&self, later: &str, passes: impl Fn(&PlannedAction) -> bool) -> BTreeSet<String> {
        let mut open = self.by_name.get(later).cloned().unwrap_or_default();
        let (mut seen, mut found) = (BTreeSet::new(), BTreeSet::new());
        while let Some(action) = open.pop() {
            let inputs = action.after.iter().filter(|number| seen.insert(**number));
            for &input in inputs.filter_map(|number| self.by_number.get(number)) {
                found.extend((!input.is_point).then(|| name(input)));
                open.extend(passes(input).then_some(input));
            }
        }
        found
    }
}

fn name(PlannedAction { key, node, .. }: &PlannedAction) -> String {
    node.as_ref().map_or_else(|| key.clone(), |node| format!("{key} on {node}"))
}

fn actions_only_in(one: &Decisions<'_>, other: &Decisions<'_>) -> Vec<String> {
    let surplus = one
        .by_name
        .iter()
        .filter(|(name, all)| all.len() > other.by_name.get(*name).map_or(0, Vec::len));
    surplus.map(|(name, _)| name.clone()).collect()
}

/// The direct orderings of one plan that the other one does not even imply.
fn orderings_only_in(one: &Decisions<'_>, other: &Decisions<'_>) -> Vec<String> {
    let mut found = Vec::new();
    for later in one.by_name.keys() {
        let direct = one.before(later, |input| input.is_point);
        if !direct.is_subset(&other.before(later, |input| input.is_point)) {
            let implied = other.before(later, |_| true);
            found.extend(
                direct.difference(&implied).map(|earlier| format!("{later} after {earlier}")),
            );
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn graph(actions: &[(&str, &[u32])]) -> Vec<PlannedAction> {
        let action = |(action, (key, after)): (u32, &(&str, &[u32]))| PlannedAction {
            action,
            key: (*key).to_owned(),
            node: None,
            is_point: *key == "point",
            progress: String::new(),
            after: after.to_vec(),
        };
        (0..).zip(actions).map(action).collect()
    }

    #[test]
    fn only_actions_and_their_effective_order_count() {
        let chain = graph(&[("a", &[]), ("b", &[0]), ("c", &[1])]);
        let compared = |other: &[(&str, &[u32])]| {
            Difference::between(&chain, &graph(other))
                .map(|found| found.lines("old", "new"))
                .unwrap_or_default()
        };
        assert_eq!(compared(&[("point", &[1]), ("a", &[]), ("b", &[0]), ("c", &[1, 2])]), "");
        assert_eq!(compared(&[("a", &[]), ("b", &[0]), ("c", &[0])]), "  only old: c after b\n");
        assert_eq!(
            compared(&[("a", &[]), ("b", &[0]), ("d", &[1])]),
            "  only old: c\n  only new: d\n"
        );
        assert_eq!(compared(&[("a", &[2]), ("b", &[0]), ("c", &[1])]), "  only new: a after c\n");
    }
}
