//! Services that count as running, and that the cluster can neither stop nor restart because of something else.
//!
//! An example is the first member of a group whose last one is not managed. Its failure is not repaired, and a monitor that
//! has ended only begins again after the restart.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::text::listed;
use lockstep_engine::explain::Step;
use lockstep_engine::id::{ActionId, ResourceId};
use lockstep_engine::task::Task;
use lockstep_engine::{Severity, places};
use lockstep_model::cluster::base_name;

use super::{Overview, Problem, Seen, causes, down, failures};

/// What that means for a service, the worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Effect {
    IsDown,
    IsUnwatched,
    HoldsShutdown,
    Stays,
}

/// Adds one problem for each effect and reason.
pub(super) fn add(seen: &Seen<'_>, overview: &mut Overview) {
    let mut all: BTreeMap<(Effect, String), BTreeSet<String>> = BTreeMap::new();
    for (id, resource) in seen.cluster.state.resources.enumerate() {
        let name = &resource.config_id;
        if let Some((effect, action)) = effect_on(seen, id)
            && !overview.down.contains_key(name)
        {
            all.entry((effect, reason(seen, action))).or_default().insert(name.clone());
        }
    }
    for ((effect, reason), names) in all {
        let names = Vec::from_iter(names);
        let (subject, is) = (listed(&names), if names.len() == 1 { "is" } else { "are" });
        let (severity, text) = match effect {
            Effect::IsDown => {
                (Severity::Error, format!("{subject} failed, and cannot be restarted"))
            }
            Effect::HoldsShutdown => (
                Severity::Warning,
                format!("A shutdown waits for {subject}, which cannot be stopped"),
            ),
            // It may be down: a changed definition erases a failure together with its monitor.
            Effect::IsUnwatched => (Severity::Error, format!("{subject} {is} not watched")),
            Effect::Stays => {
                (Severity::Notice, format!("{subject} cannot be stopped or restarted yet"))
            }
        };
        let problem = Problem::new(severity, text).because(&reason).of(&names[0]);
        // What holds a service has a problem of its own, which is enough of a remedy for a notice.
        let mut problem = if effect == Effect::Stays {
            problem
        } else {
            causes::undone(seen, &names[0], problem)
        };
        if effect == Effect::IsDown {
            overview.down.extend(names.iter().map(|name| (name.clone(), reason.clone())));
            problem.affects = names;
        }
        overview.problems.push(problem);
    }
}

/// The effect on a primitive that is held, with the action that cannot happen.
fn effect_on(seen: &Seen<'_>, id: ResourceId) -> Option<(Effect, ActionId)> {
    let state = &seen.cluster.state;
    let (resource, observed) = (&state.resources[id], &state.resource_states[id]);
    let &[on] = &observed.active_on[..] else { return None };
    let node = &state.node_states[on];
    // These have problems of their own.
    let is_left_alone = observed.blocked || !seen.decided.transition.draft.resource[id].managed;
    let is_service = resource.agent().is_some() && resource.connection_to.is_none();
    if !is_service || is_left_alone || !node.online || node.unclean {
        return None;
    }
    let stop = down::impossible(seen, id, Task::Stop);
    if observed.failed {
        let is_down =
            failures::running(seen, &resource.config_id).is_empty() && !down::is_disabled(seen, id);
        return Some((if is_down { Effect::IsDown } else { Effect::Stays }, stop?));
    }
    if node.shutdown {
        return Some((Effect::HoldsShutdown, stop?));
    }
    let monitor = down::impossible(seen, id, Task::Monitor)
        .filter(|it| seen.decided.transition.draft.actions[*it].key.interval_ms() > 0)
        .filter(|_| !has_monitor(seen, &state.nodes[on].name, &resource.config_id));
    match monitor {
        Some(monitor) => Some((Effect::IsUnwatched, stop.unwrap_or(monitor))),
        None => Some((Effect::Stays, stop?)),
    }
}

fn has_monitor(seen: &Seen<'_>, node: &str, name: &str) -> bool {
    let cib = seen.cib;
    let histories =
        places::node_state(cib, node).into_iter().flat_map(|it| places::histories(cib, it));
    let own = histories.filter(|history| cib.id(*history).map(base_name) == Some(name));
    own.flat_map(|history| cib.children(history)).any(|it| cib.attr(it, "interval") != Some("0"))
}

/// The facts at the end of the chain of actions that cannot happen.
fn reason(seen: &Seen<'_>, action: ActionId) -> String {
    let facts = seen.explainer.action(action).blocked.into_iter().filter_map(|step| match step {
        Step::Fact(why) => Some(why.text()),
        Step::Action { .. } => None,
    });
    let facts = Vec::from_iter(facts);
    if facts.is_empty() {
        "an action that comes first cannot happen".to_owned()
    } else {
        facts.join("; ")
    }
}
