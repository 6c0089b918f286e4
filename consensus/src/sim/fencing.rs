//! The application's part in a take-over: it has missing voters switched off.
//!
//! Each node's application checks the group at intervals of its own clock. Fence devices are late,
//! fail with or without having worked, and cannot be reached from every node. But they never report
//! a node as off that is not, because no cluster could handle that.

use std::collections::BTreeSet;

use super::world::{Event, Outcome, TICK_US, World};
use crate::group::takeover::{NoTakeOver, Prepared};
use crate::group::{Input, Position, Rejection};
use crate::message::{Body, Message, Plain};
use crate::random::Random;
use crate::types::{Basis, EntryKind, MemberStep, MembersChange, NodeId, Role};

/// Between two looks at the group, in virtual microseconds.
const LOOK_US: u64 = 50_000;
/// A learner that is not further behind than this, in entries, has caught up.
const CAUGHT_UP: u64 = 100;

/// The fence devices and their users, of the seed's choice.
#[derive(Clone, Debug)]
pub struct Fencing {
    /// Orders that fail, per thousand.
    pub failure: u64,
    /// The longest time that an order takes, in virtual microseconds.
    pub late_us: u64,
    /// Additional time that a node's application waits, compared with the node before it.
    pub delay_us: u64,
    /// Looks at a learner that has caught up after which it becomes a voter, per thousand.
    pub promotion: u64,
    /// Orders that no device takes: from whom, about whom.
    pub unreachable: BTreeSet<(NodeId, NodeId)>,
    /// A bug in the application, or around the group.
    pub plant: Option<Plant>,
}

/// A planted bug, to see that it is found. The group itself has nothing of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Plant {
    /// A member takes over although the group has decided nothing with its process.
    NotInStep,
    /// Voters count as ended when the order is given.
    Unconfirmed,
    /// Voters count as ended when they are cut off from the network.
    CutOff,
    /// Members that are off do not learn of newer members.
    OldMembers,
}

impl Plant {
    /// All planted bugs.
    pub const ALL: [Plant; 4] =
        [Plant::NotInStep, Plant::Unconfirmed, Plant::CutOff, Plant::OldMembers];
}

impl Fencing {
    /// Devices of all kinds.
    pub fn some(voters: u64, random: &mut Random) -> Self {
        let mut unreachable = BTreeSet::new();
        if random.per_mille(200) {
            unreachable.insert((1 + random.below(voters), 1 + random.below(voters)));
        }
        Fencing {
            failure: if random.per_mille(500) { random.below(400) } else { 0 },
            late_us: if random.per_mille(500) { 100_000 } else { 2_000_000 },
            delay_us: if random.per_mille(500) { 1_000_000 } else { 0 },
            promotion: 20 + random.below(500),
            unreachable,
            plant: None,
        }
    }
}

/// The state of one application while voters are missing.
#[derive(Debug, Default)]
pub(super) struct Application {
    /// The request for a preparation, and the time when it was made.
    asks: Option<(u64, u64)>,
    fences: Option<Fences>,
    /// Whether the group refuses for a reason that an operator may pass over.
    pub(super) is_not_in_step: bool,
}

#[derive(Debug)]
struct Fences {
    prepared: Prepared,
    ended: BTreeSet<NodeId>,
    /// Whether it has said so.
    is_done: bool,
}

impl World {
    fn plant(&self) -> Option<Plant> {
        self.settings.fencing.as_ref()?.plant
    }

    /// The application of a node looks after its group.
    pub(super) fn look_after(&mut self, id: NodeId, life: u64) -> Outcome {
        if !self.is_life(id, life) {
            return Ok(());
        }
        let pause = LOOK_US / 2 + self.random.below(LOOK_US);
        self.after(pause, Event::LookAfter { node: id, life });
        let is_paused = self.nodes.get(&id).is_some_and(|node| node.paused_until > self.now);
        let Some(fencing) = self.settings.fencing.clone().filter(|_| !is_paused) else {
            return Ok(());
        };
        let now = self.now;
        // Learners stay learners for a while, on most seeds: that must be safe, too.
        let promotes = self.healed || self.random.per_mille(fencing.promotion);
        let Some(running) = self.running(id) else {
            return Ok(());
        };
        let position = running.group.position();
        if promotes && let Some(step) = learner_to_promote(&position) {
            let change = MembersChange { steps: vec![step] };
            let request = self.request();
            return self.step(id, vec![Input::ChangeMembers { id: request, change }]);
        }
        let application = &mut running.application;
        if position.missing.is_empty() {
            *application = Application::default();
            return Ok(());
        }
        let is_busy = application.fences.is_some()
            || application.asks.is_some_and(|(_, since)| now < since + 3_000_000);
        // Each waits for its own time, so that of two that do not see each other one is first.
        let patience = 1_100_000 + fencing.delay_us * (id - 1);
        let heard = position.missing.values().max().copied().unwrap_or(0);
        if is_busy || (position.ticks - heard) * TICK_US < patience {
            return Ok(());
        }
        let is_forced = application.is_not_in_step && fencing.plant == Some(Plant::NotInStep);
        let basis = if is_forced { Basis::Force } else { Basis::Fencing };
        let request = self.request();
        if let Some(running) = self.running(id) {
            running.application.asks = Some((request, now));
        }
        let prepare = Input::PrepareTakeOver { id: request, basis };
        self.step(id, vec![prepare])
    }

    /// The group says whom it has to have switched off.
    pub(super) fn fence(&mut self, id: NodeId, request: u64, prepared: Prepared) {
        let plant = self.plant();
        let life = self.nodes.get(&id).map_or(0, |node| node.life);
        let Some(running) = self.running(id) else {
            return;
        };
        let application = &mut running.application;
        if application.asks.take().is_none_or(|(asked, _)| asked != request) {
            return;
        }
        let absent = prepared.absent.clone();
        let is_early = plant == Some(Plant::Unconfirmed);
        application.fences = Some(Fences {
            ended: if is_early { absent.clone() } else { BTreeSet::new() },
            prepared,
            is_done: false,
        });
        self.trace(|| format!("node {id} has {absent:?} switched off"));
        for target in absent {
            self.order(id, life, target);
        }
        if is_early {
            let confirmed = Event::Confirmed { node: id, life, target: 0 };
            self.after(1, confirmed);
        }
    }

    fn order(&mut self, by: NodeId, life: u64, target: NodeId) {
        let Some(fencing) = self.settings.fencing.clone() else {
            return;
        };
        let delay = 5_000 + self.random.below(fencing.late_us);
        let is_reachable = !fencing.unreachable.contains(&(by, target));
        let has_failed = self.random.per_mille(fencing.failure);
        // It may have done it all the same.
        if is_reachable && (!has_failed || self.random.per_mille(300)) {
            self.after(delay, Event::PowerOff { node: target });
        }
        if is_reachable && !has_failed {
            let confirmed = Event::Confirmed { node: by, life, target };
            self.after(delay + 1_000, confirmed);
        } else {
            self.after(delay + 300_000, Event::Again { node: by, life, target });
        }
    }

    /// A device reported that it failed: the next try.
    pub(super) fn order_again(&mut self, by: NodeId, life: u64, target: NodeId) {
        let fences = |world: &mut World| Some(world.running(by)?.application.fences.is_some());
        if self.is_life(by, life) && fences(self) == Some(true) {
            self.order(by, life, target);
        }
    }

    /// A device does what it was told, and the machine starts again.
    pub(super) fn power_off(&mut self, id: NodeId) -> Outcome {
        if self.plant() == Some(Plant::CutOff) {
            self.isolate(id);
            return Ok(());
        }
        self.summary.fenced += 1;
        let (down_for, die_after) = (self.random.below(3_000_000), self.random.below(8));
        self.crash_for(id, 300_000 + down_for, die_after, true)
    }

    /// A device reports that a node is off.
    pub(super) fn confirmed(&mut self, by: NodeId, life: u64, target: NodeId) -> Outcome {
        if !self.is_life(by, life) {
            return Ok(());
        }
        let paused_until = self.nodes.get(&by).map_or(0, |node| node.paused_until);
        if paused_until > self.now {
            let wait = paused_until - self.now;
            self.after(wait, Event::Confirmed { node: by, life, target });
            return Ok(());
        }
        let (request, now) = (self.request(), self.now);
        let Some(running) = self.running(by) else {
            return Ok(());
        };
        let Some(fences) = &mut running.application.fences else {
            return Ok(());
        };
        fences.ended.insert(target);
        if fences.is_done || !fences.ended.is_superset(&fences.prepared.absent) {
            return Ok(());
        }
        fences.is_done = true;
        let take_over = Input::TakeOver {
            id: request,
            attempt: fences.prepared.attempt,
            ended: fences.ended.clone(),
        };
        running.application.asks = Some((request, now));
        self.step(by, vec![take_over])
    }

    /// Checks that new members are those that the node's application asked for.
    pub(super) fn taken_over(&mut self, id: NodeId, request: u64) {
        let Some(running) = self.running(id) else {
            return;
        };
        if running.application.asks.is_some_and(|(asked, _)| asked == request) {
            running.application = Application::default();
            self.summary.take_overs += 1;
            self.trace(|| format!("node {id} has taken over"));
        }
    }

    /// The group refuses: the application starts again.
    pub(super) fn refused(&mut self, id: NodeId, request: u64, rejection: &Rejection) {
        self.trace(|| format!("node {id} refuses {request}: {rejection}"));
        let Some(running) = self.running(id) else {
            return;
        };
        let application = &mut running.application;
        if application.asks.is_some_and(|(asked, _)| asked == request) {
            *application = Application {
                is_not_in_step: *rejection == Rejection::TakeOver(NoTakeOver::NotInStep),
                ..Application::default()
            };
        }
    }

    /// A message as it arrives: nothing changes it, unless a bug is planted.
    pub(super) fn bend(&self, mut message: Message) -> Message {
        let was_off = self.nodes.get(&message.to).is_some_and(|node| node.life > 1);
        if self.plant() == Some(Plant::OldMembers)
            && was_off
            && let Body::Plain(Plain::Append { entries, .. }) = &mut message.body
        {
            for entry in entries {
                if entry.kind == EntryKind::TakeOver {
                    entry.kind = EntryKind::Command;
                    entry.payload = bytes::Bytes::new().into();
                }
            }
        }
        message
    }
}

/// The next learner that the leader makes a voter.
fn learner_to_promote(position: &Position) -> Option<MemberStep> {
    let members = &position.members;
    if position.role.role != Role::Leader || members.is_joint() {
        return None;
    }
    let learner = position.peers.iter().find(|peer| {
        let is_close = peer.matched > 0 && peer.matched + CAUGHT_UP >= position.commit;
        members.learners.contains(&peer.id) && is_close && !peer.snapshot
    })?;
    Some(MemberStep::AddVoter { id: learner.id, address: String::new(), name: String::new() })
}
