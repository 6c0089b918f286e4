//! The ready synapses of a transition.
//!
//! A large plan has tens of thousands of them, most of which wait for room on their node. They are indexed by node, so
//! that each log entry only costs time for those that can go on.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::action::Task;
use lockstep_engine::graph::{GraphAction, GraphActionKind, Synapse};

use super::candidates::Candidates;
use crate::model::cluster::action::{is_on_connection, is_probe};

/// Pacemaker's infinite priority: such a synapse also follows a failed input, and is carried out
/// after an abort.
pub(super) const INFINITY: i32 = 1_000_000;

/// Synapses whose inputs are complete, and that have no result yet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Ready {
    all: BTreeSet<u32>,
    /// Those whose agent runs on a single node, by the node's name.
    on_node: BTreeMap<String, BTreeSet<u32>>,
    /// All others.
    elsewhere: BTreeSet<u32>,
    /// Those that are also carried out after an abort.
    lasting: BTreeSet<u32>,
    /// The number of probes among them.
    probes: usize,
    /// All that ever were ready, in the order in which they became so.
    released: Vec<u32>,
}

impl Ready {
    pub(super) fn insert(&mut self, at: u32, synapse: &Synapse) {
        if self.all.insert(at) && is_probe(&synapse.action) {
            self.probes += 1;
        }
        self.released.push(at);
        if outlives_abort(synapse) {
            self.lasting.insert(at);
        }
        match single_node(&synapse.action) {
            // Most nodes are there already.
            Some(node) => match self.on_node.get_mut(node) {
                Some(here) => drop(here.insert(at)),
                None => drop(self.on_node.insert(node.to_owned(), BTreeSet::from([at]))),
            },
            None => drop(self.elsewhere.insert(at)),
        }
    }

    pub(super) fn remove(&mut self, at: u32, synapse: &Synapse) {
        if self.all.remove(&at) && is_probe(&synapse.action) {
            self.probes -= 1;
        }
        self.lasting.remove(&at);
        let place = match single_node(&synapse.action) {
            Some(node) => self.on_node.get_mut(node),
            None => Some(&mut self.elsewhere),
        };
        if let Some(place) = place {
            place.remove(&at);
        }
    }

    pub(super) fn all(&self) -> &BTreeSet<u32> {
        &self.all
    }

    pub(super) fn lasting(&self) -> &BTreeSet<u32> {
        &self.lasting
    }

    /// Those that no agent on a single node carries out.
    pub(super) fn elsewhere(&self) -> &BTreeSet<u32> {
        &self.elsewhere
    }

    pub(super) fn has_probes(&self) -> bool {
        self.probes > 0
    }

    pub(super) fn released(&self) -> &[u32] {
        &self.released
    }

    /// Like [`Ready::by_node`], without the agents of other nodes than these.
    pub(super) fn of_nodes(&self, nodes: &BTreeSet<&str>) -> Candidates<'_> {
        let mut candidates = Candidates::default();
        candidates.add(None, &self.elsewhere);
        for (node, synapses) in nodes.iter().filter_map(|node| self.on_node.get_key_value(*node)) {
            candidates.add(Some(node), synapses);
        }
        candidates
    }

    /// All of them, in one queue for each node.
    pub(super) fn by_node(&self) -> Candidates<'_> {
        let mut candidates = Candidates::default();
        candidates.add(None, &self.elsewhere);
        for (node, synapses) in &self.on_node {
            candidates.add(Some(node), synapses);
        }
        candidates
    }
}

/// Whether a synapse is carried out although its transition was aborted.
fn outlives_abort(synapse: &Synapse) -> bool {
    let action = &synapse.action;
    synapse.priority >= INFINITY
        || action.kind == GraphActionKind::Pseudo
        || action.to_task() == Task::MigrateFrom
}

/// The node on which an agent carries out an action. A migration concerns two, and a connection has no agent.
fn single_node(action: &GraphAction) -> Option<&str> {
    let migrates = matches!(action.to_task(), Task::MigrateTo | Task::MigrateFrom);
    let is_of_agent =
        action.kind == GraphActionKind::Resource && !migrates && !is_on_connection(action);
    action.node.as_ref().filter(|_| is_of_agent).map(|node| node.name.as_str())
}
