//! A packing under construction: the node of each unit, and the room that is left.

use std::collections::{BTreeMap, BTreeSet};

use super::Reason;
use super::problem::{Bond, Mobility, Problem, Relation, UnitId, WHOLE, add, fits, subtract};
use crate::base::id::{Id, IdSet, NodeId, Table};
use crate::base::value::Score;

pub(super) struct Board<'p> {
    pub(super) problem: &'p Problem,
    nodes: Table<UnitId, Option<NodeId>>,
    pub(super) reasons: Table<UnitId, Option<Reason>>,
    pub(super) tenants: Table<NodeId, Vec<UnitId>>,
    pub(super) free: Table<NodeId, Vec<i64>>,
    /// The units that migrate from each host. Nothing arrives on other nodes, so nothing waits for them.
    leaving: BTreeMap<NodeId, BTreeSet<UnitId>>,
}

impl<'p> Board<'p> {
    /// A board on which each running unit is at home, if it may stay there.
    pub(super) fn as_running(problem: &'p Problem) -> Self {
        let mut board = Board {
            problem,
            nodes: Table::filled(None, problem.units.len()),
            reasons: Table::filled(None, problem.units.len()),
            tenants: Table::filled(Vec::new(), problem.rooms.len()),
            free: problem.rooms.iter().map(|room| room.free.clone()).collect(),
            leaving: BTreeMap::new(),
        };
        for (id, unit) in problem.units.enumerate() {
            if let Some(home) = unit.home.filter(|_| problem.may_stay(unit)) {
                board.put(id, home);
            }
        }
        for (id, unit) in problem.units.enumerate() {
            let Some(home) = board.nodes[id].filter(|_| unit.mobility != Mobility::Fixed) else {
                continue;
            };
            if board.conflicts(id, home).any(|relation| problem.gives_way(unit, relation)) {
                board.lift(id);
            }
        }
        board
    }

    pub(super) fn node_of(&self, unit: UnitId) -> Option<NodeId> {
        self.nodes[unit]
    }

    pub(super) fn is_at_home(&self, unit: UnitId) -> bool {
        self.nodes[unit].is_some() && self.nodes[unit] == self.problem.units[unit].home
    }

    /// Whether a unit may be sent away to make room.
    pub(super) fn can_yield(&self, unit: UnitId) -> bool {
        self.problem.units[unit].mobility == Mobility::Yields && self.is_at_home(unit)
    }

    pub(super) fn reason_of(&self, unit: UnitId) -> Option<Reason> {
        self.reasons[unit].filter(|_| !self.is_at_home(unit))
    }

    pub(super) fn put(&mut self, unit: UnitId, node: NodeId) {
        self.nodes[unit] = Some(node);
        self.tenants[node].push(unit);
        subtract(&mut self.free[node], &self.problem.units[unit].needs);
        if let Some(source) = self.source(unit).filter(|&it| self.problem.rooms[it].is_host) {
            self.leaving.entry(source).or_default().insert(unit);
        }
    }

    /// Takes a unit off its node, and returns that.
    pub(super) fn lift(&mut self, unit: UnitId) -> Option<NodeId> {
        if let Some(source) = self.source(unit)
            && let Some(leaving) = self.leaving.get_mut(&source)
            && leaving.remove(&unit)
            && leaving.is_empty()
        {
            self.leaving.remove(&source);
        }
        let node = self.nodes[unit].take()?;
        if let Some(at) = self.tenants[node].iter().rposition(|&tenant| tenant == unit) {
            self.tenants[node].remove(at);
        }
        add(&mut self.free[node], &self.problem.units[unit].needs);
        Some(node)
    }

    /// Puts a unit on a node, unless migrations would then wait for each other.
    pub(super) fn try_put(&mut self, unit: UnitId, node: NodeId) -> bool {
        self.put(unit, node);
        let may_wait = self.source(unit).is_some() && self.leaving.contains_key(&node);
        let is_possible = !may_wait || self.order_between_hosts().is_some();
        if !is_possible {
            self.lift(unit);
        }
        is_possible
    }

    /// The node from which a unit migrates.
    fn source(&self, id: UnitId) -> Option<NodeId> {
        let (unit, node) = (&self.problem.units[id], self.nodes[id]?);
        unit.home.filter(|&home| home != node && unit.mobility >= Mobility::Migrates)
    }

    /// The mandatory colocations that a unit would break on a node.
    pub(super) fn conflicts(&self, unit: UnitId, node: NodeId) -> impl Iterator<Item = &Relation> {
        self.problem.units[unit].relations.iter().filter(move |relation| {
            match (relation.bond, self.meets(relation, node)) {
                (Bond::Together, Some(meets)) => !meets,
                (Bond::Apart, Some(meets)) => meets,
                _ => false,
            }
        })
    }

    /// Whether a node matches that of the other unit, if that has one.
    fn meets(&self, relation: &Relation, node: NodeId) -> Option<bool> {
        Some(self.problem.matches(relation, node, self.nodes[relation.other]?))
    }

    /// The score of a unit on a node where it may run, with its optional colocations.
    pub(super) fn score(&self, unit: UnitId, node: NodeId) -> Option<Score> {
        let unit = &self.problem.units[unit];
        let relations = unit.relations.iter();
        Some(relations.fold(unit.score(node)?, |sum, relation| match relation.bond {
            Bond::Preferred(score) if self.meets(relation, node) == Some(true) => sum + score,
            _ => sum,
        }))
    }

    /// The hosts that can take a unit as they are, each with the unit's score there.
    pub(super) fn vacancies(&self, unit: UnitId) -> impl Iterator<Item = (NodeId, Score)> {
        let needs = &self.problem.units[unit].needs;
        let hosts = self.problem.hosts.iter().filter(move |&&host| {
            fits(needs, &self.free[host]) && self.conflicts(unit, host).next().is_none()
        });
        hosts.filter_map(move |&host| Some((host, self.score(unit, host)?)))
    }

    /// The used share of a node's fullest attribute, with these further needs.
    pub(super) fn load(&self, node: NodeId, needs: &[i64]) -> i64 {
        let totals = self.problem.rooms[node].total.iter().zip(&self.free[node]).zip(needs);
        let shares = totals.filter_map(|((&total, free), need)| {
            (total - free + need).saturating_mul(WHOLE).checked_div(total)
        });
        shares.max().unwrap_or(0)
    }

    /// A summary of the room that is left, and of the units whose places restrict others.
    pub(super) fn fingerprint(&self, node: NodeId, unit: UnitId) -> u64 {
        let is_related = !self.problem.units[unit].relations.is_empty();
        let related = if is_related { unit.index() as u64 + 1 } else { 0 };
        let needs = self.problem.units[unit].needs.iter().zip(0u64..);
        let place = (node.index() as u64) << 32;
        // It is linear in the needs, so that equal sums on a node have the same fingerprint.
        needs.fold(mix(place | related).wrapping_mul(related), |sum, (&need, attribute)| {
            sum.wrapping_add(mix(!(place | attribute)).wrapping_mul(need as u64))
        })
    }

    /// The migrations that need not wait for their target to be left. All others wait for every
    /// stop there. `None` if some would wait for each other.
    pub(super) fn schedule(&self) -> Option<IdSet<UnitId>> {
        let (mut unhindered, mut spare) = self.order_between_hosts()?;
        for (id, node) in self.nodes.enumerate().filter(|(id, _)| self.source(*id).is_some()) {
            if !unhindered.contains(id) && node.is_some_and(|to| self.claim(id, to, &mut spare)) {
                unhindered.insert(id);
            }
        }
        Some(unhindered)
    }

    /// Whether a node still runs a unit that must not run with this one.
    fn has_rival_on(&self, unit: UnitId, node: NodeId) -> bool {
        let units = &self.problem.units;
        units[unit]
            .relations
            .iter()
            .any(|it| it.bond == Bond::Apart && units[it.other].home == Some(node))
    }

    /// Plays the migrations between hosts. Returns those that have to begin before their target is
    /// left, and the spare room after them.
    fn order_between_hosts(&self) -> Option<(IdSet<UnitId>, Spare)> {
        let (mut leaving, mut spare) = (self.leaving.clone(), Spare::new());
        let mut unhindered = IdSet::new();
        while !leaving.is_empty() {
            let targets = leaving.values().flatten().filter_map(|&id| Some((id, self.nodes[id]?)));
            let is_left = |(_, target): &(UnitId, NodeId)| !leaving.contains_key(target);
            let mut done: BTreeSet<_> = targets.clone().filter(is_left).map(|(id, _)| id).collect();
            if done.is_empty() {
                let (id, _) = { targets }.find(|&(id, to)| self.claim(id, to, &mut spare))?;
                unhindered.insert(id);
                done.insert(id);
            }
            leaving.retain(|_, units| {
                units.retain(|id| !done.contains(id));
                !units.is_empty()
            });
        }
        Some((unhindered, spare))
    }

    /// Takes the needs of a unit from a node's spare room, if it can arrive before anything has left.
    fn claim(&self, unit: UnitId, node: NodeId, spare: &mut Spare) -> bool {
        let spare = spare.entry(node).or_insert_with(|| self.problem.rooms[node].spare.clone());
        let needs = &self.problem.units[unit].needs;
        let is_enough = fits(needs, spare) && !self.has_rival_on(unit, node);
        if is_enough {
            subtract(spare, needs);
        }
        is_enough
    }
}

/// The spare room of the nodes where it has changed.
type Spare = BTreeMap<NodeId, Vec<i64>>;

/// Spreads the bits of a number, as the last step of SplitMix64 does.
pub(super) fn mix(number: u64) -> u64 {
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}
