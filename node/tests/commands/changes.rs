//! Changes are previewed, followed and undone.

use crate::harness::{TestCluster, dummy, power};

/// A group on n1, and a fence device.
fn shop() -> TestCluster {
    let group = format!(r#"<group id="shop">{}{}</group>"#, dummy("db", ""), dummy("web", ""));
    let cluster = TestCluster::new(&["n1", "n2", "n3"], &[], &(group + &power("")));
    cluster.ok("lockstep option set fencing-enabled=true && lockstep constraint location shop n1 --score 50 --wait");
    cluster
}

#[test]
fn a_dry_run_tells_the_effect_and_changes_nothing() {
    let cluster = shop();
    let state = "lockstep resource wait && lockstep config show configuration && lockstep resource list && lockstep ticket list";
    let before = cluster.ok(state);
    for (command, says) in [
        ("resource disable db", "group shop: stops on n1 (stays down)"),
        ("resource disable db --json", r#""stays_down": true"#),
        ("resource delete shop", "group shop: stops on n1"),
        ("resource restart db", "group shop: restarts on n1 (away for about"),
        ("resource move shop n2 --lifetime 1h", "group shop: restarts, n1 → n2 (away for about"),
        ("resource create mail ocf:lockstep:Dummy", "mail: starts on"),
        ("resource update web --op start.timeout=60s", "No service would be"),
        ("resource enable db", "No service would be"),
        ("resource refresh", "No service would be"),
        ("option set stop-all-resources=true", "stays down"),
        ("node standby n1 n2", "n1 → n3"),
        ("node standby n2 n3", "if n1 dies"),
        ("node attribute set n1 standby on --lifetime reboot", "n1 → n"),
        ("node shutdown n1", "n1 → n"),
        ("node fence n1", "n1 → n"),
        ("node shutdown n3", "if n1 or n2 dies, the quorum is lost"),
        ("node fence n3", "if n1 or n2 dies, the quorum is lost"),
        ("node maintenance n1", "It is not reduced"),
        ("resource unmanage web", "if n1 dies, web will not come back"),
        ("option set maintenance-mode=true", "the cluster does not manage it"),
        ("cluster remove n1", "n1 → n"),
        ("cluster restart --reboot", "3. n1"),
        ("cluster transfer n2", "let n2 lead"),
        ("cluster take-over --force", "the cluster has a quorum"),
        ("ticket grant site", "No service would be"),
        ("config revert", "removed constraint"),
    ] {
        cluster.ends(&format!("lockstep {command} --dry-run"), 0, says);
    }
    cluster.ends("lockstep cluster restart --run patch --dry-run", 64, "absolute path");
    assert_eq!(cluster.ok(state), before);
}

#[test]
fn a_terminal_asks_before_other_services_stay_down() {
    let cluster = shop();
    let answering = |answer: &str, command: &str| {
        format!("echo {answer} | script -qec 'lockstep {command}' /dev/null")
    };
    for command in
        ["resource disable db", "node standby n1 n2 n3", "option set stop-all-resources=true"]
    {
        cluster.ends(&answering("n", command), 107, "web will stay down");
    }
    cluster.ends(&answering("n", "resource disable shop --wait"), 0, "shop is stopped after");
    cluster.ok("lockstep resource enable shop --wait");
    cluster.ends("lockstep resource disable db", 0, "web will stay down");
}

#[test]
fn several_nodes_change_their_state_in_one_version() {
    let cluster = shop();
    let nodes = || cluster.ok("lockstep config show nodes && lockstep node list");
    for (command, state) in [("standby", "standby"), ("maintenance", "maintenance")] {
        cluster.ok(&format!("lockstep node {command} n2 n3 --wait"));
        assert_eq!(nodes().matches(&format!("online, {state}")).count(), 2);
        cluster.prints(&format!("lockstep node {command} n2 n3"), "already");
        cluster.prints("lockstep config history", &format!("put n2 into {state}"));
        cluster.ok("lockstep config revert --force --wait");
        assert!(!nodes().contains(state), "{}", nodes());
    }
}

#[test]
fn waiting_ends_with_the_result() {
    let cluster = shop();
    let told = cluster.ok("lockstep node standby n1 n3 --wait 2>&1");
    assert!(
        told.contains("stopped web on n1") && told.contains("n1 and n3 are empty after"),
        "{told}"
    );
    assert!(
        told.trim_end().ends_with("db and web are running on n2") && !told.contains("plan"),
        "{told}"
    );
    cluster.ends("lockstep node online n1 n3 --wait -v", 0, "is complete");
    cluster.ends("lockstep node wait n1 && lockstep node wait n2 --spare", 0, "n2 can be spared");
    cluster.ends("lockstep resource update web fail=start --wait", 1, "web does not run");
}

#[test]
fn a_deletion_is_in_the_history_and_can_be_undone() {
    let cluster = shop();
    let before = cluster.ok("lockstep config show configuration");
    for undo in ["sed -n 's/.*to undo it: //p' | sh", "cat && lockstep config revert"] {
        cluster.ok(&format!("lockstep resource delete shop --force 2>&1 | {undo}"));
        assert_eq!(cluster.ok("lockstep config show configuration"), before);
        cluster.ok("lockstep resource wait shop");
    }
    cluster
        .prints("lockstep config history web --since yesterday", "deleted group shop of db, web");
    cluster.omits("lockstep config history power --since 1h", "deleted");
    cluster.ok("lockstep node standby n2 --wait");
    cluster.prints("lockstep history list", "put n2 into standby");
}

#[test]
fn descriptions_hide_passwords() {
    let cluster = shop();
    cluster.ok("lockstep resource update web password=sesame --unchecked");
    for command in
        ["resource show web", "resource show shop", "config history", "config revert --dry-run"]
    {
        cluster.prints(&format!("lockstep {command}"), "password");
        cluster.omits(&format!("lockstep {command}"), "sesame");
    }
    cluster.prints("lockstep resource show web --xml", "sesame");
}

#[test]
fn the_policy_to_refuse_covers_shutdown_and_fencing() {
    let cluster = shop();
    cluster.ok("lockstep resource ban shop n3 && lockstep option set drill-policy=refuse --wait");
    for command in ["shutdown", "fence"] {
        cluster.ends(&format!("lockstep node {command} n2"), 107, "reduces the reserve");
    }
}

#[test]
fn the_policy_to_refuse_lets_one_machine_go_but_not_the_majority() {
    let cluster = shop();
    cluster.ok("lockstep option set drill-policy=refuse && lockstep node maintenance n1 && lockstep node ready n1");
    cluster.ok("lockstep node shutdown n3 --wait");
    for command in ["lockstep cluster restart --dry-run", "lockstep cluster restart"] {
        cluster.ends(command, 108, "n3 is offline");
    }
    for command in ["shutdown", "fence"] {
        let command = format!("lockstep node {command} n2");
        cluster.ends(&format!("{command} --dry-run"), 107, "group shop: stops on n1 (stays down)");
        cluster.ends(&command, 107, "without n2, there is no quorum with 1 of 3 controllers");
    }
}

#[test]
fn a_move_or_ban_with_a_lifetime_is_told_with_its_node_and_its_end() {
    let cluster = shop();
    cluster.ok("lockstep resource move shop n2 --lifetime 1h && lockstep resource ban shop n3 --lifetime 1h --wait");
    for (command, says) in [
        ("status", "shop was moved, and prefers n2 until 20"),
        ("status", "shop is banned from n3 until 20"),
        ("constraint list", "shop on n2: INFINITY until 20"),
        ("resource show shop", "shop on n3: -INFINITY until 20"),
        ("config history", "banned shop from n3 until 20"),
    ] {
        cluster.prints(&format!("lockstep {command}"), says);
    }
}
