//! Tests the take-over by one of two controllers.

use std::sync::Arc;

use super::*;
use crate::cluster::command::VERSION;
use crate::cluster::event::What;
use crate::controller::CONFIRMATION_MS;
use crate::controller::testing::Sim;
use crate::controller::testing::follower::{OWN, refusal, report};
use crate::controller::{Input, Settings, WithoutQuorum};
use crate::orders::{Outcome, ResultCode, Status};
use crate::policy::Engine;

const PREPARE: Effect = Effect::PrepareTakeOver { basis: Basis::Fencing };

fn cib(options: &str, agent: &str) -> String {
    let device = |on: &str| {
        format!(
            r#"<primitive id="power{on}" class="stonith" type="{agent}"><instance_attributes id="p{on}">
            <nvpair id="l{on}" name="pcmk_host_list" value="n{on}"/></instance_attributes></primitive>"#
        )
    };
    format!(
        r#"<cib validate-with="pacemaker-4.0"><configuration><crm_config><cluster_property_set id="o">{options}
        </cluster_property_set></crm_config><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
        <resources>{}{}<primitive id="db" class="ocf" provider="lockstep" type="Dummy"/></resources>
        <constraints/></configuration><status/></cib>"#,
        device("1"),
        device("2")
    )
}

/// The controller of n1, which follows that of n2; both nodes are up, and there is a plan.
fn follower(cib: &str) -> Sim {
    let mut sim = Sim::follower(move |settings| {
        let settings = Settings { voters: 2, patience_ms: 10_000, ..settings };
        Controller::new(settings, Arc::new(Engine)).of_versions(VERSION, VERSION)
    });
    sim.commit(Command::ReplaceConfig { expected: None, cib: cib.into() });
    sim.commit_node_up("n1", 1, 1);
    sim.connect_stub("n2");
    sim.commit_node_up("n2", 1, 1);
    sim.commit_plan();
    sim
}

/// The other machine is silent, and its leader with it.
fn lose_other(sim: &mut Sim) {
    sim.disconnect(|_, node| node == "n2");
    sim.deliver(0, Input::Quorum { has: false });
}

/// The group lets this controller go on without n2.
fn prepared(sim: &mut Sim, attempt: u64) -> Vec<Effect> {
    let absent = [(2, "n2".to_owned())].into();
    let mut effects = sim.deliver(0, Input::TakeOver(TakeOverAnswer::Prepared { attempt, absent }));
    effects.extend(sim.pass_time(100));
    effects
}

fn end(sim: &mut Sim, order: &Order, code: i32) -> Vec<Effect> {
    let outcome = Outcome::new(ResultCode(code), Status::Done, "power2");
    let (resource, task) = (order.work.resource().into(), order.work.task().into());
    sim.answer(FromExecutor::Report(Report { resource, task, ..report(order.key, outcome) }))
}

/// The group has let this controller take over. Returns the events that follow.
fn lead(sim: &mut Sim) -> Vec<What> {
    sim.leader = Some(0);
    sim.deliver(0, Input::Role { leads: true, term: 256 });
    std::mem::take(&mut sim.events)
}

/// The one order of the own executor, which is to fence n2.
fn fencing_order(effects: &[Effect]) -> Order {
    let orders = effects.iter().filter_map(|effect| match effect {
        Effect::Tell { connection: OWN, message: ToExecutor::Alone { order } } => Some(order),
        _ => None,
    });
    let orders: Vec<&Order> = orders.collect();
    let Some(order) = orders.first() else {
        panic!("nothing is ordered: {effects:?}");
    };
    assert!(orders.iter().all(|other| other == order));
    let Work::Operate(operation) = &order.work else {
        panic!("{order:?}");
    };
    assert_eq!(operation.resource, "power2");
    assert_eq!(operation.parameter("plug"), Some("n2"));
    (*order).clone()
}

fn acts(effects: &[Effect]) -> bool {
    let policy = |effect: &Effect| matches!(effect, Effect::WithoutQuorum(WithoutQuorum::Acts(_)));
    effects.iter().any(policy)
}

/// The other controller may not hear this one, although its executor is connected.
#[test]
fn a_former_leader_releases_the_other_executor_for_its_take_over() {
    let mut sim = follower(&cib("", "fence_ipmilan"));
    sim.commit(Command::Lead { controller: 1, term: 2 });
    let other = sim.link_of(0, "n2");
    sim.deliver(0, Input::Quorum { has: false });
    sim.stand_still(3_000);
    let effects = sim.deliver(0, Input::Answering { nodes: ["n2".to_owned()].into() });
    assert!(effects.contains(&Effect::Close(other)), "{effects:?}");
}

#[test]
fn a_fencing_is_remembered_for_a_time_after_the_quorum_has_returned() {
    let mut sim = follower(&cib("", "fence_ipmilan"));
    let threatened = |sim: &Sim| sim.controller(0).threatened_nodes(sim.now()).count();
    lose_other(&mut sim);
    sim.pass_time(1_000);
    prepared(&mut sim, 7);
    assert_eq!(threatened(&sim), 0);
    sim.deliver(0, Input::Quorum { has: true });
    assert_eq!(threatened(&sim), 1);
    sim.stand_still(1_000_000);
    assert_eq!(threatened(&sim), 0);
}

#[test]
fn one_of_two_has_the_other_switched_off_and_takes_over() {
    let mut sim = follower(&cib("", "fence_ipmilan"));
    lose_other(&mut sim);
    assert_eq!(sim.pass_time(900), [], "it may be back in a moment");
    assert_eq!(sim.pass_time(100), [PREPARE]);
    assert_eq!(sim.pass_time(500), [], "it is asked once");
    let effects = prepared(&mut sim, 7);
    let nodes = vec!["n2".to_owned()];
    assert!(effects.contains(&Effect::FencesToTakeOver { nodes }));
    let order = fencing_order(&effects);
    let said = sim.controller(0).on_lost_quorum();
    assert_eq!(said.as_deref(), Some("n2 is being fenced by power2"));
    // However long that takes, nothing is stopped here.
    let effects = sim.pass_time(10_000);
    assert_eq!(fencing_order(&effects), order);
    assert!(!acts(&effects));
    let effects = end(&mut sim, &order, 0);
    assert_eq!(effects, [Effect::TakeOver { attempt: 7, ended: [2].into() }]);
    // The first that it says as leader is what it did.
    let events = lead(&mut sim);
    let place = |is_it: fn(&What) -> bool| events.iter().position(is_it).expect("it happens");
    assert!(
        place(|it| matches!(it, What::SwitchedOff { .. }))
            < place(|it| matches!(it, What::Leads { .. }))
    );
    let cluster = sim.controller(0).cluster();
    assert!(!cluster.nodes()["n2"].online);
    let fencing = cluster.fencings().iter().next_back().expect("it is told");
    assert_eq!(fencing.by.as_deref(), Some("n1"));
    assert_eq!((&*fencing.target, fencing.succeeded), ("n2", true));
    assert!(!status::is_expected(cluster.cib(), "n2"), "it is safe");
}

#[test]
fn the_policy_is_carried_out_once_fencing_failed_and_fencing_is_tried_again() {
    let stop = r#"<nvpair id="q" name="no-quorum-policy" value="stop"/>"#;
    let mut sim = follower(&cib(stop, "fence_ipmilan"));
    lose_other(&mut sim);
    sim.pass_time(1_000);
    let effects = prepared(&mut sim, 1);
    let order = fencing_order(&effects);
    assert!(!acts(&sim.pass_time(6_000)));
    let effects = end(&mut sim, &order, 1);
    assert!(effects.iter().any(|effect| matches!(effect, Effect::NotTakenOver { .. })));
    assert!(acts(&effects), "its patience was over long ago");
    let effects = sim.pass_time(1_000);
    assert!(effects.contains(&PREPARE));
    let effects = prepared(&mut sim, 2);
    let again = fencing_order(&effects);
    assert_ne!(again.key, order.key, "else the executor would answer with the old result");
    let effects = end(&mut sim, &again, 0);
    assert!(matches!(effects[..], [Effect::TakeOver { attempt: 2, .. }]));
}

/// An order that the executor refuses for now, or reports as under way, has not failed.
#[test]
fn an_executor_that_follows_the_leader_still_is_asked_again() {
    let mut sim = follower(&cib("", "fence_ipmilan"));
    lose_other(&mut sim);
    sim.pass_time(1_000);
    let effects = prepared(&mut sim, 1);
    let order = fencing_order(&effects);
    sim.answer(refusal(order.key));
    assert_eq!(fencing_order(&sim.pass_time(200)), order);
}

#[test]
fn where_only_the_controller_ended_it_has_time_to_come_back() {
    let mut sim = follower(&cib("", "fence_ipmilan"));
    sim.deliver(0, Input::Quorum { has: false });
    assert_eq!(sim.pass_time(4_900), []);
    assert_eq!(sim.pass_time(100), [PREPARE]);
    let reason = "the others have to".to_owned();
    sim.deliver(0, Input::TakeOver(TakeOverAnswer::Refused { reason }));
    sim.deliver(0, Input::Quorum { has: true });
    assert_eq!(sim.pass_time(10_000), []);
}

#[test]
fn only_what_ends_the_others_processes_counts() {
    let mut sim = follower(&cib("", "fence_scsi"));
    lose_other(&mut sim);
    sim.pass_time(1_000);
    let effects = prepared(&mut sim, 1);
    let said = effects.iter().find_map(|effect| match effect {
        Effect::NotTakenOver { reason } => Some(reason),
        _ => None,
    });
    let said = said.expect("it stays alone");
    assert!(said.contains("no fence device"), "{said}");
    assert!(acts(&sim.pass_time(5_000)));
}

#[test]
fn without_fencing_one_of_two_goes_on_and_takes_the_other_for_lost_but_not_for_off() {
    let disabled = r#"<nvpair id="f" name="fencing-enabled" value="false"/>"#;
    let mut sim = follower(&cib(disabled, "fence_ipmilan"));
    lose_other(&mut sim);
    assert_eq!(sim.pass_time(1_000), [Effect::PrepareTakeOver { basis: Basis::Trust }]);
    assert_eq!(prepared(&mut sim, 1), [Effect::TakeOver { attempt: 1, ended: [2].into() }]);
    lead(&mut sim);
    sim.pass_time(2_000);
    let life = sim.controller(0).cluster().life("n2").expect("it has joined");
    assert_eq!(life.phase, crate::cluster::safety::life::Phase::Lost);
}

/// The machine was fenced, and started again before a leader could record that.
#[test]
fn a_machine_that_is_back_is_not_taken_for_switched_off() {
    let mut sim = follower(&cib("", "fence_ipmilan"));
    sim.commit_node_up("n2", 1, 2);
    sim.commit(Command::SwitchedOff {
        node: "n2".into(),
        incarnation: 1,
        action: "reboot".into(),
        by: "n1".into(),
        detail: String::new(),
    });
    assert!(sim.controller(0).cluster().nodes()["n2"].online);
    assert_eq!(sim.controller(0).cluster().fencings().iter().count(), 0);
}

/// The own node can reach no device that fences n2.
#[test]
fn an_operator_takes_the_place_of_a_fence_device() {
    let mut sim = follower(&cib("", "fence_scsi"));
    lose_other(&mut sim);
    sim.pass_time(1_000);
    prepared(&mut sim, 1);
    let node = "n2".to_owned();
    let effects = sim.deliver(0, Input::ByHand(ByHand::IsDown { node }));
    assert!(effects.contains(&PREPARE), "at once: {effects:?}");
    let effects = prepared(&mut sim, 2);
    let take_over = Effect::TakeOver { attempt: 2, ended: [2].into() };
    assert!(effects.contains(&take_over), "{effects:?}");
    lead(&mut sim);
    let cluster = sim.controller(0).cluster();
    let fencing = cluster.fencings().iter().next_back().expect("it is told");
    assert_eq!(fencing.detail, "confirmed by an operator");
    assert!(!cluster.nodes()["n2"].online);
}

#[test]
fn a_confirmation_expires() {
    for (waited_ms, holds) in [(CONFIRMATION_MS - 1_000, true), (CONFIRMATION_MS + 1_000, false)] {
        let mut sim = follower(&cib("", "fence_scsi"));
        lose_other(&mut sim);
        sim.deliver(0, Input::ByHand(ByHand::IsDown { node: "n2".into() }));
        sim.pass_time(waited_ms);
        let take_over = Effect::TakeOver { attempt: 1, ended: [2].into() };
        assert_eq!(prepared(&mut sim, 1).contains(&take_over), holds, "{waited_ms}");
    }
}

#[test]
fn an_operator_need_not_wait_for_a_fence_device_that_hangs() {
    let mut sim = follower(&cib("", "fence_ipmilan"));
    lose_other(&mut sim);
    sim.pass_time(1_000);
    fencing_order(&prepared(&mut sim, 1));
    let node = "n2".to_owned();
    let effects = sim.deliver(0, Input::ByHand(ByHand::IsDown { node }));
    assert!(matches!(effects[..], [Effect::TakeOver { attempt: 1, .. }]));
}

#[test]
fn a_machine_that_is_said_to_be_down_and_is_not_is_fenced_all_the_same() {
    let mut sim = follower(&cib("", "fence_ipmilan"));
    sim.deliver(0, Input::Quorum { has: false });
    let node = "n2".to_owned();
    sim.deliver(0, Input::ByHand(ByHand::IsDown { node }));
    sim.pass_time(5_000);
    fencing_order(&prepared(&mut sim, 1));
}

#[test]
fn a_confirmation_does_not_end_the_fencing_of_a_machine_that_runs() {
    let mut sim = follower(&cib("", "fence_ipmilan"));
    sim.deliver(0, Input::Quorum { has: false });
    sim.pass_time(5_000);
    fencing_order(&prepared(&mut sim, 1));
    let mut effects = sim.deliver(0, Input::ByHand(ByHand::IsDown { node: "n2".into() }));
    effects.extend(sim.pass_time(1_000));
    fencing_order(&effects);
    assert!(!effects.iter().any(|it| matches!(it, Effect::TakeOver { .. })), "{effects:?}");
}

#[test]
fn by_force_nobody_is_asked_and_a_machine_that_runs_is_not_taken_for_fenced() {
    for runs in [true, false] {
        let mut sim = follower(&cib("", "fence_scsi"));
        sim.deliver(0, Input::Quorum { has: false });
        if !runs {
            sim.disconnect(|_, node| node == "n2");
        }
        let effects = sim.deliver(0, Input::ByHand(ByHand::GoOn));
        assert!(effects.contains(&Effect::PrepareTakeOver { basis: Basis::Force }));
        let effects = prepared(&mut sim, 1);
        assert!(matches!(effects[..], [Effect::TakeOver { attempt: 1, .. }]));
        let is_off = |event: &What| matches!(event, What::SwitchedOff { .. });
        assert_eq!(lead(&mut sim).iter().any(is_off), !runs);
    }
}

#[test]
fn the_policy_to_fence_resets_only_a_node_that_has_had_a_quorum() {
    for (policy, had_quorum, is_reset) in [
        ("fence", true, true),
        ("Suicide", true, true),
        ("fence", false, false),
        ("stop", true, false),
    ] {
        let option = format!(r#"<nvpair id="q" name="no-quorum-policy" value="{policy}"/>"#);
        let mut sim = follower(&cib(&option, "fence_ipmilan"));
        sim.deliver(0, Input::Quorum { has: had_quorum });
        lose_other(&mut sim);
        sim.pass_time(1_000);
        let order = fencing_order(&prepared(&mut sim, 1));
        let mut effects = end(&mut sim, &order, 1);
        effects.extend(sim.pass_time(6_000));
        let fences =
            |effect: &Effect| matches!(effect, Effect::WithoutQuorum(WithoutQuorum::FenceSelf(_)));
        assert!(acts(&effects), "{policy}");
        assert_eq!(effects.iter().any(fences), is_reset, "{policy} {had_quorum}");
    }
}

const MAINTENANCE: &str = r#"<nvpair id="m" name="maintenance-mode" value="true"/>"#;

#[test]
fn maintenance_only_prevents_the_fencing_while_it_keeps_services_running() {
    let window = |relation| {
        format!(r#"<rule id="r"><date_expression id="d" {relation}="2020-01-01"/></rule>"#)
    };
    for (before, fences) in [
        (String::new(), false),
        (window(r#"operation="lt" end"#), false),
        (window(r#"operation="gt" start"#), true),
        (r#"<nvpair id="q" name="no-quorum-policy" value="fence"/>"#.to_owned(), true),
    ] {
        let mut sim = follower(&cib(&format!("{before}{MAINTENANCE}"), "fence_ipmilan"));
        lose_other(&mut sim);
        sim.pass_time(2_000);
        let fencing = Effect::FencesToTakeOver { nodes: vec!["n2".into()] };
        assert_eq!(prepared(&mut sim, 1).contains(&fencing), fences, "{before}");
    }
}

#[test]
fn in_maintenance_each_missing_machine_needs_a_confirmation() {
    let mut sim = follower(&cib(MAINTENANCE, "fence_ipmilan"));
    lose_other(&mut sim);
    let absent = BTreeMap::from([(2, "n2".to_owned()), (3, "n3".to_owned())]);
    let mut confirm = |node: &str| {
        sim.deliver(0, Input::ByHand(ByHand::IsDown { node: node.into() }));
        sim.deliver(
            0,
            Input::TakeOver(TakeOverAnswer::Prepared { attempt: 1, absent: absent.clone() }),
        )
    };
    assert_eq!(confirm("n2"), [Effect::NotTakenOver { reason: SPARED.into() }]);
    assert_eq!(confirm("n3"), [Effect::TakeOver { attempt: 1, ended: [2, 3].into() }]);
}

#[test]
fn the_take_over_by_another_controller_is_not_promised_for_ever() {
    let mut sim = follower(&cib("", "fence_ipmilan"));
    lose_other(&mut sim);
    let limit_ms = sim.controller(0).patience.stop_ms;
    for (wait_ms, outlook) in [(100, Outlook::TakesOver), (limit_ms, Outlook::NeedsConfirmation)] {
        sim.pass_time(wait_ms);
        sim.deliver(0, Input::TakeOver(TakeOverAnswer::LeftToAnother));
        assert_eq!(sim.controller(0).outlook(), outlook);
    }
    assert_eq!(sim.controller(0).on_lost_quorum().as_deref(), Some(LEFT_TO_ANOTHER));
}

#[test]
fn a_take_over_is_not_promised_without_an_executor_that_could_fence() {
    let mut sim = follower(&cib("", "fence_ipmilan"));
    lose_other(&mut sim);
    prepared(&mut sim, 1);
    assert_eq!(sim.controller(0).outlook(), Outlook::TakesOver);
    sim.disconnect(|_, node| node == "n1");
    assert_eq!(sim.controller(0).outlook(), Outlook::NeedsConfirmation);
    assert_eq!(sim.controller(0).on_lost_quorum().as_deref(), Some(NO_EXECUTOR));
}

/// The seconds from the group's permission to the first order, if the controller of n1 has lost `absent`.
fn wait_before_fencing(cib: &str, voters: &[&str], absent: &[&str], is_off: bool) -> u64 {
    let mut sim = follower(&cib.replace(r#"value="n2""#, r#"value="a b n2 n3""#));
    for node in voters.iter().filter(|node| !["n1", "n2"].contains(node)) {
        sim.connect_stub(node);
        sim.commit_node_up(node, 1, 1);
    }
    sim.deliver(0, Input::VotingNodes { nodes: voters.iter().map(|&it| it.into()).collect() });
    sim.disconnect(|_, node| absent.contains(&node));
    sim.deliver(0, Input::Quorum { has: false });
    sim.pass_time(5_000);
    let absent = (2..).zip(absent.iter().map(|&node| node.to_owned())).collect();
    sim.deliver(0, Input::TakeOver(TakeOverAnswer::Prepared { attempt: 1, absent }));
    let is_order =
        |it: &Effect| matches!(it, Effect::Tell { message: ToExecutor::Alone { .. }, .. });
    let tenths = (0..600).find(|_| {
        let mut effects = sim.pass_time(100);
        effects.extend(sim.deliver(0, Input::Answering { nodes: BTreeSet::new() }));
        assert!(!acts(&effects), "no service stops meanwhile");
        for effect in &effects {
            if let Effect::AskPower(query) = effect {
                sim.deliver(0, Input::Power { query: query.clone(), is_off });
            }
        }
        effects.iter().any(is_order)
    });
    (tenths.expect("it fences") + 1) / 10
}

#[test]
fn the_half_without_the_first_voter_waits() {
    for (agent, voters, absent, seconds) in [
        ("fence_ipmilan", &["n1", "n2"][..], &["n2"][..], 0),
        ("fence_ipmilan", &["a", "n1"], &["a"], 5),
        ("fence_apc", &["a", "n1"], &["a"], 5),
        ("fence_aws", &["a", "n1"], &["a"], 30),
        ("fence_ipmilan", &["a", "b", "n1", "n2"], &["a", "n2"], 5),
        ("fence_ipmilan", &["a", "b", "n1", "n2"], &["b", "n2"], 0),
    ] {
        let waited = wait_before_fencing(&cib("", agent), voters, absent, false);
        assert_eq!(waited, seconds, "{agent} without {absent:?}");
    }
}

#[test]
fn a_half_in_standby_waits() {
    let in_standby = |cib: String, node: &str| {
        let standby = r#"<instance_attributes id="sNODE"><nvpair id="vNODE" name="standby" value="on"/></instance_attributes>"#;
        cib.replace(
            &format!(r#"uname="{node}"/>"#),
            &format!(r#"uname="{node}">{}</node>"#, standby.replace("NODE", node)),
        )
    };
    for (nodes, seconds) in [(&["n1"][..], 5), (&["n2"], 0), (&["n1", "n2"], 0)] {
        let cib = nodes.iter().fold(cib("", "fence_ipmilan"), |cib, node| in_standby(cib, node));
        assert_eq!(wait_before_fencing(&cib, &["n1", "n2"], &["n2"], false), seconds, "{nodes:?}");
    }
}

#[test]
fn only_delays_that_decide_between_the_halves_replace_the_head_start() {
    let priority = r#"<nvpair id="f" name="priority-fencing-delay" value="15s"/>"#;
    for (options, devices, name, value, seconds) in [
        ("", &[1][..], "pcmk_delay_base", "3s", 0),
        ("", &[2], "pcmk_delay_base", "3s", 0),
        ("", &[1], "delay", "3", 0),
        ("", &[1, 2], "pcmk_delay_max", "9s", 0),
        ("", &[1, 2], "pcmk_delay_base", "n1:3s", 0),
        ("", &[1, 2], "pcmk_delay_base", "3s", 5),
        (priority, &[], "", "", 5),
    ] {
        let mut cib = cib(options, "fence_ipmilan");
        for on in devices {
            let list = format!(r#"<nvpair id="l{on}""#);
            let delay = format!(r#"<nvpair id="d{on}" name="{name}" value="{value}"/>{list}"#);
            cib = cib.replace(&list, &delay);
        }
        let waited = wait_before_fencing(&cib, &["a", "n1"], &["a"], false);
        assert_eq!(waited, seconds, "{options} {name}={value} on {devices:?}");
    }
}

#[test]
fn a_machine_that_is_off_gets_no_head_start() {
    assert_eq!(wait_before_fencing(&cib("", "fence_ipmilan"), &["a", "n1"], &["a"], true), 0);
}
