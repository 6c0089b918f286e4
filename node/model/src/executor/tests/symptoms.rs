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
