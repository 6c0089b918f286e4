//! Tests remote nodes and guests, with the real engine.

mod bundles;
mod cleanups;
mod loops;
mod migrations;

use std::collections::BTreeSet;
use std::sync::Arc;

use lockstep_engine::parse::Document;
use lockstep_engine::places;
use lockstep_engine::time::Timestamp;

use crate::cluster::command::{Cleanup, Command, Lifetime};
use crate::cluster::event::What;
use crate::cluster::plan::policy::Policy;
use crate::cluster::{attributes, status};
use crate::controller::testing::Sim;
use crate::controller::testing::loops::{cleanup, upgraded};
use crate::executor::Record;
use crate::operation::{Impossible, Operation};
use crate::orders::Outcome;
use crate::policy::Engine;
use crate::sample::Sample;

/// A service that prefers `n4`, and how `n4` is reached.
fn cib(n4: &str, options: &str) -> String {
    format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration>
        <crm_config><cluster_property_set id="options">{options}</cluster_property_set></crm_config>
        <nodes/>
        <resources>{n4}
          <primitive id="db" class="ocf" provider="lockstep" type="Dummy">
            <operations><op id="db-monitor" name="monitor" interval="2s"/></operations></primitive>
        </resources>
        <constraints><rsc_location id="db-n4" rsc="db" node="n4" score="10"/>
          <rsc_location id="n4-n1" rsc="n4" node="n1" score="10"/></constraints>
        </configuration><status/></cib>"#
    )
}

const REMOTE: &str = r#"
    <primitive id="power" class="stonith" type="fence_story"/>
    <primitive id="n4" class="ocf" provider="pacemaker" type="remote">
      <operations><op id="n4-monitor" name="monitor" interval="5s"/></operations></primitive>"#;

const POWER: &str = r#"<primitive id="power" class="stonith" type="fence_story"/>"#;

const GUEST: &str = r#"<primitive id="vm" class="ocf" provider="lockstep" type="Dummy">
        <meta_attributes id="vm-meta"><nvpair id="vm-node" name="remote-node" value="n4"/></meta_attributes>
        <operations><op id="vm-monitor" name="monitor" interval="2s"/></operations></primitive>"#;

fn cib_with_guest() -> String {
    cib(&format!("{POWER}{GUEST}"), "").replace(r#"rsc="n4" node="n1""#, r#"rsc="vm" node="n1""#)
}

fn with_remote_node() -> Sim {
    let mut sim = upgraded(&cib(REMOTE, ""));
    sim.boot("n4", 1);
    sim.play();
    sim
}

/// n4 has left in order.
fn with_stopped_remote_node() -> Sim {
    let mut sim = with_remote_node();
    set(&mut sim, "n4", attributes::SHUTDOWN, "1");
    sim.power_off("n4");
    sim.pass_time(1_100);
    sim
}

/// Sets a transient attribute, and plays what follows.
fn set(sim: &mut Sim, node: &str, name: &str, value: &str) {
    let (node, name, value) = (node.into(), name.into(), Some(value.into()));
    sim.propose(Command::SetAttribute { node, name, value, lifetime: Lifetime::Transient });
    sim.play();
}

fn runs(sim: &Sim, node: &str, resource: &str) -> bool {
    sim.services.contains(&(node.into(), resource.into()))
}

fn hosts(sim: &Sim, resource: &str) -> Vec<String> {
    let all = sim.services.iter().filter(|(_, what)| what == resource);
    all.map(|(node, _)| node.clone()).collect()
}

fn state(sim: &Sim) -> &Document {
    sim.leading().cluster().cib()
}

fn failed(sim: &Sim, wanted: &str) -> bool {
    let observed = |what: &What| matches!(what, What::Observed { key, .. } if key == wanted);
    sim.events.iter().any(observed)
}

#[test]
fn the_connection_to_a_node_that_may_run_a_service_cannot_be_deleted() {
    let mut sim = with_remote_node();
    sim.power_off("n4");
    sim.pass_time(1_100);
    let without = cib(POWER, "");
    sim.configure_as(&without);
    assert!(sim.leading().cluster().is_remote("n4"));
    sim.play();
    sim.configure_as(&without);
    assert!(!sim.leading().cluster().is_remote("n4"), "it was fenced");
}

#[test]
fn no_service_becomes_unmanaged_with_or_after_the_deletion_of_its_connection() {
    let without = cib(POWER, "");
    let option = r#"<meta_attributes id="m"><nvpair id="i" name="is-managed" value="false"/></meta_attributes>"#;
    let unmanaged = without.replace("<operations>", &format!("{option}<operations>"));
    for changes in [vec![&unmanaged], vec![&without, &unmanaged]] {
        let mut sim = with_remote_node();
        changes.iter().for_each(|change| sim.configure_as(change));
        sim.play();
        assert!(!sim.leading().cluster().cib().to_xml().contains("is-managed"), "{changes:?}");
    }
}

/// What an operator or the network does to a remote node that runs a service.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Step {
    /// The service is left alone in this way, or no longer.
    Hold(Option<Hold>),
    Disable,
    Refresh(Option<&'static str>),
    CutOff,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Hold {
    Service,
    Cluster,
}

/// The configuration after these steps.
fn cib_after(steps: &[Step]) -> String {
    let pair = |name, value| format!(r#"<nvpair id="{name}" name="{name}" value="{value}"/>"#);
    let with_meta = |cib: String, id: &str, pair: String| {
        let operations = format!(r#"<operations><op id="{id}-monitor""#);
        cib.replace(
            &operations,
            &format!(r#"<meta_attributes id="{id}-meta">{pair}</meta_attributes>{operations}"#),
        )
    };
    let hold = steps
        .iter()
        .rev()
        .find_map(|step| if let Step::Hold(it) = step { Some(*it) } else { None });
    let text = match hold.flatten() {
        None => cib(REMOTE, ""),
        Some(Hold::Service) => with_meta(cib(REMOTE, ""), "db", pair("is-managed", "false")),
        Some(Hold::Cluster) => cib(REMOTE, &pair("maintenance-mode", "true")),
    };
    if steps.contains(&Step::Disable) {
        with_meta(text, "n4", pair("target-role", "Stopped"))
    } else {
        text
    }
}

/// Takes the steps while no fencing ends. The agents fail the test if the service starts a second time.
fn take(steps: &[Step], is_hasty: bool) -> Sim {
    let mut sim = with_remote_node();
    for (at, step) in steps.iter().enumerate() {
        match step {
            Step::Hold(_) | Step::Disable => sim.configure_as(&cib_after(&steps[..=at])),
            Step::Refresh(resource) => {
                let resource = resource.map(str::to_owned);
                sim.propose(Command::Cleanup {
                    what: Cleanup { resource, everything: true, ..Cleanup::default() },
                });
            }
            Step::CutOff => sim.disconnect(|_, node| node == "n4"),
        }
        let seconds = if at + 1 == steps.len() { 3 } else { 2 * u8::from(!is_hasty) };
        for _ in 0..seconds {
            while sim.play_one_but("n4") {}
            sim.pass_time(1_000);
        }
    }
    while sim.play_one_but("n4") {}
    sim
}

#[test]
fn no_order_of_everyday_steps_makes_the_cluster_forget_a_service_on_a_remote_node() {
    take_everyday_steps(Sample::one_in(13));
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_no_order_of_everyday_steps_makes_the_cluster_forget_a_service_on_a_remote_node() {
    take_everyday_steps(Sample::ALL);
}

fn take_everyday_steps(mut sample: Sample) {
    const ORDERS: [[usize; 3]; 6] =
        [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]];
    for hold in [None, Some(Hold::Service), Some(Hold::Cluster)] {
        for (resource, is_cut) in
            [(None, false), (None, true), (Some("db"), false), (Some("db"), true)]
        {
            for (order, is_hasty) in
                sample.of(ORDERS.iter().flat_map(|it| [(it, false), (it, true)]))
            {
                let middle =
                    order.map(|at| [Step::Disable, Step::Refresh(resource), Step::CutOff][at]);
                let middle = middle.into_iter().filter(|step| is_cut || *step != Step::CutOff);
                let steps = Vec::from_iter(
                    [Step::Hold(hold)].into_iter().chain(middle).chain([Step::Hold(None)]),
                );
                println!("{steps:?}, hasty: {is_hasty}");
                let mut sim = take(&steps, is_hasty);
                sim.play();
                let places =
                    Vec::from_iter(sim.services.iter().filter(|(_, service)| service == "db"));
                assert!(places.len() <= 1, "{places:?}");
            }
        }
    }
}

#[test]
fn a_lost_remote_node_is_only_removed_after_its_fencing() {
    let mut sim = take(&[Step::CutOff], false);
    sim.propose(Command::RemoveNode { node: "n4".into() });
    while sim.play_one_but("n4") {}
    assert!(sim.leading().cluster().may_run_services("n4"));
    sim.play();
    assert!(sim.leading().cluster().life("n4").is_none() && !runs(&sim, "n4", "db"));
}

#[test]
fn a_refresh_during_maintenance_finds_the_connection_and_its_services() {
    let sim = take(&[Step::Hold(Some(Hold::Cluster)), Step::Refresh(None)], false);
    let cluster = sim.leading().cluster();
    assert!(
        cluster.connection("n4").is_some()
            && cluster.occupancy().known_services("n4").contains_key("db")
    );
}

#[test]
fn a_remote_node_that_leaves_an_unmanaged_service_is_only_fenced_once_that_is_managed() {
    let mut sim = take(&[Step::Hold(Some(Hold::Service))], false);
    set(&mut sim, "n4", attributes::SHUTDOWN, "1");
    sim.disconnect(|_, node| node == "n4");
    let wait = |sim: &mut Sim| {
        for _ in 0..90 {
            sim.pass_time(1_000);
            sim.play();
        }
    };
    wait(&mut sim);
    assert!(runs(&sim, "n4", "db"));
    sim.configure_as(&cib(REMOTE, ""));
    wait(&mut sim);
    assert!(!runs(&sim, "n4", "db") && ["n1", "n2", "n3"].iter().any(|it| runs(&sim, it, "db")));
}

#[test]
fn a_remote_node_that_boots_while_its_connection_moves_is_probed_again() {
    let stopped = r#"<meta_attributes id="m"><nvpair id="t" name="target-role" value="Stopped"/></meta_attributes>
        <operations><op id="db-monitor""#;
    let mut sim = upgraded(&cib(REMOTE, "").replace(r#"<operations><op id="db-monitor""#, stopped));
    sim.boot("n4", 1);
    sim.play();
    sim.power_off("n1");
    sim.power_off("n4");
    sim.configure_as(&cib(REMOTE, ""));
    sim.play_but("");
    sim.events.clear();
    sim.boot("n4", 2);
    sim.play_but("");
    let there = sim.events.iter().filter_map(|what| match what {
        What::Done { key, node, .. } if node == "n4" => Some(key.as_str()),
        _ => None,
    });
    assert_eq!(Vec::from_iter(there), ["db_monitor_0", "db_start_0", "db_monitor_2000"]);
}

#[test]
fn a_remote_node_that_was_stopped_in_order_is_connected_when_it_returns() {
    let mut sim = with_stopped_remote_node();
    assert_eq!(sim.leading().cluster().connection("n4"), None);
    sim.boot("n4", 2);
    sim.play();
    assert!(runs(&sim, "n4", "db"));
}

#[test]
fn a_worker_gets_time_to_end_after_its_shutdown_and_is_connected_again_if_it_stays() {
    let mut sim = with_remote_node();
    set(&mut sim, "n4", attributes::SHUTDOWN, "1");
    set(&mut sim, "n2", "unrelated", "1");
    sim.pass_time(1_000);
    assert_eq!(sim.leading().cluster().connection("n4"), None);
    sim.play_but("");
    assert!(runs(&sim, "n4", "db"));
}

#[test]
fn no_plan_waits_for_a_worker_that_ends_after_its_shutdown() {
    let mut sim = with_remote_node();
    set(&mut sim, "n4", attributes::SHUTDOWN, "1");
    sim.power_off("n4");
    sim.pass_time(100);
    assert_eq!(sim.leading().awaited_nodes(sim.now()).len(), 0);
    assert_eq!(sim.leading().cluster().wanted(), None);
}

/// The migration and the start of the connection are in one plan, which does not order them.
#[test]
fn nothing_migrates_to_a_remote_node_before_its_connection_has_started() {
    let with_network = |role: &str| {
        let network = format!(
            r#"{REMOTE}<primitive id="network" class="ocf" provider="lockstep" type="Dummy">
              <meta_attributes id="n"><nvpair id="r" name="target-role" value="{role}"/></meta_attributes></primitive>"#
        );
        let monitor = r#"<operations><op id="db-monitor""#;
        let migrates = r#"<meta_attributes id="m"><nvpair id="a" name="allow-migrate" value="true"/></meta_attributes>"#;
        cib(&network, "").replace(monitor, &format!("{migrates}{monitor}")).replace(
            "</constraints>",
            r#"<rsc_order id="o" first="network" then="n4"/>
                <rsc_location id="b" rsc="network" node="n4" score="-INFINITY" resource-discovery="never"/></constraints>"#,
        )
    };
    let mut sim = upgraded(&with_network("Started"));
    sim.boot("n4", 1);
    sim.play_but("");
    sim.configure_as(
        &with_network("Stopped").replace(r#"rsc="db" node="n4""#, r#"rsc="db" node="n2""#),
    );
    sim.play_but("");
    sim.configure_as(&with_network("Started"));
    sim.play_but("start network");
    assert!(sim.reasons_to_wait().contains("n4 is about to join"));
    assert!(!sim.runs("migrate_to"));
}

#[test]
fn a_refresh_does_not_lose_a_service_on_a_remote_node_that_may_not_be_probed() {
    let plain = cib(REMOTE, "");
    let spared = r#"<nodes><node id="n4" uname="n4" type="remote"><instance_attributes id="a">
        <nvpair id="d" name="resource-discovery-enabled" value="false"/></instance_attributes></node></nodes>"#;
    for cib in [
        plain.replace(r#"id="db-n4""#, r#"id="db-n4" resource-discovery="never""#),
        plain.replace("<nodes/>", spared),
        cib(REMOTE, r#"<nvpair id="p" name="enable-startup-probes" value="false"/>"#),
    ] {
        let mut sim = upgraded(&cib);
        sim.boot("n4", 1);
        sim.play_but("");
        // Only its stickiness keeps the service there now.
        let sticky = r#"</constraints><rsc_defaults><meta_attributes id="s">
            <nvpair id="s1" name="resource-stickiness" value="100"/></meta_attributes></rsc_defaults>"#;
        let cib = cib.replace(r#"node="n4" score="10""#, r#"node="n4" score="0""#);
        sim.configure_as(&cib.replace("</constraints>", sticky));
        sim.play_but("");
        let what = Cleanup { resource: Some("db".into()), everything: true, ..Cleanup::default() };
        sim.propose(Command::Cleanup { what });
        sim.play_but("");
        assert_eq!(hosts(&sim, "db"), ["n4"], "{cib}");
    }
}

#[test]
fn a_remote_node_unfences_itself_if_members_cannot() {
    let disk = r#"type="fence_scsi">
        <meta_attributes id="m"><nvpair id="p" name="provides" value="unfencing"/></meta_attributes></primitive>"#;
    let mut sim = upgraded(&cib(&REMOTE.replace(r#"type="fence_story"/>"#, disk), ""));
    sim.boot("n4", 1);
    for _ in 0..100 {
        match sim.fencing_of("n4") {
            Some((by, order)) if by != "n4" => {
                sim.end_with(&by, &order, Outcome::not_supported("only n4 itself can do 'on'"));
            }
            _ if sim.play_one() => {}
            _ => drop(sim.pass_time(100)),
        }
    }
    assert!(runs(&sim, "n4", "db"));
}

#[test]
fn a_remote_node_that_cannot_be_unfenced_holds_up_no_other_one() {
    let disk = r#"type="fence_scsi">
        <meta_attributes id="m"><nvpair id="p" name="provides" value="unfencing"/></meta_attributes></primitive>"#;
    let mut sim = upgraded(&cib(&REMOTE.replace(r#"type="fence_story"/>"#, disk), ""));
    sim.boot("n4", 1);
    sim.play();
    sim.power_off("n4");
    sim.pass_time(6_000);
    sim.play();
    sim.boot("n4", 2);
    for _ in 0..10 {
        sim.play_failing(|_, it| it.parameter("action") == Some("on"));
        sim.pass_time(1_000);
    }
    assert!(hosts(&sim, "db").len() == 1 && !runs(&sim, "n4", "db"));
    for _ in 0..60 {
        sim.pass_time(1_000);
        sim.play();
    }
    assert_eq!(hosts(&sim, "db"), ["n4"]);
}

#[test]
fn the_loss_of_a_remote_node_does_not_expire_before_its_fencing() {
    let expiry = r#"<meta_attributes id="m"><nvpair id="e" name="failure-timeout" value="3s"/></meta_attributes><operations>"#;
    let mut sim = upgraded(&cib(&REMOTE.replace("<operations>", expiry), ""));
    sim.boot("n4", 1);
    sim.play();
    sim.power_off("n4");
    let before = sim.planned();
    for _ in 0..60 {
        sim.pass_time(1_000);
        sim.play_failing(|_, it| it.task == "fence");
    }
    let losses = sim.events.iter().filter(|it| matches!(it, What::Observed { .. }));
    assert_eq!(losses.count(), 2, "at once, and when its monitor is due");
    assert!(sim.planned() - before < 40 && sim.leading().cluster().is_to_be_fenced("n4"));
}

/// Until there is a configuration, every machine that connects is taken for a member.
#[test]
fn a_machine_may_join_before_the_configuration_says_that_it_is_a_remote_node() {
    let mut sim = Sim::with(vec![Arc::new(Engine) as Arc<dyn Policy>; 3]);
    sim.elect(0);
    sim.upgrade();
    for node in ["n4", "n1", "n2", "n3"] {
        sim.boot(node, 1);
    }
    sim.configure_as(&cib(REMOTE, ""));
    sim.play();
    assert!(runs(&sim, "n4", "db"), "{:?}", sim.services);
    let ids: BTreeSet<_> =
        places::node_states(state(&sim)).filter_map(|node| state(&sim).id(node)).collect();
    assert_eq!(ids.len(), 4, "{ids:?}");
    assert!(ids.contains("n4"), "{ids:?}");
}

#[test]
fn a_remote_node_runs_services_and_no_agent_is_run_for_its_connection() {
    let sim = with_remote_node();
    assert!(runs(&sim, "n4", "db"), "{:?}", sim.services);
    assert!(!sim.services.iter().any(|(_, resource)| resource == "n4"));
    let connection = sim.leading().cluster().connection("n4").unwrap();
    assert_eq!(connection.host, "n1");
    assert_eq!(status::node_id(state(&sim), "n4").as_deref(), Some("n4"));
    sim.assert_equal_states();
}

#[test]
fn a_connection_is_awaited_until_its_start_is_over_time() {
    let mut sim = upgraded(&cib(REMOTE, ""));
    sim.play();
    sim.pass_time(10_000);
    assert!(sim.leading().cluster().connection("n4").is_none());
    assert!(!sim.leading().cluster().transition().unwrap().is_over());
    sim.boot("n4", 1);
    sim.play();
    assert!(runs(&sim, "n4", "db"));
    let mut sim = upgraded(&cib(REMOTE, ""));
    sim.play();
    sim.pass_time(61_000);
    sim.play();
    assert!(sim.leading().cluster().connection("n4").is_none());
    assert!(!runs(&sim, "n4", "db"));
    let failures = attributes::transient(state(&sim), "n1", "fail-count-n4#start_0");
    assert!(failures.is_some(), "the start failed on n1");
}

#[test]
fn new_plans_neither_extend_nor_shorten_the_wait_for_a_connection() {
    for (cib, timeout_ms) in [(cib(REMOTE, ""), 20_000), (cib_with_guest(), 60_000)] {
        let mut sim = upgraded(&cib);
        for round in 0..7 {
            set(&mut sim, "n2", "load", &round.to_string());
            let failures = state(&sim).to_xml().matches(r#"name="fail-count-n4#start_0""#).count();
            assert_eq!(failures, usize::from(round >= 4), "round {round}");
            sim.pass_time(timeout_ms * 3 / 10);
        }
    }
}

#[test]
fn a_guest_with_an_unmanaged_service_is_only_deleted_when_it_is_off() {
    let option = r#"<meta_attributes id="m"><nvpair id="i" name="is-managed" value="false"/></meta_attributes>"#;
    let monitor = r#"<operations><op id="db-monitor""#;
    let unmanaged = |cib: &str| cib.replace(monitor, &format!("{option}{monitor}"));
    let mut sim = upgraded(&cib_with_guest());
    sim.play();
    sim.boot("n4", 1);
    sim.play();
    sim.configure_as(&unmanaged(&cib_with_guest()));
    sim.play();
    let steps = Operation::Delete("vm".into()).steps(state(&sim), Timestamp::utc(0));
    assert!(matches!(steps, Err(Impossible::CannotStop(id)) if id == "db"));

    let stopped = r#"<nvpair id="t" name="target-role" value="Stopped"/><nvpair id="vm-node""#;
    sim.configure_as(&unmanaged(&cib_with_guest()).replace(r#"<nvpair id="vm-node""#, stopped));
    sim.play();
    sim.power_off("n4");
    sim.services.retain(|(node, _)| node != "n4");
    sim.pass_time(2_000);
    for cib in [unmanaged(&cib(POWER, "")), cib(POWER, "")] {
        sim.configure_as(&cib);
        sim.play_failing(|_, operation| operation.task == "fence");
    }
    assert!(["n1", "n2", "n3"].iter().any(|node| runs(&sim, node, "db")), "{:?}", sim.services);
}

#[test]
fn a_lost_remote_node_is_fenced_before_its_service_runs_elsewhere() {
    let mut sim = with_remote_node();
    sim.power_off("n4");
    sim.pass_time(900);
    sim.play();
    assert!(!failed(&sim, "n4_monitor_5000"), "it may come back");
    sim.pass_time(200);
    assert!(failed(&sim, "n4_monitor_5000"));
    assert!(!sim.services.iter().any(|(on, what)| on != "n4" && what == "db"));
    sim.play();
    let elsewhere = sim.services.iter().any(|(on, what)| on != "n4" && what == "db");
    assert!(elsewhere && !runs(&sim, "n4", "db"), "{:?}", sim.services);
    sim.assert_equal_states();
}

#[test]
fn no_service_is_stopped_for_a_remote_node_that_is_off() {
    let mut sim = with_remote_node();
    sim.power_off("n4");
    for _ in 0..5 {
        sim.pass_time(6_000);
        sim.play();
        let value = sim.planned().to_string();
        set(&mut sim, "n1", "a", &value);
        assert_eq!(hosts(&sim, "db").len(), 1);
    }
    sim.boot("n4", 2);
    sim.play();
    assert_eq!(hosts(&sim, "db"), ["n4"]);
}

#[test]
fn a_lost_remote_node_is_fenced_once_whatever_its_connection_does_after_a_failure() {
    let interval = r#"<instance_attributes id="i"><nvpair id="r" name="reconnect_interval" value="30s"/>
        </instance_attributes><operations>"#;
    let on_fail = |what| REMOTE.replace("interval=", &format!(r#"on-fail="{what}" interval="#));
    let others = ["restart", "stop", "fence"].map(on_fail);
    for remote in [REMOTE.replace("<operations>", interval)].into_iter().chain(others) {
        let mut sim = upgraded(&cib(&remote, ""));
        sim.boot("n4", 1);
        sim.play();
        sim.power_off("n4");
        for _ in 0..20 {
            sim.pass_time(6_000);
            (0..50).for_each(|_| _ = sim.play_one());
        }
        let fencings = sim.leading().cluster().fencings().iter().filter(|it| it.target == "n4");
        assert!(fencings.count() <= 1, "{remote}");
        assert_eq!(hosts(&sim, "db").len(), 1, "{remote}");
    }
}

#[test]
fn a_remote_node_that_is_fenced_on_request_is_offline_at_once() {
    let mut sim = with_remote_node();
    set(&mut sim, "n4", attributes::TERMINATE, "true");
    assert_eq!(sim.leading().cluster().connection("n4"), None);
    assert!(hosts(&sim, "db").iter().any(|host| host != "n4"));
    sim.power_off("n4");
    sim.boot("n4", 2);
    sim.play();
    assert_eq!(hosts(&sim, "db"), ["n4"]);
    assert!(!failed(&sim, "n4_monitor_5000"));
}

#[test]
fn no_recovery_waits_for_a_remote_node_that_was_stopped_in_order() {
    let mut sim = with_stopped_remote_node();
    let (node, resource) = (hosts(&sim, "db").remove(0), "db".to_owned());
    sim.propose(Command::Fail { node, resource });
    sim.play();
    assert_eq!(hosts(&sim, "db").len(), 1);
    assert!(sim.leading().cluster().transition().unwrap().is_over());
}

#[test]
fn a_remote_node_is_held_if_a_service_keeps_getting_it_fenced() {
    let mut sim = upgraded(&cib(REMOTE, ""));
    for incarnation in 1..4 {
        assert!(!sim.leading().cluster().is_held("n4"));
        sim.boot("n4", incarnation);
        sim.play_failing(|node, operation| (node, &*operation.resource) == ("n4", "db"));
        sim.power_off("n4");
    }
    assert!(sim.leading().cluster().is_held("n4"));
    sim.boot("n4", 4);
    sim.play();
    assert_eq!(hosts(&sim, "db").len(), 1);
    assert!(!runs(&sim, "n4", "db"));
    sim.propose(cleanup(None, Some("n4")));
    sim.play();
    assert_eq!(hosts(&sim, "db"), ["n4"]);
}

#[test]
fn the_host_of_a_connection_is_lost_and_what_runs_at_its_other_end_runs_on() {
    let mut sim = with_remote_node();
    let before = sim.ran().len();
    sim.power_off("n1");
    sim.pass_time(1_100);
    sim.play();
    assert_eq!(sim.leading().cluster().connection("n4").unwrap().host, "n2");
    assert!(runs(&sim, "n4", "db"));
    let since: Vec<_> = sim.ran().into_iter().skip(before).collect();
    assert!(since.len() < 6, "nothing was started again: {since:?}");
}

#[test]
fn what_runs_in_a_guest_is_started_again_with_it() {
    let without = r#"<nvpair id="o1" name="stonith-enabled" value="false"/>"#;
    let cib = cib(GUEST, without).replace(r#"rsc="n4" node="n1""#, r#"rsc="vm" node="n1""#);
    let mut sim = upgraded(&cib);
    sim.play();
    assert!(runs(&sim, "n1", "vm"));
    sim.boot("n4", 1);
    sim.play();
    assert!(runs(&sim, "n4", "db"), "{:?}", sim.services);
    // The machine dies, and with it what runs inside; its monitor sees that before the leader misses the guest.
    sim.power_off("n4");
    sim.services.retain(|(node, resource)| node != "n4" && resource != "vm");
    sim.pass_time(2_500);
    sim.play();
    assert!(!failed(&sim, "n4_monitor_30000"));
    assert!(runs(&sim, "n1", "vm"), "{:?}", sim.services);
    sim.boot("n4", 2);
    sim.play();
    assert!(runs(&sim, "n4", "db"), "{:?}", sim.services);
    sim.assert_equal_states();
}

#[test]
fn a_guest_recovers_after_a_service_that_it_needs_has_failed_inside() {
    let disk = r#"<primitive id="disk" class="ocf" provider="lockstep" type="Dummy"/>"#;
    let mut sim = upgraded(&cib(&format!(r#"{POWER}<group id="g">{disk}{GUEST}</group>"#), ""));
    sim.boot("n4", 1);
    sim.play_but("");
    sim.propose(Command::Fail { node: "n4".into(), resource: "disk".into() });
    sim.play_but("");
    let cluster = sim.leading().cluster();
    assert!(!cluster.cib.has_failed("n4", "disk"));
    assert_eq!(cluster.transition().unwrap().open_actions().count(), 0);
    assert_eq!([hosts(&sim, "disk").len(), hosts(&sim, "db").len()], [1, 1]);
}

#[test]
fn a_lost_node_is_fenced_although_its_connection_has_no_monitor() {
    let monitor = r#"<op id="n4-monitor" name="monitor" interval="5s"/>"#;
    let mut sim = upgraded(&cib(&REMOTE.replace(monitor, ""), ""));
    sim.boot("n4", 1);
    sim.play();
    assert!(runs(&sim, "n4", "db"));
    sim.power_off("n4");
    sim.pass_time(1_100);
    sim.play();
    assert_eq!(sim.leading().cluster().fencings().iter().count(), 1);
    assert!(["n1", "n2", "n3"].iter().any(|node| runs(&sim, node, "db")));
    sim.wipe("n4");
    sim.boot("n4", 2);
    sim.play();
    assert!(runs(&sim, "n4", "db"));
}

#[test]
fn a_node_that_is_lost_during_maintenance_is_fenced_after_it_whatever_was_asked_of_it() {
    let maintenance = r#"<nvpair id="m" name="maintenance-mode" value="true"/>"#;
    for attribute in [attributes::SHUTDOWN, "standby", "rack"] {
        let mut sim = with_remote_node();
        sim.configure_as(&cib(REMOTE, maintenance));
        sim.play();
        sim.power_off("n4");
        sim.pass_time(10_000);
        set(&mut sim, "n4", attribute, "1");
        assert!(sim.leading().cluster().fencings().iter().next().is_none(), "{attribute}");
        sim.configure_as(&cib(REMOTE, ""));
        sim.play();
        sim.pass_time(1_000);
        sim.play();
        assert!(["n1", "n2", "n3"].iter().any(|node| runs(&sim, node, "db")), "{attribute}");
    }
}
