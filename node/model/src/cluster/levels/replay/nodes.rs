//! Arrivals and losses of nodes.
//!
//! These levels have no lives. They keep a node's state in its record and in the CIB, and count each process of an
//! executor as a tenure.

use lockstep_engine::config::Role;

use super::monitors;
use crate::cluster::Cluster;
use crate::cluster::event::What;
use crate::cluster::fencing::requests::show_request_to_engine;
use crate::cluster::levels::feature::Feature;
use crate::cluster::migrations::traces;
use crate::cluster::nodes::{NodeRecord, hidden_attributes};
use crate::cluster::plans::policy::Reached;
use crate::cluster::refusal::Refusal;
use crate::cluster::status::{self, attributes};

pub(super) fn up(
    cluster: &mut Cluster,
    node: String,
    (journal, incarnation): (u64, u64),
    acknowledged: u64,
    news: &mut Vec<What>,
) -> Result<(), Refusal> {
    let known = cluster.nodes.records.get(&node);
    let has_joined = known.is_some_and(|known| known.online && known.incarnation == incarnation);
    if has_joined || cluster.nodes.is_removed(&node) || cluster.fencing.is_held(&node) {
        return Err(Refusal::Superseded);
    }
    let fresh = known.is_none_or(|known| known.incarnation != incarnation);
    let applied = match known {
        // Reports of one journal are numbered across restarts of its executor.
        Some(known) if known.journal == journal => known.applied,
        _ => acknowledged,
    };
    let remote = cluster.nodes.is_remote(&node);
    if cluster.cib.has(Feature::ForgetsUnlistedNodes) {
        // An earlier level may have left some.
        status::forget_unlisted(&mut cluster.cib.xml);
    }
    let (id, new) = if remote {
        (node.clone(), false)
    } else {
        status::ensure_node(&mut cluster.cib.xml, &node)
    };
    if new {
        cluster.cib.configuration_changed(news);
    }
    if fresh {
        cluster.fencing.count_restart(&cluster.cib, &cluster.plans, &node);
        before_forgetting(cluster, &node, news);
        cluster.nodes.joined_after.insert(node.clone(), cluster.plans.planned);
    }
    // Orders that were under way there have ended. A plan may be waiting for this even if there
    // were none.
    let is_news = !remote || fresh && cluster.cib.connection(&node).is_some();
    match remote {
        true if fresh => status::forget_node(&mut cluster.cib.xml, &node),
        true => {}
        false => status::node_joined(&mut cluster.cib.xml, &id, &node, cluster.cib.time, fresh),
    }
    attributes::take_back(&mut cluster.cib.xml, &node, !fresh);
    if cluster.cib.has(Feature::FencesDespiteAttributes) {
        attributes::show_excuses(&mut cluster.cib.xml, &node);
    }
    hidden_attributes::forget(&mut cluster.cib.xml, &node);
    show_request_to_engine(&mut cluster.cib, &node);
    let record = NodeRecord { id, journal, incarnation, applied, online: true };
    cluster.nodes.records.insert(node.clone(), record);
    cluster.fencing.failures.remove(&node);
    if is_news {
        cluster.interrupt(&format!("node {node} came up"), news);
    }
    if is_news && fresh {
        cluster.give_up_on(&node, news);
    }
    news.push(What::NodeUp { node });
    Ok(())
}

pub(super) fn lost(
    cluster: &mut Cluster,
    node: &str,
    incarnation: u64,
    clean: bool,
    news: &mut Vec<What>,
) -> Result<(), Refusal> {
    let Some(record) = cluster.nodes.records.get_mut(node) else {
        return Err(Refusal::UnknownNode(node.to_owned()));
    };
    if !record.online || record.incarnation != incarnation {
        return Err(Refusal::Superseded);
    }
    record.online = false;
    let id = record.id.clone();
    hidden_attributes::forget(&mut cluster.cib.xml, node);
    if cluster.cib.has(Feature::SuspectsOpenStarts) {
        cluster.suspect_open_starts(node);
    }
    if cluster.nodes.is_remote(node) {
        news.push(What::NodeLost { node: node.to_owned(), clean });
        // A virtual machine restarts for that, so it gets time until its connection is checked
        // again. A container only lives as long as its executor.
        if cluster.nodes.remote.get(node) != Some(&Reached::Guest) {
            monitors::connection_lost(cluster, node, news);
        }
        cluster.give_up_on(node, news);
        return Ok(());
    }
    // Resources that are unmanaged or in maintenance continue, although the cluster no longer
    // monitors them.
    let keeps = !clean || cluster.cib.has(Feature::KeepsHistory);
    let looks_again = !keeps && before_forgetting(cluster, node, news);
    if keeps {
        cluster.migrations.note_open_migrations(&mut cluster.cib, &cluster.plans, node);
    }
    if !clean && cluster.cib.has(Feature::AttributesComeBack) {
        attributes::put_aside(&mut cluster.cib.xml, node);
    }
    if keeps {
        status::node_is_gone(&mut cluster.cib.xml, &id, node, clean)
    } else {
        status::node_left(&mut cluster.cib.xml, &id, node, clean)
    }
    if clean && cluster.cib.has(Feature::MarksDepartures) {
        status::mark_departure(&mut cluster.cib.xml, node);
    }
    status::bump(&mut cluster.cib.xml, "num_updates");
    news.push(What::NodeLost { node: node.to_owned(), clean });
    if clean && !looks_again && cluster.plans.leaves_as_planned(node) {
        return Ok(());
    }
    cluster.interrupt(&format!("node {node} {}", if clean { "left" } else { "was lost" }), news);
    Ok(())
}

/// Preserves what a node's history says about other nodes, before it is deleted. Returns whether anything has to be probed.
pub(super) fn before_forgetting(cluster: &mut Cluster, node: &str, news: &mut Vec<What>) -> bool {
    let (cib, known) = (&mut cluster.cib, news.len());
    cluster.migrations.note_open_migrations(cib, &cluster.plans, node);
    for resource in traces::resources_with_history(cib, node) {
        news.append(&mut traces::forget_counterparts(cib, node, &resource));
        if cib.has(Feature::DoubtsOpenMigrations)
            && let Some(target) = traces::pending_target(cib, node, &resource)
            && status::resource_history(cib, &target, &resource).is_some()
            && cib.role_on(&target, &resource) == Role::Stopped
        {
            status::forget_resource(&mut cib.xml, &target, &resource);
            news.push(What::Cleaned { resource, node: target });
        }
    }
    news.len() > known
}
