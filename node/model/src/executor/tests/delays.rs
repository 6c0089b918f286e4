//! Operations with `start-delay` or `interval-origin`.

use super::*;

const HOUR_MS: u64 = 3_600_000;

fn delayed(action: u32, interval_ms: u64, start_delay_ms: u64) -> Order {
    let monitor = Operation { start_delay_ms, ..operation("db", "monitor", interval_ms) };
    order(1, action, Work::Operate(monitor))
}

/// An executor that monitors `db` every five seconds.
fn monitoring() -> Rig {
    let mut rig = Rig::led_by(LEADER, 1);
    let first = rig.order(1, delayed(1, 5_000, 0));
    rig.end(first.runs[0].run, ok());
    rig
}

/// Lets time pass until the executor has something to do.
fn wake(rig: &mut Rig) -> Effects {
    rig.now_ms = rig.executor.next_wake_ms().unwrap();
    rig.input(Input::Tick)
}

#[test]
fn a_delayed_monitor_is_confirmed_at_once_and_reports_a_failure_of_its_first_run() {
    for (outcome, reported) in [(ok(), 0), (not_running(), 1)] {
        let mut rig = Rig::led_by(LEADER, 1);
        let effects = rig.order(1, delayed(1, 24 * HOUR_MS, 6 * HOUR_MS));
        assert!(matches!(reports(&effects)[..], [(_, _, false, ResultCode::OK, Status::Done)]));
        assert_eq!(effects.runs, []);
        let run = wake(&mut rig).runs[0].run;
        assert_eq!(rig.now_ms, 1_000 + 6 * HOUR_MS);
        assert_eq!(reports(&rig.end(run, outcome)).len(), reported);
        assert_eq!(rig.executor.next_wake_ms(), Some(1_000 + 30 * HOUR_MS));
    }
}

#[test]
fn monitors_go_on_during_the_delay_of_another_monitor_or_of_a_probe() {
    for interval_ms in [24 * HOUR_MS, 0] {
        let mut rig = monitoring();
        rig.order(1, delayed(2, interval_ms, HOUR_MS));
        assert_eq!(wake(&mut rig).runs[0].operation.interval_ms, 5_000);
    }
}

#[test]
fn a_stop_or_a_cancellation_ends_a_delayed_monitor() {
    let cancel = Work::Cancel { resource: "db".into(), task: "monitor".into(), interval_ms: 9_000 };
    for ending in [run(2, 1, "db", "stop"), order(2, 1, cancel)] {
        let mut rig = Rig::led_by(LEADER, 1);
        rig.order(1, delayed(1, 9_000, HOUR_MS));
        rig.order(1, ending);
        assert_eq!(rig.executor.next_wake_ms(), None);
    }
}

#[test]
fn symptoms_and_health_checks_wait_for_the_delay() {
    let mut rig = Rig::led_by(LEADER, 1);
    rig.order(1, delayed(1, 5_000, 60_000));
    rig.executor.hasten_monitors(rig.now_ms, |_| true);
    rig.executor.spare_monitors(rig.now_ms, "db");
    assert_eq!(rig.executor.running_services().count(), 0);
    let run = wake(&mut rig).runs[0].run;
    assert_eq!(rig.now_ms, 61_000);
    rig.end(run, ok());
    assert_eq!(rig.executor.running_services().count(), 1);
}

#[test]
fn an_assumed_result_does_not_hide_a_failure_that_its_plan_did_not_know() {
    let mut rig = monitoring();
    let run = wake(&mut rig).runs[0].run;
    rig.end(run, not_running());
    let effects = rig.order(1, delayed(2, 24 * HOUR_MS, HOUR_MS));
    assert!(matches!(reports(&effects)[..], [(.., Status::Error)]));
}
