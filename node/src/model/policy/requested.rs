//! Adds the fencing that an operator asked for where the engine leaves it out.
//!
//! Like Pacemaker's scheduler, the engine fences no node while there is nothing to manage, for example in maintenance mode.
//! Under Pacemaker, that does not stop an operator, because `stonith_admin` asks the fencer itself. Here, all fencing is
//! part of a plan.

use lockstep_engine::action::Task;
use lockstep_engine::graph::{Graph, Synapse};
use lockstep_engine::parse::Document;
use lockstep_engine::value::boolean;

use crate::model::cluster::action::{fencing, is_on};
use crate::model::cluster::status::{self, attributes};

/// Adds an action for each node that is up and to be fenced by request, unless the plan has one.
pub(super) fn add_fencing(graph: &mut Graph, cib: &Document) {
    if status::option(cib, "fencing-enabled").and_then(boolean) == Some(false) {
        return;
    }
    for node in status::members(cib) {
        let is_fenced = |synapse: &Synapse| {
            let action = &synapse.action;
            action.to_task() == Task::Fence && is_on(action, node)
        };
        if !attributes::is_fencing_asked(cib, node) || graph.synapses.iter().any(is_fenced) {
            continue;
        }
        let last = graph.synapses.iter().map(|synapse| synapse.action.id).max();
        let mut action = fencing(cib, node);
        action.id = last.unwrap_or_default() + 1;
        let (inputs, missing_inputs) = (Vec::new(), Vec::new());
        graph.synapses.push(Synapse { priority: 0, action, inputs, missing_inputs });
    }
}
