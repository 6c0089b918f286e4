//! The migrations between hosts in a packing, and the order in which they can run.
//!
//! A host is *left* once all migrations from it have run. A migration can run when its target is
//! left. It can run earlier if it claims spare room there, and no rival is at home there. The
//! arrivals of a host claim its spare room in the order of their sources, then of their units.
//!
//! Needs are never negative, so a claim that fails once would always fail. The migrations that have
//! to wait for a host therefore depend only on the arrivals of that host. An order exists unless
//! these waits form a cycle. A search asks for that after each step, so only changes are examined.

#[cfg(test)]
mod tests;

use super::problem::{Bond, Problem, UnitId, fits, subtract};
use crate::base::id::{IdSet, NodeId, Table};

/// A unit that migrates. The derived order is the order of claims.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Migration {
    pub(super) source: NodeId,
    pub(super) unit: UnitId,
    pub(super) target: NodeId,
}

/// The room on each node that migrations can claim before the node is left.
pub(super) type Spare = Table<NodeId, Vec<i64>>;

pub(super) struct Migrations<'p> {
    problem: &'p Problem,
    /// The migrations to each host, sorted.
    arrivals: Table<NodeId, Vec<Migration>>,
    /// The number of migrations from each host.
    departures: Table<NodeId, usize>,
    /// The sources of the arrivals that have to wait until each host is left.
    waiting: Table<NodeId, Vec<NodeId>>,
    /// The hosts whose arrivals have changed since `waiting` was calculated.
    stale: Vec<NodeId>,
    /// Each cycle in `waiting` contains one of these hosts.
    suspects: Vec<NodeId>,
    is_stale: IdSet<NodeId>,
    is_suspect: IdSet<NodeId>,
}

impl<'p> Migrations<'p> {
    pub(super) fn new(problem: &'p Problem) -> Self {
        let nodes = problem.rooms.len();
        Migrations {
            problem,
            arrivals: Table::filled(Vec::new(), nodes),
            departures: Table::filled(0, nodes),
            waiting: Table::filled(Vec::new(), nodes),
            stale: Vec::new(),
            suspects: Vec::new(),
            is_stale: IdSet::new(),
            is_suspect: IdSet::new(),
        }
    }

    /// Ignores a source that is not a host. Nothing arrives there, so no migration waits for it.
    pub(super) fn insert(&mut self, migration: Migration) {
        let arrivals = &mut self.arrivals[migration.target];
        if self.problem.rooms[migration.source].is_host
            && let Err(at) = arrivals.binary_search(&migration)
        {
            arrivals.insert(at, migration);
            self.departures[migration.source] += 1;
            self.mark_stale(migration.target);
        }
    }

    pub(super) fn remove(&mut self, migration: Migration) {
        let arrivals = &mut self.arrivals[migration.target];
        if let Ok(at) = arrivals.binary_search(&migration) {
            arrivals.remove(at);
            self.departures[migration.source] -= 1;
            self.mark_stale(migration.target);
        }
    }

    fn mark_stale(&mut self, host: NodeId) {
        if self.is_stale.insert(host) {
            self.stale.push(host);
        }
    }

    pub(super) fn has_departures(&self, host: NodeId) -> bool {
        self.departures[host] > 0
    }

    /// Whether some migrations wait for each other, so that [`Self::order`] would fail.
    pub(super) fn is_deadlocked(&mut self) -> bool {
        let (mut spare, mut sources) = (Vec::new(), Vec::new());
        for host in self.stale.drain(..) {
            self.is_stale.remove(host);
            spare.clone_from(&self.problem.rooms[host].spare);
            sources.clear();
            for arrival in &self.arrivals[host] {
                if !claim(self.problem, *arrival, &mut spare) {
                    sources.push(arrival.source);
                }
            }
            sources.dedup();
            let known = &mut self.waiting[host];
            if sources.iter().any(|source| known.binary_search(source).is_err())
                && self.is_suspect.insert(host)
            {
                self.suspects.push(host);
            }
            known.clone_from(&sources);
        }
        self.has_cycle()
    }

    /// Follows the waits depth-first from each suspect, and drops the suspects that lead to no cycle.
    fn has_cycle(&mut self) -> bool {
        let (mut seen, mut on_path, mut path) = (IdSet::new(), IdSet::new(), Vec::new());
        while let Some(&suspect) = self.suspects.last() {
            if seen.insert(suspect) {
                on_path.insert(suspect);
                path.push((suspect, self.waiting[suspect].iter()));
            }
            while let Some((host, sources)) = path.last_mut() {
                match sources.next() {
                    Some(&source) if on_path.contains(source) => return true,
                    Some(&source) if seen.insert(source) => {
                        on_path.insert(source);
                        path.push((source, self.waiting[source].iter()));
                    }
                    Some(_) => {}
                    None => {
                        on_path.remove(*host);
                        path.pop();
                    }
                }
            }
            self.is_suspect.remove(suspect);
            self.suspects.pop();
        }
        false
    }

    /// Plays the migrations. Returns the units that have to begin before their target is left, and
    /// the spare room after them. `None` if some migrations wait for each other.
    pub(super) fn order(&self) -> Option<(IdSet<UnitId>, Spare)> {
        let rooms = &self.problem.rooms;
        let mut spare: Spare = rooms.iter().map(|room| room.spare.clone()).collect();
        let (mut departures, mut unhindered) = (self.departures.clone(), IdSet::new());
        let mut left = Vec::from_iter(rooms.ids().filter(|&host| departures[host] == 0));
        let mut all = Vec::from_iter(self.arrivals.iter().flatten().copied());
        all.sort_unstable();
        let mut candidates = all.into_iter();
        loop {
            let done = if let Some(host) = left.pop() {
                let arrivals = self.arrivals[host].iter().copied();
                Vec::from_iter(arrivals.filter(|arrival| !unhindered.contains(arrival.unit)))
            } else if let Some(next) = candidates.find(|&it| {
                departures[it.target] > 0 && claim(self.problem, it, &mut spare[it.target])
            }) {
                unhindered.insert(next.unit);
                vec![next]
            } else {
                return departures.iter().all(|&count| count == 0).then_some((unhindered, spare));
            };
            for Migration { source, .. } in done {
                departures[source] -= 1;
                left.extend((departures[source] == 0).then_some(source));
            }
        }
    }
}

/// Takes the needs of a unit from its target's spare room, if it can arrive before the target is left.
pub(super) fn claim(problem: &Problem, migration: Migration, spare: &mut [i64]) -> bool {
    let unit = &problem.units[migration.unit];
    let mut rivals = unit.relations.iter().filter(|relation| relation.bond == Bond::Apart);
    let is_enough = fits(&unit.needs, spare)
        && !rivals.any(|rival| problem.units[rival.other].home == Some(migration.target));
    if is_enough {
        subtract(spare, &unit.needs);
    }
    is_enough
}
