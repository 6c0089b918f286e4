//! Remedies for resources that lack capacity.

use std::collections::BTreeSet;

use lockstep_engine::Cluster;
use lockstep_engine::config::PlacementStrategy;
use lockstep_engine::explain::{Ban, Explainer, Remedy, Why};
use lockstep_engine::id::ResourceId;
use lockstep_engine::rearrange::Migration;
use lockstep_model::checks::is_libvirt;
use lockstep_model::command_line::CommandLine;
use lockstep_model::orders::AgentName;

use super::{Problem, Seen, as_advice, listed};

pub(crate) const BALANCE: &str = "lockstep cluster balance";

/// `a from n1 to n2 and b from n1 to n3`.
pub fn migrations_text(migrations: &[Migration]) -> String {
    let each = migrations.iter().map(|it| format!("{} from {} to {}", it.resource, it.from, it.to));
    listed(&Vec::from_iter(each))
}

/// The remedies that the engine's proposals do not have. They come before those.
pub fn remedies(cluster: &Cluster, explainer: &Explainer<'_>, id: ResourceId) -> Vec<Remedy> {
    let moves = explainer.room_for(id).into_iter().flat_map(|migrations| {
        let each = migrations.iter();
        let each = each.map(|it| {
            CommandLine::new("lockstep resource move").arg(&it.resource).arg(&it.to).to_string()
        });
        let purpose = format!("To make room by migrating {}", migrations_text(migrations));
        [
            Remedy { purpose, command: Vec::from_iter(each).join(" && ") },
            Remedy {
                purpose: "To do that without leaving constraints".into(),
                command: BALANCE.into(),
            },
        ]
    });
    unknown_need(cluster, id).into_iter().chain(moves).collect()
}

/// Whether some node refuses a resource for its capacity.
pub(super) fn is_lacking(seen: &Seen<'_>, name: &str) -> bool {
    let counts = seen.cluster.config.options.placement_strategy != PlacementStrategy::Default;
    let id = seen.explainer.find_resource(name).ok().filter(|_| counts);
    let nodes = id.into_iter().flat_map(|id| seen.explainer.resource(id, None).nodes);
    nodes.flat_map(|node| node.because).any(|why| matches!(why, Why::Ban(Ban::Capacity { .. })))
}

/// The problem of a resource that is down, if one of these remedies helps.
pub(super) fn helped(seen: &Seen<'_>, name: &str, problem: &Problem) -> Option<Problem> {
    let id = seen.explainer.find_resource(name).ok()?;
    if let Some(Remedy { purpose, command }) = unknown_need(seen.cluster, id) {
        return Some(
            problem
                .clone()
                .advised(as_advice(&purpose))
                .helped_by(CommandLine::already_quoted(command)),
        );
    }
    let migrations = migrations_text(seen.explainer.room_for(id)?);
    let problem =
        problem.clone().continued(&format!("; it would fit after migrating {migrations}"));
    Some(problem.helped_by(BALANCE))
}

/// The remedy for a resource that needs a capacity which no node has.
fn unknown_need(cluster: &Cluster, id: ResourceId) -> Option<Remedy> {
    let state = &cluster.state;
    if cluster.config.options.placement_strategy == PlacementStrategy::Default {
        return None;
    }
    let capacities = state.nodes.iter().flat_map(|node| &node.utilization);
    let known = BTreeSet::from_iter(capacities.map(|(name, _)| name));
    let (part, name) =
        std::iter::once(&id).chain(&state.resources[id].children).find_map(|&part| {
            let part = &state.resources[part];
            let mut needs = part.utilization.iter();
            Some((part, &needs.find(|(name, amount)| *amount > 0 && !known.contains(name))?.0))
        })?;
    let agent = part.agent()?;
    let agent = AgentName { class: agent.class.clone(), provider: None, kind: agent.agent.clone() };
    // That agent would write the need again with its next monitor.
    let is_written = is_libvirt(&agent) && ["cpu", "hv_memory", "host_memory"].contains(&&**name);
    let parameter = is_written.then(|| format!("autoset_utilization_{name}=false"));
    let update = CommandLine::new("lockstep resource update").arg(&part.config_id);
    let update = parameter.into_iter().fold(update, CommandLine::arg);
    Some(Remedy {
        purpose: format!(
            "Give the nodes some with `lockstep node capacity`; or, to run it without {name}"
        ),
        command: update.arg("--needs").arg(format!("{name}=")).to_string(),
    })
}
