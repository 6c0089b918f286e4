//! Invariants of the replicated state between two log entries. The simulator checks them after each
//! entry.

use super::safety::life::Phase;
use super::{Cluster, status};

impl Cluster {
    /// A violated invariant, if there is one.
    pub fn contradiction(&self) -> Option<&'static str> {
        let number = self.plans.transition.as_ref().map(|transition| transition.number);
        let previous = self.plans.previous.as_ref().map(|transition| transition.number);
        let is_aborted = |transition: &super::Transition| transition.aborted.is_some();
        let rules = [
            (
                number.is_none_or(|number| number == self.plans.planned),
                "the plan in force is the last one that was made",
            ),
            (
                previous.is_none_or(|previous| Some(previous) < number),
                "the plan before it is older",
            ),
            (
                self.plans.wanted.is_some()
                    || !self.plans.transition.as_ref().is_some_and(is_aborted),
                "an abandoned plan is followed by another one",
            ),
            (
                self.fencing.failures.values().all(|failures| *failures > 0),
                "only fencing that failed is counted as failed",
            ),
            (
                self.cib.is_configured || self.plans.transition.is_none(),
                "nothing is planned before there is a configuration",
            ),
            (
                self.nodes.records.keys().eq(self.nodes.lives.keys()),
                "each node with a record has a life",
            ),
            (self.shows_lives(), "records and the CIB show the life of each node"),
        ];
        rules.into_iter().find(|(holds, _)| !holds).map(|(_, rule)| rule)
    }

    fn shows_lives(&self) -> bool {
        let cib = &self.cib;
        let is_shown = |(node, state)| {
            let life =
                self.nodes.lives.get(node).filter(|_| cib.attr(state, "remote_node").is_none());
            life.is_none_or(|life| {
                (life.phase.is_open() || self.nodes.epoch.is_missing(node))
                    == (cib.attr(state, "expected") == Some("member"))
                    && (life.phase != Phase::Up || status::is_member(cib, state))
            })
        };
        let mut records = self.nodes.records.values().zip(self.nodes.lives.values());
        records.all(|(record, life)| {
            (record.online, record.incarnation) == (life.phase == Phase::Up, life.tenant.process)
        }) && status::states(cib).all(is_shown)
    }
}
