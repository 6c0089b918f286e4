//! The files that make a machine a node, and who can read them.
//!
//! In `tls` of the data folder, which only its owner can enter: `authority.pem` and `node.pem`, the
//! certificates; `node.key`; on controllers also `authority.key` and, in `tokens`, the join tokens
//! that were given out here, and `browsers.pem`, for its page. `node.pem` begins with a line that says until when it is good.

use std::fs::DirBuilder;
use std::io::ErrorKind;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use lockstep_consensus::durable::{self, Access};
use lockstep_consensus::tls::{Authority, Credentials, KeyPair, Validity};
use lockstep_consensus::types::NodeId;

use super::renew::is_due;
use super::{SecurityError, names_of};
use crate::host::config::Config;

pub(super) const DAY: i64 = 24 * 3_600;
/// The life of an authority's certificate, in seconds.
const AUTHORITY_LIFE: i64 = 20 * 365 * DAY;
/// The life of a node's certificate, in seconds.
pub const CERTIFICATE_LIFE: i64 = 90 * DAY;
/// Certificates are valid from this long before they are made, in seconds: the clock of another node may be behind.
const CLOCKS_APART: i64 = 30 * DAY;

/// The node's certificate before the present one.
const REPLACED: &str = "node.old.pem";

/// The comment in `node.pem` that tells the end of its validity.
const UNTIL: &str = "# good until ";

/// The folder with a node's certificates and keys.
#[derive(Clone, Debug)]
pub struct Files {
    folder: PathBuf,
}

/// The certificates and keys that make a machine a node.
pub struct Admission<'a> {
    /// The authority's certificate.
    pub authority: &'a str,
    /// The authority's key, for a controller.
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

    fn path(&self, name: &str) -> PathBuf {
        self.folder.join(name)
    }

    /// Fails if the machine is a node already.
    pub fn ensure_new(&self) -> Result<(), SecurityError> {
        let path = self.path("node.pem");
        match path.symlink_metadata() {
            Ok(_) => Err(SecurityError::IsNode { path }),
            Err(_) => Ok(()),
        }
    }

    /// Writes what makes this machine a node; its certificate last, so that it is one or is not.
    pub fn admit(&self, admission: &Admission<'_>) -> Result<(), SecurityError> {
        self.make_private()?;
        self.write("authority.pem", admission.authority)?;
        if let Some(key) = admission.authority_key {
            self.write("authority.key", key)?;
        }
        self.write("node.key", admission.key)?;
        self.write_certificate(admission.certificate, admission.until)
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

    /// Takes all keys away: this machine is not a node any more.
    pub fn forget(&self) -> Result<(), SecurityError> {
        match std::fs::remove_dir_all(&self.folder) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(self.io(".", error)),
            _ => Ok(()),
        }
    }

    /// Makes durable what an earlier process put here. To be called before a process relies on it.
    pub fn confirm(&self) -> Result<(), SecurityError> {
        match durable::confirm(&self.folder) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(self.io("", error)),
            // `credentials` says that this machine is not a node.
            _ => Ok(()),
        }
    }

    /// This node's certificate and key, and the authority whose certificates it accepts.
    pub fn credentials(&self) -> Result<Credentials, SecurityError> {
        let (authority, own) = (self.read("authority.pem")?, self.read("node.pem")?);
        let key = self.read("node.key")?;
        Credentials::from_pem(&authority, &own, &key).map_err(|error| {
            let is_rest_sound = Credentials::from_pem(&own, &own, &key).is_ok();
            let damaged = match self.key() {
                _ if is_rest_sound => "authority.pem",
                Err(_) => "node.key",
                Ok(_) => "node.pem",
            };
            self.unusable(damaged, error)
        })
    }

    /// The cluster's authority, on a controller.
    pub fn authority(&self, cluster: &str) -> Result<Authority, SecurityError> {
        let certificate = self.read("authority.pem")?;
        let key = match self.read("authority.key") {
            Err(SecurityError::NoNode { path }) => return Err(SecurityError::NoAuthority { path }),
            key => key?,
        };
        Authority::load(cluster, &certificate, &key)
            .map_err(|error| self.unusable("authority.key", error))
    }

    /// This node's key.
    pub fn key(&self) -> Result<KeyPair, SecurityError> {
        let text = self.read("node.key")?;
        KeyPair::from_pem(&text).map_err(|error| self.unusable("node.key", error))
    }

    /// End of the validity of the node's certificate, in seconds since the epoch.
    pub fn good_until(&self) -> Result<i64, SecurityError> {
        Ok(until_of(&self.read("node.pem")?))
    }

    /// Replaces the node's certificate with another one for the same key. The old one is kept for
    /// [`Files::restore_certificate`].
    pub fn write_certificate(&self, certificate: &str, until: i64) -> Result<(), SecurityError> {
        if let Ok(old) = self.read("node.pem") {
            self.write(REPLACED, &old)?;
        }
        self.write_until("node.pem", certificate, until)
    }

    /// Puts the certificate before the present one back if it is still valid and not yet due. Whether it was.
    pub fn restore_certificate(&self, now: i64) -> Result<bool, SecurityError> {
        let Ok(old) = self.read(REPLACED) else {
            return Ok(false);
        };
        if is_due(until_of(&old), now) {
            return Ok(false);
        }
        self.write("node.pem", &old)?;
        Ok(true)
    }

    /// Writes a certificate that is good until then.
    pub(super) fn write_until(
        &self,
        name: &str,
        certificate: &str,
        until: i64,
    ) -> Result<(), SecurityError> {
        self.write(name, &format!("{UNTIL}{until}\n{certificate}"))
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
    Validity { from: now - CLOCKS_APART, until: now + life }
}
