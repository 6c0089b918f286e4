//! The decisions of Pacemaker: the inputs that its scheduler saves, and the graphs that `crm_simulate` makes of them.

use std::collections::BTreeSet;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use std::{fmt, fs};

use lockstep_base::clock::{self, Clock};
use lockstep_base::exit::Exit;
use lockstep_daemon::analysis::decisions::{Difference, decide, read_graph};
use lockstep_daemon::api::types::PlannedAction;
use lockstep_engine::simulate::execution_date;
use tokio::process::Command;

use super::{Compared, Incumbent};
use crate::cli::shared::cib_file::{self, Source};
use crate::cli::shared::failure::Failure;

/// The scheduler numbers its inputs in three series, by the worst message of the plan.
const SERIES: [&str; 3] = ["pe-input-", "pe-warn-", "pe-error-"];
/// Time limit for `crm_simulate`, which needs minutes for the largest clusters.
const SIMULATE_TIME: Duration = Duration::from_secs(900);
/// Time in which the scheduler finishes a file that it has begun.
const WRITE_TIME: Duration = Duration::from_secs(2);

pub(super) struct Pacemaker {
    folder: PathBuf,
    crm_simulate: PathBuf,
    known: BTreeSet<InputFile>,
}

/// A saved input. A full series starts again with its first name, so the time is a part of the identity.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct InputFile {
    /// Seconds since the epoch, and nanoseconds.
    modified: (i64, i64),
    path: PathBuf,
}

impl fmt::Display for InputFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.path.display().fmt(f)
    }
}

impl Pacemaker {
    pub(super) fn new(folder: &Path, crm_simulate: &Path) -> Result<Self, Failure> {
        let unusable = |why: &dyn fmt::Display| {
            let message = format!(
                "{}: {why}; name Pacemaker's program with --crm-simulate",
                crm_simulate.display()
            );
            Failure::new(Exit::NotInstalled, message)
        };
        let program = fs::canonicalize(crm_simulate).map_err(|error| unusable(&error))?;
        if program.ends_with("lockstep") {
            return Err(unusable(
                &"this is Lockstep's own tool, which would agree with every decision",
            ));
        }
        Ok(Self { folder: folder.to_owned(), crm_simulate: program, known: BTreeSet::new() })
    }

    fn list(&self) -> Result<BTreeSet<InputFile>, Failure> {
        let entries = fs::read_dir(&self.folder).map_err(|error| {
            Failure::new(Exit::NoInput, format!("{}: {error}", self.folder.display()))
        })?;
        let inputs = entries.flatten().filter_map(|entry| {
            let is_input =
                SERIES.iter().any(|series| entry.file_name().to_string_lossy().starts_with(series));
            let file = fs::metadata(entry.path()).ok().filter(|file| is_input && file.is_file())?;
            Some(InputFile { modified: (file.mtime(), file.mtime_nsec()), path: entry.path() })
        });
        Ok(inputs.collect())
    }

    /// Has `crm_simulate` plan for a file. With a file, it does not connect to the cluster.
    async fn simulate(&self, input: &Path) -> Result<Vec<PlannedAction>, String> {
        let folder = lockstep_base::private::folder()
            .map_err(|error| format!("cannot create a temporary folder: {error}"))?;
        let graph = folder.path().join("graph.xml");
        let running = Command::new(&self.crm_simulate)
            .arg("--xml-file")
            .arg(input)
            .arg("--save-graph")
            .arg(&graph)
            .args(["--run", "--quiet"])
            // By default, its working copy lies beside the cluster's CIB.
            .env("CIB_shadow_dir", folder.path())
            .stdin(Stdio::null())
            .kill_on_drop(true)
            .output();
        let ended = tokio::time::timeout(SIMULATE_TIME, running)
            .await
            .map_err(|_| format!("crm_simulate did not end within {} s", SIMULATE_TIME.as_secs()))?
            .map_err(|error| format!("cannot run {}: {error}", self.crm_simulate.display()))?;
        if !ended.status.success() {
            let said = String::from_utf8_lossy(&ended.stderr);
            return Err(format!(
                "crm_simulate failed ({}): {}",
                ended.status,
                said.lines().last().unwrap_or_default()
            ));
        }
        let graph = cib_file::read(&Source::File(graph)).ok();
        graph
            .as_ref()
            .and_then(read_graph)
            .ok_or_else(|| "crm_simulate wrote no valid graph".to_owned())
    }
}

impl Incumbent for Pacemaker {
    const NAME: &'static str = "Pacemaker";
    type Input = InputFile;

    async fn new_inputs(&mut self) -> Result<Vec<InputFile>, Failure> {
        let mut present = self.list()?;
        let recent = Clock::start().unix_s().saturating_sub_unsigned(WRITE_TIME.as_secs());
        if present.difference(&self.known).any(|file| file.modified.0 >= recent) {
            // A file that is still being written waits for the next look.
            tokio::time::sleep(WRITE_TIME).await;
            present = &present & &self.list()?;
        }
        let new = present.difference(&self.known).cloned().collect();
        self.known = present;
        Ok(new)
    }

    async fn compare(&self, InputFile { path, .. }: &InputFile) -> Result<Compared, String> {
        let clock = Clock::start();
        let cib = cib_file::read_upgraded(path).map_err(|failure| failure.message)?;
        let ours = decide(&cib, execution_date(&cib).map_or_else(|| clock.local(), clock::local))?;
        let our_time = clock.elapsed();
        let theirs = self.simulate(path).await?;
        let took = Some([clock.elapsed().saturating_sub(our_time), our_time]);
        let has_actions = theirs.iter().any(|action| !action.is_point);
        Ok(Compared { difference: Difference::between(&theirs, &ours), has_actions, took })
    }
}
