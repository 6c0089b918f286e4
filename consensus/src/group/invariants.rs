//! Invariants of a member between two inputs. The simulators check them after each input.

use raft::StateRole;

use super::Group;

impl Group {
    /// Which of the rules that a member is written by does not hold, if any.
    pub fn contradiction(&self) -> Option<&'static str> {
        let raft = &self.node.raft;
        let log = &raft.raft_log;
        let members = self.members.now();
        let leads = raft.state == StateRole::Leader;
        let attempt = self.take_overs.attempt.as_ref().map(|open| &open.prepared);
        let rules = [
            (
                self.delivered <= log.committed && log.committed <= log.last_index(),
                "only what is committed is applied, and only what is in the log is committed",
            ),
            (log.persisted <= log.last_index(), "what is durable is in the log"),
            (members.voters.is_disjoint(&members.learners), "a learner does not vote"),
            (
                !self.is_recovering() || raft.state == StateRole::Follower,
                "a member that has lost its log asks for no vote",
            ),
            (!leads || raft.leader_id == self.config.id, "a leader follows no other member"),
            (
                attempt.is_none_or(|prepared| {
                    prepared.voters.contains(&self.config.id)
                        && prepared.voters.is_disjoint(&prepared.absent)
                }),
                "a take-over excludes those who were switched off",
            ),
        ];
        rules.into_iter().find(|(holds, _)| !holds).map(|(_, rule)| rule)
    }
}
