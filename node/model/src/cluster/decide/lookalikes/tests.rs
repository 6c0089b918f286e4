//! Lets each way to leave a service running meet each way to give it another name.

use crate::cluster::attributes::SHUTDOWN;
use crate::cluster::command::{Command, Lifetime};
use crate::controller::testing::Sim;
use crate::edit;

/// The addresses of the resources `a`, `b` and `c`. Only `b` prefers n4.
type Addresses = [Option<u8>; 3];

const AT_FIRST: Addresses = [Some(1), Some(2), None];

/// Changes after which another resource has the address of `b`.
const RENAMINGS: [&[Addresses]; 5] = [
    &[[Some(1), None, Some(2)]],
    &[[Some(2), None, None]],
    &[[Some(2), Some(1), None]],
    &[[Some(1), None, None], [Some(2), None, None]],
    &[[Some(1), Some(8), None], [Some(2), Some(8), None]],
];

const HARMLESS: [&[Addresses]; 4] = [
    &[[Some(3), Some(2), None]],
    &[[Some(3), Some(4), None]],
    &[[Some(1), Some(2), Some(3)]],
    &[[Some(1), None, None], [Some(3), None, None]],
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Host {
    Worker,
    Remote,
    Guest,
}

/// A node that is in maintenance, and then leaves. n3 holds the connection to n4.
const DEPARTURES: [(Host, usize); 4] =
    [(Host::Worker, 3), (Host::Remote, 3), (Host::Remote, 2), (Host::Guest, 2)];

fn cib(host: Host, addresses: Addresses) -> String {
    let primitive = |(id, address): (&str, Option<u8>)| {
        Some(format!(
            r#"<primitive id="{id}" class="ocf" provider="p" type="Address"><instance_attributes id="{id}-i">
            <nvpair id="{id}-ip" name="ip" value="{}"/><nvpair id="{id}-nic" name="nic" value="eth0"/>
            </instance_attributes></primitive>"#,
            address?
        ))
    };
    let services = ["a", "b", "c"].into_iter().zip(addresses).filter_map(primitive);
    let prefers =
        |id, node| format!(r#"<rsc_location id="l{id}" rsc="{id}" node="{node}" score="9"/>"#);
    let (connection, place) = match host {
        Host::Worker => ("", String::new()),
        Host::Remote => (
            r#"<primitive id="n4" class="ocf" provider="pacemaker" type="remote"/>"#,
            prefers("n4", "n3"),
        ),
        Host::Guest => (
            r#"<primitive id="vm" class="ocf" provider="p" type="Dummy"><meta_attributes id="m">
            <nvpair id="r" name="remote-node" value="n4"/></meta_attributes></primitive>"#,
            prefers("vm", "n3"),
        ),
    };
    let home = addresses[1].map(|_| prefers("b", "n4")).unwrap_or_default();
    format!(
        r#"<resources><primitive id="power" class="stonith" type="fence_x"/>{connection}{}</resources>
        <constraints>{place}{home}{}</constraints>"#,
        String::from_iter(services),
        prefers("a", "n1")
    )
}

/// Changes the resources, and keeps the nodes. Returns whether the cluster has accepted that.
fn configure(sim: &mut Sim, host: Host, addresses: Addresses) -> bool {
    configure_as(sim, &cib(host, addresses))
}

fn configure_as(sim: &mut Sim, sections: &str) -> bool {
    let cluster = sim.leading().cluster();
    let (epoch, present) = (cluster.epoch(), cluster.cib());
    let mut nodes = String::new();
    edit::section(present, "nodes").inspect(|section| present.write_xml(*section, &mut nodes));
    sim.configure_as(&format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/>{nodes}{sections}</configuration></cib>"#));
    let is_accepted = sim.leading().cluster().epoch() != epoch;
    sim.run(3_000);
    is_accepted
}

fn in_maintenance(host: Host, at: usize) -> Sim {
    let mut sim = Sim::machines(3);
    configure(&mut sim, host, AT_FIRST);
    sim.add_worker();
    sim.run(5_000);
    assert!(sim.services.contains(&("n4".into(), "b".into())), "{host:?}: {:?}", sim.services);
    let (node, name, value) = (format!("n{}", at + 1), "maintenance".into(), Some("true".into()));
    sim.commit(Command::SetAttribute { node, name, value, lifetime: Lifetime::Permanent });
    sim.run(1_000);
    sim
}

fn departed(host: Host, at: usize) -> Sim {
    let mut sim = in_maintenance(host, at);
    if at == 2 {
        sim.stop_machine(at);
    } else {
        sim.set_attribute(at, SHUTDOWN, "1");
        sim.run(1_000);
        sim.kill_executor(at);
    }
    sim.run(3_000);
    let cluster = sim.leading().cluster();
    assert!(!cluster.nodes.can_answer(&cluster.cib, "n4"), "{host:?} {at}");
    sim
}

#[test]
fn no_resource_takes_over_a_service_that_no_probe_reaches() {
    for (host, at) in DEPARTURES {
        for steps in RENAMINGS {
            let mut sim = departed(host, at);
            let accepted = steps.iter().filter(|step| configure(&mut sim, host, **step)).count();
            assert_eq!(accepted, steps.len() - 1, "{host:?} {at} {steps:?}");
        }
    }
}

#[test]
fn a_rule_about_nodes_hides_no_take_over() {
    let rule = r##"id="a-i"><rule id="r"><expression id="e" attribute="#uname" operation="eq" value="n1"/></rule>"##;
    for (address, is_accepted) in [(2, false), (3, true)] {
        let changed = cib(Host::Worker, [Some(address), None, None]).replace(r#"id="a-i">"#, rule);
        assert_eq!(configure_as(&mut departed(Host::Worker, 3), &changed), is_accepted);
    }
}

#[test]
fn other_changes_are_accepted_meanwhile() {
    for (host, at) in DEPARTURES {
        for steps in HARMLESS {
            for mut sim in [departed(host, at), in_maintenance(host, 3)] {
                let is_accepted = steps.iter().all(|step| configure(&mut sim, host, *step));
                assert!(is_accepted, "{host:?} {at} {steps:?}");
            }
        }
    }
}

#[test]
fn on_a_node_that_answers_only_a_new_resource_may_take_over_an_unmanaged_service() {
    for host in [Host::Worker, Host::Remote, Host::Guest] {
        for steps in RENAMINGS {
            let mut sim = in_maintenance(host, 3);
            sim.forget_operations();
            let is_new = steps[0][2].is_some();
            let is_accepted = steps.iter().all(|step| configure(&mut sim, host, *step));
            let is_probed = sim.operations(3).contains(&"probe c".to_owned());
            assert_eq!((is_accepted, is_probed), (is_new, is_new), "{host:?} {steps:?}");
        }
    }
}

#[test]
fn a_service_keeps_its_parameters_although_its_monitor_misses_it() {
    let unmanaged = r#"<meta_attributes id="u"><nvpair id="um" name="is-managed" value="false"/></meta_attributes>
        <operations><op id="o" name="monitor" interval="1s"/></operations><instance_attributes id="b-i">"#;
    let with = |addresses| {
        cib(Host::Worker, addresses).replace(r#"<instance_attributes id="b-i">"#, unmanaged)
    };
    let mut sim = Sim::machines(3);
    sim.add_worker();
    configure(&mut sim, Host::Worker, AT_FIRST);
    assert!(configure_as(&mut sim, &with(AT_FIRST)));
    sim.codes.insert("monitor b on n4", 7);
    assert!(configure_as(&mut sim, &with([Some(1), Some(8), None])));
    assert!(sim.services.contains(&("n4".into(), "b".into())));
    assert!(!sim.leading().cluster().occupancy().known_services("n4").contains_key("b"));
    assert!(!configure_as(&mut sim, &with([Some(2), Some(8), None])));
}
