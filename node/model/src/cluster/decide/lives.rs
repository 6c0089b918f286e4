//! Applies the events of a node's [life], and writes what follows from them.
//!
//! A node's record and its `node_state` are outputs: the engine and the tools read them. Only two inputs of
//! [`life::next`] come from the CIB: whether the node is idle, and whether it would be fenced.

use crate::cluster::Cluster;
use crate::cluster::event::What;
use crate::cluster::fencing::requests::show_request_to_engine;
use crate::cluster::nodes::locks::locks_on;
use crate::cluster::nodes::{hidden_attributes, unsteady};
use crate::cluster::plan::policy::Reached;
use crate::cluster::plan::transition::Transition;
use crate::cluster::refusal::Refusal;
use crate::cluster::safety::life::{self, Event, Phase};
use crate::cluster::status::{self, attributes};
use crate::orders::tenure::{Services, SignOff, Tenant};

impl From<life::Refusal> for Refusal {
    fn from(_: life::Refusal) -> Self {
        Self::Superseded
    }
}

impl Cluster {
    pub(in crate::cluster) fn join(
        &mut self,
        node: String,
        tenant: Tenant,
        acknowledged: u64,
        services: &Services,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        if self.nodes.is_removed(&node) || self.fencing.is_held(&node) {
            return Err(Refusal::Superseded);
        }
        let (was_off, is_same_boot) =
            (self.occupancy().is_off(&node), self.nodes.is_same_boot(&node, tenant));
        let (before, life) =
            self.live(&node, &self.occupancy().hello(&node, tenant, !services.is_empty()))?;
        let was_up = before.as_ref().is_some_and(|before| before.phase == Phase::Up);
        let is_new_process = before.as_ref().is_none_or(|it| it.tenant.process != tenant.process);
        if was_up && !is_new_process {
            // Its life has named no tenure so far.
            self.suspect_unknown(&node, services, news);
            return Ok(());
        }
        let is_new_tenure = before.is_none_or(|before| before.count != life.count);
        self.nodes.list_node(&mut self.cib, &node, tenant, acknowledged, news);
        if is_new_tenure {
            self.claims.follow_new_tenure(&self.plans, &self.nodes, &node, is_same_boot, services);
            self.begin_tenure(&node, services, news);
        } else if is_new_process {
            status::recurring::forget_all(&mut self.cib.xml, &node);
        }
        if tenant.tenure.is_some() {
            self.claims.follow_greeting(&self.cib, &self.plans, &self.nodes, &node, services);
        }
        if !is_new_tenure && !was_up && tenant.tenure.is_some() {
            self.nodes.settle_marks(&mut self.cib, &node, services);
        }
        if is_new_tenure || !was_up {
            let keeps_attributes = !is_new_tenure
                || (is_same_boot || !services.is_empty())
                    && attributes::are_kept_for_return(&self.cib, &node);
            self.show_arrival(&node, keeps_attributes);
            self.forgive_starts(&node, news);
        }
        // A remote node without a connection is not part of any plan. The next one may connect to it.
        if !self.nodes.is_remote(&node) || is_new_process && self.cib.connection(&node).is_some() {
            self.interrupt(&format!("node {node} came up"), news);
            if is_new_tenure {
                self.give_up_on(&node, news);
            }
        } else if self.cib.connection(&node).is_none()
            && (was_off || self.plans.transition.as_ref().is_none_or(Transition::is_over))
        {
            self.interrupt(&format!("node {node} came up"), news);
        }
        news.push(What::NodeUp { node });
        Ok(())
    }

    /// Marks the services of an executor of which its node has no history.
    fn suspect_unknown(&mut self, node: &str, services: &Services, news: &mut Vec<What>) {
        for (resource, service) in services {
            if status::history_or_trace(&self.cib, node, resource).is_none() {
                status::suspect(&mut self.cib.xml, node, resource, &service.agent);
                self.interrupt(&format!("{resource} may run on {node}"), news);
            }
        }
    }

    /// Forgets what the last tenure did, so that the node is probed.
    fn begin_tenure(&mut self, node: &str, services: &Services, news: &mut Vec<What>) {
        if self.nodes.epoch.is_stranger(node) {
            self.nodes.epoch.meet(node, self.plans.planned);
        }
        self.fencing.count_restart(&self.cib, &self.plans, node);
        self.reset_tickets_of(node);
        self.migrations.forget_strays(node);
        self.migrations.before_forgetting(&mut self.cib, &self.plans, &self.nodes, node, news);
        // The marks of an operator's cleanups go with the histories.
        for (_, resource, _) in self.cib.marked_resources(|on, _| on == node) {
            if !services.contains_key(&resource) {
                self.drop_suspicion(node, &resource);
            }
        }
        let locks = locks_on(&self.cib, node);
        let mut kept = Vec::from_iter(self.nodes.remote_names().cloned());
        kept.retain(|connection| self.nodes.connects_into(connection, services));
        status::forget_node_but(&mut self.cib.xml, node, &kept);
        self.nodes.restore_locks(&mut self.cib, node, locks);
        self.migrations.recall_arrivals(node, services);
        for (resource, service) in services {
            status::suspect(&mut self.cib.xml, node, resource, &service.agent);
        }
    }

    fn show_arrival(&mut self, node: &str, keeps_attributes: bool) {
        if !self.nodes.is_remote(node) {
            status::node_joined(
                &mut self.cib.xml,
                &self.nodes.records[node].id,
                node,
                self.cib.time,
                false,
            );
        } else {
            self.nodes.show_as_remote(&mut self.cib, node);
        }
        attributes::take_back(&mut self.cib.xml, node, keeps_attributes);
        attributes::show_excuses(&mut self.cib.xml, node);
        hidden_attributes::forget(&mut self.cib.xml, node);
        show_request_to_engine(&mut self.cib, node);
        self.fencing.failures.remove(node);
    }

    /// Applies the loss or the departure of a node.
    pub(super) fn lose(
        &mut self,
        node: &str,
        process: u64,
        is_in_order: bool,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let life =
            self.nodes.lives.get(node).ok_or_else(|| Refusal::UnknownNode(node.to_owned()))?;
        if is_in_order {
            let tenant = Tenant { process, tenure: None, ..life.tenant };
            return self.sign_off(node, &SignOff::without_services(tenant), news);
        }
        self.live(node, &Event::Silence { process })?;
        self.suspect_open_starts(node);
        self.show_absence(node, false, news);
        Ok(())
    }

    pub(in crate::cluster) fn sign_off(
        &mut self,
        node: &str,
        said: &SignOff,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        let mut services = self.occupancy().known_services(node);
        if said.tenant.tenure.is_none() {
            // An imported departure, or one in a sandbox, does not say what it leaves behind.
            services.extend(self.cib.doubtful_services(node));
        }
        services.retain(|resource, _| !said.stopped.contains(resource));
        services.extend(said.running.clone());
        let (_, life) = self.live(node, &Event::SignOff { tenant: said.tenant, services })?;
        self.waive_refuted_arrivals(node);
        self.claims.follow_sign_off(&self.plans, &self.nodes, node, &life.phase);
        let was_in_use = self.cib.shows_activity(node);
        self.cib.forget_stopped(node, &said.stopped);
        // An operator shuts such a machine down in order to repair it.
        unsteady::remember(&mut self.cib.xml, node, false);
        self.show_absence(node, true, news);
        // In maintenance, the plan for the shutdown has left fence devices and failed services where they were.
        if was_in_use {
            self.interrupt(&format!("node {node} left"), news);
        }
        Ok(())
    }

    fn show_absence(&mut self, node: &str, clean: bool, news: &mut Vec<What>) {
        hidden_attributes::forget(&mut self.cib.xml, node);
        news.push(What::NodeLost { node: node.to_owned(), clean });
        self.migrations.note_open_migrations(&mut self.cib, &self.plans, node);
        if let Some(reached) = self.nodes.remote.get(node) {
            // A virtual machine restarts for that, so it gets time until its connection is checked again. A container
            // only lives as long as its executor.
            if *reached != Reached::Guest {
                self.connection_lost(node, news);
            }
            self.end_leaving(node, news);
            self.leave_out_if_off(node, news);
            return self.give_up_on(node, news);
        }
        if self.nodes.was_remote(&self.cib, node) {
            if self.cib.connection(node).is_some() {
                self.interrupt(&format!("node {node} was lost"), news);
            }
            return self.give_up_on(node, news);
        }
        if clean {
            self.show_departure(node);
        } else {
            attributes::put_aside(&mut self.cib.xml, node);
            status::node_is_gone(&mut self.cib.xml, &self.nodes.records[node].id, node, false);
        }
        status::bump(&mut self.cib.xml, "num_updates");
        let is_parked = clean && self.occupancy().may_run_services(node);
        if !clean || is_parked || !self.plans.leaves_as_planned(node) {
            self.interrupt(
                &format!("node {node} {}", if clean { "left" } else { "was lost" }),
                news,
            );
        }
    }
}
