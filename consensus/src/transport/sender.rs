//! Writes a peer's queue to a connection, and notices when the peer's system no longer answers.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use socket2::SockRef;
use tokio::io::{AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};

use super::frame::{CHUNK_BYTES, Frame, to_bytes};
use super::queue::{Queue, Work};
use super::{NetworkEvent, Shared, times};
use crate::message::{Body, Message};
use crate::sockets;
use crate::types::NodeId;

/// Frames are gathered up to this size before they are written, in bytes.
const GATHER_BYTES: usize = 256 << 10;

/// The two ends of a connection.
pub(super) type Ends = (SocketAddr, SocketAddr);

/// The writing half of a connection.
#[derive(Debug)]
pub(super) struct Sender<W> {
    writer: W,
    /// The bytes that are still to be written. So a sender may be interrupted within a frame, and used again.
    out: BytesMut,
}

/// The data of the snapshot under way, and how much of it is sent.
type Transfer = Option<(Bytes, usize)>;

impl<W: AsyncWrite + Unpin> Sender<W> {
    pub(super) fn new(writer: W) -> Self {
        Self { writer, out: BytesMut::new() }
    }

    /// Sends what is queued, until the connection ends: says why.
    pub(super) async fn send_all(
        &mut self,
        shared: &Shared,
        peer: NodeId,
        queue: &Queue,
    ) -> io::Error {
        let mut transfer = None;
        loop {
            let is_idle = transfer.is_none() && timeout(times::PING, queue.wait()).await.is_err();
            let sending = self.send(queue.take(), &mut transfer, is_idle);
            match timeout(times::WRITE, sending).await {
                Ok(Ok(())) => {}
                Ok(Err(error)) => return error,
                Err(_) => return io::ErrorKind::TimedOut.into(),
            }
            let Some((data, sent)) = &transfer else { continue };
            queue.set_progress(Some((*sent as u64, data.len() as u64)));
            if *sent == data.len() {
                transfer = None;
                let report = shared.events.reserve().await;
                queue.set_progress(None);
                if let Ok(report) = report {
                    report.send(NetworkEvent::SnapshotSent { to: peer, delivered: true });
                }
            }
        }
    }

    /// Sends all messages and at most one chunk.
    async fn send(&mut self, work: Work, transfer: &mut Transfer, is_idle: bool) -> io::Result<()> {
        if is_idle && work.messages.is_empty() && work.snapshot.is_none() {
            self.add(&Frame::Ping);
        }
        for Message { term, body, .. } in work.messages.into_iter().chain(work.snapshot) {
            match body {
                Body::Plain(plain) => self.add(&Frame::Message { term, plain }),
                Body::Muster(muster) => self.add(&Frame::Muster { term, muster }),
                Body::Snapshot(snapshot) => {
                    let (meta, data) = (snapshot.meta, snapshot.data);
                    let (len, sum) = (data.len() as u64, crc32fast::hash(&data));
                    self.add(&Frame::Snapshot { term, meta, len, sum });
                    *transfer = Some((data, 0));
                }
            }
            if self.out.len() >= GATHER_BYTES {
                self.writer.write_all_buf(&mut self.out).await?;
            }
        }
        if let Some((data, sent)) = transfer {
            let end = (*sent + CHUNK_BYTES).min(data.len());
            self.add(&Frame::Chunk { offset: *sent as u64, data: data.slice(*sent..end).into() });
            *sent = end;
        }
        self.writer.write_all_buf(&mut self.out).await?;
        // A long message would keep its memory.
        self.out = BytesMut::new();
        self.writer.flush().await
    }

    fn add(&mut self, frame: &Frame) {
        self.out.extend_from_slice(&to_bytes(frame));
    }
}

/// Closes a peer's queue. A snapshot that is lost with it is reported, so that the group sends it again.
pub(super) async fn close(shared: &Shared, peer: NodeId, queue: &Queue) {
    // The receiver only goes away when the member stops.
    let report = shared.events.reserve().await;
    if queue.close()
        && let Ok(report) = report
    {
        report.send(NetworkEvent::SnapshotSent { to: peer, delivered: false });
    }
}

/// Waits until the peer's system has left unanswered what it was sent for about `limit`.
///
/// The system's own limit (`TCP_USER_TIMEOUT`) also ends a connection whose peer answers and takes
/// nothing, because its process is busy. So it is used only where the kernel does not tell the two
/// apart.
pub(super) async fn silence(ends: Option<Ends>, limit: Duration) -> io::Error {
    let Some(ends) = ends else { return std::future::pending().await };
    silence_as_seen(limit, || sockets::find(ends).is_some_and(|socket| socket.is_unanswered)).await;
    io::Error::other("the peer's system acknowledges nothing")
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
pub(super) fn watched(stream: &TcpStream) -> Option<Ends> {
    let ends = (stream.local_addr().ok()?, stream.peer_addr().ok()?);
    sockets::find(ends)?;
    SockRef::from(stream).set_tcp_user_timeout(Some(times::WRITE)).ok()?;
    Some(ends)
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
