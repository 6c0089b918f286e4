//! Earlier events that the CIB no longer contains.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::value::Score;
use lockstep_model::cluster::event::{Event, What, cut_exit_reason};
use lockstep_model::cluster::fencing::cause::{BeforeFencing, FencingCause};
use lockstep_model::cluster::fencing::records::FencingRecord;
use lockstep_model::cluster::plan::transition::{Progress, Transition};
use lockstep_model::cluster::rollout::Rollout;
use lockstep_model::cluster::{Cluster, status};

/// Number of plans that one failure may abandon, without a complete plan in between, before that is a problem.
const TOLERATED_FAILURES: usize = 3;

/// The text in place of a reason that a user may not know.
pub(crate) const ONLY_FOR_ROOT: &str = "root can see why";

/// Earlier events that explain the present state.
#[derive(Clone, Debug, Default)]
pub struct Past {
    /// The present time, in seconds since the epoch.
    pub(super) now: i64,
    /// The latest fencings, oldest first.
    fencings: Vec<(FencingRecord, BeforeFencing)>,
    /// The nodes that no fencing has failed for since they last joined.
    untried: BTreeSet<String>,
    /// Failed operations, oldest first.
    failures: Vec<FailedOperation>,
    /// Since when each promotion score is negative or missing, by its node and name.
    barred: BTreeMap<(String, String), i64>,
    /// Repeated fencings by node.
    loops: BTreeMap<String, FencingLoop>,
    /// The resources whose starts are under way. The CIB does not show them yet.
    pub(crate) being_started: BTreeSet<String>,
    /// The nodes whose fencing is planned or under way. The CIB need not show a reason any more.
    pub(super) being_fenced: BTreeSet<String>,
    /// Of the nodes with failed attempts, those that the latest plan does not unfence.
    pub(super) needs_no_unfencing: BTreeSet<String>,
    /// The nodes that were removed, and stay on the list because they may run services.
    pub(super) removed: BTreeSet<String>,
    /// The nodes that were removed, and that a later configuration lists again.
    pub(crate) listed_again: BTreeSet<String>,
    /// The fenced nodes that a migration may have reached since, each with its resource.
    pub(super) receivers: Vec<(String, String)>,
    /// Whether the latest plan is complete, and no other is due.
    pub(super) is_idle: bool,
    /// The services whose actions in that plan wait for each other.
    pub(super) stuck: BTreeSet<String>,
    pub(super) failed_plans: Option<FailedPlans>,
    /// The latest rolling restart.
    pub(super) rollout: Rollout,
    /// For example `alice on n1`.
    pub(super) rollout_author: Option<String>,
    /// Whether the exit reasons in the saved inputs of plans are to stay unread.
    hides_exit_reasons: bool,
}

/// Those of the latest plans that one failure has abandoned.
#[derive(Clone, Debug)]
pub(super) struct FailedPlans {
    pub(super) count: usize,
    /// The action, its node and its result.
    pub(super) reason: String,
    /// In seconds since the epoch.
    pub(super) first_at: i64,
    pub(super) latest_at: i64,
}

/// The latest fencings of a node that belong together.
#[derive(Clone, Debug)]
pub(super) struct FencingLoop {
    pub(super) count: u32,
    /// In seconds since the epoch.
    pub(super) first_at: i64,
    pub(super) latest_at: i64,
    /// The longest time between two of the fencings, in seconds.
    pub(super) longest_gap_s: i64,
    pub(super) cause: Option<FencingCause>,
    pub(super) is_held: bool,
}

/// A failed operation.
#[derive(Clone, Debug)]
struct FailedOperation {
    /// In seconds since the epoch.
    at: i64,
    /// Resource, task and interval.
    key: String,
    node: String,
}

impl Past {
    /// What a controller remembers.
    pub(crate) fn of<'e>(
        cluster: &Cluster,
        events: impl Iterator<Item = &'e Event>,
        now: i64,
    ) -> Self {
        let (fencings, author) =
            (cluster.fencings().iter(), cluster.changelog().author_of_rollout());
        let events = Vec::from_iter(events);
        Self {
            now,
            barred: barred_scores(&events),
            fencings: fencings.map(|record| (record.clone(), cluster.before(record))).collect(),
            untried: cluster
                .nodes()
                .keys()
                .filter(|node| !cluster.failed_fencings().contains_key(*node))
                .cloned()
                .collect(),
            failures: events.into_iter().filter_map(FailedOperation::of).collect(),
            loops: loops_of(cluster),
            being_started: cluster.being_started(),
            needs_no_unfencing: cluster
                .failed_fencings()
                .keys()
                .filter(|it| cluster.planned_unfencing(it).is_none())
                .cloned()
                .collect(),
            being_fenced: cluster.to_be_fenced().map(str::to_owned).collect(),
            removed: cluster.nodes().keys().filter(|it| cluster.is_removed(it)).cloned().collect(),
            listed_again: status::node_names(cluster.cib())
                .into_iter()
                .filter(|it| cluster.is_removed(it) && !cluster.nodes().contains_key(it))
                .collect(),
            receivers: cluster.receivers().map(|(to, it)| (to.to_owned(), it.to_owned())).collect(),
            is_idle: is_idle(cluster, now),
            stuck: cluster.transition().map(Transition::stuck_services).unwrap_or_default(),
            failed_plans: failed_plans(cluster),
            rollout: cluster.rollout().clone(),
            rollout_author: author.map(|(user, node)| format!("{user} on {node}")),
            hides_exit_reasons: false,
        }
    }

    /// Forgets why nodes were fenced, and which operations failed. The engine plans differently for a part of the CIB,
    /// so an idle cluster is not suspect either.
    pub(crate) fn forget_reasons(&mut self) {
        self.fencings.iter_mut().for_each(|(_, before)| *before = BeforeFencing::default());
        self.failures.clear();
        self.rollout.stopped.iter_mut().for_each(|why| ONLY_FOR_ROOT.clone_into(why));
        (self.is_idle, self.failed_plans) = (false, None);
        self.loops.values_mut().for_each(|one| one.cause = None);
    }

    /// Forgets what agents have said about their failures.
    pub(crate) fn forget_exit_reasons(&mut self) {
        self.hides_exit_reasons = true;
        for (fencing, _) in &mut self.fencings {
            if !fencing.succeeded && !fencing.is_postponed() {
                fencing.detail.clear();
            }
        }
        self.rollout.stopped.iter_mut().for_each(|why| ONLY_FOR_ROOT.clone_into(why));
        self.failed_plans.iter_mut().for_each(|plans| cut_exit_reason(&mut plans.reason));
        self.loops.values_mut().flat_map(|one| &mut one.cause).for_each(forget_exit_reason);
    }

    /// Only these fencings, without their reasons.
    pub(super) fn with_fencings(fencings: &[FencingRecord], now: i64) -> Self {
        let known = fencings.iter();
        let fencings = known.map(|record| (record.clone(), BeforeFencing::default())).collect();
        Self { now, fencings, ..Self::default() }
    }

    /// For tests: fencings, each with the CIB before it. Those that have switched a node off are one streak.
    pub fn told(fencings: impl Iterator<Item = (FencingRecord, String)>, now: i64) -> Self {
        let with_input = |(record, cib): (_, String)| (record, BeforeFencing::told(&cib));
        let mut past =
            Self { now, fencings: fencings.map(with_input).collect(), ..Self::default() };
        for (record, _) in past.fencings.iter().filter(|(record, _)| record.is_off()) {
            let (earlier, at) = (past.loops.get(&record.target), record.at);
            let streak = FencingLoop {
                count: earlier.map_or(1, |it| it.count + 1),
                first_at: earlier.map_or(at, |it| it.first_at),
                latest_at: at,
                longest_gap_s: earlier.map_or(0, |it| it.longest_gap_s.max(at - it.latest_at)),
                cause: earlier.and_then(|_| past.cause_of(record)),
                is_held: false,
            };
            past.loops.insert(record.target.clone(), streak);
        }
        past
    }

    /// The fencings of a node, oldest first.
    pub(super) fn fencings_of(
        &self,
        node: &str,
    ) -> impl DoubleEndedIterator<Item = &FencingRecord> {
        let all = self.fencings.iter().map(|(record, _)| record);
        all.filter(move |record| record.target == node)
    }

    /// The confirmation with which a take-over has gone on without a node. Later confirmations and requests do not
    /// change that, but a node that the cluster has fenced since was back.
    pub(in crate::analysis) fn left_behind_by(&self, node: &str) -> Option<&FencingRecord> {
        let was_back = |fencing| {
            matches!(self.cause_of(fencing), Some(FencingCause::Lost | FencingCause::Failed { .. }))
        };
        let mut all = self.fencings_of(node).rev();
        all.find(|it| it.is_confirmed_for_take_over() || was_back(it))
            .filter(|it| it.is_confirmed_for_take_over())
    }

    /// The latest fencing of a node, if it has failed and belongs to the present loss.
    pub(super) fn failed_fencing(&self, node: &str) -> Option<&FencingRecord> {
        let latest = self.fencings_of(node).next_back();
        latest.filter(|fencing| !fencing.succeeded && !self.untried.contains(node))
    }

    /// Why a node was fenced; `None` if that is no longer known.
    pub(super) fn cause_of(&self, fencing: &FencingRecord) -> Option<FencingCause> {
        let mut cause = self.before(fencing)?.cause(&fencing.target)?;
        if self.hides_exit_reasons {
            forget_exit_reason(&mut cause);
        }
        Some(cause)
    }

    /// Why the latest fencing was necessary, as a clause.
    pub(crate) fn why_last_fenced(&self) -> Option<String> {
        let (fencing, _) = self.fencings.last().filter(|(fencing, _)| fencing.is_off())?;
        Some(match self.cause_of(fencing)? {
            FencingCause::Lost => "it was lost".to_owned(),
            FencingCause::Failed { resource, task, .. } => {
                format!("{resource} {} there", super::failed(&task))
            }
            FencingCause::Requested => "that was requested".to_owned(),
        })
    }

    /// A resource that was promoted on a node when it was fenced.
    pub(super) fn promoted_before(&self, fencing: &FencingRecord) -> Option<String> {
        self.before(fencing)?.promoted_on(&fencing.target)
    }

    /// Whether a node could not write to its disk when it was fenced.
    pub(super) fn had_bad_disk(&self, fencing: &FencingRecord) -> bool {
        self.before(fencing).is_some_and(|before| before.had_bad_disk(&fencing.target))
    }

    fn before(&self, fencing: &FencingRecord) -> Option<&BeforeFencing> {
        self.fencings.iter().find(|(record, _)| record == fencing).map(|(_, before)| before)
    }

    /// The latest fencings of a node that belong together.
    pub(super) fn fencing_loop(&self, node: &str) -> Option<FencingLoop> {
        self.loops.get(node).cloned()
    }

    pub(super) fn barred_since(&self, attribute: &(String, String)) -> Option<i64> {
        self.barred.get(attribute).copied()
    }

    /// When the first of the latest `count` failures of an operation on a node happened.
    pub(super) fn first_failure(&self, key: &str, node: &str, count: u64) -> Option<i64> {
        let nth = usize::try_from(count.checked_sub(1)?).ok()?;
        let failures = self.failures.iter().rev();
        let mut same = failures.filter(|failure| failure.key == key && failure.node == node);
        same.nth(nth).map(|failure| failure.at)
    }
}

fn barred_scores(events: &[&Event]) -> BTreeMap<(String, String), i64> {
    let mut barred = BTreeMap::new();
    for event in events {
        let What::Attribute { node, name, value } = &event.what else { continue };
        if !name.starts_with("master-") {
            continue;
        }
        let attribute = (node.clone(), name.clone());
        if value.as_deref().and_then(Score::parse).is_none_or(Score::is_negative) {
            barred.entry(attribute).or_insert(event.at);
        } else {
            barred.remove(&attribute);
        }
    }
    barred
}

fn forget_exit_reason(cause: &mut FencingCause) {
    if let FencingCause::Failed { said, .. } = cause {
        *said = None;
    }
}

fn is_settled(cluster: &Cluster) -> bool {
    cluster.wanted().is_none() && cluster.transition().is_some_and(|plan| plan.is_over())
}

/// Whether the cluster has settled, and its plan was made for the present time. Another controller's clock may have
/// put that plan a few seconds ahead.
fn is_idle(cluster: &Cluster, now: i64) -> bool {
    is_settled(cluster)
        && cluster.transition().is_some_and(|plan| {
            let next = plan.graph.attributes.recheck_by.filter(|by| *by > plan.now.seconds);
            cluster.time_ahead(now).is_none() && next.is_none_or(|next| now < next)
        })
}

/// The most frequent reason among the latest plans that all had a failure, if it is too frequent.
fn failed_plans(cluster: &Cluster) -> Option<FailedPlans> {
    // A fencing that fails is a problem of its node.
    if is_settled(cluster) || cluster.fencing_failures() > 0 {
        return None;
    }
    // The reason for a plan says how the one before it ended.
    let after_failures =
        cluster.history().records().rev().map(|record| &record.head).take_while(|plan| {
            let previous = cluster.endings().find(plan.transition.saturating_sub(1));
            previous.is_some_and(|ending| ending.progress.contains(&Progress::Failed))
        });
    let mut times: BTreeMap<&str, Vec<i64>> = BTreeMap::new();
    for plan in after_failures {
        times.entry(&plan.reason).or_default().push(plan.now);
    }
    let (reason, times) = times.into_iter().max_by_key(|(_, times)| times.len())?;
    let (count, first_at, latest_at) = (times.len(), *times.last()?, *times.first()?);
    (count > TOLERATED_FAILURES).then(|| FailedPlans {
        count,
        reason: reason.to_owned(),
        first_at,
        latest_at,
    })
}

fn loops_of(cluster: &Cluster) -> BTreeMap<String, FencingLoop> {
    let loops = cluster.fencing_streaks().map(|(node, streak)| {
        let one = FencingLoop {
            count: streak.count,
            first_at: streak.first_at,
            latest_at: streak.latest_at,
            longest_gap_s: streak.longest_gap_s,
            cause: Some(streak.cause.clone()),
            is_held: cluster.is_held(node),
        };
        (node.to_owned(), one)
    });
    loops.collect()
}

impl FailedOperation {
    fn of(event: &Event) -> Option<Self> {
        let (key, node, has_failed) = match &event.what {
            What::Done { key, node, expected, .. } => (key, node, !expected),
            // A recurring monitor reports only changes.
            What::Observed { key, node, outcome } => {
                (key, node, !matches!(outcome.code.effective().0, 0 | 8))
            }
            _ => return None,
        };
        has_failed.then(|| Self { at: event.at, key: key.clone(), node: node.clone() })
    }
}
