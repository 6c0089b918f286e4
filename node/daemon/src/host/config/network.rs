//! The settings that a running controller reloads. Commands rewrite them, so they have a file of their own.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};

use lockstep_base::bounded;
use lockstep_consensus::durable::{self, Access};
use serde::{Deserialize, Serialize};

use super::{ConfigError, Timers};
use crate::host::fabric::address_book::MAX_LINKS;

/// The contents of `lockstep.network.toml`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct NetworkSettings {
    /// The addresses of this controller on further networks.
    pub links: Vec<SocketAddr>,
    /// The sum of Corosync's `token` and `consensus`. It replaces `timers.node_lost_ms` and `timers.quorum_lost_ms`.
    pub(crate) token_ms: Option<NonZeroU64>,
}

impl NetworkSettings {
    fn path(config: &Path) -> PathBuf {
        config.with_extension("network.toml")
    }

    /// Reads the file beside a configuration file, if there is one.
    pub fn read(config: &Path) -> Result<Self, ConfigError> {
        let path = Self::path(config);
        let parsed = match bounded::text(&path) {
            Ok(text) => toml::from_str::<Self>(&text),
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Self::default()),
            Err(error) => return Err(ConfigError::Read { path, error }),
        };
        let settings = parsed
            .map_err(|error| ConfigError::Syntax { path: path.clone(), error: error.into() })?;
        check_links(&settings.links).map_err(|problem| ConfigError::Meaning { path, problem })?;
        Ok(settings)
    }

    /// Writes the file beside a configuration file, unless that would change nothing.
    pub fn write(&self, config: &Path) -> io::Result<()> {
        if Self::read(config).is_ok_and(|present| present == *self) {
            return Ok(());
        }
        let text = toml::to_string(self).map_err(io::Error::other)?;
        durable::replace(&Self::path(config), text.as_bytes(), Access::Shared)
    }

    /// The timers that are in force.
    pub(crate) fn timers(&self, configured: &Timers) -> Timers {
        let Some(token_ms) = self.token_ms else { return configured.clone() };
        let Timers { node_lost_ms, quorum_lost_ms, .. } = Timers::with_node_lost_ms(token_ms.get());
        Timers { node_lost_ms, quorum_lost_ms, ..configured.clone() }
    }
}

/// Checks the further addresses of a controller.
pub fn check_links(links: &[SocketAddr]) -> Result<(), String> {
    if links.len() >= MAX_LINKS {
        return Err(format!("a machine can have at most {MAX_LINKS} links"));
    }
    for (at, link) in links.iter().enumerate() {
        if link.port() == 0 || link.ip().is_unspecified() {
            return Err(format!(
                "other machines cannot connect to {link}: use this machine's own address"
            ));
        }
        if links[..at].contains(link) {
            return Err(format!("{link} is given twice: each link needs its own address"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistake_is_reported_with_its_file() {
        let folder = tempfile::tempdir().expect("a folder");
        let config = folder.path().join("lockstep.toml");
        assert_eq!(NetworkSettings::read(&config).ok(), Some(NetworkSettings::default()));
        for (text, problem) in [
            ("links = ['0.0.0.0:4748']", "cannot connect"),
            ("links = ['127.0.0.2:1', '127.0.0.2:1']", "twice"),
            ("token_ms = 0", "nonzero"),
            ("link = []", "unknown field"),
        ] {
            std::fs::write(NetworkSettings::path(&config), text).expect("a file");
            let error = NetworkSettings::read(&config).expect_err(text).to_string();
            assert!(error.contains("lockstep.network.toml") && error.contains(problem), "{error}");
        }
    }
}
