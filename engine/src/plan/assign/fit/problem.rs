//! The input of a packing: units, and the nodes that can take them.

use crate::base::id::{NodeId, ResourceId, Table, dense_id};
use crate::base::value::Score;
use crate::plan::score::ScoreTable;

dense_id!(
    /// A [`Unit`].
    pub(super) UnitId
);

/// The share that stands for a whole node.
pub(super) const WHOLE: i64 = 1 << 20;

/// Amounts are listed by utilization attribute.
pub(super) struct Problem {
    pub(super) units: Table<UnitId, Unit>,
    /// The available nodes, by name.
    pub(super) hosts: Vec<NodeId>,
    pub(super) rooms: Table<NodeId, Room>,
    /// The mean capacity of a host, at least 1. It makes different attributes comparable.
    pub(super) mean: Vec<i64>,
    /// By node attribute of a colocation: a number for each node, equal for nodes that match.
    pub(super) classes: Vec<Table<NodeId, u32>>,
}

/// The capacity of a node.
pub(super) struct Room {
    pub(super) is_host: bool,
    pub(super) total: Vec<i64>,
    /// What is left for units.
    pub(super) free: Vec<i64>,
    /// What is left as long as no resource has stopped or migrated away.
    pub(super) spare: Vec<i64>,
}

/// Primitives that must share a node.
pub(super) struct Unit {
    pub(super) members: Vec<ResourceId>,
    /// The scores of the members, without colocations between units.
    pub(super) scores: Vec<ScoreTable>,
    pub(super) needs: Vec<i64>,
    pub(super) priority: i32,
    /// The node on which it is running.
    pub(super) home: Option<NodeId>,
    /// The part of its score at home that is due to running there.
    pub(super) stickiness: Score,
    pub(super) mobility: Mobility,
    /// Whether its migration has failed.
    pub(super) is_stuck: bool,
    pub(super) relations: Vec<Relation>,
}

/// How a running unit gets to another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Mobility {
    /// It is not managed, or in the middle of a migration.
    Fixed,
    Restarts,
    /// It migrates, but only for its own sake.
    Migrates,
    /// It migrates without any harm, so it can make room for another unit.
    Yields,
}

/// One end of a colocation between two units.
#[derive(Clone, Copy)]
pub(super) struct Relation {
    pub(super) other: UnitId,
    pub(super) bond: Bond,
    /// The position in [`Problem::classes`]. `None` compares the nodes themselves.
    pub(super) attribute: Option<usize>,
    pub(super) is_dependent: bool,
    /// The member at this end, and the index of the colocation.
    pub(super) own: ResourceId,
    pub(super) colocation: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Bond {
    Together,
    Apart,
    /// A score for matching nodes.
    Preferred(Score),
}

impl Unit {
    /// Its score on a node, if every member may run there.
    pub(super) fn score(&self, node: NodeId) -> Option<Score> {
        if self.mobility == Mobility::Fixed {
            return (self.home == Some(node)).then_some(Score::INFINITY);
        }
        self.scores.iter().try_fold(Score::ZERO, |sum, table| {
            Some(sum + table.score(node).filter(|score| !score.is_negative())?)
        })
    }

    /// Forbids a node, unless the unit runs there or prefers it with `INFINITY`.
    pub(super) fn keep_off(&mut self, node: NodeId) {
        if self.home != Some(node) && self.score(node).is_some_and(|score| !score.is_infinite()) {
            self.scores.iter_mut().for_each(|table| table.set(node, Score::MINUS_INFINITY));
        }
    }

    /// Whether another node may have a better score than this one.
    pub(super) fn may_prefer_another(&self, node: NodeId) -> bool {
        self.scores.iter().any(|table| table.score(node) < Some(table.bound()))
            || self.relations.iter().any(|relation| matches!(relation.bond, Bond::Preferred(_)))
    }

    /// Whether a packing remains valid if two units on `node` change their roles.
    pub(super) fn is_like(&self, other: &Unit, node: NodeId) -> bool {
        let ([own], [others]) = (&self.scores[..], &other.scores[..]) else {
            return false;
        };
        self.needs == other.needs
            && self.relations.is_empty()
            && other.relations.is_empty()
            && own.own_of_either(others).is_some_and(|mut nodes| nodes.all(|one| one == node))
    }
}

impl Problem {
    /// Whether a unit is running, and may stay as far as its node is concerned.
    pub(super) fn may_stay(&self, unit: &Unit) -> bool {
        unit.home.is_some_and(|home| {
            (self.rooms[home].is_host || unit.mobility == Mobility::Fixed)
                && unit.score(home).is_some()
        })
    }

    /// Whether a running unit has to leave if it breaks a colocation. That is the dependent, unless only the other one
    /// can migrate.
    pub(super) fn gives_way(&self, unit: &Unit, relation: &Relation) -> bool {
        let relieves = |one: &Unit, stuck: &Unit| {
            relation.bond == Bond::Apart
                && stuck.is_stuck
                && !one.is_stuck
                && one.mobility >= Mobility::Migrates
        };
        let other = &self.units[relation.other];
        relieves(unit, other) || relation.is_dependent && !relieves(other, unit)
    }

    /// An amount as a share of the mean host.
    pub(super) fn share(&self, attribute: usize, amount: i64) -> i64 {
        amount.saturating_mul(WHOLE) / self.mean[attribute]
    }

    /// The needs of a unit as one number.
    pub(super) fn size(&self, unit: UnitId) -> i64 {
        let needs = self.units[unit].needs.iter().enumerate();
        needs.fold(0, |sum, (attribute, &need)| sum.saturating_add(self.share(attribute, need)))
    }

    pub(super) fn matches(&self, relation: &Relation, a: NodeId, b: NodeId) -> bool {
        relation.attribute.map_or(a == b, |at| self.classes[at][a] == self.classes[at][b])
    }

    /// The nodes that match `node`, with that one.
    pub(super) fn nodes_like(&self, relation: &Relation, node: NodeId) -> Vec<NodeId> {
        match relation.attribute {
            None => vec![node],
            Some(_) => self.rooms.ids().filter(|&one| self.matches(relation, one, node)).collect(),
        }
    }
}

/// Whether there is room for all needs. An attribute that is not needed may be overcommitted.
pub(super) fn fits(needs: &[i64], free: &[i64]) -> bool {
    needs.iter().zip(free).all(|(&need, &free)| need == 0 || need <= free)
}

/// Whether freeing `freed` would bring `free` closer to `needs`.
pub(super) fn helps(freed: &[i64], needs: &[i64], free: &[i64]) -> bool {
    let mut amounts = freed.iter().zip(needs).zip(free);
    amounts.any(|((&freed, &need), &free)| freed > 0 && need > 0 && need > free)
}

pub(super) fn add(sum: &mut [i64], amounts: &[i64]) {
    sum.iter_mut().zip(amounts).for_each(|(sum, amount)| *sum += amount);
}

pub(super) fn subtract(sum: &mut [i64], amounts: &[i64]) {
    sum.iter_mut().zip(amounts).for_each(|(sum, amount)| *sum -= amount);
}
