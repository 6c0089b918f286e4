//! Makes a cluster sick or busy before an operation.

use lockstep_model::cluster::safety::life::Phase;
use lockstep_model::cluster::{Cluster, status};

use super::reading::{Places, shown_places};
use super::{cluster, operator, settle, wait_for};
use crate::Finding;
use crate::world::{Event, World, note};

/// Upper bound on the time for which a plan runs before the operation, in microseconds.
const MAX_DELAY_US: u64 = 600_000;
/// A time that no run reaches.
const FOR_GOOD_US: u64 = u64::MAX / 2;

/// Whether a plan is under way, or a machine is lost or shut out.
pub(super) fn has_any(world: &World) -> bool {
    world.broken_plug.is_some() || cluster(world).is_some_and(is_busy)
}

fn is_busy(cluster: &Cluster) -> bool {
    cluster.wanted().is_some() || cluster.transition().is_some_and(|plan| !plan.is_over())
}

pub(super) fn cause_one(world: &mut World) -> Result<(), Finding> {
    match world.random.below(10) {
        0 => return Ok(()),
        1..5 => begin_operation(world),
        5..7 => crash_service(world)?,
        7 => return fail_start(world),
        _ if world.configuration.fences_storage => return refuse_unfencing(world),
        _ => lose_machine(world)?,
    }
    let until = world.now + 20_000 + world.random.below(MAX_DELAY_US);
    wait_for(world, |world| world.now >= until).map(drop)
}

fn begin_operation(world: &mut World) {
    if let Some(steps) = operator::choose(world).filter(|steps| steps.hold.is_none()) {
        operator::take(world, &steps.last);
    }
}

/// Ends a service, and waits until its monitor has reported that.
fn crash_service(world: &mut World) -> Result<(), Finding> {
    let Some(leader) = world.leader() else { return Ok(()) };
    let running = Vec::from_iter(shown_places(world, leader).into_keys());
    let Some((service, node)) = world.random.pick(&running).cloned() else { return Ok(()) };
    let Some(machine) = world.machine_of(&node) else { return Ok(()) };
    note!(world, "{service} crashes on {node}");
    let before = world.machines[machine].services.clone();
    world.machines[machine].services.retain(|name, _| name.split(':').next() != Some(&service));
    let count = format!("fail-count-{service}#");
    let failures = |world: &World| {
        let pairs = cluster(world).map(|it| status::attributes::transient_pairs(it.cib(), &node));
        let counts = pairs.into_iter().flatten().filter(|(name, _)| name.starts_with(&count));
        Vec::from_iter(counts.map(|(_, value)| value.to_owned()))
    };
    let (earlier, until) = (failures(world), world.now + 15_000_000);
    wait_for(world, |world| failures(world) != earlier || world.now > until)?;
    // No monitor watches it. No preview can know of such a failure.
    if failures(world) == earlier {
        world.machines[machine].services = before;
    }
    Ok(())
}

/// Lets the start fail with which a service is recovered. Its failure then waits for a cleanup.
fn fail_start(world: &mut World) -> Result<(), Finding> {
    crash_service(world)?;
    let (until, is_start) = (world.now + 3_000_000, |task: &str| task == "start");
    wait_for(world, |it| {
        it.now > until || it.runs.values().any(|run| is_start(&run.operation.task))
    })?;
    world.fail_runs("start");
    settle(world, &Places::new()).map(drop)
}

/// Cuts the power of one machine for good, and mostly breaks its fencing. Waits until the cluster has noticed both.
fn lose_machine(world: &mut World) -> Result<(), Finding> {
    let node = world.some_node();
    let is_first = world.machines.iter().all(|machine| machine.unplugged_until != FOR_GOOD_US);
    let is_member =
        |world: &World| cluster(world).map(|it| status::member_since(it.cib(), &node).is_some());
    let machine = world.machine_of(&node).filter(|_| is_first && is_member(world) == Some(true));
    let Some(machine) = machine else { return Ok(()) };
    world.broken_plug = world.random.per_mille(750).then_some(machine);
    note!(world, "{node} is unplugged; its fencing fails: {}", world.broken_plug.is_some());
    world.machines[machine].unplugged_until = FOR_GOOD_US;
    world.power_off(machine);
    let has_failed =
        |world: &World| cluster(world).is_some_and(|it| it.failed_fencings().contains_key(&node));
    wait_for(world, |it| {
        is_member(it) == Some(false) && (it.broken_plug.is_none() || has_failed(it))
    })?;
    Ok(())
}

/// Restarts one machine after its fencing, and lets all its unfencings fail.
fn refuse_unfencing(world: &mut World) -> Result<(), Finding> {
    let node = world.some_node();
    let machine = world.machine_of(&node).filter(|_| world.broken_plug.is_none());
    let Some(machine) = machine else { return Ok(()) };
    note!(world, "{node} restarts, and cannot be unfenced");
    world.machines[machine].unplugged_until = FOR_GOOD_US;
    world.power_off(machine);
    wait_for(world, |it| {
        cluster(it).and_then(|it| it.life(&node)).is_some_and(|life| life.phase == Phase::Fenced)
    })?;
    (world.broken_plug, world.machines[machine].unplugged_until) = (Some(machine), 0);
    world.after(0, Event::PowerOn(machine));
    wait_for(world, |it| cluster(it).is_some_and(|it| it.failed_fencings().contains_key(&node)))?;
    settle(world, &Places::new()).map(drop)
}
