//! A connection as two queues, with a heartbeat.

use std::sync::LazyLock;
use std::time::Duration;

use bincode::{Decode, Encode};
use lockstep_base::clock::Clock;
use lockstep_base::codec;
use lockstep_consensus::transport::Attentive;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::mpsc;

use super::frame::{self, FrameError};

/// Maximum length of a message in bytes: the largest CIB that can be replicated.
const MAX_MESSAGE: usize = 40 << 20;
/// Number of messages that may be queued in each direction.
const QUEUE: usize = 1024;

/// The timers of a connection.
#[derive(Clone, Copy, Debug)]
pub struct Heartbeat {
    /// Interval of heartbeats.
    pub every: Duration,
    /// The connection ends after this time without any message.
    pub silence: Duration,
}

/// An established connection. It has ended when [`Link::receive`] returns `None`. Dropping it ends
/// it.
#[derive(Debug)]
pub struct Link<Out, In> {
    /// Messages to send. The queue is full if the peer does not keep up.
    pub send: mpsc::Sender<Out>,
    /// Received messages.
    pub receive: mpsc::Receiver<In>,
}

impl<Out, In> Link<Out, In>
where
    Out: Encode + Send + Sync + 'static,
    In: Decode<()> + Send + 'static,
{
    /// Takes over a connection after its greeting.
    pub fn new<S>(stream: S, heartbeat: Heartbeat) -> Self
    where
        S: AsyncRead + AsyncWrite + Send + 'static,
    {
        let (source, target) = tokio::io::split(stream);
        // A long message may take longer, as long as data keeps arriving.
        let source = Attentive::new(source, heartbeat.silence);
        let (send, outgoing) = mpsc::channel(QUEUE);
        let (incoming, receive) = mpsc::channel(QUEUE);
        tokio::spawn(async move {
            // When one direction ends, so does the other.
            let ended = tokio::select! {
                ended = read_all::<In>(source, &incoming) => ended,
                ended = write_all(target, outgoing, heartbeat.every) => ended,
                () = incoming.closed() => Ok(()),
            };
            if let Err(error) = ended {
                tracing::debug!(%error, "a connection ended");
            }
        });
        Self { send, receive }
    }
}

async fn read_all<In: Decode<()>>(
    mut source: impl AsyncRead + Unpin,
    incoming: &mpsc::Sender<In>,
) -> Result<(), FrameError> {
    loop {
        let bytes = frame::read(&mut source, MAX_MESSAGE).await?;
        if !bytes.is_empty() && incoming.send(codec::decode(&bytes)?).await.is_err() {
            return Ok(());
        }
    }
}

async fn write_all<Out: Encode>(
    mut target: impl AsyncWrite + Unpin,
    mut outgoing: mpsc::Receiver<Out>,
    every: Duration,
) -> Result<(), FrameError> {
    loop {
        let payload = match tokio::time::timeout(until_next_beat(every), outgoing.recv()).await {
            Ok(Some(message)) => codec::encode(&message),
            Ok(None) => return Ok(()),
            Err(_) => Vec::new(),
        };
        frame::write(&mut target, &payload).await?;
    }
}

/// The time until the next heartbeat, at most `every`. All connections of a process beat at the same moments, because
/// waking up costs more than sending.
fn until_next_beat(every: Duration) -> Duration {
    static CLOCK: LazyLock<Clock> = LazyLock::new(Clock::start);
    let since_last = CLOCK.elapsed().as_micros().checked_rem(every.as_micros()).unwrap_or(0);
    every.saturating_sub(Duration::from_micros(since_last as u64))
}
