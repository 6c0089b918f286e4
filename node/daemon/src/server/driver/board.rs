//! What a controller has found on its machine, for status reports and for other controllers.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;

use super::handle::CoreHandle;
use crate::host::fabric::Answer;
use crate::host::fabric::peer_request::PeerRequest;
use crate::host::founding::described::LinkNumbers;
use crate::host::founding::offers::Offer;
use crate::host::settings::Remark;

/// Time limit for the answers of other controllers.
const ANSWER_TIME: Duration = Duration::from_secs(2);
/// Time for which the status shows a refusal. A removed worker only asks once.
const REFUSAL_SHOWN: Duration = Duration::from_secs(3_600);
/// Greatest number of refusals that are shown.
const MAX_REFUSALS: usize = 64;

/// The findings. The tasks that read the files keep them up to date.
#[derive(Clone, Debug, Default)]
pub(crate) struct Findings {
    /// Differences between the files and what the controller does.
    pub(crate) remarks: Vec<Remark>,
    pub(crate) link_numbers: LinkNumbers,
    pub(crate) offer: Offer,
    /// Why a new cluster has no configuration yet.
    pub(crate) blocked: Option<Remark>,
    /// The longest recent delay of a heartbeat, and the warning about it.
    pub(crate) longest_delay: Duration,
    pub(crate) late: Option<Remark>,
    pub(crate) turned_away: TurnedAway,
}

/// The nodes that cannot join, by name: an expired certificate was not renewed, or the executor is too old.
#[derive(Clone, Debug, Default)]
pub(crate) struct TurnedAway(BTreeMap<String, (Remark, Instant)>);

impl TurnedAway {
    /// Replaces the remark about a node.
    pub(crate) fn record(&mut self, node: &str, remark: Option<Remark>) {
        self.0.retain(|name, (_, at)| name != node && at.elapsed() < REFUSAL_SHOWN);
        if let Some(remark) = remark.filter(|_| self.0.len() < MAX_REFUSALS) {
            self.0.insert(node.to_owned(), (remark, Instant::now()));
        }
    }

    pub(super) fn remarks(self) -> impl Iterator<Item = Remark> {
        self.0.into_values().filter(|(_, at)| at.elapsed() < REFUSAL_SHOWN).map(|(it, _)| it)
    }
}

pub(crate) type Board = watch::Sender<Findings>;

impl CoreHandle {
    /// The offers of the controllers that answer, by node, this one first.
    pub(crate) async fn offers(&self) -> Vec<(String, Offer)> {
        let (group, silent) = (self.group(), self.silent());
        let name = |id| group.members.names.get(&id).cloned().unwrap_or_default();
        let ask = |id| Some((id, self.others.get()?.question(id, PeerRequest::CibOffer)?));
        let others = group.members.ids().into_iter().filter(|id| !silent.contains(id));
        let answers: Vec<_> = others.filter_map(ask).collect();
        let mut offers = vec![(name(group.node_id), self.board.borrow().offer.clone())];
        let until = tokio::time::Instant::now() + ANSWER_TIME;
        for (id, answer) in answers {
            if let Ok(Ok(answer)) = tokio::time::timeout_at(until, answer).await {
                offers.push((name(id), serde_json::from_slice(&answer.body).unwrap_or_default()));
            }
        }
        offers
    }

    pub(crate) fn answer_with_offer(&self) -> Answer {
        Answer {
            code: 200,
            body: serde_json::to_vec(&self.board.borrow().offer).unwrap_or_default(),
        }
    }
}
