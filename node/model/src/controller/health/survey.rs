//! Concludes from all reports which machines and paths are in trouble.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::moment::Moment;

use super::{BROKEN_AFTER_MS, Disk, Health, MEMORY_MS, is_within};
use crate::cluster::nodes::unsteady::UNSTEADY;
use crate::cluster::status::attributes;
use crate::controller::Controller;

/// The nodes of two controllers, in alphabetical order.
pub type Path = (String, String);

/// The path between two nodes, whichever is named first.
pub fn path(a: &str, b: &str) -> Path {
    (a.min(b).to_owned(), a.max(b).to_owned())
}

/// The health of all machines with a controller, and of the paths between them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Survey {
    /// The controllers that run, whether this one hears them itself or through another one.
    pub heard: BTreeSet<String>,
    /// The versions of their programs.
    pub versions: BTreeMap<String, u16>,
    /// The one of them that leads.
    pub leader: Option<String>,
    /// The disks that do not simply work. A controller ends when its disk fails, so its last report counts.
    pub disks: BTreeMap<String, Disk>,
    /// The last words of executors that do not start.
    pub executors: BTreeMap<String, String>,
    /// The paths on which calls fail, although both controllers run.
    pub broken: BTreeSet<Path>,
    /// Those of them on which only the first node's calls to the second one fail. They still carry entries.
    pub one_way: BTreeSet<(String, String)>,
    /// For each controller, the online nodes whose executors do not reach it. They are lost if it comes to lead.
    pub unheard: BTreeMap<String, BTreeSet<String>>,
    /// The paths that only carry small packets.
    pub narrow: BTreeSet<Path>,
    /// The nodes that keep dropping out.
    pub unsteady: BTreeSet<String>,
    /// The paths that keep dropping out, although neither end is to blame.
    pub flapping: BTreeSet<Path>,
    /// The nodes that have stopped services for lack of a quorum within the last minutes.
    pub stopped: BTreeSet<String>,
    /// The clocks that differ from the agreed date, each with the seconds by which it is ahead.
    pub wrong_clocks: BTreeMap<String, i64>,
    /// The nodes whose time zones differ from the agreed one.
    pub other_zones: BTreeSet<String>,
}

impl Survey {
    /// The controllers that confirm no entry, although they may answer.
    pub fn without_vote(&self) -> impl Iterator<Item = &String> {
        self.disks.iter().filter(|(_, disk)| !disk.can_write()).map(|(node, _)| node)
    }

    /// The paths that carry no entries.
    pub fn cuts(&self) -> BTreeSet<Path> {
        let one_way = self.one_way.iter().map(|(from, to)| path(from, to)).collect();
        &(&self.broken - &one_way) | &self.narrow
    }

    /// Whether a node's controller runs, and a path to it is known to be broken.
    pub fn runs_behind_broken_path(&self, node: &str) -> bool {
        self.heard.contains(node) && self.broken.iter().any(|(a, b)| a == node || b == node)
    }

    fn add(&mut self, report: &Health, all: &BTreeMap<&str, &Health>) {
        let node = &report.node;
        self.heard.insert(node.clone());
        self.versions.insert(node.clone(), report.version);
        if report.leads {
            self.leader = Some(node.clone());
        }
        self.disks
            .extend((report.disk != Disk::Works).then(|| (node.clone(), report.disk.clone())));
        self.executors.extend(report.executor.clone().map(|words| (node.clone(), words)));
        self.stopped.extend(report.has_stopped.then(|| node.clone()));
        for (other, for_ms) in &report.absent {
            if *for_ms >= BROKEN_AFTER_MS && report.is_established() {
                self.unheard.entry(node.clone()).or_default().insert(other.clone());
            }
        }
        let runs = |other: &str| all.get(other).is_some_and(|it| it.is_established());
        let path = |other: &String| path(node, other);
        for other in report.failed_calls().filter(|it| runs(it)) {
            self.broken.insert(path(other));
            if report.is_shut_out_by(all[other.as_str()]) {
                self.one_way.insert((node.clone(), other.clone()));
            }
        }
        self.narrow.extend(report.narrow.iter().filter(|it| runs(it)).map(path));
        let is_blameless = |end: &String| !self.unsteady.contains(end);
        let flapping = report
            .unsteady
            .iter()
            .chain(&report.lossy)
            .chain(&report.all_lossy)
            .filter(|it| *it != node && is_blameless(it));
        self.flapping.extend(flapping.filter(|_| is_blameless(node)).map(path));
    }
}

impl Controller {
    /// What all controllers have reported.
    pub fn survey(&self, now: Moment) -> Survey {
        let mut survey = Survey { unsteady: self.unsteady_nodes(now), ..Survey::default() };
        let fresh = self.observations.fresh(now).filter(|report| !report.node.is_empty());
        let fresh: BTreeMap<&str, &Health> = fresh.map(|it| (it.node.as_str(), it)).collect();
        for report in fresh.values() {
            survey.add(report, &fresh);
        }
        let narrow = std::mem::take(&mut survey.narrow);
        survey.narrow = &narrow - &survey.cuts();
        // A machine may be fenced because of its disk, and then it cannot say so any more.
        for (node, (last, at_ms)) in &self.observations.others {
            if last.disk == Disk::Pauses && is_within(MEMORY_MS, *at_ms, now) {
                survey.disks.entry(node.clone()).or_insert(Disk::HasPaused);
            }
        }
        let told = fresh.values().flat_map(|report| report.failed_disks.clone());
        let told = told.filter(|(node, _)| !fresh.contains_key(node.as_str()));
        for (node, error) in told.chain(self.observations.failed_disks()) {
            if self.voting_nodes.contains(&node) {
                survey.disks.insert(node, Disk::Fails(error));
            }
        }
        self.survey_clocks(now, &mut survey);
        survey
    }

    /// The nodes whose connections keep breaking, or lose many packets.
    pub(super) fn unsteady_nodes(&self, now: Moment) -> BTreeSet<String> {
        &self.accused(now, |report| &report.unsteady) | &self.lossy_nodes(now)
    }

    /// Those of them whose clients are better off after a restart elsewhere.
    pub(super) fn failing_nodes(&self, now: Moment) -> BTreeSet<String> {
        &self.accused(now, |report| &report.failing) | &self.lossy_nodes(now)
    }

    /// Those of them that should get no further services.
    pub(super) fn doubtful_nodes(&self, now: Moment) -> BTreeSet<String> {
        &self.accused(now, |report| &report.doubtful) | &self.lossy_nodes(now)
    }

    fn lossy_nodes(&self, now: Moment) -> BTreeSet<String> {
        let mut nodes = self.accused(now, |report| &report.lossy);
        nodes.extend(self.lossy_sender(now));
        nodes
    }

    /// The node that loses packets to most others, while two voters or more lose none among themselves.
    fn lossy_sender(&self, now: Moment) -> Option<String> {
        let voters = self.observations.fresh(now).filter(|it| self.voting_nodes.contains(&it.node));
        let sender = &voters.clone().find(|it| it.lossy.contains(&it.node))?.node;
        let mut others = voters.filter(|it| it.node != *sender);
        let is_sound =
            |it: &Health| it.all_lossy.is_empty() && it.lossy.iter().all(|node| node == sender);
        (others.clone().count() >= 2 && others.all(is_sound)).then(|| sender.clone())
    }

    /// The nodes whose disks pause, or which only small packets reach.
    pub(super) fn impaired_nodes(&self, now: Moment) -> BTreeSet<String> {
        let pausing = self.observations.fresh(now).filter(|report| report.disk == Disk::Pauses);
        pausing
            .map(|report| report.node.clone())
            .chain(self.accused(now, |report| &report.narrow))
            .collect()
    }

    /// Whether a node is certainly the cause of its trouble. One that loses packets may not have learned of its mark.
    pub(super) fn is_blamed(&self, node: &str, now: Moment) -> bool {
        self.accused(now, |report| &report.lossy).contains(node)
            || self.accused(now, |report| &report.unsteady).contains(node)
                && attributes::transient(self.cluster.cib(), node, UNSTEADY).is_some()
    }

    /// The nodes that most of the other voters name, and two at least. A single controller may be the cause itself. If
    /// that concerns half of the voters, no machine is to blame.
    fn accused(&self, now: Moment, named: fn(&Health) -> &BTreeSet<String>) -> BTreeSet<String> {
        let voters = &self.voting_nodes;
        let mut witnesses: BTreeMap<&String, usize> = BTreeMap::new();
        let is_witness = |it: &&Health| {
            !named(it).is_empty() && voters.contains(&it.node) && it.all_lossy.is_empty()
        };
        for report in self.observations.fresh(now).filter(is_witness) {
            for node in named(report).iter().filter(|node| **node != report.node) {
                *witnesses.entry(node).or_default() += 1;
            }
        }
        witnesses.retain(|node, count| {
            *count >= 2 && *count * 2 > voters.len() - usize::from(voters.contains(*node))
        });
        let blamed_voters = witnesses.keys().filter(|node| voters.contains(**node)).count();
        witnesses.into_keys().filter(|_| blamed_voters * 2 < voters.len()).cloned().collect()
    }
}
