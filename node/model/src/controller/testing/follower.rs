//! A single real controller, for tests that write its log and answer for its executors.
//!
//! The executors are stubs: they only say what runs, and leave all other orders to the test.

use super::Sim;
use crate::cluster::NodeRecord;
use crate::cluster::command::Command;
use crate::cluster::plan::action::expected_code;
use crate::cluster::testing::{node_up, tenure_of};
use crate::controller::{Controller, Effect, Input, Joined, Patience, Settings, TakeOverAnswer};
use crate::orders::{
    ConnectionId, FromExecutor, OrderKey, OrderRefusal, Outcome, REMAINS, Report, ResultCode,
    Status, Stock, ToExecutor,
};

/// The connection of the follower's own executor.
pub const OWN: ConnectionId = ConnectionId(1);
pub const PATIENCE: Patience = Patience { lost_ms: 5_000, stop_ms: 20_000 };

impl Sim {
    /// Controller 0 on n1, with a stub for its executor and an empty log.
    pub fn follower(build: impl Fn(Settings) -> Controller + 'static) -> Self {
        let mut sim = Self::empty();
        sim.add_member(move |settings| build(settings).on_node("n1", PATIENCE));
        sim.start_controller(0);
        sim.connect_stub("n1");
        sim
    }

    pub fn connect_stub(&mut self, node: &str) {
        let connection = self.open_link(0, node);
        let executor = Joined {
            node: node.into(),
            journal: 1,
            incarnation: 1,
            acknowledged: 0,
            tenure: tenure_of(1),
        };
        self.deliver(0, Input::Joined { connection, executor });
    }

    /// Sends a message from the follower's own executor. Returns the effects.
    pub fn answer(&mut self, message: FromExecutor) -> Vec<Effect> {
        self.deliver(0, Input::Heard { connection: OWN, message })
    }

    pub fn commit_node_up(&mut self, node: &str, journal: u64, incarnation: u64) {
        self.commit(node_up(node, journal, incarnation));
    }

    pub fn commit_plan(&mut self) {
        let transition = self.controller(0).cluster().planned() + 1;
        self.commit(Command::Plan { transition, utc_offset: 0 });
    }

    /// Commits the expected results of the plan in force, up to the first action with this task.
    pub fn commit_results_until(&mut self, task: &str) {
        loop {
            let cluster = self.controller(0).cluster();
            let transition = cluster.transition().expect("a plan");
            let mut ready = transition.ready().map(|synapse| transition.action(synapse));
            let Some(action) = ready.find(|action| action.task != task) else { return };
            drop(ready);
            let key = OrderKey { transition: transition.number, action: action.id };
            let node = action.node.as_ref().expect("a node").name.clone();
            let NodeRecord { journal, applied, .. } = cluster.nodes()[&node];
            let outcome = Outcome::new(ResultCode(expected_code(action)), Status::Done, "");
            let report = Report { sequence: applied + 1, ..report(key, outcome) };
            self.commit(Command::Report { node, journal, report });
        }
    }

    /// The answer, if this effect asks a stub what runs, or the group about a take-over.
    pub(super) fn stub_answer(&self, effect: &Effect) -> Option<Input> {
        if self.has_no_halves && matches!(effect, Effect::PrepareTakeOver { .. }) {
            return Some(Input::TakeOver(TakeOverAnswer::NoHalves));
        }
        let Effect::Tell { connection, message: ToExecutor::Alone { order } } = effect else {
            return None;
        };
        let (_, node) = self.links.get(connection)?;
        if order.work.task() != REMAINS || self.nodes.contains_key(node) {
            return None;
        }
        let message = match &self.inventory {
            Some(inventory) => {
                let stock = Stock { inventory: inventory.clone(), ..Stock::default() };
                FromExecutor::Report(report(order.key, stock.told()))
            }
            None => refusal(order.key),
        };
        Some(Input::Heard { connection: *connection, message })
    }
}

/// An executor's refusal of an order: there is a leader, or was one meanwhile.
pub fn refusal(key: OrderKey) -> FromExecutor {
    FromExecutor::Refused { key, refusal: OrderRefusal::NotAlone }
}

pub fn report(key: OrderKey, outcome: Outcome) -> Report {
    let (resource, task) = Default::default();
    Report { sequence: 1, key, repeated: false, resource, task, interval_ms: 0, outcome }
}
