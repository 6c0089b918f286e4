//! Predicts what `no-quorum-policy` does to a node, with the plan that its controller would make.

use lockstep_base::moment::Moment;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::time::Timestamp;

use super::Goal;
use super::plan::Situation;
use super::steps::Attempt;
use crate::cluster::Cluster;
use crate::controller::forecast::resets_without_quorum;
use crate::orders::Roles;

/// What happens on a node without a quorum.
#[derive(Debug)]
pub enum PolicyEffect {
    /// These stops and demotions.
    Steps(Vec<GraphAction>),
    /// The node has to fence itself. Only a controller can do that.
    FenceSelf,
}

/// The effect on a node whose services are as the state says.
pub fn foresee_policy(cluster: &Cluster, node: &str, now: Timestamp) -> PolicyEffect {
    if resets_without_quorum(cluster) {
        return PolicyEffect::FenceSelf;
    }
    let roles = &Roles::new();
    let situation = Situation { cluster, node, inventory: None, roles, is_log_outdated: false };
    let attempt = Attempt { incarnation: 0, since_ms: 0, number: 0, transition: cluster.planned() };
    let now = Moment { monotonic_ms: 0, at: now.seconds, utc_offset: now.offset };
    match situation.plan(cluster.policy(), Goal::Policy, attempt, now) {
        Ok(steps) => PolicyEffect::Steps(steps.all.into_iter().map(|step| step.action).collect()),
        Err(_) => PolicyEffect::FenceSelf,
    }
}
