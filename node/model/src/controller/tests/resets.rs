//! Nodes that no device fences, and that their own watchdog has to reset.

use super::*;
use crate::cluster::fencing::self_fencing::OFF_WITHIN;

const WAIT: &str = r#"<nvpair id="w" name="fencing-watchdog-timeout" value="12s"/>"#;

fn cib(options: &str, resources: &str) -> String {
    format!(
        r#"<cib><configuration><crm_config><cluster_property_set id="o">{options}</cluster_property_set></crm_config>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
        <resources>{resources}</resources><constraints/></configuration><status/></cib>"#
    )
}

/// Plans to fence n3, again and again, and then something else.
fn cluster(cib: &str) -> Sim {
    let fence = [cluster_step("stonith", "n3", &[]), step("a_start_0", "n1", &[0])];
    let mut sim = Sim::new(&[&[], &[], &fence, &fence, &fence, &[]]);
    sim.elect(0);
    sim.configure_as(cib);
    for node in ["n1", "n2", "n3"] {
        sim.boot(node, 1);
    }
    sim
}

/// Its watchdog is armed; then it is lost.
fn lose_n3(sim: &mut Sim) {
    sim.propose(Command::SetAttribute {
        node: "n3".into(),
        name: OFF_WITHIN.into(),
        value: Some("10000".into()),
        lifetime: Lifetime::Transient,
    });
    sim.disconnect(|_, node| node == "n3");
}

#[test]
fn a_lost_node_is_waited_for_until_it_has_reset_itself() {
    let mut sim = cluster(&cib(WAIT, ""));
    lose_n3(&mut sim);
    let before = sim.planned();
    sim.pass_time(1_100);
    assert_eq!(sim.planned(), before + 1);
    sim.pass_time(11_800);
    assert!(sim.running_orders().is_empty());
    sim.pass_time(300);
    assert_eq!(sim.running_orders().len(), 1, "what waited for it");
    sim.assert_equal_states();
}

#[test]
fn a_new_leader_continues_the_wait() {
    let mut sim = cluster(&cib(WAIT, ""));
    lose_n3(&mut sim);
    sim.pass_time(1_100);
    for leader in [1, 0, 1] {
        sim.pass_time(3_000);
        sim.elect(leader);
    }
    sim.pass_time(2_800);
    assert!(sim.running_orders().is_empty());
    sim.pass_time(500);
    assert_eq!(sim.running_orders().len(), 1);
}

#[test]
fn a_controller_that_restarts_waits_from_the_beginning() {
    let mut sim = cluster(&cib(WAIT, ""));
    lose_n3(&mut sim);
    sim.pass_time(11_000);
    sim.kill_controller(1);
    sim.start_controller(1);
    ["n1", "n2"].into_iter().for_each(|node| sim.connect(1, node));
    sim.kill_controller(0);
    sim.elect(1);
    sim.pass_time(11_800);
    assert!(sim.running_orders().is_empty());
    sim.pass_time(1_500);
    assert_eq!(sim.running_orders().len(), 1);
}

/// Later plans go on waiting for it, until it is back.
#[test]
fn one_that_is_back_in_time_is_not_waited_for() {
    let mut sim = cluster(&cib(WAIT, ""));
    lose_n3(&mut sim);
    sim.pass_time(2_000);
    let plans = sim.planned();
    sim.propose(Command::SetAttribute {
        node: "n1".into(),
        name: "rack".into(),
        value: Some("7".into()),
        lifetime: Lifetime::Transient,
    });
    sim.pass_time(3_000);
    assert_eq!(sim.planned(), plans + 1);
    assert!(sim.leading().cluster().is_to_be_fenced("n3"));
    (0..3).for_each(|controller| sim.connect(controller, "n3"));
    sim.pass_time(100);
    assert_eq!(sim.planned(), plans + 2);
    assert_eq!(sim.leading().cluster().transition().unwrap().open_inherited().count(), 0);
}

#[test]
fn one_that_never_said_that_it_resets_itself_is_never_taken_for_fenced() {
    let mut sim = cluster(&cib(WAIT, ""));
    sim.configure_as(&cib(WAIT, ""));
    sim.disconnect(|_, node| node == "n3");
    sim.pass_time(60_000);
    assert!(sim.running_orders().is_empty());
    assert!(sim.leading().cluster().fencing_failures() > 0);
}

#[test]
fn a_device_comes_first_unless_it_says_that_it_cannot() {
    let device = r#"<primitive id="pdu" class="stonith" type="fence_x"/>"#;
    let mut sim = cluster(&cib(WAIT, device));
    lose_n3(&mut sim);
    sim.pass_time(1_100);
    assert!(sim.runs("fence"));
    let order = sim.running_orders().remove(0);
    let node = ["n1", "n2"].into_iter().find(|node| {
        let ran = |record: &Record| matches!(record, Record::Began(began) if began.key.to_string() == order);
        sim.journal(node).iter().any(ran)
    });
    let cannot = Outcome::new(ResultCode(1), Status::NoFenceDevice, "");
    sim.end_with(node.expect("one of them does"), &order, cannot);
    sim.pass_time(12_000);
    assert!(sim.running_orders().is_empty());
    sim.pass_time(1_500);
    assert!(!sim.runs("fence") && sim.runs("start"));
}

#[test]
fn a_device_may_say_which_nodes_have_a_watchdog() {
    for (hosts, counts) in [("n3 n2", true), ("n1 n2", false)] {
        let device = format!(
            r#"<primitive id="watchdog" class="stonith" type="fence_watchdog"><instance_attributes id="i">
            <nvpair id="l" name="pcmk_host_list" value="{hosts}"/></instance_attributes></primitive>"#
        );
        let mut sim = cluster(&cib(WAIT, &device));
        lose_n3(&mut sim);
        sim.pass_time(14_000);
        assert_eq!(sim.runs("start"), counts, "{hosts}");
    }
}
