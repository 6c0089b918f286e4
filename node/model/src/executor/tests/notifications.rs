//! Notifications and the monitors in their way.

use super::*;

fn killed() -> Outcome {
    Outcome::new(ResultCode::UNKNOWN_ERROR, Status::Cancelled, "")
}

/// An executor whose monitor runs for the second time.
fn monitoring(first: Outcome) -> (Rig, RunId) {
    let mut rig = Rig::led_by(LEADER, 3);
    let begun = rig.order(3, order(1, 1, Work::Operate(operation("db", "monitor", 2_000))));
    rig.end(begun.runs[0].run, first);
    rig.now_ms += 2_000;
    let run = rig.input(Input::Tick).runs[0].run;
    rig.now_ms += 100;
    (rig, run)
}

#[test]
fn a_monitor_that_timed_out_gives_way_at_once_and_runs_again() {
    let (mut rig, monitor) = monitoring(Outcome::new(ResultCode(1), Status::Timeout, ""));
    assert_eq!(rig.order(3, run(2, 1, "db", "notify")).kills, [monitor]);
    let effects = rig.end(monitor, killed());
    assert_eq!(reports(&effects), []);
    assert_eq!(effects.runs[0].operation.task, "notify");
    assert_eq!(rig.end(effects.runs[0].run, ok()).runs[0].operation.task, "monitor");
    assert_eq!(rig.executor.contradiction(), None);
}

#[test]
fn a_healthy_monitor_gets_some_time() {
    let (mut rig, monitor) = monitoring(ok());
    assert_eq!(rig.order(3, run(2, 1, "db", "notify")).kills, []);
    rig.now_ms = rig.executor.next_wake_ms().unwrap();
    assert_eq!(rig.input(Input::Tick).kills, [monitor]);
    assert_eq!(rig.executor.next_wake_ms(), None);
    // It ended before the kill.
    assert_eq!(reports(&rig.end(monitor, not_running())).len(), 1);
}

#[test]
fn a_stop_cancels_a_monitor_that_is_giving_way() {
    let (mut rig, monitor) = monitoring(Outcome::new(ResultCode(1), Status::Timeout, ""));
    rig.order(3, run(2, 1, "db", "notify"));
    assert_eq!(rig.order(3, run(2, 2, "db", "stop")).kills, []);
    let notify = rig.end(monitor, killed()).runs[0].run;
    let stop = rig.end(notify, ok()).runs[0].run;
    assert_eq!(rig.end(stop, ok()).runs, []);
}
