//! Resets this machine at once, through the kernel's SysRq.
//!
//! Unlike `reboot(2)`, SysRq does not shut drivers down first. So it cannot hang in a driver, and the watchdog stays
//! armed. It also ignores namespaces: a container that used it would reset its host.

use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

use rustix::fs::{PROC_SUPER_MAGIC, fstatfs};

use super::device::Device;

const TRIGGER: &str = "/proc/sysrq-trigger";
/// The key that resets the machine without writing caches to disk.
const RESET: &[u8] = b"b";
/// The kernel's fixed name for the pid namespace of the machine itself (`PROC_PID_INIT_INO`).
const INITIAL_PID_NAMESPACE: &str = "pid:[4026531836]";

/// Resets the machine if the node has it to itself. Returns only if it was not reset.
pub(super) fn reset(watchdog: &Device) -> io::Result<()> {
    let namespace = std::fs::read_link("/proc/self/ns/pid").unwrap_or_default();
    press(Path::new(TRIGGER), obstacle(&namespace, watchdog))
}

/// The reason why this node must not reset the kernel on which it runs.
fn obstacle(pid_namespace: &Path, watchdog: &Device) -> Option<&'static str> {
    if pid_namespace != Path::new(INITIAL_PID_NAMESPACE) {
        Some("this node runs in a container, and SysRq would reset its host")
    } else if !watchdog.is_real() {
        Some("this node has a stand-in for its watchdog, so it may share its machine")
    } else {
        None
    }
}

/// Writes the key to `trigger`. A file that stands in for the kernel's gets it in spite of an obstacle.
fn press(trigger: &Path, obstacle: Option<&str>) -> io::Result<()> {
    let at_trigger = |error| io::Error::other(format!("{}: {error}", trigger.display()));
    let mut file = File::options().write(true).open(trigger).map_err(at_trigger)?;
    match obstacle {
        Some(reason) if fstatfs(&file)?.f_type == PROC_SUPER_MAGIC => Err(io::Error::other(reason)),
        _ => file.write_all(RESET).map_err(at_trigger),
    }
}

#[cfg(test)]
mod tests {
    // No test may name the real trigger: it would reset the machine that runs the tests.
    use super::*;

    #[test]
    fn a_stand_in_for_the_trigger_gets_the_key() {
        let trigger = tempfile::NamedTempFile::new().unwrap();
        press(trigger.path(), Some("a container")).unwrap();
        assert_eq!(std::fs::read(trigger.path()).unwrap(), b"b");
    }

    #[test]
    fn a_file_of_the_kernel_gets_the_key_only_without_an_obstacle() {
        // The name of this thread is a harmless file of the same file system.
        let name = Path::new("/proc/thread-self/comm");
        let read = || std::fs::read_to_string(name).unwrap();
        let before = read();
        assert_eq!(press(name, Some("a container")).unwrap_err().to_string(), "a container");
        assert_eq!(read(), before);
        press(name, None).unwrap();
        assert_eq!(read(), "b\n");
    }

    #[test]
    fn only_a_machine_with_a_real_watchdog_is_reset() {
        let sys = tempfile::tempdir().unwrap();
        // The numbers of a plain file, and of `/dev/null`, which plays a real watchdog here.
        for number in ["0:0", "1:3"] {
            let folder = sys.path().join("dev/char").join(number);
            std::fs::create_dir_all(&folder).unwrap();
            std::fs::write(folder.join("timeout"), "5\n").unwrap();
        }
        let file = tempfile::NamedTempFile::new().unwrap();
        for (namespace, watchdog, may_reset) in [
            (INITIAL_PID_NAMESPACE, Path::new("/dev/null"), true),
            (INITIAL_PID_NAMESPACE, Path::new("/dev/zero"), false),
            (INITIAL_PID_NAMESPACE, file.path(), false),
            ("pid:[4026532201]", Path::new("/dev/null"), false),
            ("", Path::new("/dev/null"), false),
        ] {
            let found = obstacle(Path::new(namespace), &Device::new(watchdog).told_by(sys.path()));
            assert_eq!(found.is_none(), may_reset, "{namespace} {watchdog:?}");
        }
    }
}
