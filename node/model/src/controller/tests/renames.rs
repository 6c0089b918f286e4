//! A service keeps running, and stays on record, while it gets another name.

use std::sync::Arc;

use super::*;
use crate::cluster::plan::policy::Policy;
use crate::cluster::{Refusal, attributes};
use crate::edit::rename::Names;
use crate::policy::Engine;

/// `db` prefers n1. The rule only matches the name `shy`.
const CIB: &str = r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
<resources><primitive id="power" class="stonith" type="fence_x"/>
<primitive id="db" class="ocf" provider="x" type="Db">
<operations><op id="m" name="monitor" interval="1s"/></operations></primitive></resources>
<constraints><rsc_location id="home" rsc="db" node="n1" score="100"/>
<rsc_location id="rule" rsc-pattern="shy" node="n1" score="-INFINITY"/></constraints>
</configuration><status/></cib>"#;

fn running() -> Sim {
    let mut sim = Sim::with(vec![Arc::new(Engine) as Arc<dyn Policy>; 3]);
    sim.elect(0);
    sim.configure_as(CIB);
    for node in ["n1", "n2", "n3"] {
        sim.boot(node, 1);
    }
    sim.upgrade();
    settle(&mut sim);
    assert_eq!(places(&sim), ["db on n1"]);
    sim
}

fn settle(sim: &mut Sim) {
    for _ in 0..40 {
        sim.play();
        sim.pass_time(200);
    }
    sim.play();
}

fn places(sim: &Sim) -> Vec<String> {
    let services = sim.services.iter().filter(|(_, name)| name != "power");
    services.map(|(node, name)| format!("{name} on {node}")).collect()
}

fn check(sim: &Sim, new: &str) -> Result<BTreeMap<String, u64>, Refusal> {
    sim.leading().cluster().check_rename(&Names::from([("db".into(), new.into())]))
}

/// Renames `db` to `pg`. Its agent finds the service under any name.
fn rename(sim: &mut Sim, tried: BTreeMap<String, u64>) {
    let runs = sim.services.remove(&("n1".into(), "db".into()));
    sim.services.extend(runs.then(|| ("n1".into(), "pg".into())));
    sim.commit(Command::Rename {
        expected: None,
        names: [("db".into(), "pg".into())].into(),
        tried,
    });
}

/// The actions of the service that were planned since the event with this number.
fn actions(sim: &Sim, since: usize) -> Vec<&str> {
    let done = sim.events[since..].iter().filter_map(|event| match event {
        What::Done { key, .. } if !key.starts_with("power") => Some(key.as_str()),
        _ => None,
    });
    done.collect()
}

#[test]
fn only_the_monitor_begins_again_and_the_failures_move_along() {
    let mut sim = running();
    sim.commit(Command::Fail { node: "n1".into(), resource: "db".into() });
    settle(&mut sim);
    let (since, tried) = (sim.events.len(), check(&sim, "pg").unwrap());
    assert_eq!(Vec::from_iter(tried.keys()), ["n1"]);
    rename(&mut sim, tried);
    settle(&mut sim);
    assert_eq!(actions(&sim, since), ["pg_monitor_1000"]);
    let cib = sim.leading().cluster().cib();
    assert_eq!(attributes::transient(cib, "n1", "fail-count-pg#asyncmon_0"), Some("1"));
    assert!(!cib.to_xml().contains("db_"), "{}", cib.to_xml());

    // A restarted executor would report a service that it still holds as db, and that would be stopped.
    sim.disconnect(|_, node| node == "n1");
    sim.restart_executor("n1", 2);
    settle(&mut sim);
    assert_eq!(actions(&sim, since), ["pg_monitor_1000"; 2]);
    assert_eq!(places(&sim), ["pg on n1"]);
    sim.assert_equal_states();
    assert_eq!(sim.replay_log().cluster().cib().to_xml(), sim.leading().cluster().cib().to_xml());
}

#[test]
fn an_executor_that_misses_the_rename_follows_after_its_restart() {
    let mut sim = running();
    let (since, tried) = (sim.events.len(), check(&sim, "pg").unwrap());
    sim.disconnect(|_, node| node == "n1");
    rename(&mut sim, tried);
    let cluster = sim.leading().cluster();
    let restored = Cluster::restore("test", &cluster.snapshot(), Arc::new(Engine)).unwrap();
    assert!(restored.nodes.has_open_rename("n1"));
    sim.restart_executor("n1", 2);
    settle(&mut sim);
    assert_eq!(actions(&sim, since), ["pg_monitor_1000"]);
    assert_eq!(places(&sim), ["pg on n1"]);
}

#[test]
fn a_rename_is_refused_while_it_is_not_safe() {
    let mut sim = running();
    let why = |sim: &Sim, new| check(sim, new).unwrap_err().to_string();
    assert!(why(&sim, "shy").contains("the new name would lead to the st"));

    let (names, epoch) = ([("db".into(), "pg".into())].into(), sim.leading().cluster().epoch());
    sim.commit(Command::Rename { expected: None, names, tried: BTreeMap::new() });
    assert_eq!(sim.leading().cluster().epoch(), epoch, "n1 has not tried the name");

    sim.commit(Command::Fail { node: "n1".into(), resource: "db".into() });
    sim.play_but("stop db");
    assert!(why(&sim, "pg").contains("has yet to end"), "{}", why(&sim, "pg"));
    settle(&mut sim);

    sim.disconnect(|_, node| node == "n3");
    sim.pass_time(500);
    sim.play_but("fence power");
    assert!(why(&sim, "pg").contains("n3 does not answer"), "{}", why(&sim, "pg"));
}
