//! Limits on the number of orders, and on their time.

use super::*;

#[test]
fn after_a_failure_the_next_plan_waits_for_a_brief_action() {
    let first =
        [step("a_start_0", "n1", &[]), step("b_start_0", "n2", &[]), step("c_start_0", "n1", &[1])];
    let mut sim = Sim::running(&[&first, &[step("a_stop_0", "n1", &[])]]);
    sim.end("n1", "1:1", 1);
    assert_eq!(sim.planned(), 1, "b is under way");
    sim.pass_time(10);
    assert_eq!(sim.planned(), 1);
    sim.end("n2", "1:2", 0);
    assert_eq!(sim.planned(), 2);
    assert_eq!(sim.running_orders(), ["2:1"], "c was not begun");
}

#[test]
fn a_result_is_not_given_up_because_the_leader_stood_still() {
    let mut sim = Sim::running(&[&[step("a_start_0", "n1", &[])], &[]]);
    sim.stand_still(90_000);
    sim.pass_time(1_000);
    assert_eq!(sim.planned(), 1);
}

#[test]
fn a_result_that_never_comes_is_given_up() {
    let mut sim = Sim::running(&[&[step("a_start_0", "n1", &[])], &[]]);
    sim.pass_time(79_000);
    assert_eq!(sim.planned(), 1, "20 s of its own and 60 s of patience");
    sim.pass_time(2_000);
    assert_eq!(sim.planned(), 2);
}

#[test]
fn a_connection_that_keeps_breaking_does_not_prolong_the_wait_for_a_result() {
    let mut sim = Sim::running(&[&[step("a_start_0", "n1", &[])], &[]]);
    for second in 0..82 {
        assert!(second > 79 || sim.planned() == 1, "{second}");
        sim.pass_time(1_000);
        sim.disconnect(|controller, node| (controller, node) == (0, "n1"));
        sim.connect(0, "n1");
    }
    assert_eq!(sim.planned(), 2);
}

#[test]
fn nothing_starts_while_a_node_stops_services_for_lack_of_a_quorum() {
    for (under_way, starts) in [(vec![], 1), (vec![OrderKey::unplanned(1, [0; 4])], 0)] {
        let mut sim =
            Sim::running(&[&[step("a_start_0", "n1", &[]), step("b_start_0", "n1", &[0])]]);
        let message =
            FromExecutor::Standing { term: sim.leading().term, under_way, reports: Vec::new() };
        sim.deliver(0, Input::Heard { connection: sim.link_of(0, "n2"), message });
        sim.play_one();
        sim.pass_time(1_000);
        assert_eq!(sim.running_orders().len(), starts);
    }
}

#[test]
fn a_batch_limit_is_kept() {
    let steps = ["a_start_0", "b_start_0", "c_start_0"].map(|key| step(key, "n1", &[]));
    let mut limited = graph(&steps);
    limited.attributes.batch_limit = "2".into();
    let mut sim = Sim::with(vec![Scripted::new(vec![limited]) as Arc<dyn Policy>; 3]).run_up();
    assert_eq!(sim.running_orders(), ["1:1", "1:2"]);
    sim.end("n1", "1:1", 0);
    assert_eq!(sim.running_orders(), ["1:2", "1:3"]);
}

#[test]
fn a_node_gets_no_more_to_do_than_it_can_take() {
    let here = ["a_start_0", "b_start_0", "c_start_0"].map(|key| step(key, "n1", &[]));
    let steps = [&here[..], &[step("d_start_0", "n2", &[])]].concat();
    let running = |option: &str, capacity: Option<Capacity>| {
        let mut sim = Sim::new(&[&steps]);
        if let Some(capacity) = capacity {
            let node = "n1".into();
            sim.deliver(0, Input::Capacity { node, capacity });
        }
        sim.elect(0);
        sim.configure_as(&format!(
            "<cib><configuration><crm_config><cluster_property_set id='o'>
             <nvpair id='l' name='node-action-limit' value='{option}'/></cluster_property_set>
             </crm_config><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>
             <resources/><constraints/></configuration><status/></cib>"
        ));
        ["n1", "n2"].iter().for_each(|node| sim.boot(node, 1));
        let waiting: Vec<String> = sim.reasons_to_wait().into_iter().collect();
        (sim.running_orders().join(" "), waiting.join("; "))
    };
    let one_core = |load_percent| Capacity { cores: 1, load_percent };
    let is_full = "n1 carries out no more actions at once (node-action-limit)";
    for (option, capacity, orders, why) in [
        ("1", None, "1:1 1:4", is_full),
        ("0", Some(one_core(None)), "1:1 1:2 1:4", is_full),
        ("3", Some(one_core(Some(10))), "1:1 1:2 1:3 1:4", ""),
        // The load of one node does not slow down the other.
        ("3", Some(one_core(Some(900))), "1:1 1:4", "the load of n1 exceeds load-threshold"),
    ] {
        assert_eq!(running(option, capacity), (orders.to_owned(), why.to_owned()));
    }
}

/// Each node takes part in a limited number of migrations at a time, in both directions; other
/// actions do not wait for them.
#[test]
fn a_migration_limit_is_kept_on_both_nodes() {
    let steps =
        ["a_migrate-to_0", "b_migrate-to_0", "c_migrate-to_0"].map(|key| step(key, "n1", &[]));
    let others = [step("d_migrate-to_0", "n3", &[]), step("e_start_0", "n1", &[])];
    let mut limited = graph(&[&steps[..], &others].concat());
    limited.attributes.migration_limit = Some("1".into());
    // A migration waits until its target expects it, and n1 answers first.
    let ways = [("n2", "n1"), ("n3", "n2"), ("n1", "n3"), ("n3", "n1")];
    for (synapse, (source, target)) in limited.synapses.iter_mut().zip(ways) {
        let action = &mut synapse.action;
        action.task = "migrate_to".into();
        for (name, node) in [("source", source), ("target", target)] {
            let name = format!("CRM_meta_migrate_{name}");
            action.attributes.push((name, node.to_owned()));
        }
    }
    let mut sim = Sim::with(vec![Scripted::new(vec![limited]) as Arc<dyn Policy>; 3]).run_up();
    // The first takes n1 and n2: of the others each needs one of these.
    assert_eq!(sim.running_orders(), ["1:1", "1:5"]);
    sim.end("n1", "1:1", 0);
    assert_eq!(sim.running_orders(), ["1:2", "1:5"]);
}

/// Else the next plan, if this one is abandoned in between, has to find out again what runs there.
#[test]
fn what_is_known_of_a_service_is_deleted_after_it_was_stopped() {
    let steps = [
        step("web_delete_0", "n1", &[]),
        step("db_start_0", "n2", &[]),
        step("web_stop_0", "n1", &[1]),
        step("mail_start_0", "n1", &[0, 2]),
    ];
    let mut sim = Sim::running(&[&steps]);
    assert_eq!(sim.running_orders(), ["1:2"]);
    sim.end("n2", "1:2", 0);
    assert_eq!(sim.running_orders(), ["1:3"]);
    sim.end("n1", "1:3", 0);
    assert_eq!(sim.running_orders(), ["1:4"], "the history is gone");
}

#[test]
fn an_outage_is_ended_before_first_monitors_and_rebalancing() {
    let mut plan = graph(&[
        step("healthy_stop_0", "n1", &[]),
        step("healthy_start_0", "n2", &[0]),
        step("cache_start_0", "n1", &[]),
        step("cache_monitor_10000", "n1", &[2]),
        step("db_notify_0", "n2", &[]),
        step("db_promote_0", "n1", &[4]),
        step("address_start_0", "n1", &[5]),
    ]);
    plan.attributes.batch_limit = "1".into();
    let mut sim = Sim::with(vec![Scripted::new(vec![plan]) as Arc<dyn Policy>; 3]).run_up();
    for action in [5, 3, 6, 7, 4, 1, 2] {
        let order = format!("1:{action}");
        assert_eq!(sim.running_orders(), [order.as_str()]);
        sim.end(if matches!(action, 2 | 5) { "n2" } else { "n1" }, &order, 0);
    }
}
