//! Tests the recovery of a guest whose host or target is fenced during its migration, with the real engine.

use crate::cluster::command::Command;
use crate::controller::testing::Sim;
use crate::controller::testing::loops::{fencings, runs_on, upgraded};
use crate::orders::Outcome;

pub(in crate::cluster::migrations) const STORAGE: &str =
    r#"<primitive id="device" class="stonith" type="fence_scsi">HOSTS UNFENCES</primitive>"#;
pub(in crate::cluster::migrations) const POWER: &str =
    r#"<primitive id="device" class="stonith" type="fence_ipmilan">HOSTS</primitive>"#;

pub(in crate::cluster::migrations) fn cib(device: &str, preferred: &str) -> String {
    let set = |kind: &str, name: &str, value: &str| {
        format!(
            r#"<{kind} id="{kind}"><nvpair id="{name}" name="{name}" value="{value}"/></{kind}>"#
        )
    };
    let device = device
        .replace("HOSTS", &set("instance_attributes", "pcmk_host_list", "n1 n2 n3"))
        .replace("UNFENCES", &set("meta_attributes", "provides", "unfencing"));
    format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
          {device}
          <primitive id="vm" class="ocf" provider="lockstep" type="Dummy">
            <meta_attributes id="m"><nvpair id="a" name="allow-migrate" value="true"/></meta_attributes>
          </primitive></resources>
        <constraints><rsc_location id="l" rsc="vm" node="{preferred}" score="100"/></constraints>
        </configuration><status/></cib>"#
    )
}

/// n2 is sending the guest to n3.
pub(in crate::cluster::migrations) fn migrating(device: &str) -> Sim {
    let mut sim = upgraded(&cib(device, "n2"));
    sim.play_but("");
    sim.configure_as(&cib(device, "n3"));
    sim.play_but("migrate_to vm");
    assert!(sim.runs("migrate_to"));
    sim
}

/// n2 is fenced meanwhile, and then the guest belongs on this node.
fn with_lost_source(device: &str, preferred: &str) -> Sim {
    let mut sim = migrating(device);
    sim.configure_as(&cib(device, preferred));
    sim.power_off("n2");
    sim.play_but("");
    sim
}

fn assert_waits(sim: &Sim) {
    assert_eq!(runs_on(sim, "vm"), [""; 0]);
    assert!(sim.reasons_to_wait().contains("n2 may still complete a migration"));
}

#[test]
fn a_guest_starts_anywhere_once_its_host_is_off() {
    assert_eq!(runs_on(&with_lost_source(POWER, "n1"), "vm"), ["n1"]);
}

#[test]
fn a_guest_starts_on_its_target_although_its_host_has_only_lost_its_storage() {
    assert_eq!(runs_on(&with_lost_source(STORAGE, "n3"), "vm"), ["n3"]);
}

#[test]
fn with_another_agent_or_other_parameters_it_also_waits_on_its_target() {
    let parameter = r#"type="Dummy"><instance_attributes id="v"><nvpair id="n" name="name" value="new"/></instance_attributes>"#;
    for changed in [r#"type="Other">"#, parameter] {
        let mut sim = migrating(STORAGE);
        sim.configure_as(&cib(STORAGE, "n3").replace(r#"type="Dummy">"#, changed));
        sim.power_off("n2");
        sim.play_but("");
        assert_waits(&sim);
    }
}

#[test]
fn elsewhere_it_waits_until_its_host_is_back() {
    let mut sim = with_lost_source(STORAGE, "n1");
    assert_waits(&sim);
    sim.boot("n2", 2);
    sim.play_but("");
    assert_eq!(runs_on(&sim, "vm"), ["n1"]);
}

#[test]
fn it_waits_wherever_the_configuration_says_what_the_device_does() {
    for device in [
        r#"<template id="t" class="stonith" type="fence_scsi">HOSTS</template><primitive id="device" template="t"/>"#,
        r#"<template id="t" class="stonith" type="fence_san">HOSTS UNFENCES</template>
           <primitive id="device" template="t"/>"#,
        r#"<group id="g">UNFENCES<primitive id="device" class="stonith" type="fence_san">HOSTS</primitive></group>"#,
        r#"<clone id="c">UNFENCES<primitive id="device" class="stonith" type="fence_san">HOSTS</primitive></clone>"#,
    ] {
        assert_waits(&with_lost_source(device, "n1"));
    }
}

#[test]
fn a_guest_that_has_arrived_meanwhile_is_found_after_a_confirmation() {
    let mut sim = with_lost_source(STORAGE, "n1");
    sim.services.insert(("n3".into(), "vm".into()));
    sim.propose(sim.leading().cluster().confirmation("n2".into()));
    // A second start would panic.
    sim.play_but("migrate_to vm");
    assert_eq!(runs_on(&sim, "vm"), ["n3"]);
    assert!(sim.runs("migrate_to"), "it is on its way to n1");
}

#[test]
fn it_also_waits_for_an_agent_that_cannot_be_killed() {
    let mut sim = migrating(STORAGE);
    sim.configure_as(&cib(STORAGE, "n1"));
    let is_stuck = |node: &str, resource: &str| node == "n2" && resource == "vm";
    for _ in 0..100 {
        if let Some((node, order, it)) = sim.find_agent(|node, it| is_stuck(node, &it.resource)) {
            sim.end_with(&node, &order, Outcome::unkillable(&it.task, 1));
        } else if !sim.play_one() {
            sim.pass_time(100);
        }
    }
    assert_waits(&sim);
}

/// n3 is fenced meanwhile, and stays away.
fn with_fenced_target() -> Sim {
    let mut sim = migrating(POWER);
    sim.power_off("n3");
    sim.play_but("migrate_to vm");
    assert_eq!((fencings(&sim), sim.runs("migrate_to")), (1, true));
    sim
}

#[test]
fn a_target_is_fenced_again_if_the_migration_ends_after_its_fencing() {
    for is_removed in [false, true] {
        let mut sim = with_fenced_target();
        if is_removed {
            sim.commit(Command::RemoveNode { node: "n3".into() });
        }
        let (node, order, _) = sim.find_agent(|_, it| it.task == "migrate_to").expect("the agent");
        // A second start would panic.
        sim.services.insert(("n3".into(), "vm".into()));
        sim.end(&node, &order, 0);
        sim.play_but("");
        assert_eq!((fencings(&sim), runs_on(&sim, "vm").len()), (2, 1));
        assert_ne!(runs_on(&sim, "vm"), ["n3"]);
        assert_eq!(sim.leading().cluster().nodes().contains_key("n3"), !is_removed);
    }
}

#[test]
fn a_target_is_not_fenced_again_if_the_guest_is_still_on_its_source() {
    let mut sim = with_fenced_target();
    sim.codes.insert("migrate_to vm", 1);
    sim.play_but("");
    assert_eq!((fencings(&sim), runs_on(&sim, "vm")), (1, vec!["n2".to_owned()]));
    assert_eq!(sim.leading().cluster().receivers().count(), 0);
}

#[test]
fn a_target_that_is_back_in_time_is_not_fenced_again() {
    let mut sim = with_fenced_target();
    sim.boot("n3", 2);
    sim.play_but("migrate_to vm");
    sim.codes.insert("migrate_to vm", 1);
    sim.play_but("");
    assert_eq!((fencings(&sim), runs_on(&sim, "vm").len()), (1, 1));
}
