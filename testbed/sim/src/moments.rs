//! Aims faults and operators at moments in which something is half done.
//!
//! Most of what a cluster does takes milliseconds: a fault at a random time seldom hits it. So with `--aimed` a strike
//! waits for one of the [`MOMENTS`]. Soon after that has begun, a fault strikes or an operator changes something, mostly
//! on the node and the resource that the moment is about.

use std::collections::BTreeSet;

use lockstep_consensus::random::Random;
use lockstep_model::orders::{FENCE, Operation};

use super::faults::FAULTS;
use super::operations::OPERATIONS;
use super::script::Trigger;
use super::world::{Event, MachineId, World, note};

/// Mean time between two strikes, in microseconds.
const EVERY_US: u64 = 1_000_000;
/// Moments that a strike waits for, per thousand: the first one that comes is struck.
const AWAITED: u64 = 300;

/// The strike that only a fencing can get.
const RETURN: &str = "the machine comes back";

/// Something that is half done for a while.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Moment {
    Probe,
    Start,
    Stop,
    Promotion,
    Demotion,
    Migration,
    Reload,
    Fencing,
    CleanUp,
    Snapshot,
    TakeOver,
    QuorumLoss,
    /// A controller has given its vote.
    Vote,
    /// A leader has proposed a plan.
    Plan,
}

/// The moments that strikes wait for, each with the greatest delay of the strike in microseconds. A longer one than the
/// agent takes also hits what follows: the second half of a migration, or the report of a result.
const MOMENTS: &[(Moment, u64)] = &[
    (Moment::Probe, 30_000),
    (Moment::Start, 400_000),
    (Moment::Stop, 400_000),
    (Moment::Promotion, 400_000),
    (Moment::Demotion, 400_000),
    (Moment::Migration, 600_000),
    (Moment::Reload, 400_000),
    (Moment::Fencing, 1_500_000),
    (Moment::CleanUp, 50_000),
    (Moment::Snapshot, 20_000),
    (Moment::TakeOver, 1_500_000),
    (Moment::QuorumLoss, 1_000_000),
];

impl Moment {
    /// The moment that begins with an ordered run of an agent.
    pub(super) fn of(operation: &Operation) -> Option<Self> {
        Some(match operation.task.as_str() {
            "monitor" if operation.interval_ms == 0 => Self::Probe,
            "start" => Self::Start,
            "stop" => Self::Stop,
            "promote" => Self::Promotion,
            "demote" => Self::Demotion,
            "migrate_to" | "migrate_from" => Self::Migration,
            "reload-agent" => Self::Reload,
            FENCE => Self::Fencing,
            _ => return None,
        })
    }
}

/// The node and the resource that a moment is about.
#[derive(Clone, Debug)]
pub(super) struct Target {
    pub(super) machine: MachineId,
    /// The name that the resource has on its node.
    pub(super) resource: Option<String>,
}

/// The state of aimed strikes. It has its own dice: seeds without them run as if there were none.
#[derive(Debug)]
pub(super) struct Aim {
    random: Random,
    /// The moments that the next strike waits for.
    awaited: BTreeSet<Moment>,
    /// The target of the strike that is happening now.
    target: Option<Target>,
}

impl Aim {
    pub(super) fn new(seed: u64) -> Self {
        Self { random: Random::new(seed ^ 0x0a1_3ed0), awaited: BTreeSet::new(), target: None }
    }
}

impl World {
    /// Has a strike wait for a moment, after a while.
    pub(super) fn plan_strike(&mut self) {
        if let Some(aim) = &mut self.aim {
            let wait = 1 + aim.random.below(2 * EVERY_US);
            self.after(wait, Event::Aim);
        }
    }

    /// Chooses the moments that the next strike waits for.
    pub(super) fn take_aim(&mut self) {
        if !self.is_trouble() {
            return;
        }
        if let Some(aim) = &mut self.aim {
            let chosen = MOMENTS.iter().filter(|_| aim.random.per_mille(AWAITED));
            aim.awaited = chosen.map(|(moment, _)| *moment).collect();
        }
        self.plan_strike();
    }

    /// Something has begun that is not a run of an agent.
    pub(super) fn passes(&mut self, moment: Moment, machine: MachineId, resource: Option<String>) {
        self.note_passing(moment);
        self.half_done(moment, Target { machine, resource });
    }

    /// Something has begun. A strike that waited for it follows soon.
    pub(super) fn half_done(&mut self, moment: Moment, target: Target) {
        self.spring_ambush(moment, target.machine);
        let cue = self.cue_script(moment, &target);
        let Some(aim) = &mut self.aim else {
            return;
        };
        if !aim.awaited.contains(&moment) {
            return;
        }
        aim.awaited.clear();
        let within = MOMENTS.iter().find(|(known, _)| *known == moment).map_or(1, |known| known.1);
        let delay_us = aim.random.below(within);
        self.after(delay_us, Event::Strike(moment, target, Trigger { delay_us, ..cue }));
    }

    /// Strikes what is half done.
    pub(super) fn strike_at(&mut self, moment: Moment, target: Target) {
        if !self.is_trouble() {
            return;
        }
        let Some(aim) = &mut self.aim else {
            return;
        };
        let choice = aim.random.below(10);
        // Each kind is as likely as any other, unlike at random times.
        let fault = aim.random.pick(&self.scenario.faults).map(|at| &FAULTS[*at]);
        let operation = aim.random.pick(&self.scenario.operations).map(|at| &OPERATIONS[*at]);
        let machine = target.machine;
        aim.target = Some(target);
        note!(self, "AIMED at {moment:?} on n{}", machine + 1);
        let drawn = match (choice, operation) {
            (0 | 1, _) if moment == Moment::Fencing => Some(RETURN),
            (0..4, Some(operation)) => Some(operation.name),
            _ => fault.map(|fault| fault.name),
        };
        let all = FAULTS.iter().map(|it| it.name).chain(OPERATIONS.iter().map(|it| it.name));
        let what = self.choices.entry("what", drawn, all.chain([RETURN]), ToString::to_string);
        if let Some(fault) = FAULTS.iter().find(|it| Some(it.name) == what) {
            self.strike_once(fault);
        } else if let Some(operation) = OPERATIONS.iter().find(|it| Some(it.name) == what) {
            self.operate_once(operation);
        } else if what == Some(RETURN) {
            self.after(1, Event::PowerOn(machine));
        }
        if let Some(aim) = &mut self.aim {
            aim.target = None;
        }
    }

    /// The machine that the present strike is aimed at. Now and then it misses.
    pub(super) fn aimed_machine(&mut self) -> Option<MachineId> {
        let aim = self.aim.as_mut()?;
        let target = aim.target.as_ref()?.machine;
        self.choices.detail("hits_target", aim.random.per_mille(700)).then_some(target)
    }

    /// The place of the configured resource that the present strike is aimed at.
    pub(super) fn aimed_resource(&self) -> Option<usize> {
        let name = self.aim.as_ref()?.target.as_ref()?.resource.as_deref()?;
        self.configuration.resources.iter().position(|resource| {
            let rest = name.strip_prefix(resource.id.as_str());
            // Members of groups are called `r1m0`, instances `r1i` or `r1i:0`.
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(['m', 'i', ':']))
        })
    }
}
