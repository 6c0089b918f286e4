//! Runs in a bundle's container under the name `pacemaker-remoted`.
//!
//! Images call this program by that name. It is the container's executor, which finds in the data folder what makes
//! it a node ([`guest`]). As the container's first process it has more duties: it loads the environment file of the
//! image, starts the executor, passes signals on to it, and reaps orphans.

use std::ffi::{OsStr, OsString};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use lockstep_base::exit::Exit;
use lockstep_daemon::host::security::guest;
use rustix::process::{Pid, Signal, WaitOptions, WaitStatus, kill_process, wait};
use tokio::signal::unix::{SignalKind, signal};

/// The names by which images call the program.
const NAMES: [&str; 2] = ["pacemaker-remoted", "pacemaker_remoted"];

/// The file in which an image may set variables for agents.
const ENVIRONMENT: &str = "/etc/pacemaker/pcmk-init.env";

/// Whether images call the program so.
pub(crate) fn is_name(name: &OsStr) -> bool {
    NAMES.iter().any(|known| name == OsStr::new(known))
}

/// How the program was called.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Called {
    /// With these arguments, like any command.
    Plainly(Vec<OsString>),
    /// As a container's first process, under this name.
    First(OsString),
}

/// Interprets a call by the name of `pacemaker-remoted`. Its options concern its port, which is not
/// used here. Calls with a Lockstep command come from bundled agents, which know the program by
/// this name.
pub(crate) fn called_as(arguments: Vec<OsString>) -> Called {
    read(arguments, std::process::id() == 1)
}

fn read(arguments: Vec<OsString>, is_first: bool) -> Called {
    let name = arguments.first().and_then(|name| Path::new(name).file_name());
    let is_command = |word: &OsString| !word.as_encoded_bytes().starts_with(b"-");
    match arguments.first() {
        Some(program) if name.is_some_and(is_name) && !arguments.get(1).is_some_and(is_command) => {
            if is_first {
                return Called::First(program.clone());
            }
            let config = PathBuf::from(guest::FOLDER).join(guest::CONFIG);
            let words = ["lockstep", "executor", "--config"].map(OsString::from);
            Called::Plainly(words.into_iter().chain([config.into()]).collect())
        }
        _ => Called::Plainly(arguments),
    }
}

/// Acts as a container's first process until the executor ends, and returns its exit code.
pub(crate) fn attend(program: &OsString) -> ExitCode {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let ended = runtime.and_then(|runtime| runtime.block_on(attend_executor(program)));
    ended.unwrap_or_else(|error| {
        eprintln!("lockstep: cannot run the container's executor: {error}");
        Exit::OsError.into()
    })
}

async fn attend_executor(program: &OsString) -> std::io::Result<ExitCode> {
    // Must be registered before the first child starts.
    let mut ended = signal(SignalKind::child())?;
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut executor = Command::new(std::env::current_exe()?);
    let variables = std::fs::read_to_string(ENVIRONMENT).unwrap_or_default();
    for (name, value) in variables.lines().filter_map(read_assignment) {
        // Options of the bundle take precedence.
        if !is_set(name) {
            executor.env(name, value);
        }
    }
    let executor = executor.arg0(program).spawn()?;
    let executor = Pid::from_child(&executor);
    loop {
        tokio::select! {
            _ = ended.recv() => {}
            _ = terminate.recv() => kill_process(executor, Signal::TERM)?,
            _ = interrupt.recv() => kill_process(executor, Signal::TERM)?,
        }
        // One signal can stand for several children.
        while let Ok(Some((process, status))) = wait(WaitOptions::NOHANG) {
            if process == executor {
                return Ok(exit_code(status));
            }
        }
    }
}

#[expect(clippy::disallowed_methods, reason = "the options of a bundle are its environment")]
fn is_set(name: &str) -> bool {
    std::env::var_os(name).is_some()
}

/// Reads a line `NAME=VALUE` of an environment file, in which the value may be quoted as in a shell. Lines with
/// anything else are ignored.
fn read_assignment(line: &str) -> Option<(&str, String)> {
    let (name, text) = line.trim_start().split_once('=')?;
    let is_name = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    if !is_name || name.is_empty() || name.starts_with(|c: char| c.is_ascii_digit()) {
        return None;
    }
    let mut value = String::new();
    let mut quote = None;
    let mut rest = text.chars();
    while let Some(c) = rest.next() {
        match (quote, c) {
            (Some(open), _) if c == open => quote = None,
            (None, '"' | '\'') => quote = Some(c),
            (None | Some('"'), '\\') => value.push(rest.next()?),
            (None, _) if c.is_whitespace() => {
                let rest = rest.as_str().trim_start();
                return (rest.is_empty() || rest.starts_with('#')).then_some((name, value));
            }
            _ => value.push(c),
        }
    }
    quote.is_none().then_some((name, value))
}

/// The executor's own, or as shells tell a signal.
fn exit_code(status: WaitStatus) -> ExitCode {
    let signalled = status.terminating_signal().map(|signal| 128 + signal);
    let code = status.exit_status().or(signalled);
    let code = code.and_then(|code| u8::try_from(code).ok());
    ExitCode::from(code.unwrap_or(u8::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<OsString> {
        text.split(' ').map(OsString::from).collect()
    }

    #[test]
    fn an_image_sets_variables_as_in_a_shell() {
        for (line, value) in [
            ("https_proxy=http://proxy:3128", Some("http://proxy:3128")),
            ("  A=\"two words\" # why", Some("two words")),
            ("A='a\\b'c", Some("a\\bc")),
            ("A=a\\ b", Some("a b")),
            ("A=", Some("")),
            ("A=b c", None),
            ("A=\"open", None),
            ("# A=b", None),
            ("1A=b", None),
            ("", None),
        ] {
            assert_eq!(read_assignment(line).map(|(_, value)| value).as_deref(), value, "{line}");
        }
    }

    #[test]
    fn pacemakers_name_means_the_containers_executor() {
        let executor = "lockstep executor --config /var/lib/lockstep/lockstep.toml";
        for (called, understood) in [
            ("/usr/sbin/pacemaker-remoted", executor),
            ("pacemaker_remoted -p 3121", executor),
            (
                "/usr/sbin/pacemaker-remoted agent Dummy start",
                "/usr/sbin/pacemaker-remoted agent Dummy start",
            ),
            ("lockstep executor", "lockstep executor"),
        ] {
            let plainly = Called::Plainly(words(understood));
            assert_eq!(read(words(called), false), plainly, "{called}");
        }
        let first = read(words("/usr/sbin/pacemaker-remoted"), true);
        assert_eq!(first, Called::First("/usr/sbin/pacemaker-remoted".into()));
        // Whatever else is first in a container is run as it is called.
        let other = Called::Plainly(words("lockstep node"));
        assert_eq!(read(words("lockstep node"), true), other);
    }
}
