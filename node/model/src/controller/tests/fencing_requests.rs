//! Requests to fence a node call a device, whatever the node's state is, and have a result.

use super::*;
use crate::cluster::attributes::{SHUTDOWN, TERMINATE};
use crate::cluster::command::PowerAction;
use crate::controller::testing::loops::{
    CIB, fencings, is_online, runs_on, settled, started, upgraded,
};

fn set(sim: &mut Sim, name: &str, value: &str) {
    let (node, name, value) = ("n3".into(), name.into(), Some(value.into()));
    sim.propose(Command::SetAttribute { node, name, value, lifetime: Lifetime::Transient });
}

fn with_option(name: &str, value: &str) -> Sim {
    let mut sim = settled();
    let pair = format!(r#"<nvpair id="x" name="{name}" value="{value}"/><nvpair id="f""#);
    sim.configure_as(&CIB.replace(r#"<nvpair id="f""#, &pair));
    sim.play();
    sim
}

fn left() -> Sim {
    let mut sim = settled();
    set(&mut sim, SHUTDOWN, "1000");
    sim.play();
    sim.power_off("n3");
    assert!(!is_online(&sim, "n3") && fencings(&sim) == 0);
    sim
}

fn fenced() -> Sim {
    let mut sim = settled();
    sim.power_off("n3");
    sim.pass_time(1_100);
    sim.play();
    sim
}

fn never_seen() -> Sim {
    let mut sim = started(&CIB.replace(r#"<node id="3" uname="n3"/>"#, ""));
    sim.play();
    let cib = CIB
        .replace("</nodes>", r#"<node id="4" uname="n4"/></nodes>"#)
        .replace("n1 n2 n3", "n1 n2 n3 n4")
        .replace(
            r#"<nvpair id="f""#,
            r#"<nvpair id="x" name="startup-fencing" value="false"/><nvpair id="f""#,
        );
    sim.configure_as(&cib);
    sim.play();
    sim
}

/// Clusters in which the named node is in different states.
fn states() -> Vec<(&'static str, &'static str, Sim)> {
    vec![
        ("online", "n3", settled()),
        ("left in order", "n3", left()),
        ("fenced", "n3", fenced()),
        ("never seen", "n4", never_seen()),
        ("maintenance mode", "n3", with_option("maintenance-mode", "true")),
        ("fencing disabled", "n3", with_option("fencing-enabled", "false")),
    ]
}

fn result(sim: &Sim, node: &str) -> Option<bool> {
    let cluster = sim.leading().cluster();
    let ended = cluster.request_result(node).filter(|_| !cluster.is_fencing_requested(node));
    ended.map(|result| result.succeeded)
}

#[test]
fn a_device_is_called_once_with_the_requested_action_whatever_the_state_is() {
    for (state, node, mut sim) in states() {
        let before = fencings(&sim);
        sim.propose(Command::Fence { node: node.into(), action: Some(PowerAction::Off) });
        assert!(sim.fencing_of(node).is_some() && result(&sim, node).is_none(), "{state}");
        sim.play();
        assert_eq!((result(&sim, node), fencings(&sim)), (Some(true), before + 1), "{state}");
        let latest = sim.leading().cluster().fencings().iter().next_back().unwrap();
        assert_eq!(latest.action, "off", "{state}");
        assert!(state == "maintenance mode" || runs_on(&sim, "web").len() == 1, "{state}");
        sim.assert_equal_states();
    }
}

#[test]
fn a_request_fails_when_each_other_node_has_tried_and_leaves_nothing_behind() {
    for (state, node, mut sim) in states() {
        let before = sim.services.clone();
        sim.propose(Command::Fence { node: node.into(), action: None });
        let mut tried = Vec::new();
        for _ in 0..30 {
            if let Some((by, order)) = sim.fencing_of(node) {
                sim.end(&by, &order, 1);
                tried.push(by);
            }
            sim.pass_time(1_000);
        }
        let others = ["n1", "n2", "n3"].into_iter().filter(|other| *other != node);
        assert_eq!(tried, Vec::from_iter(others), "{state}");
        assert_eq!(result(&sim, node), Some(false), "{state}");
        sim.play();
        assert_eq!(sim.services, before, "{state}");
        assert_eq!(sim.leading().cluster().failed_fencings().len(), 0, "{state}");
    }
}

#[test]
fn the_attribute_terminate_fences_a_node_that_has_left() {
    let mut sim = left();
    set(&mut sim, TERMINATE, "true");
    assert!(sim.runs("fence"));
}

#[test]
fn no_attribute_saves_a_lost_node_from_its_fencing() {
    let names = [SHUTDOWN, TERMINATE, "standby", "maintenance", "resource-discovery-enabled"];
    let pairs = names.iter().flat_map(|name| ["true", "false", "1000"].map(|value| (*name, value)));
    let mut unfenced = Vec::new();
    for (name, value) in pairs {
        for lifetime in [Lifetime::Transient, Lifetime::Permanent] {
            // No service is known to run on n2. One that is would get the node fenced by itself.
            let mut sim = settled();
            sim.power_off("n2");
            sim.pass_time(1_100);
            let (node, value) = ("n2".into(), Some(value.into()));
            let set = Command::SetAttribute { node, name: name.into(), value, lifetime };
            sim.propose(set.clone());
            let (by, order) = sim.fencing_of("n2").unwrap();
            sim.end(&by, &order, 1);
            sim.pass_time(5_000);
            sim.play();
            if status::is_expected(sim.leading().cluster().cib(), "n2") {
                unfenced.push(set);
            }
        }
    }
    assert_eq!(unfenced, []);
}

#[test]
fn a_request_outlasts_the_return_of_its_target() {
    let mut sim = left();
    sim.propose(Command::Fence { node: "n3".into(), action: None });
    let (by, order) = sim.fencing_of("n3").unwrap();
    sim.end(&by, &order, 1);
    sim.boot("n3", 2);
    sim.play();
    assert_eq!(result(&sim, "n3"), Some(true));
    assert!(!is_online(&sim, "n3"));
}

#[test]
fn a_result_after_the_return_of_its_target_only_fulfils_an_earlier_request() {
    for is_asked_again in [false, true] {
        let mut sim = upgraded(CIB);
        sim.play();
        let request = Command::Fence { node: "n2".into(), action: None };
        sim.propose(request.clone());
        let (by, order) = sim.fencing_of("n2").unwrap();
        sim.power_off("n2");
        sim.boot("n2", 2);
        // Only a leader that has booted with the target lets it join so early.
        sim.commit_node_up("n2", sim.leading().cluster().nodes()["n2"].journal, 2);
        assert!(is_online(&sim, "n2"));
        if is_asked_again {
            sim.propose(request);
        }
        sim.end(&by, &order, 0);
        sim.play();
        assert_eq!(result(&sim, "n2"), Some(true));
        assert_eq!(fencings(&sim), 1 + usize::from(is_asked_again));
        assert_eq!(is_online(&sim, "n2"), !is_asked_again);
    }
}

#[test]
fn requests_never_hold_a_node() {
    let mut sim = settled();
    for incarnation in 2..7 {
        sim.propose(Command::Fence { node: "n3".into(), action: None });
        sim.play();
        sim.boot("n3", incarnation);
        sim.play();
        assert!(is_online(&sim, "n3"));
    }
}
