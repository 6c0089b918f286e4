//! Operators' confirmations while there is no quorum.
//!
//! - A machine is down: this counts like a fence device's confirmation.
//! - This controller shall continue without all missing ones, whatever that loses. The group then requires neither half
//!   of the controllers, nor that this one knows everything that was committed.

use std::collections::BTreeMap;

use lockstep_base::moment::Moment;

use super::{Stage, TakeOver};
use crate::cluster::command::Command;
use crate::cluster::fencing::records::CONFIRMED;
use crate::controller::Controller;

/// Time for which an order to continue by force is valid, in milliseconds: after that, the command
/// has stopped waiting.
const FORCE_MS: u64 = 5_000;

/// Time for which the confirmation of one machine is valid, in milliseconds. The machine may be started again later.
pub const CONFIRMATION_MS: u64 = 60_000;

/// A confirmation that missing machines are off, and will stay off until there is a quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ByHand {
    /// This machine is down.
    IsDown { node: String },
    /// All of them are down, and this controller shall continue without them, whatever that loses.
    GoOn,
}

/// The confirmations since quorum was lost.
#[derive(Debug, Default)]
pub(super) struct Said {
    /// Until when each of these machines counts as down.
    down: BTreeMap<String, u64>,
    force_until_ms: u64,
}

impl Said {
    pub(super) fn is_forced(&self, now: Moment) -> bool {
        now.monotonic_ms < self.force_until_ms
    }

    pub(super) fn is_down(&self, node: &str) -> bool {
        self.down.contains_key(node)
    }

    /// Drops the confirmations that have expired, and those of machines that are known to run.
    pub(super) fn expire(&mut self, now: Moment, is_running: impl Fn(&str) -> bool) {
        self.down.retain(|node, until_ms| now.monotonic_ms < *until_ms && !is_running(node));
    }
}

impl TakeOver {
    /// Stops waiting for the fencing of each confirmed machine, unless that is known to run. Returns the commands about
    /// them for the log.
    pub(super) fn apply_confirmations(
        &mut self,
        own: &str,
        is_running: impl Fn(&str) -> bool,
    ) -> Vec<Command> {
        let Stage::Fences(fences) = &mut self.stage else { return Vec::new() };
        let targets = fences.targets.iter_mut();
        let confirmed = targets.filter(|it| self.said.is_down(&it.node) && !is_running(&it.node));
        confirmed.filter_map(|target| target.ended(own, CONFIRMED)).collect()
    }
}

impl Controller {
    /// Handles a confirmation. With a quorum, it becomes a command in the log instead.
    pub(in crate::controller) fn hear_operator(&mut self, now: Moment, said: ByHand) {
        let Some(lost) = &mut self.quorum_lost else {
            return;
        };
        let take_over = &mut lost.take_over;
        match said {
            ByHand::IsDown { node } => {
                take_over.said.down.insert(node, now.monotonic_ms.saturating_add(CONFIRMATION_MS));
            }
            ByHand::GoOn => {
                take_over.said.force_until_ms = now.monotonic_ms.saturating_add(FORCE_MS);
                // The group's answer to an attempt without force no longer counts.
                if !matches!(take_over.stage, Stage::Confirmed) {
                    take_over.stage = Stage::Waits;
                }
            }
        }
        take_over.again_at_ms = now.monotonic_ms;
    }
}
