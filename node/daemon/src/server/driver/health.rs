//! Tries this machine's disk and its paths, again and again. An idle cluster would not notice that either has broken.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::OpenOptions;
use std::io::{self, Write};
use std::net::SocketAddr;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::future::join_all;
use lockstep_consensus::log::Damage;
use lockstep_consensus::sockets::{self, Packets};
use lockstep_model::controller::Input;
use lockstep_model::controller::health::{Disk, Health, Measured, STALL_MS};
use tokio::sync::{mpsc, oneshot};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use super::handle::{CoreHandle, Message};
use super::proposer::Forwarder;
use crate::host::fabric::Answer;

/// The file in the data folder that is written.
const PROBE: &str = "disk-probe";
const DISK_PAUSE: Duration = Duration::from_secs(1);

/// Pause between two trials of a path that works, and of one that does not.
const PATH_PAUSE: Duration = Duration::from_secs(5);
const PATH_AGAIN: Duration = Duration::from_millis(500);
/// The size of a large message, in bytes. It fills a jumbo frame.
const LARGE: usize = 10 << 10;
/// Number of trials in a row that have to fail. A path that loses packets at random lets some through.
const LOSSES: u32 = 4;

/// Pause between two looks at the links. A link is lost if both find it down.
const LINK_PAUSE: Duration = Duration::from_millis(300);

/// Time after which the answer to a report is out of date.
const RETURN_TIME: Duration = Duration::from_secs(1);

/// Pause between two looks at the packets of an executor's connection.
const PACKETS_PAUSE: Duration = Duration::from_millis(500);

impl CoreHandle {
    /// Tells the core a measurement. Returns `false` if it has ended.
    pub(crate) async fn measured(&self, measured: Measured) -> bool {
        self.send(Message::Input(Input::Measured(measured))).await
    }

    /// Passes another controller's report to the core. Returns the reports that have no other way there.
    pub(crate) async fn answer_health(&self, report: Box<Health>) -> Option<Answer> {
        self.send(Message::Input(Input::Health(report.clone()))).await;
        let all = self.ask(move |view| view.core.controller.health_in_return(view.now(), &report));
        Some(Answer { code: 200, body: serde_json::to_vec(&all.await?).ok()? })
    }

    /// Writes to the data folder until the core ends. In a trial, a pause says nothing about a machine.
    pub(crate) async fn watch_disk(self, data_dir: PathBuf, is_machine: bool) {
        loop {
            let path = data_dir.join(PROBE);
            let mut write = spawn_blocking(move || write_probe(&path));
            let mut has_paused = false;
            let written = loop {
                match timeout(Duration::from_millis(STALL_MS), &mut write).await {
                    Ok(written) => break written.unwrap_or(Ok(())),
                    Err(_) if is_machine => {
                        has_paused = true;
                        self.measured(Measured::Disk(Disk::Pauses)).await;
                    }
                    Err(_) => {}
                }
            };
            let disk = match (written, self.freshness.group.damage()) {
                _ if self.is_disk_full() => Disk::Full,
                (_, Some(Damage::Lost(finding))) => Disk::Damaged(finding),
                // The log has space of its own, and reports when that is used up.
                (Err(error), _) if !is_short_of_space(&error) => Disk::Fails(error.to_string()),
                _ if has_paused => Disk::HasPaused,
                _ => Disk::Works,
            };
            if !self.measured(Measured::Disk(disk)).await {
                return;
            }
            sleep(DISK_PAUSE).await;
        }
    }

    /// Reports each link that fails while another one to the same controller works, until the core ends.
    pub(crate) async fn watch_links(self) {
        let (mut down, mut lost) = (BTreeSet::new(), BTreeSet::new());
        loop {
            sleep(LINK_PAUSE).await;
            let before = std::mem::replace(&mut down, self.bypassed_links());
            let reported = std::mem::replace(&mut lost, &before & &down);
            if !lost.is_subset(&reported) && !self.measured(Measured::LinkLost).await {
                return;
            }
        }
    }

    /// The addresses that are down, of the controllers that answer at another one.
    fn bypassed_links(&self) -> BTreeSet<String> {
        let all = self.link_states().into_iter().map(|controller| controller.links);
        let reachable = all.filter(|links| links.iter().any(|link| link.connected == Some(true)));
        let down = reachable.flatten().filter(|link| link.connected == Some(false));
        down.map(|link| link.address).collect()
    }

    /// Reports the packets that are lost on their way to a node's executor, until the core ends.
    pub(crate) async fn watch_packets(self, node: String, ends: (SocketAddr, SocketAddr)) {
        let mut earlier = Packets::default();
        loop {
            sleep(PACKETS_PAUSE).await;
            let Some(now) = sockets::packets(ends) else { continue };
            // A repetition counts as a loss until the other side says that it was needless.
            let (sent, lost) =
                (now.sent.wrapping_sub(earlier.sent), now.lost.saturating_sub(earlier.lost));
            earlier = Packets { lost: earlier.lost + lost, ..now };
            if lost > 0 && !self.measured(Measured::Losses { node: node.clone(), sent, lost }).await
            {
                return;
            }
        }
    }

    /// Makes new connections to the other controllers, and sends large messages over them, until the core ends.
    pub(crate) async fn watch_paths(self, others: Forwarder) {
        let (mut narrow, mut closed) = (Failures::default(), Failures::default());
        loop {
            sleep(if narrow.is_in_doubt() || closed.is_in_doubt() {
                PATH_AGAIN
            } else {
                PATH_PAUSE
            })
            .await;
            let group = self.group();
            let members = group.members.addresses.iter().filter(|(id, _)| **id != group.node_id);
            let trials = members.map(async |(id, address)| {
                let node = group.members.names.get(id).cloned().unwrap_or_default();
                (node, others.carries(*id, address, LARGE).await)
            });
            let results = join_all(trials).await;
            let answering = self.silence.answering(&group.members);
            let with = |result| results.iter().filter(move |it| it.1 == result).map(|it| &it.0);
            let paths = narrow.count(with(Some(false)));
            let calls = closed.count(with(None).filter(|node| answering.contains(*node)));
            let paths =
                paths.into_iter().map(|(node, is_narrow)| Measured::Path { node, is_narrow });
            let calls = calls.into_iter().map(|(node, fail)| Measured::Calls { node, fail });
            for measured in paths.chain(calls) {
                if !self.measured(measured).await {
                    return;
                }
            }
        }
    }
}

/// The number of trials in a row that have failed, by node.
#[derive(Default)]
struct Failures(BTreeMap<String, u32>);

impl Failures {
    fn is_in_doubt(&self) -> bool {
        self.0.values().any(|count| *count < LOSSES)
    }

    /// Counts a round of trials. Returns for the nodes that fail, or did before, whether their paths count as bad.
    fn count<'n>(&mut self, failed: impl Iterator<Item = &'n String>) -> BTreeMap<String, bool> {
        let earlier = std::mem::take(&mut self.0);
        let count = |node| earlier.get(node).map_or(1, |count| LOSSES.min(count + 1));
        self.0 = failed.map(|node| (node.clone(), count(node))).collect();
        let nodes = earlier.keys().chain(self.0.keys());
        nodes.map(|node| (node.clone(), self.0.get(node) == Some(&LOSSES))).collect()
    }
}

/// Waits for the answer to a report, and passes the reports in it to the core.
pub(super) async fn hear_in_return(
    answer: oneshot::Receiver<Answer>,
    core: mpsc::WeakSender<Message>,
) {
    if let Ok(Ok(Answer { code: 200, body })) = timeout(RETURN_TIME, answer).await
        && let Ok(reports) = serde_json::from_slice::<Vec<Box<Health>>>(&body)
        && let Some(core) = core.upgrade()
    {
        for report in reports {
            let _ = core.send(Message::Input(Input::Health(report))).await;
        }
    }
}

/// Overwrites one block in place, which needs no more space.
fn write_probe(path: &Path) -> io::Result<()> {
    let mut file =
        OpenOptions::new().create(true).write(true).truncate(false).mode(0o600).open(path)?;
    file.write_all(b"lockstep\n")?;
    file.sync_data()
}

fn is_short_of_space(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}
