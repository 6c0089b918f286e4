//! Lists clones, with instances in the same state on one line.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use super::format::Listing;
use super::{View, is_disabled};
use crate::base::id::{NodeId, ResourceId};
use crate::base::value::exit_text;
use crate::plan::config::{CloneSettings, Role};

impl View<'_> {
    pub(super) fn write_clone(
        &self,
        listing: &mut Listing,
        id: ResourceId,
        clone: &CloneSettings,
    ) -> bool {
        let resource = &self.state.resources[id];
        let everything = self.is_named(id);
        let (mut alone, mut promoted, mut started) = (Vec::new(), Vec::new(), Vec::new());
        // Stopped instances that share a line.
        let mut stopped: Vec<ResourceId> = Vec::new();
        for &instance in &resource.children {
            if self.is_elsewhere(instance) || !self.is_chosen(instance, everything) {
                continue;
            }
            match self.instance_place(id, instance) {
                _ if self.options.detail => alone.push(instance),
                Place::OwnLine => alone.push(instance),
                Place::Promoted(node) => promoted.push(node),
                Place::Started(node) => started.push(node),
                Place::Stopped => stopped.push(instance),
                Place::Hidden => {}
            }
        }
        for nodes in [&mut promoted, &mut started] {
            nodes.retain(|&node| self.is_shown_node(self.name(node)));
        }
        let is_empty = alone.is_empty() && promoted.is_empty() && started.is_empty();
        if is_empty && (self.options.detail || !self.options.inactive) {
            return self.options.detail;
        }
        listing.begin(self.clone_title(id, clone));
        // All of an instance is shown if the instance is.
        let whole = View { only_resources: None, ..self.clone() };
        for instance in alone {
            whole.write_resource(listing, instance);
        }
        if self.options.detail {
            listing.end();
            return true;
        }
        promoted.sort_by_key(|&node| self.rank(node));
        started.sort_by_key(|&node| self.rank(node));
        if !promoted.is_empty() {
            listing.item(format_args!("Promoted: {}", self.bracketed(&promoted)));
        }
        if !started.is_empty() {
            let title = match self.configured_role(id) {
                _ if !resource.promotable => "Started",
                Some(Role::Unpromoted) => "Unpromoted (target-role)",
                _ => "Unpromoted",
            };
            listing.item(format_args!("{title}: {}", self.bracketed(&started)));
        }
        let listed = i32::try_from(promoted.len() + started.len()).unwrap_or(i32::MAX);
        if !self.options.inactive {
            // Only active instances are listed.
        } else if !resource.unique && clone.max > listed {
            for (text, nodes) in self.idle_nodes(id) {
                listing.item(format_args!("{text}: {}", self.bracketed(&nodes)));
            }
        } else if !stopped.is_empty() {
            let ids: Vec<&str> =
                stopped.iter().map(|&id| self.state.resources[id].id.as_str()).collect();
            listing.item(format_args!("Stopped: [ {} ]", ids.join(" ")));
        }
        listing.end();
        true
    }

    fn clone_title(&self, id: ResourceId, clone: &CloneSettings) -> String {
        let resource = &self.state.resources[id];
        let mut attributes = Vec::new();
        if resource.promotable {
            attributes.push("promotable");
        }
        if resource.unique {
            attributes.push("unique");
        }
        if is_disabled(self.state, id) {
            attributes.push("disabled");
        }
        attributes.extend(self.management(id));
        let child = clone.child_element.and_then(|child| self.document.attr(child, "id"));
        let mut title = format!("Clone Set: {} [{}]", resource.id, child.unwrap_or("(null)"));
        if !attributes.is_empty() {
            let _ = write!(title, " ({})", attributes.join(", "));
        }
        title + &self.described(id)
    }

    fn instance_place(&self, clone: ResourceId, instance: ResourceId) -> Place {
        let active = self.is_partly_active(instance);
        if self.state.resources[clone].unique {
            let gone = !active && self.state.resources[clone].removed;
            return if gone { Place::Hidden } else { Place::OwnLine };
        }
        let pending = self.state.resource_states[instance].pending.as_ref();
        if self.sections.pending && pending.is_some_and(|(task, _)| task != "probe") {
            return Place::OwnLine;
        }
        if !active {
            let removed = self.state.resources[instance].removed;
            return if removed { Place::Hidden } else { Place::Stopped };
        }
        let noteworthy = self.any(instance, &|id| self.state.resources[id].removed)
            || self.any(instance, &|id| !self.state.resource_states[id].managed)
            || self.any(instance, &|id| self.state.resource_states[id].failed);
        if noteworthy || !self.is_active(instance) {
            return Place::OwnLine;
        }
        let Some(node) = self.only_node(instance) else {
            return Place::OwnLine;
        };
        let state = &self.state.node_states[node];
        if !state.online && state.unclean {
            Place::OwnLine
        } else if self.role(instance) > Role::Unpromoted {
            Place::Promoted(node)
        } else {
            Place::Started(node)
        }
    }

    /// The nodes without an active instance of an anonymous clone, by the text for them.
    fn idle_nodes(&self, clone: ResourceId) -> BTreeMap<String, Vec<NodeId>> {
        let observed = &self.state.resource_states[clone];
        let disabled = self.configured_role(clone) == Some(Role::Stopped);
        let mut idle: BTreeMap<String, Vec<NodeId>> = BTreeMap::new();
        let allowed = &observed.allowed;
        let may_run = |node: NodeId| {
            if allowed.is_empty() {
                // Without the planner, location constraints of an opt-in cluster are not applied.
                observed.known_on.contains(node)
            } else {
                allowed.get(node).is_some()
            }
        };
        let same_name = |a: &NodeId, b: &NodeId| self.name(*a).eq_ignore_ascii_case(self.name(*b));
        // A node whose id has changed may occur twice.
        for entries in self.state.nodes_by_name.chunk_by(same_name) {
            if entries.iter().any(|node| observed.active_on.contains(node)) {
                continue;
            }
            let shown = |node: &NodeId| may_run(*node) && self.is_shown_node(self.name(*node));
            let Some(node) = entries.iter().copied().find(shown) else {
                continue;
            };
            let text = match self.failed_probe(clone, Some(node)) {
                Some(rc) => format!("Stopped ({})", exit_text(rc)),
                None if disabled => "Stopped (disabled)".to_owned(),
                None => "Stopped".to_owned(),
            };
            idle.entry(text).or_default().push(node);
        }
        idle
    }
}

/// How an instance of a clone is listed.
enum Place {
    OwnLine,
    Promoted(NodeId),
    Started(NodeId),
    Stopped,
    Hidden,
}
