//! Attends the runs of `VirtualDomain`, with what the hypervisor and the guest's process tell.
//!
//! That agent calls a paused guest healthy, hangs together with libvirt, and overlooks a guest whose definition it
//! cannot read. Other services are left to their agents: the executor only guesses which daemons are theirs.

mod arrival;
mod migration;
mod monitor;
mod residence;
mod stop;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use lockstep_base::process::Process;
use lockstep_model::checks::Demand;
use lockstep_model::orders::{Operation, Outcome};
use tokio::sync::watch;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::timeout;

use super::pid_files;
use super::stored_set::StoredSet;
use super::warnings::{Warning, Warnings};
use crate::host::agent::Pending;
use crate::host::agent::libvirt::{self, Hypervisor};

const RESIDENT: &str = "resident-guests.json";
const NAMES: &str = "guest-names.json";
/// The longest time that the hypervisor gets for an answer, and the storage for a definition.
const ANSWER_TIME: Duration = Duration::from_secs(5);
/// The shortest such time, for operations with short timeouts.
const LEAST_ANSWER_TIME: Duration = Duration::from_secs(1);

/// The guests of this host. Clones share them.
#[derive(Clone)]
pub(super) struct Guests {
    virsh: PathBuf,
    warnings: Warnings,
    demands: watch::Receiver<Demand>,
    known: Arc<Mutex<Known>>,
    /// The guests that were started here, and have not been told to migrate, each as the id and start time of its process.
    resident: StoredSet<(u32, u64)>,
    /// The definition and the name of each guest that was found. The next executor may be unable to read that file.
    names: StoredSet<(String, String)>,
}

#[derive(Default)]
struct Known {
    /// The latest guest of each resource. A monitor that cannot read the definition leaves the entry as it is.
    guests: BTreeMap<String, Guest>,
    /// The resources whose guests have arrived without being found, until their stops.
    unseen: BTreeSet<String>,
    /// What the latest monitor of each resource had to warn of.
    warnings: BTreeMap<String, Warning>,
    /// The task that warns of a silent hypervisor until it answers.
    silence: JoinSet<()>,
}

#[derive(Clone, PartialEq, Eq)]
struct Guest {
    /// The path of its definition.
    config: String,
    /// Its name in libvirt.
    name: String,
    process: Process,
}

/// One run of the agent for a guest.
pub(super) struct GuestRun {
    guests: Guests,
    operation: Operation,
    hypervisor: Hypervisor,
    /// Whether an order may have started the guest here since its last stop.
    is_held: bool,
    /// Makes the guest's monitor due.
    hasten: Box<dyn Fn() + Send + Sync>,
}

impl Guests {
    /// `folder` is that of the executor.
    pub(super) fn new(folder: &Path, warnings: Warnings, demands: watch::Receiver<Demand>) -> Self {
        let resident = StoredSet::open(folder.join(RESIDENT));
        let names = StoredSet::open(folder.join(NAMES));
        Self {
            virsh: libvirt::VIRSH.into(),
            warnings,
            demands,
            known: Arc::default(),
            resident,
            names,
        }
    }

    pub(super) fn rename(&self, old: &str, new: &str) {
        let known = &mut *self.known();
        let guest = known.guests.remove(old);
        known.guests.extend(guest.map(|guest| (new.to_owned(), guest)));
        if known.unseen.remove(old) {
            known.unseen.insert(new.to_owned());
        }
    }

    /// The run of an operation, if its guest is a process of QEMU on this host.
    pub(super) fn run_of(
        &self,
        operation: &Operation,
        is_held: bool,
        hasten: impl Fn() + Send + Sync + 'static,
    ) -> Option<GuestRun> {
        // A hypervisor that uses up a monitor's timeout has to be noticed within that time.
        let share = Duration::from_millis(operation.timeout_ms / 3);
        let hypervisor = Hypervisor {
            virsh: self.virsh.clone(),
            address: libvirt::address(operation).map(str::to_owned),
            answer_time: share.clamp(LEAST_ANSWER_TIME, ANSWER_TIME),
        };
        libvirt::runs_local_qemu(operation).then(|| GuestRun {
            guests: self.clone(),
            operation: operation.clone(),
            hypervisor,
            is_held,
            hasten: Box::new(hasten),
        })
    }

    /// Ends the warnings that no monitor would renew or end.
    pub(super) fn retain_warnings(&self, is_monitored: impl Fn(&str) -> bool) {
        self.known().warnings.retain(|resource, _| is_monitored(resource));
    }

    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Known {
    fn is_silent(&mut self) -> bool {
        while self.silence.try_join_next().is_some() {}
        !self.silence.is_empty()
    }
}

impl GuestRun {
    /// Waits for the agent's `call`, and returns the outcome that counts.
    pub(super) async fn attend(self, order: String, call: Pending<Outcome>) -> Outcome {
        match self.operation.task.as_str() {
            "monitor" => self.monitor(call).await,
            "start" => self.start(call).await,
            "stop" => self.stop(call).await,
            "migrate_to" => self.migrate(&order, call).await,
            "migrate_from" => self.arrive(call).await,
            _ => call.await,
        }
    }

    /// The guest, if its process lives.
    async fn find(&self) -> Option<Guest> {
        if let Some(guest) = self.latest().filter(|guest| guest.process.is_running()) {
            return Some(guest);
        }
        let operation = self.operation.clone();
        // Without a definition, a name is only evidence where the guest should be.
        let may_guess = self.is_held || operation.task == "migrate_from";
        let guesses = if may_guess { self.likely_pid_files() } else { Vec::new() };
        let search = spawn_blocking(move || {
            let (name, process) = match libvirt::pid_file(&operation) {
                Some(file) => process_in(&file),
                None => guesses.iter().find_map(|file| process_in(file)),
            }?;
            let config = operation.parameter("config")?.to_owned();
            Some(Guest { config, name, process }).filter(Guest::runs)
        });
        let guest = timeout(self.hypervisor.answer_time, search).await.ok()?.ok()??;
        self.remember(guest.clone());
        Some(guest)
    }

    fn remember(&self, guest: Guest) {
        self.guests.names.change(|all| {
            all.retain(|(config, _)| *config != guest.config);
            all.insert((guest.config.clone(), guest.name.clone()));
        });
        self.guests.known().guests.insert(self.operation.resource.clone(), guest);
    }

    /// The pid file for the name that the definition had last, and those for other likely names.
    fn likely_pid_files(&self) -> Vec<PathBuf> {
        let config = self.operation.parameter("config");
        let is_own = |(known, _): &&(String, String)| config == Some(known.as_str());
        let last =
            self.guests.names.change(|all| libvirt::pid_file_of(&all.iter().find(is_own)?.1));
        last.into_iter().chain(libvirt::likely_pid_files(&self.operation)).collect()
    }

    /// The guest that was found last. With another definition, the resource means another guest.
    fn latest(&self) -> Option<Guest> {
        let guest = self.guests.known().guests.get(&self.operation.resource)?.clone();
        (self.operation.parameter("config") == Some(&guest.config)).then_some(guest)
    }

    fn forget(&self) {
        if let Some(Guest { config, name, .. }) = self.latest() {
            self.guests.names.change(|all| all.remove(&(config, name)));
            self.guests.known().guests.remove(&self.operation.resource);
        }
    }
}

impl Guest {
    /// Whether the process runs this guest. One that is exiting has no arguments, while it may free its memory for minutes.
    /// Reading them waits for a lock of the process.
    fn runs(&self) -> bool {
        let arguments = std::fs::read(format!("/proc/{}/cmdline", self.process.id));
        let is_name = |argument: &str| {
            argument.split(',').next().and_then(|it| it.strip_prefix("guest=")) == Some(&self.name)
        };
        String::from_utf8_lossy(&arguments.unwrap_or_default()).split('\0').any(is_name)
            && self.process.is_running()
    }
}

/// The name in a guest's definition, and the running process that libvirt's pid file names. This may block.
pub(super) fn process_of(operation: &Operation) -> Option<(String, Process)> {
    process_in(&libvirt::pid_file(operation)?)
}

fn process_in(file: &Path) -> Option<(String, Process)> {
    let process = Process::of(pid_files::named_by(file)?);
    let name = file.file_stem()?.to_str()?.to_owned();
    process.is_running().then_some((name, process))
}
