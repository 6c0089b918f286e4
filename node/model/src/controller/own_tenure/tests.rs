//! Ends and resumes tenures, with real cores and the real engine.

use super::*;
use crate::cluster::command::Cleanup;
use crate::cluster::fencing::self_fencing::OFF_WITHIN;
use crate::controller::testing::Sim;
use crate::controller::{Departure, Exclusion};

const DEVICE: &str = r#"<primitive id="power" class="stonith" type="fence_x"><instance_attributes id="i">
    <nvpair id="l" name="pcmk_host_list" value="n1 n2 n3"/></instance_attributes></primitive>"#;

/// `db` prefers n1, and is never probed there.
fn cib(option: &str, device: &str) -> String {
    format!(
        r#"<cib epoch="1" num_updates="0" admin_epoch="0" validate-with="pacemaker-4.0"><configuration><crm_config>
        <cluster_property_set id="o">{option}</cluster_property_set></crm_config>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
        <resources>{device}<primitive id="db" class="ocf" provider="p" type="T"/></resources><constraints>
        <rsc_location id="d" rsc="db" node="n1" score="100" resource-discovery="never"/>
        </constraints></configuration></cib>"#
    )
}

fn configure(sim: &mut Sim, cib: &str) {
    sim.commit(Command::ReplaceConfig { expected: None, cib: cib.into() });
    sim.run(4_000);
}

/// `db` runs on n1, and every fencing fails.
fn running() -> Sim {
    let mut sim = Sim::machines(3);
    sim.codes.insert("fence power", 1);
    configure(&mut sim, &cib("", DEVICE));
    assert_eq!(hosts(&sim), ["n1"]);
    sim
}

fn hosts(sim: &Sim) -> Vec<&str> {
    sim.services.iter().filter(|(_, name)| name == "db").map(|(node, _)| node.as_str()).collect()
}

fn phase(sim: &Sim) -> Phase {
    sim.leading().cluster().life("n1").unwrap().phase.clone()
}

/// n1 has stopped during maintenance.
fn parked() -> Sim {
    let mut sim = running();
    configure(&mut sim, &cib(r#"<nvpair id="m" name="maintenance-mode" value="true"/>"#, DEVICE));
    sim.stop_machine(0);
    sim.run(8_000);
    assert!(matches!(phase(&sim), Phase::Parked(services) if services.keys().eq(["db"])));
    sim
}

#[test]
fn no_command_makes_the_cluster_forget_a_parked_service() {
    let refresh = Cleanup { everything: true, ..Cleanup::default() };
    let unlisted = cib("", DEVICE).replace(r#"<node id="1" uname="n1"/>"#, "").into();
    for command in [
        Command::Cleanup { what: refresh },
        Command::ReplaceConfig { expected: None, cib: unlisted },
        Command::RemoveNode { node: "n1".into() },
    ] {
        let mut sim = parked();
        sim.commit(command.clone());
        configure(&mut sim, &cib("", DEVICE));
        assert!(
            sim.operations(1).iter().chain(&sim.operations(2)).all(|it| it != "start db"),
            "{command:?}"
        );
        sim.commit(sim.leading().cluster().confirmation("n1".into()));
        sim.run(4_000);
        assert!(hosts(&sim).iter().any(|host| *host != "n1"), "{command:?}");
    }
}

#[test]
fn a_parked_service_gets_no_second_name_until_its_node_is_down() {
    let service =
        |id, agent| format!(r#"<primitive id="{id}" class="ocf" provider="p" type="{agent}"/>"#);
    let (old, new) = (service("db", "T"), service("new", "T"));
    let template =
        r#"<template id="t" class="ocf" provider="p" type="T"/><primitive id="new" template="t"/>"#;
    let with = |resources: &str| {
        cib("", DEVICE).replace(&old, resources).replace(r#"rsc="db""#, r#"rsc="power""#)
    };
    let has_new = |sim: &Sim| crate::edit::resource(sim.leading().cluster().cib(), "new").is_some();
    for (steps, is_accepted) in [
        (vec![new.clone()], false),
        (vec![String::new(), new.clone()], false),
        (vec![format!(r#"<clone id="c">{new}</clone>"#)], false),
        (vec![service("db", "Other"), service("db", "Other") + &new], false),
        (vec![template.to_owned()], false),
        (vec![service("new", "Other")], true),
        (vec![format!("{old}{new}")], true),
    ] {
        let mut sim = parked();
        for step in &steps {
            configure(&mut sim, &with(step));
        }
        assert_eq!(has_new(&sim), is_accepted, "{steps:?}");
        sim.commit(sim.leading().cluster().confirmation("n1".into()));
        configure(&mut sim, &with(steps.last().unwrap()));
        assert!(has_new(&sim), "{steps:?}");
    }
}

#[test]
fn a_restart_of_the_executor_changes_nothing() {
    let mut sim = running();
    sim.set_attribute(0, "rack", "7");
    sim.run(1_000);
    sim.forget_operations();
    sim.kill_executor(0);
    sim.run_executor(0);
    sim.run(4_000);
    assert_eq!(attributes::of_last_life(sim.leading().cluster().cib(), "n1", "rack"), Some("7"));
    let mut operations = (0..3).flat_map(|at| sim.operations(at));
    assert_eq!(operations.find(|it| it.starts_with("start") || it.starts_with("stop")), None);
}

/// n1 has lived through a fencing, and has just reached the leader again.
fn outlived(option: &str) -> Sim {
    let mut sim = running();
    configure(&mut sim, &cib(option, DEVICE));
    sim.disconnect(|at, node| at != 0 && node == "n1");
    sim.run(2_000);
    sim.commit(sim.leading().cluster().confirmation("n1".into()));
    sim.connect(2, "n1");
    sim
}

#[test]
fn a_machine_that_counts_as_off_stops_its_services_before_it_ends() {
    let mut sim = outlived("");
    assert_eq!((sim.controller(0).halt(), sim.end_of_tenure(0)), (None, None));
    sim.run(2_000);
    assert_eq!(sim.end_of_tenure(0), Some(End::Fenced(Reaction::Stop)));
    assert!(matches!(hosts(&sim)[..], ["n2" | "n3"]));
    sim.run(5_000);
    assert_eq!(sim.controller(0).halt(), Some(Halt::Fenced(Reaction::Stop)));
}

#[test]
fn a_fenced_machine_that_has_ended_at_once_stops_its_services_before_it_joins_again() {
    let mut sim = outlived(r#"<nvpair id="r" name="fencing-reaction" value="panic"/>"#);
    assert_eq!(sim.controller(0).halt(), Some(Halt::Fenced(Reaction::Panic)));
    sim.run(2_000);
    assert_eq!(sim.end_of_tenure(0), Some(End::Fenced(Reaction::Panic)));
    assert!(hosts(&sim).contains(&"n1"));
    sim.start_controller(0);
    sim.run_executor(0);
    sim.run(2_000);
    assert!(phase(&sim) == Phase::Fenced && !hosts(&sim).contains(&"n1"));
    assert!(matches!(sim.end_of_tenure(0), Some(End::Superseded { .. })));
    sim.run_executor(0);
    assert_eq!(phase(&sim), Phase::Up);
}

#[test]
fn a_controller_does_not_leave_again_for_a_request_that_its_predecessor_gave_up() {
    let mut sim = running();
    sim.codes.insert("stop db", 1);
    sim.set_attribute(0, attributes::SHUTDOWN, "1");
    sim.run(200_000);
    assert!(matches!(sim.exit_of(0), Some((Departure::GivesUp(_), false))));
    sim.start_controller(0);
    sim.run(4_000);
    assert_eq!(sim.controller(0).departure(), None);
}

#[test]
fn a_controller_stays_if_its_executor_leaves_at_a_request_from_before_its_start() {
    let mut sim = running();
    sim.durations_ms.insert("stop", 2_000);
    sim.kill_controller(0);
    sim.set_attribute(0, attributes::SHUTDOWN, "1");
    sim.start_controller(0);
    sim.run(8_000);
    assert_eq!((phase(&sim), sim.controller(0).departure()), (Phase::Down, None));
    sim.run_executor(0);
    sim.run(8_000);
    assert_eq!((phase(&sim), sim.controller(0).departure()), (Phase::Up, None));
}

#[test]
fn the_results_of_a_journal_from_a_backup_count() {
    let mut sim = running();
    sim.cut_power(&[0]);
    sim.restore_journal(0, 1);
    sim.boot_machine(0);
    sim.run(4_000);
    assert!(sim.leading().cluster().transition().unwrap().is_over());
    assert_eq!(hosts(&sim), ["n1"]);
}

#[test]
fn an_instance_that_may_not_be_probed_is_demoted_before_another_one_is_promoted() {
    let clone = r#"<clone id="c"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes>
        <primitive id="db" class="ocf" provider="p" type="T"/></clone>"#;
    let cib =
        cib("", DEVICE).replace(r#"<primitive id="db" class="ocf" provider="p" type="T"/>"#, clone);
    let mut sim = Sim::machines(3);
    configure(&mut sim, &cib.replace(r#"rsc="db""#, r#"rsc="c""#));
    sim.set_attribute(0, "master-db", "10");
    sim.run(4_000);
    let primaries = |sim: &Sim| Vec::from_iter(sim.promoted.iter().map(|(node, _)| node.clone()));
    assert_eq!(primaries(&sim), ["n1"]);
    sim.commit(Command::Cleanup { what: Cleanup { everything: true, ..Cleanup::default() } });
    sim.set_attribute(1, "master-db", "1000");
    sim.run(8_000);
    assert_eq!(primaries(&sim), ["n2"]);
}

#[test]
fn a_journal_from_a_backup_does_not_erase_the_services_of_this_boot() {
    let mut sim = parked();
    sim.restore_journal(0, 1);
    sim.boot_machine(0);
    sim.run(2_000);
    assert_eq!(phase(&sim), Phase::Up);
    sim.forget_operations();
    configure(&mut sim, &cib("", DEVICE).replace(r#"score="100""#, r#"score="-1""#));
    assert!(sim.operations(0).contains(&"stop db".to_owned()));
    assert_eq!(hosts(&sim).len(), 1);
}

#[test]
fn a_fenced_machine_with_a_journal_from_a_backup_only_joins_after_a_boot() {
    let mut sim = running();
    sim.kill_executor(0);
    sim.run(4_000);
    sim.commit(sim.leading().cluster().confirmation("n1".into()));
    sim.restore_journal(0, 1);
    sim.run_executor(0);
    sim.run(4_000);
    assert_eq!(sim.leading().exclusions(), [("n1".to_owned(), Exclusion::OldJournal)].into());
    assert_eq!((phase(&sim), sim.end_of_tenure(0)), (Phase::Fenced, None));
    sim.cut_power(&[0]);
    sim.boot_machine(0);
    sim.run(4_000);
    assert_eq!((phase(&sim), hosts(&sim).len()), (Phase::Up, 1));
}

#[test]
fn a_fenced_machine_joins_if_its_journal_only_lacks_reports_that_add_no_service() {
    let mut sim = running();
    let recorded = sim.journal("n1").len();
    configure(&mut sim, &cib("", DEVICE).replace(r#"score="100""#, r#"score="-INFINITY""#));
    assert!(sim.journal("n1").len() > recorded);
    sim.kill_executor(0);
    sim.run(4_000);
    sim.commit(sim.leading().cluster().confirmation("n1".into()));
    sim.restore_journal(0, recorded);
    sim.run_executor(0);
    sim.run(4_000);
    assert_eq!(sim.leading().exclusions(), [].into());
    assert_eq!(sim.end_of_tenure(0), Some(End::Superseded { number: 0 }));
}

#[test]
fn a_probe_that_the_journal_lacks_only_keeps_a_fenced_machine_out_if_it_has_found_a_service() {
    for code in 0..=9 {
        let mut sim = running();
        let recorded = sim.journal("n1").len();
        sim.codes.insert("probe web on n1", code);
        let web = r#"<primitive id="web" class="ocf" provider="p" type="T"/>"#;
        let idle = r#"<nvpair id="s" name="stop-all-resources" value="true"/>"#;
        configure(&mut sim, &cib(idle, &format!("{DEVICE}{web}")));
        sim.kill_executor(0);
        sim.run(4_000);
        sim.commit(sim.leading().cluster().confirmation("n1".into()));
        sim.restore_journal(0, recorded);
        sim.run_executor(0);
        sim.run(4_000);
        let stays_out = sim.leading().exclusions().contains_key("n1");
        assert_eq!(stays_out, [0, 8, 9].contains(&code), "code {code}");
    }
}

#[test]
fn a_fenced_machine_stops_its_services_in_any_order_that_works() {
    for can_stop in [true, false] {
        let mut sim = running();
        let disk = r#"<primitive id="disk" class="ocf" provider="p" type="T"/></resources><constraints>
            <rsc_location id="e" rsc="disk" node="n1" score="100"/>"#;
        configure(&mut sim, &cib("", DEVICE).replace("</resources><constraints>", disk));
        sim.kill_executor(0);
        sim.run(4_000);
        sim.commit(sim.leading().cluster().confirmation("n1".into()));
        sim.codes.insert("stop disk", 1);
        sim.forget_operations();
        sim.run_executor(0);
        assert!(sim.play_one());
        if can_stop {
            sim.codes.remove("stop disk");
        }
        sim.run(4_000);
        assert_eq!(sim.operations(0), ["stop disk", "stop db", "stop disk"]);
        let stuck = End::Stuck { resource: "disk".into() };
        let end = if can_stop { End::Superseded { number: 0 } } else { stuck };
        assert_eq!(sim.end_of_tenure(0), Some(end));
    }
}

#[test]
fn a_copy_waits_until_the_original_is_fenced() {
    let mut sim = running();
    sim.cut_power(&[0]);
    sim.copy_machine(0);
    sim.boot_machine(0);
    sim.run(4_000);
    assert_eq!(sim.leading().exclusions(), [("n1".to_owned(), Exclusion::NameIsTaken)].into());
    assert!(hosts(&sim).is_empty() && sim.controller(0).is_namesake());
    sim.commit(sim.leading().cluster().confirmation("n1".into()));
    sim.run(4_000);
    assert_eq!((phase(&sim), hosts(&sim).len()), (Phase::Up, 1));
    assert!(!sim.controller(0).is_namesake());
}

#[test]
fn a_confirmation_does_not_apply_to_a_later_tenure() {
    let mut sim = running();
    sim.cut_power(&[0]);
    sim.run(2_000);
    let late = sim.leading().cluster().confirmation("n1".into());
    sim.boot_machine(0);
    sim.run(4_000);
    sim.kill_executor(0);
    sim.run(2_000);
    sim.commit(late);
    assert_eq!(phase(&sim), Phase::Lost);
}

#[test]
fn a_watchdog_proves_nothing_about_what_the_last_node_was_allowed_to_leave() {
    const WATCHDOG: &str = r#"<nvpair id="w" name="fencing-watchdog-timeout" value="10s"/>"#;
    let mut sim = Sim::machines(3);
    (0..3).for_each(|at| sim.set_attribute(at, OFF_WITHIN, "15000"));
    configure(&mut sim, &cib(WATCHDOG, ""));
    configure(
        &mut sim,
        &cib(&format!(r#"{WATCHDOG}<nvpair id="m" name="maintenance-mode" value="true"/>"#), ""),
    );
    for at in [2, 1, 0] {
        sim.stop_machine(at);
        sim.run(12_000);
        assert_eq!(sim.exit_of(at), Some((Departure::Done, true)));
    }
    [1, 2].into_iter().for_each(|at| sim.boot_machine(at));
    configure(&mut sim, &cib(WATCHDOG, ""));
    sim.run(120_000);
    assert!(matches!(phase(&sim), Phase::Parked(_)));
    assert_eq!(hosts(&sim), ["n1"]);
}

#[test]
fn a_watchdog_covers_an_unmanaged_service_that_keeps_its_node_from_leaving() {
    let db = r#"<primitive id="db" class="ocf" provider="p" type="T"/>"#;
    for (is_web_last, spared) in [(true, 0), (false, 1)] {
        let mut sim = Sim::machines(3);
        sim.set_attribute(0, crate::cluster::fencing::self_fencing::OFF_WITHIN, "10000");
        for is_managed in [true, false] {
            let web = format!(
                r#"<primitive id="web" class="ocf" provider="p" type="T"><meta_attributes id="m">
                <nvpair id="mm" name="is-managed" value="{is_managed}"/></meta_attributes></primitive>"#
            );
            let members = if is_web_last { [db, &web] } else { [&web, db] }.concat();
            configure(
                &mut sim,
                &cib("", DEVICE).replace(db, &format!(r#"<group id="g">{members}</group>"#)),
            );
        }
        assert_eq!(hosts(&sim), ["n1"]);
        assert_eq!(sim.leading().cluster().life("n1").unwrap().spared.services.len(), spared);
    }
}
