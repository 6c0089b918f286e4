//! Schedules the polls of a node's disks, and keeps their latest answers.

use std::collections::BTreeMap;

use super::{DiskSet, LEASE_MS, Promise};
use crate::sbd::{Poll, Reading, Slot};

/// Time between two polls of a disk, in milliseconds.
const INTERVAL_MS: u64 = 1_000;

#[derive(Debug, Default)]
pub(super) struct Polls {
    /// By path.
    disks: BTreeMap<String, Polled>,
    /// Paths with an unanswered poll. They get no other, so a disk that hangs costs one thread.
    busy: Vec<String>,
}

#[derive(Debug, Default)]
struct Polled {
    /// When the latest poll began.
    began_ms: Option<u64>,
    /// The latest reading, and when its poll began. Until there is one, the time of the first attempt.
    reading: Option<Reading>,
    read_ms: u64,
    /// Why the latest poll failed.
    error: Option<String>,
}

impl Polls {
    /// The polls that are due.
    pub(super) fn begin(
        &mut self,
        set: &DiskSet,
        promise: Option<&Promise>,
        now_ms: u64,
    ) -> Vec<Poll> {
        let mut polls = Vec::new();
        for path in &set.paths {
            let new = || Polled { read_ms: now_ms, ..Polled::default() };
            let disk = self.disks.entry(path.clone()).or_insert_with(new);
            let is_due = disk.began_ms.is_none_or(|began_ms| now_ms >= began_ms + INTERVAL_MS);
            if !is_due || self.busy.contains(path) {
                continue;
            }
            disk.began_ms = Some(now_ms);
            self.busy.push(path.clone());
            // Only after a pill was seen. Such a disk is not fresh, so it is not promised while this poll runs.
            let clears_pill =
                disk.reading.as_ref().is_some_and(|seen| seen.mailbox.message.is_pill())
                    && promise
                        .is_none_or(|promise| promise.slots().all(|(known, _)| known != path));
            polls.push(Poll {
                path: path.clone(),
                name: set.name.clone(),
                index: disk.reading.as_ref().map(|reading| reading.slot.index),
                clears_pill,
                began_ms: now_ms,
            });
        }
        polls
    }

    /// Records an answer.
    pub(super) fn end(&mut self, poll: &Poll, answer: Result<Option<Reading>, String>) {
        self.busy.retain(|path| *path != poll.path);
        let Some(disk) = self.disks.get_mut(&poll.path).filter(|disk| disk.began_ms.is_some())
        else {
            return;
        };
        disk.error = answer.as_ref().err().cloned();
        if let Ok(Some(reading)) = answer {
            disk.reading = Some(reading);
            disk.read_ms = poll.began_ms;
        }
    }

    /// Drops all answers, including those that are still to come.
    pub(super) fn forget(&mut self) {
        self.disks.clear();
    }

    /// The latest reading of a disk, if it found no pill and is younger than a lease.
    pub(super) fn fresh(&self, path: &str, now_ms: u64) -> Option<&Reading> {
        let disk = self.disks.get(path).filter(|disk| now_ms < disk.read_ms + LEASE_MS)?;
        disk.reading.as_ref().filter(|reading| !reading.mailbox.message.is_pill())
    }

    /// The slot that was last found at a path.
    pub(super) fn slot(&self, path: &str) -> Option<&Slot> {
        Some(&self.disks.get(path)?.reading.as_ref()?.slot)
    }

    /// The disks that cannot be used, with the reasons. An error that is shorter than a lease does not count.
    pub(super) fn missing(&self, paths: &[String], now_ms: u64) -> BTreeMap<String, String> {
        let uuid = |path: &str| self.slot(path).map(|slot| &slot.disk);
        let reason = |at: usize, path: &str| {
            let disk = self.disks.get(path)?;
            if now_ms >= disk.read_ms + LEASE_MS {
                return Some(disk.error.as_deref().unwrap_or("it does not answer").to_owned());
            }
            let own = uuid(path)?;
            let same = paths[..at].iter().find(|earlier| uuid(earlier) == Some(own))?;
            Some(format!("it is the same disk as {same}"))
        };
        let all = paths.iter().enumerate();
        all.filter_map(|(at, path)| Some((path.clone(), reason(at, path)?))).collect()
    }
}
