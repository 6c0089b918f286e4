//! Runs a program with limits on its time and its output.
//!
//! The program gets a process group of its own; at its deadline the whole group is killed, with the groups of its
//! descendants. Of what it writes only the end is kept.
//!
//! When the program itself ends we take what is in the pipes and
//! leave: a service that it started may hold them open for ever. Its later output goes to the journal.
//!
//! Callers get the output without secrets ([`super::redaction`]), unless they ask for [`run_verbatim`].

use std::ffi::OsString;
use std::os::fd::AsFd;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use lockstep_base::process::{KillScope, kill_groups_of, terminate_groups_of};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::process::{Child, Command};

use super::deadline::within;
use super::environment;
use super::redaction::{MARGIN, redact};

/// Number of bytes that are kept of each output stream, from its end.
pub const KEPT: usize = 16 << 10;

/// Time in which a killed process usually ends.
pub(crate) const TIME_TO_DIE: Duration = Duration::from_millis(500);

/// Time for a program that was asked to end, in which it can log out of its device.
const TIME_TO_LOG_OUT: Duration = Duration::from_secs(1);

/// The socket at which systemd's journal takes streams.
const JOURNAL: &str = "/run/systemd/journal/stdout";

/// Whether there is a program at a path.
pub fn is_program(path: &Path) -> bool {
    let meta = std::fs::metadata(path);
    meta.is_ok_and(|meta| meta.is_file() && meta.permissions().mode() & 0o111 != 0)
}

/// A program with all that it is given. It also inherits the variables of this process's unit or container.
#[derive(Clone, Debug, Default)]
pub struct Invocation {
    pub program: PathBuf,
    pub arguments: Vec<OsString>,
    /// Variables that it gets besides the inherited ones, and in their place.
    pub environment: Vec<(OsString, OsString)>,
    /// The bytes for its standard input.
    pub input: Vec<u8>,
    /// Time after which it is killed; `None` for never.
    pub timeout: Option<Duration>,
    /// The processes that are killed then.
    pub kill_scope: KillScope,
    /// Number of bytes to keep of each output stream, if not [`KEPT`].
    pub keep: Option<usize>,
}

/// The end of a program.
#[derive(Debug)]
pub enum Ended {
    /// By itself, or by a signal that we did not send.
    Exited(ExitStatus),
    /// It was killed at its deadline.
    TimedOut,
    /// It could not be started.
    NotStarted(std::io::Error),
}

/// The end of a program, and the last part of its output.
#[derive(Debug)]
pub struct Finished {
    pub ended: Ended,
    /// End of its standard output.
    pub stdout: Vec<u8>,
    /// End of its standard error.
    pub stderr: Vec<u8>,
}

impl Finished {
    /// Whether it ended by itself and all went well.
    pub fn succeeded(&self) -> bool {
        matches!(self.ended, Ended::Exited(status) if status.success())
    }
}

/// What happens to a program at its deadline.
#[derive(Clone, Copy, PartialEq, Eq)]
enum AtDeadline {
    Kill,
    /// SIGTERM comes first. The program counts as timed out, whatever it answers then.
    AskToEnd,
}

/// Runs a program to its end, and removes the secrets from its output; `started` gets its process group.
pub async fn run(invocation: Invocation, started: impl FnOnce(u32)) -> Finished {
    run_for(None, &invocation, started).await
}

/// The same for the agent of a resource. The journal gets the later output of its service under that name.
pub(super) async fn run_for(
    resource: Option<&str>,
    invocation: &Invocation,
    started: impl FnOnce(u32),
) -> Finished {
    run_redacted(resource, invocation, AtDeadline::Kill, started).await
}

/// The same for a question to a device. A killed agent would leave its session open, and devices only have a few.
pub(super) async fn run_question(invocation: &Invocation, started: impl FnOnce(u32)) -> Finished {
    run_redacted(None, invocation, AtDeadline::AskToEnd, started).await
}

async fn run_redacted(
    resource: Option<&str>,
    invocation: &Invocation,
    at_deadline: AtDeadline,
    started: impl FnOnce(u32),
) -> Finished {
    let keep = invocation.keep.unwrap_or(KEPT);
    let Finished { ended, stdout, stderr } =
        capture(resource, invocation, keep.saturating_add(MARGIN), at_deadline, started).await;
    let [stdout, stderr] = [stdout, stderr].map(|end| redact(invocation, &end, keep));
    Finished { ended, stdout, stderr }
}

/// Like [`run`], but the output keeps its secrets. This is for answers that are parsed, and for the terminal of the
/// operator who runs the program. It must reach neither a log nor a result.
pub async fn run_verbatim(invocation: Invocation, started: impl FnOnce(u32)) -> Finished {
    capture(None, &invocation, invocation.keep.unwrap_or(KEPT), AtDeadline::Kill, started).await
}

async fn capture(
    resource: Option<&str>,
    invocation: &Invocation,
    keep: usize,
    at_deadline: AtDeadline,
    started: impl FnOnce(u32),
) -> Finished {
    let mut command = Command::new(&invocation.program);
    command
        .args(&invocation.arguments)
        .env_clear()
        .envs(environment::inherited())
        .envs(invocation.environment.iter().map(|(name, value)| (name, value)))
        .current_dir("/")
        .stdin(if invocation.input.is_empty() { Stdio::null() } else { Stdio::piped() })
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0);
    let mut child = match spawn_unprotected(&mut command) {
        Ok(child) => child,
        Err(error) => {
            let ended = Ended::NotStarted(error);
            return Finished { ended, stdout: Vec::new(), stderr: Vec::new() };
        }
    };
    let group = child.id();
    if let Some(group) = group {
        started(group);
    }

    let mut output = Output::of(&mut child, keep);
    let input = child.stdin.take().map(|pipe| (pipe, invocation.input.as_slice()));
    let ended = match within(invocation.timeout, attend(&mut child, &mut output, input)).await {
        Some(ended) => ended,
        None => {
            if at_deadline == AtDeadline::AskToEnd {
                ask_to_end(&mut child, &mut output).await;
            }
            match invocation.kill_scope {
                KillScope::Group => drop(group.map(kill_groups_of)),
                // It may have ended a moment ago.
                KillScope::Agent => drop(child.start_kill()),
            }
            // The kernel delays the kill while storage hangs. Then the runtime reaps the program later.
            let _ = tokio::time::timeout(TIME_TO_DIE, child.wait()).await;
            Ended::TimedOut
        }
    };
    output.take_what_is_left();
    if let Some(resource) = resource {
        pass_to_journal(output.stdout.source, resource);
        pass_to_journal(output.stderr.source, resource);
    }
    Finished { ended, stdout: output.stdout.kept, stderr: output.stderr.kept }
}

/// Has another process read a pipe that a service still holds. That process outlives this one, as the service does.
fn pass_to_journal(pipe: Option<impl TryInto<Stdio>>, resource: &str) {
    let pipe = pipe.filter(|_| Path::new(JOURNAL).exists());
    let Some(Ok(pipe)) = pipe.map(TryInto::try_into) else { return };
    let mut reader = Command::new("systemd-cat");
    reader.arg(format!("--identifier={resource}")).stdin(pipe).current_dir("/").process_group(0);
    if let Err(error) = reader.stdout(Stdio::null()).stderr(Stdio::null()).spawn() {
        tracing::warn!(resource, %error, "the output of its service is lost: cannot run systemd-cat");
    }
}

/// The kernel reads there whom it ends when memory runs out: those with low numbers last.
const OUT_OF_MEMORY: &str = "/proc/self/oom_score_adj";

/// Starts a program. That this one is to be ended last is not for what it starts: else the cluster's
/// services would outlive everything on the machine but nothing would be left to end.
fn spawn_unprotected(command: &mut Command) -> std::io::Result<Child> {
    without_protection(OUT_OF_MEMORY.as_ref(), || command.spawn())
}

fn without_protection<T>(score: &Path, spawn: impl FnOnce() -> T) -> T {
    // A program inherits what holds for the whole process at this moment.
    static SPAWNS: Mutex<()> = Mutex::new(());
    let _alone = SPAWNS.lock().unwrap_or_else(PoisonError::into_inner);
    let own = std::fs::read_to_string(score).unwrap_or_default();
    let is_protected = own.starts_with('-') && std::fs::write(score, "0").is_ok();
    let child = spawn();
    if is_protected && let Err(error) = std::fs::write(score, own.trim()) {
        tracing::warn!(%error, "this process is not protected any more when memory runs out");
    }
    child
}

async fn ask_to_end(child: &mut Child, output: &mut Output) {
    if let Some(group) = child.id() {
        terminate_groups_of(group);
        let _ = tokio::time::timeout(TIME_TO_LOG_OUT, attend(child, output, None)).await;
    }
}

/// Feeds and reads the program until it exits.
async fn attend(
    child: &mut Child,
    output: &mut Output,
    input: Option<(tokio::process::ChildStdin, &[u8])>,
) -> Ended {
    let feed = async {
        if let Some((mut pipe, bytes)) = input {
            // A program may end without reading what it was given: its exit code tells.
            let _ = pipe.write_all(bytes).await;
        }
    };
    let exit = async {
        match child.wait().await {
            Ok(status) => Ended::Exited(status),
            Err(error) => Ended::NotStarted(error),
        }
    };
    tokio::pin!(feed, exit);
    let mut fed = false;
    loop {
        tokio::select! {
            ended = &mut exit => return ended,
            () = &mut feed, if !fed => fed = true,
            () = output.stdout.read_some() => {}
            () = output.stderr.read_some() => {}
        }
    }
}

struct Output {
    stdout: Tail<tokio::process::ChildStdout>,
    stderr: Tail<tokio::process::ChildStderr>,
}

impl Output {
    fn of(child: &mut Child, keep: usize) -> Self {
        Self {
            stdout: Tail::new(child.stdout.take(), keep),
            stderr: Tail::new(child.stderr.take(), keep),
        }
    }

    fn take_what_is_left(&mut self) {
        self.stdout.take_what_is_left();
        self.stderr.take_what_is_left();
    }
}

/// The end of a stream.
struct Tail<R> {
    source: Option<R>,
    keep: usize,
    kept: Vec<u8>,
    buffer: Box<[u8; 4096]>,
}

impl<R: AsyncRead + AsFd + Unpin> Tail<R> {
    fn new(source: Option<R>, keep: usize) -> Self {
        Self { source, keep, kept: Vec::new(), buffer: Box::new([0; 4096]) }
    }

    /// Waits for some bytes; never returns after the end of the stream.
    async fn read_some(&mut self) {
        let Some(source) = &mut self.source else {
            return std::future::pending().await;
        };
        match source.read(&mut self.buffer[..]).await {
            Ok(count) if count > 0 => self.keep(count),
            Ok(_) | Err(_) => self.source = None,
        }
    }

    /// Reads what is in the pipe now. Goes to the descriptor itself (which tokio made
    /// non-blocking): the runtime may not yet know that there is something to read.
    fn take_what_is_left(&mut self) {
        // More than a pipe holds, so that a program that goes on writing cannot keep us here.
        for _ in 0..64 {
            let Some(source) = &self.source else { return };
            match rustix::io::read(source.as_fd(), &mut self.buffer[..]) {
                Ok(count) if count > 0 => self.keep(count),
                Err(rustix::io::Errno::AGAIN) => return,
                Ok(_) | Err(_) => self.source = None,
            }
        }
    }

    fn keep(&mut self, count: usize) {
        self.kept.extend_from_slice(&self.buffer[..count]);
        let excess = self.kept.len().saturating_sub(self.keep);
        self.kept.drain(..excess);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_descendant_with_its_own_group_is_killed_and_a_daemon_is_not() {
        use lockstep_base::process::Process;
        use tokio::io::{AsyncBufReadExt, BufReader};

        let tell = "sh -c 'echo $$; exec sleep 600'";
        // The real programs need root.
        let folder = tempfile::tempdir().unwrap();
        for program in ["su", "runuser"] {
            std::os::unix::fs::symlink("/bin/sh", folder.path().join(program)).unwrap();
        }
        let in_session = r#"-c 'setsid --wait "$@"; true' -"#;
        for (wrapper, survives) in [
            ("timeout 600".to_owned(), false),
            ("setsid --wait".to_owned(), true),
            (format!("./su {in_session}"), false),
            (format!("./runuser {in_session} timeout 600"), false),
            (format!("./su {in_session} setsid --wait"), true),
        ] {
            let mut command = Command::new("sh");
            command.current_dir(&folder);
            command.args(["-c", &format!("{wrapper} {tell}; true")]).process_group(0);
            let mut agent = command.stdout(Stdio::piped()).spawn().unwrap();
            let mut lines = BufReader::new(agent.stdout.take().unwrap()).lines();
            let child = Process::of(lines.next_line().await.unwrap().unwrap().parse().unwrap());
            assert!(kill_groups_of(agent.id().unwrap()));
            agent.wait().await.unwrap();
            if survives {
                assert!(child.is_running() && child.kill());
            }
            // The pipe ends with its last writer.
            assert_eq!(lines.next_line().await.unwrap(), None);
        }
    }

    #[tokio::test]
    async fn a_late_question_may_log_out_and_has_no_answer() {
        let folder = tempfile::tempdir().unwrap();
        let ready = folder.path().join("ready");
        let script = "trap 'echo logged out; exit 0' TERM; : >$0; sleep 600 & wait";
        let invocation = Invocation {
            program: "/bin/sh".into(),
            arguments: vec!["-c".into(), script.into(), ready.clone().into()],
            timeout: Some(Duration::ZERO),
            ..Invocation::default()
        };
        let await_trap = |_| {
            while !ready.exists() {
                std::thread::yield_now();
            }
        };
        let finished = run_question(&invocation, await_trap).await;
        assert!(matches!(finished.ended, Ended::TimedOut));
        assert_eq!(finished.stdout, b"logged out\n");
    }

    /// A file stands in for the kernel's, because even root may not lower that score in a container.
    #[test]
    fn the_protection_against_lack_of_memory_does_not_reach_services() {
        let score = tempfile::NamedTempFile::new().unwrap();
        let read = || std::fs::read_to_string(score.path()).unwrap();
        for (own, inherited) in [("-900", "0"), ("0", "0"), ("300", "300")] {
            std::fs::write(score.path(), own).unwrap();
            assert_eq!(without_protection(score.path(), read), inherited);
            assert_eq!(read(), own);
        }
    }
}
