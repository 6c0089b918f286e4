//! Tests the stages of a rotation, and whom they wait for.

use super::*;
use crate::cluster::command::Command;
use crate::cluster::testing::{Rig, Scripted};

fn step(rig: &mut Rig, step: RotationStep) -> Result<(), Refusal> {
    rig.apply(Command::Rotation { step })
}

fn round(rig: &Rig) -> u64 {
    rig.cluster().rotation().round
}

fn stage(rig: &Rig) -> Option<Stage> {
    rig.cluster().rotation().stage
}

fn propose(rig: &mut Rig, authority: &str) -> Result<(), Refusal> {
    step(rig, RotationStep::Propose { round: round(rig), authority: authority.into() })
}

fn confirm(rig: &mut Rig, node: &str) {
    let party = Party::Executor(node.into());
    step(rig, RotationStep::Confirm { round: round(rig), party }).unwrap();
}

fn advance(rig: &mut Rig) -> Result<(), Refusal> {
    step(rig, RotationStep::Advance { round: round(rig) })
}

fn complete_stage(rig: &mut Rig) {
    confirm(rig, "n1");
    confirm(rig, "n2");
    advance(rig).unwrap();
}

/// The nodes n1 and n2, in the first stage.
fn begun() -> Rig {
    let mut rig = Rig::ready(&Scripted::new(Vec::new()));
    step(&mut rig, RotationStep::Begin).unwrap();
    propose(&mut rig, "first").unwrap();
    rig
}

#[test]
fn a_stage_waits_for_a_node_that_is_off_until_it_is_removed() {
    let mut rig = begun();
    rig.apply(Command::NodeLost { node: "n2".into(), incarnation: 20, clean: true }).unwrap();
    confirm(&mut rig, "n1");
    let awaited = [Party::Controller(1), Party::Executor("n2".into())];
    assert_eq!(rig.cluster().awaited_by_rotation([1]), awaited);
    assert_eq!(advance(&mut rig), Err(Refusal::Superseded));
    rig.apply(Command::RemoveNode { node: "n2".into() }).unwrap();
    advance(&mut rig).unwrap();
    assert_eq!(stage(&rig), Some(Stage::Reissue));
}

#[test]
fn confirmations_do_not_count_for_another_authority() {
    let mut rig = begun();
    let late = RotationStep::Confirm { round: round(&rig), party: Party::Executor("n2".into()) };
    confirm(&mut rig, "n1");
    propose(&mut rig, "second").unwrap();
    assert_eq!(step(&mut rig, late), Err(Refusal::Superseded));
    assert_eq!(rig.cluster().awaited_by_rotation([]).len(), 2);
}

#[test]
fn an_authority_in_use_is_only_replaced_by_another_rotation() {
    let mut rig = begun();
    complete_stage(&mut rig);
    assert_eq!(propose(&mut rig, "second"), Err(Refusal::Superseded));
    step(&mut rig, RotationStep::Begin).unwrap();
    complete_stage(&mut rig);
    assert_eq!(stage(&rig), Some(Stage::Retire));
    complete_stage(&mut rig);
    assert_eq!((stage(&rig), rig.cluster().rotation().requirement()), (Some(Stage::Trust), None));
    propose(&mut rig, "second").unwrap();
    (0..3).for_each(|_| complete_stage(&mut rig));
    assert_eq!(stage(&rig), None);
}

#[test]
fn a_snapshot_has_the_progress() {
    let mut rig = begun();
    confirm(&mut rig, "n1");
    let cluster = rig.cluster();
    let restored = Cluster::restore(&cluster.name, &cluster.snapshot(), cluster.cib.policy.clone());
    assert_eq!(restored.unwrap().rotation(), cluster.rotation());
}
