//! Moves, stops, restarts and cleans up resources.

use std::process::Command;

use crate::harness::{TestCluster, agents_with};

#[test]
fn resources_are_moved_stopped_and_restarted() {
    let cluster = TestCluster::shop();
    assert_eq!(cluster.place("db"), "started on n1");

    cluster.prints("lockstep status --output-as text", "Resource Group: shop:");
    cluster.prints("lockstep status --output-as xml", "<group id=\"shop\"");

    cluster.ok("lockstep resource move shop n2 --wait");
    assert_eq!(cluster.place("web"), "started on n2");
    cluster.prints("lockstep resource show shop", "cli-prefer-shop");
    cluster.prints("lockstep resource move shop n2", "shop runs on n2 already");
    cluster.prints("lockstep resource clear shop --wait", "removed cli-prefer-shop");
    assert_eq!(cluster.place("db"), "started on n1");

    cluster.ok("lockstep resource ban shop --lifetime PT1H --wait");
    assert_eq!(cluster.place("db"), "started on n2", "away from where it was");
    cluster.prints("lockstep config show constraints", "date_expression");
    cluster.prints("lockstep resource clear --expired", "nothing to clear");
    cluster.ok("lockstep resource clear shop n1 --wait");

    cluster.ok("lockstep resource disable web --wait");
    assert_eq!(cluster.place("web"), "stopped (disabled)");
    assert_eq!(cluster.place("db"), "started on n1");
    cluster.ends("lockstep resource wait web", 1, "web does not run");
    cluster.ends("lockstep resource restart web", 105, "not running");
    cluster.ok("lockstep resource enable web --wait");
    cluster.prints("lockstep resource wait web", "web: started on n1");

    // Resources that depend on it are stopped and started with it.
    let restarts = |resource: &str| {
        let witness = std::fs::read_to_string(cluster.local.witness()).unwrap();
        let of_it = witness.lines().filter(|line| line.contains(&format!("\"{resource}\"")));
        of_it.filter(|line| line.contains("\"start\"")).count()
    };
    let before = restarts("web");
    cluster.prints("lockstep resource restart db", "db was restarted on n1");
    assert!(restarts("web") > before);
    cluster.omits("lockstep config show resources", "target-role");

    cluster.ok("lockstep resource unmanage shop");
    cluster.ends("lockstep resource restart db", 75, "not managed");
    cluster.prints("lockstep resource list", "(unmanaged)");
    cluster.ok("lockstep resource manage shop");
    cluster.omits("lockstep resource list", "(unmanaged)");

    cluster.ends("lockstep resource move dbb n1", 105, "no resource 'dbb'");
    cluster.ends("lockstep resource move db n9", 105, "no node 'n9'");
    cluster.ends("lockstep resource ban db --lifetime soon", 64, "--lifetime soon");
    cluster.ends("lockstep resource move db n2 --promoted", 64, "promoted");
}

#[test]
fn failures_are_shown_and_cleaned_up() {
    let cluster = TestCluster::shop();
    std::fs::remove_file(cluster.state_file("n1", "db")).unwrap();
    cluster.until("lockstep resource show db | grep 'db failed on n1 and was restarted there'");
    let shown = cluster.ok("lockstep resource show db");
    let shown: Vec<&str> = shown.split_whitespace().collect();
    let shown = shown.join(" ");
    assert!(shown.contains("its monitor failed with exit code 7 (not running)"), "{shown}");
    assert!(shown.contains("fix the cause, then: lockstep resource cleanup db"), "{shown}");
    cluster.ok("lockstep resource wait");
    assert_eq!(cluster.place("db"), "started on n1", "it was recovered");

    cluster.ends("lockstep resource cleanup dbb", 105, "no resource");
    cluster.prints("lockstep resource cleanup web --wait", "nothing");
    cluster.prints("lockstep resource cleanup shop --wait", "db on n1 was cleaned up");
    cluster.omits("lockstep resource show db", "failed");
    assert_eq!(cluster.place("db"), "started on n1", "it was found running");

    // A refresh looks at what is well, too.
    cluster.prints("lockstep resource refresh --wait", "web on n2 was cleaned up");
    cluster.prints("lockstep history list", "resources cleaned up");
    assert_eq!(cluster.place("web"), "started on n1");
}

#[test]
fn services_and_fence_devices_are_disabled() {
    let cluster = TestCluster::shop();
    cluster.ok("lockstep resource disable web --wait");
    assert!(cluster.place("web").starts_with("stopped"), "{}", cluster.place("web"));
    cluster.prints("lockstep resource disable web", "already");
    cluster.ends("lockstep resource disable wbe", 105, "did you mean 'web'?");
    cluster.ok("lockstep resource enable web --wait");
    assert_eq!(cluster.place("web"), "started on n1");
    cluster.ok("lockstep resource disable power --wait");
    assert!(cluster.place("power").starts_with("stopped"), "{}", cluster.place("power"));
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
    let cluster = TestCluster::with_cib(&cib, &["n1"], &[], Some(agents.path()));
    let restart = cluster.command("exec lockstep resource restart db").spawn().unwrap();
    cluster.wait_until("the stop begins", || agents.path().join("stops").exists());
    let signal = Command::new("kill").args(["-INT", &restart.id().to_string()]).status();
    assert!(signal.unwrap().success());
    let output = restart.wait_with_output().unwrap();
    let told = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{told}");
    assert!(told.contains("it was enabled again: interrupted"), "{told}");
    cluster.omits("lockstep config show resources", "target-role");
    std::fs::write(agents.path().join("may-stop"), "").unwrap();
    cluster.ok("lockstep resource wait");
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
    let cluster = TestCluster::with_cib(&cib, &["n1"], &["n2"], Some(agents.path()));
    let log = agents.path().join("log");
    let done = || std::fs::read_to_string(&log).unwrap();
    assert_eq!(done(), "start on n1 level=low port=1\n");

    cluster.prints("lockstep resource move vm n2 --dry-run", "vm: migrates live, n1 → n2");
    let told = cluster.ok("lockstep resource move vm n2 --wait 2>&1");
    assert!(told.contains("migrated vm live from n1 to n2") && !told.contains("stopped"), "{told}");
    assert_eq!(cluster.place("vm"), "started on n2");
    let moved = "migrate_to on n1 level=low port=1 to=n2\n\
                 migrate_from on n2 level=low port=1 from=n1\n";
    assert!(done().ends_with(moved), "{}", done());

    // A parameter that can be changed while it runs, and one that cannot.
    let change = |from: &str, to: &str| {
        let file = agents.path().join("cib.xml");
        let shown = cluster.ok("lockstep config show");
        let changed = shown.replace(from, to);
        assert_ne!(shown, changed);
        std::fs::write(&file, changed).unwrap();
        cluster.ok(&format!("lockstep config replace {}", file.display()));
        cluster.ok("lockstep resource wait");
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
