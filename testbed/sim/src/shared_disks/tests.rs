//! A few seeds with shared disks. `sim --plants` tries all planted bugs.

use crate::{Bug, SimSettings, run};

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn machines_that_are_fenced_through_disks_keep_the_rules() {
    let has_reset = |seed| {
        let report = run(&SimSettings { disks: true, ..SimSettings::new(seed) });
        assert_eq!(report.finding, None, "seed {seed}\n{}", report.trace.join("\n"));
        report.summary.resets > 0
    };
    assert!((3..20).any(has_reset));
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn a_reset_by_a_storage_outage_is_found() {
    let bug = Some(Bug::IgnoreTrust);
    let planted = |seed| SimSettings { bug, halves: true, ..SimSettings::new(seed) };
    assert!((1..20).any(|seed| run(&planted(seed)).finding.is_some()));
}
