//! The addresses of the controllers.
//!
//! Each says where all of them are, as far as it knows: one that is catching up says what was true
//! long ago. So each one that is named is dialled, but only the word of the leader that is followed ends a
//! connection.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_model::orders::ConnectionId;

/// Addresses at which controllers are, or may be.
#[derive(Debug, Default)]
pub(super) struct Directory {
    addresses: BTreeSet<String>,
    /// The addresses that each connected controller said last.
    said: BTreeMap<ConnectionId, BTreeSet<String>>,
    leader: Option<ConnectionId>,
}

impl Directory {
    /// Begins with addresses that no controller has confirmed.
    pub(super) fn new(addresses: impl IntoIterator<Item = String>) -> Self {
        Self { addresses: addresses.into_iter().collect(), ..Self::default() }
    }

    /// The addresses to dial.
    pub(super) fn addresses(&self) -> &BTreeSet<String> {
        &self.addresses
    }

    /// Adds addresses that no controller has confirmed.
    pub(super) fn add(&mut self, addresses: impl IntoIterator<Item = String>) {
        self.addresses.extend(addresses);
    }

    /// A controller says where all of them are.
    pub(super) fn hear(&mut self, by: ConnectionId, addresses: Vec<String>) {
        if addresses.is_empty() {
            return;
        }
        let addresses = BTreeSet::from_iter(addresses);
        self.addresses.extend(addresses.iter().cloned());
        self.said.insert(by, addresses);
        if self.leader == Some(by) {
            self.believe_leader();
        }
    }

    /// Sets the leader that the executor follows. Returns whether it is another one than before.
    pub(super) fn follow(&mut self, leader: Option<ConnectionId>) -> bool {
        let is_other = std::mem::replace(&mut self.leader, leader) != leader;
        if is_other {
            self.believe_leader();
        }
        is_other
    }

    /// A connection is gone.
    pub(super) fn closed(&mut self, connection: ConnectionId) {
        self.said.remove(&connection);
    }

    fn believe_leader(&mut self) {
        if let Some(said) = self.leader.and_then(|leader| self.said.get(&leader)) {
            self.addresses.clone_from(said);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEADER: ConnectionId = ConnectionId(1);
    const JOINER: ConnectionId = ConnectionId(2);

    fn list(text: &str) -> Vec<String> {
        text.split(' ').map(str::to_owned).collect()
    }

    fn dialled(directory: &Directory) -> Vec<&str> {
        directory.addresses().iter().map(String::as_str).collect()
    }

    #[test]
    fn a_controller_that_is_catching_up_ends_no_connection() {
        let mut directory = Directory::new(list("n1 n2"));
        directory.hear(LEADER, list("n1 n2 n3"));
        directory.follow(Some(LEADER));
        // It knows only who was there when it was young.
        directory.hear(JOINER, list("n0 n1"));
        assert_eq!(dialled(&directory), ["n0", "n1", "n2", "n3"]);
        // The leader knows who is there now.
        directory.hear(LEADER, list("n2 n3"));
        assert_eq!(dialled(&directory), ["n2", "n3"]);
    }

    #[test]
    fn what_a_controller_said_counts_once_it_leads() {
        let mut directory = Directory::new(list("n0 n1"));
        directory.hear(LEADER, list("n1 n2"));
        assert_eq!(dialled(&directory), ["n0", "n1", "n2"]);
        assert!(directory.follow(Some(LEADER)));
        assert!(!directory.follow(Some(LEADER)), "it is known already");
        assert_eq!(dialled(&directory), ["n1", "n2"]);
        directory.closed(LEADER);
        directory.follow(None);
        assert_eq!(dialled(&directory), ["n1", "n2"], "it may come back");
    }
}
