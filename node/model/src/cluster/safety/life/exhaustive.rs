//! Checks [`next`](super::next) and [`Life::knows_remains`](super::Life::knows_remains) in every state of a small
//! [`world`], without any exception.

mod world;

use stateright::{Checker, HasDiscoveries, Model, Property};

use super::Phase;
use world::{Action, Bound, Flaw, World};

const NEVER_TWICE: &str = "the service never runs twice";
const TRUTHFUL: &str = "a life lists whatever runs";

/// All runs within a bound.
struct Runs {
    bound: Bound,
    flaw: Option<Flaw>,
}

impl Model for Runs {
    type State = World;
    type Action = (usize, Action);

    fn init_states(&self) -> Vec<World> {
        vec![World::new(self.bound)]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Self::Action>) {
        actions.extend(world.actions());
    }

    fn next_state(&self, world: &World, (node, action): Self::Action) -> Option<World> {
        world.after(node, action, self.flaw)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(NEVER_TWICE, |_, world: &World| world.instances() <= 1),
            Property::always(TRUTHFUL, |_, world: &World| world.is_truthful()),
            // A world in which nothing happens would be safe, too.
            Property::sometimes("a node is parked", |_, world: &World| {
                world.has(|phase| matches!(phase, Phase::Parked(_)))
            }),
            Property::sometimes(
                "the service is recovered beside a fenced copy",
                |_, world: &World| world.instances() == 1 && world.has_fenced_copy(),
            ),
        ]
    }
}

fn check_all_states(bounds: [Bound; 2]) {
    for bound in bounds {
        let checker = Runs { bound, flaw: None }.checker().threads(2).spawn_dfs().join();
        println!("{bound:?}: {} states", checker.unique_state_count());
        checker.assert_properties();
    }
}

#[test]
fn no_service_runs_twice_after_one_or_two_incidents() {
    check_all_states([Bound { incidents: 1, nodes: 3 }, Bound { incidents: 2, nodes: 1 }]);
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_no_service_runs_twice_after_a_few_incidents() {
    check_all_states([Bound { incidents: 2, nodes: 3 }, Bound { incidents: 3, nodes: 1 }]);
}

#[test]
#[ignore = "takes minutes"]
fn no_service_runs_twice_after_many_incidents() {
    check_all_states([Bound { incidents: 3, nodes: 3 }, Bound { incidents: 4, nodes: 1 }]);
}

#[test]
fn simple_planted_flaws_let_the_service_run_twice() {
    find_flaws(&[Flaw::TrustsHistoryOfStoppedNode, Flaw::NamesakeJoins, Flaw::RestartIsBoot]);
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_each_planted_flaw_lets_the_service_run_twice() {
    find_flaws(&Flaw::ALL);
}

fn find_flaws(flaws: &[Flaw]) {
    for &flaw in flaws {
        let find = |incidents| {
            let checker = Runs { bound: Bound { incidents, nodes: 1 }, flaw: Some(flaw) }.checker();
            let checker = checker.finish_when(HasDiscoveries::AllOf([NEVER_TWICE].into()));
            checker.spawn_bfs().join().discovery(NEVER_TWICE)
        };
        let path = (1..=3).find_map(find).unwrap_or_else(|| panic!("{flaw:?} is not found"));
        println!("{flaw:?}: {:?}", path.into_actions());
    }
}
