//! What the ledger does with plans that would run a service twice.

use crate::cluster::command::{Cleanup, Command, Lifetime, NodeNews};
use crate::cluster::safety::ledger::{Ledger, Purpose, Request, Role};
use crate::cluster::status::Presence;
use crate::cluster::testing::{Rig, Scripted, Step, graph, next_plan, probe, step};
use crate::controller::testing::Sim;
use crate::controller::testing::loops::runs_on;
use crate::orders::tenure::Progress;
use crate::orders::{AgentName, OrderKey, Remains};

fn start(node: &'static str) -> Step {
    step("db_start_0", node, &[])
}

/// Makes the next plan, and lets all of its agents succeed.
fn play_next(sim: &mut Sim) {
    sim.propose(Command::SetAttribute {
        node: "n1".into(),
        name: "turn".into(),
        value: Some(sim.planned().to_string()),
        lifetime: Lifetime::Transient,
    });
    sim.play();
}

#[test]
fn of_two_starts_in_one_plan_only_the_first_is_sent() {
    let mut sim = Sim::running(&[&[start("n1"), start("n2")]]);
    sim.play();
    assert_eq!(runs_on(&sim, "db"), ["n1"]);
    assert!(sim.reasons_to_wait().contains("n1 may still run db"));
    sim.assert_equal_states();
}

#[test]
fn a_start_that_does_not_wait_for_the_stop_follows_it_all_the_same() {
    let mut sim = Sim::running(&[&[start("n1")], &[start("n2"), step("db_stop_0", "n1", &[])]]);
    sim.play();
    sim.propose(next_plan(sim.leading().cluster()));
    assert_eq!(sim.running_orders(), ["2:2"]);
    sim.play_but("");
    assert_eq!((runs_on(&sim, "db"), sim.planned()), (vec!["n2".to_owned()], 2));
}

#[test]
fn a_failed_probe_frees_no_claim_and_a_clean_one_does() {
    let look = || probe("db_monitor_0", "n1", &[]);
    for (code, started) in [(1, false), (7, true)] {
        let mut sim = Sim::running(&[&[start("n1")], &[look()], &[start("n2")]]);
        sim.play();
        sim.services.clear();
        sim.codes.insert("probe db", code);
        while sim.planned() < 3 {
            play_next(&mut sim);
        }
        assert_eq!(runs_on(&sim, "db").contains(&"n2".to_owned()), started, "code {code}");
    }
}

/// `db` prefers this node.
fn cib(home: &str, options: &str) -> String {
    format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
        <primitive id="power" class="stonith" type="fence_x"/>
        <primitive id="db" class="ocf" provider="lockstep" type="Dummy">{options}</primitive>
        </resources><constraints><rsc_location id="l" rsc="db" node="{home}" score="9"/></constraints>
        </configuration></cib>"#
    )
}

fn running_on_n3(options: &str) -> Sim {
    let mut sim = Sim::machines(3);
    sim.configure_as(&cib("n3", options));
    sim.run(8_000);
    assert_eq!(runs_on(&sim, "db"), ["n3"]);
    sim
}

#[test]
fn a_machine_that_goes_back_to_a_snapshot_with_its_service_is_probed() {
    let mut sim = running_on_n3("");
    let records = sim.journal("n3").len();
    sim.configure_as(&cib("n1", ""));
    sim.run(8_000);
    assert_eq!(runs_on(&sim, "db"), ["n1"]);
    sim.kill_executor(2);
    sim.services.insert(("n3".into(), "db".into()));
    sim.restore_journal(2, records);
    sim.revive(2);
    sim.run(3_000);
    assert_eq!((runs_on(&sim, "db"), sim.fenced.len()), (vec!["n1".to_owned()], 0));
}

/// Lets a node's executor tell that `db` is on its way there. Returns how it was sent.
fn recall_migration_to(sim: &mut Sim, node: &str) -> String {
    let agent =
        AgentName { class: "ocf".into(), provider: Some("lockstep".into()), kind: "Dummy".into() };
    let sent = Remains { task: "migrate_to".into(), agent, parameters: Vec::new() };
    let cluster = sim.leading().cluster();
    let tenant = cluster.life(node).expect("it has joined").tenant;
    let progress = Progress { reported: cluster.nodes()[node].applied, ..Progress::default() };
    let news =
        NodeNews::Doubt { tenant, progress, services: [("db".to_owned(), sent.clone())].into() };
    sim.commit(Command::Life { node: node.into(), news });
    sent.to_parameter()
}

#[test]
fn a_migration_that_only_its_target_remembers_is_probed_as_it_was_sent() {
    let mut sim = running_on_n3("");
    let sent = recall_migration_to(&mut sim, "n1");
    let sent_as =
        |sim: &Sim| sim.leading().cluster().migrations.sent_as("n1", "db").map(str::to_owned);
    assert_eq!(sent_as(&sim), Some(sent));
    sim.run(3_000);
    assert_eq!((sent_as(&sim), runs_on(&sim, "db")), (None, vec!["n3".to_owned()]));
}

#[test]
fn a_journal_that_has_gone_back_gets_its_whole_node_probed_and_nothing_stopped() {
    let mut sim = running_on_n3("");
    sim.kill_executor(2);
    sim.restore_journal(2, 1);
    sim.forget_operations();
    sim.revive(2);
    sim.run(3_000);
    let operations = sim.operations(2);
    assert!(operations.contains(&"probe db".to_owned()), "{operations:?}");
    assert!(!operations.contains(&"stop db".to_owned()), "{operations:?}");
    assert_eq!((runs_on(&sim, "db"), sim.fenced.len()), (vec!["n3".to_owned()], 0));
}

#[test]
fn an_ignored_failure_of_a_stop_holds_no_start_back() {
    let options =
        r#"<operations><op id="o" name="stop" interval="0" on-fail="ignore"/></operations>"#;
    let mut sim = running_on_n3(options);
    sim.codes.insert("stop db", 1);
    sim.configure_as(&cib("n1", options));
    sim.run(8_000);
    assert!(runs_on(&sim, "db").contains(&"n1".to_owned()));
}

#[test]
fn a_service_that_requires_no_fencing_does_not_wait_for_one() {
    for (requires, is_recovered) in [("quorum", true), ("fencing", false)] {
        let mut sim = running_on_n3(&format!(
            r#"<meta_attributes id="m"><nvpair id="r" name="requires" value="{requires}"/></meta_attributes>"#
        ));
        sim.codes.insert("fence power", 1);
        sim.cut_power(&[2]);
        sim.run(20_000);
        let is_elsewhere = runs_on(&sim, "db").iter().any(|node| node != "n3");
        assert_eq!(is_elsewhere, is_recovered, "requires={requires}");
    }
}

#[test]
fn a_service_that_requires_no_fencing_is_recovered_from_a_node_lost_during_its_start() {
    let options = r#"<meta_attributes id="m"><nvpair id="r" name="requires" value="quorum"/></meta_attributes>"#;
    let mut sim = Sim::machines(3);
    sim.durations_ms.insert("start", 5_000);
    sim.codes.insert("fence power", 1);
    sim.configure_as(&cib("n3", options));
    sim.run(3_000);
    assert!(
        sim.find_agent(|node, it| (node, &*it.resource, &*it.task) == ("n3", "db", "start"))
            .is_some()
    );
    sim.cut_power(&[2]);
    sim.run(30_000);
    assert!(runs_on(&sim, "db").iter().any(|node| node != "n3"));
}

#[test]
fn an_ignored_failure_of_a_demotion_still_holds_a_promotion_back() {
    let cib = |home: &str| {
        format!(
            r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config/><nodes/><resources>
            <primitive id="power" class="stonith" type="fence_x"/>
            <clone id="dbs"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes>
            <primitive id="db" class="ocf" provider="lockstep" type="Stateful"><operations>
            <op id="o" name="demote" interval="0" on-fail="ignore"/></operations></primitive></clone></resources>
            <constraints><rsc_location id="l" rsc="dbs" role="Promoted" node="{home}" score="9"/></constraints>
            </configuration></cib>"#
        )
    };
    let mut sim = Sim::machines(3);
    sim.configure_as(&cib("n3"));
    sim.run(8_000);
    assert_eq!(sim.promoted, [("n3".into(), "db".into())].into());
    sim.codes.insert("demote db", 1);
    sim.configure_as(&cib("n1"));
    sim.run(8_000);
    assert!(sim.operations(2).contains(&"demote db".to_owned()));
    assert!(!sim.operations(0).contains(&"promote db".to_owned()));
}

#[test]
fn a_claim_that_no_plan_probes_gets_its_service_stopped() {
    let mut rig = Rig::ready(&Scripted::new(vec![graph(&[start("n1")]), graph(&[start("n2")])]));
    rig.plan();
    rig.report("n1", (1, 1), 0).unwrap();
    rig.apply(Command::Cleanup { what: Cleanup { everything: true, ..Cleanup::default() } })
        .unwrap();
    assert_eq!(rig.cluster().cib.presence_on("n1", "db"), Some(Presence::Unprobed));
    rig.plan();
    let recorded = r#"operation="monitor" rc-code="1""#;
    assert!(rig.cluster().cib().to_xml().contains(recorded));
    assert_eq!(rig.transition().aborted.as_deref(), Some("db may still run on n1"));
}

#[test]
fn a_migration_that_was_never_sent_holds_up_no_later_one() {
    let options = r#"<meta_attributes id="m"><nvpair id="a" name="allow-migrate" value="true"/></meta_attributes>"#;
    let mut sim = running_on_n3(options);
    let one_at_a_time = r#"<crm_config><cluster_property_set id="o">
        <nvpair id="b" name="batch-limit" value="1"/></cluster_property_set></crm_config>"#;
    let slow = r#"<primitive id="slow" class="ocf" provider="lockstep" type="Dummy"/></resources>"#;
    let with_slow = |home| {
        cib(home, options).replace("<crm_config/>", one_at_a_time).replace("</resources>", slow)
    };
    sim.durations_ms.insert("start", 10_000);
    sim.configure_as(&with_slow("n3"));
    sim.run(2_000);
    // The migration has its claim, and waits for its turn. Meanwhile its source's executor restarts.
    sim.configure_as(&with_slow("n2"));
    sim.run(500);
    let has_claim = |sim: &Sim| sim.leading().cluster().claims.ledger.get("db", "n2").is_some();
    assert!(has_claim(&sim) && !sim.operations(2).contains(&"migrate_to db".to_owned()));
    sim.kill_executor(2);
    sim.configure_as(&with_slow("n1"));
    sim.revive(2);
    sim.run(30_000);
    assert_eq!(runs_on(&sim, "db"), ["n1"]);
    assert!(!has_claim(&sim) && sim.fenced.is_empty());
}

#[test]
fn the_second_half_of_a_migration_does_not_wait_for_the_stop_that_follows_it() {
    let mut ledger = Ledger::default();
    ledger.raise("db", "n1", Role::Active);
    let order = OrderKey { transition: 2, action: 1 };
    let request = |purpose| Request { order, service: "db", node: "n2", purpose, limit: 1 };
    assert!(
        !ledger.claim(&request(Purpose::Start)) && !ledger.claim(&request(Purpose::Receive("n3")))
    );
    assert!(ledger.claim(&request(Purpose::Receive("n1"))));
}
