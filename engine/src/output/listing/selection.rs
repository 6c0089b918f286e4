//! Selects the nodes and resources that a listing shows.

use super::{DisplayOptions, View};
use crate::base::id::{NodeId, ResourceId};
use crate::cib::parse::Document;
use crate::plan::config::Variant;
use crate::plan::state::{State, topology};

/// The names of what was asked for; `None` stands for everything.
#[derive(Debug)]
pub(super) struct Selection {
    pub(super) nodes: Option<Vec<String>>,
    pub(super) resources: Option<Vec<String>>,
}

impl Selection {
    /// What the options ask for: a node or resource, or all that have a tag.
    pub(super) fn new(cib: &Document, state: &State, options: &DisplayOptions<'_>) -> Self {
        Self {
            nodes: options.node.map(|wanted| nodes(cib, state, wanted)),
            resources: options.resource.map(|wanted| resources(cib, state, wanted)),
        }
    }
}

fn nodes(cib: &Document, state: &State, wanted: &str) -> Vec<String> {
    let nodes = || state.nodes.enumerate().map(|(_, node)| node);
    if let Some(node) = nodes().find(|node| node.name.eq_ignore_ascii_case(wanted)) {
        return vec![node.name.clone()];
    }
    let tagged = tagged(cib, wanted).into_iter();
    let found = tagged.filter_map(|id| nodes().find(|node| node.id == id));
    found.map(|node| node.name.clone()).collect()
}

fn resources(cib: &Document, state: &State, wanted: &str) -> Vec<String> {
    let printable = |id: ResourceId| state.resources[id].printable_id().to_owned();
    match find(state, &state.top, wanted) {
        // One instance, and not the others that share its name.
        Some(id) if wanted.contains(':') => vec![state.resources[id].id.clone()],
        Some(id) => vec![printable(id)],
        None => {
            let tagged = tagged(cib, wanted).into_iter();
            tagged.filter_map(|id| find(state, &state.top, id)).map(printable).collect()
        }
    }
}

/// The first resource with this name, or an instance of it.
fn find(state: &State, among: &[ResourceId], wanted: &str) -> Option<ResourceId> {
    among.iter().find_map(|&id| {
        let resource = &state.resources[id];
        let history = state.resource_states[id].history_id.as_deref();
        let is_number = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
        let instance = resource.id.rsplit_once(':').filter(|(_, number)| is_number(number));
        let names = [Some(resource.id.as_str()), history, instance.map(|(name, _)| name)];
        if names.contains(&Some(wanted)) {
            Some(id)
        } else {
            find(state, &resource.children, wanted)
        }
    })
}

/// The ids that have a tag.
fn tagged<'d>(cib: &'d Document, tag: &str) -> Vec<&'d str> {
    let configuration = cib.child(cib.root(), "configuration");
    let tags = configuration.and_then(|e| cib.child(e, "tags"));
    let mut tags = tags.into_iter().flat_map(|tags| cib.children(tags));
    let tag = tags.find(|e| cib.id(*e) == Some(tag));
    tag.into_iter().flat_map(|tag| cib.children(tag)).filter_map(|e| cib.id(e)).collect()
}

impl View<'_> {
    pub(super) fn is_shown_node(&self, name: &str) -> bool {
        self.only_nodes.is_none_or(|names| names.iter().any(|one| one.eq_ignore_ascii_case(name)))
    }

    /// Whether everything is shown, or this resource was asked for by its own name.
    pub(super) fn is_named(&self, id: ResourceId) -> bool {
        let resource = &self.state.resources[id];
        self.only_resources.is_none_or(|names| {
            names.iter().any(|name| *name == resource.id || name == resource.printable_id())
        })
    }

    /// Whether this resource was asked for, or what directly contains it.
    pub(super) fn is_named_with_parent(&self, id: ResourceId) -> bool {
        self.is_named(id) || self.state.resources[id].parent.is_some_and(|id| self.is_named(id))
    }

    /// Whether this resource was asked for, or what it contains or belongs to.
    pub(super) fn is_shown_resource(&self, id: ResourceId) -> bool {
        self.is_chosen(id, true)
    }

    /// Whether this resource was asked for, or what it contains. `upward`: or what it belongs to.
    pub(super) fn is_chosen(&self, id: ResourceId, upward: bool) -> bool {
        let Some(names) = self.only_resources.filter(|_| !self.is_named(id)) else {
            return true;
        };
        let resource = &self.state.resources[id];
        let below = topology::top_below_bundle(self.state, id);
        match &resource.variant {
            Variant::Primitive(_) => {
                let top = self.state.resources[below].parent.unwrap_or(below);
                upward && top != id && self.is_chosen(top, false)
            }
            Variant::Group(_) if upward && self.is_named(below) => true,
            Variant::Clone(clone)
                if clone
                    .child_element
                    .and_then(|child| self.document.id(child))
                    .is_some_and(|child| names.iter().any(|name| name == child)) =>
            {
                true
            }
            Variant::Bundle(bundle) => {
                let mut parts = bundle.replicas.iter().flat_map(|replica| replica.parts());
                parts.any(|part| self.is_chosen(part, false))
            }
            _ => resource.children.iter().any(|child| self.is_chosen(*child, false)),
        }
    }

    /// Whether a resource runs, but on no node that is shown.
    pub(super) fn is_elsewhere(&self, id: ResourceId) -> bool {
        self.is_partly_active(id) && !self.runs_on_shown_node(id)
    }

    pub(super) fn runs_on_shown_node(&self, id: ResourceId) -> bool {
        let mut nodes: Vec<NodeId> = Vec::new();
        self.collect_nodes(id, &mut nodes);
        nodes.iter().any(|node| self.is_shown_node(self.name(*node)))
    }
}
