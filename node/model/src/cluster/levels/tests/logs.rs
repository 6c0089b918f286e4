//! Random logs. Most entries answer a due action, and the others are any command of the level.

use std::sync::Arc;

use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::task::Task;

use super::configuration::Configuration;
use crate::cluster::command::{
    Cleanup, Command, Entry, Lifetime, PowerAction, RolloutJob, RolloutStep, TicketChange,
};
use crate::cluster::plans::action::{expected_code, interval_ms, is_on_connection};
use crate::cluster::testing::{next_plan, node_up, with_tenure};
use crate::cluster::{Cluster, as_patch};
use crate::orders::{
    AgentName, FENCE, OrderKey, Outcome, REMAINS, Remains, Report, ResultCode, Status,
};
use crate::policy::Engine;

const ENTRIES: u64 = 400;
const NODES: [&str; 6] = ["n1", "n2", "n3", "remote", "guest", "box-0"];
const RESOURCES: [&str; 8] = ["r3", "r4", "r5", "r6", "r8", "r10", "remote", "unknown"];

const TRANSIENT: [(&str, &str); 10] = [
    ("master-r6", "5"),
    ("master-r6", "9"),
    ("standby", "on"),
    ("shutdown", "1"),
    ("shutdown", "2"),
    ("terminate", "true"),
    ("#off-within-ms", "15000"),
    ("#sbd", r#""idle""#),
    ("#unsteady", "true"),
    ("a name", "1"),
];

pub(super) struct Dice(blake3::OutputReader);

impl Dice {
    pub(super) fn below(&mut self, limit: u64) -> u64 {
        let mut bytes = [0; 8];
        self.0.fill(&mut bytes);
        u64::from_le_bytes(bytes) % limit
    }

    fn one_in(&mut self, count: u64) -> bool {
        self.below(count) == 0
    }

    fn pick<T: Clone>(&mut self, items: &[T]) -> Option<T> {
        items.get(self.below(items.len().max(1) as u64) as usize).cloned()
    }

    fn name(&mut self, names: &[&str]) -> String {
        self.pick(names).unwrap().to_owned()
    }
}

struct Log {
    cluster: Cluster,
    dice: Dice,
    configuration: Configuration,
    /// The orders so far.
    orders: Vec<(OrderKey, GraphAction)>,
    time: i64,
    states: blake3::Hasher,
}

/// Returns a digest of the states. Some logs rise to level 6 at their end.
pub(super) fn play(level: u16, seed: u64) -> [u8; 32] {
    let mut dice = Dice(blake3::Hasher::new().update(&seed.to_le_bytes()).finalize_xof());
    let mut cluster = Cluster::new("test", 3, Arc::new(Engine)).founded_at(level);
    cluster.set_voters(1, [1, 2, 3].into());
    let configuration = Configuration::drawn(&mut dice);
    let states = blake3::Hasher::new();
    let mut log = Log { cluster, dice, configuration, orders: Vec::new(), time: 1_000, states };
    log.apply(Command::Lead { controller: 1, term: 2 });
    log.apply(Command::Preset);
    log.apply(Command::ReplaceConfig { expected: None, cib: configuration.xml().into() });
    NODES.iter().for_each(|node| log.apply(node_up(node, 1, 1)));
    for entry in 0..ENTRIES {
        if entry == ENTRIES - 50 && log.dice.one_in(2) {
            let version = level.max(6);
            (1..=3).for_each(|controller| log.apply(Command::Understands { controller, version }));
        }
        if let Some(command) = log.next() {
            log.apply(command);
        }
    }
    log.states.update(&log.cluster.snapshot()).finalize().into()
}

impl Log {
    fn apply(&mut self, command: Command) {
        if self.cluster.versions().permit(&command).is_err() {
            return;
        }
        self.time += self.dice.pick(&[0, 0, 0, 0, 1, 1, 1, 2, 2, 30, -20]).unwrap();
        let command = with_tenure(command, &self.cluster);
        let (index, entry) =
            (self.cluster.index() + 1, Entry { at: self.time, request: None, command });
        let is_accepted = self.cluster.apply(index, entry).outcome.is_ok();
        self.states.update(&[is_accepted.into()]).update(self.cluster.cib().to_xml().as_bytes());
        if index % 100 == 0 {
            let snapshot = self.cluster.snapshot();
            self.states.update(&snapshot);
            self.cluster = Cluster::restore("test", &snapshot, Arc::new(Engine)).unwrap();
        }
    }

    fn next(&mut self) -> Option<Command> {
        let plan = self.cluster.transition().into_iter();
        let ready =
            plan.flat_map(|it| it.ready().map(|at| (it.order_of(at), it.action(at).clone())));
        let (ready, is_wanted) = (Vec::from_iter(ready), self.cluster.wanted().is_some());
        if is_wanted && (ready.is_empty() || self.dice.one_in(6)) {
            return Some(next_plan(&self.cluster));
        }
        match self.dice.pick(&ready) {
            Some(order) if !self.dice.one_in(8) => {
                if let Some(node) = order.1.node.as_ref().filter(|_| self.dice.one_in(40)) {
                    // The result arrives after a restart of its node.
                    self.apply(node_up(&node.name, 1, self.cluster.index()));
                }
                self.orders.push(order.clone());
                self.result(order, false)
            }
            _ if self.dice.one_in(2) => self.event(ready),
            _ => self.request(),
        }
    }

    fn outcome(&mut self, action: &GraphAction) -> Outcome {
        let done = |code| Outcome::new(ResultCode(code), Status::Done, "");
        let odds = if action.to_task() == Task::Monitor { 200 } else { 50 };
        let mut outcome = match self.dice.below(odds) {
            0..=2 => done(1),
            3 => done(self.dice.pick(&[0, 5, 7, 8, 190]).unwrap()),
            4 => Outcome::unkillable(&action.task, 1),
            5 => Outcome::unknown("the executor restarted"),
            _ => done(expected_code(action)),
        };
        let restarts = self.dice.one_in(3) && action.to_task() == Task::Start;
        outcome.restart_for = restarts.then(Vec::new);
        outcome
    }

    fn result(
        &mut self,
        (key, action): (OrderKey, GraphAction),
        repeated: bool,
    ) -> Option<Command> {
        let outcome = if repeated {
            Outcome::new(ResultCode(self.dice.pick(&[0, 1, 7, 190])?), Status::Done, "")
        } else {
            self.outcome(&action)
        };
        let is_fencing = action.to_task() == Task::Fence;
        if self.dice.one_in(if is_fencing { 5 } else { 80 }) {
            let give_up = Command::GiveUp { key, reason: "it was lost".into() };
            return self.dice.pick(&[give_up, Command::FencedItself { key }]);
        }
        if action.kind == GraphActionKind::Resource && is_on_connection(&action) {
            return Some(Command::Connection { key, outcome });
        }
        let node = if is_fencing { "n1" } else { &action.node.as_ref()?.name };
        let task = if is_fencing { FENCE } else { &action.task }.to_owned();
        let resource = action.primitive.as_ref().map(|it| it.id.clone()).unwrap_or_default();
        let interval_ms = interval_ms(&action);
        self.report(
            node,
            Report { sequence: 0, key, repeated, resource, task, interval_ms, outcome },
        )
    }

    fn report(&self, node: &str, report: Report) -> Option<Command> {
        let record = self.cluster.nodes().get(node)?;
        let report = Report { sequence: record.applied + 1, ..report };
        Some(Command::Report { node: node.into(), journal: record.journal, report })
    }

    /// Something that happens to a node or a service.
    fn event(&mut self, ready: Vec<(OrderKey, GraphAction)>) -> Option<Command> {
        let node = self.dice.name(&NODES);
        let incarnation = self.cluster.nodes().get(&node).map_or(0, |it| it.incarnation);
        Some(match self.dice.below(14) {
            0..=3 => node_up(&node, 1 + self.dice.below(2), incarnation + self.dice.below(2)),
            4 | 5 => Command::NodeLost { node, incarnation, clean: self.dice.one_in(2) },
            6 => {
                let (action, by, detail) = ("off".into(), "n1".into(), "off by r0".into());
                Command::SwitchedOff { node, incarnation, action, by, detail }
            }
            7 => Command::ConfirmFenced { node },
            8 | 9 => {
                let monitors = self.orders.iter().rev().filter(|it| interval_ms(&it.1) > 0);
                let monitor = self.dice.pick(&Vec::from_iter(monitors.take(8).cloned()))?;
                self.result(monitor, true)?
            }
            10 => {
                let late = self.dice.pick(&self.orders[self.orders.len().saturating_sub(12)..])?;
                self.result(late, false)?
            }
            11 => {
                self.orders.extend(ready);
                next_plan(&self.cluster)
            }
            12 => self.remains(&node)?,
            _ => Command::Digest { transition: 1, controller: 1, incarnation, digest: [0; 32] },
        })
    }

    fn remains(&mut self, node: &str) -> Option<Command> {
        let agent =
            AgentName { class: "ocf".into(), provider: Some("p".into()), kind: "Old".into() };
        let remains = Remains { task: "start".into(), agent, parameters: Vec::new() };
        let outcome = remains.told_with(Outcome::new(ResultCode::OK, Status::Done, ""));
        let key = OrderKey { transition: self.cluster.planned(), action: 0 };
        let (resource, task) = (self.dice.name(&RESOURCES), REMAINS.to_owned());
        self.report(
            node,
            Report { sequence: 0, key, repeated: true, resource, task, interval_ms: 0, outcome },
        )
    }

    /// Something that an operator or an agent asks for.
    fn request(&mut self) -> Option<Command> {
        let (node, resource) = (self.dice.name(&NODES), self.dice.name(&RESOURCES));
        let (name, value) = self.dice.pick(&TRANSIENT)?;
        let (name, value) = (name.to_owned(), (!self.dice.one_in(3)).then(|| value.to_owned()));
        Some(match self.dice.below(20) {
            0..=4 => self.new_configuration()?,
            5..=9 => Command::SetAttribute { node, name, value, lifetime: Lifetime::Transient },
            10 => Command::SetAttribute { node, name, value, lifetime: Lifetime::Permanent },
            11..=13 => {
                let what = Cleanup {
                    resource: self.dice.one_in(2).then_some(resource),
                    node: self.dice.one_in(2).then_some(node),
                    everything: self.dice.one_in(2),
                    operation: None,
                };
                Command::Cleanup { what }
            }
            14 => Command::Fail { node, resource },
            15 => Command::Fence { node, action: self.dice.one_in(2).then_some(PowerAction::Off) },
            16 => Command::Ticket { ticket: "t".into(), change: TicketChange::Grant },
            17 => self.dice.pick(&[
                Command::HoldAttribute { node, name: "master-r6".into(), value, delay_ms: Some(1) },
                Command::ReleaseAttribute { name: "master-r6".into() },
            ])?,
            18 => self.dice.pick(&[
                Command::RemoveNode { node: node.clone() },
                Command::AdmitNode { node, key: [0; 32] },
                Command::Disable { resource },
            ])?,
            _ => {
                let begin =
                    RolloutStep::Begin { job: RolloutJob::default(), nodes: vec!["n2".into()] };
                let step = self.dice.pick(&[begin, RolloutStep::Empty { node: "n2".into() }])?;
                Command::Rollout { version: self.cluster.rollout().version, step }
            }
        })
    }

    fn new_configuration(&mut self) -> Option<Command> {
        self.configuration.change(&mut self.dice);
        let cib = self.configuration.xml();
        if self.dice.one_in(4) {
            let wanted = Document::parse(cib.as_bytes(), &Limits::default()).unwrap();
            return as_patch(self.cluster.cib().clone(), &wanted);
        }
        Some(Command::ReplaceConfig { expected: None, cib: cib.into() })
    }
}
