//! The latest fencings, and their results.

use std::collections::VecDeque;

use bincode::{Decode, Encode};
use lockstep_engine::action::Task;
use lockstep_engine::graph::GraphAction;

use super::self_fencing::{is_switching_off, is_unfencing};
use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::life::Target;
use crate::cluster::nodes::old_log::Sighting;
use crate::cluster::plans::action::is_on;
use crate::cluster::{Cluster, Refusal, attributes, status};
use crate::orders::{OrderKey, fencing_device};

/// The detail in the history of fencings for a node that an operator confirmed as down.
pub(crate) const CONFIRMED: &str = "confirmed by an operator";
/// The beginning of the detail of an unfencing that the leader has put off.
pub(crate) const POSTPONED: &str = "a device may still act on its last fencing";

/// Number of fencings to keep.
const KEPT: usize = 100;
/// The transient attribute with the time of a node's unfencing.
pub(super) const UNFENCED: &str = "#node-unfenced";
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
    /// Whether the target was switched off, if only for a moment.
    pub fn is_off(&self) -> bool {
        self.succeeded && !self.action.eq_ignore_ascii_case("on")
    }

    /// Whether an operator has confirmed it without a quorum. That only happens to controllers.
    #[doc(hidden)]
    pub fn is_confirmed_for_take_over(&self) -> bool {
        self.is_off() && self.by.is_some() && self.detail == CONFIRMED
    }

    /// Whether no device was asked, because an earlier fencing may still take effect.
    #[doc(hidden)]
    pub fn is_postponed(&self) -> bool {
        self.by.is_none() && self.detail.starts_with(POSTPONED)
    }

    /// The device that did it, if one did.
    pub fn device(&self) -> Option<&str> {
        fencing_device(&self.detail, &self.target)
    }
}

/// The latest fencings, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Fencings(VecDeque<FencingRecord>);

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

impl Cluster {
    /// Deletes the records of a node, or all. A node that is held out or still has to be fenced stays so.
    pub(in crate::cluster) fn forget_fencings(
        &mut self,
        node: Option<String>,
        news: &mut Vec<What>,
    ) {
        let records = &mut self.fencings.0;
        let before = records.len();
        records
            .retain(|one| node.as_ref().is_some_and(|node| !one.target.eq_ignore_ascii_case(node)));
        if records.len() < before {
            news.push(What::FencingsForgotten { node });
        }
    }

    /// A node was switched off while there was no quorum: it is lost, and already fenced.
    pub(in crate::cluster) fn switched_off(
        &mut self,
        incarnation: u64,
        fencing: FencingRecord,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let node = fencing.target.clone();
        let Some(record) = self.nodes.get(&node) else {
            return Err(Refusal::UnknownNode(node));
        };
        if record.incarnation != incarnation {
            // It has returned.
            return Err(Refusal::Superseded);
        }
        if record.online {
            self.apply_loss(&node, incarnation, false, news)?;
        }
        self.note_take_over(&node);
        news.push(What::SwitchedOff {
            node: node.clone(),
            action: fencing.action.clone(),
            by: fencing.by.clone().unwrap_or_default(),
        });
        self.fencing_failures.remove(&node);
        let is_proved = if self.has_lives() {
            let report = Some(&*fencing.detail).filter(|_| !fencing.is_confirmed_for_take_over());
            self.fence(&node, Target::Process(incarnation), report, news).is_ok()
        } else {
            self.is_fenced(&node, &fencing.action, news);
            true
        };
        if is_proved {
            self.count_fencing(&node, news);
            self.fulfil_request(&node, &fencing.action, &fencing.detail);
        }
        self.fencings.add(fencing);
        status::bump(&mut self.cib, "num_updates");
        self.sight(&node, Sighting::Other);
        self.interrupt(&format!("{node} was switched off"), news);
        Ok(())
    }

    /// Records that devices unfenced a node. The engine reads this. Returns whether the group's level supports it.
    pub(in crate::cluster) fn is_let_in(&mut self, node: &str, order: OrderKey) -> bool {
        if !Feature::LetsNodesIn.is_in(self.versions.level()) {
            return false;
        }
        let at = self.clock.to_string();
        self.renew_unfencing(node, order);
        attributes::set_transient(&mut self.cib, node, UNFENCED, Some(&at));
        true
    }

    /// Has a node unfenced again after a fencing that does not count. Its device may still have taken the node's storage,
    /// even after an unfencing whose result is yet to come.
    pub(in crate::cluster) fn doubt_unfencing(&mut self, node: &str, news: &mut Vec<What>) {
        if !self.has_lives() {
            return;
        }
        let mut was_under_way = false;
        for plan in self.transition.iter_mut().chain(&mut self.previous) {
            let open = plan.open_actions().filter(|(_, it)| is_unfencing(it) && is_on(it, node));
            for synapse in Vec::from_iter(open.map(|(synapse, _)| synapse)) {
                was_under_way |= plan.confirm(synapse, false);
            }
        }
        let reason = format!("{node} may have lost its storage");
        if attributes::set_transient(&mut self.cib, node, UNFENCED, None) {
            self.wanted.get_or_insert_with(|| reason.clone());
        }
        if was_under_way {
            self.interrupt(&reason, news);
        }
    }

    /// The same for each fencing that the outgoing plan may have ordered. Its result may be lost with its executor.
    pub(in crate::cluster) fn doubt_unfencing_after_open_fencings(&mut self) {
        let Some(plan) = &self.transition else { return };
        let open = plan.ready().map(|it| plan.action(it)).filter(|it| is_switching_off(it));
        for target in open.filter_map(|action| action.node.as_ref()) {
            attributes::set_transient(&mut self.cib, &target.name, UNFENCED, None);
        }
    }

    /// Ends an operator's request for fencing that was given up: the node keeps running, and would not be expected to be fenced
    /// some time later.
    pub(in crate::cluster) fn withdraw_request(&mut self, action: &GraphAction) {
        let Some(target) = action.node.as_ref().map(|node| node.name.as_str()) else {
            return;
        };
        let is_online = self.nodes.get(target).is_some_and(|record| record.online);
        if Feature::FencesOnRequest.is_in(self.versions.level())
            && is_online
            && attributes::transient(&self.cib, target, attributes::TERMINATE).is_some()
        {
            attributes::set_transient(&mut self.cib, target, attributes::TERMINATE, None);
            self.fencing_failures.remove(target);
        }
    }

    /// Whether fencing of a node failed so often that it does not cause another plan any more. It is tried
    /// again with the next plan that there is another reason for.
    pub(in crate::cluster) fn gives_up_fencing(&self, action: &GraphAction) -> bool {
        let Some(target) = action.node.as_ref().filter(|_| action.to_task() == Task::Fence) else {
            return false;
        };
        let attempts = status::option(&self.cib, "fencing-max-attempts");
        let attempts = attempts.and_then(|text| match text {
            "INFINITY" => Some(u32::MAX),
            text => text.parse().ok(),
        });
        let attempts = attempts.filter(|attempts| *attempts > 0);
        // Pacemaker counts one attempt per capable node; here each attempt has a plan of its own.
        let operators = self.possible_operators(&target.name);
        let most = attempts.unwrap_or(MAX_ATTEMPTS).saturating_mul(operators);
        let failures = self.fencing_failures.get(&target.name);
        Feature::GivesUpFencing.is_in(self.versions.level())
            && failures.is_some_and(|failures| *failures >= most)
    }

    /// Number of nodes that may take turns to fence a target; at least 1.
    pub(in crate::cluster) fn possible_operators(&self, target: &str) -> u32 {
        let is_other = |name: &str| name != target && !self.is_remote(name);
        let others = self.nodes.iter().filter(|(name, record)| record.online && is_other(name));
        u32::try_from(others.count()).unwrap_or(u32::MAX).max(1)
    }
}
