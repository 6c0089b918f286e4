//! Services that fail their health checks, with the real engine.

use crate::controller::testing::Sim;
use crate::controller::testing::loops::runs_on;
use crate::executor::Input;
use crate::orders::NEVER_ANSWERED;

/// `web` runs on n1, and may run on these nodes.
fn serving(threshold: &str, nodes: &[&str]) -> Sim {
    let locations = String::from_iter(nodes.iter().enumerate().map(|(at, node)| {
        format!(r#"<rsc_location id="{node}" rsc="web" node="{node}" score="{}"/>"#, 9 - at)
    }));
    let mut sim = Sim::machines(3);
    sim.configure_as(&format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">
        <nvpair id="f" name="fencing-enabled" value="false"/><nvpair id="s" name="symmetric-cluster" value="false"/>
        </cluster_property_set></crm_config><nodes/><resources>
        <primitive id="web" class="ocf" provider="lockstep" type="Dummy">
          <meta_attributes id="m"><nvpair id="t" name="migration-threshold" value="{threshold}"/></meta_attributes>
          <operations><op id="op" name="monitor" interval="10s"/></operations>
        </primitive></resources><constraints>{locations}</constraints></configuration></cib>"#
    ));
    sim.run(8_000);
    assert_eq!(runs_on(&sim, "web"), ["n1"]);
    sim
}

#[test]
fn a_service_that_never_answers_leaves_at_once_if_it_may_and_can() {
    for (reason, threshold, nodes, place) in [
        (NEVER_ANSWERED, "3", &["n1", "n2"][..], "n2"),
        ("it answers 503", "3", &["n1", "n2"], "n1"),
        (NEVER_ANSWERED, "INFINITY", &["n1", "n2"], "n1"),
        (NEVER_ANSWERED, "0", &["n1", "n2"], "n1"),
        (NEVER_ANSWERED, "3", &["n1"], "n1"),
    ] {
        let mut sim = serving(threshold, nodes);
        sim.forget_operations();
        let (resource, failure) = ("web".to_owned(), Some(reason.to_owned()));
        sim.step_node("n1", Input::Checked { resource, failure });
        sim.run(2_000);
        assert!(sim.operations(0).iter().any(|it| it.contains("stop")), "{:?}", sim.operations(0));
        assert_eq!(runs_on(&sim, "web"), [place], "{reason}, {threshold}, {nodes:?}");
    }
}

#[test]
fn a_cause_that_all_nodes_share_costs_no_attempt() {
    let mut sim = serving("3", &["n1", "n2"]);
    let mut places = Vec::new();
    while let [node] = &runs_on(&sim, "web")[..] {
        let (resource, failure) = ("web".to_owned(), Some(NEVER_ANSWERED.to_owned()));
        sim.step_node(node, Input::Checked { resource, failure });
        sim.run(12_000);
        places.push(node.clone());
        assert!(places.len() < 10, "{places:?}");
    }
    assert_eq!(places, ["n1", "n2", "n2", "n2", "n1", "n1"]);
}
