//! Watchdog fencing: a node counts as fenced once its own watchdog must have reset it.
//!
//! A node with an armed watchdog announces it by a transient attribute, which lasts until the node
//! restarts. From then on, the watchdog's timer is reset only while the node knows that it [is
//! trusted](Cluster::is_trusted). If a node has not been trusted for the announced time, it is off,
//! whatever it can see of the cluster. [`Guard`](crate::controller::Guard) has the numbers.

use lockstep_engine::action::Task;
use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::parse::Document;
use lockstep_engine::value::{boolean, duration_ms};

use crate::cluster::event::What;
use crate::cluster::levels::feature::Feature;
use crate::cluster::life::Proof;
use crate::cluster::plans::action::parameter;
use crate::cluster::{Cluster, Refusal, attributes, base_name, status};
use crate::orders::{OrderKey, Outcome, ResultCode, Status, WATCHDOG_AGENT, fencing_devices};
use crate::{edit, sbd};

/// The transient attribute with which a node announces its armed watchdog. Its value is the time in
/// milliseconds within which the node is off once it is no longer trusted.
pub const OFF_WITHIN: &str = "#off-within-ms";

/// The option that tells the engine that nodes have watchdogs.
const HAVE_WATCHDOG: &str = "have-watchdog";

impl Cluster {
    /// Minimum time to wait for nodes without a fence device, in milliseconds; `None` if the
    /// cluster does not rely on watchdogs.
    ///
    /// If half of the controllers can continue once the others are off, they need more time than a
    /// watchdog leaves them. Such a cluster needs fence devices.
    /// With shared disks, a node that is not trusted runs on as long as it can read them.
    pub fn counts_on_watchdogs(&self) -> Option<u64> {
        let cib = &self.cib;
        let wait_ms = configured_wait_ms(cib)?;
        let is_off = status::option(cib, "fencing-enabled").and_then(boolean) == Some(false);
        let half_goes_on = self.voters.is_multiple_of(2) && has_device(cib);
        let counts = Feature::CountsOnWatchdogs.is_in(self.versions.level())
            && self.voters > 2
            && !is_off
            && !self.has_shared_disks()
            && !half_goes_on;
        // A negative value means: as long as the watchdogs need.
        counts.then(|| u64::try_from(wait_ms).unwrap_or(0))
    }

    /// The time in milliseconds within which a node is off once it is no longer trusted. `None` if
    /// it has not announced a watchdog since it last started.
    pub fn off_within_ms(&self, node: &str) -> Option<u64> {
        attributes::of_last_life(&self.cib, node, OFF_WITHIN)?.parse().ok()
    }

    /// Whether the cluster may rely on a node's own watchdog, with or without shared disks.
    pub(crate) fn may_reset_itself(&self, node: &str) -> bool {
        self.off_within_ms(node).is_some() || self.disk_announcement(node).is_some()
    }

    /// What a successful fencing with this report proves. A pill on a shared disk also relies on the target's watchdog.
    /// A level needs each of its devices, so it proves no more than the weakest one.
    pub(in crate::cluster) fn proof_of(&self, target: &str, report: &str) -> Proof {
        let agents: Option<Vec<_>> = fencing_devices(report, target)
            .map(|device| edit::update::agent_of(&self.cib, base_name(device)))
            .collect();
        let Some(agents) = agents else { return Proof::Unknown };
        let is_weak = if agents.is_empty() {
            report == reset_report(target) || self.disk_announcement(target).is_some()
        } else {
            agents.iter().any(|agent| sbd::is_agent(&agent.kind) || agent.kind == WATCHDOG_AGENT)
        };
        if is_weak {
            Proof::Watchdog
        } else if self.has_only_cut_off(target, report) {
            Proof::Access
        } else {
            Proof::Device
        }
    }

    /// Whether a node takes part and no plan fences it. A plan that fences it counts until the next
    /// one, even if it was abandoned, because the leader may still be waiting for the node.
    pub fn is_trusted(&self, node: &str) -> bool {
        self.nodes.get(node).is_some_and(|record| record.online) && !self.is_to_be_fenced(node)
    }

    /// Whether the latest plan has a node fenced, and that is not done.
    pub fn is_to_be_fenced(&self, node: &str) -> bool {
        self.to_be_fenced().any(|target| target == node)
    }

    /// The nodes that [are to be fenced](Self::is_to_be_fenced).
    #[doc(hidden)]
    pub fn to_be_fenced(&self) -> impl Iterator<Item = &str> {
        let open = self.transition.iter().flat_map(|plan| plan.open_actions());
        let fencings = open.map(|(_, action)| action).filter(|action| is_switching_off(action));
        fencings.filter_map(|action| Some(action.node.as_ref()?.name.as_str()))
    }

    /// Whether an event lets a node disarm its watchdog: the node has left in order, and no plan waits for its reset.
    #[deprecated = "ask `Controller::has_stopped`"]
    pub fn releases_watchdog(&self, what: &What, node: &str) -> bool {
        matches!(what, What::NodeLost { node: left, clean: true } if left == node)
            && !self.is_to_be_fenced(node)
    }

    /// The leader has waited long enough for a node that resets itself.
    pub(in crate::cluster) fn fenced_itself(
        &mut self,
        key: OrderKey,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let awaited = self.awaited(key);
        let Some((synapse, action)) = awaited.filter(|(_, action)| is_switching_off(action)) else {
            return Err(Refusal::Superseded);
        };
        let node = action.node.as_ref().map_or("", |node| &node.name);
        let reason = reset_report(node);
        let mut outcome = Outcome::new(ResultCode::OK, Status::Done, reason);
        outcome.began_at = self.clock;
        self.result(node, synapse, &action, key, outcome, news);
        Ok(())
    }

    /// The engine fences nodes, and starts resources that depend on it, only if the configuration
    /// says that fencing is possible. This sets the option for that, like Pacemaker's controller.
    pub(in crate::cluster) fn note_watchdogs(&mut self) {
        if self.has_noted_watchdogs() || self.counts_on_watchdogs().is_none() {
            return;
        }
        let mut nodes = self.nodes.keys();
        if nodes.any(|node| self.off_within_ms(node).is_some()) {
            edit::option::set(&mut self.cib, HAVE_WATCHDOG, "true");
        }
    }

    /// Whether the configuration says that nodes have watchdogs.
    pub(in crate::cluster) fn has_noted_watchdogs(&self) -> bool {
        status::option(&self.cib, HAVE_WATCHDOG).and_then(boolean) == Some(true)
    }

    /// Notes the watchdogs in a new configuration. Operators replace the configuration with files that lack the
    /// option. Until the next node announces its watchdog, the engine would leave everything as it is.
    pub(in crate::cluster) fn keep_watchdogs(&mut self) {
        // A cluster that has lost controllers cannot fence by watchdogs, and still has to start its services.
        let has_shrunk =
            self.has_lives() && self.voters <= 2 && configured_wait_ms(&self.cib).is_some();
        if Feature::KeepsWatchdogs.is_in(self.versions.level())
            && (self.counts_on_watchdogs().is_some() || has_shrunk)
        {
            edit::option::set(&mut self.cib, HAVE_WATCHDOG, "true");
        }
    }
}

/// The value of `fencing-watchdog-timeout`, unless that turns watchdogs off.
#[doc(hidden)]
pub fn configured_wait_ms(cib: &Document) -> Option<i64> {
    status::option(cib, "fencing-watchdog-timeout").and_then(duration_ms).filter(|ms| *ms != 0)
}

/// The report of a fencing by a node's own watchdog. The log and snapshots contain it, so its form stays the same.
fn reset_report(node: &str) -> String {
    format!("{node} was reset by its own watchdog")
}

/// Whether an action cuts a node's power.
pub fn is_switching_off(action: &GraphAction) -> bool {
    let is_fencing = action.kind == GraphActionKind::Cluster && action.to_task() == Task::Fence;
    let what = || parameter(action, "stonith_action").unwrap_or("reboot");
    is_fencing && !what().eq_ignore_ascii_case("on")
}

/// Whether an action gives a node its access back.
pub(crate) fn is_unfencing(action: &GraphAction) -> bool {
    action.to_task() == Task::Fence && !is_switching_off(action)
}

/// Whether a fence device is configured, besides the nodes' own watchdogs.
fn has_device(cib: &Document) -> bool {
    let mut all = cib.subtree(cib.root());
    all.any(|e| {
        cib.attr(e, "class") == Some("stonith") && cib.attr(e, "type") != Some(WATCHDOG_AGENT)
    })
}
