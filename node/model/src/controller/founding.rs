//! Brings a group to a level at which its leader manages services.
//!
//! A new group begins at the level of its first majority. Otherwise the level would only rise after every voter has
//! started once, which may take days. A group with the data of an early release rises when all voters are upgraded.

#[cfg(test)]
mod tests;

use lockstep_base::moment::Moment;

use super::{Controller, Effect, is_report_due, propose};
use crate::cluster::command::Command;
use crate::cluster::levels::versions::OLDEST_RUNNING;

impl Controller {
    /// As a leader that has read the whole log, raises the level of a new group. Returns whether the level is too low.
    pub(super) fn awaits_level(&mut self, now: Moment, out: &mut Vec<Effect>) -> bool {
        let founding = self.cluster.versions().founding_level().filter(|_| self.cluster.is_new());
        if let Some(level) = founding.filter(|level| *level >= OLDEST_RUNNING)
            && let Some(leading) = &mut self.leading
            && is_report_due(&mut leading.founded_ms, now)
        {
            out.push(propose(now, Command::Found { level }));
        }
        self.cluster.versions().level() < OLDEST_RUNNING
    }

    /// The group's level, if this leader manages no service because that is the level of an early release.
    pub fn retired_level(&self) -> Option<u16> {
        let versions = self.cluster.versions();
        let level =
            if self.cluster.is_new() { versions.founding_level()? } else { versions.level() };
        let has_read_log = self.leading.as_ref().is_some_and(|leading| leading.has_read_log);
        (has_read_log && level < OLDEST_RUNNING).then_some(level)
    }
}
