//! The changes of plans. The log has a plan's input, and each controller computes the graph from that.

use std::borrow::Cow;

use bincode::{Decode, Encode};
use lockstep_engine::parse::Matches;

use super::StoreError::{self, Misfit};
use super::patch::Patch;
use crate::cluster::Cluster;
use crate::cluster::plan::Plans;
use crate::cluster::plan::history::{Record, SavedPlan};
use crate::cluster::plan::orders::Order;
use crate::cluster::plan::transition::{Progress, StoredPlan, Transition};

const MISFIT: StoreError = Misfit("the plans");

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) enum PlanChange {
    /// A synapse has ended.
    Ended {
        plan: u64,
        synapse: u32,
        has_succeeded: bool,
    },
    Abandoned {
        plan: u64,
        reason: String,
    },
    /// A plan replaces the one in force.
    Begun(Box<Marker>),
    /// The history keeps these orders of a plan.
    Ordered {
        plan: u64,
        orders: Vec<Order>,
    },
    /// The history drops a plan.
    Forgotten {
        plan: u64,
    },
}

/// A new plan, without the engine's graph.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Marker {
    /// What the history keeps, without the CIB.
    head: SavedPlan,
    /// Turns the CIB at the end of the entry into the engine's input.
    overlay: Patch,
    /// `None` if the engine has refused that input.
    plan: Option<StoredPlan>,
}

pub(super) fn between(old: &Plans, new: &mut Cluster) -> Vec<PlanChange> {
    let (input, Cluster { cib, plans: new, .. }) = (new.plans.new_input.take(), &*new);
    let mut changes = Vec::new();
    for before in old.open() {
        if let Some(after) = new.open().find(|it| it.number == before.number) {
            changes.extend(progress_between(before, after));
        }
    }
    if let (Some(input), Some(latest)) = (input, new.history.records().next_back()) {
        changes.push(PlanChange::Begun(Box::new(Marker {
            head: latest.head.clone(),
            overlay: Patch::between(cib, &input, &mut Matches::default()),
            plan: new.transition.as_ref().map(Transition::stored),
        })));
        let saved = old.history.records().map(|record| record.head.transition);
        let dropped = saved.filter(|plan| new.history.record(*plan).is_none());
        changes.extend(dropped.map(|plan| PlanChange::Forgotten { plan }));
    }
    for (&plan, orders) in &new.orders.ended {
        let known = old.orders.ended.get(&plan).map_or(0, Vec::len);
        let orders = orders[known..].to_vec();
        changes.extend((!orders.is_empty()).then_some(PlanChange::Ordered { plan, orders }));
    }
    changes
}

fn progress_between(old: &Transition, new: &Transition) -> impl Iterator<Item = PlanChange> {
    let plan = new.number;
    let pairs = (0..).zip(old.all_progress().iter().zip(new.all_progress()));
    let ended = pairs.filter(|(_, (old, new))| old != new).map(move |(synapse, (_, new))| {
        PlanChange::Ended { plan, synapse, has_succeeded: *new == Progress::Done }
    });
    let reason = new.aborted.clone().filter(|_| old.aborted.is_none());
    ended.chain(reason.map(|reason| PlanChange::Abandoned { plan, reason }))
}

impl PlanChange {
    pub(super) fn apply(self, to: &mut Cluster, draft: Option<&Cluster>) -> Result<(), StoreError> {
        match self {
            Self::Ended { plan, synapse, has_succeeded } => {
                let plan = open(&mut to.plans, plan)?;
                plan.all_progress().get(synapse as usize).ok_or(MISFIT)?;
                plan.confirm(synapse, has_succeeded);
            }
            Self::Abandoned { plan, reason } => open(&mut to.plans, plan)?.abort(reason),
            Self::Begun(marker) => {
                let (record, plan) = match draft {
                    Some(Cluster { plans, .. }) => {
                        let record = plans.history.record(marker.head.transition).ok_or(MISFIT)?;
                        (record.clone(), plans.transition.clone())
                    }
                    None => marker.repeat(to)?,
                };
                to.plans.history.push(record);
                to.plans.previous = std::mem::replace(&mut to.plans.transition, plan);
            }
            Self::Ordered { plan, orders } => {
                to.plans.orders.ended.entry(plan).or_default().extend(orders);
            }
            Self::Forgotten { plan } => {
                to.plans.history.forget(plan);
                to.plans.orders.ended.remove(&plan);
            }
        }
        Ok(())
    }
}

impl Marker {
    /// Runs the engine on the leader's input.
    fn repeat(self, on: &mut Cluster) -> Result<(Record, Option<Transition>), StoreError> {
        let mut input = Cow::Borrowed(&on.cib.xml);
        if !self.overlay.is_empty() {
            self.overlay.apply(input.to_mut())?;
        }
        let repeat = |plan: StoredPlan| plan.repeat(&self.head, &input, &*on.cib.policy);
        let plan = self.plan.map(|plan| repeat(plan).ok_or(MISFIT)).transpose()?;
        Ok((Record::new(self.head, on.plans.inputs.share(&input)), plan))
    }
}

fn open(plans: &mut Plans, number: u64) -> Result<&mut Transition, StoreError> {
    let mut open = plans.transition.iter_mut().chain(&mut plans.previous);
    open.find(|plan| plan.number == number).ok_or(MISFIT)
}
