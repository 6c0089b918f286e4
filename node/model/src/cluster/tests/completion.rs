//! Resources without operations, with the real engine.

use std::sync::Arc;

use lockstep_engine::graph::GraphAction;
use lockstep_engine::time::Timestamp;

use crate::cluster::plan::action::{is_probe, is_unfencing};
use crate::cluster::plan::policy::Policy;
use crate::completion;
use crate::controller::testing::Sim;
use crate::controller::testing::loops::runs_on;
use crate::executor::Input;
use crate::metadata::Metadata;
use crate::orders::Advice;
use crate::policy::Engine;

const CIB: &str = r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">
    <nvpair id="f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config><nodes/>
    <resources>RESOURCES</resources><constraints/><op_defaults/></configuration></cib>"#;
const WEB: &str = r#"<primitive id="web" class="ocf" provider="x" type="y"></primitive>"#;
const PROMOTABLE: &str = r#"<clone id="c"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/>
    </meta_attributes>"#;

fn advice(stop: &str) -> Advice {
    let xml = format!(
        r#"<resource-agent><actions><action name="start" timeout="5s"/><action name="stop" timeout="{stop}"/>
        <action name="monitor" interval="1s" depth="10"/><action name="monitor" interval="2s"/></actions></resource-agent>"#
    );
    completion::advice("ocf:x:y".parse().unwrap(), &Metadata::parse(xml.as_bytes()).unwrap())
}

fn serving(cib: &str) -> Sim {
    let mut sim = Sim::machines(3);
    sim.configure_as(cib);
    sim.run(8_000);
    sim
}

fn additions(sim: &Sim) -> String {
    let all = completion::additions(sim.leading().cluster().cib(), Timestamp::utc(0));
    all.into_values().flatten().collect::<Vec<_>>().join(", ")
}

/// The operations of all nodes that change something.
fn changes(sim: &Sim) -> Vec<String> {
    let all = (0..3).flat_map(|at| sim.operations(at));
    all.filter(|it| !it.starts_with("monitor") && !it.starts_with("probe")).collect()
}

#[test]
fn a_running_service_gets_a_monitor_without_a_restart_and_is_recovered() {
    let mut sim = serving(&CIB.replace("RESOURCES", WEB));
    sim.forget_operations();
    sim.step_node("n2", Input::Advised(advice("2min")));
    sim.run(5_000);
    assert_eq!(changes(&sim), [""; 0]);
    sim.services.clear();
    sim.run(5_000);
    assert_eq!(runs_on(&sim, "web").len(), 1);
    sim.assert_equal_states();
}

#[test]
fn a_one_shot_action_runs_once_also_across_a_maintenance_and_a_new_leader() {
    let cib = CIB.replace("RESOURCES", WEB);
    let in_maintenance =
        cib.replace("<nvpair", r#"<nvpair id="m" name="maintenance-mode" value="true"/><nvpair"#);
    let mut sim = Sim::machines(3);
    sim.codes.insert("monitor web", 7);
    sim.step_node("n1", Input::Advised(advice("2min")));
    for cib in [&cib, &in_maintenance, &cib] {
        sim.configure_as(cib);
        sim.run(10_000);
    }
    sim.crash(0);
    sim.revive(0);
    sim.run(20_000);
    assert!(additions(&sim).contains("monitor"));
    assert_eq!(changes(&sim), ["start web"]);
    let missed = |sim: &Sim| completion::never_found(sim.leading().cluster().cib()).count();
    assert_eq!(missed(&sim), 1);
    sim.codes.clear();
    sim.run(5_000);
    assert_eq!(missed(&sim), 0);
}

#[test]
fn a_service_that_was_found_once_is_missed_after_a_maintenance() {
    let cib = CIB.replace("RESOURCES", WEB);
    let mut sim = serving(&cib);
    sim.step_node("n1", Input::Advised(advice("2min")));
    sim.run(3_000);
    sim.configure_as(
        &cib.replace("<nvpair", r#"<nvpair id="m" name="maintenance-mode" value="true"/><nvpair"#),
    );
    sim.run(3_000);
    sim.services.clear();
    sim.configure_as(&cib);
    sim.run(5_000);
    assert_eq!(runs_on(&sim, "web").len(), 1);
}

#[test]
fn what_an_operator_has_set_stays() {
    let with = |inside: &str| WEB.replace("</primitive>", &format!("{inside}</primitive>"));
    let op =
        |settings: &str| with(&format!(r#"<operations><op id="op" {settings}/></operations>"#));
    let promotable = |inside: &str| format!("{PROMOTABLE}{inside}</clone>");
    let unmanaged = r#"<meta_attributes id="m"><nvpair id="u" name="is-managed" value="false"/></meta_attributes>"#;
    let default = r#"<op_defaults><meta_attributes id="d"><nvpair id="t" name="timeout" value="9s"/></meta_attributes></op_defaults>"#;
    let (monitor, stop) = ("a monitor every 2 s", "120 s for stop");
    let plain = |resources: &str| CIB.replace("RESOURCES", resources);
    for (cib, expected) in [
        (plain(WEB), format!("{monitor}, {stop}")),
        (plain(WEB).replace("<op_defaults/>", default), monitor.into()),
        (plain(&op(r#"name="stop" interval="0" timeout="10s""#)), monitor.into()),
        (plain(&op(r#"name="monitor" interval="1h""#)), stop.into()),
        (plain(&op(r#"name="monitor" interval="5s" enabled="false""#)), stop.into()),
        (plain(&op(r#"name="monitor" interval="0""#)), stop.into()),
        (plain(&with(unmanaged)), stop.into()),
        (
            plain(&promotable(&op(r#"name="monitor" interval="2s""#))),
            format!("a monitor of the primary every 3 s, {stop}"),
        ),
        (plain(&promotable(&WEB.replace(r#""y""#, r#""redis""#))), "notify=true".into()),
    ] {
        let mut sim = serving(&cib);
        sim.step_node("n1", Input::Advised(advice("2min")));
        sim.run(1_000);
        assert_eq!(additions(&sim), expected, "{cib}");
    }
}

#[test]
fn the_former_agent_has_its_own_time_to_stop() {
    let cib = CIB.replace("RESOURCES", WEB);
    let mut sim = serving(&cib);
    sim.step_node("n1", Input::Advised(advice("2min")));
    sim.run(1_000);
    sim.configure_as(&cib.replace(r#"type="y""#, r#"type="z""#));
    while !sim.runs("stop") {
        assert!(sim.play_one());
    }
    let stop = sim.find_agent(|_, it| it.task == "stop").unwrap().2;
    assert_eq!((&*stop.agent.kind, stop.timeout_ms), ("y", 120_000));
}

#[test]
fn an_own_device_unfences_if_its_agent_asks_for_that() {
    let device = r#"<primitive id="san" class="stonith" type="fence_own"/>"#;
    for (automatic, expected) in [("1", "provides=unfencing"), ("0", "")] {
        let mut sim = serving(&CIB.replace("RESOURCES", device));
        let xml = format!(
            r#"<resource-agent><actions><action name="on" automatic="{automatic}"/>
            <action name="monitor" interval="1s"/></actions></resource-agent>"#
        );
        let metadata = Metadata::parse(xml.as_bytes()).unwrap();
        sim.step_node(
            "n1",
            Input::Advised(completion::advice("fence_own".parse().unwrap(), &metadata)),
        );
        sim.run(1_000);
        assert_eq!(additions(&sim), expected);
    }
}

#[test]
fn the_advice_stays_with_the_node_that_gave_it_first() {
    let mut sim = serving(&CIB.replace("RESOURCES", WEB));
    for (node, stop, expected) in
        [("n1", "2min", 120), ("n2", "1min", 120), ("n1", "3min", 180), ("n1", "99h", 86_400)]
    {
        sim.step_node(node, Input::Advised(advice(stop)));
        sim.run(1_000);
        assert!(
            additions(&sim).ends_with(&format!("{expected} s for stop")),
            "{}",
            additions(&sim)
        );
    }
}

#[test]
fn a_known_storage_device_unfences_each_node_and_restarts_nothing() {
    let device = |kind: &str| {
        format!(
            r#"<primitive id="{kind}" class="stonith" type="{kind}"><instance_attributes id="{kind}-i">
            <nvpair id="{kind}-l" name="pcmk_host_list" value="n1 n2 n3"/></instance_attributes></primitive>{WEB}"#
        )
    };
    let cib = |kind| CIB.replace("false", "true").replace("RESOURCES", &device(kind));
    let mut sim = Sim::with(vec![Arc::new(Engine) as Arc<dyn Policy>; 3]);
    sim.elect(0);
    sim.configure_as(&cib("fence_x"));
    sim.upgrade();
    for node in ["n1", "n2", "n3"] {
        sim.boot(node, 1);
    }
    sim.play();
    sim.configure_as(&cib("fence_scsi"));
    assert_eq!(sim.play_failing(|_, it| it.resource == "web" && it.task == "stop"), 0);
    sim.power_off("n3");
    sim.pass_time(1_100);
    sim.play();
    sim.boot("n3", 2);
    sim.pass_time(1_100);
    sim.play();
    let of = |node: &str| {
        let all = sim.leading().cluster().fencings().iter().filter(|it| it.target == node);
        Vec::from_iter(all.map(|it| it.action.clone()))
    };
    assert_eq!([of("n1"), of("n2"), of("n3")], [&["on"][..], &["on"], &["on", "reboot", "on"]]);
}

#[test]
fn no_probe_waits_for_an_unfencing_that_the_configuration_does_not_ask_for() {
    let device = r#"<primitive id="san" class="stonith" type="fence_scsi"/>"#;
    let mut sim = Sim::with(vec![Arc::new(Engine) as Arc<dyn Policy>; 3]);
    sim.elect(0);
    sim.configure_as(&CIB.replace("false", "true").replace("RESOURCES", &format!("{device}{WEB}")));
    sim.upgrade();
    for node in ["n1", "n2", "n3"] {
        sim.boot(node, 1);
    }
    let all = &sim.leading().cluster().transition().unwrap().graph.synapses;
    let waits_for_unfencing = |is_meant: fn(&GraphAction) -> bool| {
        let mut inputs = all.iter().filter(|it| is_meant(&it.action)).flat_map(|it| &it.inputs);
        inputs.any(|at| is_unfencing(&all[*at as usize].action))
    };
    assert!(all.iter().any(|it| is_probe(&it.action)) && !waits_for_unfencing(is_probe));
    assert!(waits_for_unfencing(|it| it.task == "start"));
}
