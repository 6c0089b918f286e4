//! Operations and constraints of a resource, as `crm_resource` prints them.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::format::{self, Listing};
use super::selection::Selection;
use super::xml::status_text;
use super::{DisplayOptions, Sections, View, constraints};
use crate::base::id::{NodeId, ResourceId};
use crate::base::time::Zone;
use crate::cib::parse::{Document, names};
use crate::plan::Cluster;
use crate::plan::config::{ResolveError, Role, Variant};
use crate::plan::constraint::{Colocation, Constraints};
use crate::plan::state::entry::HistoryEntry;
use crate::plan::state::order;
use crate::plan::state::verdict::rc;

/// An operation in the history of a resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedOperation {
    /// The line for people.
    pub text: String,
    /// Names and values for programs.
    pub attributes: Vec<(&'static str, String)>,
}

/// The operation history of a resource, or of all. `active`: only operations since the resource was last started.
///
/// # Errors
/// If the configuration cannot be understood as one.
pub fn operations(
    cib: &Document,
    at: i64,
    zone: &Zone,
    options: DisplayOptions<'_>,
    active: bool,
) -> Result<Vec<ListedOperation>, ResolveError> {
    let now = zone.at(at);
    let (cluster, _) = constraints::with_tickets(cib, Cluster::read(cib, now)?, now);
    let options = DisplayOptions { no_nodes: true, ..options };
    let selection = Selection::new(cib, &cluster.state, &options);
    let view = View::new(cib, &cluster, now, PENDING).with_options(options, &selection);
    let mut listed = Vec::new();
    for (state, node) in view.states_of_nodes_up().unwrap_or_default() {
        for history in view.histories(state) {
            let resource = cib.id(history).and_then(|name| view.named(name));
            let Some(resource) = resource.filter(|id| view.is_shown_resource(*id)) else {
                continue;
            };
            let entries = cib.children_by(history, names::LRM_RSC_OP);
            let mut entries: Vec<_> = entries.map(|e| HistoryEntry::read(cib, e)).collect();
            // The scheduler sorts from reverse document order, `crm_resource` from document order.
            entries.reverse();
            order::sort(&mut entries);
            let from = if active { since_start(&entries) } else { Some(0) };
            let entries = entries.iter().skip(from.unwrap_or(entries.len()));
            listed.extend(entries.map(|entry| view.operation(entry, resource, node, zone)));
        }
    }
    Ok(listed)
}

impl View<'_> {
    fn operation(
        &self,
        entry: &HistoryEntry<'_>,
        resource: ResourceId,
        node: NodeId,
        zone: &Zone,
    ) -> ListedOperation {
        let attr = |name| self.document.attr(entry.element, name).unwrap_or_default();
        let status = status_text(attr("op-status").parse().unwrap_or(0));
        let (key, call, code) = (attr("operation_key"), attr("call-id"), attr("rc-code"));
        let (node, exec) = (self.name(node), attr("exec-time"));
        let changed = entry.last_rc_change.map(|at| zone.ctime(at));
        let when = changed
            .as_ref()
            .map_or_else(String::new, |time| format!(", last-rc-change='{time}', exec={exec}ms"));
        let what = self.primitive_line(resource, self.printable_id(resource), None);
        let mut attributes = vec![
            ("op", key.to_owned()),
            ("node", node.to_owned()),
            ("call", call.to_owned()),
            ("rc", code.to_owned()),
            ("status", status.to_owned()),
            ("rsc", self.printable_id(resource).to_owned()),
        ];
        if let Variant::Primitive(agent) = &self.state.resources[resource].variant {
            let provider = agent.provider.as_deref().unwrap_or_default();
            attributes.push(("agent", format!("{}:{provider}:{}", agent.class, agent.agent)));
        }
        if let Some(time) = changed {
            attributes.extend([("last-rc-change", time), ("exec-time", exec.to_owned())]);
        }
        ListedOperation {
            text: format!("{what}: {key} (node={node}, call={call}, rc={code}{when}): {status}\n"),
            attributes,
        }
    }
}

const PENDING: Sections = Sections { attributes: false, failures: false, pending: true };

/// Position of the first entry since the resource was last started; none if it was stopped since.
fn since_start(entries: &[HistoryEntry<'_>]) -> Option<usize> {
    let last = |wanted: &dyn Fn(&HistoryEntry<'_>) -> bool| entries.iter().rposition(wanted);
    let task = |entry: &HistoryEntry<'_>, names: &[&str]| {
        entry.operation.is_some_and(|task| names.contains(&task))
    };
    let stopped = last(&|entry| task(entry, &["stop"]));
    let started = last(&|entry| task(entry, &["start", "migrate_from"]))
        .or_else(|| last(&|entry| task(entry, &["promote", "demote"])))
        .or_else(|| {
            let found = [Some(rc::OK), Some(rc::RUNNING_PROMOTED)];
            let mut all = entries.iter();
            all.position(|entry| task(entry, &["monitor"]) && found.contains(&entry.rc))
        });
    match (started, stopped) {
        (None, None) => Some(0),
        (started, stopped) => started.filter(|_| started >= stopped),
    }
}

/// The location and colocation constraints of a resource, as text for people and as an element for programs. `deep`:
/// also those of the resources that it is colocated with. None if there is no such resource.
///
/// # Errors
/// If the configuration cannot be understood as one.
pub fn resource_constraints(
    cib: &Document,
    at: i64,
    zone: &Zone,
    resource: &str,
    deep: bool,
) -> Result<Option<(String, Document)>, ResolveError> {
    let now = zone.at(at);
    let (cluster, constraints) = constraints::with_tickets(cib, Cluster::read(cib, now)?, now);
    let view = View::new(cib, &cluster, now, PENDING);
    let Some(id) = view.named(resource) else {
        return Ok(None);
    };
    let mut writer = ConstraintWriter {
        view: &view,
        constraints: &constraints,
        listing: Listing::default(),
        xml: Document::new("constraints"),
        shown: BTreeSet::new(),
    };
    writer.locations(id);
    for side in [Side::Dependents, Side::Primaries] {
        writer.shown.clear();
        writer.colocations(id, side, if deep { MAX_DEPTH } else { 0 });
    }
    Ok(Some((writer.listing.into_text(), writer.xml)))
}

/// How many colocations are followed in a row.
const MAX_DEPTH: usize = 100;

/// The direction in which colocations are followed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Side {
    /// To the resources that are placed with this one.
    Dependents,
    /// To the resources with which this one is placed.
    Primaries,
}

struct ConstraintWriter<'v> {
    view: &'v View<'v>,
    constraints: &'v Constraints,
    listing: Listing,
    xml: Document,
    /// Resources that were already shown: colocations may form a loop.
    shown: BTreeSet<ResourceId>,
}

impl<'v> ConstraintWriter<'v> {
    fn name(&self, id: ResourceId) -> &'v str {
        &self.view.state.resources[id].id
    }

    fn add(&mut self, name: &str, attributes: &[(&str, &str)]) {
        let root = self.xml.root();
        format::add(&mut self.xml, root, name, attributes);
    }

    fn locations(&mut self, id: ResourceId) {
        let locations = self.constraints.locations.iter().rev();
        let own: Vec<_> = locations
            .filter(|location| location.resource == id)
            .flat_map(|location| location.nodes.iter().rev().map(move |at| (location, at)))
            .collect();
        if own.is_empty() {
            return;
        }
        self.listing.begin("Locations");
        for (location, (node, score)) in own {
            let (node, rsc, score) = (self.view.name(*node), self.name(id), score.to_string());
            let line = format!("Node {node} (score={score}, id={}, rsc={rsc})", location.id);
            self.listing.item(line);
            let id = location.id.as_str();
            self.add(
                "rsc_location",
                &[("node", node), ("rsc", rsc), ("id", id), ("score", &score)],
            );
        }
        self.listing.end();
    }

    /// The configured colocations of a resource, in the order in which the scheduler applies them.
    fn colocations_of(&self, id: ResourceId, side: Side) -> Vec<(&'v Colocation, ResourceId)> {
        let all = self.constraints.colocations.iter().filter(|one| one.explicit);
        let own = all.filter_map(|one| match side {
            Side::Dependents => (one.primary == id).then_some((one, one.dependent)),
            Side::Primaries => (one.dependent == id).then_some((one, one.primary)),
        });
        let mut own: Vec<_> = own.collect();
        own.sort_by_key(|(_, other)| {
            let resource = &self.view.state.resources[*other];
            let rank = match resource.variant {
                Variant::Clone(_) | Variant::Bundle(_) => 0,
                Variant::Group(_) => 1,
                Variant::Primitive(_) => 2,
            };
            (Reverse(resource.meta.priority), rank, resource.id.as_str())
        });
        own
    }

    /// Lists colocations, and follows `depth` further ones in a row.
    fn colocations(&mut self, id: ResourceId, side: Side, depth: usize) {
        self.shown.insert(id);
        let own = self.colocations_of(id, side);
        if own.is_empty() {
            return;
        }
        let name = self.name(id);
        self.listing.begin(match side {
            Side::Dependents => format!("Resources colocated with {name}"),
            Side::Primaries => format!("Resources {name} is colocated with"),
        });
        for (colocation, other) in own {
            self.add_colocation(colocation);
            let (name, constraint) = (self.name(other), &colocation.id);
            if self.shown.contains(&other) {
                self.listing.item(format_args!("{name} (id={constraint} - loop)"));
                continue;
            }
            let word = if side == Side::Dependents { "needs" } else { "with" };
            let role = colocation.primary_role.filter(|role| *role > Role::Started);
            let role =
                role.map_or_else(String::new, |role| format!("{word} role={}, ", role.name()));
            let score = colocation.score;
            self.listing.item(format_args!("{name} (score={score}, {role}id={constraint})"));
            self.listing.deeper(true);
            self.locations(other);
            if depth > 0 {
                self.colocations(other, side, depth - 1);
            }
            self.listing.deeper(false);
        }
        self.listing.end();
    }

    fn add_colocation(&mut self, colocation: &'v Colocation) {
        let score = colocation.score.to_string();
        let mut attributes = vec![
            ("id", colocation.id.as_str()),
            ("rsc", self.name(colocation.dependent)),
            ("with-rsc", self.name(colocation.primary)),
            ("score", &score),
            ("node-attribute", &colocation.node_attribute),
        ];
        attributes.extend(colocation.dependent_role.map(|role| ("rsc-role", role.name())));
        attributes.extend(colocation.primary_role.map(|role| ("with-rsc-role", role.name())));
        self.add("rsc_colocation", &attributes);
    }
}
