//! Finds the nodes on which no stop has to make room for a start.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::Cluster;

use crate::cluster::base_name;

/// The nodes with capacity for their active resources and for all `arrivals` together.
pub(super) fn ample_nodes(
    cluster: &Cluster,
    arrivals: &BTreeSet<(&str, &str)>,
) -> BTreeSet<String> {
    let state = &cluster.state;
    let mut needs = BTreeMap::new();
    let mut places = arrivals.clone();
    for (resource, observed) in state.resources.iter().zip(state.resource_states.iter()) {
        if resource.children.is_empty() {
            needs.entry(base_name(&resource.id)).or_insert(&resource.utilization);
            let id = observed.history_id.as_deref().unwrap_or(&resource.id);
            places.extend(observed.active_on.iter().map(|node| (id, &*state.nodes[*node].name)));
        }
    }
    let mut used: BTreeMap<&str, BTreeMap<&str, i64>> = BTreeMap::new();
    for (resource, node) in places {
        for (name, amount) in needs.get(base_name(resource)).copied().into_iter().flatten() {
            let sum = used.entry(node).or_default().entry(name).or_default();
            *sum = sum.saturating_add(*amount.max(&0));
        }
    }
    let ample = state.nodes.iter().filter(|node| {
        let capacity = |name| node.utilization.iter().find(|it| it.0 == name).map_or(0, |it| it.1);
        used.get(&*node.name).into_iter().flatten().all(|(name, sum)| *sum <= capacity(*name))
    });
    ample.map(|node| node.name.clone()).collect()
}
