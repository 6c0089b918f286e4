//! Runs the program, starts clusters of it, and waits for them.

mod cluster;
pub(crate) mod machines;

use std::io::Write;
use std::process::{Command, Output, Stdio};
use std::sync::LazyLock;
use std::time::Duration;

use lockstep_base::clock::Clock;

pub(crate) use cluster::{SHOP, TestCluster, agents_with, dummy, power};

/// Time limit of every wait. It only runs out if something is wrong, also on a busy machine.
const WAIT_LIMIT: Duration = Duration::from_secs(180);
/// Most probes start a process, so their pauses grow during a long wait.
const SHORTEST_PAUSE: Duration = Duration::from_millis(50);
const LONGEST_PAUSE: Duration = Duration::from_millis(400);

/// The program under test. `.ci/long-tests` names an optimised build in `LOCKSTEP_TESTED_PROGRAM`.
#[expect(clippy::disallowed_methods, reason = "a switch of the shell that runs the tests")]
pub(crate) fn program_path() -> &'static str {
    static GIVEN: LazyLock<Option<String>> =
        LazyLock::new(|| std::env::var("LOCKSTEP_TESTED_PROGRAM").ok());
    GIVEN.as_deref().unwrap_or(env!("CARGO_BIN_EXE_lockstep"))
}

/// The program with these arguments, and without the settings of the shell that runs the tests.
pub(crate) fn command(arguments: &[&str]) -> Command {
    let mut command = Command::new(program_path());
    command.args(arguments);
    for name in ["LOCKSTEP_API", "LOCKSTEP_LOG", "CIB_file", "CIB_shadow"] {
        command.env_remove(name);
    }
    command
}

/// Runs the program with this standard input.
pub(crate) fn run(arguments: &[&str], input: &str) -> Output {
    let mut command = command(arguments);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("the program runs");
    // A command that does not read its input may end before it is written.
    let _ = child.stdin.take().expect("it is piped").write_all(input.as_bytes());
    child.wait_with_output().expect("it ends")
}

/// Everything that a command printed.
pub(crate) fn text(output: &Output) -> String {
    String::from_utf8_lossy(&[&output.stdout[..], &output.stderr[..]].concat()).into_owned()
}

/// Repeats `probe` until it succeeds. Its last error explains a wait that runs out.
#[track_caller]
pub(crate) fn wait_for<T>(mut probe: impl FnMut() -> Result<T, String>) -> T {
    let clock = Clock::start();
    loop {
        match probe() {
            Ok(found) => return found,
            Err(state) => assert!(clock.elapsed() < WAIT_LIMIT, "waited in vain: {state}"),
        }
        #[expect(
            clippy::disallowed_methods,
            reason = "no event tells when another process is ready"
        )]
        std::thread::sleep((clock.elapsed() / 8).clamp(SHORTEST_PAUSE, LONGEST_PAUSE));
    }
}

/// The result of a probe that checks a condition.
pub(crate) fn ensure(holds: bool, state: impl FnOnce() -> String) -> Result<(), String> {
    if holds { Ok(()) } else { Err(state()) }
}

/// Reports a test that cannot run here. Unlike `println!`, this is also shown for a test that passes.
pub(crate) fn skip(reason: &str) {
    writeln!(std::io::stdout(), "SKIPPED: {reason}").expect("the output is open");
}
