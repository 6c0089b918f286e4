//! Sends over the connection that a peer has made, while this member's own calls fail.
//!
//! A firewall that closes a member's port still lets its connections out. Without this way, that member would be heard
//! and hear nothing. One of two would then fence the other.

use std::io;
use std::sync::Arc;

use tokio::io::{ReadHalf, WriteHalf};
use tokio::net::TcpStream;
use tokio::sync::{Mutex, watch};
use tokio_rustls::TlsStream;

use super::queue::Queue;
use super::sender::{self, Ends, Sender, silence, watched};
use super::{NetworkEvent, Shared, times};
use crate::types::NodeId;

type Stream = TlsStream<TcpStream>;

/// The writing half of a connection that a peer has made.
#[derive(Debug)]
pub(super) struct WayBack {
    sender: Mutex<Sender<WriteHalf<Stream>>>,
    ends: Option<Ends>,
    is_open: watch::Receiver<()>,
}

impl WayBack {
    /// Splits a connection. The way is used until the last of the three values is dropped.
    pub(super) fn of(stream: Stream) -> (ReadHalf<Stream>, Arc<Self>, watch::Sender<()>) {
        let socket = stream.get_ref().0;
        // Each message matters now. A socket that refuses this is closed, which its reader finds.
        let _ = socket.set_nodelay(true);
        let ends = watched(socket);
        let (reader, writer) = tokio::io::split(stream);
        let (keeps_open, is_open) = watch::channel(());
        let sender = Mutex::new(Sender::new(writer));
        (reader, Arc::new(Self { sender, ends, is_open }), keeps_open)
    }

    /// Sends what is queued, until the connection ends: says why.
    async fn send_all(&self, shared: &Shared, peer: NodeId, queue: &Queue) -> io::Error {
        let (mut sender, mut is_open) = (self.sender.lock().await, self.is_open.clone());
        tokio::select! {
            error = sender.send_all(shared, peer, queue) => error,
            error = silence(self.ends, shared.config.silence) => error,
            _ = is_open.changed() => io::ErrorKind::UnexpectedEof.into(),
        }
    }
}

/// Sends a peer's queue over each connection on which the peer is heard from now on. The connections of a machine
/// that has lost its power stay open for some time, too.
pub(super) async fn send_all(shared: &Shared, peer: NodeId, queue: &Queue) -> ! {
    loop {
        let offered = queue.next_offer().await;
        tokio::time::sleep(times::CALL_BACK).await;
        let Some(way) = offered.upgrade() else { continue };
        tracing::info!(peer, "the peer cannot be called, so its own connection is used");
        queue.open();
        // The receiver only goes away when the member stops; here and below.
        let _ = shared.events.send(NetworkEvent::PeerOpened(peer)).await;
        let why = way.send_all(shared, peer, queue).await;
        drop(way);
        tracing::info!(peer, %why, "the peer's own connection is no longer used");
        let _ = shared.events.send(NetworkEvent::PeerClosed(peer)).await;
        sender::close(shared, peer, queue).await;
    }
}
