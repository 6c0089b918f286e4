//! Runs some seeds, and does the same for changes of the whole configuration, which are then undone.

use std::collections::BTreeSet;

use lockstep_consensus::random::Random;
use lockstep_daemon::analysis::drill::{preview, with_configuration};
use lockstep_daemon::api::types::DrillConditions;
use lockstep_model::cluster::Cluster;
use lockstep_model::edit::difference;

use super::reading::{places, promised};
use super::settle;
use crate::Simulation;
use crate::drills::calm;
use crate::mode::Mode;
use crate::operations::OPERATIONS;
use crate::world::World;

const CHANGES: [&str; 7] = [
    "standby",
    "add a resource",
    "remove a resource",
    "stop or start a resource",
    "change a parameter",
    "move a resource",
    "add a constraint",
];

fn cluster(world: &World) -> &Cluster {
    super::cluster(world).unwrap()
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn operations_on_sick_and_busy_clusters_end_as_their_previews_say() {
    let mut in_trouble = 0;
    for seed in 0..6 {
        let report = Simulation::new(seed, Mode::Previews).run();
        assert_eq!(report.finding, None, "seed {seed}");
        in_trouble += report.summary.previews_in_trouble;
    }
    assert!(in_trouble >= 8, "only {in_trouble} previews were made in trouble");
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn edited_manifests_end_as_their_previews_say() {
    let reports = Vec::from_iter((0..4).map(|seed| Simulation::new(seed, Mode::Manifests).run()));
    assert!(reports.iter().all(|report| report.finding.is_none()));
    assert!(reports.iter().any(|report| report.summary.renames > 0));
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn changes_end_as_their_previews_say_and_can_be_reverted() {
    let operations = Vec::from_iter(OPERATIONS.iter().filter(|one| CHANGES.contains(&one.name)));
    let (mut effective, mut restless, mut wrong) = (0, 0, Vec::new());
    for seed in 0..20 {
        let mut random = Random::new(seed);
        let mut world = calm(seed, &mut random);
        // No preview can know which node an agent will prefer. It names that as an assumption.
        world.agents_have_favourites = false;
        world.run().unwrap();
        // An unanswered request for the first configuration would be repeated, as a second change beside the previewed one.
        world.give_up_changes();
        let mut versions = Vec::new();
        while versions.len() < 10 {
            let (version, before, were) =
                (cluster(&world).epoch(), cluster(&world).cib().clone(), places(&world));
            let now = world.time_at(world.leader().unwrap());
            let operation = random.pick(&operations).unwrap();
            world.operate_once(operation);
            let stopped = settle(&mut world, &were).unwrap();
            let after = with_configuration(&before, cluster(&world).cib());
            if difference::between(&before, &after).is_empty() {
                continue;
            }
            let told = preview([&before, &after], None, now, &DrillConditions::default()).unwrap();
            let named =
                BTreeSet::from_iter(told.effects.iter().flat_map(|effect| effect.services.clone()));
            // The engine goes round in a circle. Only the timing of agents decides where it gets out.
            if told.assumptions.iter().any(|text| text.contains("not at rest")) {
                restless += 1;
            } else if promised(were.clone(), &told) != places(&world) || !stopped.is_subset(&named)
            {
                wrong.push(format!("seed {seed}, {}: {told:?}\n  from {were:?}\n  to {:?}, with stops of {stopped:?}", operation.name, places(&world)));
            }
            effective += usize::from(!named.is_empty());
            versions.push((version, before));
        }
        for (version, then) in versions {
            let mut cib = cluster(&world).cib().clone();
            cluster(&world).changelog().revert(&mut cib, Some(version)).unwrap();
            assert_eq!(difference::between(&then, &cib), [], "seed {seed}, version {version}");
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(restless < 5, "{restless} previews do not come to rest");
    assert!(effective > 80, "only {effective} changes had an effect");
}
