//! Loops end: actions that keep failing, and nodes that are fenced whenever they return.

use lockstep_engine::parse::{Document, Limits};

use super::*;
use crate::controller::testing::loops::*;
use crate::policy::Engine;

#[test]
fn an_action_that_keeps_failing_is_repeated_with_growing_pauses() {
    let mut sim = started(CIB);
    assert_eq!(fail_starts(&mut sim, 1), 3);
    assert_eq!(fail_starts(&mut sim, 63), 6, "after 1, 2, 4, 8, 16 and 32 s");
    assert_eq!(fail_starts(&mut sim, 600), 10, "once a minute");
    assert!(sim.planned() < 25, "{} plans", sim.planned());
    assert_eq!(runs_on(&sim, "web"), ["n3"]);
    assert_eq!(Vec::from_iter(sim.leading().repeated().iter().map(|one| one.count)), [19]);
    sim.pass_time(60_000);
    sim.play();
    assert_eq!(runs_on(&sim, "db"), ["n1"]);
    assert_eq!(sim.leading().repeated(), []);
}

#[test]
fn urgent_work_does_not_wait_for_a_pause() {
    let pausing = || {
        let mut sim = started(CIB);
        fail_starts(&mut sim, 65);
        assert!(!sim.runs("start"));
        sim
    };
    let mut sim = pausing();
    sim.power_off("n3");
    sim.pass_time(1_100);
    assert!(sim.runs("fence"), "a lost node");

    let mut sim = pausing();
    sim.propose(cleanup(Some("db"), None));
    sim.play();
    assert_eq!(runs_on(&sim, "db"), ["n1"], "a repair");

    let mut sim = pausing();
    sim.propose(Command::Disable { resource: "web".into() });
    fail_starts(&mut sim, 1);
    assert_eq!(runs_on(&sim, "web"), [""; 0], "a change");
}

#[test]
fn plans_that_succeed_and_never_get_anywhere_are_slowed_down() {
    let again = [step("db_stop_0", "n1", &[])];
    let mut sim = Sim::running(&[again.as_slice(); 20]);
    let mut stops = 0;
    while sim.runs("stop") {
        stops += 1;
        // The agent sets an attribute, which calls for the next plan.
        let (node, name, value) = ("n1".into(), "score".into(), Some(format!("{stops}")));
        sim.propose(Command::SetAttribute { node, name, value, lifetime: Lifetime::Transient });
        sim.play_one();
    }
    assert_eq!(stops, 10);
    sim.pass_time(1_000);
    assert!(sim.runs("stop"));
}

#[test]
fn after_the_third_fencing_for_one_cause_a_node_stays_up_and_idle() {
    let mut sim = held();
    let before = (sim.ran(), sim.planned());
    for incarnation in 5..7 {
        boot_broken(&mut sim, incarnation);
        sim.pass_time(5_000);
        // The next leader has only the log.
        sim.elect(1);
        sim.pass_time(5_000);
    }
    assert_eq!((sim.ran(), sim.planned()), before);
    assert!(!is_online(&sim, "n2"));
    assert_eq!(runs_on(&sim, "db"), ["n1"]);
    let saved = sim.leading().cluster().snapshot();
    assert!(Cluster::restore("test", &saved, Arc::new(Engine)).unwrap().is_held("n2"));
    sim.assert_equal_states();
}

#[test]
fn only_a_cleanup_of_a_held_node_lets_it_in() {
    for (resource, node, admits) in CLEANUPS {
        let mut sim = held();
        sim.boot("n2", 5);
        sim.propose(cleanup(resource, node));
        sim.play();
        assert_eq!(is_online(&sim, "n2"), admits, "{resource:?} on {node:?}");
    }
}

#[test]
fn losses_hold_a_node_only_if_it_never_got_back_to_work() {
    for recovers in [true, false] {
        let mut sim = settled();
        for incarnation in 2..5 {
            sim.power_off("n2");
            sim.pass_time(1_100);
            sim.play();
            sim.boot("n2", incarnation);
            if recovers {
                sim.play();
            }
        }
        assert_eq!(fencings(&sim), 3);
        assert_eq!(is_online(&sim, "n2"), recovers);
    }
}

#[test]
fn a_node_that_comes_up_while_it_is_being_fenced_is_fenced_once() {
    let mut sim = settled();
    sim.power_off("n3");
    sim.pass_time(1_100);
    sim.boot("n3", 2);
    // The device cuts the power, and reports that.
    sim.power_off("n3");
    sim.play();
    assert_eq!(runs_on(&sim, "web").len(), 1, "its services do not wait");
    sim.pass_time(5_000);
    sim.play();
    assert_eq!(fencings(&sim), 1);
}

#[test]
fn a_node_that_restarts_during_its_fencing_does_not_stay_online_while_it_waits() {
    let mut sim = settled();
    sim.propose(Command::Fence { node: "n3".into(), action: None });
    sim.power_off("n3");
    sim.boot("n3", 2);
    sim.pass_time(500);
    assert!(sim.fencing_of("n3").is_some(), "the device is still at work");
    assert!(!is_online(&sim, "n3"));
    sim.play();
    assert_eq!((is_online(&sim, "n3"), fencings(&sim)), (true, 1));
}

#[test]
fn a_node_that_is_back_before_the_result_of_its_fencing_joins_after_it() {
    let mut sim = settled();
    sim.power_off("n3");
    sim.pass_time(1_100);
    sim.boot("n3", 2);
    assert!(!is_online(&sim, "n3"));
    sim.play();
    assert_eq!((runs_on(&sim, "web"), fencings(&sim)), (vec!["n3".to_owned()], 1));
}

#[test]
fn a_node_joins_only_after_each_connected_executor_has_ended_its_fencing() {
    let mut sim = settled();
    sim.power_off("n3");
    sim.pass_time(1_100);
    let (first, order) = sim.fencing_of("n3").expect("a fencing");
    let second = if first == "n1" { "n2" } else { "n1" };
    sim.disconnect(|_, node| node == first);
    sim.pass_time(100);
    assert!(sim.find_agent(|node, it| node == second && it.task == "fence").is_some());
    sim.boot("n3", 2);
    sim.end(&first, &order, 1);
    (0..3).for_each(|controller| sim.connect(controller, &first));
    // The next attempt is due after a second.
    (0..5).for_each(|_| drop(sim.pass_time(100)));
    assert!(!is_online(&sim, "n3"));
    sim.play_but("");
    assert!(is_online(&sim, "n3"));
}

#[test]
fn one_of_two_voters_is_fenced_when_it_has_lost_its_vote_or_that_takes_too_long() {
    let voting =
        |nodes: &[&str]| Input::VotingNodes { nodes: nodes.iter().map(|&n| n.into()).collect() };
    for loses_vote in [true, false] {
        let mut sim = settled();
        sim.deliver(0, voting(&["n1", "n2"]));
        sim.propose(Command::Fence { node: "n2".into(), action: None });
        sim.pass_time(2_000);
        assert!(!sim.runs("fence"));
        assert_eq!(sim.leading().voter_to_be_fenced(), Some("n2"));
        if loses_vote {
            sim.deliver(0, voting(&["n1"]));
        } else {
            sim.pass_time(1_000);
        }
        assert!(sim.runs("fence"));
    }
}

#[test]
fn a_service_that_fails_after_each_start_is_restarted_with_growing_pauses() {
    let monitor = r#"type="Dummy"><operations><op id="m" name="monitor" interval="60s"/></operations></primitive>"#;
    let mut sim = started(&CIB.replacen(r#"type="Dummy"/>"#, monitor, 1));
    let mut seconds = Vec::new();
    for second in 0..40 {
        let failed = sim.play_failing(|_, operation| operation.interval_ms > 0);
        seconds.extend(std::iter::repeat_n(second, failed));
        sim.pass_time(1_000);
    }
    assert!(seconds.len() <= 8 && seconds.last() > Some(&30), "{seconds:?}");
    let left = sim.leading().cluster().leftover().expect("commands need not wait for it");
    assert!(left.resources.contains("db") && !left.resources.contains("web"));
}

#[test]
fn a_restart_pauses_no_longer_than_a_monitor_would_take_to_notice_the_crash() {
    for (interval, pause_s) in [("1s", 10), ("20s", 20)] {
        let monitor = format!(
            r#"type="Dummy"><operations><op id="m" name="monitor" interval="{interval}"/></operations></primitive>"#
        );
        let mut sim = started(&CIB.replacen(r#"type="Dummy"/>"#, &monitor, 1));
        for _ in 0..40 {
            sim.pass_time(1_000);
            sim.play_failing(|_, operation| operation.interval_ms > 0);
        }
        assert_eq!(sim.leading().repeated()[0].pause_s, pause_s);
    }
}

#[test]
fn a_pause_keeps_no_service_down_that_is_ordered_after_it() {
    let monitor = |id| {
        format!(
            r#"type="Dummy"><operations><op id="{id}" name="monitor" interval="60s"/></operations></primitive>"#
        )
    };
    let monitored = ["m1", "m2"]
        .iter()
        .fold(CIB.to_owned(), |cib, id| cib.replacen(r#"type="Dummy"/>"#, &monitor(id), 1));
    for kind in ["Optional", "Mandatory"] {
        let order =
            format!(r#"<rsc_order id="o" first="db" then="web" kind="{kind}"/></constraints>"#);
        let mut sim = started(&monitored.replace("</constraints>", &order));
        let fail = |sim: &mut Sim, seconds, failing: &[&str]| {
            for _ in 0..seconds {
                sim.play_failing(|_, it| it.interval_ms > 0 && failing.contains(&&*it.resource));
                sim.pass_time(1_000);
            }
        };
        fail(&mut sim, 40, &["db"]);
        assert_eq!(sim.leading().repeated()[0].pause_s, 32, "{kind}");
        fail(&mut sim, 1, &["db", "web"]);
        fail(&mut sim, 2, &["db"]);
        assert_eq!(runs_on(&sim, "web").len(), 1, "{kind}");
    }
}

#[test]
fn a_pause_stops_no_later_member_of_a_group_and_holds_up_no_earlier_one() {
    let member = |id| {
        format!(
            r#"<primitive id="{id}" class="ocf" provider="lockstep" type="Dummy">
            <operations><op id="{id}-m" name="monitor" interval="60s"/></operations></primitive>"#
        )
    };
    let group =
        format!(r#"<group id="g">{}</group></resources>"#, ["a", "b", "c"].map(member).concat());
    let mut sim = started(&CIB.replace("</resources>", &group));
    let crash = |sim: &mut Sim, resource: &str| {
        let (resource, failure) = (resource.to_owned(), Some("it answers 503".to_owned()));
        let node = runs_on(sim, &resource).remove(0);
        sim.step_node(&node, crate::executor::Input::Checked { resource, failure });
    };
    let pass = |sim: &mut Sim, seconds| {
        for _ in 0..seconds {
            sim.play_failing(|_, it| it.interval_ms > 0 && it.resource == "b");
            sim.pass_time(1_000);
        }
    };
    sim.play();
    crash(&mut sim, "b");
    pass(&mut sim, 40);
    assert!(sim.leading().repeated().iter().any(|it| it.resource == "b" && it.pause_s >= 16));
    assert_eq!(runs_on(&sim, "c").len(), 1);
    crash(&mut sim, "a");
    pass(&mut sim, 2);
    let node = runs_on(&sim, "a").remove(0);
    assert!(!sim.leading().cluster().cib.has_failed(&node, "a"));
}

#[test]
fn a_crashing_service_gets_no_pause_while_the_cures_only_warn() {
    let monitor = r#"type="Dummy"><operations><op id="m" name="monitor" interval="60s"/></operations></primitive>"#;
    let mut cib = Document::parse(
        CIB.replacen(r#"type="Dummy"/>"#, monitor, 1).as_bytes(),
        &Limits::default(),
    )
    .unwrap();
    crate::edit::option::set(&mut cib, "cure-policy", "warn");
    let mut sim = started(&cib.to_xml());
    let left = std::cell::Cell::new(20_u32);
    let failed = sim
        .play_failing(|_, it| it.interval_ms > 0 && left.replace(left.get().saturating_sub(1)) > 0);
    assert_eq!(failed, 20);
}

#[test]
fn a_node_that_joins_ends_one_pause_of_a_crashing_service() {
    let monitor = r#"type="Dummy"><operations><op id="m" name="monitor" interval="60s"/></operations></primitive>"#;
    let mut sim = started(&CIB.replacen(r#"type="Dummy"/>"#, monitor, 1));
    let crashes_in = |sim: &mut Sim, seconds| {
        let mut second = |_| {
            sim.pass_time(1_000);
            sim.play_failing(|_, operation| operation.interval_ms > 0)
        };
        (0..seconds).map(&mut second).sum::<usize>()
    };
    crashes_in(&mut sim, 40);
    sim.boot("n2", 2);
    assert_eq!(crashes_in(&mut sim, 20), 1);
}

#[test]
fn a_start_that_no_plan_reaches_for_a_minute_is_overdue() {
    let stuck = [probe("fs_monitor_0", "n2", &[]), step("db_start_0", "n1", &[0])];
    let mut sim = Sim::running(&[stuck.as_slice(); 4]);
    let overdue = |sim: &Sim| {
        let all = sim.leading().overdue(sim.now()).into_iter();
        Vec::from_iter(all.map(|it| (it.resource, it.plans, it.waits_for)))
    };
    for plan in 1..=2 {
        assert_eq!(overdue(&sim), []);
        sim.pass_time(31_000);
        sim.end("n2", &format!("{plan}:1"), 1);
    }
    assert_eq!(overdue(&sim), [("db".into(), 3, Some("the probe of fs on n2".into()))]);
    sim.play();
    assert_eq!(overdue(&sim), []);
}
