//! The ready synapses of a transition.
//!
//! A large plan has tens of thousands of them, most of which wait for room on their node. They are indexed by node, so
//! that each log entry only costs time for those that can go on.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::graph::{GraphAction, GraphActionKind, Synapse};
use lockstep_engine::task::Task;
use lockstep_engine::value::Score;

use super::candidates::Candidates;
use crate::cluster::plan::action::{is_on_connection, is_probe};
use crate::cluster::plan::urgency::{Ranked, Urgency};

/// Pacemaker's infinite priority: such a synapse also follows a failed input, and is carried out
/// after an abort.
pub(in crate::cluster::plan) const INFINITY: i32 = Score::INFINITY.value();

/// Synapses whose inputs are complete, and that have no result yet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Ready {
    /// The urgency of every synapse of the graph.
    urgencies: Vec<Urgency>,
    /// For every synapse, a number that it shares with those of related services.
    circles: Vec<u32>,
    all: BTreeSet<u32>,
    /// Those whose agent runs on a single node, by the node's name.
    on_node: BTreeMap<String, BTreeSet<Ranked>>,
    /// All others.
    elsewhere: Subset,
    /// Those that are also carried out after an abort.
    lasting: Subset,
    /// The probes among them, each after its circle.
    probes: BTreeSet<(u32, u32)>,
    /// All that ever were ready, in the order in which they became so.
    released: Vec<u32>,
}

/// Some synapses, in both of their orders. The replicated state goes by number, and the leader by urgency.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Subset {
    by_number: BTreeSet<u32>,
    by_urgency: BTreeSet<Ranked>,
}

impl Subset {
    fn insert(&mut self, ranked: Ranked) {
        self.by_number.insert(ranked.1);
        self.by_urgency.insert(ranked);
    }

    fn remove(&mut self, ranked: Ranked) {
        self.by_number.remove(&ranked.1);
        self.by_urgency.remove(&ranked);
    }
}

impl Ready {
    pub(super) fn new(urgencies: Vec<Urgency>, circles: Vec<u32>) -> Self {
        Self { urgencies, circles, ..Self::default() }
    }

    pub(super) fn insert(&mut self, at: u32, synapse: &Synapse) {
        self.all.insert(at);
        if is_probe(&synapse.action) {
            self.probes.insert((self.circles[at as usize], at));
        }
        self.released.push(at);
        let ranked = (self.urgencies[at as usize], at);
        if outlives_abort(synapse) {
            self.lasting.insert(ranked);
        }
        match single_node(&synapse.action) {
            // Most nodes are there already.
            Some(node) => match self.on_node.get_mut(node) {
                Some(here) => drop(here.insert(ranked)),
                None => drop(self.on_node.insert(node.to_owned(), BTreeSet::from([ranked]))),
            },
            None => self.elsewhere.insert(ranked),
        }
    }

    pub(super) fn remove(&mut self, at: u32, synapse: &Synapse) {
        self.all.remove(&at);
        self.probes.remove(&(self.circles[at as usize], at));
        let ranked = (self.urgencies[at as usize], at);
        self.lasting.remove(ranked);
        match single_node(&synapse.action).and_then(|node| self.on_node.get_mut(node)) {
            Some(here) => drop(here.remove(&ranked)),
            None => self.elsewhere.remove(ranked),
        }
    }

    pub(super) fn all(&self) -> &BTreeSet<u32> {
        &self.all
    }

    pub(super) fn lasting(&self) -> &BTreeSet<u32> {
        &self.lasting.by_number
    }

    /// Those that no agent on a single node carries out.
    pub(super) fn elsewhere(&self) -> &BTreeSet<u32> {
        &self.elsewhere.by_number
    }

    pub(super) fn has_probes(&self) -> bool {
        !self.probes.is_empty()
    }

    pub(super) fn probes_for(&self, at: u32) -> impl Iterator<Item = u32> {
        let circle = self.circles[at as usize];
        self.probes.range((circle, 0)..=(circle, u32::MAX)).map(|(_, probe)| *probe)
    }

    pub(super) fn released(&self) -> &[u32] {
        &self.released
    }

    /// Like [`Ready::by_node`], without the agents of other nodes than these.
    pub(super) fn of_nodes(&self, nodes: &BTreeSet<&str>) -> Candidates<'_> {
        let mut candidates = Candidates::default();
        candidates.add(None, &self.elsewhere.by_urgency);
        for (node, synapses) in nodes.iter().filter_map(|node| self.on_node.get_key_value(*node)) {
            candidates.add(Some(node), synapses);
        }
        candidates
    }

    pub(super) fn after_abort(&self) -> Candidates<'_> {
        let mut candidates = Candidates::default();
        candidates.add(None, &self.lasting.by_urgency);
        candidates
    }

    /// All of them, in one queue for each node.
    pub(super) fn by_node(&self) -> Candidates<'_> {
        let mut candidates = Candidates::default();
        candidates.add(None, &self.elsewhere.by_urgency);
        for (node, synapses) in &self.on_node {
            candidates.add(Some(node), synapses);
        }
        candidates
    }
}

/// Whether a synapse is carried out although its transition was aborted.
pub(super) fn outlives_abort(synapse: &Synapse) -> bool {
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
