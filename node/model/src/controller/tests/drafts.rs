//! Only the leader decides, and nothing leaves before its entry is committed.

use super::*;
use crate::cluster::Refusal;
use crate::cluster::command::{RequestId, Submission};
use crate::cluster::plan::transition::Progress;

fn chain() -> [Step; 2] {
    [step("db_start_0", "n1", &[]), step("web_start_0", "n2", &[0])]
}

fn forget_fencings() -> Command {
    Command::ForgetFencings { node: None }
}

fn proposed(effects: Vec<Effect>) -> Vec<crate::cluster::store::Record> {
    let record = |effect| if let Effect::Propose(record) = effect { Some(record) } else { None };
    effects.into_iter().filter_map(record).collect()
}

#[test]
fn a_result_its_plan_and_the_next_order_share_one_entry() {
    let mut sim = Sim::running(&[&chain(), &[step("db_stop_0", "n1", &[])]]);
    sim.log_swallows = true;
    sim.end("n1", "1:1", 1);
    let decided = Vec::from_iter(sim.leading().decided().iter().map(|it| &it.command));
    assert!(matches!(decided[..], [Command::Report { .. }, Command::Plan { .. }]), "{decided:?}");
    assert_eq!((sim.planned(), sim.running_orders().len()), (1, 0), "nothing has left");

    sim.log_swallows = false;
    sim.deliver(0, Input::NotProposed);
    sim.pass_time(100);
    assert_eq!(sim.running_orders(), ["2:1"]);
    let orders = |plan| {
        let all = sim.controller(2).cluster().orders_of(plan).into_iter();
        Vec::from_iter(all.map(|order| (order.key, order.executor, order.progress)))
    };
    assert_eq!(orders(1), [("db_start_0".into(), "n1".into(), Progress::Failed)]);
    assert_eq!(orders(2), [("db_stop_0".into(), "n1".into(), Progress::Waiting)]);
}

#[test]
fn a_draft_ends_with_its_leader() {
    let mut sim = Sim::running(&[&chain()]);
    sim.log_swallows = true;
    sim.end("n1", "1:1", 0);
    sim.kill_controller(0);
    sim.log_swallows = false;
    sim.elect(1);
    assert_eq!(sim.running_orders(), ["1:2"]);
    assert_eq!(sim.ran().len(), 2);
    assert_eq!(sim.dispatched.iter().filter(|(from, _)| *from == 0).count(), 1);
}

#[test]
fn the_entry_of_a_deposed_leader_is_void_and_its_client_hears_so() {
    let mut sim = Sim::running(&[&[]]);
    sim.log_swallows = true;
    let lost = proposed(sim.submit(2, forget_fencings()));
    sim.log_swallows = false;
    sim.leader = Some(1);
    sim.term += 1;
    let effects = sim.deliver(1, Input::Role { leads: true, term: sim.term });
    assert!(effects.iter().any(|it| matches!(it, Effect::Declined { .. })), "{effects:?}");
    sim.append(&lost[0]);
    assert!(!sim.events.iter().any(|it| matches!(it, What::FencingsForgotten { .. })));
    sim.assert_equal_states();
}

#[test]
fn a_large_entry_comes_in_pieces_and_a_snapshot_between_them_has_those() {
    let mut sim = Sim::running(&[&[]]);
    let value = (0..200u8).map(|it| hex::encode(cluster::digest_of(&[it]))).collect();
    let (node, name, lifetime) = ("n1".into(), "notes".into(), Lifetime::Transient);
    let before = sim.log_length();
    sim.propose(Command::SetAttribute { node, name, value: Some(value), lifetime });
    assert!(sim.log_length() > before + 5);
    let mut reader = Controller::new(testing::settings(9), Scripted::new(vec![graph(&[])]));
    reader = reader.of_versions(VERSION, VERSION);
    for input in sim.records() {
        reader.step(sim.now(), input).unwrap();
        reader.step(sim.now(), Input::Restore { data: reader.cluster().snapshot() }).unwrap();
    }
    assert!(reader.cluster().snapshot() == sim.leading().cluster().snapshot());
}

/// Controller 1 has another program, whose first graph lacks a service.
fn two_programs() -> Sim {
    let later = graph(&[step("web_start_0", "n2", &[])]);
    Sim::of(3, move |settings| {
        let is_other = settings.id == 2;
        let first = graph(&chain()[..if is_other { 1 } else { 2 }]);
        let policy = Scripted::new(vec![first, Default::default(), later.clone()]);
        Controller::new(Settings { build: is_other.into(), ..settings }, policy)
            .of_versions(VERSION, VERSION)
    })
    .run_up()
}

#[test]
fn a_leader_with_another_engine_takes_the_results_and_plans_again() {
    let mut sim = two_programs();
    assert!(sim.controller(1).cluster().transition().unwrap().is_outline());
    assert_eq!(sim.eligible, BTreeMap::new());
    sim.elect(1);
    sim.pass_time(100);
    assert_eq!((sim.planned(), sim.running_orders()), (2, vec!["1:1".to_owned()]));
    sim.end("n1", "1:1", 0);
    assert_eq!(sim.running_orders(), ["3:1"]);
    assert_eq!(sim.leading().cluster().orders_of(1)[0].progress, Progress::Done);
    sim.assert_equal_states();
}

#[test]
fn a_node_knows_of_its_fencing_whatever_its_own_engine_says() {
    let steps = [step("db_stop_0", "n1", &[]), cluster_step("stonith", "n2", &[0])];
    let (fences, idle) = (Scripted::new(vec![graph(&steps)]), Scripted::new(Vec::new()));
    let sim = Sim::with(vec![fences.clone(), idle, fences]).run_up();
    assert!(sim.controller(1).cluster().is_to_be_fenced("n2"));
}

/// The controllers with these ids panic at each command that `is_hit` selects.
fn with_bug(ids: &'static [u64], is_hit: fn(&Command) -> bool) -> Sim {
    let mut sim = Sim::of(3, move |settings| {
        let (has_bug, node) = (ids.contains(&settings.id), format!("n{}", settings.id));
        Controller::new(settings, Scripted::new(vec![graph(&chain())]))
            .of_versions(VERSION, VERSION)
            .on_machine(&node)
            .intercepted_by(Box::new(move |_, command| {
                assert!(!(has_bug && is_hit(&command)), "a planted bug");
                Some(command)
            }))
    });
    let nodes = BTreeSet::from(["n1", "n2", "n3"].map(str::to_owned));
    for at in 0..3 {
        sim.deliver(at, Input::VotingNodes { nodes: nodes.clone() });
        sim.deliver(at, Input::Answering { nodes: nodes.clone() });
    }
    sim.run_up()
}

fn set_aside(sim: &Sim) -> Vec<String> {
    let panics = sim.leading().cluster().panics(sim.now().at);
    panics.filter(|it| it.is_set_aside).map(|it| it.what.clone()).collect()
}

#[test]
fn a_leader_that_panics_hands_over_and_the_next_one_decides() {
    let mut sim = with_bug(&[1], |command| matches!(command, Command::Report { .. }));
    sim.end("n1", "1:1", 0);
    assert_eq!(sim.hand_overs, [(0, "n2".to_owned())]);
    sim.elect(1);
    assert_eq!((sim.running_orders(), set_aside(&sim)), (vec!["1:2".to_owned()], vec![]));
    sim.assert_equal_states();
}

#[test]
fn a_result_that_fails_everywhere_is_set_aside_and_holds_up_no_later_one() {
    let mut sim = with_bug(&[1, 2, 3], |it| matches!(it, Command::Report { .. }));
    sim.end("n1", "1:1", 0);
    sim.elect(1);
    sim.elect(2);
    assert_eq!(sim.hand_overs, [(0, "n2".to_owned()), (1, "n3".to_owned())]);
    assert_eq!(set_aside(&sim), ["the result of start of db on n1"]);
    assert_eq!(sim.leading().cluster().nodes()["n1"].applied, 1);
    sim.replay_log();
}

#[test]
fn a_request_is_refused_if_its_leader_panics_and_the_lead_does_not_move() {
    let mut sim = with_bug(&[1], |command| *command == forget_fencings());
    sim.propose(forget_fencings());
    let is_refusal =
        |it: &Effect| matches!(it, Effect::Answered { outcome: Err(Refusal::SetAside), .. });
    assert!(sim.pass_time(3_500).iter().any(is_refusal));
    sim.end("n1", "1:1", 0);
    assert_eq!(sim.running_orders(), ["1:2"]);
}

#[test]
fn a_plan_that_fails_everywhere_keeps_no_result_out_of_the_log() {
    let mut sim = with_bug(&[1, 2, 3], |it| matches!(it, Command::Plan { transition: 2, .. }));
    sim.end("n1", "1:1", 1);
    assert_eq!(sim.controller(2).cluster().nodes()["n1"].applied, 1);
    sim.elect(1);
    sim.elect(2);
    assert_eq!(set_aside(&sim), ["the next plan"]);
    let records = sim.log_length();
    sim.pass_time(900);
    assert_eq!((sim.hand_overs.len(), sim.log_length()), (2, records), "it rests");
}

#[test]
fn the_attributes_of_one_author_share_an_entry() {
    let mut sim = Sim::running(&[&[]]);
    sim.log_swallows = true;
    let first = proposed(sim.submit(0, forget_fencings()));
    for (number, user) in (100..).zip(["ann", "bob", "ann"]) {
        let (node, name, lifetime) = ("n1".into(), format!("a{number}"), Lifetime::Transient);
        let command = Command::SetAttribute { node, name, value: Some("1".into()), lifetime };
        let mut submission = Submission::request(0, RequestId { controller: 1, number }, command);
        submission.signature.author = Some((user.into(), "n1".into()));
        sim.deliver(0, Input::Submit(Box::new(submission)));
    }
    sim.log_swallows = false;
    sim.append(&first[0]);
    sim.pass_time(100);
    let signed = sim.events.iter().filter_map(|it| match it {
        What::Signed { index, user, .. } => Some((*index, user.as_str())),
        _ => None,
    });
    let signed = Vec::from_iter(signed);
    let [(first, "ann"), (second, "ann"), (third, "bob")] = signed[..] else {
        panic!("{signed:?}")
    };
    assert!(first == second && second < third, "{signed:?}");
}
