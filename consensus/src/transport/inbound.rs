//! Accepts connections from peers.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use tokio::net::TcpStream;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsStream;

use super::attentive::Attentive;
use super::handshake::{Caller, HandshakeError, receive};
use super::queue::Arrival;
use super::receiver::receive_all;
use super::way_back::WayBack;
use super::{NetworkEvent, Shared, times};
use crate::tls::port::{Accepted, Connections};
use crate::tls::{self, member_name};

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
                Ok(Ok(caller)) => {
                    let caller = Caller { address: reachable(caller.address, ip), ..caller };
                    attend(stream, &shared, caller, at).await;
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
async fn attend(stream: TlsStream<TcpStream>, shared: &Arc<Shared>, caller: Caller, at: Instant) {
    let Caller { id: peer, address, process } = caller;
    let arrival = Arrival { at, process };
    let queue = shared.queue_to(peer);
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
    let (reader, way_back, _is_open) = WayBack::of(stream);
    let heard = || queue.iter().for_each(|queue| queue.offer(&way_back));
    let mut roster = shared.roster.subscribe();
    tokio::select! {
        // Also after several pings did not come: the machine is gone, or the way to it.
        _ = receive_all(Attentive::new(reader, times::SILENCE), shared, peer, heard) => {
            // Then the end of that connection tells when the peer is gone.
            if queue.as_ref().is_some_and(|queue| queue.is_answered()) {
                return;
            }
        }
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
