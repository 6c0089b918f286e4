//! Cluster status and transition summaries, with the output of `crm_mon` and `crm_simulate`: as
//! text for people and as XML for programs.

mod brief;
mod clones;
mod connectivity;
mod constraints;
mod crm_resource;
pub(crate) mod failures;
pub(crate) mod format;
mod nodes;
mod operations;
mod page;
mod resources;
mod result;
mod selection;
pub(crate) mod summary;
#[cfg(test)]
mod tests;
mod xml;

pub use crm_resource::{ListedOperation, operations, resource_constraints};
pub use nodes::is_unhealthy;
pub use page::{DisplayOptions, Page, Section, page_text, page_xml};
pub use result::Envelope;
pub use xml::{FencingEvent, StatusContext};

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use crate::base::id::{NodeId, ResourceId};
use crate::base::time::Timestamp;
use crate::cib::parse::Document;
use crate::plan::Cluster;
use crate::plan::config::{Config, NodeKind, ResolveError, Role, Variant};
use crate::plan::state::{State, current_node, topology};
use format::Listing;
use selection::Selection;

/// The optional parts of a status report.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sections {
    pub attributes: bool,
    /// Fail counts and failed operations.
    pub failures: bool,
    /// Actions in progress ("Starting").
    pub pending: bool,
}

/// The cluster as `crm_mon -1 -r` prints it.
///
/// # Errors
/// If the configuration cannot be understood as one.
pub fn status_text(
    cib: &Document,
    context: &StatusContext<'_>,
    sections: Sections,
) -> Result<String, ResolveError> {
    let mut shown = BTreeSet::from(Section::USUAL);
    if !sections.failures {
        shown.remove(&Section::Failures);
    }
    if sections.attributes {
        shown.insert(Section::Attributes);
    }
    page_text(cib, context, &whole(shown))
}

/// The same as `crm_mon --output-as=xml` prints it.
///
/// # Errors
/// If the configuration cannot be understood as one.
pub fn status_xml(cib: &Document, context: &StatusContext<'_>) -> Result<Document, ResolveError> {
    page_xml(cib, context, &whole(Section::ALL.into()))
}

/// A page about a running cluster with these sections, including inactive resources.
fn whole<'a>(sections: BTreeSet<Section>) -> Page<'a> {
    Page {
        sections,
        look: DisplayOptions { inactive: true, ..DisplayOptions::default() },
        is_live: true,
        ..Page::default()
    }
}

/// The XML answer to a request that has no result but its exit code and errors.
#[must_use]
pub fn result_xml(request: &str, code: i32, errors: &[String]) -> String {
    Listing::xml(request).finish(code, errors)
}

/// Numbers of resource instances.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Counts {
    pub(crate) instances: usize,
    pub(crate) disabled: usize,
    pub(crate) blocked: usize,
}

pub(crate) fn counts(state: &State) -> Counts {
    let mut counts = Counts::default();
    for (id, resource) in state.resources.enumerate() {
        let observed = &state.resource_states[id];
        let leaf = matches!(resource.variant, Variant::Primitive(_));
        if !leaf || (resource.removed && observed.role <= Role::Stopped) {
            continue;
        }
        counts.instances += 1;
        counts.disabled += usize::from(is_disabled(state, id));
        counts.blocked += usize::from(observed.blocked);
    }
    counts
}

/// Whether `target-role` keeps a resource stopped, or a promotable one unpromoted.
fn is_disabled(state: &State, id: ResourceId) -> bool {
    match state.resources[id].meta_text.get("target-role").map(|text| Role::parse(text)) {
        Some(Some(Role::Stopped)) => true,
        Some(Some(Role::Unpromoted)) => {
            state.resources[topology::top_below_bundle(state, id)].promotable
        }
        _ => false,
    }
}

/// What a report shows: a cluster, and how to display it.
#[derive(Clone)]
pub(crate) struct View<'a> {
    document: &'a Document,
    config: &'a Config,
    state: &'a State,
    sections: Sections,
    options: DisplayOptions<'a>,
    /// Names of the nodes to show; `None` for all.
    only_nodes: Option<&'a [String]>,
    /// Names of the resources to show; `None` for all.
    only_resources: Option<&'a [String]>,
    now: Timestamp,
    /// Resources by their ids, and by their names in the history. Few reports need them.
    names: Rc<OnceCell<BTreeMap<String, ResourceId>>>,
}

impl<'a> View<'a> {
    pub(crate) fn new(
        document: &'a Document,
        cluster: &'a Cluster,
        now: Timestamp,
        sections: Sections,
    ) -> Self {
        View {
            document,
            config: &cluster.config,
            state: &cluster.state,
            sections,
            options: DisplayOptions { inactive: true, ..DisplayOptions::default() },
            only_nodes: None,
            only_resources: None,
            now,
            names: Rc::default(),
        }
    }

    fn with_options(self, options: DisplayOptions<'a>, selection: &'a Selection) -> Self {
        let only_nodes = selection.nodes.as_deref();
        Self { options, only_nodes, only_resources: selection.resources.as_deref(), ..self }
    }

    /// Writes the cluster's status. `title` is for people, `name` is the XML element's.
    pub(crate) fn write(&self, listing: &mut Listing, title: &str, name: &str) {
        listing.begin_as(title, name);
        if let Some((document, parent)) = listing.document() {
            self.sections_xml(document, parent);
            listing.end();
            return;
        }
        let nodes = self.write_nodes(listing);
        self.write_resources(listing, nodes);
        if self.sections.attributes {
            self.write_attributes(listing);
        }
        if self.sections.failures {
            self.write_fail_counts(listing);
            self.write_failures(listing, true);
        }
        listing.end();
    }

    fn name(&self, node: NodeId) -> &str {
        &self.state.nodes[node].name
    }

    /// The name of a node. In detailed output, with the host of a guest, and with an id that
    /// differs.
    fn display_name(&self, node: NodeId) -> Cow<'_, str> {
        let known = &self.state.nodes[node];
        if !self.options.detail {
            return Cow::Borrowed(&known.name);
        }
        let launcher =
            known.connection.and_then(|connection| self.state.resources[connection].launcher);
        let host = launcher.filter(|_| known.kind == NodeKind::Guest).map(|launcher| {
            let host = current_node(self.state, launcher);
            format!("@{}", host.map_or("", |host| self.name(host)))
        });
        let id = if known.id.eq_ignore_ascii_case(&known.name) {
            String::new()
        } else {
            format!(" ({})", known.id)
        };
        format!("{}{}{id}", known.name, host.unwrap_or_default()).into()
    }

    /// `[ a b ]`, with the nodes in the given order.
    fn bracketed(&self, nodes: &[NodeId]) -> String {
        let names = nodes.iter().map(|&node| self.name(node));
        let names: Vec<&str> = names.filter(|name| !name.is_empty()).collect();
        format!("[ {} ]", names.join(" "))
    }
}
