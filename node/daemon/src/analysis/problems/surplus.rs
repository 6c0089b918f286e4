//! Services that run more often than the configuration says, or did.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::Severity;
use lockstep_engine::config::{Role, Variant};
use lockstep_engine::id::ResourceId;
use lockstep_model::cluster::migrations::duplicates;
use lockstep_model::command_line::CommandLine;
use lockstep_model::edit;

use super::{Overview, Problem, Seen, down, listed};

pub(super) fn add(seen: &Seen<'_>, overview: &mut Overview) {
    overview.problems.extend(duplicates::all(seen.cib).into_iter().map(ran_twice));
    overview.problems.extend(running_twice(seen));
    overview.problems.extend(seen.explainer.top().filter_map(|id| too_many_primaries(seen, id)));
    overview.problems.extend(deleted(seen));
}

/// The online nodes on which a resource is active.
fn hosts<'a>(seen: &'a Seen<'_>, id: ResourceId) -> impl Iterator<Item = String> + 'a {
    let state = &seen.cluster.state;
    let online =
        state.resource_states[id].active_on.iter().filter(|on| state.node_states[**on].online);
    online.map(|on| state.nodes[*on].name.clone())
}

fn too_many_primaries(seen: &Seen<'_>, id: ResourceId) -> Option<Problem> {
    let state = &seen.cluster.state;
    let Variant::Clone(clone) = &state.resources[id].variant else { return None };
    let mut primaries = down::parts(seen, id);
    primaries.retain(|id| {
        let found = &state.resource_states[*id];
        found.role == Role::Promoted && !found.managed
    });
    let nodes = BTreeSet::from_iter(primaries.iter().flat_map(|id| hosts(seen, *id)));
    if nodes.len() <= usize::try_from(clone.promoted_max).ok()?.max(1) {
        return None;
    }
    let (id, nodes) = (&state.resources[id].config_id, Vec::from_iter(nodes));
    let problem = Problem::new(Severity::Error, format!("{id} is promoted on {}", listed(&nodes)))
        .because("it is unmanaged there, so the cluster demotes none of them")
        .of(id)
        .advised("demote the surplus instances by hand, and check the data. Then:")
        .helped_by(CommandLine::new("lockstep resource refresh").arg(id));
    Some(Problem { nodes, ..problem })
}

/// The services that are not configured any more, and that no plan will stop.
fn deleted(seen: &Seen<'_>) -> impl Iterator<Item = Problem> {
    let state = &seen.cluster.state;
    let mut running: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (id, resource) in state.resources.enumerate() {
        // A surplus instance of a clone counts as removed, too.
        if resource.removed
            && !state.resource_states[id].managed
            && resource.agent().is_some()
            && edit::resource(seen.cib, &resource.config_id).is_none()
        {
            hosts(seen, id)
                .for_each(|node| running.entry(&resource.config_id).or_default().push(node));
        }
    }
    running.into_iter().map(|(id, nodes)| {
        let text = format!("{id} was deleted, and may still run on {}", listed(&nodes));
        let problem = Problem::new(Severity::Warning, text)
            .because("the cluster may not stop it, so another resource for the same service would run beside it")
            .advised("this shows what prevents the stop:")
            .helped_by(CommandLine::new("lockstep explain -L").arg(id));
        Problem { nodes, ..problem }
    })
}

/// The services that run on several nodes, and that no plan will stop.
fn running_twice<'a>(seen: &'a Seen<'_>) -> impl Iterator<Item = Problem> + 'a {
    let state = &seen.cluster.state;
    state.resources.enumerate().filter_map(|(id, resource)| {
        let found = &state.resource_states[id];
        let is_meant = matches!(resource.variant, Variant::Primitive(_))
            // Without its configuration, the instances of a clone look like one service.
            && !(found.managed || found.failed || resource.removed)
            && found.partial_migration.is_none();
        let nodes = if is_meant { hosts(seen, id).collect() } else { Vec::new() };
        let id = &resource.config_id;
        (nodes.len() > 1).then(|| {
            let problem = Problem::new(Severity::Error, format!("{id} runs on {}", listed(&nodes)))
                .because("it is unmanaged, so the cluster stops none of them")
                .of(id)
                .advised("stop it by hand on all nodes but one. Then:")
                .helped_by(CommandLine::new("lockstep resource refresh").arg(id));
            Problem { nodes, ..problem }
        })
    })
}

fn ran_twice(found: duplicates::Duplicate<'_>) -> Problem {
    let duplicates::Duplicate { resource, node, others } = found;
    Problem::new(Severity::Warning, format!("{resource} was running twice"))
        .because(&format!("it was found on {node}, while it also ran on {others}"))
        .of(resource)
        .at(node)
        .advised(format!("check its data, and keep it from starting at boot on {node}. Then:"))
        .helped_by(CommandLine::new("lockstep resource cleanup").arg(resource))
}
