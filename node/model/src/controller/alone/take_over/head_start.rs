//! Gives one half a head start, so that two halves that lose contact do not switch each other off.
//!
//! A half waits before it fences if only the other one may run services, or else if it lacks the first voter by name. It
//! does not wait for machines that are known to be off, or if the configured delays already decide between the halves.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::moment::Moment;

use super::{Fences, Stage, TakeOver, Target, is_about};
use crate::cluster::attributes;
use crate::controller::Controller;
use crate::controller::absence::Absence;
use crate::controller::fencing::Pace;
use crate::edit::is_true;

/// Time in which a board, an outlet, a hypervisor or a shared disk ends a machine, in milliseconds.
const HEAD_START_MS: u64 = 5_000;
/// The same for a cloud.
const CLOUD_HEAD_START_MS: u64 = 30_000;

impl TakeOver {
    /// The time until which the answer that a target is off would shorten the wait, in milliseconds.
    pub(in crate::controller) fn waits_until_ms(&self) -> u64 {
        match &self.stage {
            Stage::Fences(fences) if fences.sent_ms.is_none() => fences.waits_until_ms,
            _ => 0,
        }
    }
}

impl Fences {
    /// Whether the head start lasts, and a target may still use it.
    pub(super) fn is_held_back(&self, now: Moment, absences: &BTreeMap<String, Absence>) -> bool {
        let is_off =
            |it: &Target| it.is_off || absences.get(&it.node).is_some_and(|it| it.is_off());
        now.monotonic_ms < self.waits_until_ms && !self.targets.iter().all(is_off)
    }
}

impl Controller {
    /// The time that this half leaves to the targets before it fences them, in milliseconds.
    pub(super) fn head_start_ms(&self, now: Moment, targets: &[Target]) -> u64 {
        let theirs = BTreeSet::from_iter(targets.iter().map(|target| target.node.as_str()));
        let voters = self.voting_nodes.iter().chain(&self.own_node).map(String::as_str);
        let ours = BTreeSet::from_iter(voters.filter(|node| !theirs.contains(node)));
        let is_idle = |half: &BTreeSet<&str>| half.iter().all(|node| self.is_in_standby(node));
        let is_ahead = (is_idle(&ours), ours.first()) < (is_idle(&theirs), theirs.first());
        if is_ahead || targets.iter().all(|it| it.order.is_none()) {
            return 0;
        }
        let paces = [self.paces(now, &ours), self.paces(now, &theirs)].concat();
        // Equal delays decide nothing, such as those of one device for all nodes.
        let delays = BTreeSet::from_iter(paces.iter().flat_map(|it| [it.least_ms, it.most_ms]));
        if delays.len() > 1 {
            0
        } else if paces.iter().any(|pace| pace.asks_a_cloud) {
            CLOUD_HEAD_START_MS
        } else {
            HEAD_START_MS
        }
    }

    fn is_in_standby(&self, node: &str) -> bool {
        let values = [attributes::transient, attributes::permanent]
            .map(|of| of(self.cluster.cib(), node, "standby"));
        values.into_iter().flatten().next().is_some_and(is_true)
    }

    /// The pace at which the other half would fence each of these nodes.
    fn paces(&self, now: Moment, half: &BTreeSet<&str>) -> Vec<Pace> {
        let planned = self.fencing_actions(now, half).unwrap_or_default();
        let pace = |node: &&str| {
            Pace::of(&self.cluster, node, planned.iter().find(|action| is_about(action, node)))
        };
        half.iter().filter_map(pace).collect()
    }
}
