//! Reads the state of a simulated cluster.

use std::collections::BTreeSet;

use super::{Sim, settings};
use crate::controller::{Controller, Input};
use crate::executor::Record;
use crate::orders::{ConnectionId, TARGET};
use lockstep_base::moment::Moment;

impl Sim {
    pub fn now(&self) -> Moment {
        Moment { monotonic_ms: self.now_ms, at: self.now_ms as i64 / 1000, utc_offset: 0 }
    }

    pub(super) fn is_running(&self, controller: usize) -> bool {
        self.members[controller].controller.is_some()
    }

    pub fn controller(&self, at: usize) -> &Controller {
        self.members[at].controller.as_ref().expect("the controller runs")
    }

    /// A controller, for what a shell asks of it besides steps.
    pub fn controller_mut(&mut self, at: usize) -> &mut Controller {
        self.members[at].controller.as_mut().expect("the controller runs")
    }

    pub fn leading(&self) -> &Controller {
        self.controller(self.leader.expect("there is a leader"))
    }

    pub fn planned(&self) -> u64 {
        self.leading().cluster().planned()
    }

    pub fn log_length(&self) -> usize {
        self.log.len()
    }

    /// The whole log, as inputs of a controller.
    pub fn records(&self) -> impl Iterator<Item = Input> {
        (1..).zip(self.log.clone()).map(|(index, data)| Input::Committed { index, data })
    }

    /// A new controller that has read the whole log, for when no other runs any more.
    pub fn replay_log(&self) -> Controller {
        let mut reader = (self.members[0].build)(settings(1));
        for input in self.records() {
            reader.step(self.now(), input).expect("a well-formed log");
        }
        reader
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
        self.find_agent(|_, operation| operation.task == task && operation.interval_ms == 0)
            .is_some()
    }

    /// The fencing of a node that is under way: the node that does it, and its order.
    pub fn fencing_of(&self, target: &str) -> Option<(String, String)> {
        let agent = self.find_agent(|_, operation| operation.parameter(TARGET) == Some(target));
        agent.map(|(node, order, _)| (node, order))
    }

    pub fn running_orders(&self) -> Vec<String> {
        let all = self.nodes.values().flat_map(|node| &node.running);
        let mut orders: Vec<_> = all.map(|(run, _)| run.order.clone()).collect();
        orders.sort();
        orders
    }

    /// Why actions that are due have not been sent, each reason once.
    pub fn reasons_to_wait(&self) -> BTreeSet<String> {
        let waiting = self.leader.map(|at| self.controller(at).waiting(self.now()));
        waiting.unwrap_or_default().values().map(ToString::to_string).collect()
    }

    /// Every order that ran; none may have run twice.
    pub fn ran(&self) -> BTreeSet<String> {
        let orders = self.nodes.values().flat_map(|node| &node.started).map(|(order, _)| order);
        let all: Vec<_> = orders.filter(|order| !order.is_empty()).cloned().collect();
        let set: BTreeSet<_> = all.iter().cloned().collect();
        assert_eq!(set.len(), all.len(), "an order was run twice: {all:?}");
        set
    }

    pub fn assert_equal_states(&self) {
        let alive = self.members.iter().flat_map(|member| &member.controller);
        let states: Vec<_> = alive.map(|controller| controller.cluster().snapshot()).collect();
        assert!(states.windows(2).all(|pair| pair[0] == pair[1]), "controllers differ");
    }
}
