//! Sockets, clock, disk and processes around the executor's core.
//!
//! One task owns core and journal and does everything in the order that the core demands: records
//! first, durably, then runs and messages. Where the journal cannot be written, services are still watched and stopped,
//! but their starts fail ([`super::store`]).

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_base::lock::{FolderLock, LockError};
use lockstep_consensus::tls::Credentials;
use lockstep_model::checks::Demand;
use lockstep_model::executor::{Effects, Executor, Identity, Input, RunId, StartRun};
use lockstep_model::orders::tenure::{End, Reaction};
use lockstep_model::orders::{ConnectionId, FromExecutor, Outcome};
use tokio::sync::{broadcast, mpsc, oneshot, watch};

use super::cancellation::Cancel;
use super::certificates::{Certificates, Whereabouts};
use super::checker::Checker;
use super::container::Containers;
use super::departure::Departure;
use super::dial::{Dialers, Dialling, Outlet};
use super::failed_starts::FailedStarts;
use super::journal::{Header, Journal, JournalError, PrivateFolder};
use super::keeper::Keeper;
use super::leftovers::Leftovers;
use super::logins::Logins;
use super::name_trials::NameTrials;
use super::relay::Relay;
use super::runner::{self, Runner, STARTS_KEPT};
use super::scrub::Scrub;
use super::stall::Rounds;
use super::store::Store;
use super::survivors::Survivors;
use super::symptoms::{self, Watcher};
use super::tenancy_file::TenancyFile;
use super::turns::Turns;
use super::{boot, callbacks, capacity};
use crate::host::agent::{Agents, BootHold, Site, bundled};
use crate::host::blocking::may_block;
use crate::host::config::addresses::EXECUTOR_LIST;
use crate::host::fabric::peer_request::{CapacityReport, PeerRequest};
use crate::host::fabric::source::Sources;
use crate::host::fabric::{Greeter, Heartbeat, Hello, ToController};
use crate::host::security::SecurityError;
use crate::host::security::files::Files;

/// A journal longer than this is rewritten at the next start, in bytes.
const COMPACT_FROM: u64 = 1 << 20;
/// Longest pause between two attempts to write a journal that is behind.
const CATCH_UP: Duration = Duration::from_secs(1);
/// Pause between two reports of this machine's load to the leader. The first comes after one such
/// pause: a machine that has just started is busy with that.
const LOOK_AT_LOAD: Duration = Duration::from_secs(30);
/// Pause between two looks at the list of controllers, while there is no leader.
const LOOK_AT_LIST: Duration = Duration::from_secs(1);
/// The number of a question without a waiting client.
const NO_ANSWER: u64 = u64::MAX;

/// The settings of an executor.
#[derive(Clone, Debug)]
pub struct ExecutorSettings {
    /// Name of the cluster.
    pub cluster: String,
    /// The folder for journal and lock; made if missing.
    pub folder: PathBuf,
    /// Addresses of some controllers to begin with, as `host:port`.
    pub controllers: Vec<String>,
    /// The address of this machine's controller, if it has one.
    pub own_address: Option<SocketAddr>,
    /// This node's certificate and key.
    pub files: Files,
    /// This node, for its agents.
    pub site: Site,
    /// The times by which a lost connection to a controller is noticed.
    pub heartbeat: Heartbeat,
}

/// Why an executor did not start, or could not go on.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// Another one runs here, or the folder cannot be used.
    #[error(transparent)]
    Lock(#[from] LockError),
    /// The journal cannot be used, or takes no more records.
    #[error(transparent)]
    Journal(#[from] JournalError),
    /// This machine's certificates cannot be used.
    #[error(transparent)]
    Security(#[from] SecurityError),
    /// The system gives no thread.
    #[error("cannot start a thread: {0}")]
    Thread(std::io::Error),
    /// The cluster has removed this node.
    #[error(
        "this node was removed from the cluster: `lockstep cluster join` makes this machine a node again, once its \
         data folder (by default /var/lib/lockstep) and configuration file are moved away"
    )]
    Removed,
    /// The cluster has fenced this node, and started its services elsewhere.
    #[error(
        "this node was FENCED, and is still running. Find out why its fence device left it running, then start \
         Lockstep again: it first stops the services that are left here"
    )]
    Fenced(Reaction),
    /// A service from before a fencing could not be stopped.
    #[error(
        "{resource} is left from before this node was fenced, and cannot be stopped: restart this machine"
    )]
    Stuck { resource: String },
    /// Another machine is this node.
    #[error("{NAMESAKE}")]
    Namesake,
    /// A worker was told to end, and the cluster has not stopped these services.
    #[error(
        "this worker did not leave in order, and may still run {}. Start Lockstep again, and see `lockstep status`",
        services.join(", ")
    )]
    NotStopped { services: Vec<String> },
}

/// The message for the second machine of a name.
pub(crate) const NAMESAKE: &str = "another running machine has this node's name. If this one is a copy, move its data \
    folder away, and let it join under a name of its own with `lockstep cluster join`";

/// The folder of the journal within the executor's folder.
pub fn journal_path(folder: &Path) -> PathBuf {
    folder.join("journal")
}

/// Events for the task that owns the core.
pub(super) enum Event {
    Input(Input),
    Opened(ConnectionId, Outlet),
    /// A controller sends the addresses of all controllers.
    Controllers(ConnectionId, Vec<String>),
    /// The certificate of this node, a worker, is to be renewed.
    Renew,
    /// A controller says that this node was removed from the cluster.
    Removed,
}

/// Runs until `stop` says so, or a leader has it leave the cluster.
pub async fn run(
    settings: ExecutorSettings,
    stop: watch::Receiver<bool>,
) -> Result<(), StartError> {
    // No more questions: the sender is gone.
    run_worker(settings, stop, oneshot::channel().1).await
}

/// The same for a worker. Once `leave` has a value, the cluster moves all services off this node, and then it ends.
/// The value is the time without any action under way after which it ends with services running.
pub async fn run_worker(
    settings: ExecutorSettings,
    stop: watch::Receiver<bool>,
    leave: oneshot::Receiver<Duration>,
) -> Result<(), StartError> {
    run_until(settings, Stop { when_idle: stop.clone(), at_once: stop }, leave).await
}

/// The requests to end an executor's process while its services keep running.
#[derive(Debug)]
pub struct Stop {
    /// Lets the actions under way end first. The service of an interrupted one would have to be restarted.
    pub when_idle: watch::Receiver<bool>,
    pub at_once: watch::Receiver<bool>,
}

impl Stop {
    /// Returns when the process has to end.
    async fn due(&mut self, is_at_work: impl FnOnce() -> bool) {
        let is_idle = async {
            let _ = self.when_idle.wait_for(|stop| *stop).await;
            !is_at_work()
        };
        tokio::select! {
            _ = self.at_once.wait_for(|stop| *stop) => {}
            true = is_idle => {}
        }
    }
}

/// Like [`run_worker`], with both ways to stop.
pub async fn run_until(
    settings: ExecutorSettings,
    mut stop: Stop,
    leave: oneshot::Receiver<Duration>,
) -> Result<(), StartError> {
    let mut lock = FolderLock::take(&settings.folder)?;
    settings.files.confirm()?;
    // The request outlasts a tenure.
    let (ask, asked) = watch::channel(None);
    let asking = tokio::spawn(async move { ask.send_replace(leave.await.ok()) });
    let _asking = AbortOnDrop(asking.abort_handle());
    loop {
        match run_tenure(settings.clone(), &mut lock, &mut stop, asked.clone()).await? {
            Some(End::Superseded { .. }) => {
                tracing::warn!("the cluster has ended this tenure: beginning the next one")
            }
            Some(End::Fenced(reaction)) => return Err(StartError::Fenced(reaction)),
            Some(End::Stuck { resource }) => return Err(StartError::Stuck { resource }),
            Some(End::Namesake) => return Err(StartError::Namesake),
            Some(End::SignedOff(_)) | None => return Ok(()),
        }
    }
}

/// Runs until the tenure ends. Returns `None` if only this process has to end.
async fn run_tenure(
    settings: ExecutorSettings,
    lock: &mut FolderLock,
    stop: &mut Stop,
    leave: watch::Receiver<Option<Duration>>,
) -> Result<Option<End>, StartError> {
    let clock = Clock::start();
    let credentials = Arc::new(settings.files.credentials()?);
    let (core, store) = recover(&settings, &clock)?;

    let (events, mut inbox) = mpsc::channel(1024);
    let relay = Relay::default();
    let keeper = Keeper::new(&settings.site.node, relay.clone());
    let _callbacks = callbacks::serve(&settings.site, keeper).map(AbortOnDrop);
    let departed = departed(settings.site.node.clone(), relay.clone(), leave);
    tokio::pin!(departed);
    let folder = settings.folder.clone();
    let mut shell = Shell::new(settings, core, store, clock, relay.clone(), credentials, events);
    let (files, warnings) = (shell.files.clone(), shell.watcher.warnings());
    let mut trials = NameTrials::new(shell.demands.subscribe(), relay.clone());
    let checker = Checker::new(shell.runner.clone(), relay, folder.clone(), files, warnings);
    let checks = checker.run(shell.watching.clone(), shell.demands.clone());
    let mut scrub = Scrub::new(folder);
    let _checks = AbortOnDrop(tokio::spawn(checks).abort_handle());
    let mut looks = tokio::time::interval(LOOK_AT_LOAD);
    let mut searches = tokio::time::interval(LOOK_AT_LIST);
    searches.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let rounds = Rounds::watched().map_err(StartError::Thread)?;
    let ended = loop {
        let wake = shell.next_wake();
        let event = tokio::select! {
            event = inbox.recv() => match event {
                Some(event) => event,
                None => break Ok(None),
            },
            () = wake => Event::Input(Input::Tick),
            symptom = shell.watcher.next() => {
                let now_ms = shell.clock.monotonic_ms();
                Event::Input(shell.watcher.pass_on(symptom, &mut shell.core, now_ms))
            }
            Some(trial) = trials.next() => {
                trials.begin(trial, &shell.core, shell.runner.agents.clone());
                continue;
            }
            _ = looks.tick() => {
                shell.send_capacity();
                continue;
            }
            () = scrub.suspect(|| shell.store.expected()) => {
                let _round = rounds.begin();
                let repair = || -> Result<(), StartError> {
                    lock.repair()?;
                    Ok(shell.store.repair(&shell.core)?)
                };
                if let Err(error) = may_block(repair) {
                    tracing::error!(%error, "cannot repair the executor's files");
                }
                continue;
            }
            _ = searches.tick(), if shell.is_leaderless() => {
                let _round = rounds.begin();
                shell.dialers.read_list();
                continue;
            }
            () = &mut departed => {
                let services: Vec<_> = shell.core.services().into_keys().collect();
                break if services.is_empty() { Ok(None) } else { Err(StartError::NotStopped { services }) };
            }
            () = stop.due(|| shell.core.is_at_work()) => {
                tracing::info!("executor stops; services run on");
                break Ok(None);
            }
        };
        let _round = rounds.begin();
        if let Err(error) = shell.handle(event).await {
            break Err(error);
        }
        if shell.leaving {
            shell.say_goodbye().await;
            let end = shell.core.tenancy().and_then(|tenancy| tenancy.end.clone());
            if let Some(End::SignedOff(_)) = end {
                tracing::info!("executor leaves the cluster in order");
            }
            break Ok(end);
        }
    };
    let _round = rounds.begin();
    shell.store.close().await;
    ended
}

/// Returns once the cluster has moved all services off this node, after `leave` asked for that.
async fn departed(node: String, relay: Relay, mut leave: watch::Receiver<Option<Duration>>) {
    let idle_limit = leave.wait_for(Option::is_some).await.ok().and_then(|limit| *limit);
    match idle_limit {
        Some(idle_limit) => Departure { node, relay, idle_limit }.complete().await,
        None => std::future::pending().await,
    }
}

/// Takes up what an earlier executor left, and ends what it left running.
fn recover(settings: &ExecutorSettings, clock: &Clock) -> Result<(Executor, Store), JournalError> {
    let mut fresh = Header {
        cluster: settings.cluster.clone(),
        node: settings.site.node.clone(),
        journal: clock.unix_us(),
    };
    let mut folder = PrivateFolder::new(&settings.folder);
    let mut tenancy = TenancyFile::open(&settings.folder)?;
    let host = boot::host(&settings.folder, settings.files.is_worker());
    if let Some(id) = tenancy.stored.as_ref().and_then(|stored| stored.dispensable_journal(host)) {
        fresh.journal = id;
        Journal::put_aside_if_damaged(&mut folder)?;
    }
    let (mut journal, records) = Journal::open(folder, fresh)?;
    let identity = Identity {
        node: settings.site.node.clone(),
        journal: journal.header().journal,
        incarnation: clock.unix_us(),
    };
    let operations = runner::operations_by_group(&records);
    let (mut core, recovered, orphans) = Executor::recover(identity, records);
    if boot::is_first_start_since(&settings.folder) {
        core.after_boot();
    }
    if tenancy.stored.as_ref().is_some_and(|stored| stored.tenure.boot != host.boot) {
        bundled::end_services(&settings.site.bundled_state_dir);
    }
    core.take_up(tenancy.stored.clone(), host);
    let failed_starts = FailedStarts::open(&settings.folder, &settings.site, Logins::default());
    runner::kill_orphans(&orphans, &operations, &Survivors::open(&settings.folder), &failed_starts);
    journal.append(&recovered.records, true)?;
    tenancy.store(core.tenancy())?;
    tenancy.keep_room();
    if journal.size() > COMPACT_FROM
        && let Err(error) = journal.compact(&core.checkpoint())
    {
        // The long journal is as good.
        tracing::warn!(%error, "cannot compact the journal");
    }
    tracing::info!(
        node = %settings.site.node,
        incarnation = core.identity().incarnation,
        interrupted = recovered.records.len(),
        "executor started"
    );
    Ok((core, Store::new(settings.folder.clone(), journal, tenancy)))
}

struct Shell {
    core: Executor,
    store: Store,
    runner: Runner,
    watcher: Watcher,
    watching: watch::Sender<symptoms::Settings>,
    demands: watch::Sender<Demand>,
    clock: Clock,
    running: BTreeMap<RunId, Cancel>,
    connections: BTreeMap<ConnectionId, Outlet>,
    dialers: Dialers,
    sources: Sources,
    /// What new connections begin with.
    hello: watch::Sender<Hello>,
    files: Files,
    /// Has the certificate renewed without a connection.
    unconnected: mpsc::Sender<Whereabouts>,
    _certificates: AbortOnDrop,
    /// The controller that was told this machine's capacity.
    told: Option<ConnectionId>,
    /// Whether nothing real is started.
    simulates: bool,
    leaving: bool,
}

impl Shell {
    /// Begins to connect to controllers.
    fn new(
        settings: ExecutorSettings,
        core: Executor,
        store: Store,
        clock: Clock,
        relay: Relay,
        credentials: Arc<Credentials>,
        events: mpsc::Sender<Event>,
    ) -> Self {
        let ExecutorSettings { cluster, folder, controllers, own_address, files, site, heartbeat } =
            settings;
        let sources = Sources::new(watch::Sender::new(Vec::from_iter(own_address)));
        core.probes_of_running().for_each(|probe| sources.avoid(&probe));
        let (hello, hello_watch) = watch::channel(Hello { cluster, greeter: greeter(&core) });
        let certificates = Certificates {
            node: site.node.clone(),
            files: files.clone(),
            credentials: credentials.clone(),
            relay: relay.clone(),
            events: events.clone(),
        };
        let (unconnected, renewals) = mpsc::channel(1);
        let dialling = Dialling {
            relay: relay.clone(),
            hello: hello_watch,
            heartbeat,
            credentials,
            files: files.clone(),
            events: events.clone(),
        };
        let (agents, watching) = (Agents::new(site.clone()), watch::Sender::default());
        let (demands, logins) = (watch::Sender::default(), Logins::default());
        Self {
            core,
            store,
            runner: Runner {
                agents: agents.clone(),
                containers: Containers::new(folder.join("containers"), &site, relay.clone()),
                survivors: Survivors::open(&folder),
                failed_starts: FailedStarts::open(&folder, &site, logins.clone()),
                leftovers: Leftovers::default(),
                logins,
                turns: Turns::default(),
                started: broadcast::Sender::new(STARTS_KEPT),
                renames: runner::rename_in_turn(agents.clone()),
                events,
            },
            clock,
            running: BTreeMap::new(),
            connections: BTreeMap::new(),
            dialers: Dialers::begin(
                dialling,
                folder.join(EXECUTOR_LIST),
                controllers,
                sources.clone(),
            ),
            sources,
            hello,
            files,
            unconnected,
            _certificates: AbortOnDrop(tokio::spawn(certificates.keep(renewals)).abort_handle()),
            told: None,
            simulates: site.stand_in,
            leaving: false,
            watcher: Watcher::start(
                &folder,
                agents,
                relay,
                watching.subscribe(),
                demands.subscribe(),
            ),
            watching,
            demands,
        }
    }

    async fn handle(&mut self, event: Event) -> Result<(), StartError> {
        match event {
            Event::Input(input) => {
                let Some(input) = self.watcher.screen(input, self.clock.monotonic_ms()) else {
                    return Ok(());
                };
                self.take(input).await?;
                for input in self.watcher.follow(&self.core) {
                    self.take(input).await?;
                }
            }
            Event::Opened(connection, outlet) => {
                self.connections.insert(connection, outlet);
                self.core.opened(connection);
            }
            Event::Controllers(by, addresses) => self.dialers.hear(by, addresses),
            Event::Renew => self.ask_for_certificate(),
            Event::Removed => {
                BootHold::end_on_this_machine();
                return Err(StartError::Removed);
            }
        }
        Ok(())
    }

    fn is_leaderless(&self) -> bool {
        self.core.leader().is_none_or(|leader| !self.connections.contains_key(&leader))
    }

    fn next_wake(&self) -> impl Future<Output = ()> + use<> {
        let wake = self.core.next_wake_ms().map(|at| self.clock.until_ms(at));
        let wake = wake.into_iter().chain(self.store.is_behind().then_some(CATCH_UP)).min();
        async move {
            match wake {
                Some(wait) => tokio::time::sleep(wait).await,
                None => std::future::pending().await,
            }
        }
    }

    async fn take(&mut self, input: Input) -> Result<(), JournalError> {
        match &input {
            Input::Closed(connection) => {
                self.connections.remove(connection);
                self.dialers.closed(*connection);
            }
            Input::Started { run, process } => self.watcher.agent_started(*run, *process),
            Input::Ended { run, .. } => {
                self.running.remove(run);
                self.watcher.run_ended(*run);
            }
            _ => {}
        }
        let effects = self.core.step(self.clock.monotonic_ms(), input);
        let Effects { records, renames, kills, runs, mut messages, leave } = effects;
        let starts = runs.iter().any(StartRun::needs_journal);
        let obstacle = self.store.record(&records, &self.core, starts).await.inspect_err(|error| {
            tracing::error!(%error, "cannot record the tenure: this executor ends, and its node is lost");
        })?;
        self.store.screen(&mut messages, &self.core);
        for (old, new) in &renames {
            self.runner.rename(old, new);
            self.watcher.rename(old, new);
        }
        for run in kills {
            if let Some(cancel) = self.running.remove(&run) {
                cancel.now();
            }
        }
        for run in runs {
            match obstacle.as_ref().filter(|_| run.needs_journal()) {
                Some(error) => self.runner.refuse(&run, Outcome::unrecorded(error)),
                None => self.start(run),
            }
        }
        for (connection, message) in messages {
            self.tell(connection, message);
        }
        self.leaving |= leave;
        self.dialers.follow(self.core.leader());
        if self.told != self.core.leader() {
            self.send_capacity();
        }
        // New connections begin with the latest report that was acknowledged.
        self.hello.send_modify(|hello| hello.greeter = greeter(&self.core));
        Ok(())
    }

    fn start(&mut self, start: StartRun) {
        self.sources.avoid(&start.operation);
        self.watcher.run_begins(&start, &self.core);
        let force = self.watcher.force_for(&start.operation);
        let is_held = self.core.may_run(&start.operation.resource);
        let guest = self.watcher.guest_run(&start.operation, is_held);
        self.running.insert(start.run, self.runner.start(start, force, guest, self.clock.unix_s()));
    }

    fn tell(&mut self, connection: ConnectionId, message: FromExecutor) {
        if self.connections.get(&connection).is_some_and(|outlet| !outlet.tell(message)) {
            // It does not keep up, or is gone: it will ask again on its next connection.
            self.connections.remove(&connection);
        }
    }

    /// Tells the leader what this machine can take.
    fn send_capacity(&mut self) {
        let leader = self.core.leader();
        self.told = leader;
        let Some(Outlet { send, .. }) = leader.and_then(|leader| self.connections.get(&leader))
        else {
            return;
        };
        // The load of this machine says nothing about a simulated one.
        let rested =
            !self.simulates && self.clock.monotonic_ms() >= LOOK_AT_LOAD.as_millis() as u64;
        let (capacity, action_limit) =
            (capacity::of_this_machine(rested), capacity::action_limit());
        let asked = PeerRequest::Capacity(CapacityReport { capacity, action_limit }).encode();
        let number = NO_ANSWER;
        // It is told again soon.
        let _ = send.try_send(ToController::Ask { number, asked });
    }

    /// Asks some controller for a new certificate; the next one is asked if none comes.
    fn ask_for_certificate(&self) {
        let key = match self.files.key() {
            Ok(key) => key.public().0,
            Err(error) => return tracing::error!(%error, "cannot renew the certificate"),
        };
        let mut ways = self.connections.values();
        let asked = ways.any(|way| way.send.try_send(ToController::Renew { key }).is_ok());
        if !asked {
            // If the queue is full, an attempt is under way.
            let _ = self.unconnected.try_send(self.dialers.whereabouts());
        }
    }

    /// Waits, with a bound, until what was said is on its way.
    async fn say_goodbye(&mut self) {
        for Outlet { send, .. } in std::mem::take(&mut self.connections).into_values() {
            let capacity = send.max_capacity();
            let sent = send.reserve_many(capacity);
            let _ = tokio::time::timeout(Duration::from_secs(1), sent).await;
        }
    }
}

fn greeter(core: &Executor) -> Greeter {
    let Identity { node, journal, incarnation } = core.identity().clone();
    let acknowledged = core.acknowledged();
    let tenure = core.tenancy().expect("the shell has begun a tenure").tenure;
    Greeter::Executor { node, journal, incarnation, acknowledged, tenure }
}

/// A task that ends with its owner.
struct AbortOnDrop(tokio::task::AbortHandle);

impl Drop for AbortOnDrop {
    fn drop(&mut self) {
        self.0.abort();
    }
}
