//! The time that a silent node gets.

use super::*;

/// n1 leads, and its connection to n3 has just ended.
fn silent(agent: &str, node_lost_ms: u64) -> Sim {
    silent_with(&fencing::CIB.replace("fence_x", agent), node_lost_ms)
}

fn silent_with(cib: &str, node_lost_ms: u64) -> Sim {
    let mut sim = Sim::new(&[&[], &[], &[]]);
    sim.elect(0);
    sim.upgrade();
    sim.configure_as(cib);
    ["n1", "n2", "n3"].iter().for_each(|node| sim.boot(node, 1));
    sim.controller_mut(0).own_node = Some("n1".into());
    sim.deliver(0, Input::Timeouts { node_lost_ms, quorum_lost_ms: node_lost_ms });
    sim.disconnect(|_, node| node == "n3");
    sim
}

fn queries_after(sim: &mut Sim, milliseconds: u64) -> Vec<PowerQuery> {
    sim.pass_time(milliseconds);
    let nodes = sim.leading().answering.clone();
    let query = |effect| if let Effect::AskPower(query) = effect { Some(query) } else { None };
    sim.deliver(0, Input::Answering { nodes }).into_iter().filter_map(query).collect()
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
    sim.deliver(0, Input::Power { query, is_off: true });
    assert!(is_lost_after(&mut sim, 50));
}

#[test]
fn a_pausing_disk_gives_an_executor_more_time_within_a_limit() {
    for (pause_s, lost_after_s) in [(20, 25), (60, 35)] {
        let mut sim = silent("fence_x", 5_000);
        let lost = (1..=60).find(|second| {
            let disk = if *second <= pause_s { "Pauses" } else { "HasPaused" };
            let report = serde_json::json!({ "node": "n3", "disk": disk });
            sim.deliver(0, Input::Health(serde_json::from_value(report).unwrap()));
            is_lost_after(&mut sim, 1_000)
        });
        assert_eq!(lost, Some(lost_after_s));
    }
}

#[test]
fn a_new_leader_waits_for_the_executor_of_a_machine_that_may_have_elected_it() {
    let names = |nodes: &[&str]| nodes.iter().map(|node| (*node).to_owned()).collect();
    for (answering, waits) in [(&["n1", "n2"][..], false), (&["n2"], true), (&["n2", "n3"], true)] {
        let mut sim = silent("fence_x", 1_000);
        sim.connect(0, "n3");
        sim.deliver(1, Input::Timeouts { node_lost_ms: 1_000, quorum_lost_ms: 1_000 });
        sim.deliver(1, Input::VotingNodes { nodes: names(&["n1", "n2", "n3"]) });
        sim.deliver(1, Input::Answering { nodes: names(answering) });
        // Longer than any pause that is sat out.
        (0..40).for_each(|_| drop(sim.pass_time(1_000)));
        sim.elect(1);
        let lost = (1..=10).find(|_| is_lost_after(&mut sim, 1_000));
        assert_eq!(lost, Some(if waits { 5 } else { 1 }), "{answering:?}");
    }
}

#[test]
fn an_answer_about_an_earlier_absence_does_not_count() {
    let mut sim = silent("fence_ipmilan", 30_000);
    let earlier = queries_after(&mut sim, 500).remove(0);
    sim.connect(0, "n3");
    sim.disconnect(|_, node| node == "n3");
    assert_eq!(queries_after(&mut sim, 500).len(), 1);
    sim.deliver(0, Input::Power { query: earlier, is_off: true });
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
    sim.deliver(0, Input::Answering { nodes: ["n3".to_owned()].into() });
    assert!(queries_after(&mut sim, 500).is_empty());
    assert!(!is_lost_after(&mut sim, 29_000) && is_lost_after(&mut sim, 1_000));
}

/// A fence device for all nodes, with one more parameter, and the operator's word on its status.
fn device(id: &str, agent: &str, parameter: &str, is_exact: Option<bool>) -> String {
    let said = is_exact.map_or_else(String::new, |is| {
        format!(r#"<nvpair id="{id}-e" name="lockstep-exact-status" value="{is}"/>"#)
    });
    format!(
        r#"<primitive id="{id}" class="stonith" type="{agent}"><meta_attributes id="{id}-m">{said}</meta_attributes>
        <instance_attributes id="{id}-i"><nvpair id="{id}-l" name="pcmk_host_list" value="n1 n2 n3"/>
        <nvpair id="{id}-p" name="{parameter}" value="1"/></instance_attributes></primitive>"#
    )
}

/// A configuration with these devices, and these levels for n3.
fn with_devices(devices: &[String], levels: &[&str]) -> String {
    let level = |(index, devices)| {
        format!(r#"<fencing-level id="l{index}" target="n3" index="{index}" devices="{devices}"/>"#)
    };
    let (devices, levels) = (devices.concat(), String::from_iter((1..).zip(levels).map(level)));
    format!(
        r#"<cib><configuration><crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/>
        <node id="3" uname="n3"/></nodes><resources>{devices}</resources><constraints/>
        <fencing-topology>{levels}</fencing-topology></configuration><status/></cib>"#
    )
}

#[test]
fn only_an_exact_status_is_asked_for() {
    for (agent, parameter, said, is_asked) in [
        ("fence_ipmilan", "lanplus", None, true),
        ("fence_ipmilan", "lanplus", Some(false), false),
        ("fence_azure_arm", "msi", None, true),
        ("fence_azure_arm", "network_fencing", None, false),
        ("fence_lpar", "managed", None, false),
        ("fence_virsh", "missing_as_off", None, false),
        ("fence_vmware_rest", "ssl", None, false),
        ("fence_xvm", "debug", None, false),
        ("fence_of_this_site", "plug", None, false),
        ("fence_of_this_site", "plug", Some(true), true),
        ("fence_scsi", "aptpl", Some(true), false),
    ] {
        let cib = with_devices(&[device("a", agent, parameter, said)], &["a"]);
        let queries = queries_after(&mut silent_with(&cib, 30_000), 500);
        assert_eq!(!queries.is_empty(), is_asked, "{agent} with {parameter}, {said:?}");
    }
}

#[test]
fn off_needs_a_whole_exact_level_and_no_on_from_any_device() {
    use PowerStatus::{Off, On, Unknown};
    let devices = [("a", true), ("b", true), ("c", true), ("d", false)];
    let devices = devices.map(|(id, is_exact)| device(id, "fence_apc", "plug", Some(is_exact)));
    let cib = with_devices(&devices, &["a,b", "c,d", "a,d"]);
    let query = queries_after(&mut silent_with(&cib, 30_000), 500).remove(0);
    let ids = Vec::from_iter(query.devices().map(|call| call.resource.clone()));
    assert_eq!(ids, ["a", "b", "c", "d"]);
    for number in 0..81 {
        let answers = [1, 3, 9, 27].map(|place| [On, Off, Unknown][number / place % 3]);
        let is_off = matches!(answers, [Off, Off, Off | Unknown, Off | Unknown]);
        let by_device = ids.iter().cloned().zip(answers).collect();
        assert_eq!(query.is_proved_off(&by_device), is_off, "{answers:?}");
    }
}

#[test]
fn devices_are_asked_again_until_the_timer_ends() {
    let mut sim = silent("fence_ipmilan", 5_000);
    let mut asked_at = Vec::new();
    for tenths in 1..50 {
        for query in queries_after(&mut sim, 100) {
            asked_at.push(tenths);
            sim.deliver(0, Input::Power { query, is_off: false });
        }
    }
    assert_eq!(asked_at, [4, 14, 24, 34], "no question gets in the way of the fencing");
    assert!(!is_lost_after(&mut sim, 0) && is_lost_after(&mut sim, 100));
}

#[test]
fn a_guest_of_another_host_is_not_a_defect_of_a_hypervisors_device() {
    for (agent, other, is_defect) in [
        ("fence_xvm", "\"works\"", false),
        ("fence_xvm", "\"says-off\"", true),
        // It would switch the wrong plug, and report a success.
        ("fence_apc", "\"works\"", true),
    ] {
        let devices = ["a", "b"].map(|id| device(id, agent, "plug", None));
        let mut sim = silent_with(&with_devices(&devices, &["a", "b"]), 30_000);
        let finding = |device, verdict| {
            format!(
                r#"{{"subject":{{"device":{{"device":"{device}","target":"n3"}}}},"verdict":{verdict}}}"#
            )
        };
        let findings = [finding("a", "\"says-off\""), finding("b", other)].join(",");
        let value =
            Some(format!(r#"{{"request":null,"checked":2,"left_out":0,"findings":[{findings}]}}"#));
        let (node, name) = ("n2".to_owned(), crate::checks::REPORT.to_owned());
        sim.propose(Command::HoldAttribute { node, name, value, delay_ms: None });
        let (_, first) = crate::checks::findings(sim.leading().cluster().cib()).next().unwrap();
        assert_eq!(first.verdict.is_defect(), is_defect, "{agent}, {other}");
    }
}

#[test]
fn a_slow_device_is_not_asked_again_shortly_before_the_fencing() {
    let mut sim = silent("fence_ipmilan", 10_000);
    let query = queries_after(&mut sim, 400).remove(0);
    sim.pass_time(3_000);
    sim.deliver(0, Input::Power { query, is_off: false });
    assert!((0..60).all(|_| queries_after(&mut sim, 100).is_empty()));
}

#[test]
fn no_device_is_believed_in_doubt() {
    let devices = [
        device("a", "fence_apc", "plug", None),
        device("b", "fence_ipmilan", "lanplus", Some(true)),
    ];
    let cib = with_devices(&devices, &["a", "b"]);
    let is_asked = |cib: &str| !queries_after(&mut silent_with(cib, 30_000), 500).is_empty();
    assert!(is_asked(&cib));
    assert!(!is_asked(&cib.replace(r#"value="true""#, r#"value="flase""#)), "a mistyped value");
    let ban =
        r#"<constraints><rsc_location id="x" rsc="a" node="n1" score="-INFINITY"/></constraints>"#;
    assert!(!is_asked(&cib.replace("<constraints/>", ban)), "a level that the leader cannot ask");
}

#[test]
fn an_executor_that_keeps_ending_counts_as_lost_unless_nothing_would_fence_it() {
    let unfenced = r#"<crm_config><cluster_property_set id="o">
        <nvpair id="f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>"#;
    let unfenced = fencing::CIB.replace("<crm_config/>", unfenced);
    for (cib, every_ms, lost_at) in [
        (fencing::CIB, 8_000, Some(4)),
        (fencing::CIB, 2_000, Some(9)),
        (fencing::CIB, 20_000, None),
        (&unfenced, 8_000, None),
    ] {
        let mut sim = silent_with(cib, 5_000);
        let lost = (1..=10).find(|restart| {
            sim.restart_executor("n3", 1 + restart);
            is_lost_after(&mut sim, every_ms)
        });
        assert_eq!(lost, lost_at, "a restart every {every_ms} ms");
        assert!(!is_lost_after(&mut sim, 20_000), "a process that stays may join");
    }
}
