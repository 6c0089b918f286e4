//! Authenticates members and encrypts their connections.
//!
//! Connections use TLS 1.3 with certificates on both sides, all signed by the cluster's own
//! authority. A certificate names its owner: `member-3.lockstep` is member 3. The client checks the
//! name of the server, like every TLS client. The server checks that the client's certificate
//! matches the name in its greeting ([`is_called`]). Sessions are never resumed, so each connection
//! checks certificates and their dates again.

mod authority;
pub mod browsers;
mod certificate;
mod common_name;
mod credentials;
mod pinned;
pub mod port;

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::{self, PemObject};
use thiserror::Error;
use tokio::net::TcpStream;
use tokio_rustls::TlsStream;

pub use authority::{Authority, KeyPair, PublicKey, Validity};
pub use certificate::Certificate;
pub use credentials::Credentials;
pub use pinned::{connect_pinned, connect_unverified};

use crate::types::NodeId;

/// A name in every member's certificate, besides [`member_name`].
pub const ANY_MEMBER: &str = "member.lockstep";

/// A protocol on the shared port, as TLS agrees on it (ALPN).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Protocol {
    /// Its name on the wire.
    pub name: &'static str,
    /// Whether callers without a certificate are let in.
    pub anonymous: bool,
}

/// Raft's messages between members.
pub const PEERS: Protocol = Protocol { name: "lockstep-peer", anonymous: false };

/// Why certificates or keys cannot be made or used.
#[derive(Debug, Error)]
pub enum TlsError {
    /// A file is not what it should be.
    #[error("this is no {what}: {reason}")]
    Pem {
        /// The kind of PEM block that was expected.
        what: &'static str,
        reason: String,
    },
    /// Certificate, key and authority do not fit each other, or cannot be used.
    #[error("the certificate cannot be used: {0}")]
    Unusable(#[from] rustls::Error),
    /// A certificate could not be made.
    #[error("a certificate could not be made: {0}")]
    Issue(#[from] rcgen::Error),
    /// A time that no certificate can hold.
    #[error("a date that no certificate can hold: {0} s since the epoch")]
    Date(i64),
}

/// The name of member `id` in its certificate.
pub fn member_name(id: NodeId) -> String {
    format!("member-{id}.lockstep")
}

/// SHA-256 of the first certificate in a PEM file: what `openssl x509 -fingerprint -sha256` shows.
pub fn fingerprint(certificate_pem: &str) -> Result<[u8; 32], TlsError> {
    Ok(sha256(&certificate(certificate_pem)?))
}

pub fn sha256(bytes: &[u8]) -> [u8; 32] {
    let digest = ring::digest::digest(&ring::digest::SHA256, bytes);
    let mut out = [0; 32];
    out.copy_from_slice(digest.as_ref());
    out
}

/// Whether the other side's certificate, which was checked when the connection was made, has
/// `name`.
pub fn is_called(stream: &TlsStream<TcpStream>, name: &str) -> bool {
    peer_certificate(stream).is_some_and(|certificate| certificate.is_called(name))
}

/// The public key in the other side's certificate. `None` unless it is of the kind that an [`Authority`] certifies.
pub fn peer_key(stream: &TlsStream<TcpStream>) -> Option<PublicKey> {
    peer_certificate(stream)?.key()
}

fn peer_certificate(stream: &TlsStream<TcpStream>) -> Option<Certificate> {
    Certificate::from_der(stream.get_ref().1.peer_certificates()?.first()?.clone())
}

/// Why a connection failed, in words. Certificates that are out of date mostly mean that a clock is
/// wrong, which TLS does not say.
pub fn describe(error: &std::io::Error) -> String {
    use rustls::{AlertDescription, CertificateError, Error};
    let what = match error.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(Error::AlertReceived(AlertDescription::CertificateExpired)) => {
            "by the other machine's clock, this node's certificate has expired or is not valid yet"
        }
        Some(Error::InvalidCertificate(
            CertificateError::Expired | CertificateError::ExpiredContext { .. },
        )) => "by this machine's clock, the other node's certificate has expired",
        Some(Error::InvalidCertificate(
            CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. },
        )) => "by this machine's clock, the other node's certificate is not valid yet",
        // All authorities of a cluster have one name, so only the signature tells them apart.
        Some(Error::InvalidCertificate(CertificateError::BadSignature)) => {
            return "the other node's certificate is of another authority: a machine that has missed the \
                    replacement of its cluster's authority has to join again"
                .to_owned();
        }
        _ => return error.to_string(),
    };
    format!("{what}: compare the clocks of both machines (`date -u`)")
}

/// Whether an error of a connection says that a certificate was not accepted, here or there.
pub fn is_distrust(error: &std::io::Error) -> bool {
    let inner = error.get_ref().and_then(|inner| inner.downcast_ref());
    matches!(
        inner,
        Some(
            rustls::Error::AlertReceived(_)
                | rustls::Error::InvalidCertificate(_)
                | rustls::Error::NoCertificatesPresented
        )
    )
}

fn certificate(text: &str) -> Result<CertificateDer<'static>, TlsError> {
    CertificateDer::from_pem_slice(text.as_bytes()).map_err(|error| not_a("certificate", &error))
}

fn not_a(what: &'static str, error: &pem::Error) -> TlsError {
    let reason = error.to_string();
    TlsError::Pem { what, reason }
}

#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;
