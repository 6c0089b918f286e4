//! Lets a leader hand over before its own node is fenced.
//!
//! The recovery would otherwise stand still until the others have noticed the silence and elected a leader. The order is
//! left to the successor, which may not reach the executor that this leader would choose, and would give a second one.

use lockstep_base::moment::Moment;

/// Time for which the fencing waits for the hand-over, in milliseconds.
const WAITS_MS: u64 = 1_000;

/// Time after which another fencing waits again, in milliseconds.
const AGAIN_MS: u64 = 30_000;

/// When this controller last began such a hand-over. The successor may hand back.
#[derive(Debug, Default)]
pub(in crate::controller) struct Succession(Option<u64>);

impl Succession {
    /// Whether the hand-over has had its time.
    pub(in crate::controller) fn has_failed(&self, now: Moment) -> bool {
        self.age_ms(now).is_some_and(|age_ms| age_ms >= WAITS_MS)
    }

    /// Records that a fencing waits. Returns whether the hand-over has to begin.
    pub(in crate::controller) fn begins(&mut self, now: Moment) -> bool {
        let is_new = self.age_ms(now).is_none();
        if is_new {
            self.0 = Some(now.monotonic_ms);
        }
        is_new
    }

    fn age_ms(&self, now: Moment) -> Option<u64> {
        Some(now.monotonic_ms.saturating_sub(self.0?)).filter(|age_ms| *age_ms < AGAIN_MS)
    }
}
