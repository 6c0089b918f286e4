//! Warns before the disk of a service is full, and names a full disk in the failures of its services.
//!
//! No service moves because of that: its data would fill the next disk, too.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use lockstep_model::checks::Verdict;
use lockstep_model::executor::RunId;
use lockstep_model::orders::{Operation, Outcome, ResultCode};
use rustix::fs::StatVfs;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::background::Background;
use super::mounts;
use crate::host::executor::warnings::{Topic, Warning, Warnings};

/// Pause between two looks.
const PAUSE: Duration = Duration::from_secs(2);

/// A disk is nearly full with less than a tenth left, unless that is more than this many bytes.
const AMPLE: u64 = 10 << 30;
/// A disk is full with less than a twentieth left, unless that is more than this. Databases need room for whole files
/// of their logs.
const SCANT: u64 = 32 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Shortage {
    NearlyFull,
    Full,
}

/// The data folder of a service.
#[derive(Clone, PartialEq, Eq)]
struct Folder {
    path: PathBuf,
    /// Whether the service mounts it. It then has no disk while it is stopped.
    is_mounted: bool,
}

/// The mount point and the shortage of each resource that has one.
type Shortages = BTreeMap<String, (PathBuf, Shortage)>;

pub(super) struct Space {
    /// The folders to look at, by resource.
    folders: watch::Sender<BTreeMap<String, Folder>>,
    shortages: watch::Receiver<Shortages>,
    /// The resource of each run that has a folder, and whether the run is a probe.
    runs: BTreeMap<RunId, (String, bool)>,
    _task: JoinSet<()>,
}

impl Space {
    pub(super) fn start(warnings: Warnings) -> Self {
        let (folders, (found, shortages)) =
            (watch::Sender::default(), watch::channel(Shortages::new()));
        let task = keep_looking(folders.subscribe(), found, warnings);
        Self { folders, shortages, runs: BTreeMap::new(), _task: JoinSet::from_iter([task]) }
    }

    /// Probes count, too, so that a disk is named after the boot that it has caused.
    pub(super) fn run_begins(&mut self, run: RunId, operation: &Operation) {
        let Some(path) = mounts::data_folder(operation) else { return };
        let is_probe = operation.task == "monitor" && operation.interval_ms == 0;
        self.runs.insert(run, (operation.resource.clone(), is_probe));
        let folder =
            Folder { path: path.to_owned(), is_mounted: mounts::device_of(operation).is_some() };
        self.folders.send_if_modified(|all| {
            all.insert(operation.resource.clone(), folder.clone()) != Some(folder)
        });
    }

    /// Adds a shortage to the reason of a failure.
    pub(super) fn run_ended(&mut self, run: RunId, outcome: &mut Outcome) {
        let Some((resource, is_probe)) = self.runs.remove(&run) else { return };
        let has_failed =
            !outcome.is_running() && !(is_probe && outcome.code == ResultCode::NOT_RUNNING);
        let shortages = self.shortages.borrow();
        let Some((disk, shortage)) = shortages.get(&resource).filter(|_| has_failed) else {
            return;
        };
        let state = if *shortage == Shortage::Full { "full" } else { "nearly full" };
        let separator = if outcome.reason.is_empty() { "" } else { "; " };
        let reason =
            format!("{}{separator}the disk of {} is {state}", outcome.reason, disk.display());
        outcome.reason = Outcome::new(outcome.code, outcome.status, reason).reason;
    }

    /// Forgets the folders of services that neither run, nor are at work, nor lack space.
    pub(super) fn keep(&self, running: &BTreeSet<&str>) {
        let at_work = BTreeSet::from_iter(self.runs.values().map(|(resource, _)| resource));
        let shortages = self.shortages.borrow();
        self.folders.send_if_modified(|all| {
            all.retain(|it, _| {
                running.contains(it.as_str()) || at_work.contains(it) || shortages.contains_key(it)
            });
            false
        });
    }
}

async fn keep_looking(
    mut folders: watch::Receiver<BTreeMap<String, Folder>>,
    found: watch::Sender<Shortages>,
    warnings: Warnings,
) {
    let (mut background, mut raised) = (Background::default(), BTreeMap::new());
    loop {
        let present = folders.borrow_and_update().clone();
        let paths = Vec::from_iter(present.values().map(|it| it.path.clone()));
        let pause = if paths.is_empty() { Duration::MAX } else { PAUSE };
        let look =
            move || if paths.is_empty() { BTreeMap::new() } else { mounts::file_systems(paths) };
        if let Some(systems) = background.run(look).await {
            let shortages =
                present.into_iter().filter_map(|(resource, Folder { path, is_mounted })| {
                    let system =
                        systems.get(&path).filter(|it| !is_mounted || it.mount_point == path)?;
                    let earlier = found.borrow().get(&resource).map(|(_, shortage)| *shortage);
                    let shortage = shortage(Usage::of(system.usage.as_ref()?), earlier)?;
                    Some((resource, (system.mount_point.clone(), shortage)))
                });
            let shortages = Shortages::from_iter(shortages);
            raised = warn(&shortages, raised, &warnings);
            found.send_replace(shortages);
        }
        if let Ok(Err(_)) = timeout(pause, folders.changed()).await {
            return;
        }
    }
}

/// Raises one warning for each disk, and ends the other `earlier` ones.
fn warn(
    shortages: &Shortages,
    mut earlier: BTreeMap<String, Warning>,
    warnings: &Warnings,
) -> BTreeMap<String, Warning> {
    let mut disks: BTreeSet<&Path> = BTreeSet::new();
    let first_of_disk = shortages.iter().filter(|(_, (disk, _))| disks.insert(disk));
    let raised = first_of_disk.map(|(resource, (disk, shortage))| {
        let new = || Warning::new(warnings, resource, Topic::Space);
        let warning = earlier.remove(resource).unwrap_or_else(new);
        let (folder, is_full) = (disk.display().to_string(), *shortage == Shortage::Full);
        warning.raise(Verdict::DiskFills { folder, is_full });
        (resource.clone(), warning)
    });
    raised.collect()
}

/// What is left for a service that does not run as root, and the total. Some file systems count no inodes.
#[derive(Clone, Copy, Debug)]
struct Usage {
    bytes: (u64, u64),
    inodes: (u64, u64),
}

impl Usage {
    fn of(system: &StatVfs) -> Self {
        let bytes = |blocks: u64| blocks.saturating_mul(system.f_frsize);
        Self {
            bytes: (bytes(system.f_bavail), bytes(system.f_blocks)),
            inodes: (system.f_favail, system.f_files),
        }
    }
}

/// A shortage only ends with a quarter more room, so that its warning does not come and go.
fn shortage(Usage { bytes, inodes }: Usage, earlier: Option<Shortage>) -> Option<Shortage> {
    let limits = [
        (Shortage::Full, (bytes.1 / 20).min(SCANT), inodes.1.min(1)),
        (Shortage::NearlyFull, (bytes.1 / 10).min(AMPLE), inodes.1 / 100),
    ];
    let reached = limits.into_iter().find(|(shortage, least_bytes, least_inodes)| {
        let raised = |least: u64| least + if earlier >= Some(*shortage) { least / 4 } else { 0 };
        bytes.0 < raised(*least_bytes) || inodes.0 < raised(*least_inodes)
    });
    reached.map(|(shortage, ..)| shortage)
}

#[cfg(test)]
mod tests {
    use super::Shortage::{Full, NearlyFull};
    use super::*;

    #[test]
    fn a_shortage_depends_on_the_size_of_the_disk_and_on_its_inodes() {
        for (free_mib, total_mib, inodes, earlier, expected) in [
            (71, 700, (0, 0), None, None),
            (71, 700, (0, 0), Some(NearlyFull), Some(NearlyFull)),
            (69, 700, (0, 0), None, Some(NearlyFull)),
            (15, 700, (0, 0), None, Some(Full)),
            (9, 10, (0, 0), None, None),
            (50_000, 2_000_000, (0, 0), None, None),
            (600, 700, (9, 1_000), None, Some(NearlyFull)),
            (600, 700, (0, 1_000), None, Some(Full)),
        ] {
            let usage = Usage { bytes: (free_mib << 20, total_mib << 20), inodes };
            assert_eq!(shortage(usage, earlier), expected, "{usage:?}");
        }
    }
}
