//! Gives a new group the level of its first majority.
//!
//! Otherwise the level would only rise after every voter has started once, which may take days.

#[cfg(test)]
mod tests;

use lockstep_base::moment::Moment;

use crate::cluster::command::Command;
use crate::controller::{Controller, Effect, is_report_due, submit};

impl Controller {
    /// As a leader that has read the whole log, proposes the level of a new group. Returns whether it has none yet.
    pub(in crate::controller) fn awaits_level(
        &mut self,
        now: Moment,
        out: &mut Vec<Effect>,
    ) -> bool {
        let versions = self.cluster.versions();
        if let Some(level) = versions.founding_level().filter(|_| versions.is_first())
            && let Some(leading) = &mut self.leading
            && is_report_due(&mut leading.founded_ms, now)
        {
            out.push(submit(now, Command::Found { level }));
        }
        versions.is_first()
    }
}
