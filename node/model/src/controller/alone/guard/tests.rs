//! Tests when a node may feed its watchdog, and what it announces.

use super::*;
use crate::cluster::testing::{CIB, Rig, Scripted, cluster_step, graph, node_up};

/// A group of three whose configuration counts on watchdogs, and plans to fence n2 first.
fn rig(wait: &str) -> Rig {
    let fence = graph(&[cluster_step("stonith", "n2", &[])]);
    let mut rig = Rig::ready(&Scripted::new(vec![fence, graph(&[])]));
    configure(&mut rig, wait);
    rig
}

fn configure(rig: &mut Rig, wait: &str) {
    let options = format!(
        r#"<crm_config><cluster_property_set id="o"><nvpair id="w" name="stonith-watchdog-timeout" value="{wait}"/>
        </cluster_property_set></crm_config>"#
    );
    let cib = CIB.replace("<crm_config/>", &options).into();
    let expected = None;
    rig.apply(Command::ReplaceConfig { expected, cib }).unwrap();
}

/// Has the guard look, and does what it wants with a device that has any timeout.
fn touch(guard: &mut Guard, rig: &mut Rig, asked_ms: u64) -> Option<GuardAct> {
    let act = guard.in_touch(rig.cluster(), asked_ms);
    match &act {
        Some(GuardAct::Arm { timeout_ms }) => {
            assert!(guard.armed(*timeout_ms, *timeout_ms, asked_ms));
        }
        Some(GuardAct::Say(command)) => rig.apply((**command).clone()).unwrap(),
        _ => {}
    }
    act
}

fn armed(rig: &mut Rig) -> Guard {
    let mut guard = Guard::new("n2", 1_000);
    let arm = Some(GuardAct::Arm { timeout_ms: 5_000 });
    assert_eq!(touch(&mut guard, rig, 0), arm);
    assert!(matches!(touch(&mut guard, rig, 0), Some(GuardAct::Say(_))));
    assert_eq!(touch(&mut guard, rig, 0), None);
    guard
}

#[test]
fn the_reset_is_put_off_for_four_fifths_of_the_timeout_and_twice_that_is_told() {
    let mut rig = rig("10s");
    let mut guard = armed(&mut rig);
    assert_eq!(rig.cluster().off_within_ms("n2"), Some(15_000));
    assert!(guard.lets_run(3_999) && !guard.lets_run(4_000));
    touch(&mut guard, &mut rig, 3_000);
    assert!(guard.lets_run(6_999) && !guard.lets_run(7_000));
}

#[test]
fn who_is_lost_or_to_be_fenced_is_not_trusted_until_nobody_wants_that_any_more() {
    let lost = |incarnation| Command::NodeLost { node: "n2".into(), incarnation, clean: false };
    let mut rig = rig("10s");
    let mut guard = armed(&mut rig);
    rig.apply(lost(20)).unwrap();
    touch(&mut guard, &mut rig, 3_000);
    assert!(!guard.lets_run(4_000));
    let off_within_ms = rig.cluster().off_within_ms("n2");
    assert_eq!(off_within_ms, Some(15_000), "others go by that now");
    // It comes back while it is being waited for.
    rig.plan();
    rig.apply(node_up("n2", 20, 20)).unwrap();
    touch(&mut guard, &mut rig, 3_000);
    assert!(!guard.lets_run(4_000), "the plan is abandoned, not gone");
    rig.plan();
    touch(&mut guard, &mut rig, 3_000);
    assert!(guard.lets_run(4_000));
}

/// It has just started, and something cannot be stopped on it, for example. No device fences it, so it has to go by itself.
#[test]
fn a_node_that_is_to_be_fenced_arms_its_watchdog_and_does_not_put_it_off() {
    let mut rig = rig("10s");
    rig.plan();
    assert!(rig.cluster().is_to_be_fenced("n2"));
    let mut guard = armed(&mut rig);
    assert_eq!(rig.cluster().off_within_ms("n2"), Some(15_000));
    for asked_ms in [1_000, 2_000, 3_000] {
        assert_eq!(touch(&mut guard, &mut rig, asked_ms), None);
    }
    assert!(guard.lets_run(3_999) && !guard.lets_run(4_000));
}

#[test]
fn what_an_earlier_process_said_is_taken_back_first() {
    let mut rig = rig("10s");
    armed(&mut rig);
    let mut next = Guard::new("n2", 1_000);
    assert!(matches!(touch(&mut next, &mut rig, 9_000), Some(GuardAct::Say(_))));
    assert_eq!(rig.cluster().off_within_ms("n2"), None);
    assert!(matches!(touch(&mut next, &mut rig, 9_000), Some(GuardAct::Arm { .. })));
}

#[test]
fn another_timeout_is_told_before_it_counts() {
    let mut rig = rig("10s");
    let mut guard = armed(&mut rig);
    configure(&mut rig, "60s");
    touch(&mut guard, &mut rig, 1_000);
    assert_eq!(rig.cluster().off_within_ms("n2"), None);
    let disarm = Some(GuardAct::Disarm);
    assert_eq!(touch(&mut guard, &mut rig, 1_000), disarm);
    let arm = Some(GuardAct::Arm { timeout_ms: 30_000 });
    assert_eq!(touch(&mut guard, &mut rig, 1_000), arm);
}

#[test]
fn an_election_is_no_reason_for_a_reset() {
    for wait in ["1s", "-1"] {
        let mut rig = rig(wait);
        armed(&mut rig);
    }
    let mut rig = rig("10s");
    let mut guard = Guard::new("n2", 1_000);
    assert!(guard.in_touch(rig.cluster(), 0).is_some());
    assert!(!guard.armed(4_000, 5_000, 0), "the device has no more");
    assert_eq!(touch(&mut guard, &mut rig, 59_999), None, "not at once");
    assert!(touch(&mut guard, &mut rig, 60_000).is_some());
}

#[test]
fn no_device_outlasts_an_election_that_never_begins() {
    assert!(!Guard::new("n2", u64::MAX).armed(60_000, 60_000, 0));
}

#[test]
fn nothing_is_armed_where_nobody_counts_on_it() {
    for wait in ["0", "never"] {
        let mut rig = rig(wait);
        let mut guard = Guard::new("n2", 1_000);
        assert_eq!(touch(&mut guard, &mut rig, 0), None, "{wait}");
        assert!(guard.lets_run(u64::MAX));
    }
}

#[test]
fn the_timeout_follows_the_settings_of_sbd_and_a_short_outage_resets_no_machine() {
    for (option, sbd_ms, node_lost_ms, timeout_ms) in [
        ("-1", Some(60_000), 30_000, 60_000),
        ("120s", Some(15_000), 1_000, 15_000),
        ("10s", None, 8_030, 5_000),
        ("10s", None, 30_000, 18_000),
        ("-1", Some(5_000), 30_000, 18_000),
        ("-1", Some(1_000), 1_000, 5_000),
    ] {
        let mut rig = rig(option);
        let mut guard = Guard::new("n2", 1_000).with_timeout(sbd_ms);
        guard.set_node_lost_ms(node_lost_ms);
        assert_eq!(touch(&mut guard, &mut rig, 0), Some(GuardAct::Arm { timeout_ms }));
        touch(&mut guard, &mut rig, 0);
        let last_fed_ms = node_lost_ms.saturating_sub(timeout_ms);
        assert!(guard.lets_run(last_fed_ms), "{option} {sbd_ms:?}");
        assert!(!guard.lets_run(timeout_ms));
        touch(&mut guard, &mut rig, node_lost_ms);
        assert!(guard.lets_run(node_lost_ms), "the watchdog is fed again after the outage");
        assert_eq!(rig.cluster().off_within_ms("n2"), Some(3 * timeout_ms));
    }
}
