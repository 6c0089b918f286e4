//! Finds out where a resource that can migrate really runs, before the engine recovers it.
//!
//! After a failed migration, such a resource usually still runs. If it has gone from its node, an operator may have
//! migrated it. The same holds if it was stopped: a stop also succeeds where nothing runs. The engine would restart it in the first case, and start it a second time in the other.
//!
//! So an *inquiry* probes it on all nodes. The probes join the next plan like actions of an earlier one, which withholds
//! the engine's recovery. The history keeps the failure meanwhile, so every other rule assumes the worst. If exactly one
//! node has the resource, the history is corrected. Otherwise the recovery goes ahead. Decision 21 has the reasons.
//!
//! Any other resource gets an inquiry if the default `failure-timeout` is about to start it, and before its first start
//! after a maintenance.

mod departures;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};
use lockstep_engine::config::Role;
use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::boolean;

use super::marks::{self, mark_stay};
use super::{Migrations, traces};
use crate::cluster::cib::Cib;
use crate::cluster::nodes::Nodes;
use crate::cluster::plan::Plans;
use crate::cluster::plan::action::{is_on, is_probe, meta, resource};
use crate::cluster::plan::carried::Carried;
use crate::cluster::plan::kind::{Effect, Kind};
use crate::cluster::plan::policy::guarded;
use crate::cluster::status;
use crate::orders::{OrderKey, Outcome, ResultCode, Status};

/// The number of times that the nodes are asked if both ends of a migration may have the resource. A hypervisor needs
/// a moment to discard the unfinished copy, and a probe can fail meanwhile.
const ROUNDS: u8 = 4;

/// The open inquiries, by resource.
pub(in crate::cluster) type Inquiries = BTreeMap<String, Inquiry>;

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::cluster) struct Inquiry {
    doubt: Doubt,
    /// Only the probes of later plans count.
    after: u64,
    round: u8,
    /// Whether a failed probe counts on a node that had no part in the doubt. It may get that node fenced.
    insists: bool,
    answers: BTreeMap<String, Answer>,
}

/// Why the place of a resource is in doubt.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
enum Doubt {
    /// A monitor has failed.
    Gone {
        node: String,
    },
    FailedMigration {
        source: String,
        target: String,
    },
    /// The histories need no correction: it runs nowhere according to them, or some node is about to leave.
    Down,
    /// The same after a stop. Nothing suggests that it had left its node.
    Stopped,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
enum Answer {
    Running,
    Absent,
    Unclear,
}

impl Doubt {
    /// The node that had the resource.
    fn origin(&self) -> Option<&str> {
        match self {
            Self::Gone { node } | Self::FailedMigration { source: node, .. } => Some(node),
            Self::Down | Self::Stopped => None,
        }
    }

    /// Whether the history already says that the resource may run on a node.
    fn concerns(&self, node: &str) -> bool {
        self.origin() == Some(node)
            || matches!(self, Self::FailedMigration { target, .. } if target == node)
    }
}

impl Answer {
    fn of(probe: &GraphAction, outcome: &Outcome) -> Self {
        let is_promotable = meta(probe, "promoted_max").is_some();
        match (outcome.status, outcome.code.effective()) {
            (Status::Done, ResultCode::RUNNING_PROMOTED) if is_promotable => Self::Running,
            (Status::Done, ResultCode::OK) => Self::Running,
            (Status::Done, ResultCode::NOT_RUNNING | ResultCode::NOT_INSTALLED)
            | (Status::NotInstalled, _) => Self::Absent,
            _ => Self::Unclear,
        }
    }
}

impl Migrations {
    fn open_inquiry(&mut self, plans: &Plans, resource: &str, doubt: Doubt) {
        self.inquiries.insert(resource.to_owned(), Inquiry::new(doubt, plans.planned));
    }

    /// While a plan is being made: has any resource looked for before its next start.
    pub(in crate::cluster) fn doubt_absence(&mut self, plans: &Plans, name: &str) {
        let inquiry = Inquiry::new(Doubt::Stopped, plans.planned.saturating_sub(1));
        self.inquiries.entry(name.to_owned()).or_insert(inquiry);
    }

    /// Takes in a failure of a recurring monitor. An agent may also report an error for a resource that is just leaving.
    /// If it hangs, a probe would only delay the recovery.
    pub(in crate::cluster) fn doubt_if_gone(
        &mut self,
        cib: &Cib,
        plans: &Plans,
        node: &str,
        name: &str,
        outcome: &Outcome,
    ) {
        if outcome.status == Status::Done
            && !self.inquiries.contains_key(name)
            && cib.migratable().contains(name)
        {
            self.open_inquiry(plans, name, Doubt::Gone { node: node.to_owned() });
        }
    }

    /// Before the success of a stop is recorded: doubts that it has ended a resource that was not looked for. Returns whether
    /// that has opened an inquiry.
    pub(in crate::cluster) fn doubt_stop(
        &mut self,
        cib: &Cib,
        plans: &Plans,
        nodes: &Nodes,
        node: &str,
        name: &str,
    ) -> bool {
        if !cib.migratable().contains(name) {
            return false;
        }
        let runs_on = |node: &str| cib.role_on(node, name) != Role::Stopped;
        let Some(history) = status::resource_history(cib, node, name).filter(|_| runs_on(node))
        else {
            return false;
        };
        let failure = status::final_failure(cib, history);
        let has_migrated = failure.is_some_and(|it| it.sent_to().or(it.came_from()).is_some());
        // It was looked for after any other failure. A migration from a node that leaves has no inquiry.
        let has_failed = failure.is_some() && !has_migrated;
        let runs_elsewhere = nodes.records.keys().any(|it| it != node && runs_on(it));
        let is_doubted = !has_failed && !runs_elsewhere && !self.inquiries.contains_key(name);
        if is_doubted {
            self.open_inquiry(plans, name, if has_migrated { Doubt::Down } else { Doubt::Stopped });
        }
        is_doubted
    }

    /// Takes in the recorded result of an action.
    pub(in crate::cluster) fn follow_whereabouts(
        &mut self,
        cib: &mut Cib,
        plans: &Plans,
        node: &str,
        action: &GraphAction,
        outcome: &Outcome,
        success: bool,
    ) {
        let Some(name) = action.primitive.as_ref().map(|it| it.id.as_str()) else {
            return;
        };
        match Kind::of(action) {
            Kind::Monitor if !success => self.doubt_if_gone(cib, plans, node, name, outcome),
            Kind::Stop => match self.inquiries.get(name).map(|open| &open.doubt) {
                None | Some(Doubt::Stopped) => {}
                Some(_) => self.open_inquiry(plans, name, Doubt::Down),
            },
            Kind::MigrateTo | Kind::MigrateFrom if !success => {
                self.inquiries.remove(name);
                self.doubt_migration(cib, plans, name, action, outcome);
            }
            kind if kind.row().effect != Effect::None => _ = self.inquiries.remove(name),
            _ => {}
        }
    }

    fn doubt_migration(
        &mut self,
        cib: &mut Cib,
        plans: &Plans,
        name: &str,
        action: &GraphAction,
        outcome: &Outcome,
    ) {
        let ends = meta(action, "migrate_source").zip(meta(action, "migrate_target"));
        let Some((source, target)) = ends else {
            return;
        };
        // An agent that is still running may yet complete the migration.
        let is_over = !outcome.is_unkillable();
        let can_stay = marks::wants_recovery(action) && marks::may_stay(cib, source, name);
        if is_over && can_stay && cib.migratable().contains(name) {
            mark_stay(cib, name, source, target, outcome);
            let (source, target) = (source.to_owned(), target.to_owned());
            self.open_inquiry(plans, name, Doubt::FailedMigration { source, target });
        }
    }

    /// Before the history of a node is deleted: doubts that its resources have ended with it. Returns whether there
    /// are any.
    pub(super) fn doubt_guests_of(&mut self, cib: &Cib, plans: &Plans, node: &str) -> bool {
        self.inquiries.values_mut().for_each(|inquiry| _ = inquiry.answers.remove(node));
        let state = status::find_state(cib, node).into_iter();
        let histories = state.flat_map(|state| status::histories(cib, state));
        let names = Vec::from_iter(histories.map(|(name, _)| name.to_owned()));
        self.doubt_guests(cib, plans, node, &names)
    }

    /// The same for the histories of some resources.
    pub(in crate::cluster) fn doubt_guests(
        &mut self,
        cib: &Cib,
        plans: &Plans,
        node: &str,
        names: &[String],
    ) -> bool {
        if names.is_empty() {
            return false;
        }
        let migratable = cib.migratable();
        let guests = names.iter().filter(|name| {
            let inquiry = self.inquiries.get(*name);
            inquiry.is_some_and(|inquiry| inquiry.doubt.origin() == Some(node))
                || migratable.contains(*name) && cib.role_on(node, name) != Role::Stopped
        });
        let guests = Vec::from_iter(guests);
        for name in &guests {
            // The source of a migration may still have the resource.
            let origin = self.inquiries.get(*name).and_then(|inquiry| inquiry.doubt.origin());
            if origin.is_none_or(|origin| origin == node) {
                self.open_inquiry(plans, name, Doubt::Down);
            }
        }
        !guests.is_empty()
    }

    /// Takes in the result of an action, if it answers an inquiry.
    pub(in crate::cluster) fn note_answer(
        &mut self,
        nodes: &Nodes,
        node: &str,
        action: &GraphAction,
        order: OrderKey,
        outcome: &Outcome,
    ) {
        let is_valid = !outcome.is_interrupted() && !nodes.is_earlier_life(node, order);
        let inquiry = action.primitive.as_ref().and_then(|it| self.inquiries.get_mut(&it.id));
        if let Some(inquiry) = inquiry.filter(|it| order.transition > it.after)
            && is_probe(action)
            && is_valid
        {
            inquiry.answers.insert(node.to_owned(), Answer::of(action, outcome));
        }
    }

    /// Whether a probe has answered an inquiry with nothing that its node's history has to learn now. A result in the
    /// history would hide a failure from the engine.
    pub(in crate::cluster) fn only_answers(
        &self,
        cib: &Cib,
        node: &str,
        action: &GraphAction,
    ) -> bool {
        let Some(name) = resource(action).filter(|_| is_probe(action)) else {
            return false;
        };
        let history = status::resource_history(cib, node, name);
        self.inquiries.get(name).filter(|_| history.is_some()).is_some_and(|inquiry| {
            let is_stopped = cib.role_on(node, name) == Role::Stopped;
            let known = if is_stopped { Answer::Absent } else { Answer::Running };
            inquiry.doubt.concerns(node)
                || inquiry.answers.get(node) == Some(&known)
                || is_stopped && inquiry.overlooks(node)
        })
    }

    /// Drops the inquiries whose resources have no history any more on the nodes that had them.
    pub(in crate::cluster) fn drop_outdated_inquiries(&mut self, cib: &Cib) {
        self.inquiries.retain(|name, inquiry| {
            let origin = inquiry.doubt.origin();
            origin.is_none_or(|origin| status::resource_history(cib, origin, name).is_some())
        });
    }

    /// Begins the next round of an inquiry if that is due, and ends the inquiry once it has all answers.
    pub(in crate::cluster) fn continue_inquiry(
        &mut self,
        cib: &Cib,
        plans: &Plans,
        nodes: &Nodes,
        (name, probes): (&str, &Probes),
        under_way: &[&GraphAction],
        now: Timestamp,
    ) -> Stage {
        let has_to_insist = self.inquiries.get(name).is_some_and(|inquiry| {
            inquiry.can_only_be_overlooked(probes) && may_insist(cib, inquiry, now)
        });
        let Some(inquiry) = self.inquiries.get_mut(name) else { return Stage::Over };
        if inquiry.is_worth_another_round(probes) && under_way.is_empty() {
            (inquiry.round, inquiry.after) = (inquiry.round + 1, plans.planned - 1);
            inquiry.answers.clear();
        } else if has_to_insist && under_way.is_empty() {
            (inquiry.insists, inquiry.after) = (true, plans.planned - 1);
            inquiry.answers.retain(|_, answer| *answer == Answer::Absent);
        }
        let open = probes.iter().filter(|(node, _)| !inquiry.answers.contains_key(*node));
        if open.clone().next().is_none() && under_way.is_empty() {
            let finding = self.inquiries.remove(name).and_then(|it| finding_of(nodes, &it, probes));
            return finding.map_or(Stage::Over, Stage::Found);
        }
        // Another action of the resource has to end first.
        let can_ask = under_way.iter().all(|action| is_probe(action));
        let unasked =
            open.filter(|(node, _)| can_ask && !under_way.iter().any(|it| is_on(it, node)));
        Stage::Asking(unasked.map(|(_, probe)| probe.clone()).collect())
    }

    /// For each inquiry, the probe on each node that can be asked. The engine knows their parameters, and where the
    /// configuration forbids them.
    pub(in crate::cluster) fn possible_probes(
        &self,
        cib: &Cib,
        plans: &Plans,
        nodes: &Nodes,
        now: Timestamp,
    ) -> BTreeMap<String, Probes> {
        let mut found: BTreeMap<String, Probes> =
            self.inquiries.keys().map(|name| (name.clone(), Probes::new())).collect();
        if found.is_empty() {
            return found;
        }
        let mut copy = cib.xml.clone();
        let states = status::states(cib);
        for (name, history) in states.flat_map(|(_, state)| status::histories(cib, state)) {
            if found.contains_key(name) {
                copy.remove(history);
            }
        }
        let trial = cib.policy.plan(&copy, plans.planned, now);
        let synapses = trial.into_iter().flat_map(|trial| trial.graph.synapses);
        for probe in synapses.map(|synapse| synapse.action).filter(is_probe) {
            let node = probe.node.as_ref().map(|node| node.name.clone());
            let node = node.filter(|node| nodes.is_online(node));
            if let Some((probes, node)) =
                resource(&probe).and_then(|it| found.get_mut(it)).zip(node)
            {
                probes.insert(node, probe);
            }
        }
        found
    }
}

/// `None` unless the answers correct a history.
fn finding_of(nodes: &Nodes, inquiry: &Inquiry, probes: &Probes) -> Option<Finding> {
    let (origin, found) = inquiry.doubt.origin().zip(only_place(nodes, inquiry, probes))?;
    let target = match &inquiry.doubt {
        Doubt::FailedMigration { target, .. } => Some(target.clone()),
        // It has failed there, whatever it says now.
        _ if found == origin => return None,
        _ => None,
    };
    Some(Finding { origin: origin.to_owned(), target, found: found.to_owned() })
}

/// Whether failed probes may count on nodes that had no part in the doubt. That guards against a migration by hand, and
/// costs the recovery from an ordinary crash. A node in maintenance would never stop the resource.
fn may_insist(cib: &Cib, inquiry: &Inquiry, now: Timestamp) -> bool {
    let is_managed = || {
        let state = lockstep_engine::Cluster::read(cib, now).ok()?.state;
        let mut unclear = state.nodes.enumerate().filter(|(_, it)| inquiry.overlooks(&it.name));
        Some(unclear.all(|(id, _)| !state.node_states[id].maintenance))
    };
    status::option(cib, "strict-inquiries").and_then(boolean) == Some(true)
        && guarded(is_managed).flatten() == Some(true)
}

/// The stops of a plan that only clean up after a completed migration. They have to come first: the engine would
/// restart a resource that has to migrate again before its last source is stopped.
pub(in crate::cluster) fn stops_after_migrations<'a>(
    cib: &Cib,
    actions: impl Iterator<Item = &'a GraphAction>,
    carried: &[Carried],
) -> Vec<GraphAction> {
    let busy = BTreeSet::from_iter(carried.iter().filter_map(|it| resource(it.action())));
    let is_stop = |action: &&GraphAction| {
        action.kind == GraphActionKind::Resource && action.to_task() == Task::Stop
    };
    let stops = actions.filter(is_stop).filter(|stop| {
        let place = resource(stop).zip(stop.node.as_ref());
        place.is_some_and(|(name, node)| {
            !busy.contains(name) && traces::has_arrived(cib, &node.name, name)
        })
    });
    stops.cloned().collect()
}

/// How far an inquiry has got.
pub(in crate::cluster) enum Stage {
    /// The next plan has to carry out these probes.
    Asking(Vec<GraphAction>),
    Found(Finding),
    /// The engine's recovery goes ahead.
    Over,
}

/// The only node that runs a resource, and what its histories say instead.
pub(in crate::cluster) struct Finding {
    /// The node that had the resource.
    pub(in crate::cluster) origin: String,
    /// The target of its failed migration.
    pub(in crate::cluster) target: Option<String>,
    pub(in crate::cluster) found: String,
}

/// Probes of one resource, by node.
pub(in crate::cluster) type Probes = BTreeMap<String, GraphAction>;

impl Inquiry {
    fn new(doubt: Doubt, after: u64) -> Self {
        Self { doubt, after, round: 1, insists: false, answers: BTreeMap::new() }
    }

    /// Whether the probe of a node has failed, and the node still counts as empty.
    fn overlooks(&self, node: &str) -> bool {
        !self.insists
            && !self.doubt.concerns(node)
            && self.answers.get(node) == Some(&Answer::Unclear)
    }

    /// Whether the resource has gone, and can only be on a node whose probe has failed.
    fn can_only_be_overlooked(&self, probes: &Probes) -> bool {
        let others = self.answers.iter().filter(|(_, answer)| **answer != Answer::Absent);
        let mut others = others.map(|(node, _)| node).peekable();
        self.doubt != Doubt::Stopped
            && probes.keys().all(|node| self.answers.contains_key(node))
            && others.peek().is_some()
            && others.all(|node| self.overlooks(node))
    }

    fn is_worth_another_round(&self, probes: &Probes) -> bool {
        let Doubt::FailedMigration { source, target } = &self.doubt else {
            return false;
        };
        let ends =
            [source, target].map(|end| self.answers.get(end).copied().unwrap_or(Answer::Absent));
        self.round < ROUNDS
            && probes.keys().all(|node| self.answers.contains_key(node))
            && ends.contains(&Answer::Running)
            && !ends.contains(&Answer::Absent)
    }
}

/// The node that runs the resource, if no other one may have it.
fn only_place<'a>(nodes: &Nodes, inquiry: &'a Inquiry, probes: &Probes) -> Option<&'a str> {
    let is_asked = |node: &str| probes.contains_key(node);
    // A lost node is fenced before anything is started in its place.
    let is_accounted_for =
        |node: &str| is_asked(node) || nodes.records.get(node).is_some_and(|it| !it.online);
    let are_ends_known = match &inquiry.doubt {
        Doubt::Gone { node } => is_asked(node),
        Doubt::FailedMigration { source, target } => is_asked(source) && is_accounted_for(target),
        Doubt::Down | Doubt::Stopped => false,
    };
    let mut places = inquiry
        .answers
        .iter()
        .filter(|(node, answer)| **answer != Answer::Absent && !inquiry.overlooks(node));
    match (places.next(), places.next()) {
        (Some((node, Answer::Running)), None) if are_ends_known && is_asked(node) => Some(node),
        _ => None,
    }
}
