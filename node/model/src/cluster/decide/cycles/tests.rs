//! Lets each change of a node meet each change of its services in one plan, with the real engine.

use crate::cluster::command::{Cleanup, Command};
use crate::controller::testing::Sim;
use crate::controller::testing::loops::{runs_on, upgraded};
use crate::sample::Sample;

/// The services run on the remote node n4, whose connection n1 holds. Changes replace the comments.
const CIB: &str = r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">
    <nvpair id="delay" name="transition-delay" value="200ms"/></cluster_property_set></crm_config><nodes/><resources>
    <primitive id="device" class="stonith" type="fence_scsi">
      <meta_attributes id="m"><nvpair id="p" name="provides" value="unfencing"/></meta_attributes>
      <instance_attributes id="i"><nvpair id="v" name="devices" value="/a"/></instance_attributes></primitive>
    <primitive id="n4" class="ocf" provider="pacemaker" type="remote"><!--n4-->
      <operations><op id="n4-monitor" name="monitor" interval="5s"/></operations></primitive>
    <group id="g"><primitive id="a" class="ocf" provider="lockstep" type="Dummy"><!--a--></primitive><!--member-->
      <primitive id="b" class="ocf" provider="lockstep" type="Dummy"/></group>
    <primitive id="c" class="ocf" provider="lockstep" type="Dummy"/>
    <primitive id="d" class="ocf" provider="lockstep" type="Dummy"><!--d--></primitive>
    <clone id="db"><meta_attributes id="dbm"><nvpair id="db1" name="promotable" value="true"/>
      <nvpair id="db2" name="notify" value="true"/></meta_attributes>
      <primitive id="e" class="ocf" provider="lockstep" type="Stateful"><operations>
        <op id="e1" name="monitor" interval="7s"/><op id="e2" name="monitor" interval="8s" role="Promoted"/>
      </operations></primitive></clone></resources><constraints>
    <rsc_location id="l5" rsc="db" role="Promoted" node="n4" score="10"/>
    <rsc_location id="l1" rsc="n4" node="n1" score="10"/><rsc_location id="l2" rsc="device" node="n3" score="10"/>
    <rsc_location id="l3" rsc="g" node="n4" score="10"/><rsc_location id="l4" rsc="c" node="n4" score="10"/>
    <rsc_location id="l6" rsc="d" node="n4" score="10"/><rsc_order id="order" first="g" then="c"/></constraints></configuration><status/></cib>"#;

#[derive(Clone, Copy, Debug)]
enum Change {
    Edit(&'static str, &'static str),
    Refresh(&'static str),
    Fail(&'static str, &'static str),
    Lose(&'static str),
}

use Change::{Edit, Fail, Lose, Refresh};

const OF_NODE: [Change; 6] = [
    Edit(r#"rsc="n4" node="n1""#, r#"rsc="n4" node="n2""#),
    Edit(
        "<!--n4-->",
        r#"<instance_attributes id="x"><nvpair id="x1" name="port" value="1"/></instance_attributes>"#,
    ),
    Edit(r#""/a""#, r#""/b""#),
    Refresh("n4"),
    Fail("n4", "n1"),
    Lose("n1"),
];

const REMOVE_D: [Change; 2] = [
    Edit(r#"<rsc_location id="l6" rsc="d" node="n4" score="10"/>"#, ""),
    Edit(
        r#"<primitive id="d" class="ocf" provider="lockstep" type="Dummy"><!--d--></primitive>"#,
        "",
    ),
];

const OF_SERVICES: [&[Change]; 16] = [
    &REMOVE_D,
    &[Fail("d", "n4"), REMOVE_D[0], REMOVE_D[1]],
    &[Refresh("d"), REMOVE_D[0], REMOVE_D[1]],
    &[Edit(r#"type="Dummy"><!--d-->"#, r#"type="Stateful">"#)],
    &[
        Fail("d", "n4"),
        Edit(
            "<!--d-->",
            r#"<instance_attributes id="z"><nvpair id="z1" name="z" value="1"/></instance_attributes>"#,
        ),
    ],
    &[Edit(r#"role="Promoted" node="n4""#, r#"role="Promoted" node="n3""#)],
    &[Edit(r#"role="Promoted" node="n4" score="10""#, r#"node="n4" score="-INFINITY""#)],
    &[Fail("e", "n4")],
    &[Refresh("a")],
    &[Refresh("b")],
    &[Refresh("c"), Fail("a", "n4")],
    &[Edit(
        "<!--member-->",
        r#"<primitive id="new" class="ocf" provider="lockstep" type="Dummy"/>"#,
    )],
    &[Edit(
        "<!--a-->",
        r#"<instance_attributes id="y"><nvpair id="y1" name="y" value="1"/></instance_attributes>"#,
    )],
    &[Edit(r#"rsc="g" node="n4""#, r#"rsc="g" node="n3""#)],
    &[Edit(r#"rsc="g" node="n4""#, r#"rsc="g" node="n3""#), Refresh("c")],
    &[Fail("b", "n4")],
];

fn after<'c>(changes: impl Iterator<Item = &'c Change>) -> Sim {
    let mut cib = CIB.to_owned();
    let mut sim = upgraded(&cib);
    sim.boot("n4", 1);
    sim.play_but("");
    assert_eq!(runs_on(&sim, "c"), ["n4"]);
    assert!(sim.promoted.contains(&("n4".into(), "e".into())));
    for change in changes {
        match *change {
            Edit(from, to) => {
                assert!(cib.contains(from), "{from}");
                cib = cib.replace(from, to);
                sim.configure_as(&cib);
            }
            Refresh(resource) => {
                let resource = Some(resource.to_owned());
                let what = Cleanup { resource, everything: true, ..Cleanup::default() };
                sim.propose(Command::Cleanup { what });
            }
            Fail(resource, node) => {
                sim.propose(Command::Fail { node: node.into(), resource: resource.into() })
            }
            Lose(node) => sim.power_off(node),
        }
    }
    sim.play_but("");
    sim
}

#[test]
fn no_two_changes_make_actions_wait_for_each_other() {
    combine_changes(Sample::one_in(13));
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_no_two_changes_make_actions_wait_for_each_other() {
    combine_changes(Sample::ALL);
}

fn combine_changes(mut sample: Sample) {
    let mut stuck = Vec::new();
    for of_node in OF_NODE {
        for of_services in sample.of(OF_SERVICES) {
            let sim = after([&of_node].into_iter().chain(of_services));
            let plan = sim.leading().cluster().transition().expect("a plan");
            let open = Vec::from_iter(plan.open_actions().map(|(_, action)| &action.key));
            let places = ["a", "b", "c"].map(|service| runs_on(&sim, service));
            if !open.is_empty() || places.iter().any(|nodes| nodes.len() != 1) {
                stuck.push(format!("{of_node:?}, {of_services:?}: {places:?}, {open:?}"));
            }
        }
    }
    assert!(stuck.is_empty(), "{}", stuck.join("\n"));
}
