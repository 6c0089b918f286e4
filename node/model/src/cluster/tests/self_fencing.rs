//! Nodes that no device fences.

use crate::cluster::command::{Command, Lifetime, NodeNews};
use crate::cluster::fencing::records::CONFIRMED;
use crate::cluster::fencing::self_fencing::{OFF_WITHIN, proof_of};
use crate::cluster::safety::life::{Proof, Spared};
use crate::cluster::testing::{CIB, Rig, Scripted, cluster_step, graph, node_up};
use crate::cluster::{Refusal, status};
use crate::orders::{AgentName, OrderKey, Remains, fencing_report};
use crate::sbd::{Announcement, Watch};

/// n2 says that its watchdog is armed, and is lost; the next plan has it fenced.
fn lost(options: &str) -> Rig {
    let fence = graph(&[cluster_step("stonith", "n2", &[])]);
    let mut rig = Rig::ready(&Scripted::new(vec![fence, graph(&[])]));
    let options = format!(
        r#"<crm_config><cluster_property_set id="o"><nvpair id="w" name="fencing-watchdog-timeout" value="12s"/>
        {options}</cluster_property_set></crm_config>"#
    );
    let cib = CIB.replace("<crm_config/>", &options).into();
    let expected = None;
    rig.apply(Command::ReplaceConfig { expected, cib }).unwrap();
    rig.apply(Command::SetAttribute {
        node: "n2".into(),
        name: OFF_WITHIN.into(),
        value: Some("10000".into()),
        lifetime: Lifetime::Transient,
    })
    .unwrap();
    rig.apply(Command::NodeLost { node: "n2".into(), incarnation: 20, clean: false }).unwrap();
    rig.plan();
    rig
}

fn fenced_itself(transition: u64) -> Command {
    let action = 1;
    let key = OrderKey { transition, action };
    Command::FencedItself { key }
}

#[test]
fn a_node_that_was_waited_for_is_fenced_and_the_plan_goes_on() {
    let mut rig = lost("");
    assert!(!rig.cluster().is_trusted("n2") && rig.cluster().is_trusted("n1"));
    rig.apply(fenced_itself(1)).unwrap();
    assert!(rig.transition().is_over());
    assert_eq!(rig.transition().aborted, None);
    let fencings = rig.cluster().fencings();
    let last = fencings.iter().next_back().expect("it is remembered");
    assert!(last.succeeded && last.by.is_none());
    assert_eq!(last.detail, "n2 was reset by its own watchdog");
    assert_eq!(rig.cluster().off_within_ms("n2"), None, "of another life");
    assert_eq!(rig.apply(fenced_itself(1)), Err(Refusal::Superseded));
}

#[test]
fn a_wait_for_an_earlier_plan_says_nothing() {
    let mut rig = lost("");
    rig.apply(node_up("n2", 20, 20)).unwrap();
    rig.plan();
    assert!(rig.cluster().is_trusted("n2"));
    assert_eq!(rig.apply(fenced_itself(1)), Err(Refusal::Superseded));
    assert!(rig.cluster().nodes()["n2"].online);
}

#[test]
fn the_engine_is_told_that_there_are_watchdogs() {
    let no = r#"<nvpair id="h" name="have-watchdog" value="false"/>"#;
    for options in ["", no] {
        let rig = lost(options);
        let noted = status::option(rig.cluster().cib(), "have-watchdog");
        assert_eq!(noted, Some("true"));
    }
}

/// Without the option, the engine stops nothing when quorum is lost.
#[test]
fn a_new_configuration_does_not_hide_the_watchdogs() {
    let mut rig = lost("");
    rig.apply(node_up("n2", 20, 21)).unwrap();
    assert_eq!(rig.cluster().off_within_ms("n2"), None, "it has not announced one yet");
    for (timeout, noted) in [("12s", Some("true")), ("0", None)] {
        let options = format!(
            r#"<crm_config><cluster_property_set id="o">
            <nvpair id="w" name="fencing-watchdog-timeout" value="{timeout}"/></cluster_property_set></crm_config>"#
        );
        let cib = CIB.replace("<crm_config/>", &options).into();
        rig.apply(Command::ReplaceConfig { expected: None, cib }).unwrap();
        assert_eq!(status::option(rig.cluster().cib(), "have-watchdog"), noted);
    }
}

#[test]
fn a_new_configuration_keeps_the_watchdogs_of_a_cluster_that_has_shrunk() {
    let mut rig = lost("");
    let cib = rig.cluster().cib().to_xml().replace("have-watchdog", "another-option").into();
    rig.replicas.iter_mut().for_each(|it| it.set_voters(it.index(), [1].into()));
    rig.apply(Command::ReplaceConfig { expected: None, cib }).unwrap();
    assert_eq!(rig.cluster().counts_on_watchdogs(), None);
    assert_eq!(status::option(rig.cluster().cib(), "have-watchdog"), Some("true"));
}

#[test]
fn where_half_may_go_on_by_devices_watchdogs_do_not_count() {
    let counts = |voters: u64, device: bool| {
        let mut rig = lost("");
        if device {
            let cib = CIB.replace("<crm_config/>", r#"<crm_config><cluster_property_set id="o">
                <nvpair id="w" name="fencing-watchdog-timeout" value="-1"/></cluster_property_set></crm_config>"#);
            let device = r#"<primitive id="p" class="stonith" type="fence_ipmilan"/></resources>"#;
            let cib = cib.replace("</resources>", device).into();
            let expected = None;
            rig.apply(Command::ReplaceConfig { expected, cib }).unwrap();
        }
        let mut cluster = rig.replicas.remove(0);
        cluster.set_voters(99, (1..=voters).collect());
        cluster.counts_on_watchdogs()
    };
    assert_eq!(counts(3, false), Some(12_000));
    assert_eq!(counts(4, false), Some(12_000));
    assert_eq!(counts(3, true), Some(0), "as long as they take");
    assert_eq!(counts(2, false), None);
    assert_eq!(counts(4, true), None);
}

#[test]
fn a_level_proves_no_more_than_its_weakest_device() {
    let devices = ["sbd", "heuristics_ping", "ipmilan"]
        .map(|kind| format!(r#"<primitive id="{kind}" class="stonith" type="fence_{kind}"/>"#));
    let cib = CIB.replace("</resources>", &(devices.concat() + "</resources>")).into();
    let mut rig = Rig::ready(&Scripted::new(Vec::new()));
    rig.apply(Command::ReplaceConfig { expected: None, cib }).unwrap();
    for (level, proof) in [
        ("ipmilan", Proof::Device),
        ("heuristics_ping ipmilan", Proof::Device),
        ("sbd", Proof::Watchdog),
        ("heuristics_ping sbd", Proof::Watchdog),
        ("sbd heuristics_ping", Proof::Watchdog),
        ("deleted", Proof::Unknown),
        ("sbd deleted", Proof::Unknown),
    ] {
        let reports = Vec::from_iter(level.split(' ').map(|it| fencing_report("off", "n2", it)));
        let cluster = rig.cluster();
        assert_eq!(
            proof_of(&cluster.cib, &cluster.plans, "n2", &reports.join(", ")),
            proof,
            "{level}"
        );
    }
}

#[test]
fn an_operators_word_in_a_take_over_also_covers_services_that_a_watchdog_would_not() {
    for (detail, is_off) in
        [(CONFIRMED.to_owned(), true), (fencing_report("off", "n2", "sbd"), false)]
    {
        let mut rig = Rig::ready(&Scripted::new(Vec::new()));
        let watch = Watch { name: "n2".into(), slots: Vec::new(), off_within_ms: 5_000 };
        rig.apply(Command::SetAttribute {
            node: "n2".into(),
            name: Announcement::ATTRIBUTE.into(),
            value: serde_json::to_string(&Announcement::Watching(watch)).ok(),
            lifetime: Lifetime::Transient,
        })
        .unwrap();
        let tenant = rig.cluster().life("n2").unwrap().tenant;
        let agent = AgentName { class: "ocf".into(), provider: None, kind: "Dummy".into() };
        let db = Remains { task: "start".into(), agent, parameters: Vec::new() };
        let spared = Spared { as_of: 1, services: [("db".to_owned(), db)].into() };
        rig.apply(Command::Life { node: "n2".into(), news: NodeNews::Spare { tenant, spared } })
            .unwrap();
        let (node, action, by) = ("n2".into(), "off".into(), "n1".into());
        rig.apply(Command::SwitchedOff { node, incarnation: 20, action, by, detail }).unwrap();
        assert_eq!(rig.cluster().may_run_services("n2"), !is_off);
    }
}
