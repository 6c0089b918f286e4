//! Tests the promises of `status` on a cluster that has settled.
//!
//! Something breaks and stays broken. Then a machine is lost: if `status` said that the cluster survives that, all
//! services have to come back. At last an operator carries out the remedies of `status`, until all services run.

mod damage;
mod half_broken;
mod operator;

use std::collections::{BTreeMap, BTreeSet};

use lockstep_consensus::random::Random;

use super::Simulation;
use super::bugs::Bug;
use super::check::STATUS_RULE;
use super::excuses::Excuse;
use super::mode::{Faults, Mode, Setup};
use super::scenario::{Profile, Scenario};
use super::script::Choices;
use super::world::{MachineId, Phase, ServiceRole, World, note};
use damage::{Damage, SHORT_NOTICE_US};
use operator::Operator;

/// Runs of the mixed mode that have an aftermath, per thousand.
const SHARE: u64 = 300;

/// Least and greatest time from the loss of a machine to the verdict, in microseconds.
const RECOVERY_US: (u64, u64) = (15_000_000, 60_000_000);

/// Seconds within which a date may fall into the time of the damage.
const NEAR_S: i64 = 40;

/// Duration of the faults in a run that is about its aftermath, in microseconds.
const BRIEF_TROUBLE_US: u64 = 8_000_000;

/// A cluster for [`Mode::Advice`].
pub(super) fn world(simulation: &Simulation, setup: Setup, choices: Choices) -> World {
    let simulation = Simulation { profile: Some(Profile::Mixed), ..simulation.clone() };
    let mut world = World::new(&simulation, setup, choices);
    world.scenario.trouble_us = world.choices.setting("brief_trouble_us", BRIEF_TROUBLE_US);
    world
}

/// The state of an aftermath. It has dice of its own, so that a seed's run up to here does not depend on it.
pub(super) struct Aftermath {
    random: Random,
    damage: Option<Damage>,
    before: Option<half_broken::Before>,
    stage: Stage,
    /// Whether a machine may be stopped during maintenance, instead of being lost.
    may_stop_machine: bool,
    /// How a given configuration was before the damage. Many of them forbid that every service runs.
    usual: Option<Usual>,
}

struct Usual {
    roles: BTreeMap<String, ServiceRole>,
    /// The texts of the problems.
    problems: BTreeSet<String>,
}

enum Stage {
    /// A date or an agent's attribute is about to change the plan. The damage would be blamed for that.
    Waiting {
        until_us: u64,
    },
    /// The cluster has time to notice the damage. It may have promised something before.
    Damaged {
        until_us: u64,
        was_promised: bool,
    },
    /// A machine is gone, and these services have to come back.
    Lost {
        machine: MachineId,
        at_us: u64,
        promised: BTreeMap<String, ServiceRole>,
        /// Number of acknowledged changes at that time. An operator's change that lands later voids the promise.
        changes: u64,
    },
    /// Lockstep is being stopped on a machine, which leaves its services behind.
    Stopping {
        until_us: u64,
    },
    Repairing(Operator),
}

impl Aftermath {
    pub(super) fn of(
        simulation: &Simulation,
        setup: Setup,
        scenario: &Scenario,
        choices: &mut Choices,
    ) -> Option<Self> {
        let mut random = Random::new(simulation.seed ^ 0x0af7_e4a7);
        let is_drawn = simulation.mode.is_mixed() && random.per_mille(SHARE);
        let is_wanted = is_drawn
            || simulation.mode == Mode::Advice
            || matches!(
                simulation.bug,
                Some(Bug::StaleReserve | Bug::WrongRemedy | Bug::NoReports)
            );
        let stage = Stage::Damaged { until_us: 0, was_promised: false };
        let may_fail = scenario.profile == Profile::Mixed && setup.faults != Faults::Harmless;
        (may_fail && choices.feature("aftermath", is_wanted)).then_some(Self {
            random,
            damage: None,
            before: None,
            stage,
            may_stop_machine: simulation.mode == Mode::Advice,
            usual: None,
        })
    }
}

impl World {
    /// Continues a run that has settled, if it has an aftermath.
    pub(super) fn begin_aftermath(&mut self) {
        if self.aftermath.is_none() {
            return;
        }
        self.phase = Phase::Aftermath;
        if self.awaits_news() {
            return self
                .enter(Stage::Waiting { until_us: self.now + 2 * NEAR_S as u64 * 1_000_000 });
        }
        self.begin_damage();
    }

    fn awaits_news(&self) -> bool {
        self.awaits_date() || self.has_unanswered_attribute()
    }

    fn awaits_date(&self) -> bool {
        self.leader().is_some_and(|leader| {
            let controller = self.machines[leader].controller.as_ref();
            let plan = controller.and_then(|it| it.core.cluster().transition());
            let date = plan.and_then(|plan| plan.graph.attributes.recheck_by);
            date.is_some_and(|date| date < self.time_at(leader).seconds + NEAR_S)
        })
    }

    fn begin_damage(&mut self) {
        // A fault of the trouble that has found no write since would be a second damage.
        for machine in &self.machines {
            machine.log_disk.spare_next_sync();
            machine.journal_disk.spare_next_sync();
        }
        self.note_usual();
        let was_promised =
            self.bug == Some(Bug::StaleReserve) && self.promise_of_survival().is_some();
        let until_us = self.now + self.do_damage();
        self.enter(Stage::Damaged { until_us, was_promised });
    }

    pub(super) fn follow_aftermath(&mut self) {
        let Some(aftermath) = &self.aftermath else { return };
        match &aftermath.stage {
            Stage::Waiting { until_us }
                if self.now < *until_us && (self.awaits_news() || self.unsettled().is_some()) => {}
            Stage::Waiting { .. } => self.begin_damage(),
            Stage::Damaged { until_us, .. } if self.now < *until_us => {}
            &Stage::Damaged { was_promised, .. } if self.has_unchecked_machine() => {
                self.check_machines();
                self.enter(Stage::Damaged { until_us: self.now + SHORT_NOTICE_US, was_promised });
            }
            Stage::Damaged { .. } if self.damage() == Some(Damage::Maintenance) => {
                let machine = self.any_controller().unwrap_or_default();
                self.stop_unit(machine);
                self.enter(Stage::Stopping { until_us: self.now + RECOVERY_US.0 });
            }
            Stage::Stopping { until_us } if self.now < *until_us => {}
            Stage::Stopping { .. } => self.begin_repair(),
            &Stage::Damaged { was_promised, .. } => {
                self.check_lasting_grey();
                self.lose_machine(was_promised);
            }
            Stage::Lost { at_us, .. } if self.now < at_us + RECOVERY_US.0 => {}
            Stage::Lost { changes, .. } if *changes != self.summary.acknowledged => {
                self.begin_repair();
            }
            Stage::Lost { machine, at_us, promised, .. } => {
                let roles = self.roles();
                match promised.iter().find(|(service, role)| roles.get(*service) < Some(role)) {
                    None => self.begin_repair(),
                    Some(_) if self.now < at_us + RECOVERY_US.1 => {}
                    Some((service, role)) => {
                        let what = format!(
                            "the cluster was to survive the loss of n{}, and {service} is not {role:?} again",
                            machine + 1
                        );
                        self.violate(STATUS_RULE, what);
                    }
                }
            }
            Stage::Repairing(_) => self.follow_remedies(),
        }
    }

    fn note_usual(&mut self) {
        let leader = self.leader().filter(|_| self.configuration.case.is_some());
        let usual = leader.and_then(|leader| self.whole_status(leader)).map(|status| Usual {
            roles: self.roles(),
            problems: status.problems.into_iter().map(|problem| problem.text).collect(),
        });
        if let Some(aftermath) = &mut self.aftermath {
            aftermath.usual = usual;
        }
    }

    fn begin_repair(&mut self) {
        self.enter(Stage::Repairing(Operator::new(self.now)));
    }

    fn lose_machine(&mut self, was_promised: bool) {
        let promise = self.promise_of_survival();
        let is_promised = was_promised || promise.is_some();
        let mut promised = if is_promised { self.roles() } else { BTreeMap::new() };
        // A bundle survives with fewer replicas, like a clone. The service inside of it stays promised.
        promised.retain(|service, _| {
            !self
                .checks
                .excuses
                .grant(Excuse::ReplicaUnpromised, self.configuration.is_replica(service))
        });
        let needs_score = promise.is_some_and(|text| text.contains("promotion score"));
        if self.checks.excuses.grant(Excuse::ScoreNeeded, needs_score) {
            // The status has said what a promotion depends on.
            promised.values_mut().for_each(|role| *role = (*role).min(ServiceRole::Started));
        }
        let damaged =
            self.damage().and_then(Damage::victim).filter(|_| self.aftermath_draws(4) > 0);
        let machine = damaged.unwrap_or_else(|| self.any_in_service());
        let count = self.machines.len();
        let machine = self.choices.setting_if("lost_for_good", machine, |at| *at < count);
        note!(
            self,
            "AFTERMATH: n{} is lost for good; survival is promised: {is_promised}",
            machine + 1
        );
        // A guest has no hardware. One that does not come back with its machine is a damage.
        if !self.is_guest(machine) {
            self.machines[machine].unplugged_until = self.now + self.scenario.settle_us;
        }
        self.power_off(machine);
        let changes = self.summary.acknowledged;
        self.enter(Stage::Lost { machine, at_us: self.now, promised, changes });
    }

    /// The words with which a controller says that the cluster survives the loss of any one machine, if it does.
    fn promise_of_survival(&mut self) -> Option<String> {
        let reserve =
            self.any_controller().and_then(|machine| self.whole_status(machine))?.reserve?;
        reserve.machines.iter().all(|machine| machine.survived).then_some(reserve.text)
    }

    /// The highest role that each service really has.
    fn roles(&self) -> BTreeMap<String, ServiceRole> {
        let mut roles = BTreeMap::new();
        for (name, role) in self.machines.iter().flat_map(|machine| &machine.services) {
            let best =
                roles.entry(name.split(':').next().unwrap_or_default().to_owned()).or_insert(*role);
            *best = (*best).max(*role);
        }
        roles
    }

    fn any_controller(&mut self) -> Option<MachineId> {
        let running: Vec<_> =
            (0..self.machines.len()).filter(|at| self.machines[*at].controller.is_some()).collect();
        running.get(self.aftermath_draws(running.len())).copied()
    }

    /// A machine whose executor runs.
    fn any_in_service(&mut self) -> MachineId {
        let running: Vec<_> =
            (0..self.machines.len()).filter(|at| self.machines[*at].executor.is_some()).collect();
        running.get(self.aftermath_draws(running.len())).copied().unwrap_or_default()
    }

    fn aftermath_draws(&mut self, below: usize) -> usize {
        self.aftermath.as_mut().map_or(0, |aftermath| aftermath.random.below(below as u64) as usize)
    }

    fn enter(&mut self, stage: Stage) {
        if let Some(aftermath) = &mut self.aftermath {
            aftermath.stage = stage;
        }
    }
}
