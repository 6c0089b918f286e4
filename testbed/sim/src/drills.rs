//! Compares the predictions of drills with what then happens to simulated clusters.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_consensus::random::Random;
use lockstep_daemon::analysis::drill::Baseline;
use lockstep_daemon::api::types::{Drill, DrillConditions, DrillKind};

use super::cib::Configuration;
use super::mode::{Mode, Setup, Size};
use super::script::Choices;
use super::world::{ServiceRole, World};
use super::{Profile, Simulation};

/// Longer than any recovery, and shorter than the pause between periodic plans.
const WATCH_US: u64 = 15_000_000;

/// What a failure does to the services.
#[derive(Debug, Default, PartialEq, Eq)]
struct Outcome {
    lost: BTreeSet<String>,
    /// Interrupted services, each with the node on which it comes back.
    back: BTreeMap<String, String>,
}

impl Outcome {
    fn predicted(drill: &Drill) -> Self {
        Self {
            lost: drill.lost.iter().map(|lost| lost.service.clone()).collect(),
            back: drill
                .interrupted
                .iter()
                .map(|one| (one.service.clone(), one.node.clone()))
                .collect(),
        }
    }
}

/// A random cluster without faults, whose plans do not depend on the date.
pub(super) fn calm(seed: u64, random: &mut Random) -> World {
    let halves = seed % 5 == 3;
    let setup = Setup { size: if halves { Size::Halves } else { Size::Odd }, ..Setup::default() };
    let calm =
        Simulation { profile: Some(Profile::Calm), ..Simulation::new(seed, Mode::Cluster(setup)) };
    let mut world = World::new(&calm, setup, Choices::default());
    world.scenario.operations.clear();
    world.scenario.trouble_us = 2_000_000;
    world.configuration = Configuration::new(random, world.configuration.nodes.clone(), false);
    world
}

fn settled(seed: u64, random: &mut Random) -> World {
    let mut world = calm(seed, random);
    // No drill can know the score that an agent will give to an instance that has yet to start.
    world.agents_have_favourites = false;
    world.run().unwrap_or_else(|finding| panic!("seed {seed}: {finding:?}"));
    world
}

fn baseline(world: &World) -> Baseline {
    let leader = world.leader().expect("a settled cluster has a leader");
    let cluster = world.machines[leader].controller.as_ref().expect("it runs").core.cluster();
    let voters =
        world.members().into_iter().map(|machine| world.machines[machine].name.clone()).collect();
    let conditions = DrillConditions { voters, ..DrillConditions::default() };
    Baseline::new(cluster.cib().clone(), world.time_at(leader), conditions)
        .expect("the engine has planned for it")
}

/// The highest role that each service really has, with the first machine that has it.
fn roles(world: &World) -> BTreeMap<String, (ServiceRole, usize)> {
    let mut roles = BTreeMap::new();
    for (at, machine) in world.machines.iter().enumerate() {
        for (name, role) in &machine.services {
            let resource = name.split(':').next().unwrap_or_default().to_owned();
            let best = roles.entry(resource).or_insert((*role, at));
            if *role > best.0 {
                *best = (*role, at);
            }
        }
    }
    roles
}

/// Lets the failure of a drill really happen, and watches the services.
fn suffer(world: &mut World, drill: &Drill) -> Outcome {
    let before = roles(world);
    if let Some(service) = drill.what.strip_prefix("service:") {
        let node = drill
            .event
            .rsplit(' ')
            .next()
            .and_then(|node| world.machine_of(node))
            .expect("it names a node");
        world.machines[node].services.retain(|name, _| name.split(':').next() != Some(service));
    } else {
        for node in drill.what.split(',') {
            let machine = world.machine_of(node).expect("it is a machine");
            world.machines[machine].unplugged_until = world.now + 2 * WATCH_US;
            world.power_off(machine);
        }
    }
    let (mut outcome, until) = (Outcome::default(), world.now + WATCH_US);
    while world.now < until {
        let now = roles(world);
        for (service, (needed, _)) in &before {
            match now.get(service).filter(|(role, _)| role >= needed) {
                Some((_, machine)) if outcome.lost.remove(service) => {
                    outcome.back.insert(service.clone(), world.machines[*machine].name.clone());
                }
                Some(_) => {}
                None => {
                    outcome.back.remove(service);
                    outcome.lost.insert(service.clone());
                }
            }
        }
        world.step();
    }
    outcome
}

#[test]
#[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
fn failures_end_as_their_drills_predict() {
    const KINDS: [DrillKind; 4] =
        [DrillKind::Machine, DrillKind::Machines, DrillKind::Machine, DrillKind::Service];
    let (mut lost, mut back, mut wrong) = (0, 0, Vec::new());
    for (seed, kind) in (0..20).zip(KINDS.into_iter().cycle()) {
        let mut random = Random::new(seed);
        let mut world = settled(seed, &mut random);
        let baseline = baseline(&world);
        let mut scenarios = baseline.scenarios();
        // Two machines have no pairs.
        let kind =
            if scenarios.iter().any(|one| one.kind == kind) { kind } else { DrillKind::Machine };
        let hosts: BTreeSet<&str> =
            roles(&world).values().map(|(_, at)| world.machines[*at].name.as_str()).collect();
        let hits = |what: &str| {
            kind == DrillKind::Service || what.split(',').any(|node| hosts.contains(node))
        };
        scenarios.retain(|one| one.kind == kind && hits(&one.what));
        let drill = baseline
            .play(random.pick(&scenarios).expect("something runs"))
            .expect("it can be played");
        let (predicted, real) = (Outcome::predicted(&drill), suffer(&mut world, &drill));
        println!("seed {seed}, {}: {real:?}", drill.event);
        lost += real.lost.len();
        back += real.back.len();
        if predicted != real {
            wrong.push(format!(
                "seed {seed}, {}: predicted {predicted:?}, but {real:?}",
                drill.event
            ));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(lost > 0 && back >= 10, "too little happened: {lost} lost, {back} back");
}
