//! Derives the ledger for a state that has none.

use lockstep_engine::config::Role as Shown;

use crate::cluster::Cluster;
use crate::cluster::claims::request_of;
use crate::cluster::safety::ledger::{Ledger, Purpose, Request, Role};
use crate::cluster::status::{self, Presence};
use crate::orders::OrderKey;

impl Cluster {
    /// Assumes the worst of whatever the histories leave open.
    pub(in crate::cluster) fn derive_claims(&mut self) {
        let mut ledger = Ledger::default();
        for (node, state) in
            status::states(&self.cib).filter(|it| self.occupancy().may_run_services(it.0))
        {
            let histories = status::histories(&self.cib, state);
            for (service, history) in histories.filter(|(name, _)| !self.nodes.is_remote(name)) {
                match self.cib.presence_in(history) {
                    Presence::Running(Shown::Started) => ledger.raise(service, node, Role::Active),
                    other if other.may_be_active() => ledger.raise(service, node, Role::ANY),
                    _ => false,
                };
            }
        }
        for (node, service, _) in self.migrations.arrivals() {
            ledger.raise(service, node, Role::ANY);
        }
        // Only the results of later plans end these migrations.
        let order = OrderKey { transition: self.plans.planned, action: u32::MAX };
        for source in self.nodes.records.keys() {
            for (service, node) in &self.migrations.unfinished_migrations(&self.cib, source) {
                let purpose = Purpose::Send(source);
                ledger.assume_sent(&Request { order, service, node, purpose, limit: 1 });
            }
        }
        if let Some(plan) = &self.plans.transition {
            let requests = plan.ready().filter_map(|synapse| request_of(plan, synapse));
            requests.for_each(|request| ledger.assume_sent(&request));
        }
        self.claims.ledger = ledger;
    }
}
