//! `guide`: runs the commands of the manual's pages as written.

use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{ChildStdin, Command, ExitCode, Stdio};

use lockstep_sim::say;
use lockstep_testbed::live::guide::page::{self, Step};
use lockstep_testbed::live::guide::{self, Wrong};
use lockstep_testbed::live::hosts::host::Inside;

/// The page that founds the cluster which the other guides use, relative to `docs`.
const TUTORIAL: &str = "start/tutorial.md";

/// Type the commands of the manual's pages on hosts of their own, as they are written
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Args {
    /// The pages, which run one after the other on the same hosts
    #[arg(value_name = "PAGE", default_values = [
        "docs/start/tutorial.md",
        "docs/operate/everyday.md",
        "docs/operate/troubleshooting.md",
    ])]
    pages: Vec<PathBuf>,
    /// Make the machines a cluster with fencing first, as docs/start/tutorial.md does
    #[arg(long)]
    founded: bool,
    /// The `lockstep` that hosts run, if not this one's own
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// Type it on machines that are there already: the pids of their first processes, of n1 first
    #[arg(long, value_name = "PID", value_delimiter = ',', conflicts_with_all = ["founded", "program"])]
    machines: Vec<u32>,
    /// Type it on virtual machines that are there already: the configuration with which `ssh` reaches n1, n2 and so on
    #[arg(long, value_name = "FILE", conflicts_with_all = ["founded", "program", "machines"])]
    ssh: Option<PathBuf>,
}

/// The steps of one page.
struct Page {
    path: PathBuf,
    steps: Vec<Step>,
}

/// Runs the command.
///
/// # Errors
/// If a page cannot be read or has no commands, or the hosts cannot be made.
pub(crate) fn run(args: &Args) -> io::Result<ExitCode> {
    let pages = read_pages(args)?;
    let steps: Vec<Step> = pages.iter().flat_map(|page| page.steps.clone()).collect();
    let say = |line: &str| say!("{line}");
    if let Some(config) = &args.ssh {
        return Ok(print_result(&pages, guide::type_over_ssh(&steps, config, &say).err().as_ref()));
    }
    if !args.machines.is_empty() {
        let into = |machine: usize| {
            let pid = machine.checked_sub(1).and_then(|at| args.machines.get(at));
            let pid =
                pid.ok_or_else(|| io::Error::other(format!("there is no machine n{machine}")))?;
            Ok(Inside::of(*pid))
        };
        return Ok(print_result(&pages, guide::type_all(&steps, &into, &say).err().as_ref()));
    }
    if let Some(why) = guide::missing_for(&steps) {
        for path in &args.pages {
            say!("SKIPPED {}: {why}", path.display());
        }
        return Ok(ExitCode::SUCCESS);
    }
    let folder = tempfile::Builder::new().prefix("lockstep-guide-").tempdir()?;
    let sweeper = Sweeper::watch(folder.path())?;
    let wrong = guide::run(&steps, folder.path(), args.program.as_deref(), &say)?.err();
    if wrong.is_some() {
        sweeper.spare()?;
        say!("logs and all data: {}", folder.keep().display());
    }
    Ok(print_result(&pages, wrong.as_ref()))
}

/// Reads the pages. With `--founded`, the first steps of the tutorial come before them.
fn read_pages(args: &Args) -> io::Result<Vec<Page>> {
    let read = |path: &Path| {
        std::fs::read_to_string(path)
            .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))
    };
    let mut pages = Vec::new();
    if args.founded {
        let folders = args.pages.iter().flat_map(|path| path.ancestors());
        let path = folders.map(|folder| folder.join(TUTORIAL)).find(|path| path.exists());
        let path = path.unwrap_or_else(|| Path::new("docs").join(TUTORIAL));
        pages.push(Page { steps: page::founding(&read(&path)?), path });
    }
    for path in &args.pages {
        let mut text = read(path)?;
        if page::steps(&text).is_empty() {
            let path = path.display();
            return Err(io::Error::other(format!("{path} has no block that begins with `# on`")));
        }
        if args.founded && guide::missing("").is_none() {
            text = without_unrunnable_sections(&text);
        }
        pages.push(Page { path: path.clone(), steps: page::steps(&text) });
    }
    Ok(pages)
}

/// Drops the sections for which this machine lacks a program. The sections of a page for an
/// existing cluster do not depend on each other.
fn without_unrunnable_sections(text: &str) -> String {
    page::with_sections(text, |section| {
        let Some(why) = guide::missing_for(&page::steps(section)) else {
            return true;
        };
        say!("SKIPPED {}: {why}", section.lines().next().unwrap_or_default());
        false
    })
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

/// Prints one line for each page that was begun.
fn print_result(pages: &[Page], wrong: Option<&Wrong>) -> ExitCode {
    let mut end = 0;
    for Page { path, steps } in pages {
        end += steps.len();
        if let Some(wrong) = wrong.filter(|wrong| wrong.index() < end) {
            say!("{} is WRONG: {wrong}", path.display());
            return ExitCode::FAILURE;
        }
        say!("{}: {} commands, each as it says", path.display(), steps.len());
    }
    ExitCode::SUCCESS
}
