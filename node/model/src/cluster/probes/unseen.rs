//! Keeps starts and promotions from doubling an instance that the engine does not see.
//!
//! After a refresh, or in a new tenure, only a mark is left of a running instance. The engine takes it for stopped. It
//! lets starts wait for probes on members, but not promotions, and nothing waits for a node without a connection. It also
//! takes the services of such a guest for stopped, even if it may not stop the guest's machine.
//!
//! A failed stop replaces the entries that tell the role of an instance. Unless its node is fenced, the engine takes it
//! for a replica.

use std::collections::BTreeSet;

use lockstep_engine::action::Task;
use lockstep_engine::config::Role;
use lockstep_engine::graph::{Graph, GraphAction};
use lockstep_engine::parse::ElementId;

use super::unasked::is_unknown;
use crate::cluster::plans::action::{is_on, is_probe, meta, resource};
use crate::cluster::{Cluster, base_name, status};

/// The attribute of a history whose instance may have been promoted when its latest stop failed.
const MAY_BE_PROMOTED: &str = "lockstep-may-be-promoted";

impl Cluster {
    /// A node with an unseen instance, beside which a start or a promotion could be one too many. A probe or a fencing
    /// ends that.
    pub(in crate::cluster) fn unseen_rival(&self, action: &GraphAction) -> Option<&str> {
        let limit = limit_of(action)?;
        let is_promotion = action.to_task() == Task::Promote;
        let mut nodes = self.lives.keys().filter(|node| is_promotion || self.is_remote(node));
        let node = nodes.find(|node| {
            self.rivals_on(node, action).any(|it| {
                // Without fencing, only a node that is silent counts as empty.
                self.is_stuck_primary(it) && self.can_answer(node)
                    || self.is_unseen(node, it) && self.accounts_for(node)
            })
        })?;
        let present = self.lives.keys().flat_map(|node| self.rivals_on(node, action));
        let plan = self.transition.iter();
        let due = plan.flat_map(|plan| plan.ready().map(|at| plan.action(at))).filter(|it| {
            let is_same = (&it.key, &it.node) == (&action.key, &action.node);
            let name = it.primitive.as_ref().map(|it| it.id.as_str());
            !is_same && it.task == action.task && name.is_some_and(|name| competes(name, action))
        });
        (present.count() + due.count() >= limit).then_some(node)
    }

    fn is_unseen(&self, node: &str, history: ElementId) -> bool {
        let is_misread =
            self.is_guest(node) || self.is_remote(node) && is_unknown(&self.cib, history);
        status::is_trace(&self.cib, history)
            || is_misread && !self.can_answer(node)
            || self.is_stuck_primary(history)
    }

    fn is_stuck_primary(&self, history: ElementId) -> bool {
        self.cib.attr(history, MAY_BE_PROMOTED).is_some()
            && status::final_failure(&self.cib, history).is_some_and(|it| it.task() == "stop")
    }

    /// Before a failed stop is recorded: keeps on record whether its instance may be promoted.
    pub(in crate::cluster) fn note_role_at_failed_stop(&mut self, node: &str, resource: &str) {
        let history = status::history_or_trace(&self.cib, node, resource);
        let Some(history) = history.filter(|_| self.has_lives() && self.is_promotable(resource))
        else {
            return;
        };
        let has_failed_probe = status::final_failure(&self.cib, history)
            .is_some_and(|it| (it.task(), it.interval_ms()) == ("monitor", Some(0)));
        if status::role_in(&self.cib, history, self.versions.level()) == Role::Promoted
            || status::is_trace(&self.cib, history)
            || has_failed_probe
            || self.is_stuck_primary(history)
        {
            self.cib.set_attr(history, MAY_BE_PROMOTED, "true");
        } else if let Some(name) = self.cib.find_name(MAY_BE_PROMOTED) {
            self.cib.remove_attr(history, name);
        }
    }

    /// The histories of the instances on a node that may already have the role that an action gives.
    fn rivals_on(&self, node: &str, action: &GraphAction) -> impl Iterator<Item = ElementId> {
        let (cib, is_start) = (&self.cib, action.to_task() == Task::Start);
        let counts = self.may_run_services(node) && !(is_start && is_on(action, node));
        let state = status::find_state(cib, node).filter(|_| counts).into_iter();
        let histories = state.flat_map(|state| status::histories(cib, state));
        histories.filter(|(name, _)| competes(name, action)).map(|(_, it)| it).filter(move |it| {
            match status::role_in(cib, *it, self.versions.level()) {
                _ if self.is_stuck_primary(*it) => true,
                Role::Stopped => is_unknown(cib, *it),
                role => is_start || role == Role::Promoted,
            }
        })
    }

    /// The probes that promotions wait for, if they are not due at once. A node needs no unfencing to look at what it
    /// already runs.
    pub(in crate::cluster) fn probes_for_promotions<'g>(
        &self,
        graph: &'g Graph,
    ) -> Vec<&'g GraphAction> {
        let actions = graph.synapses.iter().map(|synapse| &synapse.action);
        let promoted: BTreeSet<&str> =
            actions.filter(|it| it.to_task() == Task::Promote).filter_map(resource).collect();
        let waiting = graph.synapses.iter().filter(|synapse| !synapse.inputs.is_empty());
        waiting
            .map(|synapse| &synapse.action)
            .filter(|it| resource(it).is_some_and(|name| promoted.contains(name)) && is_probe(it))
            .filter(|probe| {
                probe.node.as_ref().is_some_and(|node| {
                    self.can_answer(&node.name) && self.is_marked_on(&node.name, probe)
                })
            })
            .collect()
    }

    fn is_marked_on(&self, node: &str, action: &GraphAction) -> bool {
        let primitive = action.primitive.as_ref();
        let history = primitive.and_then(|it| status::history_or_trace(&self.cib, node, &it.id));
        history.is_some_and(|history| status::is_trace(&self.cib, history))
    }
}

/// The number of instances that may have the role that an action gives. `None` unless it starts or promotes a service.
fn limit_of(action: &GraphAction) -> Option<usize> {
    action.primitive.as_ref().filter(|it| it.class != "stonith")?;
    let option = match action.to_task() {
        Task::Promote => "promoted_max",
        Task::Start if meta(action, "globally_unique") == Some("true") => return Some(1),
        Task::Start => "clone_max",
        _ => return None,
    };
    Some(meta(action, option).and_then(|limit| limit.parse().ok()).unwrap_or(1))
}

/// Whether a resource shares that limit. The instances of a unique clone only share the one for primaries.
fn competes(name: &str, action: &GraphAction) -> bool {
    action.primitive.as_ref().is_some_and(|own| match action.to_task() {
        Task::Promote => base_name(name) == base_name(&own.id),
        _ => name == own.id,
    })
}
