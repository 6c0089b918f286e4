//! Clusters of two, as pcs and DRBD's fence handlers see them.

use crate::harness::{TestCluster, dummy, power};

const PAIR: [&str; 2] = ["n1", "n2"];

#[test]
fn one_of_two_nodes_may_be_stopped() {
    let cluster = TestCluster::new(&PAIR, &[], &power(""));
    for says in ["Quorum:           1 ", "2Node Quorate WaitForAll", "Total votes:      2"] {
        cluster.ends("corosync-quorumtool -p", 0, says);
    }
    for says in [
        "quorum.two_node (u8) = 1",
        "this_node_id (u32) = 1",
        "wait_for_all_status (u8) = 0",
        "totem.token",
    ] {
        cluster.ends("corosync-cmapctl", 0, says);
    }
    cluster.ok("lockstep node shutdown n2 --wait");
    for says in ["Expected votes:   2", "Total votes:      1", "Quorate:          Yes"] {
        cluster.ends("corosync-quorumtool -p", 0, says);
    }
}

#[test]
fn a_fence_handler_waits_for_the_take_over() {
    // This is longer than a change waits for a leader.
    let slow = power(r#"<nvpair id="power-delay" name="pcmk_delay_base" value="30s"/>"#);
    let mut cluster = TestCluster::new(&PAIR, &[], &slow);
    cluster.ends("crmadmin -S n2", 0, ": ok");
    cluster.local.power_off("n2").unwrap();
    cluster.ends("crmadmin -S n2", 124, "does not answer");
    cluster.until("lockstep status | tr -s '\\n ' ' ' | grep 'n2 is being fenced'");
    assert_eq!(cluster.ok("crm_node --quorum"), "1\n");
    cluster.ok("stonith_admin --tolerance 5s --tag drbd --fence n2");
    cluster.ok("lockstep resource wait");
    cluster.ends("stonith_admin --history n2 --verbose", 0, "1 event found");
}

#[test]
fn without_fencing_the_survivor_continues_by_itself() {
    let mut cluster = TestCluster::new(&PAIR, &[], &dummy("db", ""));
    cluster.ok("lockstep constraint location db n2 --wait");
    cluster.local.power_off("n2").unwrap();
    cluster.until("lockstep resource list | grep 'db .* n1'");
    assert_eq!(cluster.ok("crm_node --quorum"), "1\n");
    assert!(cluster.runs("db", "n1"));
}

#[test]
fn a_confirmation_lets_the_survivor_continue() {
    let only_n1 = power(r#"<nvpair id="power-list" name="pcmk_host_list" value="n1"/>"#);
    let mut cluster = TestCluster::new(&PAIR, &[], &(only_n1 + &dummy("db", "")));
    cluster.ok("lockstep constraint location db n2 --wait");
    cluster.local.power_off("n2").unwrap();
    cluster.until("lockstep status | grep 'lockstep node confirm-down n2'");
    assert_eq!(cluster.ok("crm_node --quorum"), "0\n");
    cluster.ok("stonith_admin --confirm n2 && lockstep resource wait db --timeout 60");
    assert!(cluster.runs("db", "n1"));
}

#[test]
fn after_a_power_failure_only_unblocking_lets_one_machine_continue() {
    let mut cluster = TestCluster::new(&PAIR, &[], &dummy("db", ""));
    for node in PAIR {
        cluster.local.power_off(node).unwrap();
    }
    cluster.local.start_controller(0).unwrap();
    cluster.until("lockstep status | tr -s '\\n ' ' ' | grep 'lockstep cluster take-over --force'");
    cluster.ends("corosync-quorumtool", 2, "Activity blocked");
    cluster.ends("stonith_admin --confirm n2", 75, "take-over");
    // The calls of `pcs quorum unblock`.
    let pcs = "corosync-cmapctl -g runtime.votequorum.wait_for_all_status | grep '= 1$'
        corosync-cmapctl | grep 'runtime.members.2.status .*= left'
        stonith_admin -C n2
        corosync-cmapctl -s quorum.cancel_wait_for_all u8 1";
    std::fs::write(cluster.path("pcs"), pcs).unwrap();
    cluster.ok("sh -e pcs quorum unblock --force && lockstep resource wait db --timeout 60");
}
