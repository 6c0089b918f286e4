//! Checks that the cluster converges, and reports why if it does not.

use std::collections::BTreeSet;

use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Input, plan, simulate};
use lockstep_model::cluster::command::{Cleanup, Command};
use lockstep_model::cluster::nodes::unsteady::impaired;
use lockstep_model::cluster::plan::policy::Policy;
use lockstep_model::cluster::plan::transition::Transition;
use lockstep_model::cluster::status;
use lockstep_model::cluster::view;
use lockstep_model::cluster::{Cluster, base_name};
use lockstep_model::controller::Exclusion;
use lockstep_model::policy::Engine;

use super::super::excuses::Excuse;
use super::super::runbooks::Unit;
use super::super::world::{Event, MachineId, Phase, ServiceRole, World, note};

/// Number of plans within which a configuration that has no rest must come back to an earlier
/// state.
const ROUNDS: usize = 8;

impl World {
    /// Looks from time to time.
    pub(crate) fn look(&mut self) {
        self.report_journals();
        self.check_returned();
        self.check_status();
        self.check_first_remedy();
        self.check_idle();
        self.count_plans();
        match self.phase {
            Phase::Aftermath => self.follow_aftermath(),
            Phase::BrokenAgents => self.follow_broken_agents(),
            Phase::Trouble => self.take_memory(),
            Phase::Done => {}
            Phase::Settling => {
                if self.unsettled().is_none() {
                    note!(self, "the cluster has settled");
                    if self.has_no_rest() {
                        // It moves its services with each plan: nothing can be seen by leaving it alone.
                        self.phase = Phase::Done;
                        return self.check_end();
                    }
                    if self.scenario.faults.is_empty() {
                        self.phase = Phase::Trouble;
                        self.after(self.scenario.trouble_us, Event::Heal);
                    } else {
                        self.begin_trouble();
                    }
                } else if self.is_overdue() {
                    self.not_settled();
                }
            }
            Phase::Healed { .. } => {
                self.check_plans();
                self.let_held_nodes_in();
                self.end_late_maintenance();
                self.clean_up_failed_stops();
                self.confirm_predecessors();
                self.vouch_for_copies();
                self.repeat_failed_join();
                if self.unsettled().is_some() {
                    if self.is_overdue() {
                        self.not_settled();
                    }
                } else if !self.begin_last_rollout()
                    && self.follow_late_plan()
                    && !self.follow_memory()
                {
                    self.phase = Phase::Done;
                    note!(self, "all is well");
                    self.end_waits();
                    self.check_end();
                    if !self.has_no_rest() {
                        self.begin_aftermath();
                        self.begin_broken_agents();
                    }
                }
            }
        }
    }

    /// Of two changes that an operator makes, the first may come last.
    fn end_late_maintenance(&mut self) {
        let leader = self.leader().and_then(|leader| self.machines[leader].controller.as_ref());
        let Some(cluster) = leader.map(|leader| leader.core.cluster()) else { return };
        let is_removing = cluster.nodes().keys().any(|node| cluster.is_removed(node));
        let mut excluded = leader.into_iter().flat_map(|leader| leader.core.exclusions());
        let may_be_copy = excluded.any(|(node, why)| {
            why == Exclusion::NameIsTaken
                && self.machine_of(&node).is_some_and(|at| !self.has_named_machine(at))
        });
        if managing_all(cluster).is_some()
            && (is_removing || self.checks.excuses.grant(Excuse::CopyLooksLikeBoot, may_be_copy))
        {
            // An unmanaged service holds up the removal and the fencing of its node, and the deletion of its connection.
            self.manage_all();
        } else if !self.waits_for_change() && exemptions(cluster.cib()).next().is_some() {
            self.configure_last();
        }
    }

    /// Lets the cluster stop a service that another resource might take over, as the refusal of that change advises.
    pub(crate) fn manage_all(&mut self) {
        let leader = self.leader().and_then(|leader| self.machines[leader].controller.as_ref());
        if let Some(command) = leader.and_then(|leader| managing_all(leader.core.cluster())) {
            self.submit_soon(command);
        }
    }

    /// No fencing follows a failed stop where nothing can fence, or with `on-fail=block`. An operator cleans it
    /// up, if the status says so.
    fn clean_up_failed_stops(&mut self) {
        let Some(leader) = self.leader() else { return };
        let Some(controller) = &self.machines[leader].controller else { return };
        let cluster = controller.core.cluster();
        let is_alone = self.nodes().filter(|(_, it)| !cluster.is_removed(&it.name)).count() == 1;
        // Watchdogs replace no fence device for fewer than three controllers.
        let is_too_few =
            self.configuration.watchdogs && controller.group.members().voters.len() < 3;
        let failed = || status::failed_stops(cluster.cib());
        let unfenced = failed().filter(|_| is_alone || is_too_few);
        let unfenced = BTreeSet::from_iter(unfenced.map(|(node, _)| node.to_owned()));
        let is_asked_for = self.configuration.blocks_stops || !self.configuration.is_fenced();
        let blocked = failed().filter(|_| is_asked_for);
        let blocked = BTreeSet::from_iter(blocked.map(|(_, it)| base_name(it).to_owned()));
        if unfenced.is_empty() && blocked.is_empty() {
            return;
        }
        let problems = self.quick_status(leader).map(|(_, it)| it.problems).unwrap_or_default();
        for command in problems.into_iter().filter_map(|problem| problem.command) {
            let what = match command.split(' ').collect::<Vec<_>>()[..] {
                ["lockstep", "resource", "cleanup", "--node", node] if unfenced.contains(node) => {
                    Cleanup { node: Some(node.into()), ..Cleanup::default() }
                }
                ["lockstep", "resource", "cleanup", id, ..] if blocked.contains(id) => {
                    Cleanup { resource: Some(id.into()), ..Cleanup::default() }
                }
                _ => continue,
            };
            self.checks.excuses.grant(Excuse::FailedStopCleaned, true);
            self.submit_soon(Command::Cleanup { what });
        }
    }

    /// Whether the time in which the cluster has to settle is over.
    pub(crate) fn is_overdue(&self) -> bool {
        match self.phase {
            Phase::Settling => self.now > self.scenario.settle_us,
            Phase::Healed { until } => self.now > until,
            Phase::Trouble | Phase::Aftermath | Phase::BrokenAgents | Phase::Done => false,
        }
    }

    fn not_settled(&mut self) {
        let why = self.unsettled().unwrap_or_default();
        self.violate("6 (it converges)", format!("still not settled: {why}"));
    }

    /// The first thing that is not well yet, if any.
    pub(crate) fn unsettled(&self) -> Option<String> {
        if self.waits_for_change() {
            return Some("a change is not acknowledged".into());
        }
        if self.is_monitor_doomed() && matches!(self.phase, Phase::Healed { .. }) {
            return Some("a fault of a monitor has not ended".into());
        }
        if (self.is_device_late() || self.is_pill_late()) && self.is_over() {
            return Some("a fence device has yet to act".into());
        }
        if self.has_disk_fault() {
            return Some("a fault of a shared disk or a watchdog has not ended".into());
        }
        if let Some(machine) = self.unreported_journals().first() {
            return Some(format!("n{} has not reported the state of its disk", machine + 1));
        }
        if let Some(machine) = self.machines.iter().find(|machine| machine.unit != Unit::Running) {
            return Some(format!("{} is {:?}", machine.name, machine.unit));
        }
        let mut stopping = self.machines.iter().filter_map(|machine| machine.stopping_worker);
        if let Some(worker) = stopping.find(|worker| self.lives(*worker)) {
            return Some(format!("worker n{} is stopping", worker.machine + 1));
        }
        let Some(leader) = self.leader() else {
            return Some("there is no leader".into());
        };
        if let Some(machine) = self.failed_join() {
            return Some(format!("controller {} has not joined", machine + 1));
        }
        // The last command, or a change of the members behind it.
        let known = self.members().into_iter().filter_map(|machine| {
            let controller = self.machines[machine].controller.as_ref()?;
            Some(controller.core.cluster().index())
        });
        let last = known.fold(self.checks.log.last(), u64::max);
        for machine in self.members() {
            let Some(controller) = &self.machines[machine].controller else {
                return Some(format!("controller {} does not run", machine + 1));
            };
            if controller.start_up.is_some() {
                return Some(format!("controller {} still offers a backup", machine + 1));
            }
            if !self.has_known_address(machine) {
                return Some(format!("the log lacks the new address of n{}", machine + 1));
            }
            let index = controller.core.cluster().index();
            if index != last {
                let number = machine + 1;
                return Some(format!("controller {number} is at {index}, others at {last}"));
            }
        }
        let core = &self.machines[leader].controller.as_ref()?.core;
        let cluster = core.cluster();
        if !core.is_in_charge() || !cluster.is_configured() {
            return Some("the leader is not in charge".into());
        }
        for (number, machine) in self.nodes().map(|(at, machine)| (at + 1, machine)) {
            let record = cluster.nodes().get(&machine.name);
            let here = machine.executor.is_some() && core.is_connected(&machine.name);
            let online = here && record.is_some_and(|record| record.online);
            if cluster.is_removed(&machine.name) {
                if let Some(service) =
                    machine.services.keys().next().filter(|_| machine.has_storage)
                {
                    return Some(format!("n{number} was removed, and runs {service}"));
                }
            } else if !online && !self.is_stopped_guest(number - 1) {
                return Some(format!("n{number} is not online"));
            } else if online && !machine.has_storage && !machine.services.is_empty() {
                return Some(format!("n{number} runs services without its storage"));
            }
            if cluster.is_leaving(&machine.name) {
                return Some(format!("n{number} is leaving"));
            }
            if self.has_unfed_watchdog(number - 1) {
                return Some(format!("n{number} waits for its reset"));
            }
            if cluster.is_fencing_requested(&machine.name) {
                return Some(format!("the request to fence n{number} has no result"));
            }
        }
        if let Some(node) = self.unwatched_node(cluster) {
            return Some(format!("{node} does not watch all shared disks"));
        }
        if let Some(node) = impaired(cluster.cib()).next().filter(|_| self.greys.are_over()) {
            return Some(format!("{node} still counts as impaired"));
        }
        if cluster.rollout().is_unfinished() {
            return Some("a rolling restart has not finished".into());
        }
        if let Some(wanted) = cluster.wanted() {
            return Some(format!("a plan is wanted: {wanted}"));
        }
        let over = |transition: &Transition| transition.is_over() && transition.aborted.is_none();
        // Without rest, an agent's promotion score can interrupt every plan.
        if !(cluster.transition().is_some_and(over) || self.is_overdue() && self.has_no_rest()) {
            return Some("the plan is under way".into());
        }
        if let Some((key, node)) = core.under_way().next() {
            return Some(format!("{key} is under way on {node}"));
        }
        let now = self.time_at(leader);
        let left = match left_to_do(cluster.cib(), cluster.planned() + 1, now) {
            Ok(left) => left,
            Err(error) => return Some(format!("the engine refuses the CIB: {error}")),
        };
        if !left.is_empty() && !self.checks.excuses.grant(Excuse::NoRest, self.has_no_rest()) {
            let plan = cluster.transition()?;
            return Some(format!(
                "at {} the engine finds left to do: {}; plan {} was made at {}, and is to be looked \
                 at again at {:?}",
                now.seconds,
                left.join(" "),
                plan.number,
                plan.now.seconds,
                plan.graph.attributes.recheck_by
            ));
        }
        self.wrong_belief(leader).or_else(|| self.left_behind(leader))
    }

    /// A service that runs although the cluster does not know of it: left behind by an agent that
    /// was changed, or by a resource that is not configured any more.
    fn left_behind(&self, leader: MachineId) -> Option<String> {
        let cib = self.machines[leader].controller.as_ref()?.core.cluster().cib();
        let mut services = self.machines.iter().flat_map(|machine| {
            let names = machine
                .services
                .keys()
                .chain(machine.on_predecessor.keys())
                .filter(|_| machine.has_storage);
            names.map(|name| (machine.name.as_str(), name.as_str()))
        });
        let (node, name) = services.find(|(node, name)| !is_known(cib, node, name))?;
        Some(format!("{name} on {node} was left behind"))
    }

    pub(crate) fn time_at(&self, leader: MachineId) -> Timestamp {
        Timestamp { seconds: self.agreed_date(leader), offset: 0 }
    }

    /// Whether the configuration gives the engine no rest: with every action doing what it is to, it
    /// comes back to where it was and still finds something to do. Colocations with a clone that
    /// contradict each other do that, and orders that wait for each other, in Pacemaker's
    /// `crm_simulate` as well. That is what was asked for, and no controller can do better.
    pub(crate) fn has_no_rest(&self) -> bool {
        let leader = self.leader();
        let core = leader.and_then(|leader| {
            let controller = self.machines[leader].controller.as_ref()?;
            Some((controller.core.cluster(), self.time_at(leader)))
        });
        core.is_some_and(|(cluster, now)| goes_round(cluster.cib(), now))
    }

    /// A difference between the cluster's view of its services and the services that really run.
    fn wrong_belief(&self, leader: MachineId) -> Option<String> {
        let core = &self.machines[leader].controller.as_ref()?.core;
        let now = self.time_at(leader);
        for resource in view::resources_at(core.cluster().cib(), now) {
            if resource.agent.starts_with("stonith") || self.configuration.is_remote(&resource.id) {
                continue;
            }
            for (_, machine) in self.nodes() {
                // On a node that is lost, what ran there counts as running until it is fenced.
                let node = core.cluster().nodes().get(&machine.name);
                let is_lost = node.is_some_and(|node| !node.online);
                let active =
                    resource.active.iter().filter(|it| !is_lost && it.node == machine.name);
                let believed = active.max_by_key(|activity| (activity.failed, activity.role));
                let has_failed = believed.is_some_and(|activity| activity.failed);
                let believed = believed.map(|activity| activity.role);
                let is_fenced = !machine.has_storage && node.is_none_or(|node| !node.online);
                let here = machine.services.iter().filter(|_| !is_fenced);
                let real = here
                    .filter(|(name, _)| name.split(':').next() == Some(&resource.id))
                    .map(|(_, role)| *role)
                    .max();
                let same = match (believed, real) {
                    (None | Some(view::Role::Stopped), None) => true,
                    (Some(view::Role::Started), Some(ServiceRole::Started)) => true,
                    (Some(view::Role::Promoted), Some(ServiceRole::Promoted)) => true,
                    // Nothing is monitored that is not managed.
                    _ => resource.unmanaged,
                };
                if !same && !self.checks.excuses.grant(Excuse::ServiceFailed, has_failed) {
                    return Some(format!(
                        "{} on {} is taken for {believed:?} and is {real:?}",
                        resource.id, machine.name
                    ));
                }
            }
        }
        None
    }

    /// Checks that are only possible at the end of a run.
    fn check_end(&mut self) {
        for machine in self.members() {
            let Some(controller) = &self.machines[machine].controller else {
                continue;
            };
            let cluster = controller.core.cluster();
            let (index, snapshot) = (cluster.index(), cluster.snapshot());
            if let Err(what) = self.checks.log.state(machine, index, &snapshot) {
                self.violate("5 (all controllers agree)", what);
            }
        }
        self.check_promises();
        self.check_causes();
        self.summary.restless += u64::from(self.has_no_rest());
        self.summary.entries = self.checks.log.last();
        let planned = self.leader().and_then(|leader| {
            let controller = self.machines[leader].controller.as_ref()?;
            Some(controller.core.cluster().planned())
        });
        self.summary.plans = planned.unwrap_or(0);
    }
}

/// The actions of a plan that is made now, by operation key.
pub(super) fn left_to_do(
    cib: &Document,
    transition: u64,
    now: Timestamp,
) -> Result<Vec<String>, String> {
    let planned = Engine.plan(cib, transition, now)?;
    // A monitor that failed and recovered before the next plan is begun again by every plan, in Lockstep as in
    // Pacemaker, until the failure is cleaned up.
    let actions = planned.graph.synapses.iter().map(|synapse| &synapse.action);
    let actions = actions.filter(|action| !is_failed_monitor(cib, action));
    Ok(actions.map(|action| action.key.clone()).collect())
}

fn is_failed_monitor(cib: &Document, action: &GraphAction) -> bool {
    let place = action.node.as_ref().zip(action.primitive.as_ref());
    let history = place.and_then(|(node, it)| status::resource_history(cib, &node.name, &it.id));
    let is_failure = |entry| {
        cib.id(entry).is_some_and(|id| id.ends_with("_last_failure_0"))
            && cib.attr(entry, "interval") == action.key.rsplit('_').next()
    };
    action.task == "monitor"
        && !action.key.ends_with("_monitor_0")
        && history.is_some_and(|history| cib.children(history).any(is_failure))
}

/// Whether plans that are carried out one after the other come back to where they were.
pub(super) fn goes_round(cib: &Document, now: Timestamp) -> bool {
    let settings = simulate::Settings {
        schedule: true,
        execute: true,
        quiet: true,
        wall_clock: now.seconds,
        ..simulate::Settings::default()
    };
    let mut cib = cib.clone();
    let mut seen = BTreeSet::new();
    // Each round does something, so that a state that was seen before comes again and again.
    while seen.insert(placement(&cib, now)) {
        let rests = || left_to_do(&cib, 1, now).is_ok_and(|left| left.is_empty());
        if seen.len() > ROUNDS || rests() || simulate::run(&mut cib, now, &settings).is_err() {
            return false;
        }
    }
    !has_own_cycle(cib, now)
}

/// Whether actions wait for each other even without the operator's orders and colocations. No configuration asks for that.
fn has_own_cycle(mut cib: Document, now: Timestamp) -> bool {
    let is_tie = |it: &ElementId| matches!(cib.name(*it), "rsc_order" | "rsc_colocation");
    for tie in Vec::from_iter(cib.descendants(cib.root()).filter(is_tie)) {
        cib.remove(tie);
    }
    plan(&Input { cib: &cib, now }).is_ok_and(|it| !it.decided.transition.order().loops.is_empty())
}

/// Whether the history of a node has a service by the agent that started it.
fn is_known(cib: &Document, node: &str, service: &str) -> bool {
    let Some((resource, agent)) = service.rsplit_once(':') else {
        return false;
    };
    let history = status::resource_history(cib, node, resource);
    history.and_then(|history| cib.attr(history, "type")).is_some_and(|it| agent.starts_with(it))
}

fn pairs(cib: &Document, name: &str, value: &str) -> impl Iterator<Item = ElementId> {
    let all = cib.descendants(cib.root()).filter(|it| cib.name(*it) == "nvpair");
    all.filter(move |it| {
        (cib.attr(*it, "name"), cib.attr(*it, "value")) == (Some(name), Some(value))
    })
}

/// The settings that keep the cluster or a node in maintenance, or a resource unmanaged.
fn exemptions(cib: &Document) -> impl Iterator<Item = ElementId> {
    let all = [("is-managed", "false"), ("maintenance-mode", "true"), ("maintenance", "true")];
    all.into_iter().flat_map(|(name, value)| pairs(cib, name, value))
}

/// The change that only makes all resources managed, unless they are.
fn managing_all(cluster: &Cluster) -> Option<Command> {
    let all = Vec::from_iter(exemptions(cluster.cib()));
    let mut cib = all.first().map(|_| cluster.cib().clone())?;
    all.into_iter().for_each(|pair| cib.remove(pair));
    Some(Command::ReplaceConfig { expected: Some(cluster.epoch()), cib: cib.to_xml().into_bytes() })
}

/// Active resources with node and role, as a CIB has them.
fn placement(cib: &Document, now: Timestamp) -> Vec<(String, String, view::Role)> {
    let resources = view::resources_at(cib, now).into_iter();
    let active = resources.flat_map(|resource| {
        let active = resource.active.into_iter();
        let id = resource.id;
        active.map(move |activity| (id.clone(), activity.node, activity.role))
    });
    let mut active: Vec<_> = active.collect();
    active.sort_unstable();
    active
}
