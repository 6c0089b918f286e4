//! Links and file systems that have a fault, according to the kernels of their nodes.

use std::collections::BTreeMap;

use lockstep_engine::Severity;
use lockstep_model::cluster::nodes::prerequisites::{self, Condition, Prerequisite, Question};
use lockstep_model::cluster::nodes::unfit::is_banned;
use lockstep_model::cluster::{base_name, status};

use super::{Overview, Problem, Seen, listed};

/// What a fault means for a service.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Effect {
    Stays,
    Leaves,
    /// The service does not run on that node.
    None,
}

/// Adds one problem for each fault, with all nodes that have it.
pub(super) fn add(seen: &Seen<'_>, overview: &mut Overview) {
    let mut alike: BTreeMap<(Question, String, Effect), Vec<String>> = BTreeMap::new();
    for (node, Condition { question, fault }) in prerequisites::conditions(seen.cib) {
        // The report of a lost node says nothing about the present.
        let Some(fault) = fault.filter(|_| status::has_connection(seen.cib, node)) else {
            continue;
        };
        let effect = effect(seen, &question.resource, node);
        alike.entry((question, fault, effect)).or_default().push(node.to_owned());
    }
    for ((question, fault, effect), nodes) in alike {
        let problem = described(&question, &fault, effect, &listed(&nodes));
        overview.problems.push(Problem { nodes, ..problem });
    }
}

fn effect(seen: &Seen<'_>, resource: &str, node: &str) -> Effect {
    let state = &seen.cluster.state;
    let mut instances =
        state.resources.enumerate().filter(|(_, it)| it.id == resource || it.config_id == resource);
    let runs_there = instances.any(|(id, _)| {
        state.resource_states[id].active_on.iter().any(|on| state.nodes[*on].name == node)
    });
    match (runs_there, is_banned(seen.cib, node, resource)) {
        (true, false) => Effect::Stays,
        (true, true) => Effect::Leaves,
        (false, _) => Effect::None,
    }
}

fn described(question: &Question, fault: &str, effect: Effect, on: &str) -> Problem {
    let id = base_name(&question.resource);
    let (headline, repair) = match question.prerequisite {
        Prerequisite::Link { .. } => (
            format!("The address of {id} cannot be reached on {on}"),
            format!("check the cable and the switch of {on}"),
        ),
        Prerequisite::Folder { .. } => (
            format!("The file system of {id} has failed on {on}"),
            format!("read `journalctl -k` on {on}, and check the storage and the file system"),
        ),
    };
    let problem = match effect {
        Effect::None => Problem::new(Severity::Warning, format!("{id} would not work on {on}"))
            .because(fault)
            .advised(repair),
        Effect::Leaves => Problem::new(Severity::Error, headline)
            .because(&format!("{fault}, so {id} leaves"))
            .advised(repair),
        Effect::Stays => Problem::new(Severity::Error, headline)
            .because(&format!("{fault}. It stays, because no better node may take it"))
            .advised(repair),
    };
    problem.of(id)
}
