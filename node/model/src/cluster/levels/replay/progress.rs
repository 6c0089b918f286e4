//! Moves the plan in force on. No plan follows a completed one by itself.

use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::migrations::traces;
use crate::cluster::plans::action::{carry_out_here, guest_that_goes_down, is_own};
use crate::cluster::steps::expiry::{expiry_reason, unhandled_failures};
use crate::cluster::{Cluster, status};

pub(in crate::cluster) fn advance(cluster: &mut Cluster, news: &mut Vec<What>) {
    let Some(plan) = &mut cluster.plans.transition else { return };
    let mut own = Vec::new();
    while let Some(synapse) = { plan.due_elsewhere().find(|at| is_own(plan.action(*at))) } {
        plan.confirm(synapse, true);
        carry_out_here(&mut cluster.cib.xml, plan.action(synapse));
        own.push(plan.action(synapse).clone());
    }
    if plan.aborted.is_none() && plan.is_over() {
        news.push(What::Completed { transition: plan.number });
        cluster.fencing.forgive_losses(&cluster.nodes);
        if cluster.cib.has(Feature::DoubtsOpenMigrations) {
            cluster.resume_migrations();
        }
    }
    for guest in own.iter().filter_map(guest_that_goes_down) {
        remote_is_down(cluster, &guest);
    }
    if !cluster.cib.has(Feature::ProbesAfterExpiry) {
        return;
    }
    for (node, resource) in unhandled_failures(&cluster.cib, &cluster.plans, &cluster.nodes, &own) {
        forget_for_probe(cluster, node, resource, news);
        let reason = expiry_reason(node, resource);
        if cluster.plans.abandon(&reason, cluster.nodes.absent(), news) {
            advance(cluster, news);
        }
    }
}

pub(super) fn remote_is_down(cluster: &mut Cluster, node: &str) {
    if cluster.nodes.is_remote(node) {
        status::remote_is_fenced(&mut cluster.cib.xml, node, cluster.cib.time);
        cluster.nodes.remote = cluster.cib.remote_nodes_in_force();
    }
}

pub(super) fn forget_for_probe(
    cluster: &mut Cluster,
    node: &str,
    resource: &str,
    news: &mut Vec<What>,
) {
    if cluster.cib.has(Feature::LearnsWhatRemains) {
        return cluster.forget_for_probe(node, resource, news);
    }
    news.append(&mut traces::forget_counterparts(&mut cluster.cib, node, resource));
    status::forget_resource(&mut cluster.cib.xml, node, resource);
}
