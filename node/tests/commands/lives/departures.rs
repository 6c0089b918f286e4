//! Nodes that leave the cluster, or fail to.

use lockstep_daemon::host::config::Timers;

use crate::harness::machines::{DB, Machines, Setup};
use crate::harness::text;

/// Timers with which no node is lost during a test.
fn patient() -> Timers {
    Timers { silence_ms: 60_000, ..Timers::with_node_lost_ms(60_000) }
}

#[test]
fn no_command_forgets_a_service_that_was_left_behind_in_maintenance() {
    let setup = Setup::new(&["n1", "w1"], "w1");
    let mut machines = Machines::running(&setup);
    machines.ok("lockstep option set maintenance-mode=true");
    machines.signal("w1", "TERM");
    assert_eq!(machines.exit_code("w1"), Some(0));
    machines.until_node("w1", |node| !node.online);

    let without_nodes = Setup { options: &[("maintenance-mode", "true")], ..setup }.cib();
    let without_nodes = without_nodes.replace("@FOLDER@", machines.folder.path().to_str().unwrap());
    std::fs::write(machines.path("new.xml"), without_nodes).unwrap();
    for line in [
        "lockstep resource refresh db",
        "crm_resource --refresh --resource db",
        "lockstep config replace new.xml",
        r#"sed 's/ epoch="1"/ epoch="100"/' new.xml | cibadmin --replace --xml-pipe"#,
        "lockstep cluster remove w1",
    ] {
        machines.ok(line);
        machines.settle();
        assert!(machines.place("db").contains("w1"), "{line}: {}", machines.place("db"));
    }

    machines.ok("lockstep option set maintenance-mode=false --force");
    machines.until_fencing_fails("w1");
    assert_eq!(machines.db_hosts(), ["w1"]);
    machines.ok("rm w1/db.runs; lockstep node confirm-down w1 --force");
    machines.until_db_runs_on(&["n1"]);
}

#[test]
fn a_shutdown_fails_if_the_node_is_lost_meanwhile() {
    let mut machines = Machines::running(&Setup::new(&["n1", "w1"], "w1"));
    machines.ok("touch w1/stop-hangs w1/stop-fails");
    let shutdown = machines.command("lockstep node shutdown w1 --wait").spawn().unwrap();
    machines.until("grep 'stop db on w1' calls");
    machines.kill("w1");
    let output = shutdown.wait_with_output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{}", text(&output));
    assert!(text(&output).contains("may still run services"), "{}", text(&output));
    machines.ends("lockstep node shutdown w1 --wait", 1, "may still run services");
    assert_eq!(machines.db_hosts(), ["w1"]);
}

#[test]
fn a_controller_ends_with_the_departure_of_its_node() {
    let setup = Setup { timers: patient(), ..Setup::new(&["n1", "n2", "n3"], "n2") };
    let mut machines = Machines::running(&setup);

    // The controller is suspended from before the request until after the departure.
    machines.signal("n2", "STOP");
    let shutdown = machines.command("lockstep node shutdown n2 --wait").spawn().unwrap();
    machines.until_node("n2", |node| !node.online);
    machines.signal("n2", "CONT");
    let output = shutdown.wait_with_output().unwrap();
    assert!(output.status.success(), "{}", text(&output));
    assert!(!machines.db_hosts().contains(&"n2".into()), "{}", machines.calls());
    assert_eq!(machines.exit_code("n2"), Some(0));

    // A permanent attribute outlasts the departure, so a new executor would leave again and again.
    machines.start("n2");
    machines.until_db_runs_on(&["n2"]);
    machines.ok("lockstep node attribute set n2 shutdown yes");
    assert_eq!(machines.exit_code("n2"), Some(0));
    assert_eq!(machines.log("n2").matches("executor started").count(), 2);
    machines.ends("stonith_admin --history n2 --verbose", 0, "0 events found");
}

#[test]
fn a_node_is_not_fenced_if_the_leader_dies_at_its_departure() {
    let timers = Timers { node_lost_ms: 5_000, ..patient() };
    let mut machines =
        Machines::running(&Setup { timers, ..Setup::new(&["n1", "n2", "n3"], "n3") });
    machines.ok("lockstep constraint location switch n3 --score INFINITY");
    machines.settle();

    // The order to leave waits in the executor's socket until the leader can no longer hear the answer.
    let executor = machines.executor("n2");
    machines.ok(&format!("kill -STOP {}", executor.id));
    machines.signal("n2", "TERM");
    machines.until(r#"lockstep status --json | grep -A2 do_shutdown-n2 | grep '"sent"'"#);
    machines.signal("n1", "STOP");
    machines.ok(&format!("kill -CONT {}", executor.id));
    machines.wait_until("the executor of n2 ends", || !executor.is_running());
    machines.kill("n1");
    machines.start("n1");

    assert_eq!(machines.exit_code("n2"), Some(0));
    machines.until_node("n2", |node| !node.online);
    machines.prints("lockstep node shutdown n2", "already offline");
    machines.settle();
    machines.ends("stonith_admin --history n2 --verbose", 0, "0 events found");
}

#[test]
fn a_worker_without_a_quorum_ends_with_an_error_if_its_service_stays() {
    let setup = Setup::new(&["n1", "n2", "n3", "w1"], "w1");
    let timers = Timers { stop_ms: 1_000, ..setup.timers.clone() };
    let mut machines = Machines::running(&Setup { timers, ..setup });
    machines.kill("n2");
    machines.kill("n3");
    machines.signal("w1", "TERM");
    assert_eq!(machines.exit_code("w1"), Some(1));
    assert_eq!(machines.db_hosts(), ["w1"]);
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_node_that_has_left_a_service_behind_is_fenced_before_that_is_recovered() {
    for (hold, release) in [
        ("lockstep node maintenance n2", "crm_attribute --node n2 --name maintenance --delete"),
        ("lockstep resource unmanage db", "lockstep resource manage db --force"),
        (
            "lockstep option set maintenance-mode=true",
            "lockstep option set maintenance-mode=false --force",
        ),
    ] {
        let mut machines = Machines::running(&Setup::new(&["n1", "n2", "n3"], "n2"));
        machines.until_db_runs_on(&["n2"]);
        machines.ok(hold);
        machines.signal("n2", "TERM");
        assert_eq!(machines.exit_code("n2"), Some(0), "{hold}");
        machines.ok(release);
        machines.until_fencing_fails("n2");
        assert_eq!(machines.db_hosts(), ["n2"], "{hold}");

        machines.ok("rm n2/db.runs");
        machines.wire("n2");
        machines.wait_until("db starts again", || !machines.db_hosts().is_empty());
    }
}

#[test]
fn a_shutdown_that_would_end_badly_is_announced() {
    let mut setup = Setup::new(&["n1", "w1"], "w1");
    let group = format!(r#"<group id="g">{DB}{}</group>"#, DB.replace("db", "web"));
    setup.resources = setup.resources.replace(DB, &group);
    let machines = Machines::running(&setup);
    let preview = "lockstep node shutdown w1 --dry-run";
    machines.ok(&format!("! {preview} 2>&1 | grep -e 'cannot stop' -e fenced"));

    machines.ok("crm_attribute --node w1 --name maintenance --update true --lifetime reboot");
    machines.ends(preview, 107, "get it fenced");
    machines.ok("crm_attribute --node w1 --name maintenance --delete --lifetime reboot");

    machines.ok("lockstep resource unmanage web");
    machines.ends("lockstep node shutdown w1", 0, "w1 cannot stop db");
    machines.until("lockstep status | grep 'A shutdown waits for db'");
    machines.ok("lockstep resource manage web");
    machines.until_db_runs_on(&["n1"]);
}

#[test]
fn a_removal_names_the_services_that_would_stay() {
    let machines = Machines::running(&Setup::new(&["n1", "w1"], "w1"));
    let removal = "lockstep cluster remove w1 --dry-run 2>&1";
    machines.omits(removal, "stay on w1");
    for (begin, end) in [
        ("resource unmanage db", "resource manage db"),
        ("node maintenance w1", "node ready w1"),
        ("option set maintenance-mode=true", "option unset maintenance-mode"),
    ] {
        machines.ok(&format!("lockstep {begin}"));
        machines.prints(removal, "stay on w1: db\n");
        machines.ok(&format!("lockstep {end}"));
    }
}
