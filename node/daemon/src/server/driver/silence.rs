//! The controllers that do not answer this one.
//!
//! Every controller keeps a connection to every other one, and both sides send heartbeats. So each of them finds out
//! by itself, also followers, and also if the process is there but hangs.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use lockstep_consensus::types::{Members, NodeId};

use super::handle::CoreHandle;
use super::report::View;
use crate::analysis::assessment::{QuorumDevice, Voters};
use crate::host::founding::QDEVICE;

/// A controller that restarts answers again within this time, in seconds.
const SILENT_S: i64 = 3;
/// Pause between two looks whether a controller still answers.
const LOOK: Duration = Duration::from_millis(50);
/// Time that noticing a silence may take beyond its timer.
const MARGIN: Duration = Duration::from_secs(1);

/// A controller that does not answer.
#[derive(Clone, Debug)]
struct Silent {
    /// In seconds since the epoch.
    since: i64,
    /// The address and the error of the latest attempt to connect.
    error: Option<(String, String)>,
}

/// The silent controllers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Silence(Arc<Mutex<BTreeMap<NodeId, Silent>>>);

impl Silence {
    /// A connection ended, or could not be established.
    pub(super) fn begins(&self, id: NodeId, now: i64) {
        self.lock().entry(id).or_insert(Silent { since: now, error: None });
    }

    /// Records why a connection could not be established, and logs that unless the controller is merely restarting.
    pub(super) fn cannot_connect(&self, id: NodeId, now: i64, address: &str, error: String) {
        let mut all = self.lock();
        let silent = all.entry(id).or_insert(Silent { since: now, error: None });
        if now - silent.since < SILENT_S {
            return;
        }
        if silent.error.is_none() {
            tracing::warn!(controller = id, address, error, "cannot connect to a controller");
        }
        silent.error = Some((address.to_owned(), error));
    }

    /// The controller answers, or is none any more.
    pub(super) fn ends(&self, id: NodeId) {
        self.lock().remove(&id);
    }

    /// The nodes of the members that answer at this moment.
    pub(super) fn answering(&self, members: &Members) -> BTreeSet<String> {
        let silent = self.lock();
        let answering = members.names.iter().filter(|(id, _)| !silent.contains_key(id));
        answering.map(|(_, node)| node.clone()).collect()
    }

    /// The controllers that have not answered for some seconds.
    fn at(&self, now: i64) -> BTreeMap<NodeId, Silent> {
        let all = self.lock();
        let long = all.iter().filter(|(_, silent)| now - silent.since >= SILENT_S);
        long.map(|(id, silent)| (*id, silent.clone())).collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, Silent>> {
        // No code panics while it holds the lock.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl CoreHandle {
    /// Where connections record which controllers do not answer.
    pub(crate) fn silence(&self) -> Silence {
        self.silence.clone()
    }

    /// The part of a node that answers, also after the time that it takes to notice its end. A
    /// machine that waits to take the node's name says nothing about the earlier one.
    pub(crate) async fn keeps_answering(&self, node: &str) -> Option<&'static str> {
        let name = node.to_owned();
        let limit = move |view: &View<'_>| {
            (!view.is_name_taken(&name)).then(|| view.config().timers.silence_ms)
        };
        let limit = Duration::from_millis(self.ask(limit).await??) + MARGIN;
        let falls_silent = async {
            while self.answering_part(node).await.is_some() {
                tokio::time::sleep(LOOK).await;
            }
        };
        tokio::time::timeout(limit, falls_silent).await.err()?;
        self.answering_part(node).await
    }

    /// The executor only counts without a leader. Otherwise the log tells whether its node takes part.
    async fn answering_part(&self, node: &str) -> Option<&'static str> {
        if self.silence.answering(&self.group().members).contains(node) {
            return Some("controller");
        }
        let (has_leader, node) = (self.leadership().borrow().is_known, node.to_owned());
        (!has_leader && self.ask(move |view| view.is_connected(&node)).await?).then_some("executor")
    }

    /// The ids of the controllers that do not answer this one.
    pub(super) fn silent(&self) -> BTreeSet<NodeId> {
        self.silence.at(self.freshness.clock.unix_s()).into_keys().collect()
    }

    /// The voting controllers, and which of them do not answer this one.
    pub(crate) fn voters(&self) -> Voters {
        let (members, refusals) = (self.group().members, self.refused_connections());
        let silent = self.silence.at(self.freshness.clock.unix_s());
        let device = members.names.iter().find(|(_, node)| *node == QDEVICE).map(|(id, node)| {
            let address = members.addresses.get(id).cloned().unwrap_or_default();
            let is_unreached = !members.voters.contains(id) && silent.contains_key(id);
            QuorumDevice { node: node.clone(), address, is_unreached }
        });
        let (silent, learners): (Vec<_>, Vec<_>) =
            silent.into_iter().partition(|(id, _)| members.voters.contains(id));
        let name = |id| members.names.get(&id).cloned().unwrap_or_default();
        let controllers = members.names.values().cloned().collect();
        let silent_learners = learners.into_iter().map(|(id, _)| name(id)).collect();
        let mut voters = Voters {
            count: members.voters.len(),
            device,
            controllers,
            silent_learners,
            ..Voters::default()
        };
        for (id, Silent { since, error }) in silent {
            voters.silent.insert(name(id), since);
            // A controller that refuses a connection can be reached, and its reason is a problem of its own.
            let error = error.filter(|_| refusals.iter().all(|(node, _)| *node != name(id)));
            voters.errors.extend(error.map(|error| (name(id), error)));
        }
        voters
    }
}
