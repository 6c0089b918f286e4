//! Stops nodes and whole clusters, with real cores and the real engine.

mod machines;

use super::*;
use machines::{Machines, START_MS};

const POLICIES: [&str; 5] = ["stop", "freeze", "ignore", "demote", "fence"];

fn all_facts() -> impl Iterator<Item = Facts> {
    let states = [Services::Running, Services::Stopped, Services::Stuck("why".into())];
    states.into_iter().flat_map(|services| {
        (0..32).map(move |bits| Facts {
            services: services.clone(),
            is_online: bits & 1 != 0,
            is_alone: bits & 2 != 0,
            is_overdue: bits & 4 != 0,
            others_leave: bits & 8 != 0,
            others_may_follow: bits & 16 != 0,
        })
    })
}

#[test]
fn every_decision_keeps_the_rules_of_a_departure() {
    for facts in all_facts() {
        let next = facts.clone().decide();
        let (has_stopped, waits) =
            (facts.services == Services::Stopped, matches!(next, Departure::Waits(_)));
        let is_of_use = facts.is_online || facts.others_leave || facts.others_may_follow;
        let rules = [
            (has_stopped || next != Departure::Done, "success means that all has stopped"),
            (!has_stopped || !matches!(next, Departure::GivesUp(_)), "a stopped node succeeds"),
            (!facts.is_overdue || !waits, "waiting ends"),
            (
                facts.services != Services::Running || facts.is_overdue || waits,
                "stops get their time",
            ),
            (
                !has_stopped || waits == (is_of_use && !facts.is_alone && !facts.is_overdue),
                "a stopped node votes exactly as long as that helps",
            ),
        ];
        for (holds, rule) in rules {
            assert!(holds, "{rule}: {facts:?} leads to {next:?}");
        }
    }
}

#[test]
fn a_whole_cluster_stops_in_every_order_under_every_policy() {
    let orders: [&[usize]; 5] = [&[0, 1], &[1, 0], &[0, 1, 2], &[1, 2, 0], &[2, 0, 1]];
    for (order, policy) in orders.iter().flat_map(|order| POLICIES.map(|policy| (order, policy))) {
        // At once, nearly at once, and one by one: before and after the last node has applied the policy.
        for gap_ms in [0, 1_000, 7_000, 20_000] {
            let case = format!("{order:?} {policy} {gap_ms}");
            let mut machines = Machines::running(order.len(), policy);
            for at in *order {
                machines.pass(gap_ms);
                machines.stop(*at);
            }
            machines.pass(12_000);
            for at in *order {
                assert_eq!(machines.end_of(*at), Some((Departure::Done, true)), "{case}");
                assert!(machines.is_quiet(*at), "{case}");
            }
            assert_eq!(machines.fencings, [""; 0], "{case}");
            // The next start fences a missing node only if the log expects it.
            let is_last_alone = order.len() == 3 && gap_ms > TOGETHER_MS;
            assert_eq!(machines.expected(), usize::from(is_last_alone), "{case}");
        }
    }
}

#[test]
fn half_of_four_nodes_are_fenced_only_if_one_of_them_was_lost() {
    for (stopped, lost) in [(&[2, 3][..], &[][..]), (&[2], &[3]), (&[], &[2, 3])] {
        let mut machines = Machines::running(4, "stop");
        for at in stopped {
            machines.stop(*at);
            machines.pass(7_000);
        }
        machines.cut_power(lost);
        machines.pass(20_000);
        assert_eq!(machines.fencings.is_empty(), lost.is_empty(), "{stopped:?} {lost:?}");
    }
}

#[test]
fn a_node_without_quorum_stops_its_services_in_their_order() {
    for policy in POLICIES {
        let mut machines = Machines::running(3, policy);
        machines.cut_power(&[1, 2]);
        machines.stop(0);
        machines.pass(6_000);
        assert_eq!(machines.ran(0), ["stop web", "demote db", "stop db"], "{policy}");
        assert_eq!(machines.end_of(0), Some((Departure::Done, true)), "{policy}");
    }
}

#[test]
fn a_node_without_quorum_stops_its_services_however_much_of_the_log_it_has_missed() {
    for entries in 0..Machines::running(3, "ignore").log_length() {
        let mut machines = Machines::running(3, "ignore");
        machines.cut_power(&[1, 2]);
        machines.restart_behind(0, entries);
        machines.stop(0);
        machines.pass(8_000);
        assert_eq!(machines.end_of(0), Some((Departure::Done, true)), "{entries}");
        assert!(machines.is_quiet(0), "{entries}: {:?}", machines.ran(0));
    }
}

#[test]
fn unmanaged_services_are_left_running_only_by_a_controller_that_has_missed_no_plan() {
    for has_missed_end_of_maintenance in [false, true] {
        let mut machines = Machines::running(3, "ignore");
        machines.set(0, "maintenance", "true");
        machines.pass(2_000);
        let entries = machines.log_length();
        if has_missed_end_of_maintenance {
            machines.set(0, "maintenance", "false");
            // So that a later plan has an order for the first machine.
            machines.set(1, "master-db", "99");
            machines.pass(4_000);
        }
        machines.cut_power(&[1, 2]);
        machines.restart_behind(0, entries);
        machines.stop(0);
        machines.pass(8_000);
        let end = machines.end_of(0);
        if has_missed_end_of_maintenance {
            assert!(matches!(end, Some((Departure::GivesUp(_), false))), "{end:?}");
        } else {
            assert_eq!(end, Some((Departure::Done, true)));
        }
    }
}

#[test]
fn the_death_of_the_executor_is_not_a_departure_however_much_of_the_log_is_missing() {
    for entries in 0..Machines::running(3, "ignore").log_length() {
        let mut machines = Machines::running(3, "ignore");
        machines.cut_power(&[1, 2]);
        machines.restart_behind(0, entries);
        machines.pass(100);
        machines.end_executor(0);
        machines.stop(0);
        machines.pass(8_000);
        let end = machines.end_of(0);
        assert!(matches!(end, Some((Departure::GivesUp(_), false))), "{entries}: {end:?}");
    }
}

#[test]
fn the_death_of_the_executor_is_not_a_departure_at_any_moment_of_leaving() {
    for ms in (0..2_000).step_by(200) {
        // n1 has the services, and n3 leads.
        for at in [0, 2] {
            let mut machines = Machines::running(3, "stop");
            machines.stop(at);
            machines.pass(ms);
            let has_left = machines.is_quiet(at);
            machines.end_executor(at);
            machines.pass(12_000);
            let is_done = machines.end_of(at) == Some((Departure::Done, true));
            assert_eq!(is_done, has_left, "n{} after {ms} ms", at + 1);
        }
    }
}

#[test]
fn a_former_leader_does_not_keep_another_node_from_stopping() {
    // n5 leads.
    let mut machines = Machines::running(5, "freeze");
    machines.cut_power(&[1, 2, 3]);
    machines.stop(0);
    machines.pass(8_000);
    assert_eq!(machines.end_of(0), Some((Departure::Done, true)));
}

#[test]
fn a_node_that_others_do_not_need_ends_at_once() {
    let mut machines = Machines::running(3, "stop");
    machines.stop(2);
    machines.pass(1_000);
    assert_eq!(machines.end_of(2), Some((Departure::Done, true)));
}

#[test]
fn a_leaving_node_waits_for_a_slow_start_elsewhere() {
    let mut machines = Machines::running(3, "stop");
    machines.slow = Some(("start", START_MS - 10_000));
    machines.move_web();
    machines.stop(2);
    machines.pass(START_MS - 20_000);
    assert_eq!(machines.end_of(2), None);
    machines.pass(20_000);
    assert_eq!(machines.end_of(2), Some((Departure::Done, true)));
}

#[test]
fn a_node_whose_stop_fails_gives_up_and_keeps_its_watchdog() {
    for lost in [&[][..], &[1, 2]] {
        let mut machines = Machines::running(3, "freeze");
        machines.codes.insert("stop web", 1);
        machines.cut_power(lost);
        machines.stop(0);
        machines.pass(70_000);
        assert!(matches!(machines.end_of(0), Some((Departure::GivesUp(_), false))), "{lost:?}");
        if !lost.is_empty() {
            assert_eq!(machines.ran(0), ["stop web"], "the database is still in use");
        }
    }
}

#[test]
fn nodes_leave_a_cluster_that_has_no_configuration() {
    let mut machines = Machines::unconfigured(3);
    (0..3).for_each(|at| machines.stop(at));
    machines.pass(1_000);
    assert!((0..3).all(|at| machines.end_of(at) == Some((Departure::Done, true))));
    assert_eq!(machines.expected(), 0);
}

#[test]
fn after_a_boot_only_what_runs_is_stopped() {
    for (probe_code, ran) in
        [(7, &[][..]), (1, &[]), (0, &["stop db"]), (8, &["demote db", "stop db"])]
    {
        let mut machines = Machines::running(3, "stop");
        machines.cut_power(&[0, 1, 2]);
        machines.codes.insert("probe db", probe_code);
        machines.boot(0);
        machines.pass(10_000);
        assert_eq!(machines.ran(0), [&["probe web", "probe db"], ran].concat(), "{probe_code}");
        assert_eq!(machines.fencings, [""; 0]);
        assert_eq!(machines.changed(0).stopped, ["db".into(), "web".into()].into());
    }
}

#[test]
fn only_a_failed_stop_makes_a_node_without_quorum_fence_itself() {
    for (policy, demote_code, stops) in
        [("stop", 7, true), ("stop", 1, true), ("demote", 7, false), ("demote", 1, true)]
    {
        let mut machines = Machines::running(3, policy);
        machines.codes.insert("demote db", demote_code);
        machines.cut_power(&[1, 2]);
        machines.pass(10_000);
        assert_eq!(machines.ran(0).contains(&"stop db"), stops, "{policy} {demote_code}");
        assert_eq!(machines.fencings, [""; 0], "{policy} {demote_code}");
    }
}

#[test]
fn an_instance_that_was_demoted_without_quorum_is_monitored() {
    let mut machines = Machines::running(3, "demote");
    machines.cut_power(&[1, 2]);
    machines.pass(45_000);
    assert_eq!(machines.ran(0), ["stop web", "demote db", "monitor db", "monitor db"]);
}

#[test]
fn a_node_without_quorum_shows_only_what_runs_in_its_partition() {
    for (policy, boots, shown) in [
        ("stop", false, "n1:"),
        ("demote", false, "n1: db Started"),
        ("freeze", false, "n1: web Started db Promoted"),
        ("stop", true, "n1:"),
        ("freeze", true, "n1:"),
    ] {
        let mut machines = Machines::running(3, policy);
        machines.cut_power(if boots { &[0, 1, 2] } else { &[1, 2] });
        if boots {
            machines.boot(0);
        }
        machines.pass(10_000);
        assert_eq!(machines.partition(0), [shown], "{policy} {boots}");
    }
}

#[test]
fn no_node_is_shown_as_lost_while_an_election_may_still_end() {
    let mut machines = Machines::running(3, "freeze");
    machines.cut_power(&[1, 2]);
    machines.pass(1_000);
    let own = "n1: web Started db Promoted";
    assert_eq!(machines.partition(0), [own, "n2: db Started", "n3: db Started"]);
    machines.pass(3_000);
    assert_eq!(machines.partition(0), [own]);
}
