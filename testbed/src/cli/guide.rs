//! `guide`: runs the commands of the operator's guide as written.

use std::fmt::Display;
use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{ChildStdin, Command, ExitCode, Stdio};

use lockstep_testbed::guide::{self, Wrong, page};
use lockstep_testbed::hosts::host::Inside;
use lockstep_testbed::say;

/// Type the operator's guide, or another page, on hosts of their own, as it is written
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Args {
    /// The guide
    #[arg(default_value = "docs/start/tutorial.md")]
    page: PathBuf,
    /// Make the machines a cluster with fencing first, as docs/start/tutorial.md does
    #[arg(long)]
    founded: bool,
    /// The `lockstep` that hosts run, if not this one's own
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// Type it on machines that are there already: the pids of their first processes, of n1 first
    #[arg(long, value_name = "PID", value_delimiter = ',', conflicts_with_all = ["founded", "program"])]
    machines: Vec<u32>,
}

/// Runs the command.
///
/// # Errors
/// If the guide cannot be read, or the hosts cannot be made.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    let page = args.page.display();
    let named = |error: io::Error| io::Error::new(error.kind(), format!("{page}: {error}"));
    let mut text = std::fs::read_to_string(&args.page).map_err(named)?;
    if args.founded && guide::missing("").is_none() {
        // Its sections do not need each other.
        text = page::with_sections(&text, |section| {
            let Some(why) = guide::missing(section) else {
                return true;
            };
            say!("SKIPPED {}: {why}", section.lines().next().unwrap_or_default());
            false
        });
    }
    let mut steps = page::steps(&text);
    let say = |line: &str| say!("{line}");
    if !args.machines.is_empty() {
        let into = |machine: usize| {
            let pid = machine.checked_sub(1).and_then(|at| args.machines.get(at));
            let pid =
                pid.ok_or_else(|| io::Error::other(format!("there is no machine n{machine}")))?;
            Ok(Inside::of(*pid))
        };
        return Ok(tell(&page, guide::type_all(&steps, &into, &say)));
    }
    if args.founded {
        let path = args.page.with_file_name("../start/tutorial.md");
        let operate = std::fs::read_to_string(&path).map_err(|error| {
            let text =
                format!("{}, which --founded takes the first steps from: {error}", path.display());
            io::Error::new(error.kind(), text)
        })?;
        steps.splice(..0, page::founding(&operate));
    }
    if let Some(why) = guide::missing_for(&steps) {
        say!("SKIPPED {page}: {why}");
        return Ok(ExitCode::SUCCESS);
    }
    let folder = tempfile::Builder::new().prefix("lockstep-guide-").tempdir()?;
    let sweeper = Sweeper::watch(folder.path())?;
    let done = guide::run(&steps, folder.path(), args.program.as_deref(), &say)?;
    if done.is_err() {
        sweeper.spare()?;
        say!("logs and all data: {}", folder.keep().display());
    }
    Ok(tell(&page, done))
}

/// Deletes a folder when this process ends, even if it is killed.
struct Sweeper {
    /// The pipe to a shell, which waits for its end.
    lifeline: ChildStdin,
}

impl Sweeper {
    fn watch(folder: &Path) -> io::Result<Self> {
        // The hosts' last processes may be writing to it for a moment.
        const SWEEP: &str = r#"read -r _ || for _ in 1 2 3 4 5; do rm -rf -- "$1" 2>/dev/null && exit; sleep 1; done"#;
        let mut shell = Command::new("sh")
            .args(["-c", SWEEP, "sh"])
            .arg(folder)
            .stdin(Stdio::piped())
            .process_group(0)
            .spawn()?;
        let lifeline = shell.stdin.take().ok_or_else(|| io::Error::other("no pipe"))?;
        Ok(Self { lifeline })
    }

    /// Keeps the folder.
    fn spare(mut self) -> io::Result<()> {
        self.lifeline.write_all(b"spare\n")
    }
}

/// Says how it went.
fn tell(page: &dyn Display, done: Result<usize, Wrong>) -> ExitCode {
    match done {
        Ok(commands) => {
            say!("{page}: {commands} commands, each as it says");
            ExitCode::SUCCESS
        }
        Err(wrong) => {
            say!("{page} is WRONG: {wrong}");
            ExitCode::FAILURE
        }
    }
}
