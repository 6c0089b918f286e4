//! Tests `no-quorum-policy`.

mod obstacles;
mod workers;

use std::sync::Arc;

use super::plan::seen_from;
use super::*;
use crate::cluster::command::{Command, Lifetime, VERSION};
use crate::cluster::plan::action::is_on;
use crate::cluster::plan::policy::Policy;
use crate::cluster::status;
use crate::cluster::testing::{Scripted, Step as Written, cluster_step, graph, pseudo, step};
use crate::controller::testing::Sim;
use crate::controller::testing::follower::{PATIENCE, refusal, report};
use crate::controller::{Input, Settings, TakeOverAnswer};
use crate::orders::{AgentName, Inventory, OrderKey, Outcome, Remains, Report, ResultCode, Status};
use crate::policy::Engine;

/// The orders for the own executor, and what becomes of the node.
type Shown = (Vec<String>, Vec<WithoutQuorum>);

/// A controller on n1 that has a quorum and no plan yet.
fn follower(incarnation: u64, policy: Arc<dyn Policy>) -> Sim {
    let mut sim = Sim::follower(move |settings| {
        Controller::new(Settings { incarnation, ..settings }, policy.clone())
    });
    sim.has_no_halves = true;
    sim.deliver(0, Input::Quorum { has: true });
    sim
}

fn planned(without_quorum: &[Written]) -> Sim {
    planned_in_life(1, without_quorum)
}

fn planned_in_life(incarnation: u64, without_quorum: &[Written]) -> Sim {
    // The scripted policy gives the same graph for the same number, with and without quorum.
    let mut sim = follower(incarnation, Scripted::new(vec![graph(without_quorum)]));
    sim.inventory = Some(inventory());
    sim.commit_plan();
    sim
}

/// An executor's answer that agrees with the plans here.
fn inventory() -> Inventory {
    let agent = AgentName { class: "ocf".into(), provider: Some("p".into()), kind: "T".into() };
    let remains = Remains { task: "start".into(), agent, parameters: Vec::new() };
    let running = ["web", "db", "cache"].map(|name| (name.to_owned(), remains.clone()));
    Inventory { newest_transition: 0, running: running.into() }
}

fn after(sim: &mut Sim, ms: u64) -> Shown {
    shown(sim.stand_still(ms))
}

fn lose_quorum(sim: &mut Sim) -> Shown {
    sim.deliver(0, Input::Quorum { has: false });
    after(sim, PATIENCE.lost_ms)
}

/// The key of the order for an action of the plan without quorum.
fn key(sim: &Sim, action: u32) -> OrderKey {
    let lost = sim.controller(0).quorum_lost.as_ref().unwrap();
    let mut steps = lost.work.iter().flat_map(|steps| &steps.all);
    steps.find(|step| step.action.id == action).unwrap().key
}

fn end(sim: &mut Sim, action: u32, code: i32) -> Shown {
    let outcome = Outcome::new(ResultCode(code), Status::Done, "");
    shown(sim.answer(FromExecutor::Report(report(key(sim, action), outcome))))
}

fn refuse(sim: &mut Sim, action: u32) -> Shown {
    shown(sim.answer(refusal(key(sim, action))))
}

fn shown(effects: Vec<Effect>) -> Shown {
    let (mut orders, mut fates) = (Vec::new(), Vec::new());
    for effect in effects {
        match effect {
            Effect::Tell { message: ToExecutor::Alone { order }, .. } => {
                orders.push(format!("{} {}", order.work.task(), order.work.resource()))
            }
            Effect::WithoutQuorum(fate) => fates.push(fate),
            _ => {}
        }
    }
    (orders, fates)
}

fn none() -> Shown {
    (Vec::new(), Vec::new())
}

fn stops() -> Vec<Written> {
    vec![
        step("web_stop_0", "n1", &[]),
        step("log_stop_0", "n2", &[0]),
        pseudo("all_stopped_0", &[0, 1]),
        step("db_stop_0", "n1", &[2]),
        step("mail_start_0", "n1", &[3]),
    ]
}

#[test]
fn only_stops_of_the_own_node_are_carried_out_in_their_order() {
    let mut sim = planned(&stops());
    let (orders, fates) = lose_quorum(&mut sim);
    assert_eq!(orders, ["stop web"]);
    assert_eq!(fates, [WithoutQuorum::Acts(2)]);
    assert_eq!(after(&mut sim, 10), none(), "it was sent just now");
    assert_eq!(after(&mut sim, AGAIN_MS).0, ["stop web"], "it may have been lost");
    // The state of n2 is not known, and not waited for.
    let both = ["stop web", "stop db"];
    assert_eq!(end(&mut sim, 1, 0).0, both, "the first one is asked for again");
    assert_eq!(end(&mut sim, 1, 0), none(), "it is known already");
    assert_eq!(end(&mut sim, 4, 0), (Vec::new(), vec![WithoutQuorum::Done]));
    sim.inventory = Some(Inventory::default());
    assert_eq!(after(&mut sim, 60_000), none(), "all is done");
}

#[test]
fn an_election_is_no_loss_of_quorum() {
    let mut sim = planned(&stops());
    sim.deliver(0, Input::Quorum { has: false });
    assert_eq!(after(&mut sim, PATIENCE.lost_ms - 1), none());
    sim.deliver(0, Input::Quorum { has: true });
    assert_eq!(after(&mut sim, 60_000), none());
}

#[test]
fn what_was_begun_ends_when_there_is_a_quorum_again() {
    let mut sim = planned(&stops());
    lose_quorum(&mut sim);
    let (_, fates) = shown(sim.deliver(0, Input::Quorum { has: true }));
    assert_eq!(fates, [WithoutQuorum::Regained]);
    assert_eq!(after(&mut sim, 60_000), none());
}

#[test]
fn a_node_that_cannot_stop_in_time_has_to_fence_itself() {
    let fences = |(_, fates): Shown, says: &str| {
        assert!(
            matches!(&fates[..], [WithoutQuorum::FenceSelf(reason)] if reason.contains(says)),
            "{fates:?}"
        );
    };
    let mut sim = planned(&stops());
    lose_quorum(&mut sim);
    fences(after(&mut sim, PATIENCE.stop_ms), "web_stop_0 is not done");
    assert_eq!(after(&mut sim, 60_000), none(), "it is said once");

    let mut sim = planned(&stops());
    lose_quorum(&mut sim);
    fences(end(&mut sim, 1, 1), "web_stop_0 failed");

    let mut sim = planned(&[cluster_step("stonith", "n1", &[])]);
    fences(lose_quorum(&mut sim), "recovered by fencing");
}

#[test]
fn what_was_done_without_quorum_once_is_not_taken_for_done_the_next_time() {
    let mut sim = planned(&stops());
    lose_quorum(&mut sim);
    let (before, other) = (key(&sim, 1), key(&sim, 4));
    assert_ne!(before, other);
    // The others go on, and this one does not hear what they start here.
    sim.deliver(0, Input::Quorum { has: true });
    after(&mut sim, 1_000);
    sim.deliver(0, Input::Quorum { has: false });
    after(&mut sim, PATIENCE.lost_ms);
    assert_eq!(sim.controller(0).cluster().index(), 1, "it knows nothing new");
    assert_ne!(key(&sim, 1), before);
    // Nor does one that was started again meanwhile.
    let mut later = planned_in_life(2, &stops());
    lose_quorum(&mut later);
    assert_ne!(key(&later, 1), before);
}

#[test]
fn what_was_done_before_somebody_led_does_not_count() {
    let mut sim = planned(&stops());
    lose_quorum(&mut sim);
    end(&mut sim, 1, 0);
    let before = (key(&sim, 1), key(&sim, 4));
    // A leader came, may have started web again, and is gone.
    assert_eq!(refuse(&mut sim, 4), none());
    assert!(key(&sim, 1) != before.0 && key(&sim, 4) != before.1);
    let (mut orders, fates) = after(&mut sim, AGAIN_MS);
    orders.dedup();
    assert_eq!(orders, ["stop web"], "from the beginning");
    assert_eq!(fates, [WithoutQuorum::Acts(2)], "with the executor's new answer");
    end(&mut sim, 1, 0);
    assert_eq!(end(&mut sim, 4, 0), (Vec::new(), vec![WithoutQuorum::Done]));
}

#[test]
fn an_executor_that_somebody_leads_all_the_time_is_not_done_with() {
    let mut sim = planned(&stops());
    sim.inventory = None;
    lose_quorum(&mut sim);
    for _ in 1..PATIENCE.stop_ms / AGAIN_MS {
        assert_eq!(refuse(&mut sim, 1), none(), "not at once");
        assert_eq!(after(&mut sim, AGAIN_MS).0, ["stop web"]);
    }
    let (_, fates) = after(&mut sim, AGAIN_MS);
    assert!(matches!(fates[..], [WithoutQuorum::FenceSelf(_)]));
}

#[test]
fn where_services_are_to_run_on_nothing_is_stopped() {
    for policy in ["freeze", "ignore", "demote"] {
        let mut sim = planned(&stops());
        let cib = format!(
            r#"<cib epoch="1" num_updates="0" admin_epoch="0"><configuration><crm_config><cluster_property_set id="o"><nvpair id="q" name="no-quorum-policy" value="{policy}"/></cluster_property_set></crm_config><nodes/><resources/><constraints/></configuration><status/></cib>"#
        );
        sim.commit(Command::ReplaceConfig { expected: None, cib: cib.into_bytes() });
        let (orders, _) = lose_quorum(&mut sim);
        assert_eq!(orders.is_empty(), policy != "demote", "{policy}");
    }
}

#[test]
fn what_the_plan_would_only_move_or_start_again_is_left_alone() {
    let mut sim = planned(&[
        step("db_stop_0", "n1", &[]),
        step("db_start_0", "n2", &[0]),
        step("log_stop_0", "n1", &[]),
        step("log_start_0", "n1", &[2]),
        step("disk:0_demote_0", "n1", &[]),
        step("disk:1_promote_0", "n2", &[4]),
        step("web_stop_0", "n1", &[0]),
        step("cache_demote_0", "n1", &[]),
        step("cache_start_0", "n2", &[]),
    ]);
    let (orders, fates) = lose_quorum(&mut sim);
    assert_eq!(orders, ["stop web", "demote cache"]);
    assert_eq!(fates, [WithoutQuorum::Acts(2)]);
}

#[test]
fn a_policy_that_wants_nothing_does_nothing() {
    let mut sim = planned(&[step("db_start_0", "n1", &[])]);
    let fates = vec![WithoutQuorum::Acts(0), WithoutQuorum::Done];
    assert_eq!(lose_quorum(&mut sim), (Vec::new(), fates));
    assert_eq!(after(&mut sim, 60_000), none());
}

/// The others have given this node up while it stood still. What runs here has to stop all the
/// same.
#[test]
fn to_itself_a_node_is_there_whatever_the_others_say() {
    let mut sim = planned(&[]);
    sim.commit_node_up("n1", 1, 1);
    sim.commit(Command::NodeLost { node: "n1".into(), incarnation: 1, clean: false });
    let now = Moment { monotonic_ms: 0, at: 7, utc_offset: 0 };
    let cluster = sim.controller(0).cluster();
    assert!(!cluster.nodes()["n1"].online);
    let cib = seen_from(cluster, "n1", now);
    let state = status::find_state(&cib, "n1").unwrap();
    assert_eq!(cib.attr(state, "crmd"), Some("7"));
}

#[test]
fn it_is_told_when_the_policy_is_carried_out() {
    let mut sim = planned(&[step("db_stop_0", "n1", &[])]);
    let said = |sim: &Sim| sim.controller(0).policy_without_quorum(sim.now());
    assert_eq!(said(&sim), None);
    sim.deliver(0, Input::Quorum { has: false });
    after(&mut sim, 1_500);
    assert!(said(&sim).unwrap().ends_with("in 4 s"));
    after(&mut sim, PATIENCE.lost_ms);
    assert!(said(&sim).unwrap().contains("the services on n1 are being stopped"));
    end(&mut sim, 1, 0);
    assert!(said(&sim).unwrap().contains("the services on n1 have been stopped"));
}

const VM: &str = r#"<cib epoch="1" num_updates="0" admin_epoch="0" validate-with="pacemaker-4.0"><configuration>
        <crm_config><cluster_property_set id="o"><nvpair id="f" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
        <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>
        <primitive id="vm" class="ocf" provider="p" type="T"><meta_attributes id="m"><nvpair id="a" name="allow-migrate" value="true"/></meta_attributes></primitive>
        </resources><constraints><rsc_location id="l" rsc="vm" node="n2" score="10"/></constraints></configuration></cib>"#;

/// A migratable resource that runs on n2.
fn vm_on_n2() -> Sim {
    let mut sim = follower(1, Arc::new(Engine));
    sim.commit(Command::ReplaceConfig { expected: None, cib: VM.into() });
    sim.commit_node_up("n1", 1, 1);
    sim.commit_node_up("n2", 2, 1);
    sim.commit_plan();
    sim.commit_results_until("");
    sim
}

#[test]
fn what_was_being_migrated_here_is_stopped_however_far_it_got() {
    for got_to in ["migrate_to", "migrate_from", "stop"] {
        let mut sim = vm_on_n2();
        sim.commit(Command::SetAttribute {
            node: "n2".into(),
            name: "standby".into(),
            value: Some("on".into()),
            lifetime: Lifetime::Permanent,
        });
        sim.commit_plan();
        sim.commit_results_until(got_to);
        assert_eq!(lose_quorum(&mut sim).0, ["stop vm"], "{got_to}");
    }
}

#[test]
fn what_a_probe_has_found_here_halfway_through_its_migration_is_stopped() {
    let mut sim = vm_on_n2();
    let cib = VM.replace(r#"node="n2""#, r#"node="n1""#).into();
    sim.commit(Command::ReplaceConfig { expected: None, cib });
    sim.commit_plan();
    sim.commit_results_until("migrate_from");
    sim.commit_node_up("n1", 3, 2);
    sim.commit_plan();
    let cluster = sim.controller(0).cluster();
    let plan = cluster.transition().expect("a plan");
    let probe = plan.ready().find(|at| is_on(plan.action(*at), "n1")).expect("a probe");
    let found = report(plan.order_of(probe), Outcome::new(ResultCode::OK, Status::Done, ""));
    sim.commit(Command::Report {
        node: "n1".into(),
        journal: 3,
        report: Report { sequence: 1, ..found },
    });
    // The latest plan does not go on with the migration.
    let maintenance = |value: Option<&str>| Command::SetAttribute {
        node: "n2".into(),
        name: "maintenance".into(),
        value: value.map(str::to_owned),
        lifetime: Lifetime::Permanent,
    };
    sim.commit(maintenance(Some("true")));
    sim.commit_plan();
    sim.commit(maintenance(None));
    assert_eq!(lose_quorum(&mut sim).0, ["stop vm"]);
}

/// It was away while others had something started here, and is alone when it is back.
#[test]
fn what_only_the_executor_knows_to_run_is_stopped() {
    let mut sim = vm_on_n2();
    let agent = AgentName { class: "ocf".into(), provider: Some("p".into()), kind: "T".into() };
    let remains = Remains { task: "start".into(), agent, parameters: Vec::new() };
    let running = [("vm".to_owned(), remains)].into();
    sim.inventory = Some(Inventory { newest_transition: 9, running });
    let (orders, fates) = lose_quorum(&mut sim);
    assert_eq!((orders, fates), (vec!["stop vm".to_owned()], vec![WithoutQuorum::Acts(1)]));
    let lost = sim.controller(0).quorum_lost.as_ref().unwrap();
    let key = lost.work.as_ref().unwrap().all[0].key;
    assert_eq!(key.transition, 9, "the executor refuses orders of earlier plans");
}

#[test]
fn a_node_whose_log_ends_before_its_first_arrival_stops_its_services() {
    let mut sim = follower(1, Arc::new(Engine));
    sim.commit(Command::ReplaceConfig { expected: None, cib: VM.into() });
    sim.commit_node_up("n2", 2, 1);
    sim.commit_plan();
    let running = [("vm".to_owned(), inventory().running["web"].clone())].into();
    sim.inventory = Some(Inventory { newest_transition: 9, running });
    assert_eq!(lose_quorum(&mut sim).0, ["stop vm"]);
}

#[test]
fn an_executor_that_still_followed_a_leader_is_asked_again() {
    let mut sim = planned(&[step("db_stop_0", "n1", &[])]);
    sim.inventory = None;
    assert_eq!(lose_quorum(&mut sim).0, ["stop db"]);
    sim.inventory = Some(inventory());
    assert!(!end(&mut sim, 1, 0).1.contains(&WithoutQuorum::Done));
    assert_eq!(after(&mut sim, AGAIN_MS).1, [WithoutQuorum::Acts(1)]);
}

#[test]
fn a_stop_does_not_wait_for_a_lost_node_that_cannot_be_fenced() {
    const CIB: &str = r#"<cib epoch="1" num_updates="0" admin_epoch="0" validate-with="pacemaker-4.0"><configuration>
        <crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>
        <primitive id="db" class="ocf" provider="p" type="T"/><primitive id="web" class="ocf" provider="p" type="T"/>
        <primitive id="power" class="stonith" type="fence_ipmilan"/></resources><constraints>
        <rsc_location id="a" rsc="db" node="n2" score="-INFINITY"/><rsc_location id="b" rsc="web" node="n1" score="-INFINITY"/>
        <rsc_location id="c" rsc="power" node="n1" score="-INFINITY"/><rsc_order id="o" first="db" then="web"/>
        </constraints></configuration></cib>"#;
    let mut sim = follower(1, Arc::new(Engine));
    sim.commit(Command::ReplaceConfig { expected: None, cib: CIB.into() });
    sim.commit(Command::Lead { controller: 1, term: 1 });
    sim.commit_node_up("n1", 1, 1);
    sim.commit_node_up("n2", 2, 1);
    sim.commit_plan();
    sim.commit_results_until("");
    sim.commit(Command::NodeLost { node: "n2".into(), incarnation: 1, clean: false });
    assert_eq!(lose_quorum(&mut sim).0, ["stop db"]);
}

#[test]
fn the_policy_is_not_done_until_the_executor_has_answered() {
    let mut sim = vm_on_n2();
    sim.inventory = Some(Inventory::default());
    sim.disconnect(|_, _| true);
    assert_eq!(lose_quorum(&mut sim).1, [WithoutQuorum::Acts(0)]);
    let (_, fates) = after(&mut sim, PATIENCE.stop_ms);
    assert!(matches!(&fates[..], [WithoutQuorum::FenceSelf(why)] if why.contains("does not say")));
}

#[test]
fn what_a_leader_starts_after_the_policy_is_done_is_stopped_too() {
    let mut sim = vm_on_n2();
    sim.inventory = Some(Inventory::default());
    assert_eq!(lose_quorum(&mut sim).1, [WithoutQuorum::Acts(0), WithoutQuorum::Done]);
    assert_eq!(after(&mut sim, 60_000), none());
    let running = [("vm".to_owned(), inventory().running["db"].clone())].into();
    sim.inventory = Some(Inventory { newest_transition: 9, running });
    let expected = (vec!["stop vm".to_owned()], vec![WithoutQuorum::Acts(1)]);
    assert_eq!(after(&mut sim, AGAIN_MS), expected);
}

#[test]
fn the_wait_begins_again_when_a_majority_returns_but_not_for_ever() {
    let mut sim = planned(&stops());
    let nodes = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
    sim.deliver(0, Input::VotingNodes { nodes: nodes(&["n1", "n2", "n3"]) });
    sim.deliver(0, Input::Quorum { has: false });
    let mut flap = || {
        sim.deliver(0, Input::Answering { nodes: nodes(&[]) });
        let (_, fates) = after(&mut sim, PATIENCE.lost_ms - 100);
        sim.deliver(0, Input::Answering { nodes: nodes(&["n2"]) });
        after(&mut sim, 10);
        fates
    };
    for _ in 0..=RETURNS {
        assert_eq!(flap(), []);
    }
    assert_eq!(flap(), [WithoutQuorum::Acts(2)]);
}

#[test]
fn an_executor_that_follows_a_leader_is_asked_until_it_has_lost_that_leader() {
    let mut sim = vm_on_n2();
    sim.inventory = None;
    assert_eq!(lose_quorum(&mut sim).1, [WithoutQuorum::Acts(0)]);
    assert_eq!(after(&mut sim, 2 * PATIENCE.stop_ms), none(), "it is neither done nor fenced");
    let running = [("vm".to_owned(), inventory().running["db"].clone())].into();
    sim.inventory = Some(Inventory { newest_transition: 9, running });
    let expected = (vec!["stop vm".to_owned()], vec![WithoutQuorum::Acts(1)]);
    assert_eq!(after(&mut sim, AGAIN_MS), expected);
}

#[test]
fn an_instance_whose_promotion_has_failed_is_demoted() {
    const CIB: &str = r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">
        <nvpair id="f" name="fencing-enabled" value="false"/><nvpair id="q" name="no-quorum-policy" value="demote"/>
        </cluster_property_set></crm_config>
        <nodes><node id="1" uname="n1"><instance_attributes id="i"><nvpair id="s" name="master-db" value="5"/></instance_attributes></node></nodes>
        <resources><clone id="c"><meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes>
        <primitive id="db" class="ocf" provider="p" type="T"/></clone></resources><constraints/></configuration></cib>"#;
    let build =
        |settings| Controller::new(settings, Arc::new(Engine)).of_versions(VERSION, VERSION);
    let mut sim = Sim::follower(build);
    sim.deliver(0, Input::Quorum { has: true });
    sim.commit(Command::ReplaceConfig { expected: None, cib: CIB.into() });
    sim.commit_node_up("n1", 1, 1);
    sim.commit_plan();
    sim.commit_results_until("promote");
    let cluster = sim.controller(0).cluster();
    let plan = cluster.transition().unwrap();
    let failure = report(plan.order_of(plan.ready().next().unwrap()), Outcome::error("no answer"));
    let report = Report { sequence: cluster.nodes()["n1"].applied + 1, ..failure };
    sim.commit(Command::Report { node: "n1".into(), journal: 1, report });
    sim.commit_plan();
    let running = [("db".to_owned(), inventory().running["db"].clone())].into();
    sim.inventory = Some(Inventory { newest_transition: 0, running });
    assert_eq!(lose_quorum(&mut sim), none());
    let effects = sim.deliver(0, Input::TakeOver(TakeOverAnswer::NoHalves));
    assert_eq!(shown(effects).0, ["demote db"]);
}

#[test]
fn the_policy_waits_for_a_migration_that_is_on_its_way() {
    let mut sim = vm_on_n2();
    let sent = Remains { task: "migrate_to".into(), ..inventory().running["db"].clone() };
    sim.inventory = Some(Inventory { newest_transition: 9, running: [("vm".into(), sent)].into() });
    let probe_says = |sim: &mut Sim, code| {
        let steps = sim.controller(0).quorum_lost.as_ref().unwrap().work.as_ref().unwrap();
        let key = steps.under_way().next().map(|step| step.key);
        let outcome = Outcome::new(code, Status::Done, "");
        shown(sim.answer(FromExecutor::Report(report(key.unwrap(), outcome))))
    };
    assert_eq!(lose_quorum(&mut sim).0, ["monitor vm"]);
    assert_eq!(probe_says(&mut sim, ResultCode::NOT_RUNNING), none());
    for _ in 1..ARRIVAL_MS / AGAIN_MS {
        assert_eq!(after(&mut sim, AGAIN_MS), none(), "it pauses");
    }
    assert_eq!(after(&mut sim, AGAIN_MS).0, ["monitor vm"]);
    assert!(probe_says(&mut sim, ResultCode::OK).0.contains(&"stop vm".to_owned()));
}
