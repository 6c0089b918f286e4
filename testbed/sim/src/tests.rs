//! A few seeds of each kind, what replays must be, and that planted bugs are found.

use super::*;

#[track_caller]
pub(crate) fn assert_clean(report: &Report) {
    if let Some(finding) = &report.finding {
        let events = report.trace.join("\n");
        panic!("seed {}: rule {}: {}\n{events}", report.seed, finding.rule, finding.what);
    }
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn clusters_in_which_nothing_fails_do_what_their_operators_want() {
    for seed in 0..3 {
        let report = run(&SimSettings { profile: Some(Profile::Calm), ..SimSettings::new(seed) });
        assert_clean(&report);
        assert!(report.summary.plans > 2 && report.summary.runs > 10);
        assert_eq!((report.summary.faults, report.summary.fencings), (0, 0));
    }
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn clusters_in_trouble_keep_the_rules() {
    for seed in 0..3 {
        assert_clean(&run(&SimSettings::new(seed)));
    }
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn controllers_in_trouble_end_no_service() {
    for seed in 0..3 {
        let report =
            run(&SimSettings { profile: Some(Profile::ControlPlane), ..SimSettings::new(seed) });
        assert_clean(&report);
        assert!(report.summary.faults > 0);
    }
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn half_of_the_controllers_goes_on_and_keeps_the_rules() {
    let mut take_overs = 0;
    for seed in 0..4 {
        let report = run(&SimSettings { halves: true, ..SimSettings::new(seed) });
        assert_clean(&report);
        take_overs += report.summary.take_overs;
    }
    assert!(take_overs > 0);
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn machines_that_reset_themselves_keep_the_rules() {
    let has_reset = |seed| {
        let report = run(&SimSettings { watchdogs: true, ..SimSettings::new(seed) });
        assert_clean(&report);
        report.summary.resets > 0
    };
    assert!((0..4).filter(|seed| has_reset(*seed)).count() > 0 || (4..20).any(has_reset));
}

#[test]
fn seeds_of_the_mixed_mode_keep_the_rules() {
    for seed in 0..3 {
        assert_clean(&Simulation::new(seed, Mode::Mixed).run());
    }
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn worn_clusters_heal() {
    for seed in 0..2 {
        let report = Simulation::new(seed, Mode::Worn).run();
        assert_clean(&report);
        assert!(report.summary.damaged_files > 0 && report.summary.wrong_clocks > 0);
    }
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn clusters_with_half_broken_machines_keep_the_rules() {
    for seed in 0..2 {
        let report = Simulation::new(seed, Mode::Grey).run();
        assert_clean(&report);
        assert!(report.summary.grey_faults > 0);
    }
}

#[test]
fn machines_with_one_file_found_one_cluster() {
    let mut joined = 0;
    for seed in 0..20 {
        let report = run(&SimSettings { founding: true, ..SimSettings::new(seed) });
        assert_clean(&report);
        joined += report.summary.membership_changes;
    }
    assert!(joined > 20, "{joined} machines joined");
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn a_seed_does_the_same_each_time() {
    for seed in [1, 2] {
        let settings = SimSettings { tracing: Tracing::All, ..SimSettings::new(seed) };
        let (first, second) = (run(&settings), run(&settings));
        assert!(first.trace.len() > 100);
        assert_eq!(first.trace, second.trace);
        assert_eq!(first, second);
    }
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn seeds_differ() {
    assert_ne!(run(&SimSettings::new(1)).fingerprint, run(&SimSettings::new(2)).fingerprint);
}

/// Those that show quickly; `sim --plants` tries all of them.
#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn planted_bugs_are_found() {
    for (bug, within) in
        [(Bug::UnstablePlan, 10), (Bug::ForgetAgent, 10), (Bug::StartBeforeFencing, 40)]
    {
        let planted = |seed| SimSettings { bug: Some(bug), ..SimSettings::new(seed) };
        let found = (0..within).any(|seed| run(&planted(seed)).finding.is_some());
        assert!(found, "{} is not found by {within} seeds", bug.name());
    }
}
