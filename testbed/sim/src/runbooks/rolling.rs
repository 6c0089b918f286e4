//! Rolling restarts. The leader's decisions are real, and so is the departure of each node.

use lockstep_daemon::analysis::rollout::{Next, Situation};
use lockstep_model::checks::Chore;
use lockstep_model::cluster::Cluster;
use lockstep_model::cluster::command::{Command, RolloutJob, RolloutStep};
use lockstep_model::cluster::rollout::{Rollout, Stage};

use super::super::excuses::Excuse;
use super::super::world::{MachineId, Part, Phase, Process, World, note};
use super::RunbookEvent;

const RULE: &str = "6 (it converges)";

/// Pause between two looks at a rollout, in microseconds.
const LOOK_US: u64 = 1_000_000;

#[derive(Default)]
pub(super) struct Rolling {
    /// The executor that has last stopped its machine for a restart, and the version of that chore.
    chore: Option<(Process, u64)>,
    /// The version before the last restart. That one comes after the faults, and has to finish.
    before_last: Option<u64>,
}

impl World {
    pub(super) fn begin_rollout(&mut self) {
        let Some((_, cluster)) = self.leading_state() else { return };
        let members =
            cluster.nodes().iter().filter(|(node, it)| it.online && !cluster.is_remote(node));
        let nodes = members.map(|(node, _)| node.clone()).collect();
        let step = RolloutStep::Begin { job: RolloutJob::default(), nodes };
        self.submit_soon(Command::Rollout { version: cluster.rollout().version, step });
        if let Some(runbooks) = self.runbooks.as_mut().filter(|it| it.rolling.is_none()) {
            runbooks.rolling = Some(Rolling::default());
            self.after_step(LOOK_US, RunbookEvent::Rollout);
        }
    }

    /// An operator who has tried a restart during the faults does so again afterwards. Returns whether that has yet to
    /// begin.
    pub(crate) fn begin_last_rollout(&mut self) -> bool {
        let version = self.leading_state().map(|(_, cluster)| cluster.rollout().version);
        let Some(rolling) = self.rolling() else { return false };
        if rolling.before_last.is_none() {
            rolling.before_last = version;
            self.phase = Phase::Healed { until: self.now + self.scenario.settle_us };
        } else if rolling.before_last != version {
            return false;
        } else if self.is_overdue() {
            self.violate(RULE, "a rolling restart does not begin".into());
        }
        self.begin_rollout();
        true
    }

    pub(super) fn look_at_rollout(&mut self) {
        self.after_step(LOOK_US, RunbookEvent::Rollout);
        let Some((_, cluster)) = self.leading_state() else { return };
        let rollout = cluster.rollout().clone();
        let is_last = self.rolling().is_some_and(|it| it.before_last.is_some());
        // To the engine, a node that is shutting down looks like a circle, too.
        let awaits_rest =
            rollout.turn.as_ref().is_none_or(|it| !matches!(it.stage, Stage::Restarting { .. }));
        let is_given_up = rollout.is_unfinished()
            && self.is_over()
            && (rollout.stopped.is_some() || awaits_rest && self.has_no_rest());
        let step = match self.decide_rollout(&rollout) {
            _ if self.checks.excuses.grant(Excuse::RolloutCancelled, is_given_up) => {
                Some(RolloutStep::Cancel)
            }
            Some(Next::Step(RolloutStep::Stop { why })) if is_last => {
                return self.violate(RULE, format!("a rolling restart stops: {why}"));
            }
            Some(Next::Step(step)) => Some(step),
            Some(Next::Wait(why)) if self.is_over() && why.contains("cannot be spared") => {
                self.checks.excuses.count(Excuse::RolloutCancelled);
                Some(RolloutStep::Cancel)
            }
            Some(Next::Wait(why)) => {
                note!(self, "rolling restart: {why}");
                self.do_chore(&rollout)
            }
            None => self.do_chore(&rollout),
        };
        if let Some(step) = step {
            note!(self, "rolling restart: {step:?}");
            self.submit_soon(Command::Rollout { version: rollout.version, step });
        }
    }

    fn decide_rollout(&self, rollout: &Rollout) -> Option<Next> {
        let (leader, cluster) = self.leading_state().filter(|_| rollout.is_under_way())?;
        let status = &self.api_status(leader, rollout.turn.is_none())?;
        let silent = self.members().into_iter().filter(|at| !self.answers(leader, *at));
        let lacking_votes = &Vec::from_iter(silent.map(|at| self.machines[at].name.clone()));
        let now = self.time_at(leader).seconds;
        Some(Situation { status, cib: cluster.cib(), lacking_votes, now }.next(rollout))
    }

    /// The part of the executor whose turn it is.
    fn do_chore(&mut self, rollout: &Rollout) -> Option<RolloutStep> {
        let node = &rollout.turn.as_ref()?.node;
        let machine = self.machine_of(node).filter(|at| self.machines[*at].executor.is_some())?;
        let executor = self.process(machine, Part::Executor);
        let present = executor.life.to_string();
        match Chore::of(rollout, node)?.stage {
            Stage::Restarting { life } if life != present => return Some(RolloutStep::Rejoin),
            Stage::Restarting { .. } => {}
            _ => return Some(RolloutStep::Restart { life: present }),
        }
        let chore = (executor, rollout.version);
        if self.rolling()?.chore.replace(chore) == Some(chore) {
            return None;
        }
        if self.machines[machine].controller.is_some() && self.members().contains(&machine) {
            self.stop_unit(machine);
            self.start_unit(machine);
        } else {
            self.stop_worker(machine);
        }
        None
    }

    fn rolling(&mut self) -> Option<&mut Rolling> {
        self.runbooks.as_mut()?.rolling.as_mut()
    }

    fn leading_state(&self) -> Option<(MachineId, &Cluster)> {
        let leader = self.leader()?;
        Some((leader, self.machines[leader].controller.as_ref()?.core.cluster()))
    }
}
