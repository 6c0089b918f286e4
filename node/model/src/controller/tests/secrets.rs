//! What a worker learns from its orders.

use super::*;
use crate::cluster::command::Cleanup;
use crate::controller::testing::loops::runs_on;

/// The leader takes n1 for a worker. By its name, that node would be the first choice for a fencing.
fn cluster(home_of_device: &str) -> Sim {
    let mut sim = Sim::machines(4);
    for at in 0..4 {
        sim.deliver(at, Input::VotingNodes { nodes: ["n2", "n3", "n4"].map(str::to_owned).into() });
    }
    sim.configure_as(&format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
        <primitive id="power" class="stonith" type="fence_x"><instance_attributes id="p">
        <nvpair id="p1" name="password" value="Sesame"/></instance_attributes></primitive>
        <primitive id="web" class="ocf" provider="p" type="Dummy"><meta_attributes id="w">
        <nvpair id="w1" name="lockstep-health-check" value="http://web/Sesame"/></meta_attributes></primitive>
        </resources><constraints><rsc_location id="l" rsc="power" node="{home_of_device}" score="100"/>
        </constraints></configuration></cib>"#
    ));
    sim.run(3_000);
    sim
}

fn refresh_of_device() -> Command {
    let resource = Some("power".to_owned());
    Command::Cleanup { what: Cleanup { resource, everything: true, ..Cleanup::default() } }
}

fn knows_a_secret(sim: &Sim, node: &str) -> bool {
    format!("{:?}", sim.journal(node)).contains("Sesame")
}

#[test]
fn a_worker_probes_without_secrets_and_leaves_fencing_to_controllers() {
    let mut sim = cluster("n2");
    assert!(sim.operations(0).contains(&"probe power".to_owned()));
    sim.propose(refresh_of_device());
    sim.run(3_000);
    sim.cut_power(&[2]);
    sim.run(30_000);
    assert!(!sim.leading().cluster().may_run_services("n3"));
    assert!(knows_a_secret(&sim, "n2") && !knows_a_secret(&sim, "n1"));
}

#[test]
fn a_device_without_a_home_runs_on_a_controller() {
    let mut sim = cluster("elsewhere");
    assert_eq!(runs_on(&sim, "power"), ["n2"]);
    sim.set_attribute(1, "standby", "on");
    sim.run(3_000);
    assert_eq!(runs_on(&sim, "power"), ["n3"]);
    assert!(!knows_a_secret(&sim, "n1"));
}

#[test]
fn a_device_that_was_put_on_a_worker_keeps_running_through_a_probe() {
    let mut sim = cluster("n1");
    assert!(knows_a_secret(&sim, "n1"));
    sim.forget_operations();
    sim.propose(refresh_of_device());
    sim.run(3_000);
    assert_eq!(runs_on(&sim, "power"), ["n1"]);
    let mut operations = sim.operations(0);
    operations.dedup();
    assert_eq!(operations, ["probe power"]);
}
