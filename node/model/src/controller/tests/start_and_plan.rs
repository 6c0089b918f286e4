//! Tests when the leader makes a plan.

use super::*;

#[test]
fn a_starting_cluster_plans_when_all_its_nodes_are_there() {
    let mut sim = Sim::new(&[&story()]);
    sim.elect(0);
    sim.configure();
    sim.boot("n1", 1);
    sim.boot("n2", 1);
    sim.pass_time(5_000);
    assert_eq!(sim.planned(), 0, "n3 may be on its way");
    sim.boot("n3", 1);
    assert_eq!(sim.planned(), 1);
    assert_eq!(sim.running_orders(), ["1:1", "1:2", "1:3"]);
}

#[test]
fn a_starting_cluster_does_not_wait_for_ever() {
    let mut sim = Sim::new(&[&[]]);
    sim.elect(0);
    sim.configure();
    sim.boot("n1", 1);
    sim.pass_time(19_000);
    assert_eq!(sim.planned(), 0);
    sim.pass_time(2_000);
    assert_eq!(sim.planned(), 1);
}

/// A node whose executor was started again is taken for empty until it is probed; what depends on
/// what runs there, or is better off on an empty node, must not be stopped because of that, nor
/// anything be promoted that may be promoted there.
#[test]
fn nothing_is_ended_or_promoted_before_it_is_known_what_runs() {
    let first = [
        probe("a_monitor_0", "n3", &[]),
        step("b_stop_0", "n1", &[]),
        step("c_start_0", "n2", &[]),
        step("d_promote_0", "n2", &[]),
    ];
    let mut sim = Sim::running(&[&first, &[]]);
    assert_eq!(sim.running_orders(), ["1:1", "1:3"]);
    sim.end("n3", "1:1", 7);
    assert_eq!(sim.running_orders(), ["1:2", "1:3", "1:4"], "it is as was thought");

    let mut sim = Sim::running(&[&first, &[]]);
    sim.end("n2", "1:3", 0);
    sim.end("n3", "1:1", 0);
    assert_eq!(sim.planned(), 2, "a runs: what is to be done is another thing");
    assert!(!sim.ran().contains("1:2"));
}

#[test]
fn a_failed_monitor_becomes_a_plan() {
    let first = [step("a_start_0", "n1", &[]), step("a_monitor_10000", "n1", &[0])];
    let mut sim = Sim::running(&[&first, &[step("a_stop_0", "n1", &[])]]);
    sim.end("n1", "1:1", 0);
    sim.end("n1", "1:2", 0);
    sim.pass_time(10_000);
    sim.end("n1", "", 0);
    assert_eq!(sim.planned(), 1, "all is well");
    sim.pass_time(10_000);
    sim.end("n1", "", 7);
    assert_eq!(sim.planned(), 2);
    assert_eq!(sim.running_orders(), ["2:1"]);
    assert!(sim.events.iter().any(|event| matches!(event, What::Observed { .. })));
}

#[test]
fn fencing_without_a_device_fails_and_is_tried_again_later_and_later() {
    let fence = [cluster_step("stonith", "n3", &[])];
    // Other actions are done meanwhile.
    let more = [cluster_step("stonith", "n3", &[]), step("db_stop_0", "n1", &[])];
    let mut sim = Sim::running(&[&fence, &more, &fence, &fence, &fence, &fence, &fence, &fence]);
    let failed = |sim: &Sim| {
        let done = |event: &&What| matches!(event, What::Done { expected: false, .. });
        sim.events.iter().filter(done).count()
    };
    assert_eq!(failed(&sim), 1, "no device: that is a failure");
    assert_eq!(sim.planned(), 2);
    assert_eq!(sim.running_orders(), ["2:2"]);
    sim.end("n1", "2:2", 0);
    sim.pass_time(100);
    assert_eq!(failed(&sim), 1);
    sim.pass_time(1_000);
    assert_eq!((failed(&sim), sim.planned()), (2, 3));
    for failures in [3, 4] {
        sim.pass_time(1_100);
        assert_eq!(failed(&sim), failures);
    }
    sim.pass_time(1_100);
    assert_eq!(failed(&sim), 4, "the pause has doubled");
    sim.pass_time(1_000);
    assert_eq!(failed(&sim), 5);
    // A change that may have fixed it is a reason not to wait.
    sim.configure();
    assert_eq!(failed(&sim), 6);
}

#[test]
fn an_action_that_nobody_knows_fails_and_does_not_hang() {
    let sim = Sim::running(&[&[cluster_step("levitate", "n1", &[])], &[]]);
    assert_eq!(sim.planned(), 2);
    let reason = &sim.leading().cluster().history().find(2).unwrap().reason;
    assert!(reason.contains("levitate"), "{reason}");
}

#[test]
fn a_plan_waits_until_nothing_has_happened_for_a_while() {
    let mut sim = Sim::new(&[&[], &[]]);
    sim.elect(0);
    sim.configure_as(
        "<cib><configuration><crm_config><cluster_property_set id='o'>
         <nvpair id='d' name='transition-delay' value='5s'/></cluster_property_set></crm_config>
         <nodes><node id='1' uname='n1'/></nodes><resources/><constraints/></configuration><status/></cib>",
    );
    sim.boot("n1", 1);
    sim.pass_time(4_000);
    assert_eq!(sim.planned(), 0);
    sim.propose(Command::SetAttribute {
        node: "n1".into(),
        name: "ping".into(),
        value: Some("1".into()),
        lifetime: Lifetime::Transient,
    });
    sim.pass_time(4_000);
    assert_eq!(sim.planned(), 0, "something else happened");
    sim.pass_time(1_100);
    assert_eq!(sim.planned(), 1);
}

#[test]
fn a_plan_is_made_again_after_the_recheck_interval_even_if_nothing_happens() {
    let mut sim = Sim::running(&[&[], &[]]);
    assert_eq!(sim.planned(), 1);
    sim.pass_time(14 * 60_000);
    assert_eq!(sim.planned(), 1);
    sim.pass_time(60_000);
    assert_eq!(sim.planned(), 2, "15 minutes, unless configured otherwise");
    sim.pass_time(60_000);
    assert_eq!(sim.planned(), 2);
}
