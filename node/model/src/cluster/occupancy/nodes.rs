//! Whether anything may run on a node, and what follows for its name.

use lockstep_engine::value::boolean;

use super::Occupancy;
use crate::cluster::nodes::removal::Obstacle;
use crate::cluster::plan::policy::Reached;
use crate::cluster::safety::life::{self, Event, Hello, Life, Phase};
use crate::cluster::status;
use crate::orders::tenure::Tenant;

impl<'c> Occupancy<'c> {
    /// The life of a node; `None` if it has never joined.
    fn life(self, node: &str) -> Option<&'c Life> {
        self.nodes.lives.get(node)
    }

    /// Whether a service may be running on a node.
    pub(in crate::cluster) fn may_run_services(self, node: &str) -> bool {
        self.life(node).is_some_and(|life| life.phase.may_run_services())
            || self.nodes.epoch.is_missing(node)
    }

    /// Whether a service could run twice if a new machine joined under this name.
    pub(in crate::cluster) fn is_name_in_use(self, node: &str) -> bool {
        let is_kept = self.life(node).is_some_and(|life| life.keeps_name())
            || self.nodes.epoch.is_missing(node);
        is_kept && self.guards_name(node)
            || self.nodes.was_removed_cut_off(node) && self.cib.is_fencing_enabled()
    }

    /// Whether a node that may run services keeps its name and its place in the configuration until it is fenced.
    pub(in crate::cluster) fn is_guarded(self, node: &str) -> bool {
        let is_ours = match self.nodes.remote.get(node) {
            None => !status::is_remote_state(self.cib, node),
            // Unmanaged services outlast the connection.
            Some(Reached::Remote) => status::has_connection(self.cib, node) || !self.is_idle(node),
            // The cluster itself stops such a machine.
            Some(Reached::Guest | Reached::Container) => false,
        };
        self.cib.is_configured && self.cib.is_fencing_enabled() && is_ours
    }

    /// A fenced remote node has neither a connection nor a history, but may still run.
    fn guards_name(self, node: &str) -> bool {
        self.is_guarded(node) || self.nodes.is_cut_off(node) && self.cib.is_fencing_enabled()
    }

    /// Why an executor would be refused now. An executor that has joined is refused as late.
    pub(crate) fn refusal_of(
        self,
        node: &str,
        tenant: Tenant,
        has_services: bool,
    ) -> Option<life::Refusal> {
        life::next(self.life(node), &self.hello(node, tenant, has_services)).err()
    }

    pub(in crate::cluster) fn hello(self, node: &str, tenant: Tenant, has_services: bool) -> Event {
        let is_guarded = self.guards_name(node);
        let is_idle = self.is_idle(node);
        Event::Hello(Hello { tenant, has_services, is_idle, plan: self.plans.planned, is_guarded })
    }

    /// Whether a node stays in the configuration even if a new one lacks it, because a service may be running there.
    pub(in crate::cluster) fn has_to_stay(self, node: &str) -> bool {
        self.nodes.lives.get(node).is_some_and(|life| {
            life.phase == Phase::Up
                || (self.may_run_services(node)
                    || self.may_receive(node)
                    || self.nodes.epoch.is_awaited(node))
                    && !status::is_remote_state(self.cib, node)
        })
    }

    /// The nodes that have left according to an earlier epoch. The next plan has to wait for them.
    pub(crate) fn doubtful_absences(self) -> impl Iterator<Item = &'c str> {
        let ended = self.nodes.lives.iter().filter(|(_, life)| !life.phase.is_open());
        ended.map(|(node, _)| node.as_str()).filter(move |node| {
            self.nodes.epoch.is_awaited(node)
                && status::option(self.cib, "startup-fencing").and_then(boolean) != Some(false)
                && !self.nodes.is_remote(node)
                && status::node_id(self.cib, node).is_some()
                && self.is_guarded(node)
        })
    }

    /// Why a node has to stay in the configuration; `None` if no service can be running there.
    pub(in crate::cluster) fn obstacle_to_removal(self, node: &str) -> Option<Obstacle> {
        if !self.nodes.is_online(node) && self.arrivals_on(node).next().is_some() {
            return Some(Obstacle::Unfenced);
        }
        if !self.cib.is_configured || self.nodes.is_former_remote(self.cib, node) {
            return None;
        }
        if self.nodes.is_online(node) {
            return Some(Obstacle::Online);
        }
        let is_lost = self.has_to_stay(node) || self.cib.connection(node).is_some()
            // A connection that has failed is stopped before its node is fenced.
            || self.nodes.is_remote(node) && self.is_lost_with_services(node);
        (self.cib.is_fencing_enabled() && is_lost).then_some(Obstacle::Unfenced)
    }

    /// Whether services may run on a node that cannot be probed. Its history is everything that is known about them.
    pub(in crate::cluster) fn is_out_of_reach(self, node: &str) -> bool {
        self.nodes.lives.get(node).is_some_and(|life| match life.phase {
            Phase::Parked(_) => true,
            Phase::Lost if self.nodes.is_remote(node) => self.is_lost_with_services(node),
            Phase::Lost => self.is_guarded(node),
            Phase::Up => {
                let is_connected = || {
                    status::has_connection(self.cib, node) && self.nodes.can_answer(self.cib, node)
                };
                self.nodes.is_remote(node)
                    && (!is_connected() || self.cib.is_connection_deleted(node))
                    && self.accounts_for(node)
                    && !self.is_idle(node)
            }
            Phase::Down | Phase::Fenced => false,
        })
    }
}
