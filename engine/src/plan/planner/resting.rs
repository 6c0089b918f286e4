//! Determines which resources are resting.
//!
//! A resource is resting if it runs on its assigned node without any actions, and no other node is
//! better, no matter how full the nodes are. A stopped resource that is not allowed anywhere is
//! resting, too. All resources that constraints connect it with must also be resting. This is
//! derived from the latest plan for the whole cluster. If more is happening than a partial plan can
//! handle, no resource is resting.

use std::collections::BTreeMap;

use super::components::Components;
use super::full::FullPlan;
use super::loss::Loss;
use crate::base::id::{ActionId, Id, IdSet, NodeId, ResourceId, Table};
use crate::base::value::Score;
use crate::cib::parse::{Document, ElementId, names};
use crate::cib::places;
use crate::plan::assign::Placement;
use crate::plan::config::{NodeKind, PlacementStrategy, Role, Variant};
use crate::plan::draft::Draft;
use crate::plan::graph::Transition;
use crate::plan::state::State;
use crate::plan::task::ActionRequest;
use crate::plan::world::World;

/// The resting resources, and the information for planning without them.
#[derive(Clone, Debug)]
pub(super) struct RestingResources {
    pub(super) components: Components,
    /// The components that are not resting, by their representatives.
    pub(super) moving: IdSet<ResourceId>,
    /// Resources by their names in histories.
    pub(super) names: BTreeMap<String, ResourceId>,
    /// All constraints, each with one of the resources that it names, if any.
    pub(super) constraints: Vec<(ElementId, Option<ResourceId>)>,
    /// Number of actions that each history requests.
    pub(super) requested: BTreeMap<ElementId, usize>,
    /// The histories of each node, by the element that contains them.
    pub(super) histories: BTreeMap<ElementId, Vec<History>>,
    /// Position of each top-level resource in the configured order.
    pub(super) places: Table<ResourceId, usize>,
}

/// The history of a resource on a node.
#[derive(Clone, Copy, Debug)]
pub(super) struct History {
    pub(super) element: ElementId,
    /// The component of its resource, if that is configured.
    pub(super) part: Option<ResourceId>,
    /// Number of actions that it requests.
    pub(super) requested: usize,
}

impl RestingResources {
    /// The resting resources of a plan. `None` if a partial plan is not possible.
    pub(super) fn of(whole: &FullPlan) -> Option<RestingResources> {
        let world = whole.world();
        let decided = &whole.plan.decided;
        let (placement, transition) = (&decided.placement, &decided.transition);
        if !whole.is_timeless() || !is_calm(world, placement, &transition.draft, &Loss::default()) {
            return None;
        }
        let state = world.state;
        let mut names = BTreeMap::new();
        for (id, resource) in state.resources.enumerate() {
            for name in [&resource.id, &resource.config_id] {
                names.entry(name.clone()).or_insert(id);
            }
        }
        let mut components = Components::new(state);
        let constraints = components.add_constraints(world.document, &names)?;
        let resting = resting(world, placement, transition, &names);
        let mut moving = IdSet::new();
        for resource in state.resources.ids() {
            if !resting.contains(resource) {
                moving.insert(components.part(resource));
            }
        }
        // Without a fence device in the excerpt, no resource would start.
        let device = state.resources.enumerate().find(|(_, resource)| resource.fence_device);
        moving.extend(device.map(|(device, _)| components.part(device)));
        moving.extend(first_load(world).map(|first| components.part(first)));

        let mut places = Table::filled(0, state.resources.len());
        for (place, &top) in state.top.iter().enumerate() {
            places[top] = place;
        }
        let mut rest = RestingResources {
            histories: BTreeMap::new(),
            requested: requested(world, &transition.draft)?,
            components,
            moving,
            names,
            constraints,
            places,
        };
        let document = world.document;
        let states = state.node_states.iter().filter_map(|node| node.element);
        let lists = states.filter_map(|e| document.parent(places::histories(document, e).next()?));
        rest.histories = lists.map(|list| (list, rest.histories_in(document, list))).collect();
        Some(rest)
    }

    /// Looks up the resources of the histories in an element.
    pub(super) fn histories_in(&self, document: &Document, list: ElementId) -> Vec<History> {
        let history = |element| {
            let resource = self.names.get(document.id(element).unwrap_or_default());
            let requested = self.requested.get(&element).copied().unwrap_or_default();
            History { element, part: resource.map(|one| self.components.part(*one)), requested }
        };
        document.children(list).map(history).collect()
    }
}

/// Whether all events besides the loss concern only single resources.
pub(super) fn is_calm(world: World<'_>, placement: &Placement, draft: &Draft, loss: &Loss) -> bool {
    let World { config, state, constraints, .. } = world;
    let is_foreseen = |request: &ActionRequest| match request {
        ActionRequest::Operation(_) => true,
        ActionRequest::Fence(fencing) => loss.contains(fencing.node),
    };
    let nodes = state.node_states.enumerate().all(|(id, observed)| {
        let node = &draft.node[id];
        state.nodes[id].kind == NodeKind::Cluster
            && !observed.pending
            && (!node.unclean || loss.contains(id))
            && !(node.shutdown || node.remote_reset)
    });
    let nothing_extraordinary = constraints.tickets.is_empty()
        && constraints.helpers.is_empty()
        && constraints.fence.is_empty()
        && state.requests.iter().all(is_foreseen)
        && state.request_links.is_empty()
        && placement.recheck_by.is_none()
        && !draft.names_reload();
    let options = &config.options;
    // The search of the strategy `fit` may move any resource.
    let loads = options.placement_strategy == PlacementStrategy::Default
        || !options.fits && rooms_at_once(world);
    nodes && nothing_extraordinary && loads && options.quorate && !options.unfencing
}

/// The first primitive with utilization. The `load_stopped` actions are numbered when it is
/// visited.
fn first_load(world: World<'_>) -> Option<ResourceId> {
    let state = world.state;
    let mut waiting: Vec<ResourceId> = state.top.iter().rev().copied().collect();
    while let Some(next) = waiting.pop() {
        let resource = &state.resources[next];
        let takes = !resource.utilization.is_empty() && resource.agent().is_some();
        if takes && state.resource_states[next].managed {
            return Some(next);
        }
        waiting.extend(resource.children.iter().rev());
    }
    None
}

/// Whether the first primitive with utilization is allowed on every node.
fn rooms_at_once(world: World<'_>) -> bool {
    let state = world.state;
    first_load(world).is_none_or(|first| {
        let allowed = &state.resource_states[first].allowed;
        allowed.iter().count() == state.nodes.len()
    })
}

/// The resources that are resting, without regard to constraints.
fn resting(
    world: World<'_>,
    placement: &Placement,
    transition: &Transition,
    names: &BTreeMap<String, ResourceId>,
) -> IdSet<ResourceId> {
    let (state, draft) = (world.state, &transition.draft);
    let mut resting: IdSet<ResourceId> = IdSet::new();
    for (resource, scores) in placement.report.of_primitives() {
        let observed = &state.resource_states[resource];
        let placed = &placement.resource[resource];
        let stays = match (&observed.active_on[..], placed.node) {
            (&[at], Some(node)) => {
                let score = scores.score(node);
                node == at
                    && score.is_some_and(|score| score > Score::ZERO && score >= scores.bound())
                    && !state.nodes[node].base_score.is_negative()
                    && matches!(placed.next_role, Role::Unknown | Role::Started)
            }
            ([], None) => scores.bound().is_negative(),
            _ => false,
        };
        if stays && placed.managed && !placed.blocked && !placed.failed {
            resting.insert(resource);
        }
    }
    let strategy = world.config.options.placement_strategy;
    for (id, resource) in state.resources.enumerate() {
        match resource.variant {
            Variant::Primitive(_) => {}
            // With a placement strategy, members need capacity together.
            Variant::Group(_) if strategy == PlacementStrategy::Default => {
                resting.insert(id);
            }
            _ => {
                resting.remove(id);
            }
        }
    }
    if strategy != PlacementStrategy::Default {
        for one in &placement.colocations {
            if one.score >= Score::INFINITY {
                resting.remove(one.dependent);
            }
        }
    }
    for resource in busy(world, draft, transition, names) {
        resting.remove(resource);
    }
    resting
}

/// Resources that have failed or have actions.
fn busy(
    world: World<'_>,
    draft: &Draft,
    transition: &Transition,
    names: &BTreeMap<String, ResourceId>,
) -> Vec<ResourceId> {
    let state = world.state;
    let attributes = state.node_states.iter().flat_map(|node| node.attributes.keys());
    let counted = attributes.filter_map(|name| names.get(places::failures_of(name)?.0).copied());
    let failed = state.failed_operations.iter().map(|failed| failed.resource);
    let noted = state.notes.iter().map(|note| note.resource);
    let done = transition.synapses.iter().copied();
    // Before the resources' own actions, most actions are those that histories request.
    let before = draft.made.by_top.first().copied().unwrap_or_default();
    let early = (draft.made.by_histories..before).map(ActionId::from_index);
    let acting = done.chain(early).filter_map(|id| draft.actions[id].resource);
    counted.chain(failed).chain(noted).chain(acting).collect()
}

/// Number of actions that each history requests. `None` if the requests are not in document order.
fn requested(world: World<'_>, draft: &Draft) -> Option<BTreeMap<ElementId, usize>> {
    let document = world.document;
    let mut requested = BTreeMap::new();
    let mut histories = document.descendants_by(document.root(), names::LRM_RESOURCE);
    let (known, mut last) = (Histories::of(world), None);
    for index in 0..draft.made.by_histories {
        let history = known.behind(draft, ActionId::from_index(index))?;
        if last != Some(history) {
            last = Some(histories.find(|&next| next == history)?);
        }
        *requested.entry(history).or_default() += 1;
    }
    Some(requested)
}

/// The histories of a cluster, by node and name. `None` stands for a name that occurs twice on a node.
pub(super) struct Histories<'w> {
    state: &'w State,
    by_name: BTreeMap<(NodeId, &'w str), Option<ElementId>>,
}

impl<'w> Histories<'w> {
    pub(super) fn of(World { document, state, .. }: World<'w>) -> Self {
        let mut by_name = BTreeMap::new();
        for (node, observed) in state.node_states.enumerate() {
            let all = observed.element.into_iter().flat_map(|e| places::histories(document, e));
            for (name, history) in all.filter_map(|e| Some((document.id(e)?, e))) {
                by_name
                    .entry((node, name))
                    .and_modify(|known| *known = None)
                    .or_insert(Some(history));
            }
        }
        Self { state, by_name }
    }

    /// The history that has requested an action. `None` if that is ambiguous.
    pub(super) fn behind(&self, draft: &Draft, id: ActionId) -> Option<ElementId> {
        let action = &draft.actions[id];
        let (resource, node) = (&self.state.resources[action.resource?], action.node?);
        let find = |name: &str| self.by_name.get(&(node, name)).copied();
        match (find(&resource.id), find(&resource.config_id)) {
            (Some(one), Some(other)) if one != other => None,
            (one, other) => one.or(other)?,
        }
    }
}
