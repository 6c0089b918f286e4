//! Schedules probes of resources.

use std::ops::Range;
use std::sync::Arc;

use crate::base::id::{ActionId, Id, NodeId, ResourceId, Table};
use crate::plan::assign::Placement;
use crate::plan::config::{Bundle, Replica, Requires, Role, Variant};
use crate::plan::draft::{Draft, EXPECTED_RC, MetaLayer, RC_NOT_RUNNING, RC_PROMOTED, fencing};
use crate::plan::relate::instances::{self, When};
use crate::plan::relate::{order_by_rule, remote, repeat};
use crate::plan::score::ProbeMode;
use crate::plan::state::{State, topology};
use crate::plan::task::{Effects, End, Key, Need, Reason, Task, TaskOrdering};
use crate::plan::world::World;

const RULE: &str = "a resource is probed before it starts or reloads";

/// Requests all necessary probes node by node, and orders starts and reloads after them. A remote
/// node whose connection is lost for good is fenced instead.
pub(crate) fn schedule(world: World<'_>, placement: &Placement, draft: &mut Draft) {
    if !world.config.options.probe_resources {
        return;
    }
    let clones = world.state.resources.ids().map(|_| None).collect();
    let expect = |code| Arc::new(MetaLayer::from_iter([(EXPECTED_RC, code)]));
    let mut prober = Prober {
        world,
        placement,
        draft,
        clones,
        outside: None,
        not_running: expect(RC_NOT_RUNNING),
        promoted: expect(RC_PROMOTED),
        models: Table::filled(None, world.state.resources.len()),
        plain_node: false,
        by_container: Table::filled(0..0, world.state.resources.len()),
    };
    for &node in &world.state.nodes_by_name {
        prober.node(node);
    }
}

struct Prober<'a, 'd> {
    world: World<'a>,
    placement: &'a Placement,
    draft: &'d mut Draft,
    /// The locations of anonymous clones' instances, added on first use.
    clones: Table<ResourceId, Option<Candidates>>,
    /// The resources that are probed inside other bundles, calculated on first use.
    outside: Option<Arc<OutsideResources>>,
    /// The expected results for stopped and for promoted resources.
    not_running: Arc<MetaLayer>,
    promoted: Arc<MetaLayer>,
    /// By resource: a probe to copy for cluster nodes where the state is unknown.
    models: Table<ResourceId, Option<ActionId>>,
    /// Whether the current node is a cluster node without special settings.
    plain_node: bool,
    /// By container: the orderings that its first probe has added.
    by_container: Table<ResourceId, Range<usize>>,
}

/// The resources outside a bundle that may be probed inside it. This index avoids checking every
/// bundle on the nodes of all other bundles.
struct OutsideResources {
    /// Position of each top-level resource.
    position: Table<ResourceId, usize>,
    /// Positions of the resources that may be probed in other bundles, ascending.
    probed: Vec<usize>,
}

/// The instances that can represent an anonymous clone on each node: one whose state is known
/// there, else one that is assigned to the node, else the first instance.
struct Candidates {
    first: ResourceId,
    known: Vec<Option<ResourceId>>,
    assigned: Vec<Option<ResourceId>>,
}

impl Candidates {
    fn on(&self, node: NodeId) -> ResourceId {
        let slot = node.index();
        self.known[slot].or(self.assigned[slot]).unwrap_or(self.first)
    }
}

impl<'a> Prober<'a, '_> {
    fn state(&self) -> &'a State {
        self.world.state
    }

    fn node(&mut self, node: NodeId) {
        let drafted = &self.draft.node[node];
        if !drafted.online {
            if remote::is_failed(self.world, self.draft, node) {
                let reason = Reason::Text("the connection is unrecoverable".into());
                fencing::mark(self.world, self.draft, node, reason, false);
            }
            return;
        }
        if drafted.unclean || !self.state().node_states[node].probes_allowed {
            return;
        }
        self.plain_node = !topology::is_remote(self.state(), node)
            && !self.state().node_states[node].pending
            && self.state().nodes[node].probe != ProbeMode::Never;
        let top = &self.placement.top;
        let Some(own) = self.bundle_around(node) else {
            self.all(top, node);
            return;
        };
        let outside = self.outside_resources();
        let own = outside.position[own];
        let split = outside.probed.partition_point(|&position| position < own);
        let (before, after) = outside.probed.split_at(split);
        let after = after.iter().filter(|&&position| position != own);
        for &position in before.iter().chain([&own]).chain(after) {
            self.resource(top[position], node);
        }
    }

    /// The bundle that contains `node`, if other resources are not probed there by default.
    fn bundle_around(&self, node: NodeId) -> Option<ResourceId> {
        let state = self.state();
        if state.nodes[node].probe != ProbeMode::Never {
            return None;
        }
        let launcher = topology::guest_launcher(state, node)?;
        state.resources[launcher]
            .parent
            .filter(|&id| matches!(state.resources[id].variant, Variant::Bundle(_)))
    }

    fn outside_resources(&mut self) -> Arc<OutsideResources> {
        if let Some(outside) = &self.outside {
            return outside.clone();
        }
        let mut position = Table::filled(0, self.state().resources.len());
        let mut probed = Vec::new();
        for (index, &resource) in self.placement.top.iter().enumerate() {
            position[resource] = index;
            if !self.is_self_contained(resource) {
                probed.push(index);
            }
        }
        let outside = Arc::new(OutsideResources { position, probed });
        self.outside = Some(outside.clone());
        outside
    }

    /// Whether no part of the resource is probed inside other bundles.
    fn is_self_contained(&self, resource: ResourceId) -> bool {
        let state = self.state();
        let Variant::Bundle(bundle) = &state.resources[resource].variant else {
            return false;
        };
        let may_be_on_guests = |address: ResourceId| {
            self.draft.resource[address].allowed.iter().any(|(node, entry)| {
                entry.probe != ProbeMode::Never && topology::is_remote(state, node)
            })
        };
        bundle.replicas.iter().all(|replica| {
            replica.connection.is_some() && !replica.ip.is_some_and(may_be_on_guests)
        })
    }

    fn all(&mut self, resources: &[ResourceId], node: NodeId) {
        for &resource in resources {
            self.resource(resource, node);
        }
    }

    /// Probes a resource. Returns whether a primitive was probed.
    fn resource(&mut self, resource: ResourceId, node: NodeId) -> bool {
        match &self.state().resources[resource].variant {
            Variant::Primitive(_) => return self.primitive(resource, node),
            Variant::Group(_) => {
                let members = self.draft.resource[resource].children.clone();
                self.all(&members, node);
            }
            Variant::Clone(_) => self.clone(resource, node),
            Variant::Bundle(bundle) => self.bundle(bundle, node),
        }
        false
    }

    fn clone(&mut self, clone: ResourceId, node: NodeId) {
        if self.placement.resource[clone].exclusive_probes {
            let allowed = &mut self.draft.resource[clone].allowed;
            if allowed.get(node).map(|entry| entry.probe) != Some(ProbeMode::Exclusive) {
                // Notifications list only the nodes where the clone can run.
                allowed.remove(node);
                return;
            }
        }
        if self.clones[clone].is_none() {
            self.clones[clone] = self.candidates(clone);
        }
        if self.state().resources[clone].unique {
            let instances = self.draft.resource[clone].children.clone();
            self.all(&instances, node);
        } else if let Some(candidates) = &self.clones[clone] {
            let instance = candidates.on(node);
            self.resource(instance, node);
        }
    }

    /// Sorts the clone's instances by number, and finds their nodes.
    fn candidates(&mut self, clone: ResourceId) -> Option<Candidates> {
        let resources = &self.world.state.resources;
        let instances = &mut self.draft.resource[clone].children;
        Arc::make_mut(instances).sort_by_key(|id| instances::instance_number(&resources[*id].id));
        let instances = Arc::clone(instances);
        let nodes = self.state().nodes.len();
        let mut candidates = Candidates {
            first: *instances.first()?,
            known: vec![None; nodes],
            assigned: vec![None; nodes],
        };
        for &instance in instances.iter() {
            self.known_on(instance, &mut |node| {
                candidates.known[node.index()].get_or_insert(instance);
            });
            if let Some(node) =
                instances::location(self.state(), self.draft, instance, When::Planned)
            {
                candidates.assigned[node.index()].get_or_insert(instance);
            }
        }
        Some(candidates)
    }

    /// Calls `found` with each node where the state of a primitive in `resource` is known.
    fn known_on(&self, resource: ResourceId, found: &mut impl FnMut(NodeId)) {
        let children = &self.draft.resource[resource].children;
        if children.is_empty() {
            self.state().resource_states[resource].known_on.iter().for_each(&mut *found);
        }
        for &child in children.iter() {
            self.known_on(child, found);
        }
    }

    fn bundle(&mut self, bundle: &Bundle, node: NodeId) {
        let is_guest = topology::guest_launcher(self.state(), node).is_some();
        for replica in &bundle.replicas {
            self.content(replica, node);
            // A guest cannot run on another guest, so the containers of such replicas are not
            // probed there.
            if !is_guest || replica.connection.is_none() {
                self.container(bundle, replica, node);
            }
        }
    }

    fn content(&mut self, replica: &Replica, node: NodeId) {
        if let Some(address) = replica.ip {
            self.resource(address, node);
        }
        if let Some(child) = replica.child.filter(|_| replica.node == Some(node)) {
            self.resource(child, node);
        }
    }

    fn container(&mut self, bundle: &Bundle, replica: &Replica, node: NodeId) {
        let container = replica.container;
        if self.resource(container, node) && bundle.replicas_per_host == 1 {
            self.alone_on_host(bundle, container);
        }
        if let Some(connection) = replica.connection
            && self.resource(connection, node)
            && let Some(probe) = self.draft.on_node(&Key::once(connection, Task::Monitor), node)
        {
            let (start, probe) = (End::task(container, Task::Start), End::Action(probe));
            let effects = Effects::NESTED_REMOTE_PROBE;
            let rule = "a connection is probed when it is known where its container runs";
            order_by_rule(self.world, self.draft, start, probe, effects, rule);
        }
    }

    /// Orders the starts of other replicas after the probe of a container. Containers on the same
    /// host would use the same ports, so no replica starts before all probes there are done. The
    /// orderings are the same for each host.
    fn alone_on_host(&mut self, bundle: &Bundle, container: ResourceId) {
        if !self.by_container[container].is_empty() {
            repeat(self.draft, self.by_container[container].clone());
            return;
        }
        let from = self.draft.orderings.len();
        for other in bundle.replicas.iter().map(|other| other.container) {
            if other != container {
                let effects = Effects::ORDERED | Effects::SAME_NODE;
                let rule = "one replica a host: others are looked for first";
                self.order((container, Task::Monitor), (other, Task::Start), effects, rule);
            }
        }
        self.by_container[container] = from..self.draft.orderings.len();
    }

    fn primitive(&mut self, resource: ResourceId, node: NodeId) -> bool {
        if let Some(model) = self.models[resource]
            && self.plain_node
            && self.is_unknown(resource, node)
        {
            let probe = self.draft.copy_to(model, node);
            self.order_before_start(probe, Effects::ORDERED);
            return true;
        }
        if !self.suits_node(resource, node)
            || !self.wants_probe(resource, node)
            || !self.guest_stays_up(resource, node)
        {
            return false;
        }
        let probe = self.request_probe(resource, node);
        let waiting = super::waiting(self.state(), resource);
        // A probe that cannot run blocks starts, but must not stop active resources.
        let inactive = self.state().resource_states[waiting].active_on.is_empty();
        let effects = if inactive && !self.draft.actions[probe].runnable {
            Effects::ORDERED | Effects::UNRUNNABLE_FIRST_BLOCKS
        } else {
            Effects::ORDERED
        };
        self.order_before_start(probe, effects);
        if self.draft.may_reload(waiting) {
            let (probe, reload) = (End::Action(probe), End::task(waiting, Task::ReloadAgent));
            order_by_rule(self.world, self.draft, probe, reload, Effects::ORDERED, RULE);
        } else if self.plain_node
            && self.is_unknown(resource, node)
            && self.is_model(probe, resource)
        {
            self.models[resource] = Some(probe);
        }
        true
    }

    fn is_unknown(&self, resource: ResourceId, node: NodeId) -> bool {
        let observed = &self.state().resource_states[resource];
        !observed.known_on.contains(node) && !observed.active_on.contains(&node)
    }

    /// Whether the probe can be copied for other nodes, because nothing in it depends on the node.
    fn is_model(&self, probe: ActionId, resource: ResourceId) -> bool {
        let (configured, action) = (&self.state().resources[resource], &self.draft.actions[probe]);
        let observed = &self.state().resource_states[resource];
        let top = topology::top_below_bundle(self.state(), resource);
        let exclusive = |id: ResourceId| self.placement.resource[id].exclusive_probes;
        let mut allowed = self.draft.resource[resource].allowed.iter();
        self.draft.once(resource, &Task::Monitor) == [probe]
            && observed.requires != Requires::Unfencing
            && !configured.fence_device
            && !(exclusive(resource) || exclusive(top))
            && action.runnable
            && action.is_same_everywhere()
            && allowed.all(|(_, entry)| entry.probe != ProbeMode::Never)
    }

    /// Orders starts after a probe. Extends the latest ordering if it has the same effects and ends
    /// with the previous probe.
    fn order_before_start(&mut self, probe: ActionId, effects: Effects) {
        let Draft { orderings, repeats, .. } = &mut *self.draft;
        let next = ActionId(probe.0 + 1);
        let repeated = repeats.last().is_some_and(|last| last.at == orderings.len());
        if let Some(latest) = orderings.last_mut().filter(|_| !repeated)
            && let End::Probes(probes) = &mut latest.first
            && (probes.end, latest.effects) == (probe, effects)
        {
            probes.end = next;
            return;
        }
        let probes = End::Probes(probe..next);
        orderings.push(TaskOrdering::rule(probes, End::Probed, effects, RULE));
    }

    /// Whether the resource can run on this kind of node.
    fn suits_node(&self, resource: ResourceId, node: NodeId) -> bool {
        let state = self.state();
        if !topology::is_remote(state, node) {
            return true;
        }
        let holds_guest = state.guest_connection(resource).is_some();
        let nested_guest = holds_guest && topology::guest_launcher(state, node).is_some();
        let resource = &state.resources[resource];
        !(resource.fence_device || resource.remote_connection || nested_guest)
    }

    fn wants_probe(&self, resource: ResourceId, node: NodeId) -> bool {
        let state = self.state();
        let configured = &state.resources[resource];
        if (configured.launcher.is_some() && !configured.remote_connection)
            || configured.removed
            || state.resource_states[resource].known_on.contains(node)
        {
            return false;
        }
        let top = topology::top_below_bundle(state, resource);
        let exclusive = |id: ResourceId| self.placement.resource[id].exclusive_probes;
        let mode = self.draft.resource[resource].allowed.get(node).map(|entry| entry.probe);
        if exclusive(resource) || exclusive(top) {
            mode == Some(ProbeMode::Exclusive)
        } else {
            mode.unwrap_or(state.nodes[node].probe) != ProbeMode::Never
        }
    }

    /// Whether the guest will be up for a probe. If not, starts in it only wait until it has
    /// stopped or has been probed.
    fn guest_stays_up(&mut self, resource: ResourceId, node: NodeId) -> bool {
        let Some(launcher) = topology::guest_launcher(self.state(), node) else {
            return true;
        };
        let top = topology::top_below_bundle(self.state(), resource);
        let drafted = &self.draft.resource[launcher];
        if drafted.role == Role::Stopped {
            let known_on = &self.state().resource_states[launcher].known_on;
            if drafted.node.is_some_and(|assigned| !known_on.contains(assigned)) {
                let rule = "a guest is probed before anything starts in it";
                let (probe, start) = ((launcher, Task::Monitor), (top, Task::Start));
                self.order(probe, start, Effects::ORDERED, rule);
            }
            return false;
        }
        if self.guest_will_stop(launcher, node) {
            let rule = "a restarting guest stops before anything starts in it";
            self.order((launcher, Task::Stop), (top, Task::Start), Effects::ORDERED, rule);
            return false;
        }
        true
    }

    /// Whether the guest will stop. Its stop action does not exist yet.
    fn guest_will_stop(&self, launcher: ResourceId, node: NodeId) -> bool {
        let (guest, drafted) = (&self.draft.node[node], &self.draft.resource[launcher]);
        let active_on = &self.state().resource_states[launcher].active_on;
        let moves = drafted.role > Role::Stopped
            && drafted.node.is_some_and(|assigned| !active_on.contains(&assigned));
        guest.remote_reset
            || guest.unclean
            || drafted.failed
            || drafted.next_role == Role::Stopped
            || moves
    }

    fn request_probe(&mut self, resource: ResourceId, node: NodeId) -> ActionId {
        let probe = self.draft.require(self.world, resource, Task::Monitor, Some(node));
        // `require` leaves actions of unmanaged resources optional, but these are probed as well.
        self.draft.actions[probe].optional = false;
        self.draft.justify(probe, Need::Probe);
        let ordered = Effects::ORDERED;
        fencing::order_after_unfencing(self.world, self.draft, resource, node, probe, ordered);
        let expected = if !self.state().resource_states[resource].active_on.contains(&node) {
            Some(&self.not_running)
        } else if self.draft.resource[resource].role == Role::Promoted {
            Some(&self.promoted)
        } else {
            None
        };
        if let Some(expected) = expected {
            self.draft.actions[probe].meta.share(Arc::clone(expected));
        }
        probe
    }

    fn order(
        &mut self,
        first: (ResourceId, Task),
        then: (ResourceId, Task),
        effects: Effects,
        rule: &'static str,
    ) {
        let (first, then) = (End::task(first.0, first.1), End::task(then.0, then.1));
        order_by_rule(self.world, self.draft, first, then, effects, rule);
    }
}
