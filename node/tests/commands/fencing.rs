//! Fencing by hand.

use crate::harness::{TestCluster, dummy, power};

#[test]
fn a_device_is_called_for_a_node_that_left_in_order() {
    let cluster = TestCluster::new(&["n1"], &["n2"], &power(""));
    cluster.ok("lockstep node shutdown n2 --wait");
    cluster.ok("stonith_admin --fence n2");
    assert!(cluster.local.is_off("n2"));
    cluster.ok("stonith_admin --fence n2 --tolerance 1h");
    cluster.ends("stonith_admin --history n2 --verbose", 0, "1 event found");
    cluster.ok("lockstep node fence n2 --wait");
    cluster.ends("stonith_admin --history n2 --verbose", 0, "2 events found");
}

#[test]
fn the_history_is_cleaned_up_for_one_node_or_for_all() {
    let cluster = TestCluster::new(&["n1"], &["n2", "n3"], &power(""));
    cluster.ok("stonith_admin --fence n2");
    cluster.ok("stonith_admin --fence n3");
    cluster.ok("stonith_admin --history N2 --cleanup");
    cluster.ends("stonith_admin --history n2 --verbose", 0, "0 events found");
    cluster.ends("stonith_admin --history '*' --verbose", 0, "1 event found");
    cluster.ok("stonith_admin --history '*' --cleanup");
    cluster.ends("stonith_admin --history '*' --verbose", 0, "0 events found");
}

#[test]
fn the_leader_hands_over_before_its_node_is_fenced() {
    let nodes = ["n1", "n2", "n3"];
    let delay = r#"<nvpair id="power-delay" name="pcmk_delay_base" value="600s"/>"#;
    let cluster = TestCluster::new(&nodes, &[], &power(delay));
    let leads = |at: usize| {
        cluster.ok(&cluster.at(at, "lockstep status --json")).contains("\"in_charge\": true")
    };
    let leader = (0..3).find(|at| leads(*at)).unwrap();
    cluster.ok(&format!("lockstep node fence {}", nodes[leader]));
    cluster.wait_until("another leader", || (0..3).any(|at| at != leader && leads(at)));
    assert!(!cluster.local.is_off(nodes[leader]));
}

#[test]
fn fencing_fails_without_a_device() {
    let cluster = TestCluster::new(&["n1"], &["n2"], "");
    for line in ["stonith_admin --reboot n2", "lockstep node fence n2 --wait"] {
        cluster.ends(line, 1, "n2 was not fenced");
    }
    cluster.ends("stonith_admin --reboot n9", 105, "no node");
}

#[test]
fn a_change_that_causes_a_fencing_needs_force() {
    let cluster = TestCluster::shop();
    cluster.ok("lockstep resource move shop n2 --wait && lockstep config show >managed.xml");
    cluster.ok("lockstep resource unmanage shop --wait && lockstep node shutdown n2 --wait");
    for command in [
        "resource manage shop",
        "resource manage shop --yes",
        "resource manage shop --dry-run",
        "resource update shop --option is-managed=true",
        "config replace managed.xml",
        "config revert",
    ] {
        cluster.ends(&format!("lockstep {command}"), 107, "this change gets n2 fenced");
    }
    cluster.ok("lockstep resource wait");
    cluster.ends("stonith_admin --history n2 --verbose", 0, "0 events found");
    cluster.ok("crm_resource --resource shop --meta --delete-parameter is-managed");
    cluster.until("stonith_admin --history n2 --verbose | grep '1 event found'");
}

#[test]
fn a_device_can_be_corrected_while_a_fencing_is_due() {
    let wrong = r#"<nvpair id="power-action" name="pcmk_reboot_action" value="nosuch"/>"#;
    let mut cluster = TestCluster::new(&["n1"], &["n2"], &power(wrong));
    cluster.local.power_off("n2").unwrap();
    cluster.until("stonith_admin --history n2 --verbose | grep -i failed");
    cluster.ends("lockstep resource update power pcmk_reboot_action= --wait", 0, "fenced n2");
}

#[test]
fn a_wait_fails_if_its_change_gets_a_node_fenced() {
    let stuck = r#"<instance_attributes id="p"><nvpair id="p-f" name="fail" value="stop"/></instance_attributes>"#;
    for command in [
        "resource delete db --force",
        "resource restart db",
        "config apply without.toml --prune --wait",
        "config apply without.toml --prune --json",
    ] {
        let cluster = TestCluster::new(&["n1"], &["n2"], &power(""));
        cluster.ok("lockstep resource defaults resource-stickiness=9 && lockstep config export --format toml >without.toml");
        cluster.ok("lockstep node standby n1 --wait");
        cluster.ok(&format!("cibadmin -C -o resources -X '{}'", dummy("db", stuck)));
        cluster.ok("lockstep resource wait db && lockstep node online n1 --wait");
        cluster.ends(
            &format!("lockstep {command}"),
            1,
            "n2 was fenced, because db could not be stopped",
        );
    }
}

#[test]
fn a_wait_fails_after_a_fencing_that_was_forced() {
    let cluster = TestCluster::shop();
    cluster.ok("lockstep resource move shop n2 --wait && lockstep resource unmanage shop --wait");
    cluster.ok("lockstep node shutdown n2 --wait");
    cluster.ends(
        "lockstep resource manage shop --force --wait",
        1,
        "n2 was fenced, because of this change",
    );
}

#[test]
fn the_status_never_recommends_or_hides_disabled_fencing() {
    let cluster = TestCluster::new(&["n1", "n2", "n3"], &[], &(power("") + &dummy("db", "")));
    cluster.ok("lockstep option set fencing-enabled=false --wait");
    cluster.ends("lockstep status --check", 1, "Fencing is disabled");
    cluster.until("lockstep status | tr -s '\\n ' ' ' | grep 'if the lost machine is really off'");

    cluster.ok("lockstep resource delete power --force --wait");
    cluster.ends("lockstep status --check", 0, "All is well");
    let told =
        cluster.ok("lockstep option unset fencing-enabled --force 2>&1; lockstep status || true");
    assert!(
        told.contains("lockstep fence create") && !told.contains("fencing-enabled=false"),
        "{told}"
    );
}

#[test]
fn no_end_of_the_maintenance_disturbs_a_node_that_pacemaker_still_runs() {
    let cluster = TestCluster::new(&["n1"], &["n2"], &power(""));
    cluster.ok("cibadmin --query >before.xml && lockstep option set maintenance-mode=true");
    cluster.ok(r#"cibadmin --create --scope nodes --xml-text '<node id="3" uname="n3"/>'"#);
    cluster.ok("crm_attribute --node n3 --name lockstep-under-pacemaker --update true");
    cluster.ends("lockstep option unset maintenance-mode", 107, "Pacemaker runs on n3");
    for door in [
        "lockstep option set maintenance-mode=false --force",
        "crm_attribute --name maintenance-mode --delete",
        "lockstep config replace before.xml --force",
        "crm_attribute --name startup-fencing --update false",
        "crm_attribute --name fencing-enabled --update false",
    ] {
        cluster.ok(door);
        cluster.ok("lockstep resource create db ocf:lockstep:Dummy --force");
        cluster.ok("crm_resource --wait");
        cluster.ends("stonith_admin --history n3 --verbose", 0, "0 events found");
        assert!(!cluster.runs("db", "n1") && !cluster.runs("db", "n2"), "{door}");
        cluster.prints("lockstep status", "The migration from Pacemaker waits for n3");
        cluster.omits("lockstep status", "is down");
    }
    cluster.ok("crm_attribute --name fencing-enabled --update true");
    cluster.ok("mkdir n3 && touch n3/lockstep.toml && lockstep node fence n3 --wait");
    cluster.ok("crm_attribute --node n3 --name lockstep-under-pacemaker --delete");
    cluster.ok("lockstep resource wait db");
}

#[test]
fn a_device_that_would_do_harm_needs_force() {
    let cluster = TestCluster::shop();
    for (command, code, says) in [
        ("update power --option provides=unfencing", 107, "which interrupts db and web"),
        ("update power pcmk_off_action=status", 78, "cannot fence with"),
        ("update power 'pcmk_host_map=n1:1, 2'", 78, "ignores '2'"),
        ("update db --option lockstep-health-check=localhost", 78, "has no effect"),
    ] {
        cluster.ends(&format!("lockstep resource {command}"), code, says);
    }
    cluster.ok("lockstep resource update power --option lockstep-cuts-power=false");
    cluster.ends("lockstep resource update db --option allow-migrate=true", 107, "could run twice");
    cluster.ok("lockstep resource update db --option allow-migrate=true --force");
    cluster.ok("lockstep resource update web --option priority=1");
}
