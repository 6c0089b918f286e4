//! Chooses operations, previews them, and carries them out as the commands do.

use std::collections::BTreeSet;

use lockstep_daemon::analysis::assessment::OwnFacts;
use lockstep_daemon::analysis::drill::preview_steps;
use lockstep_daemon::api::types::{DrillConditions, Preview};
use lockstep_model::cluster::command::{Cleanup, Command, Lifetime, RequestId};
use lockstep_model::cluster::status;
use lockstep_model::edit;
use lockstep_model::operation::{NodeState, Operation, Relocation, Scope, Step, Steps};

use super::reading::Places;
use super::{cluster, settle};
use crate::world::{MachineId, World, note};
use crate::{Bug, Finding};

/// The steps of a random operation; `None` if that is impossible, or if a command would have nothing to send.
pub(super) fn choose(world: &mut World) -> Option<Steps> {
    let (leader, mut random) = (world.leader()?, world.random.fork());
    let cib = cluster(world)?.cib();
    let all = cib.descendants(edit::section(cib, "resources")?);
    let services =
        all.filter(|e| edit::is_resource(cib, *e) && cib.attr(*e, "class") != Some("stonith"));
    let resource = (*random.pick(&Vec::from_iter(services.filter_map(|e| cib.id(e))))?).to_owned();
    let node = random.pick(&status::node_names(cib))?.clone();
    let maybe_node = random.per_mille(700).then(|| node.clone());
    let relocation = Relocation::new(&resource, maybe_node.as_deref());
    let switch = |state| Operation::Switch { nodes: vec![node.clone()], state };
    let operation = match random.below(24) {
        0..2 => Operation::Start(resource),
        2..4 => Operation::Stop(resource),
        4..7 => Operation::Restart { resource, node: maybe_node, limit_s: Some(3_600) },
        7 => Operation::Delete(resource),
        8 => Operation::Manage(resource),
        9 => Operation::Unmanage(resource),
        10..14 => Operation::Move { relocation, force: random.per_mille(200) },
        14 => Operation::Ban(relocation),
        15 => Operation::Clear { resource, node: None, scope: Scope::Whole },
        16..18 => {
            let everything = random.per_mille(300);
            Operation::CleanUp(Cleanup {
                resource: Some(resource),
                everything,
                ..Cleanup::default()
            })
        }
        18..20 => switch(NodeState::Standby(Lifetime::Permanent)),
        20..22 => switch(NodeState::Online),
        22 => switch(NodeState::Maintenance),
        _ => switch(NodeState::Ready),
    };
    let (now, mut begun) = (world.time_at(leader), cib.clone());
    let steps = operation.steps(&cluster(world)?.cib_with_pending(), now).ok()?;
    steps.first().apply(&mut begun, now).ok()?;
    (begun.to_xml() != cib.to_xml()).then_some(steps)
}

/// The preview that the leader gives.
pub(super) fn preview(world: &World, leader: MachineId, steps: &Steps) -> Preview {
    let controller = world.machines[leader].controller.as_ref().expect("a leader runs");
    let (cluster, now) = (controller.core.cluster(), world.time_at(leader));
    let name = |machine: MachineId| world.machines[machine].name.clone();
    let silent = world.members().into_iter().filter(|machine| !world.machines[*machine].on);
    let mut conditions = DrillConditions {
        voters: world.members().into_iter().map(name).collect(),
        silent: silent.map(name).collect(),
        ..DrillConditions::default()
    };
    conditions.learn_the_present(cluster);
    let held = OwnFacts::of(&controller.core, &name(leader), world.moment(leader)).held;
    conditions.running.retain(|action| !held.contains_key(&action.order));
    match world.bug {
        Some(Bug::PreviewTrustsFencing) => conditions.failed_fencings.clear(),
        Some(Bug::PreviewIgnoresActions) => conditions.running.clear(),
        _ => {}
    }
    let mut begun = cluster.cib().clone();
    steps.first().apply(&mut begun, now).expect("the steps were decided for this CIB");
    preview_steps([cluster.cib(), &begun], steps, now, &conditions).expect("the engine plans")
}

/// Hands a step to the leader. Returns its first request.
pub(super) fn take(world: &mut World, step: &Step) -> Option<RequestId> {
    note!(world, "OPERATOR: {step:?}");
    world.summary.operations += 1;
    let (leader, cluster, mut commands) = (world.leader()?, cluster(world)?, step.commands());
    if commands.is_empty() {
        let (mut cib, expected) = (cluster.cib().clone(), Some(cluster.epoch()));
        step.apply(&mut cib, world.time_at(leader)).ok()?;
        commands.push(Command::ReplaceConfig { expected, cib: cib.to_xml().into_bytes() });
    }
    let requests =
        Vec::from_iter(commands.into_iter().map(|command| world.submit(leader, command)));
    requests[0]
}

/// Returns the services that have lost one of these places on the way. `None` if another entry of the log came between
/// the present state and the first step, so that a preview of this state is out of date.
pub(super) fn carry_out(
    world: &mut World,
    steps: &Steps,
    before: &Places,
) -> Result<Option<BTreeSet<String>>, Finding> {
    let logged = world.checks.log.last();
    let request = take(world, &steps.first());
    let mut interrupted = settle(world, before)?;
    if let Some((hold, leader)) = steps.hold.as_ref().zip(world.leader()) {
        let runs = cluster(world).is_none_or(|it| hold.is_running(it.cib(), world.time_at(leader)));
        take(world, &if runs { Step::Release(hold.clone()) } else { steps.last.clone() });
        interrupted.extend(settle(world, before)?);
    }
    let next = world.checks.log.decided_after(logged).next();
    let was_next = request.is_some() && next.is_some_and(|entry| entry.request == request);
    Ok(was_next.then_some(interrupted))
}
