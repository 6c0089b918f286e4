//! Renames resources while they run: their configuration, histories, failures and claims, in one entry.
//!
//! That is only done while the log knows all about their services: no action is under way, and each node that may run
//! one takes part. The executors [follow](crate::cluster::nodes::renames).

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::text::listed;
use lockstep_engine::config::Role;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;

use super::configuration::expect_epoch;
use crate::cluster::command::Epoch;
use crate::cluster::event::What;
use crate::cluster::nodes::prerequisites;
use crate::cluster::plan::action::{changes_role, resource};
use crate::cluster::refusal::Refusal;
use crate::cluster::safety::life::Phase;
use crate::cluster::{Cluster, status};
use crate::edit;
use crate::edit::rename::{Names, agents_objection};

impl Cluster {
    /// Whether resources could be renamed now. Returns the executors that have to try the names first, by node.
    pub fn check_rename(&self, names: &Names) -> Result<BTreeMap<String, u64>, Refusal> {
        let first = names.keys().next().ok_or(Refusal::Superseded)?;
        let mut renamed = self.cib.xml.clone();
        status::rename(&mut renamed, names)?;
        if let Some(node) = self.nodes.records.keys().find(|node| self.is_out_of_reach(node)) {
            let why =
                format!("{node} does not answer, and may run services. See `lockstep status`");
            return Err(refused(first, why));
        }
        for (old, new) in names {
            if let Some(why) = self.work_on(old) {
                return Err(Refusal::NotRenamedYet { resource: old.clone(), why });
            }
            // Executors remember a fault under the old name, and only those that have the service learn the new one.
            let mut faults = prerequisites::conditions(&self.cib).filter(|(node, it)| {
                it.question.resource == *old && it.fault.is_some() && self.nodes.is_online(node)
            });
            if let Some((node, _)) = faults.next() {
                let why =
                    format!("its link or file system has a fault on {node}. See `lockstep status`");
                return Err(refused(old, why));
            }
            if let Some(node) = self.nodes.records.keys().find(|node| self.has_service(node, new)) {
                return Err(refused(old, format!("a deleted {new} may still run on {node}")));
            }
        }
        if let Some(why) = self.disturbance(&renamed, names) {
            return Err(refused(first, why));
        }
        let concerned = self.nodes.records.iter().filter(|(node, record)| {
            record.online && names.keys().any(|old| self.has_service(node, old))
        });
        Ok(concerned.map(|(node, record)| (node.clone(), record.incarnation)).collect())
    }

    /// Refuses to rename a resource whose agent is known to need the name. A controller asks before it proposes a
    /// rename. The step itself does not, because a later release may know more agents.
    pub fn check_agents_of_rename(&self, names: &Names) -> Result<(), Refusal> {
        let objection = names.keys().find_map(|old| {
            let is_running = self.nodes.records.keys().any(|node| self.has_service(node, old));
            Some(refused(old, agents_objection(&self.cib, old, is_running)?))
        });
        objection.map_or(Ok(()), Err)
    }

    pub(in crate::cluster) fn rename(
        &mut self,
        expected: Option<Epoch>,
        names: &Names,
        tried: &BTreeMap<String, u64>,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        expected.map(|expected| expect_epoch(&self.cib, expected)).transpose()?;
        let concerned = self.check_rename(names)?;
        let untried = concerned.iter().find(|(node, process)| tried.get(*node) != Some(process));
        if let Some(((node, _), old)) = untried.zip(names.keys().next()) {
            let why = format!("the executor of {node} has not tried the new name");
            return Err(Refusal::NotRenamedYet { resource: old.clone(), why });
        }
        for (old, new) in names {
            let nodes = self.nodes.records.keys().filter(|node| self.may_hold(node, old));
            let nodes = Vec::from_iter(nodes.cloned());
            self.nodes.begin_rename(self.index, [old, new], nodes.iter());
            self.claims.ledger.rename(old, new);
        }
        status::rename(&mut self.cib.xml, names)?;
        self.cib.configuration_changed(news);
        let renamed = Vec::from_iter(names.iter().map(|(old, new)| format!("{old} is now {new}")));
        self.interrupt(&listed(&renamed), news);
        Ok(())
    }

    fn is_out_of_reach(&self, node: &str) -> bool {
        let is_guest_off = self.nodes.is_guest(node) && !self.occupancy().accounts_for(node);
        !self.nodes.is_online(node) && self.occupancy().may_run_services(node) && !is_guest_off
    }

    /// Whether a service may run on a node, or is watched there.
    fn has_service(&self, node: &str, name: &str) -> bool {
        let history = status::resource_history(&self.cib, node, name).into_iter();
        let mut entries = history.flat_map(|history| status::entries(&self.cib, history));
        self.claims.ledger.nodes_of(name).any(|claimed| claimed == node)
            || self.nodes.is_online(node)
                && (self.cib.role_on(node, name) != Role::Stopped
                    || entries.any(|it| it.interval_ms() != Some(0) && !it.has_failed()))
    }

    /// Whether the journal of a node may have a service. That of a fenced node still has those from before its boot.
    fn may_hold(&self, node: &str, name: &str) -> bool {
        let has_vanished =
            !self.nodes.is_online(node) && !self.nodes.is_in_phase(node, &Phase::Down);
        let is_primitive =
            edit::resource(&self.cib, name).is_some_and(|e| self.cib.name(e) == "primitive");
        is_primitive
            && (has_vanished || self.nodes.has_open_rename(node) || self.has_service(node, name))
    }

    /// The work that the cluster has yet to finish for a resource, or for its group or clone.
    fn work_on(&self, name: &str) -> Option<String> {
        if let Some(reason) = &self.plans.wanted {
            return Some(format!("a plan is due, because {reason}"));
        }
        let cib = &self.cib;
        let top = edit::with_parents(cib, edit::resource(cib, name)?).last()?;
        let family = cib.subtree(top).filter(|e| edit::is_resource(cib, *e));
        let family = BTreeSet::from_iter(family.filter_map(|e| cib.id(e)));
        let mut open = self.plans.transition.iter().flat_map(|plan| plan.open_actions());
        let concerns =
            |action: &GraphAction| resource(action).is_some_and(|id| family.contains(id));
        if let Some((_, action)) = open.find(|(_, action)| concerns(action)) {
            return Some(format!("{} has yet to end", action.key));
        }
        let is_in_doubt = self.claims.ledger.has_open_orders(name)
            || self.migrations.inquiries.contains_key(name)
            || self.migrations.arrivals().any(|(_, sent, _)| sent == name)
            || status::suspects(cib).any(|suspect| suspect == name)
            || self.claims.ledger.nodes_of(name).any(|node| !self.nodes.is_online(node));
        is_in_doubt.then(|| "it is not certain where it runs".to_owned())
    }

    /// How the new names would change a service. Rules can match names, and names break ties between equal scores.
    fn disturbance(&self, renamed: &Document, names: &Names) -> Option<String> {
        let now = Timestamp { seconds: self.cib.time, ..self.plans.time() };
        let changes = |cib| {
            let planned = self.cib.policy.plan(cib, self.plans.planned + 1, now)?;
            let actions = planned.graph.synapses.iter().map(|synapse| &synapse.action);
            let changes = actions.filter(|it| changes_role(it)).filter_map(|action| {
                let id = resource(action)?;
                let id = names.get(id).map_or(id, String::as_str);
                Some(format!("the {} of {id} on {}", action.task, action.node.as_ref()?.name))
            });
            Ok::<_, String>(BTreeSet::from_iter(changes))
        };
        match (changes(&self.cib.xml), changes(renamed)) {
            (Ok(before), Ok(after)) => after.difference(&before).next().map(|change| {
                format!(
                    "the new name would lead to {change}. Adapt the rules that match names, or raise resource-stickiness"
                )
            }),
            (Err(error), _) | (_, Err(error)) => Some(format!("no plan can be made: {error}")),
        }
    }
}

fn refused(resource: &str, why: String) -> Refusal {
    Refusal::NotRenamed { resource: resource.to_owned(), why }
}
