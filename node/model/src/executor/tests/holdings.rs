//! Operations on a resource that runs by another agent than the configured one.

use super::*;
use crate::orders::Remains;

fn agent(kind: &str) -> AgentName {
    let (class, provider) = ("ocf".into(), Some("heartbeat".into()));
    let kind = kind.into();
    AgentName { class, provider, kind }
}

fn by(kind: &str, task: &str, interval_ms: u64) -> Operation {
    let agent = agent(kind);
    let parameters = vec![("of".to_owned(), kind.to_owned())];
    Operation { agent, parameters, ..operation("web", task, interval_ms) }
}

/// Orders an operation. Returns the agent that was asked, and the effects of its answer.
fn ordered(
    rig: &mut Rig,
    action: u32,
    operation: Operation,
    code: ResultCode,
) -> (String, Effects) {
    let effects = rig.order(1, order(1, action, Work::Operate(operation)));
    let run = &effects.runs[0];
    let asked = run.operation.agent.kind.clone();
    assert_eq!(run.operation.parameter("of"), Some(asked.as_str()));
    let ended = rig.end(run.run, Outcome::new(code, Status::Done, ""));
    (asked, ended)
}

fn remains(effects: &Effects) -> Vec<(String, ResultCode)> {
    let of = |message: &FromExecutor| match message {
        FromExecutor::Report(report) => Some((report.clone(), Remains::of(report)?)),
        _ => None,
    };
    let told = effects.messages.iter().filter_map(|(_, message)| of(message));
    told.map(|(report, remains)| (remains.agent.kind, report.outcome.code)).collect()
}

fn running_nginx() -> Rig {
    let mut rig = Rig::led_by(LEADER, 1);
    let started = ordered(&mut rig, 1, by("nginx", "start", 0), ResultCode::OK);
    assert_eq!(started.0, "nginx");
    rig
}

#[test]
fn a_device_whose_agent_was_changed_fences_as_it_is_configured() {
    let mut rig = Rig::led_by(LEADER, 1);
    ordered(&mut rig, 1, by("fence_old", "start", 0), ResultCode::OK);
    assert_eq!(ordered(&mut rig, 2, by("fence_new", FENCE, 0), ResultCode::OK).0, "fence_new");
    assert_eq!(ordered(&mut rig, 3, by("fence_new", "stop", 0), ResultCode::OK).0, "fence_old");
}

#[test]
fn what_runs_is_watched_demoted_and_stopped_by_who_started_it_also_after_a_restart() {
    for restarts in [false, true] {
        let mut rig = running_nginx();
        if restarts {
            // Long after the order itself was forgotten.
            for transition in 2..20 {
                let other = rig.order(1, run(transition, 1, "db", "start"));
                rig.end(other.runs[0].run, ok());
            }
            rig.restart();
            rig.tell(LEADER, ToExecutor::Lead { term: 1 });
        }
        let mut next = |action, task, interval_ms| {
            let work = Work::Operate(by("Dummy", task, interval_ms));
            let effects = rig.order(1, order(30, action, work));
            let run = &effects.runs[0];
            rig.end(run.run, ok());
            run.operation.agent.kind.clone()
        };
        assert_eq!(next(2, "monitor", 10_000), "nginx");
        assert_eq!(next(3, "notify", 0), "nginx");
        assert_eq!(next(4, "demote", 0), "nginx");
        assert_eq!(next(5, "stop", 0), "nginx");
        // A migration to here would now be of the same agent, until something else is started.
        assert_eq!(next(6, "stop", 0), "nginx");
        assert_eq!(next(7, "start", 0), "Dummy");
        assert_eq!(next(8, "stop", 0), "Dummy");
    }
}

/// The graph has no parameters for a resource that is not configured any more.
#[test]
fn a_deleted_resource_is_demoted_and_stopped_with_the_parameters_that_it_was_started_with() {
    let mut rig = running_nginx();
    for (action, task) in (2..).zip(["notify", "demote", "stop"]) {
        let mut operation = Operation { parameters: Vec::new(), ..by("nginx", task, 0) };
        let about = ("CRM_meta_notify_type".to_owned(), "pre".to_owned());
        operation.parameters.push(about.clone());
        let effects = rig.order(1, order(2, action, Work::Operate(operation)));
        let run = &effects.runs[0];
        assert_eq!(run.operation.parameter("of"), Some("nginx"), "{task}");
        assert!(run.operation.parameters.contains(&about), "{task}");
        rig.end(run.run, ok());
    }
}

#[test]
fn a_stop_that_failed_is_tried_again_by_the_same_agent() {
    let mut rig = running_nginx();
    let stop = || by("Dummy", "stop", 0);
    let failed = ordered(&mut rig, 2, stop(), ResultCode::UNKNOWN_ERROR);
    assert_eq!(failed.0, "nginx");
    rig.restart();
    rig.tell(LEADER, ToExecutor::Lead { term: 1 });
    assert_eq!(ordered(&mut rig, 3, stop(), ResultCode::OK).0, "nginx");
}

#[test]
fn a_probe_asks_first_who_may_have_left_something_running_and_tells_whose_it_is() {
    let mut rig = running_nginx();
    rig.restart();
    rig.tell(LEADER, ToExecutor::Lead { term: 1 });
    let probe = || by("Dummy", "monitor", 0);
    let (asked, ended) = ordered(&mut rig, 2, probe(), ResultCode::OK);
    assert_eq!(asked, "nginx");
    let answer = reports(&ended)[0].3;
    assert_eq!(answer, ResultCode::UNKNOWN_ERROR, "it is not what was asked for");
    assert_eq!(remains(&ended), [("nginx".into(), ResultCode::OK)]);

    // Once that is gone, the one that is configured is asked, for the same order.
    let (asked, gone) = ordered(&mut rig, 3, probe(), ResultCode::NOT_RUNNING);
    assert_eq!((asked.as_str(), remains(&gone)), ("nginx", Vec::new()));
    assert_eq!(gone.runs[0].operation.agent, agent("Dummy"));
    assert_eq!(gone.runs[0].order, "1:3");
    let ended = rig.end(gone.runs[0].run, ok());
    assert_eq!(reports(&ended).len(), 1);
    // Also for an executor that is started next.
    rig.restart();
    rig.tell(LEADER, ToExecutor::Lead { term: 1 });
    let stopped = ordered(&mut rig, 4, by("Dummy", "stop", 0), ResultCode::OK);
    assert_eq!(stopped.0, "Dummy");
}

#[test]
fn a_probe_of_what_runs_as_configured_is_told_once() {
    let mut rig = running_nginx();
    rig.restart();
    rig.tell(LEADER, ToExecutor::Lead { term: 1 });
    let (_, ended) = ordered(&mut rig, 2, by("nginx", "monitor", 0), ResultCode::OK);
    assert_eq!((reports(&ended).len(), remains(&ended).len()), (1, 0));
    assert_eq!(rig.executor.next_wake_ms(), Some(rig.now_ms + 5_000));
    rig.now_ms += 5_000;
    assert_eq!(rig.input(Input::Tick), Effects::default(), "it was asked about");
    assert_eq!(rig.executor.next_wake_ms(), None);
}

#[test]
fn what_no_plan_asks_about_is_looked_for_and_after_a_boot_only_what_surely_runs_counts() {
    let error = ResultCode::UNKNOWN_ERROR;
    let cases = [
        (false, ResultCode::OK, true),
        (false, error, true),
        (false, ResultCode::NOT_RUNNING, false),
        (true, ResultCode::OK, true),
        (true, error, false),
    ];
    for (booted, code, runs) in cases {
        let mut rig = running_nginx();
        rig.restart();
        if booted {
            rig.executor.after_boot();
        }
        assert_eq!(rig.executor.next_wake_ms(), None, "it is not waited for");
        rig.tell(LEADER, ToExecutor::Lead { term: 2 });
        rig.now_ms = rig.executor.next_wake_ms().expect("it will look");
        let look = rig.input(Input::Tick);
        let asked = &look.runs[0].operation;
        assert_eq!((&asked.agent, asked.task.as_str()), (&agent("nginx"), "monitor"));
        let ended = rig.end(look.runs[0].run, Outcome::new(code, Status::Done, ""));
        let told = if runs { vec![("nginx".into(), code)] } else { Vec::new() };
        assert_eq!(remains(&ended), told, "{booted} {code:?}");
        rig.restart();
        rig.tell(LEADER, ToExecutor::Lead { term: 2 });
        assert_eq!(rig.executor.next_wake_ms().is_some(), runs);
    }
}

#[test]
fn a_restarted_executor_leaves_only_if_nothing_runs_that_no_plan_asked_about() {
    for (code, leaves) in [(ResultCode::NOT_RUNNING, true), (ResultCode::OK, false)] {
        let mut rig = running_nginx();
        rig.restart();
        rig.tell(LEADER, ToExecutor::Lead { term: 2 });
        let asked = rig.order(2, order(2, 1, Work::Leave));
        assert!(!asked.leave);
        rig.end(asked.runs[0].run, Outcome::new(code, Status::Done, ""));
        let upto = rig.executor.next_sequence - 1;
        rig.tell(LEADER, ToExecutor::Acknowledge { upto });
        rig.now_ms = rig.executor.next_wake_ms().expect("the order waits");
        assert_eq!(rig.input(Input::Tick).leave, leaves);
        // The next plan knows of the service, and may leave it running.
        assert!(leaves || rig.order(2, order(3, 1, Work::Leave)).leave);
    }
}

/// The cluster takes the result for that of an unknown plan. It does not probe what is no longer configured.
#[test]
fn what_was_only_demoted_without_quorum_is_still_looked_for() {
    for (task, is_looked_for) in [("demote", true), ("stop", false)] {
        let mut rig = running_nginx();
        rig.restart();
        let order = order(1, 1 << 31, Work::Operate(by("nginx", task, 0)));
        let effects = rig.tell(ConnectionId(9), ToExecutor::Alone { order });
        rig.end(effects.runs[0].run, ok());
        rig.tell(LEADER, ToExecutor::Lead { term: 2 });
        assert_eq!(rig.executor.next_wake_ms().is_some(), is_looked_for, "{task}");
    }
}

/// A migration whose plan was abandoned at its source left the service here, and nothing was ordered here.
#[test]
fn what_came_by_a_migration_is_stopped_by_whom_it_is_of() {
    let mut rig = Rig::led_by(LEADER, 1);
    let probe = ordered(&mut rig, 1, by("nginx", "monitor", 0), ResultCode::NOT_RUNNING);
    assert_eq!(probe.0, "nginx");
    let stop =
        |rig: &mut Rig, action| ordered(rig, action, by("Dummy", "stop", 0), ResultCode::OK).0;
    assert_eq!(stop(&mut rig, 2), "nginx");
    assert_eq!(stop(&mut rig, 3), "nginx");
    let probe = by("Dummy", "monitor", 0);
    assert_eq!(ordered(&mut rig, 4, probe, ResultCode::NOT_RUNNING).0, "Dummy");
    assert_eq!(stop(&mut rig, 5), "Dummy");
}

/// Its history here was cleaned up, and its agent changed, while the migration went on.
#[test]
fn a_probe_where_a_migration_went_asks_first_who_was_configured_before_it() {
    for (code, restarts) in
        [(ResultCode::NOT_RUNNING, false), (ResultCode::OK, false), (ResultCode::OK, true)]
    {
        let mut rig = Rig::led_by(LEADER, 1);
        let absent = by("nginx", "monitor", 0);
        ordered(&mut rig, 1, absent, ResultCode::NOT_RUNNING);
        let mut probe = by("Dummy", "monitor", 0);
        let origin = (crate::orders::SENT_FROM.to_owned(), "n3".to_owned());
        probe.parameters.push(origin);
        let (asked, ended) = ordered(&mut rig, 2, probe, code);
        assert_eq!(asked, "nginx");
        if code == ResultCode::NOT_RUNNING {
            assert!(ended.messages.is_empty());
            assert_eq!(ended.runs[0].operation.agent, agent("Dummy"));
            continue;
        }
        assert_eq!(remains(&ended), [("nginx".into(), ResultCode::OK)]);
        if restarts {
            rig.restart();
            rig.tell(LEADER, ToExecutor::Lead { term: 1 });
        }
        let stop = by("Dummy", "stop", 0);
        assert_eq!(ordered(&mut rig, 3, stop, ResultCode::OK).0, "nginx");
    }
}

/// An operation of `Dummy` for a resource that `nginx` has sent here.
fn after_migration(task: &str) -> Operation {
    let Operation { agent, parameters, .. } = by("nginx", "migrate_to", 0);
    let sent = Remains { task: "migrate_to".to_owned(), agent, parameters };
    let mut operation = by("Dummy", task, 0);
    operation.parameters.push((crate::orders::SENT_AS.to_owned(), sent.to_parameter()));
    operation
}

/// The resource was probed here with one agent, migrated here with a second, and is configured with a third.
#[test]
fn a_migrated_resource_is_probed_and_stopped_by_the_agent_that_sent_it() {
    for (was_probed, probes) in [(false, false), (true, false), (false, true), (true, true)] {
        let mut rig = Rig::led_by(LEADER, 1);
        if was_probed {
            ordered(&mut rig, 1, by("apache", "monitor", 0), ResultCode::NOT_RUNNING);
        }
        if probes {
            let (asked, ended) = ordered(&mut rig, 2, after_migration("monitor"), ResultCode::OK);
            assert_eq!(asked, "nginx");
            assert_eq!(remains(&ended), [("nginx".into(), ResultCode::OK)]);
        }
        assert_eq!(ordered(&mut rig, 3, after_migration("stop"), ResultCode::OK).0, "nginx");
    }
}

#[test]
fn a_resource_that_migrate_from_has_missed_is_probed_and_stopped_by_the_agent_that_sent_it() {
    for (task, restarts) in [("monitor", false), ("stop", false), ("monitor", true), ("stop", true)]
    {
        let mut rig = Rig::led_by(LEADER, 1);
        ordered(&mut rig, 1, by("Dummy", "migrate_from", 0), ResultCode::NOT_RUNNING);
        if restarts {
            rig.restart();
            rig.tell(LEADER, ToExecutor::Lead { term: 1 });
        }
        assert_eq!(ordered(&mut rig, 2, after_migration(task), ResultCode::OK).0, "nginx");
    }
}

#[test]
fn a_failure_of_the_agent_that_sent_a_resource_is_no_proof_of_its_absence() {
    let probe = after_migration("monitor");
    let mut rig = Rig::led_by(LEADER, 1);
    let (asked, ended) = ordered(&mut rig, 1, probe, ResultCode::UNKNOWN_ERROR);
    assert_eq!((asked.as_str(), ended.runs.len()), ("nginx", 0));
    assert_eq!(ordered(&mut rig, 2, by("Dummy", "stop", 0), ResultCode::OK).0, "nginx");
}

#[test]
fn an_answer_counts_for_the_agent_that_was_asked() {
    let (probe, stop) = (after_migration("monitor"), after_migration("stop"));
    let absent = || Outcome::new(ResultCode::NOT_RUNNING, Status::Done, "");
    let mut rig = Rig::led_by(LEADER, 1);
    let (asked, ended) = ordered(&mut rig, 1, probe, ResultCode::NOT_RUNNING);
    assert_eq!((asked.as_str(), ended.runs[0].operation.agent.kind.as_str()), ("nginx", "Dummy"));
    rig.order(1, order(1, 2, Work::Operate(stop)));
    let next = rig.end(ended.runs[0].run, absent());
    assert_eq!(next.runs[0].operation.task, "stop");
}

/// The plan for an instance whose agent was changed deletes its history and stops it, in whichever order.
#[test]
fn what_runs_is_stopped_by_who_started_it_also_when_its_history_was_deleted() {
    let mut rig = running_nginx();
    let resource = "web".to_owned();
    rig.order(1, order(1, 2, Work::Forget { resource }));
    let stopped = ordered(&mut rig, 3, by("Dummy", "stop", 0), ResultCode::OK);
    assert_eq!(stopped.0, "nginx");
}

/// The configured agent would not find it at its target, and start another one beside it.
#[test]
fn a_resource_whose_agent_was_changed_is_not_migrated() {
    let mut rig = running_nginx();
    let migrate = by("Dummy", "migrate_to", 0);
    let effects = rig.order(1, order(1, 2, Work::Operate(migrate)));
    assert!(effects.runs.is_empty());
    assert_eq!(reports(&effects)[0].3, ResultCode::UNKNOWN_ERROR);
    assert_eq!(ordered(&mut rig, 3, by("Dummy", "stop", 0), ResultCode::OK).0, "nginx");
}

/// The configuration changed after the service had arrived and was probed.
#[test]
fn a_migrated_service_is_only_held_by_a_new_agent_that_took_it_over() {
    for (code, holder) in [(ResultCode::NOT_RUNNING, "nginx"), (ResultCode::OK, "Dummy")] {
        let mut rig = Rig::led_by(LEADER, 1);
        ordered(&mut rig, 1, by("nginx", "monitor", 0), ResultCode::OK);
        ordered(&mut rig, 2, by("Dummy", "migrate_from", 0), code);
        assert_eq!(ordered(&mut rig, 3, by("Dummy", "stop", 0), ResultCode::OK).0, holder);
    }
}

#[test]
fn a_resource_that_has_long_been_stopped_is_forgotten_and_a_running_one_is_not() {
    use crate::executor::holdings::ABSENCE_KEPT;

    let mut rig = running_nginx();
    let mut carry_out = |plan, resource, task| {
        let effects = rig.order(1, run(plan, 1, resource, task));
        rig.end(effects.runs[0].run, ok());
        let holdings = &rig.executor.holdings;
        (holdings.is_absent("vm"), holdings.holds("web"))
    };
    carry_out(2, "vm", "start");
    carry_out(500, "vm", "stop");
    assert_eq!(carry_out(500 + ABSENCE_KEPT, "db", "start"), (true, true));
    assert_eq!(carry_out(501 + ABSENCE_KEPT, "db", "stop"), (false, true));
}

#[test]
fn a_start_without_an_agent_leaves_nothing_to_stop_unless_the_service_ran_before() {
    for (has_run, calls) in [(false, 0), (true, 1)] {
        let mut rig = Rig::led_by(LEADER, 1);
        if has_run {
            ordered(&mut rig, 1, by("a", "start", 0), ResultCode::OK);
        }
        let start = rig.order(1, order(1, 2, Work::Operate(by("a", "start", 0))));
        rig.end(start.runs[0].run, Outcome::not_installed("no such agent"));
        let stop = rig.order(1, order(1, 3, Work::Operate(by("a", "stop", 0))));
        assert_eq!(stop.runs.len(), calls);
        assert_eq!(reports(&stop).iter().any(|it| it.3 == ResultCode::OK), !has_run);
    }
}

/// The code that a stop reports, if its agent ends like this.
fn stopped(rig: &mut Rig, action: u32, stop: Operation, end: &Outcome) -> ResultCode {
    let mut effects = rig.order(1, order(1, action, Work::Operate(stop)));
    if let Some(call) = effects.runs.first() {
        effects = rig.end(call.run, end.clone());
    }
    reports(&effects)[0].3
}

#[test]
fn missing_software_fails_no_stop_until_the_service_may_have_come() {
    let no_program = Outcome::new(ResultCode::NOT_INSTALLED, Status::Done, "");
    let stop = || by("a", "stop", 0);
    for lack in [Outcome::not_installed("no such agent"), no_program] {
        let begun = || {
            let mut rig = Rig::led_by(LEADER, 1);
            let start = rig.order(1, order(1, 1, Work::Operate(by("a", "start", 0))));
            rig.end(start.runs[0].run, lack.clone());
            ordered(&mut rig, 2, by("a", "notify", 0), ResultCode::OK);
            assert_eq!(stopped(&mut rig, 3, stop(), &lack), ResultCode::OK);
            rig
        };
        assert_eq!(stopped(&mut begun(), 4, stop(), &lack), ResultCode::OK, "the repeated stop");

        for (task, code) in [("monitor", 0), ("monitor", 1), ("start", 1), ("migrate_from", 5)] {
            let mut rig = begun();
            ordered(&mut rig, 4, by("a", task, 0), ResultCode(code));
            assert_ne!(stopped(&mut rig, 5, stop(), &lack), ResultCode::OK, "{task}: {code}");
        }

        let sent = Remains { task: "start".into(), agent: stop().agent, parameters: Vec::new() };
        let mut arrived = stop();
        arrived.parameters.push((crate::orders::SENT_AS.to_owned(), sent.to_parameter()));
        assert_ne!(stopped(&mut begun(), 4, arrived, &lack), ResultCode::OK, "after a migration");
    }
}

#[test]
fn a_service_that_gets_the_name_of_one_without_an_agent_is_still_stopped() {
    let mut rig = Rig::led_by(LEADER, 1);
    let start = rig.order(1, order(1, 1, Work::Operate(by("a", "start", 0))));
    rig.end(start.runs[0].run, Outcome::not_installed("no such agent"));
    ordered(
        &mut rig,
        2,
        Operation { resource: "old".into(), ..by("b", "start", 0) },
        ResultCode::OK,
    );
    rig.order(1, Order::rename(OrderKey::unplanned(1, [0; 4]), "old", "web"));
    assert_eq!(ordered(&mut rig, 3, by("b", "stop", 0), ResultCode::OK).0, "b");
}
