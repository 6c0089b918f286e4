//! Looks for all guests before a node leaves. One of them may have come to it unnoticed, and could not be found later.

use std::collections::BTreeSet;

use lockstep_engine::config::Role;
use lockstep_engine::graph::{Graph, GraphAction};
use lockstep_engine::task::Task;

use super::{Answer, Doubt};
use crate::cluster::cib::Cib;
use crate::cluster::migrations::Migrations;
use crate::cluster::nodes::Nodes;
use crate::cluster::plan::Plans;
use crate::cluster::plan::action::{is_on, is_on_connection, is_probe, resource};

impl Migrations {
    /// Opens the inquiries for the departures in a new graph that the previous plan did not have. Their probes still belong
    /// to the new plan. Returns whether there are any.
    pub(in crate::cluster) fn doubt_absences(
        &mut self,
        cib: &Cib,
        plans: &Plans,
        nodes: &Nodes,
        graph: &Graph,
    ) -> bool {
        let mut leaving = departures(graph);
        leaving.retain(|node| nodes.is_online(node));
        if leaving.is_empty() {
            return false;
        }
        let known = plans.previous.as_ref().map(|plan| departures(&plan.graph)).unwrap_or_default();
        if leaving.is_subset(&known) {
            return false;
        }
        let mut names = cib.migratable();
        names.retain(|name| {
            let runs_on = |node: &String| cib.role_on(node, name) != Role::Stopped;
            nodes.records.keys().any(runs_on) && !self.inquiries.contains_key(name)
        });
        for name in &names {
            self.open_inquiry(plans, name, Doubt::Down);
            self.inquiries.entry(name.clone()).and_modify(|inquiry| inquiry.after -= 1);
        }
        !names.is_empty()
    }

    /// The node that an action would take out of the cluster, if an inquiry still needs a clear answer from it.
    pub(in crate::cluster) fn unclear_leaver<'a>(
        &self,
        plans: &Plans,
        nodes: &Nodes,
        action: &'a GraphAction,
    ) -> Option<&'a str> {
        let node = leaver(action).filter(|_| !self.inquiries.is_empty())?;
        let mut answers = self.inquiries.values().filter_map(|inquiry| inquiry.answers.get(node));
        let is_online = nodes.is_online(node);
        let plan = plans.transition.iter();
        let mut begun = plan.flat_map(|plan| plan.ready().map(|at| plan.action(at)));
        let is_question = |it: &GraphAction| {
            is_probe(it)
                && is_on(it, node)
                && resource(it).is_some_and(|it| self.inquiries.contains_key(it))
        };
        let is_unclear = answers.any(|answer| *answer == Answer::Unclear) || begun.any(is_question);
        (is_online && is_unclear).then_some(node)
    }
}

/// The node that leaves with an action: by its shutdown, or by the stop of its connection.
fn leaver(action: &GraphAction) -> Option<&str> {
    match action.to_task() {
        Task::Shutdown => Some(&action.node.as_ref()?.name),
        Task::Stop if is_on_connection(action) => resource(action),
        _ => None,
    }
}

/// The nodes that a graph takes out of the cluster, and does not connect again.
fn departures(graph: &Graph) -> BTreeSet<&str> {
    let actions = graph.synapses.iter().map(|synapse| &synapse.action);
    let mut leaving: BTreeSet<&str> = actions.clone().filter_map(leaver).collect();
    for start in actions.filter(|it| is_on_connection(it) && it.to_task() != Task::Stop) {
        leaving.retain(|node| resource(start) != Some(node) || is_probe(start));
    }
    leaving
}
