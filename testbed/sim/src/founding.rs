//! Founds clusters from `corosync.conf`: machines start in any order, the file grows, and faults strike meanwhile.
//!
//! The decisions (`node::founding::admission`), the Raft groups and their logs are the real ones. This world is apart from
//! [`super::world`], in which a machine keeps one controller id in one group. Here, a machine may change both.

mod admission;
mod checks;
mod faults;
mod process;

use std::collections::{BTreeMap, BTreeSet};

use lockstep_consensus::group::Input;
use lockstep_consensus::random::Random;
use lockstep_consensus::types::NodeId;
use lockstep_daemon::host::founding::admission::Past;
use lockstep_daemon::host::founding::members::{FirstMember, FirstMembers};

use super::bugs::Bug;
use super::disk::Disk;
use super::trace::Trace;
use super::world::{MachineId, note};
use super::{Finding, Simulation, Summary};
use admission::Admission;
use checks::Checks;
use process::Process;

/// Most machines in a file.
const MACHINES: usize = 7;
/// Time between two looks whether all machines are members, in microseconds.
const LOOK_US: u64 = 500_000;
/// Time limit for that once the faults are over, in microseconds.
const SETTLE_US: u64 = 60_000_000;

/// A machine, with what it keeps across restarts.
#[derive(Default)]
struct Machine {
    is_on: bool,
    /// Number of starts of its process. An event for an earlier life is void.
    life: u64,
    /// Its `corosync.conf` lists this many machines, from the first one on.
    listed: usize,
    /// Its record in `/etc/lockstep`.
    past: Past,
    data: Option<Data>,
    process: Option<Process>,
}

/// The configuration file and the data folder of a member.
struct Data {
    /// Stands for the certificate authority, which is derived from the first members.
    authority: FirstMembers,
    id: NodeId,
    is_first: bool,
    log: Disk,
    /// The random number of this data folder.
    folder: u64,
    /// The first number that each peer has shown. Peers with another one are refused.
    folders: BTreeMap<NodeId, u64>,
}

enum Event {
    PowerOn(MachineId),
    /// Something happens to the process of a machine in one of its lives.
    At(MachineId, u64, Step),
    Fault,
    MendNetwork,
    Heal,
    Look,
}

enum Step {
    Tick,
    Hear(Box<Input>),
    Written,
    Admission(Admission),
}

/// Machines, and the events to come.
pub(super) struct Site {
    bug: Option<Bug>,
    random: Random,
    now: u64,
    queue: BTreeMap<(u64, u64), Event>,
    machines: Vec<Machine>,
    /// The number of machines in the latest `corosync.conf`.
    listed: usize,
    /// Pairs of machines without a connection.
    cut: BTreeSet<(MachineId, MachineId)>,
    /// When the faults end, in microseconds.
    heals_at: u64,
    checks: Checks,
    violation: Option<Finding>,
    pub(super) trace: Trace,
    pub(super) summary: Summary,
}

fn name(machine: MachineId) -> String {
    format!("n{}", machine + 1)
}

/// The members that a file with this many machines lists.
fn members_of_file(listed: usize) -> FirstMembers {
    let member = |machine| FirstMember {
        id: machine as NodeId + 1,
        node: name(machine),
        address: name(machine),
    };
    FirstMembers { cluster: "sim".into(), nodes: (0..listed).map(member).collect() }
}

impl Site {
    pub(super) fn new(simulation: &Simulation) -> Self {
        let mut random = Random::new(simulation.seed ^ 0xf0_07d1);
        let listed = 1 + random.below(5) as usize;
        Self {
            bug: simulation.bug,
            now: 0,
            queue: BTreeMap::new(),
            machines: (0..MACHINES).map(|_| Machine { listed, ..Machine::default() }).collect(),
            listed,
            cut: BTreeSet::new(),
            heals_at: 10_000_000 + random.below(30_000_000),
            checks: Checks::default(),
            violation: None,
            trace: Trace::new(simulation.tracing),
            summary: Summary::default(),
            random,
        }
    }

    /// Runs until all machines are members of one cluster. The error is the first broken rule.
    pub(super) fn run(&mut self) -> Result<(), Finding> {
        note!(self, "corosync.conf lists {} machines", self.listed);
        (0..self.listed).for_each(|machine| self.start_sometime(machine));
        self.after(0, Event::Fault);
        self.after(self.heals_at, Event::Heal);
        while let Some(((at, _), event)) = self.queue.pop_first() {
            self.now = at;
            self.happen(event);
            if let Some(finding) = self.violation.take() {
                note!(self, "VIOLATED {}: {}", finding.rule, finding.what);
                return Err(finding);
            }
        }
        self.summary.time_us = self.now;
        Ok(())
    }

    fn happen(&mut self, event: Event) {
        match event {
            Event::PowerOn(machine) => self.power_on(machine),
            Event::At(machine, life, _) if self.machines[machine].life != life => {}
            Event::At(machine, _, Step::Tick) => self.tick(machine),
            Event::At(machine, _, Step::Hear(input)) => self.step_group(machine, *input),
            Event::At(machine, _, Step::Written) => self.write(machine),
            Event::At(machine, _, Step::Admission(step)) => self.admit(machine, step),
            Event::Fault => self.strike(),
            Event::MendNetwork => self.cut.clear(),
            Event::Heal => self.heal(),
            Event::Look => self.look(),
        }
    }

    fn look(&mut self) {
        match self.unsettled() {
            None => self.queue.clear(),
            Some(why) if self.now > self.heals_at + SETTLE_US => {
                self.note_positions();
                self.violate("F4 (all machines become voters)", why);
            }
            Some(_) => self.after(LOOK_US, Event::Look),
        }
    }

    /// Starts a machine with the others, or much later, or only when the faults are over.
    fn start_sometime(&mut self, machine: MachineId) {
        let within = if self.random.per_mille(600) { 1_500_000 } else { 2 * self.heals_at };
        let wait = self.random.below(within);
        self.after(wait, Event::PowerOn(machine));
    }

    fn power_on(&mut self, machine: MachineId) {
        if !std::mem::replace(&mut self.machines[machine].is_on, true) {
            note!(self, "{} is switched on", name(machine));
            self.start(machine);
        }
    }

    /// Starts the process of a machine, or starts it again.
    fn start(&mut self, machine: MachineId) {
        self.end_process(machine);
        if self.machines[machine].data.is_some() {
            self.start_controller(machine);
        } else {
            self.schedule(machine, 1_000, Step::Admission(Admission::Ask));
        }
    }

    fn end_process(&mut self, machine: MachineId) {
        let machine = &mut self.machines[machine];
        machine.life += 1;
        machine.process = None;
    }

    fn reaches(&self, one: MachineId, other: MachineId) -> bool {
        !self.cut.contains(&(one.min(other), one.max(other)))
    }

    fn after(&mut self, delay: u64, event: Event) {
        self.summary.events += 1;
        self.queue.insert((self.now + delay, self.summary.events), event);
    }

    /// Schedules a step of a machine's present process, at a random time up to `within` microseconds from now.
    fn schedule(&mut self, machine: MachineId, within: u64, step: Step) {
        let delay = within / 2 + self.random.below(within / 2);
        self.after(delay, Event::At(machine, self.machines[machine].life, step));
    }

    fn violate(&mut self, rule: &'static str, what: String) {
        self.violation.get_or_insert(Finding { rule, what });
    }
}
