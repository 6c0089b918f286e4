use std::sync::Arc;

use crate::cluster::command::VERSION;
use crate::controller::testing::{Sim, settings};
use crate::controller::{ByHand, Controller, Effect, Input, Patience};
use crate::policy::Engine;
use lockstep_base::moment::Moment;

/// A new group of three. The second controller knows this version, and the third has not started.
fn group(version: u16) -> Sim {
    let mut sim = Sim::of(3, move |settings| {
        let knows = if settings.id == 2 { version } else { VERSION };
        Controller::new(settings, Arc::new(Engine)).of_versions(0, knows)
    });
    sim.kill_controller(2);
    sim.upgrade();
    sim.elect(0);
    sim.pass_time(1_000);
    sim
}

fn level_with(version: u16) -> u16 {
    let sim = group(version);
    assert!(sim.leading().is_in_charge());
    sim.leading().cluster().versions().level()
}

#[test]
fn a_new_group_does_not_wait_for_a_founder_that_has_never_started() {
    assert_eq!(level_with(VERSION), VERSION);
}

#[test]
fn a_new_group_does_not_leave_an_older_founder_behind() {
    assert_eq!(level_with(VERSION - 1), VERSION - 1);
}

#[test]
fn a_founder_can_go_on_by_force_before_its_group_has_a_level() {
    let mut founder =
        Controller::new(settings(1), Arc::new(Engine)).on_node("n1", Patience::default());
    let mut step = |input| founder.step(Moment::default(), input).unwrap();
    step(Input::Members { index: 1, voters: [1, 2, 3].into() });
    step(Input::Quorum { has: false });
    let effects = step(Input::ByHand(ByHand::GoOn));
    assert!(
        effects.contains(&Effect::PrepareTakeOver { basis: crate::controller::Basis::Force }),
        "{effects:?}"
    );
}
