//! Looks ahead: where the plans for a CIB lead.

use std::collections::BTreeSet;
use std::sync::Arc;

use lockstep_engine::config::Role;
use lockstep_engine::parse::Document;
use lockstep_engine::simulate;
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::Score;
use lockstep_engine::{Cluster, Input, plan};

use super::Engine;
use crate::cluster::nodes::unsteady::hindered;
use crate::cluster::plan::follow_up::{FOLLOW_UPS, changes_placement};
use crate::cluster::plan::policy::guarded;
use crate::cluster::plan::prospects::{Course, Instance, Prospects};
use crate::cluster::sandbox::Sandbox;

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

/// The nodes on which the next plan gives one of these primitives at least this role.
pub fn next_nodes(
    cib: &Document,
    primitives: &BTreeSet<&str>,
    least: Role,
    now: Timestamp,
) -> BTreeSet<String> {
    let found = guarded(|| {
        let state = Cluster::read(cib, now).ok()?.state;
        let input =
            Sandbox::new(cib.clone(), &state, now, 1, Arc::new(Engine)).into_next_input()?;
        let cluster = Cluster::read(&input, now).ok()?;
        let (state, draft) = (&cluster.state, cluster.decide(&input, now).transition.draft);
        let chosen = state.resources.enumerate().filter(|(id, resource)| {
            primitives.contains(resource.config_id.as_str())
                && draft.resource[*id].next_role >= least
        });
        let nodes = chosen.filter_map(|(id, _)| draft.resource[id].node);
        Some(nodes.map(|node| state.nodes[node].name.clone()).collect())
    });
    found.flatten().unwrap_or_default()
}

/// How well the next plan provides for each service. A fence device works without running.
pub(super) fn prospects(cib: &Document, now: Timestamp) -> Option<Prospects> {
    let cluster = Cluster::read(cib, now).ok()?;
    let draft = cluster.decide(cib, now).transition.draft;
    let (state, mut prospects) = (&cluster.state, Prospects::default());
    let hindered = hindered(cib);
    for (id, resource) in state.resources.enumerate() {
        let (role, seen) = (draft.resource[id].next_role, &state.resource_states[id]);
        let is_service = resource.agent().is_some() && !resource.fence_device;
        let Some(node) = draft.resource[id].node.filter(|_| is_service) else { continue };
        let present = if seen.active_on.contains(&node) { seen.role } else { Role::Stopped };
        let does = |task: Task| {
            let mut actions = draft.of(id).iter().map(|it| &draft.actions[*it]);
            actions.any(|it| it.task == task && !it.optional && it.runnable)
        };
        let course = if present <= Role::Stopped && does(Task::Start) {
            Course::Begins
        } else if present <= Role::Stopped || seen.failed {
            Course::Unsettled
        } else if does(Task::Stop) || does(Task::Demote) {
            Course::Interrupted
        } else if draft.resource[id].allowed.score(node) == Some(Score::INFINITY) {
            Course::Pinned
        } else {
            Course::Stays
        };
        let node = state.nodes[node].name.as_str();
        let is_hindered = hindered.contains(node);
        prospects
            .add(resource.printable_id(), Instance { node, role, present, is_hindered, course });
    }
    Some(prospects)
}
