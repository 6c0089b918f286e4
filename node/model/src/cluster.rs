//! The replicated state, and the steps by which a leader changes it.
//!
//! [`Cluster::apply`] decides about one [`command::Command`]. Only a leader calls it, on a draft. The log has the
//! [changes](store), which [`Cluster::commit`] applies on every controller. What only the leader knows, such as
//! connections and timers, is in [`crate::controller`].
//!
//! Six parts own most of that state, and each only uses those before it: [`Cib`], [`Plans`], [`Nodes`], [`Migrations`],
//! [`Fencing`] and [`Claims`]. They rest on the rules in [`safety`]. [`occupancy`] reads from them what may run on a
//! node. The steps in [`decide`] change several parts at once.

pub mod changelog;
mod cib;
mod claims;
pub mod command;
mod decide;
pub mod event;
pub mod fencing;
pub mod import;
mod interface;
mod invariants;
pub mod migrations;
pub mod nodes;
mod occupancy;
pub mod panics;
pub mod plan;
pub mod queries;
mod refusal;
pub mod rollout;
pub mod rotation;
pub mod safety;
pub mod sandbox;
pub mod status;
pub mod store;
pub mod testing;
#[cfg(test)]
mod tests;
pub mod tickets;
pub mod versions;
pub mod view;

use std::collections::BTreeSet;
use std::sync::Arc;

use bincode::{Decode, Encode};

use self::changelog::{Changelog, Messages};
use self::cib::Cib;
use self::claims::Claims;
use self::command::ControllerId;
use self::event::Event;
use self::fencing::Fencing;
use self::migrations::Migrations;
use self::nodes::Nodes;
use self::panics::Panics;
use self::plan::Plans;
use self::plan::policy::{Digest, Policy};
use self::plan::transition::Transition;
use self::rollout::Rollout;
use self::rotation::Rotation;
use self::store::Cursor;
use self::tickets::Holders;
use self::versions::Versions;

pub use decide::configuration::{as_patch, is_in_force};
pub use nodes::NodeRecord;
pub use queries::pending::PendingAction;
pub use refusal::Refusal;
pub use status::{attributes, base_name, failures, recurring};

/// The leading controller and its term.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Leadership {
    pub controller: ControllerId,
    pub term: u64,
}

/// The result of a command.
#[derive(Debug)]
pub struct Applied {
    /// Whether it was accepted.
    pub outcome: Result<(), Refusal>,
    /// Events caused by the command.
    pub events: Vec<Event>,
}

/// The replicated state.
#[derive(Clone)]
pub struct Cluster {
    name: String,
    voters: usize,
    /// The log index of the latest record.
    index: u64,
    cursor: Cursor,
    leadership: Option<Leadership>,
    versions: Versions,
    pub(crate) cib: Cib,
    pub(crate) plans: Plans,
    pub(crate) nodes: Nodes,
    pub(crate) migrations: Migrations,
    pub(crate) fencing: Fencing,
    claims: Claims,
    changelog: Changelog,
    messages: Messages,
    rollout: Rollout,
    rotation: Rotation,
    ticket_holders: Holders,
    panics: Panics,
}

impl Cluster {
    /// An empty cluster with this name and number of voting controllers.
    pub fn new(name: &str, voters: usize, policy: Arc<dyn Policy>) -> Self {
        Self {
            name: name.to_owned(),
            voters,
            index: 0,
            cursor: Cursor::default(),
            leadership: None,
            cib: Cib::new(uuid_of(name), policy),
            versions: Versions::default(),
            plans: Plans::default(),
            nodes: Nodes::default(),
            migrations: Migrations::default(),
            fencing: Fencing::default(),
            claims: Claims::default(),
            changelog: Changelog::default(),
            messages: Messages::new(),
            rollout: Rollout::default(),
            rotation: Rotation::default(),
            ticket_holders: Holders::new(),
            panics: Panics::new(),
        }
    }

    /// The same, for a group whose first members understood formats up to that level.
    #[must_use]
    pub fn founded_at(mut self, level: u16) -> Self {
        self.versions = Versions::founded_at(level);
        self
    }

    /// Sets the voters from `index` on. The group says so, and no leader.
    pub fn set_voters(&mut self, index: u64, voters: BTreeSet<ControllerId>) {
        self.index = index;
        self.voters = voters.len();
        self.versions.set_voters(voters);
    }
}

/// Formats a name as a UUID, because Pacemaker's keys end with 36 characters.
fn uuid_of(name: &str) -> String {
    let digits = hex::encode(&digest_of(name.as_bytes())[..16]);
    let parts = [&digits[..8], &digits[8..12], &digits[12..16], &digits[16..20], &digits[20..]];
    parts.join("-")
}

/// The digest of an encoded graph, for tests and tools.
pub fn digest_of(bytes: &[u8]) -> Digest {
    *blake3::hash(bytes).as_bytes()
}
