//! Notices starts and promotions that one plan after another contains, and that never happen.
//!
//! Most reasons for that have a message of their own. This one covers all others, so that no service stays down behind a
//! mere warning.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::moment::Moment;
use serde::{Deserialize, Serialize};

use super::hold_ups::in_words;
use crate::cluster::Cluster;
use crate::cluster::event::{Event, What};
use crate::cluster::plan::action::{is_recovery, resource};
use crate::cluster::plan::transition::Transition;
use crate::controller::Controller;

/// A start or a promotion is overdue after this time, in milliseconds.
const OVERDUE_MS: u64 = 60_000;

/// Upper bound on the resources whose causes are looked up. Each costs a walk through the plan.
const EXPLAINED: usize = 8;

/// The resources with a planned start or promotion, each with the time and the number of the first plan that had it.
#[derive(Debug, Default)]
pub(in crate::controller) struct PlannedRecoveries(BTreeMap<String, (u64, u64)>);

/// A resource whose start or promotion is overdue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Overdue {
    pub resource: String,
    pub waited_s: u64,
    /// The number of plans that were made meanwhile.
    pub plans: u64,
    /// The action that comes first now, in words, with the reason for which that one waits.
    pub waits_for: Option<String>,
}

impl PlannedRecoveries {
    /// Takes in the events of an entry.
    pub(in crate::controller) fn applied(
        &mut self,
        events: &[Event],
        cluster: &Cluster,
        now_ms: u64,
    ) {
        let Some(plan) = cluster.transition() else { return };
        let planned = || recoveries(plan).map(|(_, name)| name);
        for event in events {
            match &event.what {
                What::Planned { .. } => {
                    for name in planned() {
                        self.0.entry(name.to_owned()).or_insert((now_ms, plan.number));
                    }
                }
                What::Done { order, expected: true, .. } => {
                    let done = plan.action_of(*order).filter(|action| is_recovery(action));
                    if let Some(name) = done.and_then(resource) {
                        self.0.remove(name);
                    }
                }
                What::Completed { .. } if plan.withheld().is_empty() => {
                    let left = BTreeSet::from_iter(planned());
                    self.0.retain(|name, _| left.contains(name.as_str()));
                }
                _ => {}
            }
        }
    }
}

impl Controller {
    /// The resources whose start or promotion is overdue. Only the leader knows.
    pub fn overdue(&self, now: Moment) -> Vec<Overdue> {
        let (Some(leading), Some(plan)) = (&self.leading, self.cluster.transition()) else {
            return Vec::new();
        };
        let late = leading.recoveries.0.iter().filter_map(|(name, (since_ms, first_plan))| {
            let waited_ms = now.monotonic_ms.saturating_sub(*since_ms);
            (waited_ms >= OVERDUE_MS).then_some((name, waited_ms, first_plan))
        });
        let described = late.enumerate().map(|(at, (name, waited_ms, first_plan))| Overdue {
            resource: name.clone(),
            waited_s: waited_ms / 1_000,
            plans: plan.number.saturating_sub(*first_plan) + 1,
            waits_for: (at < EXPLAINED).then(|| self.first_step(plan, name, now)).flatten(),
        });
        described.collect()
    }

    fn first_step(&self, plan: &Transition, name: &str, now: Moment) -> Option<String> {
        let own = recoveries(plan).find(|(_, other)| *other == name).map(|(at, _)| at);
        let before = own.map(|own| plan.all_before(own)).unwrap_or_default();
        let is_before = |at: &u32| Some(*at) == own || before.contains(at);
        // A withheld recovery waits for an action of an earlier plan.
        let first = plan.ready().find(is_before).or_else(|| plan.ready().next())?;
        let wait = self.waiting(now).remove(&plan.order_of(first));
        let action = in_words(plan.action(first));
        Some(wait.map_or(action.clone(), |wait| format!("{action} ({wait})")))
    }
}

/// The starts and promotions that a plan has yet to carry out, each with its resource.
fn recoveries(plan: &Transition) -> impl Iterator<Item = (u32, &str)> {
    let open = plan.open_actions().filter(|(_, action)| is_recovery(action));
    open.filter_map(|(at, action)| Some((at, resource(action)?)))
}
