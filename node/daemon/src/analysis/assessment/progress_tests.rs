//! Tests what the status says while a service does not come back.

use lockstep_engine::parse::Limits;
use lockstep_engine::simulate::{self, Settings};
use lockstep_model::cluster::Cluster;
use lockstep_model::cluster::command::Command;
use lockstep_model::cluster::testing::{Rig, Scripted, graph, step};
use lockstep_model::controller::testing::Sim;
use lockstep_model::controller::testing::loops::{CIB, is_online, started, upgraded};

use super::*;

const DB: &str = r#"<primitive id="db" class="ocf" provider="lockstep" type="Dummy"/>"#;

fn assess(cluster: &Cluster, now: i64) -> Assessment {
    let (cib, now) = (cluster.cib().clone(), Timestamp::utc(now));
    let known =
        Knowledge::of_cib(cib.clone(), now, Past::of(cluster, std::iter::empty(), now.seconds));
    known.assess(Observation::of_cib(cib, now).placement())
}

/// The severity and text of the first line, and the services that are down.
fn summary(assessment: &Assessment) -> String {
    let down = assessment.placement.resources.iter().filter(|one| one.down);
    let down: Vec<&str> = down.map(|one| one.id.as_str()).collect();
    format!("{}: {} {down:?}", assessment.headline.severity, assessment.headline.text)
}

fn summary_of(sim: &Sim) -> String {
    summary(&assess(sim.leading().cluster(), sim.now().at))
}

/// A cluster whose database is about to be promoted on n1.
fn before_promotion() -> Sim {
    let clone = format!(
        r#"<clone id="dbs"><meta_attributes id="m"><nvpair id="a" name="promotable" value="true"/></meta_attributes>{DB}</clone>"#
    );
    let cib = CIB
        .replace(DB, &clone)
        .replace(r#"rsc="db" node="n1""#, r#"rsc="dbs" role="Promoted" node="n1""#);
    let mut sim = started(&cib);
    while !sim.runs("promote") {
        assert!(sim.play_one(), "no promotion is planned");
    }
    sim
}

#[test]
fn replicas_without_a_primary_are_down() {
    let mut sim = before_promotion();
    assert_eq!(summary_of(&sim), r#"error: dbs has no primary ["db"]"#);
    sim.play();
    assert_eq!(summary_of(&sim), "ok: All is well: 3 resources on 3 nodes []");
}

#[test]
fn a_failed_primary_is_an_error_until_it_is_replaced() {
    let mut sim = before_promotion();
    sim.play();
    sim.propose(Command::Fail { node: "n1".into(), resource: "db".into() });
    while sim.promoted.len() == 1 || !sim.runs("promote") {
        let said = summary_of(&sim);
        assert!(
            said.starts_with("error: db failed") && said.ends_with(r#"and has no primary ["db"]"#),
            "{said}"
        );
        assert!(sim.play_one(), "it is not recovered");
    }
    sim.play();
    assert!(summary_of(&sim).starts_with("warning: db failed"), "{}", summary_of(&sim));
}

#[test]
fn an_idle_cluster_starts_nothing() {
    let mut rig = Rig::ready(&Scripted::new(Vec::new()));
    let cib = CIB.replace(r#"<node id="3" uname="n3"/>"#, "");
    rig.apply(Command::ReplaceConfig { expected: None, cib: cib.into() }).unwrap();
    assert_eq!(summary(&assess(rig.cluster(), 2_000)), "warning: 3 resources are being started []");
    rig.plan();
    let idle = assess(rig.cluster(), 2_000);
    assert_eq!(summary(&idle), r#"error: db, power and web are down ["power", "db", "web"]"#);
    assert_eq!(idle.problems[0].command.as_deref(), Some("lockstep resource refresh db"));
}

#[test]
fn actions_that_wait_for_each_other_are_named() {
    let circle = [step("db_start_0", "n1", &[1]), step("web_start_0", "n1", &[0])];
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&circle)]));
    let cib = CIB.replace(r#"<node id="3" uname="n3"/>"#, "");
    rig.apply(Command::ReplaceConfig { expected: None, cib: cib.into() }).unwrap();
    rig.plan();
    let text = "The plan cannot be carried out: the actions for db and web wait for each other";
    let problems = assess(rig.cluster(), 2_000).problems;
    assert!(problems.iter().any(|it| it.text == text), "{problems:?}");
}

#[test]
fn a_bundle_without_a_primary_is_an_error() {
    let now = Timestamp::utc(2_000);
    let headline = |score: &str| {
        let text = format!(
            r#"<cib validate-with="pacemaker-4.0" have-quorum="1"><configuration><crm_config>
            <cluster_property_set id="o"><nvpair id="f" name="fencing-enabled" value="false"/></cluster_property_set>
            </crm_config><nodes><node id="1" uname="n1"><instance_attributes id="i">{score}</instance_attributes></node>
            </nodes><resources><bundle id="box"><meta_attributes id="m">
            <nvpair id="t" name="container-attribute-target" value="host"/></meta_attributes>
            <podman image="image" promoted-max="1"/><network control-port="3121"/>{DB}</bundle></resources>
            <constraints/></configuration><status>
            <node_state id="1" uname="n1" in_ccm="1" crmd="1" join="member" expected="member"/></status></cib>"#
        );
        let mut cib = Document::parse(text.as_bytes(), &Limits::default()).unwrap();
        let settings =
            Settings { schedule: true, execute: true, quiet: true, ..Settings::default() };
        (0..3).for_each(|_| drop(simulate::run(&mut cib, now, &settings).unwrap()));
        let errors = Assessment::of_cib(&cib, now).problems.into_iter();
        errors.filter(|it| it.resource.is_some()).map(|it| it.headline().to_owned()).next()
    };
    assert_eq!(headline("").as_deref(), Some("box has nothing promoted"));
    let score = r#"<nvpair id="s" name="master-db" value="5"/>"#;
    assert_eq!(headline(score), None);
}

#[test]
fn plans_that_one_failure_abandons_again_and_again_are_an_error() {
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&[step("db_start_0", "n1", &[])]); 6]));
    let said =
        |rig: &Rig| problems::failed_plans(&Past::of(rig.cluster(), std::iter::empty(), 2_000));
    rig.plan();
    for plan in 1..=4 {
        assert_eq!(said(&rig), None);
        let action = rig.ready_actions()[0];
        rig.report("n1", (plan, action), 1).unwrap();
        rig.plan();
    }
    let text = said(&rig).map(|problem| problem.text).unwrap_or_default();
    assert!(
        text.starts_with("The cluster makes no progress: 4 plans have ended with db_start_0 on n1"),
        "{text}"
    );
    assert!(assess(rig.cluster(), 2_000).problems.iter().any(|problem| problem.text == text));
    let action = rig.ready_actions()[0];
    rig.report("n1", (5, action), 0).unwrap();
    assert_eq!(said(&rig), None);
}

#[test]
fn a_node_that_answers_while_its_fencing_hangs_is_not_well() {
    let mut sim = started(CIB);
    sim.play();
    sim.disconnect(|_, node| node == "n2");
    while sim.fencing_of("n2").is_none() {
        sim.pass_time(500);
    }
    (0..3).for_each(|controller| sim.connect(controller, "n2"));
    sim.pass_time(1000);
    assert!(is_online(&sim, "n2") && sim.fencing_of("n2").is_some());
    assert_eq!(summary_of(&sim), "warning: n2 is being fenced []");
}

#[test]
fn a_worker_is_started_by_its_own_unit() {
    let mut sim = started(CIB);
    sim.play();
    sim.power_off("n2");
    sim.play_but("");
    let remedy = |controllers: &[&str]| {
        let (cluster, now) = (sim.leading().cluster(), Timestamp::utc(sim.now().at));
        let past = Past::of(cluster, std::iter::empty(), now.seconds);
        let mut known = Knowledge::of_cib(cluster.cib().clone(), now, past);
        known.voters.controllers = controllers.iter().map(|node| (*node).to_owned()).collect();
        known.assess(Placement::default()).problems.remove(0).command
    };
    assert_eq!(remedy(&["n1", "n2"]).as_deref(), Some("systemctl start lockstep"));
    assert_eq!(remedy(&["n1"]).as_deref(), Some("systemctl start lockstep-executor"));
}

#[test]
fn services_that_wait_for_a_fencing_are_down_although_they_have_not_run_on_that_node() {
    let mut sim = started(&CIB.replace(DB, "").replace(r#"rsc="db""#, r#"rsc="web""#));
    sim.play();
    sim.codes.insert("fence power", 1);
    sim.disconnect(|_, node| node == "n2");
    sim.run(3_000);
    sim.configure_as(CIB);
    sim.run(3_000);
    assert_eq!(summary_of(&sim), "error: db is down: n2 is not fenced []");
}

#[test]
fn the_services_of_a_lost_guest_are_down_while_its_machine_is_not_managed() {
    let with_guest = |is_managed: bool| {
        let vm = format!(
            r#"<primitive id="vm" class="ocf" provider="lockstep" type="Dummy"><meta_attributes id="v">
            <nvpair id="g" name="remote-node" value="n4"/><nvpair id="u" name="is-managed" value="{is_managed}"/>
            </meta_attributes></primitive></resources>"#
        );
        CIB.replace("</resources>", &vm).replace(r#"rsc="db" node="n1""#, r#"rsc="db" node="n4""#)
    };
    let mut sim = upgraded(&with_guest(true));
    sim.play();
    sim.boot("n4", 1);
    sim.play();
    sim.configure_as(&with_guest(false));
    sim.disconnect(|_, node| node == "n4");
    sim.run(35_000);
    assert_eq!(summary_of(&sim), r#"error: db is down: n4 is not recovered ["db"]"#);
}
