//! Checks the [`Ledger`](super::Ledger) and the lives of nodes in every state of a small [`world`], under a leader that
//! orders anything.

mod world;

use stateright::{Checker, HasDiscoveries, Model, Property};

use world::{Action, Budget, Flaw, Service, World};

const NEVER_TWICE: &str = "the service never exceeds its limits";
const TRUTHFUL: &str = "the ledger allows for whatever runs";

struct Runs {
    service: Service,
    budget: Budget,
    flaw: Option<Flaw>,
}

impl Model for Runs {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        vec![World::new(self.service, self.budget)]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        actions.extend(world.actions());
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        world.after(action, self.flaw)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(NEVER_TWICE, |_, world: &World| world.keeps_limits()),
            Property::always(TRUTHFUL, |_, world: &World| world.is_truthful()),
            // A ledger that refuses everything would be safe, too.
            Property::sometimes("the service changes its node", |_, world: &World| {
                world.has_moved()
            }),
        ]
    }
}

fn check_all_states(budget: Budget) {
    for service in [Service::Guest, Service::Database] {
        let checker = Runs { service, budget, flaw: None }.checker().threads(2).spawn_dfs().join();
        println!("{service:?}, {budget:?}: {} states", checker.unique_state_count());
        checker.assert_properties();
    }
}

#[test]
fn two_orders_double_no_service() {
    check_all_states(Budget { orders: 2, plans: 1, incidents: 0 });
}

#[test]
#[ignore = "for .ci/long-tests"]
fn long_two_orders_and_an_incident_double_no_service() {
    check_all_states(Budget { orders: 2, plans: 1, incidents: 1 });
}

#[test]
#[ignore = "takes minutes"]
fn no_order_doubles_a_service_after_many_incidents() {
    check_all_states(Budget { orders: 2, plans: 1, incidents: 2 });
}

#[test]
fn each_planted_flaw_hides_an_instance() {
    for (flaw, service) in [
        (Flaw::FailedProbeLowersRole, Service::Database),
        (Flaw::IgnoresGreetings, Service::Guest),
        (Flaw::StopOnTargetEndsMigration, Service::Guest),
        (Flaw::EarlyFencingCounts, Service::Guest),
    ] {
        let budget = Budget { orders: 2, plans: 1, incidents: 1 };
        let checker = Runs { service, budget, flaw: Some(flaw) }.checker();
        let checker = checker.finish_when(HasDiscoveries::AllOf([TRUTHFUL].into()));
        let path = checker.spawn_bfs().join().discovery(TRUTHFUL);
        println!(
            "{flaw:?}: {:?}",
            path.unwrap_or_else(|| panic!("{flaw:?} is not found")).into_actions()
        );
    }
}
