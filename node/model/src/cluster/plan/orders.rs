//! The orders that leaders have given. Each is committed before it is sent.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};

use super::Plans;
use super::carried::StoredAction;
use super::transition::Progress;
use crate::orders::OrderKey;

#[derive(Clone, Debug, Default, Encode, Decode)]
pub(in crate::cluster) struct Orders {
    pub(in crate::cluster) open: BTreeMap<OrderKey, Given>,
    /// By saved plan, in the order of their ends.
    pub(in crate::cluster) ended: BTreeMap<u64, Vec<Order>>,
}

/// An order for whose result the plan in force waits.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::cluster) struct Given {
    /// Its place in the plan that has given it.
    synapse: u32,
    executor: String,
    /// For controllers whose engines have not repeated that plan.
    action: StoredAction,
}

/// An order as the history shows it.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Order {
    /// The number of its action.
    pub action: u32,
    /// The key of that action, and its node.
    pub key: String,
    pub node: Option<String>,
    /// The node that had to carry it out.
    pub executor: String,
    /// `Waiting` if there is no result.
    pub progress: Progress,
}

impl Given {
    fn with(&self, progress: Progress) -> Order {
        let action = &self.action.0;
        let node = action.node.as_ref().map(|node| node.name.clone());
        let (key, executor) = (action.key.clone(), self.executor.clone());
        Order { action: action.id, key, node, executor, progress }
    }
}

impl Plans {
    /// Records that a node gets the order for a synapse of the plan in force.
    pub(crate) fn give_order(&mut self, synapse: u32, executor: String) {
        let Some(plan) = &self.transition else { return };
        let (key, action) = (plan.order_of(synapse), StoredAction(plan.action(synapse).clone()));
        let given = Given { synapse, executor, action };
        // Another node takes a fencing over.
        if let Some(earlier) = self.orders.open.insert(key, given.clone()).filter(|it| *it != given)
        {
            self.keep_order(key, earlier.with(Progress::Waiting));
        }
    }

    /// Moves the orders to the history for which the plan in force waits no more.
    pub(in crate::cluster) fn close_orders(&mut self) {
        let is_open = |key: OrderKey| {
            self.transition.as_ref().is_some_and(|it| it.find(key).is_some_and(|at| it.is_open(at)))
        };
        let closed = self.orders.open.extract_if(.., |key, _| !is_open(*key));
        for (key, given) in Vec::from_iter(closed) {
            let progress = self.open().find_map(|plan| Some(plan.progress(plan.find(key)?)));
            self.keep_order(key, given.with(progress.unwrap_or(Progress::Waiting)));
        }
    }

    fn keep_order(&mut self, key: OrderKey, order: Order) {
        if self.history.record(key.transition).is_some() {
            self.orders.ended.entry(key.transition).or_default().push(order);
        }
    }

    /// The orders of a saved plan. Those without an end come last.
    pub(in crate::cluster) fn orders_of(&self, plan: u64) -> Vec<Order> {
        let open = self.orders.open.iter().filter(|(key, _)| key.transition == plan);
        let ended = self.orders.ended.get(&plan).into_iter().flatten().cloned();
        ended.chain(open.map(|(_, given)| given.with(Progress::Waiting))).collect()
    }

    /// The synapses of the plan in force that are ordered or due, and have no result, in ascending order.
    pub(in crate::cluster) fn under_way(&self) -> impl Iterator<Item = u32> {
        self.transition.iter().flat_map(|plan| {
            let is_ordered = |at: u32| self.orders.open.contains_key(&plan.order_of(at));
            plan.ready().filter(move |at| plan.is_due(*at) || is_ordered(*at))
        })
    }

    /// Gives an outline the actions of its orders.
    pub(in crate::cluster) fn fill_outline(&mut self) {
        let Some(plan) = self.transition.as_mut().filter(|it| it.is_outline()) else { return };
        let number = plan.number;
        for (_, given) in self.orders.open.iter().filter(|(key, _)| key.transition == number) {
            plan.fill_in(given.synapse, &given.action.0);
        }
    }
}
