//! Solves a packing problem with the mildest means that are enough.
//!
//! Running units stay. A homeless unit gets its best vacancy. If one has none, a [`search`] places
//! all of them again, and migrates running units if it must. Only then does a unit take the place of
//! one with a lower priority. Running units move to nodes that they prefer if room is left.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::Reason;
use super::board::Board;
use super::problem::{Bond, Mobility, Problem, UnitId, add, fits, helps, subtract};
use super::search::{self, Budget};
use crate::base::id::NodeId;
use crate::base::value::Score;

/// Upper bound on the rounds. A unit that moves in one can leave room that another waits for.
const MAX_ROUNDS: usize = 8;

/// The position of a homeless unit: by priority, then those that are still running, then by size.
type Rank = (Reverse<(i32, bool, i64)>, UnitId);

pub(super) fn pack(problem: &Problem) -> Board<'_> {
    let board = Board::as_running(problem);
    let mut packer = Packer { board, budget: Budget::default(), newcomers: BTreeSet::new() };
    for _ in 0..MAX_ROUNDS {
        packer.house_homeless();
        let has_relieved = packer.relieve_hosts();
        if !(packer.follow_preferences() | has_relieved) {
            break;
        }
    }
    packer.board
}

struct Packer<'p> {
    board: Board<'p>,
    budget: Budget,
    /// The units that were homeless, and have a node now. Choosing another one for them costs nothing.
    newcomers: BTreeSet<UnitId>,
}

impl Packer<'_> {
    fn rank(&self, id: UnitId) -> Rank {
        let (problem, unit) = (self.board.problem, &self.board.problem.units[id]);
        (Reverse((unit.priority, unit.home.is_some(), problem.size(id))), id)
    }

    fn house_homeless(&mut self) {
        let units = self.board.problem.units.ids();
        let homeless = units.filter(|&unit| self.board.node_of(unit).is_none());
        let mut waiting: BTreeSet<Rank> = homeless.map(|unit| self.rank(unit)).collect();
        let mut left = Vec::from_iter(waiting.iter().map(|&(_, unit)| unit));
        left.retain(|&unit| !self.take_vacancy(unit));
        left.retain(|&unit| self.can_hope(unit));
        if !left.is_empty() && !self.search_with(&left) {
            for (_, unit) in &waiting {
                self.board.lift(*unit);
                self.newcomers.remove(unit);
            }
        }
        // If there is not room for all, they come in one by one.
        while let Some((_, unit)) = waiting.pop_first() {
            let is_placed = self.board.node_of(unit).is_some()
                || self.take_vacancy(unit)
                || self.can_hope(unit) && self.search_with(&[unit]);
            if !is_placed {
                waiting.extend(self.displace_for(unit).into_iter().map(|other| self.rank(other)));
            }
        }
    }

    /// Gives a homeless unit its best vacancy, if it has any.
    fn take_vacancy(&mut self, unit: UnitId) -> bool {
        let is_placed = self.put_on_best(unit, |_, _| true);
        self.newcomers.extend(is_placed.then_some(unit));
        is_placed
    }

    /// Puts a unit on the acceptable vacancy with the best score. Of equal ones it takes its home,
    /// or the emptiest.
    fn put_on_best(&mut self, id: UnitId, is_acceptable: impl Fn(NodeId, Score) -> bool) -> bool {
        let unit = &self.board.problem.units[id];
        let has_needs = unit.needs.iter().any(|&need| need > 0);
        let mut refused = BTreeSet::new();
        loop {
            let board = &self.board;
            let vacancies = board.vacancies(id);
            let best = vacancies
                .filter(|&(host, score)| is_acceptable(host, score) && !refused.contains(&host))
                .min_by_key(|&(host, score)| {
                    let load = if has_needs { board.load(host, &unit.needs) } else { 0 };
                    (Reverse(score), unit.home != Some(host), load, board.tenants[host].len())
                });
            match best {
                Some((host, _)) if self.board.try_put(id, host) => return true,
                Some((host, _)) if self.budget.spend(self.board.problem.units.len()) => {
                    refused.insert(host)
                }
                _ => return false,
            };
        }
    }

    /// Whether a host would have room for a unit without the tenants that can go elsewhere.
    fn can_hope(&mut self, id: UnitId) -> bool {
        let (board, units) = (&self.board, &self.board.problem.units);
        board.problem.hosts.iter().any(|&host| {
            if !self.budget.spend(1 + board.tenants[host].len()) || units[id].score(host).is_none()
            {
                return false;
            }
            let mut free = board.free[host].clone();
            let tenants = board.tenants[host].iter();
            tenants
                .filter(|&tenant| board.can_yield(*tenant) || self.newcomers.contains(tenant))
                .for_each(|&tenant| add(&mut free, &units[tenant].needs));
            fits(&units[id].needs, &free)
        })
    }

    /// Searches for places for these units and for all newcomers.
    fn search_with(&mut self, units: &[UnitId]) -> bool {
        if !self.budget.spend(self.newcomers.len()) {
            return false;
        }
        let newcomers = self.newcomers.iter();
        let lifted: Vec<_> = newcomers.filter_map(|&it| Some((it, self.board.lift(it)?))).collect();
        let all = Vec::from_iter(lifted.iter().map(|(unit, _)| unit).chain(units).copied());
        let is_found = search::place_all(&mut self.board, &all, None, &mut self.budget);
        if is_found {
            self.newcomers.extend(units);
        } else {
            lifted.into_iter().for_each(|(unit, node)| self.board.put(unit, node));
        }
        is_found
    }

    /// Gives a unit the place of units with a lower priority, and returns these.
    fn displace_for(&mut self, id: UnitId) -> Vec<UnitId> {
        let (board, problem) = (&self.board, self.board.problem);
        let unit = &problem.units[id];
        let options = problem.hosts.iter().filter_map(|&host| {
            let score = unit.score(host)?;
            let rivals =
                board.conflicts(id, host).map(|it| (it.bond == Bond::Apart).then_some(it.other));
            let rivals = rivals.collect::<Option<_>>()?;
            let victims = self.victims(host, &unit.needs, unit.priority, rivals)?;
            let running = victims.iter().filter(|&&victim| problem.units[victim].home.is_some());
            let highest = running.clone().map(|&victim| problem.units[victim].priority).max();
            Some(((highest, running.count(), Reverse(score)), host, victims))
        });
        let Some((_, host, victims)) = options.min_by_key(|(harm, ..)| *harm) else {
            return Vec::new();
        };
        let lifted: Vec<_> =
            victims.iter().filter_map(|&it| Some((it, self.board.lift(it)?))).collect();
        if !self.board.try_put(id, host) {
            lifted.into_iter().for_each(|(victim, node)| self.board.put(victim, node));
            return Vec::new();
        }
        self.newcomers.insert(id);
        victims.iter().for_each(|&victim| self.displace(victim, id));
        victims
    }

    fn displace(&mut self, victim: UnitId, by: UnitId) {
        self.board.lift(victim);
        self.newcomers.remove(&victim);
        self.board.reasons[victim] =
            Some(Reason::Displaced(self.board.problem.units[by].members[0]));
    }

    /// The units below a priority without which a host has room for `needs`. They include `rivals`.
    fn victims(
        &self,
        host: NodeId,
        needs: &[i64],
        priority: i32,
        rivals: BTreeSet<UnitId>,
    ) -> Option<Vec<UnitId>> {
        let (board, units) = (&self.board, &self.board.problem.units);
        let is_weaker = |&unit: &UnitId| {
            units[unit].priority < priority && units[unit].mobility != Mobility::Fixed
        };
        if !rivals.iter().all(is_weaker) {
            return None;
        }
        let mut weaker = Vec::from_iter(board.tenants[host].iter().copied().filter(is_weaker));
        let mut free = board.free[host].clone();
        weaker.iter().for_each(|&tenant| add(&mut free, &units[tenant].needs));
        if !fits(needs, &free) {
            return None;
        }
        // Those come back that still fit: the most important first, and of these the smallest.
        weaker.retain(|tenant| !rivals.contains(tenant));
        weaker.sort_by_cached_key(|&tenant| {
            let unit = &units[tenant];
            (Reverse(unit.priority), unit.home.is_none(), board.problem.size(tenant))
        });
        weaker.retain(|&tenant| {
            subtract(&mut free, &units[tenant].needs);
            let is_victim = !fits(needs, &free);
            if is_victim {
                add(&mut free, &units[tenant].needs);
            }
            is_victim
        });
        weaker.extend(rivals);
        Some(weaker)
    }

    /// Takes load off the hosts that have more than their capacity. Returns whether anything changed.
    fn relieve_hosts(&mut self) -> bool {
        let problem = self.board.problem;
        let mut has_changed = false;
        for &host in &problem.hosts {
            if self.board.free[host].iter().all(|&free| free >= 0) {
                continue;
            }
            let mut tenants = self.board.tenants[host].clone();
            tenants.sort_by_cached_key(|&tenant| self.rank(tenant));
            for &tenant in tenants.iter().rev() {
                has_changed |= self.board.can_yield(tenant) && self.migrate_if_excess(tenant, host);
            }
            has_changed |= self.displace_excess(host, tenants.first().copied());
        }
        has_changed
    }

    fn migrate_if_excess(&mut self, tenant: UnitId, host: NodeId) -> bool {
        let needs = &self.board.problem.units[tenant].needs;
        self.board.lift(tenant);
        let migrates = helps(needs, needs, &self.board.free[host])
            && self.put_on_best(tenant, |other, _| other != host);
        if migrates {
            self.board.reasons[tenant] = Some(Reason::Relieves);
        } else {
            self.board.put(tenant, host);
        }
        migrates
    }

    /// Displaces units with a lower priority, if that makes a host sufficient for its foremost tenant.
    fn displace_excess(&mut self, host: NodeId, foremost: Option<UnitId>) -> bool {
        let Some(id) = foremost.filter(|&it| self.board.node_of(it) == Some(host)) else {
            return false;
        };
        let unit = &self.board.problem.units[id];
        self.board.lift(id);
        let victims = self.victims(host, &unit.needs, unit.priority, BTreeSet::new());
        self.board.put(id, host);
        victims.iter().flatten().for_each(|&victim| self.displace(victim, id));
        victims.is_some_and(|victims| !victims.is_empty())
    }

    /// Moves units to nodes with a better score, or back home. Returns whether any has moved.
    fn follow_preferences(&mut self) -> bool {
        let units = &self.board.problem.units;
        let may_move = |&id: &UnitId| {
            let (unit, node) = (&units[id], self.board.node_of(id));
            let is_away = unit.home.is_some() && unit.home != node;
            unit.mobility != Mobility::Fixed
                && node.is_some_and(|node| is_away || unit.may_prefer_another(node))
        };
        let mut restless = Vec::from_iter(units.ids().filter(may_move));
        restless.sort_by_cached_key(|&unit| self.rank(unit));
        restless.into_iter().fold(false, |has_moved, unit| self.improve(unit) | has_moved)
    }

    fn improve(&mut self, id: UnitId) -> bool {
        let (problem, home) = (self.board.problem, self.board.problem.units[id].home);
        let Some(node) = self.board.lift(id) else {
            return false;
        };
        let present = (self.board.score(id, node), home == Some(node));
        let is_better = |host, score| (Some(score), home == Some(host)) > present;
        // An infinite score is an operator's move, for which other units make room.
        let is_demanded = |host: &NodeId| {
            problem.units[id].score(*host) == Some(Score::INFINITY)
                && present.0 < Some(Score::INFINITY)
        };
        let has_moved = self.put_on_best(id, is_better)
            || problem.hosts.iter().copied().filter(is_demanded).any(|host| {
                search::place_all(&mut self.board, &[id], Some(host), &mut self.budget)
            });
        if has_moved {
            self.board.reasons[id].take_if(|reason| *reason == Reason::Searched);
        } else {
            self.board.put(id, node);
        }
        has_moved
    }
}
