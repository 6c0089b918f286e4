//! Promotable services without a primary. They are down, however many replicas run.

use std::collections::BTreeSet;

use lockstep_engine::Severity;
use lockstep_engine::config::{Role, Variant};
use lockstep_engine::id::ResourceId;
use lockstep_model::cluster::view::left_behind::{LeftBehind, assumed_primaries};
use lockstep_model::cluster::{base_name, status};

use super::{Overview, Past, Problem, Seen, down, stalled};

/// A promotable clone that should have a primary, and has none that works.
pub(super) struct Vacancy {
    clone: String,
    pub(super) primitives: BTreeSet<String>,
    /// The node on which the plan promotes an instance.
    successor: Option<String>,
    /// Whether an instance has yet to be probed or started. Agents set their promotion scores then.
    is_starting: bool,
}

/// All vacancies of a running cluster. A file only shows a promotion that is due, not that it takes time.
pub(super) fn vacancies(seen: &Seen<'_>) -> Vec<Vacancy> {
    if !seen.is_live || seen.cluster.config.options.stop_all_resources {
        return Vec::new();
    }
    seen.explainer.top().filter_map(|id| vacancy(seen, id)).collect()
}

fn vacancy(seen: &Seen<'_>, top: ResourceId) -> Option<Vacancy> {
    let (state, id) = (&seen.cluster.state, down::service_in(seen, top).unwrap_or(top));
    let clone = &state.resources[id];
    let is_promotable = matches!(&clone.variant, Variant::Clone(clone) if clone.promotable && clone.promoted_max > 0);
    if clone.removed || !is_promotable {
        return None;
    }
    let parts = down::parts(seen, id);
    // A primary on a lost node is a problem of that node.
    let is_primary = |id: &ResourceId| {
        let observed = &state.resource_states[*id];
        let is_lost = observed.active_on.iter().any(|node| !state.node_states[*node].online);
        observed.role == Role::Promoted && (!observed.failed || is_lost)
    };
    let is_candidate =
        |id: &ResourceId| down::is_wanted(seen, *id) && down::may_be_promoted(seen, *id);
    if parts.iter().any(is_primary) || !parts.iter().any(is_candidate) {
        return None;
    }
    let promoted = parts.iter().find(|id| down::role_then(seen, **id) == Role::Promoted);
    let successor = promoted.and_then(|id| seen.decided.transition.draft.resource[*id].node);
    let primitives =
        BTreeSet::from_iter(parts.iter().map(|id| state.resources[*id].config_id.clone()));
    let is_starting = if parts.iter().any(|id| down::is_unprobed(seen, *id)) {
        // If a replica is ready, the service is down during a probe, unless that may find the primary.
        promoted.is_none_or(|id| state.resource_states[*id].active_on.is_empty())
            || status::suspects(seen.cib).any(|name| primitives.contains(base_name(name)))
    } else {
        down::is_starting(seen, id) || down::is_starting(seen, top)
    };
    Some(Vacancy {
        clone: state.resources[top].config_id.clone(),
        primitives,
        successor: successor.map(|node| state.nodes[node].name.clone()),
        is_starting,
    })
}

/// Marks the services as down. Adds a problem for each vacancy that no other error explains.
pub(super) fn add(vacancies: Vec<Vacancy>, past: &Past, overview: &mut Overview) {
    for vacancy in vacancies {
        let explains = |problem: &&Problem| {
            let mut named = problem.resource.iter().chain(&problem.affects);
            problem.severity == Severity::Error
                && named.any(|id| *id == vacancy.clone || vacancy.primitives.contains(id))
        };
        let reason = match overview.problems.iter().find(explains) {
            Some(problem) => problem.reason().to_owned(),
            None if vacancy.is_starting => {
                overview.starting.extend(vacancy.primitives);
                continue;
            }
            None => {
                let Some(node) = &vacancy.successor else { continue };
                let problem = unpromoted(&vacancy.clone, node, past);
                let reason = problem.reason().to_owned();
                overview.problems.push(problem);
                reason
            }
        };
        overview
            .without_primary
            .extend(vacancy.primitives.into_iter().map(|id| (id, reason.clone())));
    }
}

/// The problem of a clone whose promotion on a node is due.
fn unpromoted(clone: &str, node: &str, past: &Past) -> Problem {
    let problem =
        Problem::new(Severity::Error, format!("{clone} has no primary")).of(clone).at(node);
    if past.is_idle {
        return stalled::without_plan(problem, clone, "promotion");
    }
    problem
        .because(&format!("it is yet to be promoted on {node}"))
        .advised("wait: the cluster continues by itself. This shows what it is doing:")
        .helped_by("lockstep history show")
}

/// The problems of services whose primaries can only be on nodes that are shut down.
pub(super) fn in_doubt(seen: &Seen<'_>) -> impl Iterator<Item = Problem> {
    assumed_primaries(seen.cib).map(|LeftBehind { node, service }| {
        Problem::new(Severity::Error, format!("{service} may have no primary"))
            .because(&format!("its role on {node} was unknown when that was shut down, so no other instance is promoted"))
            .of(service)
            .at(node)
            .advised(format!("switch {node} off, and use `lockstep node confirm-down`; or, on {node}:"))
            .helped_by("systemctl start lockstep")
    })
}
