//! Compares the order of migrations with a plain simulation, which defines the results of released versions.

use super::super::board::mix;
use super::super::problem::{Mobility, Relation, Room, Unit};
use super::*;
use crate::base::id::{Id, ResourceId};
use crate::base::value::Score;

/// Runs all migrations whose targets are left. If there are none, runs the first that finds spare room.
fn simulate(
    problem: &Problem,
    mut pending: Vec<Migration>,
) -> Option<(Vec<UnitId>, Vec<Vec<i64>>)> {
    let mut spare = Vec::from_iter(problem.rooms.iter().map(|room| room.spare.clone()));
    let mut unhindered = IdSet::new();
    pending.retain(|migration| problem.rooms[migration.source].is_host);
    pending.sort_by_key(|migration| (migration.source, migration.unit));
    while !pending.is_empty() {
        let sources = Vec::from_iter(pending.iter().map(|migration| migration.source));
        pending.retain(|migration| sources.contains(&migration.target));
        if pending.len() == sources.len() {
            let at =
                pending.iter().position(|&it| claim(problem, it, &mut spare[it.target.index()]))?;
            unhindered.insert(pending.remove(at).unit);
        }
    }
    Some((unhindered.iter().collect(), spare))
}

fn random_problem(below: &mut impl FnMut(usize) -> usize) -> Problem {
    let (nodes, units, most_spare) = (2 + below(8), 2 + below(30), 2 + below(12));
    let rooms = Table::from_iter((0..nodes).map(|node| Room {
        is_host: node < 2 || below(8) > 0,
        total: Vec::new(),
        free: Vec::new(),
        spare: vec![below(most_spare) as i64 - 1, below(most_spare) as i64 - 1],
    }));
    let unit = |_| Unit {
        members: Vec::new(),
        scores: Vec::new(),
        needs: vec![below(4) as i64, below(4) as i64],
        priority: 0,
        home: Some(NodeId::from_index(below(nodes))),
        stickiness: Score::ZERO,
        mobility: Mobility::Yields,
        is_stuck: false,
        relations: Vec::from_iter((below(6) == 0).then(|| Relation {
            other: UnitId::from_index(below(units)),
            bond: Bond::Apart,
            attribute: None,
            is_dependent: true,
            own: ResourceId(0),
            colocation: 0,
        })),
    };
    let hosts = rooms.ids().filter(|&node| rooms[node].is_host).collect();
    Problem {
        units: (0..units).map(unit).collect(),
        hosts,
        rooms,
        mean: Vec::new(),
        classes: Vec::new(),
    }
}

#[test]
fn order_and_deadlocks_are_those_of_the_simulation() {
    let (mut deadlocks, mut orders) = (0, 0);
    for seed in 0..300u64 {
        let mut state = seed << 32;
        let mut below = |bound: usize| {
            state += 1;
            (mix(state) % bound as u64) as usize
        };
        let problem = random_problem(&mut below);
        let (mut migrations, mut all) = (Migrations::new(&problem), Vec::<Migration>::new());
        for _ in 0..100 {
            let unit = UnitId::from_index(below(problem.units.len()));
            let target = problem.hosts[below(problem.hosts.len())];
            if let Some(at) = all.iter().position(|migration| migration.unit == unit) {
                migrations.remove(all.remove(at));
            } else if let Some(source) = problem.units[unit].home.filter(|&home| home != target) {
                all.push(Migration { source, unit, target });
                migrations.insert(Migration { source, unit, target });
            }
            // Several changes can accumulate between two questions.
            if below(2) == 0 {
                continue;
            }
            let expected = simulate(&problem, all.clone());
            assert_eq!(migrations.is_deadlocked(), expected.is_none(), "seed {seed}");
            let order = migrations.order();
            let order = order.map(|(early, spare)| (early.iter().collect(), Vec::from_iter(spare)));
            assert_eq!(order, expected, "seed {seed}");
            deadlocks += usize::from(expected.is_none());
            orders += usize::from(expected.is_some_and(|(early, _)| !early.is_empty()));
        }
    }
    assert!(deadlocks > 1000 && orders > 1000, "{deadlocks} deadlocks, {orders} orders");
}
