//! Commands that the log does not accept.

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

/// Each refusal may ask one executor for its reports again, but not at once: what they all say then
/// is refused as well, and there would be no end to it.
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
fn a_refusal_of_what_got_into_the_log_by_another_way_holds_nothing_up() {
    let mut sim = Sim::running(&[&[step("a_start_0", "n1", &[])]]);
    sim.end("n1", "1:1", 0);
    // It was proposed twice: the second one was applied before the first was refused.
    let report = crate::orders::Report {
        sequence: 1,
        key: OrderKey { transition: 1, action: 1 },
        repeated: false,
        resource: "a".into(),
        task: "start".into(),
        interval_ms: 0,
        outcome: Outcome::new(ResultCode(0), Status::Done, ""),
    };
    let refused = Command::Report { node: "n1".into(), journal: 1, report };
    sim.deliver(0, Input::NotProposed(refused));
    sim.configure();
    assert_eq!(sim.planned(), 1);
    sim.pass_time(1_000);
    assert_eq!(sim.planned(), 2);
}

#[test]
fn a_proposal_that_vanished_is_made_again() {
    let mut sim = Sim::running(&[&[step("a_start_0", "n1", &[])]]);
    sim.log_swallows = true;
    sim.end("n1", "1:1", 0);
    sim.log_swallows = false;
    sim.pass_time(1_000);
    assert!(!sim.leading().cluster().transition().unwrap().is_over());
    for _ in 0..3 {
        sim.pass_time(1_000);
    }
    assert!(sim.leading().cluster().transition().unwrap().is_over(), "it was told again");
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
            matches!(effect, Effect::Propose(entry) if matches!(entry.command, Command::Understands { .. }))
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
        let policy: Arc<dyn Policy> = Scripted::new(Vec::new());
        let mut controller = Controller::new(settings(1), policy).of_versions(VERSION - 1, VERSION);
        let now = Moment { monotonic_ms: 10_000, at: 1_000, utc_offset: 0 };
        let cib = format!(
            "<cib><configuration><crm_config><cluster_property_set id='options'>
            <nvpair id='hold' name='hold-level' value='{hold}'/></cluster_property_set></crm_config></configuration></cib>"
        );
        // The hold is in the log before everything that this process proposes.
        let command = Command::ReplaceConfig { expected: None, cib: cib.into() };
        let mut log = vec![Submission::new(now.at, command)];
        let mut input = Input::Members { index: 1, voters: [1].into() };
        for index in 2.. {
            for effect in controller.step(now, input).expect("a well-formed input") {
                log.extend(if let Effect::Propose(entry) = effect { Some(entry) } else { None });
            }
            let Some(entry) = log.get(index as usize - 2) else { break };
            input = Input::Committed { index, data: entry.encode() };
        }
        assert_eq!(controller.cluster().versions().level(), expected, "{log:?}");
    }
}

#[test]
fn a_leader_promotes_only_a_learner_that_has_announced_the_leaders_version() {
    let policy: Arc<dyn Policy> = Scripted::new(Vec::new());
    let mut leader = Controller::new(settings(1), policy);
    let now = Moment { monotonic_ms: 10_000, at: 1_000, utc_offset: 0 };
    let mut may_promote_after = |input| {
        leader.step(now, input).expect("a well-formed input");
        leader.may_promote(2)
    };
    let announcement = |index, version| {
        let command = Command::Understands { controller: 2, version };
        Input::Committed { index, data: Submission::new(now.at, command).encode() }
    };
    assert!(!may_promote_after(Input::Members { index: 1, voters: [1].into() }));
    assert!(!may_promote_after(Input::Role { leads: true, term: 1 }), "old learners are silent");
    assert!(!may_promote_after(announcement(2, VERSION - 1)));
    assert!(may_promote_after(announcement(3, VERSION)));
    let changed = Input::Members { index: 4, voters: [1].into() };
    assert!(!may_promote_after(changed), "its program may have changed");
}

#[test]
fn a_learner_stops_as_soon_as_the_level_exceeds_its_version() {
    let policy: Arc<dyn Policy> = Scripted::new(Vec::new());
    let older = VERSION - 1;
    let mut learner = Controller::new(settings(2), policy).of_versions(older, older);
    let now = Moment { monotonic_ms: 10_000, at: 1_000, utc_offset: 0 };
    learner.step(now, Input::Members { index: 1, voters: [1].into() }).expect("the same level");
    let command = Command::Understands { controller: 1, version: VERSION };
    let data = Submission::new(now.at, command).encode();
    let stopped = learner.step(now, Input::Committed { index: 2, data });
    assert!(matches!(stopped, Err(ControllerError::TooOld { level: VERSION, .. })), "{stopped:?}");
}
