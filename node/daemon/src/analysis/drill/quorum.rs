//! Predicts whether the remaining controllers can decide, and what their nodes do otherwise.

use std::collections::BTreeSet;

use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::sandbox::Sandbox;
use lockstep_model::cluster::{Cluster, status};
use lockstep_model::controller::forecast::{SPARED, can_switch_off, spares_for_maintenance};
use lockstep_model::controller::halves::needs_no_fencing;
use lockstep_model::controller::health::path;

use super::listed;
use crate::api::types::DrillConditions;

/// Why there is no quorum without these machines; `None` if there is one.
pub(super) fn why_lost(
    cluster: &Cluster,
    conditions: &DrillConditions,
    gone: &BTreeSet<String>,
    now: Timestamp,
) -> Option<String> {
    let voters = &conditions.voters;
    let (missing, left): (Vec<&String>, Vec<&String>) =
        voters.iter().partition(|voter| gone.contains(*voter));
    if missing.is_empty() {
        return None;
    }
    if left.len() > missing.len() {
        let could_lead = |own: &&String| reaches_majority(own, conditions, gone);
        return (!left.iter().any(could_lead)).then(|| {
            format!("there is no quorum, because entries are lost between {}", listed(&left))
        });
    }
    if left.is_empty() {
        return Some("no controller is left".to_owned());
    }
    // The others do not fence machines that have left in order. One of a pair gives its vote back instead.
    let have_left = missing.iter().all(|node| status::has_left_in_order(cluster.cib(), node));
    if have_left && voters.len() == 2 || needs_no_fencing(cluster.cib(), voters.len()) {
        return None;
    }
    if have_left || left.len() < missing.len() {
        return Some(format!(
            "there is no quorum with {} of {} controllers",
            left.len(),
            voters.len()
        ));
    }
    if spares_for_maintenance(cluster, now) {
        return Some(format!("there is no quorum, because {SPARED}"));
    }
    let takes_over =
        left.iter().any(|own| missing.iter().all(|node| can_switch_off(cluster, own, node)));
    (!takes_over).then(|| {
        format!("there is no quorum, because no fence device switches {} off", listed(missing))
    })
}

fn reaches_majority(own: &str, conditions: &DrillConditions, gone: &BTreeSet<String>) -> bool {
    let DrillConditions { voters, cuts, .. } = conditions;
    voters.difference(gone).filter(|other| !cuts.contains(&path(own, other))).count() * 2
        > voters.len()
}

/// The online nodes that the best of the remaining controllers does not hear.
pub(super) fn unheard(
    sandbox: &Sandbox,
    conditions: &DrillConditions,
    gone: &BTreeSet<String>,
) -> Vec<String> {
    // A witness has no node, and never leads.
    let candidates = conditions
        .voters
        .difference(gone)
        .filter(|voter| sandbox.cluster().nodes().contains_key(*voter));
    let rated = candidates.map(|own| {
        let unheard = conditions.unheard.get(own).into_iter().flatten();
        let unheard = Vec::from_iter(unheard.filter(|node| sandbox.is_online(node)).cloned());
        (!reaches_majority(own, conditions, gone), unheard.len(), unheard)
    });
    rated.min().map(|(.., unheard)| unheard).unwrap_or_default()
}

/// The voters that were online in one sandbox, and are not in a later one.
pub(super) fn departed(voters: &BTreeSet<String>, [was, is]: [&Sandbox; 2]) -> BTreeSet<String> {
    voters.iter().filter(|node| was.is_online(node) && !is.is_online(node)).cloned().collect()
}

/// The nodes that follow `no-quorum-policy` without these machines. Workers only do so if a controller is left to plan
/// for them, and another one is missing without notice.
pub(super) fn under_policy(
    cluster: &Cluster,
    voters: &BTreeSet<String>,
    gone: &BTreeSet<String>,
) -> Vec<String> {
    let left = cluster.nodes().iter().filter(|(node, it)| it.online && !gone.contains(*node));
    let left = left.map(|(node, _)| node).filter(|node| !cluster.runs_in_resource(node));
    let is_cut_off = left.clone().any(|node| voters.contains(node))
        && voters.intersection(gone).any(|node| !status::has_left_in_order(cluster.cib(), node));
    left.filter(|node| is_cut_off || voters.contains(*node)).cloned().collect()
}
