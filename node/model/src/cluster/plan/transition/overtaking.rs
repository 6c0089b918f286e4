//! The part of a transition that comes from earlier plans.
//!
//! A plan may be made while actions of earlier ones are running. Its transition then continues those: they follow the
//! engine's synapses in the same graph, under new action numbers. So there is only ever one graph to carry out. An
//! action that has begun keeps the key of its order.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::graph::{Graph, GraphAction, Synapse};

use super::ready::outlives_abort;
use super::{Progress, Transition};
use crate::cluster::command::Running;
use crate::cluster::plan::carried::{Carried, Origin, StoredAction};
use crate::cluster::plan::dependence::{self, Dependence, Input, notifications};
use crate::orders::OrderKey;

/// What a transition has taken along, and what it withholds for that reason.
#[derive(Clone, Debug, Default)]
pub(super) struct Overtaking {
    /// The number of the engine's synapses.
    planned: usize,
    /// The synapses after those. The notifications that are kept for withheld clones follow.
    pub(super) carried: Vec<Carried>,
    /// The synapses of orders that earlier plans gave.
    pub(super) inherited: BTreeMap<OrderKey, u32>,
    pub(super) dependence: Dependence,
    /// The highest number of the engine's actions.
    pub(super) last_action: u32,
    /// Whether the engine's synapses are [blank](super::stored), unless they were ordered.
    pub(super) is_outline: bool,
}

impl Overtaking {
    /// Adds carried actions to a graph.
    pub(super) fn extend(graph: &mut Graph, last_action: u32, carried: Vec<Carried>) -> Self {
        let planned = graph.synapses.len();
        let first = u32::try_from(planned).unwrap_or(u32::MAX);
        let mut inherited = BTreeMap::new();
        for (offset, one) in (0u32..).zip(&carried) {
            graph.synapses.push(Synapse {
                priority: one.priority,
                action: GraphAction { id: last_action + 1 + offset, ..one.action.0.clone() },
                inputs: one.inputs.iter().map(|input| first + input).collect(),
                missing_inputs: Vec::new(),
            });
            inherited.extend(one.running.map(|running| (running.key, first + offset)));
        }
        Self { planned, carried, inherited, last_action, ..Self::default() }
    }

    /// Finds the synapses that have to wait for the carried ones.
    pub(super) fn withhold(&mut self, graph: &mut Graph, input: Input<'_>) {
        self.dependence = dependence::find(graph, self.planned, input);
        let running = self.inherited.values().copied().collect();
        notifications::add(graph, self.planned, &self.dependence.withheld, &running);
    }

    /// Corrects the number of inputs that each synapse waits for.
    pub(super) fn adjust(&self, graph: &Graph, unmet: &mut [u32]) {
        let Dependence { withheld, unconstrained } = &self.dependence;
        for &at in unconstrained {
            let inputs = graph.synapses[at as usize].inputs.iter();
            inputs
                .filter(|input| withheld.contains_key(input))
                .for_each(|_| unmet[at as usize] -= 1);
        }
        // The result that a withheld synapse depends on never arrives in this plan.
        for &at in withheld.keys() {
            unmet[at as usize] = unmet[at as usize].saturating_add(1);
        }
        if self.is_outline {
            unmet[..self.planned].fill(1);
        }
    }
}

impl Transition {
    /// The key of a synapse's order.
    pub fn order_of(&self, synapse: u32) -> OrderKey {
        let own = OrderKey { transition: self.number, action: self.action(synapse).id };
        self.inherited(synapse).map_or(own, |running| running.key)
    }

    /// The synapse of an order of this plan, or of an earlier one that this plan continues.
    pub fn find(&self, order: OrderKey) -> Option<u32> {
        if order.transition == self.number {
            self.synapse_of(order.action)
        } else {
            self.overtaking.inherited.get(&order).copied()
        }
    }

    /// The action of such an order.
    pub fn action_of(&self, order: OrderKey) -> Option<&GraphAction> {
        self.find(order).map(|synapse| self.action(synapse))
    }

    /// The order of a synapse, if an earlier plan gave it.
    pub fn inherited(&self, synapse: u32) -> Option<Running> {
        self.carried_as(synapse)?.running
    }

    /// The number of the plan that first had a synapse.
    pub(in crate::cluster) fn plan_of(&self, synapse: u32) -> u64 {
        self.carried_as(synapse).map_or(self.number, |carried| carried.origin.transition)
    }

    /// The orders of earlier plans that have no result yet.
    pub(crate) fn open_inherited(&self) -> impl Iterator<Item = OrderKey> {
        let inherited = self.overtaking.inherited.iter();
        inherited.filter(|(_, synapse)| self.is_open(**synapse)).map(|(key, _)| *key)
    }

    /// The number of synapses that the engine has planned. All later ones are there because of earlier plans.
    pub fn planned_count(&self) -> usize {
        self.overtaking.planned
    }

    /// The graph as the engine has planned it.
    pub fn planned_graph(&self) -> Graph {
        let synapses = self.graph.synapses[..self.planned_count()].to_vec();
        Graph { attributes: self.graph.attributes.clone(), synapses }
    }

    /// Whether a synapse has no result yet, and is not withheld.
    pub(crate) fn is_open(&self, synapse: u32) -> bool {
        self.progress(synapse) == Progress::Waiting
            && !self.overtaking.dependence.withheld.contains_key(&synapse)
    }

    /// The actions of all such synapses.
    pub(crate) fn open_actions(&self) -> impl Iterator<Item = (u32, &GraphAction)> {
        let all = (0u32..).zip(&self.graph.synapses);
        all.filter(|(at, _)| self.is_open(*at)).map(|(at, synapse)| (at, &synapse.action))
    }

    /// The withheld synapses, each with a synapse from an earlier plan that it depends on.
    pub fn withheld(&self) -> &BTreeMap<u32, u32> {
        &self.overtaking.dependence.withheld
    }

    /// Whether the plan of a synapse was abandoned: this one, or the earlier one from which it comes.
    pub(crate) fn is_abandoned(&self, synapse: u32) -> bool {
        self.aborted.is_some() || self.carried_as(synapse).is_some_and(|it| it.is_abandoned)
    }

    /// Whether an action from an earlier plan is still to be done on a node, or is sending a service there.
    pub(in crate::cluster) fn carries_on(&self, node: &str) -> bool {
        let carried = (0u32..).zip(&self.graph.synapses).skip(self.planned_count());
        let mut open = carried.filter(|(at, _)| self.is_open(*at)).map(|(_, it)| &it.action);
        open.any(|action| {
            action.primitive.is_some() && dependence::nodes(action).any(|on| on == node)
        })
    }

    /// Whether work from an earlier plan has ended, so that another plan may find withheld work free.
    pub(crate) fn is_outdated(&self) -> bool {
        self.has_ended_chain || !self.overtaking.carried.is_empty() && self.is_over()
    }

    /// If this plan only waits for running actions of earlier ones, and for actions that are `excused`: the number of the
    /// latest of those plans, or 0.
    pub(in crate::cluster) fn only_waits_for(
        &self,
        is_excused: impl Fn(&GraphAction) -> bool,
    ) -> Option<u64> {
        let plan_of = |at| match self.inherited(at) {
            _ if is_excused(self.action(at)) => Some(0),
            running => running.map(|running| running.key.transition),
        };
        self.ready().map(plan_of).collect::<Option<Vec<_>>>()?.into_iter().max()
    }

    pub(in crate::cluster) fn carried(&self) -> &[Carried] {
        &self.overtaking.carried
    }

    /// The progress of carried actions, by their places in the plans that first had them.
    pub(in crate::cluster) fn carried_progress(&self) -> impl Iterator<Item = (Origin, Progress)> {
        let progress = self.progress[self.planned_count()..].iter().copied();
        self.overtaking.carried.iter().map(|carried| carried.origin).zip(progress)
    }

    fn carried_as(&self, synapse: u32) -> Option<&Carried> {
        self.overtaking.carried.get((synapse as usize).checked_sub(self.planned_count())?)
    }

    /// What the next plan takes along: the running actions, and those that this plan would still begin and
    /// that are `possible`.
    pub(in crate::cluster) fn remainder(
        &self,
        under_way: &[Running],
        possible: impl Fn(&GraphAction) -> bool,
    ) -> Vec<Carried> {
        let running = under_way.iter().filter_map(|it| Some((self.find(it.key)?, *it)));
        let running: BTreeMap<u32, Running> =
            running.filter(|(at, _)| self.progress(*at) != Progress::Done).collect();
        let goes_on = |at: u32| {
            let lasts = outlives_abort(&self.graph.synapses[at as usize]);
            self.is_open(at) && (lasts || !self.is_abandoned(at)) && possible(self.action(at))
        };
        let unsent = self.ready().filter(|at| goes_on(*at));
        let mut kept: BTreeSet<u32> = running.keys().copied().chain(unsent).collect();
        // The followers of a synapse that was given up are not waiting for it any more.
        let mut open: Vec<u32> = kept.iter().copied().filter(|at| self.is_open(*at)).collect();
        let mut unmet = self.unmet.clone();
        while let Some(at) = open.pop() {
            for &follower in &self.followers[at as usize] {
                unmet[follower as usize] -= 1;
                if unmet[follower as usize] == 0 && goes_on(follower) && kept.insert(follower) {
                    open.push(follower);
                }
            }
        }
        let position: BTreeMap<u32, u32> = kept.iter().copied().zip(0..).collect();
        let carry = |&at: &u32| {
            let inputs = self.graph.synapses[at as usize].inputs.iter();
            let inputs = inputs.filter(|input| self.is_open(**input));
            let inputs = inputs.filter_map(|input| position.get(input).copied()).collect();
            Carried { inputs, ..self.carry(at, running.get(&at).copied()) }
        };
        kept.iter().map(carry).collect()
    }

    /// The running orders that this plan had given up with their nodes, and that the plan after it does not know.
    pub(in crate::cluster) fn revived(
        &self,
        orders: impl Iterator<Item = Running>,
    ) -> Vec<Carried> {
        let carry = |running: Running| {
            let carried = self.carry(self.find(running.key)?, Some(running));
            Some(Carried { is_abandoned: true, ..carried })
        };
        orders.filter_map(carry).collect()
    }

    /// A synapse without its inputs.
    fn carry(&self, at: u32, running: Option<Running>) -> Carried {
        let synapse = &self.graph.synapses[at as usize];
        let own = Origin { transition: self.number, synapse: at };
        Carried {
            action: StoredAction(synapse.action.clone()),
            priority: synapse.priority,
            inputs: Vec::new(),
            origin: self.carried_as(at).map_or(own, |carried| carried.origin),
            // A new leader does not know when the order was given.
            running: running.map(|running| self.inherited(at).unwrap_or(running)),
            is_abandoned: self.is_abandoned(at),
        }
    }
}
