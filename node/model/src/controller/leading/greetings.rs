//! Compares the services that an executor names in its greeting with the log.
//!
//! They differ if a machine was put back to a snapshot with its memory, or if the cluster has gone on without proof.

use super::{Following, knows};
use crate::cluster::Cluster;
use crate::cluster::command::{Command, NodeNews};
use crate::controller::{Controller, Peer};
use crate::orders::tenure::Services;

/// What the leader has made of an executor's latest greeting.
#[derive(Clone, Debug, Default)]
pub(super) enum Greeting {
    /// The log needs nothing from it.
    #[default]
    Agreed,
    /// It has to be compared before later reports reach the log.
    New,
    /// These services have to be probed.
    Differs(Services),
}

impl Greeting {
    pub(super) fn renew(&mut self) {
        if !self.differs() {
            *self = Self::New;
        }
    }

    pub(super) fn differs(&self) -> bool {
        matches!(self, Self::Differs(_))
    }

    /// The command for the differences, once the executor has joined.
    pub(super) fn news(&self, cluster: &Cluster, peer: &Peer) -> Option<Command> {
        let Self::Differs(services) = self else { return None };
        let (process, services) = (peer.executor.incarnation, services.clone());
        let news = NodeNews::Differs { process, services };
        knows(cluster, &peer.executor)
            .then(|| Command::Life { node: peer.executor.node.clone(), news })
    }
}

impl Following {
    /// A new tenure needs no comparison, because all of its services are probed.
    pub(super) fn compare_greeting(&mut self, cluster: &Cluster, peer: &Peer) {
        let (Greeting::New, Some(services)) = (&self.greeting, &self.services) else { return };
        let node = &peer.executor.node;
        let goes_on = cluster.life(node).is_some_and(|life| life.is_open_for(&peer.tenant()));
        let differences =
            goes_on.then(|| cluster.differences(node, services, self.progress.reported));
        self.greeting =
            differences.filter(|it| !it.is_empty()).map_or(Greeting::Agreed, Greeting::Differs);
    }
}

impl Controller {
    /// Compares the new greetings, before the draft gets the reports that have followed them.
    pub(in crate::controller) fn compare_greetings(&mut self) {
        let Some(leading) = &mut self.leading else { return };
        for (node, following) in &mut leading.nodes {
            if let Some(peer) = self.peers.get(node).filter(|_| !leading.arrivals.is_waiting(node))
            {
                following.compare_greeting(&self.cluster, peer);
            }
        }
    }
}
