//! The replicated state's part in fencing through shared disks.

use crate::cluster::cib::Cib;
use crate::cluster::plan::Plans;
use crate::cluster::plan::action::is_switching_off;
use crate::orders::{FENCE, Outcome, Report, ResultCode};

/// Turns a successful fencing into a failure if it may rest on a pill, and no plan waits for it any more. The
/// target may have been trusted again meanwhile, and a trusted node runs on without reading its disks.
pub(in crate::cluster) fn discount_late_pill(cib: &Cib, plans: &Plans, report: &mut Report) {
    let key = report.key;
    if report.task != FENCE || report.outcome.code != ResultCode::OK || plans.awaited(key).is_some()
    {
        return;
    }
    let mut latest = plans.transition.iter().chain(&plans.previous);
    let target = latest
        .find_map(|plan| plan.action_of(key))
        .filter(|action| is_switching_off(action))
        .and_then(|action| action.node.as_ref());
    if target.is_some_and(|target| cib.disk_announcement(&target.name).is_some()) {
        report.outcome = Outcome::error("the result came too late to prove that the node is off");
    }
}
