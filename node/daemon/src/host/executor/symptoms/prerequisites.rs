//! Watches the links and file systems of the services that run here, and answers the questions of other nodes.
//!
//! The cluster decides what follows from a fault, because only it knows whether another node is better.

mod answers;
mod device;
mod links;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use lockstep_model::checks::Demand;
use lockstep_model::cluster::nodes::prerequisites::{Condition, Prerequisite, Question};
use lockstep_model::orders::Operation;
use serde::de::IgnoredAny;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use self::answers::{Answers, Sight};
use super::background::Background;
use super::mounts::{self, FileSystem};
use crate::host::executor::checker::ask;
use crate::host::executor::relay::Relay;
use crate::host::fabric::peer_request::PeerRequest;
use crate::host::interfaces::Network;

/// Pause between two looks. No event tells that a file system has failed.
const PAUSE: Duration = Duration::from_millis(500);
/// The same while a fault is too young to count.
const PAUSE_IN_DOUBT: Duration = Duration::from_millis(100);
/// Pause after a report that has not arrived.
const RETRY: Duration = Duration::from_secs(1);
/// Pause before a report is repeated.
const REPEAT: Duration = Duration::from_secs(10);

/// What the parameters of the running services name, each with its resource.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct InUse {
    addresses: Vec<(String, IpAddr)>,
    folders: Vec<Question>,
}

impl InUse {
    pub(super) fn of<'o>(monitors: impl Iterator<Item = &'o Operation>) -> Self {
        let mut all = Self::default();
        let mut folders = Vec::new();
        for monitor in monitors.filter(|it| it.agent.class != "stonith") {
            let resource = || monitor.resource.clone();
            let own = monitor.parameters.iter().filter(|(name, _)| !name.starts_with("CRM_meta_"));
            let addresses = own.filter_map(|(_, value)| value.split('/').next()?.parse().ok());
            all.addresses.extend(addresses.map(|address| (resource(), address)));
            let device = mounts::device_of(monitor).map(str::to_owned);
            folders.extend(mounts::data_folder(monitor).map(|path| (resource(), path, device)));
        }
        // Only the resource that mounts a folder knows the device by which other nodes can judge it.
        let mounted = Vec::from_iter(folders.iter().filter(|it| it.2.is_some()).map(|it| it.1));
        folders.retain(|it| it.2.is_some() || !mounted.iter().any(|top| it.1.starts_with(top)));
        all.folders.extend(folders.into_iter().map(|(resource, path, device)| Question {
            resource,
            prerequisite: Prerequisite::Folder { path: path.to_owned(), device },
        }));
        all
    }

    /// A link only becomes a question when it is down.
    fn questions(&self, network: &Network) -> BTreeSet<Question> {
        let on_dead_links = self.addresses.iter().filter_map(|(resource, address)| {
            let name = links::dead_link_of(network, *address)?.to_owned();
            let prerequisite = Prerequisite::Link { address: *address, name };
            Some(Question { resource: resource.clone(), prerequisite })
        });
        on_dead_links.chain(self.folders.iter().cloned()).collect()
    }
}

/// Keeps the cluster's list of this node's conditions up to date, without end.
pub(super) async fn watch(
    relay: Relay,
    in_use: watch::Receiver<InUse>,
    network: watch::Receiver<Network>,
    demands: watch::Receiver<Demand>,
) {
    let conditions = watch::Sender::new(Vec::new());
    tokio::join!(
        report(relay, conditions.subscribe()),
        keep_looking(in_use, network, demands, &conditions)
    );
}

/// The first report replaces that of the previous executor. The loss of a node ends its attributes, so a report is also
/// repeated. A controller only replicates changes.
async fn report(relay: Relay, mut conditions: watch::Receiver<Vec<Condition>>) {
    loop {
        let present = conditions.borrow_and_update().clone();
        let is_empty = present.is_empty();
        if ask::<IgnoredAny>(&relay, PeerRequest::ReportConditions(present)).await.is_none() {
            sleep(RETRY).await;
            continue;
        }
        tokio::select! {
            Ok(()) = conditions.changed() => {}
            () = sleep(REPEAT), if !is_empty => {}
            else => return,
        }
    }
}

async fn keep_looking(
    mut in_use: watch::Receiver<InUse>,
    mut network: watch::Receiver<Network>,
    mut demands: watch::Receiver<Demand>,
    conditions: &watch::Sender<Vec<Condition>>,
) {
    let (mut answers, mut probes) = (Answers::default(), Probes::default());
    loop {
        let own = in_use.borrow_and_update().questions(&network.borrow_and_update());
        let asked = BTreeSet::from_iter(demands.borrow_and_update().questions.iter().cloned());
        let questions = answers.follow(&own | &asked, Instant::now());
        let file_systems = probes.file_systems(&questions).await;
        let mut sights = Vec::new();
        for question in &questions {
            let sight = match &question.prerequisite {
                Prerequisite::Link { .. } => continue,
                Prerequisite::Folder { path, device } => {
                    let is_idle = !own.contains(question) && !answers.has_failed_mount(question);
                    let found = file_systems.as_ref().map(|all| all.get(path));
                    probes.folder(path, device.as_deref().filter(|_| is_idle), found).await
                }
            };
            sights.push((question, sight));
        }
        // Last, because a disk may have taken its time.
        for question in &questions {
            if let Prerequisite::Link { address, name } = &question.prerequisite {
                sights.push((question, links::sight(&network.borrow(), *address, name)));
            }
        }
        let now = Instant::now();
        sights.into_iter().for_each(|(question, sight)| answers.learn(question, sight, now));
        let found = answers.conditions(&asked);
        conditions.send_if_modified(|known| std::mem::replace(known, found) != *known);
        let pause = if answers.is_in_doubt() { PAUSE_IN_DOUBT } else { PAUSE };
        tokio::select! {
            () = sleep(pause), if !questions.is_empty() => {}
            Ok(()) = in_use.changed() => {}
            Ok(()) = network.changed() => {}
            Ok(()) = demands.changed() => {}
            else => return,
        }
    }
}

/// The calls that may hang with a disk.
#[derive(Default)]
struct Probes {
    mounts: Background<BTreeMap<PathBuf, FileSystem>>,
    devices: BTreeMap<String, Background<Sight>>,
}

impl Probes {
    async fn file_systems(
        &mut self,
        questions: &[Question],
    ) -> Option<BTreeMap<PathBuf, FileSystem>> {
        self.devices.retain(|_, reading| reading.is_busy());
        let folders = Vec::from_iter(questions.iter().filter_map(|it| match &it.prerequisite {
            Prerequisite::Folder { path, .. } => Some(path.clone()),
            Prerequisite::Link { .. } => None,
        }));
        folders.first()?;
        self.mounts.run(move || mounts::file_systems(folders)).await
    }

    /// `device` is read unless it is mounted here. `found` is `None` if the file systems do not answer.
    async fn folder(
        &mut self,
        path: &Path,
        device: Option<&str>,
        found: Option<Option<&FileSystem>>,
    ) -> Sight {
        let Some(system) = found else { return Sight::Unknown };
        let mount = system.map(|it| it.mount_point.clone());
        if let Some(why) = system.and_then(|it| it.fault.clone()) {
            return Sight::Fails { why, mount };
        }
        let Some(device) = device.filter(|_| mount.as_deref() != Some(path)) else {
            return Sight::Works { mount };
        };
        let (reading, device) =
            (self.devices.entry(device.to_owned()).or_default(), device.to_owned());
        reading.run(move || device::sight(&device)).await.unwrap_or(Sight::Unknown)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_that_the_cluster_mounts_is_only_the_question_of_its_mount() {
        let monitor = |agent: &str, parameters: &[(&str, &str)]| Operation {
            parameters: parameters.iter().map(|(a, b)| ((*a).into(), (*b).into())).collect(),
            ..Operation::alone(format!("ocf:heartbeat:{agent}").parse().unwrap(), "monitor")
        };
        let monitors = [
            monitor("Filesystem", &[("directory", "/srv/db"), ("device", "/dev/sdb")]),
            monitor("pgsql", &[("pgdata", "/srv/db/main")]),
            monitor("mysql", &[("datadir", "/srv/db2")]),
            monitor("nginx", &[("configfile", "/etc/nginx/nginx.conf")]),
        ];
        let questions = InUse::of(monitors.iter()).questions(&Network::new());
        assert_eq!(
            Vec::from_iter(questions.iter().map(|it| &it.resource)),
            ["Filesystem", "mysql"]
        );
    }
}
