//! Services that count as started, although their agents do not find them.

use lockstep_engine::Severity;
use lockstep_engine::config::advice::ADDED;
use lockstep_model::command_line::CommandLine;
use lockstep_model::completion;

use super::{Overview, Problem, Seen};

pub(super) fn add(seen: &Seen<'_>, overview: &mut Overview) {
    let state = &seen.cluster.state;
    for (name, node) in completion::never_found(seen.cib) {
        let is_there =
            |id| state.resource_states[id].active_on.iter().any(|on| state.nodes[*on].name == node);
        let mut named =
            state.resources.enumerate().filter(|(_, it)| it.id == name || it.config_id == name);
        let Some((_, resource)) = named.find(|(id, _)| is_there(*id)) else { continue };
        if resource.operations.iter().all(|it| it.get(ADDED).is_none()) {
            continue;
        }
        let id = &resource.config_id;
        let problem = Problem::new(Severity::Warning, format!("{id} may not run on {node}"))
            .because("its start has succeeded, but its agent has not found it since. It is not started again")
            .advised("Look at its log. If it is a one-shot action, decline its monitor:")
            .helped_by(CommandLine::new("lockstep resource update").arg(id).arg("--op").arg("monitor.enabled=false"));
        overview.problems.push(problem.of(id).at(node));
    }
}
