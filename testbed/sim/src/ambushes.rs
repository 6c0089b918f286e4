//! Provokes moments that seldom come by themselves, and strikes each of them where it is weakest.
//!
//! An [aimed strike](super::moments) waits for its moment, and is then any of some fifty faults and operations. So the
//! combinations that do harm stay rare. An ambush has all three parts: a cause, the moment that follows, and the strike.

use lockstep_consensus::group::Input as GroupInput;
use lockstep_consensus::random::Random;
use lockstep_consensus::types::{NodeId, Role};
use lockstep_model::orders::FENCE;

use super::cib::{Configuration, Resource, Shape};
use super::moments::Moment;
use super::script::Source;
use super::world::{Event, MachineId, Part, ServiceRole, World, note};

/// Ambushes that a seed chooses, per thousand. With all of them, the cluster would seldom get to work.
const CHOSEN: u64 = 350;
/// Time for which an ambush cuts a machine off, in microseconds: longer than an election, or the loss of a node, takes.
const CUT_OFF_US: u64 = 3_000_000;

/// A fault in three parts.
#[derive(Debug)]
pub(super) struct Ambush {
    name: &'static str,
    cause: fn(&mut World),
    moment: Moment,
    /// Greatest delay of the strike, in microseconds.
    within_us: u64,
    /// Gets the machine that the moment is about.
    strike: fn(&mut World, MachineId),
}

const AMBUSHES: &[Ambush] = &[
    Ambush {
        name: "a busy machine is lost, and its fencing fails",
        cause: World::lose_busy_machine,
        moment: Moment::Fencing,
        within_us: 0,
        strike: |w, _| w.fail_runs(FENCE),
    },
    Ambush {
        name: "a busy machine is lost, and all controllers die during its fencing",
        cause: World::lose_busy_machine,
        moment: Moment::Fencing,
        within_us: 600_000,
        strike: |w, _| w.kill_controllers(),
    },
    Ambush {
        name: "a resource is moved, and its stop fails",
        cause: |w| w.move_resource(|resource| resource.shape == Shape::Primitive),
        moment: Moment::Stop,
        within_us: 0,
        strike: |w, _| w.fail_runs("stop"),
    },
    Ambush {
        name: "all controllers die during a migration",
        cause: |w| w.move_resource(|resource| resource.can_migrate),
        moment: Moment::Migration,
        within_us: 600_000,
        strike: |w, _| w.kill_controllers(),
    },
    Ambush {
        name: "a reload favours another instance, and all controllers die during its promotion",
        cause: World::favour_another_instance,
        moment: Moment::Promotion,
        within_us: 400_000,
        strike: |w, _| w.kill_controllers(),
    },
    Ambush {
        name: "a voter restarts after its vote, and only reaches the other candidates",
        cause: World::cut_off_leader,
        moment: Moment::Vote,
        within_us: 0,
        strike: World::turn_election,
    },
    Ambush {
        name: "a leader that proposes a plan fails to hand over",
        cause: |w| w.move_resource(|_| true),
        moment: Moment::Plan,
        within_us: 0,
        strike: World::hand_over_in_vain,
    },
];

/// The ambushes of a run.
#[derive(Debug)]
pub(super) struct Ambushes {
    random: Random,
    chosen: Vec<&'static Ambush>,
    /// The ambush whose cause has struck.
    waiting: Option<&'static Ambush>,
}

impl Ambushes {
    /// Chooses the ambushes of a seed, and adds the resources that their causes need to its configuration.
    pub(super) fn new(seed: u64, configuration: &mut Configuration) -> Self {
        let mut random = Random::new(seed ^ 0xa3_b054);
        let promotable = configuration.draw_shaped(Shape::Promotable(2), &mut random);
        configuration.add_resource(promotable);
        let primitive = configuration.draw_shaped(Shape::Primitive, &mut random);
        configuration.add_resource(Resource { can_migrate: true, ..primitive });
        let chosen = AMBUSHES.iter().filter(|_| random.per_mille(CHOSEN)).collect();
        Self { random, chosen, waiting: None }
    }
}

impl World {
    /// Causes the moment of an ambush, and schedules the next one.
    pub(super) fn lay_ambush(&mut self) {
        let may_strike = self.is_trouble() && self.may_lose_machines();
        let Some(ambushes) = self.ambushes.as_mut().filter(|_| may_strike) else { return };
        let drawn = ambushes.random.pick(&ambushes.chosen).copied();
        let chosen = self.choices.entry("what", drawn, AMBUSHES.iter(), |it| it.name.into());
        let Some(ambush) = chosen else { return };
        ambushes.waiting = Some(ambush);
        let wait = CUT_OFF_US + ambushes.random.below(CUT_OFF_US);
        self.after(wait, Event::Turn(Source::Ambush));
        note!(self, "AMBUSH: {}", ambush.name);
        (ambush.cause)(self);
    }

    /// Schedules the strike of an ambush that waits for this moment.
    pub(super) fn spring_ambush(&mut self, moment: Moment, machine: MachineId) {
        let Some(ambushes) = &mut self.ambushes else { return };
        if let Some(ambush) = ambushes.waiting.take_if(|ambush| ambush.moment == moment) {
            let wait = ambushes.random.below(ambush.within_us + 1);
            self.after(wait, Event::Ambush(ambush, machine));
        }
    }

    pub(super) fn strike_from_ambush(&mut self, ambush: &Ambush, machine: MachineId) {
        if self.is_trouble() {
            note!(self, "FAULT: {}", ambush.name);
            self.summary.faults += 1;
            self.note_trouble(ambush.name);
            (ambush.strike)(self, machine);
        }
    }

    fn lose_busy_machine(&mut self) {
        let machines = 0..self.machines.len();
        let busy: Vec<_> = machines.filter(|at| !self.machines[*at].services.is_empty()).collect();
        let drawn = self.random.pick(&busy);
        match self.choices.entry("machine", drawn, busy.iter(), |at| format!("n{}", *at + 1)) {
            Some(&victim) if self.detail_per_mille("power_cut", 500) => {
                self.lose_power(victim, false)
            }
            Some(&victim) => self.isolate(victim, false, 2 * CUT_OFF_US),
            None => {}
        }
    }

    /// The index of a random resource that fits.
    fn resource_that(&mut self, fits: fn(&Resource) -> bool) -> Option<usize> {
        let resources = &self.configuration.resources;
        let places: Vec<_> = (0..resources.len()).filter(|at| fits(&resources[*at])).collect();
        let drawn = self.random.pick(&places).copied();
        self.choices.entry("resource", drawn, places.into_iter(), |at| resources[*at].id.clone())
    }

    fn move_resource(&mut self, fits: fn(&Resource) -> bool) {
        let Some(at) = self.resource_that(fits) else { return };
        let (id, node) = (self.configuration.resources[at].id.clone(), self.some_node());
        self.configuration.preferences.insert(id, (node, 1_500));
        self.replace_configuration();
    }

    /// Gives the highest promotion score to an instance that is running unpromoted.
    fn favour_another_instance(&mut self) {
        let at = self.resource_that(|resource| matches!(resource.shape, Shape::Promotable(2..)));
        let Some(at) = at else { return };
        let instance = format!("{}i:", self.configuration.resources[at].id);
        let is_unpromoted = |node: &String| {
            let mut services =
                self.machine_of(node).into_iter().flat_map(|at| &self.machines[at].services);
            services
                .any(|(name, role)| name.starts_with(&instance) && *role == ServiceRole::Started)
        };
        if let Some(node) = self.configuration.nodes.iter().position(is_unpromoted) {
            self.configuration.resources[at].favourite = node;
            self.replace_configuration();
        }
    }

    fn cut_off_leader(&mut self) {
        if let Some(leader) = self.leader() {
            self.isolate(leader, true, 2 * CUT_OFF_US);
        }
    }

    /// Restarts a voter, cuts off its candidate, and ends all other cuts. The vote is still on its way.
    fn turn_election(&mut self, voter: MachineId) {
        self.network.heal();
        for machine in 0..self.scenario.controllers {
            let controller = self.machines[machine].controller.as_ref();
            if controller.is_some_and(|controller| controller.role.role == Role::Candidate) {
                self.isolate(machine, true, CUT_OFF_US);
            }
        }
        self.restart_controller(voter);
    }

    /// Has a leader hand over to a controller that is cut off. It refuses all proposals until it gives that up.
    fn hand_over_in_vain(&mut self, leader: MachineId) {
        let successor = (leader + 1) % self.scenario.voters;
        self.isolate(successor, true, CUT_OFF_US);
        let input = GroupInput::TransferLeader { id: self.number(), to: successor as NodeId + 1 };
        self.after(0, Event::GroupInput(self.process(leader, Part::Controller), input));
    }
}
