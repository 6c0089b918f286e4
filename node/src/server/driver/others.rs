//! Collects facts that are not in the log from the other controllers.
//!
//! The log has the state of the cluster. It does not say that the disk of a controller is full, or why the leader holds
//! an action back. Each controller asks the others for that, so that it makes no difference which one an operator asks.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::board::{Findings, OFFER_PATH};
use super::handle::CoreHandle;
use super::proposer::Forwarder;
use crate::api::types::ControllerLinks;
use crate::host::fabric::{Answer, Asked};
use crate::host::founding::described::LinkNumbers;
use crate::host::security::files::Files;
use crate::host::settings::Remark;
use crate::model::cluster::feature::Feature;
use crate::model::controller::Repeated;

/// The path of the request. It is not part of the API.
const PATH: &str = "/v1/own-facts";
/// Time limit for the answers of other controllers.
const ANSWER_TIME: Duration = Duration::from_millis(500);

/// What a controller knows about itself, and what it does as the leader.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct OwnFacts {
    pub(crate) node: String,
    pub(crate) disk_full: bool,
    /// The data folder, with the bytes that are free there.
    pub(crate) free_space: Option<(String, u64)>,
    /// The nodes that it waits for as the leader, each with the seconds until it counts as lost.
    pub(crate) awaited: BTreeMap<String, u64>,
    /// The lifetime that is left to this node's certificate, in seconds.
    pub(crate) certificate_left: Option<i64>,
    /// Controllers that refuse connections, with their reasons.
    pub(crate) refused: Vec<(String, String)>,
    /// Actions that are due and have to wait, by their orders, with the reasons.
    pub(crate) held: BTreeMap<String, String>,
    /// Actions that are repeated with pauses.
    pub(crate) repeated: Vec<Repeated>,
    /// The state of its links to the other controllers.
    pub(crate) links: Vec<ControllerLinks>,
    pub(crate) link_numbers: LinkNumbers,
    /// Differences between the files of its machine and what it does.
    pub(crate) remarks: Vec<Remark>,
}

impl CoreHandle {
    /// Lets this core ask other controllers.
    pub(crate) fn connect(&self, others: Forwarder) {
        // There is one per process.
        let _ = self.others.set(others);
    }

    /// What each controller that answers in time knows about itself, this one first.
    pub(crate) async fn facts(&self) -> Vec<OwnFacts> {
        let level = self.ask(|view| view.cluster().versions().level()).await.unwrap_or(0);
        let others = self.others.get().filter(|_| Feature::ControllersAsk.is_in(level));
        let silent = self.silent();
        let ids = self.group().members.ids().into_iter().filter(|id| !silent.contains(id));
        let answers: Vec<_> = ids
            .filter_map(|id| {
                let asked = Asked { change: false, path: PATH.to_owned(), body: Vec::new() };
                others?.question(id, asked)
            })
            .collect();
        let mut facts = vec![self.own_facts().await];
        let until = tokio::time::Instant::now() + ANSWER_TIME;
        for answer in answers {
            let Ok(Ok(answer)) = tokio::time::timeout_at(until, answer).await else {
                continue;
            };
            facts.extend(serde_json::from_slice::<OwnFacts>(&answer.body));
        }
        facts
    }

    async fn own_facts(&self) -> OwnFacts {
        let known = self.ask(|view| {
            (view.config(), view.time().seconds, view.held(), view.repeated(), view.awaited())
        });
        let Some((config, now, held, repeated, awaited)) = known.await else {
            return OwnFacts::default();
        };
        let node = config.node.clone();
        let read =
            move || (Files::of_config(&config).good_until().ok(), free_space(&config.data_dir));
        let (until, free_space) = tokio::task::spawn_blocking(read).await.unwrap_or_default();
        let until = until.filter(|until| *until > 0);
        let Findings { remarks, link_numbers, blocked, .. } = self.board.borrow().clone();
        OwnFacts {
            node,
            disk_full: self.is_disk_full(),
            free_space,
            awaited,
            certificate_left: until.map(|until| until - now),
            refused: self.refused_connections(),
            links: self.link_states(),
            link_numbers,
            remarks: blocked.into_iter().chain(remarks).collect(),
            held,
            repeated,
        }
    }

    /// Answers another controller.
    pub(crate) async fn answer_controller(&self, asked: Asked) -> Answer {
        if asked.path == OFFER_PATH {
            return self.answer_with_offer();
        }
        if asked.change || asked.path != PATH {
            return Answer { code: 404, body: Vec::new() };
        }
        let body = serde_json::to_vec(&self.own_facts().await).unwrap_or_default();
        Answer { code: 200, body }
    }
}

fn free_space(folder: &Path) -> Option<(String, u64)> {
    let system = rustix::fs::statvfs(folder).ok()?;
    Some((folder.display().to_string(), system.f_bavail.saturating_mul(system.f_frsize)))
}
