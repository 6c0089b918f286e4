//! A planted bug: an engine that starts a resource twice in a failover, which fences, stops and promotes. This target
//! *must* fail: otherwise the others prove nothing either. `.ci/fuzz` checks that.
#![no_main]

use libfuzzer_sys::fuzz_target;
use lockstep_engine::graph::Graph;
use lockstep_fuzz::checks::plan_and_carry_out;
use lockstep_fuzz::scene::Scene;

fuzz_target!(|scene: Scene| plan_and_carry_out(&scene, start_twice));

fn start_twice(graph: &mut Graph) {
    let first = |task| graph.synapses.iter().find(|synapse| synapse.action.task == task);
    let is_failover = ["stonith", "stop", "promote"].into_iter().all(|task| first(task).is_some());
    if let Some(start) = first("start").filter(|_| is_failover).cloned() {
        graph.synapses.push(start);
    }
}
