//! Reads the signals of systemd in a task of their own.
//!
//! zbus has a short queue for each stream of signals. While one is full, the connection reads nothing, not even replies.
//! So no stream may wait for a caller, which may itself be waiting for a reply.

use futures_util::StreamExt as _;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use zbus::message::{Message, Type};
use zbus::{Connection, MatchRule, MessageStream};

/// Upper bound on the signals that wait for their caller. Further ones are dropped, and left to polling.
const MAX_WAITING: usize = 4096;

/// A subscription to one kind of signal. It ends with this value.
pub(super) struct Signals {
    waiting: mpsc::Receiver<zbus::Result<Message>>,
    _reader: JoinSet<()>,
}

impl Signals {
    pub(super) async fn subscribe(
        connection: &Connection,
        path: &str,
        interface: &str,
        member: &str,
    ) -> zbus::Result<Self> {
        let rule = MatchRule::builder()
            .msg_type(Type::Signal)
            .path(path)
            .interface(interface)
            .member(member)
            .build()?;
        let mut stream = MessageStream::for_match_rule(rule, connection, None).await?;
        let (send, waiting) = mpsc::channel(MAX_WAITING);
        let read = async move {
            while let Some(signal) = stream.next().await {
                let _ = send.try_send(signal);
            }
        };
        Ok(Self { waiting, _reader: JoinSet::from_iter([read]) })
    }

    /// The next signal; `None` once the connection has ended.
    pub(super) async fn next(&mut self) -> Option<zbus::Result<Message>> {
        self.waiting.recv().await
    }
}
