//! Examines a certificate outside of a connection. Its dates are not checked.

use rustls::pki_types::{CertificateDer, ServerName};
use webpki::EndEntityCert;

use super::credentials::provider;
use super::{PublicKey, certificate};

/// What precedes the 32 bytes of an Ed25519 key in a certificate (RFC 8410).
const ED25519: [u8; 12] = [0x30, 0x2a, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 3, 0x21, 0];

/// A well-formed certificate.
#[derive(Clone, Debug)]
pub struct Certificate {
    der: CertificateDer<'static>,
    /// The part that the issuer has signed.
    body: Vec<u8>,
    signature: Vec<u8>,
}

impl Certificate {
    /// Reads the first certificate in a text.
    pub fn from_pem(text: &str) -> Option<Self> {
        Self::from_der(certificate(text).ok()?)
    }

    pub(super) fn from_der(der: CertificateDer<'static>) -> Option<Self> {
        EndEntityCert::try_from(&der).ok()?;
        // In DER: SEQUENCE { body, algorithm, BIT STRING }. A bit string begins with its number of unused bits.
        let (fields, _) = split_element(&der)?;
        let (_, after_body) = split_element(fields)?;
        let (_, after_algorithm) = split_element(after_body)?;
        let (bits, _) = split_element(after_algorithm)?;
        let body = fields.strip_suffix(after_body)?.to_vec();
        let signature = bits.strip_prefix(&[0])?.to_vec();
        Some(Self { der, body, signature })
    }

    /// The issuer's signature, which tells one certificate from another.
    pub fn signature(&self) -> &[u8] {
        &self.signature
    }

    /// Whether the key of `issuer` has signed this certificate.
    pub fn is_issued_by(&self, issuer: &Self) -> bool {
        issuer.has_signed(&self.body, &self.signature)
    }

    /// Whether the key of this certificate has signed a message.
    pub fn has_signed(&self, message: &[u8], signature: &[u8]) -> bool {
        let mut algorithms = provider().signature_verification_algorithms.all.iter();
        self.parsed().is_some_and(|parsed| {
            algorithms.any(|one| parsed.verify_signature(*one, message, signature).is_ok())
        })
    }

    /// Whether `name` is one of its names.
    pub fn is_called(&self, name: &str) -> bool {
        let both = self.parsed().zip(ServerName::try_from(name).ok());
        both.is_some_and(|(parsed, name)| parsed.verify_is_valid_for_subject_name(&name).is_ok())
    }

    /// Its public key. `None` unless that is of the kind that an [`Authority`](super::Authority) certifies.
    pub fn key(&self) -> Option<PublicKey> {
        let info = self.parsed()?.subject_public_key_info();
        info.strip_prefix(&ED25519)?.try_into().ok().map(PublicKey)
    }

    fn parsed(&self) -> Option<EndEntityCert<'_>> {
        EndEntityCert::try_from(&self.der).ok()
    }
}

/// The content of the first DER element, and the bytes behind it.
fn split_element(der: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = match der {
        [_, length @ ..=0x7f, rest @ ..] | [_, 0x81, length, rest @ ..] => {
            (u16::from(*length), rest)
        }
        [_, 0x82, high, low, rest @ ..] => (u16::from_be_bytes([*high, *low]), rest),
        _ => return None,
    };
    rest.split_at_checked(length.into())
}
