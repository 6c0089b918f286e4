//! The protocol by which controllers request each other's part of a report.
//!
//! It uses the cluster's port. The client must show a controller's certificate, and gets one
//! [`Part`] per frame. An empty frame ends the report.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use lockstep_base::codec;
use lockstep_consensus::names;
use lockstep_consensus::tls::port::{Accepted, Connections};
use lockstep_consensus::tls::{ANY_MEMBER, Credentials, Protocol, is_called};
use lockstep_consensus::transport::RejectedConnections;
use serde::{Deserialize, Serialize};
use tokio::net::TcpStream;
use tokio::sync::{Semaphore, mpsc};
use tokio_rustls::TlsStream;

use super::{Part, Scope, Take, gather};
use crate::host::config::Config;
use crate::host::fabric::{read_frame, write_frame};
use crate::host::security::node_name;
use crate::server::driver::{CoreHandle, Membership};
use crate::server::http;

/// The name of the protocol.
pub(crate) const REPORTS: Protocol = Protocol { name: "lockstep-report", anonymous: false };

/// Maximum length of a request, in bytes.
const MAX_REQUEST: usize = 4 << 10;
/// Maximum length of a part, in bytes.
const MAX_PART: usize = 64 << 20;
/// Number of reports made at the same time: they cost memory and time.
const AT_ONCE: usize = 2;
/// Number of parts that may wait to be sent.
const AHEAD: usize = 2;
/// Time limit for a connection and its request.
const CONNECT_TIME: Duration = Duration::from_secs(5);
/// Time limit for each part.
const PAUSE: Duration = Duration::from_secs(60);

/// A request. Later versions may add fields.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Request {
    /// Whether to include what all controllers share.
    shared: bool,
}

/// Serves this controller's part of reports.
#[derive(Clone)]
pub(crate) struct Source {
    pub(crate) config: Config,
    pub(crate) core: CoreHandle,
    pub(crate) membership: Membership,
}

/// Serves requests without end.
pub(crate) async fn serve(
    mut connections: Connections,
    source: Source,
    rejected: Arc<RejectedConnections>,
) {
    let room = Arc::new(Semaphore::new(AT_ONCE));
    while let Ok(permit) = Arc::clone(&room).acquire_owned().await {
        let Some(Accepted { stream, from, .. }) = connections.recv().await else {
            return;
        };
        let (source, rejected) = (source.clone(), rejected.clone());
        tokio::spawn(async move {
            if !is_called(&stream, ANY_MEMBER) {
                rejected.count(&from.to_string(), "requested a report, but is not a controller");
            } else if let Err(error) = hand_in(stream, source).await {
                tracing::warn!(%from, %error, "cannot send this machine's part of a report");
            }
            drop(permit);
        });
    }
}

async fn hand_in(mut stream: TlsStream<TcpStream>, source: Source) -> io::Result<()> {
    let request = within(CONNECT_TIME, read_frame(&mut stream, MAX_REQUEST)).await?;
    let Request { shared } = serde_json::from_slice(&request).map_err(io::Error::other)?;
    let scope = if shared { Scope::All } else { Scope::Machine };
    let (parts, mut made) = mpsc::channel::<Part>(AHEAD);
    let runtime = tokio::runtime::Handle::current();
    let gathering = tokio::task::spawn_blocking(move || {
        let Source { config, core, membership } = source;
        let ask = |path: &str| runtime.block_on(http::told(&core, &membership, path));
        let mut take = |part| {
            let sent = parts.blocking_send(part);
            sent.map_err(|_| io::Error::from(io::ErrorKind::BrokenPipe))
        };
        gather(&config, scope, &ask, &mut take)
    });
    while let Some(part) = made.recv().await {
        within(PAUSE, write_frame(&mut stream, &codec::encode(&part))).await?;
    }
    gathering.await.map_err(io::Error::other)??;
    within(PAUSE, write_frame(&mut stream, &[])).await
}

async fn within<T, E: Into<io::Error>>(
    time: Duration,
    work: impl Future<Output = Result<T, E>>,
) -> io::Result<T> {
    match tokio::time::timeout(time, work).await {
        Ok(done) => done.map_err(Into::into),
        Err(_) => Err(io::ErrorKind::TimedOut.into()),
    }
}

/// Why another controller's part is missing or incomplete.
#[derive(Debug)]
pub enum Missing {
    /// The other controller did not send it.
    There(String),
    /// It could not be stored here.
    Here(io::Error),
}

/// Fetches another node's part from its controller.
pub async fn fetch(
    credentials: &Credentials,
    (node, address): (&str, SocketAddr),
    scope: Scope,
    take: &mut Take<'_>,
) -> Result<(), Missing> {
    let there = |error: io::Error| Missing::There(said(&error));
    let connect = async {
        let stream = names::connect(address).await?;
        credentials.connect(stream, &node_name(node), REPORTS).await
    };
    let mut stream = within(CONNECT_TIME, connect).await.map_err(there)?;
    let shared = scope == Scope::All;
    let request = serde_json::to_vec(&Request { shared }).unwrap_or_default();
    let sent = within(CONNECT_TIME, write_frame(&mut stream, &request));
    sent.await.map_err(there)?;
    loop {
        let frame = within(PAUSE, read_frame(&mut stream, MAX_PART)).await;
        let frame = frame.map_err(there)?;
        if frame.is_empty() {
            return Ok(());
        }
        let part: Part = codec::decode(&frame).map_err(|error| there(io::Error::other(error)))?;
        if part.is_in_place() {
            take(part).map_err(Missing::Here)?;
        }
    }
}

/// Describes an error.
fn said(error: &io::Error) -> String {
    let text = error.to_string();
    match error.kind() {
        io::ErrorKind::TimedOut => "it does not answer".to_owned(),
        io::ErrorKind::UnexpectedEof => "it closed the connection".to_owned(),
        // The TLS alert for a protocol that the server does not know.
        _ if text.contains("NoApplicationProtocol") => {
            "its version of Lockstep cannot write reports".to_owned()
        }
        _ => text,
    }
}
