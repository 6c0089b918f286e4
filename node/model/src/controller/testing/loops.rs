//! Clusters with the real engine, in which starts keep failing or a node is fenced whenever it returns.

use std::sync::Arc;

use super::Sim;
use crate::cluster::command::{Cleanup, Command};
use crate::cluster::plan::policy::Policy;
use crate::policy::Engine;

/// A start that fails is tried again on the same node.
pub const CIB: &str = r#"<cib><configuration><crm_config><cluster_property_set id="o">
    <nvpair id="f" name="start-failure-is-fatal" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
    <resources><primitive id="power" class="stonith" type="fence_x">
    <instance_attributes id="i"><nvpair id="l" name="pcmk_host_list" value="n1 n2 n3"/></instance_attributes></primitive>
    <primitive id="db" class="ocf" provider="lockstep" type="Dummy"/>
    <primitive id="web" class="ocf" provider="lockstep" type="Dummy"/></resources>
    <constraints><rsc_location id="p" rsc="power" node="n1" score="100"/>
    <rsc_location id="d" rsc="db" node="n1" score="100"/>
    <rsc_location id="w" rsc="web" node="n3" score="100"/></constraints></configuration><status/></cib>"#;

/// Cleanups by resource and node, and whether each lets n2 in after [`held`].
pub const CLEANUPS: [(Option<&str>, Option<&str>, bool); 6] = [
    (None, None, false),
    (Some("db"), None, false),
    (None, Some("n1"), false),
    (Some("web"), Some("n2"), false),
    (Some("db"), Some("n2"), true),
    (None, Some("n2"), true),
];

/// Three nodes are up, and the first plan has begun.
pub fn started(cib: &str) -> Sim {
    let mut sim = Sim::with(vec![Arc::new(Engine) as Arc<dyn Policy>; 3]);
    sim.elect(0);
    sim.configure_as(cib);
    for node in ["n1", "n2", "n3"] {
        sim.boot(node, 1);
    }
    sim
}

/// The same at the present level. The nodes are up before there is a configuration.
pub fn upgraded(cib: &str) -> Sim {
    let mut sim = Sim::with(vec![Arc::new(Engine) as Arc<dyn Policy>; 3]);
    sim.elect(0);
    sim.upgrade();
    for node in ["n1", "n2", "n3"] {
        sim.boot(node, 1);
    }
    sim.configure_as(cib);
    sim
}

pub fn settled() -> Sim {
    let mut sim = started(CIB);
    sim.play();
    sim
}

pub fn runs_on(sim: &Sim, resource: &str) -> Vec<String> {
    let running = sim.services.iter().filter(|(_, name)| name == resource);
    running.map(|(node, _)| node.clone()).collect()
}

pub fn is_online(sim: &Sim, node: &str) -> bool {
    sim.leading().cluster().nodes()[node].online
}

pub fn fencings(sim: &Sim) -> usize {
    sim.leading().cluster().fencings().iter().count()
}

pub fn cleanup(resource: Option<&str>, node: Option<&str>) -> Command {
    let (resource, node) = (resource.map(str::to_owned), node.map(str::to_owned));
    Command::Cleanup { what: Cleanup { resource, node, ..Cleanup::default() } }
}

/// Lets the start of `db` fail for this many seconds. Returns the number of attempts.
pub fn fail_starts(sim: &mut Sim, seconds: u64) -> usize {
    let attempts = |_| {
        let failed = sim.play_failing(|_, operation| {
            (&*operation.resource, &*operation.task) == ("db", "start")
        });
        sim.pass_time(1_000);
        failed
    };
    (0..seconds).map(attempts).sum()
}

/// Boots n2, on which `db` can be neither checked nor stopped, like a former primary database.
pub fn boot_broken(sim: &mut Sim, incarnation: u64) {
    sim.boot("n2", incarnation);
    sim.play_failing(|node, operation| (node, &*operation.resource) == ("n2", "db"));
}

/// n2 has lost its power once, and was then fenced three times because of `db`.
pub fn held() -> Sim {
    let mut sim = settled();
    sim.power_off("n2");
    sim.pass_time(1_100);
    sim.play();
    for incarnation in 2..5 {
        assert!(!sim.leading().cluster().is_held("n2"));
        boot_broken(&mut sim, incarnation);
        sim.power_off("n2");
    }
    assert_eq!(fencings(&sim), 4);
    sim
}
