//! Changes of the configuration. None is refused for the services that it would lose track of.

use crate::cluster::cib::Cib;
use crate::cluster::cib::watchdogs::HAVE_WATCHDOG;
use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::refusal::Refusal;
use crate::cluster::{Cluster, status};
use crate::edit;

pub(super) fn change(
    cluster: &mut Cluster,
    change: impl FnOnce(&mut Cib) -> Result<(), Refusal>,
    news: &mut Vec<What>,
) -> Result<(), Refusal> {
    let keeps_watchdogs =
        cluster.cib.has(Feature::KeepsWatchdogs) && cluster.cib.has_noted_watchdogs();
    change(&mut cluster.cib)?;
    cluster.cib.is_configured = true;
    if keeps_watchdogs && cluster.counts_on_watchdogs().is_some() {
        edit::option::set(&mut cluster.cib.xml, HAVE_WATCHDOG, "true");
    }
    cluster.nodes.find_remote_nodes(&mut cluster.cib);
    if cluster.cib.has(Feature::SeparatesRemoteNodes) {
        cluster.nodes.separate_remote_nodes(&mut cluster.cib);
    }
    cluster.keep_needed_nodes();
    if cluster.cib.has(Feature::ForgetsUnlistedNodes) {
        status::forget_unlisted(&mut cluster.cib.xml);
    }
    status::renumber_states(&mut cluster.cib.xml);
    if cluster.cib.has(Feature::LearnsWhatRemains) {
        cluster.suspect_unasked();
    }
    cluster.announce_configuration(news);
    Ok(())
}
