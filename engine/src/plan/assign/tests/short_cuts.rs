//! Compares assignments with and without short cuts.

use std::ops::Range;

use super::{Case, followed_clones};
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
    compare(0..150);
}

#[test]
#[ignore = "takes a minute"]
fn long_short_cuts_change_no_result() {
    compare(150..3000);
}
