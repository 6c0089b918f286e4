//! Tells operators which running actions other work waits for, and for how long.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::moment::Moment;
use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::task::Task;
use serde::{Deserialize, Serialize};

use super::repeats::recoveries_after;
use crate::cluster::plan::action::{is_probe, resource};
use crate::cluster::plan::transition::Transition;
use crate::cluster::queries::former_relatives::FormerRelatives;
use crate::controller::Controller;
use crate::orders::OrderKey;

/// Actions that have run for less than this are not worth a mention, in milliseconds.
const NOTICEABLE_MS: u64 = 2_000;

/// A running action that other work waits for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HoldUp {
    /// The action in words, for example `the stop of db on n2`.
    pub action: String,
    /// The resources and the actions on nodes that wait. If there are none, the next plan waits.
    pub waiting: Vec<String>,
    /// The resources among them whose start is left to a later plan.
    #[serde(default)]
    pub withheld: Vec<String>,
    /// Whether a start, a promotion or a fencing waits, or may be about to.
    pub delays_recovery: bool,
    /// The time until its timeout, in seconds; `None` if it has none.
    pub left_s: Option<u64>,
}

impl Controller {
    /// The running actions that other work waits for, the oldest first. Only the leader knows.
    pub fn hold_ups(&self, now: Moment) -> Vec<HoldUp> {
        let (Some(leading), Some(plan)) = (&self.leading, self.cluster.transition()) else {
            return Vec::new();
        };
        // Then everything waits for the log: the entry's orders are not sent, and no result or timeout counts.
        if self.uncommitted_for_ms(now) >= NOTICEABLE_MS {
            return Vec::new();
        }
        let mut spans: Vec<_> = leading.spans(self.patience_ms()).collect();
        spans.retain(|(_, span)| now.monotonic_ms.saturating_sub(span.since_ms) >= NOTICEABLE_MS);
        spans.sort_by_key(|(_, span)| span.since_ms);
        let mut dependents = Dependents::of(plan, &leading.former_relatives);
        let stranded = withheld_starts(plan);
        let hold_ups = spans.into_iter().filter_map(|(key, span)| {
            let left_s = span.left_s(now);
            let synapse = plan.find(key);
            let action = match synapse {
                Some(synapse) => in_words(plan.action(synapse)),
                None => format!("an earlier action on {}", leading.open_orders.get(&key)?.node),
            };
            if self.cluster.wanted().is_some() && !self.can_overtake(key) {
                let (waiting, withheld) = (Vec::new(), Vec::new());
                return Some(HoldUp { action, waiting, withheld, delays_recovery: true, left_s });
            }
            let waiting = dependents.take(synapse?);
            let delays_recovery = waiting
                .iter()
                .any(|it| matches!(it.to_task(), Task::Start | Task::Promote | Task::Fence));
            let waiting: BTreeSet<String> = waiting.into_iter().filter_map(subject).collect();
            let waiting = Vec::from_iter(waiting);
            let withheld =
                waiting.iter().filter(|it| stranded.contains(it.as_str())).cloned().collect();
            let hold_up = HoldUp { action, waiting, withheld, delays_recovery, left_s };
            (!hold_up.waiting.is_empty()).then_some(hold_up)
        });
        hold_ups.collect()
    }

    /// The resources that are only started or promoted after an action of the present plan.
    pub fn behind(&self, order: OrderKey) -> Vec<String> {
        let Some(plan) = self.cluster.transition() else { return Vec::new() };
        let recoveries = plan.find(order).map(|synapse| recoveries_after(plan, synapse));
        recoveries.into_iter().flatten().map(|recovery| recovery.resource).collect()
    }
}

/// The resources whose start a plan withholds. A start that it has also taken along from an earlier plan is on its way.
fn withheld_starts(plan: &Transition) -> BTreeSet<&str> {
    let started =
        |at: u32| resource(plan.action(at)).filter(|_| plan.action(at).to_task() == Task::Start);
    let mut withheld = BTreeSet::from_iter(plan.withheld().keys().filter_map(|at| started(*at)));
    for name in plan.open_actions().filter_map(|(at, _)| started(at)) {
        withheld.remove(name);
    }
    withheld
}

/// Finds the actions that wait for a synapse, each once.
struct Dependents<'t> {
    plan: &'t Transition,
    /// The withheld synapses, by their causes.
    withheld: BTreeMap<u32, Vec<u32>>,
    found: BTreeSet<u32>,
}

impl<'t> Dependents<'t> {
    fn of(plan: &'t Transition, former_relatives: &FormerRelatives) -> Self {
        let mut withheld: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
        for (synapse, cause) in plan.withheld().iter().chain(former_relatives.all(plan)) {
            withheld.entry(*cause).or_default().push(*synapse);
        }
        Self { plan, withheld, found: BTreeSet::new() }
    }

    /// The actions that wait for a running one. A plan that lacks its result has the same action again.
    fn take(&mut self, running: u32) -> Vec<&'t GraphAction> {
        let (mut open, mut actions) = (vec![running], Vec::new());
        while let Some(at) = open.pop() {
            let withheld = self.withheld.get(&at).into_iter().flatten();
            for next in self.plan.followers(at).iter().chain(withheld) {
                if self.found.insert(*next) {
                    open.push(*next);
                    actions.push(self.plan.action(*next));
                }
            }
        }
        let running = self.plan.action(running);
        // The rest of a migration is not other work, and its resource is up meanwhile.
        let migrates = resource(running).filter(|_| running.to_task() == Task::MigrateTo);
        actions.retain(|it| {
            it.key != running.key && migrates.is_none_or(|own| resource(it) != Some(own))
        });
        actions
    }
}

/// What an operator would miss while an action waits; `None` for monitors, notifications and the like.
fn subject(action: &GraphAction) -> Option<String> {
    match (action.kind, action.to_task()) {
        (GraphActionKind::Cluster, Task::Fence | Task::Shutdown) => Some(in_words(action)),
        (
            GraphActionKind::Resource,
            Task::Start | Task::Stop | Task::Promote | Task::Demote | Task::MigrateTo,
        ) => resource(action).map(str::to_owned),
        _ => None,
    }
}

pub(in crate::controller) fn in_words(action: &GraphAction) -> String {
    let node = action.node.as_ref().map_or("", |node| &node.name);
    let task = match action.to_task() {
        Task::Fence => return format!("the fencing of {node}"),
        Task::Shutdown => return format!("the shutdown of {node}"),
        Task::Monitor if is_probe(action) => "probe",
        Task::Promote => "promotion",
        Task::Demote => "demotion",
        Task::Notify => "notification",
        Task::MigrateTo | Task::MigrateFrom => "migration",
        _ => &action.task,
    };
    format!("the {task} of {} on {node}", resource(action).unwrap_or(&action.key))
}
