use super::*;
use crate::executor::{Identity, Input};
use crate::orders::tenure::Reaction;
use crate::orders::{AgentName, Outcome, Remains, Status, ToExecutor};

const HERE: Host = Host { machine: 1, boot: 1 };

fn start(journal: u64, stored: Option<&Tenancy>, host: Host) -> Executor {
    let (mut executor, ..) =
        Executor::recover(Identity { node: "n1".into(), journal, incarnation: 1 }, Vec::new());
    executor.take_up(stored.cloned(), host);
    executor
}

/// What the first executor of a machine has stored after this dismissal.
fn stored_after(why: Option<Dismissal>) -> Tenancy {
    let (mut executor, from) = (start(1, None, HERE), ConnectionId(1));
    executor.opened(from);
    let dismissal = why.map(|why| ToExecutor::Dismiss { term: 1, why });
    for message in [ToExecutor::Lead { term: 1 }].into_iter().chain(dismissal) {
        executor.step(0, Input::Message { from, message });
    }
    executor.tenancy().cloned().unwrap()
}

#[test]
fn only_the_lists_of_services_may_wait_for_the_disk() {
    let own = stored_after(None);
    let earlier = Tenancy { before_boot: ["db".to_owned()].into(), ..own.clone() };
    assert!(own.may_wait_for_disk(Some(&earlier)));
    assert!(!own.may_wait_for_disk(None));
    assert!(!stored_after(Some(Dismissal::Namesake)).may_wait_for_disk(Some(&own)));
}

#[test]
fn only_a_boot_or_an_end_begins_the_next_tenure() {
    let booted = Host { boot: 2, ..HERE };
    for (why, host, number) in [
        (None, HERE, 1),
        (None, booted, 2),
        (Some(Dismissal::Fenced(Reaction::Stop)), HERE, 2),
        (Some(Dismissal::StopServices), HERE, 2),
        (Some(Dismissal::Outdated { number: 7 }), HERE, 8),
        (Some(Dismissal::Outdated { number: 7 }), booted, 8),
    ] {
        let next = start(1, Some(&stored_after(why)), host);
        assert_eq!(
            next.tenancy().unwrap().tenure,
            Tenure { machine: 1, boot: host.boot, number },
            "{why:?}"
        );
    }
}

#[test]
fn a_machine_that_is_renamed_while_it_runs_keeps_its_tenure() {
    let stored = stored_after(None);
    assert_eq!(start(1, Some(&stored), Host { machine: 2, ..HERE }).tenancy(), Some(&stored));
}

#[test]
fn the_tenancy_of_another_journal_is_ignored() {
    let stored = stored_after(Some(Dismissal::Outdated { number: 7 }));
    assert_eq!(start(2, Some(&stored), HERE).tenancy().unwrap().tenure.number, 1);
}

#[test]
fn a_controller_acts_only_on_a_final_end_that_came_after_its_own_start() {
    let (open, fenced) =
        (stored_after(None), stored_after(Some(Dismissal::Fenced(Reaction::Stop))));
    assert_eq!(fenced.end_since(Some(&open)), Some(&End::Fenced(Reaction::Stop)));
    assert_eq!(fenced.end_since(Some(&fenced)), None);
    assert_eq!(open.end_since(None), None);
    assert_eq!(stored_after(Some(Dismissal::StopServices)).end_since(None), None);
}

#[test]
fn an_executor_goes_on_without_a_migration_that_its_disk_refuses_and_confirms_it_later() {
    let (mut executor, from) = (start(1, None, HERE), ConnectionId(1));
    let (earlier, mut held) = (executor.tenancy().cloned(), HeldConfirmation::default());
    let agent = AgentName { class: "ocf".into(), provider: None, kind: "vm".into() };
    let sent = Remains { task: "migrate_to".into(), agent, parameters: Vec::new() };
    let services = Services::from([("vm".to_owned(), sent)]);
    let expect = ToExecutor::Expect { term: 1, services: services.clone() };
    for message in [ToExecutor::Lead { term: 1 }, expect, ToExecutor::Lead { term: 1 }] {
        let mut messages = executor.step(0, Input::Message { from, message }).messages;
        assert!(executor.tenancy().unwrap().may_wait_for_disk(earlier.as_ref()));
        held.screen(&mut messages, executor.tenancy(), earlier.as_ref());
        assert!(!messages.iter().any(|(_, it)| matches!(it, FromExecutor::Expecting(_))));
    }
    let mut messages = Vec::new();
    held.screen(&mut messages, executor.tenancy(), executor.tenancy());
    assert_eq!(messages, [(from, FromExecutor::Expecting(services))]);
}

#[test]
fn a_controller_that_has_missed_a_migration_stops_the_service_as_it_was_sent() {
    let (mut executor, leader, own) = (start(1, None, HERE), ConnectionId(1), ConnectionId(2));
    let agent = |kind: &str| AgentName { class: "ocf".into(), provider: None, kind: kind.into() };
    let sent = Remains { task: "migrate_to".into(), agent: agent("new"), parameters: Vec::new() };
    let expect = ToExecutor::Expect { term: 1, services: [("vm".to_owned(), sent)].into() };
    for message in [ToExecutor::Lead { term: 1 }, expect] {
        executor.step(0, Input::Message { from: leader, message });
    }
    executor.step(0, Input::Closed(leader));
    let stop = Operation { resource: "vm".into(), ..Operation::alone(agent("old"), "stop") };
    let order = Order { key: OrderKey::unplanned(0, [1; 4]), work: Work::Operate(stop) };
    let effects =
        executor.step(0, Input::Message { from: own, message: ToExecutor::Alone { order } });
    assert_eq!(effects.runs[0].operation.agent, agent("new"));
}

#[test]
fn a_migration_that_the_last_plan_has_left_alone_is_known_in_the_next_tenure() {
    let (mut executor, from) = (start(1, None, HERE), ConnectionId(1));
    let agent = AgentName { class: "ocf".into(), provider: None, kind: "vm".into() };
    let sent = Remains { task: "migrate_to".into(), agent, parameters: Vec::new() };
    let services = Services::from([("vm".to_owned(), sent)]);
    let order = Order { key: OrderKey { transition: 1, action: 1 }, work: Work::Leave };
    for message in [
        ToExecutor::Lead { term: 1 },
        ToExecutor::Expect { term: 1, services: services.clone() },
        ToExecutor::Order { term: 1, order },
    ] {
        executor.step(0, Input::Message { from, message });
    }
    assert!(executor.tenancy().unwrap().end.is_some());
    assert_eq!(start(1, executor.tenancy(), HERE).services(), services);
}

#[test]
fn a_service_that_is_only_expected_counts_as_running_once_it_has_to_be_stopped() {
    let (mut executor, from) = (start(1, None, HERE), ConnectionId(1));
    let agent = AgentName { class: "ocf".into(), provider: None, kind: "vm".into() };
    let sent = Remains { task: "migrate_to".into(), agent, parameters: Vec::new() };
    for (message, may_run) in [
        (ToExecutor::Lead { term: 1 }, false),
        (ToExecutor::Expect { term: 1, services: [("vm".into(), sent)].into() }, false),
        (ToExecutor::Dismiss { term: 1, why: Dismissal::StopServices }, true),
    ] {
        executor.step(0, Input::Message { from, message });
        assert_eq!(executor.may_run("vm"), may_run);
    }
}

#[test]
fn an_instance_from_before_a_fencing_is_demoted_and_then_stopped_in_any_case() {
    let (mut executor, from) = (start(1, None, HERE), ConnectionId(1));
    let agent = AgentName { class: "ocf".into(), provider: None, kind: "db".into() };
    let parameters = vec![("CRM_meta_promoted_max".into(), "1".into())];
    let work = Work::Operate(Operation {
        resource: "db".into(),
        parameters,
        ..Operation::alone(agent, "start")
    });
    let order = Order { key: OrderKey { transition: 1, action: 1 }, work };
    let mut tasks = Vec::new();
    for message in [
        ToExecutor::Lead { term: 1 },
        ToExecutor::Order { term: 1, order },
        ToExecutor::Dismiss { term: 1, why: Dismissal::StopServices },
    ] {
        let mut input = Input::Message { from, message };
        while let Some(run) = executor.step(0, input).runs.pop() {
            let code = ResultCode(i32::from(run.operation.task == "demote"));
            input = Input::Ended { run: run.run, outcome: Outcome::new(code, Status::Done, "") };
            tasks.push(run.operation.task);
        }
    }
    assert_eq!(tasks, ["start", "demote", "stop"]);
    assert_eq!(executor.tenancy().unwrap().end, Some(End::Superseded { number: 0 }));
}
