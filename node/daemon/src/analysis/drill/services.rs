//! Tracks which services really work during a drill, whatever the cluster believes.
//!
//! A service is what clients use: a primitive, all instances of an anonymous clone, or all containers of a bundle. It
//! works while one instance has the highest role that the service has had. Fence devices and connections to remote
//! nodes are not services.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::config::{Resource, Variant};
use lockstep_engine::graph::GraphAction;
use lockstep_engine::id::NodeId;
use lockstep_engine::state::State;
use lockstep_engine::task::Task;
use lockstep_engine::value::boolean;
use lockstep_model::cluster::plan::action::is_switching_off;
use lockstep_model::cluster::view::Role;
use lockstep_model::cluster::{Cluster, base_name};

/// The meta attribute by which an operator accepts the loss of a resource.
const EXPENDABLE: &str = "lockstep-expendable";

/// A node, and the name of a resource in that node's history.
pub(super) type Instance = (String, String);

pub(super) fn node(action: &GraphAction) -> &str {
    action.node.as_ref().map_or("", |node| &node.name)
}

pub(super) fn instance(action: &GraphAction) -> Instance {
    let resource = action.primitive.as_ref().map_or("", |primitive| &primitive.id);
    (node(action).to_owned(), resource.to_owned())
}

#[derive(Clone, Debug)]
pub(super) struct Service {
    pub(super) name: String,
    /// The id of the outermost resource around it.
    pub(super) top: String,
    /// The id of the group that it is a member of.
    pub(super) group: Option<String>,
    pub(super) expendable: bool,
    pub(super) unmanaged: bool,
    pub(super) promotable: bool,
    pub(super) instances: BTreeMap<Instance, Role>,
    /// The role in which it works.
    pub(super) needed: Role,
    down_since_ms: Option<u64>,
    /// Total length of the outages that have ended.
    pub(super) down_ms: u64,
    /// The node on which it last came back, and the span of the timeline that brought it back.
    pub(super) back: Option<(String, usize)>,
}

impl Service {
    pub(super) fn role(&self) -> Role {
        self.instances.values().copied().max().unwrap_or(Role::Stopped)
    }

    pub(super) fn is_down(&self) -> bool {
        self.role() < self.needed
    }

    /// The first instance with the highest role.
    pub(super) fn main_instance(&self) -> Option<&Instance> {
        let highest = self.role();
        self.instances.iter().find(|(_, role)| **role == highest).map(|(instance, _)| instance)
    }
}

/// All services, in the order of the configuration.
#[derive(Clone, Debug, Default)]
pub(super) struct Services {
    all: Vec<Service>,
    /// Positions in `all`, by the names of resources.
    by_resource: BTreeMap<String, usize>,
    /// The same by the names of services.
    by_name: BTreeMap<String, usize>,
    /// The fence devices, connections and remains of failed services that were active at the beginning.
    helpers: BTreeSet<Instance>,
    /// Guest nodes, by the resource in which they run.
    guests: BTreeMap<String, String>,
}

impl Services {
    pub(super) fn of(state: &State) -> Self {
        let mut services = Self::default();
        for (id, resource) in state.resources.enumerate() {
            if let (Some(launcher), Some(guest)) = (resource.launcher, resource.connection_to) {
                services
                    .guests
                    .insert(state.resources[launcher].id.clone(), state.nodes[guest].name.clone());
            }
            let seen = &state.resource_states[id];
            let known_as = seen.history_id.as_deref().unwrap_or(resource.printable_id());
            let instance = |node: NodeId| (state.nodes[node].name.clone(), known_as.to_owned());
            let working = seen.active_on.iter().copied();
            let working = working.filter(|node| state.node_states[*node].online && !seen.failed);
            let Some(name) = service_name(state, resource) else {
                services.helpers.extend(working.map(instance));
                continue;
            };
            let at = *services.by_name.entry(name.to_owned()).or_insert_with(|| {
                let around = std::iter::successors(Some(resource), |inner| {
                    Some(&state.resources[inner.parent?])
                });
                let expendable =
                    around.clone().find_map(|one| boolean(one.meta_text.get(EXPENDABLE)?));
                services.all.push(Service {
                    name: name.to_owned(),
                    group: around
                        .clone()
                        .find(|one| matches!(one.variant, Variant::Group(_)))
                        .map(|group| group.config_id.clone()),
                    top: around.last().unwrap_or(resource).id.clone(),
                    expendable: expendable == Some(true),
                    unmanaged: false,
                    promotable: resource.promotable,
                    instances: BTreeMap::new(),
                    needed: Role::Stopped,
                    down_since_ms: None,
                    down_ms: 0,
                    back: None,
                });
                services.all.len() - 1
            });
            services.by_resource.insert(resource.printable_id().to_owned(), at);
            let service = &mut services.all[at];
            for node in working {
                service.unmanaged |= !seen.managed || state.node_states[node].maintenance;
                service.instances.insert(instance(node), seen.role.into());
            }
            service.needed = service.role();
        }
        services
    }

    /// Counts the unmanaged services as working whose failures do not show that they have stopped. Nothing recovers them,
    /// so they may serve clients until their machines are lost.
    pub(super) fn add_doubtful(&mut self, state: &State, cluster: &Cluster) {
        let unmanaged =
            state.resources.enumerate().filter(|(id, _)| !state.resource_states[*id].managed);
        let unmanaged = BTreeSet::from_iter(unmanaged.map(|(_, it)| it.config_id.as_str()));
        if unmanaged.is_empty() {
            return;
        }
        for (node, _) in cluster.nodes().iter().filter(|(_, record)| record.online) {
            let doubtful = cluster.doubtful_services(node).into_keys();
            for resource in doubtful.filter(|it| unmanaged.contains(base_name(it))) {
                let Some(service) = self.position(&resource).map(|at| &mut self.all[at]) else {
                    continue;
                };
                service.instances.entry((node.clone(), resource)).or_insert(Role::Started);
                (service.unmanaged, service.needed) = (true, service.role());
            }
        }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Service> {
        self.all.iter()
    }

    /// The service that a resource is part of.
    pub(super) fn find(&self, resource: &str) -> Option<&Service> {
        self.position(resource).map(|at| &self.all[at])
    }

    pub(super) fn named(&self, name: &str) -> Option<&Service> {
        self.by_name.get(name).map(|at| &self.all[*at])
    }

    pub(super) fn has_any_on(&self, node: &str) -> bool {
        self.all.iter().flat_map(|service| service.instances.keys()).any(|(on, _)| on == node)
    }

    pub(super) fn role_of(&self, instance: &Instance) -> Role {
        let role = self.find(&instance.1).and_then(|service| service.instances.get(instance));
        let of_helper = if self.helpers.contains(instance) { Role::Started } else { Role::Stopped };
        role.copied().unwrap_or(of_helper)
    }

    /// Takes over what really runs from the services of an earlier configuration.
    pub(super) fn continue_from(&mut self, earlier: &Self) {
        self.helpers.extend(earlier.helpers.iter().cloned());
        for service in &mut self.all {
            if let Some(known) = earlier.named(&service.name) {
                service.instances.extend(known.instances.clone());
                (service.needed, service.down_since_ms) = (known.needed, known.down_since_ms);
            }
        }
    }

    /// Adds the services that only a later configuration has.
    pub(super) fn add_new(&mut self, mut later: Self) {
        later.expect_promotions(self);
        for (resource, at) in later.by_resource {
            let service = &later.all[at];
            let at = *self.by_name.entry(service.name.clone()).or_insert_with(|| {
                self.all.push(service.clone());
                self.all.len() - 1
            });
            self.by_resource.entry(resource).or_insert(at);
        }
        self.guests.extend(later.guests);
    }

    /// Lets the outage of those services begin that have lost their role since an earlier state.
    pub(super) fn count_outages_since(&mut self, earlier: &Self) {
        for service in &mut self.all {
            let needed = earlier.named(&service.name).map_or(Role::Stopped, Service::role);
            if service.role() < needed {
                (service.needed, service.down_since_ms) = (needed, Some(0));
            }
        }
    }

    fn position(&self, resource: &str) -> Option<usize> {
        self.by_resource
            .get(resource)
            .or_else(|| self.by_resource.get(base_name(resource)))
            .copied()
    }

    /// Lets promotable services count as down until they are promoted, unless they have only had replicas `earlier`, too.
    pub(super) fn expect_promotions(&mut self, earlier: &Self) {
        let had_no_primary = |it: &Service| it.promotable && it.role() == Role::Started;
        for service in self.all.iter_mut().filter(|service| service.promotable) {
            if !earlier.named(&service.name).is_some_and(had_no_primary) {
                service.needed = Role::Promoted;
            }
        }
    }

    /// Lets probes find an instance that does not count as working.
    pub(super) fn add_remains(&mut self, instance: Instance) {
        self.helpers.insert(instance);
    }

    /// An instance has reached a role, by a span of the timeline that ends now.
    pub(super) fn raise(&mut self, instance: Instance, role: Role, span: usize, now_ms: u64) {
        let Some(at) = self.position(&instance.1) else {
            return;
        };
        let (service, node) = (&mut self.all[at], instance.0.clone());
        service.instances.insert(instance, role);
        service.needed = service.needed.max(role);
        if !service.is_down()
            && let Some(since_ms) = service.down_since_ms.take()
        {
            service.down_ms += now_ms - since_ms;
            service.back = Some((node, span));
        }
    }

    /// Ends the roles that an action takes away. They are lost as soon as it begins.
    pub(super) fn begin(&mut self, action: &GraphAction, now_ms: u64) {
        match action.to_task() {
            Task::Stop => self.lower(&instance(action), Role::Stopped, now_ms),
            Task::Demote => self.lower(&instance(action), Role::Started, now_ms),
            _ if is_switching_off(action) => self.end_all_on(node(action), now_ms),
            _ => {}
        }
    }

    /// An instance has at most this role from now on.
    pub(super) fn lower(&mut self, instance: &Instance, role: Role, now_ms: u64) {
        let resource = &instance.1;
        let Some(at) = self.position(resource) else {
            return;
        };
        let service = &mut self.all[at];
        if service.instances.remove(instance).is_none() {
            return;
        }
        if role > Role::Stopped {
            service.instances.insert(instance.clone(), role);
        }
        if service.is_down() {
            service.down_since_ms.get_or_insert(now_ms);
        }
        // After a live migration, the guest runs elsewhere.
        let is_gone = service.instances.keys().all(|(_, other)| other != resource);
        if is_gone && let Some(guest) = self.guests.get(resource).cloned() {
            self.end_all_on(&guest, now_ms);
        }
    }

    /// Ends everything that runs on a node.
    pub(super) fn end_all_on(&mut self, node: &str, now_ms: u64) {
        self.helpers.retain(|(on, _)| on != node);
        let instances = self.all.iter().flat_map(|service| service.instances.keys());
        for instance in instances.filter(|(on, _)| on == node).cloned().collect::<Vec<_>>() {
            self.lower(&instance, Role::Stopped, now_ms);
        }
    }
}

/// The name of the service that a resource is part of; `None` if clients do not use it.
fn service_name<'s>(state: &'s State, resource: &'s Resource) -> Option<&'s str> {
    if resource.agent().is_none()
        || resource.removed
        || resource.fence_device
        || resource.remote_connection
    {
        return None;
    }
    match resource.parent.map(|parent| &state.resources[parent]) {
        Some(Resource { variant: Variant::Bundle(_), id, .. }) => {
            resource.replica_container.then_some(id)
        }
        _ => Some(resource.printable_id()),
    }
}
