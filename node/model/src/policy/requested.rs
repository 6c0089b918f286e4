//! Adds fencings that the engine leaves out, above all those that an operator asked for.
//!
//! Like Pacemaker's scheduler, the engine fences no node while there is nothing to manage, for example in maintenance mode.
//! Under Pacemaker, that does not stop an operator, because `stonith_admin` asks the fencer itself. Here, all fencing is
//! part of a plan.

use lockstep_engine::graph::{Graph, GraphAction, Synapse};
use lockstep_engine::parse::Document;
use lockstep_engine::task::Task;
use lockstep_engine::value::boolean;

use crate::cluster::fencing::requests::UNFORESEEN;
use crate::cluster::fencing::self_fencing::{OFF_WITHIN, configured_wait_ms, is_switching_off};
use crate::cluster::plan::action::{fencing, is_on};
use crate::cluster::status::{self, attributes, fencing_request};
use crate::edit;

/// The attribute of a fencing that says what the device does.
const ACTION: &str = "CRM_meta_stonith_action";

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
        append(graph, fencing(cib, node));
    }
}

/// Lets a cluster without resources wait for the watchdogs of its lost nodes. Otherwise their tenures would never end,
/// and no other machine could take their names.
pub(super) fn add_resets_without_resources(graph: &mut Graph, cib: &Document) {
    let option = |name| status::option(cib, name).and_then(boolean);
    if edit::section(cib, "resources").is_some_and(|all| cib.children(all).next().is_some())
        || !graph.synapses.is_empty()
        || configured_wait_ms(cib).is_none()
        || option("fencing-enabled") == Some(false)
        || option("maintenance-mode") == Some(true)
    {
        return;
    }
    for node in status::node_names(cib) {
        if status::is_missing(cib, &node)
            && attributes::of_last_life(cib, &node, OFF_WITHIN).is_some()
        {
            append(graph, fencing(cib, &node));
        }
    }
}

/// Makes sure that the plan fences the target of each pending request, with the requested action.
pub(super) fn add_pending_requests(graph: &mut Graph, cib: &Document) {
    for request in fencing_request::all(cib) {
        let fences_it =
            |action: &GraphAction| is_switching_off(action) && is_on(action, request.node);
        if !graph.synapses.iter().any(|synapse| fences_it(&synapse.action)) {
            let mut action = fencing(cib, request.node);
            action.attributes.push((format!("CRM_meta_{UNFORESEEN}"), "true".to_owned()));
            append(graph, action);
        }
        let Some(wanted) = request.action else { continue };
        let actions = graph.synapses.iter_mut().map(|synapse| &mut synapse.action);
        for action in actions.filter(|action| fences_it(action)) {
            action.key = format!("stonith-{}-{wanted}", request.node);
            action.attributes.retain(|(name, _)| name != ACTION);
            action.attributes.push((ACTION.to_owned(), wanted.to_owned()));
        }
    }
}

/// Adds an action that waits for no other one.
fn append(graph: &mut Graph, mut action: GraphAction) {
    let last = graph.synapses.iter().map(|synapse| synapse.action.id).max();
    action.id = last.unwrap_or_default() + 1;
    let (inputs, missing_inputs) = (Vec::new(), Vec::new());
    graph.synapses.push(Synapse { priority: 0, action, inputs, missing_inputs });
}
