//! Finds live migrations after which a cluster is better off, whatever its placement strategy is.
//!
//! The search of the strategy `fit` proposes them. Each is then tried on a copy of the state, with
//! the cluster's own strategy. It only counts if the resource stays on its new node without a
//! constraint, and no other running resource is disturbed. So the migrations can be carried out one
//! after the other.

use std::collections::BTreeSet;

use super::assign::{self, Placement};
use super::config::{NodeKind, PlacementStrategy, Role, Variant};
use super::state::{State, topology};
use super::world::World;
use crate::base::id::{NodeId, ResourceId};

/// Upper bound on the work for one answer. An assignment counts as its resources times its nodes.
const MAX_WORK: usize = 20_000_000;
/// Upper bound on the steps towards one goal. Each can have several migrations.
const MAX_STEPS: usize = 8;

/// A live migration.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Migration {
    /// The primitive, or its group.
    pub resource: String,
    pub from: String,
    pub to: String,
    pub goal: Goal,
}

/// The purpose of a migration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Goal {
    /// A resource that is down gets room.
    Room,
    /// More resources come back after the loss of a node.
    Reserve,
    /// The nodes get an even load.
    Balance,
}

/// Migrations in their order, and their effect.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Rearrangement {
    pub migrations: Vec<Migration>,
    /// The primitives that only run after the migrations.
    pub started: Vec<String>,
    /// Whether there is room for every resource after the loss of any one node. `None` if that was
    /// not asked, or if the cluster is too large to find out.
    pub has_reserve: Option<bool>,
}

/// Finds migrations for these goals, one goal after the other. They begin where the present plan
/// ends. No migration for the balance reduces the reserve.
#[must_use]
pub fn rearrange(world: World<'_>, goals: &[Goal]) -> Rearrangement {
    let mut planner = Rearranger { world, work_left: MAX_WORK };
    let mut trial = Trial { state: world.state.clone(), migrations: Vec::new() };
    trial.follow(&assign::assign(world));
    let before = trial.clone();
    for goal in goals {
        trial = match goal {
            Goal::Room => planner.make_room(trial),
            Goal::Reserve => planner.restore_reserve(trial),
            Goal::Balance => planner.balance(trial),
        };
    }
    let is_started = |&id: &ResourceId| before.node_of(id).is_none() && trial.node_of(id).is_some();
    let started = trial.primitives().filter(is_started);
    let has_reserve = goals.contains(&Goal::Reserve).then(|| planner.stranded(&trial)).flatten();
    Rearrangement {
        started: started.map(|id| world.state.resources[id].printable_id().to_owned()).collect(),
        has_reserve: has_reserve.map(|stranded| stranded.is_empty()),
        migrations: trial.migrations,
    }
}

/// Whether a migration that was found earlier is still possible, and disturbs no other resource.
#[must_use]
pub fn is_harmless(world: World<'_>, migration: &Migration) -> bool {
    let trial = Trial { state: world.state.clone(), migrations: Vec::new() };
    let (state, mut planner) = (world.state, Rearranger { world, work_left: MAX_WORK });
    let node = |name: &str| state.nodes.ids().find(|&node| state.nodes[node].name == name);
    let is_member = |&id: &ResourceId| {
        let (top, observed) =
            (state.resources[id].parent.unwrap_or(id), &state.resource_states[id]);
        state.resources[top].id == migration.resource && !observed.active_on.is_empty()
    };
    let members = Vec::from_iter(trial.primitives().filter(is_member));
    let is_ready = |&id: &ResourceId| {
        let observed = &state.resource_states[id];
        observed.managed
            && !observed.failed
            && observed.active_on == node(&migration.from).as_slice()
    };
    members.iter().all(is_ready)
        && node(&migration.to)
            .is_some_and(|to| planner.after(&trial, &(members, to), migration.goal).is_some())
}

/// Primitives that migrate together, and their target.
type Move = (Vec<ResourceId>, NodeId);

/// A state that the cluster could have, and the migrations that lead to it.
#[derive(Clone)]
struct Trial {
    state: State,
    migrations: Vec<Migration>,
}

impl Trial {
    fn primitives(&self) -> impl Iterator<Item = ResourceId> {
        let resources = self.state.resources.enumerate();
        resources.filter(|(_, resource)| resource.agent().is_some()).map(|(id, _)| id)
    }

    fn node_of(&self, primitive: ResourceId) -> Option<NodeId> {
        self.state.resource_states[primitive].active_on.first().copied()
    }

    fn running(&self) -> usize {
        self.primitives().filter(|&id| self.node_of(id).is_some()).count()
    }

    /// Lets a primitive run on a node, or nowhere.
    fn set_node(&mut self, primitive: ResourceId, node: Option<NodeId>) {
        let old = self.state.resource_states[primitive].active_on.clone();
        let observed = &mut self.state.resource_states[primitive];
        (observed.failed, observed.partial_migration) = (false, None);
        if old == node.as_slice() {
            return;
        }
        observed.role = if node.is_some() { Role::Started } else { Role::Stopped };
        let mut next = Some(primitive);
        while let Some(id) = next {
            let active_on = &mut self.state.resource_states[id].active_on;
            active_on.retain(|node| !old.contains(node));
            active_on.extend(node);
            next = self.state.resources[id].parent;
        }
    }

    /// Carries out a placement.
    fn follow(&mut self, placement: &Placement) {
        for id in Vec::from_iter(self.primitives()) {
            self.set_node(id, placement.resource[id].node);
        }
    }

    /// The state after a node was fenced.
    fn without(&self, node: NodeId) -> Trial {
        let mut trial = self.clone();
        trial.state.node_states[node].online = false;
        for id in self.primitives().filter(|&id| self.node_of(id) == Some(node)) {
            trial.set_node(id, None);
        }
        trial
    }
}

struct Rearranger<'a> {
    world: World<'a>,
    work_left: usize,
}

impl<'a> Rearranger<'a> {
    /// The input of one assignment, as long as work is left.
    fn world<'t>(&mut self, trial: &'t Trial) -> Option<World<'t>>
    where
        'a: 't,
    {
        let work = trial.state.resources.len() * trial.state.nodes.len();
        (self.work_left > 0).then(|| {
            self.work_left = self.work_left.saturating_sub(work);
            World { state: &trial.state, ..self.world }
        })
    }

    fn assign(&mut self, trial: &Trial) -> Option<Placement> {
        Some(assign::assign(self.world(trial)?))
    }

    /// The state after a migration, and after the starts that follow. `None` if the cluster's
    /// strategy would move or stop any resource then.
    fn after(&mut self, trial: &Trial, (members, to): &Move, goal: Goal) -> Option<Trial> {
        let mut next = trial.clone();
        let tops = members.iter().map(|&id| trial.state.resources[id].parent.unwrap_or(id));
        let from = trial.node_of(*members.first()?)?;
        let can_migrate = members.iter().all(|&id| trial.state.resource_states[id].migratable);
        // Resources that a colocation keeps together cannot migrate one after the other.
        let [top] = Vec::from_iter(BTreeSet::from_iter(tops))[..] else { return None };
        if !can_migrate {
            return None;
        }
        next.migrations.push(Migration {
            resource: trial.state.resources[top].id.clone(),
            from: trial.state.nodes[from].name.clone(),
            to: trial.state.nodes[*to].name.clone(),
            goal,
        });
        members.iter().for_each(|&member| next.set_node(member, Some(*to)));
        let placement = self.assign(&next)?;
        let stays = |id| next.node_of(id).is_none_or(|it| placement.resource[id].node == Some(it));
        // The strategy `fit` leaves resources on a node that is too full.
        let is_too_full = self.world.config.options.placement_strategy
            != PlacementStrategy::Default
            && placement.is_overcommitted(*to);
        if is_too_full || !next.primitives().all(stays) {
            return None;
        }
        next.follow(&placement);
        Some(next)
    }

    /// The state after as many of these migrations as are possible, in any order.
    fn after_all(&mut self, trial: &Trial, mut moves: Vec<Move>, goal: Goal) -> Trial {
        let mut trial = trial.clone();
        while let Some((at, next)) =
            moves.iter().enumerate().find_map(|(at, it)| Some((at, self.after(&trial, it, goal)?)))
        {
            moves.remove(at);
            trial = next;
        }
        trial
    }

    /// The migrations with which the strategy `fit` makes room, and the placement after them.
    fn search(&mut self, trial: &Trial) -> Option<(Vec<Move>, Placement)> {
        let placement = assign::assign_to_fit(self.world(trial)?);
        Some((placement.moves_for_room(), placement))
    }

    fn make_room(&mut self, mut trial: Trial) -> Trial {
        for _ in 0..MAX_STEPS {
            let Some((moves, _)) = self.search(&trial) else { break };
            let next = self.after_all(&trial, moves, Goal::Room);
            if next.running() <= trial.running() {
                break;
            }
            trial = next;
        }
        trial
    }

    /// The primitives that would lack room after the loss of a node, each with that node.
    fn stranded(&mut self, trial: &Trial) -> Option<Vec<(NodeId, ResourceId)>> {
        let mut stranded = Vec::new();
        for (node, configured) in trial.state.nodes.enumerate() {
            if configured.kind != NodeKind::Cluster || !trial.state.node_states[node].online {
                continue;
            }
            let placement = self.assign(&trial.without(node))?;
            let is_stranded = |&id: &ResourceId| {
                let top = &trial.state.resources[topology::top_below_bundle(&trial.state, id)];
                trial.node_of(id).is_some()
                    && placement.resource[id].node.is_none()
                    && !trial.state.resources[id].utilization.is_empty()
                    && top.parent.is_none()
                    && !matches!(top.variant, Variant::Clone(_))
            };
            stranded.extend(trial.primitives().filter(is_stranded).map(|id| (node, id)));
        }
        Some(stranded)
    }

    fn restore_reserve(&mut self, mut trial: Trial) -> Trial {
        for _ in 0..MAX_STEPS {
            match self.with_more_reserve(&trial) {
                Some(next) => trial = next,
                None => break,
            }
        }
        trial
    }

    /// The best of the states in which fewer resources would be stranded.
    fn with_more_reserve(&mut self, trial: &Trial) -> Option<Trial> {
        let stranded = self.stranded(trial)?;
        let mut better = Vec::new();
        for lost in BTreeSet::from_iter(stranded.iter().map(|(node, _)| *node)) {
            let of_lost = stranded.iter().filter(|(node, _)| *node == lost).map(|(_, id)| *id);
            for moves in self.precautions(trial, lost, &Vec::from_iter(of_lost)) {
                let next = self.after_all(trial, moves, Goal::Reserve);
                if next.migrations.len() > trial.migrations.len()
                    && let Some(left) = self.stranded(&next).filter(|it| it.len() < stranded.len())
                {
                    better.push(((left.len(), next.migrations.len()), next));
                }
            }
        }
        better.into_iter().min_by_key(|(rank, _)| *rank).map(|(_, next)| next)
    }

    /// Sets of migrations that anticipate the loss of a node: those that would make room afterwards,
    /// alone, or with the migration of some of the node's resources to their later places.
    fn precautions(
        &mut self,
        trial: &Trial,
        lost: NodeId,
        stranded: &[ResourceId],
    ) -> Vec<Vec<Move>> {
        let Some((room, placement)) = self.search(&trial.without(lost)) else {
            return Vec::new();
        };
        let early = |id: ResourceId| {
            let is_free = trial.node_of(id) == Some(lost) && placement.is_alone(id);
            Some((vec![id], placement.resource[id].node.filter(|_| is_free)?))
        };
        let all_stranded = stranded.iter().filter_map(|&id| early(id)).collect();
        let singles = trial.primitives().filter_map(early).map(|one| vec![one]);
        let further = [Vec::new(), all_stranded].into_iter().chain(singles);
        further.map(|more| [room.clone(), more].concat()).collect()
    }

    fn balance(&mut self, mut trial: Trial) -> Trial {
        let moves = self.world(&trial).map(assign::spreading_migrations).unwrap_or_default();
        // In a cluster that is too large for this check, the balance comes first.
        let work = trial.state.resources.len() * trial.state.nodes.len().pow(2) * (moves.len() + 1);
        let mut stranded = (work <= self.work_left).then(|| self.stranded(&trial)).flatten();
        for one in &moves {
            let Some(next) = self.after(&trial, one, Goal::Balance) else { continue };
            if let Some(before) = &stranded {
                let Some(left) = self.stranded(&next).filter(|it| it.len() <= before.len()) else {
                    continue;
                };
                stranded = Some(left);
            }
            trial = next;
        }
        trial
    }
}
