//! Follows a migration from its first result until it is known where the service runs.

use std::collections::BTreeSet;

use lockstep_engine::graph::GraphAction;
use lockstep_engine::task::Task;

use crate::cluster::event::What;
use crate::cluster::fencing::devices::may_outlive;
use crate::cluster::migrations::traces::{self, sent_from};
use crate::cluster::plan::action::{self, instance, resource};
use crate::cluster::plan::carried::Carried;
use crate::cluster::{Cluster, status};
use crate::orders::ResultCode;

impl Cluster {
    /// Notes what a node may still send after its fencing, before its history is deleted. `report` is that of a fence
    /// device. Returns whether migrations have ended that were noted before.
    pub(super) fn note_sender(
        &mut self,
        node: &str,
        report: Option<&str>,
        news: &mut Vec<What>,
    ) -> bool {
        self.migrations.note_open_migrations(&mut self.cib, &self.plans, node);
        let unfinished = self.migrations.unfinished_migrations(&self.cib, node);
        // Reading the devices takes long in a large cluster.
        if unfinished.is_empty() && !self.migrations.senders.contains_key(node) {
            return false;
        }
        if !report.is_some_and(|report| may_outlive(&self.cib, &self.plans, node, report)) {
            return self.migrations.forget_sender(&mut self.cib, node, news);
        }
        self.migrations.add_sender(node, unfinished);
        false
    }

    /// Shows a service as running on the remote node to which it was sent, if that migration has failed or was given up
    /// halfway. The engine only does that for targets that are members. An open inquiry may yet find that it has stayed.
    pub(super) fn show_unfinished_arrivals(&mut self, carried: &[Carried]) {
        if self.nodes.remote.is_empty() || self.migrations.arrivals.is_empty() {
            return;
        }
        let origins = traces::origins(&self.cib);
        let goes_on = |name: &str| {
            let mut actions = carried.iter().map(Carried::action);
            actions.any(|it| it.to_task() == Task::MigrateFrom && resource(it) == Some(name))
        };
        let is_over = |source: &String, name: &str| {
            status::last_change_failed(&self.cib, source, name)
                || traces::has_sent(&self.cib, source, name) && !goes_on(name)
        };
        let unfinished = self.migrations.arrivals().filter(|(target, name, _)| {
            let source = origins.get(&((*name).to_owned(), (*target).to_owned()));
            self.nodes.is_remote(target)
                && self.occupancy().may_run_services(target)
                && !self.migrations.inquiries.contains_key(*name)
                && source.is_some_and(|source| is_over(source, name))
        });
        let unfinished = unfinished
            .map(|(target, resource, sent)| (target.to_owned(), resource.to_owned(), sent));
        for (target, resource, sent) in unfinished.collect::<Vec<_>>() {
            self.show_as_running(&target, &resource, &sent);
        }
    }

    /// Asks for another plan if the completed one has probed the target of an unfinished migration. The engine recovers
    /// the resource only once it knows that result, and "not running" interrupts no plan.
    pub(in crate::cluster) fn resume_migrations(&mut self) {
        let Some(transition) = &self.plans.transition else {
            return;
        };
        let actions = transition.graph.synapses.iter().map(|synapse| &synapse.action);
        let probed: BTreeSet<(&str, &str)> = actions
            .filter(|action| action::is_probe(action))
            .filter_map(|probe| Some((&*probe.primitive.as_ref()?.id, &*probe.node.as_ref()?.name)))
            .collect();
        if probed.is_empty() {
            return;
        }
        let cib = &self.cib;
        let mut histories =
            status::states(cib).flat_map(|(_, state)| status::histories(cib, state));
        let reason = histories.find_map(|(resource, history)| {
            let (_, target, _) = sent_from(cib, history)?;
            let is_probed = probed.contains(&(resource, target.as_str()));
            is_probed.then(|| format!("the migration of {resource} to {target} is unfinished"))
        });
        self.plans.wanted = self.plans.wanted.take().or(reason);
    }

    /// Takes in the result of an action on a node: it may begin an arrival, or settle one.
    pub(super) fn track_arrival(&mut self, node: &str, action: &GraphAction, code: ResultCode) {
        if action.to_task() == Task::MigrateTo {
            self.migrations.expect_arrival(action);
        } else if action::interval_ms(action) > 0 {
            // A recurring monitor asks with the configured parameters, and may miss the service.
        } else if let Some(service) = instance(action).filter(|_| settles_arrival(action, code)) {
            self.settle_arrival(node, service);
        }
    }

    /// Forgets how a resource was sent to a node, now that it is known whether it runs there.
    pub(super) fn settle_arrival(&mut self, node: &str, name: &str) {
        let was_sent = self.migrations.arrivals.keys().any(|(_, sent)| sent == name);
        if !was_sent || self.migrations.may_yet_arrive(&self.cib, &self.nodes, name) {
            return;
        }
        self.migrations.arrivals.remove(&(node.to_owned(), name.to_owned()));
        if self.occupancy().receiver_of(name).is_some() {
            self.plans
                .wanted
                .get_or_insert_with(|| format!("{name} may have reached a fenced node"));
        }
    }
}

/// Whether a result says if a resource that was sent to its node runs there.
pub(in crate::cluster) fn settles_arrival(action: &GraphAction, code: ResultCode) -> bool {
    match action.to_task() {
        Task::MigrateFrom | Task::Stop => code == ResultCode::OK,
        Task::Monitor => code == ResultCode::NOT_RUNNING,
        _ => false,
    }
}
