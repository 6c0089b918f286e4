//! Looks ahead: where the plans for a CIB lead.

use std::collections::BTreeMap;

use lockstep_engine::config::Role;
use lockstep_engine::parse::Document;
use lockstep_engine::simulate;
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Cluster, Input, plan};

use crate::cluster::plans::follow_up::{FOLLOW_UPS, changes_placement};

/// Whether a few plans, if all their actions succeed, leave each service where the next plan wants it.
pub(super) fn comes_to_rest(cib: &Document, now: Timestamp) -> bool {
    let settings = simulate::Settings {
        schedule: true,
        execute: true,
        quiet: true,
        wall_clock: now.seconds,
        ..simulate::Settings::default()
    };
    let mut cib = cib.clone();
    (0..FOLLOW_UPS).any(|_| {
        simulate::run(&mut cib, now, &settings).is_ok()
            && plan(&Input { cib: &cib, now }).is_ok_and(|next| !changes_placement(&next.graph))
    })
}

/// The highest role that the next plan gives each service that it lets run. A fence device works without running.
pub(super) fn best_roles(cib: &Document, now: Timestamp) -> Option<BTreeMap<String, Role>> {
    let cluster = Cluster::read(cib, now).ok()?;
    let draft = cluster.decide(cib, now).transition.draft;
    let mut best = BTreeMap::new();
    for (id, resource) in cluster.state.resources.enumerate() {
        let drafted = &draft.resource[id];
        let runs = drafted.node.is_some() && drafted.next_role > Role::Stopped;
        if runs && resource.agent().is_some() && !resource.fence_device {
            let role = best.entry(resource.printable_id().to_owned()).or_insert(drafted.next_role);
            *role = drafted.next_role.max(*role);
        }
    }
    Some(best)
}
