//! Migrations that have failed, and those that the cluster has not carried out itself.

use lockstep_engine::Severity;
use lockstep_engine::state::{NodeState, State};
use lockstep_model::cluster::migrations::marks::{self, Found, Mark, Stay};
use lockstep_model::command_line::CommandLine;

use super::causes::log_of;
use super::{Overview, Past, Problem, Seen};

/// A mark is only removed with the next plan, so its resource may have left its node.
pub(super) fn add(seen: &Seen<'_>, past: &Past, overview: &mut Overview) {
    let state = &seen.cluster.state;
    let stays = marks::stays(seen.cib).into_iter().filter_map(|mark| stayed(state, mark));
    let still_there = marks::found(seen.cib).into_iter().filter(|mark| is_there(state, mark));
    overview.problems.extend(stays.chain(still_there.map(found)));
    for (node, resource) in &past.receivers {
        overview.starting.retain(|name| name != resource || !past.is_idle);
        // Otherwise the status says what its start waits for.
        if !overview.starting.contains(resource) {
            overview.problems.push(may_have_arrived(resource, node));
        }
    }
}

fn may_have_arrived(resource: &str, node: &str) -> Problem {
    Problem::new(Severity::Warning, format!("{resource} may run on {node}"))
        .because(&format!(
            "its migration has ended after the fencing of {node}, which may have booted since"
        ))
        .of(resource)
        .at(node)
        .advised(format!("start Lockstep on {node}; or switch it off, and confirm that:"))
        .helped_by(CommandLine::new("lockstep node confirm-down").arg(node))
}

fn node_of<'s, T>(state: &'s State, mark: &Mark<T>) -> Option<&'s NodeState> {
    let (id, _) = state.nodes.enumerate().find(|(_, node)| node.name == mark.node)?;
    Some(&state.node_states[id])
}

fn is_there<T>(state: &State, mark: &Mark<T>) -> bool {
    let mut running = node_of(state, mark).into_iter().flat_map(|node| &node.running);
    running.any(|&id| state.resources[id].id == mark.resource && !state.resource_states[id].failed)
}

fn stayed(state: &State, mark: Mark<Stay>) -> Option<Problem> {
    let (stays, is_standby) = (is_there(state, &mark), node_of(state, &mark)?.standby);
    let Mark { node, resource, details: Stay { target, reason, at, .. } } = mark;
    let mut text = format!("{resource} could not migrate from {node} to {target}");
    text.extend(stays.then(|| format!(", and stays on {node}")));
    let mut problem = Problem::new(Severity::Warning, text).because(&reason);
    if is_standby {
        problem = problem.continued(&format!("; so {node} is not emptied any further"));
    }
    let advice = format!("see `{}`, and fix the cause. To try again:", log_of(&resource));
    let problem = Problem { latest: Some(at), ..problem }.of(&resource).at(&node);
    (stays || is_standby).then(|| problem.advised(advice).helped_by(cleanup(&resource)))
}

fn found(Mark { node, resource, details }: Mark<Found>) -> Problem {
    let problem = Problem::new(Severity::Notice, format!("{resource} was found on {node}"))
        .because(&format!("it has migrated there from {}, and was not restarted", details.source));
    Problem { since: Some(details.at), ..problem }
        .of(&resource)
        .at(&node)
        .advised("to remove this note:")
        .helped_by(cleanup(&resource))
}

fn cleanup(resource: &str) -> CommandLine {
    CommandLine::new("lockstep resource cleanup").arg(resource)
}
