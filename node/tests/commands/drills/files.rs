//! Drills of variations of the manual's example.

use std::fs;

use super::{ends, has, lockstep};

const SHOP: &str = include_str!("../../../../docs/engine/shop.xml");
const POWER: &str = r#"type="fence_apc"/>"#;

/// The example, with room for the database on every node.
fn roomy() -> String {
    SHOP.replace(r#"value="32""#, r#"value="8""#)
}

fn set(kind: &str, id: &str, name: &str, value: &str) -> String {
    format!(
        r#"<{kind}_attributes id="{id}"><nvpair id="{id}-1" name="{name}" value="{value}"/></{kind}_attributes>"#
    )
}

/// Inserts XML in front of other XML.
#[track_caller]
fn insert(cib: &str, new: &str, before: &str) -> String {
    has(cib, before);
    cib.replacen(before, &format!("{new}{before}"), 1)
}

fn with_option(cib: &str, name: &str, value: &str) -> String {
    insert(
        cib,
        &format!(r#"<nvpair id="{name}" name="{name}" value="{value}"/>"#),
        "</cluster_property_set>",
    )
}

fn with_power(cib: &str, name: &str, value: &str) -> String {
    cib.replace(
        POWER,
        &format!(r#"type="fence_apc">{}</primitive>"#, set("instance", "p", name, value)),
    )
}

/// The cluster after its start, in which every operation took 9 s.
fn measured(cib: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("cib.xml"), cib).unwrap();
    ends(
        0,
        lockstep(folder.path(), "simulate -x cib.xml -S -u n1 -u n2 -u n3 --quorum 1 -O up.xml"),
    );
    let up = fs::read_to_string(folder.path().join("up.xml")).unwrap();
    up.replace(r#"exec-time="0""#, r#"exec-time="9000""#)
}

/// The output of `drill --check`, which must end with this code.
#[track_caller]
fn drill(code: i32, cib: &str, what: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("cib.xml"), cib).unwrap();
    let what = if what.is_empty() { String::new() } else { format!(" --what {what}") };
    ends(code, lockstep(folder.path(), &format!("drill --check --cib cib.xml{what}")))
}

#[test]
fn a_full_node_costs_the_reserve_unless_the_services_are_expendable() {
    has(&drill(0, &roomy(), ""), "survives the loss of any one machine");
    has(&drill(1, SHOP, ""), "does not survive the loss of n1.");
    let defaults =
        format!("<rsc_defaults>{}</rsc_defaults>", set("meta", "m", "lockstep-expendable", "true"));
    has(
        &drill(0, &insert(SHOP, &defaults, "</configuration>"), "n1"),
        "db (expendable) stays down",
    );
}

#[test]
fn an_outage_is_the_longest_path_with_measured_times() {
    let text = drill(0, &measured(&with_power(&roomy(), "pcmk_delay_base", "25s")), "n1");
    has(&text, "after about 41 s: 1.5 s to notice, 30 s* to fence with power, 9 s to start");
    has(&text, "web is back on n2 after about 50 s (down for 48 s)");
}

#[test]
fn limits_for_concurrent_actions_prolong_an_outage() {
    let together = roomy().replace(
        r#"<rsc_order id="db-first" first="db" then="web"/>"#,
        r#"<rsc_colocation id="c" rsc="web" with-rsc="db" score="INFINITY"/>"#,
    );
    let together = measured(&together);
    assert!(!drill(0, &together, "n2").contains("18 s to start"));
    has(&drill(0, &with_option(&together, "node-action-limit", "1"), "n2"), "18 s to start");
}

#[test]
fn a_start_that_needs_longer_than_its_timeout_fails_on_one_node_after_the_other() {
    let start = r#"<op id="web-start" name="start" interval="0" timeout="5s"/>"#;
    let text = drill(1, &insert(&measured(&roomy()), start, r#"<op id="web-monitor""#), "n2");
    has(&text, "web stays down: its start failed on n1 and n3");
    assert_eq!(text.matches("FAILS after 5 s").count(), 2, "{text}");
}

#[test]
fn nothing_comes_back_from_a_machine_that_cannot_be_fenced() {
    let text = drill(1, &with_power(&roomy(), "pcmk_host_list", "n1 n3"), "n2");
    has(&text, "web stays down: no fence device is configured that can fence n2");
}

#[test]
fn nothing_comes_back_from_a_machine_that_does_not_watch_the_shared_disks() {
    let cib = with_power(&roomy(), "devices", "/dev/shared").replace("fence_apc", "fence_sbd");
    has(&drill(1, &cib, "n2"), "web stays down: n2");
}

#[test]
fn machines_that_share_an_attribute_are_lost_together_and_may_take_the_quorum() {
    let cib = insert(&roomy(), &set("instance", "a2", "rack", "7"), r#"<utilization id="n2-has""#);
    let cib = insert(&cib, &set("instance", "a3", "rack", "7"), r#"<utilization id="n3-has""#);
    assert!(!drill(0, &cib, "").contains("rack=7"), "--check plays only what it judges");
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("cib.xml"), &cib).unwrap();
    has(
        &ends(0, lockstep(folder.path(), "drill --cib cib.xml")),
        "if n2 and n3 die (rack=7)\n    db and web stay down: there is no quorum with 1 of 3",
    );
    has(
        &drill(1, &with_option(&cib, "no-quorum-policy", "freeze"), "rack=7"),
        "\n  web stays down",
    );
}

#[test]
fn one_of_two_machines_takes_over_only_if_it_can_cut_the_power() {
    let two: String = roomy().lines().filter(|line| !line.contains("n3")).collect();
    has(&drill(0, &two, "n2"), "web is back on n1");
    has(
        &drill(1, &two.replace("fence_apc", "fence_dummy"), "n2"),
        "no fence device switches n2 off",
    );
}

#[test]
fn a_failed_service_is_recovered_only_if_a_monitor_notices() {
    has(&drill(0, SHOP, "web"), "web is back on n2 after about 2 s: 1 s* to stop");
    let unwatched: String = SHOP.lines().filter(|line| !line.contains("web-monitor")).collect();
    has(&drill(1, &unwatched, "service:web"), "no monitor watches it on n2");
}

#[test]
fn a_guest_goes_down_with_its_host_and_a_remote_node_is_a_machine() {
    let guest = set("meta", "g", "remote-node", "guest");
    let vm = format!(
        r#"<primitive id="vm" class="ocf" provider="heartbeat" type="VirtualDomain">{guest}</primitive>"#
    );
    let cib = insert(&roomy().replace(r#"node="n2""#, r#"node="guest""#), &vm, "</resources>");
    let cib = insert(
        &cib,
        r#"<rsc_location id="vm-home" rsc="vm" node="n3" score="100"/>"#,
        "</constraints>",
    );
    has(&drill(0, &cib, "n3"), "web is back on guest");
    let far = r#"<primitive id="far" class="ocf" provider="pacemaker" type="remote">
        <operations><op id="far-monitor" name="monitor" interval="30s"/></operations></primitive>"#;
    let cib = insert(&roomy().replace(r#"node="n2""#, r#"node="far""#), far, "</resources>");
    has(&drill(0, &cib, "far"), "web is back on n");
}

#[test]
fn mistakes_are_named() {
    has(&drill(105, SHOP, "n2,n7"), "'n7' is not an online machine");
    has(&drill(65, "<cib", ""), "cib.xml:1:");
    has(&drill(78, &SHOP.replace("rsc_order", "rsc_ordre"), ""), "lockstep config verify cib.xml");
}
