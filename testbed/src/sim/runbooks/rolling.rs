//! Rolling restarts. The leader's decisions are real, and so is the departure of each node.

use lockstep_node::checks::Chore;
use lockstep_node::cluster::Cluster;
use lockstep_node::cluster::command::{Command, RolloutJob, RolloutStep};
use lockstep_node::cluster::nodes::rollout::{Rollout, Stage};
use lockstep_node::rollout::{Next, Situation};

use super::super::world::{MachineId, Part, World, note};
use super::RunbookEvent;

/// Pause between two looks at a rollout, in microseconds.
const LOOK_US: u64 = 1_000_000;

impl World {
    pub(super) fn begin_rollout(&mut self) {
        let Some((_, cluster)) = self.leading_state() else { return };
        let members =
            cluster.nodes().iter().filter(|(node, it)| it.online && !cluster.is_remote(node));
        let nodes = members.map(|(node, _)| node.clone()).collect();
        let step = RolloutStep::Begin { job: RolloutJob::default(), nodes };
        self.submit_soon(Command::Rollout { version: cluster.rollout().version, step });
        if self.runbooks.as_mut().is_some_and(|it| it.chore.replace(0).is_none()) {
            self.after_step(LOOK_US, RunbookEvent::Rollout);
        }
    }

    /// Takes the next step. When the faults are over, the operator cancels the rest.
    pub(super) fn look_at_rollout(&mut self) {
        self.after_step(LOOK_US, RunbookEvent::Rollout);
        let Some((_, cluster)) = self.leading_state() else { return };
        let rollout = cluster.rollout().clone();
        let step = if self.is_over() {
            rollout.is_unfinished().then_some(RolloutStep::Cancel)
        } else {
            self.decide_rollout(&rollout).or_else(|| self.do_chore(&rollout))
        };
        if let Some(step) = step {
            note!(self, "rolling restart: {step:?}");
            self.submit_soon(Command::Rollout { version: rollout.version, step });
        }
    }

    fn decide_rollout(&self, rollout: &Rollout) -> Option<RolloutStep> {
        let (leader, cluster) = self.leading_state().filter(|_| rollout.is_under_way())?;
        let status = &self.api_status(leader, rollout.turn.is_none())?;
        let silent = self.members().into_iter().filter(|at| !self.answers(leader, *at));
        let lacking_votes = &Vec::from_iter(silent.map(|at| self.machines[at].name.clone()));
        let now = self.time_at(leader).seconds;
        match (Situation { status, cib: cluster.cib(), lacking_votes, now }).next(rollout) {
            Next::Step(step) => Some(step),
            Next::Wait(_) => None,
        }
    }

    /// The part of the executor whose turn it is.
    fn do_chore(&mut self, rollout: &Rollout) -> Option<RolloutStep> {
        let node = &rollout.turn.as_ref()?.node;
        let machine = self.machine_of(node).filter(|at| self.machines[*at].executor.is_some())?;
        let present = self.process(machine, Part::Executor).life.to_string();
        match Chore::of(rollout, node)?.stage {
            Stage::Restarting { life } if life != present => return Some(RolloutStep::Rejoin),
            Stage::Restarting { .. } => {}
            _ => return Some(RolloutStep::Restart { life: present }),
        }
        if self.runbooks.as_mut()?.chore.replace(rollout.version) == Some(rollout.version) {
            return None;
        }
        if self.machines[machine].controller.is_some() {
            self.stop_unit(machine);
            self.start_unit(machine);
        } else {
            self.stop_worker(machine);
        }
        None
    }

    fn leading_state(&self) -> Option<(MachineId, &Cluster)> {
        let leader = self.leader()?;
        Some((leader, self.machines[leader].controller.as_ref()?.core.cluster()))
    }
}
