//! Services that keep failing under the defaults of a new cluster, with the real engine.

use lockstep_engine::parse::{Document, Limits};

use crate::cluster::nodes::cure_policy::CurePolicy;
use crate::cluster::status::failures;
use crate::controller::testing::Sim;
use crate::controller::testing::loops::runs_on;
use crate::edit;
use crate::executor::Input;

/// Time after which the failures of a new cluster expire, in milliseconds.
const EXPIRY_MS: u64 = 310_000;

/// `web` prefers n1 to n2, and n2 to n3.
fn serving(change: impl FnOnce(&mut Document)) -> Sim {
    let xml = r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">
        <nvpair id="f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config><nodes/><resources>
        <primitive id="web" class="ocf" provider="lockstep" type="Dummy">
          <operations><op id="op" name="monitor" interval="10s"/></operations>
        </primitive></resources><constraints>
        <rsc_location id="a" rsc="web" node="n1" score="9"/><rsc_location id="b" rsc="web" node="n2" score="5"/>
        </constraints></configuration></cib>"#;
    let mut cib = Document::parse(xml.as_bytes(), &Limits::default()).unwrap();
    edit::defaults::preset_failures(&mut cib);
    change(&mut cib);
    let mut sim = Sim::machines(3);
    sim.configure_as(&cib.to_xml());
    sim.run(8_000);
    assert_eq!(runs_on(&sim, "web"), ["n1"]);
    sim
}

fn own(name: &'static str, value: &'static str) -> impl FnOnce(&mut Document) {
    move |cib| edit::meta::set(cib, edit::resource(cib, "web").unwrap(), name, value)
}

/// Lets `web` fail up to this many times. Returns the numbers of the nodes on which it has failed.
fn fail(sim: &mut Sim, times: usize) -> String {
    let mut places = String::new();
    while let Some(node) = runs_on(sim, "web").pop().filter(|_| places.len() < times) {
        let (resource, failure) = ("web".to_owned(), Some("it answers 503".to_owned()));
        sim.step_node(&node, Input::Checked { resource, failure });
        sim.run(12_000);
        places.push_str(&node[1..]);
    }
    places
}

/// Lets a start fail on n1, so that `web` moves to n2.
fn fail_start(sim: &mut Sim) {
    sim.codes.insert("start web on n1", 1);
    fail(sim, 1);
    sim.codes.clear();
    assert_eq!(runs_on(sim, "web"), ["n2"]);
}

#[test]
fn the_pauses_of_a_crashing_service_go_on_after_its_move() {
    let mut sim = serving(own("migration-threshold", "3"));
    assert_eq!(fail(&mut sim, 3), "111");
    let (resource, failure) = ("web".to_owned(), Some("it answers 503".to_owned()));
    sim.step_node("n2", Input::Checked { resource, failure });
    sim.run(1_000);
    assert_eq!(sim.leading().repeated()[0].pause_s, 2);
}

#[test]
fn only_the_threshold_of_an_operator_bans_the_last_node() {
    assert_eq!(fail(&mut serving(|_| {}), 12), "111222333333");
    assert_eq!(fail(&mut serving(own("migration-threshold", "3")), 12), "111222333");
    let other_default = |cib: &mut Document| edit::defaults::set(cib, "migration-threshold", "2");
    assert_eq!(fail(&mut serving(other_default), 12), "112233");
}

#[test]
fn a_service_returns_to_a_node_that_it_has_left_if_it_needs_that_and_then_stays() {
    let mut sim = serving(|_| {});
    fail(&mut sim, 3);
    for (standby, place) in [("on", "n1"), ("off", "n1")] {
        for at in [2, 1] {
            sim.set_attribute(at, "standby", standby);
        }
        sim.run(3_000);
        assert_eq!(runs_on(&sim, "web"), [place], "{standby}");
    }
    assert_eq!(fail(&mut sim, 2), "12");
}

#[test]
fn only_the_failure_timeout_of_an_operator_moves_a_running_service() {
    let crash = |sim: &mut Sim| drop(fail(sim, 3));
    for (leave, timeout, place) in [
        (fail_start as fn(&mut Sim), None, "n2"),
        (crash, None, "n2"),
        (fail_start, Some("5min"), "n1"),
    ] {
        let mut sim =
            serving(|cib| timeout.into_iter().for_each(|it| own("failure-timeout", it)(cib)));
        leave(&mut sim);
        sim.run(EXPIRY_MS);
        assert_eq!(runs_on(&sim, "web"), [place], "{timeout:?}");
    }
}

#[test]
fn a_failed_start_expires_as_soon_as_the_service_needs_its_node() {
    let mut sim = serving(|_| {});
    fail_start(&mut sim);
    sim.run(EXPIRY_MS);
    for at in [2, 1] {
        sim.set_attribute(at, "standby", "on");
    }
    sim.run(3_000);
    assert_eq!(runs_on(&sim, "web"), ["n1"]);
    assert_eq!(failures::total(sim.leading().cluster().cib(), "n1", "web"), 0);
}

#[test]
fn a_service_does_not_move_while_the_cures_only_warn() {
    let mut sim = serving(|cib| edit::option::set(cib, CurePolicy::OPTION, "warn"));
    assert_eq!(fail(&mut sim, 5), "11111");
    sim.set_attribute(0, crate::cluster::nodes::unsteady::UNSTEADY, "true");
    sim.forget_operations();
    sim.run(3_000);
    assert_eq!(runs_on(&sim, "web"), ["n1"]);
    assert!(sim.operations(0).iter().all(|it| !it.contains("stop")));
}
