//! The operations of the API, by the names that requests give them.

use lockstep_engine::time::{Date, Timestamp};
use lockstep_model::cluster::command::{Cleanup, Lifetime};
use lockstep_model::operation::{NodeState, Operation, Relocation, Scope};
use serde::Deserialize;
use utoipa::ToSchema;

use super::Supposition;

/// A restart ends by itself after this time, in seconds, even if the page that began it is closed.
const RESTART_S: u32 = 300;

/// What to do with a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub(in crate::server::http) enum Verb {
    /// Stop it, and keep it stopped.
    Stop,
    /// Let it run again.
    Start,
    /// Stop it for a restart: for at most 5 minutes, or until `resume`.
    Restart,
    /// End the stop of `restart`.
    Resume,
    /// Prefer `node` until `clear`; without it, the best node besides the present one.
    Move,
    /// Remove what `move` has added.
    Clear,
    /// Let the cluster manage it again.
    Manage,
    /// Forget its failures. `POST /v1/cleanup` carries this out.
    Cleanup,
}

impl Supposition {
    /// The operations that it asks for; that on a resource comes last.
    pub(super) fn operations(&self, now: Timestamp) -> Vec<Operation> {
        let states = [
            (&self.standby, NodeState::Standby(Lifetime::Permanent)),
            (&self.online, NodeState::Online),
            (&self.maintenance, NodeState::Maintenance),
            (&self.ready, NodeState::Ready),
        ];
        let switches = states.into_iter().filter_map(|(node, state)| {
            Some(Operation::Switch { nodes: vec![node.clone()?], state })
        });
        switches.chain(self.on_resource(now)).collect()
    }

    fn on_resource(&self, now: Timestamp) -> Option<Operation> {
        let (resource, node) = (self.resource.clone()?, self.node.clone());
        Some(match self.operation? {
            Verb::Stop => Operation::Stop(resource),
            Verb::Start => Operation::Start(resource),
            Verb::Restart => Operation::Restart { resource, node: None, limit_s: Some(RESTART_S) },
            Verb::Resume => Operation::Resume(resource),
            Verb::Move => {
                let end = |more| Timestamp { seconds: now.seconds + i64::from(more), ..now };
                let until = self.seconds.map(|more| Date::new(end(more)));
                let relocation =
                    Relocation { until, ..Relocation::new(&resource, node.as_deref()) };
                Operation::Move { relocation, force: false }
            }
            Verb::Clear => Operation::Clear { resource, node, scope: Scope::Whole },
            Verb::Manage => Operation::Manage(resource),
            Verb::Cleanup => {
                Operation::CleanUp(Cleanup { resource: Some(resource), node, ..Cleanup::default() })
            }
        })
    }
}

#[cfg(test)]
mod tests;
