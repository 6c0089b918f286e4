//! A planted bug: an engine that starts a resource twice once it starts two of them. This target
//! *must* fail: otherwise the others prove nothing either. `.ci/fuzz` checks that.
#![no_main]

use libfuzzer_sys::fuzz_target;
use lockstep_engine::graph::Graph;
use lockstep_fuzz::checks::plan_and_carry_out;
use lockstep_fuzz::scene::Scene;

fuzz_target!(|scene: Scene| plan_and_carry_out(&scene, start_twice));

fn start_twice(graph: &mut Graph) {
    let mut starts = graph.synapses.iter().filter(|s| s.action.task == "start");
    if let Some(second) = starts.nth(1).cloned() {
        graph.synapses.push(second);
    }
}
