//! Decides when a node that watches shared disks may feed its watchdog.
//!
//! The node *promises* to be off within a certain time after a pill has reached most of its disks. It keeps that
//! promise even if it hangs, because it feeds its watchdog only during a *lease*. A lease begins
//!
//! - when the node begins to read enough of its disks, if it finds no pill there; or
//! - when it asks a majority for the committed state, if that state [trusts](Cluster::is_trusted) it. So a storage
//!   outage resets no node.
//!
//! A pill is sent while a plan wants the node fenced, or while two controllers have no majority. So neither kind of
//! lease begins after it. The last lease ends within [`LEASE_MS`], and the watchdog's timeout T follows. If the process
//! ends during that time, the kernel feeds the watchdog once more. The node therefore announces the lease plus 2 T, and
//! a margin for clocks that run at different speeds.
//!
//! A promise outlasts the process, and ends with the machine's reset. A pill in a slot that is not promised was meant
//! for an earlier life, and is cleared. A pill in a promised slot never is.

mod polls;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};

use super::guard::shortest_timeout_ms;
use crate::cluster::command::{Command, Epoch, Lifetime};
use crate::cluster::{Cluster, attributes, status};
use crate::controller::Controller;
use crate::controller::fencing::disks::{DiskSet, configured_for};
use crate::sbd::{self, Announcement, Mailbox, Poll, Reading, Slot, Trouble, Watch};
use polls::Polls;

/// The length of a lease in milliseconds: a second between two polls, and three for a slow disk.
const LEASE_MS: u64 = 4_000;
/// The margin for clocks that run at different speeds.
const DRIFT_PERCENT: u64 = 5;
/// Pause after the watchdog could not be armed, in milliseconds.
const RETRY_MS: u64 = 2_000;

/// What a node has promised since its machine booted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Promise {
    /// The paths of the disks, in the order of the watch's slots.
    paths: Vec<String>,
    watchdog_ms: u64,
    watch: Watch,
}

impl Promise {
    fn disk_set(&self) -> DiskSet {
        DiskSet { paths: self.paths.clone(), name: self.watch.name.clone() }
    }

    fn announcement(&self) -> Announcement {
        Announcement::Watching(self.watch.clone())
    }

    /// The promised slots, with the paths of their disks.
    fn slots(&self) -> impl Iterator<Item = (&str, &Slot)> {
        let all = self.paths.iter().zip(&self.watch.slots);
        all.filter_map(|(path, slot)| Some((path.as_str(), slot.as_ref()?)))
    }
}

/// What the caller has to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskAct {
    /// Run this without waiting for it, and answer with [`DiskGuard::polled`].
    Poll(Poll),
    /// Arm the watchdog, if possible with this timeout. Answer with [`DiskGuard::armed`] or [`DiskGuard::failed`].
    Arm { timeout_ms: u64 },
    /// Reset the watchdog's timer.
    Feed,
    /// Store this until the machine is reset. Answer with [`DiskGuard::stored`] or [`DiskGuard::failed`].
    Store(Promise),
    /// Delete the stored promise, and disarm the watchdog.
    Release,
    /// Propose this command.
    Say(Box<Command>),
    /// This node is being fenced: reset the machine, and leave the watchdog armed.
    Obey(Mailbox),
}

/// The state machine for one machine's disks and watchdog. It accesses neither.
#[derive(Debug, Default)]
pub struct DiskGuard {
    node: String,
    shortest_ms: u64,
    /// The disks of a fence device that names none.
    default_paths: Vec<String>,
    /// The disks according to the configuration, and the epoch at which they were looked up.
    configured: Option<DiskSet>,
    configured_at: Option<Epoch>,
    /// The disks that are polled: the promised ones, or else the configured ones.
    watched: Option<DiskSet>,
    polls: Polls,
    promise: Option<Promise>,
    /// The announcement that has to be committed next, while the promise is being withdrawn or restored.
    withdrawal: Option<Announcement>,
    /// The watchdog's timeout, once this process has armed it.
    watchdog_ms: Option<u64>,
    /// Why the watchdog cannot be used, and when to try again.
    failure: Option<(String, u64)>,
    daemon: Option<Trouble>,
    trusted_until_ms: u64,
    pill: Option<Mailbox>,
}

impl DiskGuard {
    /// For a node whose controller starts an election after `election_ms` without a leader. `promise` is what an
    /// earlier process stored.
    pub fn new(
        node: &str,
        election_ms: u64,
        default_paths: Vec<String>,
        promise: Option<Promise>,
    ) -> Self {
        Self {
            node: node.to_owned(),
            shortest_ms: shortest_timeout_ms(election_ms),
            default_paths,
            watched: promise.as_ref().map(Promise::disk_set),
            promise,
            ..Self::default()
        }
    }

    /// Whether only this guard may feed or disarm the watchdog.
    pub fn owns_watchdog(&self) -> bool {
        self.promise.is_some() || self.watchdog_ms.is_some()
    }

    /// Records whether the daemon `sbd` runs or is enabled.
    pub fn set_daemon(&mut self, daemon: Option<Trouble>) {
        self.daemon = daemon;
    }

    /// Decides what is due. Call it several times a second.
    pub fn tick(&mut self, controller: &Controller, now_ms: u64) -> Vec<DiskAct> {
        if let Some(pill) = &self.pill {
            return vec![DiskAct::Obey(pill.clone())];
        }
        if controller.has_stopped() {
            return Vec::from_iter(self.release());
        }
        let Some(disks) = self.watched.as_ref().filter(|_| self.obstacle().is_none()) else {
            return Vec::new();
        };
        let polls = self.polls.begin(disks, self.promise.as_ref(), now_ms);
        let mut acts: Vec<DiskAct> = polls.into_iter().map(DiskAct::Poll).collect();
        // Opening a watchdog feeds it, so that needs a lease, too.
        if self.has_lease(now_ms) {
            acts.extend(self.watchdog_ms.map(|_| DiskAct::Feed));
            acts.extend(self.next_step(disks, now_ms));
        }
        acts
    }

    /// Takes the answer to [`DiskAct::Poll`].
    pub fn polled(&mut self, poll: &Poll, answer: Result<Option<Reading>, String>) {
        if let (Some(promise), Ok(Some(reading))) = (&self.promise, &answer)
            && reading.mailbox.message.is_pill()
            && promise.slots().any(|(_, slot)| *slot == reading.slot)
        {
            self.pill = Some(reading.mailbox.clone());
        }
        self.polls.end(poll, answer);
    }

    /// The watchdog is armed, with the device's own timeout.
    ///
    /// # Errors
    /// If that timeout is unsuitable.
    pub fn armed(&mut self, timeout_ms: u64) -> Result<(), String> {
        let (is_fit, needed_ms) = match &self.promise {
            Some(promise) => (timeout_ms <= promise.watchdog_ms, promise.watchdog_ms),
            None => (timeout_ms >= self.shortest_ms, self.shortest_ms),
        };
        if !is_fit {
            return Err(format!(
                "its timeout is {timeout_ms} ms, and cannot be set to {needed_ms} ms"
            ));
        }
        self.watchdog_ms = Some(timeout_ms);
        self.failure = None;
        Ok(())
    }

    /// The promise is stored, so it can be announced.
    pub fn stored(&mut self, promise: Promise) {
        self.promise = Some(promise);
        self.failure = None;
    }

    /// The watchdog could not be armed, or the promise could not be stored.
    pub fn failed(&mut self, reason: String, now_ms: u64) {
        self.failure = Some((reason, now_ms.saturating_add(RETRY_MS)));
    }

    /// The controller has applied everything that was committed at `asked_ms`, when it asked a majority.
    pub fn in_touch(&mut self, controller: &Controller, asked_ms: u64) -> Vec<DiskAct> {
        let cluster = controller.cluster();
        let is_trusted = cluster.is_trusted(&self.node);
        if is_trusted {
            self.trusted_until_ms = asked_ms.saturating_add(LEASE_MS);
        }
        self.read_configuration(cluster);
        let takes_part = status::is_expected(cluster.cib(), &self.node)
            && (self.promise.is_some() || controller.has_joined(&self.node));
        // The cluster may still rely on this watchdog for fencing without disks.
        if !takes_part || controller.has_stopped() || cluster.off_within_ms(&self.node).is_some() {
            return Vec::new();
        }
        let announced = cluster.disk_announcement(&self.node);
        let mut acts = Vec::from_iter(self.withdraw_if_outdated(announced.as_ref(), is_trusted));
        if !self.owns_watchdog() && self.watched != self.configured {
            self.watched.clone_from(&self.configured);
            self.polls.forget();
        }
        let announcement = match (&self.withdrawal, &self.promise) {
            (Some(step), _) => step.clone(),
            (None, Some(promise)) => promise.announcement(),
            (None, None) if self.watched.is_none() && announced.is_none() => return acts,
            (None, None) => Announcement::Idle,
        };
        acts.extend(self.say(cluster, Announcement::ATTRIBUTE, Some(announcement)));
        acts.extend(self.say(cluster, Trouble::ATTRIBUTE, self.trouble(asked_ms)));
        acts
    }

    fn has_lease(&self, now_ms: u64) -> bool {
        let Some(promise) = &self.promise else {
            return true;
        };
        let healthy = promise.slots().filter(|(path, slot)| {
            self.polls.fresh(path, now_ms).is_some_and(|reading| reading.slot == **slot)
        });
        healthy.count() >= sbd::needed_to_run(promise.paths.len()) || now_ms < self.trusted_until_ms
    }

    /// The next step towards an armed watchdog, and a promise for all disks that can be read.
    fn next_step(&self, disks: &DiskSet, now_ms: u64) -> Option<DiskAct> {
        if self.failure.as_ref().is_some_and(|(_, again_ms)| now_ms < *again_ms) {
            return None;
        }
        let (mut slots, mut msgwait_ms) = match &self.promise {
            Some(Promise { watch, .. }) => (watch.slots.clone(), watch.off_within_ms),
            None => (vec![None; disks.paths.len()], 0),
        };
        let mut wanted_ms = self.shortest_ms;
        for (at, path) in disks.paths.iter().enumerate() {
            if let Some(Reading { header, slot, .. }) = self.polls.fresh(path, now_ms)
                && slots.iter().flatten().all(|known| known.disk != slot.disk)
                && let Some(entry @ None) = slots.get_mut(at)
            {
                *entry = Some(slot.clone());
                wanted_ms = wanted_ms.max(u64::from(header.watchdog_s) * 1_000);
                msgwait_ms = msgwait_ms.max(u64::from(header.msgwait_s) * 1_000);
            }
        }
        if slots.iter().flatten().count() < sbd::needed_to_fence(slots.len()) {
            return None;
        }
        let Some(watchdog_ms) = self.watchdog_ms else {
            let timeout_ms = self.promise.as_ref().map_or(wanted_ms, |promise| promise.watchdog_ms);
            return Some(DiskAct::Arm { timeout_ms });
        };
        let needed_ms = (LEASE_MS + 2 * watchdog_ms) * (100 + DRIFT_PERCENT) / 100;
        let watch =
            Watch { name: disks.name.clone(), slots, off_within_ms: needed_ms.max(msgwait_ms) };
        let promise = Promise { paths: disks.paths.clone(), watchdog_ms, watch };
        (self.promise.as_ref() != Some(&promise)).then_some(DiskAct::Store(promise))
    }

    /// Ends a promise that no longer fits the configuration or the disks. That takes two announcements: a controller
    /// that has stored the second one knows that the first is committed, even if it loses its quorum then.
    ///
    /// A node that is not trusted has to keep its promise, because a pill may be on its way. It announces the promise
    /// again: otherwise it could never be fenced, and so never be trusted.
    fn withdraw_if_outdated(
        &mut self,
        announced: Option<&Announcement>,
        is_trusted: bool,
    ) -> Option<DiskAct> {
        let has_changed = |(path, slot)| self.polls.slot(path).is_some_and(|found| found != slot);
        let is_outdated = self.watched != self.configured
            || self.promise.iter().flat_map(Promise::slots).any(has_changed);
        self.withdrawal = match &self.withdrawal {
            None if is_trusted && is_outdated && self.owns_watchdog() => {
                Some(Announcement::Withdrawing)
            }
            None => None,
            Some(step) if announced != Some(step) => return None,
            Some(Announcement::Watching(_)) => None,
            Some(_) if !is_trusted => self.promise.as_ref().map(Promise::announcement),
            Some(Announcement::Withdrawing) => Some(Announcement::Idle),
            Some(Announcement::Idle) => return self.release(),
        };
        None
    }

    fn release(&mut self) -> Option<DiskAct> {
        let act = (self.owns_watchdog() && self.pill.is_none()).then_some(DiskAct::Release);
        self.watched = None;
        self.promise = None;
        self.withdrawal = None;
        self.watchdog_ms = None;
        act
    }

    fn read_configuration(&mut self, cluster: &Cluster) {
        let version = cluster.epoch();
        if self.configured_at.replace(version) == Some(version) {
            return;
        }
        self.configured = configured_for(cluster, &self.node);
        if let Some(disks) = self.configured.as_mut().filter(|disks| disks.paths.is_empty()) {
            disks.paths.clone_from(&self.default_paths);
        }
    }

    /// The reason not to touch the disks at all.
    fn obstacle(&self) -> Option<Trouble> {
        let count = self.watched.as_ref()?.paths.len();
        if !(1..=sbd::MAX_DISKS).contains(&count) {
            return Some(Trouble::DiskCount(count));
        }
        self.daemon.clone().filter(|daemon| *daemon == Trouble::DaemonRuns && !self.owns_watchdog())
    }

    /// The most urgent thing to repair.
    fn trouble(&self, now_ms: u64) -> Option<Trouble> {
        let missing = self.polls.missing(&self.watched.as_ref()?.paths, now_ms);
        self.obstacle()
            .or_else(|| self.failure.clone().map(|(reason, _)| Trouble::Watchdog(reason)))
            .or_else(|| (!missing.is_empty()).then_some(Trouble::Disks(missing)))
            .or_else(|| self.daemon.clone())
    }

    /// Sets an attribute of this node, unless it has that value.
    fn say(&self, cluster: &Cluster, name: &str, value: Option<impl Serialize>) -> Option<DiskAct> {
        let value = value.and_then(|value| serde_json::to_string(&value).ok());
        if attributes::of_last_life(cluster.cib(), &self.node, name) == value.as_deref() {
            return None;
        }
        let (node, name, lifetime) = (self.node.clone(), name.to_owned(), Lifetime::Transient);
        Some(DiskAct::Say(Box::new(Command::SetAttribute { node, name, value, lifetime })))
    }
}
