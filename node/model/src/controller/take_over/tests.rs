//! Tests the take-over by one of two controllers.

use std::sync::Arc;

use super::*;
use crate::cluster::command::{Entry, VERSION};
use crate::controller::{ConnectionId, Input, Joined, Patience, Settings, WithoutQuorum};
use crate::orders::{OrderRefusal, Outcome, REMAINS, ResultCode, Status};
use crate::policy::Engine;

const OWN: ConnectionId = ConnectionId(1);
const OTHER: ConnectionId = ConnectionId(2);
const PREPARE: Effect = Effect::PrepareTakeOver { by_force: false };
const PATIENCE: Patience = Patience { lost_ms: 5_000, stop_ms: 20_000 };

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

struct Rig {
    controller: Controller,
    now_ms: u64,
    index: u64,
}

impl Rig {
    /// The controller of n1, which follows that of n2; both nodes are up, and there is a plan.
    fn new(cib: &str) -> Self {
        Self::of_level(VERSION, cib)
    }

    fn of_level(level: u16, cib: &str) -> Self {
        let settings = Settings {
            cluster: "test".into(),
            id: 1,
            incarnation: 1,
            voters: 2,
            node_lost_ms: 1_000,
            join_wait_ms: 1_000,
            patience_ms: 10_000,
        };
        let controller = Controller::new(settings, Arc::new(Engine));
        let controller = controller.of_versions(level, VERSION);
        let mut rig = Self { controller: controller.on_node("n1", PATIENCE), now_ms: 0, index: 0 };
        rig.commit(Command::ReplaceConfig { expected: None, cib: cib.into() });
        for (connection, node) in [(OWN, "n1"), (OTHER, "n2")] {
            rig.joins(connection, node);
            rig.commit(Command::NodeUp {
                node: node.into(),
                journal: 1,
                incarnation: 1,
                acknowledged: 0,
            });
        }
        rig.commit(Command::Plan { transition: 1, utc_offset: 0, feature_set: String::new() });
        rig
    }

    fn joins(&mut self, connection: ConnectionId, node: &str) {
        let executor = Joined { node: node.into(), journal: 1, incarnation: 1, acknowledged: 0 };
        self.input(Input::Joined { connection, executor });
    }

    fn commit(&mut self, command: Command) -> Vec<Effect> {
        self.index += 1;
        let entry = Entry { at: 1, request: None, command };
        let index = self.index;
        let data = entry.encode();
        self.input(Input::Committed { index, data })
    }

    fn input(&mut self, input: Input) -> Vec<Effect> {
        let now = Moment { monotonic_ms: self.now_ms, at: 1, utc_offset: 0 };
        let mut effects = self.controller.step(now, input).expect("a good log");
        let asks = |effect: &Effect| {
            matches!(effect, Effect::Tell { message: ToExecutor::Alone { order }, .. }
                if order.work.task() == REMAINS)
        };
        // The executor is of an older version, which does not say what runs.
        if let Some(question) = effects.iter().position(asks)
            && let Effect::Tell { connection, message: ToExecutor::Alone { order } } =
                effects.remove(question)
        {
            let (key, refusal) = (order.key, OrderRefusal::NotAlone);
            let message = FromExecutor::Refused { key, refusal };
            effects.extend(self.input(Input::Heard { connection, message }));
        }
        effects
    }

    /// Lets time pass. Returns the effects, except proposals.
    fn pass(&mut self, ms: u64) -> Vec<Effect> {
        let mut all = Vec::new();
        for _ in 0..ms / 100 {
            self.now_ms += 100;
            all.extend(self.input(Input::Tick));
        }
        all.retain(|effect| !matches!(effect, Effect::Propose(_)));
        all
    }

    /// The other machine is silent, and its leader with it.
    fn lose_other(&mut self) {
        self.input(Input::Closed(OTHER));
        self.input(Input::Quorum { has: false });
    }

    /// The group lets this controller go on without n2.
    fn prepared(&mut self, attempt: u64) -> Vec<Effect> {
        let absent = [(2, "n2".to_owned())].into();
        let mut effects = self.input(Input::TakeOver(TakeOverAnswer::Prepared { attempt, absent }));
        effects.extend(self.pass(100));
        effects
    }

    fn ends(&mut self, order: &Order, code: i32) -> Vec<Effect> {
        let outcome = Outcome::new(ResultCode(code), Status::Done, "power2");
        let report = Report {
            sequence: 1,
            key: order.key,
            repeated: false,
            resource: order.work.resource().into(),
            task: order.work.task().into(),
            interval_ms: 0,
            outcome,
        };
        self.input(Input::Heard { connection: OWN, message: FromExecutor::Report(report) })
    }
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

#[test]
fn one_of_two_has_the_other_switched_off_and_takes_over() {
    let mut rig = Rig::new(&cib("", "fence_ipmilan"));
    rig.lose_other();
    assert_eq!(rig.pass(900), [], "it may be back in a moment");
    assert_eq!(rig.pass(100), [PREPARE]);
    assert_eq!(rig.pass(500), [], "it is asked once");
    let effects = rig.prepared(7);
    let nodes = vec!["n2".to_owned()];
    assert!(effects.contains(&Effect::FencesToTakeOver { nodes }));
    let order = fencing_order(&effects);
    let said = rig.controller.on_lost_quorum();
    assert_eq!(said.as_deref(), Some("n2 is being fenced by power2"));
    // However long that takes, nothing is stopped here.
    let effects = rig.pass(10_000);
    assert_eq!(fencing_order(&effects), order);
    assert!(!acts(&effects));
    let effects = rig.ends(&order, 0);
    assert_eq!(effects, [Effect::TakeOver { attempt: 7, ended: [2].into() }]);
    // The first that it says as leader is what it did.
    let effects = rig.input(Input::Role { leads: true, term: 256 });
    let mut proposals = effects.iter().filter_map(|effect| match effect {
        Effect::Propose(entry) => Some(&entry.command),
        _ => None,
    });
    let first = proposals.next().expect("something is proposed").clone();
    assert!(matches!(first, Command::SwitchedOff { .. }), "{first:?}");
    rig.commit(first);
    let cluster = rig.controller.cluster();
    assert!(!cluster.nodes()["n2"].online);
    let fencing = cluster.fencings().iter().next_back().expect("it is told");
    assert_eq!(fencing.by.as_deref(), Some("n1"));
    assert_eq!((&*fencing.target, fencing.succeeded), ("n2", true));
    assert!(!status::is_expected(cluster.cib(), "n2"), "it is safe");
}

#[test]
fn the_policy_is_carried_out_once_fencing_failed_and_fencing_is_tried_again() {
    let stop = r#"<nvpair id="q" name="no-quorum-policy" value="stop"/>"#;
    let mut rig = Rig::new(&cib(stop, "fence_ipmilan"));
    rig.lose_other();
    rig.pass(1_000);
    let effects = rig.prepared(1);
    let order = fencing_order(&effects);
    assert!(!acts(&rig.pass(6_000)));
    let effects = rig.ends(&order, 1);
    assert!(effects.iter().any(|effect| matches!(effect, Effect::NotTakenOver { .. })));
    assert!(acts(&effects), "its patience was over long ago");
    let effects = rig.pass(1_000);
    assert!(effects.contains(&PREPARE));
    let effects = rig.prepared(2);
    let again = fencing_order(&effects);
    assert_ne!(again.key, order.key, "else the executor would answer with the old result");
    let effects = rig.ends(&again, 0);
    assert!(matches!(effects[..], [Effect::TakeOver { attempt: 2, .. }]));
}

/// An order that the executor refuses for now, or reports as under way, has not failed.
#[test]
fn an_executor_that_follows_the_leader_still_is_asked_again() {
    let mut rig = Rig::new(&cib("", "fence_ipmilan"));
    rig.lose_other();
    rig.pass(1_000);
    let effects = rig.prepared(1);
    let order = fencing_order(&effects);
    let refusal = OrderRefusal::NotAlone;
    let key = order.key;
    rig.input(Input::Heard { connection: OWN, message: FromExecutor::Refused { key, refusal } });
    assert_eq!(fencing_order(&rig.pass(200)), order);
}

#[test]
fn where_only_the_controller_ended_it_has_time_to_come_back() {
    let mut rig = Rig::new(&cib("", "fence_ipmilan"));
    rig.input(Input::Quorum { has: false });
    assert_eq!(rig.pass(4_900), []);
    assert_eq!(rig.pass(100), [PREPARE]);
    let reason = "the others have to".to_owned();
    rig.input(Input::TakeOver(TakeOverAnswer::Refused { reason }));
    rig.input(Input::Quorum { has: true });
    assert_eq!(rig.pass(10_000), []);
}

#[test]
fn only_what_ends_the_others_processes_counts() {
    let disabled = r#"<nvpair id="f" name="fencing-enabled" value="false"/>"#;
    for (cib, why) in [
        (cib("", "fence_scsi"), "no fence device"),
        (cib(disabled, "fence_ipmilan"), "fencing is disabled"),
    ] {
        let mut rig = Rig::new(&cib);
        rig.lose_other();
        rig.pass(1_000);
        let effects = rig.prepared(1);
        let said = effects.iter().find_map(|effect| match effect {
            Effect::NotTakenOver { reason } => Some(reason),
            _ => None,
        });
        let said = said.expect("it stays alone");
        assert!(said.contains(why), "{said}");
        assert!(acts(&rig.pass(5_000)));
    }
}

#[test]
fn nobody_takes_over_while_there_is_a_controller_that_does_not_know_it() {
    let mut rig = Rig::of_level(Feature::TakesOver.since() - 1, &cib("", "fence_ipmilan"));
    rig.lose_other();
    let effects = rig.pass(10_000);
    assert!(!effects.contains(&PREPARE));
    assert!(acts(&effects));
}

/// The machine was fenced, and started again before a leader could record that.
#[test]
fn a_machine_that_is_back_is_not_taken_for_switched_off() {
    let mut rig = Rig::new(&cib("", "fence_ipmilan"));
    rig.commit(Command::NodeUp { node: "n2".into(), journal: 1, incarnation: 2, acknowledged: 0 });
    rig.commit(Command::SwitchedOff {
        node: "n2".into(),
        incarnation: 1,
        action: "reboot".into(),
        by: "n1".into(),
        detail: String::new(),
    });
    assert!(rig.controller.cluster().nodes()["n2"].online);
    assert_eq!(rig.controller.cluster().fencings().iter().count(), 0);
}

/// The own node can reach no device that fences n2.
#[test]
fn an_operator_takes_the_place_of_a_fence_device() {
    let mut rig = Rig::new(&cib("", "fence_scsi"));
    rig.lose_other();
    rig.pass(1_000);
    rig.prepared(1);
    let node = "n2".to_owned();
    let effects = rig.input(Input::ByHand(ByHand::IsDown { node }));
    assert!(effects.contains(&PREPARE), "at once: {effects:?}");
    let effects = rig.prepared(2);
    let take_over = Effect::TakeOver { attempt: 2, ended: [2].into() };
    assert!(effects.contains(&take_over), "{effects:?}");
    let effects = rig.input(Input::Role { leads: true, term: 256 });
    let off = effects.iter().find_map(|effect| match effect {
        Effect::Propose(entry) => Some(entry.command.clone()),
        _ => None,
    });
    rig.commit(off.expect("it is said in the log"));
    let cluster = rig.controller.cluster();
    let fencing = cluster.fencings().iter().next_back().expect("it is told");
    assert_eq!(fencing.detail, "confirmed by an operator");
    assert!(!cluster.nodes()["n2"].online);
}

#[test]
fn an_operator_need_not_wait_for_a_fence_device_that_hangs() {
    let mut rig = Rig::new(&cib("", "fence_ipmilan"));
    rig.lose_other();
    rig.pass(1_000);
    fencing_order(&rig.prepared(1));
    let node = "n2".to_owned();
    let effects = rig.input(Input::ByHand(ByHand::IsDown { node }));
    assert!(matches!(effects[..], [Effect::TakeOver { attempt: 1, .. }]));
}

#[test]
fn a_machine_that_is_said_to_be_down_and_is_not_is_fenced_all_the_same() {
    let mut rig = Rig::new(&cib("", "fence_ipmilan"));
    rig.input(Input::Quorum { has: false });
    let node = "n2".to_owned();
    rig.input(Input::ByHand(ByHand::IsDown { node }));
    rig.pass(5_000);
    fencing_order(&rig.prepared(1));
}

#[test]
fn by_force_nobody_is_asked_and_a_machine_that_runs_is_not_taken_for_fenced() {
    for runs in [true, false] {
        let mut rig = Rig::new(&cib("", "fence_scsi"));
        rig.input(Input::Quorum { has: false });
        if !runs {
            rig.input(Input::Closed(OTHER));
        }
        let effects = rig.input(Input::ByHand(ByHand::GoOn));
        assert!(effects.contains(&Effect::PrepareTakeOver { by_force: true }));
        let effects = rig.prepared(1);
        assert!(matches!(effects[..], [Effect::TakeOver { attempt: 1, .. }]));
        let effects = rig.input(Input::Role { leads: true, term: 256 });
        let is_off = |effect: &Effect| {
            matches!(effect, Effect::Propose(entry)
                if matches!(entry.command, Command::SwitchedOff { .. }))
        };
        assert_eq!(effects.iter().any(is_off), !runs);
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
        let mut rig = Rig::new(&cib(&option, "fence_ipmilan"));
        rig.input(Input::Quorum { has: had_quorum });
        rig.lose_other();
        rig.pass(1_000);
        let order = fencing_order(&rig.prepared(1));
        let mut effects = rig.ends(&order, 1);
        effects.extend(rig.pass(6_000));
        let fences =
            |effect: &Effect| matches!(effect, Effect::WithoutQuorum(WithoutQuorum::FenceSelf(_)));
        assert!(acts(&effects), "{policy}");
        assert_eq!(effects.iter().any(fences), is_reset, "{policy} {had_quorum}");
    }
}
