//! Scripts repeat the runs from which they were recorded, and report what they cannot follow.

use super::*;
use crate::Tracing;
use crate::mode::Setup;

const POWER_CUT: &str = r#"rule = "2 (fenced before it is recovered)"
mode = ""
plant = "start-before-fencing"
seed = 1
runs = 2
events = [
    { at = 6.000000, do = "fault", what = "a machine loses its power", for_us = 6000000, machine = "n2" },
]

[with]
constraints = [
    { node = "n2", resource = "r1", score = 500 },
]
resources = [
    { id = "r1", monitor_s = 2, shape = "Primitive" },
]

[cluster]
profile = "Mixed"
trouble_us = 12000000
voters = 3
"#;

fn changed(from: &str, to: &str) -> Result<Script, text::ScriptError> {
    assert!(POWER_CUT.contains(from));
    POWER_CUT.replace(from, to).parse()
}

#[test]
fn a_script_is_written_as_it_was_read() {
    assert_eq!(POWER_CUT.parse::<Script>().unwrap().to_string(), POWER_CUT);
}

#[test]
fn a_script_finds_its_planted_bug() {
    POWER_CUT.parse::<Script>().unwrap().check().unwrap();
    let elsewhere = changed(r#"node = "n2""#, r#"node = "n3""#).unwrap();
    assert!(matches!(elsewhere.check(), Err(Failure::Misses(Bug::StartBeforeFencing))));
}

#[test]
fn a_script_fails_if_the_simulator_ignores_a_part() {
    for (from, to, part) in [
        ("for_us", "for_ms", "`for_ms` of event 1"),
        ("a machine loses", "a mchine loses", "`what` of event 1"),
        ("at = 6.0", "at = 13.0", "within `trouble_us`"),
        (
            "resources = [",
            r#"resources = [{ id = "r1", monitor_s = 1, shape = "Primitive" },"#,
            "`resources` in [with]",
        ),
    ] {
        let script = Script { runs: 1, ..changed(from, to).unwrap() };
        let Err(Failure::Unused(parts)) = script.check() else { panic!("'{to}' is accepted") };
        assert!(parts.iter().any(|it| it.contains(part)), "{parts:?}");
    }
}

#[test]
fn mistakes_are_named() {
    for (from, to, words) in [
        (r#"mode = """#, r#"mode = "--founding""#, "no mode '--founding'"),
        (r#"mode = """#, r#"mode = "--mixd""#, "no mode '--mixd'"),
        ("start-before", "stop-before", "no bug"),
        (r#"mode = """#, r#"mode = "--disks""#, "the rest in [cluster]"),
        ("for_us", "optional = true, for_us", "or `optional`"),
        ("runs = 2", "runs = 0", "`runs`"),
        ("at = 6.000000", "at = nan", "`at` of event 1"),
        ("voters = 3", "voters = 3000", "`voters` in [cluster]"),
        (r#""fault""#, r#""aimed""#, "need `after`"),
        (r#""fault""#, r#""flood""#, "line 7"),
    ] {
        let error = changed(from, to).unwrap_err().to_string();
        assert!(error.contains(words), "{error}");
    }
}

/// A fault or a feature that bypasses `Choices` would strike in every script.
#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn a_script_without_events_has_no_faults() {
    for seed in 0..100 {
        let (report, _) =
            Simulation::new(seed, Mode::Mixed).run_with(Choices::following(Story::default()));
        assert_eq!(report.finding, None, "seed {seed}");
        assert_eq!(report.summary.faults, 0, "seed {seed}");
    }
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn a_recorded_run_is_repeated() {
    for seed in 0..20 {
        let simulation = Simulation { tracing: Tracing::All, ..Simulation::new(seed, Mode::Mixed) };
        let (first, choices) = simulation.run_with(Choices::recording());
        let script = Script { story: choices.into_recorded(), ..POWER_CUT.parse().unwrap() };
        let (second, _) = script.to_string().parse::<Script>().unwrap().play(&simulation);
        // The first line has the seed's choice of faults.
        let mut lines = first.trace.iter().zip(&second.trace).skip(1);
        assert_eq!(lines.find(|(first, second)| first != second), None, "seed {seed}");
        assert_eq!(first.cib, second.cib, "seed {seed}");
    }
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn a_finding_shrinks_to_a_script_that_needs_no_particular_seed() {
    let planted = |seed| Simulation {
        bug: Some(Bug::StartBeforeFencing),
        ..Simulation::new(seed, Mode::Cluster(Setup::default()))
    };
    let shrunk = (0..40)
        .find_map(|seed| shrink(&planted(seed), None, &|_| {}).ok())
        .expect("the bug is found");
    assert!(shrunk.script.event_count() <= 2, "{}", shrunk.script);
    Script { seed: 1_000, ..shrunk.script }.check().unwrap();
}
