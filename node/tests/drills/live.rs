//! Drills and incidents in clusters of real controllers.

use std::fs;
use std::process::Command;

use lockstep_engine::state::digest::Digest;
use lockstep_node::clock::Clock;
use lockstep_node::config::Timers;
use lockstep_node::http::types::{Drills, Events, Status};
use lockstep_node::local_cluster::LocalCluster;
use lockstep_node::local_cluster::cluster::{LocalClusterConfig, built_in};
use serde::de::DeserializeOwned;

use super::{PROGRAM, ends, has, lockstep};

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

struct TestCluster {
    local: LocalCluster,
    runtime: tokio::runtime::Runtime,
    folder: tempfile::TempDir,
}

impl TestCluster {
    /// Three controllers that run the database, and have played their drills.
    fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        // A busy machine must not look like a dead one.
        let timers = Timers {
            election_ms: 3_000,
            silence_ms: 30_000,
            node_lost_ms: 30_000,
            quorum_lost_ms: 60_000,
            ..Timers::default()
        };
        let config = LocalClusterConfig {
            cib: CIB.into(),
            timers,
            program: Some(PROGRAM.into()),
            ..built_in()
        };
        let local = LocalCluster::start(folder.path(), &config).unwrap();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let cluster = Self { local, runtime, folder };
        cluster.until_reserve(SURVIVES);
        cluster.ok("resource wait");
        cluster
    }

    fn command(&self, line: &str) -> Command {
        let mut command = lockstep(self.folder.path(), line);
        command.env("LOCKSTEP_API", self.local.controllers[0].api.to_string());
        command
    }

    #[track_caller]
    fn ok(&self, line: &str) -> String {
        ends(0, self.command(line))
    }

    fn text(&self, path: &str) -> String {
        self.runtime.block_on(self.local.client(0).get_text(path)).unwrap()
    }

    /// Asks these controllers in turn, until one of them has the wanted answer.
    #[track_caller]
    fn until<T: DeserializeOwned + std::fmt::Debug>(
        &self,
        asked: &[usize],
        path: &str,
        is_wanted: impl Fn(&T) -> bool,
    ) -> T {
        let clock = Clock::start();
        let mut asked = asked.iter().cycle();
        loop {
            match self.runtime.block_on(self.local.client(*asked.next().unwrap()).get(path)) {
                Ok(answer) if is_wanted(&answer) => return answer,
                other => assert!(clock.elapsed().as_secs() < 180, "{path}: {other:?}"),
            }
            // The end of a drill is not an event.
            self.runtime.block_on(async {
                tokio::time::sleep(std::time::Duration::from_millis(100)).await
            });
        }
    }

    #[track_caller]
    fn until_reserve(&self, text: &str) -> Status {
        self.until(&[0], "/v1/status?amiss=true", |status: &Status| {
            let is_complete = !status.resources.is_empty()
                && status.resources.iter().all(|one| !one.active.is_empty());
            is_complete
                && status
                    .reserve
                    .as_ref()
                    .is_some_and(|reserve| !reserve.outdated && reserve.text == text)
        })
    }
}

#[test]
fn a_lost_reserve_is_announced_reported_and_on_request_refused() {
    let cluster = TestCluster::start();
    has(&cluster.ok("status --check"), SURVIVES);
    has(&cluster.ok("drill --check"), "if n2 dies\n    db is back on");
    // Three machines, three pairs and one service.
    cluster.until(&[0, 1, 2], "/v1/drills", |drills: &Drills| drills.current.len() == 7);
    assert!(!cluster.ok("resource ban db n1").contains("reserve"));

    cluster.ok("option set drill-policy=refuse");
    let ban = r#"<rsc_location id="never" rsc="db" node="n3" score="-INFINITY"/></constraints>"#;
    fs::write(
        cluster.folder.path().join("new.xml"),
        cluster.text("/v1/cib").replace("</constraints>", ban),
    )
    .unwrap();
    for change in [
        "node standby n3",
        "node attribute set n3 standby on",
        "resource ban db n3",
        "config replace new.xml",
    ] {
        has(
            &ends(107, cluster.command(change)),
            "reduces the reserve: if n2 dies, db will not come back",
        );
    }
    cluster.ok("drill --check");
    cluster.ok("node standby n3 --force --wait");
    // What is lost already prevents no other change.
    assert!(!cluster.ok("resource create mail ocf:lockstep:Dummy").contains("reserve"));
    cluster.ok("node online n3");
    cluster.ok("option unset drill-policy --wait");
    cluster.until_reserve(SURVIVES);

    has(&cluster.ok("resource ban db n3 --wait"), "warning: this change reduces the reserve");
    let epoch = cluster.until_reserve("does not survive the loss of n2").epoch;
    let line = ends(1, cluster.command("status --check"));
    has(&line, "The cluster does not survive the loss of n2: if n2 dies, db will not come back");
    has(&line, &format!("this began with configuration {epoch}"));
    let metrics = cluster.text("/metrics");
    has(&metrics, "lockstep_drill_survived{machine=\"n2\"} 0");

    cluster.ok("option set drill-policy=off");
    cluster.until(&[0], "/v1/status?amiss=true", |status: &Status| status.reserve.is_none());
    has(&cluster.ok("shadow --release"), "different: 0, not compared: 0");
}

#[test]
fn an_outage_is_saved_without_secrets_replayed_and_tried_on_later_changes() {
    let cluster = TestCluster::start();
    fs::remove_file(cluster.local.agents_folder("n2").join("db.state")).unwrap();
    cluster.until(&[0], "/v1/events", |all: &Events| {
        all.events.iter().any(|event| event.kind == "observed")
    });
    cluster.ok("resource wait");
    let plan = cluster.until_reserve(SURVIVES).plan.unwrap().transition;
    let saved = cluster.ok(&format!("incident save {plan} --as crash"));
    assert!(!saved.contains("warning"), "{saved}");
    has(&cluster.ok("incident list"), "crash\n  at 0 s, the monitor of db on n2 fails with code 7");

    let (real, input) =
        (cluster.text("/v1/cib"), cluster.ok(&format!("incident input crash.incident {plan}")));
    for secret in ["correct-horse", Digest::of([("password", "correct-horse")]).as_str()] {
        assert!(real.contains(secret) && !input.contains(secret), "{secret}: {input}");
    }

    let strict = real.replace(r#"name="monitor""#, r#"name="monitor" on-fail="stop""#);
    fs::write(cluster.folder.path().join("strict.xml"), strict).unwrap();
    let text = cluster.ok("incident play crash.incident --cib strict.xml");
    has(&text, "With the saved configuration\n  db is back on n2");
    has(&text, "With the changes\n  db stays down");
    has(&text, "only then: db_start_0 on n2");

    cluster.ok("resource cleanup db --wait");
    cluster.ok("option set drill-policy=refuse");
    let change = "resource update db --op monitor.on-fail=stop";
    has(
        &ends(107, cluster.command(change)),
        "if incident crash happens again, db will not come back",
    );
    cluster.ok("incident delete crash");
    cluster.ok(change);
    has(
        &ends(65, cluster.command("incident play strict.xml")),
        "not a file from `lockstep incident save`",
    );
}
