//! Fence devices that would not do their work.

use lockstep_engine::Severity;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::status;
use lockstep_model::policy::fence_devices::{Hazard, Setup};

use super::{Problem, Seen, disks};

pub(super) fn all(seen: &Seen<'_>, now: Timestamp) -> Vec<Problem> {
    let setup = Setup::new(seen.cib, seen.cluster, &seen.decided.constraints, now);
    let with_disks = status::members(seen.cib).filter(|node| setup.has_disks_for(node));
    let mut problems = disks::of_nodes(seen.cib, with_disks);
    if seen.cluster.config.options.fencing_enabled {
        problems.extend(setup.hazards().map(|Hazard { device, fault, remedy, .. }| {
            Problem::new(Severity::Warning, format!("Fencing with {device} is not reliable"))
                .because(&format!("it {fault}"))
                .advised(remedy)
                .of(&device)
        }));
    }
    problems
}
