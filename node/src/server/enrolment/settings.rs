//! Keeps the network settings of this machine equal to those in its `corosync.conf`: links and token.
//!
//! pcs and crmsh write the file on all machines, but call `corosync-cfgtool -R` on only one. So each machine watches its file.

use std::num::NonZeroU64;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::corosync::describes;
use crate::host::address;
use crate::host::config::network::{NetworkSettings, check_links};
use crate::host::founding::origin::{Description, Origin};
use crate::host::founding::own::own;

/// Pause between two reads of the file.
const READ_PAUSE: Duration = Duration::from_secs(1);

/// Copies the settings now, and after each change for as long as this process runs.
pub(super) fn follow(config: &Path, conf: &Path) {
    if !Origin::read(config).is_ok_and(|origin| origin.is_some()) {
        return;
    }
    let mut follower =
        Follower { config: config.into(), conf: conf.into(), copied: None, logged: None };
    follower.update();
    std::thread::spawn(move || {
        loop {
            #[expect(clippy::disallowed_methods, reason = "no event says that a name resolves")]
            std::thread::sleep(READ_PAUSE);
            follower.update();
        }
    });
}

struct Follower {
    config: PathBuf,
    conf: PathBuf,
    /// The text of the file whose settings were copied last, and those settings.
    copied: Option<(Vec<u8>, NetworkSettings)>,
    /// The last error, which is logged once.
    logged: Option<String>,
}

impl Follower {
    fn update(&mut self) {
        let text = std::fs::read(&self.conf).unwrap_or_default();
        // A machine that joins again gets new files.
        let is_current = self.copied.as_ref().is_some_and(|(copied, settings)| {
            *copied == text && NetworkSettings::read(&self.config).is_ok_and(|now| now == *settings)
        });
        if is_current || !describes(&self.conf) {
            return;
        }
        match self.copy() {
            Ok(settings) => (self.copied, self.logged) = (Some((text, settings)), None),
            Err(error) if self.logged.as_ref() == Some(&error) => {}
            Err(error) => {
                tracing::warn!(error, "cannot apply links and token of corosync.conf");
                self.logged = Some(error);
            }
        }
    }

    fn copy(&self) -> Result<NetworkSettings, String> {
        let Description { conf, members, .. } = Description::read(&self.conf)?;
        let id = own(&members)?.id;
        let hosts = conf.nodes.iter().filter(|node| node.id == id).flat_map(|node| &node.links);
        let links = hosts.map(|host| address::of_cluster(host)).collect::<Result<Vec<_>, _>>()?;
        check_links(&links)?;
        let settings = NetworkSettings { links, token_ms: NonZeroU64::new(conf.token_ms) };
        settings.write(&self.config).map_err(|error| error.to_string())?;
        for unused in conf.unused {
            tracing::warn!("corosync.conf has {unused}, which Lockstep does not use");
        }
        Ok(settings)
    }
}
