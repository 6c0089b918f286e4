//! Recoveries beside a long migration, with guests that are colocated with a clone, and with the real engine.

use super::*;
use crate::controller::testing::loops::{runs_on, upgraded};

/// The guide's constraint.
const PREFERS: &str =
    r#"<rsc_colocation id="with" rsc="guests" with-rsc="hypervisor-clone" score="50"/>"#;
const NEEDS: &str =
    r#"<rsc_colocation id="with" rsc="guests" with-rsc="hypervisor-clone" score="INFINITY"/>"#;
const FOLLOWS: &str = r#"<rsc_order id="after" first="hypervisor-clone" then="guests"/>"#;

/// `app` prefers the given node, `db` n3, and `dns` n1.
fn cib(app_on: &str, constraints: &str, clone_options: &[(&str, &str)]) -> String {
    let primitive = |id: &str| {
        format!(
            r#"<primitive id="{id}" class="ocf" provider="lockstep" type="Dummy"><operations>
            <op id="{id}-m" name="monitor" interval="1s"/></operations></primitive>"#
        )
    };
    let pair = |name, value| format!(r#"<nvpair id="c-{name}" name="{name}" value="{value}"/>"#);
    let options = String::from_iter(clone_options.iter().map(|(name, value)| pair(name, value)));
    let places =
        [("power", "n1"), ("app", app_on), ("db", "n3"), ("dns", "n1")].map(|(id, node)| {
            format!(r#"<rsc_location id="{id}-at" rsc="{id}" node="{node}" score="500"/>"#)
        });
    let [hypervisor, app, db, dns] = ["hypervisor", "app", "db", "dns"].map(primitive);
    let migrates = r#"<meta_attributes id="m"><nvpair id="a" name="allow-migrate" value="true"/></meta_attributes>
        <operations><op id="long" name="migrate_to" interval="0" timeout="30min"/>"#;
    format!(
        r#"<cib><configuration><crm_config/>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
        <resources><primitive id="power" class="stonith" type="fence_x"><instance_attributes id="i">
        <nvpair id="l" name="pcmk_host_list" value="n1 n2 n3"/></instance_attributes></primitive>
        <clone id="hypervisor-clone"><meta_attributes id="c">{options}</meta_attributes>{hypervisor}</clone>
        {}{db}{dns}</resources><constraints>{}{constraints}</constraints>
        <tags><tag id="guests"><obj_ref id="app"/><obj_ref id="db"/><obj_ref id="dns"/></tag></tags>
        </configuration><status/></cib>"#,
        app.replace("<operations>", migrates),
        places.concat(),
    )
}

/// `app` is on its way from n1 to n2.
fn migrating(constraints: &str) -> Sim {
    let mut sim = upgraded(&cib("n1", constraints, &[]));
    sim.play_but("");
    sim.configure_as(&cib("n2", constraints, &[]));
    go_on(&mut sim);
    sim
}

/// Completes all but the migration.
fn go_on(sim: &mut Sim) {
    sim.play_but("migrate_to app");
    assert!(sim.runs("migrate_to"));
}

fn crash(sim: &mut Sim, resource: &str, node: &str) {
    assert!(sim.services.remove(&(node.to_owned(), resource.to_owned())));
}

fn lose_and_boot_n3(sim: &mut Sim) {
    sim.power_off("n3");
    go_on(sim);
    sim.boot("n3", 2);
    go_on(sim);
}

#[test]
fn a_host_dies_and_returns_during_a_migration() {
    for constraints in [PREFERS, NEEDS, &[NEEDS, FOLLOWS].concat()] {
        let mut sim = migrating(constraints);
        lose_and_boot_n3(&mut sim);
        assert_eq!(runs_on(&sim, "hypervisor"), ["n1", "n2", "n3"], "{constraints}");
        assert_eq!(runs_on(&sim, "db"), ["n3"], "{constraints}");
        crash(&mut sim, "dns", "n1");
        go_on(&mut sim);
        assert_eq!(runs_on(&sim, "dns"), ["n1"], "{constraints}");
        sim.assert_equal_states();
    }
}

#[test]
fn a_daemon_and_a_guest_crash_during_a_migration() {
    let beside = [("n3", "db"), ("n1", "dns")].map(|place| (PREFERS, place));
    for (constraints, (node, guest)) in beside.into_iter().chain([(NEEDS, ("n3", "db"))]) {
        let mut sim = migrating(constraints);
        for resource in ["hypervisor", guest] {
            crash(&mut sim, resource, node);
            go_on(&mut sim);
            assert!(runs_on(&sim, resource).contains(&node.into()), "{resource}: {constraints}");
        }
    }
}

#[test]
fn the_guest_of_a_dead_target_does_not_wait_for_the_migration() {
    let cib = |app_on| cib(app_on, PREFERS, &[]);
    let mut sim = upgraded(&cib("n1"));
    sim.play_but("");
    sim.configure_as(&cib("n3"));
    go_on(&mut sim);
    sim.power_off("n3");
    go_on(&mut sim);
    assert_eq!(runs_on(&sim, "db").len(), 1);
    sim.boot("n3", 2);
    go_on(&mut sim);
    assert_eq!(runs_on(&sim, "db").len(), 1);
    assert_eq!(runs_on(&sim, "hypervisor"), ["n1", "n2", "n3"]);
}

#[test]
fn a_changed_option_does_not_bring_the_wait_back() {
    let mut sim = migrating(NEEDS);
    sim.configure_as(&cib("n2", NEEDS, &[("interleave", "true")]));
    sim.configure_as(&cib("n2", NEEDS, &[("interleave", "false")]));
    lose_and_boot_n3(&mut sim);
    assert_eq!(runs_on(&sim, "hypervisor"), ["n1", "n2", "n3"]);
}

#[test]
fn an_instance_stays_beside_a_guest_that_needs_it() {
    let mut sim = migrating(NEEDS);
    sim.configure_as(&cib("n2", NEEDS, &[("target-role", "Stopped")]));
    go_on(&mut sim);
    assert_eq!(runs_on(&sim, "hypervisor"), ["n1", "n2"]);
}

#[test]
fn an_instance_waits_for_another_one_only_if_its_clone_ties_them() {
    let cases = [
        (("clone-max", "3"), true),
        (("clone-max", "2"), false),
        (("ordered", "true"), false),
        (("notify", "true"), false),
        (("promotable", "true"), false),
    ];
    for (option, is_free) in cases {
        let ban = |node| {
            format!(
                r#"<rsc_location id="ban" rsc="hypervisor-clone" node="{node}" score="-INFINITY"/>"#
            )
        };
        let mut sim = upgraded(&cib("n1", &ban("n3"), &[option]));
        sim.play_but("");
        // The restart on n1 takes its time. Then the ban moves there, so that the plan prefers n3.
        crash(&mut sim, "hypervisor", "n1");
        sim.play_but("start hypervisor");
        sim.configure_as(&cib("n1", &ban("n1"), &[option]));
        sim.play_but("start hypervisor");
        let starts_on = |on| sim.find_agent(|node, it| node == on && it.task == "start").is_some();
        assert_eq!((starts_on("n1"), starts_on("n3")), (true, is_free), "{option:?}");
    }
}

#[test]
fn a_guest_that_is_down_is_named_with_the_action_that_it_waits_for() {
    let mut sim = migrating(r#"<rsc_order id="o" first="app" then="db" kind="Optional"/>"#);
    crash(&mut sim, "db", "n3");
    go_on(&mut sim);
    assert_eq!(sim.leading().hold_ups(sim.now())[0].withheld, ["db"]);
}
