//! Claims the actions that an entry has made due, and has services probed that no claim explains.

use crate::cluster::event::What;
use crate::cluster::ledger::Claim;
use crate::cluster::migrations::traces::{mark_for_probe, sent_from};
use crate::cluster::plans::action::instance;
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

    /// The services about which an executor and the log may disagree. The executor holds `services`, and its journal
    /// ends with the report `reported`. Any of them may differ if that journal has gone back, as with a snapshot.
    pub(crate) fn differences(&self, node: &str, services: &Services, reported: u64) -> Services {
        let record = self.nodes.records.get(node);
        let Some(applied) = record.map(|record| record.applied).filter(|it| reported <= *it) else {
            return Services::new();
        };
        let is_claimed = |name: &str| self.claims.ledger.get(name, node).is_some();
        let mut differences = services.clone();
        self.nodes.translate(node, &mut differences);
        if reported < applied {
            let known = self.occupancy().known_services(node).into_iter();
            differences.extend(known.filter(|(name, _)| is_claimed(name)));
        } else {
            differences.retain(|name, _| !is_claimed(name));
        }
        // A snapshot can have a guest whose migration has long ended since, or lack it.
        let may_arrive =
            |name: &str| self.claims.ledger.get(name, node).is_some_and(Claim::is_arrival);
        let was_on_its_way = |name: &str| reported < applied && !may_arrive(name);
        differences.retain(|name, service| !service.is_on_its_way() || was_on_its_way(name));
        differences
    }

    /// Has the [differences](Self::differences) of a node probed.
    pub(in crate::cluster) fn probe_differences(
        &mut self,
        node: &str,
        process: u64,
        services: &Services,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        if !self.nodes.records.get(node).is_some_and(|it| it.online && it.incarnation == process) {
            return Err(Refusal::Superseded);
        }
        self.claims.follow_unexplained(node, services);
        self.migrations.recall_arrivals(node, services);
        for (name, service) in services {
            // A failure says more, and may call for a fencing.
            if !status::last_change_failed(&self.cib, node, name) {
                mark_for_probe(&mut self.cib, node, name, &service.agent, news);
            }
        }
        self.interrupt(&format!("the services of {node} differ from the log"), news);
        Ok(())
    }

    /// Does without the reports of a journal that is ahead of the log. All resources are probed on its node: a lost
    /// plan may have started any of them there, also under another name.
    pub(in crate::cluster) fn catch_up_with(
        &mut self,
        node: &str,
        tenant: Tenant,
        progress: Progress,
        services: &Services,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let is_behind = self.nodes.is_behind(&self.plans, node, tenant.journal, progress);
        let record = self.nodes.records.get_mut(node);
        let record = record.filter(|it| is_behind && it.online && it.incarnation == tenant.process);
        let record = record.ok_or(Refusal::Superseded)?;
        record.applied = record.applied.max(progress.reported);
        self.nodes.latest_services.insert(node.to_owned(), record.applied);
        self.claims.follow_unexplained(node, services);
        self.migrations.recall_arrivals(node, services);
        self.migrations.before_forgetting(&mut self.cib, &self.plans, &self.nodes, node, news);
        self.forget_all_for_probes(node, news);
        for (resource, service) in services {
            status::suspect(&mut self.cib.xml, node, resource, &service.agent);
        }
        self.nodes.settle_marks(&mut self.cib, node, services);
        status::bump(&mut self.cib.xml, "num_updates");
        self.interrupt(&format!("{node} has followed plans that are lost"), news);
        self.give_up_on(node, news);
        Ok(())
    }
}
