//! The time that a silent node gets.

use super::*;

/// n1 leads, and its connection to n3 has just ended.
fn silent(agent: &str, node_lost_ms: u64) -> Sim {
    let mut sim = Sim::new(&[&[], &[], &[]]);
    sim.elect(0);
    sim.upgrade();
    sim.configure_as(&fencing::CIB.replace("fence_x", agent));
    ["n1", "n2", "n3"].iter().for_each(|node| sim.boot(node, 1));
    let (leader, _) = sim.leading_mut();
    leader.own_node = Some("n1".into());
    leader.set_timeouts(node_lost_ms, node_lost_ms);
    sim.disconnect(|_, node| node == "n3");
    sim
}

fn queries_after(sim: &mut Sim, milliseconds: u64) -> Vec<PowerQuery> {
    sim.pass_time(milliseconds);
    let (leader, now) = sim.leading_mut();
    leader.power_queries(now)
}

fn is_lost_after(sim: &mut Sim, milliseconds: u64) -> bool {
    sim.pass_time(milliseconds);
    !sim.leading().cluster().nodes()["n3"].online
}

#[test]
fn a_machine_that_is_off_is_lost_at_once() {
    let mut sim = silent("fence_ipmilan", 30_000);
    assert!(queries_after(&mut sim, 300).is_empty());
    let query = queries_after(&mut sim, 200).remove(0);
    assert!(queries_after(&mut sim, 200).is_empty() && !is_lost_after(&mut sim, 50));
    sim.leading_mut().0.machine_is_off(&query);
    assert!(is_lost_after(&mut sim, 50));
}

#[test]
fn an_answer_about_an_earlier_absence_does_not_count() {
    let mut sim = silent("fence_ipmilan", 30_000);
    let earlier = queries_after(&mut sim, 500).remove(0);
    sim.connect(0, "n3");
    sim.disconnect(|_, node| node == "n3");
    assert_eq!(queries_after(&mut sim, 500).len(), 1);
    sim.leading_mut().0.machine_is_off(&earlier);
    assert!(!is_lost_after(&mut sim, 29_000) && is_lost_after(&mut sim, 1_000));
}

#[test]
fn only_credible_power_switches_are_asked_and_only_if_that_can_save_time() {
    for (agent, node_lost_ms) in
        [("fence_scsi", 5_000), ("fence_sbd", 5_000), ("fence_ipmilan", 1_000)]
    {
        assert!(queries_after(&mut silent(agent, node_lost_ms), 500).is_empty(), "{agent}");
    }
    let mut sim = silent("fence_ipmilan", 5_000);
    let report = r#"{"request":null,"checked":1,"left_out":0,"findings":
        [{"subject":{"device":{"device":"power","target":"n3"}},"verdict":"says-off"}]}"#;
    let (node, name) = ("n2".to_owned(), crate::checks::REPORT.to_owned());
    sim.propose(Command::HoldAttribute { node, name, value: Some(report.into()), delay_ms: None });
    assert!(queries_after(&mut sim, 500).is_empty());
}

#[test]
fn an_executor_gets_more_time_while_its_controller_answers() {
    let mut sim = silent("fence_ipmilan", 1_000);
    sim.leading_mut().0.set_answering(|| ["n3".to_owned()].into());
    assert!(queries_after(&mut sim, 500).is_empty());
    assert!(!is_lost_after(&mut sim, 4_000) && is_lost_after(&mut sim, 1_000));
}
