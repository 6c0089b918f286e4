//! Tries a service again whose start has failed on every node, in a cluster that has no `failure-timeout`.
//!
//! Pacemaker waits for a cleanup, even if the fault has lasted a second. Other failures stay, as they do there. The
//! periodic plan makes the attempt, so this needs no timer.

use std::collections::BTreeSet;

use lockstep_engine::time::Timestamp;

use super::cure_policy::CurePolicy;
use super::failing::{Failures, Standing, TRIALS, all_failures, held_for_operator};
use crate::cluster::cib::Cib;
use crate::cluster::plan::policy::guarded;
use crate::cluster::plan::prospects::Course;
use crate::cluster::status::{base_name, failures};

/// Clears the failed starts that are in the way of a service, if that interrupts no other one. Returns the services that
/// start because of that.
pub(in crate::cluster) fn retry_failed_starts(cib: &mut Cib, now: Timestamp) -> Vec<String> {
    let due = due(cib, now);
    if due.is_empty() {
        return Vec::new();
    }
    let (mut before, mut begun) = (cib.prospects(now), Vec::new());
    // Each place by itself: if an attempt fails, the engine takes any other node that is open, and moves services there.
    for Failures { node, resource, .. } in due.iter().take(TRIALS) {
        let mut trial = cib.xml.clone();
        failures::clear(&mut trial, node, resource, None);
        failures::forget_last(&mut trial, node, resource, None);
        let after = cib.policy.prospects(&trial, now);
        if after.newly(Course::Begins, &before).next().is_some()
            && after.keep_the_places_of(&before)
        {
            begun.extend(after.newly(Course::Begins, &before).cloned());
            (cib.xml, before) = (trial, after);
        }
    }
    begun
}

/// The old failures that ban a service which works nowhere, and that no operator has chosen to keep. The oldest
/// come first, so that the nodes take turns.
fn due(cib: &Cib, now: Timestamp) -> Vec<Failures> {
    let mut all = all_failures(cib, now);
    all.retain(|it| it.count >= failures::INFINITY && it.has_expired(now));
    let read = || guarded(|| lockstep_engine::Cluster::read(cib, now).ok()).flatten();
    let is_wanted = !all.is_empty() && CurePolicy::of(cib) == CurePolicy::Act;
    let Some(read) = is_wanted.then(read).flatten() else { return Vec::new() };
    let held = held_for_operator(cib, now);
    let held = BTreeSet::from_iter(held.iter().map(|(id, _)| base_name(id)));
    all.retain(|failures| {
        let is_service = failures.resource_in(&read.state).is_some_and(|it| {
            !it.fence_device
                && !it.remote_connection
                && !it.meta_text.contains_key("failure-timeout")
        });
        is_service
            && !held.contains(base_name(&failures.resource))
            && failures.standing(&read.state) == Standing::Absent
            && !failures.works_in(&read.state)
    });
    all.sort_by_key(|it| it.latest);
    all
}
