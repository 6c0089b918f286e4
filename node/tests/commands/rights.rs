//! Secrets in the output of agents, and answers to users whom ACLs restrict. Root asks on their behalf.

use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;

use crate::harness::machines::{pair, read};
use crate::harness::{TestCluster, agents_with, dummy, power, text};
use crate::users::program_for_other_users;

/// An agent that quotes its parameters when it fails. Its start fails while a file exists, its validation on n2.
const AGENT: &str = r#"#!/bin/sh
here=${0%/*}/$OCF_RESKEY_CRM_meta_on_node
fail() { echo "ocf-exit-reason:$OCF_RESKEY_note refuses $OCF_RESKEY_password" >&2; exit 1; }
case $1 in
meta-data) echo '<resource-agent name="Chatty"><parameters/><actions/></resource-agent>' ;;
start) [ ! -e "${0%/*}/broken" ] || fail; touch "$here.runs" ;;
stop) rm -f "$here.runs" ;;
monitor) [ -e "$here.runs" ] || exit 7 ;;
validate-all) [ "${here##*/}" = n1 ] || fail ;;
esac
"#;

/// `web` needs `vault`. The user `daemon` has these permissions.
fn cluster_with(permissions: &[(&str, &str)]) -> (TestCluster, tempfile::TempDir) {
    let agents = agents_with("Chatty", AGENT);
    let permissions = permissions.iter().enumerate().map(|(number, (kind, xpath))| {
        format!(r#"<acl_permission id="p{number}" kind="{kind}" xpath="{xpath}"/>"#)
    });
    let cib = format!(
        r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0"><configuration>
        <crm_config><cluster_property_set id="o">{}</cluster_property_set></crm_config>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
        <resources>{}{}<primitive id="vault" class="ocf" provider="test" type="Chatty">
        <instance_attributes id="v">{}{}</instance_attributes></primitive></resources>
        <constraints><rsc_location id="home" rsc="vault" node="n1" score="100"/>
        <rsc_order id="order" first="vault" then="web"/></constraints>
        <acls><acl_target id="daemon"><role id="r"/></acl_target><acl_role id="r">{}</acl_role></acls>
        </configuration><status/></cib>"#,
        pair("o", "enable-acl", "true"),
        power(""),
        dummy("web", ""),
        pair("v", "note", "Basement"),
        pair("v", "password", "Sesame123"),
        String::from_iter(permissions),
    );
    (TestCluster::with_cib(&cib, &["n1"], &["n2"], Some(agents.path())), agents)
}

/// Sends a request of `daemon`, and returns the connection.
fn request(cluster: &TestCluster, path: &str) -> BufReader<UnixStream> {
    let mut connection = cluster.connect();
    write!(connection, "GET {path}as=daemon HTTP/1.1\r\nConnection: close\r\n\r\n").unwrap();
    BufReader::new(connection)
}

fn rest(mut answer: impl Read) -> String {
    let mut text = String::new();
    answer.read_to_string(&mut text).unwrap();
    text
}

fn get(cluster: &TestCluster, path: &str) -> String {
    rest(request(cluster, path))
}

#[test]
fn a_password_that_an_agent_prints_is_in_no_answer_and_no_log() {
    let (cluster, agents) = cluster_with(&[]);
    std::fs::write(agents.path().join("resource.d/test/broken"), "").unwrap();
    cluster.ok("crm_resource --fail -r vault -N n1");
    cluster.until("lockstep resource log vault | grep '| .*Basement refuses (taken out)'");
    cluster.omits("lockstep resource log; lockstep status; cat n*/*.log", "Sesame");
    cluster.ends("grep -r 'refuses Sesame' n1 n2", 1, "");
}

/// Asks for each path that the description of the API marks as open, so a new one is covered, too.
#[test]
fn no_open_answer_has_an_exit_reason_or_the_address_of_a_health_check() {
    let (cluster, agents) = cluster_with(&[]);
    if program_for_other_users(&cluster).is_none() {
        return;
    }
    cluster.ok("lockstep option set enable-acl=false");
    cluster.ok("lockstep resource disable web --wait");
    cluster.ok(
        "lockstep resource update web --option lockstep-health-check=http://127.0.0.1:1/Basement",
    );
    cluster.ends("lockstep check", 1, "Basement");
    std::fs::write(agents.path().join("resource.d/test/broken"), "").unwrap();
    cluster.ok("crm_resource --fail -r vault -N n1");
    cluster.until("lockstep status | grep 'vault is down'");
    for line in ["lockstep status -v || true", "lockstep history list", "crm_mon -1"] {
        cluster.prints(line, "Basement");
    }

    let description = get(&cluster, "/v1/openapi.json?");
    let description = &description[description.find('{').unwrap()..];
    let description: serde_json::Value = serde_json::from_str(description).unwrap();
    let paths = description["paths"].as_object().unwrap().iter();
    let open = paths.filter(|(_, item)| item["get"]["x-open"] == true).map(|(path, _)| path);
    // The port tells every user the same. The stream is read up to this attribute.
    cluster.ok("attrd_updater -N n1 -n last -U 1");
    let port = cluster.local.controllers[0].api.port();
    let mut answers = String::new();
    for path in open {
        let line = format!(
            "timeout 120 bash -c 'exec 3<>/dev/tcp/127.0.0.1/{port}; \
             printf \"GET {path}?amiss=true&after=0 HTTP/1.0\\r\\n\\r\\n\" >&3; \
             sed \"/^data:.*attribute last of n1/q\" <&3'"
        );
        let answer = text(&cluster.command(&line).uid(65534).output().unwrap());
        assert!(answer.contains(" 200 OK") && !answer.contains("Basement"), "{path}: {answer}");
        answers += &answer;
    }
    assert!(
        answers.contains("vault is down") && answers.contains("failed with code 1"),
        "{answers}"
    );
    let socket = cluster.local.executor_folder("n2").join("agents.sock");
    cluster.omits(&format!("LOCKSTEP_SOCKET={} cibadmin -Q", socket.display()), "Basement");
}

#[test]
fn a_deny_that_selects_nothing_keeps_the_past_closed_and_refusals_do_not_fill_the_log() {
    let (cluster, _agents) = cluster_with(&[("read", "/cib"), ("deny", "//nvpair[@name='note']")]);
    cluster.ok("crm_resource -r vault --delete-parameter note");
    let long = format!("/v1/{}?", "x".repeat(8000));
    for path in [&long, "/v1/config/reverted?", "/v1/history/1/cib?"].repeat(30) {
        assert!(get(&cluster, path).starts_with("HTTP/1.1 403"), "{path}");
    }
    let log = read(&cluster.path("n1/node.log"));
    let refusals = Vec::from_iter(log.lines().filter(|line| line.contains("refused: ")));
    assert!((1..30).contains(&refusals.len()), "{refusals:?}");
    assert!(refusals.iter().all(|line| line.len() < 400), "{refusals:?}");
}

#[test]
fn checks_say_nothing_about_a_hidden_resource() {
    let (cluster, _agents) = cluster_with(&[("read", "/cib"), ("deny", "//*[@id='vault']")]);
    cluster.ends("lockstep check", 1, "Basement refuses (taken out)");
    let cib = get(&cluster, "/v1/cib?");
    assert!(cib.contains("lockstep-checked") && !cib.contains("Basement"), "{cib}");
    assert!(!get(&cluster, "/v1/status?amiss=true&").contains("vault"));
}

#[test]
fn a_stream_of_events_ends_with_the_role_of_its_reader() {
    let (cluster, _agents) = cluster_with(&[("read", "/cib")]);
    let mut stream = request(&cluster, "/v1/events/stream?after=0&");
    cluster.ok("lockstep resource disable web && attrd_updater -N n1 -n permitted -U 1");
    assert!(stream.by_ref().lines().any(|line| line.unwrap().contains("permitted")));
    cluster.ok("cibadmin --delete --xml-text '<acl_target id=\"daemon\"/>'");
    cluster.ok("attrd_updater -N n1 -n forbidden -U 1");
    assert!(!stream.lines().any(|line| line.unwrap().contains("forbidden")));
}

#[test]
fn a_user_who_sees_one_resource_learns_whether_it_works_and_no_more() {
    let (cluster, agents) = cluster_with(&[("read", "//primitive[@id='web']")]);
    let status = || get(&cluster, "/v1/status?amiss=true&");
    assert!(status().contains(r#""amiss":[]"#), "{}", status());
    std::fs::write(agents.path().join("resource.d/test/broken"), "").unwrap();
    cluster.ok("crm_resource --fail -r vault -N n1");
    cluster.wait_until("web is down", || {
        let status = status();
        assert!(!status.contains("vault") && !status.contains("Basement"), "{status}");
        status.contains("web is down")
    });
}

#[test]
fn a_secret_comes_from_a_file_a_variable_or_standard_input() {
    let cluster = TestCluster::new(&["n1"], &[], "");
    cluster.ok("lockstep config show >cib.xml && echo 'from a file' >secret && : >empty");
    let on_file = |line: &str| format!("export CIB_file=cib.xml WORD='from a variable'; {line}");
    for line in [
        "lockstep resource create db ocf:lockstep:Dummy --unchecked a.file=secret b.env=WORD",
        "printf 'first\\nsecond' | lockstep resource update db --unchecked d.file=- c.file=-",
        "echo http://db/up | lockstep resource update db --option lockstep-health-check.file=-",
        "echo piped | lockstep fence create board fence_lockstep n1 --unchecked password.file=-",
    ] {
        cluster.ok(&on_file(line));
    }
    for (name, value) in [
        ("a", "from a file"),
        ("b", "from a variable"),
        ("d", "first"),
        ("c", "second"),
        ("lockstep-health-check", "http://db/up"),
        ("password", "piped"),
    ] {
        cluster.prints("cat cib.xml", &format!(r#"name="{name}" value="{value}""#));
    }
    for (arguments, code, says) in [
        ("a.file=-", 66, "a: standard input is empty"),
        ("a.file=- </dev/zero", 66, "too long"),
        ("a.file=empty", 66, "a: the file empty is empty"),
        ("a.file=missing", 66, "cannot read the file missing"),
        ("a.env=UNSET", 66, "the variable UNSET is empty or not set"),
        ("a.file=secret a=1", 64, "a is given twice"),
        ("a.file=secret a.env=WORD", 64, "a is given twice"),
    ] {
        let line = format!("lockstep resource update db --unchecked {arguments}");
        cluster.ends(&on_file(&line), code, says);
    }
}
