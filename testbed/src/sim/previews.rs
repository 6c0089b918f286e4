//! Compares the previews of random changes with what then happens to simulated clusters, and undoes the changes.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_consensus::random::Random;
use lockstep_engine::parse::Document;
use lockstep_node::cluster::Cluster;
use lockstep_node::drill::{preview, with_configuration};
use lockstep_node::edit::difference;
use lockstep_node::http::types::{DrillConditions, Preview};

use super::drills::calm;
use super::operations::OPERATIONS;
use super::world::{ServiceRole, World};

const CHANGES: [&str; 7] = [
    "standby",
    "add a resource",
    "remove a resource",
    "stop or start a resource",
    "change a parameter",
    "move a resource",
    "add a constraint",
];
/// A cluster whose CIB has not changed for this long has settled.
const QUIET_US: u64 = 3_000_000;

/// The role of each service on each node.
type Places = BTreeMap<(String, String), ServiceRole>;

fn places(world: &World) -> Places {
    let mut places = Places::new();
    for machine in &world.machines {
        for (name, role) in machine.services.iter().filter(|(name, _)| !name.starts_with("fence")) {
            let known = places
                .entry((name.split(':').next().unwrap().to_owned(), machine.name.clone()))
                .or_insert(*role);
            *known = *role.max(known);
        }
    }
    places
}

/// Reads a preview as an operator would.
fn promised(mut places: Places, preview: &Preview) -> Places {
    for effect in &preview.effects {
        let mut role = None;
        for word in effect.what.split([' ', ',']) {
            match word {
                "" | "on" | "and" => {}
                "stops" => role = None,
                "restarts" => role = Some(None),
                "starts" | "→" | "demoted" => role = Some(Some(ServiceRole::Started)),
                "promoted" => role = Some(Some(ServiceRole::Promoted)),
                node => {
                    for place in
                        effect.services.iter().map(|service| (service.clone(), node.to_owned()))
                    {
                        match role {
                            None => drop(places.remove(&place)),
                            Some(role) => places.extend(role.map(|role| (place, role))),
                        }
                    }
                }
            }
        }
    }
    places
}

fn cluster(world: &World) -> &Cluster {
    world.machines[world.leader().unwrap()].controller.as_ref().unwrap().core.cluster()
}

/// Runs until the cluster has settled. Returns the services that were stopped somewhere.
fn settle(world: &mut World) -> BTreeSet<String> {
    let updates = |cib: &Document| cib.attr(cib.root(), "num_updates").map(str::to_owned);
    let (before, mut stopped) = (places(world), BTreeSet::new());
    let (mut seen, mut until) = (None, world.now + QUIET_US);
    while world.now < until {
        world.step();
        let now = updates(cluster(world).cib());
        if now != seen {
            (seen, until) = (now, world.now + QUIET_US);
            let places = places(world);
            stopped.extend(
                before
                    .keys()
                    .filter(|place| !places.contains_key(*place))
                    .map(|(service, _)| service.clone()),
            );
        }
    }
    stopped
}

#[test]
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
            let stopped = settle(&mut world);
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
