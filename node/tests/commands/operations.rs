//! An operation is the same for each client, has one entry in the history, and leaves nothing behind.

use std::io::{Read, Write};
use std::process::{Child, Command, Output};

use lockstep_base::clock::Clock;
use lockstep_daemon::analysis::changes;
use lockstep_daemon::analysis::remedies::take_measure;
use lockstep_daemon::api::types::{Preview, Supposed};
use lockstep_engine::explain::Measure;
use lockstep_engine::parse::{Document, Limits};
use lockstep_model::cluster::attributes;
use lockstep_model::edit::difference;

use crate::harness::{TestCluster, agents_with, dummy, power, text};

/// A primitive, and the wholes and members of a group, a clone, a cloned group and a promotable clone.
const NAMES: [&str; 10] =
    ["alone", "group", "member", "clone", "instance", "groups", "inner", "deep", "primaries", "db"];

fn shapes() -> String {
    let [alone, first, member, instance, deep] =
        ["alone", "first", "member", "instance", "deep"].map(|id| dummy(id, ""));
    format!(
        r#"{alone}<group id="group">{first}{member}</group><clone id="clone">{instance}</clone>
        <clone id="groups"><group id="inner">{deep}</group></clone>
        <clone id="primaries"><meta_attributes id="m"><nvpair id="m-p" name="promotable" value="true"/></meta_attributes>
        <primitive id="db" class="ocf" provider="lockstep" type="Stateful"/></clone>"#
    )
}

fn parse(xml: &str) -> Document {
    Document::parse(xml.as_bytes(), &Limits::default()).unwrap()
}

/// A bundle with a service. No node runs or probes it, so the test needs no containers.
const BUNDLE: &str = r##"
resources.bundle.xml = """<bundle id="bundle"><podman image="none"/><network control-port="3121"/>
    <primitive id="service" class="ocf" provider="lockstep" type="Dummy"/></bundle>"""
constraints.nowhere.xml = """<rsc_location id="nowhere" rsc="bundle" resource-discovery="never">
    <rule id="all" score="-INFINITY"><expression id="named" attribute="#uname" operation="defined"/></rule>
    </rsc_location>"""
"##;

fn get<T: serde::de::DeserializeOwned>(cluster: &TestCluster, path: &str) -> T {
    ask(cluster, "GET", path, "")
}

fn ask<T: serde::de::DeserializeOwned>(
    cluster: &TestCluster,
    method: &str,
    path: &str,
    body: &str,
) -> T {
    let (api, length) = (cluster.local.controllers[0].api, body.len());
    let mut stream = cluster.connect();
    let head = format!("{method} {path} HTTP/1.0\r\nHost: {api}\r\nContent-Length: {length}");
    write!(stream, "{head}\r\n\r\n{body}").unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    let body = answer.split_once("\r\n\r\n").unwrap().1;
    serde_json::from_str(body).unwrap_or_else(|_| panic!("{path}: {body}"))
}

/// The CIB after the change that the page would send for a question to `/v1/what-if`.
fn by_page(cluster: &TestCluster, before: &str, query: &str) -> Document {
    let supposed: Supposed = get(cluster, &format!("/v1/what-if?{query}"));
    let mut cib = parse(supposed.config.as_ref().map_or(before, |config| &config.cib));
    for request in supposed.attributes {
        attributes::set_permanent(&mut cib, &request.node, &request.name, request.value.as_deref());
    }
    cib
}

/// Checks that a command, the page and a remedy make the same change. Returns whether they change anything.
#[track_caller]
fn compare(
    cluster: &TestCluster,
    before: &str,
    command: &str,
    query: &str,
    remedy: Option<Measure>,
) -> bool {
    std::fs::write(cluster.path("copy.xml"), before).unwrap();
    let output = cluster.run(&format!("CIB_file=copy.xml lockstep {command}"));
    assert!(
        output.status.success() && !text(&output).contains("gnor"),
        "{command}: {}",
        text(&output)
    );
    let by_command = parse(&std::fs::read_to_string(cluster.path("copy.xml")).unwrap());
    let by_remedy = remedy.map(|measure| {
        assert_eq!(measure.command(), format!("lockstep {command}"));
        let mut cib = parse(before);
        assert!(take_measure(&mut cib, &measure, Clock::start().local()));
        cib
    });
    for other in [by_page(cluster, before, query)].into_iter().chain(by_remedy) {
        assert_eq!(changes::between(&by_command, &other).sentences, [""; 0], "{command}");
    }
    !difference::between(&parse(before), &by_command).is_empty()
}

#[test]
fn the_command_the_page_and_the_remedy_make_the_same_change() {
    compare_changes(&["member", "primaries"], &[]);
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_the_command_the_page_and_the_remedy_make_the_same_change() {
    compare_changes(&NAMES, &["bundle", "service"]);
}

fn compare_changes(names: &[&str], of_bundle: &[&str]) {
    let cluster = TestCluster::new(&["n1"], &["n2"], &shapes());
    cluster.ok("for node in n1 n2; do lockstep node attribute set $node master-db 5; done");
    cluster.ok("lockstep option set drill-policy=off && lockstep resource wait primaries");
    // The steps of a restart cannot be taken in a file. Their previews play them.
    for id in names {
        let said = cluster.ok(&format!("lockstep resource restart {id} --dry-run"));
        let preview: Preview =
            get(&cluster, &format!("/v1/preview?resource={id}&operation=restart"));
        let lines = preview.effects.iter().map(|it| format!("{}: {}", it.subject, it.what));
        let lines = Vec::from_iter(lines);
        assert!(!lines.is_empty() && lines.iter().all(|it| said.contains(it)), "{lines:?}: {said}");
    }
    std::fs::write(cluster.path("bundle.toml"), BUNDLE).unwrap();
    cluster.ok("lockstep config apply bundle.toml --unchecked && lockstep resource wait primaries");
    let names = [names, of_bundle].concat();
    let before = cluster.ok("lockstep config show");
    for &id in &names {
        let same = |verb: &str, operation: &str| {
            let command = format!("resource {}", verb.replace("ID", id));
            compare(
                &cluster,
                &before,
                &command,
                &format!("resource={id}&operation={operation}"),
                None,
            )
        };
        assert!(same("disable ID", "stop"));
        assert!(same("move ID n1", "move&node=n1") | same("move ID n2", "move&node=n2"));
        assert!(
            ["clone", "instance", "groups", "inner", "deep", "bundle", "service"].contains(&id)
                || same("move ID", "move")
        );
    }
    for state in ["standby", "maintenance"] {
        assert!(compare(
            &cluster,
            &before,
            &format!("node {state} n2"),
            &format!("{state}=n2"),
            None
        ));
    }

    cluster.ok(&format!(
        "lockstep config show >all.xml && for id in {}; do for verb in disable unmanage; do \
         CIB_file=all.xml lockstep resource $verb $id; done; CIB_file=all.xml lockstep resource ban $id n1; done && \
         lockstep config replace all.xml && lockstep node standby n2 && lockstep node maintenance n2",
        names.join(" ")
    ));
    let before = cluster.ok("lockstep config show");
    for id in names {
        let resource = || id.to_owned();
        for (verb, operation, measure) in [
            ("enable", "start", Measure::Enable { resource: resource() }),
            ("manage", "manage", Measure::Manage { resource: resource() }),
            ("clear", "clear", Measure::Clear { resource: resource() }),
        ] {
            let (command, query) =
                (format!("resource {verb} {id}"), format!("resource={id}&operation={operation}"));
            assert!(compare(&cluster, &before, &command, &query, Some(measure)), "{command}");
        }
    }
    let node = || "n2".to_owned();
    for (state, measure) in
        [("online", Measure::Online { node: node() }), ("ready", Measure::Ready { node: node() })]
    {
        assert!(compare(
            &cluster,
            &before,
            &format!("node {state} n2"),
            &format!("{state}=n2"),
            Some(measure)
        ));
    }
}

#[test]
fn the_command_the_page_and_the_remedy_clean_up_the_same_failures() {
    compare_cleanups(&["group", "instance"]);
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_the_command_the_page_and_the_remedy_clean_up_the_same_failures() {
    compare_cleanups(&NAMES);
}

fn compare_cleanups(names: &[&str]) {
    const PRIMITIVES: [&str; 6] = ["alone", "first", "member", "instance", "deep", "db"];
    let cluster = TestCluster::new(&["n1"], &[], &shapes());
    let count = |id: &str| format!("fail-count-{id}#monitor_10000");
    let fail_all = || {
        let set =
            |id| format!("lockstep node attribute set n1 '{}' 1 --lifetime reboot", count(id));
        cluster.ok(&PRIMITIVES.map(set).join(" && "));
    };
    let present = || parse(&cluster.ok("lockstep config show"));
    let cleaned = |cib: &Document| {
        let is_clean = |id: &&str| attributes::transient(cib, "n1", &count(id)).is_none();
        Vec::from_iter(PRIMITIVES.into_iter().filter(is_clean))
    };
    for &id in names {
        fail_all();
        let (mut cib, measure) = (present(), Measure::CleanUp { resource: id.to_owned() });
        assert!(take_measure(&mut cib, &measure, Clock::start().local()));
        let by_remedy = cleaned(&cib);
        assert!((1..=2).contains(&by_remedy.len()), "{id}: {by_remedy:?}");
        cluster.ok(&measure.command());
        assert_eq!(cleaned(&present()), by_remedy, "{id}");
        fail_all();
        let request = format!(r#"{{"resource": "{id}"}}"#);
        ask::<serde_json::Value>(&cluster, "POST", "/v1/cleanup", &request);
        assert_eq!(cleaned(&present()), by_remedy, "{id}");
    }
}

#[test]
fn a_revert_after_a_restart_undoes_the_change_before_it() {
    let cluster = TestCluster::new(&["n1"], &[], &(dummy("cache", "") + &dummy("server", "")));
    let before = cluster.ok("lockstep config show configuration");
    let update = "lockstep resource update cache --option migration-threshold=9";
    cluster.ok(&format!("{update} && lockstep resource restart server --wait"));
    cluster.prints(update, "cache has these settings already");
    let history = cluster.ok("lockstep config history server | tail -n 1");
    assert!(history.ends_with("restarted server\n"), "{history}");
    cluster.omits("lockstep config history", "stopped server");
    let version = cluster.ok("lockstep config history cache | tail -n 1 | cut -d ' ' -f 1");
    cluster.ok("lockstep config revert --wait");
    assert_eq!(cluster.ok("lockstep config show configuration"), before);
    assert_eq!(cluster.place("server"), "started on n1");
    cluster.prints(&format!("lockstep config show {version}"), "migration-threshold");
}

/// A service whose stop waits while the file `hangs` exists beside the agent. With `fails`, it does not start.
const SLOW: &str = r#"#!/bin/sh
cd "${0%/*}" || exit 5
case "$1" in
meta-data) echo '<resource-agent name="Slow"><version>1.1</version><parameters/><actions/></resource-agent>';;
start) [ ! -e fails ] && touch "runs-$LOCKSTEP_NODE";;
stop) touch stops; while [ -e hangs ]; do sleep 0.05; done; rm -f "runs-$LOCKSTEP_NODE";;
monitor) [ -e "runs-$LOCKSTEP_NODE" ] || exit 7;;
*) exit 3;;
esac
"#;

/// A cluster with a clone of [`SLOW`], whose stops hang.
struct Hanging {
    cluster: TestCluster,
    agents: tempfile::TempDir,
}

impl Hanging {
    fn new(nodes: &[&str]) -> Self {
        let agents = agents_with("Slow", SLOW);
        let listed: String = (1..)
            .zip(nodes)
            .map(|(id, name)| format!(r#"<node id="{id}" uname="{name}"/>"#))
            .collect();
        let cib = format!(
            r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config/>
            <nodes>{listed}</nodes><resources>{}<clone id="slows"><primitive id="slow" class="ocf" provider="test" type="Slow">
            <operations><op id="op" name="stop" interval="0" timeout="300s"/></operations></primitive></clone>
            </resources><constraints/></configuration><status/></cib>"#,
            power("")
        );
        let hanging =
            Self { cluster: TestCluster::with_cib(&cib, nodes, &[], Some(agents.path())), agents };
        std::fs::write(hanging.file("hangs"), "").unwrap();
        hanging
    }

    fn file(&self, name: &str) -> std::path::PathBuf {
        self.agents.path().join("resource.d/test").join(name)
    }

    /// Starts a command, and presses Ctrl-C once a stop hangs.
    fn interrupt(&self, command: &str) -> Output {
        let child: Child = self.cluster.command(&format!("exec {command}")).spawn().unwrap();
        self.cluster.wait_until("a stop begins", || self.file("stops").exists());
        assert!(
            Command::new("kill")
                .args(["-INT", &child.id().to_string()])
                .status()
                .unwrap()
                .success()
        );
        child.wait_with_output().unwrap()
    }

    fn end_stops(&self) {
        std::fs::remove_file(self.file("hangs")).unwrap();
    }
}

#[test]
fn an_interrupted_deletion_leaves_nothing_stopped() {
    let hanging = Hanging::new(&["n1"]);
    let (cluster, told) =
        (&hanging.cluster, text(&hanging.interrupt("lockstep resource delete slows --force")));
    assert!(
        told.contains("slows was not deleted")
            && told.contains("it was enabled again: interrupted"),
        "{told}"
    );
    // The stop goes on, although the configuration no longer asks for it.
    cluster.prints("lockstep resource enable slows --dry-run", "slow: restarts on n1");
    hanging.end_stops();
    cluster.prints("lockstep resource wait slows", "slow: started on n1");
    cluster.omits("lockstep config history", "stopped");
}

#[test]
fn a_restart_leaves_no_trace_in_exports_and_fails_if_a_dependent_stays_down() {
    let hanging = Hanging::new(&["n1"]);
    let cluster = &hanging.cluster;
    cluster.ok("lockstep resource create base ocf:lockstep:Dummy --wait");
    cluster.ok("lockstep constraint order base slows --wait");
    let restart = cluster.command("exec lockstep resource restart base").spawn().unwrap();
    cluster.wait_until("a stop begins", || hanging.file("stops").exists());
    cluster.prints("lockstep config show", "base-restart");
    cluster.omits("lockstep config export; lockstep config export --format toml", "base-restart");
    std::fs::write(hanging.file("fails"), "").unwrap();
    hanging.end_stops();
    let output = restart.wait_with_output().unwrap();
    assert!(
        !output.status.success() && text(&output).contains("slow is down"),
        "{}",
        text(&output)
    );
}

#[test]
fn a_rolling_restart_says_what_it_does_and_holds_its_machine() {
    let hanging = Hanging::new(&["n1", "n2", "n3"]);
    let cluster = &hanging.cluster;
    cluster.prints("lockstep cluster restart --cancel", "there is no rolling restart");
    cluster.ends("lockstep cluster restart --run /no/such/hook --dry-run", 0, "does not exist");
    cluster.ends("lockstep cluster restart --run /no/such/hook", 105, "does not exist on n1");

    // This hook fails, so no machine is ever restarted.
    let restart = "lockstep cluster restart --run /bin/false";
    let told = text(&hanging.interrupt(restart));
    assert!(told.contains("beginning with n1") && told.contains("the cluster goes on"), "{told}");
    cluster.until("lockstep status | tr -s ' \\n' ' ' | grep 'n1 is being emptied; 0 machines done, begun by .* on n1'");
    cluster.omits("lockstep status", "node online");
    cluster.prints("lockstep node show n1", "rolling restart");
    cluster.prints("lockstep config history", "asked for a rolling restart");
    for command in ["lockstep node online n1", "lockstep node online n1 n2", "crm_standby -N n1 -D"]
    {
        let output = cluster.run(command);
        assert!(
            !output.status.success() && text(&output).contains("keeps n1 in standby"),
            "{}",
            text(&output)
        );
    }
    cluster.prints(&format!("{restart} --dry-run | head -n 5"), "slow: starts on n1");

    cluster.ok("lockstep config show | sed '/name=\"standby\"/s/\"on\"/\"off\"/' | cibadmin --replace --xml-pipe");
    cluster.until("lockstep status | tr -s ' \\n' ' ' | grep 'has stopped at n1: the standby of n1 was ended'");
    hanging.end_stops();
    cluster.ends("lockstep cluster restart", 108, "another rolling restart has not ended");
    cluster.ends("lockstep cluster restart --run /usr/bin/false", 1, "the restart has stopped");
    cluster.prints("lockstep cluster restart --cancel", "n1 stays in standby");
    cluster.ok("lockstep node online n1");
}
