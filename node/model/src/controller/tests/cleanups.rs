//! An operator's cleanup ends a doubt, and harms no service and no node.

use std::sync::Arc;

use super::*;
use crate::cluster::changelog::Meaning;
use crate::cluster::command::Cleanup;
use crate::cluster::plan::policy::Policy;
use crate::policy::Engine;

const DB: &str = r#"<primitive id="db" class="ocf" provider="x" type="Db">
    <instance_attributes id="i"><nvpair id="p" name="password" value="old"/></instance_attributes>
    <operations><op id="m" name="monitor" interval="1s"/></operations></primitive>"#;
const PROMOTABLE: &str = r#"<clone id="c"><meta_attributes id="a"><nvpair id="r" name="promotable" value="true"/>
    </meta_attributes><primitive id="db" class="ocf" provider="x" type="Db"/></clone>"#;

const MAINTENANCE: &str = r#"<nvpair id="mm" name="maintenance-mode" value="true"/>"#;
const NO_PROBES: &str = r#"<nvpair id="sp" name="enable-startup-probes" value="false"/>"#;
const HOME: &str = r#"<rsc_location id="home" rsc="db" node="n1" score="100"/>"#;
const NEVER: &str =
    r#"<rsc_location id="never" rsc="db" node="n3" score="-INFINITY" resource-discovery="never"/>"#;
const EXCLUSIVE: &str =
    r#"<rsc_location id="only" rsc="db" node="n1" score="1" resource-discovery="exclusive"/>"#;

/// The ways to end the probes of `db` on n3, as options and constraints.
const UNPROBED: [(&str, &str); 3] = [("", NEVER), ("", EXCLUSIVE), (NO_PROBES, "")];

/// `db` prefers n1.
fn cib(options: &str, resources: &str, constraints: &str) -> String {
    let home = if resources.is_empty() { "" } else { HOME };
    format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration>
        <crm_config><cluster_property_set id="o">{options}</cluster_property_set></crm_config>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
        <resources><primitive id="power" class="stonith" type="fence_x"/>{resources}</resources>
        <constraints>{home}{constraints}</constraints></configuration><status/></cib>"#
    )
}

/// A cluster whose agents give these codes.
fn started(cib: &str, codes: &[(&'static str, i32)]) -> Sim {
    let mut sim = Sim::with(vec![Arc::new(Engine) as Arc<dyn Policy>; 3]);
    sim.codes.extend(codes.iter().copied());
    sim.elect(0);
    sim.configure_as(cib);
    for node in ["n1", "n2", "n3"] {
        sim.boot(node, 1);
    }
    settle(&mut sim);
    sim.forget_operations();
    sim
}

/// Also gives a restarted executor the time to look for its services.
fn settle(sim: &mut Sim) {
    for _ in 0..5 {
        sim.play();
        sim.pass_time(2_000);
    }
    sim.play();
}

fn change(sim: &mut Sim, cib: &str) {
    sim.configure_as(cib);
    settle(sim);
}

fn clean_up(sim: &mut Sim, resource: Option<&str>, everything: bool) {
    let resource = resource.map(str::to_owned);
    sim.propose(Command::Cleanup { what: Cleanup { resource, everything, ..Cleanup::default() } });
    settle(sim);
}

/// The nodes that have run this operation.
fn nodes_with(sim: &Sim, operation: &str) -> Vec<usize> {
    (1..=3).filter(|n| sim.operations(n - 1).iter().any(|it| it == operation)).collect()
}

#[track_caller]
fn assert_unharmed(sim: &Sim, case: &str) {
    assert_eq!((nodes_with(sim, "stop db"), &sim.fenced), (vec![], &vec![]), "{case}");
    sim.assert_equal_states();
}

fn runs_on_n1(sim: &Sim) -> bool {
    sim.services.contains(&("n1".into(), "db".into()))
}

#[test]
fn a_node_without_the_software_is_left_alone() {
    for (code, everything) in [(5, false), (5, true), (2, false), (2, true)] {
        for (option, constraint) in UNPROBED {
            let codes = [("probe db on n3", code), ("stop db on n3", code)];
            let mut sim = started(&cib("", DB, ""), &codes);
            change(&mut sim, &cib(option, DB, constraint));
            clean_up(&mut sim, None, everything);
            assert_unharmed(&sim, &format!("{code} {everything} {option} {constraint}"));
            assert!(runs_on_n1(&sim));
        }
    }
}

#[test]
fn a_cleanup_during_a_deletion_stops_nothing_on_such_a_node() {
    let mut sim = started(&cib("", DB, ""), &[("probe db on n3", 5), ("stop db on n3", 5)]);
    sim.configure_as(&cib("", "", ""));
    sim.play_but("stop db");
    clean_up(&mut sim, None, false);
    assert_eq!((nodes_with(&sim, "stop db"), &sim.fenced), (vec![1], &vec![]));
}

#[test]
fn a_failed_first_probe_ends_with_a_cleanup_if_no_probe_can_follow() {
    let ways = UNPROBED.map(|(option, constraint)| (option, DB, constraint));
    for (option, resources, constraint) in ways.into_iter().chain([("", "", "")]) {
        let codes = [("probe db on n3", 1), ("stop db on n3", 1)];
        let mut sim = started(&cib(MAINTENANCE, DB, ""), &codes);
        change(&mut sim, &cib(&[MAINTENANCE, option].concat(), resources, constraint));
        clean_up(&mut sim, None, false);
        change(&mut sim, &cib(option, resources, constraint));
        assert_unharmed(&sim, &format!("{option} {constraint}"));
        assert_eq!(runs_on_n1(&sim), !resources.is_empty());
    }
}

#[test]
fn without_a_cleanup_it_is_stopped() {
    let mut sim = started(&cib(MAINTENANCE, DB, ""), &[("probe db on n3", 1)]);
    change(&mut sim, &cib("", DB, NEVER));
    assert_eq!(nodes_with(&sim, "stop db"), [3]);
}

#[test]
fn a_service_that_was_started_is_stopped_despite_a_cleanup() {
    let mut sim = started(&cib("", DB, ""), &[]);
    change(&mut sim, &cib(MAINTENANCE, DB, ""));
    sim.codes.insert("probe db on n1", 1);
    clean_up(&mut sim, None, true);
    change(&mut sim, &cib(MAINTENANCE, "", ""));
    clean_up(&mut sim, None, false);
    change(&mut sim, &cib("", "", ""));
    assert!(!runs_on_n1(&sim));
}

#[test]
fn a_suspicion_outlasts_a_cleanup_while_probes_follow() {
    let mut sim = started(&cib(MAINTENANCE, PROMOTABLE, ""), &[("probe db on n3", 1)]);
    sim.propose(Command::Cleanup { what: Cleanup::default() });
    let is_suspected = |sim: &Sim| sim.leading().cluster().is_suspected("db", "n3");
    assert!(is_suspected(&sim));
    settle(&mut sim);
    assert!(is_suspected(&sim));
}

#[test]
fn a_refresh_hands_a_service_to_the_configured_parameters() {
    let changed = DB.replace("old", "new");
    for (is_refreshed, stops) in [(true, vec![]), (false, vec![1])] {
        let mut sim = started(&cib("", DB, ""), &[]);
        change(&mut sim, &cib(MAINTENANCE, &changed, ""));
        if is_refreshed {
            clean_up(&mut sim, Some("db"), true);
        }
        // Its journal has to know the new holder.
        sim.restart_executor("n1", 2);
        settle(&mut sim);
        change(&mut sim, &cib("", &changed, ""));
        assert_eq!(nodes_with(&sim, "stop db"), stops);

        sim.configure_as(&cib("", "", ""));
        let (.., stop) = sim.find_agent(|_, it| it.task == "stop").expect("it is stopped");
        assert_eq!(stop.parameter("password"), Some("new"));
    }
}

#[test]
fn a_cleanup_ends_a_block_by_a_mistyped_parameter() {
    let typo = DB.replace(
        "</operations>",
        r#"<op id="s" name="stop" interval="0" on-fail="block"/></operations>"#,
    );
    let mut sim = started(&cib("", &typo, ""), &[("start db", 1), ("stop db", 1)]);
    // The failed stop has left the service running.
    sim.services.insert(("n1".into(), "db".into()));
    sim.codes.clear();
    change(&mut sim, &cib("", &typo.replace("old", "new"), ""));
    clean_up(&mut sim, Some("db"), false);
    assert_unharmed(&sim, "corrected");
    assert_eq!(nodes_with(&sim, "monitor db"), [1]);
}

#[test]
fn an_agent_that_misses_the_service_does_not_get_it() {
    let changed = DB.replace("Db", "Other");
    let mut sim = started(&cib("", DB, ""), &[]);
    change(&mut sim, &cib(MAINTENANCE, &changed, ""));
    clean_up(&mut sim, Some("db"), true);
    change(&mut sim, &cib("", &changed, ""));
    assert_eq!([nodes_with(&sim, "stop db"), nodes_with(&sim, "start db")], [[1], [1]]);
}

#[test]
fn a_refresh_releases_a_deleted_resource_that_it_names() {
    for (name, is_released) in [(Some("db"), true), (None, false)] {
        let mut sim = started(&cib("", DB, ""), &[]);
        change(&mut sim, &cib(MAINTENANCE, DB, ""));
        change(&mut sim, &cib(MAINTENANCE, "", ""));
        clean_up(&mut sim, name, true);
        change(&mut sim, &cib("", "", ""));
        sim.restart_executor("n1", 2);
        settle(&mut sim);
        assert_eq!(runs_on_n1(&sim), is_released);
        let (_, latest) = sim.leading().cluster().changelog().operations().nth_back(1).unwrap();
        assert_eq!(latest == Meaning::Release("db".into()), is_released);
    }
}

#[test]
fn a_released_service_is_found_when_its_resource_returns() {
    let mut sim = started(&cib("", DB, ""), &[]);
    change(&mut sim, &cib(MAINTENANCE, DB, ""));
    change(&mut sim, &cib(MAINTENANCE, "", ""));
    clean_up(&mut sim, Some("db"), true);
    change(&mut sim, &cib("", DB, ""));
    assert_unharmed(&sim, "returned");
    assert_eq!(nodes_with(&sim, "start db"), [0; 0]);
}

#[test]
fn a_managed_resource_is_not_released() {
    let mut sim = started(&cib("", DB, ""), &[]);
    sim.configure_as(&cib("", "", ""));
    clean_up(&mut sim, Some("db"), true);
    assert!(!runs_on_n1(&sim));
}

#[test]
fn an_unmanaged_service_that_its_new_parameters_miss_is_watched_with_the_old_ones() {
    let unmanaged = r#"<meta_attributes id="u"><nvpair id="v" name="is-managed" value="false"/></meta_attributes><operations>"#;
    let web = r#"<primitive id="web" class="ocf" provider="x" type="Web"/>"#;
    let together = r#"<rsc_colocation id="c" rsc="web" with-rsc="db" score="INFINITY"/>"#;
    let settle = |sim: &mut Sim| {
        for _ in 0..5 {
            loop {
                if let Some((node, order, _)) =
                    sim.find_agent(|_, it| it.parameter("password") == Some("new"))
                {
                    sim.end(&node, &order, 7);
                } else if !sim.play_one() {
                    break;
                }
            }
            sim.pass_time(2_000);
        }
    };
    let mut sim = started(&cib("", &[DB, web].concat(), together), &[]);
    let changed = DB.replace("old", "new").replace("<operations>", unmanaged) + web;
    sim.configure_as(&cib("", &changed, together));
    settle(&mut sim);
    let what = Cleanup { resource: Some("db".into()), everything: true, ..Cleanup::default() };
    sim.propose(Command::Cleanup { what });
    settle(&mut sim);
    sim.restart_executor("n1", 2);
    settle(&mut sim);
    let has_failed = |sim: &Sim| sim.leading().cluster().cib().to_xml().contains("fail-count-db");
    assert_eq!((nodes_with(&sim, "stop web"), has_failed(&sim)), (vec![], false));

    sim.services.remove(&("n1".into(), "db".into()));
    settle(&mut sim);
    assert!(has_failed(&sim));
}

#[test]
fn an_expired_failure_ends_a_suspicion_where_probes_are_forbidden() {
    let db = DB.replace("<operations>", &format!("{}<operations>", meta("failure-timeout", "4s")));
    let mut sim = started(&cib(MAINTENANCE, &db, ""), &[("probe db on n3", 1)]);
    change(&mut sim, &cib(MAINTENANCE, &db, NEVER));
    change(&mut sim, &cib("", &db, NEVER));
    assert!(runs_on_n1(&sim) && nodes_with(&sim, "stop db").is_empty());
}

fn meta(name: &str, value: &str) -> String {
    format!(
        r#"<meta_attributes id="a"><nvpair id="v" name="{name}" value="{value}"/></meta_attributes>"#
    )
}

/// The ways to leave `db` alone.
fn left_alone() -> [String; 4] {
    let with = |name, value| {
        cib("", &DB.replace("<operations>", &format!("{}<operations>", meta(name, value))), "")
    };
    let node = r#"uname="n1"><instance_attributes id="n"><nvpair id="nm" name="maintenance" value="true"/>
        </instance_attributes></node>"#;
    let on_node = cib("", DB, "").replace(r#"uname="n1"/>"#, node);
    [cib(MAINTENANCE, DB, ""), with("maintenance", "true"), with("is-managed", "false"), on_node]
}

#[test]
fn a_service_that_was_moved_by_hand_is_not_started_a_second_time() {
    for unmanaged in left_alone() {
        let mut sim = started(&cib("", DB, ""), &[]);
        change(&mut sim, &unmanaged);
        sim.services.remove(&("n1".into(), "db".into()));
        sim.services.insert(("n2".into(), "db".into()));
        change(&mut sim, &cib("", DB, ""));
        assert_eq!(sim.services.iter().filter(|(_, name)| name == "db").count(), 1, "{unmanaged}");
    }
}

#[test]
fn only_the_first_start_after_a_maintenance_looks_for_its_service_and_a_failed_look_does_no_harm() {
    let mut sim = started(&cib("", DB, ""), &[]);
    change(&mut sim, &cib(MAINTENANCE, DB, ""));
    change(&mut sim, &cib("", DB, ""));
    assert!(nodes_with(&sim, "probe db").is_empty());
    sim.codes.insert("probe db on n3", 1);
    for probed in [vec![1, 2, 3], vec![]] {
        sim.forget_operations();
        sim.services.remove(&("n1".into(), "db".into()));
        settle(&mut sim);
        assert_eq!((nodes_with(&sim, "probe db"), nodes_with(&sim, "stop db")), (probed, vec![1]));
        assert!(runs_on_n1(&sim));
    }
}
