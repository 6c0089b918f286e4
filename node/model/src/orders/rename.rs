//! The order that gives a service another name on its node.
//!
//! It is an operation of a task that no agent has.

use super::{AgentName, Operation, Order, OrderKey, Report, Work};

const RENAME: &str = "lockstep-rename";
const NEW_NAME: &str = "CRM_meta_new_name";

/// The new name of a service that leaves the cluster while it runs.
pub(crate) const RELEASED: &str = "";

impl Order {
    pub(crate) fn rename(key: OrderKey, old: &str, new: &str) -> Self {
        let agent = AgentName { class: String::new(), provider: None, kind: String::new() };
        let (resource, parameters) = (old.to_owned(), vec![(NEW_NAME.to_owned(), new.to_owned())]);
        let operation = Operation { resource, parameters, ..Operation::alone(agent, RENAME) };
        Self { key, work: Work::Operate(operation) }
    }

    /// The name that it gives to its resource, if it is such an order.
    pub(crate) fn new_name(&self) -> Option<&str> {
        let Work::Operate(operation) = &self.work else { return None };
        is_rename(self.key, &operation.task).then(|| operation.parameter(NEW_NAME))?
    }
}

impl Report {
    pub(crate) fn is_of_rename(&self) -> bool {
        is_rename(self.key, &self.task)
    }

    /// Makes it the result of a rename that no leader has ordered, so that only its sequence number counts.
    pub(crate) fn void(&mut self) {
        self.key = OrderKey::unplanned(self.key.transition, [0; 4]);
        RENAME.clone_into(&mut self.task);
    }
}

fn is_rename(key: OrderKey, task: &str) -> bool {
    !key.is_planned() && task == RENAME
}
