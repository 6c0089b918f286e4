//! Follows this machine's `corosync.conf` and sysconfig files, and reports what the controller does not follow.
//!
//! pcs and crmsh write the files on all machines, but call `corosync-cfgtool -R` on only one. So each machine watches its own.

mod late_names;

use std::net::SocketAddr;
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};
use std::time::Duration;

use self::late_names::LateNames;
use super::{CoreHandle, Membership, copies};
use crate::host::config::Config;
use crate::host::config::network::{NetworkSettings, check_links};
use crate::host::founding::QDEVICE;
use crate::host::founding::addresses;
use crate::host::founding::cib_file::CibFile;
use crate::host::founding::described::{Described, LinkNumbers, OwnLinks};
use crate::host::founding::members::FirstMembers;
use crate::host::founding::origin::{CIB, Origin};
use crate::host::settings::{Remark, Weight, syntax, sysconfig};

/// Pause between two reads of the files.
const READ_PAUSE: Duration = Duration::from_secs(1);

/// Reads the files of one controller.
pub(super) struct Follower {
    /// The configuration file.
    config: PathBuf,
    /// The controller's first address.
    address: SocketAddr,
    cib_file: CibFile,
    short_timer: Option<Remark>,
    /// Whether the sysconfig files are meant for this controller.
    has_sysconfig: bool,
    /// The name that `corosync.conf` gave the cluster when the controller started.
    pub(super) cluster_name: String,
    /// The last `corosync.conf` that was applied.
    applied: Option<Applied>,
    late_names: LateNames,
    /// The name of the cluster in the file that was last read.
    listed_name: Option<String>,
}

struct Applied {
    text: String,
    described: Described,
    links: OwnLinks,
}

impl Follower {
    /// Applies links and token before the controller starts. [`Self::follow`] reports errors.
    pub(super) fn new(config: &Config, path: &Path, address: SocketAddr, is_machine: bool) -> Self {
        let mut follower = Self {
            config: path.to_owned(),
            address,
            cib_file: CibFile::new(Path::new(CIB), &config.data_dir),
            short_timer: config.timer_in_seconds().map(|reason| {
                let advice = format!("correct {}, and restart Lockstep there", path.display());
                Remark::warning("A timer is too short", reason, &advice)
            }),
            has_sysconfig: is_machine && config.executor,
            cluster_name: config.cluster.clone(),
            applied: None,
            late_names: LateNames::default(),
            listed_name: None,
        };
        let _ = follower.apply();
        if let Some(name) = &follower.listed_name {
            follower.cluster_name.clone_from(name);
        }
        follower
    }

    /// Applies each change of the files, and logs each remark when it appears.
    pub(super) async fn follow(mut self, core: CoreHandle, membership: Membership) {
        loop {
            let members: Vec<String> =
                membership.status().members.names.values().cloned().collect();
            let read = tokio::task::spawn_blocking(move || (self.update(&members), self));
            let Ok((remarks, follower)) = read.await else { return };
            self = follower;
            let numbers = self.applied.as_ref().map(|applied| applied.links.numbers.clone());
            let before = core.board.borrow().remarks.clone();
            for remark in remarks.iter().filter(|remark| !before.contains(remark)) {
                tracing::warn!("{remark}");
            }
            core.board.send_modify(|findings| {
                findings.remarks = remarks;
                findings.link_numbers = LinkNumbers(numbers.unwrap_or_default());
            });
            tokio::time::sleep(READ_PAUSE).await;
        }
    }

    fn update(&mut self, members: &[String]) -> Vec<Remark> {
        let mut remarks = Vec::from_iter(self.short_timer.clone());
        match (self.apply(), &self.applied) {
            (Err(error), _) => remarks.push(Remark::warning(
                "corosync.conf cannot be applied",
                error,
                "correct the file; the earlier settings stay in force until then",
            )),
            (Ok(()), Some(Applied { described, links, .. })) => {
                let has_device = described.parsed.conf.device.is_some();
                remarks.extend(unlisted_voters(&described.members, has_device, members));
                remarks.extend(described.remarks());
                remarks.extend(self.awaiting_restart(described, links));
            }
            (Ok(()), None) => {}
        }
        remarks.extend(self.late_names.remark());
        if self.has_sysconfig {
            remarks.extend(sysconfig::remarks());
        }
        remarks.extend(self.cib_file.remarks());
        remarks
    }

    /// Copies links and token from `corosync.conf`, if the cluster was founded from one.
    fn apply(&mut self) -> Result<(), String> {
        let Some(origin) = Origin::read(&self.config).map_err(|error| error.to_string())? else {
            return Ok(());
        };
        let text = syntax::read(&origin.conf)
            .map_err(|error| format!("{}: {error}", origin.conf.display()))?;
        if copies::is_kept(&text) {
            (self.applied, self.late_names) = (None, LateNames::default());
            return Ok(());
        }
        let described = match self.late_names.poll(&origin.conf) {
            Some((read, described)) if read == text => {
                addresses::copy(&self.config, &described)?;
                described
            }
            _ if self.applied.as_ref().is_some_and(|applied| applied.text == text) => return Ok(()),
            _ => Described::read_quickly(&origin.conf)?,
        };
        self.late_names.note(&described);
        self.listed_name = Some(described.members.cluster.clone());
        let links = described.own_links(self.address)?;
        check_links(&links.further)?;
        let token_ms = NonZeroU64::new(described.parsed.node_lost_ms());
        let settings = NetworkSettings { links: links.further.clone(), token_ms };
        settings.write(&self.config).map_err(|error| error.to_string())?;
        // Without a cib.xml, another name or UUID means that the cluster was destroyed.
        let labelled = origin.clone().labelled(&described);
        if labelled != origin && self.cib_file.path.exists() {
            labelled.write(&self.config).map_err(|error| error.to_string())?;
        }
        self.applied = Some(Applied { text, described, links });
        Ok(())
    }

    /// The changes that a running controller cannot apply.
    fn awaiting_restart(&self, described: &Described, links: &OwnLinks) -> Vec<Remark> {
        let remark = |headline: String, reason: &str| {
            let advice = "on one node after the other, which moves its services away:";
            Remark::warning(headline, reason, advice).with_command("systemctl restart lockstep")
        };
        let mut remarks = Vec::new();
        let name = &described.members.cluster;
        if *name != self.cluster_name {
            let headline = format!("The cluster is not called '{name}' yet");
            let renamed = remark(headline, "a new `cluster_name` applies at the next start");
            remarks.push(Remark { weight: Weight::Notice, ..renamed });
        }
        if !links.lists_first {
            let headline = "An address that has left corosync.conf is still in use".to_owned();
            remarks.push(remark(
                headline,
                "a controller keeps its first address until its next start",
            ));
        }
        remarks
    }
}

/// Reports the `members` that the file does not list. A start does not remove them: a machine with an outdated file must
/// not take votes away.
fn unlisted_voters(listed: &FirstMembers, has_device: bool, members: &[String]) -> Vec<Remark> {
    let is_listed =
        |node: &str| if node == QDEVICE { has_device } else { listed.named(node).is_some() };
    let remark = |node| {
        let reason =
            "corosync.conf does not list it, but it counts for the quorum until it is removed";
        Remark::warning(
            format!("{node} still has a vote"),
            reason,
            "add it to the file; or, to take its vote away, apply the file:",
        )
        .with_command("corosync-cfgtool -R")
    };
    members.iter().filter(|node| !is_listed(node)).map(remark).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The follower of n1, whose first address is 127.0.0.1, and a function that gives it a file and these members.
    fn follower(
        folder: &Path,
    ) -> impl FnMut(&str, &str, &[&str]) -> (Vec<String>, NetworkSettings) {
        let (path, conf) = (folder.join("lockstep.toml"), folder.join("corosync.conf"));
        let text = "cluster = 'shop'\nnode = 'n1'\ndata_dir = 'data'\n\
                    controllers = [{ id = 1, node = 'n1', address = '127.0.0.1:4748' }]";
        let config = Config::parse(text, &path).expect("a configuration");
        std::fs::write(folder.join("authkey"), [1; 128]).expect("a key");
        Origin::new(&conf, String::new(), None).write(&path).expect("a record");
        let mut follower = Follower::new(&config, &path, config.controllers[0].address, false);
        move |totem, links, members| {
            let name = crate::host::founding::origin::host_name();
            let text = format!(
                "totem {{\ncluster_name: shop\n{totem}\n}}\nnodelist {{\nnode {{\nname: {name}\n{links}\n}}\n}}\n"
            );
            std::fs::write(&conf, text).expect("a file");
            let members: Vec<String> = members.iter().map(|node| (*node).to_owned()).collect();
            let headlines = follower.update(&members).into_iter().map(|remark| remark.headline);
            (headlines.collect(), NetworkSettings::read(&path).expect("settings"))
        }
    }

    #[test]
    fn removing_link_0_keeps_link_1() {
        let folder = tempfile::tempdir().expect("a folder");
        let mut give = follower(folder.path());
        let (remarks, both) = give("", "ring0_addr: 127.0.0.1\nring1_addr: 127.0.1.1", &[]);
        assert_eq!((remarks.len(), both.links.len()), (0, 1));
        let (remarks, settings) = give("", "ring1_addr: 127.0.1.1", &[]);
        assert_eq!(settings, both);
        assert_eq!(remarks, ["An address that has left corosync.conf is still in use"]);
    }

    #[test]
    fn each_difference_between_the_file_and_the_cluster_is_reported() {
        let folder = tempfile::tempdir().expect("a folder");
        let mut give = follower(folder.path());
        for (totem, members, headline) in [
            ("", &["gone"][..], "gone still has a vote"),
            ("", &[QDEVICE], "Qdevice still has a vote"),
            ("Token: 9000", &[], "The setting totem.Token has no effect"),
            ("cluster_name: market", &[], "The cluster is not called 'market' yet"),
            ("token: 0", &[], "corosync.conf cannot be applied"),
        ] {
            let (remarks, settings) = give(totem, "ring0_addr: 127.0.0.1", members);
            assert_eq!(remarks, [headline]);
            assert_eq!(settings.token_ms, NonZeroU64::new(6_600));
        }
    }
}
