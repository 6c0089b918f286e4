//! An operator who knows nothing, and does what `status` says.

use std::collections::BTreeMap;

use lockstep_daemon::analysis::assessment::Assessment;
use lockstep_daemon::analysis::problems::Problem;
use lockstep_engine::Severity;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::command::{Cleanup, Command, Lifetime, TicketChange};
use lockstep_model::controller::{ByHand, Input};
use lockstep_model::edit::{self, constrain, option};
use lockstep_model::operation::{Operation, Scope};

use super::super::check::{STATUS_RULE, says_to_wait};
use super::super::grey::Grey;
use super::super::runbooks::Unit;
use super::super::world::{Event, MachineId, Phase, World, note};
use super::{Damage, Stage};

/// Time between two looks at the status, in microseconds.
const PAUSE_US: u64 = 3_000_000;

/// Time limit for the whole repair, in microseconds.
const LIMIT_US: u64 = 180_000_000;

pub(super) struct Operator {
    next_us: u64,
    until_us: u64,
    /// How often each remedy was carried out.
    tried: BTreeMap<String, u32>,
    /// The resource that is being stopped for a restart.
    restarting: Option<String>,
}

impl Operator {
    pub(super) fn new(now: u64) -> Self {
        Self { next_us: now, until_us: now + LIMIT_US, tried: BTreeMap::new(), restarting: None }
    }

    /// The worst of the problems whose remedies were tried least.
    fn choose(&mut self, problems: Vec<Problem>) -> Option<Problem> {
        let helped = problems.into_iter().filter(|problem| problem.help.is_some());
        let chosen = helped.min_by_key(|problem| self.tried.get(&remedy(problem)).copied())?;
        *self.tried.entry(remedy(&chosen)).or_default() += 1;
        Some(chosen)
    }

    /// The resource that an advice says to restart, once its command has been tried.
    fn begin_restart(&mut self, problem: &Problem) -> Option<String> {
        let is_due = problem.advice.as_ref()?.contains("restart the resource")
            && self.tried.get(&remedy(problem)) > Some(&1);
        self.restarting = problem.resource.clone().filter(|_| is_due);
        self.restarting.clone()
    }
}

fn remedy(problem: &Problem) -> String {
    format!("{:?} {:?}", problem.help, problem.nodes)
}

impl World {
    fn operator(&mut self) -> Option<&mut Operator> {
        match &mut self.aftermath.as_mut()?.stage {
            Stage::Repairing(operator) => Some(operator),
            _ => None,
        }
    }

    /// Carries out one remedy, or ends the run if nothing is left to repair.
    pub(super) fn follow_remedies(&mut self) {
        let now = self.now;
        let Some(operator) = self.operator().filter(|operator| now >= operator.next_us) else {
            return;
        };
        operator.next_us = now + PAUSE_US;
        let is_late = now > operator.until_us;
        let asked = self.any_controller();
        let Some((asked, mut status)) =
            asked.and_then(|asked| Some((asked, self.whole_status(asked)?)))
        else {
            // The message with which a controller ends names its disk.
            self.repair("repair the storage");
            let left = (0..self.scenario.controllers).filter(|at| !self.is_lost_for_good(*at));
            if let [only] = Vec::from_iter(left)[..] {
                self.bring_back(&self.machines[only].name.clone());
            }
            if is_late {
                self.violate(STATUS_RULE, "no controller gives a status".into());
            }
            return;
        };
        if let Some(id) = self.operator().and_then(|operator| operator.restarting.take()) {
            return self.begin(asked, &Operation::Start(id));
        }
        if let Some(usual) = self.aftermath.as_ref().and_then(|it| it.usual.as_ref()) {
            status.problems.retain(|problem| !usual.problems.contains(&problem.text));
        }
        let left = self.left_to_repair(&status);
        let first = status.problems.iter().find(|problem| problem.help.is_some()).cloned();
        if left.is_empty() {
            note!(self, "the remedies have helped");
            self.phase = Phase::Done;
        } else if is_late {
            self.violate(STATUS_RULE, format!("the remedies do not help: {}", left.join("; ")));
        } else if let Some(problem) = first.as_ref().filter(|first| says_to_wait(first)) {
            // Any other remedy would hide that the wait is in vain.
            note!(self, "OPERATOR: {}: waits", problem.text);
        } else if let Some(problem) =
            self.operator().and_then(|operator| operator.choose(status.problems))
        {
            self.note_remedy(&problem, first.as_ref() == Some(&problem));
            note!(
                self,
                "OPERATOR: {}: {}",
                problem.text,
                problem.help.as_deref().unwrap_or_default()
            );
            self.repair(problem.advice.as_deref().unwrap_or_default());
            // If probes set scores, a refresh has to be enough.
            let may_restart = !self.probes_set_scores;
            let operator = self.operator().filter(|_| may_restart);
            match operator.and_then(|operator| operator.begin_restart(&problem)) {
                Some(id) => self.begin(asked, &Operation::Stop(id)),
                None if self.may_confirm_all(&problem) => self.confirm_everywhere(&problem.nodes),
                None => self.type_command(asked, &problem),
            }
        }
    }

    fn left_to_repair(&self, status: &Assessment) -> Vec<String> {
        let is_in_maintenance = self.damage() == Some(Damage::Maintenance);
        let least = if is_in_maintenance { Severity::Warning } else { Severity::Error };
        let problems = status.problems.iter().filter(|problem| {
            problem.severity == Severity::Error
                || problem.severity == least && problem.text.contains("in maintenance")
        });
        let problems = problems.map(|problem| {
            format!("{} ({})", problem.text, problem.help.as_deref().unwrap_or_default())
        });
        let usual = self.aftermath.as_ref().and_then(|it| it.usual.as_ref());
        let missing = self.missing_services(status);
        let missing = missing.filter(|id| usual.is_none_or(|usual| usual.roles.contains_key(id)));
        problems.chain(missing.map(|service| format!("{service} does not run"))).collect()
    }

    /// Whether the advice is to confirm several machines, and Lockstep runs on none of them. Every other time, the
    /// operator tries to start them instead.
    fn may_confirm_all(&mut self, problem: &Problem) -> bool {
        let tried = self.operator().and_then(|it| it.tried.get(&remedy(problem)).copied());
        let mut named = self.machines.iter().filter(|it| problem.nodes.contains(&it.name));
        problem.advice.as_ref().is_some_and(|it| it.contains("confirm-down` for each of them"))
            && tried.is_some_and(|count| count.is_multiple_of(2))
            && named.all(|it| it.controller.is_none() && it.executor.is_none())
    }

    fn confirm_everywhere(&mut self, nodes: &[String]) {
        for at in 0..self.machines.len() {
            if self.machines[at].controller.is_some() {
                nodes.iter().for_each(|node| self.confirm_if_off(at, node));
            }
        }
    }

    fn type_command(&mut self, at: MachineId, problem: &Problem) {
        let command = problem.command.as_deref().unwrap_or_default();
        let cleanup = |resource: Option<&str>, node: Option<&str>| {
            let (resource, node) = (resource.map(str::to_owned), node.map(str::to_owned));
            Command::Cleanup { what: Cleanup { resource, node, ..Cleanup::default() } }
        };
        let without = |node: &str, name: &str| {
            let (node, name) = (node.to_owned(), name.to_owned());
            Command::SetAttribute { node, name, value: None, lifetime: Lifetime::Permanent }
        };
        match command.split(' ').collect::<Vec<_>>()[..] {
            ["systemctl", "start" | "restart", "lockstep" | "lockstep-executor"] => {
                problem.nodes.iter().for_each(|node| self.bring_back(node));
            }
            ["lockstep", "cluster", "remove", node] => {
                self.submit_soon(Command::RemoveNode { node: node.to_owned() });
            }
            ["lockstep", "check"] => self.check_machines(),
            ["lockstep", "node", "confirm-down", node] => self.confirm_if_off(at, node),
            ["lockstep", "node", "online", node] => self.submit_soon(without(node, "standby")),
            ["lockstep", "node", "ready", node] => self.submit_soon(without(node, "maintenance")),
            ["lockstep", "node", "attribute", "set", node, name, value, ref options @ ..] => {
                let lifetime = match options {
                    ["--lifetime", "reboot"] => Lifetime::Transient,
                    _ => Lifetime::Permanent,
                };
                let (node, name) = (node.to_owned(), name.trim_matches('\'').to_owned());
                let value = Some(value.to_owned());
                self.submit_soon(Command::SetAttribute { node, name, value, lifetime });
            }
            // This operator has no device to add, and accepts the risk instead.
            ["lockstep", "fence", "create", "--help"] => {
                self.edit(at, |cib| option::set(cib, "fencing-enabled", "false"))
            }
            ["lockstep", "option", "unset", name] => self.edit(at, |cib| option::unset(cib, name)),
            ["lockstep", "option", "set", setting] => self.edit(at, |cib| {
                setting.split_once('=').map(|(name, value)| option::set(cib, name, value))
            }),
            ["lockstep", "ticket", "grant", ticket, ..] => {
                let (ticket, change) = (ticket.to_owned(), TicketChange::Grant);
                self.submit_soon(Command::Ticket { ticket, change });
            }
            ["lockstep", "resource", "defaults", setting] => self.edit(at, |cib| {
                setting.split_once('=').map(|(name, value)| edit::defaults::set(cib, name, value))
            }),
            ["lockstep", "resource", "manage", id] => self.begin(at, &Operation::Manage(id.into())),
            ["lockstep", "resource", "cleanup", "--node", node] => {
                self.submit_soon(cleanup(None, Some(node)))
            }
            ["lockstep", "resource", "cleanup", id] => self.submit_soon(cleanup(Some(id), None)),
            ["lockstep", "resource", "refresh", id] => {
                let what = Cleanup {
                    resource: Some(id.to_owned()),
                    everything: true,
                    ..Cleanup::default()
                };
                self.submit_soon(Command::Cleanup { what });
            }
            ["lockstep", "resource", "enable", id] => self.begin(at, &Operation::Start(id.into())),
            ["lockstep", "resource", "clear", id] => {
                self.begin(
                    at,
                    &Operation::Clear { resource: id.into(), node: None, scope: Scope::Whole },
                );
            }
            ["lockstep", "constraint", "delete", id] => {
                self.edit(at, |cib| constrain::remove(cib, id))
            }
            ["lockstep", "constraint", "location", id, node, "--score", score] => {
                self.edit(at, |cib| {
                    constrain::locate(cib, &constrain::outermost(cib, id), node, score)
                });
            }
            // These only show something.
            [""] | ["df" | "wdctl", ..] | ["lockstep", "drill" | "explain" | "history", ..] => {}
            ["lockstep", "node", "list"]
            | ["lockstep", "cluster", "links" | "members" | "token"] => {}
            _ => {
                self.violate(STATUS_RULE, format!("the simulated operator cannot type `{command}`"))
            }
        }
    }

    fn bring_back(&mut self, node: &str) {
        let Some(machine) = self.machine_of(node) else { return };
        let has_bad_disk =
            self.greys.frozen_since(machine).is_some() || self.greys.has(Grey::ReadOnly(machine));
        if self.machines[machine].controller.is_none() && has_bad_disk {
            // The start hangs or fails on that machine's disk, in front of the operator.
            self.repair("repair the storage");
        }
        if self.machines[machine].unit == Unit::Stopped && self.machines[machine].on {
            return self.start_unit(machine);
        }
        (self.machines[machine].unplugged_until, self.machines[machine].left) = (0, false);
        self.after(1_000, Event::PowerOn(machine));
        self.after(2_000, Event::StartExecutor(machine));
    }

    fn confirm_if_off(&mut self, at: MachineId, node: &str) {
        let Some(machine) = self.machine_of(node) else { return };
        let state = &mut self.machines[machine];
        if state.unplugged_until <= self.now {
            if state.controller.is_some() || state.executor.is_some() {
                return;
            }
            // Lockstep does not run there, so the operator makes sure that the machine is off.
            state.unplugged_until = self.now + self.scenario.settle_us;
            self.power_off(machine);
        }
        self.machines[machine].died_with.clear();
        let node = node.to_owned();
        if self.machines[at].controller.as_ref().is_some_and(|one| one.role.leader.is_none()) {
            self.core_hears(at, Input::ByHand(ByHand::IsDown { node }));
        } else {
            self.submit_soon(Command::ConfirmFenced { node });
        }
    }

    fn begin(&mut self, at: MachineId, operation: &Operation) {
        let now = self.time_at(at);
        self.edit(at, |cib| operation.begin(cib, now));
    }

    /// Changes the configuration that a controller has.
    fn edit<T>(&mut self, at: MachineId, change: impl FnOnce(&mut Document) -> T) {
        let Some(controller) = &self.machines[at].controller else { return };
        let cluster = controller.core.cluster();
        let (mut cib, expected) = (cluster.cib().clone(), Some(cluster.epoch()));
        change(&mut cib);
        self.submit_soon(Command::ReplaceConfig { expected, cib: cib.to_xml().into_bytes() });
    }
}
