//! A few seeds with shared disks. `sim --plants` tries all planted bugs.

use crate::sim::{Bug, SimSettings, run};

#[test]
fn machines_that_are_fenced_through_disks_keep_the_rules() {
    for halves in [false, true] {
        let is_fenced = |seed| {
            let report = run(&SimSettings { disks: true, halves, ..SimSettings::new(seed) });
            assert_eq!(report.finding, None, "seed {seed}\n{}", report.trace.join("\n"));
            report.summary.fencings > 0
        };
        assert!((0..20).any(is_fenced));
    }
}

#[test]
fn a_node_that_counts_as_fenced_too_early_is_found() {
    let planted = |seed| SimSettings { bug: Some(Bug::ForgetPromise), ..SimSettings::new(seed) };
    assert!((0..100).any(|seed| run(&planted(seed)).finding.is_some()));
}
