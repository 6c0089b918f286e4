//! Runs the commands that change something with `CIB_file`, and follows the remedies of `explain` on such a file.

use std::path::Path;
use std::process::Output;

use crate::harness::{command, text};

/// `web` is down for four reasons. The schema is old, so its location is split when it is upgraded.
const CIB: &str = r#"<cib validate-with="pacemaker-3.8" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1">
  <configuration>
    <crm_config><cluster_property_set id="options">
      <nvpair id="fencing" name="stonith-enabled" value="false"/>
    </cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"><instance_attributes id="nodes-1">
      <nvpair id="standby" name="standby" value="on"/>
    </instance_attributes></node></nodes>
    <resources>
      <primitive id="web" class="ocf" provider="pacemaker" type="Dummy">
        <meta_attributes id="meta"><nvpair id="role" name="target-role" value="Stopped"/></meta_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_ticket id="site" rsc="web" ticket="berlin"/>
      <rsc_location id="where" rsc="web">
        <rule id="r1" score="-INFINITY"><expression id="e1" attribute="pingd" operation="not_defined"/></rule>
        <rule id="r2" score="-INFINITY"><expression id="e2" attribute="arbiter" operation="defined"/></rule>
      </rsc_location>
    </constraints>
  </configuration>
  <status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/></status>
</cib>
"#;

fn folder() -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("cib.xml"), CIB).unwrap();
    folder
}

/// Runs a command on the file. Its controller is a port that never answers, so a request would not end well.
fn run(folder: &Path, line: &str) -> Output {
    let closed = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let mut command = command(&line.split(' ').collect::<Vec<_>>());
    command.current_dir(folder).env("CIB_file", "cib.xml").env("LOCKSTEP_API", closed.to_string());
    command.output().unwrap()
}

#[track_caller]
fn ok(folder: &Path, line: &str) -> String {
    let output = run(folder, line);
    assert!(output.status.success(), "{line}: {}", text(&output));
    text(&output)
}

#[test]
fn the_remedies_of_explain_let_the_service_run() {
    let folder = folder();
    let answer = ok(folder.path(), "explain -x cib.xml web --json");
    assert!(!answer.contains("pcmk__"), "only the file has given names: {answer}");
    let answer: serde_json::Value = serde_json::from_str(&answer).unwrap();
    let remedies = answer["remedies"].as_array().unwrap();
    assert_eq!(remedies.len(), 4, "{remedies:?}");
    for remedy in remedies {
        assert!(!ok(folder.path(), "explain -x cib.xml web").contains("starts on n1"));
        ok(folder.path(), remedy["command"].as_str().unwrap().strip_prefix("lockstep ").unwrap());
    }
    assert!(ok(folder.path(), "explain -x cib.xml web").contains("starts on n1"));
}

#[test]
fn commands_change_the_file() {
    let folder = folder();
    for (line, written) in [
        ("resource create db ocf:pacemaker:Dummy --unchecked", r#"id="db""#),
        ("resource update db --option priority=7", r#"value="7""#),
        ("resource unmanage db", "is-managed"),
        ("resource disable db", "db-meta_attributes-target-role"),
        ("resource ban db n1", "cli-ban-db-on-n1"),
        ("constraint order db web", "order-db-web"),
        ("option set cluster-delay=61s", "61s"),
        ("node maintenance N1", "maintenance"),
        ("node attribute set n1 rack r9 --lifetime reboot", "r9"),
        ("ticket standby berlin", r#"standby="true""#),
    ] {
        let has =
            || std::fs::read_to_string(folder.path().join("cib.xml")).unwrap().contains(written);
        assert!(!has(), "{line}");
        ok(folder.path(), line);
        assert!(has(), "{line}");
    }
    ok(folder.path(), "resource delete db");
    assert!(!ok(folder.path(), "constraint list").contains("db"));
}

#[test]
fn commands_that_need_a_cluster_refuse_a_file() {
    let folder = folder();
    for line in [
        "node fence n1 --force",
        "node shutdown n1 --force",
        "node confirm-down n1 --force",
        "resource restart web",
        "config replace cib.xml",
        "cluster remove n1",
    ] {
        let output = run(folder.path(), line);
        assert_eq!(output.status.code(), Some(64), "{line}: {}", text(&output));
        assert!(text(&output).contains("this needs a cluster"), "{line}: {}", text(&output));
    }
}
