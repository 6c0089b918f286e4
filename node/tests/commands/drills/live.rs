//! Drills and incidents in clusters of real controllers.

use std::fs;

use lockstep_daemon::api::types::{Drills, Events, Status};
use lockstep_daemon::host::config::Timers;
use lockstep_engine::state::digest::Digest;
use lockstep_node::cli::local_cluster::cluster::{LocalClusterConfig, built_in};
use serde::de::DeserializeOwned;

use super::{ends, has};
use crate::harness::{TestCluster, wait_for};

const CIB: &str = r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config><cluster_property_set id="o"><nvpair id="o-1" name="load-threshold" value="0%"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
    <resources>
      <primitive id="power" class="stonith" type="fence_lockstep">
        <instance_attributes id="p"><nvpair id="p-1" name="folder" value="@FOLDER@"/></instance_attributes>
      </primitive>
      <primitive id="db" class="ocf" provider="lockstep" type="Dummy">
        <instance_attributes id="d"><nvpair id="d-1" name="password" value="correct-horse"/></instance_attributes>
        <operations><op id="db-monitor" name="monitor" interval="1s" timeout="60s"/></operations>
      </primitive>
    </resources>
    <constraints><rsc_location id="db-home" rsc="db" node="n2" score="100"/></constraints>
  </configuration>
  <status/>
</cib>"#;
const SURVIVES: &str = "survives the loss of any one machine";

/// Three controllers that run the database, and have played their drills.
fn start() -> TestCluster {
    // A busy machine must not look like a dead one.
    let timers = Timers {
        election_ms: 3_000,
        silence_ms: 30_000,
        node_lost_ms: 30_000,
        quorum_lost_ms: 60_000,
        ..Timers::default()
    };
    let cluster = TestCluster::start(LocalClusterConfig { cib: CIB.into(), timers, ..built_in() });
    until_reserve(&cluster, SURVIVES);
    cluster.ok("lockstep resource wait");
    cluster
}

/// Runs a command that must end with this code. Returns its standard error, followed by its output.
#[track_caller]
fn typed(cluster: &TestCluster, code: i32, line: &str) -> String {
    ends(code, cluster.command(&format!("lockstep {line}")))
}

fn block_on<T>(request: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(request)
}

fn get_text(cluster: &TestCluster, path: &str) -> String {
    block_on(cluster.local.client(0).get_text(path)).unwrap()
}

/// Asks these controllers in turn, until one of them has the wanted answer.
#[track_caller]
fn until<T: DeserializeOwned + std::fmt::Debug>(
    cluster: &TestCluster,
    asked: &[usize],
    path: &str,
    is_wanted: impl Fn(&T) -> bool,
) -> T {
    let mut asked = asked.iter().cycle();
    wait_for(|| match block_on(cluster.local.client(*asked.next().unwrap()).get(path)) {
        Ok(answer) if is_wanted(&answer) => Ok(answer),
        other => Err(format!("{path}: {other:?}")),
    })
}

#[track_caller]
fn until_reserve(cluster: &TestCluster, text: &str) -> Status {
    until(cluster, &[0], "/v1/status?amiss=true", |status: &Status| {
        let is_complete = !status.resources.is_empty()
            && status.resources.iter().all(|one| !one.active.is_empty());
        is_complete
            && status
                .reserve
                .as_ref()
                .is_some_and(|reserve| !reserve.outdated && reserve.text == text)
    })
}

#[test]
fn a_node_whose_fence_device_fails_or_is_missing_is_not_said_to_be_spared() {
    let cluster = start();
    cluster.ok("lockstep resource update power pcmk_host_list='n1 n2' --force --wait");
    until_reserve(&cluster, "does not survive the loss of n3");
    has(&typed(&cluster, 1, "status --check"), "n3 cannot be fenced: no fence device");

    cluster.ok("lockstep resource update power pcmk_host_list='n1 n2 n3' folder=/nowhere --force");
    cluster.until(
        "lockstep status --check | grep 'n2 cannot be fenced: power fails on n1, n2 and n3'",
    );
    cluster.omits("lockstep status", SURVIVES);
    has(&typed(&cluster, 1, "drill --check"), "power fails on");
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_lost_reserve_is_announced_reported_and_on_request_refused() {
    let cluster = start();
    cluster.until(&format!("lockstep status --check | grep '{SURVIVES}'"));
    has(&typed(&cluster, 0, "drill --check"), "if n2 dies\n    db is back on");
    // Three machines, three pairs and one service.
    until(&cluster, &[0, 1, 2], "/v1/drills", |drills: &Drills| drills.current.len() == 7);
    assert!(!typed(&cluster, 0, "resource ban db n1").contains("reserve"));

    typed(&cluster, 0, "option set drill-policy=refuse");
    let ban = r#"<rsc_location id="never" rsc="db" node="n3" score="-INFINITY"/></constraints>"#;
    fs::write(
        cluster.folder.path().join("new.xml"),
        get_text(&cluster, "/v1/cib").replace("</constraints>", ban),
    )
    .unwrap();
    for change in [
        "node standby n3",
        "node attribute set n3 standby on",
        "resource ban db n3",
        "config replace new.xml",
    ] {
        has(
            &typed(&cluster, 107, change),
            "reduces the reserve: if n2 dies, db will not come back",
        );
    }
    typed(&cluster, 0, "drill --check");
    typed(&cluster, 0, "node standby n3 --force --wait");
    // What is lost already prevents no other change.
    assert!(!typed(&cluster, 0, "resource create mail ocf:lockstep:Dummy").contains("reserve"));
    typed(&cluster, 0, "node online n3");
    typed(&cluster, 0, "option unset drill-policy --wait");
    until_reserve(&cluster, SURVIVES);

    has(
        &typed(&cluster, 0, "resource ban db n3 --wait"),
        "warning: this change reduces the reserve",
    );
    let epoch = until_reserve(&cluster, "does not survive the loss of n2").epoch;
    let line = typed(&cluster, 1, "status --check");
    has(&line, "The cluster does not survive the loss of n2: if n2 dies, db will not come back");
    has(&line, &format!("this began with configuration {epoch}"));
    let metrics = get_text(&cluster, "/metrics");
    has(&metrics, "lockstep_drill_survived{machine=\"n2\"} 0");

    typed(&cluster, 0, "option set drill-policy=off");
    until(&cluster, &[0], "/v1/status?amiss=true", |status: &Status| status.reserve.is_none());
    has(&typed(&cluster, 0, "shadow --release"), "different: 0, not compared: 0");
}

#[test]
fn an_outage_is_saved_without_secrets_replayed_and_tried_on_later_changes() {
    let cluster = start();
    fs::remove_file(cluster.local.agents_folder("n2").join("db.state")).unwrap();
    until(&cluster, &[0], "/v1/events", |all: &Events| {
        all.events.iter().any(|event| event.kind == "observed")
    });
    typed(&cluster, 0, "resource wait");
    let plan = until_reserve(&cluster, SURVIVES).plan.unwrap().transition;
    let saved = typed(&cluster, 0, &format!("incident save {plan} --as crash"));
    assert!(!saved.contains("warning"), "{saved}");
    has(
        &typed(&cluster, 0, "incident list"),
        "crash\n  at 0 s, the monitor of db on n2 fails with code 7",
    );

    let (real, input) = (
        get_text(&cluster, "/v1/cib"),
        typed(&cluster, 0, &format!("incident input crash.incident {plan}")),
    );
    for secret in ["correct-horse", Digest::of([("password", "correct-horse")]).as_str()] {
        assert!(real.contains(secret) && !input.contains(secret), "{secret}: {input}");
    }

    let strict = real.replace(r#"name="monitor""#, r#"name="monitor" on-fail="stop""#);
    fs::write(cluster.folder.path().join("strict.xml"), strict).unwrap();
    let text = typed(&cluster, 0, "incident play crash.incident --cib strict.xml");
    has(&text, "With the saved configuration\n  db is back on n2");
    has(&text, "With the changes\n  db stays down");
    has(&text, "only then: db_start_0 on n2");

    typed(&cluster, 0, "resource cleanup db --wait");
    typed(&cluster, 0, "option set drill-policy=refuse");
    let change = "resource update db --op monitor.on-fail=stop";
    has(&typed(&cluster, 107, change), "if incident crash happens again, db will not come back");
    typed(&cluster, 0, "incident delete crash");
    typed(&cluster, 0, change);
    has(
        &typed(&cluster, 65, "incident play strict.xml"),
        "not a file from `lockstep incident save`",
    );
}
