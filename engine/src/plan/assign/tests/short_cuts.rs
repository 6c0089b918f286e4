//! Compares assignments with and without short cuts.

use std::ops::Range;

use super::{Case, cib, followed_clones};
use crate::plan::assign::assign_all;
use crate::plan::assign::assigner::Assigner;
use crate::plan::score::Ledger;

/// Everything that a short cut could change, by name.
fn results(case: &Case, short_cuts: bool, ledger: Ledger, steps: u64) -> [(&str, String); 6] {
    let world = case.cluster.world(&case.document, &case.constraints, case.now);
    let mut assigner =
        Assigner { short_cuts, merge_steps_left: steps, ..Assigner::new(world, ledger, None) };
    assign_all(&mut assigner);
    let copies: Vec<u32> = assigner.resources.iter().map(|scratch| scratch.copies).collect();
    let placement = assigner.finish();
    let tables = placement.resource.iter().map(|placed| Vec::from_iter(placed.allowed.iter()));
    [
        ("score lines", case.lines(&placement)),
        ("tables", format!("{:?}", Vec::from_iter(tables))),
        ("nodes", format!("{:?}", placement.assigned)),
        ("copies", format!("{copies:?}")),
        ("steps", format!("{} {:?}", placement.merge_steps_left, placement.diagnostics)),
        ("ledger", format!("{:?}", placement.ledger.entries())),
    ]
}

fn compare(seeds: Range<u64>) {
    for seed in seeds {
        let case = Case::read(&followed_clones::make(seed));
        // Some clusters reach the limit on steps.
        let steps = if seed % 5 == 0 { seed % 300 } else { 1_000_000 };
        let ledger = if seed % 2 == 0 { Ledger::default() } else { Ledger::recording() };
        let [short, long] = [true, false].map(|on| results(&case, on, ledger.clone(), steps));
        for ((name, short), (_, long)) in short.into_iter().zip(long) {
            assert_eq!(short, long, "{name} with seed {seed}");
        }
    }
}

#[test]
fn short_cuts_change_no_result() {
    compare(0..400);
}

#[test]
#[ignore = "takes half a minute"]
fn long_short_cuts_change_no_result() {
    compare(400..6000);
}

/// The instance on `n1` leaves the dependent without a usable node, so its score is dropped.
#[test]
fn a_dependent_without_a_usable_node_follows_each_instance_separately() {
    let case = Case::read(&cib(
        r#"<clone id="c"><primitive id="i" class="systemd" type="i"/></clone>
           <primitive id="r" class="systemd" type="r"/>"#,
        r#"<rsc_colocation id="k" rsc="r" with-rsc="c" score="50" influence="false"/>
           <rsc_location id="on-n1" rsc="c" node="n1" score="10"/>
           <rsc_location id="l1" rsc="r" node="n1" score="-100"/>
           <rsc_location id="l2" rsc="r" node="n2" score="-20"/>"#,
    ));
    let [short, long] = [true, false].map(|on| results(&case, on, Ledger::default(), 1000));
    assert!(short[0].1.contains("r allocation score on n1: -100"));
    assert_eq!(short, long);
}

#[test]
fn most_random_clusters_run_several_resources() {
    let running = |seed| {
        let placement = Case::read(&followed_clones::make(seed)).assign();
        placement.assigned.iter().filter(|(_, node)| node.is_some()).count()
    };
    assert!((0..20).filter(|&seed| running(seed) > 3).count() > 10);
}

/// Rules are never cached for locations with a pattern.
#[test]
fn a_cached_rule_has_the_result_of_its_own_evaluation() {
    let location = regex::Regex::new(r#"-by" rsc="([a-z0-9]+)""#).expect("a valid pattern");
    for seed in 0..60 {
        let by_id = followed_clones::make(seed);
        let by_pattern = location.replace_all(&by_id, r#"-by" rsc-pattern="^$1$$""#);
        let [cached, evaluated] = [&*by_id, &*by_pattern].map(|cib| {
            let constraints = Case::read(cib).constraints;
            format!("{:?} {:?}", constraints.locations, constraints.diagnostics)
        });
        assert_eq!(cached, evaluated, "seed {seed}");
    }
}
