//! Invariants of a controller between two inputs. The simulator checks them after each input.

use super::{Controller, Namesake};

impl Controller {
    /// A violated invariant, if there is one.
    pub fn contradiction(&self) -> Option<&'static str> {
        self.own_contradiction().or_else(|| self.cluster.contradiction())
    }

    /// The same without the replicated state, which only the log changes.
    pub fn own_contradiction(&self) -> Option<&'static str> {
        // There are few namesakes and absent nodes, and this is called very often.
        let has_place =
            |waiting: &Namesake| self.nodes_by_connection.contains_key(&waiting.connection());
        let is_connected = |node: &String| self.peers.contains_key(node);
        let rules = [
            (
                self.peers.len() == self.nodes_by_connection.len(),
                "each executor has one connection",
            ),
            (
                !self.namesakes.iter().any(has_place),
                "who waits for a node's place does not have it",
            ),
            (!self.absences.keys().any(is_connected), "an executor is either connected or absent"),
            (
                self.switched_off.is_empty() || self.quorum_lost.is_some(),
                "only without a quorum is anything kept that the log has to be told",
            ),
        ];
        rules.into_iter().find(|(holds, _)| !holds).map(|(_, rule)| rule)
    }
}
