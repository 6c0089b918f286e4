//! Below level 7: holds back a start or a promotion while the instances that may have its role already reach their limit.
//! It reads the histories, because those levels have no [claims](crate::cluster::claims).
//!
//! The engine plans such an action in four cases:
//!
//! - It does not see an instance. After a refresh, or in a new tenure, only a mark is left of one. The engine lets starts
//!   wait for probes on members, but not promotions, and nothing waits for a node without a connection. It also takes
//!   the services of such a guest for stopped, even if it may not stop the guest's machine.
//! - It takes a primary for a replica, because a failed stop has replaced the entries that tell the role.
//! - It takes a primary for a replica, because a failed probe has replaced that mark.
//! - The members of a cloned group run on different nodes, and one of them cannot be stopped.

use lockstep_engine::config::Role;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::task::Task;

use crate::cluster::Cluster;
use crate::cluster::plans::action::{is_on, meta};
use crate::cluster::status::{self, Presence, base_name};

/// What a failed probe on a member says about the role of its instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cluster) enum FailedProbes {
    /// The instance is not promoted. The replicated state assumes that.
    LowerRoles,
    /// Nothing.
    ProveNothing,
}

impl Cluster {
    /// A node with an instance beside which a start or a promotion could be one too many. A stop, a probe or a fencing
    /// ends that.
    pub(in crate::cluster) fn rival_of(
        &self,
        action: &GraphAction,
        failed_probes: FailedProbes,
    ) -> Option<&str> {
        let is_start = action.to_task() == Task::Start;
        // A node has one instance of a name at most.
        let limit =
            limit_of(action).filter(|limit| !is_start || *limit < self.nodes.lives.len())?;
        // The search reads all histories of a node. On members, the engine orders single resources strictly.
        let is_single = is_start && meta(action, "clone").is_none();
        let rivals_on = |node| self.rivals_on(node, action, failed_probes).map(move |_| node);
        let nodes = self.nodes.lives.keys().map(String::as_str);
        let nodes = nodes.filter(|node| !is_single || self.nodes.is_remote(node));
        let rivals = Vec::from_iter(nodes.flat_map(rivals_on));
        let first = *rivals.first()?;
        let plan = self.plans.transition.iter();
        let due = plan.flat_map(|plan| plan.ready().map(|at| plan.action(at))).filter(|it| {
            let is_same = (&it.key, &it.node) == (&action.key, &action.node);
            let is_counted = is_start && rivals.iter().any(|node| is_on(it, node));
            let name = it.primitive.as_ref().map(|it| it.id.as_str());
            !is_same
                && !is_counted
                && it.task == action.task
                && name.is_some_and(|name| competes(name, action))
        });
        (rivals.len() + due.count() >= limit).then_some(first)
    }

    /// Whether the engine overlooks an instance, or its role.
    pub(in crate::cluster) fn is_unseen(&self, node: &str, presence: Presence) -> bool {
        let is_misread =
            self.nodes.is_guest(node) || self.nodes.is_remote(node) && presence.is_unknown();
        presence == Presence::Unprobed
            || is_misread && !self.nodes.can_answer(&self.cib, node)
            || presence.failed_stop().is_some_and(|stop| stop.may_be_promoted)
    }

    /// The instances on a node that may already have the role that an action gives.
    fn rivals_on(
        &self,
        node: &str,
        action: &GraphAction,
        failed_probes: FailedProbes,
    ) -> impl Iterator<Item = Presence> {
        let (cib, is_start) = (&self.cib, action.to_task() == Task::Start);
        // Without fencing, a node that is silent counts as empty.
        let counts = self.occupancy().may_run_services(node)
            && (self.nodes.can_answer(&self.cib, node) || self.occupancy().accounts_for(node))
            && !(is_start && is_on(action, node));
        let state = status::find_state(cib, node).filter(|_| counts).into_iter();
        let histories = state.flat_map(|state| status::histories(cib, state));
        let competing = histories.filter(|(name, _)| competes(name, action));
        competing.map(|(_, history)| self.cib.presence_in(history)).filter(move |it| {
            let is_unseen = self.is_unseen(node, *it)
                || failed_probes == FailedProbes::ProveNothing
                    && !is_start
                    && it.has_failed_to_look();
            let has_unknown_role = it.role() == Role::Stopped && it.may_be_active();
            let may_have_role = if is_start {
                it.may_be_active()
            } else {
                it.may_be_promoted() || is_unseen && has_unknown_role
            };
            // For an instance that the engine sees, `requires` decides whether anything waits for its fencing.
            may_have_role && (is_unseen || !self.plans.is_to_be_fenced(node))
        })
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
