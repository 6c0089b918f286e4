//! Makes plans.

use std::collections::BTreeSet;
use std::sync::Arc;

use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::parse::SharedText;
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;

use super::corrections::NextPlan;
use super::cycles::ways_out_of_cycles;
use super::roles::probes_for_promotions;
use crate::cluster::Cluster;
use crate::cluster::claims::Backlog;
use crate::cluster::command::Running;
use crate::cluster::event::What;
use crate::cluster::migrations::duplicates;
use crate::cluster::migrations::inquiries::stops_after_migrations;
use crate::cluster::migrations::traces::drop_half_migrations;
use crate::cluster::plan::carried::Carried;
use crate::cluster::plan::deletions::deletions_without_stop;
use crate::cluster::plan::dependence::Input;
use crate::cluster::plan::history::{Record, SavedPlan};
use crate::cluster::plan::policy::Planned;
use crate::cluster::plan::transition::Transition;
use crate::cluster::refusal::Refusal;
use crate::orders::tenure::MAX_SKIP;

impl Cluster {
    /// What the next plan takes along, if these orders are under way.
    pub(in crate::cluster) fn carried_with(
        &self,
        under_way: &[Running],
    ) -> Result<Vec<Carried>, Refusal> {
        if !under_way.iter().all(|running| self.plans.can_carry(running.key)) {
            return Err(Refusal::Superseded);
        }
        let latest = self.plans.transition.as_ref();
        let is_possible = |action: &GraphAction| {
            let record = action.node.as_ref().and_then(|node| self.nodes.records.get(&node.name));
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
        carried.extend(
            self.plans.previous.iter().flat_map(|plan| plan.revived(older.clone().copied())),
        );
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
        let next = self.plans.planned + 1;
        if !(next..=MAX_SKIP.max(next)).contains(&number) {
            return Err(Refusal::Superseded);
        }
        let reason = self.plans.begin_next(number);
        self.nodes.epoch.end_waits();
        self.claims.withdraw_unsent_claims(
            &self.nodes,
            &carried.iter().filter_map(|it| Some(it.running?.key)).collect(),
        );
        let now = Timestamp { seconds: self.cib.time, offset: utc_offset };
        let mut next = NextPlan { number, now, carried, news };
        self.correct_state(&mut next);
        let (input, planned) = self.run_engine(&mut next);
        let record = self.saved_plan(now, reason, input, &planned);
        let announcement = announcement(&record, &planned);
        self.plans.retire(&self.cib, record);
        self.claims.backlog = Backlog::default();
        match planned {
            Ok(planned) => self.begin_plan(planned, announcement, next),
            Err(_) => next.news.push(announcement),
        }
        Ok(())
    }

    /// What the history keeps of the plan that is being made.
    pub(in crate::cluster) fn saved_plan(
        &self,
        now: Timestamp,
        reason: String,
        input: SharedText,
        planned: &Result<Planned, String>,
    ) -> Record {
        let saved = SavedPlan {
            transition: self.plans.planned,
            index: self.index,
            now: now.seconds,
            utc_offset: now.offset,
            reason,
            digest: planned.as_ref().ok().map(|planned| planned.digest),
            cib: Arc::default(),
        };
        Record::new(saved, input)
    }

    /// Puts the engine's graph into force, behind the actions that have to come first.
    fn begin_plan(&mut self, planned: Planned, announcement: What, mut next: NextPlan<'_>) {
        duplicates::mark(&mut self.cib.xml, &planned.graph, &self.migrations.inquiries);
        if self.migrations.doubt_absences(&self.cib, &self.plans, &self.nodes, &planned.graph)
            | self.doubt_handed_back(&planned.graph)
        {
            next.put_first(self.inquire(next.now, &next.carried));
        }
        let input = Input { cib: &self.cib, now: next.now, policy: &*self.cib.policy };
        next.put_first(self.preparations(&planned, &next.carried, input));
        let NextPlan { number, now, carried, news } = next;
        let mut transition =
            Transition::of_plan(number, self.index, now, planned, Some(input), carried);
        drop_half_migrations(&self.cib, &mut transition);
        for deletion in deletions_without_stop(&self.cib, &transition) {
            transition.confirm(deletion, true);
        }
        news.push(announcement);
        self.plans.transition = Some(transition);
        self.fencing.note_planned_fencings(&self.cib, &self.plans, &self.nodes);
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
        let stops = stops_after_migrations(&self.cib, planned.clone(), carried);
        let mut first = in_turn(stops, plan, carried, input);
        let earlier = carried.iter().map(Carried::action);
        let mut known = BTreeSet::from_iter(earlier.clone().map(key_and_node));
        let early = [
            ways_out_of_cycles(&self.cib, &self.nodes, graph),
            probes_for_promotions(&self.cib, &self.nodes, graph),
        ]
        .concat();
        first.extend(early.into_iter().filter(|it| known.insert(key_and_node(it))).cloned());
        first.extend(
            self.occupancy().fencings_of_receivers(&Vec::from_iter(planned.chain(earlier))),
        );
        first
    }
}

/// The event for a plan that was made, or has failed.
pub(in crate::cluster) fn announcement(record: &Record, planned: &Result<Planned, String>) -> What {
    let transition = record.head.transition;
    match planned {
        Ok(Planned { graph, digest }) => {
            let actions =
                graph.synapses.iter().filter(|it| it.action.kind != GraphActionKind::Pseudo);
            let reason = record.head.told_reason().to_owned();
            What::Planned { transition, digest: *digest, actions: actions.count(), reason }
        }
        Err(error) => What::NotPlanned { transition, error: error.clone() },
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
