//! Whole clusters of real cores with the real engine, in one thread: what the demo shows with
//! processes, at every point at which a leader may die.

use std::collections::BTreeSet;
use std::sync::Arc;

use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::places;
use lockstep_engine::time::Timestamp;

use super::testing::Sim;
use crate::cluster::attributes;
use crate::cluster::command::{Command, Lifetime};
use crate::cluster::event::What;
use crate::cluster::plan::policy::Policy;
use crate::edit::nvpairs;
use crate::policy::Engine;

const CIB: &str = include_str!("../../../src/cli/local_cluster/cluster.xml");

/// The built-in cluster of the demo, with everything running.
fn converged() -> Sim {
    let mut sim = Sim::with(vec![Arc::new(Engine) as Arc<dyn Policy>; 3]);
    sim.elect(0);
    sim.configure_as(CIB);
    for node in ["n1", "n2", "n3"] {
        sim.boot(node, 1);
    }
    sim.play();
    sim
}

fn on(sim: &Sim, node: &str) -> BTreeSet<String> {
    let here = sim.services.iter().filter(|(on, _)| on == node);
    here.map(|(_, resource)| resource.clone()).collect()
}

fn standby(sim: &mut Sim, node: &str) {
    set_standby(sim, node, "on");
}

fn set_standby(sim: &mut Sim, node: &str, value: &str) {
    sim.propose(Command::SetAttribute {
        node: node.into(),
        name: "standby".into(),
        value: Some(value.into()),
        lifetime: Lifetime::Permanent,
    });
}

#[test]
fn every_resource_of_the_demo_runs_once_and_nothing_is_left_to_do() {
    let mut sim = converged();
    assert_eq!(sim.services.len(), 9, "eight services and a fence device: {:?}", sim.services);
    assert!(on(&sim, "n1").is_superset(&["disk", "database", "address"].map(String::from).into()));
    let transition = sim.leading().cluster().transition().unwrap();
    assert!(transition.is_over() && transition.aborted.is_none());
    // Planning again finds nothing to do.
    sim.propose(Command::Plan { transition: 2, utc_offset: 0 });
    assert!(sim.leading().cluster().transition().unwrap().graph.synapses.is_empty());
    sim.assert_equal_states();
}

#[test]
fn wherever_the_leader_dies_the_next_one_finishes_its_plan() {
    let actions = {
        let mut sim = converged();
        standby(&mut sim, "n1");
        let transition = sim.leading().cluster().transition().unwrap();
        transition.graph.synapses.len()
    };
    assert!(actions > 10, "there is something to interrupt");
    let mut reference = None;
    for dies_after in 0..=actions {
        let mut sim = converged();
        standby(&mut sim, "n1");
        let digest = sim.leading().cluster().transition().unwrap().digest;
        for _ in 0..dies_after {
            sim.play_one();
        }
        sim.kill_controller(0);
        // Results that arrive meanwhile are dropped.
        sim.play_one();
        sim.elect(1);
        sim.play();
        let transition = sim.leading().cluster().transition().unwrap();
        assert_eq!((transition.number, transition.digest), (2, digest), "after {dies_after}");
        assert!(transition.is_over() && transition.aborted.is_none());
        let ran = sim.ran();
        assert_eq!(*reference.get_or_insert(ran.clone()), ran, "after {dies_after}");
        assert!(on(&sim, "n1").is_empty() && sim.services.len() == 9);
        sim.start_controller(0);
        sim.assert_equal_states();
    }
}

#[test]
fn a_lost_node_is_fenced_before_anything_of_it_runs_elsewhere() {
    let mut sim = converged();
    let lost = on(&sim, "n1");
    sim.power_off("n1");
    sim.pass_time(1_100);
    // Agents are played one by one: a start elsewhere before the fencing would panic.
    sim.play();
    assert!(on(&sim, "n1").is_empty());
    let elsewhere: BTreeSet<_> = on(&sim, "n2").union(&on(&sim, "n3")).cloned().collect();
    assert!(elsewhere.is_superset(&lost), "{elsewhere:?}");
    let fenced = |event: &What| matches!(event, What::Done { key, .. } if key.contains("stonith"));
    assert!(sim.events.iter().any(fenced));
    // It comes back, empty, and is probed.
    sim.boot("n1", 2);
    sim.play();
    assert!(sim.leading().cluster().nodes()["n1"].online);
    assert_eq!(sim.services.len(), 9);
    sim.assert_equal_states();
}

#[test]
fn nothing_is_recovered_while_fencing_fails() {
    let without_devices = CIB.replace("class=\"stonith\"", "class=\"ocf\" provider=\"lockstep\"");
    let mut sim = Sim::with(vec![Arc::new(Engine) as Arc<dyn Policy>; 3]);
    sim.elect(0);
    sim.configure_as(&without_devices.replace("fence_lockstep", "Dummy"));
    for node in ["n1", "n2", "n3"] {
        sim.boot(node, 1);
    }
    sim.play();
    let before = sim.services.clone();
    sim.power_off("n1");
    for _ in 0..10 {
        sim.pass_time(1_100);
        sim.play();
    }
    assert_eq!(sim.services, before, "it is unknown whether it still runs there");
}

#[test]
fn a_service_that_dies_is_recovered_where_it_was() {
    let mut sim = converged();
    sim.services.remove(&("n1".to_owned(), "backend".to_owned()));
    sim.pass_time(2_000);
    sim.play();
    assert!(on(&sim, "n1").contains("backend"));
    assert!(sim.events.iter().any(|event| matches!(event, What::Observed { .. })));
    let cib = sim.leading().cluster().cib();
    let count = attributes::transient(cib, "n1", "fail-count-backend#monitor_2000");
    assert_eq!(count, Some("1"));
}

/// A database with an instance on each node; whose agent gives a node the highest score is promoted
/// there.
const DATABASE: &str = r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config>
    <cluster_property_set id="o"><nvpair id="f" name="fencing-enabled" value="false"/>
    </cluster_property_set></crm_config><nodes><node id="1" uname="n1"/>
    <node id="2" uname="n2"/><node id="3" uname="n3"/></nodes><resources><clone id="c">
    <meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/>
    <nvpair id="n" name="notify" value="true"/></meta_attributes>
    <primitive id="db" class="ocf" provider="lockstep" type="Stateful">
    <instance_attributes id="i"><nvpair id="v" name="size" value="1"/></instance_attributes>
    </primitive></clone></resources><constraints/></configuration><status/></cib>"#;

fn set_promotion_score(sim: &mut Sim, node: &str, score: &str) {
    sim.propose(Command::SetAttribute {
        node: node.into(),
        name: "master-db".into(),
        value: Some(score.into()),
        lifetime: Lifetime::Transient,
    });
}

/// The database, promoted on n1.
fn promoted_on_n1() -> Sim {
    let mut sim = Sim::with(vec![Arc::new(Engine) as Arc<dyn Policy>; 3]);
    sim.elect(0);
    sim.configure_as(DATABASE);
    for node in ["n1", "n2", "n3"] {
        sim.boot(node, 1);
    }
    set_promotion_score(&mut sim, "n1", "10");
    sim.play();
    assert_eq!(sim.promoted, [("n1".into(), "db".into())].into());
    sim
}

/// There is no monitor that would tell, so all depends on what a reload leaves in the history.
#[test]
fn a_promoted_instance_is_demoted_before_another_is_promoted_also_after_a_reload() {
    for ended_before in 0..=3 {
        let mut sim = promoted_on_n1();
        sim.configure_as(&DATABASE.replace(r#"value="1""#, r#"value="2""#));
        assert_eq!(sim.running_orders().len(), 3, "each is reloaded");
        for _ in 0..ended_before {
            sim.play_one();
        }
        set_promotion_score(&mut sim, "n2", "20");
        // Two that are promoted at once would panic.
        sim.play();
        assert_eq!(sim.promoted, [("n2".into(), "db".into())].into());
        assert_eq!(sim.services.len(), 3, "none was stopped");
        sim.assert_equal_states();
    }
}

/// Its executor was started again, so the cluster knows nothing of what runs there before it has
/// looked; and it is not to run anything, so no start of the clone is waited for.
#[test]
fn nothing_is_promoted_before_it_is_known_what_is() {
    let mut sim = promoted_on_n1();
    set_promotion_score(&mut sim, "n2", "5");
    standby(&mut sim, "n1");
    sim.boot("n1", 2);
    // The others are told of the plan from before that.
    while !sim.runs("monitor") {
        assert!(sim.play_one());
    }
    assert!(!sim.runs("promote"));
    sim.play();
    assert_eq!(sim.promoted, [("n2".into(), "db".into())].into());
}

#[test]
fn a_node_that_is_asked_to_leave_is_emptied_first() {
    let mut sim = converged();
    sim.propose(Command::SetAttribute {
        node: "n1".into(),
        name: "shutdown".into(),
        value: Some("1".into()),
        lifetime: Lifetime::Transient,
    });
    sim.play();
    assert!(on(&sim, "n1").is_empty());
    assert_eq!(sim.services.len(), 9);
    assert!(sim.events.contains(&What::NodeLost { node: "n1".into(), clean: true }));
}

/// Operators restart Lockstep under running services, for example for an upgrade.
#[test]
fn services_that_a_leaving_node_leaves_running_are_neither_started_elsewhere_nor_restarted() {
    let with_options = |options: &[(&str, &str)]| {
        let mut cib = Document::parse(CIB.as_bytes(), &Limits::default()).unwrap();
        let set = places::option_sets(&cib).next().unwrap();
        for (name, value) in options {
            let pair = nvpairs::find_or_new(&mut cib, set, name);
            cib.set_attr(pair, "id", &format!("option-{name}"));
            cib.set_attr(pair, "value", value);
        }
        cib.to_xml()
    };
    let set = |sim: &mut Sim, name: &str, value: Option<&str>, lifetime| {
        let (node, name, value) = ("n1".into(), name.into(), value.map(str::to_owned));
        sim.propose(Command::SetAttribute { node, name, value, lifetime });
        sim.play();
    };
    for fencing in ["true", "false"] {
        for (of_node, of_cluster) in [(Some("on"), "false"), (None, "true"), (Some("on"), "true")] {
            let case = format!("fencing {fencing}, maintenance {of_node:?} and {of_cluster}");
            let mut sim = converged();
            sim.upgrade();
            let before = on(&sim, "n1");
            assert!(before.len() > 2);
            let fencing = ("fencing-enabled", fencing);
            sim.configure_as(&with_options(&[fencing, ("maintenance-mode", of_cluster)]));
            set(&mut sim, "maintenance", of_node, Lifetime::Permanent);
            set(&mut sim, "shutdown", Some("1"), Lifetime::Transient);
            sim.power_off("n1");
            sim.pass_time(2_000);
            assert!(sim.events.contains(&What::NodeLost { node: "n1".into(), clean: true }));
            // Something else makes another plan; playing it panics if anything is started a second time.
            standby(&mut sim, "n3");
            sim.play();
            assert_eq!(on(&sim, "n1"), before, "{case}");
            sim.boot("n1", 2);
            sim.play();
            sim.configure_as(&with_options(&[fencing]));
            set(&mut sim, "maintenance", None, Lifetime::Permanent);
            assert_eq!(on(&sim, "n1"), before, "{case}");
            sim.assert_equal_states();
        }
    }
}

fn have_fenced(sim: &mut Sim, node: &str) {
    sim.propose(Command::SetAttribute {
        node: node.into(),
        name: "terminate".into(),
        value: Some("true".into()),
        lifetime: Lifetime::Transient,
    });
}

/// Under Pacemaker, `stonith_admin` asks the fencer, which knows of no maintenance.
#[test]
fn an_operator_has_a_node_fenced_in_maintenance_mode() {
    let maintenance =
        r#"<nvpair id="mm" name="maintenance-mode" value="true"/></cluster_property_set>"#;
    let mut sim = converged();
    sim.upgrade();
    sim.play();
    sim.configure_as(&CIB.replacen("</cluster_property_set>", maintenance, 1));
    sim.play();
    let before = sim.services.clone();
    have_fenced(&mut sim, "n1");
    sim.play();
    assert!(!sim.leading().cluster().nodes()["n1"].online);
    assert!(on(&sim, "n1").is_empty());
    let elsewhere = sim.services.iter().all(|service| before.contains(service));
    assert!(elsewhere, "nothing is started in maintenance mode: {:?}", sim.services);
    sim.configure_as(CIB);
    sim.play();
    assert!(sim.services.len() > before.len() / 2, "what ran on n1 is recovered");
    sim.assert_equal_states();
}

/// Hours later, it would be a surprise.
#[test]
fn a_node_whose_requested_fencing_failed_is_not_fenced_later() {
    let once = r#"<nvpair id="ma" name="stonith-max-attempts" value="1"/></cluster_property_set>"#;
    let mut sim = converged();
    sim.upgrade();
    sim.configure_as(&CIB.replacen("</cluster_property_set>", once, 1));
    sim.play();
    have_fenced(&mut sim, "n1");
    for _ in 0..2 {
        while sim.play_one_but("n1") {}
        let (node, order) = sim.fencing_of("n1").expect("it is to be fenced");
        sim.end(&node, &order, 1);
        sim.pass_time(1_100);
    }
    sim.play();
    set_standby(&mut sim, "n3", "off");
    for _ in 0..20 {
        sim.play();
        sim.pass_time(1_100);
    }
    assert!(sim.leading().cluster().nodes()["n1"].online);
    assert_eq!(sim.leading().cluster().fencings().iter().count(), 2);
    assert_eq!(sim.services.len(), 9);
}

/// The history of a migration back and forth is not to be mixed up with the next migration.
#[test]
fn a_resource_that_was_sent_to_a_node_again_and_does_not_stay_is_stopped_there() {
    let cib = r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config>
        <cluster_property_set id="o"><nvpair id="f" name="fencing-enabled" value="false"/>
        </cluster_property_set></crm_config><nodes><node id="1" uname="n1"/>
        <node id="2" uname="n2"/><node id="3" uname="n3"/></nodes><resources>
        <primitive id="vm" class="ocf" provider="lockstep" type="Dummy"><meta_attributes id="m">
        <nvpair id="a" name="allow-migrate" value="true"/></meta_attributes></primitive>
        </resources><constraints>
        <rsc_location id="l1" rsc="vm" node="n1" score="200"/>
        <rsc_location id="l2" rsc="vm" node="n2" score="100"/>
        </constraints></configuration><status/></cib>"#;
    let mut sim = Sim::with(vec![Arc::new(Engine) as Arc<dyn Policy>; 3]);
    sim.elect(0);
    sim.configure_as(cib);
    for node in ["n1", "n2", "n3"] {
        sim.boot(node, 1);
    }
    sim.play();
    for value in ["on", "off"] {
        sim.pass_time(2_000);
        set_standby(&mut sim, "n1", value);
        sim.play();
    }
    sim.pass_time(2_000);
    standby(&mut sim, "n1");
    sim.pass_time(2_000);
    set_standby(&mut sim, "n1", "off");
    let before = sim.planned();
    assert!(sim.play_one(), "it is sent to n2 again");
    assert_eq!(sim.planned(), before, "it arrives there first");
    assert!(sim.play_one());
    assert_eq!(sim.planned(), before + 1, "it is to stay, after all");
    let transition = sim.leading().cluster().transition().unwrap();
    let actions = transition.graph.synapses.iter().map(|s| &s.action);
    let stops = actions.filter(|action| action.task == "stop");
    let nodes = stops.filter_map(|action| Some(action.node.as_ref()?.name.as_str()));
    assert_eq!(nodes.collect::<BTreeSet<_>>(), BTreeSet::from(["n1", "n2"]));
}

/// Agents look for that, and plans are made without it.
#[test]
fn who_asks_is_told_what_is_under_way() {
    let mut sim = converged();
    standby(&mut sim, "n1");
    while !sim.runs("start") {
        assert!(sim.play_one(), "something starts elsewhere");
    }
    let cluster = sim.leading().cluster();
    let pending = |cib: &Document| {
        let entries = cib.subtree(cib.root()).filter(|e| cib.name(*e) == "lrm_rsc_op");
        let open = entries.filter(|e| cib.attr(*e, "op-status") == Some("-1"));
        let told = open.map(|e| {
            let [id, task, code, call] =
                ["id", "operation", "rc-code", "call-id"].map(|name| cib.attr(e, name).unwrap());
            assert_eq!((code, call), ("193", "-1"), "{id}");
            assert!(!id.contains("failure"), "{id}");
            task.to_owned()
        });
        told.collect::<Vec<_>>()
    };
    assert!(pending(cluster.cib()).is_empty());
    let cib = cluster.cib_with_pending();
    assert!(pending(&cib).contains(&"start".to_owned()));
    let planned = Engine.plan(&cib, 9, Timestamp::utc(2_000));
    planned.expect("it is a CIB like others");
    // Nothing is when all is done.
    sim.play();
    assert!(pending(&sim.leading().cluster().cib_with_pending()).is_empty());
}
