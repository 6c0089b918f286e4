//! What the histories in the CIB say about services.

use std::collections::BTreeSet;

use lockstep_engine::config::Role;
use lockstep_engine::parse::{Document, ElementId};

use super::Cib;
use crate::cluster::event::What;
use crate::cluster::status::{self, Presence, base_name, erase_entries, may_run};
use crate::edit;
use crate::orders::tenure::Services;
use crate::orders::{AgentName, Remains};

impl Cib {
    pub(in crate::cluster) fn presence_on(&self, node: &str, service: &str) -> Option<Presence> {
        status::history_or_trace(self, node, service).map(|it| self.presence_in(it))
    }

    /// Whether any resource may be active on a node, according to its history.
    pub(in crate::cluster) fn shows_activity(&self, node: &str) -> bool {
        let state = status::find_state(self, node).into_iter();
        let mut histories = state.flat_map(|state| status::histories(self, state));
        histories.any(|(_, history)| may_run(self, history))
    }

    /// The services whose latest operation on a node has failed without showing that they are stopped.
    pub(in crate::cluster) fn doubtful_services(&self, node: &str) -> Services {
        let cib = self;
        let state = status::find_state(cib, node).into_iter();
        let histories = state.flat_map(|state| status::histories(cib, state));
        let services = histories
            .filter(|(_, history)| self.presence_in(*history).is_doubtful())
            .filter_map(|(name, history)| Some((name.to_owned(), service_in(cib, history)?)));
        services.filter(|(_, service)| !service.is_device()).collect()
    }

    /// The resources whose latest operation on a node is a failed stop.
    pub(crate) fn unstopped_services(&self, node: &str) -> Services {
        let cib = self;
        let service = |name| service_in(cib, status::resource_history(cib, node, name)?);
        let here = status::failed_stops(cib).filter(|(on, _)| *on == node);
        here.filter_map(|(_, name)| Some((name.to_owned(), service(name)?))).collect()
    }

    pub(in crate::cluster) fn active_resources(&self, node: &str) -> Services {
        let cib = self;
        let histories = status::find_state(cib, node)
            .into_iter()
            .flat_map(|state| status::histories(cib, state));
        let active =
            histories.filter(|(_, history)| self.presence_in(*history).role() != Role::Stopped);
        active
            .filter_map(|(name, history)| Some((name.to_owned(), service_in(cib, history)?)))
            .collect()
    }

    /// Deletes the histories that would make a node which has signed off look busy: of resources that it has stopped
    /// without a quorum, and of fence devices.
    pub(in crate::cluster) fn forget_stopped(&mut self, node: &str, stopped: &BTreeSet<String>) {
        for (resource, service) in self.active_resources(node) {
            if service.is_device() || stopped.contains(&resource) {
                status::forget_resource(&mut self.xml, node, &resource);
            }
        }
    }

    /// The resources that may run on a node, by their histories or marks.
    pub(in crate::cluster) fn open_histories(&self, node: &str) -> Vec<(String, AgentName)> {
        let cib = self;
        let state = status::find_state(cib, node);
        let histories = state.into_iter().flat_map(|state| status::histories(cib, state));
        let open = histories.filter(|(_, it)| status::is_trace(cib, *it) || may_run(cib, *it));
        let open =
            open.filter_map(|(name, it)| Some((name.to_owned(), status::agent_of(cib, it)?)));
        open.collect()
    }

    /// Whether a resource, or an instance of it, is configured to have roles.
    pub(crate) fn is_promotable(&self, resource: &str) -> bool {
        edit::resource(self, base_name(resource)).is_some_and(|it| edit::is_promotable(self, it))
    }

    /// Whether the history of a resource on a node ends with a failure.
    pub(crate) fn has_failed(&self, node: &str, resource: &str) -> bool {
        status::failed_at(self, node, resource).is_some()
    }

    /// What may run of a service, by one of the histories in the present state.
    pub(in crate::cluster) fn presence_in(&self, history: ElementId) -> Presence {
        Presence::of(self, history)
    }

    pub(in crate::cluster) fn role_on(&self, node: &str, resource: &str) -> Role {
        self.role_in(self, node, resource)
    }

    /// The same in a copy of the CIB.
    pub(in crate::cluster) fn role_in(&self, cib: &Document, node: &str, resource: &str) -> Role {
        let history = status::history_or_trace(cib, node, resource);
        history.map_or(Role::Stopped, |it| Presence::of(cib, it).role())
    }

    /// The resources on these nodes that may be running and wait for a probe, each with its node and its agent.
    pub(in crate::cluster) fn marked_resources(
        &self,
        is_meant: impl Fn(&str, ElementId) -> bool,
    ) -> Vec<(String, String, AgentName)> {
        let cib = self;
        let nodes = status::states(cib).filter(|(node, state)| is_meant(node, *state));
        let marked = nodes.flat_map(|(node, state)| {
            let traces = status::histories(cib, state).filter(|(_, it)| status::is_trace(cib, *it));
            traces.filter_map(move |(name, trace)| {
                Some((node.to_owned(), name.to_owned(), status::agent_of(cib, trace)?))
            })
        });
        marked.collect()
    }

    /// Has a resource probed on a node, if it counts as stopped there. A failed probe or stop does not show that, and may
    /// be the only record that the resource runs.
    pub(in crate::cluster) fn probe_if_stopped(
        &mut self,
        node: &str,
        resource: &str,
    ) -> Option<What> {
        status::resource_history(self, node, resource)?;
        let has_failed = status::last_change_failed(self, node, resource);
        (!has_failed && self.role_on(node, resource) == Role::Stopped).then(|| {
            erase_entries(&mut self.xml, node, resource);
            What::Cleaned { resource: resource.to_owned(), node: node.to_owned() }
        })
    }
}

fn service_in(cib: &Document, history: ElementId) -> Option<Remains> {
    status::agent_of(cib, history).map(started_by)
}

pub(in crate::cluster) fn started_by(agent: AgentName) -> Remains {
    Remains { task: "start".to_owned(), agent, parameters: Vec::new() }
}
