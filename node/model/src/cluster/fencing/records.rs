//! The latest fencings, and their results.

use std::collections::{BTreeSet, VecDeque};

use bincode::{Decode, Encode};
use lockstep_engine::graph::GraphAction;
use lockstep_engine::task::Task;

use super::Fencing;
use super::devices::{Configured, disabled_fence_devices};
use crate::cluster::cib::Cib;
use crate::cluster::event::What;
use crate::cluster::nodes::Nodes;
use crate::cluster::plan::Plans;
use crate::cluster::status;
use crate::orders::{devices_left_off, fencing_device, fencing_devices};

/// The detail in the history of fencings for a node that an operator confirmed as down.
pub(crate) const CONFIRMED: &str = "confirmed by an operator";

/// The beginning of the detail of an unfencing that the leader has put off.
pub(crate) const POSTPONED: &str = "a device may still act on its last fencing";

/// Number of fencings to keep.
const KEPT: usize = 100;

/// Default of `fencing-max-attempts`.
const MAX_ATTEMPTS: u32 = 10;

/// A fencing that succeeded or failed.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct FencingRecord {
    /// Time in seconds since the epoch, by the log's time.
    pub at: i64,
    /// The target.
    pub target: String,
    /// `reboot`, `off` or `on`.
    pub action: String,
    /// The node whose executor did it; `None` if none did.
    pub by: Option<String>,
    /// Whether it succeeded.
    pub succeeded: bool,
    /// The executor's report, or the reason for the failure.
    pub detail: String,
}

impl FencingRecord {
    /// The record of a node that was switched off while there was no quorum.
    pub(in crate::cluster) fn of_take_over(
        at: i64,
        target: String,
        action: String,
        by: String,
        detail: String,
    ) -> Self {
        Self { at, target, action, by: Some(by), succeeded: true, detail }
    }

    /// Whether the target was switched off, if only for a moment.
    pub fn is_off(&self) -> bool {
        self.succeeded && !self.action.eq_ignore_ascii_case("on")
    }

    /// Whether an operator has confirmed it without a quorum. That only happens to controllers.
    pub fn is_confirmed_for_take_over(&self) -> bool {
        self.is_off() && self.by.is_some() && self.detail == CONFIRMED
    }

    /// Whether no device was asked, because an earlier fencing may still take effect.
    pub fn is_postponed(&self) -> bool {
        self.by.is_none() && self.detail.starts_with(POSTPONED)
    }

    /// The device that did it, if one did.
    pub fn device(&self) -> Option<&str> {
        fencing_device(&self.detail, &self.target)
    }

    /// The devices that have failed to switch the target on again.
    pub fn left_off(&self) -> impl Iterator<Item = &str> {
        devices_left_off(&self.detail).filter(|_| self.succeeded)
    }

    /// Whether the target can return while such a device is still off, because the fencing has used another one, too.
    pub fn may_have_cost_a_supply(&self) -> bool {
        self.left_off().any(|off| fencing_devices(&self.detail, &self.target).any(|it| it != off))
    }
}

/// The latest fencings, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Fencings(pub(in crate::cluster) VecDeque<FencingRecord>);

impl Fencings {
    /// Adds a record, and drops the oldest if there are too many.
    pub(in crate::cluster) fn add(&mut self, record: FencingRecord) {
        self.0.push_back(record);
        while self.0.len() > KEPT {
            self.0.pop_front();
        }
    }

    /// Replaces each time after `now` by `now`.
    pub(in crate::cluster) fn limit_times(&mut self, now: i64) {
        self.0.iter_mut().for_each(|record| record.at = record.at.min(now));
    }

    /// All recorded fencings, oldest first.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &FencingRecord> {
        self.0.iter()
    }
}

impl Fencing {
    /// Deletes the records of a node, or all. A node that is held out or still has to be fenced stays so.
    pub(in crate::cluster) fn forget_fencings(
        &mut self,
        node: Option<String>,
        news: &mut Vec<What>,
    ) {
        let records = &mut self.history.0;
        let before = records.len();
        records
            .retain(|one| node.as_ref().is_some_and(|node| !one.target.eq_ignore_ascii_case(node)));
        if records.len() < before {
            news.push(What::FencingsForgotten { node });
        }
    }

    /// Whether fencing of a node failed so often that it does not cause another plan any more. It is tried
    /// again with the next plan that there is another reason for.
    pub(in crate::cluster) fn gives_up_fencing(
        &self,
        cib: &Cib,
        nodes: &Nodes,
        action: &GraphAction,
    ) -> bool {
        let Some(target) = action.node.as_ref().filter(|_| action.to_task() == Task::Fence) else {
            return false;
        };
        let attempts = status::option(cib, "fencing-max-attempts");
        let attempts = attempts.and_then(|text| match text {
            "INFINITY" => Some(u32::MAX),
            text => text.parse().ok(),
        });
        let attempts = attempts.filter(|attempts| *attempts > 0);
        // Pacemaker counts one attempt per capable node; here each attempt has a plan of its own.
        let operators = nodes.possible_operators(&target.name);
        let most = attempts.unwrap_or(MAX_ATTEMPTS).saturating_mul(operators);
        let failures = self.failures.get(&target.name);
        failures.is_some_and(|failures| *failures >= most)
    }

    /// The devices that have fenced a node since its last unfencing.
    pub(crate) fn fenced_by(&self, node: &str) -> impl Iterator<Item = &str> {
        let latest = self.history.iter().rev().filter(move |it| it.succeeded && it.target == node);
        latest.take_while(|it| it.is_off()).flat_map(|it| fencing_devices(&it.detail, &it.target))
    }

    /// A disabled device that has taken a node's access. No other device can give that back.
    pub(in crate::cluster) fn withholding_device(
        &self,
        cib: &Cib,
        plans: &Plans,
        node: &str,
        enabled: &[Configured],
    ) -> Option<String> {
        let mut missing = BTreeSet::from_iter(self.fenced_by(node));
        missing.retain(|id| enabled.iter().all(|device| device.id != *id));
        if missing.is_empty() {
            return None;
        }
        let mut disabled = disabled_fence_devices(cib, plans);
        disabled.find(|it| it.unfences && missing.contains(it.id.as_str())).map(|it| it.id)
    }

    /// Whether a node's latest fencing is an unfencing that has failed. The services that need one have stopped before.
    pub(in crate::cluster) fn was_not_let_in(&self, node: &str) -> bool {
        let latest = self.history.iter().rfind(|record| record.target == node);
        latest.is_some_and(|record| !record.succeeded && record.action.eq_ignore_ascii_case("on"))
    }
}
