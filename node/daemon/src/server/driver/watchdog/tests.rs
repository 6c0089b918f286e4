//! The bytes that are written to the device.

use lockstep_model::cluster::command::Command;
use lockstep_model::cluster::testing::{CIB, Rig, Scripted};
use lockstep_model::controller::WithoutQuorum;
use lockstep_model::controller::alone::self_fencing::Device as _;

use super::*;

type Watchdog = self_fencing::Watchdog<Device>;

fn watchdog(path: &Path) -> Watchdog {
    Watchdog::new(Device::new(path), Guard::new("n1", 1_000))
}

/// The bytes that a stand-in for the device was sent after some fates, with a chance to put off the
/// reset after each.
fn heard(fates: &[WithoutQuorum]) -> Vec<u8> {
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut watchdog = watchdog(file.path());
    watchdog.put_off(0).unwrap();
    for fate in fates {
        watchdog.take(fate, false).unwrap();
        watchdog.put_off(0).unwrap();
    }
    std::fs::read(file.path()).unwrap()
}

#[test]
fn it_is_armed_only_while_something_is_to_stop() {
    use WithoutQuorum::{Acts, Done, Regained};
    assert_eq!(heard(&[Acts(0), Done, Regained]), b"");
    assert_eq!(heard(&[Acts(2), Done]), b"\0V");
    assert_eq!(heard(&[Acts(2), Regained]), b"\0V");
}

#[test]
fn a_node_that_cannot_stop_is_let_go_for_good() {
    use WithoutQuorum::{Acts, FenceSelf, Regained};
    let fence = || FenceSelf(String::new());
    assert_eq!(heard(&[Acts(2), fence(), Regained]), b"\0", "no magic close");
    assert_eq!(heard(&[fence(), Regained]), b"", "it runs down");
}

#[test]
fn a_device_that_is_not_there_is_an_error() {
    let mut watchdog = watchdog(Path::new("/nonexistent/watchdog"));
    assert!(watchdog.take(&WithoutQuorum::Acts(1), false).is_err());
}

/// A device with a timeout of 5 s, as the kernel would tell of it.
fn with_kernel(path: &Path, sys: &Path) -> Watchdog {
    // The number of a file that is not a device.
    let folder = sys.join("dev/char/0:0");
    std::fs::create_dir_all(&folder).unwrap();
    std::fs::write(folder.join("timeout"), "5\n").unwrap();
    let mut watchdog = watchdog(path);
    watchdog.device = Device::new(path).told_by(sys);
    watchdog
}

/// A group whose nodes reset themselves.
fn rig() -> Rig {
    let mut rig = Rig::ready(&Scripted::new(Vec::new()));
    let options = r#"<crm_config><cluster_property_set id="o"><nvpair id="w" name="fencing-watchdog-timeout" value="10"/>
        </cluster_property_set></crm_config>"#;
    let cib = CIB.replace("<crm_config/>", options).into();
    let expected = None;
    rig.apply(Command::ReplaceConfig { expected, cib }).unwrap();
    rig
}

#[test]
fn where_the_others_count_on_it_only_their_trust_puts_it_off() {
    use WithoutQuorum::{Acts, Done, FenceSelf};
    let file = tempfile::NamedTempFile::new().unwrap();
    let sys = tempfile::tempdir().unwrap();
    let heard = || std::fs::read(file.path()).unwrap();
    let rig = rig();
    let mut watchdog = with_kernel(file.path(), sys.path());
    assert_eq!(watchdog.in_touch(rig.cluster(), 0).unwrap(), None);
    let said = watchdog.in_touch(rig.cluster(), 0).unwrap();
    assert!(matches!(said, Some(Command::SetAttribute { .. })));
    watchdog.put_off(3_999).unwrap();
    assert_eq!(heard(), b"\0");
    watchdog.put_off(4_000).unwrap();
    for fate in [Acts(2), Done] {
        watchdog.take(&fate, true).unwrap();
        watchdog.put_off(4_000).unwrap();
    }
    assert_eq!(heard(), b"\0", "neither put off nor disarmed");

    // The next process cannot know what that one said.
    let mut next = with_kernel(file.path(), sys.path());
    for fate in [Acts(2), FenceSelf(String::new())] {
        next.take(&fate, true).unwrap();
        next.put_off(0).unwrap();
    }
    assert_eq!(heard(), b"\0");
    watchdog.left().unwrap();
    assert_eq!(heard(), b"\0V");
}

#[test]
fn what_tells_no_timeout_is_not_counted_on() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let rig = rig();
    let mut watchdog = watchdog(file.path());
    assert!(watchdog.in_touch(rig.cluster(), 0).is_err());
    assert!(watchdog.in_touch(rig.cluster(), 250).unwrap().is_none());
    assert_eq!(std::fs::read(file.path()).unwrap(), b"");
}

#[test]
fn one_that_cannot_be_disarmed_is_put_off_for_good_also_by_the_next_process() {
    use WithoutQuorum::{Acts, Regained};
    let file = tempfile::NamedTempFile::new().unwrap();
    let sys = tempfile::tempdir().unwrap();
    let heard = || std::fs::read(file.path()).unwrap();
    let says = |what: &str, text: &str| {
        std::fs::write(sys.path().join("dev/char/0:0").join(what), text).unwrap();
    };
    let mut watchdog = with_kernel(file.path(), sys.path());
    says("nowayout", "1\n");
    says("state", "inactive\n");
    for fate in [Acts(2), Regained] {
        watchdog.take(&fate, false).unwrap();
        watchdog.put_off(0).unwrap();
    }
    assert_eq!(heard(), b"\0\0", "no magic close");
    drop(watchdog);

    let rig = Rig::ready(&Scripted::new(Vec::new()));
    for state in ["inactive", "active"] {
        says("state", state);
        let mut next = with_kernel(file.path(), sys.path());
        next.in_touch(rig.cluster(), 0).unwrap();
        assert_eq!(next.device.is_armed(), state == "active");
    }
}

#[test]
fn the_next_process_disarms_a_running_one_once_the_cluster_trusts_its_node() {
    let rig = Rig::ready(&Scripted::new(Vec::new()));
    for (node, state, expected) in
        [("n1", "active", "V"), ("n1", "inactive", ""), ("n9", "active", "")]
    {
        let file = tempfile::NamedTempFile::new().unwrap();
        let sys = tempfile::tempdir().unwrap();
        let device = with_kernel(file.path(), sys.path()).device;
        std::fs::write(sys.path().join("dev/char/0:0/state"), state).unwrap();
        let mut next = Watchdog::new(device, Guard::new(node, 1_000));
        for asked_ms in [0, 250] {
            next.in_touch(rig.cluster(), asked_ms).unwrap();
        }
        assert_eq!(std::fs::read_to_string(file.path()).unwrap(), expected, "{node}, {state}");
    }
}
