//! Three nodes and one service, with everything that can happen to them.
//!
//! The world is harsher than a cluster. The service counts as managed when the leader wants to start it, and as in
//! maintenance when a node wants to leave it behind. No node is probed. A message stays on its way for ever, so it may
//! arrive at any time, many times, or never. A controller may act on a state of any age.
//!
//! It relies on three things that other checks cover: the log is one sequence; a node arms its watchdog before the
//! others count on it; and an armed watchdog resets its machine within the wait.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash, Hasher};
use std::ops::Deref;
use std::sync::Arc;

use crate::cluster::safety::life::{
    Event, Hello, Life, Phase, Proof, Refusal, Spared, Target, next,
};
use crate::orders::tenure::{Relation, Services, Tenant, Tenure};
use crate::orders::{AgentName, Remains};

/// The number of process ids that each machine has.
const PROCESSES: u64 = 100;

/// A rule that lets a service run twice. The released levels have the first five.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Flaw {
    DisarmsWithServices,
    TrustsHistoryOfStoppedNode,
    FencedNodeReturns,
    NamesakeJoins,
    RestartIsBoot,
    LateFencingCounts,
    UnknownIsLater,
    AccessIsPower,
    DeletedDeviceResets,
}

impl Flaw {
    pub(super) const ALL: [Self; 9] = [
        Self::DisarmsWithServices,
        Self::TrustsHistoryOfStoppedNode,
        Self::FencedNodeReturns,
        Self::NamesakeJoins,
        Self::RestartIsBoot,
        Self::LateFencingCounts,
        Self::UnknownIsLater,
        Self::AccessIsPower,
        Self::DeletedDeviceResets,
    ];
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct World {
    nodes: [SharedNode; 3],
    bound: Bound,
}

/// An action changes one node. The next world shares the other two, without copying or hashing them again.
#[derive(Clone, Debug, PartialEq, Eq)]
struct SharedNode {
    digest: u64,
    node: Arc<Node>,
}

impl SharedNode {
    fn new(node: Node) -> Self {
        let digest = BuildHasherDefault::<DefaultHasher>::new().hash_one(&node);
        Self { digest, node: Arc::new(node) }
    }
}

impl Hash for SharedNode {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_u64(self.digest);
    }
}

impl Deref for SharedNode {
    type Target = Node;

    fn deref(&self) -> &Node {
        &self.node
    }
}

/// How many incidents may happen, and to how many nodes. The others only start and stop the service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Bound {
    pub(super) incidents: u8,
    pub(super) nodes: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Node {
    life: Option<Life>,
    /// Whether an incident has happened to it.
    is_struck: bool,
    /// Whether its history shows the service.
    has_history: bool,
    /// Whether the others count on the watchdog of this tenure.
    has_promise: bool,
    /// The process that has an open order to start the service.
    start_for: Option<u64>,
    /// For each plan that has wanted it fenced, the machine that was the node then.
    fencings: Vec<usize>,
    /// All machines of its name.
    machines: Vec<Machine>,
    messages: Messages,
}

/// A set as a sorted list, which is quicker to copy than a tree.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Messages(Vec<Message>);

impl Messages {
    fn insert(&mut self, message: Message) {
        if let Err(at) = self.0.binary_search(&message) {
            self.0.insert(at, message);
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Machine {
    /// The processes of its executor, the present one last.
    tenants: Vec<Tenant>,
    has_signed_off: bool,
    /// Whether its node was removed, so that its key is refused.
    is_barred: bool,
    runs: bool,
    has_storage: bool,
    is_armed: bool,
    /// The life of its node, as its controller has last seen it.
    seen: Option<Life>,
    /// Its latest announcement of what it may leave behind.
    announced: Option<(u64, bool)>,
}

/// A machine of a node, and one of its processes.
type Sender = (usize, usize);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Message {
    Hello { from: Sender, runs: bool },
    SignOff { from: Sender, runs: bool },
    Spare { from: Sender, as_of: u64, runs: bool },
    Fenced { plan: u64 },
    CutOff { plan: u64 },
    WaitIsOver { plan: u64 },
    ByDeletedDevice { plan: u64 },
    Confirmed { process: u64 },
    Located { process: u64, machine: u64 },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Incident(Incident),
    Deliver(Message),
    /// The leader finds a process silent.
    Silence(Sender),
    OrderStart,
    /// The leader has the service stopped, and hears that it has.
    Stop,
    /// An operator deletes the node's history.
    Refresh,
    Machine(usize, Step),
}

/// What a machine may do any number of times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Start,
    ServiceEnds,
    ReadLog,
    Disarm,
}

/// What happens only a limited number of times, in all nodes together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Incident {
    /// An executor crashes, and starts again.
    Restart(usize),
    /// An executor begins another tenure without a boot: after a sign-off or a dismissal.
    NextTenure(usize),
    Boot(usize),
    SignOff(usize),
    /// The machine that runs the service arms its watchdog, and the others count on that.
    Arm,
    /// A controller announces whether it may leave the service behind.
    Spare(usize, bool),
    /// A plan or an operator wants the node fenced. The first effect comes at once.
    Fence(Means),
    /// A device acts on an earlier order.
    LateEffect(usize, Means),
    /// An operator switches the node off, and confirms that.
    Confirm,
    /// Another machine is given the node's name.
    Namesake {
        is_copy: bool,
    },
    /// The cluster reaches level 6: the node's life is derived, and names no tenure. A controller may name the machine.
    Upgrade,
    /// An operator removes the node, and gives its name to a new machine.
    Replace,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Means {
    /// The device does not act yet.
    Nothing,
    Power,
    Storage,
    Watchdog,
}

fn services(runs: bool) -> Services {
    let agent = AgentName { class: String::new(), provider: None, kind: String::new() };
    let db = || (String::new(), Remains { task: String::new(), agent, parameters: Vec::new() });
    runs.then(db).into_iter().collect()
}

fn spared((as_of, runs): (u64, bool)) -> Spared {
    Spared { as_of, services: services(runs) }
}

impl World {
    /// All nodes have joined.
    pub(super) fn new(bound: Bound) -> Self {
        let machine = Machine::new(0, 0, 1);
        let node = SharedNode::new(Node {
            life: Some(Life::new(machine.tenant(), Phase::Up, 0)),
            is_struck: false,
            has_history: false,
            has_promise: false,
            start_for: None,
            fencings: Vec::new(),
            messages: Messages(vec![Message::Hello { from: (0, 0), runs: false }]),
            machines: vec![machine],
        });
        Self { nodes: [node.clone(), node.clone(), node], bound }
    }

    fn machines(&self) -> impl Iterator<Item = &Machine> {
        self.nodes.iter().flat_map(|node| &node.machines)
    }

    /// The number of machines on which the service can write to its data.
    pub(super) fn instances(&self) -> usize {
        self.machines().filter(|machine| machine.can_write()).count()
    }

    pub(super) fn has_fenced_copy(&self) -> bool {
        self.machines().any(|machine| machine.runs && !machine.has_storage)
    }

    pub(super) fn has(&self, is_wanted: fn(&Phase) -> bool) -> bool {
        self.nodes.iter().flat_map(|node| &node.life).any(|life| is_wanted(&life.phase))
    }

    pub(super) fn is_truthful(&self) -> bool {
        self.nodes
            .iter()
            .all(|node| node.may_run(None) || !node.machines.iter().any(Machine::can_write))
    }

    pub(super) fn actions(&self) -> impl Iterator<Item = (usize, Action)> {
        let is_full = self.nodes.iter().filter(|node| node.is_struck).count() == self.bound.nodes;
        let of_node = move |(at, node): (usize, &SharedNode)| {
            let may_strike = self.bound.incidents > 0 && (node.is_struck || !is_full);
            let incidents = if may_strike { node.incidents() } else { Vec::new() };
            let all = node.routine().into_iter().chain(incidents.into_iter().map(Action::Incident));
            all.map(move |action| (at, action))
        };
        self.nodes.iter().enumerate().flat_map(of_node)
    }

    /// The world after an action; `None` if that action is not possible.
    pub(super) fn after(&self, at: usize, action: Action, flaw: Option<Flaw>) -> Option<Self> {
        if action == Action::OrderStart && self.nodes.iter().any(|node| node.may_run(flaw)) {
            return None;
        }
        let node = self.nodes[at].after(action, flaw).filter(|node| *node != *self.nodes[at])?;
        let mut world = self.clone();
        world.nodes[at] = SharedNode::new(node);
        world.bound.incidents -= u8::from(matches!(action, Action::Incident(_)));
        // The nodes are alike, so their order does not matter.
        world.nodes.sort_by_key(|node| node.digest);
        Some(world)
    }
}

impl Machine {
    fn new(machine: u64, journal: u64, number: u64) -> Self {
        let tenure = Some(Tenure { machine, boot: 0, number });
        Self {
            tenants: vec![Tenant { journal, process: machine * PROCESSES, tenure }],
            has_signed_off: false,
            is_barred: false,
            runs: false,
            has_storage: true,
            is_armed: false,
            seen: None,
            announced: None,
        }
    }

    fn tenant(&self) -> Tenant {
        self.tenants[self.tenants.len() - 1]
    }

    fn can_write(&self) -> bool {
        self.runs && self.has_storage
    }

    fn restart(&mut self, is_new_tenure: bool, has_booted: bool) {
        let Tenant { journal, process, tenure } = self.tenant();
        let tenure = tenure.map(|Tenure { machine, boot, number }| Tenure {
            machine,
            boot: boot + u64::from(has_booted),
            number: number + u64::from(is_new_tenure),
        });
        self.tenants.push(Tenant { journal, process: process + 1, tenure });
        if is_new_tenure {
            (self.has_signed_off, self.announced) = (false, None);
        }
        if has_booted {
            (self.runs, self.is_armed, self.seen) = (false, false, None);
        }
    }

    fn boot(&mut self) {
        self.restart(true, true);
    }
}

impl Node {
    /// Whether the leader has to assume that the service runs here.
    fn may_run(&self, flaw: Option<Flaw>) -> bool {
        self.life.as_ref().is_some_and(|life| match &life.phase {
            Phase::Up => self.has_history,
            Phase::Parked(_) if flaw == Some(Flaw::TrustsHistoryOfStoppedNode) => self.has_history,
            phase => phase.may_run_services(),
        })
    }

    /// The machine with which the node has last joined.
    fn joined(&self) -> Option<usize> {
        Some((self.life.as_ref()?.tenant.process / PROCESSES) as usize)
    }

    /// The machine that takes the leader's orders.
    fn serving(&self) -> Option<usize> {
        let life = self.life.as_ref().filter(|life| life.phase == Phase::Up)?;
        self.machines
            .iter()
            .position(|it| it.tenant().process == life.tenant.process && !it.has_signed_off)
    }

    fn routine(&self) -> Vec<Action> {
        use Step::{Disarm, ReadLog, ServiceEnds, Start};
        let mut actions = vec![Action::OrderStart, Action::Stop, Action::Refresh];
        if !self.is_struck {
            actions.extend([Start, ServiceEnds].map(|it| Action::Machine(0, it)));
            return actions;
        }
        actions.extend(self.messages.0.iter().copied().map(Action::Deliver));
        for (at, machine) in self.machines.iter().enumerate() {
            actions
                .extend((0..machine.tenants.len()).map(|process| Action::Silence((at, process))));
            actions.extend([Start, ServiceEnds, ReadLog, Disarm].map(|it| Action::Machine(at, it)));
        }
        actions
    }

    fn incidents(&self) -> Vec<Incident> {
        use Incident::{
            Arm, Boot, Confirm, Fence, LateEffect, Namesake, NextTenure, Replace, Restart, SignOff,
            Spare, Upgrade,
        };
        let mut all = vec![
            Arm,
            Confirm,
            Replace,
            Upgrade,
            Namesake { is_copy: false },
            Namesake { is_copy: true },
        ];
        let effects = [Means::Power, Means::Storage, Means::Watchdog];
        all.extend(effects.into_iter().chain([Means::Nothing]).map(Fence));
        for plan in 0..self.fencings.len() {
            all.extend(effects.map(|means| LateEffect(plan, means)));
        }
        for at in 0..self.machines.len() {
            all.extend([
                Restart(at),
                NextTenure(at),
                Boot(at),
                SignOff(at),
                Spare(at, true),
                Spare(at, false),
            ]);
        }
        all
    }

    fn after(&self, action: Action, flaw: Option<Flaw>) -> Option<Self> {
        let mut node = self.clone();
        match action {
            Action::Incident(incident) => node.suffer(incident)?,
            Action::Machine(at, step) => node.step(at, step, flaw)?,
            Action::Deliver(message) => node.deliver(message, flaw)?,
            Action::Silence(sender) => {
                let process = self.tenant(sender).process;
                node.life = Some(next(self.life.as_ref(), &Event::Silence { process }).ok()?);
            }
            Action::OrderStart => {
                node.start_for = Some(self.machines[self.serving()?].tenant().process);
                node.has_history = true;
            }
            Action::Stop => {
                node.machines[self.serving()?].runs = false;
                (node.start_for, node.has_history) = (None, false);
            }
            // A node that takes part is probed, and one that is lost is skipped.
            Action::Refresh if self.life.as_ref()?.phase.is_open() => return None,
            Action::Refresh => node.has_history = false,
        }
        node.is_struck |= matches!(action, Action::Incident(_));
        node.greet();
        Some(node)
    }

    /// Each executor that has not joined asks for that.
    fn greet(&mut self) {
        for (at, machine) in self.machines.iter().enumerate() {
            let has_joined = self.life.as_ref().is_some_and(|life| life.tenant == machine.tenant());
            if !has_joined && !machine.has_signed_off && !machine.is_barred {
                self.messages.insert(Message::Hello {
                    from: (at, machine.tenants.len() - 1),
                    runs: machine.runs,
                });
            }
        }
    }

    fn tenant(&self, (machine, process): Sender) -> Tenant {
        self.machines[machine].tenants[process]
    }

    fn step(&mut self, at: usize, step: Step, flaw: Option<Flaw>) -> Option<()> {
        let machine = &mut self.machines[at];
        let (tenant, runs) = (machine.tenant(), machine.runs);
        match step {
            Step::Start if !machine.has_signed_off && self.start_for == Some(tenant.process) => {
                (machine.runs, self.start_for) = (true, None);
            }
            Step::ServiceEnds => machine.runs = false,
            Step::ReadLog if machine.is_armed && runs => machine.seen.clone_from(&self.life),
            Step::Disarm if machine.has_signed_off => {
                let announced = machine.announced.map(spared);
                let knows =
                    |life: &Life| life.knows_remains(&tenant, &services(runs), announced.as_ref());
                let is_free = !runs || flaw == Some(Flaw::DisarmsWithServices);
                machine.is_armed &= !is_free && !machine.seen.as_ref().is_some_and(knows);
            }
            Step::Start | Step::ReadLog | Step::Disarm => return None,
        }
        Some(())
    }

    fn suffer(&mut self, incident: Incident) -> Option<()> {
        let from = |node: &Self, at: usize| {
            let machine = &node.machines[at];
            (!machine.has_signed_off).then_some((at, machine.tenants.len() - 1))
        };
        match incident {
            Incident::Restart(at) => {
                from(self, at).map(|_| self.machines[at].restart(false, false))?
            }
            Incident::NextTenure(at) => self.machines[at].restart(true, false),
            Incident::Boot(at) => self.machines[at].boot(),
            Incident::SignOff(at) => {
                self.messages.insert(Message::SignOff {
                    from: from(self, at)?,
                    runs: self.machines[at].runs,
                });
                self.machines[at].has_signed_off = true;
            }
            Incident::Arm => {
                let at = self.serving().filter(|at| self.machines[*at].runs)?;
                (self.machines[at].is_armed, self.has_promise) = (true, true);
                self.machines[at].seen.clone_from(&self.life);
            }
            Incident::Spare(at, runs) => {
                let from = from(self, at).filter(|_| self.machines[at].is_armed)?;
                let as_of = self.machines[at].announced.map_or(1, |(as_of, _)| as_of + 1);
                self.machines[at].announced = Some((as_of, runs));
                self.messages.insert(Message::Spare { from, as_of, runs });
            }
            Incident::Fence(means) => {
                self.fencings.push(self.joined()?);
                self.fence(self.fencings.len() - 1, means)?;
            }
            Incident::LateEffect(order, means) => self.fence(order, means)?,
            Incident::Confirm => {
                self.messages
                    .insert(Message::Confirmed { process: self.life.as_ref()?.tenant.process });
                self.machines.iter_mut().for_each(Machine::boot);
            }
            Incident::Namesake { is_copy } => self.add_machine(is_copy),
            Incident::Upgrade if self.is_struck => return None,
            Incident::Upgrade => {
                let tenant = &mut self.life.as_mut()?.tenant;
                let machine = tenant.tenure.take()?.machine;
                self.messages.insert(Message::Located { process: tenant.process, machine });
            }
            Incident::Replace => {
                self.life.take().filter(|life| !life.keeps_name())?;
                self.machines.iter_mut().for_each(|machine| machine.is_barred = true);
                self.messages.0.retain(|message| !matches!(message, Message::Hello { .. }));
                self.add_machine(false);
            }
        }
        Some(())
    }

    fn add_machine(&mut self, is_copy: bool) {
        let (original, number) = (self.machines[0].tenant(), self.machines.len() as u64);
        self.machines.push(match original.tenure.filter(|_| is_copy) {
            Some(tenure) => Machine::new(number, original.journal, tenure.number + 1),
            None => Machine::new(number, number, 1),
        });
    }

    fn fence(&mut self, order: usize, means: Means) -> Option<()> {
        let (machine, plan) = (&mut self.machines[self.fencings[order]], order as u64 + 1);
        match means {
            Means::Nothing => return Some(()),
            Means::Power => machine.boot(),
            Means::Storage => machine.has_storage = false,
            Means::Watchdog if !self.has_promise => return None,
            Means::Watchdog if machine.is_armed => machine.boot(),
            Means::Watchdog => {}
        }
        self.messages.insert(match means {
            Means::Watchdog => Message::WaitIsOver { plan },
            Means::Storage => Message::CutOff { plan },
            Means::Nothing | Means::Power => Message::Fenced { plan },
        });
        self.messages.insert(Message::ByDeletedDevice { plan });
        Some(())
    }

    fn event(&self, message: Message) -> Event {
        match message {
            Message::Hello { from, runs } => {
                let (tenant, plan) = (self.tenant(from), self.fencings.len() as u64);
                let is_idle = !self.has_history;
                Event::Hello(Hello { tenant, has_services: runs, is_idle, plan, is_guarded: true })
            }
            Message::SignOff { from, runs } => {
                Event::SignOff { tenant: self.tenant(from), services: services(runs) }
            }
            Message::Spare { from, as_of, runs } => {
                Event::Spare { tenant: self.tenant(from), spared: spared((as_of, runs)) }
            }
            Message::Fenced { plan } => {
                Event::Fenced { target: Target::OfPlan(plan), proof: Proof::Device }
            }
            Message::CutOff { plan } => {
                Event::Fenced { target: Target::OfPlan(plan), proof: Proof::Access }
            }
            Message::WaitIsOver { plan } => {
                Event::Fenced { target: Target::OfPlan(plan), proof: Proof::Watchdog }
            }
            Message::ByDeletedDevice { plan } => {
                Event::Fenced { target: Target::OfPlan(plan), proof: Proof::Unknown }
            }
            Message::Confirmed { process } => {
                Event::Fenced { target: Target::Process(process), proof: Proof::Operator }
            }
            Message::Located { process, machine } => Event::Located { process, machine },
        }
    }

    fn deliver(&mut self, message: Message, flaw: Option<Flaw>) -> Option<()> {
        let life = next_with(flaw, self.life.as_ref(), &self.event(message)).ok()?;
        let is_fresh = self.life.as_ref().is_none_or(|before| before.count != life.count);
        if let (Message::Hello { runs, .. }, true) = (message, is_fresh) {
            (self.has_history, self.has_promise) = (runs, false);
            // A device may know a node only by its name.
            self.machines.iter_mut().for_each(|machine| machine.has_storage = true);
            if flaw == Some(Flaw::RestartIsBoot) {
                self.has_history = false;
            }
        }
        self.life = Some(life);
        Some(())
    }
}

/// [`next`], unless a flaw has its own rule for this event.
fn next_with(flaw: Option<Flaw>, life: Option<&Life>, event: &Event) -> Result<Life, Refusal> {
    let Some((flaw, before)) = flaw.zip(life) else { return next(life, event) };
    let is_let_in =
        |hello: &Hello| match (flaw, hello.tenant.relation_to(&before.tenant), &before.phase) {
            (Flaw::FencedNodeReturns, Relation::SameTenure, Phase::Fenced)
            | (Flaw::NamesakeJoins, Relation::AnotherMachine, Phase::Lost)
            | (Flaw::UnknownIsLater, Relation::Unknown, Phase::Up) => true,
            (Flaw::RestartIsBoot, Relation::SameTenure, Phase::Up) => {
                hello.tenant.process > before.tenant.process
            }
            _ => false,
        };
    match event {
        Event::Hello(hello) if is_let_in(hello) => {
            Ok(Life { count: before.count + 1, ..Life::new(hello.tenant, Phase::Up, hello.plan) })
        }
        Event::Fenced { proof, .. } if flaw == Flaw::LateFencingCounts => {
            next(life, &Event::Fenced { target: Target::OfPlan(u64::MAX), proof: *proof })
        }
        &Event::Fenced { target, proof: Proof::Access } if flaw == Flaw::AccessIsPower => {
            next(life, &Event::Fenced { target, proof: Proof::Device })
        }
        &Event::Fenced { target, proof: Proof::Unknown } if flaw == Flaw::DeletedDeviceResets => {
            next(life, &Event::Fenced { target, proof: Proof::Watchdog })
        }
        _ => next(life, event),
    }
}
