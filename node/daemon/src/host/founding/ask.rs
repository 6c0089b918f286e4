//! Asks a member how this machine becomes one, and answers such questions.
//!
//! Both sides prove that they have the cluster's secret, with a keyed digest over their message and a value that only the
//! two ends of this TLS connection know. So neither needs a certificate of the other's authority.

use std::net::SocketAddr;
use std::time::Duration;

use bincode::{Decode, Encode};
use lockstep_base::codec;
use lockstep_consensus::names;
use lockstep_consensus::tls::{Protocol, connect_unverified, sha256};
use ring::hmac;
use tokio::net::TcpStream;
use tokio_rustls::TlsStream;

use super::admission::{Answer, Past};
use super::secret::SharedSecret;
use crate::host::fabric::{read_frame, write_frame};
use crate::host::security::join::binding;

/// Machines that are not members yet.
pub const ADMISSIONS: Protocol = Protocol { name: "lockstep-admission", anonymous: true };

/// Version of the messages.
const VERSION: u16 = 1;
/// Largest question in bytes.
const MAX_QUESTION: usize = 4 << 10;
/// Largest answer in bytes.
const MAX_ANSWER: usize = 64 << 10;
/// Time limit for one question with its answer.
const TIME: Duration = Duration::from_secs(3);

/// The sender of a message: a digest of one side is useless to the other.
#[derive(Clone, Copy)]
enum Side {
    Asking = 1,
    Answering = 2,
}

/// Asks how to become a member.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Question {
    version: u16,
    /// Name of the cluster.
    pub cluster: String,
    /// Name of the machine's node.
    pub node: String,
    /// Whether the machine has been a member before, and has lost its data or given it up.
    pub was_member: bool,
}

impl Question {
    /// The question of a machine.
    pub fn new(cluster: &str, node: &str, past: Past) -> Self {
        let was_member = past == Past::Member;
        Self { version: VERSION, cluster: cluster.to_owned(), node: node.to_owned(), was_member }
    }
}

#[derive(Encode, Decode)]
struct Proven {
    message: Vec<u8>,
    proof: [u8; 32],
}

/// Why a question has no answer.
#[derive(Debug, thiserror::Error)]
pub enum AskError {
    /// No member listens there.
    #[error("{0}")]
    Unreachable(std::io::Error),
    /// The other side does not have the same secret.
    #[error("it has another authkey")]
    OtherSecret,
    /// It is not Lockstep, or another version of it.
    #[error("it does not answer as a member does: {0}")]
    Malformed(String),
}

fn malformed(error: impl std::fmt::Display) -> AskError {
    AskError::Malformed(error.to_string())
}

/// The connection between two machines, and the key for their proofs.
struct Channel<'s> {
    stream: &'s mut TlsStream<TcpStream>,
    binding: [u8; 32],
    key: hmac::Key,
}

impl<'s> Channel<'s> {
    fn new(stream: &'s mut TlsStream<TcpStream>, secret: &SharedSecret) -> Result<Self, AskError> {
        let binding = binding(stream).map_err(malformed)?;
        let key = hmac::Key::new(hmac::HMAC_SHA256, &secret.proof_key());
        Ok(Self { stream, binding, key })
    }

    fn proven(&self, side: Side, message: &[u8]) -> Vec<u8> {
        [&self.binding[..], &[side as u8], &sha256(message)].concat()
    }

    async fn send<T: Encode>(&mut self, side: Side, message: &T) -> Result<(), AskError> {
        let message = codec::encode(message);
        let mut proof = [0; 32];
        proof.copy_from_slice(hmac::sign(&self.key, &self.proven(side, &message)).as_ref());
        let frame = codec::encode(&Proven { message, proof });
        write_frame(self.stream, &frame).await.map_err(malformed)
    }

    async fn receive<T: Decode<()>>(&mut self, side: Side, limit: usize) -> Result<T, AskError> {
        let frame = read_frame(self.stream, limit).await.map_err(malformed)?;
        let Proven { message, proof } = codec::decode(&frame).map_err(malformed)?;
        hmac::verify(&self.key, &self.proven(side, &message), &proof)
            .map_err(|_| AskError::OtherSecret)?;
        codec::decode(&message).map_err(malformed)
    }
}

/// Asks the member at this address.
///
/// # Errors
/// If no member with this secret answers in time.
pub async fn ask(
    address: SocketAddr,
    secret: &SharedSecret,
    question: &Question,
) -> Result<Answer, AskError> {
    let asked = async {
        let stream = names::connect(address).await.map_err(AskError::Unreachable)?;
        let mut stream = connect_unverified(stream, ADMISSIONS).await.map_err(malformed)?;
        let mut channel = Channel::new(&mut stream, secret)?;
        channel.send(Side::Asking, question).await?;
        channel.receive(Side::Answering, MAX_ANSWER).await
    };
    let late = |_| AskError::Unreachable(std::io::ErrorKind::TimedOut.into());
    tokio::time::timeout(TIME, asked).await.map_err(late)?
}

/// Asks the members at all of these addresses at once.
pub async fn ask_all(
    addresses: &[SocketAddr],
    secret: &SharedSecret,
    question: &Question,
) -> Vec<(SocketAddr, Result<Answer, AskError>)> {
    let asked =
        addresses.iter().map(async |address| (*address, ask(*address, secret, question).await));
    futures_util::future::join_all(asked).await
}

/// Serves one connection: reads the question, and sends what `answer` makes of it.
///
/// # Errors
/// If the other side does not have the secret, or asks for nothing that makes sense.
pub async fn serve(
    stream: &mut TlsStream<TcpStream>,
    secret: &SharedSecret,
    answer: impl AsyncFnOnce(&Question) -> Answer,
) -> Result<Question, AskError> {
    let served = async {
        let mut channel = Channel::new(stream, secret)?;
        let question: Question = channel.receive(Side::Asking, MAX_QUESTION).await?;
        if question.version != VERSION {
            let reason = format!("it speaks version {VERSION}: install the same release");
            channel.send(Side::Answering, &Answer::Wait { reason }).await?;
            return Err(malformed(format!("it speaks version {}", question.version)));
        }
        let answer = answer(&question).await;
        channel.send(Side::Answering, &answer).await?;
        Ok(question)
    };
    let late = |_| malformed("it said nothing");
    tokio::time::timeout(TIME, served).await.map_err(late)?
}
