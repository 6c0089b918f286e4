//! Simulates resource agents and the services that they manage.

use super::Sim;
use crate::executor::Input as ExecutorInput;
use crate::orders::{Operation, Outcome, ResultCode, Status, TARGET};

impl Sim {
    /// An agent ends.
    pub fn end(&mut self, node: &str, order: &str, code: i32) {
        self.end_with(node, order, Outcome::new(ResultCode(code), Status::Done, ""));
    }

    pub fn end_with(&mut self, node: &str, order: &str, outcome: Outcome) {
        let running = &mut self.node_mut(node).running;
        let at = running.iter().position(|(run, _)| run.order == order);
        let at = at.unwrap_or_else(|| panic!("{order} does not run on {node}"));
        let (run, _) = running.remove(at);
        self.step_node(node, ExecutorInput::Ended { run: run.run, outcome });
    }

    /// Completes one agent successfully; `false` if none is running. Panics if a resource would be
    /// active on two nodes, or promoted on two.
    pub fn play_one(&mut self) -> bool {
        self.play_one_but("")
    }

    /// The same, but leaves the fencing of this node running.
    pub fn play_one_but(&mut self, target: &str) -> bool {
        let other = self.find_agent(|_, operation| operation.parameter(TARGET) != Some(target));
        let Some((node, order, operation)) = other else { return false };
        self.assert_exclusive(&node, &operation);
        let outcome = self.perform(&node, &operation);
        self.end_with(&node, &order, outcome);
        true
    }

    /// Completes agents and lets time pass for ten seconds, but leaves running what `slow` describes: `stop db`.
    pub fn play_but(&mut self, slow: &str) {
        for _ in 0..100 {
            while let Some((node, order, operation)) = self.find_agent(|_, it| describe(it) != slow)
            {
                self.assert_exclusive(&node, &operation);
                let outcome = self.perform(&node, &operation);
                self.end_with(&node, &order, outcome);
            }
            self.pass_time(100);
        }
    }

    /// Completes agents until none is running.
    pub fn play(&mut self) {
        while self.play_one() {}
    }

    /// The same, but the selected operations fail. Returns how many did.
    pub fn play_failing(&mut self, fails: impl Fn(&str, &Operation) -> bool) -> usize {
        let mut failed = 0;
        loop {
            if let Some((node, order, _)) = self.find_agent(&fails) {
                self.end(&node, &order, 1);
                failed += 1;
                assert!(failed < 100, "it fails without a pause");
            } else if !self.play_one() {
                return failed;
            }
        }
    }

    /// Completes the agents of a node that started before now and have taken their time.
    pub(super) fn end_due_agents(&mut self, node: &str) {
        let running = &mut self.nodes.get_mut(node).expect("a node").running;
        let due = running.extract_if(.., |(run, started_ms)| {
            let duration_ms = self.durations_ms.get(&*run.operation.task).unwrap_or(&1);
            *started_ms + duration_ms <= self.now_ms
        });
        for (run, _) in due.collect::<Vec<_>>() {
            let outcome = self.perform(node, &run.operation);
            self.step_node(node, ExecutorInput::Ended { run: run.run, outcome });
        }
    }

    /// The node, order and operation of the first running agent that matches.
    pub(crate) fn find_agent(
        &self,
        is_wanted: impl Fn(&str, &Operation) -> bool,
    ) -> Option<(String, String, Operation)> {
        self.nodes.iter().find_map(|(name, node)| {
            let (run, _) = node.running.iter().find(|(run, _)| is_wanted(name, &run.operation))?;
            Some((name.clone(), run.order.clone(), run.operation.clone()))
        })
    }

    pub(super) fn clear_services(&mut self, node: &str) {
        self.services.retain(|(on, _)| on != node);
        self.promoted.retain(|(on, _)| on != node);
    }

    fn assert_exclusive(&self, node: &str, operation: &Operation) {
        let service = (node.to_owned(), operation.resource.clone());
        if operation.task == "promote" {
            let other = self.promoted.iter().find(|other| other.1 == service.1);
            assert_eq!(other, None, "{service:?} is promoted as well");
        } else if operation.task == "start" {
            // The device of a lost node is used by other nodes to fence it.
            let is_device = operation.agent.class == "stonith";
            let is_cloned = operation.parameter("CRM_meta_clone").is_some();
            let is_elsewhere = self.services.iter().any(|(n, r)| *r == service.1 && n != node);
            assert!(is_device || is_cloned || !is_elsewhere, "{service:?} is active elsewhere");
        }
    }

    /// Does the work of an agent.
    fn perform(&mut self, node: &str, operation: &Operation) -> Outcome {
        let service = (node.to_owned(), operation.resource.clone());
        let starter = self.started_by.get(&service);
        let is_known = starter.is_none_or(|starter| *starter == operation.agent);
        let names = [format!("{} on {node}", describe(operation)), describe(operation)];
        let given = names.iter().find_map(|name| self.codes.get(&**name)).copied();
        let mut code = 0;
        match operation.task.as_str() {
            "monitor" | "demote" if !self.services.contains(&service) => code = 7,
            "monitor" if !is_known => code = 7,
            "monitor" if self.promoted.contains(&service) => code = 8,
            "promote" => drop(self.promoted.insert(service)),
            "demote" => drop(self.promoted.remove(&service)),
            "start" => {
                assert!(is_known, "{service:?} still runs by {starter:?}");
                self.started_by.insert(service.clone(), operation.agent.clone());
                self.services.insert(service);
            }
            "migrate_to" if given.is_none() => drop(self.services.remove(&service)),
            "migrate_from" if given.is_none() => drop(self.services.insert(service)),
            "stop" if is_known => {
                self.started_by.remove(&service);
                self.services.remove(&service);
                self.promoted.remove(&service);
            }
            "fence" if operation.parameter("action") == Some("on") => {}
            "fence" if given.is_none_or(|code| code == 0) => {
                let target = operation.parameter("plug").expect("a target");
                self.clear_services(target);
                self.fenced.push(target.to_owned());
            }
            _ => {}
        }
        let mut outcome = Outcome::new(ResultCode(given.unwrap_or(code)), Status::Done, "");
        // This agent accepts all changes of its parameters while it runs.
        let reloads = operation.agent.kind == "Stateful" && operation.interval_ms == 0;
        outcome.restart_for = reloads.then(Vec::new);
        outcome
    }
}

/// Task and resource, for example `stop web` or `probe db`.
pub(super) fn describe(operation: &Operation) -> String {
    let is_probe = operation.task == "monitor" && operation.interval_ms == 0;
    format!("{} {}", if is_probe { "probe" } else { &operation.task }, operation.resource)
}
