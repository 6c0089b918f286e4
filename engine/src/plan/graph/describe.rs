//! Describes the actions of a graph with all their attributes.

use std::cell::RefCell;
use std::sync::Arc;

use super::emit::{Transition, maintenance_changes};
use super::host::{physical_host, router};
use super::{
    Graph, GraphAction, GraphActionKind, GraphAttributes, GraphPrimitive, MissingInput, NodeRef,
    Synapse,
};
use crate::base::id::{ActionId, NodeId, ResourceId};
use crate::cib::diagnostic::Diagnostic;
use crate::plan::assign::Placement;
use crate::plan::config::{Attributes, Evaluation, FEATURE_SET, FenceAction, Variant};
use crate::plan::draft::{Action, Draft};
use crate::plan::task::{Key, Task};
use crate::plan::world::World;

/// Returns the graph with all attributes, and diagnostics about invalid parameters.
#[must_use]
pub fn describe(
    world: World<'_>,
    placement: &Placement,
    transition: &Transition,
) -> (Graph, Vec<Diagnostic>) {
    let describer = Describer {
        world,
        placement,
        transition,
        draft: &transition.draft,
        messages: RefCell::default(),
        attributes: RefCell::default(),
    };
    let synapses = transition.synapses.iter().map(|&id| describer.synapse(id)).collect();
    let graph = Graph { attributes: describer.graph_attributes(), synapses };
    (graph, describer.messages.into_inner())
}

struct Describer<'a> {
    world: World<'a>,
    placement: &'a Placement,
    transition: &'a Transition,
    draft: &'a Draft,
    /// Diagnostics about the parameters of actions in the graph.
    messages: RefCell<Vec<Diagnostic>>,
    /// A buffer for the attributes of an action.
    attributes: RefCell<AttributeList>,
}

impl Describer<'_> {
    fn graph_attributes(&self) -> GraphAttributes {
        let options = &self.world.config.options;
        let earliest = [
            self.world.config.recheck_by,
            self.world.state.recheck_by,
            self.world.constraints.recheck_by,
            self.placement.recheck_by,
            self.draft.recheck_by.0,
        ];
        GraphAttributes {
            cluster_delay: options.cluster_delay.clone(),
            fencing_timeout: options.fencing_timeout.clone(),
            failed_stop_offset: "INFINITY".to_owned(),
            failed_start_offset: if options.start_failure_is_fatal { "INFINITY" } else { "1" }
                .to_owned(),
            batch_limit: options.batch_limit.clone(),
            transition_id: 1,
            migration_limit: options.migration_limit.clone(),
            recheck_by: earliest.into_iter().flatten().min(),
        }
    }

    fn synapse(&self, id: ActionId) -> Synapse {
        let action = &self.draft.actions[id];
        let resource_priority = action.resource.map_or(0, |resource| self.priority(resource));
        let mut inputs = Vec::new();
        let mut missing_inputs = Vec::new();
        for input in self.transition.inputs.of(id).iter().filter(|input| input.waits) {
            match self.transition.synapse_of(input.first) {
                Some(synapse) => inputs.push(synapse),
                None => missing_inputs.push(MissingInput {
                    action: self.head(input.first),
                    blocked: !self.draft.actions[input.first].runnable,
                }),
            }
        }
        Synapse {
            priority: resource_priority.max(action.priority).max(0),
            action: self.whole(id),
            inputs,
            missing_inputs,
        }
    }

    /// The priority of a resource after assignment. Instances of promotable clones have the clone's
    /// priority again, but their members keep the one that colocations have changed.
    fn priority(&self, resource: ResourceId) -> i32 {
        let configured = &self.world.state.resources;
        let clone = configured[resource].parent.filter(
            |&parent| matches!(&configured[parent].variant, Variant::Clone(clone) if clone.promotable),
        );
        self.placement.resource[clone.unwrap_or(resource)].priority
    }

    /// The part of an action that is also written where other actions wait for it.
    fn head(&self, id: ActionId) -> GraphAction {
        let action = &self.draft.actions[id];
        let kind = kind(action);
        let has_node = kind != GraphActionKind::Pseudo || action.task == Task::Fence;
        let node = action.node.filter(|_| has_node);
        let key = action.key.text(self.world);
        let history_key = self.history_key(action);
        let (key, internal_key) = match history_key {
            Some(history_key) => (history_key, Some(key)),
            None => (key, None),
        };
        GraphAction {
            id: id.0 + 1,
            kind,
            mode_cib: action.task == Task::LrmDelete,
            task: action.task.name().to_owned(),
            key,
            internal_key,
            node: node.map(|node| self.node_ref(node)),
            router: node
                .and_then(|_| router(self.world, self.draft, action))
                .map(|host| self.world.state.nodes[host].name.clone()),
            shutdown_lock: None,
            primitive: None,
            attributes: Vec::new(),
            params: Vec::new(),
            downed: Vec::new(),
            maintenance: Vec::new(),
        }
    }

    fn whole(&self, id: ActionId) -> GraphAction {
        let action = &self.draft.actions[id];
        let mut described = self.head(id);
        if let Some(resource) = action.resource.filter(|_| !action.pseudo) {
            described.shutdown_lock = self.shutdown_lock(action, resource);
            described.primitive = Some(self.primitive(resource));
        }
        let attributes = &mut *self.attributes.borrow_mut();
        attributes.fill("crm_feature_set", FEATURE_SET);
        for (name, value) in &action.parameters(self.world) {
            attributes.fill(name, value);
        }
        self.add_parameters(action, attributes, &mut described.params);
        for (name, value) in action.meta.to_map() {
            attributes.fill_meta(name, value);
        }
        if let Some(node) = &described.node {
            attributes.set("CRM_meta_on_node", &node.name);
            attributes.set("CRM_meta_on_node_uuid", &node.uuid);
        }
        if let Some(resource) = action.resource {
            self.add_resource_meta(resource, attributes);
            self.add_guest_meta(action, resource, attributes);
        }
        described.attributes = attributes.take();
        if described.node.is_some() {
            described.downed = self.downed(id);
        }
        if action.task == Task::MaintenanceNodes {
            let changes = maintenance_changes(self.world);
            described.maintenance = changes
                .map(|(node, maintenance)| (self.world.state.nodes[node].id.clone(), maintenance))
                .collect();
        }
        described
    }

    fn node_ref(&self, node: NodeId) -> NodeRef {
        let node = &self.world.state.nodes[node];
        NodeRef { name: node.name.clone(), uuid: node.id.clone() }
    }

    /// The key with the resource's history name, if it has one.
    fn history_key(&self, action: &Action) -> Option<String> {
        let history_id = self.world.state.resource_states[action.resource?].history_id.as_ref()?;
        if !matches!(action.key, Key::Notify { .. }) {
            return Some(action.key.text_for(self.world, history_id));
        }
        // This is the task that the notification is about, not the one that it is ordered by. They
        // differ after a fencing that implies a stop.
        let about = |name| action.meta.get(name).unwrap_or_default();
        Some(match action.task {
            Task::Notify => {
                let (phase, of) = (about("notify_type"), about("notify_operation"));
                format!("{history_id}_{phase}_notify_{of}_0")
            }
            _ => format!("{history_id}_{}_0", action.task.name()),
        })
    }

    /// The time of a shutdown lock that has to be recorded. During the shutdown only stops have it.
    fn shutdown_lock(&self, action: &Action, resource: ResourceId) -> Option<i64> {
        let (node, time) = self.placement.resource[resource].lock?;
        let shutting_down = self.draft.node[node].shutdown;
        (action.node == Some(node) && (!shutting_down || action.task == Task::Stop)).then_some(time)
    }

    fn primitive(&self, resource: ResourceId) -> GraphPrimitive {
        let configured = &self.world.state.resources[resource];
        let history_id = self.world.state.resource_states[resource].history_id.as_ref();
        let (id, long_id) = match history_id {
            Some(history_id) if configured.removed => (history_id, Some(&configured.id)),
            _ if configured.unique => (&configured.id, None),
            Some(history_id) if *history_id != configured.config_id => {
                (&configured.config_id, Some(history_id))
            }
            _ => (&configured.config_id, Some(&configured.id)),
        };
        let (class, provider, agent) = match &configured.variant {
            Variant::Primitive(agent) => {
                (agent.class.clone(), agent.provider.clone(), agent.agent.clone())
            }
            _ => Default::default(),
        };
        GraphPrimitive { id: id.clone(), long_id: long_id.cloned(), class, provider, agent }
    }

    fn add_parameters(
        &self,
        action: &Action,
        attributes: &mut AttributeList,
        params: &mut Vec<(String, String)>,
    ) {
        let Some(resource) = action.resource else {
            return;
        };
        let primitive =
            matches!(self.world.state.resources[resource].variant, Variant::Primitive(_));
        if action.node.is_none() && !primitive {
            return;
        }
        let mut values = self.parameters(resource, action.node);
        if values.get("addr").is_some_and(|addr| &**addr == "#uname") {
            let base = self.parameters(resource, None).remove("addr");
            let address = self.bundle_address(resource).map(Arc::from);
            if let Some(address) = address.or(base) {
                values.insert("addr".into(), address);
            }
        }
        for (name, value) in values {
            if name.starts_with(|first: char| first.is_ascii_digit()) {
                params.push((name.to_string(), value.to_string()));
            } else {
                attributes.fill(&name, &value);
            }
        }
    }

    fn parameters(&self, resource: ResourceId, node: Option<NodeId>) -> Attributes {
        let mut evaluation = Evaluation::new(self.world.document, self.world.now);
        let node = node.map(|node| &*self.world.state.node_states[node].attributes);
        let parameters =
            evaluation.parameters(&self.world.state.resources[resource].parameters, node);
        self.messages.borrow_mut().append(&mut evaluation.messages);
        parameters
    }

    /// The host of a bundle's container, which is the address of a bundle without its own
    /// addresses.
    fn bundle_address(&self, connection: ResourceId) -> Option<&str> {
        let configured = &self.world.state.resources[connection];
        let bundle = configured.parent?;
        let Variant::Bundle(bundle) = &self.world.state.resources[bundle].variant else {
            return None;
        };
        let replica =
            bundle.replicas.iter().find(|replica| replica.connection == Some(connection))?;
        let container = replica.container;
        let host = self.draft.resource[container]
            .node
            .or_else(|| self.draft.current_node(self.world.state, container))?;
        Some(&self.world.state.nodes[host].name)
    }

    /// Sets the attributes of the resource and its ancestors. Existing ones are replaced.
    fn add_resource_meta(&self, resource: ResourceId, attributes: &mut AttributeList) {
        let mut level = Some(resource);
        while let Some(id) = level {
            let configured = &self.world.state.resources[id];
            match &configured.variant {
                Variant::Primitive(_) => self.add_primitive_meta(id, attributes),
                Variant::Clone(clone) => {
                    let flag = |flag: bool| if flag { "true" } else { "false" };
                    attributes.set("CRM_meta_globally_unique", flag(configured.unique));
                    attributes.set("CRM_meta_notify", flag(configured.meta.notify));
                    attributes.set("CRM_meta_clone_max", &clone.max.to_string());
                    attributes.set("CRM_meta_clone_node_max", &clone.node_max.to_string());
                    if clone.promotable {
                        let max = clone.promoted_max.to_string();
                        let node_max = clone.promoted_node_max.to_string();
                        attributes.set("CRM_meta_promoted_max", &max);
                        attributes.set("CRM_meta_promoted_node_max", &node_max);
                        // For agents that use the old names.
                        attributes.set("CRM_meta_master_max", &max);
                        attributes.set("CRM_meta_master_node_max", &node_max);
                    }
                }
                Variant::Group(_) | Variant::Bundle(_) => {}
            }
            level = configured.parent;
        }
    }

    fn add_primitive_meta(&self, resource: ResourceId, attributes: &mut AttributeList) {
        let configured = &self.world.state.resources[resource];
        if let Some(number) = configured.meta_text.get("clone") {
            attributes.set("CRM_meta_clone", number);
        }
        if let Some(name) = configured.meta_text.get("remote-node") {
            attributes.set("CRM_meta_remote_node", name);
        }
        // The outermost launcher takes precedence.
        let mut level = Some(resource);
        while let Some(id) = level {
            if let Some(launcher) = self.world.state.resources[id].launcher {
                let launcher = &self.world.state.resources[launcher].id;
                attributes.set("CRM_meta_container", launcher);
            }
            level = self.world.state.resources[id].parent;
        }
        if let Some(address) = configured.meta_text.get("external-ip") {
            attributes.set("pcmk_external_ip", address);
        }
    }

    fn add_guest_meta(
        &self,
        action: &Action,
        resource: ResourceId,
        attributes: &mut AttributeList,
    ) {
        let Some(host) = physical_host(self.world, self.draft, action) else {
            return;
        };
        let target = &self.world.state.resources[resource].meta_text;
        if let Some(target) = target.get("container-attribute-target") {
            attributes.fill_meta("container-attribute-target", target);
        }
        attributes.fill_meta("physical-host", &self.world.state.nodes[host].name);
    }

    /// Ids of the nodes that will be down after the action.
    fn downed(&self, id: ActionId) -> Vec<String> {
        let action = &self.draft.actions[id];
        let Some(node) = action.node else {
            return Vec::new();
        };
        let configured = &self.world.state.nodes;
        match (&action.task, action.resource) {
            (Task::Shutdown, _) => vec![configured[node].id.clone()],
            (Task::Fence, _) => {
                let Some(FenceAction::Off | FenceAction::Reboot) = action.fence_operation() else {
                    return Vec::new();
                };
                let guests = self.guests_on(node).map(|guest| configured[guest].id.clone());
                std::iter::once(configured[node].id.clone()).chain(guests).collect()
            }
            (Task::Stop, Some(resource)) => {
                let configured = &self.world.state.resources[resource];
                let migrates = self.draft.links.before(id).any(|link| {
                    let first = self.draft.links[link].first;
                    let first = &self.draft.actions[first];
                    first.resource == Some(resource) && first.task == Task::MigrateFrom
                });
                if configured.remote_connection && !migrates {
                    vec![configured.id.clone()]
                } else {
                    Vec::new()
                }
            }
            _ => Vec::new(),
        }
    }

    /// Guest nodes whose connections are active on `host`.
    fn guests_on(&self, host: NodeId) -> impl Iterator<Item = NodeId> + '_ {
        let state = self.world.state;
        let any = state.has_remote_nodes();
        state.node_states[host].running.iter().filter_map(move |&resource| {
            let resource = &state.resources[resource];
            let node = resource.connection_to?;
            (any && resource.launcher.is_some()).then_some(node)
        })
    }
}

/// The name of an action in the dot output.
pub(crate) fn dot_name(world: World<'_>, draft: &Draft, id: ActionId) -> String {
    let action = &draft.actions[id];
    let host = match action.node {
        Some(node) => Some(world.state.nodes[node].name.as_str()),
        None if !action.pseudo => Some("<none>"),
        None => None,
    };
    let history_id = action
        .resource
        .and_then(|resource| world.state.resource_states[resource].history_id.as_ref());
    let name = match (history_id, &action.key) {
        // Drawings show the task that a notification is ordered by.
        (Some(history_id), Key::Notify { .. }) => {
            let key = |name| action.meta.get(name).unwrap_or_default();
            let (phase, of) = (key("notify_key_type"), key("notify_key_operation"));
            format!("{history_id}_{phase}_notify_{of}_0")
        }
        (Some(history_id), key) => key.text_for(world, history_id),
        (None, _) if action.task == Task::Fence => {
            let operation = action.fence_operation().map_or("", FenceAction::name);
            format!("{} '{operation}'", action.task.name())
        }
        (None, key) if action.resource.is_some() || host.is_none() => key.text(world),
        (None, _) => action.task.name().to_owned(),
    };
    let prefix = if action.task == Task::Cancel { "Cancel " } else { "" };
    match host {
        Some(host) => format!("{prefix}{name} {host}"),
        None => format!("{prefix}{name}"),
    }
}

fn kind(action: &Action) -> GraphActionKind {
    match action.task {
        Task::Fence if action.pseudo => GraphActionKind::Pseudo,
        Task::Fence | Task::Shutdown | Task::ClearFailCount | Task::LrmDelete => {
            GraphActionKind::Cluster
        }
        _ if action.pseudo => GraphActionKind::Pseudo,
        _ => GraphActionKind::Resource,
    }
}

/// The attributes of an action by name. `fill` keeps existing values, `set` replaces them.
#[derive(Default)]
struct AttributeList(Vec<(String, String)>);

impl AttributeList {
    fn fill(&mut self, name: &str, value: &str) {
        if let Err(place) = self.place(name) {
            self.0.insert(place, (name.to_owned(), value.to_owned()));
        }
    }

    fn set(&mut self, name: &str, value: &str) {
        match self.place(name) {
            Ok(place) => value.clone_into(&mut self.0[place].1),
            Err(place) => self.0.insert(place, (name.to_owned(), value.to_owned())),
        }
    }

    /// Adds a meta attribute in the form for agents: with the prefix `CRM_meta_` and underscores
    /// instead of hyphens. Attributes with `#` or `:` in their names are internal and left out.
    fn fill_meta(&mut self, name: &str, value: &str) {
        const PREFIX: &str = "CRM_meta_";
        if name.contains(['#', ':']) {
            return;
        }
        let mut full = String::with_capacity(PREFIX.len() + name.len());
        full.push_str(PREFIX);
        let letters = name.chars().map(|letter| if letter == '-' { '_' } else { letter });
        full.extend(letters);
        if let Err(place) = self.place(&full) {
            self.0.insert(place, (full, value.to_owned()));
        }
    }

    /// The position of an attribute, or where to insert it.
    fn place(&self, name: &str) -> Result<usize, usize> {
        self.0.binary_search_by(|(known, _)| known.as_str().cmp(name))
    }

    /// Removes and returns all attributes, sorted by name.
    #[expect(clippy::drain_collect, reason = "the buffer keeps its capacity for the next action")]
    fn take(&mut self) -> Vec<(String, String)> {
        self.0.drain(..).collect()
    }
}
