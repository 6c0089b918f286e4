//! Renews the certificate of a worker that cannot connect with it any more.
//!
//! ```text
//!   worker                                               controller
//!     TLS, without a certificate                 ──────▶
//!     name, old certificate, signature           ──────▶ did a trusted authority issue it, for this name?
//!                                                        has its key signed? is that machine still the node?
//!                                                ◀────── a new certificate for the same key
//! ```
//!
//! TLS itself never accepts an expired certificate, so such a certificate opens no other protocol. The signature covers
//! a value that only the two ends of this connection know.

use std::io;
use std::time::Duration;

use bincode::{Decode, Encode};
use lockstep_base::clock::date_and_time;
use lockstep_base::codec;
use lockstep_consensus::tls::{Certificate, Credentials, Protocol, PublicKey};
use tokio::net::TcpStream;
use tokio_rustls::TlsStream;

use super::files::{Files, until_of};
use super::join::binding;
use super::keyring::Part;
use super::node_name;
use crate::host::fabric::{read_frame, write_frame};

/// Workers whose certificate has expired.
pub(crate) const RENEWALS: Protocol = Protocol { name: "lockstep-renewal", anonymous: true };
/// Time limit for a whole exchange.
pub(crate) const EXCHANGE_TIME: Duration = Duration::from_secs(10);
/// Largest message in bytes.
const MAX_MESSAGE: usize = 8 << 10;

#[derive(Encode, Decode)]
struct Request {
    node: String,
    /// The content of `node.pem`.
    certificate: String,
    signature: Vec<u8>,
}

/// A controller's answer.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) enum Verdict {
    Renewed {
        certificate: String,
        until: i64,
    },
    /// The node was removed or replaced.
    Removed,
    /// The worker may try again.
    Refused(String),
}

/// A machine that has the key of a certificate which the cluster has issued at some time.
#[derive(Debug)]
pub(crate) struct Claim {
    pub(crate) node: String,
    pub(crate) key: PublicKey,
    /// The end of the certificate's validity, as the machine states it. Only for messages.
    pub(crate) until: i64,
}

/// `expired on 2026-03-01 14:05:09`.
pub(crate) fn expired_on(until: i64) -> String {
    format!("expired on {}", date_and_time(until))
}

/// The steps by which a worker joins again.
pub(crate) fn how_to_join_again(node: &str) -> String {
    format!(
        "to join again, run `lockstep cluster token --worker` on a controller. On {node}, stop Lockstep, move its data \
         folder and configuration file away, and run `lockstep cluster join -`"
    )
}

/// Asks the controller at the other end of `stream` for a new certificate.
pub(crate) async fn ask(
    stream: TcpStream,
    node: &str,
    files: &Files,
    credentials: &Credentials,
) -> io::Result<Verdict> {
    let mut stream = credentials.connect_anonymously(stream, RENEWALS).await?;
    let key = files.key().map_err(io::Error::other)?;
    let request = Request {
        node: node.to_owned(),
        certificate: files.part(Part::Node).map_err(io::Error::other)?,
        signature: key.sign(&challenge(&stream)?).map_err(io::Error::other)?,
    };
    write_frame(&mut stream, &codec::encode(&request)).await?;
    codec::decode(&read_frame(&mut stream, MAX_MESSAGE).await?).map_err(io::Error::other)
}

/// Reads a worker's request, and has `judge` decide it if the proof holds.
pub(crate) async fn attend(
    stream: &mut TlsStream<TcpStream>,
    files: &Files,
    judge: impl AsyncFnOnce(Claim) -> Verdict,
) -> io::Result<Verdict> {
    let request = codec::decode(&read_frame(stream, MAX_MESSAGE).await?);
    let verdict = match verify(request.map_err(io::Error::other)?, &challenge(stream)?, files) {
        Some(claim) => judge(claim).await,
        None => Verdict::Refused("the cluster's authority has not issued it to this node".into()),
    };
    write_frame(stream, &codec::encode(&verdict)).await?;
    Ok(verdict)
}

fn verify(request: Request, challenge: &[u8], files: &Files) -> Option<Claim> {
    let certificate = Certificate::from_pem(&request.certificate)?;
    files.keyring().ok()?.issuer_of(&certificate)?;
    let is_proven = certificate.is_called(&node_name(&request.node))
        && certificate.has_signed(challenge, &request.signature);
    let key = certificate.key().filter(|_| is_proven)?;
    Some(Claim { node: request.node, key, until: until_of(&request.certificate) })
}

fn challenge(stream: &TlsStream<TcpStream>) -> io::Result<Vec<u8>> {
    Ok([RENEWALS.name.as_bytes(), &binding(stream).map_err(io::Error::other)?].concat())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::security::files::found;

    #[test]
    fn a_claim_needs_the_authority_the_name_the_key_and_this_connection() {
        let homes = [(); 3].map(|()| tempfile::tempdir().unwrap());
        let controller = Files::founded(homes[0].path(), Some(1));
        let [worker, foreign] = [1, 2].map(|at| Files::of(homes[at].path()));
        let long_ago = 1_700_000_000;
        worker.admit_by(&controller.authority("c").unwrap(), "w1", None, long_ago).unwrap();
        foreign.admit_by(&found("c", long_ago).unwrap(), "w1", None, long_ago).unwrap();
        let holds = |node: &str, holder: &Files, signer: &Files, signed: &[u8]| {
            let request = Request {
                node: node.to_owned(),
                certificate: holder.part(Part::Node).unwrap(),
                signature: signer.key().unwrap().sign(signed).unwrap(),
            };
            verify(request, b"this", &controller).is_some()
        };
        assert!(holds("w1", &worker, &worker, b"this"));
        assert!(!holds("w1", &foreign, &foreign, b"this"));
        assert!(!holds("w2", &worker, &worker, b"this"));
        assert!(!holds("w1", &worker, &foreign, b"this"));
        assert!(!holds("w1", &worker, &worker, b"another"));
    }
}
