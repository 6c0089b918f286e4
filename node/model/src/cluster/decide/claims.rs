//! Claims the actions that an entry has made due, and doubts a node whose journal may differ from the log.

use crate::cluster::event::What;
use crate::cluster::migrations::traces::sent_from;
use crate::cluster::plan::action::instance;
use crate::cluster::refusal::Refusal;
use crate::cluster::status::Presence;
use crate::cluster::{Cluster, status};
use crate::orders::tenure::{Progress, Services, Tenant};

impl Cluster {
    /// After each entry: grants what can be granted.
    pub(in crate::cluster) fn claim_due_actions(&mut self, news: &mut Vec<What>) {
        self.claims.grant_due_requests(&self.plans);
        if let Some(reason) = self.resolve_refusals(news) {
            self.interrupt(&reason, news);
            self.claims.grant_due_requests(&self.plans);
        }
    }

    /// Ends the claims of migrations to a node that leaves, if their services have stayed where they were. No probe could
    /// do that later.
    pub(in crate::cluster) fn waive_refuted_arrivals(&mut self, node: &str) {
        let ledger = &self.claims.ledger;
        let stays_on = |source: &str, service: &str| {
            let history = status::resource_history(&self.cib, source, service);
            self.nodes.can_answer(&self.cib, source)
                && matches!(self.cib.presence_on(source, service), Some(Presence::Running(_)))
                && history.is_some_and(|history| sent_from(&self.cib, history).is_none())
        };
        let refuted = ledger.arrivals_on(node).filter(|service| {
            self.plans.being_sent_to(node).all(|action| instance(action) != Some(service))
                && ledger.nodes_of(service).any(|source| stays_on(source, service))
        });
        for service in Vec::from_iter(refuted.map(str::to_owned)) {
            self.claims.waive_claim(&self.plans, &self.nodes, &service, node);
        }
    }

    /// Whether a journal that ends with the report `reported` has gone back, or holds a service without a claim.
    pub(crate) fn contradicts(&self, node: &str, services: &Services, reported: u64) -> bool {
        let Some(applied) = self.nodes.records.get(node).map(|record| record.applied) else {
            return false;
        };
        let mut held = services.clone();
        self.nodes.translate(node, &mut held);
        held.retain(|name, it| !it.is_on_its_way() && self.claims.ledger.get(name, node).is_none());
        reported < applied || reported == applied && !held.is_empty()
    }

    /// Believes neither the journal of a node nor the log. What either has on the node is claimed there, and all resources
    /// are probed: a lost plan may have started any of them, also under another name.
    pub(in crate::cluster) fn doubt_node(
        &mut self,
        node: &str,
        tenant: Tenant,
        progress: Progress,
        mut services: Services,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let is_behind = self.nodes.is_behind(&self.plans, node, tenant.journal, progress);
        let record = self.nodes.records.get_mut(node);
        let record = record.filter(|it| it.online && it.incarnation == tenant.process);
        let record = record.ok_or(Refusal::Superseded)?;
        let has_gone_back = progress.reported < record.applied;
        if is_behind {
            record.applied = record.applied.max(progress.reported).max(progress.acknowledged);
            self.nodes.latest_services.insert(node.to_owned(), record.applied);
        }
        let seen = if is_behind { progress.plan } else { 0 };
        self.nodes.epoch.meet(node, self.plans.planned.max(seen));
        if has_gone_back {
            let known = self.occupancy().known_services(node).into_iter();
            services.extend(known.filter(|(name, _)| self.claims.ledger.get(name, node).is_some()));
        }
        self.claims.follow_unexplained(node, &services);
        self.migrations.recall_arrivals(node, &services);
        self.migrations.before_forgetting(&mut self.cib, &self.plans, &self.nodes, node, news);
        self.forget_all_for_probes(node, news);
        for (resource, service) in &services {
            status::suspect(&mut self.cib.xml, node, resource, &service.agent);
        }
        self.nodes.settle_marks(&mut self.cib, node, &services);
        status::bump(&mut self.cib.xml, "num_updates");
        self.interrupt(&format!("the journal of {node} may differ from the log"), news);
        self.give_up_on(node, news);
        Ok(())
    }
}
