//! Checks that every order runs at most once, and only for the leader.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_model::orders::{FENCE, Order, OrderKey, REMAINS};

use super::super::excuses::{Excuse, Excuses};
use super::super::world::{MachineId, Process};

/// Orders that were given, and those that were run.
#[derive(Debug, Default)]
pub(crate) struct OrderChecks {
    /// By order: the executor's machine, the term of the order, and the highest term that the
    /// executor had heard.
    ordered: BTreeMap<String, Vec<(MachineId, u64, u64)>>,
    begun: BTreeMap<String, MachineId>,
    /// The orders that these executors have run while their disks refused the journal.
    unrecorded: BTreeMap<String, Process>,
    /// The executors that were told to demote and stop all their services.
    dismissed: BTreeSet<Process>,
    /// The machines that have been without a vote. Any controller may take them for workers.
    voteless: BTreeSet<MachineId>,
}

impl OrderChecks {
    /// The numbers of later plans may be used again.
    pub(super) fn give_up_after(&mut self, plan: u64) {
        self.begun
            .retain(|key, _| key.split(':').next().and_then(|it| it.parse().ok()) <= Some(plan));
    }

    /// An order arrives at an executor that has heard of a leader of some term.
    pub(crate) fn arrives(&mut self, machine: MachineId, key: OrderKey, term: u64, heard: u64) {
        self.ordered.entry(key.to_string()).or_default().push((machine, term, heard));
    }

    pub(crate) fn lack_votes(&mut self, machines: impl Iterator<Item = MachineId>) {
        self.voteless.extend(machines);
    }

    /// An order of a controller without quorum arrives.
    pub(crate) fn arrives_alone(
        &mut self,
        machine: MachineId,
        controller: Option<MachineId>,
        order: &Order,
    ) -> Result<(), (&'static str, String)> {
        let is_own = controller == Some(machine);
        let is_allowed = match order.work.task() {
            "stop" | "demote" | "monitor" | REMAINS => is_own || self.voteless.contains(&machine),
            // A take-over switches off the controllers that would be part of the quorum.
            "leave" | FENCE => is_own,
            _ => false,
        };
        let key = order.key.to_string();
        if !is_allowed {
            let what = format!("n{} is to do {key} without quorum: {order:?}", machine + 1);
            return Err(("4 (without quorum only less, and only here)", what));
        }
        let known = self.ordered.entry(key).or_default();
        known.push((machine, u64::MAX, 0));
        Ok(())
    }

    pub(crate) fn dismissed(&mut self, executor: Process) {
        self.dismissed.insert(executor);
    }

    /// An order that starts nothing is about to run without a record. Only a later process may run it again.
    pub(crate) fn is_unrecorded(&mut self, executor: Process, order: &str) {
        self.unrecorded.entry(order.to_owned()).or_insert(executor);
    }

    /// An order is run.
    pub(crate) fn begins(
        &mut self,
        executor: Process,
        order: &str,
        task: &str,
        excuses: &Excuses,
    ) -> Result<(), (&'static str, String)> {
        if matches!(task, "demote" | "stop")
            && self.dismissed.contains(&executor)
            && !self.ordered.contains_key(order)
        {
            return Ok(());
        }
        let (machine, fences) = (executor.machine, task == FENCE);
        let before = self.begun.insert(order.to_owned(), machine);
        let is_forgotten = self
            .unrecorded
            .get(order)
            .is_some_and(|first| first.machine == machine && *first != executor);
        let before = before.filter(|_| !excuses.grant(Excuse::OrderUnrecorded, is_forgotten));
        // The executor that operates a fence device may be lost; then another one does it.
        let is_repeated =
            |before| excuses.grant(Excuse::FencingRepeated, fences && before != machine);
        if let Some(before) = before.filter(|before| !is_repeated(*before)) {
            let what = format!(
                "order {order} is run on n{} and was run on n{} before",
                machine + 1,
                before + 1
            );
            return Err(("3 (at most once)", what));
        }
        let asked = self.ordered.get(order).into_iter().flatten();
        let mut here = asked.filter(|(on, ..)| *on == machine).peekable();
        let Some(&&(_, term, heard)) = here.peek() else {
            let what = format!("n{} runs {order}, which no controller ordered", machine + 1);
            return Err(("4 (executors check terms)", what));
        };
        if here.all(|(_, term, heard)| term < heard) {
            let what = format!(
                "n{} runs {order} for a leader of term {term}, and had heard of term {heard}",
                machine + 1
            );
            return Err(("4 (executors check terms)", what));
        }
        Ok(())
    }
}
