//! What a controller knows about its cluster now: the state of each node and service, and all problems.
//!
//! `status`, its check, the page and the metrics only render an [`Assessment`]. Pacemaker's tools read the CIB from
//! which its [`Placement`] is made. The simulator compares it with what really runs.

mod clocks;
mod controllers;
mod exit_reasons;
mod facts;
mod headline;
mod health;
mod level;
mod links;
mod placement;
#[cfg(test)]
mod progress_tests;
mod proofs;
mod remarks;
#[cfg(test)]
mod tests;
mod waits;

use std::cmp::Reverse;
use std::collections::BTreeSet;

use lockstep_engine::Severity;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;

pub use crate::analysis::drill::reserve::Drilled;
pub use controllers::of_controller;
pub use facts::QuorumDevice;
pub use facts::{LinkNumbers, Remark, Weight};
pub use facts::{OwnFacts, Voters};
pub(crate) use health::{copied_log, lost_log};
pub use placement::Whereabouts;
pub use placement::{Observation, Placement};

use lockstep_base::moment::Moment;
use lockstep_model::cluster::event::Event;
use lockstep_model::controller::health::Survey;
use lockstep_model::controller::{Controller, Outlook};

use crate::analysis::problems::{self, Overview, Past, Problem, missing_remote};
use crate::api::types::{Headline, MachineReserve, Reserve, Status, TroubleText};

/// Everything that an assessment is made from, besides the placement.
pub struct Knowledge {
    pub cib: Document,
    pub now: Timestamp,
    pub past: Past,
    /// The problems of the controller that answers.
    pub own: Vec<Problem>,
    /// Counts only without a quorum.
    pub outlook: Outlook,
    /// The missing controllers, and what is done about it; `None` while there is a leader.
    pub no_quorum: Option<String>,
    /// Why the replicated state may be out of date.
    pub behind: Option<String>,
    pub voters: Voters,
    /// What each controller that answers knows about itself.
    pub facts: Vec<OwnFacts>,
    /// What all controllers have measured.
    pub health: Survey,
    /// The result of the latest drills.
    pub drilled: Option<Drilled>,
}

/// The state of a cluster, as one controller knows it.
#[derive(Clone, Debug)]
pub struct Assessment {
    pub headline: Headline,
    /// One for each cause, the worst first.
    pub problems: Vec<Problem>,
    /// Nodes whose state is not certain are marked as unknown, and services that stay down as down.
    pub placement: Placement,
    pub reserve: Option<Reserve>,
}

impl Knowledge {
    /// A copy of what a controller's core knows, with the latest events.
    pub fn of<'e>(
        controller: &Controller,
        events: impl Iterator<Item = &'e Event>,
        now: Moment,
    ) -> Self {
        let cluster = controller.cluster();
        let time = Timestamp { seconds: now.at, offset: now.utc_offset };
        let past = Past::of(cluster, events, now.at);
        let outlook = if cluster.voter_count().is_multiple_of(2) {
            controller.outlook()
        } else {
            Outlook::NeedsOthers
        };
        let health = controller.survey(now);
        Self { outlook, health, ..Self::of_cib(cluster.cib().clone(), time, past) }
    }

    pub fn of_cib(cib: Document, now: Timestamp, past: Past) -> Self {
        Self {
            cib,
            now,
            past,
            own: Vec::new(),
            outlook: Outlook::default(),
            no_quorum: None,
            behind: None,
            voters: Voters::default(),
            facts: Vec::new(),
            health: Survey::default(),
            drilled: None,
        }
    }

    /// The assessment for a user who only sees this part of the CIB. Afterwards, only that user's knowledge is left.
    pub(crate) fn assess_within(&mut self, view: Document, placement: Placement) -> Assessment {
        self.forget_details();
        let whole = self.overview();
        self.cib = view;
        self.conclude(whole.restrict(&self.overview(), &self.cib), placement)
    }

    /// Forgets the details outside of the CIB that may name any resource.
    fn forget_details(&mut self) {
        self.past.forget_reasons();
        self.drilled = None;
        self.health.executors.values_mut().for_each(|words| "see its log".clone_into(words));
        for facts in &mut self.facts {
            facts.repeated.clear();
            facts.hold_ups.clear();
            facts.overdue.clear();
            facts.migrations.clear();
            facts.rivals.clear();
        }
    }

    /// Finds all problems, and what they mean for nodes and services.
    pub fn assess(&self, placement: Placement) -> Assessment {
        self.conclude(self.overview(), placement)
    }

    /// The same, with an [overview](Self::overview) that is already known.
    pub fn conclude(&self, overview: Overview, mut placement: Placement) -> Assessment {
        let Overview { problems, mut down, mut without_primary, starting, unprobed, .. } = overview;
        down.retain(|name, _| !unprobed.contains(name) && !self.past.being_started.contains(name));
        without_primary.retain(|name, _| !unprobed.contains(name));
        let mut all = self.own.clone();
        controllers::add(self, &mut all);
        all.extend(waits::pauses(self, &starting));
        all.extend(waits::problems(self, &starting, &placement, &problems));
        all.extend(waits::held_back(&self.facts, &starting, &unprobed));
        all.extend(clocks::problems(self));
        if self.no_quorum.is_none() {
            all.extend(placement.silent_remote_nodes().map(|it| missing_remote(it).at(it)));
        }
        let ending: BTreeSet<_> = self.facts.iter().flat_map(|facts| &facts.ending).collect();
        all.extend(ending.iter().map(|node| controllers::keeps_ending(node)));
        for (node, left_s) in self.facts.iter().flat_map(|facts| &facts.awaited) {
            placement.mark_unknown(node);
            let mut problem =
                controllers::awaited(node, *left_s, &starting, &placement, &self.voters);
            if ending.contains(node) {
                problem.take_remedy_of(&controllers::keeps_ending(node));
            }
            all.push(problem);
        }
        for problem in problems {
            // A worker's check and a controller can report the same disk.
            let is_known = |known: &Problem| known.headline() == problem.headline();
            if problem.resource.is_some() || !all.iter().any(is_known) {
                all.push(problem);
            }
        }
        if self.no_quorum.is_none() {
            controllers::add_silent(&mut all, &self.voters, &self.health);
            all.extend(controllers::silent_learners(self));
            all.extend(controllers::device_without_vote(&self.voters));
            all.extend(links::unconnected(&self.facts, &self.health.broken));
            // A repeated action is the better description of the same loop.
            if self.facts.iter().all(|facts| facts.repeated.is_empty()) {
                all.extend(problems::failed_plans(&self.past));
            }
            all.extend(waits::overdue(&self.facts, &starting, &self.past.being_started, &all));
        }
        health::add(self, &mut all);
        controllers::name_units(&mut all, &self.voters, &self.past);
        let reserve = self.reserve(&placement, &mut all);
        all.extend(links::problems(&self.facts));
        all.extend(remarks::problems(&self.facts));
        placement.mark_down(&down, &without_primary);
        sort(&mut all, &placement);
        let headline = headline::of(&all, &starting, &placement);
        Assessment { headline, problems: all, placement, reserve }
    }

    /// The engine's view. Without a quorum, only the notices about settings still hold: the state has moved on.
    pub fn overview(&self) -> Overview {
        let mut overview = problems::overview(&self.cib, self.now, &self.past);
        if self.no_quorum.is_none() {
            return overview;
        }
        overview.problems.retain(|one| one.severity == Severity::Notice && one.nodes.is_empty());
        Overview { problems: overview.problems, ..Overview::default() }
    }

    /// The reserve, if it still holds. Adds its problems.
    fn reserve(&self, placement: &Placement, problems: &mut Vec<Problem>) -> Option<Reserve> {
        let drilled = self.drilled.as_ref().filter(|_| self.no_quorum.is_none())?;
        let is_gone = |machine: &MachineReserve| {
            let mut nodes = placement.nodes.iter().chain(&placement.remote_nodes);
            nodes.any(|node| node.name == machine.node && !node.online)
        };
        if drilled.reserve.outdated && drilled.reserve.machines.iter().any(is_gone) {
            return None;
        }
        // Drills begin with a cluster that works. Their good news does not hold for one that does not.
        let is_failing = problems.iter().any(|problem| problem.severity == Severity::Error)
            || self.facts.iter().any(OwnFacts::is_short_of_space);
        let is_survived = drilled.reserve.machines.iter().all(|machine| machine.survived);
        problems.extend(drilled.problems.iter().cloned());
        (!(is_failing && is_survived)).then(|| drilled.reserve.clone())
    }
}

/// Puts the worst problem first. Among errors, a fence device that is down matters least.
fn sort(problems: &mut [Problem], placement: &Placement) {
    let devices: BTreeSet<&str> = placement.devices().collect();
    let is_of_device =
        |problem: &Problem| problem.resource.as_deref().is_some_and(|id| devices.contains(id));
    problems.sort_by_key(|problem| (Reverse(problem.severity), is_of_device(problem)));
}

impl Assessment {
    /// The state of the cluster in a CIB, with proved remedies.
    #[must_use]
    pub fn of_cib(cib: &Document, now: Timestamp) -> Self {
        let known = Knowledge::of_cib(cib.clone(), now, Past::default());
        let mut assessment = known.assess(Observation::of_cib(cib.clone(), now).placement());
        known.prove_remedies(&mut assessment);
        assessment
    }

    /// Writes it into the API's answer.
    pub fn write_into(self, status: &mut Status) {
        self.placement.write_into(status);
        status.headline = Some(self.headline);
        status.reserve = self.reserve;
        status.amiss = Some(self.problems.into_iter().map(TroubleText::from).collect());
    }
}
