//! A transition as the log and snapshots have it: without the engine's graph.
//!
//! A controller whose engine repeats the leader's digest has the whole transition. Any other one has an *outline*, in
//! which most of the engine's synapses are blank. That is enough to follow the plan, and to take the results of its orders.

use std::collections::BTreeMap;
use std::sync::Arc;

use bincode::{Decode, Encode};
use lockstep_engine::graph::{Graph, GraphAction, GraphActionKind, GraphAttributes, Synapse};
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;

use super::overtaking::Overtaking;
use super::{Progress, Transition};
use crate::cluster::plan::carried::{Carried, StoredAction};
use crate::cluster::plan::dependence::Dependence;
use crate::cluster::plan::history::SavedPlan;
use crate::cluster::plan::policy::{Digest, Policy, guarded};

#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(in crate::cluster) struct StoredPlan {
    pub(in crate::cluster) number: u64,
    /// The digest of the leader's graph.
    digest: Digest,
    /// The highest number of an action in that graph.
    last_action: u32,
    /// Its fencings and shutdowns, by synapse. A node has to know of its own, whatever its engine says.
    cluster_actions: BTreeMap<u32, StoredAction>,
    /// What a failed start and a failed stop add to a fail count.
    failure_offsets: [String; 2],
    carried: Vec<Carried>,
    /// The synapses after those, each with its priority and its inputs.
    added: Vec<(StoredAction, i32, Vec<u32>)>,
    dependence: Dependence,
    progress: Vec<Progress>,
    aborted: Option<String>,
}

impl StoredPlan {
    /// Runs the engine on the plan's input. `None` if this plan contradicts itself.
    pub(in crate::cluster) fn repeat(
        self,
        head: &SavedPlan,
        input: &Document,
        policy: &dyn Policy,
    ) -> Option<Transition> {
        let planned = self.planned_count()?;
        let now = Timestamp { seconds: head.now, offset: head.utc_offset };
        let own = guarded(|| policy.plan(input, self.number, now).ok()).flatten();
        let digest = own.as_ref().map(|it| it.digest).unwrap_or_default();
        let graph = own.map(|it| it.graph);
        let graph = graph.filter(|it| digest == self.digest && it.synapses.len() == planned);
        let is_outline = graph.is_none();
        let mut graph = graph.unwrap_or_else(|| self.outline(planned));
        let mut overtaking = Overtaking::extend(&mut graph, self.last_action, self.carried);
        overtaking.dependence = self.dependence;
        overtaking.is_outline = is_outline;
        graph.synapses.extend(self.added.into_iter().map(|(action, priority, inputs)| Synapse {
            priority,
            action: action.0,
            inputs,
            missing_inputs: Vec::new(),
        }));
        let input = (!is_outline).then_some(input);
        let mut plan =
            Transition::of_graph(self.number, head.index, now, (graph, digest), overtaking, input);
        plan.leaders_digest = self.digest;
        plan.restore_progress(&self.progress);
        plan.aborted = self.aborted;
        Some(plan)
    }

    /// The number of the engine's synapses, if all references lead to a synapse.
    fn planned_count(&self) -> Option<usize> {
        let count = self.progress.len();
        let planned = count.checked_sub(self.carried.len() + self.added.len())?;
        let Dependence { withheld, unconstrained } = &self.dependence;
        let inputs = self.added.iter().flat_map(|(_, _, inputs)| inputs);
        let mut named = inputs.chain(withheld.keys()).chain(withheld.values()).chain(unconstrained);
        let is_sound = named.all(|at| (*at as usize) < count)
            && Carried::are_complete(&self.carried)
            && u32::try_from(count).ok()?.checked_add(self.last_action).is_some();
        is_sound.then_some(planned)
    }

    fn outline(&self, planned: usize) -> Graph {
        let synapses = (0..).take(planned).map(|at| Synapse {
            priority: 0,
            action: self.cluster_actions.get(&at).map_or_else(blank, |it| it.0.clone()),
            inputs: Vec::new(),
            missing_inputs: Vec::new(),
        });
        let [failed_start_offset, failed_stop_offset] = self.failure_offsets.clone();
        let attributes = GraphAttributes {
            transition_id: self.number,
            failed_start_offset,
            failed_stop_offset,
            ..GraphAttributes::default()
        };
        Graph { attributes, synapses: synapses.collect() }
    }
}

impl Transition {
    pub(in crate::cluster) fn stored(&self) -> StoredPlan {
        let Overtaking { carried, dependence, last_action, .. } = &*self.overtaking;
        let (planned, others) = self.graph.synapses.split_at(self.planned_count());
        let stored = |synapse: &Synapse| StoredAction(synapse.action.clone());
        let of_cluster =
            (0..).zip(planned).filter(|(_, it)| it.action.kind == GraphActionKind::Cluster);
        let added = others[carried.len()..].iter();
        let GraphAttributes { failed_start_offset, failed_stop_offset, .. } =
            &self.graph.attributes;
        StoredPlan {
            number: self.number,
            digest: self.leaders_digest,
            last_action: *last_action,
            cluster_actions: of_cluster.map(|(at, it)| (at, stored(it))).collect(),
            failure_offsets: [failed_start_offset.clone(), failed_stop_offset.clone()],
            carried: carried.clone(),
            added: added.map(|it| (stored(it), it.priority, it.inputs.clone())).collect(),
            dependence: dependence.clone(),
            progress: self.progress.clone(),
            aborted: self.aborted.clone(),
        }
    }

    /// Whether this controller's engine has not repeated the leader's graph.
    pub fn is_outline(&self) -> bool {
        self.overtaking.is_outline
    }

    /// Gives an outline the action of a synapse that the leader has ordered.
    pub(in crate::cluster) fn fill_in(&mut self, synapse: u32, action: &GraphAction) {
        let at = synapse as usize;
        if !self.is_outline() || at >= self.planned_count() || self.unmet[at] == 0 {
            return;
        }
        self.unmet[at] = 0;
        Arc::make_mut(&mut self.by_action).insert(action.id, synapse);
        Arc::make_mut(&mut self.graph).synapses[at].action = action.clone();
        if self.progress[at] == Progress::Waiting {
            self.ready.insert(synapse, &self.graph.synapses[at]);
        }
    }
}

/// An action that is not known. The engine's numbers begin at 1.
fn blank() -> GraphAction {
    GraphAction {
        id: 0,
        kind: GraphActionKind::Pseudo,
        mode_cib: false,
        task: String::new(),
        key: String::new(),
        internal_key: None,
        node: None,
        router: None,
        shutdown_lock: None,
        primitive: None,
        attributes: Vec::new(),
        params: Vec::new(),
        downed: Vec::new(),
        maintenance: Vec::new(),
    }
}
