//! Looks ahead: whether the plans for a CIB come to an end.

use lockstep_engine::parse::Document;
use lockstep_engine::simulate;
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Input, plan};

use crate::cluster::plans::follow_up::{FOLLOW_UPS, changes_placement};

/// Whether a few plans, if all their actions succeed, leave each service where the next plan wants it.
pub(super) fn comes_to_rest(cib: &Document, now: Timestamp) -> bool {
    let settings = simulate::Settings {
        schedule: true,
        execute: true,
        quiet: true,
        wall_clock: now.seconds,
        ..simulate::Settings::default()
    };
    let mut cib = cib.clone();
    (0..FOLLOW_UPS).any(|_| {
        simulate::run(&mut cib, now, &settings).is_ok()
            && plan(&Input { cib: &cib, now }).is_ok_and(|next| !changes_placement(&next.graph))
    })
}
