//! Verifies servers whose certificate has its name only in the subject, as those that `corosync-qnetd-certutil` makes.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};

/// Accepts a certificate that one of the `roots` has issued itself, for the subject `CN=name`.
#[derive(Debug)]
pub(super) struct CommonName {
    pub(super) name: &'static str,
    pub(super) roots: Arc<RootCertStore>,
    pub(super) algorithms: WebPkiSupportedAlgorithms,
}

/// The common name of a subject that consists of nothing else.
fn common_name(subject: &[u8]) -> Option<&[u8]> {
    // In DER: SET { SEQUENCE { OID 2.5.4.3, a string } }, with lengths of one byte.
    let [0x31, _, 0x30, _, 0x06, 3, 0x55, 4, 3, _, length, name @ ..] = subject else {
        return None;
    };
    (usize::from(*length) == name.len()).then_some(name)
}

impl ServerCertVerifier for CommonName {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let parsed = ParsedCertificate::try_from(end_entity)?;
        let algorithms = self.algorithms.all;
        verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, &[], now, algorithms)?;
        webpki::EndEntityCert::try_from(end_entity)
            .is_ok_and(|found| common_name(found.subject()) == Some(self.name.as_bytes()))
            .then(ServerCertVerified::assertion)
            .ok_or(CertificateError::NotValidForName.into())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::super::credentials::provider;
    use super::*;

    fn self_signed(name: &str) -> CertificateDer<'static> {
        let mut parameters = rcgen::CertificateParams::default();
        parameters.distinguished_name.push(rcgen::DnType::CommonName, name);
        let key = rcgen::KeyPair::generate().expect("a key");
        parameters.self_signed(&key).expect("a certificate").der().clone()
    }

    #[test]
    fn both_the_issuer_and_the_whole_name_count() {
        let [server, client, foreign] = ["Server", "My Server", "Server"].map(self_signed);
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates([server.clone(), client.clone()]);
        let algorithms = provider().signature_verification_algorithms;
        let verifier = CommonName { name: "Server", roots: roots.into(), algorithms };
        let host = ServerName::try_from("host").expect("a name");
        let accepts =
            |der| verifier.verify_server_cert(&der, &[], &host, &[], UnixTime::now()).is_ok();
        assert_eq!([server, client, foreign].map(accepts), [true, false, false]);
    }
}
