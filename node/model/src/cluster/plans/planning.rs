//! Makes, abandons and completes plans.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use lockstep_engine::action::Task;
use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::time::Timestamp;

use super::action::{carry_out_here, guest_that_goes_down, is_own, resource};
use super::carried::Carried;
use super::corrections::NextPlan;
use super::dependence::Input;
use super::follow_up::EARLIER_ENDED;
use super::history::{Record, SavedPlan};
use super::policy::Planned;
use super::transition::Transition;
use crate::cluster::claims::Backlog;
use crate::cluster::command::Running;
use crate::cluster::event::What;
use crate::cluster::fencing::self_fencing::is_switching_off;
use crate::cluster::levels::feature::Feature;
use crate::cluster::life::{Life, Phase};
use crate::cluster::nodes::journals::MAX_SKIP;
use crate::cluster::probes::duplicates;
use crate::cluster::{Cluster, Refusal};
use crate::orders::OrderKey;

/// A CIB is compacted when it has more unused bytes than its text is long, but within these bounds.
const STALE_BYTES: RangeInclusive<usize> = 256 << 10..=4 << 20;

impl Cluster {
    /// Handles an event that the present plan did not expect.
    pub(in crate::cluster) fn interrupt(&mut self, reason: &str, news: &mut Vec<What>) {
        self.wanted.get_or_insert_with(|| reason.to_owned());
        let Some(transition) = &mut self.transition else {
            return;
        };
        if transition.aborted.is_none() {
            if transition.is_over() {
                return;
            }
            transition.abort(reason);
            let transition = transition.number;
            news.push(What::Aborted { transition, reason: reason.to_owned() });
        }
        // Waiting for a lost node to complete its actions would be pointless.
        for (node, _) in self.nodes.iter().filter(|(_, record)| !record.online) {
            transition.lose(node);
        }
        self.advance(news);
    }

    /// Gives up the rest of an abandoned plan on a node that was lost or has restarted.
    pub(in crate::cluster) fn give_up_on(&mut self, node: &str, news: &mut Vec<What>) {
        let abandoned = self.transition.as_mut().filter(|t| t.aborted.is_some());
        if let Some(transition) = abandoned {
            transition.lose(node);
            self.advance(news);
        }
    }

    /// Whether the next plan could take an order along: the two latest plans know its action.
    pub(crate) fn can_carry(&self, order: OrderKey) -> bool {
        self.transition.iter().chain(&self.previous).any(|plan| plan.find(order).is_some())
    }

    /// What the next plan takes along, if the leader of `term` has found these orders under way.
    pub(in crate::cluster) fn carried_with(
        &self,
        term: u64,
        under_way: &[Running],
    ) -> Result<Vec<Carried>, Refusal> {
        // A later leader may have given other orders.
        let is_current = self.leadership.is_some_and(|leadership| leadership.term == term)
            && Feature::Overtakes.is_in(self.versions.level())
            && under_way.iter().all(|running| self.can_carry(running.key));
        if !is_current {
            return Err(Refusal::Superseded);
        }
        let latest = self.transition.as_ref();
        let is_possible = |action: &GraphAction| {
            let record = action.node.as_ref().and_then(|node| self.nodes.get(&node.name));
            match action.kind {
                GraphActionKind::Resource => {
                    record.is_none_or(|record| record.online) && !self.waits_for_node(action)
                }
                // The next plan has it again. It may pause for a minute, and would withhold stops meanwhile.
                GraphActionKind::Cluster => action.to_task() != Task::Fence,
                GraphActionKind::Pseudo => true,
            }
        };
        let mut carried =
            latest.map(|plan| plan.remainder(under_way, is_possible)).unwrap_or_default();
        let older =
            under_way.iter().filter(|it| latest.and_then(|plan| plan.find(it.key)).is_none());
        carried.extend(self.previous.iter().flat_map(|plan| plan.revived(older.clone().copied())));
        Ok(carried)
    }

    /// Makes the next plan, which continues the carried actions.
    pub(in crate::cluster) fn plan(
        &mut self,
        number: u64,
        utc_offset: i32,
        carried: Vec<Carried>,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        // The numbers of lost plans are not used again.
        let skips = self.has_lives() && (self.planned + 1..=MAX_SKIP).contains(&number);
        if number != self.planned + 1 && !skips {
            return Err(Refusal::Superseded);
        }
        self.planned = number;
        self.withdraw_unsent_claims(
            &carried.iter().filter_map(|it| Some(it.running?.key)).collect(),
        );
        let reason = self.wanted.take().unwrap_or_else(|| "periodic recheck".into());
        let now = Timestamp { seconds: self.clock, offset: utc_offset };
        let mut next = NextPlan { number, now, carried, news };
        self.correct_state(&mut next);
        let (input, planned) = self.run_engine(&mut next);
        let saved = SavedPlan {
            transition: number,
            index: self.index,
            now: now.seconds,
            utc_offset,
            reason,
            digest: planned.as_ref().ok().map(|planned| planned.digest),
            cib: Arc::default(),
        };
        let reason = saved.told_reason().to_owned();
        self.retire_plan(Record::new(saved, input));
        match planned {
            Ok(planned) => self.begin_plan(planned, reason, next),
            Err(error) => next.news.push(What::NotPlanned { transition: number, error }),
        }
        Ok(())
    }

    /// Ends the present plan, and saves the input of its successor.
    fn retire_plan(&mut self, successor: Record) {
        if let Some(transition) = &self.transition {
            self.endings.note(transition, self.clock);
        }
        let drops_routine = Feature::DropsRoutinePlans.is_in(self.versions.level());
        let is_routine = |plan| drops_routine && self.endings.is_routine(plan);
        self.history.add_record(successor, is_routine);
        self.endings.keep_saved(&self.history);
        self.previous = self.transition.take();
        self.derived.backlog = Backlog::default();
    }

    /// Puts the engine's graph into force, behind the actions that have to come first.
    fn begin_plan(&mut self, planned: Planned, reason: String, mut next: NextPlan<'_>) {
        let (level, digest) = (self.versions.level(), planned.digest);
        if Feature::MarksDuplicates.is_in(level) {
            duplicates::mark(&mut self.cib, &planned.graph, &self.inquiries);
        }
        let kinds = planned.graph.synapses.iter().map(|synapse| synapse.action.kind);
        let actions = kinds.filter(|kind| *kind != GraphActionKind::Pseudo).count();
        if self.doubt_absences(&planned.graph) {
            next.put_first(self.inquire(next.now, &next.carried));
        }
        let input = Input { cib: &self.cib, now: next.now, level, policy: &*self.policy };
        next.put_first(self.preparations(&planned, &next.carried, input));
        let NextPlan { number, now, carried, news } = next;
        let mut transition =
            Transition::of_plan(number, self.index, now, planned, Some(input), carried)
                .at_level(level);
        if self.has_lives() {
            self.drop_half_migrations(&mut transition);
            for deletion in self.deletions_without_stop(&transition) {
                transition.confirm(deletion, true);
            }
        }
        news.push(What::Planned { transition: number, digest, actions, reason });
        self.transition = Some(transition);
        self.note_planned_fencings();
        self.advance(news);
    }

    /// The actions that have to come before a graph, although the engine does not order them so.
    fn preparations(
        &self,
        plan: &Planned,
        carried: &[Carried],
        input: Input<'_>,
    ) -> Vec<GraphAction> {
        let graph = &plan.graph;
        let planned = graph.synapses.iter().map(|synapse| &synapse.action);
        let stops = self.stops_after_migrations(planned.clone(), carried);
        let mut first = in_turn(stops, plan, carried, input);
        if self.has_lives() {
            let earlier = carried.iter().map(Carried::action);
            let mut known = BTreeSet::from_iter(earlier.clone().map(key_and_node));
            let early =
                [self.ways_out_of_cycles(graph), self.probes_for_promotions(graph)].concat();
            first.extend(early.into_iter().filter(|it| known.insert(key_and_node(it))).cloned());
            first.extend(self.fencings_of_receivers(&Vec::from_iter(planned.chain(earlier))));
        }
        first
    }

    /// Frees the memory of removed elements, which each copy of the CIB would have, too. No byte of the state changes:
    /// a controller that restores a snapshot also has other numbers for the elements.
    pub(in crate::cluster) fn compact_cib_if_due(&mut self) {
        let length = self.history.records().next_back().map_or(0, |plan| plan.input.len());
        if self.cib.stale_bytes() > length.clamp(*STALE_BYTES.start(), *STALE_BYTES.end()) {
            self.cib.compact();
        }
    }

    /// The removed nodes whose connections are still configured.
    fn removed_remote_nodes(&self) -> Vec<String> {
        let is_gone = |node: &&String| self.has_lives() && self.is_removed(node);
        self.remote_names().filter(is_gone).cloned().collect()
    }

    /// Completes actions that only concern this state, and detects the end of the plan.
    pub(in crate::cluster) fn advance(&mut self, news: &mut Vec<What>) {
        let removed = self.removed_remote_nodes();
        let lost = self.remote_names().filter(|node| self.is_lost_with_services(node));
        let lost = BTreeSet::from_iter(lost.cloned());
        let Some(transition) = &mut self.transition else {
            return;
        };
        let (mut went_down, mut clearings, mut erased) = (Vec::new(), Vec::new(), None);
        while let Some(synapse) = transition.next_own(&self.lives, &removed) {
            let action = transition.action(synapse).clone();
            transition.confirm(synapse, true);
            let clears = action.to_task() == Task::ClearFailCount;
            // Only the failure of its connection has a remote node fenced.
            if clears && resource(&action).is_some_and(|node| lost.contains(node)) {
                continue;
            }
            if carry_out_here(&mut self.cib, &action) {
                erased = Some(action.clone());
            }
            went_down.extend(guest_that_goes_down(&action));
            if clears {
                clearings.push(action);
            }
        }
        if transition.is_outdated() {
            self.wanted.get_or_insert_with(|| EARLIER_ENDED.to_owned());
        }
        let is_complete = transition.aborted.is_none() && transition.is_over();
        if is_complete {
            news.push(What::Completed { transition: transition.number });
            if transition.withheld().is_empty() {
                self.forgive_losses();
            }
            self.resume_migrations();
        }
        for guest in went_down {
            self.guest_is_given_up(&guest);
        }
        self.probe_unhandled(&clearings, news);
        if let Some(action) = erased {
            self.plan_after(&action);
        }
        if is_complete {
            self.follow_up();
            if let Some((guest, host)) = self.stale_connections().first() {
                self.wanted.get_or_insert_with(|| format!("the guest {guest} has left {host}"));
            }
        }
    }
}

impl Transition {
    fn next_own(&self, lives: &BTreeMap<String, Life>, removed: &[String]) -> Option<u32> {
        let needs_no_order = |action| is_own(action) || unfences_too_early(action, lives, removed);
        self.due_elsewhere().find(|synapse| needs_no_order(self.action(*synapse)))
    }
}

/// Those of a plan's actions that wait neither for each other nor for an earlier plan. The rest is left to the next plan.
fn in_turn(
    mut actions: Vec<GraphAction>,
    plan: &Planned,
    carried: &[Carried],
    input: Input<'_>,
) -> Vec<GraphAction> {
    if actions.is_empty() {
        return actions;
    }
    let trial = Transition::of_plan(0, 0, input.now, plan.clone(), Some(input), carried.to_vec());
    let all = BTreeSet::from_iter(actions.iter().filter_map(|it| trial.synapse_of(it.id)));
    // In a cycle, an action also waits for itself. No later plan would resolve that.
    let is_first = |at: u32| {
        let before = trial.all_before(at);
        before.intersection(&all).all(|other| trial.all_before(*other).contains(&at))
    };
    actions
        .retain(|it| trial.synapse_of(it.id).is_some_and(|at| trial.is_open(at) && is_first(at)));
    actions
}

fn key_and_node(action: &GraphAction) -> (&str, Option<&str>) {
    (&action.key, action.node.as_ref().map(|node| node.name.as_str()))
}

/// Whether an action would give a node its storage back while services from before its fencing may run there. The engine
/// unfences a remote node before it connects to it. That is left out: the plan after the connection has it again.
/// A removed node has no life any more that would tell of its services.
fn unfences_too_early(
    action: &GraphAction,
    lives: &BTreeMap<String, Life>,
    removed: &[String],
) -> bool {
    let is_cut_off = |node: &String| {
        lives.get(node).map_or_else(|| removed.contains(node), |life| life.phase == Phase::Fenced)
    };
    action.to_task() == Task::Fence
        && !is_switching_off(action)
        && action.node.as_ref().is_some_and(|node| is_cut_off(&node.name))
}
