//! Sends and receives messages of peers.
//!
//! Each member connects to every other one, and sends over that connection; it receives over the
//! connections that it accepted. If only one of two members can call, its connection serves both
//! (`way_back`). All connections use mutual TLS ([`crate::tls`]). A connection begins
//! with a `handshake` (protocol version, cluster, both members, data folder), and then carries
//! [`frame`]s, which are limited in size, versioned and checksummed. Connections that violate the
//! protocol are closed, counted, and logged once per burst.
//!
//! A machine that loses its power closes nothing, and after its restart the system knows nothing of
//! its connections. So a connection ends when sent data is not acknowledged in time, and at once
//! when a newer process of the peer connects.
//!
//! Raft tolerates loss but not delay, so nothing here waits for a peer: each has a bounded `queue`
//! that drops its oldest messages. Snapshots are sent in pieces between other messages.

mod attentive;
mod counts;
mod folders;
pub mod frame;
mod handshake;
mod inbound;
mod outbound;
mod queue;
mod receiver;
mod sender;
mod way_back;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::net::TcpListener;
use tokio::sync::{mpsc, watch};
use tokio::task::AbortHandle;

pub use crate::rejected_connections::RejectedConnections;
pub use attentive::Attentive;
use counts::Counters;
pub use counts::NetworkCounts;
pub use folders::Folders;
pub use handshake::VERSIONS;
use queue::Queue;

use crate::message::Message;
use crate::routes::Routes;
use crate::tls::port::{Connections, Port};
use crate::tls::{Credentials, PEERS};
use crate::types::NodeId;

/// A peer that is not a member (yet) may introduce itself; this many are remembered.
const MAX_GUESTS: usize = 64;

/// Settings of the peer port.
#[derive(Clone, Debug)]
pub struct TransportConfig {
    /// The cluster: others are refused.
    pub cluster_id: String,
    /// The id of this member.
    pub node_id: NodeId,
    /// The address that peers use for this member (`host:port`).
    pub address: String,
    /// Largest snapshot that is accepted, in bytes.
    pub max_snapshot_bytes: u64,
    /// Seed of the pauses between attempts to connect.
    pub seed: u64,
    /// This member's certificate and key, and the authority whose certificates it accepts.
    pub credentials: Arc<Credentials>,
    /// The oldest and the newest protocol version to speak; [`VERSIONS`] but in tests.
    pub versions: (u16, u16),
    /// This process of the member: another number at each start.
    pub process: u64,
    /// A connection ends when the peer's system has acknowledged nothing for this long.
    pub silence: Duration,
}

/// News from the peers.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "nearly all of them are messages")]
pub enum NetworkEvent {
    /// A peer said something; it is who it claims to be.
    Message(Message),
    /// A peer can be sent to.
    PeerOpened(NodeId),
    /// A connection with a peer was closed: its process is gone, or the way to it.
    PeerClosed(NodeId),
    /// A peer says that this node is no longer a member.
    Removed {
        /// The peer that says so.
        by: NodeId,
    },
    /// A snapshot message arrived at the peer, or did not.
    SnapshotSent {
        to: NodeId,
        /// Whether it arrived.
        delivered: bool,
    },
}

/// The state of a connection to a peer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Connection {
    /// The address at which it is called.
    pub address: String,
    /// Whether it can be sent to.
    pub connected: bool,
    /// Bytes of a snapshot sent so far, and all there are.
    pub snapshot: Option<(u64, u64)>,
    /// Why it does not let this member in, if it said so the last time.
    pub refused: Option<String>,
}

/// The members of the group, as far as this member knows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Roster {
    /// The addresses at which each member may be reached.
    pub members: BTreeMap<NodeId, Vec<String>>,
    /// Ids below this were assigned. A client with such an id that is not a member has been
    /// removed.
    pub next_id: NodeId,
}

impl Roster {
    fn has_removed(&self, id: NodeId) -> bool {
        id < self.next_id && !self.members.contains_key(&id)
    }
}

/// The peer port of one member. Dropping it closes all connections.
#[derive(Debug)]
pub struct Transport {
    shared: Arc<Shared>,
    accepting: AbortHandle,
    /// Closed with the transport, if it is for peers alone.
    port: Option<Port>,
}

/// The source of peers' connections.
#[derive(Debug)]
pub struct Peering {
    connections: Connections,
    /// Count of callers that did not even get a connection.
    rejected: Arc<RejectedConnections>,
    port: Option<Port>,
    routes: Routes,
    whereabouts: Whereabouts,
}

/// The addresses of peers apart from those in the log, which may be out of date.
#[derive(Debug, Default)]
struct Whereabouts {
    /// Where the application expects them.
    expected: BTreeMap<NodeId, String>,
    /// Where each of them listens, as it said when it last called.
    announced: watch::Sender<BTreeMap<NodeId, String>>,
}

impl Peering {
    /// Takes connections from a port that is for peers alone.
    pub fn on(listener: TcpListener, credentials: Arc<Credentials>) -> Self {
        let mut port = Port::open(listener, credentials, &[PEERS]);
        // There is one protocol, so there is one receiver.
        let connections = port.connections.remove(0);
        let rejected = port.rejected.clone();
        Peering { port: Some(port), ..Self::shared(connections, rejected) }
    }

    /// Takes connections of [`PEERS`] from a port that others use as well.
    pub fn shared(connections: Connections, rejected: Arc<RejectedConnections>) -> Self {
        let (routes, whereabouts) = Default::default();
        Peering { connections, rejected, port: None, routes, whereabouts }
    }

    /// Calls peers on these routes, and moves connections away from those that are down.
    #[must_use]
    pub fn with_routes(self, routes: Routes) -> Self {
        Peering { routes, ..self }
    }

    /// Also calls members at these addresses. They find each other even if no address in the log is right any more.
    #[must_use]
    pub fn with_expected(mut self, addresses: BTreeMap<NodeId, String>) -> Self {
        self.whereabouts.expected = addresses;
        self
    }

    /// The address on which each peer listens, as it said when it last called.
    pub fn announced(&self) -> watch::Receiver<BTreeMap<NodeId, String>> {
        self.whereabouts.announced.subscribe()
    }
}

/// State that the tasks of one transport share.
#[derive(Debug)]
struct Shared {
    config: TransportConfig,
    events: mpsc::Sender<NetworkEvent>,
    counters: Counters,
    folders: Folders,
    roster: watch::Sender<Roster>,
    routes: Routes,
    whereabouts: Whereabouts,
    peers: Mutex<BTreeMap<NodeId, Peer>>,
}

#[derive(Debug)]
struct Peer {
    is_member: bool,
    queue: Arc<Queue>,
    dialling: AbortHandle,
}

impl Drop for Peer {
    fn drop(&mut self) {
        self.dialling.abort();
    }
}

impl Transport {
    /// Starts to take connections of [`crate::tls::PEERS`]. What comes goes to `events`; while that
    /// is full, peers wait.
    pub fn start(
        config: TransportConfig,
        folders: Folders,
        peering: Peering,
        events: mpsc::Sender<NetworkEvent>,
    ) -> Self {
        let shared = Arc::new(Shared {
            config,
            events,
            counters: Counters::new(peering.rejected),
            folders,
            roster: watch::Sender::default(),
            routes: peering.routes,
            whereabouts: peering.whereabouts,
            peers: Mutex::default(),
        });
        let accepting =
            tokio::spawn(inbound::accept(shared.clone(), peering.connections)).abort_handle();
        Transport { shared, accepting, port: peering.port }
    }

    /// Says who the members are, and where they may be reached. Connections with those that were
    /// removed end; when they come again, they are told.
    pub fn set_members(&self, roster: Roster) {
        self.shared.roster.send_replace(roster.clone());
        let mut peers = self.shared.lock();
        peers.retain(|id, peer| {
            let stays = !peer.is_member && !roster.has_removed(*id);
            stays || roster.members.contains_key(id)
        });
        let Whereabouts { expected, announced } = &self.shared.whereabouts;
        announced.send_modify(|announced| announced.retain(|id, _| peers.contains_key(id)));
        for (id, mut addresses) in roster.members {
            if id != self.shared.config.node_id {
                addresses.extend(expected.get(&id).cloned());
                let peer = self.shared.peer(&mut peers, id);
                peer.is_member = true;
                peer.queue.set_listed(addresses);
            }
        }
    }

    /// Queues a message. Whether it was dropped, or dropped others: then the peer must be
    /// taken to miss something. Of a snapshot that was not dropped, an event tells the fate.
    pub fn send(&self, message: Message) -> bool {
        let to = message.to;
        let dropped = match self.shared.lock().get(&to) {
            Some(peer) => peer.queue.push(message),
            None => 1,
        };
        self.shared.counters.dropped(dropped);
        dropped > 0
    }

    /// The state of the connections to all known peers.
    pub fn connections(&self) -> BTreeMap<NodeId, Connection> {
        let peers = self.shared.lock();
        let connection = |peer: &Peer| Connection {
            address: peer.queue.address(),
            connected: peer.queue.is_connected(),
            snapshot: peer.queue.snapshot_progress(),
            refused: peer.queue.refused(),
        };
        peers.iter().map(|(id, peer)| (*id, connection(peer))).collect()
    }

    /// The counts since the start.
    pub fn counts(&self) -> NetworkCounts {
        self.shared.counters.read()
    }

    /// Closes all connections, and the port if it is for peers alone.
    pub async fn close(mut self) {
        let port = self.port.take();
        drop(self);
        if let Some(port) = port {
            port.close().await;
        }
    }

    /// Counts a peer's message that the group found malformed, and tells of it.
    pub fn malformed(&self, from: NodeId, what: &str) {
        self.shared.counters.malformed(from, what);
    }
}

impl Drop for Transport {
    fn drop(&mut self) {
        self.accepting.abort();
        self.shared.lock().clear();
    }
}

impl Shared {
    fn lock(&self) -> std::sync::MutexGuard<'_, BTreeMap<NodeId, Peer>> {
        // Nothing panics while it holds the lock, and what is in it is whole at any moment.
        self.peers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The queue to a node of this cluster that connected. A node that is not a member (yet) gets
    /// answers, too, unless there are too many such nodes: this member may be the one that is behind.
    fn queue_to(self: &Arc<Self>, id: NodeId) -> Option<Arc<Queue>> {
        let mut peers = self.lock();
        let guests = peers.values().filter(|peer| !peer.is_member).count();
        if !peers.contains_key(&id) && guests >= MAX_GUESTS {
            return None;
        }
        Some(self.peer(&mut peers, id).queue.clone())
    }

    /// The peer, known or new.
    fn peer<'a>(
        self: &Arc<Self>,
        peers: &'a mut BTreeMap<NodeId, Peer>,
        id: NodeId,
    ) -> &'a mut Peer {
        peers.entry(id).or_insert_with(|| {
            let queue = Arc::new(Queue::default());
            let task = outbound::dial(self.clone(), id, queue.clone());
            Peer { is_member: false, queue, dialling: tokio::spawn(task).abort_handle() }
        })
    }
}

/// Times of the transport.
mod times {
    use super::Duration;

    /// Time limit for making a connection, and for a handshake.
    pub(super) const CONNECT: Duration = Duration::from_secs(5);
    /// Time limit for a system to answer a call. It would be repeated less and less often: a new
    /// one comes sooner.
    pub(super) const CALL: Duration = Duration::from_secs(1);
    /// Time for a call to a peer that has just been heard. Then the peer's own connection is used.
    pub(super) const CALL_BACK: Duration = Duration::from_millis(100);
    /// Between attempts to connect: from, and at most.
    pub(super) const BACKOFF: (Duration, Duration) =
        (Duration::from_millis(20), Duration::from_millis(500));
    /// Time after which an idle connection sends a sign of life.
    pub(super) const PING: Duration = Duration::from_secs(1);
    /// Time without any frame after which a connection is dead.
    pub(super) const SILENCE: Duration = Duration::from_secs(4);
    /// Pause between two looks at whether a peer's system answers.
    pub(super) const LOOK: Duration = Duration::from_millis(50);
    /// Time after which systems repeat data at the earliest.
    pub(super) const FIRST_REPEAT: Duration = Duration::from_millis(200);
    /// Time limit for a peer to take a frame; then the connection is dead.
    pub(super) const WRITE: Duration = Duration::from_secs(30);
}

#[cfg(test)]
mod tests;
