//! Tells the user of a newly installed program that the cluster still runs 0.1.

use lockstep_daemon::api::types::Status;
use lockstep_daemon::server::daemon::UPGRADE_STEPS;

/// The levels of the releases 0.1. Before 0.1.5, a status names none.
const OLD_LEVELS: std::ops::RangeInclusive<u16> = 2..=7;

/// The steps of the upgrade, if this status is from a controller of 0.1.
pub(crate) fn steps_for(status: &Status) -> Option<String> {
    let is_old = status.level.is_none_or(|level| OLD_LEVELS.contains(&level));
    is_old.then(|| format!("the cluster still runs 0.1. {UPGRADE_STEPS}"))
}
