//! Runs operators' commands against clusters of real processes, with bundled agents.

use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use lockstep_node::config::Timers;
use lockstep_node::http::types::Status;
use lockstep_node::local_cluster::LocalCluster;
use lockstep_node::local_cluster::cluster::LocalClusterConfig;

const PROGRAM: &str = env!("CARGO_BIN_EXE_lockstep");

const CIB: &str = r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config><cluster_property_set id="options">
      <nvpair id="options-fencing" name="fencing-enabled" value="true"/>
    </cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
    <resources>
      <primitive id="power" class="stonith" type="fence_lockstep">
        <instance_attributes id="power-params">
          <nvpair id="power-folder" name="folder" value="@FOLDER@"/>
        </instance_attributes>
      </primitive>
      <group id="shop">
        <primitive id="db" class="ocf" provider="lockstep" type="Dummy">
          <operations><op id="db-monitor" name="monitor" interval="1s" timeout="20s"/></operations>
        </primitive>
        <primitive id="web" class="ocf" provider="lockstep" type="Dummy"/>
      </group>
    </resources>
    <constraints>
      <rsc_location id="power-on-n1" rsc="power" node="n1" score="100"/>
      <rsc_location id="shop-on-n1" rsc="shop" node="n1" score="100"/>
    </constraints>
  </configuration>
  <status/>
</cib>"#;

/// A cluster whose nodes all came up and have nothing left to do.
struct TestCluster {
    local: LocalCluster,
    _folder: tempfile::TempDir,
}

impl TestCluster {
    /// One controller, and a node more.
    fn small() -> Self {
        Self::new(&["n1"], &["n2"])
    }

    fn new(controllers: &[&str], others: &[&str]) -> Self {
        Self::of(CIB, controllers, others, None)
    }

    /// A cluster with a configuration of its own, and agents beside the bundled ones.
    fn of(cib: &str, controllers: &[&str], others: &[&str], agents: Option<&Path>) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let controllers = controllers.iter().map(|name| ((*name).to_owned(), true));
        let cluster = LocalClusterConfig {
            name: "cluster".into(),
            cib: cib.into(),
            controllers: controllers.collect(),
            others: others.iter().map(|name| (*name).to_owned()).collect(),
            stand_in: false,
            ocf_root: agents.map(Path::to_owned),
            timers: Timers {
                // Generous where a busy machine must not look like a dead one.
                silence_ms: 10_000,
                node_lost_ms: 10_000,
                quorum_lost_ms: 3_000,
                ..Timers::default()
            },
            program: Some(PROGRAM.into()),
        };
        let local = LocalCluster::start(folder.path(), &cluster).unwrap();
        let cluster = Self { local, _folder: folder };
        for at in 0..cluster.local.controllers.len() {
            cluster.until_there_is_a_plan(at);
        }
        cluster.ok(&["resource", "wait", "--timeout", "60"]);
        cluster
    }

    /// Asks until the controller answers and something was planned, with a bound.
    fn until_there_is_a_plan(&self, at: usize) {
        for _ in 0..1000 {
            let output = self.run_at(at, &["history", "show", "--json"]);
            if output.status.success() {
                return;
            }
        }
        panic!("controller {at} planned nothing: {}", self.local.log_end(at));
    }

    fn run_at(&self, at: usize, arguments: &[&str]) -> Output {
        let mut command = Command::new(PROGRAM);
        let api = self.local.controllers[at].api.to_string();
        command.args(arguments).env("LOCKSTEP_API", api).env_remove("LOCKSTEP_LOG");
        command.output().expect("the program runs")
    }

    /// Runs a command that must succeed, and returns its output.
    #[track_caller]
    fn ok_at(&self, at: usize, arguments: &[&str]) -> String {
        let output = self.run_at(at, arguments);
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{arguments:?}: {errors}");
        String::from_utf8(output.stdout).unwrap()
    }

    #[track_caller]
    fn ok(&self, arguments: &[&str]) -> String {
        self.ok_at(0, arguments)
    }

    /// A command that ends with a code, and says something.
    #[track_caller]
    fn fails(&self, code: i32, says: &str, arguments: &[&str]) {
        let output = self.run_at(0, arguments);
        let text = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {text}");
        assert!(text.contains(says), "'{says}' is not in: {text}");
    }

    /// The node of a resource, as `resource list` shows it.
    #[track_caller]
    fn place(&self, resource: &str) -> String {
        let list = self.ok(&["resource", "list"]);
        let line = list.lines().find(|line| line.trim_start().starts_with(resource));
        let line = line.unwrap_or_else(|| panic!("no {resource} in {list}"));
        let rest = line.trim_start().split_once(char::is_whitespace).unwrap().1;
        rest.split_whitespace().skip(1).collect::<Vec<_>>().join(" ")
    }

    #[track_caller]
    fn is_in(&self, part: &str, arguments: &[&str]) {
        let text = self.ok(arguments);
        assert!(text.contains(part), "'{part}' is not in: {text}");
    }

    #[track_caller]
    fn is_not_in(&self, part: &str, arguments: &[&str]) {
        let text = self.ok(arguments);
        assert!(!text.contains(part), "'{part}' is in: {text}");
    }

    /// The file by which a bundled agent knows that a resource runs on a node.
    fn state_file(&self, node: &str, resource: &str) -> PathBuf {
        self.local.agents_folder(node).join(format!("{resource}.state"))
    }
}

#[test]
fn resources_are_moved_stopped_and_restarted() {
    let cluster = TestCluster::small();
    assert_eq!(cluster.place("db"), "started on n1");

    cluster.is_in("Resource Group: shop:", &["status", "--output-as", "text"]);
    cluster.is_in("<group id=\"shop\"", &["status", "--output-as", "xml"]);

    cluster.ok(&["resource", "move", "shop", "n2", "--wait"]);
    assert_eq!(cluster.place("web"), "started on n2");
    cluster.is_in("cli-prefer-shop", &["resource", "show", "shop"]);
    cluster.is_in("shop runs on n2 already", &["resource", "move", "shop", "n2"]);
    cluster.is_in("removed cli-prefer-shop", &["resource", "clear", "shop", "--wait"]);
    assert_eq!(cluster.place("db"), "started on n1");

    cluster.ok(&["resource", "ban", "shop", "--lifetime", "PT1H", "--wait"]);
    assert_eq!(cluster.place("db"), "started on n2", "away from where it was");
    cluster.is_in("date_expression", &["config", "show", "constraints"]);
    cluster.is_in("nothing to clear", &["resource", "clear", "--expired"]);
    cluster.ok(&["resource", "clear", "shop", "n1", "--wait"]);

    cluster.ok(&["resource", "disable", "web", "--wait"]);
    assert_eq!(cluster.place("web"), "stopped (disabled)");
    assert_eq!(cluster.place("db"), "started on n1");
    cluster.fails(1, "web does not run", &["resource", "wait", "web"]);
    cluster.fails(105, "not running", &["resource", "restart", "web"]);
    cluster.ok(&["resource", "enable", "web", "--wait"]);
    cluster.is_in("web: started on n1", &["resource", "wait", "web"]);

    // Resources that depend on it are stopped and started with it.
    let restarts = |resource: &str| {
        let witness = std::fs::read_to_string(cluster.local.witness()).unwrap();
        let of_it = witness.lines().filter(|line| line.contains(&format!("\"{resource}\"")));
        of_it.filter(|line| line.contains("\"start\"")).count()
    };
    let before = restarts("web");
    cluster.is_in("db was restarted on n1", &["resource", "restart", "db"]);
    assert!(restarts("web") > before);
    cluster.is_not_in("target-role", &["config", "show", "resources"]);

    cluster.ok(&["resource", "unmanage", "shop"]);
    cluster.fails(75, "not managed", &["resource", "restart", "db"]);
    cluster.is_in("(unmanaged)", &["resource", "list"]);
    cluster.ok(&["resource", "manage", "shop"]);
    cluster.is_not_in("(unmanaged)", &["resource", "list"]);

    cluster.fails(105, "no resource 'dbb'", &["resource", "move", "dbb", "n1"]);
    cluster.fails(105, "no node 'n9'", &["resource", "move", "db", "n9"]);
    cluster.fails(64, "--lifetime soon", &["resource", "ban", "db", "--lifetime", "soon"]);
    cluster.fails(64, "promoted", &["resource", "move", "db", "n2", "--promoted"]);
}

#[test]
fn failures_are_shown_and_cleaned_up() {
    let cluster = TestCluster::small();
    std::fs::remove_file(cluster.state_file("n1", "db")).unwrap();
    let mut shown = String::new();
    for _ in 0..1000 {
        shown = cluster.ok(&["resource", "show", "db"]);
        if shown.contains("db failed on n1 and was restarted there") {
            break;
        }
    }
    let shown: Vec<&str> = shown.split_whitespace().collect();
    let shown = shown.join(" ");
    assert!(shown.contains("its monitor failed with exit code 7 (not running)"), "{shown}");
    assert!(shown.contains("fix the cause, then: lockstep resource cleanup db"), "{shown}");
    cluster.ok(&["resource", "wait"]);
    assert_eq!(cluster.place("db"), "started on n1", "it was recovered");

    cluster.fails(105, "no resource", &["resource", "cleanup", "dbb"]);
    cluster.is_in("nothing", &["resource", "cleanup", "web", "--wait"]);
    cluster.is_in("db on n1 was cleaned up", &["resource", "cleanup", "shop", "--wait"]);
    cluster.is_not_in("failed", &["resource", "show", "db"]);
    assert_eq!(cluster.place("db"), "started on n1", "it was found running");

    // A refresh looks at what is well, too.
    cluster.is_in("web on n2 was cleaned up", &["resource", "refresh", "--wait"]);
    cluster.is_in("resources cleaned up", &["history", "list"]);
    assert_eq!(cluster.place("web"), "started on n1");
}

#[test]
fn nodes_are_put_on_standby_and_fenced() {
    let cluster = TestCluster::small();
    cluster.ok(&["node", "standby", "n1", "--wait"]);
    cluster.is_in("online, standby", &["node", "list"]);
    assert_eq!(cluster.place("db"), "started on n2");
    cluster.is_in("already", &["node", "standby", "n1"]);
    cluster.ok(&["node", "online", "n1", "--wait"]);
    cluster.is_not_in("standby", &["node", "list"]);
    assert_eq!(cluster.place("db"), "started on n1");

    cluster.ok(&["node", "maintenance", "n1"]);
    cluster.is_in("maintenance", &["node", "list"]);
    cluster.ok(&["node", "ready", "n1"]);
    cluster.is_not_in("maintenance", &["node", "list"]);

    cluster.ok(&["node", "attribute", "set", "n2", "rack", "7"]);
    cluster.ok(&["node", "attribute", "set", "n2", "seen", "yes", "--lifetime", "reboot"]);
    assert_eq!(cluster.ok(&["node", "attribute", "get", "n2", "rack"]), "7\n");
    cluster.is_in("seen", &["node", "attribute", "list", "n2"]);
    cluster.ok(&["node", "attribute", "delete", "n2", "rack"]);
    cluster.fails(105, "no attribute", &["node", "attribute", "get", "n2", "rack"]);
    cluster.fails(105, "no node", &["node", "standby", "n9"]);

    cluster.fails(107, "--force", &["node", "confirm-down", "n2"]);
    cluster.fails(107, "online", &["node", "confirm-down", "n2", "--force"]);
    cluster.ok(&["node", "fence", "n2", "--wait"]);
    cluster.is_in("OFFLINE", &["node", "list"]);
    cluster.is_in("stonith-n2", &["history", "show", "--json"]);
}

#[test]
fn the_configuration_is_edited_checked_and_never_half_taken() {
    let cluster = TestCluster::small();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("cib.xml");
    let path = file.to_str().unwrap();
    let epoch = || {
        let status = cluster.ok(&["status", "--json"]);
        let line = status.lines().find(|line| line.contains("\"epoch\"")).unwrap();
        line.to_owned()
    };
    let before = epoch();
    let shown = cluster.ok(&["config", "show"]);

    // A mistake is named with its place, and changes nothing.
    let wrong = shown.replacen("score=\"100\"", "scroe=\"100\"", 1);
    let line = 1 + wrong.lines().position(|line| line.contains("scroe")).unwrap();
    std::fs::write(&file, wrong).unwrap();
    for command in ["verify", "replace"] {
        cluster.fails(78, &format!("line {line}"), &["config", command, path]);
    }
    assert_eq!(epoch(), before);

    let edit = |script: &str| {
        let mut command = Command::new(PROGRAM);
        command
            .args(["config", "edit"])
            .env("LOCKSTEP_API", cluster.local.controllers[0].api.to_string())
            .env("EDITOR", format!("sed -i {script}"))
            .env_remove("VISUAL")
            .stdin(std::process::Stdio::null());
        command.output().unwrap()
    };
    let output = edit("s/score=\\\"100\\\"/score=\\\"lots\\\"/");
    assert_eq!(output.status.code(), Some(78));
    let text = String::from_utf8_lossy(&output.stderr).into_owned();
    let kept = PathBuf::from(text.trim_end().rsplit(' ').next().unwrap());
    assert!(std::fs::read_to_string(&kept).unwrap().contains("lots"), "{text}");
    std::fs::remove_dir_all(kept.parent().unwrap()).unwrap();
    let output = edit("s/x/x/");
    assert_eq!(String::from_utf8_lossy(&output.stdout), "no changes\n");
    assert_eq!(epoch(), before);
    let output = edit("s/score=\\\"100\\\"/score=\\\"50\\\"/");
    assert!(output.status.success(), "{output:?}");
    assert_ne!(epoch(), before);
    cluster.is_in("score=\"50\"", &["config", "show", "constraints"]);

    cluster.is_in("valid", &["config", "verify"]);
    cluster.fails(105, "resources", &["config", "show", "resorces"]);
    // Differences lead from one configuration to the other, and back only if that is meant.
    let now = cluster.ok(&["config", "show"]);
    std::fs::write(&file, now.replace("score=\"50\"", "score=\"60\"")).unwrap();
    let output = cluster.run_at(0, &["config", "diff", path]);
    assert_eq!(output.status.code(), Some(1));
    let patch = folder.path().join("patch.xml");
    std::fs::write(&patch, output.stdout).unwrap();
    let patch = patch.to_str().unwrap();
    cluster.is_in("is in force", &["config", "patch", patch]);
    cluster.is_in("score=\"60\"", &["config", "show", "constraints"]);
    cluster.fails(108, "is from configuration", &["config", "patch", patch]);
    cluster.is_in("already has these changes", &["config", "patch", "--any-version", patch]);
    cluster.fails(66, "/nonexistent.xml", &["config", "patch", "/nonexistent.xml"]);
    cluster.fails(78, "not a <diff", &["config", "patch", path]);
    // The configuration keeps the schema that the operator's tools know.
    let old = shown
        .replacen("pacemaker-4.0", "pacemaker-3.0", 1)
        .replace("fencing-enabled", "stonith-enabled");
    std::fs::write(&file, old).unwrap();
    cluster.ok(&["config", "replace", path]);
    cluster.is_in("validate-with=\"pacemaker-3.0\"", &["config", "show"]);
}

#[test]
fn any_controller_takes_orders_and_tells_history() {
    let cluster = TestCluster::new(&["n1", "n2", "n3"], &[]);
    let leads =
        |at: usize| cluster.ok_at(at, &["status", "--json"]).contains("\"in_charge\": true");
    let follower = (0..3).find(|at| !leads(*at)).unwrap();
    let other = (0..3).find(|at| *at != follower).unwrap();
    cluster.ok_at(follower, &["resource", "move", "shop", "n3", "--wait"]);
    cluster.ok_at(follower, &["ticket", "grant", "site", "--force"]);
    assert!(cluster.ok_at(follower, &["ticket", "list"]).contains("granted"));
    cluster.ok_at(follower, &["resource", "wait"]);

    let replayed = cluster.ok_at(follower, &["history", "replay", "--all"]);
    assert!(replayed.lines().count() >= 3 && replayed.lines().all(|l| l.ends_with("equal")));
    cluster.ok_at(other, &["resource", "wait"]);
    for command in [
        &["history", "show", "1"][..],
        &["history", "graph", "1"],
        &["history", "graph", "1", "--dot"],
        &["history", "input", "1"],
        &["history", "explain", "1", "db"],
        &["resource", "explain", "db"],
        &["simulate", "-LS", "-f", "n1"],
    ] {
        assert_eq!(cluster.ok_at(follower, command), cluster.ok_at(other, command));
    }
    let shown = cluster.ok_at(follower, &["history", "show", "1"]);
    assert!(shown.contains("db_start_0") && shown.contains("done"), "{shown}");
    cluster.fails(105, "plan 999 is not saved", &["history", "show", "999"]);

    cluster.fails(107, "--force", &["ticket", "revoke", "site"]);
    cluster.ok(&["ticket", "standby", "site", "--wait"]);
    assert!(cluster.ok(&["ticket", "list"]).contains("granted, standby"));
    cluster.fails(105, "no ticket", &["ticket", "activate", "sight"]);
}

#[test]
fn agents_on_workers_change_tickets_and_report_failures() {
    let cluster = TestCluster::small();
    let executor = cluster.local.executor_folder("n2");
    let call = |tool: &str, arguments: &str| {
        let mut command = Command::new(executor.join("tools").join(tool));
        command.args(arguments.split(' ')).env("LOCKSTEP_SOCKET", executor.join("agents.sock"));
        let output = command.output().expect("the tool runs");
        assert!(output.status.success(), "{tool}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    };
    call("crm_ticket", "-t site -g --force -S owner -v 7");
    assert_eq!(call("crm_ticket", "-t site -G owner"), "7\n");
    call("crm_resource", "--fail -r db -N n1");
    cluster.is_in("fail-count-db", &["config", "show", "status"]);
}

#[test]
fn services_and_fence_devices_are_disabled() {
    let cluster = TestCluster::small();
    cluster.ok(&["resource", "disable", "web", "--wait"]);
    assert!(cluster.place("web").starts_with("stopped"), "{}", cluster.place("web"));
    cluster.is_in("already", &["resource", "disable", "web"]);
    cluster.fails(105, "did you mean 'web'?", &["resource", "disable", "wbe"]);
    cluster.ok(&["resource", "enable", "web", "--wait"]);
    assert_eq!(cluster.place("web"), "started on n1");
    cluster.ok(&["resource", "disable", "power", "--wait"]);
    assert!(cluster.place("power").starts_with("stopped"), "{}", cluster.place("power"));
}

#[test]
fn a_node_that_lost_its_quorum_stops_what_it_runs() {
    let mut cluster = TestCluster::new(&["n1", "n2", "n3"], &[]);
    assert_eq!(cluster.place("db"), "started on n1");
    let running = ["db", "web"].map(|resource| cluster.state_file("n1", resource));
    assert!(running.iter().all(|file| file.exists()));
    for at in [1, 2] {
        cluster.local.kill(at).unwrap();
    }
    let wait_for = |cluster: &TestCluster, runs: bool| {
        // The status is asked meanwhile, so that this waits for what happens, with a bound.
        for _ in 0..5000 {
            if running.iter().all(|file| file.exists() == runs) {
                return;
            }
            cluster.run_at(0, &["status"]);
        }
        panic!("waited in vain: {}", cluster.local.log_end(0));
    };
    wait_for(&cluster, false);
    // And runs it again when the others are back.
    for at in [1, 2] {
        cluster.local.start_controller(at).unwrap();
    }
    wait_for(&cluster, true);
    cluster.ok(&["resource", "wait", "web"]);
    assert_eq!(cluster.place("web"), "started on n1");
}

#[test]
fn a_controller_that_is_behind_says_so_in_whatever_it_answers() {
    let mut cluster = TestCluster::new(&["n1", "n2", "n3"], &[]);
    let remarks = |cluster: &TestCluster, arguments: &[&str]| {
        let output = cluster.run_at(0, arguments);
        let said = String::from_utf8(output.stderr).unwrap();
        (output.status.success(), said)
    };
    let quiet = (true, String::new());
    assert_eq!(remarks(&cluster, &["status"]), quiet);
    for at in 0..3 {
        cluster.local.kill(at).unwrap();
    }
    // All that it has now is what was on its disk.
    cluster.local.start_controller(0).unwrap();
    let answers = (0..1000).any(|_| remarks(&cluster, &["status"]).0);
    assert!(answers, "{}", cluster.local.log_end(0));
    let readings: [&[&str]; 8] = [
        &["status"],
        &["status", "--output-as=xml"],
        &["config", "show"],
        &["node", "list"],
        &["resource", "list"],
        &["resource", "explain", "db"],
        &["history", "list"],
        &["simulate", "-L"],
    ];
    for arguments in readings {
        let (succeeds, said) = remarks(&cluster, arguments);
        let begins =
            said.starts_with("lockstep: n1 has started and has had no contact with a leader");
        assert!(succeeds && begins, "{arguments:?}: {said}");
        assert_eq!(said.lines().count(), 1, "{arguments:?}: {said}");
    }
    let status: Status = serde_json::from_str(&cluster.ok(&["status", "--json"])).unwrap();
    assert!(status.behind.is_some());
    for at in [1, 2] {
        cluster.local.start_controller(at).unwrap();
    }
    let catches_up = (0..5000).any(|_| remarks(&cluster, &["status"]) == quiet);
    assert!(catches_up, "{}", cluster.local.log_end(0));
}

#[test]
fn nodes_are_shut_down_in_order_and_come_back() {
    let mut cluster = TestCluster::new(&["n1", "n2", "n3"], &["n4"]);
    cluster.fails(105, "no node 'n9'", &["node", "shutdown", "n9"]);

    // A node without a controller: its executor ends.
    cluster.is_in("is shut down", &["node", "shutdown", "n4", "--wait"]);
    cluster.is_in("OFFLINE", &["node", "list"]);
    cluster.is_in("already offline", &["node", "shutdown", "n4"]);

    // The controller that is asked goes itself, and what ran there runs elsewhere.
    assert_eq!(cluster.place("db"), "started on n1");
    let output = cluster.ok(&["node", "shutdown", "n1", "--wait"]);
    assert!(output.contains("node n1 is shut down"), "{output}");
    let told = |cluster: &TestCluster| cluster.ok_at(1, &["resource", "show", "db"]);
    cluster.ok_at(1, &["resource", "wait"]);
    assert!(!told(&cluster).contains("n1"), "{}", told(&cluster));
    assert!(!cluster.state_file("n1", "db").exists());
    assert!(!cluster.ok_at(1, &["history", "list"]).contains("stonith"));
    let mut ended = Vec::new();
    for _ in 0..10_000 {
        ended = cluster.local.ended();
        if !ended.is_empty() {
            break;
        }
        // Asked meanwhile, so that this waits for what happens, with a bound.
        cluster.run_at(1, &["status"]);
    }
    let ended: Vec<_> = ended.iter().map(|(at, how)| (*at, how.to_string())).collect();
    assert_eq!(ended, [(0, "it ended with code 0".to_owned())]);

    // Started again it takes part as before.
    cluster.local.start_controller(0).unwrap();
    cluster.until_there_is_a_plan(0);
    let is_back = |cluster: &TestCluster| {
        let list = cluster.ok(&["node", "list"]);
        list.lines().any(|line| line.starts_with("n1 ") && line.contains(" online"))
    };
    assert!((0..1000).any(|_| is_back(&cluster)), "{}", cluster.local.log_end(0));
    cluster.ok(&["resource", "wait"]);
    assert_eq!(cluster.place("db"), "started on n1");
}

#[test]
fn other_users_see_the_cluster_and_neither_read_its_configuration_nor_change_it() {
    let cluster = TestCluster::small();
    let as_nobody = |arguments: &[&str]| {
        Command::new(PROGRAM)
            .args(arguments)
            .env("LOCKSTEP_API", cluster.local.controllers[0].api.to_string())
            .uid(65534)
            .output()
    };
    // Only root can run as another user, and the program may be where others cannot go.
    let Ok(looked) = as_nobody(&["status"]) else {
        return;
    };
    assert!(looked.status.success(), "{looked:?}");
    for arguments in [
        ["resource", "disable", "db"].as_slice(),
        &["resource", "cleanup", "db"],
        &["config", "show"],
        &["history", "input"],
        &["history", "graph"],
    ] {
        let refused = as_nobody(arguments).unwrap();
        let told = String::from_utf8_lossy(&refused.stderr);
        assert_eq!(refused.status.code(), Some(77), "{arguments:?}: {told}");
        assert!(told.contains("user 65534 may not") && told.contains("sudo"), "{told}");
        assert!(refused.stdout.is_empty(), "{arguments:?}");
    }
    cluster.is_not_in("target-role", &["config", "show", "resources"]);
}

/// The user with the id 65534.
const USER: &str = "nobody";
/// Permissions for this user, who manages the web server.
const ACLS: &str = r#"</constraints><acls>
  <acl_target id="nobody"><role id="webmaster"/></acl_target>
  <acl_role id="webmaster">
    <acl_permission id="acl-1" kind="read" xpath="/cib"/>
    <acl_permission id="acl-2" kind="deny" xpath="//nvpair[@name='folder']"/>
    <acl_permission id="acl-3" kind="write" reference="web"/>
  </acl_role></acls>"#;

#[test]
fn acls_say_what_other_users_see_and_change() {
    let options = "</cluster_property_set></crm_config>";
    let in_force = format!(r#"<nvpair id="options-acl" name="enable-acl" value="true"/>{options}"#);
    let cib = CIB.replace(options, &in_force).replace("</constraints>", ACLS);
    let cluster = TestCluster::of(&cib, &["n1"], &["n2"], None);
    let command = |user: Option<&str>, line: &str| {
        let mut words = line.split(' ');
        let mut command = Command::new(PROGRAM);
        command.arg0(words.next().expect("a name")).args(words);
        command.env("LOCKSTEP_API", cluster.local.controllers[0].api.to_string());
        command.envs(user.map(|user| ("CIB_user", user)));
        command
    };
    let told = |output: Output| {
        let text = [output.stdout, output.stderr].concat();
        (output.status.code(), String::from_utf8_lossy(&text).into_owned())
    };
    let as_user =
        |uid: u32, user: Option<&str>, line: &str| command(user, line).uid(uid).output().map(told);
    let socket = cluster.local.executor_folder("n2").join("agents.sock");
    let on_behalf = |user: &str, by_agent: bool, line: &str| {
        let mut command = command(Some(user), line);
        command.envs(by_agent.then_some(("LOCKSTEP_SOCKET", &socket)));
        told(command.output().expect("the program runs"))
    };
    // Tools have the exit codes of Pacemaker's.
    let refusal = |line: &str| if line.starts_with("lockstep") { 77 } else { 4 };
    // Only root can run as another user, and the program may be where others cannot go.
    let restricted = |line: &str| as_user(65534, None, line);
    let Ok((code, shown)) = restricted("lockstep config show resources") else {
        return;
    };
    assert_eq!(code, Some(0), "{shown}");
    assert!(shown.contains("power-params") && !shown.contains("power-folder"), "{shown}");
    let (code, shown) = restricted("lockstep status").unwrap();
    assert!(code == Some(0) && shown.contains("web"), "{shown}");
    let (code, said) = restricted("lockstep resource disable web").unwrap();
    assert_eq!(code, Some(0), "{said}");
    for line in [
        "lockstep resource disable db",
        "lockstep node standby n1",
        "lockstep history input",
        "crm_attribute -n maintenance-mode -v true",
        "crm_attribute -N n1 -l reboot -n shutdown -v 1",
        "crm_resource -C -r db",
    ] {
        let (code, said) = restricted(line).unwrap();
        assert_eq!(code, Some(refusal(line)), "{line}: {said}");
        assert!(said.contains(&format!("the ACLs do not let '{USER}'")), "{line}: {said}");
    }
    // A user who is not trusted cannot act as another one.
    let (code, said) = as_user(65534, Some("root"), "crm_standby -N n1 -v on").unwrap();
    assert_eq!(code, Some(4), "{said}");
    // The user `daemon` has no permissions.
    for line in ["lockstep status", "cibadmin -Q"] {
        let (code, said) = as_user(1, None, line).unwrap();
        assert_eq!(code, Some(refusal(line)), "{line}: {said}");
    }
    // Root acts for a user who is logged in elsewhere, also through the executor.
    for line in [
        "crm_attribute -n maintenance-mode -v true",
        "crm_attribute -N n2 -l reboot -n shutdown -v 1",
        "attrd_updater -N n2 -n ping -U 5",
        "crm_resource -C -r db",
        "crm_node -R n2 --force",
        "stonith_admin -F n2",
    ] {
        for (user, socket) in [("nobody", false), ("nobody", true), ("unknown", true)] {
            let (code, said) = on_behalf(user, socket, line);
            assert_eq!(code, Some(4), "{user}: {line}: {said}");
        }
    }
    for socket in [false, true] {
        let (code, said) = on_behalf("nobody", socket, "cibadmin -Q");
        assert!(code == Some(0) && !said.contains("power-folder"), "{said}");
        let (code, said) = on_behalf("unknown", socket, "cibadmin -Q");
        assert_eq!(code, Some(4), "{said}");
        let (code, said) = on_behalf("hacluster", socket, "cibadmin -Q");
        assert!(code == Some(0) && said.contains("power-folder"), "{said}");
    }
    let now = cluster.ok(&["config", "show", "resources"]);
    assert_eq!(now.matches("name=\"target-role\"").count(), 1, "{now}");
    assert!(now.contains("power-folder"), "what he does not see stays: {now}");
}

/// A service that stops when it may.
const SLOW: &str = r#"#!/bin/sh
cd "$OCF_RESKEY_folder" || exit 5
case "$1" in
meta-data) cat <<END
<?xml version="1.0"?>
<resource-agent name="Slow" version="1"><version>1.1</version><parameters>
<parameter name="folder"/></parameters><actions><action name="start"/><action name="stop"/>
<action name="monitor"/></actions></resource-agent>
END
;;
start) touch runs;;
stop) [ -e runs ] || exit 0; touch stops; until [ -e may-stop ]; do sleep 0.1; done; rm runs;;
monitor) [ -e runs ] || exit 7;;
*) exit 3;;
esac
"#;

/// A folder of agents with one of the provider `test`.
fn agents_with(name: &str, script: &str) -> tempfile::TempDir {
    let agents = tempfile::tempdir().unwrap();
    let program = agents.path().join("resource.d/test").join(name);
    std::fs::create_dir_all(program.parent().unwrap()).unwrap();
    std::fs::write(&program, script).unwrap();
    std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
    agents
}

#[test]
fn an_interrupted_restart_leaves_nothing_stopped() {
    let agents = agents_with("Slow", SLOW);
    let folder = agents.path().display();
    let cib = format!(
        r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0">
        <configuration><crm_config><cluster_property_set id="o">
          <nvpair id="o-f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
        <nodes><node id="1" uname="n1"/></nodes>
        <resources><primitive id="db" class="ocf" provider="test" type="Slow">
          <instance_attributes id="i"><nvpair id="i-f" name="folder" value="{folder}"/>
          </instance_attributes>
          <operations><op id="op" name="stop" interval="0" timeout="300s"/></operations>
        </primitive></resources><constraints/>
        </configuration><status/></cib>"#
    );
    let cluster = TestCluster::of(&cib, &["n1"], &[], Some(agents.path()));
    let restart = Command::new(PROGRAM)
        .args(["resource", "restart", "db"])
        .env("LOCKSTEP_API", cluster.local.controllers[0].api.to_string())
        .stderr(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    // Asked meanwhile, so that this waits for what happens, with a bound.
    let stops = || agents.path().join("stops").exists();
    assert!((0..5000).any(|_| stops() || !cluster.run_at(0, &["status"]).status.success()));
    assert!(stops(), "{}", cluster.local.log_end(0));
    let signal = Command::new("kill").args(["-INT", &restart.id().to_string()]).status();
    assert!(signal.unwrap().success());
    let output = restart.wait_with_output().unwrap();
    let told = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{told}");
    assert!(told.contains("it was enabled again: interrupted"), "{told}");
    cluster.is_not_in("target-role", &["config", "show", "resources"]);
    std::fs::write(agents.path().join("may-stop"), "").unwrap();
    cluster.ok(&["resource", "wait"]);
    assert_eq!(cluster.place("db"), "started on n1");
}

/// A service that can be moved while it runs, and takes another level without a restart. It is where
/// its file says; what it is asked to do it writes down.
const MOVER: &str = r#"#!/bin/sh
place="$OCF_RESKEY_folder/place"
told() { echo "$1 on $LOCKSTEP_NODE level=$OCF_RESKEY_level port=$OCF_RESKEY_port$2" >>"$OCF_RESKEY_folder/log"; }
here() { [ "$(cat "$place" 2>/dev/null)" = "$LOCKSTEP_NODE" ]; }
case "$1" in
meta-data) cat <<END
<?xml version="1.0"?>
<resource-agent name="Mover" version="1"><version>1.1</version><parameters>
<parameter name="folder"/><parameter name="port"/><parameter name="level" reloadable="1"/>
</parameters><actions><action name="start"/><action name="stop"/><action name="monitor"/>
<action name="reload-agent"/><action name="migrate_to"/><action name="migrate_from"/></actions>
</resource-agent>
END
;;
start) told start; echo "$LOCKSTEP_NODE" >"$place";;
stop) here || exit 0; told stop; rm "$place";;
monitor) here || exit 7;;
reload-agent) here || exit 1; told reload-agent;;
migrate_to) here || exit 1; told migrate_to " to=$OCF_RESKEY_CRM_meta_migrate_target"
  echo "$OCF_RESKEY_CRM_meta_migrate_target" >"$place";;
migrate_from) here || exit 1; told migrate_from " from=$OCF_RESKEY_CRM_meta_migrate_source";;
*) exit 3;;
esac
"#;

#[test]
fn a_resource_moves_while_it_runs_and_takes_changes_without_a_restart() {
    let agents = agents_with("Mover", MOVER);
    let folder = agents.path().display();
    let cib = format!(
        r#"<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0">
        <configuration><crm_config><cluster_property_set id="o">
          <nvpair id="o-f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
        <resources><primitive id="vm" class="ocf" provider="test" type="Mover">
          <meta_attributes id="m"><nvpair id="m-a" name="allow-migrate" value="true"/></meta_attributes>
          <instance_attributes id="i"><nvpair id="i-f" name="folder" value="{folder}"/>
            <nvpair id="i-l" name="level" value="low"/><nvpair id="i-p" name="port" value="1"/>
          </instance_attributes>
          <operations><op id="op" name="monitor" interval="10s" timeout="20s"/></operations>
        </primitive></resources>
        <constraints><rsc_location id="on-n1" rsc="vm" node="n1" score="10"/></constraints>
        </configuration><status/></cib>"#
    );
    let cluster = TestCluster::of(&cib, &["n1"], &["n2"], Some(agents.path()));
    let log = agents.path().join("log");
    let done = || std::fs::read_to_string(&log).unwrap();
    assert_eq!(done(), "start on n1 level=low port=1\n");

    cluster.ok(&["resource", "move", "vm", "n2", "--wait"]);
    assert_eq!(cluster.place("vm"), "started on n2");
    let moved = "migrate_to on n1 level=low port=1 to=n2\n\
                 migrate_from on n2 level=low port=1 from=n1\n";
    assert!(done().ends_with(moved), "{}", done());

    // A parameter that can be changed while it runs, and one that cannot.
    let change = |from: &str, to: &str| {
        let file = agents.path().join("cib.xml");
        let shown = cluster.ok(&["config", "show"]);
        let changed = shown.replace(from, to);
        assert_ne!(shown, changed);
        std::fs::write(&file, changed).unwrap();
        cluster.ok(&["config", "replace", file.to_str().unwrap()]);
        cluster.ok(&["resource", "wait"]);
    };
    change("value=\"low\"", "value=\"high\"");
    assert!(done().ends_with("\nreload-agent on n2 level=high port=1\n"), "{}", done());
    // It is stopped as what it was.
    change("value=\"1\"", "value=\"2\"");
    let restarted = "\nstop on n2 level=high port=1\nstart on n2 level=high port=2\n";
    assert!(done().ends_with(restarted), "{}", done());
    // It can go on like that.
    change("value=\"high\"", "value=\"low\"");
    assert!(done().ends_with("\nreload-agent on n2 level=low port=2\n"), "{}", done());
}
