//! The work of a leader for one action does not depend on the size of the cluster.

use super::*;

/// Each node runs that many actions at once.
const NODE_LIMIT: &str = "<nvpair id='l' name='node-action-limit' value='2'/>";

fn name(text: String) -> &'static str {
    text.leak()
}

/// A cluster of these nodes whose first plan is under way.
fn running(nodes: usize, steps: &[Step], batch_limit: &str) -> Sim {
    let mut graph = graph(steps);
    graph.attributes.batch_limit = batch_limit.into();
    let mut sim = Sim::with(vec![Scripted::new(vec![graph]) as Arc<dyn Policy>; 3]);
    sim.elect(0);
    let listed: String = (0..nodes).map(|at| format!("<node id='{at}' uname='n{at}'/>")).collect();
    sim.configure_as(&format!(
        "<cib><configuration><crm_config><cluster_property_set id='o'>{NODE_LIMIT}</cluster_property_set>
         </crm_config><nodes>{listed}</nodes><resources/><constraints/></configuration><status/></cib>"
    ));
    (0..nodes).for_each(|at| sim.boot(&format!("n{at}"), 1));
    sim
}

/// The leader's inspections for each action, while it starts and monitors resources.
fn inspections_per_action(resources: u32, nodes: usize) -> u64 {
    let steps = (0..resources).flat_map(|at| {
        let node = name(format!("n{}", at as usize % nodes));
        let start = step(name(format!("r{at}_start_0")), node, &[]);
        [start, step(name(format!("r{at}_monitor_10000")), node, &[2 * at])]
    });
    let steps: Vec<Step> = steps.collect();
    let mut sim = running(nodes, &steps, "0");
    let before = sim.leading().inspections();
    sim.play();
    assert_eq!(sim.ran().len(), steps.len());
    (sim.leading().inspections() - before).div_ceil(steps.len() as u64)
}

#[test]
fn an_action_costs_the_same_in_a_small_and_in_a_large_cluster() {
    let (small, large) = (inspections_per_action(100, 2), inspections_per_action(2_000, 200));
    assert!(small <= 4 && large <= small, "{small} for 100 resources, {large} for 2,000");
}

#[test]
fn a_full_round_finds_nothing_that_the_round_after_a_result_has_missed() {
    const NODES: usize = 5;
    for (seed, batch_limit) in (1u32..=12).zip(["0", "3", "7"].into_iter().cycle()) {
        let mut state = seed;
        let mut below = |bound: u32| {
            state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            (state >> 16) % bound
        };
        let steps = (0..60).map(|at| {
            let inputs: BTreeSet<u32> = (0..below(3).min(at)).map(|_| below(at)).collect();
            let inputs = Vec::from_iter(inputs);
            let node = name(format!("n{}", below(NODES as u32)));
            match below(6) {
                0 => pseudo(name(format!("r{at}_running_0")), &inputs),
                1 => probe(name(format!("r{at}_monitor_0")), node, &inputs),
                2 => step(name(format!("r{at}_stop_0")), node, &inputs),
                _ => step(name(format!("r{at}_start_0")), node, &inputs),
            }
        });
        let steps: Vec<Step> = steps.collect();
        let mut sim = running(NODES, &steps, batch_limit);
        while sim.play_one() {
            let sent = sim.dispatched.len();
            sim.deliver(0, Input::Tick);
            assert_eq!(sim.dispatched[sent..], [], "seed {seed}");
        }
        let real = steps.iter().filter(|step| !step.node.is_empty());
        assert_eq!(sim.ran().len(), real.count(), "seed {seed}");
    }
}
