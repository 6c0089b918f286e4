//! Tests `no-quorum-policy` on the node n4, which has no controller, with real cores and the real engine.

use crate::cluster::command::Command;
use crate::controller::Input;
use crate::controller::testing::Sim;

const WORKER: usize = 3;
/// Long enough for the policy, in milliseconds.
const AWHILE_MS: u64 = 20_000;
const CONNECTION: &str = r#"<primitive id="n4" class="ocf" provider="pacemaker" type="remote"/>"#;

/// A group of `db` and `web` on n4.
fn cib(option: (&str, &str), web: &str, others: &str) -> Command {
    let (name, value) = option;
    let nodes = (1..=3).map(|id| format!(r#"<node id="{id}" uname="n{id}"/>"#));
    let nodes = String::from_iter(nodes);
    let cib = format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">
        <nvpair id="f" name="fencing-enabled" value="false"/><nvpair id="q" name="{name}" value="{value}"/>
        </cluster_property_set></crm_config><nodes>{nodes}</nodes><resources>{others}<group id="shop">
        <primitive id="db" class="ocf" provider="p" type="T"><operations>
        <op id="m" name="monitor" interval="60s"/></operations></primitive>
        <primitive id="web" class="ocf" provider="p" type="T">{web}</primitive></group></resources>
        <constraints><rsc_location id="l" rsc="shop" node="n4" score="INFINITY"/></constraints></configuration></cib>"#
    );
    Command::ReplaceConfig { expected: None, cib: cib.into() }
}

const STOP: (&str, &str) = ("no-quorum-policy", "stop");

/// Three controllers, of which n3 leads.
fn running(others: &str) -> Sim {
    let mut sim = Sim::machines(3);
    sim.commit(cib(STOP, "", others));
    sim.add_worker();
    sim.run(AWHILE_MS);
    assert_eq!(services(&sim), ["db", "web"]);
    sim.forget_operations();
    sim
}

fn services(sim: &Sim) -> Vec<&str> {
    let here = sim.services.iter().filter(|(node, _)| node == "n4");
    here.map(|(_, service)| service.as_str()).collect()
}

#[test]
fn a_worker_or_remote_node_stops_its_services_in_order_and_gets_them_back() {
    for others in ["", CONNECTION] {
        let mut sim = running(others);
        sim.cut_power(&[1, 2]);
        sim.run(AWHILE_MS);
        assert_eq!(sim.operations(WORKER), ["stop web", "stop db"], "{others}");
        assert_eq!(sim.fence_reasons, [""; 0]);
        (1..3).for_each(|at| sim.boot_machine(at));
        sim.run(AWHILE_MS);
        assert_eq!(services(&sim), ["db", "web"], "{others}");
    }
}

#[test]
fn a_worker_keeps_what_the_configuration_lets_run() {
    let unmanaged = r#"<meta_attributes id="w"><nvpair id="u" name="is-managed" value="false"/></meta_attributes>"#;
    for (option, web) in [
        (("no-quorum-policy", "freeze"), ""),
        (("no-quorum-policy", "ignore"), ""),
        (("maintenance-mode", "true"), ""),
        (STOP, unmanaged),
    ] {
        let mut sim = running("");
        sim.commit(cib(option, web, ""));
        sim.run(AWHILE_MS);
        sim.cut_power(&[1, 2]);
        sim.run(AWHILE_MS);
        assert_eq!(services(&sim), ["db", "web"], "{option:?} {web}");
    }
}

#[test]
fn a_worker_keeps_its_services_while_all_controllers_restart() {
    let failure = |sim: &mut Sim| sim.cut_power(&[0, 1, 2]);
    let in_turn = |sim: &mut Sim| {
        for at in [2, 1, 0] {
            sim.stop_machine(at);
            sim.run(AWHILE_MS);
        }
    };
    for end in [failure, in_turn] as [fn(&mut Sim); 2] {
        let mut sim = running("");
        end(&mut sim);
        for at in 0..3 {
            sim.run(AWHILE_MS);
            sim.revive(at);
        }
        sim.run(AWHILE_MS);
        assert!(sim.operations(WORKER).iter().all(|it| !it.starts_with("stop")));
    }
}

#[test]
fn a_controller_that_is_cut_off_leaves_a_worker_alone_that_has_had_a_leader_since() {
    let mut sim = running("");
    sim.disconnect(|controller, node| controller == 0 && ["n2", "n3"].contains(&node));
    sim.deliver(0, Input::Quorum { has: false });
    sim.run(AWHILE_MS);
    sim.cut_power(&[1, 2]);
    sim.run(AWHILE_MS);
    assert_eq!(services(&sim), ["db", "web"]);
}
