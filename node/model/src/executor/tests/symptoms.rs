//! Monitors that a symptom brings forward.

use super::*;

/// An executor with two monitors of `db`, and one of `web`.
fn monitoring() -> Rig {
    let mut rig = Rig::led_by(LEADER, 1);
    for (action, (resource, interval_ms)) in
        (1..).zip([("db", 60_000), ("db", 30_000), ("web", 40_000)])
    {
        let first = rig
            .order(1, order(1, action, Work::Operate(operation(resource, "monitor", interval_ms))));
        rig.end(first.runs[0].run, ok());
    }
    rig
}

fn suspect_db(rig: &mut Rig) -> Vec<StartRun> {
    rig.executor.hasten_monitors(rig.now_ms, |monitor| monitor.resource == "db");
    rig.input(Input::Tick).runs
}

#[test]
fn a_storm_of_symptoms_runs_one_monitor_a_second_and_reports_nothing() {
    let mut rig = monitoring();
    let mut intervals = Vec::new();
    for _ in 0..1_000 {
        for started in suspect_db(&mut rig) {
            intervals.push(started.operation.interval_ms);
            assert_eq!(rig.end(started.run, ok()), Effects::default());
        }
        rig.now_ms += 10;
    }
    assert_eq!(intervals, [30_000; 10]);
}

#[test]
fn a_monitor_that_was_running_at_a_symptom_runs_again() {
    let mut rig = monitoring();
    rig.now_ms += 30_000;
    let regular = rig.input(Input::Tick).runs[0].run;
    assert_eq!(suspect_db(&mut rig), []);
    rig.end(regular, ok());
    assert_eq!(rig.executor.next_wake_ms(), Some(rig.now_ms));
    let again = rig.input(Input::Tick).runs[0].run;
    assert_eq!(reports(&rig.end(again, not_running())).len(), 1);
}

#[test]
fn the_symptoms_of_a_stop_cause_no_monitor() {
    let mut rig = monitoring();
    let stop = rig.order(1, run(2, 1, "db", "stop")).runs[0].run;
    assert_eq!(suspect_db(&mut rig), []);
    assert_eq!(rig.end(stop, ok()).runs, []);
}

#[test]
fn a_service_that_has_ended_in_order_only_fails_if_it_stays_away() {
    for (outcome, reported) in [(ok(), 0), (not_running(), 1)] {
        let mut rig = monitoring();
        rig.now_ms += 29_000;
        rig.executor.spare_monitors(rig.now_ms, "db");
        rig.now_ms += 1_000;
        let regular = rig.input(Input::Tick).runs[0].run;
        assert_eq!(reports(&rig.end(regular, not_running())), []);
        rig.executor.spare_monitors(rig.now_ms, "db");
        rig.now_ms += 4_000;
        let after_grace = rig.input(Input::Tick).runs[0].run;
        assert_eq!(reports(&rig.end(after_grace, outcome)).len(), reported);
    }
}

#[test]
fn a_service_that_was_stopped_by_hand_is_left_to_its_regular_monitor() {
    let mut rig = monitoring();
    rig.executor.spare_stopped(rig.now_ms, "db");
    rig.now_ms += 29_000;
    assert_eq!(rig.input(Input::Tick).runs, []);
    rig.now_ms += 1_000;
    let regular = rig.input(Input::Tick).runs[0].run;
    assert_eq!(reports(&rig.end(regular, not_running())).len(), 1);
}

#[test]
fn a_failed_health_check_fails_the_monitor_until_it_passes() {
    let mut rig = monitoring();
    let check = |rig: &mut Rig, failure: Option<&str>| {
        let failure = failure.map(str::to_owned);
        reports(&rig.input(Input::Checked { resource: "db".into(), failure }))
    };
    let monitor = |rig: &mut Rig| {
        rig.now_ms += 1_000;
        let run = suspect_db(rig)[0].run;
        reports(&rig.end(run, ok()))
    };
    let [(_, key, true, ResultCode::UNKNOWN_ERROR, _)] = check(&mut rig, Some("no answer"))[..]
    else {
        panic!()
    };
    assert_eq!(key.action, 2);
    assert_eq!((check(&mut rig, Some("refused")), monitor(&mut rig)), (vec![], vec![]));
    assert_eq!(rig.executor.running_services().count(), 2);
    check(&mut rig, None);
    assert_eq!(monitor(&mut rig)[0].3, ResultCode::OK);
}
