//! Tests migrations to and from remote nodes and guests.

use super::{GUEST, POWER, REMOTE, cib};
use crate::cluster::attributes::SHUTDOWN;
use crate::cluster::command::{Cleanup, Command, Lifetime, NodeNews};
use crate::controller::testing::Sim;
use crate::controller::testing::loops::{is_online, runs_on, upgraded};
use crate::orders::tenure::SignOff;
use crate::sample::Sample;

/// A cluster that has begun to migrate `db` to a node, with the order for that, and a configuration that prefers another.
fn migrating(n4: &str, [source, target, next]: [&str; 3]) -> (Sim, String, String) {
    let delay = r#"<nvpair id="d" name="transition-delay" value="3s"/>"#;
    let migrates = r#"type="Dummy"><meta_attributes id="m"><nvpair id="a" name="allow-migrate" value="true"/>
        </meta_attributes><operations><op id="db-monitor""#;
    let holder = if n4 == REMOTE { "n4" } else { "vm" };
    let preferring = |node: &str| {
        let cib = cib(n4, delay).replace(r#"rsc="n4""#, &format!(r#"rsc="{holder}""#));
        let cib = cib.replace(r#"rsc="db" node="n4""#, &format!(r#"rsc="db" node="{node}""#));
        cib.replace("type=\"Dummy\">\n            <operations><op id=\"db-monitor\"", migrates)
    };
    let mut sim = upgraded(&preferring(source));
    sim.boot("n4", 1);
    (0..3).for_each(|_| sim.play_but(""));
    assert_eq!(runs_on(&sim, "db"), [source]);
    sim.configure_as(&preferring(target));
    sim.play_but("migrate_to db");
    let (_, order, _) = sim.find_agent(|_, it| it.task == "migrate_to").expect("a migration");
    (sim, order, preferring(next))
}

#[test]
fn a_service_stays_where_it_is_if_its_migration_fails() {
    for (n4, target) in [(REMOTE, "n3"), (REMOTE, "n4"), (&format!("{POWER}{GUEST}"), "n4")] {
        let (mut sim, order, _) = migrating(n4, ["n2", target, "n2"]);
        sim.forget_operations();
        sim.end("n2", &order, 1);
        (0..3).for_each(|_| sim.play_but(""));
        assert_eq!(runs_on(&sim, "db"), ["n2"], "{target} {n4}");
        assert!(!sim.operations(1).contains(&"stop db".to_owned()), "{target} {n4}");
    }
}

#[test]
fn a_migration_that_is_given_up_halfway_starts_no_second_copy() {
    for (n4, target) in [(REMOTE, "n3"), (REMOTE, "n4"), (&format!("{POWER}{GUEST}"), "n4")] {
        let (mut sim, order, back) = migrating(n4, ["n2", target, "n2"]);
        sim.services.remove(&("n2".into(), "db".into()));
        sim.services.insert((target.into(), "db".into()));

        let silent = ["n1", target];
        sim.disconnect(|_, node| silent.contains(&node));
        sim.pass_time(1_100);
        sim.end("n2", &order, 0);
        for node in silent {
            (0..3).for_each(|controller| sim.connect(controller, node));
        }
        sim.configure_as(&back);
        (0..3).for_each(|_| sim.play_but(""));
        assert_eq!(runs_on(&sim, "db").len(), 1, "{target} {n4}");
    }
}

#[test]
fn a_migration_that_loses_one_of_its_ends_leaves_one_copy() {
    lose_ends_of_migrations(Sample::one_in(9));
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_a_migration_that_loses_one_of_its_ends_leaves_one_copy() {
    lose_ends_of_migrations(Sample::ALL);
}

fn lose_ends_of_migrations(mut sample: Sample) {
    let guest = &format!("{POWER}{GUEST}");
    let ways = [["n2", "n3", "n1"], ["n2", "n4", "n3"], ["n4", "n2", "n3"]];
    for (n4, way) in [REMOTE, guest].into_iter().flat_map(|n4| ways.map(|way| (n4, way))) {
        for (lost, has_arrived, is_abandoned) in
            sample.of((0..8).map(|it| (it % 2, it & 2 > 0, it & 4 > 0)))
        {
            let (mut sim, order, elsewhere) = migrating(n4, way);
            if has_arrived {
                sim.services.remove(&(way[0].into(), "db".into()));
                sim.services.insert((way[1].into(), "db".into()));
            }
            if is_abandoned {
                // No inquiry looks for a service that cannot migrate.
                sim.configure_as(&elsewhere.replace("allow-migrate", "description"));
            }
            sim.power_off(way[lost]);
            if lost == 1 {
                sim.end(way[0], &order, 1);
            }
            (0..2).for_each(|_| sim.play_but(""));
            // No device fences a guest, but its services do not outlast the boot.
            sim.services.retain(|(on, _)| on != way[lost]);
            sim.boot(way[lost], 99);
            (0..4).for_each(|_| sim.play_but(""));
            let case = format!("{way:?} {lost} {has_arrived} {is_abandoned} {n4}");
            assert_eq!(runs_on(&sim, "db").len(), 1, "{case}");
        }
    }
}

fn sign_off(sim: &mut Sim, node: &str) {
    let tenant = sim.leading().cluster().life(node).expect("it has joined").tenant;
    sim.disconnect(|_, it| it == node);
    let news = NodeNews::SignOff(SignOff::without_services(tenant));
    sim.commit(Command::Life { node: node.into(), news });
}

/// The source of a migration is lost, and still sends the service to n3. That node leaves in order, before or after the
/// end of the source.
fn with_service_on_departed_target(leaves_first: bool) -> Sim {
    let (mut sim, _, on_n1) = migrating(REMOTE, ["n2", "n3", "n1"]);
    sim.disconnect(|_, node| node == "n2");
    sim.pass_time(5_000);
    sim.play_failing(|_, operation| operation.task == "fence");
    if leaves_first {
        sign_off(&mut sim, "n3");
    }
    sim.services.remove(&("n2".into(), "db".into()));
    sim.services.insert(("n3".into(), "db".into()));
    sim.commit(Command::ConfirmFenced { node: "n2".into() });
    if !leaves_first {
        sign_off(&mut sim, "n3");
    }
    sim.configure_as(&on_n1);
    (0..3).for_each(|_| sim.play_but(""));
    assert_eq!(runs_on(&sim, "db"), ["n3"]);
    sim
}

#[test]
fn a_service_waits_for_a_departed_target_until_it_is_confirmed() {
    for leaves_first in [true, false] {
        let mut sim = with_service_on_departed_target(leaves_first);
        sim.commit(Command::RemoveNode { node: "n3".into() });
        (0..3).for_each(|_| sim.play_but(""));
        assert_eq!(runs_on(&sim, "db"), ["n3"], "its removal proves nothing");

        sim.services.remove(&("n3".into(), "db".into()));
        sim.commit(Command::ConfirmFenced { node: "n3".into() });
        (0..3).for_each(|_| sim.play_but(""));
        assert_eq!(runs_on(&sim, "db"), ["n1"], "{leaves_first}");
    }
}

#[test]
fn a_service_is_found_on_a_departed_target_that_returns() {
    let mut sim = with_service_on_departed_target(true);
    sim.boot("n3", 9);
    sim.services.insert(("n3".into(), "db".into()));
    (0..3).for_each(|_| sim.play_but(""));
    assert!(is_online(&sim, "n3"));
    assert_eq!(runs_on(&sim, "db"), ["n1"]);
}

const NOT_ON_N1: &str =
    r#"<rsc_location id="x" rsc="vm" node="n1" score="-INFINITY"/></constraints>"#;

/// A configuration that prefers a host for the guest n4.
fn guest_on(host: &str, options: &str) -> String {
    let migrates = r#"<nvpair id="m" name="allow-migrate" value="true"/><nvpair id="vm-node""#;
    let cib = cib(&format!("{POWER}{GUEST}"), options).replace(r#"<nvpair id="vm-node""#, migrates);
    cib.replace(r#"rsc="n4" node="n1""#, &format!(r#"rsc="vm" node="{host}""#))
}

fn replace(cib: String) -> Command {
    Command::ReplaceConfig { expected: None, cib: cib.into() }
}

/// A cluster in which a command has begun the migration of n4 from n2 to n3, with the order for that.
fn migrating_guest(cause: Command) -> (Sim, String) {
    let mut sim = upgraded(&guest_on("n2", "").replace("</constraints>", NOT_ON_N1));
    sim.play();
    sim.boot("n4", 1);
    sim.play();
    sim.forget_operations();
    sim.propose(cause);
    sim.play_but("migrate_to vm");
    let (_, order, _) = sim.find_agent(|_, it| it.task == "migrate_to").expect("a migration");
    (sim, order)
}

fn end_migration(sim: &mut Sim, order: &str, code: i32) {
    if code == 0 {
        sim.services.remove(&("n2".into(), "vm".into()));
        sim.services.insert(("n3".into(), "vm".into()));
    }
    sim.end("n2", order, code);
}

fn assert_guest_went_on(sim: &Sim, host: &str, case: &str) {
    let connection = sim.leading().cluster().connection("n4");
    assert_eq!(connection.map(|it| it.host).as_deref(), Some(host), "{case}");
    assert_eq!([runs_on(sim, "vm"), runs_on(sim, "db")], [[host], ["n4"]], "{case}");
    assert!((0..3).flat_map(|at| sim.operations(at)).all(|it| it != "start vm"), "{case}");
}

#[test]
fn nothing_that_happens_during_the_migration_of_a_guest_restarts_it() {
    let option = r#"<nvpair id="o" name="cluster-delay" value="50s"/>"#;
    let unmanaged = r#"<nvpair id="u" name="is-managed" value="false"/><nvpair id="vm-node""#;
    let unmanaged = guest_on("n3", "").replace(r#"<nvpair id="vm-node""#, unmanaged);
    let refresh = Command::Cleanup { what: Cleanup { everything: true, ..Cleanup::default() } };
    for (case, event, code) in [
        ("nothing", None, 0),
        ("another option", Some(replace(guest_on("n3", option))), 0),
        ("it becomes unmanaged", Some(replace(unmanaged)), 0),
        ("a refresh", Some(refresh), 0),
        ("it fails", None, 1),
    ] {
        let (mut sim, order) = migrating_guest(replace(guest_on("n3", "")));
        event.into_iter().for_each(|event| sim.propose(event));
        sim.play_but("migrate_to vm");
        end_migration(&mut sim, &order, code);
        (0..3).for_each(|_| sim.play_but(""));
        sim.configure_as(&guest_on("n3", ""));
        (0..3).for_each(|_| sim.play_but(""));
        assert_guest_went_on(&sim, if code == 0 { "n3" } else { "n2" }, case);
    }
}

#[test]
fn a_host_leaves_after_its_guest_has_a_new_connection() {
    let (node, name, value) = ("n2".into(), SHUTDOWN.into(), Some("1".into()));
    let shutdown = Command::SetAttribute { node, name, value, lifetime: Lifetime::Transient };
    let (mut sim, order) = migrating_guest(shutdown);
    sim.disconnect(|_, node| node == "n4");
    end_migration(&mut sim, &order, 0);
    sim.play();
    assert!(is_online(&sim, "n2"));
    (0..3).for_each(|controller| sim.connect(controller, "n4"));
    (0..3).for_each(|_| sim.play_but(""));
    assert_guest_went_on(&sim, "n3", "a shutdown");
    assert!(!sim.leading().cluster().may_run_services("n2"));
}
