//! Connections between controllers and executors.
//!
//! They use mutual TLS ([`crate::host::security`]). Executors connect to every controller, and
//! controllers to each other, because a follower forwards requests to the leader. A connection
//! begins with a preface and a greeting, which must name the same cluster and node as the
//! certificate; otherwise the connection is closed and counted. Then both sides send messages with
//! a length prefix. An empty frame is a heartbeat, and silence ends the connection.

pub mod address_book;
mod frame;
mod link;
pub(crate) mod peer_request;
pub(crate) mod source;
#[cfg(test)]
mod tests;

use std::time::Duration;

use bincode::{Decode, Encode};
use lockstep_consensus::types::{MembersChange, NodeId};
use tokio::io::{AsyncRead, AsyncWrite};

pub use frame::FrameError;
pub(crate) use frame::{read as read_frame, write as write_frame};
pub use link::{Heartbeat, Link};

pub use crate::api::types::Answer;
use lockstep_base::codec;
use lockstep_model::orders::tenure::Tenure;
use lockstep_model::orders::{FromExecutor, ToExecutor};

/// Version of preface, greeting and messages.
const VERSION: u8 = 1;
/// The first bytes of every connection.
const PREFACE: [u8; 8] = [b'L', b'S', b'N', b'O', b'D', b'E', 0, VERSION];
/// Maximum size of a greeting, in bytes.
const MAX_GREETING: usize = 4 << 10;
/// Time limit for a greeting.
const GREETING_TIME: Duration = Duration::from_secs(3);

/// The client's greeting.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Hello {
    /// The name of its cluster.
    pub cluster: String,
    pub greeter: Greeter,
}

/// The kinds of clients.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Greeter {
    /// Never sent. It keeps the numbers of the other variants, by which a controller recognises machines that await their upgrade.
    Unused,
    /// Another controller of the cluster.
    Controller { id: u64 },
    /// A node's executor.
    Executor {
        node: String,
        /// The id of its journal.
        journal: u64,
        /// The id of its process.
        incarnation: u64,
        /// The last report that it knows to be committed.
        acknowledged: u64,
        tenure: Tenure,
    },
}

/// The answer to a greeting.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Welcome {
    /// The connection is accepted.
    Yes {
        /// The controller that answers.
        controller: u64,
    },
    /// The connection is refused, for this reason.
    No(String),
    /// The executor's node was removed from the cluster.
    Removed,
}

/// Messages to a controller.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ToController {
    /// From an executor: a report or other news.
    Executor(FromExecutor),
    /// From another controller: propose this entry to the group.
    Propose {
        /// Id for the answer.
        number: u64,
        /// An encoded log entry.
        entry: Vec<u8>,
    },
    /// From another controller: carry out this request that concerns the group.
    Group {
        /// Id for the answer.
        number: u64,
        request: GroupRequest,
    },
    /// From a worker whose certificate is about to expire: certify this public key.
    Renew {
        /// The public key.
        key: [u8; 32],
    },
    /// From an executor: a request of an agent.
    Ask {
        /// Id for the answer.
        number: u64,
        asked: Asked,
    },
}

/// A request to the API on behalf of an agent, or an encoded `PeerRequest`.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Asked {
    /// Whether the request changes something (`POST`) or only reads (`GET`).
    pub change: bool,
    /// Path and query.
    pub path: String,
    /// The body of the request.
    pub body: Vec<u8>,
}

/// Requests about the group that only the leader can carry out.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum GroupRequest {
    /// Change its members.
    Change(MembersChange),
    /// Transfer leadership to this controller.
    Transfer(NodeId),
}

/// Messages from a controller.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum FromController {
    /// To an executor: an order or another request.
    Executor(ToExecutor),
    /// To another controller: the result of its proposal.
    Proposed {
        /// The id of the proposal.
        number: u64,
        /// Why it was not added to the log or not carried out.
        refused: Option<String>,
        /// Whether another attempt would fail, too.
        is_final: bool,
    },
    /// To an executor: the addresses of all controllers, at first and after each change.
    Controllers(Vec<String>),
    /// To a worker: its new certificate.
    Renewed {
        /// The certificate in PEM format.
        certificate: String,
        /// End of its validity, in seconds since the epoch.
        until: i64,
    },
    /// To an executor: the answer to an agent's request.
    Answered {
        /// The id of the request.
        number: u64,
        answer: Answer,
    },
}

/// Why a connection could not be established.
#[derive(Debug, thiserror::Error)]
pub enum GreetingError {
    /// The network failed.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// The peer's certificate belongs to another node.
    #[error("peer certificate does not match node {0}")]
    CertificateMismatch(String),
    /// The peer speaks another protocol.
    #[error("the peer does not speak Lockstep's protocol")]
    Stranger,
    /// The peer runs an incompatible version.
    #[error("the peer speaks version {0} of the protocol, and this program version {VERSION}")]
    Version(u8),
    /// The peer refused the connection.
    #[error("refused: {0}")]
    Refused(String),
    /// The cluster has removed this node.
    #[error("this node was removed from the cluster")]
    Removed,
    /// The greeting timed out.
    #[error("the peer did not send its greeting in time")]
    Slow,
}

/// Greets a controller.
pub async fn greet<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    hello: &Hello,
) -> Result<u64, GreetingError> {
    in_time(async {
        frame::write_raw(stream, &PREFACE).await?;
        frame::write(stream, &codec::encode(hello)).await?;
        read_preface(stream).await?;
        let bytes = frame::read(stream, MAX_GREETING).await?;
        match codec::decode(&bytes).map_err(|_| GreetingError::Stranger)? {
            Welcome::Yes { controller } => Ok(controller),
            Welcome::No(why) => Err(GreetingError::Refused(why)),
            Welcome::Removed => Err(GreetingError::Removed),
        }
    })
    .await
}

/// Reads a client's greeting; the caller answers with [`welcome`].
pub async fn hear<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
) -> Result<Hello, GreetingError> {
    in_time(async {
        read_preface(stream).await?;
        let bytes = frame::read(stream, MAX_GREETING).await?;
        codec::decode(&bytes).map_err(|_| GreetingError::Stranger)
    })
    .await
}

/// Answers a greeting.
pub async fn welcome<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    answer: &Welcome,
) -> Result<(), GreetingError> {
    in_time(async {
        frame::write_raw(stream, &PREFACE).await?;
        frame::write(stream, &codec::encode(answer)).await?;
        Ok(())
    })
    .await
}

async fn read_preface<S: AsyncRead + Unpin>(stream: &mut S) -> Result<(), GreetingError> {
    let preface: [u8; 8] = frame::read_raw(stream).await?;
    match preface.split_last() {
        Some((&VERSION, name)) if *name == PREFACE[..7] => Ok(()),
        Some((version, name)) if *name == PREFACE[..7] => Err(GreetingError::Version(*version)),
        _ => Err(GreetingError::Stranger),
    }
}

async fn in_time<T>(
    work: impl Future<Output = Result<T, GreetingError>>,
) -> Result<T, GreetingError> {
    tokio::time::timeout(GREETING_TIME, work).await.unwrap_or(Err(GreetingError::Slow))
}
