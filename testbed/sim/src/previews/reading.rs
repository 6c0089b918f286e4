//! Where services run: in truth, by the status, and by the words of a preview.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_daemon::api::types::Preview;
use lockstep_model::cluster::view::{self, Role};

use crate::world::{MachineId, ServiceRole, World};

/// The role of each service on each node.
pub(crate) type Places = BTreeMap<(String, String), ServiceRole>;

pub(crate) fn places(world: &World) -> Places {
    let mut places = Places::new();
    for machine in &world.machines {
        for (name, role) in machine.services.iter().filter(|(name, _)| !name.starts_with("fence")) {
            let service = name.split(':').next().unwrap_or_default().to_owned();
            let known = places.entry((service, machine.name.clone())).or_insert(*role);
            *known = *role.max(known);
        }
    }
    places
}

/// The services that work, according to the status of a controller.
pub(crate) fn shown_places(world: &World, machine: MachineId) -> Places {
    let Some(controller) = &world.machines[machine].controller else { return Places::new() };
    let (resources, nodes) = view::present(controller.core.cluster().cib(), world.time_at(machine));
    let is_online = |name: &str| nodes.iter().any(|node| node.name == name && node.online);
    let mut places = Places::new();
    for resource in resources.iter().filter(|resource| !resource.agent.starts_with("stonith:")) {
        for active in resource.active.iter().filter(|it| !it.failed && is_online(&it.node)) {
            let role = match active.role {
                Role::Stopped => continue,
                Role::Started => ServiceRole::Started,
                Role::Promoted => ServiceRole::Promoted,
            };
            places.insert((resource.id.clone(), active.node.clone()), role);
        }
    }
    places
}

/// The places at which the same status shows a service as failed.
pub(crate) fn failed_places(world: &World, machine: MachineId) -> BTreeSet<(String, String)> {
    let controller = world.machines[machine].controller.iter();
    let resources = controller
        .flat_map(|it| view::resources_at(it.core.cluster().cib(), world.time_at(machine)));
    let places = resources.flat_map(|resource| {
        let failed = resource.active.into_iter().filter(|active| active.failed);
        failed.map(move |active| (resource.id.clone(), active.node))
    });
    places.collect()
}

/// Reads a preview as an operator would.
pub(crate) fn promised(mut places: Places, preview: &Preview) -> Places {
    for effect in &preview.effects {
        let mut role = None;
        let words = Vec::from_iter(effect.what.split([' ', ',']).filter(|word| !word.is_empty()));
        for (at, word) in words.iter().enumerate() {
            match word.trim_end_matches('s') {
                "on" | "and" | "again" | "live" | "there" | "back" | "wait" => {}
                "restart" if words.get(at + 1) == Some(&"on") => role = Some(None),
                // The nodes before an arrow are left.
                "stop" | "restart" | "migrate" => role = None,
                "start" | "→" | "demoted" => role = Some(Some(ServiceRole::Started)),
                "promoted" => role = Some(Some(ServiceRole::Promoted)),
                node => {
                    for place in effect.services.iter().map(|id| (id.clone(), node.to_owned())) {
                        match role {
                            None => drop(places.remove(&place)),
                            Some(role) => places.extend(role.map(|role| (place, role))),
                        }
                    }
                }
            }
        }
    }
    places
}
