//! Looks up actions by resource, key and node.
//!
//! Each resource has few distinct keys, so this needs neither formatted keys nor a search through
//! all actions.

use std::collections::BTreeMap;
use std::sync::Arc;

use smallvec::SmallVec;

use super::{Deed, Draft};
use crate::base::id::{ActionId, NodeId, ResourceId, Table};
use crate::plan::task::{Key, Task};

/// Actions by resource and key.
#[derive(Clone, Debug, Default)]
pub(super) struct ActionIndex {
    of_resource: Table<ResourceId, OfResource>,
    /// Actions without a resource, which have unique keys.
    of_cluster: BTreeMap<Key, ActionId>,
}

#[derive(Clone, Debug, Default)]
struct OfResource {
    /// In order of creation.
    actions: Vec<ActionId>,
    groups: Vec<Group>,
}

/// A short list of ids that is stored in place.
type Few = SmallVec<ActionId, 4>;

/// Actions with the same key.
#[derive(Clone, Debug)]
struct Group {
    key: Key,
    /// The shared part of its actions.
    deed: Arc<Deed>,
    /// In order of creation.
    actions: Few,
    /// Sorted by node. There is at most one action per node, because requests reuse it.
    on_node: SmallVec<(NodeId, ActionId), 2>,
    /// The action that has no node yet.
    without_node: Option<ActionId>,
}

impl Group {
    /// The position of the action on a node, or where to insert it. Nodes are mostly requested in
    /// order, so the last position is checked first.
    fn slot(&self, node: NodeId) -> Result<usize, usize> {
        match self.on_node.last() {
            Some(last) if last.0 < node => Err(self.on_node.len()),
            _ => self.on_node.binary_search_by_key(&node, |entry| entry.0),
        }
    }

    fn on(&self, node: NodeId) -> Option<ActionId> {
        let slot = self.slot(node).ok()?;
        Some(self.on_node[slot].1)
    }

    fn place(&mut self, action: ActionId, node: NodeId) {
        if let Err(slot) = self.slot(node) {
            self.on_node.insert(slot, (node, action));
        }
    }
}

impl OfResource {
    fn group(&self, key: &Key) -> Option<&Group> {
        self.groups.iter().find(|group| group.key == *key)
    }

    /// The groups that can have actions with this task. A cancellation has the key of the monitor
    /// that it cancels, so it can be in any group.
    fn holding(&self, task: &Task) -> impl Iterator<Item = &Group> {
        let any = *task == Task::Cancel;
        let may_hold = move |group: &&Group| any || group.key.is_for(task);
        self.groups.iter().filter(may_hold)
    }
}

impl ActionIndex {
    pub(super) fn new(resources: usize) -> Self {
        ActionIndex {
            of_resource: Table::filled(OfResource::default(), resources),
            of_cluster: BTreeMap::new(),
        }
    }

    /// The shared part of the actions with this key, if there are any.
    pub(super) fn deed(&self, key: &Key) -> Option<&Arc<Deed>> {
        let group = self.of_resource[key.resource()?].group(key)?;
        Some(&group.deed)
    }

    pub(super) fn add(&mut self, action: ActionId, deed: &Arc<Deed>, node: Option<NodeId>) {
        let key = &deed.key;
        let Some(resource) = key.resource() else {
            self.of_cluster.insert(key.clone(), action);
            return;
        };
        let entry = &mut self.of_resource[resource];
        entry.actions.push(action);
        let slot = entry.groups.iter().position(|group| group.key == *key).unwrap_or_else(|| {
            entry.groups.push(Group {
                key: key.clone(),
                deed: Arc::clone(deed),
                actions: SmallVec::new(),
                on_node: SmallVec::new(),
                without_node: None,
            });
            entry.groups.len() - 1
        });
        let group = &mut entry.groups[slot];
        group.actions.push(action);
        match node {
            Some(node) => group.place(action, node),
            None => group.without_node = Some(action),
        }
    }
}

/// Looking up actions.
impl Draft {
    /// The actions of a resource, oldest first.
    #[must_use]
    pub fn of(&self, resource: ResourceId) -> &[ActionId] {
        &self.index.of_resource[resource].actions
    }

    /// The action without a resource that has this key: fencing, shutdown or a helper action.
    #[must_use]
    pub fn of_cluster(&self, key: &Key) -> Option<ActionId> {
        self.index.of_cluster.get(key).copied()
    }

    /// All actions with this key, oldest first.
    #[must_use]
    pub fn with_key(&self, key: &Key) -> &[ActionId] {
        let group = key.resource().and_then(|id| self.index.of_resource[id].group(key));
        group.map_or(&[], |group| &group.actions)
    }

    /// One-time actions of a resource with this task, oldest first: those with [`Key::once`].
    #[must_use]
    pub fn once(&self, resource: ResourceId, task: &Task) -> &[ActionId] {
        let groups = &self.index.of_resource[resource].groups;
        let group = groups.iter().find(|group| group.key.is_once(task));
        group.map_or(&[], |group| &group.actions)
    }

    /// The action with this key on this node. Actions without a node do not count.
    #[must_use]
    pub fn on_node(&self, key: &Key, node: NodeId) -> Option<ActionId> {
        self.index.of_resource[key.resource()?].group(key)?.on(node)
    }

    /// Actions with this key on this node, oldest first. An action without a node is assigned to
    /// this one, like in Pacemaker.
    pub fn claim(&mut self, key: &Key, node: NodeId) -> Few {
        let Some(resource) = key.resource() else {
            return Few::new();
        };
        let groups = &mut self.index.of_resource[resource].groups;
        let Some(group) = groups.iter_mut().find(|group| group.key == *key) else {
            return Few::new();
        };
        let mut found = Few::from_iter(group.on(node));
        if let Some(action) = group.without_node.take() {
            self.actions[action].node = Some(node);
            group.place(action, node);
            found.push(action);
            found.sort_unstable();
        }
        found
    }

    /// The oldest action with this key that a request for `node` can reuse.
    pub(crate) fn reusable(&mut self, key: &Key, node: Option<NodeId>) -> Option<ActionId> {
        match node {
            _ if key.resource().is_none() => self.of_cluster(key),
            None => self.with_key(key).first().copied(),
            Some(node) => self.claim(key, node).first().copied(),
        }
    }

    /// The newest action of a resource with this task, on this node if one is given.
    #[must_use]
    pub fn newest(
        &self,
        resource: ResourceId,
        task: &Task,
        node: Option<NodeId>,
    ) -> Option<ActionId> {
        let mut newest = None;
        for group in self.index.of_resource[resource].holding(task) {
            let does = |id: &ActionId| self.actions[*id].task == *task;
            let found = match node {
                Some(node) => group.on(node).filter(does),
                None => group.actions.iter().rev().copied().find(does),
            };
            newest = newest.max(found);
        }
        newest
    }

    /// Actions of a resource with this task, newest first.
    #[must_use]
    pub fn with_task(&self, resource: ResourceId, task: &Task) -> Vec<ActionId> {
        let groups = self.index.of_resource[resource].holding(task);
        let mut found: Vec<ActionId> = groups.flat_map(|group| &group.actions).copied().collect();
        found.retain(|id| self.actions[*id].task == *task);
        found.sort_unstable_by(|a, b| b.cmp(a));
        found
    }
}

#[cfg(test)]
mod tests;
