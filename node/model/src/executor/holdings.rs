//! Remembers by which agent, and with which parameters, each resource was started.
//!
//! A running service is watched, demoted and stopped by the agent and with the parameters that it
//! was started with, not by what is configured today: another agent would say that nothing runs,
//! and an address that was changed is still to be taken down as the old one. Pacemaker's
//! executor knows that as long as it lives. This one knows it as long as its journal: a resource is
//! held from the order that started it, or found it running, until it was stopped. Only an operator's
//! cleanup hands it to [another agent](Recipient::Heir).

use std::collections::{BTreeMap, BTreeSet};

use super::missing::MissingSoftware;
use crate::orders::{
    AgentName, FENCE, MAY_ADOPT, MAY_FALL_BACK, Operation, Order, OrderKey, Outcome, RELEASED,
    REMAINS, Remains, Report, ResultCode, SENT_AS, SENT_FROM, Status, Work, is_own_parameter,
};

/// Number of plans after which a resource that does not run here is forgotten. The executor is not told when a resource is
/// deleted. The orders for the target of a migration say again what it has to know.
pub(super) const ABSENCE_KEPT: u64 = 1_000;

/// The parameter that belongs to a monitor, and not to its resource.
const CHECK_LEVEL: &str = "OCF_CHECK_LEVEL";

/// The agents and parameters by which resources were started here, by resource.
#[derive(Clone, Debug, Default)]
pub(super) struct Holdings {
    held: BTreeMap<String, Holding>,
    /// The latest agent that reported a resource as not running. If a migration brings the resource
    /// here without an order, it belongs to that agent.
    absent: BTreeMap<String, Holding>,
    /// Resources that an earlier executor had started and that no agent was asked about since.
    unseen: BTreeSet<String>,
    /// Those of them that were started before the machine's latest boot.
    before_boot: BTreeSet<String>,
    pub(super) missing: MissingSoftware,
}

/// The agent that gets an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Recipient {
    /// The agent whose result answers the order.
    Final,
    /// The agent that started the resource, which is not the configured one. It is asked first whether the
    /// resource still runs. If not, the configured agent is asked.
    Holder,
    /// The configured agent, which is not the holder, after an operator's cleanup. If it finds the service, it takes that
    /// over. If not, the holder is asked.
    Heir,
    /// None: the resource cannot be migrated, because the configured agent would not find it at its target.
    Nobody,
}

/// What the agent that started a resource says about it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    /// The resource still runs, or may.
    MayRun,
    /// The resource has stopped.
    IsGone,
}

impl Answer {
    fn of(runs: bool) -> Self {
        if runs { Self::MayRun } else { Self::IsGone }
    }
}

/// The evidence for the agent by which a resource runs.
#[derive(Clone, Debug)]
pub(super) struct Holding {
    /// The order that started it, or found it running.
    pub(super) order: Order,
    /// The result of that order.
    pub(super) report: Report,
    /// The plan that has last started, stopped or probed it.
    latest_plan: u64,
}

impl Holding {
    fn operation(&self) -> Option<&Operation> {
        match &self.order.work {
            Work::Operate(operation) => Some(operation),
            _ => None,
        }
    }
}

impl Holdings {
    /// All resources that were started here, with their agents.
    pub(super) fn all(&self) -> impl Iterator<Item = &Holding> {
        self.held.values()
    }

    /// Whether a resource is held.
    pub(super) fn holds(&self, resource: &str) -> bool {
        self.held.contains_key(resource)
    }

    /// Whether a resource is held, and no boot has ended it.
    pub(super) fn runs(&self, resource: &str) -> bool {
        self.holds(resource)
            && !(self.before_boot.contains(resource) && self.unseen.contains(resource))
    }

    /// Whether a resource was stopped, or was found not to run.
    pub(super) fn is_absent(&self, resource: &str) -> bool {
        !self.holds(resource) && self.absent.contains_key(resource)
    }

    /// The sequence number of the report since which a resource is held.
    pub(super) fn since(&self, resource: &str) -> Option<u64> {
        self.held.get(resource).map(|holding| holding.report.sequence)
    }

    /// Takes in how a resource was migrated here, if a new order says so.
    pub(super) fn expect_arrival(&mut self, order: &Order) {
        let Work::Operate(operation) = &order.work else {
            return;
        };
        let Some(Remains { agent, mut parameters, .. }) = Remains::sent_for(operation) else {
            return;
        };
        self.missing.forget(&operation.resource);
        parameters.retain(|(name, _)| is_own_parameter(name));
        if let Some(Holding { order, report, .. }) = self.held.get_mut(&operation.resource) {
            if let Work::Operate(held) = &mut order.work
                && has_missed_arrival(held, &report.outcome)
            {
                hand_over(held, agent, parameters);
            }
            return;
        }
        let mut arrived = operation.clone();
        hand_over(&mut arrived, agent, parameters);
        // The sequence number follows when the order ends.
        let report = Report {
            sequence: 0,
            key: order.key,
            repeated: false,
            resource: operation.resource.clone(),
            task: operation.task.clone(),
            interval_ms: 0,
            outcome: Outcome::new(ResultCode::NOT_RUNNING, Status::Done, ""),
        };
        let order = Order { key: order.key, work: Work::Operate(arrived) };
        let latest_plan = order.key.transition;
        self.absent.insert(operation.resource.clone(), Holding { order, report, latest_plan });
    }

    /// An order ended, in whatever way: also half a start has to be stopped.
    pub(super) fn note(&mut self, order: &Order, report: &Report) {
        // Whatever else is ordered changes nothing that runs: a plan has the history of an instance deleted
        // beside its stop, which must still go to the executor that started it.
        let Work::Operate(operation) = &order.work else {
            return;
        };
        let resource = order.work.resource();
        if let Some(new) = order.new_name() {
            return self.rename(resource, new);
        }
        let known = self.held.get_mut(resource).or(self.absent.get_mut(resource));
        if let Some(arrived) = known.filter(|known| known.order.key == order.key) {
            arrived.report.sequence = report.sequence;
        }
        // After an order of a controller without quorum, the cluster still does not know what runs.
        if order.key.is_planned() {
            self.unseen.remove(resource);
        }
        self.missing.note(order.key, operation, &report.outcome, self.holds(resource));
        let Some(holds) = after(operation, &report.outcome) else {
            return;
        };
        let latest_plan = order.key.transition;
        let this = || Holding { order: order.clone(), report: report.clone(), latest_plan };
        let absent = self.absent.remove(resource);
        if !holds {
            self.unseen.remove(resource);
            // Only a probe asks who is configured now.
            let stopped = || absent.filter(|_| operation.task == "stop");
            let last = self.held.remove(resource).or_else(stopped);
            let last = last.unwrap_or_else(this);
            self.absent.insert(resource.to_owned(), Holding { latest_plan, ..last });
            return;
        }
        let is_known = self.held.contains_key(resource);
        // The agent that finds it running need not have started it.
        if is_known
            && (operation.task == "monitor" || has_missed_arrival(operation, &report.outcome))
        {
            return;
        }
        self.held.insert(resource.to_owned(), this());
    }

    /// Holds a service under another name. A repeated order finds nothing under the old one, and changes nothing.
    fn rename(&mut self, old: &str, new: &str) {
        self.absent.remove(old);
        let Some(mut holding) = self.held.remove(old) else { return };
        if new == RELEASED {
            self.unseen.remove(old);
            self.before_boot.remove(old);
            return;
        }
        if let Work::Operate(operation) = &mut holding.order.work {
            new.clone_into(&mut operation.resource);
        }
        self.absent.remove(new);
        self.missing.forget(new);
        self.held.insert(new.to_owned(), holding);
        for names in [&mut self.unseen, &mut self.before_boot] {
            names.remove(new);
            if names.remove(old) {
                names.insert(new.to_owned());
            }
        }
    }

    /// Takes in a report of an earlier executor that belongs to no order: it may have asked about a
    /// resource that it held.
    pub(super) fn note_repeated(&mut self, report: &Report) {
        if report.task == REMAINS && says_stopped(&report.outcome) {
            self.held.remove(&report.resource);
        }
        // The order that found it running may have been for another agent.
        let (Some(remains), Some(holding)) =
            (Remains::of(report), self.held.get_mut(&report.resource))
        else {
            return;
        };
        if let Work::Operate(operation) = &mut holding.order.work {
            let (agent, own) = (remains.agent, remains.parameters);
            hand_over(operation, agent, own);
        }
    }

    /// Takes in what the agent that started a resource answered to a monitor.
    pub(super) fn look(&mut self, resource: &str, outcome: &Outcome) -> Answer {
        if let Some(mut arrived) = self.absent.remove(resource) {
            if outcome.has_found_service() {
                arrived.report.outcome = outcome.clone();
                self.held.insert(resource.to_owned(), arrived);
            } else if says_stopped(outcome) || says_impossible(outcome) {
                return Answer::IsGone;
            } else {
                // A failure proves nothing, and the configured agent would miss the service.
                self.absent.insert(resource.to_owned(), arrived);
            }
            return Answer::MayRun;
        }
        // After a boot something runs only if the machine itself started it. An agent that cannot say
        // (its disk is not mounted yet) must not have it stopped, which may fail, and the node fenced
        // for that, again and again.
        let unseen = self.unseen.remove(resource);
        let runs = if unseen && self.before_boot.contains(resource) {
            outcome.has_found_service()
        } else {
            !says_stopped(outcome)
        };
        if !runs {
            self.held.remove(resource);
        }
        Answer::of(runs)
    }

    /// Whether an agent says that a service cannot run here at all, although it has run here since the boot and was not
    /// stopped. Then the agent has not looked: a process outlives its program and its configuration.
    pub(super) fn is_overlooked(&self, resource: &str, outcome: &Outcome) -> bool {
        let has_run = |holding: &Holding| {
            holding.report.outcome.has_found_service()
                && holding.operation().is_some_and(|it| !started_by(it).is_device())
        };
        says_impossible(outcome)
            && self.runs(resource)
            && self.held.get(resource).is_some_and(has_run)
    }

    /// The result of an order as the cluster has to see it. The engine takes a service for stopped whose probe has
    /// [overlooked](Self::is_overlooked) it.
    pub(super) fn judge(&self, order: &Order, outcome: Outcome) -> Outcome {
        if matches!(&order.work, Work::Operate(it) if self.missing.excuses(it, &outcome)) {
            return Outcome {
                code: ResultCode::OK,
                status: Status::Done,
                reason: String::new(),
                ..outcome
            };
        }
        let is_probe =
            matches!(&order.work, Work::Operate(it) if it.task == "monitor" && it.interval_ms == 0);
        if !is_probe || !self.is_overlooked(order.work.resource(), &outcome) {
            return outcome;
        }
        let why = match outcome.reason.as_str() {
            "" => format!("exit code {}", outcome.code.0),
            reason => reason.to_owned(),
        };
        let Outcome { code, status, reason, .. } = Outcome::error(format!(
            "it may still run, and its agent cannot look ({why}); its stop has to succeed"
        ));
        Outcome { code, status, reason, ..outcome }
    }

    /// Gives an operation to the agent that has to do it.
    pub(super) fn assign(&self, operation: &mut Operation) -> Recipient {
        let task = operation.task.as_str();
        // The configured device fences, whatever was started under its name. Its parameters include the target.
        if task == FENCE {
            return Recipient::Final;
        }
        let held = self.held.get(&operation.resource);
        let is_probe = task == "monitor" && operation.interval_ms == 0;
        let may_have_come = || {
            let ends = matches!(task, "stop" | "demote" | "migrate_to");
            let was_sent = is_probe
                && [SENT_FROM, SENT_AS].iter().any(|name| operation.parameter(name).is_some());
            let absent = self.absent.get(&operation.resource);
            absent.filter(|_| ends || was_sent)
        };
        let held = held.or_else(may_have_come);
        let Some(held) = held.and_then(Holding::operation) else {
            return Recipient::Final;
        };
        let is_other = held.agent != operation.agent;
        if is_other && task == "migrate_to" {
            return Recipient::Nobody;
        }
        let begins = matches!(task, "start" | "migrate_from");
        // By other parameters it would be another service, and a deleted resource has none at all.
        let is_about_running = matches!(task, "stop" | "demote" | "notify");
        if begins || !(is_other || is_probe || is_about_running) {
            return Recipient::Final;
        }
        let asked = is_probe && (is_other || !own(held).eq(own(operation)));
        if asked && self.holds(&operation.resource) && operation.parameter(MAY_ADOPT).is_some() {
            return Recipient::Heir;
        }
        let own = own(held).cloned().collect();
        hand_over(operation, held.agent.clone(), own);
        if asked { Recipient::Holder } else { Recipient::Final }
    }

    /// Holds a service by the agent and the parameters of a probe that has found it.
    pub(super) fn adopt(&mut self, probe: &Operation) {
        if let Some(Holding { order: Order { work: Work::Operate(held), .. }, .. }) =
            self.held.get_mut(&probe.resource)
        {
            hand_over(held, probe.agent.clone(), own(probe).cloned().collect());
        }
    }

    /// Gives a monitor the parameters of the holder, if it may fall back on them and they differ. Returns whether it did.
    pub(super) fn fall_back(&self, monitor: &mut Operation) -> bool {
        let held = self.held.get(&monitor.resource).and_then(Holding::operation);
        let Some(held) = held.filter(|_| monitor.parameter(MAY_FALL_BACK).is_some()) else {
            return false;
        };
        let (mut parameters, former): (Vec<_>, Vec<_>) =
            own(monitor).cloned().partition(|(name, _)| name == CHECK_LEVEL);
        if held.agent != monitor.agent || own(held).eq(&former) {
            return false;
        }
        parameters.extend(own(held).filter(|(name, _)| name != CHECK_LEVEL).cloned());
        monitor.parameters.retain(|(name, _)| name != MAY_FALL_BACK);
        hand_over(monitor, held.agent.clone(), parameters);
        true
    }

    /// The other resources whose probes have found the service of this one: they have its agent and its parameters.
    pub(super) fn aliases_of(&self, resource: &str) -> BTreeSet<String> {
        let Some(started) = self.held.get(resource).and_then(Holding::operation) else {
            return BTreeSet::new();
        };
        let others = self.all().filter_map(Holding::operation).filter(|it| it.resource != resource);
        let aliases = others.filter(|it| {
            it.task == "monitor" && it.agent == started.agent && own(it).eq(own(started))
        });
        aliases.map(|it| it.resource.clone()).collect()
    }

    /// The monitor operation that asks the agent which started a resource whether it still runs.
    pub(super) fn question(&self, resource: &str) -> Option<Operation> {
        let mut operation = self.held.get(resource)?.operation()?.clone();
        operation.task = "monitor".to_owned();
        (operation.interval_ms, operation.start_delay_ms) = (0, 0);
        Some(operation)
    }

    /// The agent and parameters of a resource that was started here, as told to the cluster, and
    /// the order that started it.
    pub(super) fn remains(&self, resource: &str) -> Option<(OrderKey, Remains)> {
        let holding = self.held.get(resource)?;
        Some((holding.order.key, started_by(holding.operation()?)))
    }

    /// All resources that are known to run here, as told to the cluster. A boot has ended the earlier ones.
    pub(super) fn running(&self) -> impl Iterator<Item = (String, Remains)> {
        let held = self.held.iter().filter(|(name, _)| self.runs(name));
        held.filter_map(|(resource, holding)| {
            Some((resource.clone(), started_by(holding.operation()?)))
        })
    }

    /// Forgets the resources that have not run here for [`ABSENCE_KEPT`] plans.
    pub(super) fn forget_absent(&mut self, newest_plan: u64) {
        self.absent.retain(|_, last| newest_plan.saturating_sub(last.latest_plan) <= ABSENCE_KEPT);
        self.missing.forget_before(newest_plan.saturating_sub(ABSENCE_KEPT));
    }

    /// Takes over from an earlier executor.
    pub(super) fn take_over(&mut self) {
        self.unseen = self.held.keys().cloned().collect();
    }

    /// The machine was started since.
    pub(super) fn booted(&mut self) {
        self.before_boot.clone_from(&self.unseen);
    }

    /// The resources from before the latest boot about which no agent was asked since.
    pub(super) fn before_boot(&self) -> BTreeSet<String> {
        &self.before_boot & &self.unseen
    }

    pub(super) fn set_before_boot(&mut self, resources: BTreeSet<String>) {
        self.before_boot = resources;
    }

    /// Whether there is a resource that no order was about since this executor started.
    pub(super) fn has_unseen(&self) -> bool {
        !self.unseen.is_empty()
    }

    /// Resources that no agent was asked about since this executor started.
    pub(super) fn unseen(&self) -> Vec<String> {
        self.unseen.iter().cloned().collect()
    }
}

/// The resource that an operation starts, if it does.
pub(super) fn starting(operation: &Operation) -> Option<(String, Remains)> {
    let starts = matches!(operation.task.as_str(), "start" | "migrate_from");
    starts.then(|| (operation.resource.clone(), started_by(operation)))
}

fn started_by(operation: &Operation) -> Remains {
    Remains {
        task: operation.task.clone(),
        agent: operation.agent.clone(),
        parameters: own(operation).cloned().collect(),
    }
}

/// Whether a resource runs after an operation; `None` if that says nothing new.
fn after(operation: &Operation, outcome: &Outcome) -> Option<bool> {
    // There is no such agent: it cannot have done anything.
    if outcome.status.lacks_agent() {
        return None;
    }
    let succeeded = outcome.code.effective() == ResultCode::OK;
    match operation.task.as_str() {
        "start" | "migrate_from" => Some(true),
        "reload" | "reload-agent" if succeeded => Some(true),
        "stop" if succeeded => Some(false),
        "monitor" if outcome.has_found_service() => Some(true),
        "monitor" if operation.interval_ms == 0 && says_stopped(outcome) => Some(false),
        _ => None,
    }
}

/// An agent that fails to take over a migrated service may have other parameters than those with which it arrived.
fn has_missed_arrival(operation: &Operation, outcome: &Outcome) -> bool {
    operation.task == "migrate_from" && outcome.code.effective() != ResultCode::OK
}

fn says_impossible(outcome: &Outcome) -> bool {
    matches!(outcome.code, ResultCode::NOT_INSTALLED | ResultCode::INVALID_PARAMETER)
        || outcome.status.lacks_agent()
}

pub(super) fn says_stopped(outcome: &Outcome) -> bool {
    const STOPPED: [ResultCode; 2] = [ResultCode::NOT_RUNNING, ResultCode::NOT_INSTALLED];
    STOPPED.contains(&outcome.code) || outcome.status.lacks_agent()
}

/// Has an operation done by another agent, with the resource's own parameters as that one knows them.
fn hand_over(operation: &mut Operation, agent: AgentName, own: Vec<(String, String)>) {
    operation.agent = agent;
    operation.parameters.retain(|(name, _)| !is_own_parameter(name));
    operation.parameters.extend(own);
}

/// The parameters of a resource itself, without what the cluster says about the operation.
fn own(operation: &Operation) -> impl Iterator<Item = &(String, String)> {
    let all = operation.parameters.iter();
    all.filter(|(name, _)| is_own_parameter(name))
}
