//! Watchdog fencing: a node counts as fenced once its own watchdog must have reset it.
//!
//! A node with an armed watchdog announces it by a transient attribute, which lasts until the node
//! restarts. From then on, the watchdog's timer is reset only while the node knows that it [is
//! trusted](crate::cluster::Cluster::is_trusted). If a node has not been trusted for the announced time, it is off,
//! whatever it can see of the cluster. [`Guard`](crate::controller::Guard) has the numbers.

use lockstep_engine::parse::Document;
use lockstep_engine::value::duration_ms;

use super::access::has_only_cut_off;
use crate::cluster::cib::Cib;
use crate::cluster::plan::Plans;
use crate::cluster::safety::life::Proof;
use crate::cluster::status::{self, base_name};
use crate::orders::{WATCHDOG_AGENT, fencing_devices};
use crate::{edit, sbd};

pub use crate::cluster::cib::watchdogs::OFF_WITHIN;
pub use crate::cluster::plan::action::is_switching_off;

/// What a successful fencing with this report proves. A pill on a shared disk also relies on the target's watchdog.
/// A level needs each of its devices, so it proves no more than the weakest one.
pub(in crate::cluster) fn proof_of(cib: &Cib, plans: &Plans, target: &str, report: &str) -> Proof {
    let agents: Option<Vec<_>> = fencing_devices(report, target)
        .map(|device| edit::update::agent_of(cib, base_name(device)))
        .collect();
    let Some(agents) = agents else { return Proof::Unknown };
    let is_weak = if agents.is_empty() {
        report == reset_report(target) || cib.disk_announcement(target).is_some()
    } else {
        agents.iter().any(|agent| sbd::is_agent(&agent.kind) || agent.kind == WATCHDOG_AGENT)
    };
    if is_weak {
        Proof::Watchdog
    } else if has_only_cut_off(cib, plans, target, report) {
        Proof::Access
    } else {
        Proof::Device
    }
}

/// The value of `fencing-watchdog-timeout`, unless that turns watchdogs off.
pub fn configured_wait_ms(cib: &Document) -> Option<i64> {
    status::option(cib, "fencing-watchdog-timeout").and_then(duration_ms).filter(|ms| *ms != 0)
}

/// The report of a fencing by a node's own watchdog. The log and snapshots contain it, so its form stays the same.
pub(in crate::cluster) fn reset_report(node: &str) -> String {
    format!("{node} was reset by its own watchdog")
}
