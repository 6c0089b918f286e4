//! Doubts a whole node if the journal of its executor may differ from the log.
//!
//! That happens if either was put back to a snapshot, or if the cluster has gone on without proof.

use super::{Following, Leading, knows};
use crate::cluster::Cluster;
use crate::cluster::command::{Command, NodeNews};
use crate::controller::{Controller, Peer};

/// What the leader has made of an executor's latest greeting.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Greeting {
    /// The log needs nothing from it.
    #[default]
    Agreed,
    /// It has to be compared before later reports reach the log.
    New,
    Differs,
}

impl Greeting {
    pub(super) fn renew(&mut self) {
        if *self == Self::Agreed {
            *self = Self::New;
        }
    }
}

impl Following {
    /// A new tenure needs no comparison, because all of its services are probed.
    pub(super) fn compare_greeting(&mut self, cluster: &Cluster, peer: &Peer) {
        let (Greeting::New, Some(services)) = (self.greeting, &self.services) else { return };
        let node = &peer.executor.node;
        let differs = cluster.life(node).is_some_and(|life| life.is_open_for(&peer.tenant()))
            && cluster.contradicts(node, services, self.progress.reported);
        self.greeting = if differs { Greeting::Differs } else { Greeting::Agreed };
    }

    /// The command that doubts the node, once its executor has joined.
    pub(super) fn doubt(&self, cluster: &Cluster, peer: &Peer) -> Option<Command> {
        let may_differ = self.greeting == Greeting::Differs
            || self.is_ahead(cluster, &peer.executor)
            || cluster.nodes.epoch.is_stranger(&peer.executor.node);
        if !may_differ || !knows(cluster, &peer.executor) {
            return None;
        }
        let services = self.services.clone()?;
        let news = NodeNews::Doubt { tenant: peer.tenant(), progress: self.progress, services };
        Some(Command::Life { node: peer.executor.node.clone(), news })
    }
}

impl Leading {
    /// Skipped reports end no order, so the executor of a doubted node names its orders again.
    pub(super) fn doubted(&mut self, node: &str, now_ms: u64) {
        let Some(following) = self.nodes.get_mut(node) else { return };
        following.greeting = Greeting::Agreed;
        (following.proposed_change, following.has_stood) = (false, false);
        following.request_reports_again(now_ms);
        self.open_orders.retain(|_, order| order.node != node);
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
