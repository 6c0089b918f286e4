//! Makes a machine with a token a node.
//!
//! ```text
//!   new machine                                            controller that gave the token out
//!     TLS: is the authority the one of the token?  ──────▶
//!     version, number of the token, name, address,
//!     public key, proof                            ──────▶ is the token good? is the proof?
//!                                                          uses it up; adds the member; certifies
//!                                                  ◀────── certificate and what a node must know
//! ```
//!
//! The proof is a keyed digest of the request, and of a value that both sides of this one TLS
//! connection know and no other machine does (RFC 9266): a machine between them cannot pass it on, and
//! cannot learn the secret from it. The private key never leaves the new machine.

use std::collections::BTreeMap;
use std::future::Future;
use std::net::SocketAddr;
use std::time::Duration;

use bincode::{Decode, Encode};
use lockstep_base::codec;
use lockstep_base::exit::Exit;
use lockstep_consensus::names;
use lockstep_consensus::tls::{Authority, KeyPair, PublicKey, connect_pinned, sha256};
use lockstep_consensus::types::NodeId;
use ring::hmac;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsStream;

use super::files::{Admission, Files};
use super::token::{self, Admits, Token};
use super::{JOINS, SecurityError, renew};
use crate::host::blocking::may_block;
use crate::host::config::{ControllerAddress, Timers};
use crate::host::fabric::{FrameError, read_frame, write_frame};

/// The versions of this protocol.
const VERSION: u16 = 2;
/// Largest request in bytes.
const MAX_REQUEST: usize = 4 << 10;
/// Largest answer in bytes.
const MAX_ANSWER: usize = 256 << 10;
/// Time limit for making a connection and checking the other side.
const CONNECT_TIME: Duration = Duration::from_secs(10);
/// Time limit for the request of a new machine.
const REQUEST_TIME: Duration = Duration::from_secs(5);
/// Time limit for the answer: a change of the members may need an election first.
const ANSWER_TIME: Duration = Duration::from_secs(30);

/// The request of a new machine.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Request {
    version: u16,
    /// Number of the token.
    token: [u8; 8],
    /// The name for the machine's node.
    node: String,
    /// The address at which others will reach it.
    address: String,
    /// The public half of its key.
    key: [u8; 32],
}

/// A request with its proof.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
struct Proven {
    request: Vec<u8>,
    proof: [u8; 32],
}

/// The cluster's answer to a new machine.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
enum Answer {
    Yes(Box<Welcome>),
    No(String),
}

/// All that a new node must know.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(super) struct Welcome {
    cluster: String,
    /// Number of the controller; `None` for a worker.
    id: Option<NodeId>,
    authority: String,
    authority_key: Option<String>,
    certificate: String,
    until: i64,
    /// All controllers: number, node, address.
    controllers: Vec<(NodeId, String, String)>,
    /// The cluster's timers, as TOML.
    timers: String,
}

/// Why a machine did not become a node.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// The controller cannot be reached.
    #[error("cannot reach the controller at {address}: {error}")]
    Unreachable { address: SocketAddr, error: std::io::Error },
    /// The program that answers is not of the token's cluster, or its certificate is out of date.
    #[error(
        "{address} is not a controller of the token's cluster ({error}): is the token complete? do the \
         clocks agree?"
    )]
    Stranger {
        address: SocketAddr,
        /// The message of TLS.
        error: std::io::Error,
    },
    /// It stopped answering.
    #[error("the controller at {address} did not answer: {reason}")]
    Silent {
        address: SocketAddr,
        /// The sign by which that was noticed.
        reason: String,
    },
    /// The cluster refuses this machine, for this reason.
    #[error("the cluster does not let this machine in: {0}")]
    Refused(String),
    /// This machine's files cannot be used.
    #[error(transparent)]
    Files(#[from] SecurityError),
    /// Something on this machine failed.
    #[error("{0}")]
    Here(String),
}

impl JoinError {
    /// The exit code that says so.
    pub fn exit(&self) -> Exit {
        match self {
            Self::Unreachable { .. } => Exit::Unavailable,
            Self::Stranger { .. } => Exit::Protocol,
            Self::Silent { .. } => Exit::Timeout,
            Self::Refused(_) => Exit::NoPermission,
            Self::Files(error) => error.exit(),
            Self::Here(_) => Exit::Software,
        }
    }
}

/// A machine that became a node, as it must be configured.
#[derive(Clone, Debug, PartialEq)]
pub struct Node {
    /// Name of the cluster.
    pub cluster: String,
    /// Number of its controller; `None` for a worker.
    pub id: Option<NodeId>,
    /// All controllers, this one included.
    pub controllers: Vec<ControllerAddress>,
    /// The cluster's timers.
    pub timers: Timers,
}

/// Joins: what makes this machine a node is in `files` when this returns.
pub async fn join(
    token: &Token,
    node: &str,
    address: SocketAddr,
    files: &Files,
) -> Result<Node, JoinError> {
    files.ensure_new()?;
    let key = KeyPair::generate().map_err(|error| JoinError::Here(error.to_string()))?;
    let at = token.address;
    let connect = async {
        let stream = names::connect(at).await;
        let stream = stream.map_err(|error| JoinError::Unreachable { address: at, error })?;
        let connected = connect_pinned(stream, token.authority, JOINS).await;
        connected.map_err(|error| JoinError::Stranger { address: at, error })
    };
    let connected = tokio::time::timeout(CONNECT_TIME, connect).await;
    let mut stream = connected.unwrap_or_else(|_| {
        let error = std::io::ErrorKind::TimedOut.into();
        Err(JoinError::Unreachable { address: at, error })
    })?;
    let request = Request {
        version: VERSION,
        token: token.number,
        node: node.to_owned(),
        address: address.to_string(),
        key: key.public().0,
    };
    let binding = binding(&stream).map_err(JoinError::Here)?;
    let asked =
        tokio::time::timeout(ANSWER_TIME, ask(&mut stream, &request, &token.secret, &binding));
    let silent = |reason: String| JoinError::Silent { address: at, reason };
    let answered = asked.await.map_err(|_| {
        silent("it took too long; look with `lockstep cluster members` what became of it".into())
    })?;
    let welcome = match answered.map_err(|error| silent(error.to_string()))? {
        Answer::Yes(welcome) => *welcome,
        Answer::No(why) => return Err(JoinError::Refused(why)),
    };
    welcome.move_in(files, &key)
}

impl Welcome {
    /// Writes what makes a machine with this key the node; returns how it must be configured.
    pub(super) fn move_in(self, files: &Files, key: &KeyPair) -> Result<Node, JoinError> {
        files.admit(&Admission {
            authority: &self.authority,
            authority_key: self.authority_key.as_deref(),
            certificate: &self.certificate,
            key: &key.to_pem(),
            until: self.until,
        })?;
        // Before it is relied upon: it may not fit, if the clocks are far apart.
        files.credentials()?;
        self.understand().map_err(JoinError::Here)
    }

    fn understand(self) -> Result<Node, String> {
        let mut controllers = Vec::new();
        for (id, node, address) in self.controllers {
            let address = address.parse();
            let address = address.map_err(|_| format!("controller {id} has no usable address"))?;
            controllers.push(ControllerAddress { id, node, address });
        }
        let timers = toml::from_str(&self.timers);
        Ok(Node {
            cluster: self.cluster,
            id: self.id,
            controllers,
            timers: timers.map_err(|error| format!("the cluster's timers: {error}"))?,
        })
    }
}

async fn ask<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    request: &Request,
    secret: &[u8; 16],
    binding: &[u8; 32],
) -> Result<Answer, FrameError> {
    let request = codec::encode(request);
    let proof = prove(secret, binding, &request);
    write_frame(stream, &codec::encode(&Proven { request, proof })).await?;
    let answer = read_frame(stream, MAX_ANSWER).await?;
    Ok(codec::decode(&answer)?)
}

/// A value that only the two ends of this connection know.
pub(crate) fn binding(stream: &TlsStream<TcpStream>) -> Result<[u8; 32], String> {
    const LABEL: &[u8] = b"EXPORTER-lockstep-join";
    let exported = match stream {
        TlsStream::Client(stream) => {
            stream.get_ref().1.export_keying_material([0; 32], LABEL, None)
        }
        TlsStream::Server(stream) => {
            stream.get_ref().1.export_keying_material([0; 32], LABEL, None)
        }
    };
    exported.map_err(|error| error.to_string())
}

fn proof_key(secret: &[u8; 16]) -> hmac::Key {
    hmac::Key::new(hmac::HMAC_SHA256, secret)
}

fn message(binding: &[u8; 32], request: &[u8]) -> Vec<u8> {
    [&binding[..], &sha256(request)].concat()
}

fn prove(secret: &[u8; 16], binding: &[u8; 32], request: &[u8]) -> [u8; 32] {
    let tag = hmac::sign(&proof_key(secret), &message(binding, request));
    let mut proof = [0; 32];
    proof.copy_from_slice(tag.as_ref());
    proof
}

/// A machine that may become a controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Newcomer {
    /// Name of its node.
    pub node: String,
    /// The address at which others reach it.
    pub address: SocketAddr,
    /// The controller whose place it takes, if it replaces one.
    pub replaces: Option<NodeId>,
}

/// The part of the cluster that letting machines in depends on.
pub trait Members: Send + Sync {
    /// Adds a learner, and returns its new number.
    fn add(&self, newcomer: &Newcomer) -> impl Future<Output = Result<NodeId, String>> + Send;

    /// Makes `key` the only one for a name whose earlier node was removed, or which the new machine `replaces`.
    fn admit(
        &self,
        _node: &str,
        _key: &PublicKey,
        _replaces: bool,
    ) -> impl Future<Output = Result<(), String>> + Send {
        std::future::ready(Ok(()))
    }

    /// Whether a machine with this name takes part in the cluster, and is not about to leave it.
    fn is_online(&self, node: &str) -> impl Future<Output = bool> + Send;

    /// Whether services may still run on a machine of this name, which has to be fenced before they are recovered.
    fn may_run_services(&self, _node: &str) -> impl Future<Output = bool> + Send {
        std::future::ready(false)
    }

    /// The name of a node that differs from this one only in case.
    fn other_spelling(&self, _node: &str) -> impl Future<Output = Option<String>> + Send {
        async { None }
    }

    /// Node and address of each controller, by number.
    fn all(&self) -> BTreeMap<NodeId, (String, String)>;
}

/// The part of a controller that lets machines in.
#[derive(Clone, Debug)]
pub struct Doorkeeper {
    /// Name of the cluster.
    pub cluster: String,
    /// The folder with the authority's certificate and key, and the tokens.
    pub files: Files,
    /// The cluster's timers.
    pub timers: Timers,
}

/// Why a machine was not let in; what the other side is not told is in the log.
#[derive(Debug, thiserror::Error)]
pub enum NotAdmitted {
    /// It does not speak the protocol, or was too slow.
    #[error("it asks for nothing that makes sense: {0}")]
    Malformed(String),
    /// It was told so.
    #[error("refused: {0}")]
    Refused(String),
}

impl Doorkeeper {
    /// Serves one connection to its end. `now` in seconds since the epoch.
    pub async fn attend(
        &self,
        stream: &mut TlsStream<TcpStream>,
        members: &impl Members,
        now: i64,
    ) -> Result<String, NotAdmitted> {
        let binding = binding(stream).map_err(NotAdmitted::Malformed)?;
        self.attend_on(stream, &binding, members, now).await
    }

    async fn attend_on<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        stream: &mut S,
        binding: &[u8; 32],
        members: &impl Members,
        now: i64,
    ) -> Result<String, NotAdmitted> {
        let read = tokio::time::timeout(REQUEST_TIME, read_frame(stream, MAX_REQUEST)).await;
        let bytes = match read {
            Ok(Ok(bytes)) => bytes,
            Ok(Err(error)) => return Err(NotAdmitted::Malformed(error.to_string())),
            Err(_) => return Err(NotAdmitted::Malformed("it said nothing".into())),
        };
        let judged = match self.judge(&bytes, binding, now) {
            Ok((request, record)) => self.admit(&request, &record, members, now).await,
            Err(NotAdmitted::Refused(why)) => Err(why),
            Err(malformed) => return Err(malformed),
        };
        let (answer, outcome) = match judged {
            Ok((node, welcome)) => (Answer::Yes(welcome.into()), Ok(node)),
            Err(why) => (Answer::No(why.clone()), Err(NotAdmitted::Refused(why))),
        };
        let answer = codec::encode(&answer);
        let written = tokio::time::timeout(REQUEST_TIME, write_frame(stream, &answer));
        match written.await {
            Ok(Ok(())) => outcome,
            _ => outcome.and_then(|node| {
                let what = format!("{node} was let in, and did not wait for its certificate");
                Err(NotAdmitted::Malformed(what))
            }),
        }
    }

    /// Whether the request comes from a machine that has the token.
    fn judge(
        &self,
        bytes: &[u8],
        binding: &[u8; 32],
        now: i64,
    ) -> Result<(Request, token::TokenRecord), NotAdmitted> {
        let malformed = |error: codec::CodecError| NotAdmitted::Malformed(error.to_string());
        // One answer for all: who guesses learns nothing.
        let unknown = || {
            NotAdmitted::Refused(
                "the token is unknown here, was used already, or is out of date".into(),
            )
        };
        let Proven { request, proof } = codec::decode(bytes).map_err(malformed)?;
        let bytes = request;
        // The version comes first, whatever else a later one says.
        let (version, _) =
            bincode::decode_from_slice::<u16, _>(&bytes, bincode::config::standard())
                .map_err(|error| NotAdmitted::Malformed(error.to_string()))?;
        if version != VERSION {
            return Err(NotAdmitted::Refused(format!(
                "it asks in version {version}, the cluster speaks {VERSION}: install the same release"
            )));
        }
        let request: Request = codec::decode(&bytes).map_err(malformed)?;
        let record = token::look_up(&self.files, &request.token, now).map_err(|error| {
            tracing::error!(%error, "cannot look a join token up");
            unknown()
        })?;
        let record = record.ok_or_else(unknown)?;
        let secret = record.secret().ok_or_else(unknown)?;
        hmac::verify(&proof_key(&secret), &message(binding, &bytes), &proof)
            .map_err(|_| unknown())?;
        Ok((request, record))
    }

    /// Uses the token up, adds the member, makes its certificate.
    async fn admit(
        &self,
        request: &Request,
        record: &token::TokenRecord,
        members: &impl Members,
        now: i64,
    ) -> Result<(String, Welcome), String> {
        let node = request.node.clone();
        if !crate::host::config::is_host_name(&node) {
            return Err("a node's name has 1 to 128 letters, digits, '.', '_' and '-'".into());
        }
        let address: SocketAddr = request.address.parse().map_err(|_| {
            let address: String = request.address.chars().take(64).collect();
            format!("'{address}' is not an address of the form IP:PORT")
        })?;
        if address.port() == 0 || address.ip().is_unspecified() {
            return Err(format!("{address} is not an address that others can connect to"));
        }
        // Two machines with one name would be one node to the cluster, and run its services twice.
        if members.is_online(&node).await {
            return Err(format!(
                "a machine that is called '{node}' is in the cluster and online: give this one another \
                 name with `--node`, or stop the other one first"
            ));
        }
        if let Some(other) = members.other_spelling(&node).await {
            return Err(format!(
                "'{node}' differs from the node '{other}' only in case: join as '{other}', or give this machine \
                 another name with `--node`"
            ));
        }
        if members.may_run_services(&node).await {
            return Err(format!(
                "services may still run on the machine that was called '{node}': if it is off, run `lockstep node \
                 confirm-down {node}` first. Otherwise give this one another name with `--node`"
            ));
        }
        // A controller speaks for the node of its name, even if it is a witness or is stopped.
        let has_controller = members.all().values().any(|(name, _)| *name == node);
        if matches!(record.admits, Admits::Worker) && has_controller {
            return Err(format!(
                "a controller or witness is called '{node}': give this worker another name with `--node`, or run \
                 `lockstep cluster remove {node}` first"
            ));
        }
        let failed = |error: &dyn std::fmt::Display| {
            tracing::error!(%error, node, "cannot let a node in");
            "the controller cannot use its files: see its log".to_owned()
        };
        let authority = self.files.authority(&self.cluster).map_err(|error| failed(&error))?;
        if !may_block(|| token::use_up(&self.files, &request.token))
            .map_err(|error| failed(&error))?
        {
            return Err("the token was used already".into());
        }
        let used_up = |why: String| format!("{why} (the token is used up: make another)");
        let id = match record.admits {
            Admits::Worker => None,
            Admits::Controller => {
                let replaces = record.replaces;
                let newcomer = Newcomer { node: node.clone(), address, replaces };
                Some(members.add(&newcomer).await.map_err(used_up)?)
            }
        };
        let key = PublicKey(request.key);
        members.admit(&node, &key, record.replaces.is_some()).await.map_err(used_up)?;
        let mut all = members.all();
        if let Some(id) = id {
            // It may be in the log and not in force here yet; and so may the removal of the one
            // whose place it takes.
            all.retain(|other, _| Some(*other) != record.replaces);
            all.entry(id).or_insert_with(|| (node.clone(), address.to_string()));
        }
        let welcome = self.welcome(&authority, (&node, id), &key, all, now);
        let welcome = welcome.map_err(|error| failed(&error))?;
        Ok((node, welcome))
    }

    /// Makes a new certificate for a worker that has proved its name. Logs why it cannot.
    pub(crate) async fn renew_worker(
        &self,
        node: &str,
        key: PublicKey,
        now: i64,
    ) -> Option<(String, i64)> {
        let (cluster, name) = (self.cluster.clone(), node.to_owned());
        self.files
            .aside(move |files| {
                renew::certify(&files.authority(&cluster)?, files, &name, None, &key, now)
            })
            .await
            .inspect(|(_, until)| tracing::info!(node, until, "renewed a worker's certificate"))
            .inspect_err(
                |error| tracing::error!(node, %error, "cannot renew a worker's certificate"),
            )
            .ok()
    }

    /// The answer to a node that is let in. `id` is its number if it is a controller, `all` has all
    /// controllers.
    pub(super) fn welcome(
        &self,
        authority: &Authority,
        (node, id): (&str, Option<NodeId>),
        key: &PublicKey,
        all: BTreeMap<NodeId, (String, String)>,
        now: i64,
    ) -> Result<Welcome, String> {
        let certified = renew::certify(authority, &self.files, node, id, key, now);
        let (certificate, until) = certified.map_err(|error| error.to_string())?;
        Ok(Welcome {
            cluster: self.cluster.clone(),
            id,
            authority: self.files.keyring().map_err(|error| error.to_string())?.trusted(),
            authority_key: id.map(|_| authority.key_pem().to_owned()),
            certificate,
            until,
            controllers: all.into_iter().map(|(id, (node, address))| (id, node, address)).collect(),
            timers: toml::to_string(&self.timers).map_err(|error| error.to_string())?,
        })
    }
}

#[cfg(test)]
#[path = "join_tests.rs"]
mod tests;
