//! `bench`: benchmarks.

use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_daemon::analysis::assessment::Assessment;
use lockstep_daemon::server::http::metrics_of;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::time::Timestamp;
use lockstep_sim::say;
use lockstep_testbed::bench::engine::{self, BenchSettings};
use lockstep_testbed::bench::families;
use lockstep_testbed::bench::live::{self, LiveSettings, Size};

use super::bench_cluster;

/// Measure beside the peers
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    what: What,
}

#[derive(Clone, Debug, clap::Subcommand)]
enum What {
    Cluster(bench_cluster::Args),
    Engine(EngineArgs),
    Family(FamilyArgs),
    Live(LiveArgs),
    /// Compute a controller's metrics for a CIB, so that the work can be counted
    Metrics {
        cib: PathBuf,
    },
    Outage(OutageArgs),
    /// Compute a controller's status for a CIB, so that the work can be counted
    Status {
        cib: PathBuf,
    },
}

/// Measure the engine beside Pacemaker's scheduler, as whole processes
#[derive(Clone, Debug, clap::Args)]
struct EngineArgs {
    /// Pacemaker's `crm_simulate`
    #[arg(long, value_name = "FILE")]
    peer: PathBuf,
    /// The `lockstep` to measure, if not the one beside this program
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// Folder with further CIBs, for each of which both sides plan
    #[arg(long, value_name = "FOLDER")]
    cases: Option<PathBuf>,
    /// Less of everything, for a first look
    #[arg(long)]
    quick: bool,
    /// Also let Pacemaker plan for the largest clusters, for up to ten minutes each
    #[arg(long)]
    large: bool,
}

/// Measure running clusters of several sizes, with stand-ins for their agents
#[derive(Clone, Debug, clap::Args)]
struct LiveArgs {
    /// The sizes, each as RESOURCESxWORKERS
    #[arg(default_values = ["100x15", "600x15", "5000x20", "20000x200"])]
    sizes: Vec<Size>,
    /// Also measure the installed Pacemaker in this size (needs root; can be repeated)
    #[arg(long, value_name = "SIZE")]
    pacemaker: Vec<Size>,
    /// The `lockstep` to measure, if not the one beside this program
    #[arg(long, value_name = "FILE")]
    program: Option<PathBuf>,
    /// Keep everything in this folder while it runs: its disk is the one that is measured
    #[arg(long, value_name = "DIR", default_value = ".")]
    dir: PathBuf,
    /// Watch the cluster at rest for SECONDS
    #[arg(long, value_name = "SECONDS", default_value_t = 10)]
    rest: u64,
    /// Set the timer silence_ms. The default is high, because all machines share a few processors
    #[arg(long, value_name = "MS", default_value_t = 5_000)]
    silence_ms: u64,
}

/// Measure outages as a client sees them, beside keepalived, Patroni and Pacemaker (as root, in the project's folder)
#[derive(Clone, Debug, clap::Args)]
struct OutageArgs {
    /// Measure only these clusters, for example lockstep-unit or patroni-db
    #[arg(value_name = "MANAGER-SERVICE")]
    clusters: Vec<String>,
    /// Repeat each failure this number of times
    #[arg(long, default_value_t = 5)]
    rounds: u32,
    /// Run this number of clusters at once. They then compete for processors
    #[arg(long, default_value_t = 1)]
    jobs: u32,
}

/// Print a CIB of one of the families that `bench engine` measures
#[derive(Clone, Debug, clap::Args)]
struct FamilyArgs {
    /// Its name, such as "lost node"
    name: String,
    /// How large: what grows is the family's own matter
    size: usize,
}

/// Runs the command.
///
/// # Errors
/// If something cannot be run or written.
pub(crate) fn run(args: Args) -> io::Result<ExitCode> {
    let args = match args.what {
        What::Cluster(args) => return bench_cluster::run(&args),
        What::Engine(args) => args,
        What::Family(args) => return print_family(&args),
        What::Outage(args) => return measure_outages(&args),
        What::Metrics { cib } => return print_report(&cib, metrics_of),
        What::Status { cib } => {
            return print_report(&cib, |cib, now| format!("{:?}", Assessment::of_cib(cib, now)));
        }
        What::Live(LiveArgs { sizes, pacemaker, program, dir, rest, silence_ms }) => {
            let settings = LiveSettings {
                sizes,
                pacemaker,
                program,
                folder: dir,
                rest: Duration::from_secs(rest),
                silence_ms,
            };
            return live::run(&settings, &|line| say!("{line}")).map(|()| ExitCode::SUCCESS);
        }
    };
    let settings = BenchSettings {
        peer: args.peer,
        program: args.program,
        cases: args.cases,
        quick: args.quick,
        large: args.large,
    };
    engine::run(&settings, &|line| say!("{line}"))?;
    Ok(ExitCode::SUCCESS)
}

/// Machines with systemd are made by scripts, which the runbooks share.
fn measure_outages(args: &OutageArgs) -> io::Result<ExitCode> {
    const SCRIPT: &str = "testbed/system/outage/measure";
    let status = Command::new(SCRIPT)
        .args([args.rounds.to_string(), args.jobs.to_string()])
        .args(&args.clusters)
        .env("LOCKSTEP_PROGRAMS", std::env::current_exe()?.with_file_name(""))
        .status()
        .map_err(|error| {
            io::Error::other(format!("{SCRIPT}: {error}; run this in the project's folder"))
        })?;
    Ok(if status.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

fn print_family(args: &FamilyArgs) -> io::Result<ExitCode> {
    let mut all = families::ALL.iter();
    let Some(family) = all.find(|family| family.name == args.name) else {
        let names: Vec<_> = families::ALL.iter().map(|family| family.name).collect();
        eprintln!("no family {:?}: there are {names:?}", args.name);
        return Ok(ExitCode::FAILURE);
    };
    print!("{}", (family.make)(args.size));
    Ok(ExitCode::SUCCESS)
}

fn print_report(file: &Path, report: fn(&Document, Timestamp) -> String) -> io::Result<ExitCode> {
    let cib =
        Document::parse(&std::fs::read(file)?, &Limits::default()).map_err(io::Error::other)?;
    say!("{}", report(&cib, Clock::start().local()));
    Ok(ExitCode::SUCCESS)
}
