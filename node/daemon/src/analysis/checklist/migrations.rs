//! Chooses the paths of migrations that the nodes try.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_model::checks::{Check, Subject, is_libvirt};

/// The parameters that decide how a guest reaches another host.
const ROUTE: [&str; 5] = [
    "hypervisor",
    "remoteuri",
    "migration_transport",
    "migration_network_suffix",
    "migration_user",
];

/// Upper bound on the nodes that one node calls. In a larger cluster, it calls those that follow it by name.
const MAX_PEERS: usize = 16;

/// Gives each node the other nodes of its guests. Of the guests that take the same route, one stands for all.
pub(super) fn add_peers(checks: &mut [(String, Check)], can_migrate: impl Fn(&str) -> bool) {
    let route_of = |check: &Check| {
        let Subject::Service { resource } = &check.subject else { return None };
        let is_usable = check.needs.is_none() && is_libvirt(&check.agent);
        let route = check.parameters.iter().filter(|(name, _)| ROUTE.contains(&&**name));
        (is_usable && can_migrate(resource)).then(|| Vec::from_iter(route.cloned()))
    };
    let mut by_route: BTreeMap<_, BTreeMap<String, usize>> = BTreeMap::new();
    for (at, (node, check)) in checks.iter().enumerate() {
        if let Some(route) = route_of(check) {
            by_route.entry(route).or_default().entry(node.clone()).or_insert(at);
        }
    }
    for hosts in by_route.values() {
        for (position, &at) in hosts.values().enumerate() {
            let following = hosts.keys().cycle().skip(position + 1);
            let peers = BTreeSet::from_iter(following.take(MAX_PEERS.min(hosts.len() - 1)));
            checks[at].1.peers = peers.into_iter().cloned().collect();
        }
    }
}
