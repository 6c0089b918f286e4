//! Searches for places for several units at once, with as few migrations as it can find.
//!
//! The search is depth-first, with the largest unit first. If a unit fits nowhere, running units
//! are taken off a host to make room, and then need places themselves. The first attempt allows no
//! such migration, and each further attempt one more. Work is counted, never timed, so all
//! controllers find the same.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::Reason;
use super::board::{Board, mix};
use super::problem::{UnitId, add, fits, helps, subtract};
use crate::base::id::{Id, NodeId};
use crate::base::stack;

/// Upper bound on the migrations of one search.
const MAX_MIGRATIONS: usize = 10;
/// The work of the attempt without migrations. Looking at one host or one unit counts as 1.
const WORK_WITHOUT_MIGRATIONS: usize = 400_000;
/// The work of each further attempt.
const WORK_WITH_MIGRATIONS: usize = 100_000;
/// The work of all searches for one plan.
const WORK_OF_PLAN: usize = 2_000_000;

/// The work that is left for a plan.
pub(super) struct Budget(usize);

impl Default for Budget {
    fn default() -> Self {
        Budget(WORK_OF_PLAN)
    }
}

impl Budget {
    /// Returns whether any work was left.
    pub(super) fn spend(&mut self, work: usize) -> bool {
        let had = self.0;
        self.0 = had.saturating_sub(work);
        had > 0
    }
}

/// Places all of these units, or changes nothing. With `only`, the units accept no other node.
pub(super) fn place_all(
    board: &mut Board<'_>,
    units: &[UnitId],
    only: Option<NodeId>,
    budget: &mut Budget,
) -> bool {
    if !budget.spend(board.problem.hosts.len() + units.len()) || !is_room_in_all(board, units) {
        return false;
    }
    for migrations in 0..=MAX_MIGRATIONS {
        let allowed = if migrations == 0 { WORK_WITHOUT_MIGRATIONS } else { WORK_WITH_MIGRATIONS };
        let allowed = allowed.min(budget.0);
        let mut search = Search {
            waiting: units.iter().map(|&unit| turn(board, unit)).collect(),
            board,
            only: only.map(|node| (units, node)),
            work: Budget(allowed),
            state: 0,
            dead_ends: BTreeSet::new(),
        };
        let is_found = search.place_next(migrations);
        budget.spend(allowed - search.work.0);
        if is_found {
            return true;
        }
    }
    false
}

/// Whether the free room of all hosts together is enough.
fn is_room_in_all(board: &Board<'_>, units: &[UnitId]) -> bool {
    let (problem, count) = (board.problem, board.problem.mean.len());
    let (mut needs, mut free) = (vec![0; count], vec![0; count]);
    units.iter().for_each(|&unit| add(&mut needs, &problem.units[unit].needs));
    for &host in &problem.hosts {
        free.iter_mut().zip(&board.free[host]).for_each(|(sum, &free)| *sum += free.max(0));
    }
    fits(&needs, &free)
}

/// The position of a unit among those that wait. The last one comes next.
fn turn(board: &Board<'_>, unit: UnitId) -> (i64, Reverse<UnitId>) {
    (board.problem.size(unit), Reverse(unit))
}

struct Search<'s, 'p> {
    board: &'s mut Board<'p>,
    waiting: BTreeSet<(i64, Reverse<UnitId>)>,
    only: Option<(&'s [UnitId], NodeId)>,
    work: Budget,
    /// A fingerprint of the changes to the board and to the waiting units.
    state: u64,
    /// The states, each with the number of migrations left, from which the search has failed.
    dead_ends: BTreeSet<(u64, usize)>,
}

/// Running units that leave a host, so that another unit can have it.
struct Clearance {
    host: NodeId,
    leaving: Vec<UnitId>,
}

impl Search<'_, '_> {
    fn place_next(&mut self, migrations: usize) -> bool {
        let Some(&next @ (_, Reverse(unit))) = self.waiting.last() else {
            return true;
        };
        if !self.work.spend(self.board.problem.hosts.len())
            || !self.dead_ends.insert((self.state, migrations))
        {
            return false;
        }
        self.waiting.remove(&next);
        let is_found = stack::deeper(|| {
            self.vacancies(unit).into_iter().any(|host| self.go_on(unit, host, migrations))
                || migrations > 0
                    && self
                        .clearances(unit, migrations)
                        .into_iter()
                        .any(|clearance| self.go_on_after(&clearance, unit, migrations))
        });
        self.waiting.insert(next);
        is_found
    }

    /// Puts a unit on a host, and places the others. A failure changes nothing.
    fn go_on(&mut self, unit: UnitId, host: NodeId, migrations: usize) -> bool {
        if !self.work.spend(1) || !self.board.try_put(unit, host) {
            return false;
        }
        let before = self.state;
        self.state = before.wrapping_add(self.change(unit, host));
        if self.place_next(migrations) {
            self.board.reasons[unit].get_or_insert(Reason::Searched);
            return true;
        }
        self.state = before;
        self.board.lift(unit);
        false
    }

    fn go_on_after(&mut self, clearance: &Clearance, unit: UnitId, migrations: usize) -> bool {
        let before = self.state;
        let mut homes = Vec::new();
        for &other in &clearance.leaving {
            homes.extend(self.board.lift(other).map(|home| (other, home)));
            self.waiting.insert(turn(self.board, other));
        }
        for &(other, home) in &homes {
            self.state = self.state.wrapping_sub(self.change(other, home));
        }
        if self.go_on(unit, clearance.host, migrations - homes.len()) {
            let reason = Reason::MakesRoom(self.board.problem.units[unit].members[0]);
            homes.iter().for_each(|&(other, _)| self.board.reasons[other] = Some(reason));
            return true;
        }
        self.state = before;
        for (other, home) in homes {
            self.waiting.remove(&turn(self.board, other));
            self.board.put(other, home);
        }
        false
    }

    /// What the state gains if a waiting unit is put on a node.
    fn change(&self, unit: UnitId, node: NodeId) -> u64 {
        self.board.fingerprint(node, unit).wrapping_add(mix(unit.index() as u64 + 1))
    }

    fn accepts(&self, unit: UnitId, host: NodeId) -> bool {
        self.only.is_none_or(|(units, node)| node == host || !units.contains(&unit))
    }

    /// The hosts that can take a unit, the most promising first. After the score, that is the one
    /// whose attributes would be left most evenly: room in one is useless without room in the others.
    fn vacancies(&self, unit: UnitId) -> Vec<NodeId> {
        let board = &*self.board;
        let needs = &board.problem.units[unit].needs;
        let rank = |(host, score): (NodeId, _)| {
            let left = board.free[host].iter().zip(needs).enumerate();
            let shares = left.map(|(at, (free, need))| board.problem.share(at, free - need));
            let (least, most) = (shares.clone().min().unwrap_or(0), shares.max().unwrap_or(0));
            (Reverse(score), most.saturating_sub(least), most, host)
        };
        let accepted = board.vacancies(unit).filter(|&(host, _)| self.accepts(unit, host));
        let mut ranked: Vec<_> = accepted.map(rank).collect();
        ranked.sort_unstable();
        ranked.into_iter().map(|(.., host)| host).collect()
    }

    /// The ways to make room for a unit with a limited number of migrations, those that move least first.
    fn clearances(&mut self, unit: UnitId, migrations: usize) -> Vec<Clearance> {
        let (board, problem) = (&*self.board, self.board.problem);
        let needs = &problem.units[unit].needs;
        let mut found = Vec::new();
        for &host in &problem.hosts {
            let rivals = BTreeSet::from_iter(board.conflicts(unit, host).map(|it| it.other));
            if !self.accepts(unit, host)
                || problem.units[unit].score(host).is_none()
                || rivals.is_empty() && fits(needs, &board.free[host])
                || rivals.len() > migrations
                || !rivals.iter().all(|&rival| board.can_yield(rival))
                || !self.work.spend(board.tenants[host].len())
            {
                continue;
            }
            let mut tenants = board.tenants[host].clone();
            tenants.retain(|tenant| board.can_yield(*tenant) && !rivals.contains(tenant));
            tenants.sort_by_cached_key(|&tenant| Reverse(turn(board, tenant)));
            let mut free = board.free[host].clone();
            for &rival in rivals.iter().filter(|&&rival| board.node_of(rival) == Some(host)) {
                add(&mut free, &problem.units[rival].needs);
            }
            let leaving = Vec::from_iter(rivals);
            Chooser { board, host, needs, free, leaving, migrations, work: &mut self.work }
                .choose(&tenants, &mut found);
        }
        found.sort_by_cached_key(|Clearance { leaving, .. }| {
            (leaving.len(), leaving.iter().map(|&unit| problem.size(unit)).max())
        });
        found
    }
}

/// Lists the sets of tenants whose departure makes enough room on one host.
struct Chooser<'s, 'p> {
    board: &'s Board<'p>,
    host: NodeId,
    needs: &'s [i64],
    /// The room on the host without the units in `leaving`.
    free: Vec<i64>,
    leaving: Vec<UnitId>,
    migrations: usize,
    work: &'s mut Budget,
}

impl Chooser<'_, '_> {
    fn choose(&mut self, tenants: &[UnitId], found: &mut Vec<Clearance>) {
        if fits(self.needs, &self.free) {
            return found.push(Clearance { host: self.host, leaving: self.leaving.clone() });
        }
        if self.leaving.len() == self.migrations || !self.work.spend(tenants.len()) {
            return;
        }
        let units = &self.board.problem.units;
        for (at, &tenant) in tenants.iter().enumerate() {
            let unit = &units[tenant];
            let is_repeated = at > 0 && unit.is_like(&units[tenants[at - 1]], self.host);
            if is_repeated || !helps(&unit.needs, self.needs, &self.free) {
                continue;
            }
            self.leaving.push(tenant);
            add(&mut self.free, &unit.needs);
            self.choose(&tenants[at + 1..], found);
            subtract(&mut self.free, &unit.needs);
            self.leaving.pop();
        }
    }
}
