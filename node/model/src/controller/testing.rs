//! Controllers and executors in one thread, for tests: real cores, a log that commits at once, and
//! agents that end when the test says so.

pub mod loops;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use lockstep_base::moment::Moment;

use super::{Controller, Effect, Input, Joined, Settings};
use crate::cluster::command::{Command, Entry, VERSION};
use crate::cluster::event::What;
use crate::cluster::plans::policy::Policy;
use crate::cluster::testing::{Scripted, Step, graph};
use crate::executor::{Executor, Identity, Input as ExecutorInput, Record, StartRun};
use crate::orders::{AgentName, ConnectionId, OrderKey, Outcome, ResultCode, Status, TARGET};

struct Node {
    executor: Executor,
    journal: Vec<Record>,
    running: Vec<StartRun>,
    /// Every order that ran here.
    ran: Vec<String>,
}

/// A message or proposal on its way.
enum Parcel {
    Effect(usize, Effect),
    ToController(usize, Input),
    ToExecutor(String, ExecutorInput),
}

pub struct Sim {
    controllers: Vec<Option<Controller>>,
    applied: Vec<usize>,
    policies: Vec<Arc<dyn Policy>>,
    log: Vec<Vec<u8>>,
    pub log_refuses: bool,
    /// Whether proposals are lost without notice.
    pub log_swallows: bool,
    /// Whether proposals are committed only when no messages are left.
    pub log_is_slow: bool,
    pub leader: Option<usize>,
    pub term: u64,
    nodes: BTreeMap<String, Node>,
    pub links: BTreeMap<ConnectionId, (usize, String)>,
    next_link: u64,
    journals: u64,
    now_ms: u64,
    mail: VecDeque<Parcel>,
    /// Events as reported by the leader.
    pub events: Vec<What>,
    /// Sent orders, each with the controller that sent it.
    pub dispatched: Vec<(usize, OrderKey)>,
    pub eligible: BTreeMap<usize, bool>,
    /// Nodes claimed by two machines.
    pub seen_twice: Vec<String>,
    /// Services that are really running, by node.
    pub services: BTreeSet<(String, String)>,
    /// The agent that started each of them: other agents do not find them.
    pub started_by: BTreeMap<(String, String), AgentName>,
    /// Those that are promoted.
    pub promoted: BTreeSet<(String, String)>,
}

/// Interval between two ticks of a controller, in milliseconds.
const TICK_MS: u64 = 100;

/// Upper limit for messages at one moment, to detect endless exchanges.
const MOST_PARCELS: usize = 10_000;

const CIB: &str = r#"<cib><configuration><crm_config/><nodes><node id="1" uname="n1"/>
    <node id="2" uname="n2"/><node id="3" uname="n3"/></nodes><resources/><constraints/>
    </configuration><status/></cib>"#;

pub fn settings(id: u64) -> Settings {
    Settings {
        cluster: "test".into(),
        id,
        incarnation: 100 + id,
        voters: 3,
        node_lost_ms: 1_000,
        join_wait_ms: 20_000,
        patience_ms: 60_000,
    }
}

/// A controller of a group with only this version.
fn controller(settings: Settings, policy: &Arc<dyn Policy>) -> Controller {
    Controller::new(settings, policy.clone()).of_versions(VERSION, VERSION)
}

impl Sim {
    /// Three controllers whose transition `n` has the graph at `n - 1`, before any event.
    pub fn new(graphs: &[&[Step]]) -> Self {
        let graphs: Vec<_> = graphs.iter().map(|steps| graph(steps)).collect();
        Self::with(vec![Scripted::new(graphs) as Arc<dyn Policy>; 3])
    }

    pub fn with(policies: Vec<Arc<dyn Policy>>) -> Self {
        let controllers = (1..).zip(&policies);
        let controllers = controllers.map(|(id, policy)| Some(controller(settings(id), policy)));
        Self {
            controllers: controllers.collect(),
            applied: vec![0; policies.len()],
            policies,
            log: Vec::new(),
            log_refuses: false,
            log_swallows: false,
            log_is_slow: false,
            leader: None,
            term: 1,
            nodes: BTreeMap::new(),
            links: BTreeMap::new(),
            next_link: 1,
            journals: 0,
            now_ms: 10_000,
            mail: VecDeque::new(),
            events: Vec::new(),
            dispatched: Vec::new(),
            eligible: BTreeMap::new(),
            seen_twice: Vec::new(),
            services: BTreeSet::new(),
            started_by: BTreeMap::new(),
            promoted: BTreeSet::new(),
        }
    }

    /// Three nodes are up, controller 0 leads, and the first plan has been made.
    pub fn running(graphs: &[&[Step]]) -> Self {
        Self::new(graphs).run_up()
    }

    pub fn run_up(mut self) -> Self {
        self.elect(0);
        self.configure();
        for node in ["n1", "n2", "n3"] {
            self.boot(node, 1);
        }
        self
    }

    pub fn configure(&mut self) {
        self.configure_as(CIB);
    }

    pub fn configure_as(&mut self, cib: &str) {
        let cib = cib.into();
        self.propose(Command::ReplaceConfig { expected: None, cib });
    }

    /// Makes all three controllers voters, so that the group's level rises to their version.
    pub fn upgrade(&mut self) {
        for at in 0..self.controllers.len() {
            let index = self.log.len() as u64;
            let voters = (1..=3).collect();
            self.mail.push_back(Parcel::ToController(at, Input::Members { index, voters }));
        }
        self.settle();
    }

    /// Has the leader propose a command.
    pub fn propose(&mut self, command: Command) {
        let entry = Entry { at: 1_000, request: None, command };
        let leader = self.leader.expect("there is a leader");
        self.mail.push_back(Parcel::Effect(leader, Effect::Propose(entry)));
        self.settle();
    }

    /// Starts or restarts the executor of a node, and connects it to all controllers.
    pub fn boot(&mut self, node: &str, incarnation: u64) {
        let old = self.nodes.remove(node);
        let number = match &old {
            Some(old) if !old.journal.is_empty() => old.executor.identity().journal,
            _ => {
                self.journals += 1;
                self.journals
            }
        };
        let (mut journal, ran) = old.map_or_else(Default::default, |old| (old.journal, old.ran));
        let identity = Identity { node: node.into(), journal: number, incarnation };
        let (executor, effects, _) = Executor::recover(identity, journal.clone());
        journal.extend(effects.records);
        let fresh = Node { executor, journal, running: Vec::new(), ran };
        self.nodes.insert(node.into(), fresh);
        let before = self.next_link;
        for controller in 0..self.controllers.len() {
            self.connect(controller, node);
        }
        // The end of the earlier process is only noticed now.
        let of_earlier = self.links.iter().filter(|(id, (_, n))| id.0 < before && n == node);
        let of_earlier: Vec<_> = of_earlier.map(|(id, (at, _))| (*id, *at)).collect();
        for (connection, controller) in of_earlier {
            self.links.remove(&connection);
            self.deliver(controller, Input::Closed(connection));
        }
    }

    pub fn connect(&mut self, controller: usize, node: &str) {
        let Some(at) = self.nodes.get(node) else {
            return;
        };
        if self.controllers[controller].is_none() {
            return;
        }
        let connection = ConnectionId(self.next_link);
        self.next_link += 1;
        self.links.insert(connection, (controller, node.into()));
        let identity = at.executor.identity();
        let executor = Joined {
            node: node.into(),
            journal: identity.journal,
            incarnation: identity.incarnation,
            acknowledged: at.executor.acknowledged(),
        };
        self.deliver(controller, Input::Joined { connection, executor });
    }

    pub fn disconnect(&mut self, cut: impl Fn(usize, &str) -> bool) {
        let gone: Vec<_> =
            self.links.iter().filter(|(_, (c, n))| cut(*c, n)).map(|(id, _)| *id).collect();
        for connection in gone {
            let Some((controller, node)) = self.links.remove(&connection) else {
                continue;
            };
            self.mail.push_back(Parcel::ToController(controller, Input::Closed(connection)));
            self.mail.push_back(Parcel::ToExecutor(node, ExecutorInput::Closed(connection)));
        }
        self.settle();
    }

    pub fn power_off(&mut self, node: &str) {
        self.disconnect(|_, n| n == node);
        self.nodes.get_mut(node).expect("a node").running.clear();
    }

    /// A node loses its disk.
    pub fn wipe(&mut self, node: &str) {
        self.disconnect(|_, n| n == node);
        self.nodes.remove(node);
    }

    pub fn kill_controller(&mut self, controller: usize) {
        self.controllers[controller] = None;
        self.disconnect(|c, _| c == controller);
        if self.leader == Some(controller) {
            self.leader = None;
        }
    }

    /// Restarts a controller with its log.
    pub fn restart_controller(&mut self, controller: usize) {
        let mut fresh = settings(controller as u64 + 1);
        fresh.incarnation += 1000;
        let again = self::controller(fresh, &self.policies[controller]);
        self.controllers[controller] = Some(again);
        self.applied[controller] = 0;
        self.settle();
        let nodes: Vec<_> = self.nodes.keys().cloned().collect();
        for node in nodes {
            self.connect(controller, &node);
        }
    }

    /// Makes a controller the leader, and informs all others.
    pub fn elect(&mut self, controller: usize) {
        self.term += 1;
        self.leader = Some(controller);
        for at in 0..self.controllers.len() {
            let input = Input::Role { leads: at == controller, term: self.term };
            self.mail.push_back(Parcel::ToController(at, input));
        }
        self.settle();
    }

    /// Makes a controller the leader without informing the old one.
    pub fn usurp(&mut self, controller: usize) {
        self.term += 1;
        self.leader = Some(controller);
        self.deliver(controller, Input::Role { leads: true, term: self.term });
    }

    /// Lets time pass in steps.
    pub fn pass_time(&mut self, milliseconds: u64) {
        for passed in (0..milliseconds).step_by(TICK_MS as usize) {
            self.stand_still(TICK_MS.min(milliseconds - passed));
        }
    }

    /// Lets time pass at once.
    pub fn stand_still(&mut self, milliseconds: u64) {
        self.now_ms += milliseconds;
        for at in 0..self.controllers.len() {
            self.mail.push_back(Parcel::ToController(at, Input::Tick));
        }
        let nodes: Vec<_> = self.nodes.keys().cloned().collect();
        for node in nodes {
            self.mail.push_back(Parcel::ToExecutor(node, ExecutorInput::Tick));
        }
        self.settle();
    }

    pub fn deliver(&mut self, controller: usize, input: Input) {
        self.mail.push_back(Parcel::ToController(controller, input));
        self.settle();
    }

    pub fn step_node(&mut self, node: &str, input: ExecutorInput) {
        self.mail.push_back(Parcel::ToExecutor(node.into(), input));
        self.settle();
    }

    /// An agent ends.
    pub fn end(&mut self, node: &str, order: &str, code: i32) {
        self.end_with(node, order, Outcome::new(ResultCode(code), Status::Done, ""));
    }

    pub fn end_with(&mut self, node: &str, order: &str, outcome: Outcome) {
        let running = &mut self.nodes.get_mut(node).expect("a node").running;
        let at = running.iter().position(|run| run.order == order);
        let run = running.remove(at.unwrap_or_else(|| panic!("{order} does not run on {node}")));
        self.step_node(node, ExecutorInput::Ended { run: run.run, outcome });
    }

    /// Completes one agent successfully; `false` if none is running. Panics if a resource would be
    /// active on two nodes, or promoted on two.
    pub fn play_one(&mut self) -> bool {
        self.play_one_but("")
    }

    /// The same, but for fencing of this node.
    pub fn play_one_but(&mut self, target: &str) -> bool {
        let running = self.nodes.iter().find_map(|(name, node)| {
            let is_other = |run: &&StartRun| run.operation.parameter(TARGET) != Some(target);
            let run = node.running.iter().find(is_other)?;
            Some((name.clone(), run.order.clone(), run.operation.clone()))
        });
        let Some((node, order, operation)) = running else {
            return false;
        };
        let service = (node.clone(), operation.resource.clone());
        let starter = self.started_by.get(&service);
        let is_known = starter.is_none_or(|starter| *starter == operation.agent);
        // This agent accepts all changes of its parameters while it runs.
        let reloads = operation.agent.kind == "Stateful" && operation.interval_ms == 0;
        let code = match operation.task.as_str() {
            "monitor" if !self.services.contains(&service) || !is_known => 7,
            "monitor" if self.promoted.contains(&service) => 8,
            "promote" => {
                let mut others = self.promoted.iter().filter(|other| other.1 == service.1);
                assert_eq!(others.next(), None, "{service:?} is promoted as well");
                self.promoted.insert(service);
                0
            }
            "demote" => {
                self.promoted.remove(&service);
                0
            }
            "start" => {
                // The device of a lost node is used by other nodes to fence it.
                let device = operation.agent.class == "stonith";
                let elsewhere = |(n, r): &(String, String)| *r == service.1 && *n != node;
                let cloned = operation.parameter("CRM_meta_clone").is_some();
                assert!(
                    device || cloned || !self.services.iter().any(elsewhere),
                    "{service:?} is active elsewhere"
                );
                assert!(is_known, "{service:?} still runs by {starter:?}");
                self.started_by.insert(service.clone(), operation.agent);
                self.services.insert(service);
                0
            }
            "stop" if is_known => {
                self.started_by.remove(&service);
                self.services.remove(&service);
                self.promoted.remove(&service);
                0
            }
            "fence" => {
                let plug = operation.parameter("plug").expect("a target");
                self.services.retain(|(node, _)| node != plug);
                self.promoted.retain(|(node, _)| node != plug);
                0
            }
            _ => 0,
        };
        let mut outcome = Outcome::new(ResultCode(code), Status::Done, "");
        outcome.restart_for = reloads.then(Vec::new);
        self.end_with(&node, &order, outcome);
        true
    }

    /// Completes agents until none is running.
    pub fn play(&mut self) {
        while self.play_one() {}
    }

    /// The same, but the selected operations fail. Returns how many did.
    pub fn play_failing(
        &mut self,
        fails: impl Fn(&str, &crate::orders::Operation) -> bool,
    ) -> usize {
        let mut failed = 0;
        loop {
            let failing = self.nodes.iter().find_map(|(name, node)| {
                let run = node.running.iter().find(|run| fails(name, &run.operation))?;
                Some((name.clone(), run.order.clone()))
            });
            if let Some((node, order)) = failing {
                self.end(&node, &order, 1);
                failed += 1;
                assert!(failed < 100, "it fails without a pause");
            } else if !self.play_one() {
                return failed;
            }
        }
    }

    /// Delivers messages until there are none left.
    fn settle(&mut self) {
        for _ in 0..MOST_PARCELS {
            let is_committed = !self.log_is_slow || self.mail.is_empty();
            for at in 0..self.controllers.len() {
                let commits = is_committed && self.controllers[at].is_some();
                while commits && self.applied[at] < self.log.len() {
                    let data = self.log[self.applied[at]].clone();
                    self.applied[at] += 1;
                    let index = self.applied[at] as u64;
                    self.step(at, Input::Committed { index, data });
                }
            }
            let Some(parcel) = self.mail.pop_front() else {
                return;
            };
            match parcel {
                Parcel::Effect(from, effect) => self.effect(from, effect),
                Parcel::ToController(at, input) => self.step(at, input),
                Parcel::ToExecutor(node, input) => self.step_executor(&node, input),
            }
        }
        panic!("controllers and executors talk without end");
    }

    fn step(&mut self, at: usize, input: Input) {
        let now =
            Moment { monotonic_ms: self.now_ms, at: self.now_ms as i64 / 1000, utc_offset: 0 };
        let Some(controller) = &mut self.controllers[at] else {
            return;
        };
        for effect in controller.step(now, input).expect("a well-formed log") {
            self.mail.push_back(Parcel::Effect(at, effect));
        }
    }

    fn effect(&mut self, from: usize, effect: Effect) {
        match effect {
            // The proposals of a deposed leader are lost.
            Effect::Propose(entry) => match self.leader {
                _ if self.controllers[from].is_none() || self.log_swallows => {}
                Some(leader) if !self.log_refuses && (leader == from || !leads(&entry)) => {
                    self.log.push(entry.encode());
                }
                _ => {
                    let input = Input::NotProposed(entry.command);
                    // With the next tick, like a real shell.
                    if !self.log_refuses {
                        return;
                    }
                    self.mail.push_back(Parcel::ToController(from, input));
                }
            },
            Effect::Tell { connection, message } => {
                if let Some((_, node)) = self.links.get(&connection) {
                    let input = ExecutorInput::Message { from: connection, message };
                    self.mail.push_back(Parcel::ToExecutor(node.clone(), input));
                }
            }
            Effect::Eligible(eligible) => drop(self.eligible.insert(from, eligible)),
            Effect::Event(event) if Some(from) == self.leader => self.events.push(event.what),
            Effect::Dispatched { order, .. } => self.dispatched.push((from, order)),
            Effect::TwoMachines { node } => self.seen_twice.push(node),
            // Three controllers have no halves.
            Effect::PrepareTakeOver { .. }
            | Effect::FencesToTakeOver { .. }
            | Effect::TakeOver { .. }
            | Effect::NotTakenOver { .. }
            | Effect::AwaitsReset { .. } => {}
            Effect::Event(_) | Effect::Answered { .. } | Effect::WithoutQuorum(_) => {}
        }
    }

    fn step_executor(&mut self, name: &str, input: ExecutorInput) {
        let Some(node) = self.nodes.get_mut(name) else {
            return;
        };
        let effects = node.executor.step(self.now_ms, input);
        node.journal.extend(effects.records);
        let orders = effects.runs.iter().map(|run| run.order.clone());
        node.ran.extend(orders.filter(|order| !order.is_empty()));
        node.running.extend(effects.runs);
        for (connection, message) in effects.messages {
            if let Some((controller, _)) = self.links.get(&connection) {
                let input = Input::Heard { connection, message };
                self.mail.push_back(Parcel::ToController(*controller, input));
            }
        }
    }

    pub fn link_of(&self, controller: usize, node: &str) -> ConnectionId {
        let wanted =
            |(_, (c, n)): &(&ConnectionId, &(usize, String))| *c == controller && n == node;
        *self.links.iter().find(wanted).expect("connected").0
    }

    pub fn journal(&self, node: &str) -> &[Record] {
        &self.nodes[node].journal
    }

    /// Whether an agent is doing this on any node.
    pub fn runs(&self, task: &str) -> bool {
        let mut running = self.nodes.values().flat_map(|node| &node.running);
        running.any(|run| run.operation.task == task && run.operation.interval_ms == 0)
    }

    /// The fencing of a node that is under way: the node that does it, and its order.
    pub fn fencing_of(&self, target: &str) -> Option<(String, String)> {
        self.nodes.iter().find_map(|(name, node)| {
            let mut running = node.running.iter();
            let run = running.find(|run| run.operation.parameter(TARGET) == Some(target))?;
            Some((name.clone(), run.order.clone()))
        })
    }

    pub fn running_orders(&self) -> Vec<String> {
        let all = self.nodes.values().flat_map(|node| &node.running);
        let mut orders: Vec<_> = all.map(|run| run.order.clone()).collect();
        orders.sort();
        orders
    }

    /// Why actions that are due have not been sent, each reason once.
    pub fn reasons_to_wait(&self) -> BTreeSet<String> {
        let now =
            Moment { monotonic_ms: self.now_ms, at: self.now_ms as i64 / 1000, utc_offset: 0 };
        let leader = self.leader.and_then(|at| self.controllers[at].as_ref());
        let waiting = leader.map(|leader| leader.waiting(now)).unwrap_or_default();
        waiting.values().map(ToString::to_string).collect()
    }

    /// Every order that ran; none may have run twice.
    pub fn ran(&self) -> BTreeSet<String> {
        let all: Vec<_> = self.nodes.values().flat_map(|node| node.ran.clone()).collect();
        let set: BTreeSet<_> = all.iter().cloned().collect();
        assert_eq!(set.len(), all.len(), "an order was run twice: {all:?}");
        set
    }

    pub fn leading(&self) -> &Controller {
        let leader = self.leader.expect("there is a leader");
        self.controllers[leader].as_ref().expect("it lives")
    }

    /// The leader, for what a shell asks of it besides steps.
    pub fn leading_mut(&mut self) -> (&mut Controller, Moment) {
        let now = Moment { monotonic_ms: self.now_ms, at: 0, utc_offset: 0 };
        (self.controllers[self.leader.unwrap()].as_mut().unwrap(), now)
    }

    pub fn planned(&self) -> u64 {
        self.leading().cluster().planned()
    }

    pub fn assert_equal_states(&self) {
        let alive = self.controllers.iter().flatten();
        let states: Vec<_> = alive.map(|controller| controller.cluster().snapshot()).collect();
        assert!(states.windows(2).all(|pair| pair[0] == pair[1]), "controllers differ");
    }
}

/// Whether only a leader proposes such a command.
fn leads(entry: &Entry) -> bool {
    let of_all = matches!(entry.command, Command::Digest { .. } | Command::Understands { .. });
    !of_all
}
