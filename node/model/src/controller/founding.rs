//! Has a new group begin at this program's level.
//!
//! Otherwise the level would only rise after every voter has started once, which may take days.

#[cfg(test)]
mod tests;

use lockstep_base::moment::Moment;

use super::{Controller, Effect, is_report_due, propose};
use crate::cluster::command::Command;
use crate::cluster::levels::feature::Feature;
use crate::cluster::levels::versions;

/// Time for a majority to announce its versions, in milliseconds. Controllers of the first release announce none.
const ANNOUNCED_WITHIN_MS: u64 = 30_000;

impl Controller {
    /// As a leader that has read the whole log, raises the level of a new group. Returns whether it has to wait for that.
    pub(super) fn is_founding(&mut self, now: Moment, out: &mut Vec<Effect>) -> bool {
        let level = self.version;
        let is_new = Feature::HasLives.is_in(level) && self.cluster.is_new();
        let will_announce = is_new && self.majority_reports(level, now);
        let Some(leading) = self.leading.as_mut().filter(|_| is_new) else {
            return false;
        };
        match self.cluster.versions().may_be_founded_at(level) {
            None => {
                will_announce
                    || now.monotonic_ms < leading.since_ms.saturating_add(ANNOUNCED_WITHIN_MS)
            }
            Some(false) => false,
            Some(true) => {
                if is_report_due(&mut leading.founded_ms, now) {
                    out.push(propose(now, Command::Found { level }));
                }
                true
            }
        }
    }

    /// Whether most voters say outside of the log that they understand a level. Then only a fault delays their entries.
    fn majority_reports(&self, level: u16, now: Moment) -> bool {
        let versions = self.survey(now).versions;
        let understanding =
            self.voting_nodes.iter().filter(|node| versions.get(*node) >= Some(&level));
        understanding.count() * 2 > self.voting_nodes.len()
            && !versions::is_held(self.cluster.cib())
    }
}
