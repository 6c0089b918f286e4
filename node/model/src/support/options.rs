//! Options that Lockstep ignores. It supports all others that the engine declares.

use std::collections::BTreeMap;

use lockstep_engine::config::OptionSpec;

use super::Fate::{self, Done, Moot, Not};
use super::Item;
use crate::edit::option::current_name;

const SET_JOIN_WAIT: Fate = Not("set `timers.join_wait_ms` in the configuration file instead");
const PLANS_ARE_KEPT: Fate = Not("the latest 1,000 plans are kept");
const REMOTE_CONNECTS: Fate =
    Moot("the remote machine connects to the controllers, not they to it");

pub(super) const CLUSTER: &[Item] = &[
    ("cluster-infrastructure", Moot("Pacemaker writes it about itself")),
    ("cluster-ipc-limit", Moot("Lockstep has no such queue")),
    ("dc-deadtime", SET_JOIN_WAIT),
    ("dc-version", Moot("Pacemaker writes it about itself")),
    ("election-timeout", Not("set `timers.election_ms` in the configuration file instead")),
    ("join-finalization-timeout", SET_JOIN_WAIT),
    ("join-integration-timeout", SET_JOIN_WAIT),
    ("pe-error-series-max", PLANS_ARE_KEPT),
    ("pe-input-series-max", PLANS_ARE_KEPT),
    ("pe-warn-series-max", PLANS_ARE_KEPT),
];

pub(super) const RESOURCE: &[Item] = &[
    ("container-attribute-target", Not("attributes of a container are its own")),
    ("remote-addr", REMOTE_CONNECTS),
    ("remote-port", REMOTE_CONNECTS),
];

/// Whether controllers read a cluster option themselves. They take its first value, at all times.
pub(super) fn is_read_without_rules(name: &str) -> bool {
    let name = current_name(name);
    name.starts_with("fencing-")
        || [
            "cluster-delay",
            "cluster-recheck-interval",
            "concurrent-fencing",
            "cure-policy",
            "drill-policy",
            "enable-acl",
            "enable-startup-probes",
            "hold-level",
            "load-threshold",
            "no-quorum-policy",
            "node-action-limit",
            "placement-strategy",
            "shutdown-escalation",
            "strict-inquiries",
            "transition-delay",
            "trust-haclient",
        ]
        .contains(&name)
}

/// The options of a table with their older names, sorted. All that are not in `ignored` are
/// supported.
pub(super) fn list(options: &[&[OptionSpec]], ignored: &[Item]) -> Vec<Item> {
    let names = options.iter().copied().flatten().flat_map(OptionSpec::names);
    let mut list: BTreeMap<_, _> = names.map(|name| (name, Done)).collect();
    list.extend(ignored.iter().copied());
    list.into_iter().collect()
}
