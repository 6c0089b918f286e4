//! Finds primitives by the names in histories.

use std::collections::BTreeMap;

use crate::base::hashed::Hashed;
use crate::base::id::{IdSet, NodeId, ResourceId};
use crate::plan::config::{Agent, Variant};
use crate::plan::state::State;

/// Primitives by id and by history name.
pub(super) struct HistoryNames<'s> {
    by_name: BTreeMap<Hashed<'s>, Vec<ResourceId>>,
    /// Primitives whose id no other primitive uses.
    only: IdSet<ResourceId>,
    alike: BTreeMap<Hashed<'s>, Alike<'s>>,
}

/// Primitives with the same name and agent, of which none is removed: instances of an anonymous
/// clone.
pub(super) struct Alike<'s> {
    pub(super) agent: &'s Agent,
    /// The primitives by the nodes where they are active. For each node, the latest comes first.
    active: Vec<(NodeId, ResourceId)>,
}

impl<'s> Alike<'s> {
    fn of(state: &'s State, holders: &[ResourceId]) -> Option<Self> {
        let agent = state.resources[*holders.first()?].agent()?;
        let mut resources = holders.iter().map(|&holder| &state.resources[holder]);
        if !resources.all(|resource| !resource.removed && resource.agent() == Some(agent)) {
            return None;
        }
        let places = |&holder: &ResourceId| {
            state.resource_states[holder].active_on.iter().map(move |&node| (node, holder))
        };
        let mut active: Vec<_> = holders.iter().rev().flat_map(places).collect();
        active.sort_by_key(|&(node, _)| node);
        active.dedup();
        Some(Alike { agent, active })
    }

    /// The primitives that are active on a node, in the order of [`HistoryNames::find`].
    pub(super) fn active_on(&self, node: NodeId) -> impl Iterator<Item = ResourceId> {
        let from = self.active.partition_point(|&(other, _)| other < node);
        let here = self.active[from..].iter().take_while(move |&&(other, _)| other == node);
        here.map(|&(_, resource)| resource)
    }
}

impl<'s> HistoryNames<'s> {
    pub(super) fn new(state: &'s State) -> Self {
        let mut names =
            HistoryNames { by_name: BTreeMap::new(), only: IdSet::new(), alike: BTreeMap::new() };
        for resource in &state.top {
            names.add(state, *resource);
        }
        for (name, holders) in &names.by_name {
            if let [only] = holders[..]
                && state.resources[only].id == name.text()
            {
                names.only.insert(only);
            } else if holders.len() > 1
                && let Some(alike) = Alike::of(state, holders)
            {
                names.alike.insert(name.clone(), alike);
            }
        }
        names
    }

    /// Whether no other primitive uses the id of this one.
    pub(super) fn is_only(&self, resource: ResourceId) -> bool {
        self.only.contains(resource)
    }

    /// The primitives with this name, if there are several and they are alike.
    pub(super) fn alike<'n>(&'n self, name: &'n str) -> Option<&'n Alike<'n>> {
        self.alike.get(&Hashed::new(name))
    }

    /// All primitives with this name, latest first like in Pacemaker.
    pub(super) fn find<'n>(&'n self, name: &'n str) -> impl Iterator<Item = ResourceId> + 'n {
        self.by_name.get(&Hashed::new(name)).map_or(&[][..], Vec::as_slice).iter().rev().copied()
    }

    fn add(&mut self, state: &'s State, id: ResourceId) {
        let resource = &state.resources[id];
        if matches!(resource.variant, Variant::Primitive(_)) {
            let own = Some(resource.id.as_str());
            let of_history = state.resource_states[id].history_id.as_deref();
            for name in own.into_iter().chain(of_history.filter(|name| own != Some(*name))) {
                self.by_name.entry(Hashed::new(name)).or_default().push(id);
            }
        }
        for child in &resource.children {
            self.add(state, *child);
        }
    }
}
