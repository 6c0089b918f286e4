//! A new leader continues its predecessor's work.

use super::*;

#[test]
fn a_transition_is_carried_out_in_its_order_and_all_controllers_agree() {
    let mut sim = Sim::running(&[&story()]);
    sim.end("n1", "1:1", 7);
    sim.end("n3", "1:3", 7);
    assert_eq!(sim.running_orders(), ["1:2"]);
    sim.end("n2", "1:2", 7);
    assert_eq!(sim.running_orders(), ["1:5"]);
    sim.end("n2", "1:5", 0);
    assert_eq!(sim.running_orders(), ["1:6", "1:7"]);
    sim.end("n2", "1:6", 0);
    sim.end("n3", "1:7", 0);
    sim.end("n1", "1:8", 0);
    assert_eq!(sim.events.last(), Some(&What::Completed { transition: 1 }));
    assert_eq!(sim.planned(), 1, "nothing asks for another plan");
    assert_eq!(sim.ran().len(), 7);
    let digests: BTreeSet<_> =
        sim.leading().cluster().agreement().digests(1).map(|(_, digest)| digest).collect();
    assert_eq!(digests.len(), 1);
    sim.assert_equal_states();
}

/// The promise of the whole: at whatever point the leader dies, the next one finishes the same
/// graph, nothing of it is run twice, and nothing is left out.
#[test]
fn the_next_leader_finishes_the_same_graph_wherever_the_leader_died() {
    let script = [
        ("n1", "1:1", 7),
        ("n3", "1:3", 7),
        ("n2", "1:2", 7),
        ("n2", "1:5", 0),
        ("n3", "1:7", 0),
        ("n2", "1:6", 0),
        ("n1", "1:8", 0),
    ];
    for dies_before in 0..=script.len() {
        // The next result goes to the old leader, or waits for the next one.
        for unheard in [false, true] {
            let mut sim = Sim::running(&[&story()]);
            let digest = sim.leading().cluster().transition().unwrap().digest;
            for (at, (node, order, code)) in script.into_iter().enumerate() {
                if at == dies_before {
                    sim.kill_controller(0);
                }
                if at == dies_before && !unheard {
                    sim.elect(1);
                }
                sim.end(node, order, code);
                if sim.leader.is_none() {
                    sim.elect(1);
                }
            }
            if sim.leader == Some(0) {
                sim.kill_controller(0);
                sim.elect(1);
            }
            let transition = sim.leading().cluster().transition().unwrap();
            assert_eq!((transition.number, transition.digest), (1, digest));
            assert!(transition.is_over() && transition.aborted.is_none(), "{dies_before}");
            assert_eq!(sim.ran().len(), 7, "none is left out");
            assert_eq!(sim.planned(), 1, "there is no new plan");

            sim.start_controller(0);
            sim.assert_equal_states();
        }
    }
}

#[test]
fn a_controller_that_dies_takes_no_node_with_it() {
    let mut sim = Sim::running(&[&[]]);
    sim.kill_controller(0);
    sim.elect(1);
    sim.pass_time(60_000);
    assert!(sim.leading().cluster().nodes().values().all(|node| node.online));
    assert_eq!(sim.planned(), 1);
}

#[test]
fn a_deposed_leader_dispatches_nothing() {
    let mut sim = Sim::running(&[&story()]);
    // It does not know yet that another one leads.
    sim.usurp(1);
    sim.dispatched.clear();
    sim.end("n1", "1:1", 7);
    sim.end("n3", "1:3", 7);
    sim.end("n2", "1:2", 7);
    assert!(sim.dispatched.iter().all(|(from, _)| *from == 1), "{:?}", sim.dispatched);
    assert_eq!(sim.running_orders(), ["1:5"]);
    assert_eq!(sim.ran().len(), 4);
}

#[test]
fn a_new_leader_awaits_what_an_aborted_transition_left_under_way() {
    let first = [step("a_start_0", "n1", &[]), step("b_start_0", "n2", &[])];
    let again = [step("b_stop_0", "n2", &[])];
    let mut sim = Sim::running(&[&first, &again, &again]);
    sim.end("n1", "1:1", 1);
    sim.kill_controller(0);
    sim.elect(1);
    sim.pass_time(1_000);
    assert_eq!(sim.running_orders(), ["1:2"], "b runs, which only its executor knows");
    sim.end("n2", "1:2", 0);
    assert_eq!(sim.running_orders(), ["3:1"]);
}

#[test]
fn a_new_leader_does_not_plan_before_every_node_said_what_is_under_way() {
    let first = [step("a_start_0", "n1", &[]), step("b_start_0", "n2", &[])];
    let mut sim = Sim::running(&[&first, &[]]);
    sim.end("n1", "1:1", 1);
    sim.disconnect(|controller, node| controller == 1 && node == "n2");
    sim.kill_controller(0);
    sim.elect(1);
    sim.pass_time(900);
    assert_eq!(sim.planned(), 1, "n2 is away, but not lost yet");
    sim.connect(1, "n2");
    assert_eq!(sim.planned(), 1, "now it is known that b runs");
    sim.end("n2", "1:2", 0);
    assert_eq!(sim.planned(), 2);
}

#[test]
fn an_answer_from_an_earlier_term_does_not_say_what_is_under_way() {
    let first = [step("a_start_0", "n1", &[]), step("b_start_0", "n2", &[])];
    let mut sim = Sim::running(&[&first, &[]]);
    sim.end("n1", "1:1", 1);
    // The question of the next term is slow to reach n2.
    let connection = sim.link_of(0, "n2");
    sim.links.remove(&connection);
    sim.elect(0);
    let message = FromExecutor::Standing { term: 1, under_way: Vec::new(), reports: Vec::new() };
    sim.deliver(0, Input::Heard { connection, message });
    sim.pass_time(500);
    assert_eq!(sim.planned(), 1, "b is still being started");
}

#[test]
fn what_was_given_up_does_not_hold_up_the_next_leader() {
    let mut sim = Sim::running(&[&[step("a_start_0", "n1", &[])], &[], &[]]);
    sim.pass_time(81_000);
    assert_eq!(sim.planned(), 2);
    sim.elect(1);
    sim.configure();
    assert_eq!(sim.planned(), 3, "the state says that the start failed");
}

#[test]
fn a_new_leader_has_as_much_patience_as_the_one_before() {
    let first = [step("a_start_0", "n1", &[]), step("b_start_0", "n2", &[])];
    let mut sim = Sim::running(&[&first, &[]]);
    sim.end("n2", "1:2", 1);
    sim.elect(1);
    sim.pass_time(79_000);
    assert_eq!(sim.planned(), 2, "20 s of its own and 60 s of patience");
    sim.pass_time(2_000);
    assert_eq!(sim.planned(), 3);
}

#[test]
fn a_new_leader_gives_executors_time_to_come_to_it() {
    let mut sim = Sim::running(&[&[], &[]]);
    let (before, others) = (sim.planned(), [1, 2]);
    // Its connection to a follower ended long ago; the leader still had it.
    sim.disconnect(|controller, node| others.contains(&controller) && node == "n3");
    sim.pass_time(10_000);
    assert_eq!(sim.planned(), before, "who leads still hears it");
    sim.elect(1);
    sim.pass_time(100);
    sim.connect(1, "n3");
    sim.pass_time(10_000);
    let lost = |event: &What| matches!(event, What::NodeLost { node, .. } if node == "n3");
    assert!(!sim.events.iter().any(lost), "{:?}", sim.events);
}

#[test]
fn a_controller_that_computes_something_else_may_not_lead() {
    let graphs = vec![graph(&story())];
    let good = Scripted::new(graphs.clone());
    let bad = Arc::new(Scripted { graphs, diverges: true, ..Scripted::default() });
    let sim = Sim::with(vec![good.clone(), good, bad]).run_up();
    assert_eq!(sim.eligible, BTreeMap::from([(2, false)]));
    assert!(sim.events.contains(&What::Diverged { controller: 3, transition: 1 }));
    assert_eq!(sim.running_orders().len(), 3, "the others go on");
}

#[test]
fn a_diverged_leader_stops_dispatching() {
    let graphs = vec![graph(&story())];
    let good = Scripted::new(graphs.clone());
    let bad = Arc::new(Scripted { graphs, diverges: true, ..Scripted::default() });
    let mut sim = Sim::with(vec![bad, good.clone(), good]).run_up();
    assert_eq!(sim.eligible.get(&0), Some(&false));
    sim.dispatched.clear();
    for (node, order) in [("n1", "1:1"), ("n2", "1:2"), ("n3", "1:3")] {
        sim.end(node, order, 7);
    }
    assert!(sim.dispatched.is_empty());
    sim.elect(1);
    assert_eq!(sim.planned(), 2, "its graph is not continued");
}

/// The controllers are from a backup, or have taken over by force.
#[test]
fn a_term_that_only_an_executor_remembers_is_skipped_once_its_leader_is_gone() {
    let mut sim = Sim::running(&[&[], &[]]);
    let earlier = sim.term;
    (sim.term, sim.log_swallows) = (40, true);
    sim.usurp(1);
    sim.disconnect(|controller, node| controller == 1 && node != "n3");
    sim.wipe("n1");
    sim.wipe("n2");
    (sim.term, sim.log_swallows) = (earlier, false);
    sim.usurp(0);
    ["n1", "n2"].into_iter().for_each(|node| sim.boot(node, 2));
    sim.disconnect(|controller, node| controller == 1 && node != "n3");
    let skips = |sim: &mut Sim| {
        (0..150).for_each(|_| drop(sim.pass_time(100)));
        std::mem::take(&mut sim.skipped_terms)
    };
    assert_eq!(skips(&mut sim), [].into(), "its leader may have another log");
    assert_eq!(sim.leading().unready_nodes(sim.now()), [("n3".into(), Unready::LaterTerm)].into());
    sim.disconnect(|controller, _| controller == 1);
    assert_eq!(skips(&mut sim), [41].into());
}
