//! Finds live migrations that even out the load of the hosts.

use std::cmp::Reverse;

use super::board::Board;
use super::problem::{Mobility, Problem, UnitId, WHOLE};
use super::search::Budget;
use crate::base::id::NodeId;

/// Two hosts are even enough if their loads differ by less. A migration is not for free.
const TOLERANCE: i64 = WHOLE / 10;

/// The migrations in their order. No unit migrates twice, or to a node that it likes less.
pub(super) fn spread(problem: &Problem) -> Vec<(UnitId, NodeId)> {
    let (mut board, mut budget) = (Board::as_running(problem), Budget::default());
    let mut migrations = Vec::new();
    loop {
        let mut hosts = problem.hosts.clone();
        hosts.sort_by_cached_key(|&host| Reverse(load(&board, host)));
        let next = hosts.into_iter().find_map(|host| best_from(&mut board, host, &mut budget));
        let Some((unit, target)) = next else {
            return migrations;
        };
        board.lift(unit);
        board.put(unit, target);
        migrations.push((unit, target));
    }
}

/// The migration from a host after which the fuller of the two hosts has the least load.
fn best_from(
    board: &mut Board<'_>,
    source: NodeId,
    budget: &mut Budget,
) -> Option<(UnitId, NodeId)> {
    let (problem, before) = (board.problem, load(board, source));
    let mut options = Vec::new();
    for id in board.tenants[source].clone() {
        let unit = &problem.units[id];
        if !board.can_yield(id) || !budget.spend(problem.hosts.len()) {
            continue;
        }
        board.lift(id);
        let liking = board.score(id, source).map(|score| score + -unit.stickiness);
        let targets = board.vacancies(id).filter(|&(host, score)| {
            host != source && Some(score) >= liking && before - load(board, host) >= TOLERANCE
        });
        for (target, _) in Vec::from_iter(targets) {
            board.put(id, target);
            options.push((load(board, source).max(load(board, target)), id, target));
            board.lift(id);
        }
        board.put(id, source);
    }
    let (after, unit, target) = options.into_iter().min()?;
    (after < before).then_some((unit, target))
}

/// The used share of a host. Without capacities, each unit that can migrate counts as a whole.
fn load(board: &Board<'_>, host: NodeId) -> i64 {
    let problem = board.problem;
    if !problem.mean.is_empty() {
        return board.load(host, &vec![0; problem.mean.len()]);
    }
    let tenants = board.tenants[host].iter();
    let guests = tenants.filter(|&&tenant| problem.units[tenant].mobility >= Mobility::Migrates);
    guests.count() as i64 * WHOLE
}
