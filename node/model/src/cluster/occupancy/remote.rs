//! Whether a remote node or a guest is off, or may still run services.

use std::collections::BTreeMap;

use lockstep_engine::config::Role;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::task::Task;

use super::Occupancy;
use crate::cluster::plan::action::resource;
use crate::cluster::plan::policy::Reached;
use crate::cluster::safety::life::{Life, Phase};
use crate::cluster::status;

impl Occupancy<'_> {
    /// Whether an action stops a deleted connection while its node may run services. The engine does not wait for the
    /// fencing of that node, and no later plan would know it.
    pub(crate) fn abandons_services(self, action: &GraphAction) -> bool {
        action.to_task() == Task::Stop
            && resource(action).is_some_and(|node| {
                self.nodes.is_remote(node)
                    && self.cib.is_connection_deleted(node)
                    && self.may_run_services(node)
                    && self.is_guarded(node)
                    && !self.is_idle(node)
            })
    }

    /// Whether an action starts the connection to a node that is off.
    pub(in crate::cluster) fn connects_in_vain(self, action: &GraphAction) -> bool {
        action.to_task() == Task::Start && resource(action).is_some_and(|node| self.is_off(node))
    }

    /// Whether a remote node was removed, was fenced or has left, and has not joined since. A worker that leaves just ends
    /// when its connection has stopped. The cluster itself starts a guest.
    pub(in crate::cluster) fn is_off(self, node: &str) -> bool {
        let has_left = || {
            !status::has_connection(self.cib, node)
                && self.cib.connection(node).is_none()
                && (self.is_idle(node) || self.is_left_alone(node))
        };
        let is_away = |life: &Life| match life.phase {
            Phase::Down | Phase::Fenced => true,
            Phase::Lost if has_left() => true,
            Phase::Lost | Phase::Up | Phase::Parked(_) => self.nodes.is_removed(node),
        };
        self.nodes.remote.get(node) == Some(&Reached::Remote)
            && self.nodes.lives.get(node).map_or_else(|| self.nodes.is_removed(node), is_away)
    }

    /// Whether what a node's history shows has to count as running, even if the node cannot be asked.
    pub(in crate::cluster) fn accounts_for(self, node: &str) -> bool {
        if self.nodes.is_guest(node) {
            self.nodes.is_in_phase(node, &Phase::Up) || self.may_machine_run(node)
        } else {
            self.is_guarded(node)
        }
    }

    pub(in crate::cluster) fn may_machine_run(self, guest: &str) -> bool {
        let cib = self.cib;
        let Some(machine) = self.nodes.machines.get(guest) else { return false };
        self.nodes.lives.keys().filter(|host| self.may_run_services(host)).any(|host| {
            status::history_or_trace(cib, host, machine).is_some_and(|history| {
                let presence = self.cib.presence_in(history);
                presence.is_unknown()
                    || presence.role() != Role::Stopped
                    || status::last_change_failed(cib, host, machine)
            }) && (self.nodes.can_answer(self.cib, host) || self.is_guarded(host))
        })
    }

    /// The lost guests whose machines the engine may not restart. It would wait for their probes for ever.
    pub(in crate::cluster) fn stranded_guests(self) -> Vec<String> {
        let is_lost =
            |guest: &String| self.nodes.lives.get(guest).is_some_and(|it| it.phase != Phase::Up);
        self.unmanaged_guests(is_lost)
    }

    /// The connected guests that `is_meant` accepts, and whose machines are unmanaged.
    pub(in crate::cluster) fn unmanaged_guests(
        self,
        is_meant: impl Fn(&String) -> bool,
    ) -> Vec<String> {
        let mut unmanaged = BTreeMap::new();
        let guests = self.nodes.machines.keys().filter(|guest| is_meant(guest)).filter(|guest| {
            self.cib.connection(guest).is_some_and(|it| {
                let services = unmanaged
                    .entry(it.host)
                    .or_insert_with_key(|host| self.unmanaged_services(host));
                services.contains_key(*guest) || self.nodes.connects_into(guest, services)
            })
        });
        guests.cloned().collect()
    }

    pub(in crate::cluster) fn is_lost_with_services(self, node: &str) -> bool {
        let is_lost = self.nodes.is_in_phase(node, &Phase::Lost);
        is_lost && self.accounts_for(node) && !self.is_idle(node)
    }
}
