//! A graph and its progress.
//!
//! An aborted transition begins nothing new, but completes what it began. As in Pacemaker, synapses
//! to which the engine gave infinite priority are still carried out: notifications about completed
//! actions, which no later plan would send, and the pseudo-actions between them. So is the second
//! half of a migration: the target has to know the agent and parameters with which the service is
//! running, and the configuration may have changed. (Pacemaker leaves that to the next plan, and
//! such a service running.)

mod candidates;
mod overtaking;
mod ready;
mod stored;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lockstep_engine::graph::{Graph, GraphAction, GraphActionKind};
use lockstep_engine::parse::Document;
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;

pub(crate) use self::candidates::Candidates;
use self::overtaking::Overtaking;
pub(super) use self::ready::INFINITY;
use self::ready::Ready;
pub(in crate::cluster) use self::stored::StoredPlan;
use super::action::{changes_role, is_on, is_probe, resource, waits_for_probes};
use super::carried::Carried;
use super::dependence::{self, Input};
use super::policy::{Digest, Planned};
use super::urgency;

/// The progress of a synapse.
#[derive(Clone, Copy, Debug, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub enum Progress {
    /// Its inputs are incomplete, or it is under way.
    Waiting,
    /// Its action had the expected result.
    Done,
    /// Its action had another result, or will have none.
    Failed,
}

/// A graph with its progress. Copies share the graph.
#[derive(Clone, Debug)]
pub struct Transition {
    /// Its number, unique during the life of the cluster.
    pub number: u64,
    /// Log index of its `Plan`.
    pub index: u64,
    /// The time that the engine was given.
    pub now: Timestamp,
    /// Digest of the graph as computed here.
    pub digest: Digest,
    /// The same, as computed by the leader that has made the plan.
    leaders_digest: Digest,
    /// The engine's graph, followed by the actions that earlier plans have left.
    pub graph: Arc<Graph>,
    /// The reason for its abort, if it was aborted.
    pub aborted: Option<String>,
    progress: Vec<Progress>,
    /// Number of incomplete inputs of each synapse.
    unmet: Vec<u32>,
    /// Synapses that wait for each synapse.
    followers: Arc<[Vec<u32>]>,
    /// Waiting synapses whose inputs are complete.
    ready: Ready,
    /// The synapse of each action, by the action's number.
    by_action: Arc<BTreeMap<u32, u32>>,
    overtaking: Arc<Overtaking>,
    /// Whether a carried synapse without followers has ended.
    has_ended_chain: bool,
}

impl Transition {
    /// A transition without any progress, with what is left of earlier plans. The plan's input tells which services are
    /// related, and which have failed, so that their recovery comes first.
    pub(in crate::cluster) fn of_plan(
        number: u64,
        index: u64,
        now: Timestamp,
        planned: Planned,
        input: Option<Input<'_>>,
        carried: Vec<Carried>,
    ) -> Self {
        let Planned { mut graph, digest } = planned;
        let last_action = graph.synapses.iter().map(|synapse| synapse.action.id).max().unwrap_or(0);
        let mut overtaking = Overtaking::extend(&mut graph, last_action, carried);
        if let Some(input) = input.filter(|_| !overtaking.carried.is_empty()) {
            overtaking.withhold(&mut graph, input);
        }
        Self::of_graph(number, index, now, (graph, digest), overtaking, input.map(|it| it.cib))
    }

    /// A transition of a graph that has all its synapses.
    fn of_graph(
        number: u64,
        index: u64,
        now: Timestamp,
        (graph, digest): (Graph, Digest),
        overtaking: Overtaking,
        input: Option<&Document>,
    ) -> Self {
        let count = graph.synapses.len();
        let mut followers = vec![Vec::new(); count];
        let mut unmet = vec![0; count];
        let mut by_action = BTreeMap::new();
        for (at, synapse) in (0u32..).zip(&graph.synapses) {
            by_action.insert(synapse.action.id, at);
            // An input outside of the graph is never complete.
            unmet[at as usize] = u32::try_from(synapse.inputs.len() + synapse.missing_inputs.len())
                .unwrap_or(u32::MAX);
            for &input in &synapse.inputs {
                if let Some(list) = followers.get_mut(input as usize) {
                    list.push(at);
                }
            }
        }
        overtaking.adjust(&graph, &mut unmet);
        let has = |kind: fn(&GraphAction) -> bool| graph.synapses.iter().any(|it| kind(&it.action));
        let related = input.filter(|_| has(is_probe) && has(waits_for_probes));
        let circles =
            related.map_or_else(|| vec![0; count], |cib| dependence::circles(&graph, cib));
        let mut ready = Ready::new(urgency::of_all(&graph, input), circles);
        for (at, synapse) in (0u32..).zip(&graph.synapses) {
            if unmet[at as usize] == 0 {
                ready.insert(at, synapse);
            }
        }
        Self {
            number,
            index,
            now,
            digest,
            leaders_digest: digest,
            aborted: None,
            progress: vec![Progress::Waiting; count],
            ready,
            unmet,
            followers: followers.into(),
            by_action: Arc::new(by_action),
            overtaking: Arc::new(overtaking),
            has_ended_chain: false,
            graph: Arc::new(graph),
        }
    }

    /// The synapse of an action number.
    pub fn synapse_of(&self, action: u32) -> Option<u32> {
        self.by_action.get(&action).copied()
    }

    /// The action of a synapse.
    pub fn action(&self, synapse: u32) -> &GraphAction {
        &self.graph.synapses[synapse as usize].action
    }

    /// Whether a synapse waits for an earlier one, directly or indirectly.
    pub fn comes_before(&self, earlier: u32, later: u32) -> bool {
        self.all_before(later).contains(&earlier)
    }

    /// The synapses that a synapse waits for, directly or over others.
    pub fn all_before(&self, later: u32) -> BTreeSet<u32> {
        let mut found = BTreeSet::new();
        let mut open = vec![later];
        while let Some(at) = open.pop() {
            let inputs = &self.graph.synapses[at as usize].inputs;
            open.extend(inputs.iter().copied().filter(|input| found.insert(*input)));
        }
        found
    }

    /// The synapses that have this one as an input.
    pub(crate) fn followers(&self, synapse: u32) -> &[u32] {
        &self.followers[synapse as usize]
    }

    /// The synapses that follow any of these, directly or not.
    pub(crate) fn all_followers(&self, synapses: impl IntoIterator<Item = u32>) -> BTreeSet<u32> {
        let (mut open, mut found) = (Vec::from_iter(synapses), BTreeSet::new());
        while let Some(at) = open.pop() {
            open.extend(self.followers(at).iter().filter(|next| found.insert(**next)));
        }
        found
    }

    /// The progress of a synapse.
    pub fn progress(&self, synapse: u32) -> Progress {
        self.progress[synapse as usize]
    }

    /// All progress, in synapse order.
    pub fn all_progress(&self) -> &[Progress] {
        &self.progress
    }

    /// Number of synapses with this progress.
    pub fn count(&self, progress: Progress) -> usize {
        self.progress.iter().filter(|p| **p == progress).count()
    }

    /// Synapses that are not done although their inputs are, in ascending order. They are under
    /// way, or have to be carried out now unless the transition was aborted.
    pub fn ready(&self) -> impl Iterator<Item = u32> + '_ {
        self.ready.all().iter().copied()
    }

    /// Those that have to be carried out now, if they are not under way, in ascending order.
    pub fn due(&self) -> impl Iterator<Item = u32> + '_ {
        self.all_due().iter().copied()
    }

    pub(in crate::cluster) fn is_due(&self, synapse: u32) -> bool {
        self.all_due().contains(&synapse)
    }

    fn all_due(&self) -> &BTreeSet<u32> {
        match self.aborted {
            None => self.ready.all(),
            Some(_) => self.ready.lasting(),
        }
    }

    /// Those of them that no agent on a single node carries out.
    pub fn due_elsewhere(&self) -> impl Iterator<Item = u32> + '_ {
        self.all_due().intersection(self.ready.elsewhere()).copied()
    }

    /// Those that are due, the most urgent first. Without an abort, the agents of full nodes can be skipped.
    pub fn candidates(&self) -> Candidates<'_> {
        match self.aborted {
            None => self.ready.by_node(),
            Some(_) => self.ready.after_abort(),
        }
    }

    /// Those that are ready, without the agents of other nodes than these.
    pub(crate) fn candidates_on(&self, nodes: &BTreeSet<&str>) -> Candidates<'_> {
        self.ready.of_nodes(nodes)
    }

    /// All synapses that ever were ready, in the order in which they became so. That order is not in snapshots.
    pub(crate) fn released(&self) -> &[u32] {
        self.ready.released()
    }

    /// The probes of a synapse's service, and of related ones, that are ready or under way.
    pub(crate) fn probes_for(&self, synapse: u32) -> impl Iterator<Item = u32> {
        self.ready.probes_for(synapse)
    }

    /// Whether any probe is ready or under way.
    pub(crate) fn is_probing(&self) -> bool {
        self.ready.has_probes()
    }

    /// Whether nothing is left to do. After an abort, orders may still be under way.
    pub fn is_over(&self) -> bool {
        self.due().next().is_none()
    }

    /// The services of the actions that a complete plan has never reached, because they wait for each other.
    pub fn stuck_services(&self) -> BTreeSet<String> {
        let is_complete = self.aborted.is_none()
            && self.is_over()
            && self.withheld().is_empty()
            && self.count(Progress::Failed) == 0;
        let left = self.open_actions().filter(|(_, action)| is_complete && changes_role(action));
        left.filter_map(|(_, action)| Some(resource(action)?.to_owned())).collect()
    }

    /// Records how a synapse ended, and releases those that waited for it. Returns whether this is
    /// new.
    pub fn confirm(&mut self, synapse: u32, success: bool) -> bool {
        if self.progress(synapse) != Progress::Waiting {
            return false;
        }
        self.progress[synapse as usize] = if success { Progress::Done } else { Progress::Failed };
        self.ready.remove(synapse, &self.graph.synapses[synapse as usize]);
        self.has_ended_chain |=
            synapse as usize >= self.planned_count() && self.followers[synapse as usize].is_empty();
        for &follower in &self.followers[synapse as usize] {
            let at = follower as usize;
            if success || self.graph.synapses[at].priority >= INFINITY {
                self.unmet[at] -= 1;
                if self.unmet[at] == 0 && self.progress[at] == Progress::Waiting {
                    self.ready.insert(follower, &self.graph.synapses[at]);
                }
            }
        }
        true
    }

    /// Fails everything that waits for a disconnected node, except what follows a failure anyway.
    pub fn lose(&mut self, node: &str) {
        let is_there = |action: &GraphAction| {
            // Other nodes fence it.
            is_on(action, node)
                && action.kind != GraphActionKind::Pseudo
                && action.to_task() != Task::Fence
        };
        let lost = self.open_actions().filter(|(_, action)| is_there(action));
        let lost: Vec<u32> = lost.map(|(at, _)| at).collect();
        for synapse in lost {
            self.confirm(synapse, false);
        }
    }

    /// Stops beginning new actions. The first reason is kept.
    pub fn abort(&mut self, reason: impl Into<String>) {
        self.aborted.get_or_insert_with(|| reason.into());
    }

    /// Restores the progress from a snapshot; `false` if it does not match this graph.
    pub fn restore_progress(&mut self, progress: &[Progress]) -> bool {
        if progress.len() != self.progress.len() {
            return false;
        }
        for (at, state) in (0u32..).zip(progress) {
            if *state != Progress::Waiting {
                self.confirm(at, *state == Progress::Done);
            }
        }
        true
    }
}
