//! Finds resources, nodes and actions by name, and suggests similar names for unknown ones.

use super::Explainer;
use crate::base::id::{ActionId, NodeId, ResourceId};

/// No resource, node or action has this name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("there is no {kind} {name:?}{}", hint(similar))]
pub struct Unknown {
    /// `resource`, `node` or `action`.
    pub kind: &'static str,
    pub name: String,
    /// Similar names that exist, nearest first.
    pub similar: Vec<String>,
}

fn hint(similar: &[String]) -> String {
    match similar {
        [] => String::new(),
        [only] => format!(" (did you mean {only}?)"),
        [others @ .., last] => format!(" (did you mean {} or {last}?)", others.join(", ")),
    }
}

/// Upper bound on the names that are suggested.
const SUGGESTIONS: usize = 5;

impl Explainer<'_> {
    /// The resource with this id. A name shared by all instances of a clone means the clone.
    ///
    /// # Errors
    /// If there is none.
    pub fn find_resource(&self, name: &str) -> Result<ResourceId, Unknown> {
        self.named(name).ok_or_else(|| {
            unknown("resource", name, self.state().resources.iter().map(|one| one.id.as_str()))
        })
    }

    /// The same without suggestions.
    pub(super) fn named(&self, name: &str) -> Option<ResourceId> {
        if let Some(&id) = self.index.resources.get(name) {
            return Some(id);
        }
        let state = self.state();
        let (id, one) = state.resources.enumerate().find(|(id, one)| {
            one.config_id == name || state.resource_states[*id].history_id.as_deref() == Some(name)
        })?;
        Some(if one.config_id == name { self.collective_above(id) } else { id })
    }

    /// The outermost clone that has several instances of a resource.
    fn collective_above(&self, id: ResourceId) -> ResourceId {
        let resources = &self.state().resources;
        let config_id = &resources[id].config_id;
        let mut top = id;
        while let Some(parent) = resources[top].parent {
            top = parent;
            let instances = resources[top].children.iter();
            if instances.filter(|child| resources[**child].config_id == *config_id).count() > 1 {
                return top;
            }
        }
        if resources[id].unique { id } else { top }
    }

    /// The node with this name.
    ///
    /// # Errors
    /// If there is none.
    pub fn find_node(&self, name: &str) -> Result<NodeId, Unknown> {
        let nodes = &self.state().nodes;
        let found = nodes.enumerate().find(|(_, node)| node.name == name).or_else(|| {
            nodes
                .enumerate()
                .find(|(_, node)| node.name.eq_ignore_ascii_case(name) || node.id == name)
        });
        found
            .map(|(id, _)| id)
            .ok_or_else(|| unknown("node", name, nodes.iter().map(|node| node.name.as_str())))
    }

    /// All actions with this key, on every node or on one. Actions that are in the graph come
    /// first. Keys may use a resource's name in the configuration or in the operation history.
    ///
    /// # Errors
    /// If there are none.
    pub fn find_actions(&self, key: &str, node: Option<NodeId>) -> Result<Vec<ActionId>, Unknown> {
        let actions = &self.draft().actions;
        let here = |id: &ActionId| node.is_none() || actions[*id].node == node;
        let found = actions.ids().filter(here);
        let mut found: Vec<ActionId> =
            found.filter(|&id| self.keys(id).iter().any(|known| known == key)).collect();
        found.sort_by_key(|&id| self.synapse(id).is_none());
        if !found.is_empty() {
            return Ok(found);
        }
        let names: Vec<String> = actions.ids().filter(here).map(|id| self.key(id)).collect();
        Err(unknown("action", key, names.iter().map(String::as_str)))
    }

    /// An action's keys: with the resource's id, and with its name in the history.
    fn keys(&self, id: ActionId) -> Vec<String> {
        let action = &self.draft().actions[id];
        let mut keys = vec![action.key.text(self.world)];
        let history_id = action
            .resource
            .and_then(|resource| self.state().resource_states[resource].history_id.as_ref());
        keys.extend(history_id.map(|name| action.key.text_for(self.world, name)));
        keys.extend(action.resource.map(|id| action.key.text_for(self.world, &self.name(id))));
        keys
    }
}

fn unknown<'n>(kind: &'static str, name: &str, names: impl Iterator<Item = &'n str>) -> Unknown {
    let wanted = name.to_lowercase();
    let mut ranked: Vec<(usize, &str)> = names
        .filter_map(|known| Some((difference(&wanted, &known.to_lowercase())?, known)))
        .collect();
    ranked.sort_unstable();
    ranked.dedup();
    let similar = ranked.into_iter().take(SUGGESTIONS);
    Unknown {
        kind,
        name: name.to_owned(),
        similar: similar.map(|(_, known)| known.to_owned()).collect(),
    }
}

/// How much two names differ; `None` if they are not similar.
fn difference(wanted: &str, known: &str) -> Option<usize> {
    if !wanted.is_empty() && (known.contains(wanted) || wanted.contains(known)) {
        return Some(1);
    }
    // The distance takes quadratic time.
    if wanted.len() > 200 || known.len() > 200 {
        return None;
    }
    let letters = strsim::osa_distance(wanted, known);
    (letters <= 1 + wanted.len() / 4).then_some(1 + letters)
}

#[cfg(test)]
mod tests {
    use super::{difference, unknown};

    #[test]
    fn a_mistyped_name_is_recognised() {
        let names = ["vip", "database", "database-clone", "web"];
        let similar = |name| unknown("resource", name, names.into_iter()).similar;
        assert_eq!(similar("databse"), ["database"]);
        assert_eq!(similar("VIP"), ["vip"]);
        assert_eq!(similar("clone"), ["database-clone"]);
        assert!(similar("mail").is_empty());
        assert_eq!(difference("", "vip"), None);
    }
}
