//! The connection to one peer: connects, introduces this member, sends, and reconnects.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use socket2::SockRef;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsStream;

use super::frame::{CHUNK_BYTES, Frame, Refusal, to_bytes};
use super::handshake::{HandshakeError, introduce};
use super::queue::{Arrival, Queue, Work};
use super::{NetworkEvent, Shared, times};
use crate::message::{Body, Message};
use crate::random::Random;
use crate::routes::should_leave;
use crate::sockets;
use crate::tls::{self, member_name};
use crate::types::NodeId;

/// Frames are gathered up to this size before they are written, in bytes.
const GATHER_BYTES: usize = 256 << 10;

/// Keeps a connection to a peer, until it is aborted.
pub(super) async fn dial(shared: Arc<Shared>, peer: NodeId, queue: Arc<Queue>) {
    let mut random = Random::new(shared.config.seed ^ peer.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    let mut pause = times::BACKOFF.0;
    let mut logged = None;
    loop {
        if let Some(address) = queue.next_address() {
            let at = Instant::now();
            match timeout(times::CONNECT, connect(&shared, peer, &address, &queue)).await {
                Ok(Ok((stream, process))) => {
                    (pause, logged) = (times::BACKOFF.0, None);
                    queue.set_refused(None);
                    let there = Arrival { at, process };
                    stay_connected(stream, &shared, (peer, there), &address, &queue).await;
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
        // Not all at the same moment.
        let jitter = Duration::from_millis(random.below(pause.as_millis() as u64 / 2 + 1));
        pause = match timeout(pause + jitter, queue.hurried()).await {
            Ok(()) => times::BACKOFF.0,
            Err(_) => (pause * 2).min(times::BACKOFF.1),
        };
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
        let next = tokio::select! {
            error = send_all(stream, shared, peer, queue) => Err(error),
            () = silence => Err(io::Error::other("the peer's system acknowledges nothing")),
            () = queue.outlived(there) => Err(io::Error::other("the peer was restarted")),
            stream = detour => Ok(stream),
        };
        // A snapshot that is lost with the connection is reported, so that the group sends it again.
        if queue.close() {
            report_snapshot(shared, peer, false).await;
        }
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

/// Waits until the peer's system has left unanswered what it was sent for about `limit`.
///
/// The system's own limit (`TCP_USER_TIMEOUT`) also ends a connection whose peer answers and takes
/// nothing, because its process is busy. So it is used only where the kernel does not tell the two
/// apart.
async fn silence(ends: Option<(SocketAddr, SocketAddr)>, limit: Duration) {
    let Some(ends) = ends else { return std::future::pending().await };
    silence_as_seen(limit, || sockets::find(ends).is_some_and(|socket| socket.is_unanswered)).await;
}

async fn silence_as_seen(limit: Duration, is_unanswered: impl Fn() -> bool) {
    // Data is repeated for the first time when it has been unanswered for this long.
    let limit = limit.saturating_sub(times::FIRST_REPEAT);
    let mut since = None;
    loop {
        tokio::time::sleep(times::LOOK).await;
        since = is_unanswered().then(|| since.unwrap_or_else(Instant::now));
        if since.is_some_and(|since: Instant| since.elapsed() >= limit) {
            return;
        }
    }
}

/// The two ends of a connection if the kernel tells whether the peer's system answers. Then a frame
/// may take as long as it may.
fn watched(stream: &TcpStream) -> Option<(SocketAddr, SocketAddr)> {
    let ends = (stream.local_addr().ok()?, stream.peer_addr().ok()?);
    sockets::find(ends)?;
    SockRef::from(stream).set_tcp_user_timeout(Some(times::WRITE)).ok()?;
    Some(ends)
}

async fn connect(
    shared: &Shared,
    peer: NodeId,
    address: &str,
    queue: &Queue,
) -> Result<(TlsStream<TcpStream>, Option<u64>), HandshakeError> {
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
    SockRef::from(&stream).set_tcp_user_timeout(Some(shared.config.silence))?;
    let credentials = &shared.config.credentials;
    let mut stream = credentials.connect(stream, &member_name(peer), tls::PEERS).await?;
    let process = introduce(&mut stream, shared, peer).await?;
    Ok((stream, process))
}

async fn report_snapshot(shared: &Shared, to: NodeId, delivered: bool) {
    let _ = shared.events.send(NetworkEvent::SnapshotSent { to, delivered }).await;
}

/// Sends what is queued, until the connection ends: says why.
async fn send_all<S: AsyncRead + AsyncWrite + Unpin>(
    stream: S,
    shared: &Shared,
    peer: NodeId,
    queue: &Queue,
) -> io::Error {
    let (mut reader, writer) = tokio::io::split(stream);
    let mut sender = Sender { writer, snapshot: None };
    // The peer has nothing more to say here; what comes is the end.
    let mut unexpected = [0; 1];
    let mut closed = std::pin::pin!(reader.read(&mut unexpected));
    loop {
        let wait = async {
            if sender.snapshot.is_none() {
                queue.wait().await;
            }
        };
        tokio::select! {
            end = &mut closed => break end.err().unwrap_or_else(|| io::ErrorKind::UnexpectedEof.into()),
            waited = timeout(times::PING, wait) => {
                let is_idle = waited.is_err();
                match timeout(times::WRITE, sender.send(queue.take(), queue, is_idle)).await {
                    Ok(Ok(false)) => {}
                    Ok(Ok(true)) => report_snapshot(shared, peer, true).await,
                    Ok(Err(error)) => break error,
                    Err(_) => break io::ErrorKind::TimedOut.into(),
                }
            }
        }
    }
}

struct Sender<W> {
    writer: W,
    /// The data of the snapshot under way, and how much of it is sent.
    snapshot: Option<(Bytes, usize)>,
}

impl<W: AsyncWrite + Unpin> Sender<W> {
    /// Sends all messages and at most one chunk. Whether that was a snapshot's last one.
    async fn send(&mut self, work: Work, queue: &Queue, is_idle: bool) -> io::Result<bool> {
        let mut out = Vec::new();
        let is_idle = is_idle && work.messages.is_empty() && work.snapshot.is_none();
        let mut begin = Vec::new();
        if let Some(Message { term, body: Body::Snapshot(snapshot), .. }) = work.snapshot {
            let (meta, data) = (snapshot.meta, snapshot.data);
            let (len, sum) = (data.len() as u64, crc32fast::hash(&data));
            begin = to_bytes(&Frame::Snapshot { term, meta, len, sum });
            self.snapshot = Some((data, 0));
        }
        for message in work.messages {
            let Message { term, body, .. } = message;
            match body {
                Body::Plain(plain) => {
                    out.extend_from_slice(&to_bytes(&Frame::Message { term, plain }));
                }
                Body::Muster(muster) => {
                    out.extend_from_slice(&to_bytes(&Frame::Muster { term, muster }));
                }
                // They go their own way, below.
                Body::Snapshot(_) => {}
            }
            if out.len() >= GATHER_BYTES {
                self.writer.write_all(&out).await?;
                out.clear();
            }
        }
        out.extend_from_slice(&begin);
        let mut is_last = false;
        if let Some((data, sent)) = &mut self.snapshot {
            let end = (*sent + CHUNK_BYTES).min(data.len());
            let chunk = Frame::Chunk { offset: *sent as u64, data: data.slice(*sent..end).into() };
            out.extend_from_slice(&to_bytes(&chunk));
            *sent = end;
            queue.set_progress(Some((end as u64, data.len() as u64)));
            is_last = end == data.len();
        }
        if is_idle && out.is_empty() {
            out = to_bytes(&Frame::Ping);
        }
        self.writer.write_all(&out).await?;
        self.writer.flush().await?;
        if is_last {
            self.snapshot = None;
            queue.set_progress(None);
        }
        Ok(is_last)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    /// In virtual time.
    #[tokio::test(start_paused = true)]
    async fn a_system_is_silent_when_it_answers_nothing_for_long_enough() {
        let limit = Duration::from_millis(600);
        let began = Instant::now();
        silence_as_seen(limit, || true).await;
        let took = began.elapsed();
        assert!(took >= limit - times::FIRST_REPEAT && took <= limit, "{took:?}");

        // One that answers now and then is there.
        let looks = Cell::new(0);
        let is_unanswered = || looks.replace(looks.get() + 1) % 8 != 0;
        let silent = silence_as_seen(limit, is_unanswered);
        tokio::time::timeout(limit * 100, silent).await.expect_err("it is there");
    }
}
