//! One port for all protocols. A connection is accepted when TLS has agreed on one of them and the
//! client's certificate, if the protocol requires one, is valid. All others are closed and counted.
//! They receive nothing but TLS's own alert.
//!
//! Slow clients cannot block others: if a protocol has too many connections, or an address too many
//! handshakes under way, further ones are closed at once. Members try again.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tokio_rustls::TlsStream;

use super::{Credentials, Protocol};
use crate::rejected_connections::RejectedConnections;

/// Number of handshakes that may be under way; further connections wait to be accepted.
const MAX_HANDSHAKES: usize = 64;
/// Number of handshakes that may be under way with one address; further connections are dropped.
const MAX_HANDSHAKES_EACH: usize = 16;
/// Time limit for a handshake.
const HANDSHAKE_TIME: Duration = Duration::from_secs(5);
/// Connections of one protocol that wait for its own greeting; further ones are dropped.
const MAX_WAITING: usize = 64;
/// The pause after the system could not accept a connection.
const PAUSE: Duration = Duration::from_millis(200);

/// A connection that was let in.
#[derive(Debug)]
pub struct Accepted {
    pub stream: TlsStream<TcpStream>,
    /// The caller's address.
    pub from: SocketAddr,
    /// When it was taken, before its handshake. Connections are taken in the order in which they
    /// were made.
    pub at: Instant,
}

/// Connections of one protocol.
pub type Connections = mpsc::Receiver<Accepted>;

/// An open port. It closes when this is dropped; connections that were let in stay.
#[derive(Debug)]
pub struct Port {
    /// The connections of each protocol, in the order in which the protocols were given. A protocol
    /// whose receiver is dropped accepts none.
    pub connections: Vec<Connections>,
    /// Count of callers that were not let in.
    pub rejected: Arc<RejectedConnections>,
    /// Aborted when it is dropped.
    accepting: JoinSet<()>,
    entrance: Entrance,
}

/// Lets connections to further addresses into a [`Port`].
#[derive(Clone, Debug)]
pub struct Entrance(Arc<Door>);

impl Entrance {
    /// Accepts connections until this future is dropped.
    pub async fn serve(self, listener: TcpListener) {
        accept(listener, self.0).await;
    }
}

impl Port {
    /// Starts to accept connections of these protocols.
    pub fn open(
        listener: TcpListener,
        credentials: Arc<Credentials>,
        protocols: &[Protocol],
    ) -> Self {
        let mut ways = Vec::new();
        let mut connections = Vec::new();
        for protocol in protocols {
            let (way, accepted) = mpsc::channel(MAX_WAITING);
            ways.push((*protocol, way));
            connections.push(accepted);
        }
        let rejected = Arc::new(RejectedConnections::default());
        let door = Arc::new(Door {
            credentials,
            protocols: protocols.to_vec(),
            ways,
            rejected: rejected.clone(),
        });
        let mut accepting = JoinSet::new();
        accepting.spawn(accept(listener, door.clone()));
        Port { connections, rejected, accepting, entrance: Entrance(door) }
    }

    /// The entrance for further addresses of this machine.
    pub fn entrance(&self) -> Entrance {
        self.entrance.clone()
    }

    /// Closes it. The address is free when this returns.
    pub async fn close(mut self) {
        self.accepting.shutdown().await;
    }
}

#[derive(Debug)]
struct Door {
    credentials: Arc<Credentials>,
    protocols: Vec<Protocol>,
    ways: Vec<(Protocol, mpsc::Sender<Accepted>)>,
    rejected: Arc<RejectedConnections>,
}

/// Addresses from which there are connections of one kind.
#[derive(Debug)]
pub struct Callers {
    places: BTreeMap<IpAddr, Arc<()>>,
    /// As many may come from one address.
    each: usize,
}

impl Callers {
    /// Lets in `each` of one address.
    pub fn of(each: usize) -> Self {
        Self { places: BTreeMap::new(), each }
    }

    /// A place for one more of this address, until it is dropped; `None` if it has too many.
    pub fn enter(&mut self, ip: IpAddr) -> Option<Arc<()>> {
        self.places.retain(|_, places| Arc::strong_count(places) > 1);
        let places = self.places.entry(ip).or_default();
        (Arc::strong_count(places) <= self.each).then(|| places.clone())
    }
}

async fn accept(listener: TcpListener, door: Arc<Door>) {
    let handshakes = Arc::new(Semaphore::new(MAX_HANDSHAKES));
    let mut callers = Callers::of(MAX_HANDSHAKES_EACH);
    let mut connections = JoinSet::new();
    loop {
        // The semaphore is never closed.
        let Ok(place) = handshakes.clone().acquire_owned().await else {
            return;
        };
        while connections.try_join_next().is_some() {}
        let (stream, from) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(error) => {
                // Out of file descriptors, mostly: it passes, and until then it must not spin.
                tracing::warn!(%error, "cannot accept a connection");
                sleep(PAUSE).await;
                continue;
            }
        };
        let at = Instant::now();
        let Some(own) = callers.enter(from.ip()) else {
            let what = "too many handshakes of its address are under way";
            door.rejected.count(&from.to_string(), what);
            continue;
        };
        let door = door.clone();
        connections.spawn(async move {
            if let Err(what) = door.let_in(stream, from, at).await {
                door.rejected.count(&from.to_string(), &what);
            }
            drop((own, place));
        });
    }
}

impl Door {
    async fn let_in(&self, stream: TcpStream, from: SocketAddr, at: Instant) -> Result<(), String> {
        // Each message matters now.
        let _ = stream.set_nodelay(true);
        let handshake = self.credentials.accept(stream, &self.protocols);
        let stream = match timeout(HANDSHAKE_TIME, handshake).await {
            Ok(Ok(stream)) => stream,
            Ok(Err(error)) => return Err(super::describe(&error)),
            Err(_) => return Err("it said nothing".into()),
        };
        let (_, session) = stream.get_ref();
        let way =
            self.ways.iter().find(|(it, _)| session.alpn_protocol() == Some(it.name.as_bytes()));
        let Some((protocol, way)) = way else {
            return Err("it does not say what it wants".into());
        };
        if !protocol.anonymous && session.peer_certificates().is_none() {
            return Err(format!("no certificate, for {}", protocol.name));
        }
        match way.try_send(Accepted { stream, from, at }) {
            Err(TrySendError::Full(_)) => {
                Err(format!("too many wait already, for {}", protocol.name))
            }
            // If the receiver is gone, such connections are closed without a message.
            Ok(()) | Err(TrySendError::Closed(_)) => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_address_does_not_take_all_places() {
        let mut callers = Callers::of(MAX_HANDSHAKES_EACH);
        let [one, two] = [1, 2].map(|last| IpAddr::from([127, 0, 0, last]));
        let mut places: Vec<_> = std::iter::from_fn(|| callers.enter(one)).collect();
        assert_eq!(places.len(), MAX_HANDSHAKES_EACH);
        assert!(callers.enter(two).is_some());
        assert!(callers.enter(one).is_none());
        places.pop();
        assert!(callers.enter(one).is_some());
        drop(places);
        assert!(callers.enter(two).is_some());
        assert_eq!(callers.places.len(), 1, "who is gone is forgotten");
    }
}
