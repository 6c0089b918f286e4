//! An executor that is ended and started again, while its machine and its services keep running.

use lockstep_daemon::host::config::Timers;

use crate::harness::machines::{Machines, Setup, pair};

fn setup() -> Setup<'static> {
    let timers = Timers { silence_ms: 60_000, ..Timers::with_node_lost_ms(60_000) };
    Setup { timers, ..Setup::new(&["n1", "w1"], "w1") }
}

fn restart_executor(machines: &mut Machines) {
    machines.kill("w1");
    machines.until_node("w1", |node| !node.connected);
    machines.start("w1");
    machines.until_node("w1", |node| node.connected);
}

/// Restarts the executor of w1, and checks that no service notices.
#[track_caller]
fn assert_restart_is_harmless(machines: &mut Machines) {
    machines.settle();
    let calls = machines.calls();
    restart_executor(machines);
    // The plan for a new resource only finishes after the new executor has joined.
    machines.ok("lockstep resource create canary ocf:lockstep:Dummy");
    machines.settle();
    assert_eq!(machines.calls(), calls);
    machines.ok("lockstep resource delete canary --force");
}

#[test]
fn a_restart_of_the_executor_changes_nothing_for_services() {
    let mut setup = setup();
    let promotable = pair("pair", "promotable", "true") + &pair("pair", "clone-max", "1");
    setup.resources += &format!(
        r#"<clone id="pair"><meta_attributes id="pair-meta">{promotable}</meta_attributes>
        <primitive id="replica" class="ocf" provider="test" type="service"/></clone>"#
    );
    setup.constraints =
        r#"<rsc_location id="home" rsc="db" node="w1" score="10" resource-discovery="never"/>
        <rsc_location id="pair-on-w1" rsc="pair" node="w1" score="100"/>"#
            .into();
    let mut machines = Machines::running(&setup);
    machines.until("grep 'promote replica on w1' calls");

    // No probe would find db on w1, and only its stickiness keeps it there.
    machines.ok("lockstep resource update db --option resource-stickiness=100");
    machines.ok("lockstep constraint location db n1 --score 50");
    assert_restart_is_harmless(&mut machines);
    assert_eq!(machines.db_hosts(), ["w1"]);

    machines.ok("lockstep option set enable-startup-probes=false");
    assert_restart_is_harmless(&mut machines);
    machines.ok("lockstep option unset enable-startup-probes");

    machines.ok("crm_attribute --node w1 --name standby --update on --lifetime reboot");
    machines.until_db_runs_on(&["n1"]);
    assert_restart_is_harmless(&mut machines);
    machines.prints("lockstep node list", "standby");
}

#[test]
fn a_restart_of_the_executor_does_not_cancel_the_fencing_after_a_failed_stop() {
    let mut machines = Machines::running(&setup());
    machines.ok("touch w1/stop-fails; lockstep resource ban db w1");
    machines.until("grep 'stop db on w1' calls");
    machines.until_fencing_fails("w1");

    // From now on, a probe would say that db has stopped.
    machines.ok("rm w1/db.runs");
    restart_executor(&mut machines);
    machines.ok("stonith_admin --history w1 --cleanup");
    machines.until_fencing_fails("w1");
    assert!(machines.db_hosts().is_empty(), "{}", machines.calls());

    machines.wire("w1");
    machines.until_db_runs_on(&["n1"]);
    assert!(machines.is_fenced("w1"));
}

#[test]
fn an_executor_that_is_told_to_end_finishes_its_action_first() {
    let machines =
        Machines::running(&Setup { timers: setup().timers, ..Setup::new(&["n1"], "n1") });
    machines.ok("touch n1/stop-hangs; lockstep resource disable db");
    machines.until("grep 'stop db on n1' calls");
    let (calls, executor) = (machines.calls(), machines.executor("n1").id);
    machines.ok(&format!("kill {executor}"));
    machines.until("grep 'ending after the actions' n1/executor.log");
    machines.ok("rm n1/stop-hangs");
    machines.until(&format!("! kill -0 {executor}"));
    machines.settle();
    assert_eq!(machines.calls(), calls);
    assert!(machines.db_hosts().is_empty());
}

#[test]
fn an_executor_that_ends_while_its_node_leaves_is_replaced() {
    let mut machines =
        Machines::running(&Setup { timers: setup().timers, ..Setup::new(&["n1"], "n1") });
    machines.ok("touch n1/stop-hangs");
    machines.signal("n1", "TERM");
    machines.until("grep 'stop db on n1' calls");
    machines.executor("n1").kill();
    machines.ok("rm n1/stop-hangs");
    assert_eq!(machines.exit_code("n1"), Some(0), "{}", machines.log("n1"));
    assert!(machines.db_hosts().is_empty());
}
