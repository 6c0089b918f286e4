//! Services that stay on a node which has left.

mod histories;

use std::collections::BTreeSet;

use lockstep_engine::config::Role;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::Timestamp;

use crate::cluster::life::Phase;
use crate::cluster::plans::policy::Reached;
use crate::cluster::view::left_behind::unmanaged_on;
use crate::cluster::view::left_behind::{self, Fate, LeftBehind};
use crate::cluster::view::{is_in_maintenance, unstoppable};
use crate::cluster::{Cluster, Refusal, base_name, status};
use crate::orders::tenure::Services;
use crate::orders::{AgentName, Remains};

impl Cluster {
    /// The services that run on a node according to its history, or that were migrated there.
    pub(crate) fn known_services(&self, node: &str) -> Services {
        let mut services = self.active_resources(node);
        services.retain(|_, service| !service.is_device());
        services.extend(
            self.arrivals()
                .filter(|(target, ..)| *target == node)
                .map(|(_, name, sent)| (name.to_owned(), sent)),
        );
        services
    }

    /// The services whose latest operation on a node has failed without showing that they are stopped.
    #[doc(hidden)]
    pub fn doubtful_services(&self, node: &str) -> Services {
        let cib = &self.cib;
        let state = status::find_state(cib, node).into_iter();
        let histories = state.flat_map(|state| status::histories(cib, state));
        let services = histories
            .filter(|(_, history)| self.presence_in(*history).is_doubtful())
            .filter_map(|(name, history)| Some((name.to_owned(), service_of(cib, history)?)));
        services.filter(|(_, service)| !service.is_device()).collect()
    }

    /// The resources whose latest operation on a node is a failed stop.
    pub(crate) fn unstopped_services(&self, node: &str) -> Services {
        let cib = &self.cib;
        let service = |name| service_of(cib, status::resource_history(cib, node, name)?);
        let here = status::failed_stops(cib).filter(|(on, _)| *on == node);
        here.filter_map(|(_, name)| Some((name.to_owned(), service(name)?))).collect()
    }

    fn active_resources(&self, node: &str) -> Services {
        let cib = &self.cib;
        let histories = status::find_state(cib, node)
            .into_iter()
            .flat_map(|state| status::histories(cib, state));
        let active =
            histories.filter(|(_, history)| self.presence_in(*history).role() != Role::Stopped);
        active
            .filter_map(|(name, history)| Some((name.to_owned(), service_of(cib, history)?)))
            .collect()
    }

    /// The services on a node that its shutdown would leave running, because an operator has asked for that.
    pub(crate) fn unmanaged_services(&self, node: &str) -> Services {
        let mut services = self.known_services(node);
        if services.is_empty() {
            return services;
        }
        if let Some(unmanaged) = unmanaged_on(&self.cib, node, Timestamp::utc(self.clock)) {
            services.retain(|name, _| unmanaged.contains(base_name(name)));
        }
        services
    }

    /// The services that a node may leave running when it disarms its watchdog. A node that cannot shut down leaves none.
    pub(crate) fn services_to_spare(&self, node: &str) -> Services {
        let unmanaged = self.unmanaged_services(node);
        if unmanaged.is_empty() || unmanaged.len() == self.known_services(node).len() {
            return unmanaged;
        }
        let (mut cib, now) = (self.cib.clone(), Timestamp::utc(self.clock));
        // Without a quorum, a node leaves as if it were the last one.
        unstoppable::forget_blocks(&mut cib, now, |on, _| on != node);
        if unstoppable::at_shutdown(cib, node, now).is_empty() {
            unmanaged
        } else {
            Services::new()
        }
    }

    /// Undoes a new configuration that lacks the connection to a remote node or guest with services which no plan can
    /// stop. The node could not be fenced either. Marks the other remote nodes whose connections were deleted.
    pub(in crate::cluster) fn keep_needed_connections(
        &mut self,
        before: Document,
    ) -> Result<(), Refusal> {
        let (kept, is_guarded) = (self.policy.remote_nodes(&self.cib), self.is_fencing_enabled());
        let after = std::mem::replace(&mut self.cib, before);
        let remote = self.derived.remote_nodes.iter().filter(|(node, how)| match how {
            Reached::Remote => true,
            Reached::Guest => self.accounts_for(node),
            // Its service is deleted with it.
            Reached::Container => false,
        });
        let remote: Vec<&String> = remote.map(|(node, _)| node).collect();
        let is_new = |node: &str| !self.is_connection_deleted(node);
        for &node in remote.iter().filter(|node| is_guarded && !kept.contains_key(**node)) {
            let mut services = match self.lives.get(node).map(|life| &life.phase) {
                None | Some(Phase::Down | Phase::Fenced) => continue,
                _ if !is_new(node) => Services::new(),
                Some(Phase::Up) => self.unmanaged_services(node),
                Some(Phase::Lost | Phase::Parked(_)) => self.known_services(node),
            };
            let marked = self.marked_resources(|other, _| other == node && is_new(node));
            services.extend(marked.into_iter().map(|(_, name, agent)| (name, started_by(agent))));
            // A deleted connection may not have stopped yet when a later change makes a service unmanaged.
            let earlier = self.stranded_services(node, &self.cib);
            let stranded = self.stranded_services(node, &after).into_iter();
            services.extend(stranded.filter(|(name, _)| !earlier.contains_key(name)));
            if !services.is_empty() {
                return Err(Refusal::MayRunServices {
                    node: node.clone(),
                    services: services.into_keys().collect(),
                });
            }
        }
        self.cib = after;
        // A guest that is off has lost its services. Without its machine, the engine could not tell.
        for (guest, how) in &self.derived.remote_nodes {
            if *how == Reached::Guest && !kept.contains_key(guest) && !remote.contains(&guest) {
                for (resource, _) in self.open_histories(guest) {
                    status::forget_resource(&mut self.cib, guest, &resource);
                }
            }
        }
        for node in remote.into_iter().filter(|node| !self.derived.machines.contains_key(*node)) {
            status::mark_deletion(&mut self.cib, node, !kept.contains_key(node));
        }
        Ok(())
    }

    /// The services of a remote node that a configuration would leave running while it stops the node's connection.
    fn stranded_services(&self, node: &str, cib: &Document) -> Services {
        let services = self.known_services(node);
        if services.is_empty() || is_in_maintenance(cib, Timestamp::utc(self.clock)) {
            return Services::new();
        }
        let left = services.keys().map(|name| LeftBehind { node, service: base_name(name) });
        let fates = left_behind::fates(&Vec::from_iter(left), cib, Timestamp::utc(self.clock));
        let with_fates = services.into_iter().zip(fates.unwrap_or_default());
        with_fates
            .filter(|(_, fate)| *fate == Fate::LeftAlone)
            .map(|(service, _)| service)
            .collect()
    }

    /// Deletes the histories that would make a node which has signed off look busy: of resources that it has stopped
    /// without a quorum, and of fence devices.
    pub(super) fn forget_stopped(&mut self, node: &str, stopped: &BTreeSet<String>) {
        for (resource, service) in self.active_resources(node) {
            if service.is_device() || stopped.contains(&resource) {
                status::forget_resource(&mut self.cib, node, &resource);
            }
        }
    }
}

fn service_of(cib: &Document, history: ElementId) -> Option<Remains> {
    status::agent_of(cib, history).map(started_by)
}

pub(super) fn started_by(agent: AgentName) -> Remains {
    Remains { task: "start".to_owned(), agent, parameters: Vec::new() }
}
