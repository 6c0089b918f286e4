//! The task that runs the group.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::{self, UnboundedReceiver};
use tokio::sync::{oneshot, watch};
use tokio::time::{MissedTickBehavior, interval};

use super::disk::{Disk, DiskEvent};
use super::handle::Request;
use super::{
    CommitIndex, Event, FatalError, GroupStatus, Handle, ProposeError, RuntimeConfig,
    SnapshotError, StartError, now_ns,
};
use crate::group::takeover::Prepared;
use crate::group::{Apply, Effects, Group, GroupConfig, Input, Rejection};
use crate::log::{Damage, Recovered, Store};
use crate::transport::{
    Connection, Folders, NetworkCounts, NetworkEvent, Peering, Roster, Transport, TransportConfig,
};
use crate::types::{Members, NodeId};

/// Number of requests and messages that may wait for the driver; then those who send more wait.
const MAX_WAITING: usize = 1_024;
/// Events that may wait for the application; further ones wait here.
const MAX_EVENTS: usize = 1_024;
/// Number of events that may wait here before proposals are refused.
const MAX_BACKLOG: usize = 100_000;
/// Number of election timeouts after which a disk that does not answer is treated as one that
/// cannot write.
const DISK_SILENCE: u32 = 3;
/// Inputs taken in at one step, at most.
const MAX_STEP: usize = 1_024;

pub(super) fn spawn(
    config: RuntimeConfig,
    peering: Peering,
    folders: Folders,
    store: impl Store,
    recovered: Recovered,
    Doubts { damage, may_be_copy }: Doubts,
) -> Result<(Handle, mpsc::Receiver<Event>), StartError> {
    let mut group = Group::new(group_config(&config), recovered)?;
    if may_be_copy {
        group.begin_probation();
    }
    let (disk, writes) = Disk::spawn(store).map_err(StartError::Thread)?;
    let (requests_in, requests) = mpsc::channel(MAX_WAITING);
    let (network_in, network) = mpsc::channel(MAX_WAITING);
    let (events, events_out) = mpsc::channel(MAX_EVENTS);
    let (status, status_out) = watch::channel(GroupStatus::default());
    let (damage, damage_out) = watch::channel(damage);
    let (probation, probation_out) = watch::channel(group.is_on_probation());
    let transport = Transport::start(transport_config(&config), folders, peering, network_in);
    let mut driver = Driver {
        config,
        group,
        transport,
        disk,
        events,
        status,
        damage,
        probation,
        backlog: VecDeque::new(),
        inputs: Vec::new(),
        unreachable: BTreeSet::new(),
        unanswered: BTreeMap::new(),
        next_request_id: 0,
        members: Arc::default(),
        connections: BTreeMap::new(),
        network_counts: NetworkCounts::default(),
        missing: BTreeMap::new(),
        eligible: true,
        disk_full: false,
        unwritten: None,
        disk_silence: 0,
        removed: false,
        ended: None,
    };
    // The first step tells what was recovered, so that the status is right from the start.
    driver.step();
    tokio::spawn(driver.run(requests, network, writes));
    Ok((
        Handle {
            requests: requests_in,
            status: status_out,
            damage: damage_out,
            probation: probation_out,
        },
        events_out,
    ))
}

/// The reasons not to trust a member's files at its start.
#[derive(Default)]
pub(super) struct Doubts {
    pub(super) damage: Option<Damage>,
    pub(super) may_be_copy: bool,
}

fn group_config(config: &RuntimeConfig) -> GroupConfig {
    GroupConfig {
        id: config.node_id,
        election_ticks: config.election_ticks,
        heartbeat_ticks: config.heartbeat_ticks,
        // Long enough for an election on a local network: 50 ms, with usual settings.
        stagger_ticks: (config.election_ticks / 20).max(1),
        seed: config.seed,
        incarnation: now_ns(),
        max_command_bytes: config.max_command_bytes,
    }
}

fn transport_config(config: &RuntimeConfig) -> TransportConfig {
    TransportConfig {
        cluster_id: config.cluster_id.clone(),
        node_id: config.node_id,
        address: config.address.clone(),
        max_snapshot_bytes: config.max_snapshot_bytes,
        seed: config.seed,
        credentials: config.credentials.clone(),
        versions: config.versions,
        process: now_ns(),
        silence: Duration::from_millis(config.silence_ms),
    }
}

/// The channel on which a request is answered.
enum Reply {
    Index(oneshot::Sender<Result<CommitIndex, ProposeError>>),
    Snapshot(oneshot::Sender<Result<(), SnapshotError>>),
    Prepared(oneshot::Sender<Result<Prepared, ProposeError>>),
}

/// Why the driver ends.
enum End {
    /// The application asked it to end, and waits on this channel.
    Asked(oneshot::Sender<()>),
    /// The application has dropped its handle and its events.
    Deserted,
    /// The member cannot continue.
    Fatal(FatalError),
}

pub(super) struct Driver {
    pub(super) config: RuntimeConfig,
    pub(super) group: Group,
    pub(super) transport: Transport,
    disk: Disk,
    events: mpsc::Sender<Event>,
    pub(super) status: watch::Sender<GroupStatus>,
    /// The latest damage to the files.
    pub(super) damage: watch::Sender<Option<Damage>>,
    pub(super) probation: watch::Sender<bool>,
    /// Events that the application has not taken yet.
    backlog: VecDeque<Event>,
    /// The inputs that came since the last step.
    inputs: Vec<Input>,
    /// Peers to which messages were lost since the last step.
    unreachable: BTreeSet<NodeId>,
    /// Open requests, by id.
    unanswered: BTreeMap<u64, Reply>,
    next_request_id: u64,
    /// The members that the transport knows of.
    members: Arc<Members>,
    /// Connections to peers, as of the last tick.
    pub(super) connections: BTreeMap<NodeId, Connection>,
    /// Counts of the peer port, as of the last tick.
    pub(super) network_counts: NetworkCounts,
    /// The voters that are not reached: the tick at which each was last heard, and the time then.
    pub(super) missing: BTreeMap<NodeId, (u64, u64)>,
    /// Whether the application lets this member lead.
    eligible: bool,
    pub(super) disk_full: bool,
    /// The number of the last write that was asked for, until it is durable.
    unwritten: Option<u64>,
    /// Number of ticks in which the disk has said nothing while a write waits.
    disk_silence: u32,
    /// Whether a peer said that this node is no longer a member.
    pub(super) removed: bool,
    ended: Option<End>,
}

impl Driver {
    async fn run(
        mut self,
        mut requests: mpsc::Receiver<Request>,
        mut network: mpsc::Receiver<NetworkEvent>,
        mut writes: UnboundedReceiver<DiskEvent>,
    ) {
        let mut ticks = interval(Duration::from_millis(self.config.tick_ms));
        // A process that stood still has not heard its peers for just as long: ticks that were
        // missed say nothing.
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let events = self.events.clone();
        while self.ended.is_none() {
            tokio::select! {
                _ = ticks.tick() => {
                    self.inputs.push(Input::Tick);
                    self.watch_disk();
                }
                Some(event) = network.recv() => self.hear(event),
                event = writes.recv() => match event {
                    Some(event) => self.written(event),
                    // It would lead on, and nothing would ever be committed.
                    None => self.ended = Some(End::Fatal(FatalError::Writer)),
                },
                request = requests.recv() => match request {
                    Some(request) => self.ask(request),
                    None => self.ended = Some(End::Deserted),
                },
                place = events.reserve(), if !self.backlog.is_empty() => {
                    match (place, self.backlog.pop_front()) {
                        (Ok(place), Some(event)) => place.send(event),
                        _ => self.ended = Some(End::Deserted),
                    }
                    continue;
                }
                () = events.closed() => self.ended = Some(End::Deserted),
            }
            // Whatever else is there goes into the same step.
            while self.inputs.len() < MAX_STEP {
                if let Ok(event) = writes.try_recv() {
                    self.written(event);
                } else if let Ok(event) = network.try_recv() {
                    self.hear(event);
                } else if let Ok(request) = requests.try_recv() {
                    self.ask(request);
                } else {
                    break;
                }
            }
            self.step();
        }
        self.end(writes).await;
    }

    fn hear(&mut self, event: NetworkEvent) {
        self.inputs.push(match event {
            NetworkEvent::Message(message) => Input::Message(message),
            NetworkEvent::PeerOpened(peer) => Input::PeerOpened(peer),
            NetworkEvent::Removed { by } => return self.was_removed(by),
            NetworkEvent::PeerClosed(peer) => Input::PeerClosed(peer),
            NetworkEvent::SnapshotSent { to, delivered } => Input::SnapshotSent { to, delivered },
        });
    }

    /// The other members know what this node may never learn from the log, because it no longer
    /// receives that.
    fn was_removed(&mut self, by: NodeId) {
        if !std::mem::replace(&mut self.removed, true) {
            tracing::warn!(by, "this node was removed from the group");
            self.backlog.push_back(Event::Removed);
            self.set_eligible();
        }
    }

    /// A disk may hang instead of failing. Its thread cannot say so.
    fn watch_disk(&mut self) {
        if self.unwritten.is_none() || self.disk_full {
            return;
        }
        let hung = self.is_disk_hung();
        self.disk_silence = self.disk_silence.saturating_add(1);
        if self.is_disk_hung() && !hung {
            self.set_eligible();
            tracing::error!("the disk does not answer: nothing is acknowledged until it does");
        }
    }

    fn is_disk_hung(&self) -> bool {
        self.disk_silence >= self.config.election_ticks.saturating_mul(DISK_SILENCE)
    }

    fn written(&mut self, event: DiskEvent) {
        let hung = self.is_disk_hung();
        self.disk_silence = 0;
        if hung {
            tracing::info!("the disk answers again");
            self.set_eligible();
        }
        match event {
            DiskEvent::Persisted(upto) => {
                self.unwritten = self.unwritten.filter(|last| *last > upto);
                self.inputs.push(Input::Persisted { upto });
            }
            DiskEvent::Full => self.set_disk_full(true),
            // If it lasts, this counts as a disk that does not answer.
            DiskEvent::Short => {}
            DiskEvent::Room => self.set_disk_full(false),
            DiskEvent::Damaged(damage) => drop(self.damage.send_replace(Some(damage))),
            DiskEvent::Failed(error) => self.ended = Some(End::Fatal(error.into())),
        }
    }

    fn set_disk_full(&mut self, is_full: bool) {
        self.disk_full = is_full;
        self.backlog.push_back(if is_full { Event::DiskFull } else { Event::DiskOk });
        self.set_eligible();
    }

    /// A leader that cannot write would hold everyone up.
    fn set_eligible(&mut self) {
        let can_write = !self.disk_full && !self.is_disk_hung();
        self.inputs.push(Input::Eligible(self.eligible && can_write && !self.removed));
    }

    fn ask(&mut self, request: Request) {
        let id = self.next_request_id;
        self.next_request_id += 1;
        let (input, reply) = match request {
            Request::Propose { data, reply } => {
                let refused = if self.disk_full {
                    Some(ProposeError::DiskFull)
                } else if self.backlog.len() >= MAX_BACKLOG {
                    Some(Rejection::Busy.into())
                } else {
                    None
                };
                if let Some(error) = refused {
                    // The sender may be gone; here and below.
                    let _ = reply.send(Err(error));
                    return;
                }
                (Input::Propose { id, data }, Reply::Index(reply))
            }
            Request::Read { reply } => (Input::ReadIndex { id }, Reply::Index(reply)),
            Request::ChangeMembers { change, reply } => {
                (Input::ChangeMembers { id, change }, Reply::Index(reply))
            }
            Request::PrepareTakeOver { basis, reply } => {
                let input = Input::PrepareTakeOver { id, basis };
                (input, Reply::Prepared(reply))
            }
            Request::TakeOver { attempt, ended, reply } => {
                let input = Input::TakeOver { id, attempt, ended };
                (input, Reply::Index(reply))
            }
            Request::Transfer { to, reply } => {
                // Refused in this step, or under way; see `step`.
                (Input::TransferLeader { id, to }, Reply::Index(reply))
            }
            Request::Snapshot { index, data, reply } => {
                let (size, limit) = (data.len() as u64, self.config.max_snapshot_bytes);
                if size > limit {
                    let _ = reply.send(Err(SnapshotError::TooLarge { size, limit }));
                    return;
                }
                (Input::Snapshot { id, index, data }, Reply::Snapshot(reply))
            }
            Request::Eligible(eligible) => {
                self.eligible = eligible;
                self.set_eligible();
                return;
            }
            Request::Witness(is_witness) => {
                self.inputs.push(Input::Witness(is_witness));
                return;
            }
            Request::SkipTerm(term) => return self.group.skip_term(term),
            Request::Shutdown { reply } => {
                self.ended = Some(End::Asked(reply));
                return;
            }
        };
        self.inputs.push(input);
        self.unanswered.insert(id, reply);
    }

    /// Lets the group take in what happened, and carries out what it wants.
    fn step(&mut self) {
        let lost = std::mem::take(&mut self.unreachable);
        self.inputs.extend(lost.into_iter().map(Input::PeerUnreachable));
        let inputs = std::mem::take(&mut self.inputs);
        let ticked = inputs.iter().any(|input| matches!(input, Input::Tick));
        let transfers: Vec<u64> = inputs
            .iter()
            .filter_map(|input| match input {
                Input::TransferLeader { id, .. } => Some(*id),
                _ => None,
            })
            .collect();
        // Messages are checked before raft sees them. Should raft still find its own rules
        // broken, this member stops, and the group continues without it.
        let stepped = catch_unwind(AssertUnwindSafe(|| self.group.step(inputs)));
        match stepped {
            Ok(effects) => self.carry_out(effects),
            Err(panic) => {
                self.ended = Some(End::Fatal(FatalError::Core(panic_text(panic.as_ref()))));
                return;
            }
        }
        // A hand-over that was not refused is under way.
        for id in transfers {
            self.answer(id, Ok(0));
        }
        while !self.backlog.is_empty()
            && let Ok(place) = self.events.try_reserve()
        {
            if let Some(event) = self.backlog.pop_front() {
                place.send(event);
            }
        }
        self.publish(ticked);
    }

    fn carry_out(&mut self, effects: Effects) {
        let Effects { send, persist, apply, role, reads, snapshots, rejected, malformed } = effects;
        for message in send {
            let (to, is_snapshot) = (message.to, message.is_snapshot());
            if self.transport.send(message) {
                if is_snapshot {
                    self.inputs.push(Input::SnapshotSent { to, delivered: false });
                } else {
                    self.unreachable.insert(to);
                }
            }
        }
        if let Some(persist) = persist {
            self.unwritten = Some(persist.number);
            self.disk.write(persist);
        }
        for step in apply {
            self.apply(step);
        }
        if let Some(role) = role {
            tracing::info!(role = %role.role, term = role.term, leader = role.leader, "role");
            self.backlog.push_back(Event::Role(role));
        }
        for read in reads {
            self.answer(read.id, Ok(read.index));
        }
        for id in snapshots {
            if let Some(Reply::Snapshot(reply)) = self.unanswered.remove(&id) {
                let _ = reply.send(Ok(()));
            }
        }
        for (id, prepared) in self.group.take_prepared() {
            if let Some(Reply::Prepared(reply)) = self.unanswered.remove(&id) {
                let _ = reply.send(Ok(prepared));
            }
        }
        for (id, rejection) in rejected {
            self.answer(id, Err(rejection));
        }
        for (from, what) in malformed {
            self.transport.malformed(from, &what.to_string());
        }
        self.connect_members();
    }

    fn apply(&mut self, step: Apply) {
        match step {
            Apply::Restore(snapshot) => {
                let (index, term) = (snapshot.meta.index, snapshot.meta.term);
                self.backlog.push_back(Event::Restore { index, term, data: snapshot.data });
            }
            Apply::Command(committed) => {
                let (index, proposal) = (committed.index, committed.proposal);
                self.backlog.push_back(Event::Committed(committed));
                if let Some(id) = proposal {
                    self.answer(id, Ok(index));
                }
            }
            Apply::Members(changed) => {
                tracing::info!(index = changed.index, members = ?changed.members, "members");
                self.backlog
                    .push_back(Event::Members { index: changed.index, members: changed.members });
                if let Some(id) = changed.proposal {
                    self.answer(id, Ok(changed.index));
                }
            }
        }
    }

    fn answer(&mut self, id: u64, outcome: Result<CommitIndex, Rejection>) {
        match self.unanswered.remove(&id) {
            Some(Reply::Index(reply)) => {
                let _ = reply.send(outcome.map_err(ProposeError::from));
            }
            Some(Reply::Snapshot(reply)) => {
                let outcome = match outcome {
                    Err(Rejection::SnapshotIndex { index, last, applied }) => {
                        Err(SnapshotError::Index { index, last, applied })
                    }
                    // The group refuses a snapshot for its index alone.
                    _ => Err(SnapshotError::Stopped),
                };
                let _ = reply.send(outcome);
            }
            Some(Reply::Prepared(reply)) => {
                if let Err(rejection) = outcome {
                    let _ = reply.send(Err(rejection.into()));
                }
            }
            None => {}
        }
    }

    /// Tells the transport the present members, so that it connects to them.
    fn connect_members(&mut self) {
        let members = self.group.members();
        if !Arc::ptr_eq(&members, &self.members) {
            let both = |id: NodeId| {
                let in_log = members.addresses.get(&id).cloned();
                let in_config = self.config.peers.get(&id).map(ToString::to_string);
                (id, in_log.into_iter().chain(in_config).collect())
            };
            self.transport.set_members(Roster {
                members: members.ids().into_iter().map(both).collect(),
                next_id: members.known_ids(),
            });
            self.members = members;
        }
    }

    async fn end(self, mut writes: UnboundedReceiver<DiskEvent>) {
        let Driver { transport, disk, events, backlog, disk_full, ended, .. } = self;
        // The others notice at once, and need not wait for what follows.
        transport.close().await;
        drop(disk);
        // All that the disk thread was given is written, if there is room; then the folder is free.
        if !disk_full {
            while let Some(event) = writes.recv().await {
                if matches!(event, DiskEvent::Full | DiskEvent::Short) {
                    break;
                }
            }
        }
        drop(writes);
        match ended {
            Some(End::Asked(reply)) => {
                let _ = reply.send(());
            }
            Some(End::Fatal(error)) => {
                tracing::error!(%error, "this member stops");
                for event in backlog.into_iter().chain([Event::Fatal(error)]) {
                    if events.send(event).await.is_err() {
                        break;
                    }
                }
            }
            Some(End::Deserted) | None => {}
        }
    }
}

fn panic_text(panic: &(dyn std::any::Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or("panic").to_owned()
}
