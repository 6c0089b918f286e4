//! The waits that follow from the replicated state and the open orders. They hold for a leader and for a sandbox.

use std::collections::BTreeMap;

use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::task::Task;

use super::Wait;
use crate::cluster::Cluster;
use crate::cluster::plan::action::{migration_target, resource, waits_for_probes};
use crate::cluster::queries::former_relatives::FormerRelatives;
use crate::cluster::queries::obstacles::Obstacle;
use crate::controller::assignment;
use crate::controller::lead::limits::{Jobs, Limits};
use crate::controller::lead::open_orders::OpenOrder;
use crate::orders::OrderKey;

pub(super) struct Gate<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) limits: Limits<'a>,
    pub(super) open_orders: &'a BTreeMap<OrderKey, OpenOrder>,
    pub(super) former_relatives: &'a FormerRelatives,
    /// A node for whose reports all starts wait.
    pub(super) awaited: Option<&'a str>,
}

impl Gate<'_> {
    /// The first reason for which an action that is due has to wait, while these jobs are under way.
    pub(super) fn wait(&self, synapse: u32, jobs: &Jobs) -> Option<Wait> {
        let action = self.limits.transition.action(synapse);
        self.wait_for_results(synapse)
            .or_else(|| self.limits.hold(action, jobs, self.open_orders))
            .or_else(|| self.wait_for_instances(synapse))
            .or_else(|| self.wait_for_nodes(action))
    }

    /// Waits for results that the graph does not show as inputs.
    fn wait_for_results(&self, synapse: u32) -> Option<Wait> {
        let transition = self.limits.transition;
        let action = transition.action(synapse);
        if let Some(running) = self.former_relatives.awaited_by(transition, synapse) {
            let resource = resource(transition.action(running)).unwrap_or_default().to_owned();
            return Some(Wait::FormerRelative { resource });
        }
        // A probe that is held back may be waiting for this action. It can only show a primary of its own resource.
        let counts = |probe: u32| {
            self.former_relatives.awaited_by(transition, probe).is_none()
                || action.to_task() == Task::Promote
                    && resource(transition.action(probe)) == resource(action)
        };
        if waits_for_probes(action) && transition.probes_for(synapse).any(counts) {
            return Some(Wait::Probes);
        }
        let builds_on_others =
            matches!(action.to_task(), Task::Start | Task::Promote | Task::MigrateTo);
        let node = self.awaited.filter(|_| builds_on_others)?;
        Some(Wait::News { node: node.to_owned() })
    }

    /// Waits while an instance of the action's service may run where the plan does not expect it.
    fn wait_for_instances(&self, synapse: u32) -> Option<Wait> {
        let transition = self.limits.transition;
        if transition.forgets_too_early(synapse) {
            return Some(Wait::Stop);
        }
        let action = transition.action(synapse);
        let (obstacle, resource) =
            (self.cluster.obstacle_to(action)?, resource(action)?.to_owned());
        Some(match obstacle {
            Obstacle::Rival(node) => Wait::Unseen { node: node.to_owned(), resource },
            Obstacle::Migration(node) => Wait::Migration { node: node.to_owned(), resource },
        })
    }

    /// Waits for a node that has to rename a service, is to leave, or is the target of a migration.
    fn wait_for_nodes(&self, action: &GraphAction) -> Option<Wait> {
        let cluster = self.cluster;
        let executor = assignment::executor_of(action);
        if let Some(node) = executor.filter(|it| cluster.nodes.has_open_rename(it))
            && action.kind == GraphActionKind::Resource
        {
            return Some(Wait::Rename { node: node.to_owned() });
        }
        if let Some(node) =
            cluster.unclear_leaver(action).or_else(|| cluster.leaver_with_connection(action))
        {
            return Some(Wait::NodeIsBusy { node: node.to_owned() });
        }
        // The engine does not order this after the start of that connection. Without one, no plan would fence the target.
        let node = migration_target(action)
            .filter(|it| cluster.is_remote(it) && cluster.connection(it).is_none())?;
        Some(Wait::Arrival { node: node.to_owned() })
    }
}
