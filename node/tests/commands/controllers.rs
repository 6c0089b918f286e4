//! Sends commands to followers, workers, and controllers without a quorum.

use std::process::Command;

use lockstep_daemon::api::types::Status;

use crate::harness::{SHOP, TestCluster};

#[test]
fn any_controller_takes_orders_and_tells_history() {
    let cluster = TestCluster::with_cib(SHOP, &["n1", "n2", "n3"], &[], None);
    let leads = |at: usize| {
        cluster.ok(&cluster.at(at, "lockstep status --json")).contains("\"in_charge\": true")
    };
    let follower = (0..3).find(|at| !leads(*at)).unwrap();
    let other = (0..3).find(|at| *at != follower).unwrap();
    cluster.ok(&cluster.at(follower, "lockstep resource move shop n3 --wait"));
    cluster.ok(&cluster.at(follower, "lockstep ticket grant site --force"));
    assert!(cluster.ok(&cluster.at(follower, "lockstep ticket list")).contains("granted"));
    cluster.ok(&cluster.at(follower, "lockstep resource wait"));

    let replayed = cluster.ok(&cluster.at(follower, "lockstep history replay --all"));
    assert!(replayed.lines().count() >= 3 && replayed.lines().all(|l| l.ends_with("equal")));
    cluster.ok(&cluster.at(other, "lockstep resource wait"));
    for line in [
        "lockstep history show 1",
        "lockstep history graph 1",
        "lockstep history graph 1 --dot",
        "lockstep history input 1",
        "lockstep history explain 1 db",
        "lockstep resource explain db",
        "lockstep simulate -LS -f n1",
    ] {
        assert_eq!(cluster.ok(&cluster.at(follower, line)), cluster.ok(&cluster.at(other, line)));
    }
    let shown = cluster.ok(&cluster.at(follower, "lockstep history show 1"));
    assert!(shown.contains("db_start_0") && shown.contains("done"), "{shown}");
    cluster.ends("lockstep history show 999", 105, "plan 999 is not saved");

    cluster.ends("lockstep ticket revoke site", 107, "--force");
    cluster.ok("lockstep ticket standby site --wait");
    assert!(cluster.ok("lockstep ticket list").contains("granted, standby"));
    cluster.ends("lockstep ticket activate sight", 105, "no ticket");
}

#[test]
fn a_site_does_not_hand_over_a_ticket_whose_service_it_cannot_stop() {
    let cluster = TestCluster::shop();
    cluster.ok("lockstep ticket grant site --force");
    cluster.ok(r#"cibadmin -C -o constraints -X '<rsc_ticket id="t" rsc="shop" ticket="site"/>'"#);
    cluster.ok("lockstep resource unmanage shop --wait");
    cluster.ends("lockstep ticket standby site --wait --yes", 1, "still used by db on n1");
    cluster.prints("lockstep status || true", "db runs on n1 without ticket site");
    cluster.ok("lockstep resource manage shop --yes");
    cluster.ok("lockstep ticket revoke site --force --wait");
}

#[test]
fn agents_on_controllers_change_tickets_and_report_failures() {
    let cluster = TestCluster::shop();
    let executor = cluster.local.executor_folder("n1");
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
    cluster.prints("lockstep config show status", "fail-count-db");
}

#[test]
fn a_node_that_lost_its_quorum_stops_what_it_runs() {
    let mut cluster = TestCluster::with_cib(SHOP, &["n1", "n2", "n3"], &[], None);
    assert_eq!(cluster.place("db"), "started on n1");
    let running = ["db", "web"].map(|resource| cluster.state_file("n1", resource));
    assert!(running.iter().all(|file| file.exists()));
    for at in [1, 2] {
        cluster.local.kill(at).unwrap();
    }
    cluster.wait_until("the services stop", || running.iter().all(|file| !file.exists()));
    // And runs it again when the others are back.
    for at in [1, 2] {
        cluster.local.start_controller(at).unwrap();
    }
    cluster.wait_until("the services start", || running.iter().all(|file| file.exists()));
    cluster.ok("lockstep resource wait web");
    assert_eq!(cluster.place("web"), "started on n1");
}

#[test]
fn a_controller_that_is_behind_says_so_in_whatever_it_answers() {
    let mut cluster = TestCluster::with_cib(SHOP, &["n1", "n2", "n3"], &[], None);
    let remarks = |cluster: &TestCluster, arguments: &str| {
        let output = cluster.run(&format!("lockstep {arguments}"));
        let said = String::from_utf8(output.stderr).unwrap();
        (output.status.success(), said)
    };
    let quiet = (true, String::new());
    assert_eq!(remarks(&cluster, "status"), quiet);
    for at in 0..3 {
        cluster.local.kill(at).unwrap();
    }
    // All that it has now is what was on its disk.
    cluster.local.start_controller(0).unwrap();
    cluster.until("lockstep status");
    let readings = [
        "status",
        "status --output-as=xml",
        "config show",
        "node list",
        "resource list",
        "resource explain db",
        "history list",
        "simulate -L",
    ];
    for arguments in readings {
        let (succeeds, said) = remarks(&cluster, arguments);
        let begins =
            said.starts_with("lockstep: n1 has started and has had no contact with a leader");
        assert!(succeeds && begins, "{arguments:?}: {said}");
        assert_eq!(said.lines().count(), 1, "{arguments:?}: {said}");
    }
    let status: Status = serde_json::from_str(&cluster.ok("lockstep status --json")).unwrap();
    assert!(status.behind.is_some());
    for at in [1, 2] {
        cluster.local.start_controller(at).unwrap();
    }
    cluster.wait_until("n1 catches up", || remarks(&cluster, "status") == quiet);
}
