//! Two nodes and one service, with the real ledger and the real lives.
//!
//! The leader may give any order that gets its claim. An order may arrive late or never. An agent may fail, with or without
//! its effect, and a migration also reaches a node that has just booted. There is no history, so a refresh changes nothing.

use crate::cluster::safety::ledger::{Ledger, Purpose, Request, Role};
use crate::cluster::safety::life::{self, Event, Hello, Life, Phase, Proof, Target};
use crate::orders::OrderKey;
use crate::orders::tenure::{Tenant, Tenure};

const NAME: &str = "db";
const NODES: [&str; 2] = ["a", "b"];

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Service {
    /// It runs once, and can migrate.
    Guest,
    /// It runs on both nodes, and is promoted on one.
    Database,
}

/// What may still happen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Budget {
    pub(super) orders: u8,
    pub(super) plans: u8,
    pub(super) incidents: u8,
}

/// A wrong way to feed the ledger. The histories of level 6 have the first three.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Flaw {
    FailedProbeLowersRole,
    IgnoresGreetings,
    StopOnTargetEndsMigration,
    EarlyFencingCounts,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct World {
    service: Service,
    budget: Budget,
    plan: u64,
    ledger: Ledger,
    nodes: [Node; 2],
    /// Whether a machine or the log has gone back in time. No cluster can keep the first moment after that safe.
    has_gone_back: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Node {
    life: Life,
    boots: u64,
    role: Role,
    /// The orders on their way to the executor.
    sent: Vec<Order>,
    queue: Vec<Order>,
    newest_plan: u64,
    /// The results on their way to the log. One that has succeeded names the role afterwards.
    outbox: Vec<(Order, Option<Role>)>,
    /// The plan of a fencing whose result is on its way.
    fenced_in: Option<u64>,
    /// Whether the log has yet to hear the greeting after a step back in time.
    is_unexplained: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Order {
    key: OrderKey,
    task: Task,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Task {
    Start,
    Stop,
    Probe,
    Promote,
    Demote,
    Migrate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Plan,
    Order(usize, Task),
    /// The leader does not get round to an order that has its claim.
    Skip(usize, Task),
    Deliver(usize, usize),
    Run(usize, Ending),
    Report(usize),
    Greet(usize),
    FencingEnds(usize),
    Incident(usize, Incident),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ending {
    Succeeds,
    Fails,
    FailsWithEffect,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Incident {
    Silence,
    Boot,
    Fence,
    /// The machine is put back to a snapshot in which it had the service, or the log loses the entries that say so.
    GoBack,
}

fn tenant(boots: u64) -> Tenant {
    let tenure = Some(Tenure { machine: 0, boot: boots, number: boots });
    Tenant { journal: 0, process: boots, tenure }
}

impl Node {
    fn new(role: Role) -> Self {
        Self {
            life: Life::new(tenant(0), Phase::Up, 0),
            boots: 0,
            role,
            sent: Vec::new(),
            queue: Vec::new(),
            newest_plan: 0,
            outbox: Vec::new(),
            fenced_in: None,
            is_unexplained: false,
        }
    }

    /// Whether the leader has a connection to the process with which the node has joined.
    fn is_serving(&self) -> bool {
        self.life.phase == Phase::Up
            && self.life.tenant == tenant(self.boots)
            && !self.is_unexplained
    }

    fn boot(&mut self) {
        let (life, fenced_in) = (self.life.clone(), self.fenced_in);
        *self = Self { life, fenced_in, boots: self.boots + 1, ..Self::new(Role::Absent) };
    }

    fn live(&mut self, event: &Event) -> Option<()> {
        self.life = life::next(Some(&self.life), event).ok()?;
        Some(())
    }
}

impl World {
    pub(super) fn new(service: Service, budget: Budget) -> Self {
        let roles = match service {
            Service::Guest => [Role::Active, Role::Absent],
            Service::Database => [Role::Promoted, Role::Active],
        };
        let mut ledger = Ledger::default();
        for (node, role) in NODES.into_iter().zip(roles).filter(|it| it.1 > Role::Absent) {
            ledger.raise(NAME, node, role);
        }
        Self { service, budget, plan: 1, ledger, nodes: roles.map(Node::new), has_gone_back: false }
    }

    /// The role that only one instance may have.
    fn single_role(&self) -> Role {
        if self.service == Service::Guest { Role::Active } else { Role::Promoted }
    }

    pub(super) fn keeps_limits(&self) -> bool {
        self.has_gone_back || self.nodes.iter().any(|node| node.role < self.single_role())
    }

    pub(super) fn is_truthful(&self) -> bool {
        self.nodes.iter().zip(NODES).all(|(node, name)| {
            let claimed = self.ledger.get(NAME, name).map(|claim| claim.highest_role());
            node.is_unexplained || node.role <= claimed.unwrap_or_default()
        })
    }

    pub(super) fn has_moved(&self) -> bool {
        !self.has_gone_back && self.nodes[1].role == self.single_role()
    }

    pub(super) fn actions(&self) -> Vec<Action> {
        let tasks: &[Task] = match self.service {
            Service::Guest => &[Task::Start, Task::Stop, Task::Probe, Task::Migrate],
            Service::Database => {
                &[Task::Start, Task::Stop, Task::Probe, Task::Promote, Task::Demote]
            }
        };
        let mut all = vec![Action::Plan];
        for (at, node) in self.nodes.iter().enumerate() {
            all.extend(tasks.iter().flat_map(|it| [Action::Order(at, *it), Action::Skip(at, *it)]));
            all.extend((0..node.sent.len()).map(|order| Action::Deliver(at, order)));
            let endings = [Ending::Succeeds, Ending::Fails, Ending::FailsWithEffect];
            all.extend(endings.map(|it| Action::Run(at, it)));
            all.extend([Action::Report(at), Action::Greet(at), Action::FencingEnds(at)]);
            let incidents = [Incident::Silence, Incident::Boot, Incident::Fence, Incident::GoBack];
            all.extend(incidents.map(|it| Action::Incident(at, it)));
        }
        all
    }

    /// The world after an action; `None` if that action is not possible.
    pub(super) fn after(&self, action: Action, flaw: Option<Flaw>) -> Option<Self> {
        let mut world = self.clone();
        match action {
            Action::Plan => world.plan()?,
            Action::Order(at, task) => {
                let order = world.claim(at, task)?;
                world.nodes[at].sent.push(order);
            }
            Action::Skip(at, task) => {
                world.claim(at, task).filter(|_| world.ledger != self.ledger)?;
            }
            Action::Deliver(at, order) => {
                let node = &mut world.nodes[at];
                let order = node.sent.remove(order);
                node.queue.extend((order.key.transition >= node.newest_plan).then_some(order));
                node.newest_plan = node.newest_plan.max(order.key.transition);
            }
            Action::Run(at, ending) => world.run(at, ending)?,
            Action::Report(at) => world.report(at, flaw)?,
            Action::Greet(at) => world.greet(at, flaw)?,
            Action::FencingEnds(at) => world.end_fencing(at, flaw)?,
            Action::Incident(at, incident) => world.suffer(at, incident)?,
        }
        Some(world)
    }

    /// The leader has all results of the nodes that are up, and knows their orders under way.
    fn plan(&mut self) -> Option<()> {
        let is_known = |node: &Node| node.is_serving() && node.outbox.is_empty();
        let mut up = self.nodes.iter().filter(|node| node.life.phase == Phase::Up);
        self.budget.plans = self.budget.plans.checked_sub(1).filter(|_| up.all(is_known))?;
        self.plan += 1;
        self.ledger.withdraw_unsent(|name, key| {
            let node = &self.nodes[usize::from(name == NODES[1])];
            node.is_serving() && node.sent.iter().chain(&node.queue).all(|it| it.key != key)
        });
        Some(())
    }

    fn claim(&mut self, at: usize, task: Task) -> Option<Order> {
        self.budget.orders =
            self.budget.orders.checked_sub(1).filter(|_| self.nodes[at].is_serving())?;
        let key = OrderKey { transition: self.plan, action: self.budget.orders.into() };
        let instances = if self.service == Service::Guest { 1 } else { 2 };
        let (node, purpose, limit) = match task {
            Task::Start => (NODES[at], Purpose::Start, instances),
            Task::Promote => (NODES[at], Purpose::Promote, 1),
            Task::Migrate => (NODES[1 - at], Purpose::Send(NODES[at]), instances),
            Task::Stop | Task::Probe | Task::Demote => return Some(Order { key, task }),
        };
        let request = Request { order: key, service: NAME, node, purpose, limit };
        self.ledger.claim(&request).then_some(Order { key, task })
    }

    fn run(&mut self, at: usize, ending: Ending) -> Option<()> {
        let node = &mut self.nodes[at];
        let order = (!node.queue.is_empty()).then(|| node.queue.remove(0))?;
        let before = node.role;
        node.role = match order.task {
            _ if ending == Ending::Fails => before,
            Task::Start => before.max(Role::Active),
            Task::Promote if before > Role::Absent => Role::Promoted,
            Task::Demote => before.min(Role::Active),
            Task::Stop | Task::Migrate => Role::Absent,
            Task::Probe | Task::Promote => before,
        };
        node.outbox.push((order, (ending == Ending::Succeeds).then_some(node.role)));
        if order.task == Task::Migrate && ending != Ending::Fails {
            self.nodes[1 - at].role = self.nodes[1 - at].role.max(before);
        }
        Some(())
    }

    fn report(&mut self, at: usize, flaw: Option<Flaw>) -> Option<()> {
        let (node, name) = (&mut self.nodes[at], NODES[at]);
        let can_report = node.life.is_open_for(&tenant(node.boots)) && !node.outbox.is_empty();
        let (Order { key, task }, role) = can_report.then(|| node.outbox.remove(0))?;
        self.ledger.end_order(NAME, name, key, self.plan);
        match (task, role, flaw) {
            (Task::Stop, Some(_), Some(Flaw::StopOnTargetEndsMigration)) => {
                self.ledger.waive(NAME, name, self.plan);
            }
            (Task::Stop | Task::Demote | Task::Probe, Some(role), _) => {
                self.ledger.prove(NAME, name, key, role);
            }
            (Task::Probe, None, Some(Flaw::FailedProbeLowersRole)) => {
                self.ledger.prove(NAME, name, key, Role::Active);
            }
            _ => {}
        }
        if let Some(role) = role.filter(|role| task == Task::Probe && *role > Role::Absent) {
            self.ledger.find(NAME, name, role);
        }
        Some(())
    }

    /// The executor only names the services that it has started itself, or that a snapshot has brought back.
    fn greet(&mut self, at: usize, flaw: Option<Flaw>) -> Option<()> {
        let (node, name) = (&mut self.nodes[at], NODES[at]);
        let (has_services, tenures) = (node.is_unexplained, node.life.count);
        let hello = Hello {
            tenant: tenant(node.boots),
            has_services,
            is_idle: false,
            plan: self.plan,
            is_guarded: true,
        };
        if node.live(&Event::Hello(hello)).is_none()
            && !(has_services && node.life.phase == Phase::Up)
        {
            return None;
        }
        self.ledger.doubt_node(name);
        if node.life.count != tenures {
            self.ledger.end_sending(name, self.plan);
            self.ledger.clear_node(name, 0, |_| false);
        }
        if std::mem::take(&mut node.is_unexplained) && flaw != Some(Flaw::IgnoresGreetings) {
            self.ledger.raise(NAME, name, Role::ANY);
        }
        Some(())
    }

    fn end_fencing(&mut self, at: usize, flaw: Option<Flaw>) -> Option<()> {
        let plan = self.nodes[at].fenced_in.take()?;
        let event = Event::Fenced { target: Target::OfPlan(plan), proof: Proof::Device };
        if self.nodes[at].live(&event).is_some() {
            self.ledger.end_sending(NODES[at], self.plan);
            let plan = if flaw == Some(Flaw::EarlyFencingCounts) { u64::MAX } else { plan };
            self.ledger.clear_node(NODES[at], plan, |_| false);
        }
        Some(())
    }

    fn suffer(&mut self, at: usize, incident: Incident) -> Option<()> {
        self.budget.incidents = self.budget.incidents.checked_sub(1)?;
        let (role, node) = (self.single_role(), &mut self.nodes[at]);
        match incident {
            Incident::Silence => {
                node.live(&Event::Silence { process: node.life.tenant.process })?;
                self.ledger.doubt_node(NODES[at]);
            }
            Incident::Boot => node.boot(),
            Incident::Fence if node.fenced_in.is_none() => {
                node.boot();
                node.fenced_in = Some(self.plan);
            }
            Incident::GoBack if node.is_serving() && node.fenced_in.is_none() => {
                let (life, boots) = (node.life.clone(), node.boots);
                *node = Node { life, boots, is_unexplained: true, ..Node::new(role) };
                self.has_gone_back = true;
            }
            Incident::Fence | Incident::GoBack => return None,
        }
        Some(())
    }
}
