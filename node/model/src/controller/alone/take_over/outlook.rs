//! What a controller without a quorum needs in order to continue.

use super::Stage;
use crate::controller::Controller;

/// How a controller without a quorum can get one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Outlook {
    /// A take-over is under way, or is about to begin.
    TakesOver,
    /// Fencing has failed, or is not wanted. An operator's confirmation that the missing machines are off is enough.
    NeedsConfirmation,
    /// The missing controllers have to return, or an operator has to give them up.
    #[default]
    NeedsOthers,
}

impl Controller {
    /// The outlook of a controller that has lost its quorum, if its voters have halves.
    pub fn outlook(&self) -> Outlook {
        if !self.may_take_over_by_itself() {
            return Outlook::NeedsOthers;
        }
        let Some(take_over) = self.quorum_lost.as_ref().map(|lost| &lost.take_over) else {
            return Outlook::TakesOver;
        };
        let is_waiting = matches!(take_over.stage, Stage::Waits | Stage::Asks);
        let has_failed = take_over.failures > 0 || self.lacks_executor_to_fence();
        if has_failed || is_waiting && self.has_half_left_in_order() {
            Outlook::NeedsConfirmation
        } else if is_waiting && take_over.problem.is_some() {
            Outlook::NeedsOthers
        } else {
            Outlook::TakesOver
        }
    }
}
