//! Tries a service again whose start has failed on every node, in a cluster that has no `failure-timeout`.
//!
//! Pacemaker waits for a cleanup, even if the fault has lasted a second. Other failures stay, as they do there. The
//! periodic plan makes the attempt, so this needs no timer.

use std::collections::BTreeSet;

use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;

use super::cure_policy::CurePolicy;
use super::failing::{Failures, Standing, all_failures, held_for_operator};
use crate::cluster::cib::Cib;
use crate::cluster::plans::policy::guarded;
use crate::cluster::plans::prospects::Course;
use crate::cluster::status::{base_name, failures};

/// Clears the failed starts that are in the way of a service, if that interrupts no other one. Returns the services that
/// start because of that.
pub(in crate::cluster) fn retry_failed_starts(cib: &mut Cib, now: Timestamp) -> Vec<String> {
    let due = due(cib, now);
    if due.is_empty() {
        return Vec::new();
    }
    let before = cib.prospects(now);
    let mut trial = cib.xml.clone();
    due.iter().for_each(|it| clear(&mut trial, it));
    let best = cib.policy.prospects(&trial, now);
    // If this attempt fails, the engine would take any other node that is open, and move healthy services there.
    let used = due.iter().filter(|it| best.have_place(&it.resource, &it.node));
    trial = cib.xml.clone();
    used.for_each(|it| clear(&mut trial, it));
    let after = cib.policy.prospects(&trial, now);
    let begun = Vec::from_iter(after.newly(Course::Begins, &before).cloned());
    if begun.is_empty() || !after.keep_the_places_of(&before) {
        return Vec::new();
    }
    cib.xml = trial;
    begun
}

/// The old failures that ban a service which works nowhere, and that no operator has chosen to keep.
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
    all
}

fn clear(cib: &mut Document, Failures { node, resource, .. }: &Failures) {
    failures::clear(cib, node, resource, None);
    failures::forget_last(cib, node, resource, None);
}
