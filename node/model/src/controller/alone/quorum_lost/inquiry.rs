//! Asks a node's own executor what runs there.
//!
//! A controller without a quorum may have missed the latest plans. Its executor may also follow a leader for a while,
//! which the controller does not see.

use lockstep_base::moment::Moment;

use super::AGAIN_MS;
use super::steps::Attempt;
use crate::orders::{Inventory, KnownRole, Order, OrderKey, REMAINS, Roles, Stock, Work};

/// Number of questions after which the policy begins without an answer.
const QUESTIONS: u64 = 4;

#[derive(Debug, Default)]
pub(super) struct Inquiry {
    /// The key of the latest question, and when it was sent.
    latest: Option<(OrderKey, u64)>,
    questions: u64,
    answer: Answer,
    /// The roles in the latest answer.
    roles: Roles,
    /// Whether the executor has also refused to answer after it had carried out all steps.
    is_refused_again: bool,
}

#[derive(Debug, Default)]
pub(super) enum Answer {
    #[default]
    Awaited,
    /// The executor follows a leader.
    Refused,
    Given(Inventory),
}

impl Inquiry {
    /// The next question, if it is due.
    pub(super) fn question(&mut self, attempt: Attempt, now: Moment) -> Option<Order> {
        if self.has_asked_within(AGAIN_MS, now) {
            return None;
        }
        let key = attempt.key(&format!("{REMAINS} {}", self.questions));
        self.latest = Some((key, now.monotonic_ms));
        self.questions += 1;
        Some(Order { key, work: Work::Operate(Inventory::question()) })
    }

    pub(super) fn has_asked_within(&self, span_ms: u64, now: Moment) -> bool {
        self.latest.is_some_and(|(_, at_ms)| now.monotonic_ms.saturating_sub(at_ms) < span_ms)
    }

    pub(super) fn has_asked(&self, key: OrderKey) -> bool {
        self.latest.is_some_and(|(asked, _)| asked == key)
    }

    pub(super) fn answer(&self) -> &Answer {
        &self.answer
    }

    pub(super) fn roles(&self) -> &Roles {
        &self.roles
    }

    pub(super) fn is_answered(&self) -> bool {
        matches!(self.answer, Answer::Given(_))
    }

    /// The services that other nodes are migrating here, and that are not known to have arrived.
    pub(super) fn on_their_way(&self) -> impl Iterator<Item = &str> {
        let inventory = match &self.answer {
            Answer::Given(inventory) => Some(inventory),
            Answer::Awaited | Answer::Refused => None,
        };
        let all = inventory.into_iter().flat_map(|inventory| &inventory.running);
        all.filter(|(_, service)| service.is_on_its_way()).map(|(name, _)| name.as_str())
    }

    pub(super) fn is_overdue(&self) -> bool {
        self.questions > QUESTIONS
    }

    pub(super) fn is_refused_again(&self) -> bool {
        self.is_refused_again
    }

    /// Records an answer. Returns whether a leader may have started or promoted something since the previous one.
    pub(super) fn hear(&mut self, Stock { inventory, roles }: Stock) -> bool {
        // An executor that no longer knows a role has restarted, and has lost the monitor, too.
        let may_be_promoted = |name: &String| {
            let role = roles.get(name);
            role != Some(&KnownRole::Unpromoted) && role != self.roles.get(name)
        };
        let is_news = match &self.answer {
            Answer::Awaited | Answer::Refused => true,
            Answer::Given(known) => {
                let planned = self.latest.map_or(0, |(key, _)| key.transition);
                inventory.newest_transition > known.newest_transition.max(planned)
                    || inventory.running.keys().any(|name| !known.running.contains_key(name))
                    || inventory.running.keys().any(may_be_promoted)
            }
        };
        (self.answer, self.roles) = (Answer::Given(inventory), roles);
        is_news
    }

    pub(super) fn hear_refusal(&mut self, are_steps_done: bool) {
        (self.answer, self.is_refused_again) = (Answer::Refused, are_steps_done);
    }

    /// Records that these resources have stopped. No stop ends a migration that is still on its way.
    pub(super) fn forget<'a>(&mut self, stopped: impl Iterator<Item = &'a str>) {
        let Answer::Given(known) = &mut self.answer else { return };
        for resource in stopped {
            if known.running.get(resource).is_some_and(|service| !service.is_on_its_way()) {
                known.running.remove(resource);
            }
        }
    }
}
