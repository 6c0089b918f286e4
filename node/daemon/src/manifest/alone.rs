//! Makes up a cluster for a manifest that is checked or simulated without one.

use std::collections::BTreeSet;

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::schema::Version;
use lockstep_engine::{patch, places};
use lockstep_model::cluster::status;
use lockstep_model::edit::nvpairs;

use super::Manifest;

/// The nodes for a manifest that names none.
const USUAL_NODES: [&str; 3] = ["n1", "n2", "n3"];

impl Manifest {
    /// A CIB with nothing but the machines that the manifest names.
    pub fn empty_cluster(&self) -> Document {
        let mut cib = Document::new("cib");
        let root = cib.root();
        cib.set_attr(root, "validate-with", &Version::LATEST.name());
        for counter in patch::COUNTERS {
            cib.set_attr(root, counter, "0");
        }
        for section in ["crm_config", "nodes", "resources", "constraints"] {
            places::section_or_new(&mut cib, &["configuration", section]);
        }
        cib.append(root, "status");
        let file = &self.elements;
        let all = || file.subtree(file.root());
        let remote = BTreeSet::from_iter(all().filter_map(|e| remote_node(file, e)));
        let named = all().flat_map(|e| named_nodes(file, e));
        let named = BTreeSet::from_iter(named.filter(|it| !it.is_empty() && !remote.contains(it)));
        for node in if named.is_empty() { USUAL_NODES.into() } else { named } {
            status::ensure_node(&mut cib, node);
        }
        cib
    }
}

fn named_nodes(file: &Document, e: ElementId) -> Vec<&str> {
    match (file.name(e), nvpairs::name_and_value(file, e)) {
        ("node", _) => Vec::from_iter(file.attr(e, "uname")),
        ("rsc_location", _) => Vec::from_iter(file.attr(e, "node")),
        (_, Some(("pcmk_host_list", list))) => list.split([' ', ',', ';']).collect(),
        (_, Some(("pcmk_host_map", map))) => {
            map.split([' ', ';']).filter_map(|it| Some(it.split_once([':', '='])?.0)).collect()
        }
        _ => Vec::new(),
    }
}

/// The name of the remote node or guest that an element defines.
pub(super) fn remote_node(cib: &Document, e: ElementId) -> Option<&str> {
    match nvpairs::name_and_value(cib, e) {
        Some(("remote-node", name)) => Some(name),
        _ if cib.name(e) == "primitive" && cib.attr(e, "type") == Some("remote") => cib.id(e),
        _ => None,
    }
}
