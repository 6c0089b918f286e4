//! Attributes that the engine does not get, or not yet.

use super::results::with_plans;
use crate::cluster::command::{Command, Lifetime};
use crate::cluster::event::What;
use crate::cluster::nodes::hidden_attributes;
use crate::cluster::testing::{Rig, graph, node_up};
use crate::cluster::{Refusal, attributes};

fn hold(node: &str, name: &str, value: Option<&str>, delay_ms: Option<u64>) -> Command {
    Command::HoldAttribute {
        node: node.into(),
        name: name.into(),
        value: value.map(str::to_owned),
        delay_ms,
    }
}

fn idle() -> Rig {
    let mut rig = with_plans(vec![graph(&[]), graph(&[])]);
    rig.plan();
    assert_eq!(rig.cluster().wanted(), None);
    rig
}

/// The latest value, and the one that the engine sees.
fn values<'r>(rig: &'r Rig, node: &str, name: &str) -> (Option<&'r str>, Option<&'r str>) {
    let cib = rig.cluster().cib();
    let seen = attributes::transient(cib, node, name);
    (hidden_attributes::latest(cib, node, name), seen)
}

#[test]
fn a_private_value_is_there_for_all_who_ask_and_makes_no_plan() {
    let mut rig = idle();
    rig.apply(hold("n1", "lsn", Some("5"), None)).unwrap();
    assert_eq!(values(&rig, "n1", "lsn"), (Some("5"), None));
    assert_eq!(rig.cluster().wanted(), None);
    let released = Command::ReleaseAttribute { name: "lsn".into() };
    assert_eq!(rig.apply(released), Err(Refusal::Superseded));
    rig.apply(hold("n1", "lsn", None, None)).unwrap();
    assert_eq!(values(&rig, "n1", "lsn"), (None, None));
    let unknown = rig.apply(hold("n9", "lsn", Some("5"), None));
    assert_eq!(unknown, Err(Refusal::UnknownNode("n9".into())));
}

#[test]
fn what_waits_on_several_nodes_makes_one_plan() {
    let mut rig = idle();
    for node in ["n1", "n2"] {
        rig.apply(hold(node, "pingd", Some("0"), Some(5_000))).unwrap();
        assert_eq!(values(&rig, node, "pingd"), (Some("0"), None));
    }
    assert_eq!(rig.cluster().wanted(), None);
    let waiting: Vec<_> = hidden_attributes::delayed(rig.cluster().cib()).collect();
    assert_eq!(waiting, [("pingd", 5_000), ("pingd", 5_000)]);
    let released = Command::ReleaseAttribute { name: "pingd".into() };
    rig.apply(released).unwrap();
    for node in ["n1", "n2"] {
        assert_eq!(values(&rig, node, "pingd"), (Some("0"), Some("0")));
    }
    assert_eq!(rig.cluster().wanted(), Some("attribute pingd changed"));
    let told = |node: &str| What::Attribute {
        node: node.into(),
        name: "pingd".into(),
        value: Some("0".into()),
    };
    assert!(rig.events.ends_with(&[told("n1"), told("n2")]), "{:?}", rig.events);
}

#[test]
fn what_goes_back_in_time_or_is_set_at_once_does_not_wait_any_more() {
    let mut rig = idle();
    let set = |value: &str| Command::SetAttribute {
        node: "n1".into(),
        name: "pingd".into(),
        value: Some(value.into()),
        lifetime: Lifetime::Transient,
    };
    rig.apply(set("100")).unwrap();
    rig.apply(hold("n1", "pingd", Some("0"), Some(5_000))).unwrap();
    rig.apply(hold("n1", "pingd", Some("100"), Some(5_000))).unwrap();
    assert_eq!(hidden_attributes::delayed(rig.cluster().cib()).count(), 0);
    rig.apply(hold("n1", "pingd", None, Some(5_000))).unwrap();
    assert_eq!(values(&rig, "n1", "pingd"), (None, Some("100")));
    rig.apply(set("7")).unwrap();
    assert_eq!(values(&rig, "n1", "pingd"), (Some("7"), Some("7")));
}

#[test]
fn it_ends_with_the_life_of_its_node() {
    let mut rig = idle();
    rig.apply(hold("n1", "lsn", Some("5"), None)).unwrap();
    rig.apply(node_up("n1", 10, 11)).unwrap();
    assert_eq!(values(&rig, "n1", "lsn"), (None, None));
}
