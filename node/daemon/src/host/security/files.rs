//! The files that make a machine a node, and who can read them.
//!
//! They are in `tls` of the data folder, which only its owner can enter. [`Part`] lists the certificates and keys. A
//! controller also has `tokens`, with the join tokens that were given out there. `node.pem` begins with a line that says
//! until when it is good.

use std::fs::DirBuilder;
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use lockstep_consensus::durable::{self, Access};
use lockstep_consensus::tls::{Authority, Credentials, KeyPair, Validity};
use lockstep_consensus::types::NodeId;

use super::keyring::{Keyring, Part, Slot};
use super::renew::is_due;
use super::store::SPARE;
use super::{SecurityError, names_of};
use crate::host::config::Config;

pub(super) const DAY: i64 = 24 * 3_600;
/// The life of an authority's certificate, in seconds.
const AUTHORITY_LIFE: i64 = 20 * 365 * DAY;
/// The life of a node's certificate, in seconds.
pub const CERTIFICATE_LIFE: i64 = 90 * DAY;
/// Certificates are valid from this long before they are made, in seconds: the clock of another node may be behind.
const CLOCKS_APART: i64 = 30 * DAY;

/// The last line of a certificate.
const END: &str = "-----END CERTIFICATE-----\n";

/// The comment in `node.pem` that tells the end of its validity.
const UNTIL: &str = "# good until ";

/// The folder with a node's certificates and keys.
#[derive(Clone, Debug)]
pub struct Files {
    folder: PathBuf,
}

/// The certificates and keys that make a machine a node.
pub struct Admission<'a> {
    /// The authority's certificate. During a rotation, the new authority's follows it.
    pub authority: &'a str,
    /// For a controller, the key of the authority that has issued `certificate`.
    pub authority_key: Option<&'a str>,
    /// The node's certificate.
    pub certificate: &'a str,
    /// The node's key.
    pub key: &'a str,
    /// End of the certificate's validity, in seconds since the epoch.
    pub until: i64,
}

impl Files {
    /// The files of the node with this data folder.
    pub fn of(data_dir: &Path) -> Self {
        let folder = data_dir.join("tls");
        Self { folder }
    }

    /// The files of the node with this configuration.
    pub fn of_config(config: &Config) -> Self {
        Self::of(&config.data_dir)
    }

    /// The folder itself.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    /// Fails if the machine is a node already.
    pub fn ensure_new(&self) -> Result<(), SecurityError> {
        let mut paths = [Part::Node.file(), SPARE].into_iter().map(|name| self.path(name));
        match paths.find(|path| path.symlink_metadata().is_ok()) {
            Some(path) => Err(SecurityError::IsNode { path }),
            None => Ok(()),
        }
    }

    /// Writes what makes this machine a node, so that it is one or is not.
    pub fn admit(&self, admission: &Admission<'_>) -> Result<(), SecurityError> {
        let mut admitted = Keyring::default();
        for (slot, authority) in Slot::BOTH.iter().zip(admission.authority.split_inclusive(END)) {
            admitted.set(slot.certificate, Some(authority).filter(|text| !text.trim().is_empty()));
        }
        admitted.set(Part::NodeKey, Some(admission.key));
        admitted.set(Part::Node, Some(&with_until(admission.certificate, admission.until)));
        admitted.set(admitted.issuer().unwrap_or(Slot::PRESENT).key, admission.authority_key);
        self.make_private()?;
        self.update(|keyring| *keyring = admitted)
    }

    /// The files of node n1 in a cluster "c" that is founded for a test.
    #[cfg(test)]
    pub(crate) fn founded(folder: &Path, id: Option<NodeId>) -> Self {
        let now = lockstep_base::clock::Clock::start().unix_s();
        let files = Self::of(folder);
        let authority = found("c", now).expect("an authority");
        let admitted = files.admit_by(&authority, "n1", id, now);
        admitted.expect("a folder");
        files
    }

    /// Makes this machine a node of the cluster whose authority is given.
    pub fn admit_by(
        &self,
        authority: &Authority,
        node: &str,
        id: Option<NodeId>,
        now: i64,
    ) -> Result<(), SecurityError> {
        let unusable = |error| self.unusable("node.pem", error);
        let key = KeyPair::generate().map_err(unusable)?;
        let validity = validity(now, CERTIFICATE_LIFE);
        let certificate =
            authority.certify(&key.public(), &names_of(node, id), validity).map_err(unusable)?;
        self.admit(&Admission {
            authority: authority.certificate_pem(),
            authority_key: id.map(|_| authority.key_pem()),
            certificate: &certificate,
            key: &key.to_pem(),
            until: validity.until,
        })
    }

    /// Makes durable what an earlier process put here, and repairs damage. To be called before a process relies on it.
    pub fn confirm(&self) -> Result<(), SecurityError> {
        match durable::confirm(&self.folder) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(self.io("", error)),
            // `credentials` says that this machine is not a node.
            _ => self.repair(),
        }
        Ok(())
    }

    /// This node's certificate and key, and the authorities whose certificates it accepts.
    pub fn credentials(&self) -> Result<Credentials, SecurityError> {
        let keyring = self.keyring()?;
        let part = |part| keyring.get(part).ok_or_else(|| self.missing(part));
        let (_, own, key) = (part(Part::Authority)?, part(Part::Node)?, part(Part::NodeKey)?);
        Credentials::from_pem(&keyring.trusted(), own, key).map_err(|error| {
            let damaged = match KeyPair::from_pem(key) {
                _ if Credentials::from_pem(own, own, key).is_ok() => Part::Authority,
                Err(_) => Part::NodeKey,
                Ok(_) => Part::Node,
            };
            self.unusable(damaged.file(), error)
        })
    }

    /// The authority with which this controller issues certificates.
    pub fn authority(&self, cluster: &str) -> Result<Authority, SecurityError> {
        let keyring = self.keyring()?;
        self.authority_in(&keyring, keyring.issuer().unwrap_or(Slot::PRESENT), cluster)
    }

    pub(super) fn authority_in(
        &self,
        keyring: &Keyring,
        Slot { certificate, key }: Slot,
        cluster: &str,
    ) -> Result<Authority, SecurityError> {
        let certificate = keyring.get(certificate).ok_or_else(|| self.missing(certificate))?;
        let Some(text) = keyring.get(key) else {
            return Err(SecurityError::NoAuthority { path: self.path(key.file()) });
        };
        Authority::load(cluster, certificate, text)
            .map_err(|error| self.unusable(key.file(), error))
    }

    /// Whether this machine has no key of an authority.
    pub(crate) fn is_worker(&self) -> bool {
        !self.keyring().is_ok_and(|keyring| Slot::BOTH.iter().any(|slot| keyring.has(slot.key)))
    }

    /// This node's key.
    pub fn key(&self) -> Result<KeyPair, SecurityError> {
        KeyPair::from_pem(&self.part(Part::NodeKey)?)
            .map_err(|error| self.unusable(Part::NodeKey.file(), error))
    }

    /// End of the validity of the node's certificate, in seconds since the epoch.
    pub fn good_until(&self) -> Result<i64, SecurityError> {
        Ok(until_of(&self.part(Part::Node)?))
    }

    /// Replaces the node's certificate with another one for the same key. The old one is kept for
    /// [`Files::restore_certificate`].
    pub fn write_certificate(&self, certificate: &str, until: i64) -> Result<(), SecurityError> {
        self.update(|keyring| {
            let mut renewed = keyring.clone();
            renewed.set(Part::Previous, keyring.get(Part::Node));
            renewed.set(Part::Node, Some(&with_until(certificate, until)));
            // During a rotation, a late answer must not lead back to the old authority.
            if (keyring.issuer(), renewed.issuer()) != (Some(Slot::NEXT), Some(Slot::PRESENT)) {
                *keyring = renewed;
            }
        })
    }

    /// Puts the certificate before the present one back if it is still valid and not yet due. Whether it was.
    pub fn restore_certificate(&self, now: i64) -> Result<bool, SecurityError> {
        let Some(old) = self.part(Part::Previous).ok().filter(|old| !is_due(until_of(old), now))
        else {
            return Ok(false);
        };
        self.update(|keyring| keyring.set(Part::Node, Some(&old)))?;
        Ok(true)
    }

    pub(super) fn part(&self, part: Part) -> Result<String, SecurityError> {
        self.keyring()?.take(part).ok_or_else(|| self.missing(part))
    }

    /// Makes the folder, for its owner only.
    pub(super) fn make_private(&self) -> Result<(), SecurityError> {
        self.make_folder("")?;
        self.make_folder("tokens")
    }

    fn make_folder(&self, name: &str) -> Result<(), SecurityError> {
        let path = self.path(name);
        let made = DirBuilder::new().recursive(true).mode(0o700).create(path);
        made.map_err(|error| self.io(name, error))
    }

    /// Reads a file.
    pub(super) fn read(&self, name: &str) -> Result<String, SecurityError> {
        std::fs::read_to_string(self.path(name)).map_err(|error| match error.kind() {
            ErrorKind::NotFound => SecurityError::NoNode { path: self.path(name) },
            _ => self.io(name, error),
        })
    }

    /// Writes a file that only its owner can read, whole or not at all.
    pub(super) fn write(&self, name: &str, text: &str) -> Result<(), SecurityError> {
        durable::replace(&self.path(name), text.as_bytes(), Access::Private)
            .map_err(|error| self.io(name, error))
    }

    pub(super) fn missing(&self, part: Part) -> SecurityError {
        SecurityError::NoNode { path: self.path(part.file()) }
    }

    pub(super) fn io(&self, name: &str, error: std::io::Error) -> SecurityError {
        let path = self.path(name);
        SecurityError::Io { path, error }
    }

    pub(super) fn unusable(
        &self,
        name: &str,
        error: lockstep_consensus::tls::TlsError,
    ) -> SecurityError {
        let path = self.path(name);
        SecurityError::Unusable { path, error }
    }
}

/// The text of a file with a certificate that is good until then.
pub(super) fn with_until(certificate: &str, until: i64) -> String {
    format!("{UNTIL}{until}\n{certificate}")
}

/// End of the validity of a certificate that was written here. One from elsewhere does not say it: it is
/// replaced soon.
pub(super) fn until_of(text: &str) -> i64 {
    let until = text.lines().next().and_then(|l| l.strip_prefix(UNTIL));
    until.and_then(|until| until.trim().parse().ok()).unwrap_or(0)
}

/// A new authority for a cluster of this name.
pub fn found(cluster: &str, now: i64) -> Result<Authority, SecurityError> {
    Authority::create(cluster, validity(now, AUTHORITY_LIFE)).map_err(|error| {
        let path = PathBuf::from("authority.pem");
        SecurityError::Unusable { path, error }
    })
}

/// The validity of a certificate from now on, for `life` seconds.
pub(crate) fn validity(now: i64, life: i64) -> Validity {
    // TLS cannot read a date before 1970.
    Validity { from: (now - CLOCKS_APART).max(0), until: now + life }
}
