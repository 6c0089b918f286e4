//! The faults: a table with an entry for each. Each seed has its own choice of them.

use std::collections::BTreeSet;

use lockstep_consensus::group::Input as GroupInput;

use super::network::{Cut, End};
use super::script::Source;
use super::world::{Event, MachineId, Part, Phase, World, note};

/// One kind of fault.
pub(super) struct Fault {
    pub(super) name: &'static str,
    /// Weight with which it is chosen among the others.
    weight: u64,
    /// Whether services have nothing to do with it: then none of them may end because of it.
    pub(super) spares_services: bool,
    strike: fn(&mut World),
}

const fn fault(
    name: &'static str,
    weight: u64,
    spares_services: bool,
    strike: fn(&mut World),
) -> Fault {
    Fault { name, weight, spares_services, strike }
}

const WRONG_CLOCK: Fault = fault("a clock jumps", 2, true, |w| {
    let victim = w.some_machine();
    w.set_clock_wrong(victim);
});
const DAMAGED_LOG: Fault = fault("a controller's log is damaged", 2, true, |w| {
    let victim = w.some_controller();
    w.damage_log(victim);
});
const DAMAGED_JOURNAL: Fault = fault("an executor's journal is damaged", 1, false, |w| {
    let victim = w.some_machine();
    w.damage_journal(victim);
});

/// The faults that the years bring.
pub(super) const WEAR: [Fault; 3] = [DAMAGED_LOG, WRONG_CLOCK, DAMAGED_JOURNAL];

/// All kinds of faults.
pub(super) const FAULTS: &[Fault] = &[
    fault("a controller dies", 3, true, |w| {
        let victim = w.some_controller();
        w.kill_controller(victim, false);
    }),
    fault("a controller dies while it writes", 3, true, |w| {
        let victim = w.some_controller();
        w.kill_controller(victim, true);
    }),
    fault("all controllers die", 1, true, World::kill_controllers),
    fault("an executor dies", 2, false, |w| {
        let victim = w.some_machine();
        w.kill_executor(victim, false);
    }),
    fault("an executor dies while it writes", 2, false, |w| {
        let victim = w.some_machine();
        w.kill_executor(victim, true);
    }),
    fault("an idle executor is started again", 1, true, |w| {
        let victim = w.some_machine();
        // One that waits for a result cannot know what became of it.
        if !w.is_busy(victim) && w.is_settled_enough() {
            w.restart_executor(victim);
        }
    }),
    fault("a machine loses its power", 3, false, |w| {
        let victim = w.some_machine();
        w.lose_power(victim, false);
    }),
    fault("a machine loses its power while it writes", 2, false, |w| {
        let victim = w.some_machine();
        w.lose_power(victim, true);
    }),
    fault("another machine takes a node's name", 2, false, |w| {
        let victim = w.some_machine();
        w.replace_machine(victim);
    }),
    fault("a controller stands still", 2, true, |w| {
        let victim = w.some_controller();
        w.pause(victim, Some(Part::Controller));
    }),
    fault("an executor stands still", 2, false, |w| {
        let victim = w.some_machine();
        w.pause(victim, Some(Part::Executor));
    }),
    fault("a machine stands still", 2, false, |w| {
        let victim = w.some_machine();
        w.pause(victim, None);
    }),
    fault("a machine is cut off", 2, false, |w| {
        let victim = w.some_machine();
        w.isolate_for_a_while(victim, false);
    }),
    fault("a controller is cut off from the others", 2, true, |w| {
        let victim = w.some_controller();
        w.isolate_for_a_while(victim, true);
    }),
    fault("the network splits", 2, false, |w| w.split(false)),
    fault("the controllers split", 1, true, |w| w.split(true)),
    fault("all machines are cut off", 1, false, |w| w.scatter(false)),
    fault("no controller reaches another", 1, true, |w| w.scatter(true)),
    fault("a way is cut in one direction", 2, false, |w| {
        w.one_way(false);
    }),
    fault("a way between controllers is cut in one direction", 1, true, |w| {
        w.one_way(true);
    }),
    fault("only one machine reaches both sides", 1, false, |w| {
        w.bridge(false);
    }),
    fault("only one controller reaches both sides", 1, true, |w| {
        w.bridge(true);
    }),
    fault("the network flaps", 1, false, |w| w.flap(false)),
    fault("the controllers' network flaps", 1, true, |w| w.flap(true)),
    fault("a connection breaks", 2, true, |w| w.break_link()),
    fault("a controller hears that a peer hung up", 1, true, |w| {
        let (at, peer) = (w.some_controller(), w.some_controller());
        let process = w.process(at, Part::Controller);
        if at != peer {
            let input = GroupInput::PeerClosed(peer as u64 + 1);
            w.after(1, Event::GroupInput(process, input));
        }
    }),
    fault("a controller's disk fills up", 1, true, |w| {
        let victim = w.some_controller();
        let room = w.detail_below("room", 4_000);
        w.machines[victim].log_disk.set_room(Some(room));
        w.until(4_000_000, Ending::Room(victim));
    }),
    fault("an executor's disk fills up", 1, false, |w| {
        let victim = w.some_machine();
        let room = w.detail_below("room", 800);
        w.machines[victim].journal_disk.set_room(Some(room));
        w.until(3_000_000, Ending::Room(victim));
    }),
    fault("a disk is slow", 1, true, |w| {
        let victim = w.some_controller();
        w.machines[victim].disk_slowness = w.choices.detail("factor", 20 + w.random.below(200));
        w.until(5_000_000, Ending::FastDisk(victim));
    }),
    fault("a controller's disk fails", 1, true, |w| {
        let victim = w.some_controller();
        let changes = w.detail_below("writes", 6);
        w.machines[victim].log_disk.die_after(changes);
    }),
    WRONG_CLOCK,
    DAMAGED_LOG,
    DAMAGED_JOURNAL,
    fault("a service dies", 3, false, |w| {
        let victim = w.some_machine();
        let all = w.machines[victim].services.keys();
        let services = Vec::from_iter(all.filter(|it| w.is_watched(it)).cloned());
        if let Some(service) = w.detail_among("service", &services) {
            w.deactivate(victim, &service, "died");
        }
    }),
    fault("no fence device can be reached", 1, false, |w| {
        w.no_fencing_until = w.now + w.detail_below("for_us", 15_000_000);
    }),
];

/// The change that ends a fault.
#[derive(Clone, Debug)]
pub(super) enum Ending {
    /// Open the links again.
    Mend(Cut),
    /// Cut the links again, this many more times.
    Flap(Cut, u64),
    /// Make room on a machine's disks.
    Room(MachineId),
    /// Make a machine's disks fast again.
    FastDisk(MachineId),
}

impl World {
    /// Starts one fault, and schedules the next one.
    pub(super) fn strike(&mut self) {
        if !self.is_trouble() {
            return;
        }
        self.after_about(self.scenario.fault_us, Event::Turn(Source::Fault));
        let choice = &self.scenario.faults;
        let weights: u64 = choice.iter().map(|at| FAULTS[*at].weight).sum();
        let mut ticket = self.random.below(weights);
        let chosen = self.scenario.faults.iter().find(|at| {
            let weight = FAULTS[**at].weight;
            let hit = ticket < weight;
            ticket = ticket.saturating_sub(weight);
            hit
        });
        self.strike_chosen(chosen.map(|at| &FAULTS[*at]));
    }

    /// Starts the drawn fault, or the one that a script names.
    pub(super) fn strike_chosen(&mut self, drawn: Option<&Fault>) {
        if let Some(fault) = self.choices.entry("what", drawn, FAULTS.iter(), |it| it.name.into()) {
            self.strike_once(fault);
        }
    }

    /// Starts a fault.
    pub(super) fn strike_once(&mut self, fault: &Fault) {
        note!(self, "FAULT: {}", fault.name);
        self.summary.faults += 1;
        self.note_trouble(fault.name);
        (fault.strike)(self);
    }

    fn until(&mut self, most: u64, ending: Ending) {
        let wait = self.detail_below("for_us", most);
        self.after(wait, Event::FaultEnds(ending));
    }

    pub(super) fn fault_ends(&mut self, ending: Ending) {
        if !self.is_trouble() {
            // All of it ended when the world healed.
            return;
        }
        match ending {
            Ending::Mend(cut) => self.network.mend(&cut),
            Ending::Flap(cut, times) => {
                self.network.cut(&cut);
                let wait = 50_000 + self.random.below(800_000);
                self.after(wait, Event::FaultEnds(Ending::Mend(cut.clone())));
                if times > 0 {
                    let wait = wait + 50_000 + self.random.below(800_000);
                    self.after(wait, Event::FaultEnds(Ending::Flap(cut, times - 1)));
                }
            }
            Ending::Room(machine) => {
                self.machines[machine].log_disk.set_room(None);
                self.machines[machine].journal_disk.set_room(None);
            }
            Ending::FastDisk(machine) => self.machines[machine].disk_slowness = 1,
        }
    }

    /// The leader is where it hurts most.
    fn some_controller(&mut self) -> MachineId {
        let aimed = self.aimed_machine();
        if let Some(machine) = aimed.filter(|machine| *machine < self.scenario.controllers) {
            return machine;
        }
        let anyone = self.random.below(self.scenario.controllers as u64) as usize;
        let leader = self.detail_per_mille("leader", 500).then(|| self.leader()).flatten();
        leader.unwrap_or_else(|| self.choices.machine("machine", anyone, self.scenario.controllers))
    }

    pub(super) fn some_machine(&mut self) -> MachineId {
        if let Some(machine) = self.aimed_machine() {
            return machine;
        }
        self.detail_machine("machine", self.machines.len())
    }

    pub(super) fn kill_controllers(&mut self) {
        for victim in 0..self.scenario.controllers {
            self.kill_controller(victim, false);
        }
    }

    pub(super) fn kill_controller(&mut self, victim: MachineId, writing: bool) {
        if self.machines[victim].controller.is_none() {
            return;
        }
        note!(self, "controller {} dies", victim + 1);
        if writing {
            let changes = self.detail_below("log_writes", 8);
            self.write_until_death(victim, changes);
        }
        self.end_process(victim, Part::Controller, true);
        let wait = self.choices.detail("for_us", 100_000 + self.random.below(4_000_000));
        self.after(wait, Event::StartController(victim));
    }

    pub(super) fn restart_controller(&mut self, machine: MachineId) {
        if !self.is_over() && self.machines[machine].controller.is_some() {
            note!(self, "controller {} is started again", machine + 1);
            self.end_process(machine, Part::Controller, true);
            let wait = 100_000 + self.random.below(300_000);
            self.after(wait, Event::StartController(machine));
        }
    }

    fn kill_executor(&mut self, victim: MachineId, writing: bool) {
        if self.machines[victim].executor.is_none() {
            return;
        }
        note!(self, "executor n{} dies", victim + 1);
        if writing {
            let changes = self.detail_below("journal_writes", 4);
            self.journal_until_death(victim, changes);
        }
        self.end_process(victim, Part::Executor, true);
        let wait = self.choices.detail("for_us", 100_000 + self.random.below(3_000_000));
        self.after(wait, Event::StartExecutor(victim));
    }

    /// It is back before it counts as lost.
    pub(super) fn restart_executor(&mut self, victim: MachineId) {
        if self.machines[victim].executor.is_none() {
            return;
        }
        note!(self, "executor n{} is started again", victim + 1);
        self.end_process(victim, Part::Executor, true);
        let wait = self.random.below(20_000);
        self.after(wait, Event::StartExecutor(victim));
    }

    pub(super) fn is_settled_enough(&self) -> bool {
        let controllers = &self.machines[..self.scenario.controllers];
        let running = controllers.iter().flat_map(|machine| &machine.controller);
        running
            .flat_map(|controller| controller.core.cluster().transition())
            .all(|transition| transition.is_over())
    }

    pub(super) fn lose_power(&mut self, victim: MachineId, writing: bool) {
        if !self.machines[victim].on {
            return;
        }
        note!(self, "n{} loses its power", victim + 1);
        if writing {
            let changes = self.detail_below("log_writes", 8);
            self.write_until_death(victim, changes);
            let changes = self.detail_below("journal_writes", 4);
            self.journal_until_death(victim, changes);
        }
        self.power_off(victim);
        let wait = self.choices.detail("for_us", 300_000 + self.random.below(8_000_000));
        self.after(wait, Event::PowerOn(victim));
    }

    /// A part of a machine, or all of it, stands still.
    fn pause(&mut self, victim: MachineId, part: Option<Part>) {
        let until = self.now + self.detail_below("for_us", 5_000_000);
        let machine = &mut self.machines[victim];
        match part {
            Some(part) => machine.paused_until[part as usize] = until,
            None => machine.frozen_until = until,
        }
        let for_us = until - self.now;
        note!(self, "n{} stands still for {for_us} µs", victim + 1);
    }

    /// The machines that a partition may cut off.
    fn others(&self, only_controllers: bool) -> Vec<MachineId> {
        let count = if only_controllers { self.scenario.controllers } else { self.machines.len() };
        (0..count).collect()
    }

    fn cut_for_a_while(&mut self, ways: BTreeSet<(MachineId, MachineId)>, only_controllers: bool) {
        let wait = self.detail_below("for_us", 6_000_000);
        self.cut_for(wait, ways, only_controllers);
    }

    fn cut_for(
        &mut self,
        wait: u64,
        ways: BTreeSet<(MachineId, MachineId)>,
        only_controllers: bool,
    ) {
        let cut = Cut { ways, only_controllers };
        self.network.cut(&cut);
        self.after(wait, Event::FaultEnds(Ending::Mend(cut)));
    }

    fn isolate_for_a_while(&mut self, victim: MachineId, only_controllers: bool) {
        let wait = self.detail_below("for_us", 6_000_000);
        self.isolate(victim, only_controllers, wait);
    }

    /// Cuts a machine off from the others for `wait` microseconds.
    pub(super) fn isolate(&mut self, victim: MachineId, only_controllers: bool, wait: u64) {
        note!(self, "n{} is cut off", victim + 1);
        let mut ways = BTreeSet::new();
        for other in self.others(only_controllers) {
            if other != victim {
                ways.insert((victim, other));
                ways.insert((other, victim));
            }
        }
        self.cut_for(wait, ways, only_controllers);
    }

    /// Long enough for a controller without a quorum to do something about it.
    fn scatter(&mut self, only_controllers: bool) {
        let all = self.others(only_controllers);
        let from = |a: &MachineId| all.iter().map(|b| (*a, *b)).collect::<Vec<_>>();
        let ways = all.iter().flat_map(from).filter(|(a, b)| a != b);
        let cut = Cut { ways: ways.collect(), only_controllers };
        self.network.cut(&cut);
        self.until(15_000_000, Ending::Mend(cut));
    }

    fn sides(&mut self, only_controllers: bool) -> Vec<(MachineId, bool)> {
        let all = self.others(only_controllers);
        let side = self.some_of("side", &all, 500);
        all.into_iter().map(|machine| (machine, side.contains(&machine))).collect()
    }

    /// Draws each of these machines in `share` of a thousand cases.
    fn some_of(&mut self, detail: &str, all: &[MachineId], share: u64) -> Vec<MachineId> {
        let name = |at: &MachineId| format!("n{}", at + 1);
        let drawn = Vec::from_iter(all.iter().filter(|_| self.random.per_mille(share)).map(name));
        let chosen = self.choices.detail(detail, drawn);
        all.iter().copied().filter(|at| chosen.contains(&name(at))).collect()
    }

    fn split(&mut self, only_controllers: bool) {
        let sides = self.sides(only_controllers);
        let ways = ways_between(&sides, None);
        self.cut_for_a_while(ways, only_controllers);
    }

    fn bridge(&mut self, only_controllers: bool) {
        let sides = self.sides(only_controllers);
        let bridge = self.detail_machine("bridge", sides.len());
        let ways = ways_between(&sides, Some(bridge));
        self.cut_for_a_while(ways, only_controllers);
    }

    fn one_way(&mut self, only_controllers: bool) {
        let (from, mut others) = (self.some_controller(), self.others(only_controllers));
        others.retain(|other| *other != from);
        let others = self.some_of("others", &others, 600).into_iter();
        let is_inbound = self.detail_per_mille("inbound", 500);
        let ways = others.map(|to| if is_inbound { (to, from) } else { (from, to) }).collect();
        self.cut_for_a_while(ways, only_controllers);
    }

    fn flap(&mut self, only_controllers: bool) {
        let sides = self.sides(only_controllers);
        let cut = Cut { ways: ways_between(&sides, None), only_controllers };
        let times = self.choices.detail("times", 2 + self.random.below(8));
        self.after(1, Event::FaultEnds(Ending::Flap(cut, times)));
    }

    fn break_link(&mut self) {
        let links: Vec<_> = self.links.keys().copied().collect();
        if let Some(&link) = self.random.pick(&links) {
            let end = if self.random.per_mille(500) { End::Caller } else { End::Callee };
            self.close(link, end);
        }
    }

    /// The trouble is over: everything works, and everything comes back.
    pub(super) fn heal(&mut self) {
        note!(self, "ALL FAULTS END");
        let until = self.now + self.scenario.settle_us;
        self.phase = Phase::Healed { until };
        self.damage.clocks_right_us = self.now;
        self.restart_progress();
        self.end_all_greys();
        self.scrap_twin();
        self.network.heal();
        self.no_fencing_until = 0;
        self.configure_last();
        for machine in 0..self.machines.len() {
            let state = &mut self.machines[machine];
            state.log_disk.set_room(None);
            state.journal_disk.set_room(None);
            state.disk_slowness = 1;
            state.clock.offset_s = 0;
            state.paused_until = [self.now, self.now];
            state.frozen_until = self.now;
            state.left = false;
            self.after(1_000, Event::PowerOn(machine));
            if machine < self.scenario.controllers {
                self.after(2_000, Event::StartController(machine));
            }
            self.after(3_000, Event::StartExecutor(machine));
            for part in [Part::Controller, Part::Executor] {
                let process = self.process(machine, part);
                match part {
                    _ if !self.lives(process) => {}
                    Part::Controller => self.after(1, Event::CoreWake(process)),
                    Part::Executor => self.after(1, Event::ExecutorWake(process, 0)),
                }
            }
        }
    }
}

/// All ways from one side to the other, but for those of a machine that reaches both.
fn ways_between(
    sides: &[(MachineId, bool)],
    bridge: Option<MachineId>,
) -> BTreeSet<(MachineId, MachineId)> {
    let mut ways = BTreeSet::new();
    for (a, side) in sides {
        for (b, other) in sides {
            if side != other && Some(*a) != bridge && Some(*b) != bridge {
                ways.insert((*a, *b));
            }
        }
    }
    ways
}
