//! Fits a CIB to the simulated machines, agents and fence devices, and to runs of a few minutes.

use lockstep_engine::parse::{Document, ElementId, names};
use lockstep_engine::places;
use lockstep_engine::value::{duration_ms, interval_ms};
use lockstep_model::edit::nvpairs::{Pairs, add_pair};
use lockstep_model::edit::{self, meta, option};

use crate::cib::{ACTION_TIMEOUT_S, FENCING_TIMEOUT_S, PROVIDER, STATEFUL};

/// The device that fences every node, whatever the devices of the case do.
const DEVICE: &str = "simulated-board";

/// Operations with at least this interval keep it, in milliseconds. They never repeat within a run.
const RARE_MS: u32 = 3_600_000;

/// Settings that are cut down, each with its greatest number of seconds.
const TIMES: [(&str, i64); 7] = [
    ("start-delay", 3),
    ("failure-timeout", 20),
    ("reconnect_interval", 10),
    ("transition-delay", 2),
    ("priority-fencing-delay", 2),
    ("pcmk_delay_base", 1),
    ("pcmk_delay_max", 1),
];

/// Transient attributes that the cluster or a simulated agent sets, by the beginnings of their names.
const OWN_ATTRIBUTES: [&str; 9] = [
    "master-",
    "fail-count-",
    "last-failure-",
    "shutdown",
    "terminate",
    "probe_complete",
    "#feature",
    "#node-unfenced",
    "#digests",
];

/// Makes the configuration of a new cluster. `members` are the names of the nodes that are not remote.
pub(super) fn to_simulator(cib: &mut Document, members: &[String], fences_storage: bool) {
    cib.remove_comments();
    drop_status(cib);
    rename_members(cib, members);
    manage_all(cib);
    replace_agents(cib);
    replace_fence_devices(cib, fences_storage);
    shorten_intervals(cib);
    shorten_times(cib);
    cib.compact();
}

fn elements(cib: &Document, name: &str) -> Vec<ElementId> {
    cib.descendants(cib.root()).filter(|it| cib.name(*it) == name).collect()
}

fn pairs_named(cib: &Document, name: &str) -> Vec<ElementId> {
    let mut pairs = elements(cib, "nvpair");
    pairs.retain(|pair| cib.attr(*pair, "name") == Some(name));
    pairs
}

/// Keeps what other programs have measured, such as `pingd`, as permanent attributes. Rules depend on those.
fn drop_status(cib: &mut Document) {
    let mut measured = Vec::new();
    for state in places::node_states(cib) {
        let node = cib.attr(state, "uname").and_then(|name| places::node(cib, name));
        let Some((node, of)) = node.zip(cib.child(state, "transient_attributes")) else { continue };
        let pairs = Pairs::parameters(of).values(cib).into_iter();
        let foreign =
            pairs.filter(|(name, _)| !OWN_ATTRIBUTES.iter().any(|own| name.starts_with(own)));
        measured.extend(foreign.map(|(name, value)| (node, name.to_owned(), value.to_owned())));
    }
    for (node, name, value) in measured {
        Pairs::parameters(node).set(cib, &name, &value);
    }
    let root = cib.root();
    places::remove_children(cib, root, "status");
    cib.append(root, "status");
    for name in ["execution-date", "have-quorum", "dc-uuid", "no-quorum-panic"] {
        cib.find_name(name).and_then(|name| cib.remove_attr(root, name));
    }
}

/// Calls the members `n1`, `n2`, and so on. A single one gets a partner.
fn rename_members(cib: &mut Document, members: &[String]) {
    let rename = |word: &str| {
        let name = word.trim_end_matches([' ', ',', ';', ':']);
        let place = members.iter().position(|member| member.eq_ignore_ascii_case(name));
        place.map_or_else(|| word.to_owned(), |at| format!("n{}{}", at + 1, &word[name.len()..]))
    };
    for element in Vec::from_iter(cib.descendants(cib.root())) {
        for attribute in ["uname", "node", "value"] {
            let words =
                cib.attr(element, attribute).map(|it| it.split_inclusive([' ', ',', ';', ':']));
            if let Some(text) = words.map(|words| String::from_iter(words.map(rename))) {
                cib.set_attr(element, attribute, &text);
            }
        }
    }
    let nodes = places::section_or_new(cib, &["configuration", "nodes"]);
    for number in members.len() + 1..=2 {
        let node = cib.append(nodes, "node");
        cib.set_attr(node, "id", &format!("partner-{number}"));
        cib.set_attr(node, "uname", &format!("n{number}"));
    }
}

/// Nothing would ever start in a new cluster that is not managed. The simulated operator sets these options later.
fn manage_all(cib: &mut Document) {
    for name in ["is-managed", "maintenance", "maintenance-mode", "stop-all-resources"] {
        pairs_named(cib, name).into_iter().for_each(|pair| cib.remove(pair));
    }
}

fn is_device(cib: &Document, resource: ElementId) -> bool {
    cib.attr(resource, "class") == Some("stonith")
}

fn is_connection(cib: &Document, resource: ElementId) -> bool {
    [cib.attr(resource, "provider"), cib.attr(resource, "type")]
        == [Some("pacemaker"), Some("remote")]
}

fn definitions(cib: &Document) -> Vec<ElementId> {
    let mut all = [elements(cib, "template"), elements(cib, "primitive")].concat();
    all.retain(|it| cib.attr(*it, "type").is_some());
    all
}

fn replace_agents(cib: &mut Document) {
    let primitives = elements(cib, "primitive");
    for definition in definitions(cib) {
        if is_device(cib, definition) || is_connection(cib, definition) {
            continue;
        }
        let mut users = primitives
            .iter()
            .filter(|it| **it == definition || cib.attr(**it, "template") == cib.id(definition));
        let is_stateful = users.any(|user| edit::is_promotable(cib, *user));
        cib.set_attr(definition, "class", "ocf");
        cib.set_attr(definition, "provider", PROVIDER);
        cib.set_attr(definition, "type", if is_stateful { STATEFUL } else { "Dummy" });
    }
}

/// The devices keep their places and their lists of nodes. They all switch the simulated machines in the same way.
fn replace_fence_devices(cib: &mut Document, fences_storage: bool) {
    elements(cib, "fencing-topology").into_iter().for_each(|levels| cib.remove(levels));
    add_device(cib);
    for device in definitions(cib) {
        if !is_device(cib, device) {
            continue;
        }
        cib.set_attr(device, "type", "fence_sim");
        let parameters = Pairs::parameters(device);
        for name in Vec::from_iter(parameters.names(cib).into_iter().map(str::to_owned)) {
            if name != "pcmk_host_list" && !name.starts_with("pcmk_delay") {
                parameters.remove(cib, &name);
            }
        }
        if fences_storage {
            meta::set(cib, device, "provides", "unfencing");
        } else {
            meta::set(cib, device, "lockstep-cuts-power", "true");
            meta::set(cib, device, "lockstep-exact-status", "true");
        }
    }
    for name in ["have-watchdog", "fencing-watchdog-timeout", "startup-fencing"] {
        option::unset(cib, name);
    }
    option::set(cib, "fencing-enabled", "true");
    option::set(cib, "fencing-action", if fences_storage { "off" } else { "reboot" });
}

fn add_device(cib: &mut Document) {
    let resources = places::section_or_new(cib, &["configuration", "resources"]);
    let device = cib.append(resources, "primitive");
    for (name, value) in [("id", DEVICE), ("class", "stonith"), ("type", "fence_sim")] {
        cib.set_attr(device, name, value);
    }
    meta::set(cib, device, "target-role", "Started");
    let operations = cib.append(device, "operations");
    let (id, monitor) = (format!("{DEVICE}-monitor"), cib.append(operations, "op"));
    for (name, value) in [("id", &*id), ("name", "monitor"), ("interval", "2s")] {
        cib.set_attr(monitor, name, value);
    }
    // A cluster that is not symmetric allows it nowhere.
    let constraints = places::section_or_new(cib, &["configuration", "constraints"]);
    let names = places::nodes(cib).filter(|it| cib.attr(*it, "type") != Some("remote"));
    for node in Vec::from_iter(names.filter_map(|it| cib.attr(it, "uname")).map(str::to_owned)) {
        let (id, location) = (format!("{DEVICE}-{node}"), cib.append(constraints, "rsc_location"));
        for (name, value) in [("id", &*id), ("rsc", DEVICE), ("node", &node), ("score", "0")] {
            cib.set_attr(location, name, value);
        }
    }
}

/// The intervals of a resource become 2 s, 3 s, and so on, in their order.
fn shorten_intervals(cib: &mut Document) {
    for operations in elements(cib, "operations") {
        let with_interval = |op| (interval_ms(cib.attr(op, "interval")), op);
        let mut recurring = Vec::from_iter(cib.children_named(operations, "op").map(with_interval));
        recurring.retain(|(interval_ms, _)| (1..RARE_MS).contains(interval_ms));
        let mut intervals = Vec::from_iter(recurring.iter().map(|(interval_ms, _)| *interval_ms));
        intervals.sort_unstable();
        intervals.dedup();
        for (interval_ms, op) in recurring {
            let rank = intervals.partition_point(|other| *other < interval_ms);
            cib.set_attr(op, "interval", &format!("{}s", 2 + rank));
        }
    }
}

fn shorten_times(cib: &mut Document) {
    for (name, most_s) in TIMES {
        let ops = elements(cib, "op").into_iter().map(|op| (op, name));
        let pairs = pairs_named(cib, name).into_iter().map(|pair| (pair, "value"));
        for (element, attribute) in Vec::from_iter(ops.chain(pairs)) {
            if cib.attr(element, attribute).and_then(duration_ms) > Some(most_s * 1_000) {
                cib.set_attr(element, attribute, &format!("{most_s}s"));
            }
        }
    }
    pairs_named(cib, "timeout").into_iter().for_each(|pair| cib.remove(pair));
    for op in elements(cib, "op") {
        cib.remove_attr(op, names::TIMEOUT);
    }
    let defaults = places::section_or_new(cib, &["configuration", "op_defaults"]);
    let set = cib.append(defaults, "meta_attributes");
    cib.set_attr(set, "id", "simulated-defaults");
    add_pair(cib, set, "simulated-timeout", "timeout", &format!("{ACTION_TIMEOUT_S}s"));
    option::set(cib, "fencing-timeout", &format!("{FENCING_TIMEOUT_S}s"));
    option::set(cib, "cluster-recheck-interval", "30s");
}
