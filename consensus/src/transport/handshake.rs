//! The greeting on every connection, after TLS has authenticated both sides. The client sends [`Hello`]. The server
//! compares it with the certificate, and answers with [`Frame::Welcome`] or a reason. Both then send the
//! id of their process, so that connections of an earlier process can be recognised that were never closed.

use thiserror::Error;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};

use super::Shared;
use super::frame::{self, Frame, FrameError, Hello, MAX_GREETING_BYTES, Refusal};
use crate::types::{MAX_CLUSTER_ID_BYTES, NodeId};

/// The oldest and the newest protocol version that this program speaks.
pub const VERSIONS: (u16, u16) = (3, 3);

/// Why a connection was not established.
#[derive(Debug, Error)]
pub(super) enum HandshakeError {
    /// It does not speak the protocol.
    #[error("not a peer: {0}")]
    NotAPeer(String),
    /// It was refused, and told why.
    #[error("{0}")]
    Refused(Refusal),
    /// It hung up.
    #[error(transparent)]
    Io(#[from] std::io::Error),
    /// There was no answer, and meanwhile the peer connected to this member.
    #[error("it called meanwhile")]
    Called,
}

/// A peer that has introduced itself.
#[derive(Debug)]
pub(super) struct Caller {
    pub(super) id: NodeId,
    /// The address on which it listens.
    pub(super) address: String,
    /// The number of its process.
    pub(super) process: u64,
}

fn not_a_peer(error: FrameError) -> HandshakeError {
    match error {
        FrameError::Io(error) => HandshakeError::Io(error),
        error => HandshakeError::NotAPeer(error.to_string()),
    }
}

/// The dialling side. Returns which process answered.
pub(super) async fn introduce<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    shared: &Shared,
    to: NodeId,
) -> Result<u64, HandshakeError> {
    let config = &shared.config;
    let hello = Hello {
        versions: config.versions,
        cluster_id: config.cluster_id.clone(),
        from: config.node_id,
        to,
        address: config.address.clone(),
        folder: shared.folders.own(),
    };
    frame::write(stream, &Frame::Hello(hello)).await?;
    stream.flush().await?;
    let answer = frame::read(stream, MAX_GREETING_BYTES).await;
    match answer.map_err(not_a_peer)? {
        Frame::Welcome { version, folder } => {
            if !(config.versions.0..=config.versions.1).contains(&version) {
                let what = format!("it chose protocol version {version}");
                return Err(HandshakeError::NotAPeer(what));
            }
            if !shared.folders.is_the_same(to, folder) {
                let what = "its data folder is not the one that it had".into();
                return Err(HandshakeError::NotAPeer(what));
            }
            let answered = hear_process(stream).await?;
            say_process(stream, shared).await?;
            Ok(answered)
        }
        Frame::Refused(refusal) => Err(HandshakeError::Refused(refusal)),
        _ => Err(HandshakeError::NotAPeer("it did not answer the introduction".into())),
    }
}

async fn say_process<S: AsyncWrite + Unpin>(
    stream: &mut S,
    shared: &Shared,
) -> Result<(), HandshakeError> {
    let number = shared.config.process;
    frame::write(stream, &Frame::Process { number }).await?;
    Ok(stream.flush().await?)
}

async fn hear_process<S: AsyncRead + Unpin>(stream: &mut S) -> Result<u64, HandshakeError> {
    let said = frame::read(stream, MAX_GREETING_BYTES).await;
    match said.map_err(not_a_peer)? {
        Frame::Process { number } => Ok(number),
        _ => Err(HandshakeError::NotAPeer("it did not say which process it is".into())),
    }
}

/// The listening side. `is_called` says whether the certificate is that of a member.
pub(super) async fn receive<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    shared: &Shared,
    is_called: impl Fn(&S, NodeId) -> bool,
) -> Result<Caller, HandshakeError> {
    let greeting = frame::read(stream, MAX_GREETING_BYTES).await;
    let Frame::Hello(hello) = greeting.map_err(not_a_peer)? else {
        return Err(HandshakeError::NotAPeer("it did not introduce itself".into()));
    };
    if hello.cluster_id.len() > MAX_CLUSTER_ID_BYTES || hello.from == 0 {
        return Err(HandshakeError::NotAPeer("its introduction makes no sense".into()));
    }
    if !is_called(stream, hello.from) {
        let what = format!("its certificate is not that of member {}", hello.from);
        return Err(HandshakeError::NotAPeer(what));
    }
    match judge(&hello, shared) {
        Ok(version) => {
            let folder = shared.folders.own();
            frame::write(stream, &Frame::Welcome { version, folder }).await?;
            stream.flush().await?;
            say_process(stream, shared).await?;
            let process = hear_process(stream).await?;
            Ok(Caller { id: hello.from, address: hello.address, process })
        }
        Err(refusal) => {
            frame::write(stream, &Frame::Refused(refusal.clone())).await?;
            stream.flush().await?;
            Err(HandshakeError::Refused(refusal))
        }
    }
}

/// The version to speak, or why not.
fn judge(hello: &Hello, shared: &Shared) -> Result<u16, Refusal> {
    let config = &shared.config;
    if hello.cluster_id != config.cluster_id {
        return Err(Refusal::OtherCluster { cluster_id: config.cluster_id.clone() });
    }
    let node_id = config.node_id;
    if hello.to != node_id {
        return Err(Refusal::OtherNode { node_id });
    }
    if hello.from == node_id {
        return Err(Refusal::SameNode);
    }
    if shared.roster.borrow().has_removed(hello.from) {
        return Err(Refusal::Removed);
    }
    let versions = config.versions;
    let newest = hello.versions.1.min(versions.1);
    if newest < hello.versions.0.max(versions.0) {
        return Err(Refusal::Version { versions });
    }
    if !shared.folders.is_the_same(hello.from, hello.folder) {
        return Err(Refusal::OtherFolder { node_id });
    }
    Ok(newest)
}
