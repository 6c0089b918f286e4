//! Changes a machine's files as a [rotation](lockstep_model::cluster::rotation) of the authority demands.

use std::io::ErrorKind;

use lockstep_consensus::tls::KeyPair;
use lockstep_consensus::types::NodeId;
use lockstep_model::cluster::rotation::{Requirement, Stage};
use serde::{Deserialize, Serialize};

use super::files::{Files, with_until};
use super::keyring::{Part, Slot};
use super::{SecurityError, renew};

/// A controller's answer to an executor that asks about the rotation.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Instruction {
    /// No rotation is under way.
    Rest,
    /// The rotation waits for other machines.
    Wait,
    Meet(Requirement),
}

/// What a machine's files lack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Task {
    Trust,
    Reissue,
    Retire,
}

impl Files {
    /// The next change of the files; `None` if they meet the requirement.
    pub(crate) fn next_task(
        &self,
        requirement: &Requirement,
    ) -> Result<Option<Task>, SecurityError> {
        let keyring = self.keyring()?;
        let slot = keyring.slot_of(&requirement.authority);
        Ok(if slot.is_none() {
            Some(Task::Trust)
        } else if requirement.stage >= Stage::Reissue && keyring.issuer() != slot {
            Some(Task::Reissue)
        } else if requirement.stage == Stage::Retire && keyring.has(Part::Next) {
            Some(Task::Retire)
        } else {
            None
        })
    }

    /// Whether this machine has the key of the authority with this certificate.
    pub(crate) fn has_key_of(&self, authority: &str) -> Result<bool, SecurityError> {
        let keyring = self.keyring()?;
        Ok(keyring.slot_of(authority).is_some_and(|slot| keyring.has(slot.key)))
    }

    /// The key of the new authority, if that has this certificate. No key is given out after the rotation.
    pub(crate) fn next_key(&self, authority: &str) -> Option<String> {
        let mut keyring = self.keyring().ok()?;
        keyring.take(Part::NextKey).filter(|_| keyring.get(Part::Next) == Some(authority))
    }

    /// Trusts a new authority besides the present one. A controller also keeps its key.
    pub(crate) fn trust(&self, authority: &str, key: Option<&str>) -> Result<(), SecurityError> {
        self.update(|keyring| {
            let slot = keyring.slot_of(authority).unwrap_or(Slot::NEXT);
            keyring.set(slot.certificate, Some(authority));
            keyring.set(slot.key, key);
        })
    }

    /// Gives a controller a certificate of the new authority. Every secret that may have leaked together with the old
    /// authority's key is replaced: the node's key, the key for browsers, and the join tokens.
    pub(crate) fn reissue(
        &self,
        cluster: &str,
        node: &str,
        id: NodeId,
        now: i64,
    ) -> Result<(), SecurityError> {
        let authority = self.authority_in(&self.keyring()?, Slot::NEXT, cluster)?;
        let key =
            KeyPair::generate().map_err(|error| self.unusable(Part::NodeKey.file(), error))?;
        let (certificate, until) =
            renew::certify(&authority, self, node, Some(id), &key.public(), now)?;
        match std::fs::remove_dir_all(self.path("tokens")) {
            Err(error) if error.kind() != ErrorKind::NotFound => Err(self.io("tokens", error)),
            _ => self.make_private(),
        }?;
        self.update(|keyring| {
            keyring.set(Part::Browsers, None);
            keyring.set(Part::NodeKey, Some(&key.to_pem()));
            keyring.set(Part::Node, Some(&with_until(&certificate, until)));
        })
    }

    /// Makes the authority with this certificate the only one, and erases the other.
    pub(crate) fn retire(&self, authority: &str) -> Result<(), SecurityError> {
        self.update(|keyring| {
            let (next, key) = (keyring.take(Part::Next), keyring.take(Part::NextKey));
            if next.as_deref() == Some(authority) {
                keyring.set(Part::Authority, Some(authority));
                keyring.set(Part::AuthorityKey, key.as_deref());
            }
        })
    }
}
