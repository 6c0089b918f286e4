//! Recoveries while a slow action runs, with the real engine.

use super::*;
use crate::cluster::Cluster;
use crate::controller::testing::loops::{fencings, runs_on, started};
use crate::policy::Engine;

/// `db` prefers n1 and `web` n3, each with n2 as its second choice.
fn cib(constraints: &str, db_meta: &str) -> String {
    let location = |id, node, score| {
        format!(r#"<rsc_location id="{id}-{node}" rsc="{id}" node="{node}" score="{score}"/>"#)
    };
    let places =
        [("power", "n2", 9), ("db", "n1", 9), ("db", "n2", 5), ("web", "n3", 9), ("web", "n2", 5)];
    let places = places.map(|(id, node, score)| location(id, node, score)).concat();
    format!(
        r#"<cib><configuration><crm_config/>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
        <resources><primitive id="power" class="stonith" type="fence_x"><instance_attributes id="i">
        <nvpair id="l" name="pcmk_host_list" value="n1 n2 n3"/></instance_attributes></primitive>
        <primitive id="db" class="ocf" provider="lockstep" type="Dummy"><meta_attributes id="m">
        <nvpair id="a" name="allow-migrate" value="false"/>{db_meta}</meta_attributes></primitive>
        <primitive id="web" class="ocf" provider="lockstep" type="Dummy"/></resources>
        <constraints>{places}{constraints}</constraints></configuration><status/></cib>"#
    )
}

const STOPPED: &str = r#"<nvpair id="t" name="target-role" value="Stopped"/>"#;
const ORDER: &str = r#"<rsc_order id="o" first="db" then="web" kind="Optional"/>"#;

/// The stop of `db` on n1 takes its time.
fn stopping(constraints: &str) -> Sim {
    let mut sim = started(&cib(constraints, ""));
    sim.play();
    sim.configure_as(&cib(constraints, STOPPED));
    sim.play_but("stop db");
    assert!(sim.runs("stop"));
    sim
}

fn standby(sim: &mut Sim, node: &str) {
    let (name, value) = ("standby".to_owned(), Some("on".to_owned()));
    sim.propose(Command::SetAttribute {
        node: node.into(),
        name,
        value,
        lifetime: Lifetime::Permanent,
    });
}

fn assert_at_rest(sim: &mut Sim) {
    sim.play_but("");
    let cluster = sim.leading().cluster();
    assert!(cluster.wanted().is_none() && cluster.transition().unwrap().withheld().is_empty());
    sim.ran();
    sim.assert_equal_states();
}

#[test]
fn a_lost_node_is_fenced_and_recovered_during_an_unrelated_stop() {
    let mut sim = stopping("");
    sim.power_off("n3");
    sim.play_but("stop db");
    assert_eq!((fencings(&sim), runs_on(&sim, "web")), (1, vec!["n2".into()]));
    assert!(sim.runs("stop"));
    assert_at_rest(&mut sim);
    assert!(runs_on(&sim, "db").is_empty());
}

#[test]
fn what_a_starting_service_needs_only_stops_after_the_fencing_of_its_node() {
    let order = ORDER.replace("Optional", "Mandatory");
    let mut sim = started(&cib(&order, ""));
    sim.play_but("start web");
    sim.power_off("n3");
    sim.configure_as(&cib(&order, STOPPED));
    for _ in 0..100 {
        sim.pass_time(100);
        while sim.play_one_but("n3") {}
    }
    assert!(sim.fencing_of("n3").is_some());
    assert_eq!(runs_on(&sim, "db"), ["n1"]);
    assert_at_rest(&mut sim);
    assert!(runs_on(&sim, "db").is_empty());
}

#[test]
fn a_related_service_waits_but_the_fencing_does_not() {
    let mut sim = stopping(ORDER);
    sim.power_off("n3");
    sim.play_but("stop db");
    assert_eq!((fencings(&sim), runs_on(&sim, "web")), (1, vec![]));
    let [HoldUp { action, waiting, delays_recovery: true, left_s: Some(0), .. }] =
        &sim.leading().hold_ups(sim.now())[..]
    else {
        panic!("{:?}", sim.leading().hold_ups(sim.now()));
    };
    assert_eq!(
        (action.as_str(), waiting.as_slice()),
        ("the stop of db on n1", &["web".to_owned()][..])
    );
    assert_at_rest(&mut sim);
    assert_eq!(runs_on(&sim, "web"), ["n2"]);
}

#[test]
fn a_running_action_keeps_relations_that_are_no_longer_configured() {
    let [db, app] = ["db", "app"].map(|id| {
        format!(r#"<primitive id="{id}" class="ocf" provider="lockstep" type="Dummy"/>"#)
    });
    let stopped = app.replace(
        "/>",
        &format!(r#"><meta_attributes id="m">{STOPPED}</meta_attributes></primitive>"#),
    );
    let with = |resources: &str, constraints: &str| {
        let plain = cib(constraints, "");
        let own = plain.find(r#"<primitive id="db""#).unwrap()
            ..plain.find(r#"<primitive id="web""#).unwrap();
        plain.replace(&plain[own], resources)
    };
    let group = |members: &str| format!(r#"<group id="g">{db}{members}</group>"#);
    let order = r#"<rsc_order id="o" first="db" then="app"/>"#;
    let (both, app_off) = (format!("{db}{app}"), format!("{db}{stopped}"));
    let stories = [
        vec![with(&group(&app), ""), with(&group(""), "")],
        vec![with(&group(&app), ""), with(&(group("") + &stopped), "")],
        vec![with(&both, order), with(&db, "")],
        vec![with(&both, order), with(&app_off, order), with(&app_off, "")],
    ];
    for (story, is_leader_new) in stories.iter().flat_map(|it| [(it, false), (it, true)]) {
        let mut sim = started(&story[0]);
        sim.play();
        for cib in &story[1..] {
            sim.configure_as(cib);
            sim.play_but("stop app");
        }
        if is_leader_new {
            sim.elect(1);
        }
        standby(&mut sim, "n1");
        standby(&mut sim, "n3");
        sim.play_but("stop app");
        assert_eq!([runs_on(&sim, "db"), runs_on(&sim, "web")], [["n1"], ["n2"]], "{story:?}");
        assert_eq!(sim.leading().hold_ups(sim.now())[0].waiting, ["db"]);
        assert_at_rest(&mut sim);
        assert_eq!(runs_on(&sim, "db"), ["n2"]);
    }
}

#[test]
fn a_daily_monitor_holds_up_no_recovery() {
    let daily = r#"</meta_attributes><operations><op id="d" name="monitor" interval="24h" start-delay="6h"/></operations>"#;
    let mut sim = started(&cib("", "").replace("</meta_attributes>", daily));
    sim.play();
    standby(&mut sim, "n1");
    assert_at_rest(&mut sim);
    assert_eq!(runs_on(&sim, "db"), ["n2"]);
}

#[test]
fn a_service_that_is_enabled_during_its_stop_is_started_after_it() {
    let mut sim = stopping("");
    sim.configure_as(&cib("", ""));
    sim.play_but("stop db");
    assert_at_rest(&mut sim);
    assert_eq!(runs_on(&sim, "db"), ["n1"]);
}

#[test]
fn a_service_is_not_started_elsewhere_during_its_start() {
    let mut sim = started(&cib("", ""));
    sim.play_but("start db");
    standby(&mut sim, "n1");
    standby(&mut sim, "n3");
    sim.play_but("start db");
    assert_eq!((sim.running_orders().len(), runs_on(&sim, "web")), (1, vec!["n2".into()]));
    assert_at_rest(&mut sim);
    assert_eq!(runs_on(&sim, "db"), ["n2"]);
}

#[test]
fn a_migration_is_completed_after_later_plans() {
    let cib = cib("", "").replace("false", "true");
    let mut sim = started(&cib);
    sim.play();
    standby(&mut sim, "n1");
    sim.play_but("migrate_to db");
    sim.power_off("n3");
    sim.play_but("migrate_to db");
    assert_eq!((fencings(&sim), runs_on(&sim, "web")), (1, vec!["n2".into()]));
    sim.play_one();
    assert!(sim.runs("migrate_from"));
}

#[test]
fn a_start_waits_for_a_stop_on_its_node_only_if_it_needs_the_room() {
    for (capacity, runs) in [(1, vec![]), (2, vec!["n1".to_owned()])] {
        let sized = |db_meta| {
            let cpu = |id: &str, amount| {
                format!(
                    r#"<utilization id="{id}-u"><nvpair id="{id}-c" name="cpu" value="{amount}"/></utilization>"#
                )
            };
            let strategy = r#"<crm_config><cluster_property_set id="o">
                <nvpair id="s" name="placement-strategy" value="utilization"/></cluster_property_set></crm_config>"#;
            cib("", db_meta)
                .replace("<crm_config/>", strategy)
                .replace(
                    r#"uname="n1"/>"#,
                    &format!(r#"uname="n1">{}</node>"#, cpu("n1", capacity)),
                )
                .replace(r#"uname="n3"/>"#, &format!(r#"uname="n3">{}</node>"#, cpu("n3", 1)))
                .replace("</meta_attributes>", &format!("</meta_attributes>{}", cpu("db", 1)))
                .replace(r#""Dummy"/>"#, &format!(r#""Dummy">{}</primitive>"#, cpu("web", 1)))
        };
        let mut sim = started(&sized(""));
        sim.play();
        sim.configure_as(&sized(STOPPED));
        sim.power_off("n3");
        sim.play_but("stop db");
        assert_eq!((fencings(&sim), runs_on(&sim, "web")), (1, runs));
        assert_at_rest(&mut sim);
        assert_eq!(runs_on(&sim, "web"), ["n1"]);
    }
}

#[test]
fn a_busy_clone_is_told_of_a_fenced_instance_before_it_goes_on() {
    let clone = r#"<clone id="all"><meta_attributes id="c"><nvpair id="n" name="notify" value="true"/></meta_attributes>
        <primitive id="each" class="ocf" provider="lockstep" type="Dummy"/></clone></resources>"#;
    let mut sim = started(&cib("", "").replace("</resources>", clone));
    sim.play();
    standby(&mut sim, "n1");
    sim.play_but("stop each");
    sim.power_off("n3");
    sim.play_but("stop each");
    assert_eq!(fencings(&sim), 1);
    sim.play_one();
    let mut told = Vec::new();
    while let Some((node, _, operation)) = sim.find_agent(|_, it| it.task == "notify") {
        let said =
            |name| operation.parameter(&format!("CRM_meta_notify_{name}")).unwrap().to_owned();
        told.push([node, said("type"), said("stop_uname")].join(" "));
        sim.play_one();
    }
    for notification in ["n2 pre n3", "n2 post n3"] {
        assert_eq!(told.iter().filter(|it| *it == notification).count(), 1, "{told:?}");
    }
    assert_at_rest(&mut sim);
}

/// The agent may have left a daemon behind that a probe does not find yet.
#[test]
fn a_start_that_a_restart_of_the_executor_interrupts_is_followed_by_a_stop() {
    let mut sim = Sim::machines(3);
    sim.configure_as(&cib("", ""));
    sim.play_but("start db");
    standby(&mut sim, "n1");
    sim.kill_executor(0);
    sim.run_executor(0);
    sim.play_but("stop db");
    assert!(sim.runs("stop") && runs_on(&sim, "db").is_empty());
    assert_at_rest(&mut sim);
    assert_eq!(runs_on(&sim, "db"), ["n2"]);
}

#[test]
fn a_slow_probe_does_not_hold_up_the_stop_of_an_unrelated_service() {
    let mut sim = started(&cib("", ""));
    sim.play();
    let new = r#"<primitive id="new" class="ocf" provider="lockstep" type="Dummy"/></resources>"#;
    sim.configure_as(&cib("", STOPPED).replace("</resources>", new));
    sim.play_but("probe new");
    assert!(runs_on(&sim, "db").is_empty());
}

#[test]
fn the_next_leader_and_a_snapshot_continue_what_a_plan_has_taken_along() {
    let mut sim = stopping(ORDER);
    standby(&mut sim, "n3");
    sim.play_but("stop db");
    let cluster = sim.leading().cluster();
    let restored = Cluster::restore("test", &cluster.snapshot(), Arc::new(Engine)).unwrap();
    let (plan, again) = (cluster.transition().unwrap(), restored.transition().unwrap());
    assert!(!plan.withheld().is_empty());
    assert_eq!((&plan.graph, plan.withheld()), (&again.graph, again.withheld()));
    assert_eq!(restored.snapshot(), cluster.snapshot());

    sim.kill_controller(0);
    sim.elect(1);
    sim.play_but("stop db");
    assert_eq!(runs_on(&sim, "web"), ["n3"]);
    assert_at_rest(&mut sim);
    assert_eq!(runs_on(&sim, "web"), ["n2"]);
}

/// Otherwise two services with notifications could keep abandoning each other's plans.
#[test]
fn the_end_of_one_action_does_not_abandon_the_plan_for_another_service() {
    let chain = [step("db_notify_0", "n2", &[]), step("db_start_0", "n2", &[0])];
    let mut sim = Sim::running(&[&[step("old_stop_0", "n1", &[])], &chain, &chain, &[]]);
    sim.pass_time(100);
    sim.configure_as(&cib("", ""));
    sim.pass_time(100);
    sim.end("n1", "1:1", 0);
    sim.pass_time(100);
    assert_eq!((sim.planned(), sim.running_orders()), (3, vec!["2:1".into()]));
    sim.end("n2", "2:1", 0);
    assert!(sim.runs("start"));
}

#[test]
fn a_node_is_not_fenced_for_a_failed_stop_while_the_quorum_needs_it() {
    for returns in [true, false] {
        let mut sim = stopping("");
        let nodes = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        sim.deliver(0, Input::VotingNodes { nodes: nodes(&["n1", "n2", "n3"]) });
        sim.deliver(0, Input::Answering { nodes: nodes(&["n1", "n2"]) });
        sim.play_failing(|_, operation| operation.task == "stop" && operation.resource == "db");
        sim.play_but("");
        assert_eq!(fencings(&sim), 0);
        assert_eq!(Vec::from_iter(sim.reasons_to_wait()), ["the cluster has no quorum without n1"]);
        if returns {
            sim.deliver(0, Input::Answering { nodes: nodes(&["n1", "n2", "n3"]) });
        }
        sim.pass_time(if returns { 100 } else { 291_000 });
        assert!(sim.runs("fence"));
    }
}
