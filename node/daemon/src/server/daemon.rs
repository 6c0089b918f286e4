//! Runs a controller: sockets, timers and threads.
//!
//! [`crate::server::driver`] is the thread in the middle of it.

mod admissions;
pub mod copies;
pub mod identity;
mod last_machine;
mod leave;
mod listener;
mod lost_log;
mod network;
mod page;
mod planning;
mod ports;
pub(crate) mod presets;
mod refusals;
mod renewals;
mod settings;
mod start_up;
mod supervisor;
mod upgrade;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::{OptionFuture, join};
use lockstep_base::exit::Exit;
use lockstep_base::lock::{FolderLock, LockError};
use lockstep_consensus::runtime::{self, RuntimeConfig};
use lockstep_consensus::tls::port::{Connections, Entrance, Port};
use lockstep_consensus::tls::{Credentials, PEERS};
use lockstep_consensus::transport::{Peering, RejectedConnections};
use lockstep_model::cluster::plan::policy::Policy;
use lockstep_model::controller::{Controller, Halt, Patience, Settings};
use lockstep_model::orders::tenure::Reaction;
use tokio::net::TcpListener;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinSet;

use self::admissions::Admissions;
use self::last_machine::LastMachine;
use self::leave::{End, Why};
use self::ports::WantedPort;
use self::settings::Follower;
use self::start_up::StartUp;
use self::upgrade::Waited;
use crate::api::socket::ApiSocket;
use crate::host::config::{Config, ControllerAddress};
use crate::host::executor::react;
use crate::host::executor::shell::NAMESAKE;
use crate::host::executor::tenancy_file::TenancyFile;
use crate::host::fabric::address_book::AddressBook;
use crate::host::founding::QDEVICE;
use crate::host::founding::admission::Elsewhere;
use crate::host::founding::ask::ADMISSIONS;
use crate::host::security::expired::RENEWALS;
use crate::host::security::files::Files;
use crate::host::security::join::Doorkeeper;
use crate::host::security::{JOINS, NODES, SecurityError, TENANTS};
use crate::server::driver::certificates::Certificates;
use crate::server::driver::links::Links;
use crate::server::driver::membership::addresses;
use crate::server::driver::withdrawal::Forwarded;
use crate::server::driver::{CoreHandle, Membership, SubmitError, core, proposer};
use crate::server::import::{self, Filter};
use crate::server::report::wire::REPORTS;
use crate::server::{http, report};

pub use identity::{IdentityError, claim_new};
pub use supervisor::ExecutorProgram;
pub use upgrade::UPGRADE_STEPS;

/// Time between two ticks of the core.
const TICK: Duration = Duration::from_millis(50);

/// The log with which a controller starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Log {
    Own,
    /// That of the leader, although it has its own.
    OfLeader,
}

/// Why a controller did not start, or stopped by itself.
#[derive(Debug, thiserror::Error)]
pub enum DaemonError {
    /// This node is not among the controllers.
    #[error(
        "node '{node}' is not among the `controllers` of {path}: add it, or run `lockstep executor`",
        path = path.display()
    )]
    NoController {
        node: String,
        /// The configuration file.
        path: PathBuf,
    },
    /// Another controller runs here, or the folder cannot be used.
    #[error(transparent)]
    Lock(#[from] LockError),
    /// The data folder is not ours.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// This machine's certificates cannot be used.
    #[error(transparent)]
    Security(#[from] SecurityError),
    /// The group cannot be started.
    #[error(transparent)]
    Group(#[from] runtime::StartError),
    /// A port cannot be had.
    #[error(
        "cannot listen for {purpose} on {address}: {error}{hint}",
        hint = match error.kind() {
            std::io::ErrorKind::AddrInUse => {
                " (is another controller running here? `ss -ltnp` shows who has the port)"
            }
            std::io::ErrorKind::AddrNotAvailable => {
                " (if this machine is a copy of another one, move /var/lib/lockstep away, and let it join as a new node. \
                 If it is the original and has a new address, put that into corosync.conf; without that file, use \
                 `lockstep cluster address`)"
            }
            _ => "",
        }
    )]
    Listen {
        /// The purpose of the port, for people.
        purpose: &'static str,
        address: SocketAddr,
        error: std::io::Error,
    },
    /// The system refused a thread.
    #[error("cannot start the core's thread: {0}")]
    Thread(std::io::Error),
    /// The others had this node fenced, and started its services elsewhere.
    #[error(
        "this node was FENCED, and lives: Lockstep ends here, and what runs here is not looked after. Find out \
         why the fence device left it running, then start Lockstep again"
    )]
    Fenced(Reaction),
    /// A service from before a fencing could not be stopped.
    #[error(
        "a service is left from before this node was fenced, and cannot be stopped: restart this machine"
    )]
    Stuck,
    /// Another machine is this node.
    #[error("{NAMESAKE}")]
    Namesake,
    /// The others have founded a cluster without this machine, which only waited for them.
    #[error(
        "the machines in corosync.conf have a cluster, and this one waited for another one to begin"
    )]
    Elsewhere(Elsewhere),
    /// The cluster has removed this controller.
    #[error(
        "this controller was removed from the cluster: `lockstep cluster join` makes this machine a node again, once \
         its data folder (by default /var/lib/lockstep) is moved away"
    )]
    Removed {
        /// Whether it was a member until then. Otherwise it was removed while it was stopped.
        while_running: bool,
    },
    /// The controller has to start again with this log.
    #[error("this controller has to start again with another log")]
    ChangesLog(Log),
    /// The controller was told to stop, and did not leave its machine in a safe state.
    #[error("{0}")]
    NotStopped(String),
    /// It cannot go on; the group goes on without it.
    #[error("{0}")]
    Fatal(String),
}

impl DaemonError {
    /// The exit code that says so.
    pub fn exit(&self) -> Exit {
        use runtime::StartError;
        match self {
            Self::NoController { .. } | Self::Identity(IdentityError::OfAnother { .. }) => {
                Exit::Config
            }
            Self::Identity(IdentityError::Newer { .. }) | Self::Namesake => Exit::Config,
            Self::Security(error) => error.exit(),
            Self::Lock(LockError::Taken { .. }) => Exit::Exists,
            Self::Lock(LockError::Io { .. }) | Self::Identity(IdentityError::Io { .. }) => {
                Exit::CannotCreate
            }
            Self::Group(StartError::Config(_)) => Exit::Config,
            Self::Group(StartError::Bind { .. }) | Self::Listen { .. } => Exit::OsError,
            Self::Group(StartError::Store(_)) => Exit::Io,
            Self::Group(_) | Self::Thread(_) => Exit::OsError,
            Self::Fenced(_) | Self::Stuck => Exit::Fenced,
            Self::NotStopped(_) => Exit::Error,
            // The unit does not start it again.
            Self::Removed { .. } => Exit::NoInput,
            Self::Fatal(_) | Self::Elsewhere(_) | Self::ChangesLog(_) => Exit::Software,
        }
    }
}

/// Runs this node's controller until `stop` says so, once for an orderly leave, twice for at once; or
/// until the cluster was asked to shut this node down.
pub async fn run(
    config: Config,
    path: PathBuf,
    executor: ExecutorProgram,
    policy: Arc<dyn Policy>,
    version: &str,
    log: Log,
    mut stop: watch::Receiver<u32>,
) -> Result<(), DaemonError> {
    let Some(me) = config.controller().cloned() else {
        return Err(DaemonError::NoController { node: config.node, path });
    };
    let _lock = FolderLock::take(&config.data_dir)?;
    let files = Files::of_config(&config);
    files.confirm()?;
    let credentials = Arc::new(files.credentials()?);
    if let Err(error) = files.authority(&config.cluster) {
        tracing::warn!(%error, "this controller can neither admit machines nor renew certificates");
    }
    let joined = identity::check(&config, me.id)?;
    let awaits_import = import::keep_old_files(&config, me.id)
        .map_err(|(path, error)| IdentityError::Io { path, error })?;
    // Otherwise it is one process among others, in a trial.
    let is_machine = !executor.inherit_stdin;
    let settings = Follower::new(&config, &path, me.address, is_machine);
    let links = Links::new(me.address, &network::links(&path), AddressBook::open(&config.data_dir));
    let (port, peers, mut sockets) = open_ports(&config, &me, &links, credentials.clone()).await?;
    let expected = config.controllers.iter().map(|peer| (peer.id, peer.address.to_string()));
    let peering = Peering::shared(peers, port.rejected.clone())
        .with_routes(links.others.routes.clone())
        .with_expected(expected.collect());
    let announced = peering.announced();
    let group_config = group_config(&config, &me, joined, credentials.clone());
    let machine = LastMachine::read(&config.data_dir);
    let (group, group_events) = if log == Log::OfLeader {
        runtime::start_without_log(group_config, peering).await?
    } else if machine.is_another() {
        runtime::start_on_probation(group_config, peering).await?
    } else {
        runtime::start_through(group_config, peering).await?
    };
    if config.witness {
        group.set_witness(true).await;
    }
    lost_log::wait(&config.node, &group, &machine, &mut sockets, &mut stop).await?;
    let mut group_events = Filter::new(group.clone(), group_events);
    let mut past = Vec::new();
    if awaits_import {
        let log = (&group, &mut group_events);
        match upgrade::wait(&config, &policy, log, &mut sockets, &mut stop).await? {
            Waited::Imported(events) => past = events,
            Waited::Stopped => {
                group.shutdown().await;
                return Ok(());
            }
        }
    }

    let clock = lockstep_base::clock::Clock::start();
    let incarnation = clock.unix_us();
    let about = core::About {
        config: config.clone(),
        cluster_name: settings.cluster_name.clone(),
        me: me.clone(),
        incarnation,
        clock,
        is_machine,
    };
    let controller = controller(&config, me.id, incarnation, version, policy);
    let (core, mut core_ended) = core::start(about, controller, group.clone(), group_events, past)
        .map_err(DaemonError::Thread)?;
    let forwarder = proposer::Forwarder::new(proposer::Dialling {
        cluster: config.cluster.clone(),
        me: me.id,
        credentials: credentials.clone(),
        heartbeat: config.heartbeat(),
        silence: core.silence(),
        links,
    });
    core.connect(forwarder.clone());
    let running = Running {
        membership: Membership::new(me.id, group.clone(), forwarder.clone(), core.clone()),
        admissions: Admissions {
            config: config.clone(),
            path,
            files: files.clone(),
            group: group.clone(),
            core: core.clone(),
        },
        id: me.id,
        files,
        credentials,
        group,
        core,
        forwarder,
        config,
    };
    // Until it leaves.
    let (staying, stays) = watch::channel(true);
    let mut tasks = running.spawn_tasks(sockets, executor, stays, awaits_import);
    tasks.spawn(settings.follow(running.core.clone(), running.membership.clone()));
    let Running { config, group, forwarder, .. } = &running;
    tasks.spawn(machine.update(config.node.clone(), running.core.clone()));
    tasks.spawn(addresses::keep_current(me.address, announced, group.clone(), forwarder.clone()));
    tracing::info!(cluster = config.cluster, node = config.node, controller = me.id,
        address = %me.address, api = %config.api, "controller started");

    let left = match running.wait_for_end(&mut core_ended, &mut stop).await {
        Ok(why) => {
            staying.send_replace(false);
            running.depart(why, &mut core_ended, stop).await
        }
        Err(error) => Err(error),
    };
    if let Err(DaemonError::Fenced(reaction)) = &left {
        staying.send_replace(false);
        give_way(&running.config, *reaction, is_machine);
    }
    tasks.shutdown().await;
    running.group.shutdown().await;
    port.close().await;
    tracing::info!(node = config.node, "controller stopped");
    left
}

/// Does what a node has to that was fenced, and lives.
fn give_way(config: &Config, reaction: Reaction, is_machine: bool) {
    tracing::error!(node = config.node, ?reaction, "this node was FENCED, and lives");
    if let Some(executor) = lockstep_base::lock::holder(&config.executor_dir()) {
        executor.kill();
    }
    if is_machine {
        react(reaction);
    }
}

/// Opens the port for the cluster's nodes and the one for the API. The connections of the group's peers
/// are apart: they are the group's.
async fn open_ports(
    config: &Config,
    me: &ControllerAddress,
    links: &Links,
    credentials: Arc<Credentials>,
) -> Result<(Port, Connections, Sockets), DaemonError> {
    let address = config.listen.unwrap_or(me.address);
    let purpose = "the cluster's nodes (`address`)";
    let listener = if links.own.borrow().len() > 1 {
        network::listen_on_link(address).map_err(|error| DaemonError::Listen {
            purpose,
            address,
            error,
        })?
    } else {
        listen(purpose, address).await?
    };
    let api = Api::open(config.api).await?;
    let metrics = match config.metrics {
        Some(address) => Some(WantedPort::open("monitoring (`metrics`)", address).await?),
        None => None,
    };
    let page = match config.page {
        Some(address) => Some(WantedPort::open(page::PURPOSE, address).await?),
        None => None,
    };
    // TLS agrees on the first of these that the client offers.
    let protocols = [PEERS, TENANTS, NODES, JOINS, REPORTS, ADMISSIONS, RENEWALS];
    let mut port = Port::open(listener, credentials, &protocols);
    let connections = std::mem::take(&mut port.connections);
    let Ok([peers, tenants, nodes, joins, reports, admissions, renewals]) =
        <[Connections; 7]>::try_from(connections)
    else {
        unreachable!("each protocol has a receiver");
    };
    let nodes = [tenants, nodes];
    let rejected = port.rejected.clone();
    let entrance = port.entrance();
    let sockets = Sockets {
        entrance,
        nodes,
        joins,
        reports,
        admissions,
        renewals,
        api,
        metrics,
        page,
        rejected,
    };
    Ok((port, peers, sockets))
}

async fn listen(purpose: &'static str, address: SocketAddr) -> Result<TcpListener, DaemonError> {
    let bound = TcpListener::bind(address).await;
    bound.map_err(|error| DaemonError::Listen { purpose, address, error })
}

/// The two ways to the API.
struct Api {
    socket: ApiSocket,
    port: WantedPort,
}

impl Api {
    /// The socket comes first: commands take a port without a socket for a controller of 0.1.
    async fn open(address: SocketAddr) -> Result<Self, DaemonError> {
        let purpose = "the API (`api`)";
        let socket = ApiSocket::open(address).await;
        let socket = socket.map_err(|error| DaemonError::Listen { purpose, address, error })?;
        Ok(Self { socket, port: WantedPort::open(purpose, address).await? })
    }
}

/// The sockets for all clients except the peers of the group.
struct Sockets {
    entrance: Entrance,
    nodes: [Connections; 2],
    joins: Connections,
    reports: Connections,
    admissions: Connections,
    renewals: Connections,
    api: Api,
    metrics: Option<WantedPort>,
    page: Option<WantedPort>,
    rejected: Arc<RejectedConnections>,
}

/// Receives the reason why the core has ended.
type CoreEnded = oneshot::Receiver<Option<core::Ended>>;

/// The parts of a controller that runs.
struct Running {
    config: Config,
    id: u64,
    files: Files,
    credentials: Arc<Credentials>,
    group: runtime::Handle,
    core: CoreHandle,
    forwarder: proposer::Forwarder,
    membership: Membership,
    admissions: Admissions,
}

impl Running {
    /// Starts all that goes on beside the core. The node's executor is kept running while `stays` says so.
    fn spawn_tasks(
        &self,
        sockets: Sockets,
        executor: ExecutorProgram,
        stays: watch::Receiver<bool>,
        has_imported: bool,
    ) -> JoinSet<()> {
        let Self { config, id, files, group, core, forwarder, .. } = self;
        let Self { membership, admissions, .. } = self;
        let is_described = admissions.is_described();
        let start_up = StartUp::new(config, is_described, !executor.inherit_stdin);
        core.board.send_modify(|findings| findings.offer = start_up.offer());
        let doorkeeper = Doorkeeper {
            cluster: config.cluster.clone(),
            files: files.clone(),
            timers: config.timers.clone(),
        };
        let about = listener::About {
            doorkeeper: doorkeeper.clone(),
            id: *id,
            heartbeat: config.heartbeat(),
            group: group.clone(),
            core: core.clone(),
            rejected: sockets.rejected.clone(),
            forwarded: Forwarded::default(),
            checks: http::Checks::default(),
        };
        let mut tasks = JoinSet::new();
        tasks.spawn(core.clone().watch_delays(!executor.inherit_stdin));
        tasks.spawn(core.clone().watch_disk(config.data_dir.clone(), !executor.inherit_stdin));
        tasks.spawn(core.clone().watch_paths(forwarder.clone()));
        tasks.spawn(core.clone().watch_links());
        let source = report::wire::Source {
            config: config.clone(),
            core: core.clone(),
            membership: membership.clone(),
        };
        let rejected = sockets.rejected;
        tasks.spawn(renewals::serve(
            sockets.renewals,
            doorkeeper.clone(),
            core.clone(),
            rejected.clone(),
        ));
        tasks.spawn(report::wire::serve(sockets.reports, source, rejected));
        tasks.spawn(forwarder.clone().follow(group.clone()));
        tasks.spawn(proposer::run(*id, group.clone(), forwarder.clone(), core.clone()));
        tasks.spawn(membership.clone().promote());
        tasks.spawn(membership.clone().watch_pair(group.clone()));
        tasks.spawn(listener::serve_joins(sockets.joins, doorkeeper, membership.clone()));
        tasks.spawn(self.certificates().keep());
        tasks.spawn(listener::serve(sockets.nodes, about));
        tasks.spawn(admissions.clone().serve(sockets.admissions));
        let (asked, changed) = (core.clone(), membership.clone());
        let page = page::opened(sockets.page, config.clone(), admissions.path.clone());
        // The first client already finds the defaults of a new cluster.
        let presets = presets::apply(config.data_dir.clone(), core.clone());
        let joined =
            has_imported.then(|| upgrade::let_node_join(config.node.clone(), core.clone()));
        let Api { socket, port } = sockets.api;
        tasks.spawn(
            join(presets, OptionFuture::from(joined))
                .then(|_| http::serve(socket, port.opened(), page, asked, changed)),
        );
        if let Some(port) = sockets.metrics {
            let (core, membership) = (core.clone(), membership.clone());
            tasks.spawn(port.opened().then(|port| http::serve_metrics(port, core, membership)));
        }
        if config.executor {
            let supervise = supervisor::run(config.clone(), executor, stays, core.clone());
            tasks.spawn(start_up.may_join().then(|()| supervise));
        }
        // The host of a quorum device serves many clusters, and is a node of none.
        if config.node != QDEVICE {
            let (cluster, file) = (config.cluster.clone(), start_up.file());
            let keep = copies::keep(core.clone(), membership.clone(), cluster, is_described, file);
            tasks.spawn(start_up.done().then(|()| keep));
            tasks.spawn(core.clone().keep_drilling());
            tasks.spawn(core.clone().drive_rollouts());
        }
        let path = admissions.path.clone();
        tasks.spawn(network::follow(config.clone(), path, sockets.entrance, core.clone()));
        tasks.spawn(start_up.run(core.clone(), membership.clone()));
        tasks.spawn(tick(core.clone()));
        tasks
    }

    fn certificates(&self) -> Certificates {
        Certificates {
            cluster: self.config.cluster.clone(),
            node: self.config.node.clone(),
            id: self.id,
            files: self.files.clone(),
            credentials: self.credentials.clone(),
            core: self.core.clone(),
        }
    }

    /// Waits until the core ends by itself.
    async fn core_failure(&self, core_ended: &mut CoreEnded) -> DaemonError {
        match core_ended.await.ok().flatten() {
            Some(core::Ended::Halted(Halt::Fenced(reaction))) => DaemonError::Fenced(reaction),
            Some(core::Ended::Halted(Halt::Stuck)) => DaemonError::Stuck,
            Some(core::Ended::Halted(Halt::Namesake)) => DaemonError::Namesake,
            Some(core::Ended::Unfit(why)) => DaemonError::Fatal(why),
            Some(core::Ended::Defeated) => DaemonError::ChangesLog(Log::OfLeader),
            Some(core::Ended::Removed) => {
                DaemonError::Removed { while_running: self.group.status().in_step }
            }
            None => DaemonError::Fatal("the core ended".into()),
        }
    }

    /// Waits for a reason to leave; an error if the core ended by itself.
    async fn wait_for_end(
        &self,
        core_ended: &mut CoreEnded,
        stop: &mut watch::Receiver<u32>,
    ) -> Result<Why, DaemonError> {
        tokio::select! {
            error = self.core_failure(core_ended) => Err(error),
            _ = stop.wait_for(|signals| *signals > 0) => Ok(Why::Stopped),
            () = self.core.begins_to_leave() => Ok(Why::Asked),
            () = self.membership.wait_for_leave() => Ok(Why::ForGood),
            why = self.admissions.belongs_elsewhere() => Err(DaemonError::Elsewhere(why)),
        }
    }

    /// Leaves the cluster: in order, unless that takes too long or `stop` says a second time that it is
    /// to be at once.
    async fn depart(
        &self,
        why: Why,
        core_ended: &mut CoreEnded,
        mut stop: watch::Receiver<u32>,
    ) -> Result<(), DaemonError> {
        let Self { config, group, core, membership, .. } = self;
        let end = tokio::select! {
            end = leave::leave(config, why, core) => end,
            error = self.core_failure(core_ended) => return Err(error),
            _ = stop.wait_for(|signals| *signals > 1) => End::Interrupted,
        };
        let outcome = leave::outcome(&end, core.is_watchdog_armed().await);
        leave::hand_over(group, &membership.silent()).await;
        if why == Why::ForGood {
            leave::leave_for_good(config, membership, end == End::InOrder).await?;
        } else if end == End::InOrder {
            membership.give_vote_back().await;
        }
        outcome
    }
}

/// Has the core look at the time until it ends.
async fn tick(core: CoreHandle) {
    let mut ticks = tokio::time::interval(TICK);
    while core.tick().await {
        ticks.tick().await;
    }
}

/// The core of this controller. It looks after its own node without a quorum if it has an executor.
fn controller(
    config: &Config,
    id: u64,
    incarnation: u64,
    version: &str,
    policy: Arc<dyn Policy>,
) -> Controller {
    let [a, b, c, d, e, f, g, h, ..] = lockstep_model::cluster::digest_of(version.as_bytes());
    let settings = Settings {
        cluster: config.cluster.clone(),
        id,
        incarnation,
        build: u64::from_le_bytes([a, b, c, d, e, f, g, h]),
        // The log says it first of all.
        voters: 0,
        node_lost_ms: config.timers.node_lost_ms,
        join_wait_ms: config.timers.join_wait_ms,
        patience_ms: config.timers.patience_ms,
    };
    let controller = Controller::new(settings, Arc::new(planning::Aside(policy)))
        .without_plans()
        .on_host(crate::host::executor::boot::host(&config.executor_dir(), false));
    if !config.executor {
        return controller.on_machine(&config.node);
    }
    let patience =
        Patience { lost_ms: config.timers.quorum_lost_ms, stop_ms: config.timers.stop_ms };
    // The executor reports a file that cannot be read.
    let tenancy = TenancyFile::open(&config.executor_dir()).ok().and_then(|file| file.stored);
    controller.on_node(&config.node, patience).with_tenancy(tenancy.as_ref())
}

/// The configuration of the group. A controller that `joined` an existing group founds none.
fn group_config(
    config: &Config,
    me: &ControllerAddress,
    joined: bool,
    credentials: Arc<Credentials>,
) -> RuntimeConfig {
    let first = || config.controllers.iter().filter(|_| !joined);
    let peers = first().map(|peer| (peer.id, peer.address)).collect();
    let names = first().map(|peer| (peer.id, peer.node.clone())).collect();
    let folder = config.controller_dir();
    let timers = &config.timers;
    let ticks = |ms: u64| u32::try_from(ms.div_ceil(timers.tick_ms)).unwrap_or(u32::MAX);
    RuntimeConfig {
        tick_ms: timers.tick_ms,
        election_ticks: ticks(timers.election_ms),
        heartbeat_ticks: ticks(timers.heartbeat_ms),
        silence_ms: timers.silence_ms,
        address: me.address.to_string(),
        names,
        ..RuntimeConfig::new(
            config.cluster.clone(),
            me.id,
            config.listen.unwrap_or(me.address),
            peers,
            folder,
            credentials,
        )
    }
}
