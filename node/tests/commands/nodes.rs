//! Puts nodes into standby, fences them and shuts them down.

use crate::harness::{SHOP, TestCluster, ensure, wait_for};

#[test]
fn nodes_are_put_on_standby_and_fenced() {
    let cluster = TestCluster::shop();
    cluster.ok("lockstep node standby n1 --wait");
    cluster.prints("lockstep node list", "online, standby");
    assert_eq!(cluster.place("db"), "started on n2");
    cluster.prints("lockstep node standby n1", "already");
    cluster.ok("lockstep node online n1 --wait");
    cluster.omits("lockstep node list", "standby");
    assert_eq!(cluster.place("db"), "started on n1");

    cluster.ok("lockstep node maintenance n1");
    cluster.prints("lockstep node list", "maintenance");
    cluster.ok("lockstep node ready n1");
    cluster.omits("lockstep node list", "maintenance");

    cluster.ok("lockstep node attribute set n2 rack 7");
    cluster.ok("lockstep node attribute set n2 seen yes --lifetime reboot");
    assert_eq!(cluster.ok("lockstep node attribute get n2 rack"), "7\n");
    cluster.prints("lockstep node attribute list n2", "seen");
    cluster.ok("lockstep node attribute delete n2 rack");
    cluster.ends("lockstep node attribute get n2 rack", 105, "no attribute");
    cluster.ends("lockstep node standby n9", 105, "no node");

    cluster.ends("lockstep node confirm-down n2", 107, "--force");
    cluster.ends("lockstep node confirm-down n2 --force", 107, "online");
    cluster.ok("lockstep node fence n2 --wait");
    cluster.prints("lockstep node list", "OFFLINE");
    cluster.prints("lockstep history show --json", "stonith-n2");
}

#[test]
fn commands_name_the_services_that_a_node_has_left_running() {
    for (fencing, code, follows) in
        [("true", 107, "that node will be fenced"), ("false", 0, "it will run twice")]
    {
        let cluster = TestCluster::with_cib(SHOP, &["n1", "n2", "n3"], &[], None);
        let on_n2 = |command| cluster.at(1, command);
        cluster.ok(&format!("lockstep option set fencing-enabled={fencing}"));
        cluster.ok("lockstep option set maintenance-mode=true");
        cluster.ends(&on_n2("lockstep node shutdown n1 --wait"), 0, "n1 may still run");
        cluster.prints(&on_n2("lockstep status"), "and may still run");
        cluster.ends(&on_n2("lockstep resource refresh"), 0, "no probe reaches n1");
        cluster.ends(&on_n2("lockstep option unset maintenance-mode --dry-run"), code, follows);
        cluster.ends(&on_n2("lockstep option unset maintenance-mode"), code, follows);
    }
}

#[test]
fn nodes_are_shut_down_in_order_and_come_back() {
    let mut cluster = TestCluster::with_cib(SHOP, &["n1", "n2", "n3"], &["n4"], None);
    cluster.ends("lockstep node shutdown n9", 105, "no node 'n9'");

    // A node without a controller: its executor ends.
    cluster.prints("lockstep node shutdown n4 --wait", "is shut down");
    cluster.prints("lockstep node list", "OFFLINE");
    cluster.prints("lockstep node shutdown n4", "already offline");

    // The controller that is asked goes itself, and what ran there runs elsewhere.
    assert_eq!(cluster.place("db"), "started on n1");
    let output = cluster.ok("lockstep node shutdown n1 --wait");
    assert!(output.contains("node n1 is shut down"), "{output}");
    let told = |cluster: &TestCluster| cluster.ok(&cluster.at(1, "lockstep resource show db"));
    cluster.ok(&cluster.at(1, "lockstep resource wait"));
    assert!(!told(&cluster).contains("started on n1"), "{}", told(&cluster));
    assert!(!cluster.state_file("n1", "db").exists());
    assert!(!cluster.ok(&cluster.at(1, "lockstep history list")).contains("stonith"));
    let ended = wait_for(|| {
        let ended = cluster.local.ended();
        ensure(!ended.is_empty(), || cluster.local.log_end(0)).map(|()| ended)
    });
    let ended: Vec<_> = ended.iter().map(|(at, how)| (*at, how.to_string())).collect();
    assert_eq!(ended, [(0, "it ended with code 0".to_owned())]);

    // Started again it takes part as before.
    cluster.local.start_controller(0).unwrap();
    cluster.until("lockstep history show");
    cluster.until("lockstep node list | grep '^n1 .* online'");
    cluster.ok("lockstep resource wait");
    assert_eq!(cluster.place("db"), "started on n1");
}
