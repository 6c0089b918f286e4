//! Tests the effect of each operation on a cluster of two nodes.

use lockstep_engine::parse::{Document, Limits};

use super::*;
use crate::api::types::Supposed;
use crate::server::http::trial::tests::tried;

const CIB: &str = r#"<cib validate-with="pacemaker-4.0" admin_epoch="2" epoch="7" num_updates="1" have-quorum="1">
  <configuration>
    <crm_config><cluster_property_set id="o">
      <nvpair id="o-1" name="fencing-enabled" value="false"/>
    </cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
    <resources>
      <group id="shop">
        <meta_attributes id="shop-options"><nvpair id="shop-role" name="target-role" value="Started"/></meta_attributes>
        <primitive id="db" class="ocf" provider="lockstep" type="Dummy"/>
        <primitive id="web" class="ocf" provider="lockstep" type="Dummy"/>
      </group>
    </resources>
    <constraints/>
  </configuration>
</cib>"#;
/// Two nodes that are online, and on which nothing runs yet.
const STATUS: &str = r#"<status>
    <node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="2" uname="n2" in_ccm="true" crmd="online" join="member" expected="member"/>
  </status></cib>"#;
const NOW: Timestamp = Timestamp { seconds: 1_800_000_000, offset: 3_600 };

fn cib(text: &str) -> Document {
    Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML")
}

/// The cluster after an operation, with the status that the trial predicts.
fn after(
    config: &str,
    operation: Verb,
    resource: &str,
    node: Option<&str>,
    now: Timestamp,
) -> Result<Supposed, String> {
    let mut running = cib(&config.replace("</cib>", STATUS));
    let settings = lockstep_engine::simulate::Settings {
        schedule: true,
        execute: true,
        wall_clock: now.seconds,
        ..Default::default()
    };
    lockstep_engine::simulate::run(&mut running, now, &settings).expect("it can be planned");
    let wanted = Supposition {
        resource: Some(resource.to_owned()),
        operation: Some(operation),
        node: node.map(str::to_owned),
        ..Supposition::default()
    };
    tried(running, now, wanted)
}

/// Each resource, with the node on which it runs.
fn places(supposed: &Supposed) -> Vec<String> {
    let resources = supposed.resources.iter();
    let described = resources.map(|one| {
        let nodes = one.active.iter().filter(|active| active.role != "stopped");
        let nodes: Vec<_> = nodes.map(|active| active.node.as_str()).collect();
        format!("{} {}", one.id, nodes.join(","))
    });
    described.map(|text| text.trim_end().to_owned()).collect()
}

fn config(supposed: Supposed) -> String {
    supposed.config.expect("the configuration changes").cib
}

#[test]
fn what_was_stopped_starts_again() {
    let stopped = after(CIB, Verb::Stop, "web", None, NOW).expect("it can be stopped");
    assert_eq!(places(&stopped), ["db n1", "web"]);
    assert!(stopped.resources[1].disabled, "{:?}", stopped.resources);
    let stops = stopped.actions.iter().any(|action| action.key == "web_stop_0");
    assert!(stops, "{:?}", stopped.actions);

    let started = after(&config(stopped), Verb::Start, "web", None, NOW);
    assert_eq!(places(&started.expect("it can be started")), ["db n1", "web n1"]);
}

#[test]
fn a_member_starts_even_if_its_group_was_stopped() {
    let stopped = after(CIB, Verb::Stop, "shop", None, NOW).expect("it can be stopped");
    assert_eq!(places(&stopped), ["db", "web"]);
    let started = after(&config(stopped), Verb::Start, "web", None, NOW);
    assert_eq!(places(&started.expect("it can be started")), ["db n1", "web n1"]);
}

#[test]
fn a_restart_ends_by_itself_and_leaves_nothing_behind() {
    let stopped = after(CIB, Verb::Restart, "shop", None, NOW).expect("it can be stopped");
    assert_eq!(places(&stopped), ["db", "web"]);
    let stopped = config(stopped);

    let later = Timestamp { seconds: NOW.seconds + i64::from(RESTART_S) + 1, ..NOW };
    let alone = after(&stopped, Verb::Clear, "shop", None, later).expect("it can be planned");
    assert_eq!(places(&alone), ["db n1", "web n1"]);

    let resumed = after(&stopped, Verb::Resume, "shop", None, NOW).expect("it can go on");
    assert_eq!(places(&resumed), ["db n1", "web n1"]);
    let (resumed, before) = (config(resumed), cib(CIB));
    assert_eq!(resumed.matches("<meta_attributes").count(), 1, "{resumed}");
    assert!(before.to_xml().contains("shop-role") && resumed.contains("shop-role"), "{resumed}");
}

#[test]
fn a_member_takes_its_group_along() {
    let moved = after(CIB, Verb::Move, "web", Some("n2"), NOW).expect("it can be moved");
    assert_eq!(places(&moved), ["db n2", "web n2"]);
    let away = after(CIB, Verb::Move, "db", None, NOW).expect("it can be moved");
    assert_eq!(places(&away), ["db n2", "web n2"]);
    let back = after(&config(away), Verb::Clear, "db", None, NOW).expect("it can go back");
    assert!(!config(back).contains("rsc_location"));
}

#[test]
fn an_impossible_operation_is_refused() {
    for (resource, node, why) in [
        ("mail", None, "there is no resource 'mail'"),
        ("web", Some("n3"), "there is no node 'n3'"),
    ] {
        let refused = after(CIB, Verb::Move, resource, node, NOW).expect_err(why);
        assert_eq!(refused, why);
    }
    let stopped = after(CIB, Verb::Stop, "shop", None, NOW).expect("it can be stopped");
    let refused = after(&config(stopped), Verb::Move, "web", None, NOW);
    assert_eq!(refused.expect_err("nothing runs"), "shop runs nowhere: name a node");
}
