//! Announces the version of commands that this controller understands, and decides from the announcements of learners
//! which of them may vote.
//!
//! The group's [level](crate::cluster::versions) only counts voters. A learner with an older program may therefore be
//! below it. As a voter it would stop at the next newer command, and a cluster of two would lose its quorum.

use lockstep_base::moment::Moment;

use super::{Controller, ControllerError, Effect, Settings, is_report_due};
use crate::cluster::command::{Command, ControllerId, RequestId, Submission};
use crate::cluster::versions;

impl Controller {
    /// Whether this leader may make a learner a voter: it has announced at least what the leader announces. The present
    /// level would not be enough, because it may rise to that version before the learner votes.
    ///
    /// A single voter stays alone while an online node is to be fenced: that node may just have lost its vote.
    pub fn may_promote(&self, learner: ControllerId) -> bool {
        let announced = self.leading.as_ref().and_then(|leading| leading.announced.get(&learner));
        announced.is_some_and(|version| self.may_promote_with(*version))
    }

    pub(super) fn may_promote_with(&self, version: u16) -> bool {
        version >= self.version_to_announce() && !self.is_alone_and_fencing()
    }

    fn is_alone_and_fencing(&self) -> bool {
        let mut online = self.cluster.nodes().iter().filter(|(_, record)| record.online);
        self.cluster.voter_count() == 1
            && online.any(|(node, _)| self.cluster.is_to_be_fenced(node))
    }

    /// Checks that this controller understands the commands of a version.
    pub(super) fn understands(&self, level: u16) -> Result<(), ControllerError> {
        if level > self.version {
            return Err(ControllerError::TooOld { level, knows: self.version });
        }
        Ok(())
    }

    fn version_to_announce(&self) -> u16 {
        let level = self.cluster.versions().level();
        if level < self.version && versions::is_level_held(self.cluster.cib()) {
            level
        } else {
            self.version
        }
    }

    /// Announces this controller's version: as a voter until the state has recorded it, as a learner until it votes.
    ///
    /// A process that is still reading the log may not have come to the operator's hold. So it first announces the
    /// present level, which raises nothing, and waits for the answer.
    pub(super) fn announce_version(&mut self, now: Moment, out: &mut Vec<Effect>) {
        let (id, versions) = (self.settings.id, self.cluster.versions());
        let wanted = self.version_to_announce();
        let is_needed = versions.awaits(id, wanted) || versions.is_learner(id);
        if is_needed && is_report_due(&mut self.version_reported_ms, now) {
            let is_first = wanted > versions.level() && !self.soundings.has_returned;
            let version = if is_first { versions.level() } else { wanted };
            let command = Command::Understands { controller: id, version };
            let request = is_first.then(|| self.soundings.next(&self.settings));
            out.push(Effect::Forward(Box::new(Submission {
                request,
                ..Submission::new(now.at, command)
            })));
        }
    }
}

/// The announcements by which a process finds out that it has read the log.
#[derive(Debug, Default)]
pub(super) struct Soundings {
    /// Each has an id of its own, because the leader may have refused an earlier one for good.
    sent: u64,
    /// Whether one was applied, and so was everything from before the start of this process.
    has_returned: bool,
}

impl Soundings {
    /// The ids of clients' requests follow the id of the process, which is a time. These have the highest bit set.
    fn first_number(settings: &Settings) -> u64 {
        settings.incarnation | 1 << 63
    }

    fn next(&mut self, settings: &Settings) -> RequestId {
        let number = Self::first_number(settings).wrapping_add(self.sent);
        self.sent += 1;
        RequestId { controller: settings.id, number }
    }

    /// Notes an applied request. Returns whether it is the first of these announcements to return.
    pub(super) fn applied(&mut self, request: RequestId, settings: &Settings) -> bool {
        let is_own = request.controller == settings.id
            && request.number.wrapping_sub(Self::first_number(settings)) < self.sent;
        is_own && !std::mem::replace(&mut self.has_returned, true)
    }
}
