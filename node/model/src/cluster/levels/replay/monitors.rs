//! Reports that answer no order. None of them opens an inquiry.

use crate::cluster::Cluster;
use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::steps::connections::loss_of_connection;
use crate::orders::{Remains, Report};

pub(super) fn observe(cluster: &mut Cluster, node: &str, report: &Report, news: &mut Vec<What>) {
    match Remains::of(report).filter(|_| cluster.cib.has(Feature::LearnsWhatRemains)) {
        Some(_) if cluster.fencing.was_just_admitted(node) => {}
        Some(remains) => cluster.learn_what_remains(node, report, &remains, news),
        None => {
            let meaning = Feature::meaning(report.outcome.code, cluster.cib.level);
            let recorded = cluster.record_observation(node, report, meaning);
            cluster.announce_observation(node, report, recorded, news);
        }
    }
}

/// Only a connection with a monitor can fail.
pub(super) fn connection_lost(cluster: &mut Cluster, node: &str, news: &mut Vec<What>) {
    if let Some(connection) = cluster.cib.connection(node)
        && let Some(monitor) = connection.monitor
    {
        let report = loss_of_connection(node, monitor, cluster.cib.time);
        observe(cluster, &connection.host, &report, news);
    }
}
