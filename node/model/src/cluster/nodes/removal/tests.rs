//! Tests the removal of nodes in each of their states, and their return.

use super::*;
use crate::cluster::command::Command;
use crate::cluster::testing::{CIB, Rig, Scripted, node_up};
use crate::cluster::{Cluster, Refusal, attributes};

const OLD_KEY: [u8; 32] = [1; 32];
const NEW_KEY: [u8; 32] = [2; 32];
/// The process of n2 in [`Rig::ready`].
const PROCESS: u64 = 20;

fn rig() -> Rig {
    Rig::ready(&Scripted::new(Vec::new()))
}

fn remove(rig: &mut Rig) {
    rig.apply(Command::RemoveNode { node: "n2".into() }).unwrap();
}

fn lose(rig: &mut Rig, clean: bool) {
    rig.apply(Command::NodeLost { node: "n2".into(), incarnation: PROCESS, clean }).unwrap();
}

fn is_forgotten(rig: &Rig) -> bool {
    let cluster = rig.cluster();
    !cluster.cib().to_xml().contains("n2") && !cluster.nodes().contains_key("n2")
}

fn admits(rig: &Rig, key: &[u8; 32], incarnation: u64) -> bool {
    rig.cluster().restriction("n2").is_none_or(|only| only.admits(key, incarnation))
}

#[test]
fn a_removed_node_returns_only_by_a_join_and_with_the_new_key() {
    let mut rig = rig();
    lose(&mut rig, true);
    remove(&mut rig);
    assert!(rig.events.contains(&What::NodeRemoved { node: "n2".into() }));
    assert!(!admits(&rig, &OLD_KEY, PROCESS));
    assert_eq!(rig.apply(node_up("n2", 20, 21)), Err(Refusal::Superseded));
    assert!(is_forgotten(&rig));

    let admission = rig.cluster().admission("n2", NEW_KEY, false).expect("the name is closed");
    rig.apply(admission).unwrap();
    assert!(admits(&rig, &NEW_KEY, 22) && !admits(&rig, &OLD_KEY, 22));
    rig.up("n2", 22);
    assert_eq!(status::node_names(rig.cluster().cib()), ["n1", "n2"]);
}

#[test]
fn a_node_that_is_online_is_shut_down_before_it_is_forgotten() {
    let mut rig = rig();
    remove(&mut rig);
    assert!(attributes::shutdown_asked(rig.cluster().cib(), "n2").is_some());
    assert!(admits(&rig, &OLD_KEY, PROCESS) && !admits(&rig, &OLD_KEY, PROCESS + 1));
    lose(&mut rig, true);
    assert!(is_forgotten(&rig) && !admits(&rig, &OLD_KEY, PROCESS));
}

#[test]
fn a_lost_node_is_fenced_before_it_is_forgotten() {
    let mut rig = rig();
    lose(&mut rig, false);
    remove(&mut rig);
    assert_eq!(rig.cluster().obstacle_to_removal("n2"), Some(Obstacle::Unfenced));
    assert!(status::is_expected(rig.cluster().cib(), "n2") && !admits(&rig, &OLD_KEY, PROCESS));
    rig.apply(Command::ConfirmFenced { node: "n2".into() }).unwrap();
    assert!(is_forgotten(&rig));
}

#[test]
fn without_fencing_a_lost_node_is_forgotten_at_once() {
    let mut rig = rig();
    let off = r#"<crm_config><cluster_property_set id="o">
        <nvpair id="f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>"#;
    let cib = CIB.replace("<crm_config/>", off).into_bytes();
    rig.apply(Command::ReplaceConfig { expected: None, cib }).unwrap();
    lose(&mut rig, false);
    remove(&mut rig);
    assert!(is_forgotten(&rig));
}

#[test]
fn neither_an_old_configuration_nor_a_snapshot_undoes_a_removal() {
    let mut rig = rig();
    lose(&mut rig, true);
    remove(&mut rig);
    rig.apply(Command::ReplaceConfig { expected: None, cib: CIB.into() }).unwrap();
    let restored = Cluster::restore("test", &rig.cluster().snapshot(), Scripted::new(Vec::new()));
    assert_eq!(restored.unwrap().restriction("n2"), Some(Restriction::Closed));
    remove(&mut rig);
    assert!(is_forgotten(&rig));
}

#[test]
fn only_a_replacement_restricts_a_name_that_was_never_removed() {
    let rig = rig();
    assert_eq!(rig.cluster().admission("n2", NEW_KEY, false), None);
    assert!(rig.cluster().admission("n2", NEW_KEY, true).is_some());
}

#[test]
fn only_the_present_machine_of_a_known_node_may_renew_an_expired_certificate() {
    let mut rig = rig();
    let recognition = |rig: &Rig, key| rig.cluster().recognition("n2", key);
    assert_eq!(rig.cluster().recognition("n9", OLD_KEY), Recognition::Unknown);
    assert_eq!(recognition(&rig, OLD_KEY), Recognition::Known);
    remove(&mut rig);
    assert_eq!(recognition(&rig, OLD_KEY), Recognition::Leaving);
    lose(&mut rig, true);
    assert_eq!(recognition(&rig, OLD_KEY), Recognition::Removed);
    rig.apply(Command::AdmitNode { node: "n2".into(), key: NEW_KEY }).unwrap();
    assert_eq!(recognition(&rig, OLD_KEY), Recognition::Removed);
    assert_eq!(recognition(&rig, NEW_KEY), Recognition::Known);
}
