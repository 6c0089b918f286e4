//! `lockstep demo`: runs a whole cluster on this machine.
//!
//! Three controllers and the executors of their nodes run as real processes on loopback, and keep
//! everything in one folder. Resources and fence devices are simulated, so nothing real is started.
//! Everything ends with this process, even if it is killed.

mod check;
mod live;
mod printer;

use std::path::{Path, PathBuf};

use lockstep_base::exit::Exit;
use lockstep_base::machine::free_space;

use crate::cli::local_cluster::{LocalCluster, cluster};
use crate::cli::shared::failure::{Failure, Outcome};
use crate::cli::shared::manifest_file;
use crate::cli::shared::process::runtime;

/// With more nodes, the files are kept in memory: each node writes to its journal before it does anything, which would
/// keep a disk busy.
const IN_MEMORY_FROM: usize = 8;
/// The file system in memory.
const MEMORY: &str = "/dev/shm";

/// Run a whole cluster on this machine, to see how it works.
///
/// Resources, fence devices, remote nodes, guests and containers are simulated: nothing real is started, and your own
/// agents are not run. --cib takes a configuration with up to 100 nodes, also Pacemaker's.
///
/// --check runs unattended: it kills the leader in the middle of a plan, and checks that the next
/// leader finishes the same plan. The exit code is 0 only if every check passed.
#[derive(Debug, clap::Args)]
#[command(long_about = None, after_help = "Examples:\n  lockstep demo\n  lockstep demo --cib cib.xml")]
pub(crate) struct Args {
    /// Use this CIB or manifest instead of the built-in cluster
    #[arg(long, value_name = "FILE")]
    cib: Option<PathBuf>,
    /// Folder for all files, which must be new or empty
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
    /// Run unattended, and check that the next leader finishes the same plan
    #[arg(long)]
    check: bool,
}

pub(crate) fn run(arguments: Args) -> Outcome {
    let cluster = match &arguments.cib {
        Some(path) => match manifest_file::as_cib(path)? {
            Some(cib) => cluster::from_cib(path, cib.to_xml().as_bytes())?,
            None => cluster::from_file(path)?,
        },
        None => cluster::built_in(),
    };
    let nodes = cluster.controllers.len() + cluster.others.len();
    let (folder, temporary) = folder(arguments.dir, nodes)?;
    let runtime = runtime(2)?;
    let outcome = runtime.block_on(async {
        let local = LocalCluster::start(&folder, &cluster)?;
        if arguments.check { check::run(local).await } else { live::run(local).await }
    });
    match (&outcome, temporary) {
        // After a failure, the files help to find the cause.
        (Err(failure), Some(temporary)) if failure.exit != Exit::Ok => {
            eprintln!("all files are kept in {}", temporary.keep().display());
        }
        (_, temporary) => drop(temporary),
    }
    outcome
}

/// Whether a file system has room for the files of the largest demo.
fn has_room(folder: &Path) -> bool {
    free_space(folder).is_some_and(|bytes| bytes >= 1 << 30)
}

/// The folder for all files of the demo. A temporary one is deleted when it is dropped.
fn folder(
    given: Option<PathBuf>,
    nodes: usize,
) -> Result<(PathBuf, Option<tempfile::TempDir>), Failure> {
    let failed = |error| Failure::new(Exit::CannotCreate, error);
    let Some(folder) = given else {
        let mut builder = tempfile::Builder::new();
        let made = builder.prefix("lockstep-demo-");
        let made = if nodes > IN_MEMORY_FROM && has_room(Path::new(MEMORY)) {
            made.tempdir_in(MEMORY)
        } else {
            made.tempdir()
        };
        let made = made.map_err(|error| failed(format!("cannot create a folder: {error}")))?;
        return Ok((made.path().to_owned(), Some(made)));
    };
    let named = |error: std::io::Error| failed(format!("{}: {error}", folder.display()));
    std::fs::create_dir_all(&folder).map_err(named)?;
    if std::fs::read_dir(&folder).map_err(named)?.next().is_some() {
        let message = format!("{} is not empty: use a new folder for --dir", folder.display());
        return Err(Failure::new(Exit::Exists, message));
    }
    let folder = std::path::absolute(&folder).map_err(named)?;
    Ok((folder, None))
}
