//! Watches what services consist of, so that a failure need not wait for the next monitor.
//!
//! A symptom only makes a monitor due. The agent still decides, so a wrong symptom costs one monitor, and a missed one
//! is found by polling. Only a health check decides by itself, and [the hypervisor of a guest](super::guests).
//! Faults of links and file systems go to the cluster as [`prerequisites`].

mod background;
mod health_checks;
mod held_failures;
mod host_addresses;
mod kernel;
mod local_faults;
mod mounts;
mod names;
mod overdue;
mod prerequisites;
mod processes;
mod space;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::time::Duration;

use lockstep_base::process::Process;
use lockstep_model::checks::{Demand, is_libvirt};
use lockstep_model::cluster::base_name;
use lockstep_model::executor::{Executor, Input, RunId, StartRun};
use lockstep_model::orders::{Operation, OrderKey};
use lockstep_model::watching::Watching;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use self::health_checks::HealthChecks;
use self::held_failures::HeldFailures;
use self::local_faults::LocalFaults;
use self::names::Names;
use self::overdue::Overdue;
use self::prerequisites::InUse;
use self::space::Space;
use super::guests::{GuestRun, Guests};
use super::leftovers::Force;
use super::relay::Relay;
use super::warnings::Warnings;
use crate::host::agent::{Agents, BUNDLED_PROVIDER, Ending};
use crate::host::interfaces::Network;

/// Upper bound on symptoms that wait for the executor. Further ones are left to polling.
const MAX_WAITING: usize = 1024;

/// Least time between two listings of what the running services use. A listing after each step would cost too much.
const LISTING_PAUSE: Duration = Duration::from_millis(500);

/// The settings of the resources that are not watched in the usual way, by their configured ids.
pub(super) type Settings = BTreeMap<String, Watching>;

/// A sign that a service may have failed.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Symptom {
    /// A process or the unit of this resource has ended.
    Ended(String, Ending),
    /// No process of this resource has ended since its monitor failed.
    Lingers(String),
    /// The health check that belongs to this order of a monitor fails, or passes again.
    Checked {
        resource: String,
        order: OrderKey,
        failure: Option<String>,
    },
    AddressGone(IpAddr),
    LinkDown(String),
    /// An interface was deleted with these addresses. A restart of the network makes it again within seconds.
    LinkRemoved {
        link: String,
        addresses: Vec<IpAddr>,
    },
    Unmounted(PathBuf),
}

impl Symptom {
    /// Whether the machine has lost something that its services need.
    fn is_of_machine(&self) -> bool {
        !matches!(self, Self::Ended(..) | Self::Lingers(_) | Self::Checked { .. })
    }

    /// Whether it is about the resource of an operation. Any parameter may name an address, a link or a folder.
    fn concerns(&self, operation: &Operation) -> bool {
        let own = operation.parameters.iter().filter(|(name, _)| !name.starts_with("CRM_meta_"));
        let mut values = own.map(|(_, value)| value.as_str());
        match self {
            Self::Ended(resource, _) | Self::Lingers(resource) | Self::Checked { resource, .. } => {
                operation.resource == *resource
            }
            Self::AddressGone(address) => values
                .filter_map(|value| value.split('/').next())
                .any(|value| value.parse() == Ok(*address)),
            Self::LinkDown(link) => values.any(|value| value == link),
            Self::LinkRemoved { link, addresses } => {
                values.any(|value| value == link)
                    || addresses.iter().any(|it| Self::AddressGone(*it).concerns(operation))
            }
            Self::Unmounted(folder) => values.any(|value| Path::new(value) == folder),
        }
    }
}

/// Passes symptoms to the executor, without ever waiting for it.
#[derive(Clone)]
struct Reporter(mpsc::Sender<Symptom>);

impl Reporter {
    fn report(&self, symptom: Symptom) {
        let _ = self.0.try_send(symptom);
    }
}

/// The tasks that watch the services of this node. They end with this value.
pub(super) struct Watcher {
    agents: Agents,
    reporter: Reporter,
    symptoms: mpsc::Receiver<Symptom>,
    settings: watch::Receiver<Settings>,
    health_checks: HealthChecks,
    guests: Guests,
    held_failures: HeldFailures,
    local_faults: LocalFaults,
    names: Names,
    overdue: Overdue,
    warnings: Warnings,
    space: Space,
    in_use: watch::Sender<InUse>,
    /// When that is listed again, if the core has taken a step since the last listing.
    listing_due: Option<Instant>,
    /// The resources whose health checks fail, until they are stopped.
    unresponsive: BTreeSet<String>,
    /// The runs that may leave processes behind, each with the agent's process once there is one.
    runs: BTreeMap<RunId, (Operation, Option<Process>)>,
    /// The tasks of each resource.
    of_processes: BTreeMap<String, JoinSet<()>>,
    of_units: BTreeMap<String, JoinSet<()>>,
    _of_kernel: JoinSet<()>,
}

impl Watcher {
    pub(super) fn start(
        folder: &Path,
        agents: Agents,
        relay: Relay,
        settings: watch::Receiver<Settings>,
        demands: watch::Receiver<Demand>,
    ) -> Self {
        let (send, symptoms) = mpsc::channel(MAX_WAITING);
        let (reporter, warnings) = (Reporter(send), Warnings::default());
        let (network, in_use) = (watch::Sender::new(Network::new()), watch::Sender::default());
        let conditions =
            prerequisites::watch(relay, in_use.subscribe(), network.subscribe(), demands.clone());
        let mut of_kernel = kernel::watch(&reporter, network);
        of_kernel.spawn(conditions);
        Self {
            _of_kernel: of_kernel,
            agents,
            reporter,
            symptoms,
            settings,
            health_checks: HealthChecks::default(),
            guests: Guests::new(folder, warnings.clone(), demands),
            held_failures: HeldFailures::default(),
            local_faults: LocalFaults::default(),
            names: Names::default(),
            overdue: Overdue::default(),
            space: Space::start(warnings.clone()),
            warnings,
            in_use,
            listing_due: None,
            unresponsive: BTreeSet::new(),
            runs: BTreeMap::new(),
            of_processes: BTreeMap::new(),
            of_units: BTreeMap::new(),
        }
    }

    pub(super) fn warnings(&self) -> Warnings {
        self.warnings.clone()
    }

    /// The next symptom; `None` when the settings have changed, or a listing is due.
    pub(super) async fn next(&mut self) -> Option<Symptom> {
        tokio::select! {
            symptom = self.symptoms.recv() => symptom,
            Ok(()) = self.settings.changed() => None,
            () = sleep_until(self.listing_due.unwrap_or_else(Instant::now)), if self.listing_due.is_some() => None,
        }
    }

    /// Lets the core know of a symptom. Returns the input that it has to take.
    pub(super) fn pass_on(
        &mut self,
        symptom: Option<Symptom>,
        core: &mut Executor,
        now_ms: u64,
    ) -> Input {
        let settings = self.settings.borrow();
        let is_watched =
            |resource: &str| settings.get(base_name(resource)).is_none_or(|it| !it.is_off);
        let held = match &symptom {
            Some(Symptom::Ended(resource, _) | Symptom::Lingers(resource)) => {
                self.held_failures.release(resource)
            }
            _ => None,
        };
        if let Some(loss) = symptom.as_ref().filter(|symptom| symptom.is_of_machine()) {
            for monitor in core.monitors_of_running().filter(|monitor| loss.concerns(monitor)) {
                self.local_faults.note(monitor, now_ms);
            }
        }
        match symptom {
            Some(Symptom::Checked { resource, order, .. })
                if !self.health_checks.is_current(&resource, order) => {}
            Some(Symptom::Checked { resource, failure, .. }) => {
                match failure {
                    Some(_) => self.unresponsive.insert(resource.clone()),
                    None => self.unresponsive.remove(&resource),
                };
                return Input::Checked { resource, failure };
            }
            Some(Symptom::Ended(resource, Ending::InOrder)) if is_watched(&resource) => {
                self.held_failures.alert(now_ms);
                self.health_checks.begin_again(&resource);
                core.spare_stopped(now_ms, &resource);
            }
            // A restart would fail until the interface is back, and the service could not return to this node.
            Some(removal @ Symptom::LinkRemoved { .. }) => {
                let concerned = core.monitors_of_running().filter(|it| removal.concerns(it));
                let resources = Vec::from_iter(concerned.map(|it| it.resource.clone()));
                for resource in resources.iter().filter(|resource| is_watched(resource)) {
                    core.spare_monitors(now_ms, resource);
                }
            }
            Some(Symptom::Lingers(_)) | None => {}
            Some(symptom) => {
                self.held_failures.alert(now_ms);
                core.hasten_monitors(now_ms, |monitor| {
                    is_watched(&monitor.resource) && symptom.concerns(monitor)
                });
            }
        }
        held.unwrap_or(Input::Tick)
    }

    /// Returns an input, unless it is a failure that the end of a daemon may yet excuse.
    pub(super) fn screen(&mut self, mut input: Input, now_ms: u64) -> Option<Input> {
        if let Input::Ended { run, outcome } = &mut input {
            self.local_faults.run_ended(*run, outcome, now_ms);
            self.space.run_ended(*run, outcome);
        }
        let has_daemon = |resource: &str| {
            self.settings.borrow().get(base_name(resource)).is_none_or(|it| !it.is_off)
                && self.of_processes.get_mut(resource).is_some_and(|tasks| {
                    while tasks.try_join_next().is_some() {}
                    !tasks.is_empty()
                })
        };
        self.held_failures.screen(input, now_ms, has_daemon, &self.reporter.0)
    }

    /// Begins and ends health checks, after a step of the core. Returns the inputs that it has to take.
    pub(super) fn follow(&mut self, core: &Executor) -> Vec<Input> {
        self.list_what_is_in_use(core);
        self.guests.retain_warnings(|guest| core.running_services().any(|(it, _)| it == guest));
        self.health_checks.follow(core, &self.settings.borrow(), &self.reporter.0, &self.warnings)
    }

    fn list_what_is_in_use(&mut self, core: &Executor) {
        let now = Instant::now();
        if now < *self.listing_due.get_or_insert(now + LISTING_PAUSE) {
            return;
        }
        self.listing_due = None;
        let found = InUse::of(core.monitors_of_running());
        self.in_use.send_if_modified(|known| std::mem::replace(known, found) != *known);
        self.space.keep(&core.running_services().map(|(resource, _)| resource).collect());
    }

    /// Which processes of a resource may be killed in this run.
    pub(super) fn force_for(&mut self, operation: &Operation) -> Force {
        let Operation { resource, task, .. } = operation;
        let is_unresponsive =
            matches!(task.as_str(), "start" | "stop") && self.unresponsive.remove(resource);
        match self.settings.borrow().get(base_name(resource)) {
            Some(Watching { kills: true, .. }) if is_unresponsive => Force::BeforeStop,
            Some(Watching { kills: true, .. }) => Force::AfterStop,
            _ => Force::Never,
        }
    }

    /// The run of a guest's operation, unless the agent's answer alone counts. Following a migration changes no answer.
    pub(super) fn guest_run(&self, operation: &Operation, is_held: bool) -> Option<GuestRun> {
        let Operation { resource, agent, task, .. } = operation;
        let is_off = self.settings.borrow().get(base_name(resource)).is_some_and(|it| it.is_off);
        if !is_libvirt(agent) || self.agents.is_played(agent) || is_off && task != "migrate_to" {
            return None;
        }
        let on_end = self.on_end(resource);
        self.guests.run_of(operation, is_held, move || on_end(Ending::Abrupt))
    }

    pub(super) fn run_begins(&mut self, start: &StartRun, core: &Executor) {
        let &StartRun { run, ref order, ref operation, .. } = start;
        let Operation { resource, agent, .. } = operation;
        self.local_faults.run_begins(run, operation);
        self.space.run_begins(run, operation);
        if agent.class == "stonith" || agent.provider.as_deref() == Some(BUNDLED_PROVIDER) {
            return;
        }
        if let Some(previous_ms) = core.previous_duration_ms(operation) {
            let previous = Duration::from_millis(previous_ms);
            self.overdue.run_begins(run, operation, previous, &self.warnings);
        }
        if operation.task == "stop" {
            self.of_processes.remove(resource);
            self.of_units.remove(resource);
        } else if is_libvirt(agent) {
            // Its process need not begin during any run of the agent.
            if operation.interval_ms > 0 {
                let watch = processes::watch_guest(operation.clone(), self.on_end(resource));
                self.of_processes.insert(resource.clone(), JoinSet::from_iter([watch]));
            }
        } else if operation.changes_state() {
            self.runs.insert(run, (operation.clone(), None));
        } else if operation.interval_ms > 0 && order.is_empty() {
            self.held_failures.monitor_begins(run, resource);
        }
        if operation.interval_ms > 0 && !is_libvirt(agent) && !self.of_units.contains_key(resource)
        {
            let watch = self.agents.watch_unit(agent, self.on_end(resource));
            self.of_units
                .extend(watch.map(|watch| (resource.clone(), JoinSet::from_iter([watch]))));
        }
    }

    pub(super) fn agent_started(&mut self, run: RunId, agent: Process) {
        if let Some((_, process)) = self.runs.get_mut(&run) {
            *process = Some(agent);
        }
    }

    pub(super) fn run_ended(&mut self, run: RunId) {
        self.overdue.run_ended(run);
        let Some((Operation { resource, parameters, .. }, Some(agent))) = self.runs.remove(&run)
        else {
            return;
        };
        let paths = parameters
            .into_iter()
            .filter(|(name, value)| name.contains("pid") && value.starts_with('/'));
        let paths = paths.map(|(_, value)| value.into()).collect();
        let watch = processes::watch_left_by(agent, paths, self.on_end(&resource));
        let tasks = self.of_processes.entry(resource).or_default();
        while tasks.try_join_next().is_some() {}
        tasks.spawn(watch);
    }

    pub(super) fn rename(&mut self, old: &str, new: &str) {
        self.names.rename(old, new);
        self.guests.rename(old, new);
        for all in [&mut self.of_processes, &mut self.of_units] {
            let tasks = all.remove(old);
            all.extend(tasks.map(|tasks| (new.to_owned(), tasks)));
        }
        if self.unresponsive.remove(old) {
            self.unresponsive.insert(new.to_owned());
        }
    }

    fn on_end(&self, resource: &str) -> impl Fn(Ending) + Send + Sync + use<> {
        let (reporter, resource) = (self.reporter.clone(), self.names.follow(resource));
        move |ending| reporter.report(Symptom::Ended(resource(), ending))
    }
}

#[expect(deprecated, reason = "it is sound for an owned descriptor, and its successor is unsafe")]
fn pollable(descriptor: OwnedFd, interest: Interest) -> std::io::Result<AsyncFd<OwnedFd>> {
    AsyncFd::with_interest(descriptor, interest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_symptom_concerns_the_resources_that_name_its_subject_in_any_spelling() {
        let address = |text: &str| Symptom::AddressGone(text.parse().unwrap());
        for (symptom, name, value, concerns) in [
            (address("10.0.0.1"), "ip", "10.0.0.1", true),
            (address("10.0.0.1"), "cidr", "10.0.0.1/24", true),
            (address("10.0.0.1"), "ip", "10.0.0.10", false),
            (address("fd00::a"), "ip", "FD00:0::A", true),
            (Symptom::LinkDown("eth1".into()), "interface", "eth1", true),
            (Symptom::LinkDown("eth1".into()), "CRM_meta_on_node", "eth1", false),
            (Symptom::Unmounted("/srv/db".into()), "directory", "/srv//db/", true),
            (Symptom::Unmounted("/srv/db".into()), "directory", "/srv/db2", false),
        ] {
            let mut operation = Operation::alone("ocf:any:Any".parse().unwrap(), "monitor");
            operation.parameters.push((name.to_owned(), value.to_owned()));
            assert_eq!(symptom.concerns(&operation), concerns, "{symptom:?}: {name}={value}");
        }
    }
}
