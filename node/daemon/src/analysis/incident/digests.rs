//! Adapts the digests in a status section to other parameters.
//!
//! Each history entry has MD5 digests of its parameters. After a password is removed, they would make the engine restart
//! the resource. They would also let a reader of the file test guesses of the password.

use std::collections::BTreeMap;

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::Timestamp;
use lockstep_engine::world::parameters::{current_digests, unfencing};
use lockstep_engine::{Cluster, constraint, places};
use lockstep_model::cluster::attributes;
use lockstep_model::cluster::plan::policy::guarded;

/// Replaces a digest of parameters that are no longer configured. It matches nothing.
const OUTDATED: &str = "00000000000000000000000000000000";
const OF_OPERATIONS: [&str; 3] = ["op-digest", "op-restart-digest", "op-secure-digest"];
/// Node attributes that list `device:type:digest` for the devices that unfenced the node.
const OF_UNFENCING: [&str; 2] = ["#digests-all", "#digests-secure"];

/// Digests by where they belong: the ids of a history entry and its parents, or a node and a device; and the attribute.
type Digests = BTreeMap<(Vec<String>, &'static str), String>;

/// Makes the digests in `edited` match its parameters, wherever they matched those of `original`.
pub(super) fn carry_over(original: &Document, edited: &mut Document, now: Timestamp) {
    let [old, new] =
        [original, edited].map(|cib| guarded(|| current(cib, now)).flatten().unwrap_or_default());
    let adapted = |key, recorded: &str| match (old.get(&key), new.get(&key)) {
        (Some(old), Some(new)) if old == recorded => new.clone(),
        (Some(old), Some(new)) if old == new => recorded.to_owned(),
        _ => OUTDATED.to_owned(),
    };
    for state in places::node_states(edited).collect::<Vec<_>>() {
        let node = edited.attr(state, "uname").unwrap_or_default().to_owned();
        for element in edited.descendants(state).collect::<Vec<_>>() {
            for name in OF_OPERATIONS {
                if let Some(recorded) = edited.attr(element, name) {
                    let digest = adapted((place(edited, element), name), recorded);
                    edited.set_attr(element, name, &digest);
                }
            }
            if let Some(name) =
                OF_UNFENCING.into_iter().find(|name| edited.attr(element, "name") == Some(name))
            {
                let list: String = devices(edited.attr(element, "value").unwrap_or_default())
                    .map(|(device, recorded)| {
                        format!(
                            "{device}:{},",
                            adapted((vec![node.clone(), device.to_owned()], name), recorded)
                        )
                    })
                    .collect();
                edited.set_attr(element, "value", &list);
            }
        }
    }
}

/// The digests that a CIB's present parameters have.
fn current(cib: &Document, now: Timestamp) -> Option<Digests> {
    let cluster = Cluster::read(cib, now).ok()?;
    let state = &cluster.state;
    let constraints = constraint::unpack(cib, &cluster.config, state, now);
    let world = cluster.world(cib, &constraints, now);
    let mut found: Digests = current_digests(world)
        .into_iter()
        .map(|(entry, name, digest)| ((place(cib, entry), name), digest.as_str().to_owned()))
        .collect();
    let fence_devices: Vec<_> =
        state.resources.ids().filter(|id| state.resources[*id].fence_device).collect();
    for (id, node) in state.nodes.enumerate() {
        if attributes::of_last_life(cib, &node.name, OF_UNFENCING[0]).is_none() {
            continue;
        }
        let lists = unfencing(world, id, &fence_devices);
        for (name, list) in OF_UNFENCING.into_iter().zip([lists.all, lists.secure]) {
            for (device, digest) in devices(&list) {
                found.insert((vec![node.name.clone(), device.to_owned()], name), digest.to_owned());
            }
        }
    }
    Some(found)
}

/// The names of a history entry, its resource and its node. The node's id may differ between configurations.
fn place(cib: &Document, entry: ElementId) -> Vec<String> {
    let around = std::iter::successors(Some(entry), |inner| cib.parent(*inner));
    let ids = around.clone().take(2).filter_map(|element| cib.id(element));
    ids.chain(around.filter_map(|element| cib.attr(element, "uname"))).map(str::to_owned).collect()
}

/// The devices of a list, each with its digest.
fn devices(list: &str) -> impl Iterator<Item = (&str, &str)> {
    list.split(',').filter_map(|entry| entry.rsplit_once(':'))
}
