//! Derives what level 7 keeps on record, when a group rises to it.

use lockstep_engine::config::Role as Shown;

use crate::cluster::claims::request_of;
use crate::cluster::ledger::{Purpose, Request, Role};
use crate::cluster::status::Presence;
use crate::cluster::{Cluster, status};
use crate::orders::OrderKey;

impl Cluster {
    pub(in crate::cluster) fn enter_level_7(&mut self) {
        self.derive_claims();
        // Level 6 does not mark a guest that has joined before its connection has started.
        for node in Vec::from_iter(self.nodes.keys().cloned()) {
            self.show_as_remote(&node);
        }
    }

    /// Assumes the worst of whatever the histories leave open.
    fn derive_claims(&mut self) {
        let mut ledger = std::mem::take(&mut self.ledger);
        for (node, state) in status::states(&self.cib).filter(|it| self.may_run_services(it.0)) {
            let histories = status::histories(&self.cib, state);
            for (service, history) in histories.filter(|(name, _)| !self.is_remote(name)) {
                match self.presence_in(history) {
                    Presence::Running(Shown::Started) => ledger.raise(service, node, Role::Active),
                    other if other.may_be_active() => ledger.raise(service, node, Role::ANY),
                    _ => false,
                };
            }
        }
        for (node, service, _) in self.arrivals() {
            ledger.raise(service, node, Role::ANY);
        }
        // Only the results of later plans end these migrations.
        let order = OrderKey { transition: self.planned, action: u32::MAX };
        for source in self.nodes.keys() {
            for (service, node) in &self.unfinished_migrations(source) {
                let purpose = Purpose::Send(source);
                ledger.assume_sent(&Request { order, service, node, purpose, limit: 1 });
            }
        }
        if let Some(plan) = &self.transition {
            let requests = plan.ready().filter_map(|synapse| request_of(plan, synapse));
            requests.for_each(|request| ledger.assume_sent(&request));
        }
        self.ledger = ledger;
    }
}
