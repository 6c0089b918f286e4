//! Deleted resources stop with their former timeouts, and in their former order.

use super::*;
use crate::controller::testing::loops::runs_on;

const ORDERS: &str =
    r#"<rsc_order id="o1" first="disk" then="db"/><rsc_order id="o2" first="db" then="app"/>"#;
const APART: &str = r#"<rsc_location id="l1" rsc="disk" node="n1" score="9"/>
    <rsc_location id="l2" rsc="db" node="n2" score="9"/><rsc_location id="l3" rsc="app" node="n3" score="9"/>"#;

fn primitives(ids: &[&str]) -> String {
    let primitive = |id: &&str| {
        format!(
            r#"<primitive id="{id}" class="ocf" provider="x" type="Dummy">
            <operations><op id="{id}-s" name="stop" interval="0" timeout="100s"/></operations></primitive>"#
        )
    };
    ids.iter().map(primitive).collect()
}

fn group(ids: &[&str]) -> String {
    format!(r#"<group id="g">{}</group>"#, primitives(ids))
}

fn cib(resources: &str, constraints: &str) -> String {
    format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/>
        <resources><primitive id="power" class="stonith" type="fence_x"/>{resources}</resources>
        <constraints>{constraints}</constraints></configuration></cib>"#
    )
}

fn running(resources: &str, constraints: &str) -> Sim {
    let mut sim = Sim::machines(3);
    sim.configure_as(&cib(resources, constraints));
    sim.run(5_000);
    sim
}

/// Ends the stops one by one. Returns those that were under way at each step.
fn stops(sim: &mut Sim) -> Vec<String> {
    let mut steps = Vec::new();
    while let Some((node, order, stop)) =
        sim.find_agent(|_, it| it.task == "stop" && it.resource != "power")
    {
        assert_eq!(
            (stop.timeout_ms, stop.parameter("CRM_meta_timeout")),
            (100_000, Some("100000"))
        );
        let other = sim.find_agent(|_, it| {
            it.task == "stop" && ![&*stop.resource, "power"].contains(&&*it.resource)
        });
        assert_eq!(other, None, "beside {}", stop.resource);
        steps.push(stop.resource);
        sim.end(&node, &order, 0);
    }
    steps
}

#[test]
fn groups_and_constraints_keep_their_order() {
    let all = ["disk", "db", "app"];
    let unmanaged = r#"<meta_attributes id="m"><nvpair id="u" name="is-managed" value="false"/></meta_attributes></group>"#;
    let (together, apart) = (group(&all), primitives(&all));
    for (resources, constraints, last) in [
        (&together, "", &together),
        (&apart, &*[ORDERS, APART].concat(), &apart),
        (&together, "", &together.replace("</group>", unmanaged)),
    ] {
        let mut sim = running(resources, constraints);
        sim.configure_as(&cib(last, constraints));
        sim.run(1_000);
        sim.configure_as(&cib("", ""));
        assert_eq!(stops(&mut sim), ["app", "db", "disk"], "{last}");
    }
}

#[test]
fn a_service_that_moves_waits_for_its_deleted_user() {
    let mut sim = running(&group(&["disk", "db"]), "");
    let home = runs_on(&sim, "disk").remove(0);
    let ban = format!(r#"<rsc_location id="ban" rsc="g" node="{home}" score="-INFINITY"/>"#);
    sim.configure_as(&cib(&group(&["disk"]), &ban));
    assert_eq!(stops(&mut sim), ["db", "disk"]);
}

#[test]
fn a_service_that_stays_is_not_stopped_for_that() {
    let mut sim = running(&group(&["disk", "db", "app"]), "");
    let home = runs_on(&sim, "db").remove(0);
    let pin = format!(r#"<rsc_location id="pin" rsc="g" node="{home}" score="INFINITY"/>"#);
    sim.configure_as(&cib(&group(&["db"]), &pin));
    assert_eq!(stops(&mut sim), ["app", "disk"]);
}

#[test]
fn a_new_order_that_contradicts_the_former_one_blocks_nothing() {
    let mut sim = running(&group(&["disk", "db", "app"]), "");
    let home = runs_on(&sim, "db").remove(0);
    let ban = format!(r#"<rsc_location id="ban" rsc="g" node="{home}" score="-INFINITY"/>"#);
    sim.configure_as(&cib(&group(&["app", "disk"]), &ban));
    sim.run(5_000);
    assert_eq!(runs_on(&sim, "db"), [""; 0]);
    assert!(
        ["app", "disk"].iter().all(|id| matches!(&runs_on(&sim, id)[..], [node] if *node != home))
    );
}

#[test]
fn a_replacement_starts_after_the_last_stop() {
    let mut sim = running(&group(&["disk", "db"]), "");
    sim.durations_ms.insert("stop", 4_000);
    sim.configure_as(&cib(&group(&["volume", "pg"]), ""));
    sim.run(7_000);
    assert_eq!((runs_on(&sim, "disk").len(), runs_on(&sim, "volume").len()), (1, 0));
    sim.run(3_000);
    assert_eq!((runs_on(&sim, "disk").len(), runs_on(&sim, "pg").len()), (0, 1));
}

#[test]
fn the_next_leader_keeps_the_order() {
    let mut sim = running(&group(&["disk", "db", "app"]), "");
    sim.durations_ms.insert("stop", 60_000);
    sim.configure_as(&cib("", ""));
    sim.elect((sim.leader.unwrap() + 1) % 3);
    sim.run(2_000);
    assert_eq!(stops(&mut sim), ["app", "db", "disk"]);
}

#[test]
fn a_replacement_is_probed_after_the_last_stop() {
    let apart = |ids: &[&str]| primitives(ids);
    for resources in [group, apart] {
        let mut sim = running(&resources(&["disk", "db"]), "");
        sim.durations_ms.insert("stop", 4_000);
        sim.forget_operations();
        sim.configure_as(&cib(&resources(&["volume", "pg"]), ""));
        sim.run(3_000);
        let operations = Vec::from_iter((0..3).flat_map(|node| sim.operations(node)));
        assert!(operations.iter().all(|it| !it.starts_with("probe")), "{operations:?}");
        sim.run(7_000);
        assert_eq!((runs_on(&sim, "volume").len(), runs_on(&sim, "pg").len()), (1, 1));
    }
}

#[test]
fn no_stop_waits_for_a_probe_that_waits_for_it() {
    for ids in [
        ["volume", "db", "app"],
        ["disk", "pg", "app"],
        ["disk", "db", "web"],
        ["volume", "db", "web"],
    ] {
        let mut sim = running(&group(&["disk", "db", "app"]), "");
        let home = runs_on(&sim, "db").remove(0);
        let ban = format!(r#"<rsc_location id="ban" rsc="g" node="{home}" score="-INFINITY"/>"#);
        sim.configure_as(&cib(&group(&ids), &ban));
        sim.run(5_000);
        assert!(
            ids.iter().all(|id| matches!(&runs_on(&sim, id)[..], [node] if *node != home)),
            "{ids:?}"
        );
    }
}

#[test]
fn a_node_without_a_quorum_keeps_the_order() {
    let home = r#"<rsc_location id="home" rsc="g" node="n1" score="100"/>"#;
    let mut sim = running(&group(&["disk", "db", "app"]), home);
    sim.durations_ms.insert("stop", 60_000);
    sim.configure_as(&cib("", ""));
    sim.run(1_000);
    sim.cut_power(&[1, 2]);
    sim.run(10_000);
    let mut steps = Vec::new();
    for _ in 0..4 {
        steps.extend(stops(&mut sim));
        sim.run(1_000);
    }
    // The node repeats the stop that was under way.
    steps.dedup();
    assert_eq!(steps, ["app", "db", "disk"]);
}
