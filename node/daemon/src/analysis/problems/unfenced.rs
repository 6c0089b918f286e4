//! The services that stay down until a node is fenced or unfenced, although they may never have run there.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::Severity;
use lockstep_engine::id::ActionId;
use lockstep_engine::task::Task;

use super::{Overview, Problem, Seen};

/// For each action of a plan, those that wait for it.
type Followers = BTreeMap<ActionId, Vec<ActionId>>;

/// Adds the services that are about to start to the errors of the nodes for whose fencing they wait.
pub(super) fn add_waiting(seen: &Seen<'_>, overview: &mut Overview) {
    let is_of_node = |it: &&mut Problem| it.severity == Severity::Error && it.resource.is_none();
    let mut followers = None;
    for problem in overview.problems.iter_mut().filter(is_of_node) {
        let [node] = &problem.nodes[..] else { continue };
        let behind = behind(seen, followers.get_or_insert_with(|| all_followers(seen)), node);
        let waiting = overview.starting.iter().filter(|name| behind.contains(name.as_str()));
        problem.affects.extend(waiting.cloned());
        problem.affects.sort();
        problem.affects.dedup();
    }
}

fn all_followers(seen: &Seen<'_>) -> Followers {
    let plan = &seen.decided.transition;
    let mut followers = Followers::new();
    for &then in &plan.synapses {
        for input in plan.inputs.of(then).iter().filter(|input| input.waits) {
            followers.entry(input.first).or_default().push(then);
        }
    }
    followers
}

/// The primitives whose start or promotion comes after the fencing of a node.
fn behind<'s>(seen: &Seen<'s>, followers: &Followers, node: &str) -> BTreeSet<&'s str> {
    let (plan, state) = (&seen.decided.transition, &seen.cluster.state);
    let is_fencing = |id: &ActionId| {
        let action = &plan.draft.actions[*id];
        action.task == Task::Fence && action.node.is_some_and(|on| state.nodes[on].name == node)
    };
    let mut open = Vec::from_iter(plan.synapses.iter().copied().filter(is_fencing));
    let mut found = BTreeSet::new();
    while let Some(id) = open.pop() {
        open.extend(followers.get(&id).into_iter().flatten().filter(|next| found.insert(**next)));
    }
    let actions = found.into_iter().map(|id| &plan.draft.actions[id]);
    let recoveries = actions.filter(|it| matches!(it.task, Task::Start | Task::Promote));
    recoveries.filter_map(|it| Some(state.resources[it.resource?].config_id.as_str())).collect()
}
