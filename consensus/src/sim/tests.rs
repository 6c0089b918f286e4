use super::*;

/// A failure names the seed; `cargo run -p lockstep-consensus --example sim -- SEED --trace`
/// repeats it.
fn run_seeds(seeds: std::ops::Range<u64>) -> Vec<Summary> {
    seeds
        .map(|seed| run(&Settings::new(seed)).unwrap_or_else(|violation| panic!("{violation}")))
        .collect()
}

#[test]
fn the_group_keeps_its_promises_under_faults() {
    assert!(run_seeds(0..5).iter().any(|run| run.acknowledged > 0 && run.crashes > 0));
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_the_group_keeps_its_promises_under_faults() {
    let summaries = run_seeds(0..50);
    let total = |count: fn(&Summary) -> usize| summaries.iter().map(count).sum::<usize>();
    println!(
        "acknowledged {}, reads {}, crashes {}, restores {}, elections {}, membership changes {}, full disks {}",
        total(|s| s.acknowledged),
        total(|s| s.reads),
        total(|s| s.crashes),
        total(|s| s.restores),
        total(|s| s.elections),
        total(|s| s.membership_changes),
        total(|s| s.full_disks),
    );
    // The runs must contain what they are meant to test.
    assert!(total(|s| s.acknowledged) > 7_000);
    assert!(total(|s| s.reads) > 200);
    assert!(total(|s| s.crashes) > 40);
    assert!(total(|s| s.restores) > 20);
    assert!(total(|s| s.elections) > 60);
    assert!(total(|s| s.membership_changes) > 10);
    assert!(total(|s| s.full_disks) > 20);
}

#[test]
fn the_same_seed_gives_the_same_run() {
    for seed in 1_000..1_005 {
        let settings = Settings::new(seed);
        assert_eq!(run(&settings), run(&settings), "seed {seed}");
    }
}

fn run_halves(
    seeds: std::ops::Range<u64>,
    plant: Option<Plant>,
) -> Vec<Result<Summary, Violation>> {
    let run_one = |seed| {
        let mut settings = Settings::halves(seed);
        if let Some(fencing) = &mut settings.fencing {
            fencing.plant = plant;
        }
        run(&settings)
    };
    seeds.map(run_one).collect()
}

#[test]
fn half_of_a_group_goes_on_and_takes_the_others_back() {
    let runs = run_halves(0..5, None).into_iter();
    let runs = runs.map(|run| run.unwrap_or_else(|violation| panic!("{violation}")));
    assert!(runs.map(|run| run.take_overs).sum::<usize>() > 0);
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_half_of_a_group_goes_on_and_takes_the_others_back() {
    let runs = run_halves(0..40, None);
    let summaries: Vec<Summary> =
        runs.into_iter().map(|run| run.unwrap_or_else(|violation| panic!("{violation}"))).collect();
    let total = |count: fn(&Summary) -> usize| summaries.iter().map(count).sum::<usize>();
    println!(
        "acknowledged {}, crashes {}, fenced {}, take-overs {}",
        total(|s| s.acknowledged),
        total(|s| s.crashes),
        total(|s| s.fenced),
        total(|s| s.take_overs),
    );
    assert!(total(|s| s.acknowledged) > 10_000);
    assert!(total(|s| s.fenced) > 10);
    assert!(total(|s| s.take_overs) > 10);
}

/// Each on a seed that is known to find it; `sim 0..1000 --plant NUMBER` tells others.
#[test]
fn planted_bugs_are_found() {
    let found_by = [
        (Plant::NotInStep, 12),
        (Plant::Unconfirmed, 85),
        (Plant::CutOff, 9),
        (Plant::OldMembers, 211),
    ];
    for (plant, seed) in found_by {
        let found = run_halves(seed..seed + 1, Some(plant)).remove(0);
        let what = found.expect_err("two groups have decided").what;
        assert!(!what.contains("does not settle"), "{plant:?}: {what}");
    }
}
