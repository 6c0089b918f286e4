//! A hostile engine, which adds random starts, promotions and migrations to its plans, and drops their order.
//!
//! Only the ledger of claims then keeps a service from running twice. Such a cluster makes no sense otherwise, so no other
//! rule applies.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_consensus::random::Random;
use lockstep_engine::encode;
use lockstep_engine::graph::{Graph, GraphAction, GraphActionKind, NodeRef, Synapse};
use lockstep_engine::parse::Document;
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::plan::action::{is_on_connection, meta};
use lockstep_model::cluster::plan::policy::{ActionResult, Planned, Policy, Reached};
use lockstep_model::policy::Engine;

use super::Simulation;
use super::mode::{Setup, Size};
use super::policy::SharedPlans;
use super::scenario::Profile;
use super::script::Choices;
use super::world::World;

/// Plans that stay as the real engine has made them, per thousand. They get services running, and stop them.
const SOUND: u64 = 400;
/// The most that is added to one plan.
const MAX_ADDED: u64 = 4;
/// Time for which a run goes on after its faults, in microseconds.
const AFTER_FAULTS_US: u64 = 10_000_000;

pub(super) fn world(simulation: &Simulation, setup: Setup, choices: Choices) -> World {
    let simulation = Simulation { profile: Some(Profile::Mixed), ..simulation.clone() };
    let mut world = World::new(&simulation, setup, choices);
    world.hostile = Some(Hostile { seed: simulation.seed, lifts_limits: false });
    world.plans = Some(SharedPlans::default());
    if setup.size == Size::Halves {
        world.plan_damaged_logs();
    }
    world.until_us.get_or_insert(world.scenario.trouble_us + AFTER_FAULTS_US);
    world
}

/// The engine of a run. All controllers get the same plans from it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Hostile {
    seed: u64,
    /// Whether its starts also claim to be instances of a large clone. The ledger believes that.
    lifts_limits: bool,
}

impl Policy for Hostile {
    fn plan(&self, cib: &Document, transition: u64, now: Timestamp) -> Result<Planned, String> {
        let planned = Engine.plan(cib, transition, now)?;
        let mut random = Random::new(self.seed ^ transition.rotate_left(32));
        if random.per_mille(SOUND) {
            return Ok(planned);
        }
        let mut graph = planned.graph;
        for synapse in graph.synapses.iter_mut().filter(|it| is_of_service(&it.action)) {
            if random.per_mille(500) {
                synapse.inputs.clear();
                synapse.missing_inputs.clear();
            }
        }
        let mut starts = starts_from_scratch(cib, now);
        for start in starts.iter_mut().filter(|_| self.lifts_limits) {
            start.attributes.insert(0, ("CRM_meta_clone_max".into(), "100".into()));
        }
        let states = cib.descendants(cib.root()).filter(|it| cib.name(*it) == "node_state");
        let nodes = Vec::from_iter(states.filter_map(|state| {
            let [name, uuid] = ["uname", "id"].map(|it| cib.attr(state, it).map(str::to_owned));
            Some(NodeRef { name: name?, uuid: uuid? })
        }));
        if !starts.is_empty() && !nodes.is_empty() {
            for _ in 0..=random.below(MAX_ADDED) {
                add_mischief(&mut graph, &starts, &nodes, &mut random);
            }
        }
        Ok(Planned { digest: encode::digest(&graph).0, graph })
    }

    fn record(&self, cib: &mut Document, action: &GraphAction, result: &ActionResult) {
        Engine.record(cib, action, result);
    }

    fn record_fencing(&self, cib: &mut Document, node: &str, operation: &str) {
        Engine.record_fencing(cib, node, operation);
    }

    fn remote_nodes(&self, cib: &Document) -> BTreeMap<String, Reached> {
        Engine.remote_nodes(cib)
    }

    fn migratable(&self, cib: &Document) -> BTreeSet<String> {
        Engine.migratable(cib)
    }
}

fn is_of_service(action: &GraphAction) -> bool {
    action.kind == GraphActionKind::Resource
        && !is_on_connection(action)
        && action.primitive.as_ref().is_some_and(|it| it.class != "stonith")
}

/// The starts that the engine would plan if nothing ran. They have the configured parameters and limits.
fn starts_from_scratch(cib: &Document, now: Timestamp) -> Vec<GraphAction> {
    let mut empty = cib.clone();
    for history in cib.descendants(cib.root()).filter(|it| cib.name(*it) == "lrm") {
        empty.remove(history);
    }
    let synapses = Engine.plan(&empty, 0, now).into_iter().flat_map(|it| it.graph.synapses);
    let actions = synapses.map(|synapse| synapse.action);
    actions.filter(|it| it.to_task() == Task::Start && is_of_service(it)).collect()
}

fn add_mischief(graph: &mut Graph, starts: &[GraphAction], nodes: &[NodeRef], random: &mut Random) {
    let start = &starts[random.below(starts.len() as u64) as usize];
    let [here, there] = [(); 2].map(|()| &nodes[random.below(nodes.len() as u64) as usize]);
    match random.below(3) {
        0 if meta(start, "promoted_max").is_some() => drop(add(graph, start, Task::Promote, here)),
        1 if here != there => {
            let mut template = start.clone();
            let ends = [("CRM_meta_migrate_source", here), ("CRM_meta_migrate_target", there)];
            template.attributes.extend(ends.map(|(end, node)| (end.to_owned(), node.name.clone())));
            template.attributes.sort();
            let sending = add(graph, &template, Task::MigrateTo, here);
            let receiving = add(graph, &template, Task::MigrateFrom, there);
            graph.synapses[receiving as usize].inputs.push(sending);
        }
        _ => drop(add(graph, start, Task::Start, here)),
    }
}

/// Adds an action that waits for nothing. Returns its synapse.
fn add(graph: &mut Graph, template: &GraphAction, task: Task, node: &NodeRef) -> u32 {
    let action = GraphAction {
        id: graph.synapses.iter().map(|it| it.action.id).max().unwrap_or(0) + 1,
        task: task.name().to_owned(),
        key: template.key.replace("_start_", &format!("_{}_", task.name())),
        internal_key: None,
        node: Some(node.clone()),
        router: None,
        ..template.clone()
    };
    let (inputs, missing_inputs) = (Vec::new(), Vec::new());
    graph.synapses.push(Synapse { priority: 0, action, inputs, missing_inputs });
    graph.synapses.len() as u32 - 1
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::NEVER_TWICE;
    use crate::mode::Mode;
    use crate::tests::assert_clean;

    #[test]
    #[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
    fn a_hostile_engine_runs_no_service_twice() {
        for seed in 2..8 {
            assert_clean(&Simulation::new(seed, Mode::Hostile).run());
        }
    }

    #[test]
    #[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
    fn without_the_limits_of_claims_it_does() {
        let worlds = (0..20).map(|seed| {
            let simulation = Simulation::new(seed, Mode::Hostile);
            world(&simulation, Setup::harmful(seed), Choices::default())
        });
        let mut findings = worlds.filter_map(|mut world| {
            world.hostile = world.hostile.map(|engine| Hostile { lifts_limits: true, ..engine });
            world.run().err()
        });
        assert_eq!(findings.next().map(|finding| finding.rule), Some(NEVER_TWICE));
    }
}
