//! Extends timeouts after this process was suspended.
//!
//! A process that was stopped, or whose machine was busy, received no messages meanwhile. Other
//! nodes must not count as silent for that time, so they get it in addition.

use lockstep_base::moment::Moment;

use super::Controller;

/// Time without a step after which this controller must have been suspended, in milliseconds. Its
/// shell calls it every 50 ms.
const STOOD_STILL_MS: u64 = 500;

impl Controller {
    /// Records a step. After a suspension, extends the time limits of others.
    pub(super) fn wake(&mut self, now: Moment) {
        let last_ms = self.last_step_ms.replace(now.monotonic_ms);
        let pause_ms = last_ms.map_or(0, |last| now.monotonic_ms.saturating_sub(last));
        if pause_ms < STOOD_STILL_MS {
            return;
        }
        // An executor that was about to reconnect could not do so until now, so it gets at least
        // the length of the suspension. It does not get the full time limit again: otherwise,
        // repeated suspensions could keep a dead node from ever being declared lost.
        let at_least = now.monotonic_ms.saturating_add(pause_ms);
        let at_least = at_least.saturating_sub(self.settings.node_lost_ms);
        for absence in self.absences.values_mut() {
            absence.since_ms = (absence.since_ms + pause_ms).max(at_least).min(now.monotonic_ms);
        }
        for namesake in &mut self.namesakes {
            namesake.since_ms += pause_ms;
        }
        if let Some(started_ms) = &mut self.started_ms {
            *started_ms += pause_ms;
        }
        if let Some(leading) = &mut self.leading {
            leading.grant(pause_ms);
        }
        if let Some(lost) = &mut self.quorum_lost {
            lost.take_over.grant(pause_ms);
        }
    }
}
