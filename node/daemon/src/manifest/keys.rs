//! Declares the keys of a manifest. The reader, the export and the JSON Schema are made from these tables.

use lockstep_engine::config::{OPERATION_OPTIONS, OptionSpec};

/// A key of a table.
pub(super) struct Key {
    pub(super) name: &'static str,
    /// The definition of its value in the JSON Schema.
    pub(super) definition: &'static str,
    pub(super) meaning: &'static str,
}

const fn key(name: &'static str, definition: &'static str, meaning: &'static str) -> Key {
    Key { name, definition, meaning }
}

pub(super) const FILE: &[Key] = &[
    key("$schema", "text", "Where editors find the JSON Schema"),
    key("options", "cluster-options", "Options of the cluster"),
    key("defaults", "resource-options", "Options of all resources"),
    key("op-defaults", "operation-options", "Settings of all operations"),
    key("nodes", "nodes", "Settings of nodes that the cluster already has"),
    key("resources", "resources", "Services, fence devices and groups"),
    key("constraints", "constraints", "Where resources run, with which others, and in which order"),
    key("xml", "sections", "Sections of the CIB that have no short form"),
    key("secrets", "secrets", "Values of elements in XML, by their ids"),
];

pub(super) const NODE: &[Key] = &[
    key("attributes", "settings", "Attributes for rules"),
    key("capacity", "amounts", "What the node offers, for example cpu = 8"),
    XML,
];

pub(super) const RESOURCE: &[Key] = &[
    key("agent", "agent", "Agent, for example ocf:heartbeat:IPaddr2 or fence_ipmilan"),
    key("members", "names", "Members of a group, in the order in which they start"),
    key("renamed-from", "text", "Its earlier name; it gets the new one without a stop"),
    key("description", "text", "A text for people"),
    key("parameters", "parameters", "Parameters of the agent"),
    key("options", "resource-options", "Options of the resource"),
    key("needs", "amounts", "What it takes of a node's capacity, for example cpu = 2"),
    key(
        "op",
        "operations",
        "All of its operations; by default those that the agent recommends, and with its timeouts",
    ),
    key("clone", "clone", "true, or options of the clone: it runs on all nodes"),
    key("clone-name", "text", "Name of the clone; by default NAME-clone"),
    XML,
];

const XML: Key = key("xml", "text", "The element of the CIB, if it has no short form");

pub(super) const SOURCE: &[Key] = &[
    key("env", "text", "Variable that has the value"),
    key("file", "text", "File that has the value, relative to the manifest"),
];

pub(super) fn names(keys: &[Key]) -> Vec<&'static str> {
    keys.iter().map(|key| key.name).collect()
}

/// Keys with the sections and the sets that they stand for.
pub(super) const OPTION_SECTIONS: [(&str, &str, &str); 3] = [
    ("options", "crm_config", "cluster_property_set"),
    ("defaults", "rsc_defaults", "meta_attributes"),
    ("op-defaults", "op_defaults", "meta_attributes"),
];

/// The sections that `xml` can have.
pub(super) const XML_SECTIONS: [&str; 7] =
    ["crm_config", "rsc_defaults", "op_defaults", "fencing-topology", "alerts", "tags", "acls"];

/// Keys with the sets that they stand for.
pub(super) const NODE_SETS: &[(&str, &str)] =
    &[("attributes", "instance_attributes"), ("capacity", "utilization")];
pub(super) const RESOURCE_SETS: &[(&str, &str)] = &[
    ("parameters", "instance_attributes"),
    ("options", "meta_attributes"),
    ("needs", "utilization"),
];

/// The operations that the cluster asks for. Agents may have further ones.
pub const OPERATIONS: [&str; 10] = [
    "start",
    "stop",
    "monitor",
    "promote",
    "demote",
    "notify",
    "reload",
    "reload-agent",
    "migrate_to",
    "migrate_from",
];

/// The settings of an operation. Its name and its role are its key: `monitor:Promoted`.
pub(super) fn operation_settings() -> impl Iterator<Item = &'static OptionSpec> {
    OPERATION_OPTIONS.iter().filter(|spec| !["name", "role"].contains(&spec.name))
}

type Attributes = &'static [(&'static str, &'static str)];

/// The short form of one kind of constraint.
pub(super) struct Constraint {
    pub(super) element: &'static str,
    /// The required keys with their attributes. The first key names the kind.
    pub(super) required: [(&'static str, &'static str); 2],
    /// Keys that are true or false, with the attributes and values that they stand for.
    pub(super) flags: &'static [(&'static str, Attributes)],
    /// Keys that have the names of their attributes.
    pub(super) optional: &'static [&'static str],
    pub(super) default_score: Option<&'static str>,
}

pub(super) const CONSTRAINTS: [Constraint; 4] = [
    Constraint {
        element: "rsc_location",
        required: [("location", "rsc"), ("node", "node")],
        flags: &[("promoted", &[("role", "Promoted")])],
        optional: &["score", "role", "resource-discovery"],
        default_score: Some("INFINITY"),
    },
    Constraint {
        element: "rsc_colocation",
        required: [("colocation", "rsc"), ("with", "with-rsc")],
        flags: &[("promoted", &[("with-rsc-role", "Promoted")])],
        optional: &["score", "rsc-role", "with-rsc-role", "node-attribute", "influence"],
        default_score: Some("INFINITY"),
    },
    Constraint {
        element: "rsc_order",
        required: [("order", "first"), ("then", "then")],
        flags: &[
            ("promoted", &[("first-action", "promote"), ("then-action", "start")]),
            ("optional", &[("kind", "Optional")]),
        ],
        optional: &["kind", "score", "first-action", "then-action", "symmetrical", "require-all"],
        default_score: None,
    },
    Constraint {
        element: "rsc_ticket",
        required: [("ticket", "ticket"), ("resource", "rsc")],
        flags: &[],
        optional: &["rsc-role", "loss-policy"],
        default_score: None,
    },
];

/// The values of a constraint's key, if there are only a few.
pub(super) fn words_of(key: &str) -> Option<&'static [&'static str]> {
    Some(match key {
        "role" | "rsc-role" | "with-rsc-role" => {
            &["Stopped", "Started", "Promoted", "Unpromoted", "Master", "Slave"]
        }
        "first-action" | "then-action" => &["start", "promote", "demote", "stop"],
        "kind" => &["Optional", "Mandatory", "Serialize"],
        "resource-discovery" => &["always", "never", "exclusive"],
        "loss-policy" => &["stop", "demote", "fence", "freeze"],
        _ => return None,
    })
}

impl Constraint {
    pub(super) fn kind(&self) -> &'static str {
        self.required[0].0
    }

    pub(super) fn keys(&self) -> Vec<&'static str> {
        let flags = self.flags.iter().map(|(key, _)| *key);
        self.required
            .iter()
            .map(|(key, _)| *key)
            .chain(flags)
            .chain(self.optional.iter().copied())
            .collect()
    }
}
