//! What a leader does before anything has to be fenced: it hands over to a healthier controller, and marks the nodes that
//! are half broken.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::moment::Moment;

use super::gateways::{NO_ANSWER, Ping, pings};
use super::{CALM_MS, Disk, FRESH_MS, Health, MEMORY_MS, is_within};
use crate::checks::{Finding, Subject, Verdict, findings};
use crate::cluster::command::{Command, Lifetime};
use crate::cluster::nodes::cure_policy::CurePolicy;
use crate::cluster::nodes::unsteady::{IMPAIRED, UNSTEADY, impaired, marked};
use crate::cluster::status::attributes;
use crate::cluster::{Cluster, base_name, view};
use crate::controller::{Controller, Effect, is_report_due, submit};

/// All controllers notice the loss of a machine within this time of each other, in milliseconds. Only a later report
/// shows that another one still hears that machine.
const NOTICED_BY_ALL_MS: u64 = 400;
/// The same for an executor whose controller answers. It may be restarting, and reach one controller after the other.
const RECONNECTED_MS: u64 = 3_000;
/// Pause before the lead is offered to the same node for the same reason, in milliseconds. No entry is accepted during an attempt.
const AGAIN_MS: u64 = 10_000;

/// The state of a leader's cures.
#[derive(Debug, Default)]
pub(in crate::controller) struct Cures {
    /// When the lead was last offered to each node, for each reason.
    handed_over_ms: BTreeMap<(String, &'static str), u64>,
    /// Since when another controller has been healthier without a break.
    surpassed_ms: Option<u64>,
    /// When each node was last found unsteady.
    unsteady_ms: BTreeMap<String, u64>,
    /// The nodes that were failing when the marks were last compared with the reports, and that time.
    failing: BTreeSet<String>,
    marked_ms: Option<u64>,
    /// When the marks of impaired nodes were last compared with the reports.
    compared_ms: u64,
    /// When each node was last seen with its mark. Reports from before the removal of a mark do not renew it.
    had_mark_ms: BTreeMap<String, u64>,
    /// Whether plans wait for slow actions.
    pub(in crate::controller) forgoes_overtaking: bool,
}

/// How badly a controller would lead. The fields are in the order of their weight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Handicap {
    cannot_write: bool,
    is_unsteady: bool,
    /// It keeps its vote, but the executors of other machines cannot call it.
    is_closed: bool,
    unheard: usize,
    narrow: usize,
    is_slow: bool,
}

impl Handicap {
    fn of<'h>(
        report: &Health,
        all: impl Iterator<Item = &'h Health> + Clone,
        unsteady: &BTreeSet<String>,
    ) -> Self {
        let Health { node, absent, .. } = report;
        // The others need a moment to connect to a controller. There is no time for that once it misses an executor.
        let is_certain = |other: &Health| {
            absent.contains_key(&other.node)
                || report.is_established() && other.failed_calls().any(|it| it == node)
        };
        let narrow_to = all.clone().filter(|it| it.narrow.contains(node)).map(|it| &it.node);
        Self {
            cannot_write: !report.disk.can_write(),
            is_unsteady: unsteady.contains(node),
            is_closed: all.clone().any(|other| other.is_shut_out_by(report) && is_certain(other)),
            unheard: report.unheard().len(),
            narrow: BTreeSet::from_iter(narrow_to.chain(&report.narrow)).len(),
            is_slow: report.disk != Disk::Works,
        }
    }

    fn reason(self, better: Self) -> &'static str {
        match self {
            Self { cannot_write: true, .. } => "its disk does not write",
            Self { is_unsteady: true, .. } => "it keeps dropping out",
            Self { is_closed: true, .. } => "other controllers fail to connect to it",
            _ if self.unheard > better.unheard => "another controller hears more nodes",
            _ if self.narrow > better.narrow => "its large packets are lost",
            _ => "its disk has paused",
        }
    }
}

impl Controller {
    pub(in crate::controller) fn cure(&mut self, now: Moment, out: &mut Vec<Effect>) {
        // A leader that is founding its group is not in charge yet, and may be the reason why that does not end.
        if self.leading.as_ref().is_some_and(|leading| leading.has_read_log) {
            let unsteady = self.unsteady_nodes(now);
            out.extend(self.hand_over(now, &unsteady));
            self.mark_unsteady(now, &unsteady, out);
            self.mark_impaired(now, out);
        }
    }

    /// The transfer of the lead to the healthiest other voter, if that is healthier than this one.
    fn hand_over(&mut self, now: Moment, unsteady: &BTreeSet<String>) -> Option<Effect> {
        let seen = &self.observations;
        let handicap = |report| Handicap::of(report, seen.fresh(now), unsteady);
        let own = handicap(&seen.own);
        let is_sure_ms = |(node, since_ms): (&String, &u64)| {
            let may_restart = self.answering.contains(node) && !own.is_closed;
            since_ms.saturating_add(if may_restart { RECONNECTED_MS } else { NOTICED_BY_ALL_MS })
        };
        let sure_ms = seen.silent.iter().chain(&seen.absent).map(is_sure_ms).max().unwrap_or(0);
        let candidates = seen.others.values().filter(|(report, at_ms)| {
            (*at_ms >= sure_ms && is_within(FRESH_MS, *at_ms, now))
                && (report.may_lead && self.voting_nodes.contains(&report.node))
                && self.answering.contains(&report.node)
                && !self.cluster.is_to_be_fenced(&report.node)
        });
        let rated = candidates.map(|(report, _)| (handicap(report), &report.node));
        let better = rated.min().filter(|(best, _)| *best < own && !best.cannot_write);
        let Cures { handed_over_ms, surpassed_ms, .. } = &mut self.leading.as_mut()?.cures;
        *surpassed_ms = better.and(surpassed_ms.or(Some(now.monotonic_ms)));
        let ((best, to), since_ms) = better.zip(*surpassed_ms)?;
        // A machine that keeps restarting reaches now this controller first, and now another one.
        let is_urgent = seen.own.unheard().into_iter().any(|node| is_online(&self.cluster, node))
            || Handicap { unheard: own.unheard, ..best } < own;
        if !is_urgent && is_within(RECONNECTED_MS, since_ms, now) {
            return None;
        }
        handed_over_ms.retain(|_, at_ms| is_within(AGAIN_MS, *at_ms, now));
        let why = own.reason(best);
        let offer = (to.clone(), why);
        // Of two voters, each needs the other one anyway. But only one of them may hear both executors.
        if self.voting_nodes.len() < 3 && !own.is_closed || handed_over_ms.contains_key(&offer) {
            return None;
        }
        handed_over_ms.insert(offer, now.monotonic_ms);
        Some(Effect::HandOver { to: to.clone(), why })
    }

    /// Marks a node whose trouble goes on, and removes each mark after some calm minutes.
    fn mark_unsteady(&mut self, now: Moment, unsteady: &BTreeSet<String>, out: &mut Vec<Effect>) {
        let failing = self.failing_nodes(now);
        let Some(leading) = self.leading.as_mut().filter(|it| it.in_charge) else { return };
        let (cures, cluster) = (&mut leading.cures, &self.cluster);
        cures.unsteady_ms.retain(|_, at_ms| is_within(MEMORY_MS, *at_ms, now));
        cures.unsteady_ms.extend(unsteady.iter().map(|node| (node.clone(), now.monotonic_ms)));
        if !is_report_due(&mut cures.marked_ms, now) && failing == cures.failing {
            return;
        }
        cures.failing = failing;
        cures.had_mark_ms.retain(|_, at_ms| is_within(FRESH_MS, *at_ms, now));
        // A new leader does not know when a mark was last confirmed.
        let may_be_calm = !is_within(MEMORY_MS, leading.since_ms, now);
        for node in marked(cluster.cib()) {
            cures.had_mark_ms.insert(node.to_owned(), now.monotonic_ms);
            if may_be_calm && !cures.unsteady_ms.contains_key(node) || !may_avoid(cluster, node) {
                out.push(submit(now, mark(node, UNSTEADY, None)));
            }
        }
        // Trouble that follows the services to a second node has another cause, for example clients that fill the ports.
        let mut due = cures.failing.iter().filter(|_| cures.had_mark_ms.is_empty());
        if let Some(node) = due.find(|node| may_empty(cluster, node)) {
            out.push(submit(now, mark(node, UNSTEADY, Some("true"))));
        }
    }

    /// Marks the nodes that should get no further services, for as long as that lasts.
    fn mark_impaired(&mut self, now: Moment, out: &mut Vec<Effect>) {
        // A mark that waits for the own disk would be out of date when it arrives.
        let can_mark = self.is_in_charge() && self.observations.own.disk.can_write();
        let Some(cures) = self.leading.as_mut().map(|leading| &mut leading.cures) else { return };
        if !can_mark || is_within(CALM_MS, cures.compared_ms, now) {
            return;
        }
        cures.compared_ms = now.monotonic_ms;
        let mut found = &self.impaired_nodes(now) | &self.doubtful_nodes(now);
        found.retain(|node| may_avoid(&self.cluster, node));
        let marked = impaired(self.cluster.cib()).map(str::to_owned).collect();
        for node in found.symmetric_difference(&marked) {
            if is_online(&self.cluster, node) {
                out.push(submit(now, mark(node, IMPAIRED, found.contains(node).then_some("true"))));
            }
        }
    }
}

fn is_online(cluster: &Cluster, node: &str) -> bool {
    cluster.nodes().get(node).is_some_and(|record| record.online)
}

/// Whether services may be kept off a node. A mark outweighs preferences, so it could send them to a node that the
/// clients do not reach.
fn may_avoid(cluster: &Cluster, node: &str) -> bool {
    let cib = cluster.cib();
    let is_better_than_another = |Ping { attribute, .. }| {
        let is_cut_off =
            |node: &str| attributes::transient(cib, node, attribute) == Some(NO_ANSWER);
        !is_cut_off(node)
            && cluster.nodes().keys().any(|it| is_online(cluster, it) && is_cut_off(it))
    };
    CurePolicy::of(cib) == CurePolicy::Act && !pings(cib).any(is_better_than_another)
}

/// Whether the services of a node may be stopped. No check must have found that one of them would fail elsewhere.
fn may_empty(cluster: &Cluster, node: &str) -> bool {
    let resources = LazyCell::new(|| view::resources(cluster.cib()));
    let runs_here = |id: &str| {
        let mut named = resources.iter().filter(|it| it.id == base_name(id));
        named.any(|it| it.active.iter().any(|active| active.node == node))
    };
    let would_fail = |(other, Finding { subject, verdict }): (&str, Finding)| {
        other != node
            && matches!(verdict, Verdict::Fails { .. } | Verdict::NoAgent { .. })
            && matches!(subject, Subject::Service { resource } if runs_here(&resource))
    };
    is_online(cluster, node) && may_avoid(cluster, node) && !findings(cluster.cib()).any(would_fail)
}

fn mark(node: &str, name: &str, value: Option<&str>) -> Command {
    let (node, name, value) = (node.to_owned(), name.to_owned(), value.map(str::to_owned));
    Command::SetAttribute { node, name, value, lifetime: Lifetime::Transient }
}
