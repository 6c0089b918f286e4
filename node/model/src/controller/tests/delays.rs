//! Attributes that an agent sets with a delay.

use super::*;

fn set(sim: &mut Sim, node: &str) {
    sim.propose(Command::HoldAttribute {
        node: node.into(),
        name: "pingd".into(),
        value: Some("0".into()),
        delay_ms: Some(5_000),
    });
}

#[test]
fn one_plan_is_made_when_all_nodes_have_said_it() {
    let mut sim = Sim::running(&[&[], &[], &[]]);
    let before = sim.planned();
    for node in ["n1", "n2", "n3"] {
        set(&mut sim, node);
        sim.pass_time(4_000);
    }
    assert_eq!(sim.planned(), before);
    sim.pass_time(1_200);
    assert_eq!(sim.planned(), before + 1);
    sim.pass_time(20_000);
    assert_eq!(sim.planned(), before + 1);
    sim.assert_equal_states();
}

#[test]
fn the_next_leader_lets_it_wait_as_long_again() {
    let mut sim = Sim::running(&[&[], &[], &[]]);
    let before = sim.planned();
    set(&mut sim, "n2");
    sim.pass_time(4_000);
    sim.kill_controller(0);
    sim.elect(1);
    sim.pass_time(4_800);
    assert_eq!(sim.planned(), before);
    sim.pass_time(400);
    assert_eq!(sim.planned(), before + 1);
}
