//! The connection to one peer: connects, introduces this member, sends, and reconnects.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use socket2::SockRef;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsStream;

use super::frame::Refusal;
use super::handshake::{HandshakeError, introduce};
use super::queue::{Arrival, Queue};
use super::receiver::receive_all;
use super::sender::{self, Sender, silence, watched};
use super::{NetworkEvent, Shared, times, way_back};
use crate::random::Random;
use crate::routes::should_leave;
use crate::tls::{self, member_name};
use crate::types::NodeId;

/// Linux refuses a longer `TCP_USER_TIMEOUT`.
const MAX_USER_TIMEOUT: Duration = Duration::from_millis(i32::MAX as u64);

/// Keeps a connection to a peer, until it is aborted.
pub(super) async fn dial(shared: Arc<Shared>, peer: NodeId, queue: Arc<Queue>) {
    let mut random = Random::new(shared.config.seed ^ peer.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    loop {
        let (stream, there, address) = tokio::select! {
            called = call(&shared, peer, &queue, &mut random) => called,
            never = way_back::send_all(&shared, peer, &queue) => never,
        };
        if queue.is_connected() {
            sender::close(&shared, peer, &queue).await;
        }
        stay_connected(stream, &shared, (peer, there), &address, &queue).await;
        wait(times::BACKOFF.0, &mut random, &queue).await;
    }
}

/// Calls a peer until it answers. Returns the connection, the process that answered, and its address.
async fn call(
    shared: &Shared,
    peer: NodeId,
    queue: &Queue,
    random: &mut Random,
) -> (TlsStream<TcpStream>, Arrival, String) {
    let mut pause = times::BACKOFF.0;
    let mut logged = None;
    loop {
        if let Some(address) = queue.next_address() {
            let at = Instant::now();
            match timeout(times::CONNECT, connect(shared, peer, &address, queue)).await {
                Ok(Ok((stream, process))) => {
                    queue.set_refused(None);
                    return (stream, Arrival { at, process }, address);
                }
                // It is there now, and maybe elsewhere.
                Ok(Err(HandshakeError::Called)) => continue,
                Ok(Err(error)) => {
                    let refused = reason(&error);
                    match &refused {
                        None => tracing::debug!(peer, address, %error, "cannot connect"),
                        Some(why) if logged != refused => {
                            tracing::warn!(peer, address, why, "no connection with this peer");
                        }
                        Some(_) => {}
                    }
                    logged.clone_from(&refused);
                    queue.set_refused(refused);
                    if let HandshakeError::Refused(Refusal::Removed) = error {
                        // The receiver only goes away when the member stops.
                        let event = NetworkEvent::Removed { by: peer };
                        let _ = shared.events.send(event).await;
                    }
                }
                Err(_) => tracing::debug!(peer, address, "no answer"),
            }
        }
        pause = wait(pause, random, queue).await;
    }
}

/// Pauses between two calls, unless the peer calls meanwhile. Returns the next pause.
async fn wait(pause: Duration, random: &mut Random, queue: &Queue) -> Duration {
    // Not all at the same moment.
    let jitter = Duration::from_millis(random.below(pause.as_millis() as u64 / 2 + 1));
    match timeout(pause + jitter, queue.hurried()).await {
        Ok(()) => times::BACKOFF.0,
        Err(_) => (pause * 2).min(times::BACKOFF.1),
    }
}

/// Why a peer answers but refuses the connection; `None` for temporary errors.
fn reason(error: &HandshakeError) -> Option<String> {
    match error {
        HandshakeError::Refused(refusal) => Some(refusal.to_string()),
        HandshakeError::NotAPeer(what) => Some(what.clone()),
        HandshakeError::Io(error) if tls::is_distrust(error) => Some(tls::describe(error)),
        HandshakeError::Io(_) | HandshakeError::Called => None,
    }
}

/// Uses a connection until it ends, or until the process that answered on it is known to be gone.
async fn stay_connected(
    mut stream: TlsStream<TcpStream>,
    shared: &Shared,
    (peer, there): (NodeId, Arrival),
    address: &str,
    queue: &Queue,
) {
    shared.counters.connected();
    tracing::info!(peer, address, "connected");
    queue.open();
    // The receiver only goes away when the member stops; here and below.
    let _ = shared.events.send(NetworkEvent::PeerOpened(peer)).await;
    let error = loop {
        let socket = stream.get_ref().0;
        let silence = silence(watched(socket), shared.config.silence);
        let detour = detour(socket.peer_addr().ok(), shared, (peer, there), address, queue);
        let (reader, writer) = tokio::io::split(stream);
        let next = tokio::select! {
            error = async { Sender::new(writer).send_all(shared, peer, queue).await } => Err(error),
            error = receive_all(reader, shared, peer, || queue.set_answered(true)) => Err(error),
            error = silence => Err(error),
            () = queue.outlived(there) => Err(io::Error::other("the peer was restarted")),
            stream = detour => Ok(stream),
        };
        queue.set_answered(false);
        sender::close(shared, peer, queue).await;
        stream = match next {
            Ok(stream) => stream,
            Err(error) => break error,
        };
        // To the group, only some messages were lost. A closed connection would start an election.
        tracing::info!(peer, "the connection has moved to another link");
        queue.open();
    };
    let why = match error.kind() {
        io::ErrorKind::UnexpectedEof => "the peer closed it".to_owned(),
        _ => error.to_string(),
    };
    tracing::info!(peer, why, "the connection is closed");
    let _ = shared.events.send(NetworkEvent::PeerClosed(peer)).await;
}

/// Waits until the address that a connection has `used` is down, and the same process answers on a new connection.
async fn detour(
    used: Option<SocketAddr>,
    shared: &Shared,
    (peer, there): (NodeId, Arrival),
    address: &str,
    queue: &Queue,
) -> TlsStream<TcpStream> {
    let Some(used) = used else { return std::future::pending().await };
    loop {
        shared.routes.wait_for(address, |routes| should_leave(routes, used)).await;
        match timeout(times::CONNECT, connect(shared, peer, address, queue)).await {
            Ok(Ok((stream, process))) if process == there.process => return stream,
            _ => tokio::time::sleep(times::LOOK).await,
        }
    }
}

async fn connect(
    shared: &Shared,
    peer: NodeId,
    address: &str,
    queue: &Queue,
) -> Result<(TlsStream<TcpStream>, u64), HandshakeError> {
    let stream = tokio::select! {
        stream = timeout(times::CALL, shared.routes.connect(address)) => {
            stream.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??
        }
        // A machine that was away is not called again for seconds by a call that it missed.
        () = queue.hurried() => return Err(HandshakeError::Called),
    };
    // Each message matters now.
    stream.set_nodelay(true)?;
    // Else the system goes on trying, less and less often, to reach a machine that lost its power;
    // and does not notice for minutes that it is back. `silence` takes this over.
    let silence = shared.config.silence.min(MAX_USER_TIMEOUT);
    SockRef::from(&stream).set_tcp_user_timeout(Some(silence))?;
    let credentials = &shared.config.credentials;
    let mut stream = credentials.connect(stream, &member_name(peer), tls::PEERS).await?;
    let process = introduce(&mut stream, shared, peer).await?;
    Ok((stream, process))
}
