//! The operators: a table with an entry for each operation. Each seed has its own choice of them.
//!
//! They ask any controller, as `lockstep` on the command line does: what found no leader is asked for
//! again, what got no answer may have taken effect, and what was acknowledged must never be lost.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_consensus::group::Input as GroupInput;
use lockstep_engine::parse::{Document, Limits};
use lockstep_model::cluster::command::{
    Cleanup, Command, Lifetime, RequestId, Submission, TicketChange,
};
use lockstep_model::cluster::{Cluster, Refusal, as_patch};

use super::cib::Resource;
use super::excuses::Excuse;
use super::script::Source;
use super::world::{Event, MachineId, Part, Process, World, note};

/// Time after which operators stop waiting for the answer to a command.
const PATIENCE_US: u64 = 20_000_000;
/// Pause before a command that found no leader is asked for again.
const AGAIN_US: u64 = 100_000;
/// Upper bound on the refusals of one change that lead to another attempt. If the operator insists, each of them adds a
/// series of attempts, and these would flood a cluster that stays without a leader.
const MAX_REFUSALS: u32 = 500;
/// Time after which an executor sends an unanswered attribute again, in microseconds.
const RESEND_US: u64 = 10_000_000;

/// One kind of operation.
pub(super) struct Operation {
    pub(super) name: &'static str,
    /// Weight with which it is chosen among the others.
    weight: u64,
    run: fn(&mut World),
}

const fn operation(name: &'static str, weight: u64, run: fn(&mut World)) -> Operation {
    Operation { name, weight, run }
}

/// All kinds of operations.
pub(super) const OPERATIONS: &[Operation] = &[
    operation("standby", 3, |w| {
        let value = w.detail_per_mille("on", 500).then(|| "on".to_owned());
        w.set_attribute("standby", value, Lifetime::Permanent);
    }),
    operation("node attribute", 1, |w| {
        let value = Some(w.random.below(5).to_string());
        w.set_attribute("weight", value, Lifetime::Permanent);
    }),
    operation("transient attribute", 1, |w| {
        let value = Some(w.random.below(5).to_string());
        w.set_attribute("load", value, Lifetime::Transient);
    }),
    operation("leave", 2, |w| {
        let value = Some("1".to_owned());
        w.set_attribute("shutdown", value, Lifetime::Transient);
    }),
    operation("add a resource", 1, |w| {
        let mut random = w.random.fork();
        if w.configuration.resources.len() < 8 {
            let drawn = w.configuration.draw_resource(&mut random);
            let is_new =
                |it: &Resource| w.configuration.resources.iter().all(|old| old.id != it.id);
            let resource = w.choices.detail_if("resource", drawn, is_new);
            w.configuration.add_resource(resource);
        }
        w.replace_configuration();
    }),
    operation("remove a resource", 1, |w| {
        if let Some(id) = w.some_resource() {
            w.configuration.remove_resource(&id);
        }
        w.replace_configuration();
    }),
    operation("stop or start a resource", 3, |w| {
        w.change_resource(|resource| resource.stopped = !resource.stopped);
    }),
    operation("change a parameter", 2, |w| {
        if w.configuration.fences_storage && w.detail_per_mille("adds_disk", 300) {
            w.configuration.added_disks += 1;
        }
        w.change_resource(Resource::change_parameter);
    }),
    operation("change a monitor", 1, |w| {
        w.change_resource(|resource| resource.monitor_s = 1 + resource.monitor_s % 5);
    }),
    operation("move a resource", 3, |w| {
        let node = w.some_node();
        if let Some(id) = w.some_resource() {
            let score = w.choices.detail("score", w.random.below(2_000) as i64 - 500);
            w.configuration.preferences.insert(id, (node, score));
        }
        w.replace_configuration();
    }),
    operation("add a constraint", 1, |w| {
        let mut random = w.random.fork();
        let drawn = w.configuration.draw_constraint(&mut random);
        w.configuration.add_constraints(w.choices.detail("constraint", drawn));
        w.replace_configuration();
    }),
    operation("maintenance mode", 1, |w| _ = w.set_maintenance(!w.configuration.maintenance)),
    operation("unmanage or manage a resource", 1, |w| {
        if w.may_leave_services_behind() {
            w.change_resource(|resource| resource.is_managed = !resource.is_managed);
        }
    }),
    operation("clean up", 1, |w| {
        let resource = w.some_primitive();
        let everything = w.detail_per_mille("refresh", 500);
        w.submit_soon(Command::Cleanup {
            what: Cleanup { resource, everything, ..Cleanup::default() },
        });
    }),
    operation("confirm that a node is down", 1, |w| {
        let node = w.some_node();
        if let Some(machine) = w.machine_of(&node).filter(|_| w.may_lose_machines()) {
            w.confirm_down(machine);
        }
    }),
    operation("grant or revoke a ticket", 1, |w| {
        let change = if w.detail_per_mille("grant", 500) {
            TicketChange::Grant
        } else {
            TicketChange::Revoke
        };
        let tickets = Vec::from_iter(w.configuration.tickets().cloned());
        let ticket = if tickets.is_empty() { None } else { w.random.pick(&tickets) };
        let ticket = ticket.map_or("t1", String::as_str).to_owned();
        w.submit_soon(Command::Ticket { ticket, change });
    }),
    operation("a controller joins", 3, World::join_controller),
    operation("a controller is removed", 2, World::remove_controller),
    operation("hand leadership over", 2, |w| {
        let id = w.number();
        let to = 1 + w.detail_machine("to", w.scenario.controllers) as u64;
        if let Some(leader) = w.leader() {
            let process = w.process(leader, Part::Controller);
            let input = GroupInput::TransferLeader { id, to };
            w.after(1, Event::GroupInput(process, input));
        }
    }),
    operation("restart one controller after the other", 1, |w| {
        for machine in 0..w.scenario.controllers {
            let wait = machine as u64 * 2_000_000;
            w.after(wait, Event::Restart(machine));
        }
    }),
    operation("rename a resource", 6, World::rename_some_resource),
    operation("exclude the nodes that lack a resource", 8, World::exclude_from_some_resource),
    operation("clean up all resources", 8, World::clean_up_all),
    operation("try a resource in maintenance", 12, World::try_resource),
];

/// The place of the rename in [`OPERATIONS`]. Other dice decide whether a run has it. Only the mode `--lacking`
/// has the operations after it.
pub(super) const RENAME: usize = OPERATIONS.len() - 4;

/// Something that an operator wants.
#[derive(Clone, Debug)]
struct Change {
    command: Command,
    /// Whether it goes on for ever.
    insists: bool,
    until_us: u64,
    /// The process that was asked for it last, and the id of that request.
    asked: Option<(Process, RequestId)>,
    refusals: u32,
}

/// The operators with their requests, and the answers that they got.
#[derive(Debug, Default)]
pub(super) struct Client {
    changes: BTreeMap<u64, Change>,
    acknowledged: BTreeSet<RequestId>,
    pub(super) refused: BTreeSet<RequestId>,
    /// The latest change of each attribute that agents set, by machine and name.
    kept: BTreeMap<(MachineId, String), u64>,
}

impl World {
    /// Whether services may be unmanaged now. Without fencing, only if no node leaves in this run.
    pub(super) fn may_leave_services_behind(&self) -> bool {
        let leaves = |at: &usize| OPERATIONS[*at].name == "leave";
        self.configuration.is_fenced()
            || self.runbooks.is_none() && !self.scenario.operations.iter().any(leaves)
    }

    /// The cluster's first configuration; its operator tries until it is accepted.
    pub(super) fn configure_first(&mut self) {
        let cib = self.configuration.to_xml().into_bytes();
        let command = Command::ReplaceConfig { expected: None, cib };
        let change = self.want(command, true);
        self.after(1_500_000, Event::ClientAgain(change));
    }

    /// Makes the operators' last changes, once all faults are over.
    pub(super) fn configure_last(&mut self) {
        self.configuration.maintenance = false;
        self.configuration.node_in_maintenance = None;
        self.configuration.resources.iter_mut().for_each(|resource| resource.is_managed = true);
        let cib = self.configuration.to_xml().into_bytes();
        let command = Command::ReplaceConfig { expected: None, cib };
        let change = self.want(command, true);
        self.after(500_000, Event::ClientAgain(change));
    }

    /// Whether an operator still insists on a change.
    pub(super) fn waits_for_change(&self) -> bool {
        self.client.changes.values().any(|change| change.insists)
    }

    /// Starts one operation, and schedules the next one.
    pub(super) fn operate(&mut self) {
        if self.is_over() {
            return;
        }
        self.after_about(self.scenario.operation_us, Event::Turn(Source::Operation));
        let choice = &self.scenario.operations;
        let weights: u64 = choice.iter().map(|at| OPERATIONS[*at].weight).sum();
        let mut ticket = self.random.below(weights);
        let chosen = self.scenario.operations.iter().find(|at| {
            let weight = OPERATIONS[**at].weight;
            let hit = ticket < weight;
            ticket = ticket.saturating_sub(weight);
            hit
        });
        let (drawn, all) = (chosen.map(|at| &OPERATIONS[*at]), OPERATIONS.iter());
        if let Some(operation) = self.choices.entry("what", drawn, all, |it| it.name.into()) {
            self.operate_once(operation);
        }
    }

    /// Starts an operation.
    pub(super) fn operate_once(&mut self, operation: &Operation) {
        note!(self, "OPERATOR: {}", operation.name);
        self.summary.operations += 1;
        self.note_trouble(operation.name);
        (operation.run)(self);
    }

    pub(super) fn want(&mut self, command: Command, insists: bool) -> u64 {
        let number = self.number();
        let until_us = self.now + PATIENCE_US;
        let change = Change { command, insists, until_us, asked: None, refusals: 0 };
        self.client.changes.insert(number, change);
        number
    }

    /// Asks some controller.
    pub(super) fn ask(&mut self, number: u64) {
        let machine = self.random.below(self.scenario.controllers as u64) as usize;
        let Some(change) = self.client.changes.get(&number) else {
            return;
        };
        // An operator who has switched a machine on does not confirm again that it is down.
        let is_untrue = matches!(&change.command, Command::ConfirmFenced { node }
            if self.machine_of(node).is_some_and(|at| self.machines[at].on));
        if is_untrue || self.now > change.until_us && !change.insists {
            self.client.changes.remove(&number);
            return;
        }
        if let Some((process, _)) = change.asked
            && self.lives(process)
            && self.now < change.until_us
        {
            // It may be answered yet.
            self.after(AGAIN_US, Event::ClientAgain(number));
            return;
        }
        // An operator does not overwrite the configuration before the answer to a rename.
        let is_whole = matches!(change.command, Command::ReplaceConfig { expected: None, .. });
        if is_whole && self.awaits(|it| matches!(it, Command::Rename { .. })) {
            return self.after(AGAIN_US, Event::ClientAgain(number));
        }
        let until_us = self.now + PATIENCE_US;
        let process = self.process(machine, Part::Controller);
        let (command, insists) = (change.command.clone(), change.insists);
        let request = self.submit(machine, command);
        if let Some(change) = self.client.changes.get_mut(&number) {
            change.until_us = until_us;
            change.asked = request.map(|request| (process, request));
        }
        if request.is_none() || insists {
            self.after(AGAIN_US, Event::ClientAgain(number));
        }
    }

    fn change_of(&self, request: RequestId) -> Option<u64> {
        let asked = |change: &Change| change.asked.is_some_and(|(_, known)| known == request);
        let mut changes = self.client.changes.iter();
        changes.find(|(_, c)| asked(c)).map(|(number, _)| *number)
    }

    /// A controller says that a command was applied.
    pub(super) fn client_answered(&mut self, request: RequestId, outcome: &Result<(), Refusal>) {
        let Some(number) = self.change_of(request) else {
            return;
        };
        let process = self.client.changes[&number].asked.map(|(process, _)| process);
        if !process.is_some_and(|process| self.lives(process)) {
            return;
        }
        self.client.acknowledged.insert(request);
        let change = self.client.changes.remove(&number);
        self.summary.acknowledged += 1;
        note!(self, "acknowledged: change {number}, {outcome:?}");
        if matches!(outcome, Err(Refusal::MayBeRenamed { .. } | Refusal::MayRunServices { .. }))
            && self.is_over()
        {
            self.checks.excuses.count(Excuse::ManagedForChange);
            self.manage_all();
        }
        if let (Some(change), Some(process), Ok(())) = (change, process, outcome) {
            self.check_accepted(process.machine, &change.command);
        }
    }

    /// A controller says that a command had no effect.
    pub(super) fn client_refused(&mut self, request: RequestId) {
        self.client.refused.insert(request);
        if let Some(number) = self.change_of(request)
            && let Some(change) = self.client.changes.get_mut(&number)
        {
            change.asked = None;
            change.refusals += 1;
            if change.refusals <= MAX_REFUSALS {
                self.after(AGAIN_US, Event::ClientAgain(number));
            }
        }
    }

    /// The requests in these entries need not be in the log any more.
    pub(super) fn give_up_promises(&mut self, lost: Vec<Submission>) {
        for request in lost.into_iter().filter_map(|it| it.request) {
            self.client.acknowledged.remove(&request);
        }
    }

    /// Checks that acknowledged requests are in the log and refused ones are not.
    pub(super) fn check_promises(&mut self) {
        let logged =
            BTreeSet::from_iter(self.checks.log.decided_after(0).filter_map(|it| it.request));
        let lost = self.client.acknowledged.difference(&logged).next();
        if let Some(lost) = lost {
            let what = format!("{lost:?} was acknowledged and is in no log");
            return self.violate("3 (nothing acknowledged is lost)", what);
        }
        let taken = self.client.refused.intersection(&logged).next();
        if let Some(taken) = taken {
            let what = format!("{taken:?} was refused and took effect");
            self.violate("3 (what is refused has no effect)", what);
        }
    }

    pub(super) fn submit_soon(&mut self, command: Command) {
        let change = self.want(command, false);
        self.ask(change);
    }

    pub(super) fn give_up_changes(&mut self) {
        self.client.changes.clear();
    }

    /// Whether a change still waits for its answer.
    pub(super) fn is_pending(&self, change: u64) -> bool {
        self.client.changes.contains_key(&change)
    }

    /// Whether `cluster join` still waits for a machine's admission. The machine has no certificate until then.
    pub(super) fn awaits_admission(&self, machine: MachineId) -> bool {
        let name = &self.machines[machine].name;
        self.awaits(|command| matches!(command, Command::AdmitNode { node, .. } if node == name))
    }

    /// Whether an operator still waits for the answer to such a command.
    pub(super) fn awaits(&self, is_meant: impl Fn(&Command) -> bool) -> bool {
        let mut all = self.client.changes.values();
        all.any(|change| self.now <= change.until_us && is_meant(&change.command))
    }

    /// The whole configurations that operators have yet to send.
    pub(super) fn unsent_configurations(&mut self) -> impl Iterator<Item = &mut Vec<u8>> {
        let unsent = self.client.changes.values_mut().filter(|change| change.asked.is_none());
        unsent.filter_map(|change| match &mut change.command {
            Command::ReplaceConfig { expected: None, cib } => Some(cib),
            _ => None,
        })
    }

    /// Asks another controller if the one that was asked has ended, as an executor does for its agents.
    pub(super) fn relay_again(&mut self, change: u64) {
        let asked = self.client.changes.get(&change).and_then(|change| change.asked);
        if asked.is_some_and(|(process, _)| !self.lives(process)) {
            self.ask(change);
        }
    }

    /// Sets an attribute of the agent's node, which is kept until the node goes down. Returns the change's number.
    pub(super) fn agent_says(
        &mut self,
        machine: MachineId,
        name: String,
        value: Option<&str>,
    ) -> u64 {
        let command = Command::SetAttribute {
            node: self.machines[machine].name.clone(),
            name,
            value: value.map(str::to_owned),
            lifetime: Lifetime::Transient,
        };
        let change = self.want(command, false);
        self.ask(change);
        change
    }

    /// Has the executor send an agent's attribute until it is answered, or has a newer value.
    pub(super) fn keep_attribute(&mut self, machine: MachineId, name: String, change: u64) {
        self.client.kept.insert((machine, name), change);
        let executor = self.process(machine, Part::Executor);
        self.after(RESEND_US, Event::AttributeAgain(executor, change));
    }

    pub(super) fn has_unanswered_attribute(&self) -> bool {
        self.client.kept.values().any(|change| self.is_pending(*change))
    }

    pub(super) fn resend_attribute(&mut self, executor: Process, number: u64) {
        let is_kept = self.lives(executor) && self.client.kept.values().any(|it| *it == number);
        let Some(change) = self.client.changes.get_mut(&number).filter(|_| is_kept) else { return };
        // Otherwise the next attempt is already due.
        if change.asked.take().is_some() || change.refusals > MAX_REFUSALS {
            self.ask(number);
        }
        self.after(RESEND_US, Event::AttributeAgain(executor, number));
    }

    /// Pulls the plug of a machine, and tells the cluster so. The plug stays out until the confirmation is old news:
    /// one that comes true after the node came back would be a lie.
    pub(super) fn confirm_down(&mut self, machine: MachineId) {
        let node = self.machines[machine].name.clone();
        note!(self, "{node} is unplugged");
        for machine in self.with_twin(machine) {
            self.power_off(machine);
            let state = &mut self.machines[machine];
            state.unplugged_until = state.unplugged_until.max(self.now + 2 * PATIENCE_US);
            state.died_with.clear();
            state.on_predecessor.clear();
            self.after(1_000, Event::PowerOn(machine));
        }
        let wait = self.detail_below("confirm_us", 5_000_000);
        let change = self.want(Command::ConfirmFenced { node }, false);
        self.after(wait, Event::ClientAgain(change));
    }

    pub(super) fn some_node(&mut self) -> String {
        let machine = self.some_machine();
        self.machines[machine].name.clone()
    }

    pub(super) fn some_resource(&mut self) -> Option<String> {
        if let Some(at) = self.aimed_resource() {
            return Some(self.configuration.resources[at].id.clone());
        }
        let ids = Vec::from_iter(self.configuration.resources.iter().map(|it| it.id.clone()));
        self.detail_among("resource", &ids)
    }

    /// A resource by the name that it has, or that its instances have.
    fn some_primitive(&mut self) -> Option<String> {
        let ids: Vec<String> = self.configuration.limits.keys().cloned().collect();
        self.detail_among("resource", &ids)
    }

    fn change_resource(&mut self, change: impl Fn(&mut Resource)) {
        if let Some(resource) = self.some_resource().and_then(|id| self.configuration.resource(&id))
        {
            change(resource);
        }
        self.replace_configuration();
    }

    fn set_attribute(&mut self, name: &str, value: Option<String>, lifetime: Lifetime) {
        let node = self.some_node();
        let name = name.to_owned();
        self.submit_soon(Command::SetAttribute { node, name, value, lifetime });
    }

    /// Gives the configuration to the cluster; often only if it has not changed meanwhile, and then as a patch if
    /// that is possible.
    pub(super) fn replace_configuration(&mut self) {
        let machine = self.random.below(self.scenario.controllers as u64) as usize;
        let careful = self.random.per_mille(500);
        let controller = self.machines[machine].controller.as_ref();
        let known = controller.filter(|_| careful).map(|controller| controller.core.cluster());
        let cib = self.configuration.to_xml().into_bytes();
        let patch = known.and_then(|cluster| {
            let wanted = Document::parse(&cib, &Limits::default()).ok()?;
            let patch = as_patch(cluster.cib().clone(), &wanted)?;
            cluster.is_configured().then_some(patch)
        });
        let expected = known.map(Cluster::epoch);
        self.submit_soon(patch.unwrap_or(Command::ReplaceConfig { expected, cib }));
    }
}
