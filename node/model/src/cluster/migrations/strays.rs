//! Services that a migration may have brought to a machine which has only lost its storage.
//!
//! They count as stopped, but an unfencing would revive them. The executor may not know them: they can arrive after it has
//! stopped everything, after a boot, or on another machine of that name. So the log keeps them until the node joins.

use super::Migrations;
use super::arrivals::Arrivals;
use crate::cluster::nodes::Nodes;
use crate::cluster::safety::ledger::{Claim, Ledger};
use crate::orders::tenure::Services;

#[cfg(test)]
mod tests;

impl Migrations {
    /// Keeps the arrivals on a node that its fencing may leave running. Call it before that fencing ends their claims.
    pub(in crate::cluster) fn keep_strays(&mut self, ledger: &Ledger, node: &str) {
        self.strays = self.strays_after_fencing(ledger, node);
    }

    /// Forgets the strays of a node that has joined, or was removed.
    pub(in crate::cluster) fn forget_strays(&mut self, node: &str) {
        self.strays.retain(|(target, _), _| target != node);
    }

    /// The strays of a node, with those of a fencing that may enter the log before it joins. While a service is still being
    /// sent, a stop proves nothing, and its claim keeps it from running elsewhere.
    pub(in crate::cluster) fn strays_on(
        &self,
        ledger: &Ledger,
        nodes: &Nodes,
        node: &str,
    ) -> Services {
        let coming = nodes.is_cut_off(node).then(|| self.strays_after_fencing(ledger, node));
        let has_sender =
            |name| ledger.get(name, node).into_iter().flat_map(Claim::senders).next().is_some();
        let all = coming.as_ref().unwrap_or(&self.strays).iter();
        all.filter(|((target, name), _)| target == node && !has_sender(name))
            .filter_map(|((_, name), sent)| Some((name.clone(), serde_json::from_str(sent).ok()?)))
            .collect()
    }

    /// An earlier stray stays as it was sent: nothing is sent to a fenced node, but a later arrival may be a guess.
    fn strays_after_fencing(&self, ledger: &Ledger, node: &str) -> Arrivals {
        let arrivals = self.arrivals.iter();
        let claimed = arrivals
            .filter(|((target, name), _)| target == node && ledger.get(name, node).is_some());
        claimed.chain(&self.strays).map(|(place, sent)| (place.clone(), sent.clone())).collect()
    }
}
