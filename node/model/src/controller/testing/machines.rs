//! Machines with a controller and an executor each, and the work of their shells.
//!
//! Machine 0 is node n1. The last running voter leads while a majority of the voters runs.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::agents::describe;
use super::{Parcel, Sim};
use crate::cluster::command::{Command, Lifetime, VERSION};
use crate::controller::{Controller, Departure, Input, Patience, Settings, TakeOverAnswer};
use crate::executor::tenancy::Host;
use crate::orders::tenure::End;
use crate::policy::Engine;

/// Interval between two rounds of [`Sim::run`], in milliseconds.
pub const ROUND_MS: u64 = 200;

pub(super) fn name(at: usize) -> String {
    format!("n{}", at + 1)
}

impl Sim {
    /// Booted machines with the real engine and without a configuration.
    pub fn machines(count: usize) -> Self {
        let mut sim = Self { voters: (0..count).collect(), ..Self::empty() };
        for at in 0..count {
            sim.add_member(move |settings| {
                Controller::new(Settings { voters: count, ..settings }, Arc::new(Engine))
                    .of_versions(VERSION, VERSION)
                    .on_node(&name(at), Patience::default())
            });
        }
        (0..count).for_each(|at| sim.boot_machine(at));
        sim.run(ROUND_MS);
        sim
    }

    /// Lets whole rounds pass, in which agents end and the controllers of leaving nodes exit.
    ///
    /// Unlike [`Sim::play`], this lets a resource run twice, as it may while fencing is disabled.
    pub fn run(&mut self, milliseconds: u64) {
        for _ in 0..milliseconds / ROUND_MS {
            self.stand_still(ROUND_MS);
            for at in 0..self.members.len() {
                self.end_due_agents(&name(at));
                if self.is_running(at) {
                    self.deliver(at, Input::Answering { nodes: BTreeSet::new() });
                    self.exit_if_departed(at);
                }
            }
        }
    }

    pub fn boot_machine(&mut self, at: usize) {
        let count = self.members.len();
        self.start_controller(at);
        if count > 2 {
            self.deliver(at, Input::VotingNodes { nodes: (0..count).map(name).collect() });
        }
        self.run_executor(at);
        self.elect_by_majority();
    }

    /// Adds a machine without a controller.
    pub fn add_worker(&mut self) {
        self.add_member(|_| unreachable!("a worker has no controller"));
        self.run_executor(self.members.len() - 1);
    }

    /// Starts what has ended on a machine, and connects its executor again.
    pub fn revive(&mut self, at: usize) {
        self.disconnect(|_, node| node == name(at));
        if self.voters.contains(&at) && !self.is_running(at) {
            self.kill_executor(at);
            self.boot_machine(at);
        } else if self.nodes[&name(at)].has_exited {
            self.run_executor(at);
        } else {
            (0..self.members.len()).for_each(|controller| self.connect(controller, &name(at)));
        }
    }

    /// Ends both processes of a machine. Its services run on.
    pub fn crash(&mut self, at: usize) {
        self.kill_controller(at);
        self.exit_executor(&name(at));
        self.elect_by_majority();
    }

    /// Starts a machine's executor, which continues its tenure or begins the next one.
    pub fn run_executor(&mut self, at: usize) {
        let stored = self.nodes.get(&name(at)).and_then(|node| node.executor.tenancy().cloned());
        let member = &mut self.members[at];
        member.executors += 1;
        let (process, host) =
            (member.executors, Host { machine: member.machine, boot: member.boots });
        self.start_executor(&name(at), process).take_up(stored, host);
        (0..self.members.len()).for_each(|controller| self.connect(controller, &name(at)));
    }

    /// Makes the next boot of a machine that of a copy of its disk.
    pub fn copy_machine(&mut self, at: usize) {
        self.members[at].machine += 1;
    }

    /// Leaves only the first records in a machine's journal.
    pub fn restore_journal(&mut self, at: usize, records: usize) {
        self.node_mut(&name(at)).journal.truncate(records);
    }

    /// How the tenure of a machine's executor has ended.
    pub fn end_of_tenure(&self, at: usize) -> Option<End> {
        self.nodes[&name(at)].executor.tenancy()?.end.clone()
    }

    /// Asks a machine to leave the cluster.
    pub fn stop_machine(&mut self, at: usize) {
        self.deliver(at, Input::Leave { node: name(at) });
    }

    /// Switches these machines off at the same moment.
    pub fn cut_power(&mut self, machines: &[usize]) {
        for &at in machines {
            self.members[at].controller = None;
            self.members[at].boots += 1;
            self.close_links(|controller, _| controller == at);
            self.exit_executor(&name(at));
            self.node_mut(&name(at)).running.clear();
            self.clear_services(&name(at));
        }
        self.elect_by_majority();
    }

    pub fn kill_executor(&mut self, at: usize) {
        self.exit_executor(&name(at));
        self.settle();
    }

    /// Restarts a controller without its executor. It has only this part of the log, and no quorum to learn the rest.
    pub fn restart_behind(&mut self, at: usize, entries: usize) {
        self.kill_controller(at);
        self.log.truncate(entries);
        self.start_controller(at);
        self.elect_by_majority();
    }

    /// Sets a transient attribute of a machine's node.
    pub fn set_attribute(&mut self, at: usize, attribute: &str, value: &str) {
        let (node, value, lifetime) = (name(at), Some(value.to_owned()), Lifetime::Transient);
        self.commit(Command::SetAttribute { node, name: attribute.to_owned(), value, lifetime });
    }

    /// How a machine's controller exited, and whether it could disarm its watchdog.
    pub fn exit_of(&self, at: usize) -> Option<(Departure, bool)> {
        self.members[at].exit.clone()
    }

    /// Whether neither a service nor the executor runs on a machine.
    pub fn is_quiet(&self, at: usize) -> bool {
        self.nodes[&name(at)].has_exited && self.services.iter().all(|(on, _)| *on != name(at))
    }

    /// The operations that a machine has started, for example `stop web` or `probe db`.
    pub fn operations(&self, at: usize) -> Vec<String> {
        self.nodes[&name(at)].started.iter().map(|(_, operation)| describe(operation)).collect()
    }

    pub fn forget_operations(&mut self) {
        self.nodes.values_mut().for_each(|node| node.started.clear());
    }

    pub(super) fn has_machines(&self) -> bool {
        !self.voters.is_empty()
    }

    /// Answers for the group. If exactly half of the voters run, the controller would fence the other half.
    pub(super) fn prepare_take_over(&mut self, at: usize) {
        if self.voters.contains(&at) && self.running_voters().len() * 2 == self.voters.len() {
            self.fence_reasons.push("a take-over".into());
        } else {
            self.mail
                .push_back(Parcel::ToController(at, Input::TakeOver(TakeOverAnswer::NoHalves)));
        }
    }

    fn exit_if_departed(&mut self, at: usize) {
        let end = match self.controller(at).departure() {
            None | Some(Departure::Waits(_)) => return,
            Some(end) => end.clone(),
        };
        // One of two gives up its vote.
        if self.voters.len() == 2 && self.leader.is_some() && end == Departure::Done {
            self.voters.remove(&at);
        }
        self.members[at].exit = Some((end, self.controller(at).has_stopped()));
        self.members[at].controller = None;
        self.close_links(|controller, _| controller == at);
        self.elect_by_majority();
    }

    fn running_voters(&self) -> Vec<usize> {
        self.voters.iter().copied().filter(|at| self.is_running(*at)).collect()
    }

    fn elect_by_majority(&mut self) {
        let running = self.running_voters();
        let leader = running.last().copied().filter(|_| running.len() * 2 > self.voters.len());
        self.term += u64::from(leader != self.leader);
        self.leader = leader;
        for at in 0..self.members.len() {
            let role = Input::Role { leads: leader == Some(at), term: self.term };
            self.mail.push_back(Parcel::ToController(at, role));
            self.mail.push_back(Parcel::ToController(at, Input::Quorum { has: leader.is_some() }));
        }
        self.settle();
    }
}
