//! Tells a returning executor about the [strays](crate::cluster::migrations::strays) of its node.
//!
//! It stores them like a migration that it expects. So it has services, and may only join once it has stopped them.

use std::collections::BTreeMap;

use super::{Following, Leading};
use crate::cluster::Cluster;
use crate::controller::Peer;
use crate::orders::tenure::{Relation, Services, Tenant};

/// For each fenced node, the tenant that has stored its strays, and what it has stored. The next leader tells it again.
#[derive(Debug, Default)]
pub(super) struct ToldStrays(BTreeMap<String, (Tenant, Services)>);

impl ToldStrays {
    pub(super) fn forget_joined(&mut self, cluster: &Cluster) {
        self.0.retain(|node, _| cluster.life(node).is_some_and(|it| !it.phase.is_open()));
    }

    /// Whether an earlier process on the tenant's machine has stored these strays. Only a stop or a boot removes them there.
    fn was_told(&self, node: &str, tenant: Tenant, strays: &Services) -> bool {
        self.0.get(node).is_some_and(|(earlier, stored)| {
            stored == strays
                && earlier.process != tenant.process
                && matches!(tenant.relation_to(earlier), Relation::SameTenure | Relation::Later)
        })
    }
}

impl Leading {
    /// The strays that an executor has to stop, although it has named no services. Records if it has stored them.
    pub(super) fn follow_strays(&mut self, cluster: &Cluster, peer: &Peer) -> Services {
        let (node, tenant) = (&peer.executor.node, peer.tenant());
        let is_idle = |it: &&Following| it.services.as_ref().is_some_and(Services::is_empty);
        let Some(following) = self.nodes.get(node).filter(is_idle) else { return Services::new() };
        let strays = cluster.occupancy().strays_on(node);
        if strays.is_empty() || self.told_strays.was_told(node, tenant, &strays) {
            return Services::new();
        }
        if following.expectation.stored == strays {
            self.told_strays.0.insert(node.clone(), (tenant, strays.clone()));
        }
        strays
    }
}
