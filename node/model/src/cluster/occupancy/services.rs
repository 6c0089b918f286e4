//! The services that may run on a node, and those that would stay there when it leaves.

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::time::Timestamp;

use super::Occupancy;
use crate::cluster::plan::action::{agent, is_on};
use crate::cluster::status::{self, base_name};
use crate::cluster::view::left_behind::{self, Fate, LeftBehind, unmanaged_on};
use crate::cluster::view::{is_in_maintenance, unstoppable};
use crate::orders::AgentName;
use crate::orders::tenure::Services;

impl Occupancy<'_> {
    /// The services that run on a node according to its history, or that were migrated there.
    pub(crate) fn known_services(self, node: &str) -> Services {
        let mut services = self.cib.active_resources(node);
        services.retain(|_, service| !service.is_device());
        services.extend(
            self.migrations
                .arrivals()
                .filter(|(target, ..)| *target == node)
                .map(|(_, name, sent)| (name.to_owned(), sent)),
        );
        services
    }

    /// The services on a node that its shutdown would leave running, because an operator has asked for that.
    pub(crate) fn unmanaged_services(self, node: &str) -> Services {
        let mut services = self.known_services(node);
        if services.is_empty() {
            return services;
        }
        if let Some(unmanaged) = unmanaged_on(self.cib, node, Timestamp::utc(self.cib.time)) {
            services.retain(|name, _| unmanaged.contains(base_name(name)));
        }
        services
    }

    /// The services that a node may leave running when it disarms its watchdog. A node that cannot shut down leaves none.
    pub(crate) fn services_to_spare(self, node: &str) -> Services {
        let unmanaged = self.unmanaged_services(node);
        if unmanaged.is_empty() || unmanaged.len() == self.known_services(node).len() {
            return unmanaged;
        }
        let (mut cib, now) = (self.cib.xml.clone(), Timestamp::utc(self.cib.time));
        // Without a quorum, a node leaves as if it were the last one.
        unstoppable::forget_blocks(&mut cib, now, |on, _| on != node);
        if unstoppable::at_shutdown(cib, node, now).is_empty() {
            unmanaged
        } else {
            Services::new()
        }
    }

    /// The services of a remote node that a configuration would leave running while it stops the node's connection.
    pub(in crate::cluster) fn stranded_services(self, node: &str, cib: &Document) -> Services {
        let services = self.known_services(node);
        if services.is_empty() || is_in_maintenance(cib, Timestamp::utc(self.cib.time)) {
            return Services::new();
        }
        let left = services.keys().map(|name| LeftBehind { node, service: base_name(name) });
        let fates = left_behind::fates(&Vec::from_iter(left), cib, Timestamp::utc(self.cib.time));
        let with_fates = services.into_iter().zip(fates.unwrap_or_default());
        with_fates
            .filter(|(_, fate)| *fate == Fate::LeftAlone)
            .map(|(service, _)| service)
            .collect()
    }

    /// Whether an operator has asked that all services of a node stay as they are.
    pub(in crate::cluster) fn is_left_alone(self, node: &str) -> bool {
        let services = self.known_services(node);
        !services.is_empty() && services == self.unmanaged_services(node)
    }

    /// Whether no service runs on a node, is suspected there, or is being started there.
    pub(crate) fn is_idle(self, node: &str) -> bool {
        let cib = self.cib;
        let is_service = |agent: Option<AgentName>| agent.is_none_or(|it| it.class != "stonith");
        let is_suspected = |(resource, history): (&str, ElementId)| {
            is_service(status::agent_of(cib, history))
                && (self.cib.presence_in(history).is_unknown()
                    || status::last_change_failed(cib, node, resource))
        };
        let state = status::find_state(cib, node).into_iter();
        self.known_services(node).is_empty()
            && !state.flat_map(|state| status::histories(cib, state)).any(is_suspected)
            && !self.plans.open_starts().any(|start| is_on(start, node) && is_service(agent(start)))
    }
}
