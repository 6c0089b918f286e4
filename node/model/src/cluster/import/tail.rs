//! Applies the entries behind an old snapshot with today's steps, under the rules of their levels for users' data.
//!
//! Today's plans may differ from the old ones. The log has the digest of each plan, so that shows. Such a plan loses its
//! input, and its results are matched to today's actions by what they say about themselves.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use lockstep_engine::graph::GraphAction;
use lockstep_engine::task::Task;

use super::commands::OldEntry;
use super::handover::Departures;
use super::log_age::LogAge;
use super::{ImportError, OldLog, commands, early, layouts};
use crate::cluster::Cluster;
use crate::cluster::command::{Command, ControllerId, Epoch, Submission};
use crate::cluster::event::{Event, What};
use crate::cluster::fencing::records::FencingRecord;
use crate::cluster::plan::action::{instance, interval_ms, is_on, is_switching_off, is_unfencing};
use crate::cluster::plan::policy::{Digest, Policy};
use crate::cluster::status;
use crate::orders::{FENCE, OrderKey, Report, ResultCode, SWITCHING_OFF};

/// The level of an empty log.
pub(super) const FIRST_LEVEL: u16 = 2;
/// The first levels that have lives of nodes, and claims of services.
pub(super) const WITH_LIVES: u16 = 6;
pub(super) const WITH_CLAIMS: u16 = 7;

/// An element of the log.
#[derive(Clone, Debug)]
pub(super) enum Step<E> {
    Entry(E),
    Voters(BTreeSet<ControllerId>),
}

/// What later entries prove about earlier ones.
#[derive(Default)]
struct Evidence {
    /// The indexes of the changes that were signed, and of the plans that got a digest.
    accepted: BTreeSet<u64>,
    /// The reported digests, by plan.
    digests: BTreeMap<u64, Vec<Digest>>,
}

impl Evidence {
    fn of(tail: &[(u64, Step<(i64, OldEntry)>)]) -> Self {
        let (mut evidence, mut proposed) = (Self::default(), BTreeMap::new());
        for (at, step) in tail {
            let command = match step {
                Step::Entry((_, OldEntry::Command(command))) => command,
                Step::Entry((_, OldEntry::Sign { index, .. })) => {
                    evidence.accepted.insert(*index);
                    continue;
                }
                _ => continue,
            };
            match &**command {
                Command::Plan { transition, .. } | Command::Overtake { transition, .. } => {
                    proposed.insert(*transition, *at);
                }
                Command::Digest { transition, digest, .. } => {
                    let digests = evidence.digests.entry(*transition).or_default();
                    evidence
                        .accepted
                        .extend(proposed.get(transition).filter(|_| digests.is_empty()));
                    digests.push(*digest);
                }
                _ => {}
            }
        }
        evidence
    }
}

/// The state of an old log.
pub(super) struct Replay {
    pub(super) cluster: Cluster,
    pub(super) departures: Departures,
    pub(super) events: Vec<Event>,
    evidence: Evidence,
    log_age: LogAge,
    /// The plans that today's steps have not repeated, each with its digest in the log.
    lost: BTreeMap<u64, Option<Digest>>,
}

impl Replay {
    pub(super) fn of(
        log: &OldLog,
        name: &str,
        policy: Arc<dyn Policy>,
    ) -> Result<Self, ImportError> {
        let decode = |(index, step): &(u64, Step<Vec<u8>>)| match step {
            Step::Voters(voters) => Ok((*index, Step::Voters(voters.clone()))),
            Step::Entry(bytes) => commands::decode(bytes)
                .map(|entry| (*index, Step::Entry(entry)))
                .map_err(|error| ImportError::Entry { index: *index, error }),
        };
        let tail = log.tail.iter().map(decode).collect::<Result<Vec<_>, _>>()?;
        let (cluster, log_age) = if log.snapshot.is_empty() {
            (Cluster::new(name, 0, policy).founded_at(FIRST_LEVEL), LogAge::default())
        } else {
            layouts::restore(name, &log.snapshot, policy)?
        };
        let evidence = Evidence::of(&tail);
        let mut replay = Self {
            cluster,
            departures: Departures::default(),
            events: Vec::new(),
            evidence,
            log_age,
            lost: BTreeMap::new(),
        };
        for (index, step) in tail {
            replay.drop_later_state();
            let level = replay.level();
            match step {
                Step::Voters(voters) => {
                    replay.cluster.set_voters(index, voters);
                    replay.cluster.raise_level();
                }
                Step::Entry((at, entry)) => replay.take(index, at, entry),
            }
            replay.derive_state(level, replay.level());
        }
        let plans = &mut replay.cluster.plans;
        plans.history.lose_inputs(&replay.lost);
        plans.endings.keep_saved(&plans.history);
        Ok(replay)
    }

    pub(super) fn level(&self) -> u16 {
        self.cluster.versions.level()
    }

    /// Drops what today's steps have noted, and the present level did not know.
    pub(super) fn drop_later_state(&mut self) {
        let (level, cluster) = (self.level(), &mut self.cluster);
        if level < WITH_CLAIMS {
            (cluster.claims, cluster.nodes.epoch, self.log_age) = Default::default();
        }
        if level < WITH_LIVES {
            early::drop_later_state(cluster);
        }
    }

    fn take(&mut self, index: u64, at: i64, entry: OldEntry) {
        self.cluster.index = index;
        if !matches!(entry, OldEntry::Command(_)) {
            self.cluster.cib.time = self.cluster.cib.time.max(at);
        }
        match entry {
            OldEntry::Command(command) => self.apply(index, at, *command),
            OldEntry::Sign { index: change, user, node } => {
                self.cluster.changelog.sign(change, &user, &node);
                let what = What::Signed { index: change, user, node };
                self.events.push(Event { index, at: self.cluster.cib.time, what });
            }
            OldEntry::Annotate { index, message } => self.cluster.annotate(index, message),
        }
    }

    fn apply(&mut self, index: u64, mut at: i64, mut command: Command) {
        let (level, planned) = (self.level(), self.cluster.plans.planned);
        if level < WITH_LIVES {
            // The time never went back.
            at = at.max(self.cluster.cib.time);
            self.cluster.cib.time = at;
        }
        let is_accepted = self.evidence.accepted.contains(&index);
        self.departures.note(&self.cluster, &command, at);
        self.prepare(&mut command, is_accepted);
        let entry = Submission::new(at, command);
        let mut news = Vec::new();
        self.log_age.during(&mut self.cluster, &entry.command, &mut news, |cluster, news| {
            if level < WITH_LIVES {
                early::apply(cluster, entry.clone(), news);
            } else if !early::apply_as_today(cluster, entry.clone(), news) && is_accepted {
                insist(cluster, entry.clone(), news);
            }
        });
        if self.cluster.plans.planned != planned {
            self.check_plan(planned);
        }
        // The events of another plan would name actions that no node has carried out.
        if !self.lost.contains_key(&self.cluster.plans.planned) {
            let at = self.cluster.cib.time;
            self.events.extend(news.into_iter().map(|what| Event {
                index,
                at,
                what: what.abridged(),
            }));
        }
    }

    /// Makes sure that today's step takes a command as its own level did.
    fn prepare(&mut self, command: &mut Command, is_accepted: bool) {
        match command {
            Command::ReplaceConfig { expected: Some(expected), .. }
            | Command::Rename { expected: Some(expected), .. }
            | Command::PatchConfig { expected, .. }
                if is_accepted =>
            {
                self.set_epoch(*expected);
            }
            Command::Report { node, report, .. } if !report.repeated => {
                self.match_result(node, report)
            }
            // The number of the action may stand for the fencing of another node today.
            Command::GiveUp { key, .. }
                if self.lost.contains_key(&key.transition)
                    && self
                        .cluster
                        .plans
                        .action_of(*key)
                        .is_some_and(|it| it.to_task() == Task::Fence) =>
            {
                *key = OrderKey::NONE;
            }
            Command::FencedItself { key } if self.lost.contains_key(&key.transition) => {
                *key = self.open_order(is_switching_off).unwrap_or(OrderKey::NONE);
            }
            _ => {}
        }
    }

    fn set_epoch(&mut self, Epoch { admin, epoch }: Epoch) {
        let root = self.cluster.cib.root();
        for (name, value) in [("admin_epoch", admin), ("epoch", epoch)] {
            self.cluster.cib.xml.set_attr(root, name, &value.to_string());
        }
    }

    /// Compares the latest plan with its digest. One without a digest is as trustworthy as the plan before it.
    fn check_plan(&mut self, before: u64) {
        let Some(plan) = self.cluster.plans.history.records().next_back() else { return };
        let (number, rebuilt) = (plan.head.transition, plan.head.digest);
        match self.evidence.digests.get(&number) {
            Some(reported) if rebuilt.is_some_and(|it| reported.contains(&it)) => {}
            Some(reported) => _ = self.lost.insert(number, reported.first().copied()),
            None if self.lost.contains_key(&before) => _ = self.lost.insert(number, rebuilt),
            None => {}
        }
    }

    /// The order of the only open action of the plan in force that is like this.
    fn open_order(&self, is_like: impl Fn(&GraphAction) -> bool) -> Option<OrderKey> {
        let plan = self.cluster.plans.transition.as_ref()?;
        let mut all = plan.open_actions().filter(|(_, action)| is_like(action));
        all.next().filter(|_| all.next().is_none()).map(|(synapse, _)| plan.order_of(synapse))
    }

    /// Lets a result meet the action that it is about.
    fn match_result(&mut self, node: &str, report: &mut Report) {
        let plans = &self.cluster.plans;
        let is_known =
            !self.lost.contains_key(&report.key.transition) && plans.can_carry(report.key);
        if !is_known && report.key.is_planned() && report.key.transition == plans.planned {
            let found = self.open_order(|action| is_about(action, node, report));
            report.key = found.unwrap_or(OrderKey::unplanned(report.key.transition, [0; 4]));
            if found.is_none() {
                self.record_fencing(node, report);
            }
        }
        // Executors before 0.1.5 have not named the target of a fencing.
        let fencing = self.cluster.plans.action_of(report.key).filter(|it| is_switching_off(it));
        if let Some(target) = fencing.and_then(|it| it.node.as_ref())
            && report.task == FENCE
            && report.target().is_none()
        {
            report.resource = format!("{SWITCHING_OFF}{}", target.name);
        }
    }

    /// Adds a fencing to the history for which today's plan has no action. It proves nothing.
    fn record_fencing(&mut self, by: &str, report: &Report) {
        let Some(target) = report.target() else { return };
        let action = status::option(&self.cluster.cib, "fencing-action").unwrap_or("reboot");
        self.cluster.fencing.history.add(FencingRecord {
            at: self.cluster.cib.time,
            target: target.to_owned(),
            action: action.to_owned(),
            by: Some(by.to_owned()),
            succeeded: report.outcome.code == ResultCode::OK,
            detail: report.outcome.reason.clone(),
        });
    }
}

/// Carries out a command that its own level has accepted, and today's step refuses.
fn insist(cluster: &mut Cluster, entry: Submission, news: &mut Vec<What>) {
    match entry.command {
        Command::Overtake { transition, utc_offset, .. } => {
            let command = Command::Plan { transition, utc_offset };
            early::apply_as_today(cluster, Submission { command, ..entry }, news);
        }
        command => early::configure(cluster, &command, news),
    }
}

/// Whether a report from a node describes the result of an action.
fn is_about(action: &GraphAction, node: &str, report: &Report) -> bool {
    if report.task == FENCE {
        return match report.target() {
            Some(target) => is_switching_off(action) && is_on(action, target),
            None => is_switching_off(action) || is_unfencing(action),
        };
    }
    is_on(action, node)
        && action.task == report.task
        && interval_ms(action) == report.interval_ms
        && instance(action).unwrap_or_default() == report.resource
}
