//! Records that the log does not accept, and the versions of controllers.

use super::super::testing::settings;
use super::*;

#[test]
fn a_lost_proposal_is_made_again() {
    let mut sim = Sim::running(&[&[step("a_start_0", "n1", &[])]]);
    // The report reaches the leader, but the log does not take it.
    sim.log_refuses = true;
    sim.end("n1", "1:1", 0);
    assert!(!sim.leading().cluster().transition().unwrap().is_over());
    sim.log_refuses = false;
    sim.pass_time(100);
    assert!(sim.leading().cluster().transition().unwrap().is_over(), "it was told again");
}

#[test]
fn a_log_that_takes_nothing_is_not_stormed() {
    let steps = ["n1", "n2", "n3"].map(|node| step("a_monitor_0", node, &[]));
    let mut sim = Sim::running(&[&steps]);
    sim.log_refuses = true;
    for (node, order) in [("n1", "1:1"), ("n2", "1:2"), ("n3", "1:3")] {
        sim.end(node, order, 0);
    }
    for _ in 0..20 {
        sim.pass_time(50);
    }
    assert!(!sim.leading().cluster().transition().unwrap().is_over());
    sim.log_refuses = false;
    sim.pass_time(100);
    assert!(sim.leading().cluster().transition().unwrap().is_over());
}

#[test]
fn a_request_is_declined_while_the_log_takes_nothing() {
    let mut sim = Sim::running(&[&[step("a_start_0", "n1", &[])]]);
    sim.log_refuses = true;
    sim.end("n1", "1:1", 0);
    let effects = sim.submit(0, Command::ForgetFencings { node: None });
    assert!(matches!(effects[..], [Effect::Declined { .. }]), "{effects:?}");
}

#[test]
fn a_record_that_is_proposed_twice_counts_once() {
    let mut sim = Sim::running(&[&[step("a_start_0", "n1", &[])]]);
    let effects = sim.submit(0, Command::ForgetFencings { node: None });
    let before = sim.events.len();
    for effect in effects {
        if let Effect::Propose(record) = effect {
            sim.append(&record);
        }
    }
    assert_eq!(sim.events.len(), before);
    sim.end("n1", "1:1", 0);
    assert!(sim.leading().cluster().transition().unwrap().is_over());
    sim.assert_equal_states();
}

/// Half of a group goes on without the rest only if all are known to understand that: two machines
/// may need it right after they were joined.
#[test]
fn the_first_leader_hears_at_once_what_a_controller_understands() {
    let policy: Arc<dyn Policy> = Scripted::new(Vec::new());
    let mut controller = Controller::new(settings(1), policy);
    let now = Moment { monotonic_ms: 10_000, at: 1_000, utc_offset: 0 };
    let mut says = |input| {
        let effects = controller.step(now, input).expect("a well-formed input");
        effects.iter().any(|effect| {
            matches!(effect, Effect::Forward(it) if matches!(it.command, Command::Understands { .. }))
        })
    };
    let voters = [1].into();
    assert!(says(Input::Members { index: 1, voters }), "no leader accepts it yet");
    assert!(!says(Input::Tick), "not again at once");
    assert!(says(Input::Quorum { has: true }));
}

#[test]
fn a_controller_that_is_still_reading_its_log_does_not_raise_a_held_level() {
    for (hold, expected) in [("true", VERSION - 1), ("ture", VERSION - 1), ("false", VERSION)] {
        let mut sim = Sim::of(1, |settings| {
            Controller::new(settings, Scripted::new(Vec::new())).of_versions(VERSION - 1, VERSION)
        });
        let cib = format!(
            "<cib><configuration><crm_config><cluster_property_set id='options'>
            <nvpair id='hold' name='hold-level' value='{hold}'/></cluster_property_set></crm_config></configuration></cib>"
        );
        // The hold is in the log before everything that this process submits.
        sim.deliver(0, Input::Members { index: 0, voters: [1].into() });
        sim.commit(Command::ReplaceConfig { expected: None, cib: cib.into() });
        sim.elect(0);
        sim.pass_time(1_000);
        assert_eq!(sim.leading().cluster().versions().level(), expected, "{hold}");
    }
}

#[test]
fn a_leader_promotes_only_a_learner_that_has_announced_the_leaders_version() {
    let mut sim = Sim::with(vec![Scripted::new(Vec::new())]);
    let members = || Input::Members { index: 0, voters: [1].into() };
    sim.deliver(0, members());
    sim.elect(0);
    assert!(!sim.leading().may_promote(2), "old learners are silent");
    for version in [VERSION - 1, VERSION] {
        sim.propose(Command::Understands { controller: 2, version });
        assert_eq!(sim.leading().may_promote(2), version == VERSION);
    }
    sim.deliver(0, members());
    assert!(!sim.leading().may_promote(2), "its program may have changed");
}

#[test]
fn a_learner_stops_as_soon_as_the_level_exceeds_its_version() {
    let older = VERSION - 1;
    let of_version = move |settings, knows| {
        Controller::new(settings, Scripted::new(Vec::new())).of_versions(older, knows)
    };
    let members = || Input::Members { index: 0, voters: [1].into() };
    let mut sim = Sim::of(1, move |settings| of_version(settings, VERSION));
    sim.deliver(0, members());
    sim.elect(0);
    sim.pass_time(1_000);
    let mut learner = of_version(settings(2), older);
    learner.step(sim.now(), members()).expect("the same level");
    let stopped = sim.records().try_for_each(|input| learner.step(sim.now(), input).map(drop));
    assert!(matches!(stopped, Err(ControllerError::TooOld { level: VERSION, .. })), "{stopped:?}");
}
