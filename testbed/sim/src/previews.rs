//! Compares the previews of random operations with what then happens, on clusters that are sick or in the middle of plans.
//!
//! A preview is right if the services end where it says, and if it names each service that was interrupted. Otherwise it
//! has to have named an assumption that did not hold.

mod operator;
pub(super) mod reading;
#[cfg(test)]
mod tests;
mod troubles;

use std::collections::BTreeSet;

use lockstep_consensus::random::Random;
use lockstep_daemon::api::types::Preview;
use lockstep_model::cluster::Cluster;
use lockstep_model::cluster::command::Command;

use self::reading::{Places, failed_places, places, promised, shown_places};
use super::cib::{Configuration, REDIS};
use super::mode::{Mode, Setup};
use super::script::Choices;
use super::world::{ServiceRole, World, note};
use super::{Finding, Profile, Simulation};

const RULE: &str = "previews come true";
/// How an assumption begins that names the nodes on which services end with other timing.
const OTHER_TIMING: &str = "timing does not put ";
/// Number of previews that a seed compares.
const PREVIEWS: u64 = 5;
/// Upper bound on the operations of a seed. Some are impossible, or are overtaken by another entry of the log.
const MAX_ROUNDS: usize = 40;
/// A cluster in which no agent has changed anything for this long has settled, in microseconds.
const QUIET_US: u64 = 4_000_000;
/// Upper bound on each wait, in microseconds.
const PATIENCE_US: u64 = 120_000_000;

/// A random cluster without faults, whose plans do not depend on the date.
pub(super) fn world(simulation: &Simulation) -> World {
    let calm = Simulation { profile: Some(Profile::Calm), ..simulation.clone() };
    let mut world = World::new(&calm, Setup::default(), Choices::default());
    world.scenario.operations.clear();
    world.scenario.trouble_us = 2_000_000;
    let nodes = world.configuration.nodes.clone();
    world.configuration = Configuration::new(&mut Random::new(simulation.seed), nodes, false);
    if simulation.mode == Mode::Previews {
        // The engine's input has corrections for both.
        let mut random = Random::new(simulation.seed ^ 0xc0aa);
        world.configuration.fences_storage = random.per_mille(300);
        if random.per_mille(300) {
            world.configuration.stateful_agent = REDIS;
        }
    }
    // No preview can know which node an agent will prefer.
    world.agents_have_favourites = false;
    world
}

pub(super) fn run(world: &mut World) -> Result<(), Finding> {
    world.run()?;
    // An unanswered request for the first configuration would be repeated.
    world.give_up_changes();
    for _ in 0..MAX_ROUNDS {
        if world.summary.previews == PREVIEWS {
            break;
        }
        troubles::cause_one(world)?;
        compare(world)?;
    }
    Ok(())
}

/// Previews a random operation, and carries it out.
fn compare(world: &mut World) -> Result<(), Finding> {
    // An operator's preview has all entries that are committed.
    wait_for(world, |world| {
        cluster(world).is_some_and(|it| it.index() == world.checks.log.last())
    })?;
    let (Some(steps), Some(leader)) = (operator::choose(world), world.leader()) else {
        return settle(world, &Places::new()).map(drop);
    };
    let preview = operator::preview(world, leader, &steps);
    let failed = failed_places(world, leader);
    let (shown, real, in_trouble) =
        (shown_places(world, leader), places(world), troubles::has_any(world));
    note!(world, "PREVIEW of {steps:?}: {preview:?}");
    let Some(interrupted) = operator::carry_out(world, &steps, &shown)? else { return Ok(()) };
    world.summary.previews += 1;
    world.summary.previews_in_trouble += u64::from(in_trouble);
    let (promised, mut end) = (promised(shown.clone(), &preview), places(world));
    // A failed service that stays as it is does not work, whatever is left of it.
    end.retain(|place, role| {
        !failed.contains(place) || promised.contains_key(place) || real.get(place) != Some(role)
    });
    let named =
        BTreeSet::from_iter(preview.effects.iter().flat_map(|effect| effect.services.clone()));
    if promised == end && interrupted.is_subset(&named) {
        return check_release(world, &preview);
    }
    if let Some(assumption) = broken_assumption(&preview, [&shown, &real], [&promised, &end]) {
        note!(world, "it did not hold that {assumption}");
        world.summary.previews_excused += 1;
        return Ok(());
    }
    let differ = |one: &Places, other: &Places| {
        Vec::from_iter(
            one.clone().into_iter().filter(|(place, role)| other.get(place) != Some(role)),
        )
    };
    let what = format!(
        "{steps:?}\n  {preview:?}\n  missing: {:?}\n  unexpected: {:?}\n  interrupted without notice: {:?}",
        differ(&promised, &end),
        differ(&end, &promised),
        &interrupted - &named,
    );
    Err(Finding { rule: RULE, what })
}

/// The assumption of a preview that explains why it has not come true. `shown` and `real` are the places before the
/// operation, by the status and in truth.
pub(super) fn broken_assumption<'p>(
    preview: &'p Preview,
    [shown, real]: [&Places; 2],
    [promised, end]: [&Places; 2],
) -> Option<&'p String> {
    let primaries = |places: &Places| {
        let promoted = places.iter().filter(|(_, role)| **role == ServiceRole::Promoted);
        BTreeSet::from_iter(promoted.map(|(place, _)| place.clone()))
    };
    let other_primaries = &primaries(promised) ^ &primaries(end);
    let names = |text: &str, service: &str| text.split([' ', ',']).any(|word| word == service);
    let is_other_timing = |(service, node): &(String, String)| {
        let mut all = preview.assumptions.iter().filter(|text| text.starts_with(OTHER_TIMING));
        all.any(|text| names(text, service) && names(text, node))
    };
    let unexpected = Vec::from_iter(end.keys().filter(|place| !promised.contains_key(*place)));
    let has_moved = |service: &String| unexpected.iter().any(|(moved, _)| moved == service);
    let is_by_timing = !unexpected.is_empty()
        && unexpected.iter().all(|place| is_other_timing(place))
        && promised.keys().all(|place| end.contains_key(place) || has_moved(&place.0));
    preview.assumptions.iter().find(|text| {
        // The engine goes round in a circle. Only the timing of agents decides where it gets out.
        text.contains("not at rest")
            || text.starts_with(OTHER_TIMING) && is_by_timing
            || text.contains("promotion score")
                && other_primaries.iter().any(|(id, _)| names(text, id))
            || text.starts_with("probes find")
                && real.keys().any(|place| !shown.contains_key(place) && names(text, &place.0))
    })
}

/// Sometimes confirms that the unfenced machine is off. Of the services that stay down, exactly those have to come back
/// that were said to wait for that.
fn check_release(world: &mut World, preview: &Preview) -> Result<(), Finding> {
    let down = Vec::from_iter(preview.effects.iter().filter(|effect| effect.stays_down));
    let unfenced = world.broken_plug.filter(|machine| !world.machines[*machine].on);
    let Some(machine) = unfenced.filter(|_| !down.is_empty()) else { return Ok(()) };
    if world.random.per_mille(500) {
        return Ok(());
    }
    world.broken_plug = None;
    world.machines[machine].died_with.clear();
    let before = places(world);
    world.submit_soon(Command::ConfirmFenced { node: world.machines[machine].name.clone() });
    settle(world, &Places::new())?;
    let after = places(world);
    let role = |places: &Places, service: &String| {
        places.iter().filter(|((id, _), _)| id == service).map(|(_, role)| *role).max()
    };
    for effect in down {
        let is_wrong =
            |id: &&String| (role(&after, id) > role(&before, id)) != effect.until.is_some();
        if let Some(service) = effect.services.iter().find(is_wrong) {
            let what =
                format!("after the fencing, {service} is {:?}: {preview:?}", role(&after, service));
            return Err(Finding { rule: RULE, what });
        }
    }
    Ok(())
}

/// The leader's state.
pub(super) fn cluster(world: &World) -> Option<&Cluster> {
    Some(world.machines[world.leader()?].controller.as_ref()?.core.cluster())
}

/// Runs until a condition holds. Returns whether it did so in time.
fn wait_for(world: &mut World, mut holds: impl FnMut(&World) -> bool) -> Result<bool, Finding> {
    let until = world.now + PATIENCE_US;
    while world.now < until {
        if holds(world) {
            return Ok(true);
        }
        world.try_step()?;
    }
    Ok(false)
}

/// Runs until the cluster has settled. Returns the services that have lost one of these places on the way.
pub(super) fn settle(world: &mut World, before: &Places) -> Result<BTreeSet<String>, Finding> {
    let (mut interrupted, mut changed_us, mut seen) = (BTreeSet::new(), world.now, None);
    wait_for(world, |world| {
        let is_change = |task: &str, interval_ms| task != "fence" && interval_ms == 0;
        let runs = world.runs.values().map(|run| &run.operation);
        let busy =
            runs.filter(|operation| is_change(&operation.task, operation.interval_ms)).count();
        if seen.replace(busy) != Some(busy) {
            let now = places(world);
            let lost = before.keys().filter(|place| !now.contains_key(*place));
            interrupted.extend(lost.map(|(service, _)| service.clone()));
            changed_us = world.now;
        }
        busy == 0 && world.now > changed_us + QUIET_US
    })?;
    Ok(interrupted)
}
