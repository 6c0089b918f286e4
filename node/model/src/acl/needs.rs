//! The rights that a machine without a controller has by default: those that the agents of its services need.
//!
//! The rules come from the agents in `resource-agents` 4.12, `resource-agents-paf` 2.3 and Pacemaker's own. Agents get
//! their parameters with each call, so no machine reads any from the CIB.

use std::collections::BTreeSet;

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;

use crate::cluster::nodes::hidden_attributes::HIDDEN;
use crate::cluster::status::pacemaker;
use crate::edit::runtime::{NODE_MODES, belongs_to_agent};
use crate::edit::{self, update};

/// The attributes that the instances of a service set for each other's nodes, or in a container for its host. `{}` is the
/// service's id.
const SHARED_ATTRIBUTES: [&str; 14] = [
    "master-{}",
    // galera
    "{}-bootstrap",
    "{}-last-committed",
    "{}-no-grastate",
    "{}-safe-to-bootstrap",
    // mariadb
    "{}-gtid",
    "{}-waiting-for-first-master",
    // pgsql
    "{}-data-status",
    "{}-master-baseline",
    "{}-receiver-status",
    "{}-status",
    "{}-xlog-loc",
    // rabbitmq-cluster
    "rmq-node-attr-{}",
    "rmq-node-attr-last-known-{}",
];

/// Agents whose shared attributes lack the service's id, with the beginning of their names.
const SHARED_PREFIXES: [(&str, &str); 2] = [("db2", "db2hadr_"), ("rabbitmq-server-ha", "rabbit-")];

/// With a service's id before it, the cluster option in which mysql, mariadb and redis name their primary.
const PRIMARY_OPTION: &str = "_REPL_INFO";

/// The beginning of the private attributes of executors. Their values quote parameters and agents.
const EXECUTOR_PREFIX: &str = "lockstep-";

/// What the agents on one node need, according to one version of the CIB.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Needs {
    node: String,
    /// Whether the configuration has an entry for the node. A remote node gets it with its first capacity.
    is_listed: bool,
    /// The primitives that may run on the node, with the groups, clones and bundles around them.
    resources: BTreeSet<String>,
    /// The entries of [`SHARED_PREFIXES`] that apply.
    prefixes: BTreeSet<&'static str>,
    /// The ids of the present constraints. They may be an operator's, so the node cannot lift a ban.
    constraints: BTreeSet<String>,
}

/// Whether an attribute is the node's own affair. Its standby and its maintenance are the operator's.
pub fn is_own_attribute(own_node: &str, node: &str, name: &str) -> bool {
    node == own_node && !NODE_MODES.contains(&name) && name != pacemaker::MARK
}

/// Whether agents read an element that the outline lacks: private attributes, capacities, or the name of a primary.
pub(super) fn is_read(cib: &Document, e: ElementId) -> bool {
    let is_of_executor =
        || cib.attr(e, "name").is_some_and(|name| name.starts_with(EXECUTOR_PREFIX));
    match (cib.name(e), cib.parent(e).map(|set| cib.name(set))) {
        (HIDDEN, _) | ("nvpair", Some("utilization")) => true,
        ("nvpair", Some(HIDDEN)) => !is_of_executor(),
        ("nvpair", Some("cluster_property_set")) => belongs_to_agent(cib, e),
        _ => false,
    }
}

impl Needs {
    pub(super) fn of(cib: &Document, node: &str, services: &BTreeSet<String>) -> Self {
        let within = |section| {
            edit::section(cib, section).into_iter().flat_map(|section| cib.descendants(section))
        };
        let id = |e| cib.id(e).map(str::to_owned);
        let is_service = |e: &ElementId| {
            cib.name(*e) == "primitive" && cib.id(*e).is_some_and(|id| services.contains(id))
        };
        let primitives = Vec::from_iter(within("resources").filter(is_service));
        let prefix = |e: &ElementId| {
            let agent = update::agent(cib, *e)?;
            SHARED_PREFIXES.iter().find(|(kind, _)| *kind == agent.kind).map(|(_, prefix)| *prefix)
        };
        let resources = primitives.iter().flat_map(|e| edit::with_parents(cib, *e));
        Self {
            node: node.to_owned(),
            is_listed: places::node(cib, node).is_some(),
            resources: resources.filter_map(id).collect(),
            prefixes: primitives.iter().filter_map(prefix).collect(),
            constraints: within("constraints").filter_map(id).collect(),
        }
    }

    /// Whether the agents may set an attribute of any node.
    pub(super) fn may_set(&self, node: &str, name: &str) -> bool {
        // The instances of a unique clone have numbers.
        let unnumbered = name.split_once(':').filter(|(_, number)| number.parse::<u32>().is_ok());
        let base = unnumbered.map_or(name, |(base, _)| base);
        let is_shared = |pattern: &&str| {
            let id = pattern.split_once("{}").and_then(|(a, b)| base.strip_circumfix(a, b));
            id.is_some_and(|id| self.resources.contains(id))
        };
        is_own_attribute(&self.node, node, name)
            || SHARED_ATTRIBUTES.iter().any(is_shared)
            || self.prefixes.iter().any(|prefix| name.starts_with(prefix))
    }

    /// Whether the agents may add, change or remove an element of the configuration. The elements in it are judged by
    /// themselves. Further attributes, such as `id-ref`, would give an element another meaning.
    pub(super) fn may_write(&self, cib: &Document, e: ElementId) -> bool {
        let has_only = |names: &[&str]| cib.attrs(e).all(|(name, _)| names.contains(&name));
        let is = |name, value: &str| cib.attr(e, name) == Some(value);
        let is_own = |id: Option<&str>| id.is_some_and(|id| self.resources.contains(id));
        let Some(parent) = cib.parent(e) else { return false };
        match (cib.name(e), cib.name(parent)) {
            ("nvpair", _) if !has_only(&["id", "name", "value"]) => false,
            ("nvpair", "cluster_property_set") => {
                is_own(cib.attr(e, "name").and_then(|name| name.strip_suffix(PRIMARY_OPTION)))
            }
            // NodeUtilization measures its node, and VirtualDomain and Xen measure their guests.
            ("nvpair", "utilization") => self.may_write(cib, parent),
            ("utilization", "node") => {
                has_only(&["id"]) && cib.attr(parent, "uname") == Some(&self.node)
            }
            ("utilization", "primitive") => has_only(&["id"]) && is_own(cib.id(parent)),
            ("node", "nodes") => {
                !self.is_listed
                    && has_only(&["id", "uname", "type"])
                    && is("id", &self.node)
                    && is("uname", &self.node)
                    && is("type", "remote")
            }
            // pgsql bans a replica whose data is newer than the primary's.
            ("rsc_location", "constraints") => {
                has_only(&["id", "rsc", "role", "node", "score"])
                    && cib.id(e).is_some_and(|id| !self.constraints.contains(id))
                    && is_own(cib.attr(e, "rsc"))
                    && is("node", &self.node)
                    && is("score", "-INFINITY")
            }
            _ => false,
        }
    }
}
