//! A configuration that began as a [case](crate::cases), with what operators have made of it since.

use std::sync::Arc;

use lockstep_engine::parse::{Document, ElementId, Limits};
use lockstep_engine::places;
use lockstep_model::edit::nvpairs::Pairs;
use lockstep_model::edit::{self, meta, option};

use super::{Configuration, EPOCH, Resource, Shape, date};
use crate::cases::Case;
use crate::cases::services::Service;

/// The ids of resources and constraints that operators add begin here, beyond those of a case.
const FIRST_ID: usize = 9_000;

impl Configuration {
    /// Replaces the drawn resources and constraints by those of a case.
    pub(crate) fn take_case(&mut self, case: &Arc<Case>) {
        let cib = &case.cib;
        let tops = edit::section(cib, "resources").into_iter().flat_map(|it| cib.children(it));
        let services = tops.filter(|top| edit::is_resource(cib, *top)).filter(|top| {
            cib.name(*top) == "bundle"
                || edit::primitives(cib, *top).iter().all(|id| case.services.contains_key(*id))
        });
        self.resources = services.map(|top| Resource::given(cib, top)).collect();
        self.constraints.clear();
        self.preferences.clear();
        self.fences_storage = case.fences_storage;
        self.blocks_stops = case.blocks;
        self.next_id = FIRST_ID;
        self.case = Some(Arc::clone(case));
    }

    fn given(&self, primitive: &str) -> Option<&Service> {
        self.case.as_ref()?.services.get(primitive)
    }

    /// The watched primitives of a resource that the case has brought.
    pub(crate) fn watched_in(&self, id: &str) -> Vec<String> {
        let Some(cib) = self.case.as_ref().map(|case| &case.cib) else { return Vec::new() };
        let all = edit::resource(cib, id).into_iter().flat_map(|top| edit::primitives(cib, top));
        all.filter(|it| self.is_watched(it) && !self.deleted.contains(*it))
            .map(str::to_owned)
            .collect()
    }

    /// Whether the cluster is to notice the end of a primitive.
    pub(crate) fn is_watched(&self, primitive: &str) -> bool {
        self.given(primitive).is_none_or(|service| service.is_watched)
    }

    /// Whether a primitive may start before a node that has it is fenced.
    pub(crate) fn starts_early(&self, primitive: &str) -> bool {
        self.given(primitive).is_some_and(|service| service.starts_early)
    }

    /// Whether a primitive belongs to one replica of a bundle.
    pub(crate) fn is_replica(&self, primitive: &str) -> bool {
        self.given(primitive).is_some_and(|service| service.is_replica)
    }

    pub(crate) fn container_of(&self, primitive: &str) -> Option<&str> {
        self.given(primitive)?.container.as_deref()
    }

    pub(crate) fn device_ids(&self) -> Vec<String> {
        match &self.case {
            Some(case) => case.devices.iter().cloned().collect(),
            None => (0..self.devices()).map(|at| format!("fence{at}")).collect(),
        }
    }

    pub(crate) fn needs_quorum(&self, primitive: &str) -> bool {
        self.given(primitive).is_none_or(|service| service.needs_quorum)
    }

    /// Whether a node takes part through a connection.
    pub(crate) fn is_remote(&self, node: &str) -> bool {
        self.remote.as_deref() == Some(node)
            || self.case.as_ref().is_some_and(|case| case.is_remote(node))
    }

    pub(crate) fn tickets(&self) -> impl Iterator<Item = &String> {
        self.case.iter().flat_map(|case| &case.tickets)
    }

    /// The CIB of a case. `added` is a CIB with the resources and constraints that operators have added.
    pub(super) fn with_case(&self, case: &Case, added: &str) -> String {
        let mut cib = case.cib.clone();
        let added = Document::parse(added.as_bytes(), &Limits::default()).expect("it is XML");
        for name in ["resources", "constraints"] {
            let section = places::section_or_new(&mut cib, &["configuration", name]);
            let all = edit::section(&added, name).into_iter().flat_map(|it| added.children(it));
            for element in all.filter(|it| added.attr(*it, "class") != Some("stonith")) {
                cib.copy_from(&added, element, section);
            }
        }
        for id in self.deleted.iter().chain(&self.removed) {
            edit::resource(&cib, id).map(|resource| edit::delete(&mut cib, resource));
        }
        for resource in self.resources.iter().filter(|it| it.shape == Shape::Given) {
            resource.change_in(&mut cib);
        }
        self.change_nodes_in(&mut cib);
        option::set(&mut cib, "fencing-enabled", &self.is_fenced().to_string());
        option::set(&mut cib, "maintenance-mode", &self.maintenance.to_string());
        cib.to_xml()
    }

    fn change_nodes_in(&self, cib: &mut Document) {
        for node in &self.removed {
            places::node(cib, node).into_iter().for_each(|node| cib.remove(node));
        }
        if let Some(node) = self.node_in_maintenance.as_ref().and_then(|it| places::node(cib, it)) {
            Pairs::parameters(node).set(cib, "maintenance", "true");
        }
    }

    /// Deletes the last member of a group that the case has brought. Returns whether it had more than one.
    pub(super) fn delete_last_member(&mut self, id: &str) -> bool {
        let Some(cib) = self.case.as_ref().map(|case| &case.cib) else { return false };
        let group = edit::resource(cib, id).filter(|it| cib.name(*it) == "group").into_iter();
        let members = group.flat_map(|group| cib.children_named(group, "primitive"));
        let left = members.filter_map(|it| cib.id(it)).filter(|it| !self.deleted.contains(*it));
        let last = left.skip(1).last().map(str::to_owned);
        last.is_some_and(|last| self.deleted.insert(last))
    }
}

impl Resource {
    fn given(cib: &Document, top: ElementId) -> Self {
        Self::plain(cib.id(top).unwrap_or_default().to_owned(), Shape::Given, 0)
    }

    /// Writes the changes of operators into the definition that a case has brought.
    fn change_in(&self, cib: &mut Document) {
        let Some(top) = edit::resource(cib, &self.id) else { return };
        if self.stopped {
            meta::disable(cib, top);
        }
        if !self.is_managed {
            meta::set(cib, top, "is-managed", "false");
        }
        let Some(first) = cib.subtree(top).find(|it| cib.name(*it) == "primitive") else { return };
        if self.version > 0 {
            Pairs::parameters(first).set(cib, "version", &self.version.to_string());
        }
        // A deep check: at night, or after a long warm-up.
        let wait = match self.monitor_s {
            1 | 2 => ("interval-origin", date(EPOCH - 60)),
            3 => ("start-delay", "4min".to_owned()),
            4 => ("start-delay", "1h".to_owned()),
            _ => return,
        };
        let operations = places::child_or_new(cib, first, "operations");
        let (id, op) = (format!("{}-deep-check", self.id), cib.append(operations, "op"));
        let attributes =
            [("id", &*id), ("name", "monitor"), ("interval", "25h"), (wait.0, &wait.1)];
        for (name, value) in attributes {
            cib.set_attr(op, name, value);
        }
    }
}
