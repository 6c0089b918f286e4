//! Stops nodes and whole clusters, with real cores and the real engine.

use lockstep_engine::time::Timestamp;

use super::*;
use crate::cluster::view;
use crate::controller::Input;
use crate::controller::testing::Sim;
use crate::sample::Sample;

const POLICIES: [&str; 5] = ["stop", "freeze", "ignore", "demote", "fence"];

/// The timeout of the start of `web`.
const START_MS: u64 = 200_000;

/// `web` runs beside the promoted instance of `db`, which prefers n1.
fn cib(policy: &str) -> String {
    format!(
        r#"<cib epoch="1" num_updates="0" admin_epoch="0" validate-with="pacemaker-4.0"><configuration><crm_config>
        <cluster_property_set id="o"><nvpair id="f" name="fencing-enabled" value="false"/>
        <nvpair id="q" name="no-quorum-policy" value="{policy}"/></cluster_property_set></crm_config><nodes/><resources>
        <primitive id="web" class="ocf" provider="p" type="T"><operations>
        <op id="s" name="start" interval="0" timeout="{START_MS}ms"/></operations></primitive>
        <clone id="dbs"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes>
        <primitive id="db" class="ocf" provider="p" type="T"><operations>
        <op id="u" name="monitor" interval="30s" role="Unpromoted"/></operations></primitive></clone>
        </resources><constraints>
        <rsc_order id="r" first="dbs" first-action="promote" then="web" then-action="start"/>
        <rsc_colocation id="c" rsc="web" with-rsc="dbs" with-rsc-role="Promoted" score="INFINITY"/>
        </constraints></configuration></cib>"#
    )
}

fn running(count: usize, policy: &str) -> Sim {
    let mut sim = Sim::machines(count);
    // Their arrival has added the nodes to the configuration.
    let nodes: String =
        (1..=count).map(|id| format!(r#"<node id="{id}" uname="n{id}"/>"#)).collect();
    let cib = cib(policy).replace("<nodes/>", &format!("<nodes>{nodes}</nodes>")).into();
    sim.commit(Command::ReplaceConfig { expected: None, cib });
    (0..count).for_each(|at| sim.set_attribute(at, "master-db", &(9 - at).to_string()));
    sim.run(4_000);
    let on_n1 = sim.services.iter().filter(|(node, _)| node == "n1");
    assert_eq!(on_n1.map(|(_, resource)| resource).collect::<Vec<_>>(), ["db", "web"]);
    assert_eq!(sim.promoted, [("n1".into(), "db".into())].into());
    sim.forget_operations();
    sim
}

/// The online nodes as a machine's tools show them, each with its services.
fn partition(sim: &Sim, at: usize) -> Vec<String> {
    let cib = sim.controller(at).partition(sim.now()).unwrap();
    let (resources, nodes) = view::present(&cib, Timestamp::utc(sim.now().at));
    let online = nodes.iter().filter(|node| node.online);
    let described = online.map(|node| {
        let here = resources.iter().filter_map(|resource| {
            let activity = resource.active.iter().find(|on| on.node == node.name)?;
            Some(format!(" {} {:?}", resource.id, activity.role))
        });
        format!("{}:{}", node.name, here.collect::<String>())
    });
    described.collect()
}

/// Number of nodes that have not left in order, according to the log.
fn expected_nodes(sim: &Sim) -> usize {
    let reader = sim.replay_log();
    let cluster = reader.cluster();
    cluster.nodes().keys().filter(|node| status::is_expected(cluster.cib(), node)).count()
}

fn all_facts() -> impl Iterator<Item = Facts> {
    let states = [Services::Running, Services::Stopped, Services::Stuck("why".into())];
    states.into_iter().flat_map(|services| {
        (0..64).map(move |bits| Facts {
            services: services.clone(),
            is_online: bits & 1 != 0,
            is_alone: bits & 2 != 0,
            is_overdue: bits & 4 != 0,
            others_leave: bits & 8 != 0,
            others_may_follow: bits & 16 != 0,
            others_may_return: bits & 32 != 0,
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
        let is_heard = !facts.is_alone || facts.is_online && facts.others_may_return;
        let rules = [
            (has_stopped || next != Departure::Done, "success means that all has stopped"),
            (!has_stopped || !matches!(next, Departure::GivesUp(_)), "a stopped node succeeds"),
            (!facts.is_overdue || !waits, "waiting ends"),
            (
                facts.services != Services::Running || facts.is_overdue || waits,
                "stops get their time",
            ),
            (
                !has_stopped || waits == (is_of_use && is_heard && !facts.is_overdue),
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
    stop_whole_clusters(Sample::one_in(11));
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_whole_cluster_stops_in_every_order_under_every_policy() {
    stop_whole_clusters(Sample::ALL);
}

fn stop_whole_clusters(mut sample: Sample) {
    let orders: [&[usize]; 5] = [&[0, 1], &[1, 0], &[0, 1, 2], &[1, 2, 0], &[2, 0, 1]];
    for (order, policy) in orders.iter().flat_map(|order| POLICIES.map(|policy| (order, policy))) {
        // At once, nearly at once, and one by one: before and after the last node has applied the policy.
        for gap_ms in sample.of([0, 1_000, 7_000, 20_000]) {
            let case = format!("{order:?} {policy} {gap_ms}");
            let mut sim = running(order.len(), policy);
            for at in *order {
                sim.run(gap_ms);
                sim.stop_machine(*at);
            }
            sim.run(12_000);
            for at in *order {
                assert_eq!(sim.exit_of(*at), Some((Departure::Done, true)), "{case}");
                assert!(sim.is_quiet(*at), "{case}");
            }
            assert_eq!(sim.fence_reasons, [""; 0], "{case}");
            // The next start fences a missing node only if the log expects it.
            let is_last_alone = order.len() == 3 && gap_ms > TOGETHER_MS;
            assert_eq!(expected_nodes(&sim), usize::from(is_last_alone), "{case}");
        }
    }
}

#[test]
fn half_of_four_nodes_are_fenced_only_if_one_of_them_was_lost() {
    for (stopped, lost) in [(&[2, 3][..], &[][..]), (&[2], &[3]), (&[], &[2, 3])] {
        let mut sim = running(4, "stop");
        for at in stopped {
            sim.stop_machine(*at);
            sim.run(7_000);
        }
        sim.cut_power(lost);
        sim.run(20_000);
        assert_eq!(sim.fence_reasons.is_empty(), lost.is_empty(), "{stopped:?} {lost:?}");
    }
}

#[test]
fn a_node_without_quorum_stops_its_services_in_their_order() {
    for policy in POLICIES {
        let mut sim = running(3, policy);
        sim.cut_power(&[1, 2]);
        sim.stop_machine(0);
        sim.run(6_000);
        assert_eq!(sim.operations(0), ["stop web", "demote db", "stop db"], "{policy}");
        assert_eq!(sim.exit_of(0), Some((Departure::Done, true)), "{policy}");
    }
}

#[test]
fn a_node_without_quorum_stops_its_services_however_much_of_the_log_it_has_missed() {
    for entries in 0..running(3, "ignore").log_length() {
        let mut sim = running(3, "ignore");
        sim.cut_power(&[1, 2]);
        sim.restart_behind(0, entries);
        sim.stop_machine(0);
        sim.run(8_000);
        assert_eq!(sim.exit_of(0), Some((Departure::Done, true)), "{entries}");
        assert!(sim.is_quiet(0), "{entries}: {:?}", sim.operations(0));
    }
}

#[test]
fn unmanaged_services_are_left_running_only_by_a_controller_that_has_missed_no_plan() {
    for has_missed_end_of_maintenance in [false, true] {
        let mut sim = running(3, "ignore");
        sim.set_attribute(0, "maintenance", "true");
        sim.run(2_000);
        let entries = sim.log_length();
        if has_missed_end_of_maintenance {
            sim.set_attribute(0, "maintenance", "false");
            // So that a later plan has an order for the first machine.
            sim.set_attribute(1, "master-db", "99");
            sim.run(4_000);
        }
        sim.cut_power(&[1, 2]);
        sim.restart_behind(0, entries);
        sim.stop_machine(0);
        sim.run(8_000);
        let end = sim.exit_of(0);
        if has_missed_end_of_maintenance {
            assert!(matches!(end, Some((Departure::GivesUp(_), false))), "{end:?}");
        } else {
            assert_eq!(end, Some((Departure::Done, false)), "the log lacks what stays");
        }
    }
}

#[test]
fn the_death_of_the_executor_is_not_a_departure_however_much_of_the_log_is_missing() {
    // A part of the log ends with an earlier departure.
    let returned = || {
        let mut sim = running(3, "ignore");
        sim.stop_machine(0);
        sim.run(8_000);
        sim.boot_machine(0);
        sim.run(4_000);
        sim
    };
    for (entries, is_seen) in (0..returned().log_length()).flat_map(|it| [(it, true), (it, false)])
    {
        let mut sim = returned();
        sim.cut_power(&[1, 2]);
        if !is_seen {
            sim.kill_executor(0);
        }
        sim.restart_behind(0, entries);
        sim.run(100);
        sim.kill_executor(0);
        sim.stop_machine(0);
        sim.run(8_000);
        let end = sim.exit_of(0);
        assert!(
            matches!(end, Some((Departure::GivesUp(_), false))),
            "{entries}, {is_seen}: {end:?}"
        );
    }
}

#[test]
fn the_death_of_the_executor_is_not_a_departure_at_any_moment_of_leaving() {
    for ms in (0..2_000).step_by(200) {
        // n1 has the services, and n3 leads.
        for at in [0, 2] {
            let mut sim = running(3, "stop");
            sim.stop_machine(at);
            sim.run(ms);
            let has_left = sim.is_quiet(at);
            sim.kill_executor(at);
            sim.run(12_000);
            let is_done = sim.exit_of(at) == Some((Departure::Done, true));
            assert_eq!(is_done, has_left, "n{} after {ms} ms", at + 1);
        }
    }
}

#[test]
fn a_former_leader_does_not_keep_another_node_from_stopping() {
    // n5 leads.
    let mut sim = running(5, "freeze");
    sim.cut_power(&[1, 2, 3]);
    sim.stop_machine(0);
    sim.run(8_000);
    assert_eq!(sim.exit_of(0), Some((Departure::Done, true)));
}

#[test]
fn a_node_that_others_do_not_need_ends_at_once() {
    let mut sim = running(3, "stop");
    sim.stop_machine(2);
    sim.run(1_000);
    assert_eq!(sim.exit_of(2), Some((Departure::Done, true)));
}

#[test]
fn a_leaving_node_waits_for_a_slow_start_elsewhere() {
    let mut sim = running(3, "stop");
    sim.durations_ms.insert("start", START_MS - 10_000);
    // Moves `web` to n2.
    sim.set_attribute(1, "master-db", "1000");
    sim.run(3_000);
    assert_eq!(sim.operations(1).last().unwrap(), "start web");
    sim.stop_machine(2);
    sim.run(START_MS - 20_000);
    assert_eq!(sim.exit_of(2), None);
    sim.run(20_000);
    assert_eq!(sim.exit_of(2), Some((Departure::Done, true)));
}

#[test]
fn a_node_whose_stop_fails_gives_up_and_keeps_its_watchdog() {
    for lost in [&[][..], &[1, 2]] {
        let mut sim = running(3, "freeze");
        sim.codes.insert("stop web", 1);
        sim.cut_power(lost);
        sim.stop_machine(0);
        sim.run(70_000);
        assert!(matches!(sim.exit_of(0), Some((Departure::GivesUp(_), false))), "{lost:?}");
        if !lost.is_empty() {
            assert_eq!(sim.operations(0), ["stop web"], "the database is still in use");
        }
    }
}

#[test]
fn nodes_leave_a_cluster_that_has_no_configuration() {
    let mut sim = Sim::machines(3);
    (0..3).for_each(|at| sim.stop_machine(at));
    sim.run(1_000);
    assert!((0..3).all(|at| sim.exit_of(at) == Some((Departure::Done, true))));
    assert_eq!(expected_nodes(&sim), 0);
}

#[test]
fn after_a_boot_only_what_runs_is_stopped() {
    for (probe_code, ran) in
        [(7, &[][..]), (1, &[]), (0, &["stop db"]), (8, &["demote db", "stop db"])]
    {
        let mut sim = running(3, "stop");
        sim.cut_power(&[0, 1, 2]);
        sim.codes.insert("probe db", probe_code);
        sim.boot_machine(0);
        sim.run(10_000);
        assert_eq!(sim.operations(0), [&["probe web", "probe db"], ran].concat(), "{probe_code}");
        assert_eq!(sim.fence_reasons, [""; 0]);
        assert_eq!(
            sim.controller(0).changed_without_quorum().stopped,
            ["db".into(), "web".into()].into()
        );
    }
}

#[test]
fn only_a_failed_stop_makes_a_node_without_quorum_fence_itself() {
    for (policy, demote_code, stops) in
        [("stop", 7, true), ("stop", 1, true), ("demote", 7, false), ("demote", 1, true)]
    {
        let mut sim = running(3, policy);
        sim.codes.insert("demote db", demote_code);
        sim.cut_power(&[1, 2]);
        sim.run(10_000);
        assert_eq!(sim.operations(0).contains(&"stop db".into()), stops, "{policy} {demote_code}");
        assert_eq!(sim.fence_reasons, [""; 0], "{policy} {demote_code}");
    }
}

#[test]
fn an_instance_that_was_demoted_without_quorum_is_monitored() {
    let mut sim = running(3, "demote");
    sim.cut_power(&[1, 2]);
    sim.run(45_000);
    assert_eq!(sim.operations(0), ["stop web", "demote db", "monitor db", "monitor db"]);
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
        let mut sim = running(3, policy);
        sim.cut_power(if boots { &[0, 1, 2] } else { &[1, 2] });
        if boots {
            sim.boot_machine(0);
        }
        sim.run(10_000);
        assert_eq!(partition(&sim, 0), [shown], "{policy} {boots}");
    }
}

#[test]
fn no_node_is_shown_as_lost_while_an_election_may_still_end() {
    let mut sim = running(3, "freeze");
    sim.cut_power(&[1, 2]);
    sim.run(1_000);
    let own = "n1: web Started db Promoted";
    assert_eq!(partition(&sim, 0), [own, "n2: db Started", "n3: db Started"]);
    sim.run(3_000);
    assert_eq!(partition(&sim, 0), [own]);
}

#[test]
fn a_node_that_has_stopped_without_a_quorum_signs_off_if_the_others_return_before_it_is_lost() {
    let mut sim = running(3, "stop");
    sim.deliver(0, Input::Timeouts { node_lost_ms: 10_000, quorum_lost_ms: 5_000 });
    sim.cut_power(&[1, 2]);
    sim.stop_machine(0);
    sim.run(8_000);
    assert!(sim.is_quiet(0));
    assert_eq!(sim.controller(0).departure(), Some(&Departure::Waits(Awaited::Log)));
    sim.boot_machine(1);
    sim.run(8_000);
    assert_eq!(sim.exit_of(0), Some((Departure::Done, true)));
    assert!(status::has_left_in_order(sim.replay_log().cluster().cib(), "n1"));
}
