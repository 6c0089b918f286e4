//! Plans for the resources that are not resting.

use std::collections::BTreeSet;

use super::excerpt::{self, Excerpt};
use super::full::FullPlan;
use super::loss::Loss;
use super::resting::{self, Histories, RestingResources};
use crate::base::id::{ActionId, Id, IdSet, ResourceId, Table};
use crate::cib::changes::{self, Changes};
use crate::cib::parse::{Document, ElementId};
use crate::cib::places;
use crate::plan::assign::{self, OmittedResources, Placement};
use crate::plan::draft::Made;
use crate::plan::graph::{self, Graph, Transition};
use crate::plan::state::State;
use crate::plan::world::World;
use crate::plan::{Cluster, Input, act, constraint, settle};

/// A partial plan is made if at most one in this number of resources is affected. Debug builds
/// always make one, to test it.
const MANY: usize = if cfg!(debug_assertions) { 1 } else { 4 };

/// Makes the same graph as a plan for the whole cluster. `None` if it is not certain that the
/// resting resources stay as they are.
pub(super) fn plan(
    whole: &FullPlan,
    rest: &RestingResources,
    input: &Input<'_>,
    changed: &Changed,
) -> Option<Graph> {
    let &Input { cib, now } = input;
    let parts = moving_parts(whole, rest, changed)?;
    let before = &whole.cluster.state;
    let moves = |resource: &ResourceId| parts.contains(rest.components.part(*resource));
    let excerpt = excerpt::make(cib, whole, rest, &parts);
    let loss = &changed.loss;

    let document = &excerpt.document;
    let cluster = Cluster::read(document, now).ok()?;
    let state = &cluster.state;
    let originals: Vec<ResourceId> = before.top.iter().copied().filter(moves).collect();
    if !is_same_cluster(before, state, &originals, loss) {
        return None;
    }
    let mut original = Table::filled(None, state.resources.len());
    for (&top, &known) in state.top.iter().zip(&originals) {
        original[top] = Some(known);
    }
    let placed = &whole.plan.decided.placement;
    let turns = placed.top.iter().enumerate();
    let resting = turns.filter(|(_, top)| !moves(top)).map(|(turn, _)| turn);
    let resting: Vec<usize> = resting.collect();
    let made = &whole.plan.decided.transition.draft.made;
    let numbers = Numbers::new(&excerpt, made, &resting);

    let constraints = constraint::unpack(document, &cluster.config, state, now);
    let world = cluster.world(document, &constraints, now);
    let omitted = OmittedResources::new(placed, resting, &rest.places, original);
    let placement = assign::assign_excerpt(world, omitted);
    let draft = act::act(world, &placement);
    if !resting::is_calm(world, &placement, &draft, loss)
        || !loss.is_confirmed(state, &draft)
        || !placement.has_room_among(placed)
    {
        return None;
    }
    let settled = settle::settle(world, &placement, draft);
    let transition = graph::select(world, &placement, settled);
    let (mut graph, _) = graph::describe(world, &placement, &transition);
    numbers.give(world, &placement, &transition, loss, &mut graph)?;
    Some(graph)
}

/// What has changed since the latest full plan.
pub(super) struct Changed {
    /// The names of resources.
    resources: BTreeSet<String>,
    loss: Loss,
}

impl Changed {
    /// `None` if the change of a node can affect every resource.
    pub(super) fn since(whole: &FullPlan, cib: &Document, changes: &Changes) -> Option<Self> {
        let nodes = changes::of_nodes(&whole.document, cib)?;
        let loss = Loss::of(whole, &nodes.memberships)?;
        let name =
            |document: &Document, e: &ElementId| document.id(*e).unwrap_or_default().to_owned();
        let edited = changes.histories.iter().chain(&changes.retargeted).map(|e| name(cib, e));
        let gone = changes.gone.iter().filter(|history| !loss.idle.contains(history));
        let gone = gone.chain(&loss.used).map(|e| name(&whole.document, e));
        let mut resources: BTreeSet<String> = edited.chain(gone).collect();
        for attribute in &nodes.attributes {
            resources.insert(places::failures_of(attribute)?.0.to_owned());
        }
        // The engine also reads the fail counts of a lost node.
        let pairs = nodes.memberships.iter().flat_map(|state| changes::pairs(cib, *state));
        resources
            .extend(pairs.filter_map(|(name, _)| Some(places::failures_of(name)?.0.to_owned())));
        Some(Self { resources, loss })
    }
}

/// The components that were not resting in the latest full plan, and those that have changed since.
/// `None` if the changes can affect others.
fn moving_parts(
    whole: &FullPlan,
    rest: &RestingResources,
    changed: &Changed,
) -> Option<IdSet<ResourceId>> {
    let mut parts = rest.moving.clone();
    parts.extend(changed.loss.coupled(whole).into_iter().map(|one| rest.components.part(one)));
    if changed.loss.idle.iter().any(|history| rest.requested.contains_key(history)) {
        return None;
    }
    for name in &changed.resources {
        parts.insert(rest.components.part(*rest.names.get(name)?));
    }
    // If most of the cluster is affected, a full plan is as fast.
    let all = &whole.cluster.state.top;
    let moving = all.iter().filter(|top| parts.contains(rest.components.part(**top)));
    (moving.count() * MANY <= all.len()).then_some(parts)
}

/// Whether the excerpt has the same nodes in the same condition unless they are lost, and these top-level resources.
fn is_same_cluster(before: &State, now: &State, top: &[ResourceId], loss: &Loss) -> bool {
    let nodes = before.nodes.iter().zip(now.nodes.iter());
    let mut conditions = before
        .node_states
        .enumerate()
        .zip(now.node_states.iter())
        .filter(|((node, _), _)| !loss.contains(*node));
    let mut resources = now.top.iter().zip(top);
    before.nodes.len() == now.nodes.len()
        && nodes.into_iter().all(|(before, now)| before.name == now.name)
        && conditions.all(|((_, before), now)| {
            let condition = |node: &crate::plan::state::NodeState| {
                (node.online, node.standby, node.standby_on_fail, node.maintenance)
            };
            condition(before) == condition(now) && before.probes_allowed == now.probes_allowed
        })
        && now.top.len() == top.len()
        && resources.all(|(&now_id, &before_id)| {
            let (now, before) = (&now.resources[now_id], &before.resources[before_id]);
            now.id == before.id && !now.removed
        })
}

/// The numbers that actions would have in a plan for the whole cluster. Actions are numbered in
/// this order: those that histories request, helper actions and other new ones, then the actions of
/// each top-level resource.
struct Numbers<'e> {
    excerpt: &'e Excerpt,
    /// Number of actions of the first resting resources, by their number.
    made: Vec<usize>,
}

impl<'e> Numbers<'e> {
    /// `resting` has the positions of resting resources in the full plan, `made` its numbers of
    /// actions.
    fn new(excerpt: &'e Excerpt, made: &Made, resting: &[usize]) -> Self {
        let mut sum = 0;
        let sums = resting.iter().map(|&turn| {
            sum += made.by_top[turn + 1] - made.by_top[turn];
            sum
        });
        Numbers { made: std::iter::once(0).chain(sums).collect(), excerpt }
    }

    /// Sets the numbers of all actions in a graph. `None` if an action was created later.
    fn give(
        &self,
        world: World<'_>,
        placement: &Placement,
        transition: &Transition,
        loss: &Loss,
        graph: &mut Graph,
    ) -> Option<()> {
        let (draft, histories) = (&transition.draft, Histories::of(world));
        let skipped = |id: ActionId| -> Option<usize> {
            let index = id.index();
            if index < draft.made.by_histories {
                if loss.is_fenced_by(draft, id) {
                    return Some(0);
                }
                let history = histories.behind(draft, id)?;
                return self.excerpt.asked_before.get(&history).copied();
            }
            // The action belongs to the last turn that began before it was created.
            let turns = draft.made.by_top.partition_point(|&before| before <= index);
            let Some(turn) = turns.checked_sub(1) else {
                return Some(self.excerpt.requested);
            };
            let turn = placement.turns.get(turn)?;
            Some(self.excerpt.requested + self.made[turn.omitted])
        };
        for synapse in &mut graph.synapses {
            let missing = synapse.missing_inputs.iter_mut().map(|input| &mut input.action);
            for action in missing.chain([&mut synapse.action]) {
                let id = ActionId::from_index(action.id as usize - 1);
                action.id += u32::try_from(skipped(id)?).ok()?;
            }
        }
        Some(())
    }
}
