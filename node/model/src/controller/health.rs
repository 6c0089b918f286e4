//! What controllers measure about their machines and paths, and tell each other.
//!
//! None of it is in the log, because it matters most when the log does not work. Each controller sends its [`Health`] to
//! all others, and passes on that of a machine which another one does not hear. So all of them draw the same
//! [conclusions](survey). The leader acts on these ([`cures`]).

mod clocks;
mod cures;
pub mod gateways;
mod losses;
pub mod rivals;
mod survey;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use lockstep_base::moment::Moment;
use lockstep_engine::parse::Document;
use serde::{Deserialize, Serialize};

use self::clocks::Reading;
pub(super) use self::cures::Cures;
use self::losses::Losses;
use self::rivals::{Apart, Reign};
pub use self::survey::{Path, Survey, path};
use super::{Controller, Effect};
use crate::cluster::nodes::unsteady::UNSTEADY;
use crate::cluster::status::attributes;

/// Time between two reports while nothing changes, in milliseconds.
const CALM_MS: u64 = 1_000;
/// The same after some controller has begun to miss a node. The leader has to know soon who still hears that node.
const ALERT_MS: u64 = 100;
/// Time for which reports stay that frequent, in milliseconds.
const ALERT_FOR_MS: u64 = 1_000;
/// A report that is older than this says nothing about the present, in milliseconds.
const FRESH_MS: u64 = 2_500;
/// A path is broken after this long a silence, in milliseconds. A controller that restarts is back sooner.
const BROKEN_AFTER_MS: u64 = 3_000;
/// Time within which the others connect to a controller that has started, in milliseconds.
const CONNECTED_AFTER_MS: u64 = 5_000;
/// A node is unsteady after this many breaks of its connection within [`BREAKS_WITHIN_MS`].
const BREAKS: usize = 3;
const BREAKS_WITHIN_MS: u64 = 60_000;
/// Number of long breaks in that time after which a node is the last choice, and after which it is emptied.
const BREAKS_TO_AVOID: usize = 3;
const BREAKS_TO_EMPTY: usize = 5;
/// A gap of this length between two ticks is a pause of the controller itself, in milliseconds.
const GAP_MS: u64 = 400;
/// Time in which executors connect again after a controller has paused, had no quorum or lost a link, in
/// milliseconds.
const RECOVERY_MS: u64 = 2_000;
/// Time for which a trouble that has passed is remembered, in milliseconds.
const MEMORY_MS: u64 = 300_000;
/// Upper bound on the nodes in each list of a report. A report has to fit into a small packet.
const MAX_NAMED: usize = 8;
/// Upper bound on the controllers whose reports are kept.
const MAX_REPORTS: usize = 64;

/// A write that takes longer than this is a pause of the disk, in milliseconds.
pub const STALL_MS: u64 = 2_000;
/// Time until a pause has been measured and reported, in milliseconds. A disk is tried once in a second.
pub(super) const PAUSE_IS_KNOWN_MS: u64 = STALL_MS + 1_500;

/// The state of a controller's disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Disk {
    #[default]
    Works,
    /// It has paused within the last minutes.
    HasPaused,
    /// A write has been under way for more than [`STALL_MS`].
    Pauses,
    Full,
    /// A write has failed with this error.
    Fails(String),
    /// The log has this damage, and has to come from the leader.
    Damaged(String),
}

/// What a shell has found out about its machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Measured {
    Disk(Disk),
    /// The last words of an executor that does not start, or `None` once it runs.
    Executor(Option<String>),
    /// Whether only small packets reach the controller of this node.
    Path {
        node: String,
        is_narrow: bool,
    },
    /// Whether the controller of this node accepts no new connection, although an older one works.
    Calls {
        node: String,
        fail: bool,
    },
    /// The packets for this node's executor since the last measurement, if any were lost.
    Losses {
        node: String,
        sent: u32,
        lost: u32,
    },
    /// A link to another controller has just failed, and a second one works. Connections move to that one.
    LinkLost,
}

/// A controller's report about its machine and its paths. Controllers send it to each other as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Health {
    node: String,
    /// The id of its process, and the time since that has started.
    process: u64,
    age_ms: u64,
    is_relayed: bool,
    leads: bool,
    may_lead: bool,
    disk: Disk,
    executor: Option<String>,
    /// The voters that do not answer, each with the milliseconds since then.
    silent: BTreeMap<String, u64>,
    /// The same for the online nodes whose executors are not connected.
    absent: BTreeMap<String, u64>,
    /// The controllers that only get small packets.
    narrow: BTreeSet<String>,
    /// The controllers that answer, and accept no new connection. Most firewalls keep the established ones.
    closed: BTreeSet<String>,
    /// The errors of the disks with which other controllers have ended. These send their last reports only once.
    failed_disks: BTreeMap<String, String>,
    /// The nodes whose connections keep breaking.
    unsteady: BTreeSet<String>,
    /// Those of them with [`BREAKS_TO_AVOID`] long breaks, and with [`BREAKS_TO_EMPTY`].
    doubtful: BTreeSet<String>,
    failing: BTreeSet<String>,
    /// The nodes whose packets are lost, while those of the others arrive; or its own, if most are lost for long.
    lossy: BTreeSet<String>,
    /// The nodes whose packets are lost, if that concerns most of them. Then this controller can blame none.
    all_lossy: BTreeSet<String>,
    /// Whether it has stopped services for lack of a quorum within the last minutes.
    has_stopped: bool,
    clock: Option<Reading>,
    /// The highest version of commands that it understands. It announces less while the level is held.
    version: u16,
    #[serde(skip_serializing_if = "Option::is_none")]
    reign: Option<Reign>,
}

/// The measurements of this controller, and the latest report of each other one.
#[derive(Debug, Default)]
pub(super) struct Observations {
    own: Health,
    paused_ms: Option<u64>,
    pub(super) stopped_ms: Option<u64>,
    /// Since when each node has been missing.
    silent: BTreeMap<String, u64>,
    absent: BTreeMap<String, u64>,
    breaks: BTreeMap<String, Breaks>,
    losses: Losses,
    /// The reports by node, each with the time of its arrival.
    others: BTreeMap<String, (Health, u64)>,
    /// The latest tick, and the latest one that followed a pause or found no quorum.
    ticked_ms: u64,
    troubled_ms: u64,
    told_ms: Option<u64>,
    alert_until_ms: u64,
    apart: Option<Apart>,
}

/// The periods in which a node's controller or executor was not heard. A restart of either erases them.
#[derive(Debug, Default)]
struct Breaks {
    /// When the latest ones ended, the last one first.
    ended_ms: VecDeque<u64>,
    /// The same for those that lasted for half of `node_lost_ms`. The operator has chosen to sit shorter ones out.
    long_ended_ms: VecDeque<u64>,
    /// The process of the executor, and the last two times that it had to connect again, the later one first.
    executor: Option<u64>,
    reconnected_ms: [Option<u64>; 2],
    /// Whether the present period is the executor's restart.
    is_restart: bool,
    /// Whether the node has the leader's mark for them.
    is_marked: bool,
}

impl Breaks {
    /// If only the controller drops out, the services are not in danger.
    fn are_frequent(&self, now: Moment) -> bool {
        let is_recent = |at_ms: &u64| is_within(BREAKS_WITHIN_MS, *at_ms, now);
        self.ended_ms.get(BREAKS - 1).is_some_and(is_recent)
            && self.reconnected_ms[1].as_ref().is_some_and(is_recent)
    }

    fn count_long(&self, now: Moment) -> usize {
        self.long_ended_ms.iter().filter(|at_ms| is_within(BREAKS_WITHIN_MS, **at_ms, now)).count()
    }

    fn clear(&mut self) {
        self.ended_ms.clear();
        self.long_ended_ms.clear();
    }
}

impl Disk {
    /// Whether its controller confirms entries.
    pub fn can_write(&self) -> bool {
        matches!(self, Self::Works | Self::HasPaused)
    }
}

impl Health {
    /// The node of the controller that has made it.
    pub fn node(&self) -> &str {
        &self.node
    }

    /// The nodes whose controllers or executors it does not hear.
    fn unheard(&self) -> BTreeSet<&str> {
        self.silent.keys().chain(self.absent.keys()).map(String::as_str).collect()
    }

    /// Those of them that another report does hear.
    fn only_heard_by<'a>(&'a self, other: &'a Self) -> impl Iterator<Item = &'a String> {
        let only_absent = self.absent.keys().filter(|node| !self.silent.contains_key(*node));
        let is_heard =
            |node: &&String| !other.silent.contains_key(*node) && !other.absent.contains_key(*node);
        self.silent.keys().chain(only_absent).filter(is_heard)
    }

    fn cannot_call(&self, node: &str) -> bool {
        self.silent.contains_key(node) || self.closed.contains(node)
    }

    /// Whether it cannot call another controller, which can call it.
    fn is_shut_out_by(&self, other: &Self) -> bool {
        self.cannot_call(&other.node) && !other.cannot_call(&self.node)
    }

    /// The controllers that it has been unable to call for longer than a restart takes.
    fn failed_calls(&self) -> impl Iterator<Item = &String> {
        let silent = self.silent.iter().filter(|(_, for_ms)| **for_ms >= BROKEN_AFTER_MS);
        silent.map(|(node, _)| node).chain(&self.closed)
    }

    /// Whether the others have had the time to connect to it.
    fn is_established(&self) -> bool {
        self.age_ms >= CONNECTED_AFTER_MS
    }

    fn misses_more_than(&self, earlier: &Self) -> bool {
        self.only_heard_by(earlier).next().is_some()
    }
}

impl Observations {
    pub(super) fn connected(&mut self, node: &str, process: u64, now: Moment) {
        let breaks = self.breaks.entry(node.to_owned()).or_default();
        let is_own_fault = !is_within(GAP_MS, self.ticked_ms, now)
            || is_within(RECOVERY_MS, self.troubled_ms, now);
        if breaks.executor != Some(process) {
            let is_restart = self.own.unheard().contains(node);
            *breaks = Breaks { executor: Some(process), is_restart, ..Breaks::default() };
        } else if !is_own_fault {
            breaks.reconnected_ms = [Some(now.monotonic_ms), breaks.reconnected_ms[0]];
        }
    }

    /// Takes back the latest connections, and excuses the next ones: the network has caused them, and no machine.
    fn excuse_connections(&mut self, now: Moment) {
        self.troubled_ms = now.monotonic_ms;
        for Breaks { reconnected_ms, .. } in self.breaks.values_mut() {
            if reconnected_ms[0].is_some_and(|at_ms| is_within(RECOVERY_MS, at_ms, now)) {
                *reconnected_ms = [reconnected_ms[1], None];
            }
        }
    }

    /// Counts a break for each node that was missed, and whose controller and executor are both heard again.
    fn count_breaks(&mut self, latest: &Health, node_lost_ms: u64, now: Moment) {
        for node in self.own.only_heard_by(latest) {
            let Some(breaks) = self.breaks.get_mut(node) else { continue };
            if std::mem::take(&mut breaks.is_restart) {
                continue;
            }
            breaks.ended_ms.push_front(now.monotonic_ms);
            breaks.ended_ms.truncate(BREAKS);
            if self.own.silent.get(node).max(self.own.absent.get(node)) >= Some(&(node_lost_ms / 2))
            {
                breaks.long_ended_ms.push_front(now.monotonic_ms);
                breaks.long_ended_ms.truncate(BREAKS_TO_EMPTY);
            }
        }
    }

    /// Erases the breaks and losses of each node whose mark has been removed, by an operator for example.
    fn forgive(&mut self, cib: &Document, now: Moment) {
        for (node, breaks) in &mut self.breaks {
            let was_marked = breaks.is_marked;
            let is_suspect = breaks.are_frequent(now) || self.own.lossy.contains(node);
            breaks.is_marked = is_suspect && attributes::transient(cib, node, UNSTEADY).is_some();
            if was_marked && !breaks.is_marked && is_suspect {
                breaks.clear();
                self.losses.forget(node);
            }
        }
    }

    /// Erases all breaks and losses, because this machine has caused them. Together with those that the next unsteady
    /// machine causes, they would blame a healthy one.
    fn take_blame(&mut self) {
        self.breaks.values_mut().for_each(Breaks::clear);
        self.losses = Losses::default();
    }

    /// The reports that describe the present, this controller's own first.
    fn fresh(&self, now: Moment) -> impl Iterator<Item = &Health> + Clone {
        let others =
            self.others.values().filter(move |(_, at_ms)| is_within(FRESH_MS, *at_ms, now));
        std::iter::once(&self.own).chain(others.map(|(report, _)| report))
    }

    pub(super) fn has_lost_log(&self) -> bool {
        matches!(self.own.disk, Disk::Damaged(_))
    }

    /// Whether the controller of a node says at present that its disk pauses.
    pub(super) fn is_pausing(&self, node: &str, now: Moment) -> bool {
        self.fresh(now).any(|report| report.node == node && report.disk == Disk::Pauses)
    }

    fn failed_disks(&self) -> BTreeMap<String, String> {
        let failed = self.others.iter().filter_map(|(node, (report, _))| match &report.disk {
            Disk::Fails(error) => Some((node.clone(), error.clone())),
            _ => None,
        });
        failed.take(MAX_NAMED).collect()
    }

    /// The nodes with frequent breaks, of which at least this many were long.
    fn unsteady(&self, long: usize, now: Moment) -> BTreeSet<String> {
        let all =
            self.breaks.iter().filter(|(_, it)| it.are_frequent(now) && it.count_long(now) >= long);
        all.map(|(node, _)| node.clone()).take(MAX_NAMED).collect()
    }
}

impl Controller {
    pub(super) fn measured(&mut self, now: Moment, measured: Measured, out: &mut Vec<Effect>) {
        let Observations { own, paused_ms, told_ms, .. } = &mut self.observations;
        let before = own.clone();
        match measured {
            Measured::Disk(disk) => {
                if matches!(disk, Disk::Pauses | Disk::HasPaused) {
                    *paused_ms = Some(now.monotonic_ms);
                }
                let has_paused = paused_ms.is_some_and(|at_ms| is_within(MEMORY_MS, at_ms, now));
                own.disk = if disk == Disk::Works && has_paused { Disk::HasPaused } else { disk };
            }
            Measured::Executor(last_words) => own.executor = last_words,
            Measured::Path { node, is_narrow: true } => drop(own.narrow.insert(node)),
            Measured::Path { node, is_narrow: false } => drop(own.narrow.remove(&node)),
            Measured::Calls { node, fail: true } => drop(own.closed.insert(node)),
            Measured::Calls { node, fail: false } => drop(own.closed.remove(&node)),
            Measured::Losses { node, sent, lost } => {
                let others =
                    self.cluster.nodes().len().max(self.voting_nodes.len()).saturating_sub(1);
                let Observations { own, losses, .. } = &mut self.observations;
                losses.add(node, sent, lost, others, now);
                return losses.suspect_own(&own.node, now);
            }
            Measured::LinkLost => return self.observations.excuse_connections(now),
        }
        if *own != before {
            // A controller whose disk has failed has no further tick.
            *told_ms = None;
            self.tell_health(now, out);
        }
    }

    /// Brings this controller's report up to date, and sends it if that is due.
    pub(super) fn tell_health(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let reign = self.reign();
        let Some(node) = &self.own.node else { return };
        let is_silent = |voter: &&String| *voter != node && !self.answering.contains(*voter);
        let online = self.cluster.nodes().iter().filter(|(_, record)| record.online);
        let absent = online.map(|(node, _)| node).filter(|node| !self.peers.contains_key(*node));
        let is_blamed = self.is_blamed(node, now);
        let seen = &mut self.observations;
        if is_blamed {
            seen.take_blame();
        }
        if self.quorum_lost.is_some() || !is_within(GAP_MS, seen.ticked_ms, now) {
            seen.troubled_ms = now.monotonic_ms;
        }
        seen.ticked_ms = now.monotonic_ms;
        seen.forgive(self.cluster.cib(), now);
        let own = Health {
            node: node.clone(),
            process: self.settings.incarnation,
            age_ms: now.monotonic_ms.saturating_sub(self.started_ms.unwrap_or_default()),
            leads: self.leading.is_some(),
            // A witness has no node.
            may_lead: self.eligible && self.leaving.is_none() && self.own_node.is_some(),
            silent: missing_for(&mut seen.silent, self.voting_nodes.iter().filter(is_silent), now),
            absent: missing_for(&mut seen.absent, absent, now),
            failed_disks: seen.failed_disks(),
            unsteady: seen.unsteady(0, now),
            doubtful: seen.unsteady(BREAKS_TO_AVOID, now),
            failing: seen.unsteady(BREAKS_TO_EMPTY, now),
            lossy: seen.losses.lossy(now),
            all_lossy: seen.losses.all_lossy(now),
            has_stopped: seen.stopped_ms.is_some_and(|at_ms| is_within(MEMORY_MS, at_ms, now)),
            version: self.version,
            clock: Some(self.clock.into()),
            reign,
            ..seen.own.clone()
        };
        let may_have_rival = seen.apart.is_some() && self.answering.iter().any(|it| it != node);
        if own.misses_more_than(&seen.own) || may_have_rival {
            seen.alert_until_ms = now.monotonic_ms.saturating_add(ALERT_FOR_MS);
        }
        seen.count_breaks(&own, self.settings.node_lost_ms, now);
        seen.own = own;
        let every_ms = if now.monotonic_ms < seen.alert_until_ms { ALERT_MS } else { CALM_MS };
        if seen.told_ms.is_none_or(|at_ms| !is_within(every_ms, at_ms, now)) {
            seen.told_ms = Some(now.monotonic_ms);
            out.push(Effect::TellHealth(Box::new(seen.own.clone())));
        }
    }

    /// Keeps the report of another controller, and passes it on if a third one may not have got it.
    pub(super) fn hear_of_health(&mut self, now: Moment, report: Health) -> Option<Effect> {
        let seen = &mut self.observations;
        let known = seen.others.get(&report.node).map(|(known, _)| known);
        let is_old =
            |known: &Health| known.process == report.process && known.age_ms > report.age_ms;
        if self.own.node.as_ref() == Some(&report.node) || known.is_some_and(is_old) {
            return None;
        }
        if known.is_none_or(|known| report.misses_more_than(known)) {
            seen.alert_until_ms = now.monotonic_ms.saturating_add(ALERT_FOR_MS);
        }
        if known.is_none_or(|known| known.process != report.process) {
            // It may have booted with a wrong date.
            seen.told_ms = None;
            seen.breaks.get_mut(&report.node).into_iter().for_each(Breaks::clear);
        }
        let is_apart = |third: &Health| {
            third.silent.contains_key(&report.node) || report.silent.contains_key(&third.node)
        };
        let relayed = (!report.is_relayed && seen.fresh(now).skip(1).any(is_apart))
            .then(|| Effect::TellHealth(Box::new(Health { is_relayed: true, ..report.clone() })));
        seen.others.insert(report.node.clone(), (report, now.monotonic_ms));
        if seen.others.len() > MAX_REPORTS {
            seen.others.retain(|_, (_, at_ms)| is_within(FRESH_MS, *at_ms, now));
        }
        relayed
    }

    /// The answer to a report, if this controller cannot send its own there. That happens behind a firewall, which
    /// only lets connections out. The answer also has the reports of those that the sender cannot call.
    pub fn health_in_return(&self, now: Moment, report: &Health) -> Vec<Health> {
        let own = &self.observations.own;
        if report.is_relayed || !own.silent.contains_key(&report.node) {
            return Vec::new();
        }
        let others = self.observations.fresh(now).skip(1);
        let missed = others.filter(|it| !it.is_relayed && report.silent.contains_key(&it.node));
        let relayed = missed.map(|it| Health { is_relayed: true, ..it.clone() });
        std::iter::once(own.clone()).chain(relayed).collect()
    }

    /// The version of a controller that could lead, if this leader's port is closed to it. Neither its executor nor
    /// its proposals get here then. A report from before the latest change may be of a machine that has been fenced.
    pub(super) fn version_of_shut_out(&self, node: &str) -> Option<u16> {
        let seen = &self.observations;
        let (report, at_ms) = seen.others.get(node)?;
        let is_current = !report.is_relayed && *at_ms > self.leading.as_ref()?.changed_at_ms;
        let is_shut_out = report.failed_calls().any(|other| *other == seen.own.node);
        (is_current && is_shut_out && report.may_lead).then_some(report.version)
    }

    /// Whether only pausing disks keep a majority that answers from deciding. Then no other controllers can decide
    /// either, so nothing is started elsewhere, and services may keep running.
    pub(super) fn awaits_disks(&self, now: Moment) -> bool {
        let heard = self.observations.fresh(now).filter(|it| self.voting_nodes.contains(&it.node));
        let pausing = heard.clone().filter(|report| report.disk == Disk::Pauses);
        let own = &self.observations.own;
        let blocked = heard.clone().filter(|it| it.disk == Disk::Pauses || it.node == own.node);
        let voters = self.voting_nodes.len();
        pausing.count() > 0 && heard.count() * 2 > voters && blocked.count() * 2 >= voters
    }
}

/// Updates the times since which nodes have been missing. Returns for how long that is, for the first of them.
fn missing_for<'n>(
    since_ms: &mut BTreeMap<String, u64>,
    missing: impl Iterator<Item = &'n String>,
    now: Moment,
) -> BTreeMap<String, u64> {
    let since = |node: &String| since_ms.get(node).copied().unwrap_or(now.monotonic_ms);
    *since_ms = missing.take(MAX_NAMED).map(|node| (node.clone(), since(node))).collect();
    let for_ms = |at_ms: &u64| now.monotonic_ms.saturating_sub(*at_ms);
    since_ms.iter().map(|(node, at_ms)| (node.clone(), for_ms(at_ms))).collect()
}

fn is_within(limit_ms: u64, at_ms: u64, now: Moment) -> bool {
    now.monotonic_ms.saturating_sub(at_ms) < limit_ms
}
