//! Runs `lockstep explain`: text, JSON, and unknown names.

use std::process::Output;

use crate::harness::{command, run};

/// `vip` runs on `one`, is banned from there and would rather be on `two`.
const CIB: &str = r#"<cib validate-with="pacemaker-4.0" crm_feature_set="3.20.0" epoch="1"
    num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config><cluster_property_set id="options">
      <nvpair id="fencing" name="fencing-enabled" value="false"/>
      <nvpair id="probes" name="enable-startup-probes" value="false"/>
    </cluster_property_set></crm_config>
    <nodes><node id="1" uname="one"/><node id="2" uname="two"/><node id="3" uname="three"/></nodes>
    <resources>
      <primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2"/>
    </resources>
    <constraints>
      <rsc_location id="ban-vip" rsc="vip" node="one" score="-INFINITY"/>
      <rsc_location id="prefer" rsc="vip" node="two" score="100"/>
    </constraints>
  </configuration>
  <status>
    <node_state id="1" uname="one" in_ccm="true" crmd="online" join="member" expected="member">
      <lrm id="1"><lrm_resources>
        <lrm_resource id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
          <lrm_rsc_op id="vip_last_0" operation_key="vip_start_0" operation="start" call-id="5"
            rc-code="0" op-status="0" interval="0" on_node="one"
            transition-key="1:1:0:0f0f0f0f-0000-0000-0000-000000000000"
            transition-magic="0:0;1:1:0:0f0f0f0f-0000-0000-0000-000000000000"/>
        </lrm_resource>
      </lrm_resources></lrm>
    </node_state>
    <node_state id="2" uname="two" in_ccm="true" crmd="online" join="member" expected="member"/>
    <node_state id="3" uname="three" in_ccm="true" crmd="online" join="member" expected="member"/>
  </status>
</cib>
"#;

/// Runs the command with the CIB as its standard input.
fn explain(arguments: &[&str]) -> Output {
    explain_cib(CIB, arguments)
}

fn explain_cib(cib: &str, arguments: &[&str]) -> Output {
    run(&[&["explain", "-p"], arguments].concat(), cib)
}

#[track_caller]
fn answer(arguments: &[&str]) -> String {
    let output = explain(arguments);
    let errors = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(0), "{errors}");
    String::from_utf8(output.stdout).expect("answers are text")
}

#[track_caller]
fn refusal(arguments: &[&str], code: i32) -> String {
    let output = explain(arguments);
    let errors = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(code), "{errors}");
    assert!(output.stdout.is_empty(), "nothing is answered");
    errors
}

#[test]
fn a_resource_is_explained_node_by_node() {
    let text = answer(&["vip"]);
    let expected = [
        "vip (ocf:heartbeat:IPaddr2) moves from one to two.",
        "  one: cannot run it: location ban-vip -INFINITY.",
        "  three: possible with score 0; two has 100.",
        "  two: chosen with score 100: location prefer +100.",
        "Actions",
        "  vip_stop_0 on one, vip_start_0 on two: because it moves to two.",
    ];
    for line in expected {
        assert!(text.lines().any(|known| known == line), "no {line} in:\n{text}");
    }
}

#[test]
fn a_resource_is_explained_for_one_node() {
    let text = answer(&["vip", "--node", "one"]);
    assert!(text.contains("location ban-vip"), "{text}");
    assert!(!text.contains("prefer"), "{text}");
}

#[test]
fn an_action_is_explained_back_to_its_root() {
    let text = answer(&["--action", "vip_start_0"]);
    assert!(text.contains("vip_start_0 on two is carried out."), "{text}");
    assert!(text.contains("location ban-vip -INFINITY"), "{text}");
    assert!(text.contains("After vip_stop_0 on one"), "{text}");
}

#[test]
fn a_node_is_explained_by_itself() {
    let text = answer(&["--node", "one"]);
    assert!(text.starts_with("one (cluster node) can run resources."), "{text}");
    assert!(text.contains("Active there: vip."), "{text}");
}

#[test]
fn without_a_name_all_that_happens_is_explained() {
    let text = answer(&[]);
    assert!(text.contains("vip (ocf:heartbeat:IPaddr2) moves"), "{text}");
}

#[test]
fn json_has_the_same_answer_in_parts() {
    let json: serde_json::Value = serde_json::from_str(&answer(&["vip", "--json"])).expect("JSON");
    assert_eq!(json["resource"], "vip");
    assert_eq!(json["changes"][0]["change"], "Move");
    assert_eq!(json["nodes"][0]["verdict"], "forbidden");
    assert_eq!(json["nodes"][0]["because"][0]["constraint"], "ban-vip");
    assert_eq!(json["nodes"][0]["because"][0]["score"], "-INFINITY");
    assert_eq!(json["actions"][0]["action"]["key"], "vip_stop_0");
    let action = answer(&["--action", "vip_stop_0", "--json"]);
    let json: serde_json::Value = serde_json::from_str(&action).expect("JSON");
    assert_eq!(json[0]["fate"], "done");
}

#[test]
fn names_that_nothing_has_are_refused_with_a_hint() {
    let text = refusal(&["vpi"], 105);
    assert!(text.contains("there is no resource \"vpi\""), "{text}");
    let text = refusal(&["VIP2"], 105);
    assert!(text.contains("did you mean vip?"), "{text}");
    let text = refusal(&["vip", "--node", "thre"], 105);
    assert!(text.contains("did you mean three?"), "{text}");
    let text = refusal(&["--action", "vip_strat_0"], 105);
    assert!(text.contains("vip_start_0"), "{text}");
    // It is not done there.
    refusal(&["--action", "vip_start_0", "--node", "three"], 105);
}

#[test]
fn what_is_no_cib_is_refused_as_by_simulate() {
    let output = explain_cib("<cib>", &["vip"]);
    assert_eq!(output.status.code(), Some(65));
    let errors = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(errors.contains("standard input:1:"), "{errors}");
    let output = explain_cib("<cib/>", &["vip"]);
    assert_eq!(output.status.code(), Some(78));
}

/// `vip` on `one` could not be stopped at 02:23:07 UTC on 2025-12-22. A history has its last operation twice
/// if that failed.
fn with_a_failed_stop() -> String {
    let operation = |id: &str| {
        format!(
            r#"<lrm_rsc_op id="{id}" operation_key="vip_stop_0" operation="stop" call-id="6" rc-code="1"
                op-status="4" interval="0" on_node="one" last-rc-change="1766370187" exit-reason="busy"
                transition-key="1:1:0:0f0f0f0f-0000-0000-0000-000000000000"
                transition-magic="4:1;1:1:0:0f0f0f0f-0000-0000-0000-000000000000"/>"#
        )
    };
    let (before, rest) = CIB.split_once("<lrm_rsc_op").expect("it has an operation");
    let (_, after) = rest.split_once("/>").expect("which ends");
    let twice = operation("vip_last_failure_0") + &operation("vip_last_0");
    format!("{before}{twice}{after}")
}

#[test]
fn a_blocking_failure_is_told_once_with_its_time() {
    let cib = with_a_failed_stop();
    let explained = |arguments: &[&str]| {
        let output = explain_cib(&cib, arguments);
        assert_eq!(output.status.code(), Some(0));
        String::from_utf8(output.stdout).expect("answers are text")
    };
    let text = explained(&["vip", "-t", "2025-12-22 05:00:00Z"]);
    let failed = "vip_stop_0 on one failed with exit code 1 (error), \"busy\" at 02:23:07, so it is blocked until it is \
                  cleaned up (on-fail=block).";
    assert!(text.contains(failed), "{text}");
    assert_eq!(text.matches("busy").count(), 1, "{text}");
    assert_eq!(text.matches("is blocked").count(), 1, "{text}");
    let text = explained(&["vip", "-t", "2025-12-24 05:00:00Z"]);
    assert!(text.contains(" on 2025-12-22 at 02:23:07"), "{text}");
}

#[test]
fn what_is_the_same_on_several_nodes_is_said_once() {
    let cib = CIB.replace(
        r#"name="enable-startup-probes" value="false""#,
        r#"name="enable-startup-probes" value="true""#,
    );
    let text = String::from_utf8(explain_cib(&cib, &["vip"]).stdout).expect("answers are text");
    let line = "  vip_monitor_0 on three, two: because the state of vip there is unknown.";
    assert!(text.lines().any(|known| known == line), "no {line} in:\n{text}");
    assert_eq!(text.matches("vip_monitor_0").count(), 1, "{text}");
}

/// A promotable clone whose agents have given it promotion scores, with these constraints.
fn promotable(constraints: &str) -> String {
    let nodes = ["one", "two"].map(|node| {
        format!(
            r#"<node_state id="{node}" uname="{node}" in_ccm="true" crmd="online" join="member" expected="member">
            <transient_attributes id="{node}"><instance_attributes id="t-{node}"><nvpair id="p-{node}" name="master-db"
            value="10"/></instance_attributes></transient_attributes></node_state>"#
        )
    });
    format!(
        r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1">
        <configuration><crm_config><cluster_property_set id="o">
        <nvpair id="f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
        <nodes><node id="one" uname="one"/><node id="two" uname="two"/></nodes><resources><clone id="db-clone">
        <meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes>
        <primitive id="db" class="ocf" provider="heartbeat" type="pgsql"/></clone>
        <primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2"><meta_attributes id="vm">
        <nvpair id="vt" name="target-role" value="Stopped"/></meta_attributes></primitive></resources>
        <constraints>{constraints}</constraints></configuration><status>{}</status></cib>"#,
        nodes.concat()
    )
}

#[test]
fn what_keeps_a_clone_from_being_promoted_is_named() {
    for (constraints, why) in [
        (
            r#"<rsc_location id="not-1" rsc="db-clone" role="Promoted" node="one" score="-INFINITY"/>
            <rsc_location id="not-2" rsc="db-clone" role="Promoted" node="two" score="-INFINITY"/>"#,
            "one: location not-1 -INFINITY; two: location not-2 -INFINITY",
        ),
        (
            r#"<rsc_ticket id="site" rsc="db-clone" rsc-role="Promoted" ticket="berlin" loss-policy="demote"/>"#,
            "ticket berlin is not granted (ticket constraint site)",
        ),
        (
            r#"<rsc_colocation id="by-vip" rsc="db-clone" rsc-role="Promoted" with-rsc="vip" score="INFINITY"/>"#,
            "by-vip",
        ),
    ] {
        let output = explain_cib(&promotable(constraints), &["db-clone"]);
        let text = String::from_utf8(output.stdout).expect("answers are text");
        let line = text.lines().find(|line| line.contains("No instance can be promoted: "));
        assert!(line.is_some_and(|line| line.contains(why)), "{text}");
    }
}

#[test]
fn hints_are_about_the_cib_that_was_given() {
    let cib = CIB.replace(r#"node="two" score="100""#, r#"node="two" score="-INFINITY""#);
    let cib = cib.replace(r#"<node id="3" uname="three"/>"#, "");
    let file = std::env::temp_dir().join(format!("lockstep explain {}.xml", std::process::id()));
    std::fs::write(&file, cib).expect("it can be written");
    let path = file.to_str().expect("it is text");
    let output = command(&["explain", "-x", path, "-t", "2025-12-22 05:00:00Z"])
        .env("COLUMNS", "1000")
        .output();
    std::fs::remove_file(&file).expect("it is there");
    let text = String::from_utf8(output.expect("it runs").stdout).expect("answers are text");
    let words: Vec<&str> = text.split_whitespace().collect();
    let hint = format!("lockstep explain -x '{path}' -t '2025-12-22 05:00:00Z' vip");
    assert!(words.join(" ").contains(&hint), "no {hint} in:\n{text}");
}
