//! Faults around one service: it never runs twice, and it comes back.

use lockstep_daemon::host::config::Timers;

use crate::harness::machines::{DB, Machines, Setup, pair};
use crate::harness::{ensure, wait_for};

const MONITOR: &str = r#"<op id="often" name="monitor" interval="1s"/>"#;

fn service(id: &str, children: &str) -> String {
    format!(
        r#"<primitive id="{id}" class="ocf" provider="test" type="service">{children}</primitive>"#
    )
}

fn with_db(nodes: &'static [&'static str], db: &str) -> Setup<'static> {
    let mut setup = Setup::new(nodes, "n1");
    setup.resources = setup.resources.replace(DB, db);
    setup
}

/// Returns once a plan has started a new resource, so the cluster has had its chance to act on everything before.
fn await_later_plan(machines: &Machines) {
    machines.until("lockstep resource create canary ocf:lockstep:Dummy");
    machines.until("lockstep resource list | grep 'canary .*started'");
}

#[test]
fn a_monitor_that_waits_for_hours_delays_no_recovery() {
    let nightly = r#"<op id="nightly" name="monitor" interval="24h" start-delay="6h"/>"#;
    let db = service("db", &format!("<operations>{MONITOR}{nightly}</operations>"));
    let machines = Machines::running(&with_db(&["n1"], &db));
    machines.until_db_runs_on(&["n1"]);
    machines.ok("rm n1/db.runs");
    machines.until_db_runs_on(&["n1"]);
}

#[test]
fn a_failed_probe_of_the_primary_gets_no_replica_promoted() {
    let probe =
        r#"<operations><op id="probe" name="monitor" interval="0" on-fail="block"/></operations>"#;
    let promotable = pair("pair", "promotable", "true");
    let clone = format!(
        r#"<clone id="pair"><meta_attributes id="pair-meta">{promotable}</meta_attributes>{}</clone>"#,
        service("db", probe)
    );
    let mut setup = with_db(&["n1", "w1"], &clone);
    setup.constraints.clear();
    let machines = Machines::running(&setup);
    machines.until("grep promoted */db.runs");
    machines.settle();
    let calls = machines.calls();
    machines.ok(r#"touch "$(dirname "$(grep -l promoted */db.runs)")/probe-fails""#);
    machines.ok("lockstep resource refresh db");
    machines.until("lockstep resource list | grep -i 'db .*failed'");
    await_later_plan(&machines);
    assert_eq!(machines.calls(), calls);
}

#[test]
fn the_old_service_of_a_worker_that_is_put_back_to_a_snapshot_is_stopped() {
    let timers = Timers { silence_ms: 60_000, ..Timers::with_node_lost_ms(60_000) };
    let mut machines = Machines::running(&Setup { timers, ..Setup::new(&["n1", "w1"], "w1") });
    machines.until_db_runs_on(&["w1"]);
    machines.wire("w1");
    machines.ok("mkdir saved; cp -a w1 saved; lockstep resource ban db w1");
    machines.until_db_runs_on(&["n1"]);
    machines.settle();
    machines.kill("w1");
    machines.ok("rm -r w1; mv saved/w1 .");
    assert_eq!(machines.db_hosts(), ["n1", "w1"]);
    machines.start("w1");
    machines.until_db_runs_on(&["n1"]);
}

#[test]
fn services_start_after_the_controller_is_put_back_behind_the_term_of_a_worker() {
    let mut machines = Machines::running(&Setup::new(&["n1", "w1"], "w1"));
    let restart = |machines: &mut Machines, meanwhile: &str| {
        let executor = machines.executor("n1");
        machines.kill("n1");
        executor.kill();
        machines.until(&format!("! kill -0 {}", executor.id));
        machines.ok(meanwhile);
        machines.start("n1");
        machines.until_node("w1", |node| node.connected);
        machines.until("lockstep resource wait --timeout 10");
    };
    restart(&mut machines, "mkdir saved; cp -a n1 saved");
    restart(&mut machines, "true");
    restart(&mut machines, "true");
    restart(&mut machines, "rm -r n1; mv saved/n1 .");
    await_later_plan(&machines);
    machines.until_db_runs_on(&["w1"]);
}

#[test]
fn a_node_that_cannot_look_for_a_guest_neither_keeps_it_down_nor_is_fenced() {
    let migrates = pair("db", "allow-migrate", "true");
    let children = format!(
        r#"<meta_attributes id="db-meta">{migrates}</meta_attributes><operations>{MONITOR}</operations>"#
    );
    let machines = Machines::running(&with_db(&["n1", "w1"], &service("db", &children)));
    machines.until_db_runs_on(&["n1"]);
    machines.wire("w1");
    machines.ok("touch w1/probe-fails w1/stop-fails; rm n1/db.runs");
    machines.until_db_runs_on(&["n1"]);
    machines.settle();
    assert!(!machines.is_fenced("w1"), "{}", machines.calls());
}

#[test]
fn a_group_member_does_not_stop_under_a_deleted_one() {
    let group = |members: &str| format!(r#"<group id="both">{members}</group>"#);
    let machines =
        Machines::running(&with_db(&["n1", "w1"], &group(&(DB.to_owned() + &service("app", "")))));
    machines.until("test -e n1/app.runs");
    machines.settle();
    machines.ok(": >calls; touch n1/stop-hangs");
    machines.ok(r#"cibadmin --delete --force --xml-text '<primitive id="app"/>'"#);
    machines.until("grep 'stop app on n1' calls");
    let earlier = machines.log("n1").len();
    let news = || machines.log("n1").split_off(earlier);
    machines.ok("lockstep resource move both w1");
    wait_for(|| ensure(news().contains("because the configuration changed"), news));
    // The controller answers after it has sent the first orders of that plan.
    machines.status().unwrap();
    assert!(!news().contains("db_stop_0"));
    machines.ok("rm n1/stop-hangs");
    machines.until_db_runs_on(&["w1"]);
}
