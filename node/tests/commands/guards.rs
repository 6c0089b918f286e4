//! Requests and values that are misspelt, too many, or meant to mislead.

use std::io::{Read, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixStream;

use crate::harness::{SHOP, TestCluster};

/// Sends a request, and returns the connection on which the answer comes.
fn send(cluster: &TestCluster, method: &str, path: &str, body: &str) -> UnixStream {
    let mut stream = cluster.connect();
    let length = body.len();
    write!(
        stream,
        "{method} {path} HTTP/1.1\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{body}"
    )
    .unwrap();
    stream
}

#[test]
fn a_misspelt_field_does_not_widen_a_request() {
    let cluster = TestCluster::shop();
    for (path, body, code) in [
        ("/v1/cleanup", r#"{"resourse":"web","everything":true}"#, "400"),
        ("/v1/cleanup", r#"{"resource":"web","nodes":"n1"}"#, "400"),
        ("/v1/attribute", r#"{"node":"n2","name":"note","valeu":"7","lifetime":"forever"}"#, "400"),
        (
            "/v1/attribute",
            r#"{"node":"n2","name":"note","value":"7","lifetime":"forever","why":1}"#,
            "200",
        ),
        ("/v1/attribute", r#"{"node":"n2","name":"note","lifetime":"forever"}"#, "200"),
        ("/v1/ticket", r#"{"ticket":"t","change":"attribute","name":"a","value":"1"}"#, "200"),
        ("/v1/ticket", r#"{"ticket":"t","change":"attribute","name":"a","valeu":"2"}"#, "400"),
        ("/v1/ticket", r#"{"ticket":"t","change":"attribute","name":"a"}"#, "200"),
        ("/v1/config?expect=0.1", SHOP, "400"),
        ("/v1/cleanup?resource=web", "{}", "400"),
        ("/v1/fence", r#"{"node":"n2","acton":"off"}"#, "400"),
        ("/v1/forget-fencings", r#"{"nod":"n2"}"#, "400"),
        ("/v1/members/remove?who=n2&stoped=true", "", "400"),
        ("/v1/members/transfer?too=n2", "", "400"),
    ] {
        let mut answer = String::new();
        send(&cluster, "POST", path, body).read_to_string(&mut answer).unwrap();
        assert_eq!(answer.split(' ').nth(1), Some(code), "{path} {body}: {answer}");
        let is_named = answer.contains("lockstep-ignored: ");
        assert_eq!(is_named, code == "400" || body.contains("why"), "{path} {body}: {answer}");
    }
}

#[test]
fn long_polls_leave_room_for_other_requests() {
    let cluster = TestCluster::shop();
    let poll = || send(&cluster, "GET", "/v1/events?after=999999&wait_ms=25000", "");
    let mut first = poll();
    let _others: Vec<_> = (0..200).map(|_| poll()).collect();
    cluster.ok("lockstep status");
    first.set_nonblocking(true).unwrap();
    assert!(first.read(&mut [0]).is_err(), "the status had to wait until the first poll ended");
}

#[test]
fn copies_of_the_configuration_are_closed_to_other_users() {
    let cluster = TestCluster::shop();
    let editor = cluster.path("editor");
    std::fs::write(&editor, "#!/bin/sh\nstat -c %a \"$1\" \"${1%/*}\"\n").unwrap();
    std::fs::set_permissions(&editor, PermissionsExt::from_mode(0o755)).unwrap();
    cluster.prints("umask 022; EDITOR=./editor lockstep config edit", "600\n700\n");
    cluster
        .ok("umask 022; crm_resource -r power --query-xml --output-as=xml --output-to answer.xml");
    assert_eq!(cluster.ok("stat -c %a answer.xml"), "600\n");
}

#[test]
fn values_that_would_be_changed_or_ignored_are_refused_or_reported() {
    let cluster = TestCluster::shop();
    cluster.ends("lockstep resource update power 'folder=/tmp\n'", 78, "line break");
    cluster.ends("lockstep resource update db 'state=a\x01b'", 64, "control character");
    cluster.ok(
        r#"lockstep config show | sed 's/rsc="shop" node="n1"/rsc="shop" node="n11"/' > typo.xml"#,
    );
    cluster.prints(
        "lockstep config verify typo.xml 2>&1",
        "there is no node 'n11': did you mean 'n1'?",
    );
}

#[test]
fn a_value_forges_no_line_of_the_log() {
    let cluster = TestCluster::shop();
    cluster.ok("lockstep node attribute set n2 note 'one\nERROR forged'");
    cluster.wait_until("the log has the value", || {
        cluster.local.log_end(0).contains(r"one\nERROR forged")
    });
}

#[test]
fn a_request_that_is_too_large_is_told_the_limit() {
    let cluster = TestCluster::shop();
    // With more, the controller would close the connection before all is sent.
    let large = " ".repeat((15 << 20) + 1);
    let mut answer = String::new();
    send(&cluster, "POST", "/v1/config", &large).read_to_string(&mut answer).unwrap();
    assert!(answer.contains(r#"{"problem":"the request is larger than 15 MiB"#), "{answer}");
}

#[test]
fn tools_refuse_nonsense_and_leave_their_file_as_it_was() {
    let cluster = TestCluster::shop();
    cluster.ok("cibadmin -Q | tee cib.xml > before.xml; echo '<html/>' > page.xml");
    cluster.ok(r#"sed 's/validate-with="[^"]*"/validate-with="none"/' cib.xml > lax.xml"#);
    for (line, code, says) in [
        ("CIB_file=page.xml crm_mon -1", 65, "not a CIB"),
        ("CIB_file=page.xml cibadmin -Q", 65, "not a CIB"),
        ("lockstep config diff page.xml cib.xml", 65, "not a CIB"),
        ("iso8601 -d 99999999999-01-01", 2, "99999999999"),
        ("crm_simulate -x cib.xml -t 0000-00-00", 64, "is not a time"),
        ("crm_ticket -t site -S a=b -v 1", 64, "cannot be the name"),
        ("crm_ticket -t site -S id -v 1", 64, "cannot be the name"),
        ("CIB_file=lax.xml crm_resource -r db --element -p 'a b' -v 1", 64, "would not be XML"),
        ("crm_attribute -n '' -v 1", 64, "empty"),
        ("crm_resource -r db -p '' -v 1", 64, "name"),
        ("crm_attribute -n note -v 'a\x01b'", 64, "control character"),
        ("crm_resource -r db -p note -v 'a\x01b'", 64, "control character"),
        ("crm_ticket -t site -S note -v 'a\x01b'", 64, "control character"),
    ] {
        cluster.ends(&format!("export CIB_file=cib.xml; {line}"), code, says);
    }
    cluster.ok("cmp before.xml cib.xml");
}

#[test]
fn an_odd_name_of_a_node_is_quoted_in_commands_and_pictures() {
    let cluster = TestCluster::shop();
    let odd = cluster.ok("cibadmin -Q").replace(r#""n1""#, r#""w$(id)&quot;""#);
    std::fs::write(cluster.path("odd.xml"), odd).unwrap();
    cluster.ok(
        r#"export CIB_file=odd.xml; lockstep node standby 'w$(id)"' && lockstep node standby n2"#,
    );
    cluster.prints("lockstep explain -x odd.xml db", r#"lockstep node online 'w$(id)"'"#);
    cluster.prints("lockstep simulate -x odd.xml -RQ -D plan.dot; cat plan.dot", r#"w$(id)\"""#);
}

/// The status code and the rest of an answer.
fn post(cluster: &TestCluster, path: &str, body: &str) -> String {
    let mut answer = String::new();
    send(cluster, "POST", path, body).read_to_string(&mut answer).unwrap();
    answer.split_once(' ').unwrap().1.to_owned()
}

#[test]
fn a_request_that_causes_a_fencing_needs_force() {
    let cluster = TestCluster::shop();
    cluster.ok("lockstep resource move shop n2 --wait");
    let managed = cluster.ok("cibadmin --query");
    cluster.ok("lockstep node maintenance n2 --wait && lockstep node shutdown n2 --wait");
    let ready = r#"{"node":"n2","name":"maintenance","lifetime":"forever"}"#;
    for (path, body) in [("/v1/config", &*managed), ("/v1/attribute?force=false", ready)] {
        let answer = post(&cluster, path, body);
        assert!(answer.starts_with("412") && answer.contains("gets n2 fenced"), "{answer}");
    }
    assert!(post(&cluster, "/v1/cleanup", "{}").starts_with("200"));
    cluster.ok("lockstep resource refresh && lockstep resource wait");
    cluster.ends("stonith_admin --history n2 --verbose", 0, "0 events found");
    assert!(post(&cluster, "/v1/attribute?force=true", ready).starts_with("200"));
    cluster.until("stonith_admin --history n2 --verbose | grep '1 event found'");
}

#[test]
fn no_door_takes_a_parameter_that_no_agent_can_get() {
    let cluster = TestCluster::shop();
    let cib = cluster.ok("cibadmin --query");
    let with_parameter = |agent: &str| {
        let value = "x".repeat(140_000);
        let resource = format!(
            r#"<resources><primitive id="big" {agent}><instance_attributes id="i">
            <nvpair id="p" name="fake" value="{value}"/></instance_attributes></primitive>"#
        );
        cib.replace("<resources>", &resource)
    };
    let large = with_parameter(r#"class="ocf" provider="lockstep" type="Dummy""#);
    std::fs::write(cluster.path("large.xml"), &large).unwrap();
    cluster.ends("cibadmin --replace --xml-file large.xml", 78, "an agent gets at most");
    assert!(post(&cluster, "/v1/config", &large).starts_with("422"));
    let device = with_parameter(r#"class="stonith" type="fence_absent""#);
    assert!(post(&cluster, "/v1/config", &device).starts_with("200"));
}
