//! Versions, configuration file and logs of this machine.

use std::fs::{self, File};
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;
use std::process::{Command, Stdio};

use lockstep_base::lock;

use crate::host::config::Config;

/// Number of bytes to take from the end of a log.
const MAX_LOG: u64 = 8 << 20;
/// Number of lines to take from the journal.
const JOURNAL_LINES: &str = "30000";
/// Time limit for other programs, in seconds.
const PATIENCE: &str = "20";
/// The log of a controller that was started by hand, as in the operator's guide.
const BY_HAND: &str = "/var/log/lockstep.log";

/// A text of this machine, which may contain secrets.
pub(super) struct Text {
    pub(super) name: &'static str,
    pub(super) text: String,
}

/// All texts of this machine. Notes which are missing.
pub(super) fn files(config: &Config, notes: &mut Vec<String>) -> Vec<Text> {
    let mut found = Vec::new();
    let mut add = |name, text: Option<String>, is_expected: bool| match text {
        Some(text) => found.push(Text { name, text }),
        None if is_expected => notes.push(format!("{name} was not found")),
        None => {}
    };
    let has_controller = config.controller().is_some();
    let earlier = end_of(&config.data_dir.join("executor.log.1")).ok();
    add("machine.txt", Some(versions(config)), true);
    add("lockstep.toml", toml::to_string(config).ok(), true);
    add("controller.log", controller_log(config), has_controller);
    add("executor.log.1", earlier, false);
    add("executor.log", executor_log(config), config.executor);
    found
}

/// The controller's log: the file that it writes to now, the journal, or the usual files.
fn controller_log(config: &Config) -> Option<String> {
    written_by(&config.data_dir)
        .or_else(|| journal("lockstep"))
        .or_else(|| end_of(&config.data_dir.join("node.log")).ok())
        .or_else(|| end_of(Path::new(BY_HAND)).ok())
}

/// An executor that a controller started logs beside its data, any other one as a controller does.
fn executor_log(config: &Config) -> Option<String> {
    let beside = end_of(&config.data_dir.join("executor.log")).ok();
    beside.or_else(|| written_by(&config.executor_dir())).or_else(|| journal("lockstep-executor"))
}

/// The file to which the process that uses a folder writes its standard error.
fn written_by(folder: &Path) -> Option<String> {
    let process = lock::holder(folder)?;
    let path = fs::read_link(format!("/proc/{}/fd/2", process.id)).ok()?;
    end_of(&path).ok()
}

/// The end of a file, from the beginning of a line.
fn end_of(path: &Path) -> io::Result<String> {
    // Reading a terminal or a pipe would block.
    if !path.metadata()?.is_file() {
        return Err(io::ErrorKind::InvalidInput.into());
    }
    let mut file = File::open(path)?;
    let skipped = file.metadata()?.len().saturating_sub(MAX_LOG);
    file.seek(SeekFrom::Start(skipped))?;
    let mut bytes = Vec::new();
    file.take(MAX_LOG).read_to_end(&mut bytes)?;
    let text = String::from_utf8_lossy(&bytes);
    Ok(match (skipped, text.split_once('\n')) {
        (1.., Some((_, rest))) => format!("({skipped} bytes before this are left out)\n{rest}"),
        _ => text.into_owned(),
    })
}

fn journal(unit: &str) -> Option<String> {
    let has_systemd = Path::new("/run/systemd/system").exists();
    let arguments = ["-o", "short-iso-precise", "--no-pager", "-q", "-n"];
    let text = has_systemd.then(|| {
        let unit = ["-u", unit];
        said_by("journalctl", &[&arguments, &[JOURNAL_LINES][..], &unit].concat())
    })??;
    (!text.is_empty()).then_some(text)
}

/// What a program prints, if it succeeds in time.
fn said_by(program: &str, arguments: &[&str]) -> Option<String> {
    let output = Command::new("timeout")
        .args([PATIENCE, program])
        .args(arguments)
        .stdin(Stdio::null())
        .stderr(Stdio::null())
        .output();
    let output = output.ok().filter(|output| output.status.success())?;
    Some(String::from_utf8_lossy_owned(output.stdout))
}

fn versions(config: &Config) -> String {
    let read = |path: &str| fs::read_to_string(path).unwrap_or_default();
    let first = |path: &str, lines: usize| {
        let text = read(path);
        let lines = text.lines().take(lines).map(|line| format!("{line}\n"));
        lines.collect::<String>()
    };
    let system = read("/etc/os-release");
    let system = system.lines().find_map(|line| line.strip_prefix("PRETTY_NAME="));
    let mut text = format!(
        "lockstep {}\n{}\n{}",
        env!("CARGO_PKG_VERSION"),
        system.unwrap_or("unknown system").trim_matches('"'),
        first("/proc/version", 1),
    );
    text += &format!("load {}", first("/proc/loadavg", 1));
    text += &first("/proc/meminfo", 3);
    text += &room(&config.data_dir);
    text += &format!("\n{}", packages());
    text
}

fn room(folder: &Path) -> String {
    match rustix::fs::statvfs(folder) {
        Ok(disk) => {
            let free = disk.f_bavail.saturating_mul(disk.f_frsize) >> 20;
            format!("{}: {free} MiB free\n", folder.display())
        }
        Err(error) => format!("{}: {error}\n", folder.display()),
    }
}

/// Versions of agents and of other cluster software.
fn packages() -> String {
    let names =
        ["resource-agents*", "fence-agents*", "pacemaker*", "corosync*", "crmsh*", "pcs*", "drbd*"];
    let debian = ["-W", "-f", "${Package} ${Version}\n"];
    let text = said_by("dpkg-query", &[&debian[..], &names[..]].concat())
        .or_else(|| said_by("rpm", &[&["-qa"][..], &names[..]].concat()))
        .unwrap_or_default();
    let installed = text.lines().filter(|line| line.contains(' ') && !line.ends_with(' '));
    installed.map(|line| format!("{line}\n")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_a_long_log_the_end_is_told() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("log");
        fs::write(&path, "short\nlog\n").expect("a file");
        assert_eq!(end_of(&path).ok().as_deref(), Some("short\nlog\n"));
        let line = "x".repeat(1023) + "\n";
        let long = line.repeat(MAX_LOG as usize / 1024 + 2) + "the end\n";
        fs::write(&path, long).expect("a file");
        let end = end_of(&path).expect("it is there");
        assert!(end.len() <= MAX_LOG as usize + 100 && end.ends_with("\nthe end\n"));
        assert!(end.starts_with("(2056 bytes before this are left out)\nxxx"));
        assert!(end_of(folder.path()).is_err());
    }
}
