//! The troubles of a run, each with a fixed time and target. Most of them are mild, and ordinary.

use std::fmt;

use lockstep_consensus::random::Random;

use super::subjects::Subject;
use crate::grey::Grey;
use crate::renames::is_named_after;
use crate::world::{MachineId, World};

pub(super) const SECOND_US: u64 = 1_000_000;

/// Time in which the switches take effect, in microseconds.
const FIRST_US: u64 = 10 * SECOND_US;
/// Number of long silences from which on a node may be emptied.
const LASTING_SILENCES: u64 = 5;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Trouble {
    Silence(MachineId),
    /// The two halves of the voters lose contact.
    Split,
    /// This voter and the last worker lose contact with all others.
    Minority(MachineId),
    /// An operator sets `maintenance-mode`.
    Maintenance,
    PowerCut(MachineId),
    FullDisk(MachineId),
    HalfBroken(Grey),
    /// An operator empties this machine.
    Standby(MachineId),
    /// An operator deletes this resource from the configuration, without a stop before.
    Deletion(String),
    /// An operator moves this resource away from its node.
    Move(String),
    /// A primitive has this ailment on one machine, or on all of them because its back end is away.
    Service(String, Ailment, Option<MachineId>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ailment {
    /// The present process ends.
    Dies,
    /// The present process stops to answer. Its monitor does not notice that.
    Hangs,
    /// Each process stops to answer, and ends soon.
    Crashes,
    /// Each process answers with errors. Its monitor does not notice that.
    Errs,
    FailsToStart,
    StartsSlowly,
    StopsSlowly,
}

/// A trouble and its time, in microseconds from the beginning of the story.
#[derive(Clone, Debug)]
pub(super) struct Episode {
    pub(super) trouble: Trouble,
    pub(super) from_us: u64,
    /// `None` if it is never repaired.
    pub(super) until_us: Option<u64>,
}

#[derive(Clone, Debug)]
pub(super) struct Story {
    node_lost_ms: u64,
    pub(super) has_health_checks: bool,
    /// Whether a machine is silent for most of `node_lost_ms`, again and again.
    pub(super) has_lasting_silences: bool,
    pub(super) episodes: Vec<Episode>,
}

impl Story {
    /// Draws one kind of trouble for a settled cluster, or two that overlap. The first one suits the subject.
    pub(super) fn draw(random: &mut Random, world: &World, subject: Option<Subject>) -> Self {
        let mut story = Self {
            node_lost_ms: world.scenario.node_lost_ms,
            has_health_checks: random.per_mille(500),
            has_lasting_silences: false,
            episodes: Vec::new(),
        };
        match subject {
            Some(subject) => story.add_for(subject, random, world),
            None => story.add(random, world, FIRST_US),
        }
        if random.per_mille(400) {
            let from_us = FIRST_US + random.below(40 * SECOND_US);
            story.add(random, world, from_us);
        }
        story
    }

    /// The time of its last change.
    pub(super) fn length_us(&self) -> u64 {
        self.episodes.iter().map(|it| it.until_us.unwrap_or(it.from_us)).max().unwrap_or(0)
    }

    /// Whether an operator deletes a primitive.
    pub(super) fn deletes(&self, primitive: &str) -> bool {
        let mut troubles = self.episodes.iter().map(|episode| &episode.trouble);
        troubles.any(|it| matches!(it, Trouble::Deletion(id) if is_named_after(primitive, id)))
    }

    fn add_for(&mut self, subject: Subject, random: &mut Random, world: &World) {
        if subject == Subject::HandBack {
            let (from_us, until_us) = (FIRST_US * 3 / 10, Some(FIRST_US * 6 / 10));
            self.episodes.push(Episode { trouble: Trouble::Maintenance, from_us, until_us });
        }
        let until_us = Some(FIRST_US + (30 + random.below(60)) * SECOND_US);
        let episode = |trouble| Episode { trouble, from_us: FIRST_US, until_us };
        self.episodes.extend(subject.troubles(random, world).into_iter().map(episode));
    }

    fn add(&mut self, random: &mut Random, world: &World, from_us: u64) {
        let instances = Vec::from_iter(super::conditions::running(world));
        let Some(&(host, service, _)) = random.pick(&instances) else { return };
        let voter = host.min(world.scenario.voters - 1);
        let until_us = Some(from_us + (10 + random.below(140)) * SECOND_US);
        let briefly_us = Some(from_us + (3 + random.below(20)) * SECOND_US);
        let ailing = |ailment, machine| Trouble::Service(service.to_owned(), ailment, machine);
        let dies = (ailing(Ailment::Dies, None), Some(from_us));
        // The loss of a second voter would cost the quorum, and hide everything else.
        let has_lost_machine = self.episodes.iter().any(|it| it.trouble.takes_a_vote());
        let troubles = match random.below(14) {
            0..3 if !has_lost_machine => return self.add_silences(random, host, from_us),
            3 if !has_lost_machine => vec![(Trouble::PowerCut(host), until_us)],
            4 if !has_lost_machine => {
                let frozen = (Grey::Frozen { first: voter, count: 1 }, briefly_us);
                let (grey, until_us) =
                    if random.per_mille(500) { frozen } else { (Grey::ReadOnly(voter), until_us) };
                vec![(Trouble::HalfBroken(grey), until_us)]
            }
            5 if !has_lost_machine => vec![(Trouble::FullDisk(host), until_us)],
            6 => vec![(Trouble::Standby(host), until_us)],
            7 => vec![(ailing(Ailment::Crashes, None), until_us)],
            8 => vec![(ailing(Ailment::Errs, None), until_us)],
            9 => vec![(ailing(Ailment::Crashes, Some(host)), until_us)],
            10 => vec![(ailing(Ailment::FailsToStart, Some(host)), None), dies],
            11 => vec![(ailing(Ailment::FailsToStart, None), until_us), dies],
            12 => vec![(ailing(Ailment::Hangs, None), Some(from_us))],
            _ => vec![(ailing(Ailment::StartsSlowly, None), until_us), dies],
        };
        let episode = |(trouble, until_us)| Episode { trouble, from_us, until_us };
        self.episodes.extend(troubles.into_iter().map(episode));
    }

    /// Adds silences that are too short to lose the node.
    fn add_silences(&mut self, random: &mut Random, machine: MachineId, mut from_us: u64) {
        let node_lost_us = self.node_lost_ms * 1_000;
        let longest_us = (node_lost_us * 7 / 10).max(900_000);
        let length_us = 650_000 + random.below(longest_us - 650_000);
        let (count, gap_us) = (1 + random.below(8), (3 + random.below(15)) * SECOND_US);
        self.has_lasting_silences |= count >= LASTING_SILENCES && length_us * 2 >= node_lost_us;
        for _ in 0..count {
            let until_us = Some(from_us + length_us);
            self.episodes.push(Episode { trouble: Trouble::Silence(machine), from_us, until_us });
            from_us += length_us + gap_us;
        }
    }
}

impl Trouble {
    fn takes_a_vote(&self) -> bool {
        !matches!(
            self,
            Self::Maintenance
                | Self::Standby(_)
                | Self::Deletion(_)
                | Self::Move(_)
                | Self::Service(..)
        )
    }
}

impl fmt::Display for Story {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let checks = if self.has_health_checks { ", health checks" } else { "" };
        write!(f, "node_lost_ms={}{checks}", self.node_lost_ms)?;
        for Episode { trouble, from_us, until_us } in &self.episodes {
            let seconds = |at_us: u64| format!("{:.1}", at_us as f64 / 1e6);
            let (from, until) = (seconds(*from_us), until_us.map(seconds).unwrap_or_default());
            write!(f, "; {from}..{until} s {trouble:?}")?;
        }
        Ok(())
    }
}
