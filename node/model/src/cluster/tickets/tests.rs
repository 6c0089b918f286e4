//! Restarts the machines of a site that has a ticket, with the real engine.

use super::*;
use crate::cluster::command::Command;
use crate::controller::testing::Sim;
use crate::controller::testing::loops::runs_on;

/// Longer than a starting cluster waits for a missing node, in milliseconds.
const SETTLES_MS: u64 = 30_000;

fn configure(sim: &mut Sim, is_managed: bool) {
    sim.configure_as(&format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">
        <nvpair id="m" name="maintenance-mode" value="{}"/></cluster_property_set></crm_config><nodes/><resources>
        <primitive id="power" class="stonith" type="fence_x"/>
        <group id="g"><primitive id="db" class="ocf" provider="lockstep" type="Dummy"/></group></resources>
        <constraints><rsc_ticket id="t" rsc="g" ticket="site"/></constraints></configuration></cib>"#, !is_managed
    ));
    sim.run(2_000);
}

fn change(sim: &mut Sim, change: TicketChange) {
    sim.commit(Command::Ticket { ticket: "site".to_owned(), change });
    sim.run(SETTLES_MS);
}

fn site() -> Sim {
    let mut sim = Sim::machines(3);
    configure(&mut sim, true);
    change(&mut sim, TicketChange::Grant);
    assert_eq!(runs_on(&sim, "db").len(), 1);
    sim
}

fn stop_all(sim: &mut Sim) {
    (0..3).for_each(|at| sim.stop_machine(at));
    sim.run(SETTLES_MS);
}

#[test]
fn a_site_that_has_been_down_starts_nothing_before_a_new_grant() {
    let ends: [fn(&mut Sim); 2] = [stop_all, |sim| sim.cut_power(&[0, 1, 2])];
    for end in ends {
        for returning in [&[0, 1, 2][..], &[0, 1], &[2, 1], &[2, 0]] {
            let mut sim = site();
            end(&mut sim);
            sim.forget_operations();
            returning.iter().for_each(|at| sim.boot_machine(*at));
            sim.run(SETTLES_MS);
            let operations = Vec::from_iter((0..3).flat_map(|at| sim.operations(at)));
            assert!(operations.iter().all(|it| it != "start db"), "{returning:?}");
            change(&mut sim, TicketChange::Grant);
            assert_eq!(runs_on(&sim, "db").len(), 1, "{returning:?}");
        }
    }
}

#[test]
fn a_grant_counts_that_comes_before_the_first_plan_after_the_outage() {
    let mut sim = site();
    sim.cut_power(&[0, 1, 2]);
    let planned = |sim: &Sim| sim.leading().cluster().planned();
    (0..2).for_each(|at| sim.boot_machine(at));
    let before = planned(&sim);
    sim.run(400);
    assert_eq!(planned(&sim), before, "the leader waits for n3");
    change(&mut sim, TicketChange::Grant);
    assert_eq!(runs_on(&sim, "db").len(), 1);
}

#[test]
fn a_ticket_outlasts_restarts_that_leave_one_node_running() {
    let mut sim = site();
    for machines in [&[0][..], &[1], &[2], &[0, 1], &[1, 2]] {
        sim.cut_power(machines);
        machines.iter().for_each(|at| sim.boot_machine(*at));
        sim.run(SETTLES_MS);
        assert_eq!(runs_on(&sim, "db").len(), 1, "{machines:?}");
    }
    sim.assert_equal_states();
}

#[test]
fn after_a_stop_in_maintenance_a_service_only_stays_with_a_new_grant() {
    for is_granted in [true, false] {
        let mut sim = site();
        configure(&mut sim, false);
        stop_all(&mut sim);
        sim.forget_operations();
        (0..3).for_each(|at| sim.boot_machine(at));
        sim.run(SETTLES_MS);
        if is_granted {
            change(&mut sim, TicketChange::Grant);
        }
        configure(&mut sim, true);
        let has_stopped = (0..3).flat_map(|at| sim.operations(at)).any(|it| it == "stop db");
        assert_eq!(has_stopped, !is_granted);
    }
}

#[test]
fn a_service_that_outlasts_its_ticket_is_found() {
    for end in [TicketChange::Standby(true), TicketChange::Revoke, TicketChange::Remove] {
        for is_managed in [true, false] {
            let mut sim = site();
            configure(&mut sim, is_managed);
            change(&mut sim, end.clone());
            let found = Ticketless::in_cib(sim.leading().cluster().cib(), Timestamp::utc(0));
            assert_eq!(found.len(), usize::from(!is_managed), "{end:?}");
        }
    }
}
