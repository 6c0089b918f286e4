//! A packing under construction: the node of each unit, and the room that is left.

use super::Reason;
use super::migrations::{Migration, Migrations, claim};
use super::problem::{Bond, Mobility, Problem, Relation, UnitId, WHOLE, add, fits, subtract};
use crate::base::id::{Id, IdSet, NodeId, Table};
use crate::base::value::Score;

pub(super) struct Board<'p> {
    pub(super) problem: &'p Problem,
    nodes: Table<UnitId, Option<NodeId>>,
    pub(super) reasons: Table<UnitId, Option<Reason>>,
    pub(super) tenants: Table<NodeId, Vec<UnitId>>,
    pub(super) free: Table<NodeId, Vec<i64>>,
    migrations: Migrations<'p>,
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
            migrations: Migrations::new(problem),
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
        if let Some(migration) = self.migration(unit) {
            self.migrations.insert(migration);
        }
    }

    /// Takes a unit off its node, and returns that.
    pub(super) fn lift(&mut self, unit: UnitId) -> Option<NodeId> {
        if let Some(migration) = self.migration(unit) {
            self.migrations.remove(migration);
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
        let may_wait = self.migration(unit).is_some() && self.migrations.has_departures(node);
        let is_possible = !may_wait || !self.migrations.is_deadlocked();
        if !is_possible {
            self.lift(unit);
        }
        is_possible
    }

    /// The migration that takes a unit to its node.
    fn migration(&self, id: UnitId) -> Option<Migration> {
        let (unit, target) = (&self.problem.units[id], self.nodes[id]?);
        let source =
            unit.home.filter(|&home| home != target && unit.mobility >= Mobility::Migrates)?;
        Some(Migration { source, unit: id, target })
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
        let (mut unhindered, mut spare) = self.migrations.order()?;
        for migration in self.nodes.ids().filter_map(|unit| self.migration(unit)) {
            if !unhindered.contains(migration.unit)
                && claim(self.problem, migration, &mut spare[migration.target])
            {
                unhindered.insert(migration.unit);
            }
        }
        Some(unhindered)
    }
}

/// Spreads the bits of a number, as the last step of SplitMix64 does.
pub(super) fn mix(number: u64) -> u64 {
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}
