//! Plans: their graphs, their progress and their history.

pub mod action;
pub mod agreement;
pub(super) mod carried;
pub(super) mod deletions;
pub(super) mod dependence;
pub(crate) mod follow_up;
pub mod history;
pub(crate) mod kind;
pub mod orders;
pub mod policy;
pub mod prospects;
mod restarted_primaries;
pub mod transition;
mod urgency;

use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::parse::{Document, Rewriter};
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;

use self::action::{
    interval_ms, is_on, is_start, is_switching_off, is_unfencing, may_be_result_of, meta, resource,
};
use self::agreement::Agreement;
use self::history::{Endings, History, Record};
use self::kind::{Kind, Then};
use self::orders::Orders;
use self::transition::{Progress, Transition};
use super::cib::Cib;
use super::event::What;
use super::status::failures::{self, Failure};
use crate::orders::{OrderKey, Outcome, Report, ResultCode};

/// The latest plans, and the inputs of earlier ones.
#[derive(Default)]
pub(crate) struct Plans {
    /// The latest plan with its progress. Snapshots lack its graph, which is computed again.
    pub(super) transition: Option<Transition>,
    /// The plan before it, whose results may still arrive.
    pub(super) previous: Option<Transition>,
    /// Number of plans so far, which is also the number of the latest.
    pub(super) planned: u64,
    /// The reason for a new plan, if one is due.
    pub(super) wanted: Option<String>,
    pub(super) agreement: Agreement,
    pub(super) history: History,
    pub(super) endings: Endings,
    pub(super) orders: Orders,
    /// Writes the inputs of plans. Snapshots lack it.
    pub(super) inputs: Rewriter,
    /// The input of a plan that was made here, until an entry has it.
    pub(super) new_input: Option<Document>,
}

impl Clone for Plans {
    fn clone(&self) -> Self {
        Self {
            transition: self.transition.clone(),
            previous: self.previous.clone(),
            planned: self.planned,
            wanted: self.wanted.clone(),
            agreement: self.agreement.clone(),
            history: self.history.clone(),
            endings: self.endings.clone(),
            orders: self.orders.clone(),
            inputs: Rewriter::default(),
            new_input: None,
        }
    }
}

impl Plans {
    /// The latest plan, and the one before it.
    pub(super) fn open(&self) -> impl Iterator<Item = &Transition> {
        self.transition.iter().chain(&self.previous)
    }

    pub(super) fn time(&self) -> Timestamp {
        self.transition.as_ref().map_or(Timestamp::utc(0), |plan| plan.now)
    }

    /// Whether the latest plan has a node fenced, and that is not done.
    pub(super) fn is_to_be_fenced(&self, node: &str) -> bool {
        self.to_be_fenced().any(|target| target == node)
    }

    /// The nodes that [are to be fenced](Self::is_to_be_fenced).
    pub(super) fn to_be_fenced(&self) -> impl Iterator<Item = &str> {
        let open = self.transition.iter().flat_map(|plan| plan.open_actions());
        let fencings = open.map(|(_, action)| action).filter(|action| is_switching_off(action));
        fencings.filter_map(|action| Some(action.node.as_ref()?.name.as_str()))
    }

    /// Whether the present plan shut this node down, so that it expects the node to leave.
    pub(super) fn leaves_as_planned(&self, node: &str) -> bool {
        let Some(transition) = self.transition.as_ref().filter(|t| t.aborted.is_none()) else {
            return false;
        };
        let synapses = (0u32..).zip(&transition.graph.synapses);
        let mut leaving = synapses.filter(|(_, synapse)| {
            let on = synapse.action.node.as_ref().map(|on| on.name.as_str());
            synapse.action.to_task() == Task::Shutdown && on == Some(node)
        });
        leaving.any(|(at, _)| transition.progress(at) == Progress::Done)
    }

    /// The synapse and action of an order of the present transition that has no result yet.
    pub(super) fn awaited(&self, key: OrderKey) -> Option<(u32, GraphAction)> {
        let transition = self.transition.as_ref()?;
        let synapse = transition.find(key).filter(|synapse| transition.is_open(*synapse))?;
        Some((synapse, transition.action(synapse).clone()))
    }

    pub(super) fn is_to_start(&self, name: &str) -> bool {
        let mut open = self.transition.iter().flat_map(|plan| plan.open_actions());
        open.any(|(_, it)| {
            (it.kind, it.to_task(), resource(it))
                == (GraphActionKind::Resource, Task::Start, Some(name))
        })
    }

    pub(super) fn acts_on(&self, resource: &str) -> bool {
        let running = self.transition.iter().filter(|transition| !transition.is_over());
        let synapses = running.flat_map(|transition| &transition.graph.synapses);
        synapses.filter_map(|synapse| synapse.action.primitive.as_ref()).any(|it| it.id == resource)
    }

    /// Whether the next plan could take an order along: the two latest plans know its action.
    pub(crate) fn can_carry(&self, order: OrderKey) -> bool {
        self.action_of(order).is_some()
    }

    /// The action of an order in the present plan, or in the one before.
    pub(crate) fn action_of(&self, order: OrderKey) -> Option<&GraphAction> {
        self.open().find_map(|plan| plan.action_of(order))
    }

    /// Counts the next plan, and returns the reason for it.
    pub(super) fn begin_next(&mut self, number: u64) -> String {
        self.planned = number;
        self.wanted.take().unwrap_or_else(|| "periodic recheck".into())
    }

    /// Asks for another plan, and lets the present one begin nothing new. Returns whether that was still under way.
    pub(super) fn abandon<'n>(
        &mut self,
        reason: &str,
        absent: impl Iterator<Item = &'n str>,
        news: &mut Vec<What>,
    ) -> bool {
        self.wanted.get_or_insert_with(|| reason.to_owned());
        let Some(plan) =
            self.transition.as_mut().filter(|it| it.aborted.is_some() || !it.is_over())
        else {
            return false;
        };
        if plan.aborted.is_none() {
            plan.abort(reason);
            news.push(What::Aborted { transition: plan.number, reason: reason.to_owned() });
        }
        // Waiting for a lost node to complete its actions would be pointless.
        absent.for_each(|node| plan.lose(node));
        true
    }

    /// Counts the failure of an action, unless it is to be ignored.
    pub(super) fn count_failure(
        &self,
        cib: &mut Cib,
        (node, resource): (&str, &str),
        action: &GraphAction,
        outcome: &Outcome,
    ) {
        if meta(action, "on_fail") != Some("ignore") {
            let (task, interval_ms, at) = (&action.task, interval_ms(action), outcome.began_at);
            let attributes = self.transition.as_ref().map(|plan| &plan.graph.attributes);
            failures::count(
                &mut cib.xml,
                Failure { node, resource, task, interval_ms, at },
                attributes,
            );
        }
    }

    /// Ends the present plan, and saves the input of its successor. The history drops routine plans first.
    pub(super) fn retire(&mut self, cib: &Cib, successor: Record) {
        if let Some(transition) = &self.transition {
            self.endings.note(transition, cib.time);
        }
        self.history.add_record(successor, |plan| self.endings.is_routine(plan));
        self.endings.keep_saved(&self.history);
        self.orders.ended.retain(|plan, _| self.history.record(*plan).is_some());
        self.previous = self.transition.take();
    }

    /// Whether a node's report has the key of another order: of a lost plan, or one that this node may not answer.
    pub(super) fn is_other_order(&self, node: &str, report: &Report) -> bool {
        !report.repeated
            && self.action_of(report.key).is_some_and(|it| !may_be_result_of(it, node, report))
    }

    /// Whether a report is about an unfencing for whose result no plan waits any more. Only its success still counts,
    /// unless there was another result before.
    pub(super) fn is_outdated_unfencing(&self, report: &Report) -> bool {
        let place = self.open().find_map(|plan| Some((plan, plan.find(report.key)?)));
        place.is_some_and(|(plan, synapse)| {
            let is_old_failure =
                plan.number < self.planned && report.outcome.code != ResultCode::OK;
            is_unfencing(plan.action(synapse))
                && (plan.progress(synapse) != Progress::Waiting || is_old_failure)
        })
    }

    /// Asks for another plan, if one has to follow this action.
    pub(super) fn plan_after(&mut self, action: &GraphAction) {
        if Kind::of(action).row().success == Then::PlanAfterwards {
            self.wanted.get_or_insert_with(|| format!("{} has changed the status", action.key));
        }
    }

    /// Whether the plan is going to start a resource whose history this action has erased. Its agent has changed, and
    /// a probe has to come first: a start by a misspelt agent would ban the resource from its node.
    pub(super) fn would_start_unprobed(&self, action: &GraphAction) -> bool {
        Kind::of(action) == Kind::Delete && self.would_start(action)
    }

    /// Whether the plan has a start of an action's resource.
    pub(super) fn would_start(&self, action: &GraphAction) -> bool {
        let starts = |other: &GraphAction| {
            Kind::of(other) == Kind::Start && resource(other) == resource(action)
        };
        self.transition
            .as_ref()
            .is_some_and(|plan| plan.graph.synapses.iter().any(|at| starts(&at.action)))
    }

    /// The actions of the plan that send a resource to a node, and have not ended. A leader that knew more may have
    /// ordered any of them.
    pub(super) fn being_sent_to(&self, node: &str) -> impl Iterator<Item = &GraphAction> {
        let open = self.transition.iter().flat_map(|plan| plan.open_actions());
        let actions = open.map(|(_, action)| action);
        actions.filter(move |action| action::migration_target(action) == Some(node))
    }

    /// The starts that were ordered, or are about to be, and whose results the log lacks.
    pub(super) fn open_starts(&self) -> impl Iterator<Item = &GraphAction> {
        let plan = self.transition.iter();
        let open = plan.flat_map(|plan| plan.ready().map(|synapse| plan.action(synapse)));
        open.filter(|action| is_start(action))
    }

    /// The incomplete fencing of a node in the present transition.
    pub(super) fn fencing_of(&self, node: &str) -> Option<u32> {
        let found = self.transition.as_ref()?.open_actions().find(|(_, action)| {
            action.kind == GraphActionKind::Cluster
                && action.to_task() == Task::Fence
                && is_on(action, node)
        });
        found.map(|(at, _)| at)
    }
}
