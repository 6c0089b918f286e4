//! Services whose links or file systems have faults, with the real engine.

use crate::cluster::command::Command;
use crate::cluster::nodes::prerequisites::{CONDITIONS, Condition, Prerequisite, Question};
use crate::controller::testing::Sim;
use crate::controller::testing::loops::runs_on;

/// The group of `disk` and `web` prefers n1 to n2, and n2 to n3.
const CIB: &str = r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">
        <nvpair id="f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config><nodes/><resources>
        <group id="site"><primitive id="disk" class="ocf" provider="lockstep" type="Dummy"/>
        <primitive id="web" class="ocf" provider="lockstep" type="Dummy">
          <operations><op id="op" name="monitor" interval="10s"/></operations>
        </primitive></group></resources><constraints>
        <rsc_location id="a" rsc="site" node="n1" score="9"/><rsc_location id="b" rsc="site" node="n2" score="5"/>
        </constraints></configuration></cib>"#;

fn serving(xml: &str) -> Sim {
    let mut sim = Sim::machines(3);
    sim.configure_as(xml);
    sim.run(8_000);
    sim.forget_operations();
    sim
}

/// Lets n1, n2 and n3 answer, with a letter for each of `web` and `disk`: `w`ell, `f`aulty, or `?` for no answer.
fn answer(sim: &mut Sim, answers: [&str; 3]) {
    // The node with the first fault is the last one to report it.
    for (number, letters) in (1..4).zip(answers).rev() {
        let given = ["web", "disk"].into_iter().zip(letters.chars()).filter(|(_, it)| *it != '?');
        let conditions = Vec::from_iter(given.map(|(resource, letter)| {
            let prerequisite = Prerequisite::Folder { path: "/srv".into(), device: None };
            let question = Question { resource: resource.to_owned(), prerequisite };
            Condition { question, fault: (letter == 'f').then(|| "it is broken".to_owned()) }
        }));
        let (node, name) = (format!("n{number}"), CONDITIONS.to_owned());
        let value = serde_json::to_string(&conditions).ok();
        sim.commit(Command::HoldAttribute { node, name, value, delay_ms: None });
    }
    sim.run(5_000);
}

#[test]
fn a_service_only_leaves_a_faulty_node_for_one_that_is_well() {
    for (answers, place) in [
        (["f", "w", "w"], "n2"),
        (["f", "?", "w"], "n3"),
        (["f", "f", "w"], "n3"),
        (["f", "f", "f"], "n1"),
        (["f", "?", "?"], "n1"),
        (["?", "f", "w"], "n1"),
        (["fw", "wf", "ff"], "n1"),
    ] {
        let mut sim = serving(CIB);
        answer(&mut sim, answers);
        assert_eq!(runs_on(&sim, "web"), [place], "{answers:?}");
        let stops = sim.operations(0).iter().filter(|it| it.starts_with("stop")).count();
        assert_eq!(stops, if place == "n1" { 0 } else { 2 }, "{answers:?}");
    }
}

#[test]
fn a_service_stays_if_it_may_not_move_or_its_operator_says_so() {
    let pinned = r#"<rsc_location id="c" rsc="disk" node="n2" score="-INFINITY"/>
        <rsc_location id="d" rsc="disk" node="n3" score="-INFINITY"/></constraints>"#;
    let unwatched = r#"<meta_attributes id="m"><nvpair id="w" name="lockstep-watch" value="false"/>
        </meta_attributes><operations>"#;
    for (old, new) in [
        ("</constraints>", pinned),
        ("<operations>", unwatched),
        (r#"interval="10s""#, r#"interval="10s" on-fail="block""#),
        ("<nvpair", r#"<nvpair id="p" name="cure-policy" value="warn"/><nvpair"#),
    ] {
        let mut sim = serving(&CIB.replace(old, new));
        answer(&mut sim, ["f", "w", "w"]);
        assert_eq!(runs_on(&sim, "web"), ["n1"], "{new}");
    }
}

#[test]
fn a_service_only_returns_to_a_faulty_node_if_no_other_is_left() {
    let mut sim = serving(CIB);
    answer(&mut sim, ["f", "w", "w"]);
    answer(&mut sim, ["f", "?", "?"]);
    assert_eq!(runs_on(&sim, "web"), ["n2"]);
    for at in [2, 1] {
        sim.set_attribute(at, "standby", "on");
    }
    sim.run(5_000);
    assert_eq!(runs_on(&sim, "web"), ["n1"]);
}

#[test]
fn the_end_of_a_fault_leaves_no_fail_count() {
    let mut sim = serving(CIB);
    answer(&mut sim, ["f", "w", "w"]);
    answer(&mut sim, ["", "", ""]);
    assert_eq!(runs_on(&sim, "web"), ["n1"]);
    assert!(!sim.leading().cluster().cib().to_xml().contains("fail-count"));
}

#[test]
fn a_clone_loses_its_faulty_instance_unless_all_are_faulty() {
    let cloned = CIB.replace("<group id=\"site\">", "<clone id=\"site\"><group id=\"both\">");
    let cloned = cloned.replace("</group>", "</group></clone>");
    for (answers, places) in
        [(["f", "w", "?"], &["n2", "n3"][..]), (["f", "f", "f"], &["n1", "n2", "n3"])]
    {
        let mut sim = serving(&cloned);
        answer(&mut sim, answers);
        assert_eq!(runs_on(&sim, "web"), places, "{answers:?}");
    }
}
