//! Accepts connections from peers.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use tokio::io::{AsyncRead, BufReader};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_rustls::TlsStream;

use super::attentive::Attentive;
use super::frame::{self, Frame, MAX_FRAME_BYTES};
use super::handshake::{Caller, HandshakeError, receive};
use super::queue::Arrival;
use super::{NetworkEvent, Shared, times};
use crate::message::{Body, Message};
use crate::tls::port::{Accepted, Connections};
use crate::tls::{self, member_name};
use crate::types::{NodeId, Snapshot, SnapshotMeta};

/// Connections that have not introduced themselves yet; further ones wait.
const MAX_UNKNOWN: usize = 64;

/// Takes connections, until it is aborted; then they all end.
pub(super) async fn accept(shared: Arc<Shared>, mut connections: Connections) {
    let unknown = Arc::new(Semaphore::new(MAX_UNKNOWN));
    let mut tasks = JoinSet::new();
    // The semaphore is never closed.
    while let Ok(place) = unknown.clone().acquire_owned().await {
        while tasks.try_join_next().is_some() {}
        let Some(Accepted { mut stream, from, at }) = connections.recv().await else {
            break;
        };
        let shared = shared.clone();
        tasks.spawn(async move {
            let (ip, from) = (from.ip(), from.to_string());
            let is_called =
                |stream: &TlsStream<TcpStream>, id| tls::is_called(stream, &member_name(id));
            let greeting = receive(&mut stream, &shared, is_called);
            let greeted = timeout(times::CONNECT, greeting).await;
            drop(place);
            match greeted {
                Ok(Ok(Caller { id, address, process })) => {
                    let arrival = Arrival { at, process };
                    attend(stream, &shared, id, reachable(address, ip), arrival).await;
                }
                Ok(Err(HandshakeError::Refused(refusal))) => {
                    shared.counters.refused(&from, &refusal.to_string());
                }
                Ok(Err(error)) => shared.counters.reject(&from, &error.to_string()),
                Err(_) => shared.counters.reject(&from, "it said nothing"),
            }
        });
    }
    // The port is closed; who is connected stays.
    while tasks.join_next().await.is_some() {}
}

/// Listens to a peer until the connection is over: also when it has made a newer one, because then
/// no process uses this connection any more, whether or not its end could be announced.
async fn attend(
    stream: TlsStream<TcpStream>,
    shared: &Arc<Shared>,
    peer: NodeId,
    address: String,
    arrival: Arrival,
) {
    let queue = shared.way_back(peer);
    if let Some(queue) = &queue {
        if !queue.arrives(arrival, address.clone()) {
            return;
        }
        shared.whereabouts.announced.send_modify(|all| drop(all.insert(peer, address)));
    }
    let newer = async {
        match &queue {
            Some(queue) => queue.newer_than(arrival).await,
            None => std::future::pending().await,
        }
    };
    let mut roster = shared.roster.subscribe();
    tokio::select! {
        () = receive_all(stream, shared, peer) => {}
        // It learns this when it connects again.
        _ = roster.wait_for(|roster| roster.has_removed(peer)) => {}
        newer = newer => {
            if newer.process == arrival.process {
                return;
            }
        }
    }
    let _ = shared.events.send(NetworkEvent::PeerClosed(peer)).await;
}

/// The address for calling a peer back that listens on `address` and comes from `ip`. A peer that
/// listens on all its addresses names none of them.
fn reachable(address: String, ip: IpAddr) -> String {
    match address.parse::<SocketAddr>() {
        Ok(listens) if listens.ip().is_unspecified() => {
            SocketAddr::new(ip, listens.port()).to_string()
        }
        _ => address,
    }
}

/// Passes on what a peer says, until the connection ends.
async fn receive_all<S: AsyncRead + Unpin>(stream: S, shared: &Shared, peer: NodeId) {
    let stream = Attentive::new(stream, times::SILENCE);
    let mut reader = BufReader::with_capacity(64 << 10, stream);
    let mut assembly = None;
    loop {
        let taken = match frame::read(&mut reader, MAX_FRAME_BYTES).await {
            Ok(frame) => take(frame, shared, peer, &mut assembly),
            Err(error) if !error.is_closed() => Err(error.to_string()),
            // Also after several pings did not come: the machine is gone, or the way to it.
            Err(_) => break,
        };
        match taken {
            Ok(Some(message)) => {
                if shared.events.send(NetworkEvent::Message(message)).await.is_err() {
                    return;
                }
            }
            Ok(None) => {}
            Err(what) => {
                shared.counters.garbage(peer, &what);
                break;
            }
        }
    }
}

/// A snapshot that is coming in.
struct Assembly {
    term: u64,
    meta: SnapshotMeta,
    len: u64,
    sum: u32,
    data: Vec<u8>,
}

/// Turns a frame into a message. `None` if the frame carries only a part of one, or nothing.
fn take(
    frame: Frame,
    shared: &Shared,
    peer: NodeId,
    assembly: &mut Option<Assembly>,
) -> Result<Option<Message>, String> {
    let message = |term, body| Message { from: peer, to: shared.config.node_id, term, body };
    match frame {
        Frame::Ping => Ok(None),
        Frame::Message { term, plain } => Ok(Some(message(term, Body::Plain(plain)))),
        Frame::Muster { term, muster } => Ok(Some(message(term, Body::Muster(muster)))),
        Frame::Snapshot { term, meta, len, sum } => {
            let limit = shared.config.max_snapshot_bytes;
            if len > limit {
                return Err(format!(
                    "a snapshot of {len} bytes, where at most {limit} are allowed"
                ));
            }
            // A new one takes the place of one that was given up.
            *assembly = Some(Assembly { term, meta, len, sum, data: Vec::new() });
            Ok(None)
        }
        Frame::Chunk { offset, data } => {
            let Some(open) = assembly else {
                return Err("a chunk of no snapshot".into());
            };
            let end = open.data.len() as u64 + data.len() as u64;
            if offset != open.data.len() as u64 || end > open.len {
                return Err("a chunk that does not fit its snapshot".into());
            }
            open.data.extend_from_slice(&data);
            if end < open.len {
                return if data.is_empty() { Err("an empty chunk".into()) } else { Ok(None) };
            }
            let Some(whole) = assembly.take() else {
                return Ok(None);
            };
            if crc32fast::hash(&whole.data) != whole.sum {
                return Err("a snapshot whose checksum does not match".into());
            }
            let snapshot = Snapshot { meta: whole.meta, data: whole.data.into() };
            Ok(Some(message(whole.term, Body::Snapshot(snapshot))))
        }
        Frame::Hello(_) | Frame::Welcome { .. } | Frame::Refused(_) | Frame::Process { .. } => {
            Err("an introduction in the middle of a connection".into())
        }
    }
}
