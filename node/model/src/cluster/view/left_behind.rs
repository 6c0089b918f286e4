//! The services that nodes have left running when they were shut down, or lost their connections.
//!
//! Without fencing, the engine takes most such nodes for empty. So this reads their histories itself.

use std::borrow::Cow;
use std::collections::BTreeSet;

use lockstep_engine::Cluster;
use lockstep_engine::config::{NodeKind, Role};
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;

use crate::cluster::plan::policy::guarded;
use crate::cluster::status::{self, attributes, base_name};
use crate::edit::is_true;

/// The attribute of a history that only shows a primary because the role is unknown.
pub(in crate::cluster) const ASSUMED_PRIMARY: &str = "lockstep-assumed-primary";

/// A service that may still run on a node which is shut down, or on a remote node without a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeftBehind<'c> {
    pub node: &'c str,
    pub service: &'c str,
}

/// What the cluster does about such a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It is unmanaged, or its node is in maintenance.
    LeftAlone,
    /// It is not configured, and nothing stops it until its node returns.
    Unknown,
    /// Its node is fenced, and then it is recovered if it is configured.
    Fenced,
    /// It is recovered without a fencing.
    Duplicated,
}

/// All of them, by node.
pub fn all(cib: &Document) -> Vec<LeftBehind<'_>> {
    let departed = status::states(cib).filter(|(node, _)| {
        status::has_left_in_order(cib, node)
            || status::is_remote_state(cib, node) && !status::has_connection(cib, node)
    });
    let of_node = |(node, state)| {
        let running = status::histories(cib, state).filter(|(_, history)| {
            status::Presence::of(cib, *history).role() != Role::Stopped
                && cib.attr(*history, "class") != Some("stonith")
        });
        running.map(move |(name, _)| LeftBehind { node, service: base_name(name) })
    };
    departed.flat_map(of_node).collect()
}

/// Whether the cluster leaves all services of a node alone, even those of deleted resources.
pub fn is_in_maintenance(cib: &Document, node: &str) -> bool {
    status::option(cib, "maintenance-mode").is_some_and(is_true)
        || attributes::permanent(cib, node, "maintenance").is_some_and(is_true)
}

/// The members whose fencing waits for the end of maintenance mode.
pub fn spared_by_maintenance(cluster: &Cluster) -> Vec<String> {
    let (state, options) = (&cluster.state, &cluster.config.options);
    let is_due =
        |id| options.maintenance_mode && options.fencing_enabled && state.node_states[id].unclean;
    let nodes =
        state.nodes.enumerate().filter(|(id, node)| node.kind == NodeKind::Cluster && is_due(*id));
    nodes.map(|(_, node)| node.name.clone()).collect()
}

/// The instances that count as primaries, although they may be replicas.
pub fn assumed_primaries(cib: &Document) -> impl Iterator<Item = LeftBehind<'_>> {
    status::states(cib).flat_map(move |(node, state)| {
        let assumed = status::histories(cib, state)
            .filter(|(_, it)| cib.attr(*it, ASSUMED_PRIMARY).is_some());
        assumed.map(move |(name, _)| LeftBehind { node, service: base_name(name) })
    })
}

/// The fate of each of these under a configuration; `None` if the engine cannot read it.
pub fn fates(services: &[LeftBehind<'_>], cib: &Document, now: Timestamp) -> Option<Vec<Fate>> {
    let read = guarded(|| lockstep_engine::Cluster::read(cib, now).ok()).flatten()?;
    let state = &read.state;
    let fate = |left: &LeftBehind<'_>| {
        let mut resources = state.resources.enumerate();
        let found = resources.find(|(_, it)| it.config_id == left.service);
        let is_configured = found.is_some() && crate::edit::resource(cib, left.service).is_some();
        let mut nodes = state.nodes.iter().zip(state.node_states.iter());
        let is_maintained = nodes.any(|(node, seen)| node.name == left.node && seen.maintenance);
        let is_managed =
            !is_maintained && found.is_some_and(|(id, _)| state.resource_states[id].managed);
        match (is_managed, is_configured) {
            (true, _) if read.config.options.fencing_enabled => Fate::Fenced,
            (true, true) => Fate::Duplicated,
            (false, true) => Fate::LeftAlone,
            (_, false) => Fate::Unknown,
        }
    };
    Some(services.iter().map(fate).collect())
}

/// The services that a node would leave running, because they are unmanaged or in maintenance. `None` if the engine
/// cannot read the CIB.
pub fn unmanaged_on(cib: &Document, node: &str, now: Timestamp) -> Option<BTreeSet<String>> {
    let places = unmanaged_places(cib, now)?.into_iter();
    Some(places.filter(|(on, _)| on == node).map(|(_, service)| service).collect())
}

/// The same for all nodes: each node with one of its services.
pub(in crate::cluster) fn unmanaged_places(
    cib: &Document,
    now: Timestamp,
) -> Option<BTreeSet<(String, String)>> {
    let cib = &status::pacemaker::in_force(Cow::Borrowed(cib));
    let read = guarded(|| lockstep_engine::Cluster::read(cib, now).ok()).flatten()?;
    let state = &read.state;
    let unmanaged = state.resources.enumerate().filter(|(id, resource)| {
        let seen = &state.resource_states[*id];
        // A resource that is only blocked by its failure keeps its node from leaving.
        let is_left_alone = !seen.blocked || seen.maintenance || !resource.meta.managed;
        resource.agent().is_some_and(|agent| agent.class != "stonith")
            && !seen.managed
            && is_left_alone
    });
    let places = unmanaged.flat_map(|(id, resource)| {
        let nodes = state.resource_states[id].active_on.iter();
        nodes.map(|on| {
            (state.nodes[*on].name.to_string(), base_name(&resource.config_id).to_owned())
        })
    });
    Some(places.collect())
}
