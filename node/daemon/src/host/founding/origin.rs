//! The record of the `corosync.conf` and the secret with which a machine became a member. It is beside the configuration
//! file, and not in the data folder: a machine that lost its data must not found the cluster a second time.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use lockstep_consensus::durable::{self, Access};
use serde::{Deserialize, Serialize};

use super::admission::Past;
use super::conf::CorosyncConf;
use super::described::Described;
use super::members::FirstMembers;
use super::secret::SharedSecret;
pub use lockstep_base::machine::{host_name, is_own, source_towards};

/// The configuration that Pacemaker, or Lockstep for programs that read it, keeps.
pub const CIB: &str = "/var/lib/pacemaker/cib/cib.xml";
/// Name of the record.
const NAME: &str = "corosync.toml";
/// Its format.
const FORMAT: u32 = 1;

/// How a machine became a member of its cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Origin {
    format: u32,
    /// The `corosync.conf`. The secret is beside it.
    pub conf: PathBuf,
    /// The fingerprint of the secret.
    pub secret: String,
    /// The first members, if this machine is one of them; none if it joined later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first: Option<FirstMembers>,
    /// Whether the machine has ever lost or given up a membership in this cluster.
    #[serde(default)]
    pub was_member: bool,
    /// The last `cluster_name` that the file had while the cluster existed. Older records lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    cluster: Option<String>,
    /// The same for `cluster_uuid`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    uuid: Option<String>,
}

/// The place of the record beside a configuration file.
pub fn path(config: &Path) -> PathBuf {
    config.with_file_name(NAME)
}

impl Origin {
    /// The origin of a machine that has this secret.
    pub fn new(conf: &Path, secret: String, first: Option<FirstMembers>) -> Self {
        Self {
            format: FORMAT,
            conf: conf.to_owned(),
            secret,
            first,
            was_member: false,
            cluster: None,
            uuid: None,
        }
    }

    /// The same record, with the name and the UUID that the file has now.
    pub(crate) fn labelled(self, now: &Described) -> Self {
        Self { cluster: Some(now.members.cluster.clone()), uuid: now.parsed.uuid.clone(), ..self }
    }

    /// Whether the file has another secret, name or UUID than the record. Each of them can also change in a cluster
    /// that continues.
    pub(crate) fn differs_from(&self, now: &Described) -> bool {
        let label = (&now.members.cluster, &now.parsed.uuid);
        self.secret != now.secret.fingerprint()
            || self.cluster.as_ref().is_some_and(|cluster| (cluster, &self.uuid) != label)
    }

    /// The past of a machine that has this record, and is not a member now.
    pub fn past(&self) -> Past {
        if self.was_member {
            Past::Member
        } else if self.first.is_some() {
            Past::New
        } else {
            Past::Invited
        }
    }

    /// Reads what the files say now.
    ///
    /// # Errors
    /// If one of them cannot be used.
    pub fn describe(&self) -> Result<Description, String> {
        Description::read(&self.conf)
    }

    /// Reads the record beside a configuration file; none if the machine was set up by Lockstep's own commands.
    ///
    /// # Errors
    /// If it cannot be read, or a newer version wrote it.
    pub fn read(config: &Path) -> std::io::Result<Option<Self>> {
        let path = path(config);
        let text = match std::fs::read_to_string(&path) {
            Ok(text) => text,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(error),
        };
        let origin: Self = toml::from_str(&text).map_err(std::io::Error::other)?;
        match origin.format {
            FORMAT => Ok(Some(origin)),
            newer => Err(std::io::Error::other(format!(
                "its format is {newer}, this version knows {FORMAT}"
            ))),
        }
    }

    /// Writes the record beside a configuration file.
    ///
    /// # Errors
    /// If it cannot be written.
    pub fn write(&self, config: &Path) -> std::io::Result<()> {
        let text = toml::to_string(self).map_err(std::io::Error::other)?;
        durable::replace(&path(config), text.as_bytes(), Access::Private)
    }
}

/// What a `corosync.conf` and the secret beside it say.
pub struct Description {
    /// The file.
    pub conf: CorosyncConf,
    /// Its nodes, with their names.
    pub members: FirstMembers,
    /// The secret.
    pub secret: SharedSecret,
}

impl Description {
    /// Reads a `corosync.conf` and what belongs to it.
    ///
    /// # Errors
    /// With the file, the problem and its remedy.
    pub fn read(path: &Path) -> Result<Self, String> {
        let Described { parsed, members, secret, .. } = Described::read(path)?;
        Ok(Self { conf: parsed.conf, members, secret })
    }
}
