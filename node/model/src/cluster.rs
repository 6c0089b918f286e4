//! The replicated state machine.
//!
//! [`Cluster::apply`] takes one committed [`Command`] after another, and produces the same state on
//! every controller, because the result depends only on the state and the entry. What only the
//! leader knows (connections, orders under way) is in [`crate::controller`].

pub mod changelog;
mod claims;
pub mod command;
mod configuration;
pub mod event;
pub mod fencing;
mod invariants;
mod ledger;
pub mod levels;
#[doc(hidden)]
pub mod life;
pub mod nodes;
pub mod plans;
pub mod probes;
pub mod sandbox;
pub mod snapshot;
pub mod status;
#[doc(hidden)]
pub mod testing;
#[cfg(test)]
mod tests;
#[doc(hidden)]
pub mod tickets;
mod time;
mod upkeep;
pub mod view;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bincode::{Decode, Encode};
use lockstep_engine::parse::{Document, Rewriter};

pub use configuration::{as_patch, is_in_force};
pub use plans::pending::PendingAction;
pub use status::{attributes, failures, recurring};
pub use upkeep::base_name;

use lockstep_base::hex::hex;

use crate::orders::OrderKey;
use crate::orders::tenure::{Services, Tenant};
use claims::Backlog;
use command::{Command, ControllerId, Entry, Epoch};
use event::{Event, What};
use fencing::records::{FencingRecord, Fencings};
use fencing::senders::Senders;
use ledger::Ledger;
use levels::additions::Additions;
use levels::versions::{Earlier, Versions};
use life::Life;
use nodes::journals::LatestServices;
use nodes::old_log::LogAge;
use nodes::rotation::Rotation;
use plans::agreement::Agreement;
use plans::history::{Endings, History};
use plans::policy::{Digest, Policy, Reached};
use plans::transition::Transition;
use probes::whereabouts::Inquiries;
use status::TransitionKey;
use tickets::Holders;

/// The state of a node's executor.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NodeRecord {
    /// Its id in the CIB.
    pub id: String,
    /// The id of its executor's journal.
    pub journal: u64,
    /// The id of its executor's process.
    pub incarnation: u64,
    /// The sequence number of its last report that was applied.
    pub applied: u64,
    /// Whether it takes part in the cluster.
    pub online: bool,
}

/// The leading controller and its term.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Leadership {
    pub controller: ControllerId,
    pub term: u64,
}

/// Why a command changed nothing.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode, thiserror::Error)]
pub enum Refusal {
    /// The configuration has changed in the meantime.
    #[error(
        "the configuration has changed (now {present}, expected {expected}): read it again and retry"
    )]
    OtherEpoch {
        /// The version from which the change was made.
        expected: Epoch,
        /// The present version.
        present: Epoch,
    },
    /// The given text is not a CIB.
    #[error("{0}")]
    NotACib(String),
    /// An earlier command made this one unnecessary.
    #[error("superseded")]
    Superseded,
    /// There is no such node.
    #[error("there is no node '{0}'")]
    UnknownNode(String),
    /// There is no such resource.
    #[error("there is no resource '{0}'")]
    UnknownResource(String),
    /// There is no such ticket.
    #[error("there is no ticket '{0}'")]
    UnknownTicket(String),
    /// The node is online.
    #[error("node '{0}' is online: it cannot be confirmed to be down")]
    IsOnline(String),
    /// A ticket cannot have an attribute of that name.
    #[error(
        "'{0}' cannot be the name of a ticket's attribute: use letters, digits, '-', '_' and '.'"
    )]
    NotAnAttribute(String),
    /// The configuration lacks the connection to a remote node, on which these services may be running.
    #[doc(hidden)]
    #[error(
        "the connection '{node}' has to stay, because {} may still run there: stop that, fence the node, or confirm \
         that it is down",
        services.join(", ")
    )]
    MayRunServices { node: String, services: Vec<String> },
    /// A new resource has the agent of a deleted one, which may be running on a node that does not answer.
    #[doc(hidden)]
    #[error(
        "'{new}' could be a second copy of '{old}', which has the same agent and may still run on {node}: first let the \
         cluster stop it there, fence that node, or confirm that it is down. See `lockstep status`"
    )]
    MayBeRenamed { node: String, old: String, new: String },
}

/// The result of a command.
#[derive(Debug)]
pub struct Applied {
    /// Whether it was accepted.
    pub outcome: Result<(), Refusal>,
    /// Events caused by the command.
    pub events: Vec<Event>,
}

/// The replicated state. Snapshots contain every field except the last two.
pub struct Cluster {
    name: String,
    voters: usize,
    cib: Document,
    /// Whether there has been a configuration.
    configured: bool,
    /// The cluster's [`time`].
    clock: i64,
    /// The log index of the latest entry.
    index: u64,
    leadership: Option<Leadership>,
    nodes: BTreeMap<String, NodeRecord>,
    /// The latest plan with its progress. Snapshots lack its graph, which is computed again.
    transition: Option<Transition>,
    /// The plan before it, whose results may still arrive.
    previous: Option<Transition>,
    /// Number of plans so far, which is also the number of the latest.
    planned: u64,
    /// The reason for a new plan, if one is due.
    wanted: Option<String>,
    /// Consecutive failures of fencing, by node.
    fencing_failures: BTreeMap<String, u32>,
    fencings: Fencings,
    agreement: Agreement,
    history: History,
    endings: Endings,
    versions: Versions,
    /// The levels at which earlier plans were decided.
    earlier: Earlier,
    /// Below level 6: for each node, the last plan before its executor's present process started.
    joined_after: BTreeMap<String, u64>,
    additions: Additions,
    /// From level 6 on: the life of each node that has a record.
    lives: BTreeMap<String, Life>,
    rotation: Rotation,
    inquiries: Inquiries,
    senders: Senders,
    latest_services: LatestServices,
    ticket_holders: Holders,
    /// From level 7 on: where each service may run.
    ledger: Ledger,
    log_age: LogAge,
    messages: changelog::Messages,
    derived: Derived,
    policy: Arc<dyn Policy>,
}

/// What follows from the replicated state. It is computed again after a snapshot is restored.
struct Derived {
    /// The last part of each `transition-key`. It follows from the cluster's name.
    uuid: String,
    /// Remote nodes and guests according to the configuration and the level.
    remote_nodes: BTreeMap<String, Reached>,
    /// The resource in which each guest runs.
    machines: BTreeMap<String, String>,
    /// Whether restoring a snapshot produced another graph than the one recorded in it.
    diverged_from_snapshot: bool,
    /// Writes the inputs of plans.
    inputs: Rewriter,
    backlog: Backlog,
}

impl Derived {
    /// For a cluster whose configuration was not read yet.
    fn new(name: &str) -> Self {
        Self {
            uuid: uuid_of(name),
            remote_nodes: BTreeMap::new(),
            machines: BTreeMap::new(),
            diverged_from_snapshot: false,
            inputs: Rewriter::default(),
            backlog: Backlog::default(),
        }
    }
}

impl Cluster {
    /// An empty cluster with this name and number of voting controllers.
    pub fn new(name: &str, voters: usize, policy: Arc<dyn Policy>) -> Self {
        Self {
            name: name.to_owned(),
            voters,
            cib: status::empty_cib(),
            configured: false,
            clock: 0,
            index: 0,
            leadership: None,
            nodes: BTreeMap::new(),
            transition: None,
            previous: None,
            planned: 0,
            wanted: None,
            fencing_failures: BTreeMap::new(),
            fencings: Fencings::default(),
            agreement: Agreement::default(),
            history: History::default(),
            endings: Endings::default(),
            versions: Versions::default(),
            earlier: Earlier::default(),
            joined_after: BTreeMap::new(),
            lives: BTreeMap::new(),
            rotation: Rotation::default(),
            inquiries: Inquiries::new(),
            senders: Senders::new(),
            latest_services: LatestServices::new(),
            ticket_holders: Holders::new(),
            ledger: Ledger::default(),
            log_age: LogAge::default(),
            messages: changelog::Messages::new(),
            additions: Additions::default(),
            derived: Derived::new(name),
            policy,
        }
    }

    /// The same, for a group whose first members understood commands up to that version.
    #[must_use]
    pub fn founded_at(mut self, level: u16) -> Self {
        self.versions = Versions::founded_at(level);
        self
    }

    /// Sets the voters from the entry at `index` on. That entry is not a command, but it counts as
    /// part of the state: states at one index are equal, whatever the kind of entry.
    pub fn set_voters(&mut self, index: u64, voters: BTreeSet<ControllerId>) -> Option<Event> {
        self.index = index;
        self.voters = voters.len();
        let what = self.rise(|versions| versions.set_voters(voters))?;
        let at = self.clock;
        Some(Event { index, at, what })
    }

    /// Applies a change that may raise the level, and records up to which plan the old one applied.
    fn rise(&mut self, change: impl FnOnce(&mut Versions) -> Option<u16>) -> Option<What> {
        let former = self.versions.level();
        let level = change(&mut self.versions)?;
        self.earlier.leaves(former, self.planned);
        self.find_remote_nodes();
        if self.has_lives() && !levels::feature::Feature::HasLives.is_in(former) {
            self.derive_lives();
        }
        if self.has_claims() && !levels::feature::Feature::KeepsClaims.is_in(former) {
            self.enter_level_7();
        }
        // At the new level, the engine may decide differently. A new plan shows that now, and not
        // when something happens.
        self.wanted.get_or_insert_with(|| "all controllers are upgraded".into());
        Some(What::Level { level })
    }

    /// Configuration and status.
    pub fn cib(&self) -> &Document {
        &self.cib
    }

    /// Whether there has been a configuration; before that, there is nothing to plan.
    pub fn is_configured(&self) -> bool {
        self.configured
    }

    /// Whether the group has done nothing yet at the level of its empty log.
    pub(crate) fn is_new(&self) -> bool {
        self.versions.is_first() && self.planned == 0 && self.nodes.is_empty()
    }

    /// The log index of the last change of the state: a command, or a change of the voters.
    pub fn index(&self) -> u64 {
        self.index
    }

    /// The latest known leader.
    pub fn leadership(&self) -> Option<Leadership> {
        self.leadership
    }

    /// All nodes that ever had an executor here.
    pub fn nodes(&self) -> &BTreeMap<String, NodeRecord> {
        &self.nodes
    }

    /// The latest transition.
    pub fn transition(&self) -> Option<&Transition> {
        self.transition.as_ref()
    }

    /// Number of plans so far, which is also the number of the latest.
    pub fn planned(&self) -> u64 {
        self.planned
    }

    /// The reason for a new plan, if one is due.
    pub fn wanted(&self) -> Option<&str> {
        self.wanted.as_deref()
    }

    /// The highest number of consecutive fencing failures of a node.
    pub fn fencing_failures(&self) -> u32 {
        self.fencing_failures.values().copied().max().unwrap_or(0)
    }

    /// The same, by node.
    pub fn failed_fencings(&self) -> &BTreeMap<String, u32> {
        &self.fencing_failures
    }

    /// The latest fencings and their results.
    pub fn fencings(&self) -> &Fencings {
        &self.fencings
    }

    /// Digests of graphs, and controllers that have diverged.
    pub fn agreement(&self) -> &Agreement {
        &self.agreement
    }

    /// The saved inputs of earlier plans.
    pub fn history(&self) -> &History {
        &self.history
    }

    /// How the transitions with saved inputs ended; the latest one is still missing.
    pub fn endings(&self) -> &Endings {
        &self.endings
    }

    /// The versions of commands that the controllers understand.
    pub fn versions(&self) -> &Versions {
        &self.versions
    }

    /// Whether this controller could not rebuild the graph of the snapshot from which it started.
    pub fn diverged_from_snapshot(&self) -> bool {
        self.derived.diverged_from_snapshot
    }

    /// The version of the configuration.
    pub fn epoch(&self) -> Epoch {
        status::epoch(&self.cib)
    }

    /// The last part of a `transition-key`, which identifies the cluster in 36 characters.
    pub fn uuid(&self) -> &str {
        &self.derived.uuid
    }

    /// The `transition-key` for the result of an order of this cluster.
    fn transition_key(&self, order: OrderKey, expected: i32) -> String {
        let cluster = &self.derived.uuid;
        TransitionKey { order, expected, cluster }.to_string()
    }

    /// Applies the next entry of the log.
    pub fn apply(&mut self, index: u64, entry: Entry) -> Applied {
        self.index = index;
        self.keep_time(entry.at, &entry.command);
        let mut happened = Vec::new();
        let original = self.original_for(&entry.command);
        let outcome = self.carry_out(entry.command, &mut happened);
        if let Some(original) = original.filter(|_| outcome.is_ok()) {
            self.record_change(original);
        }
        self.complete_removals(&mut happened);
        self.claim_due_actions(&mut happened);
        self.note_watchdogs();
        self.compact_cib_if_due();
        let event = |what| Event { index, at: self.clock, what };
        Applied { outcome, events: happened.into_iter().map(event).collect() }
    }

    fn carry_out(&mut self, command: Command, news: &mut Vec<What>) -> Result<(), Refusal> {
        match command {
            Command::Lead { controller, term } => {
                self.leadership = Some(Leadership { controller, term });
                let root = self.cib.root();
                self.cib.set_attr(root, "have-quorum", "1");
                self.cib.set_attr(root, "dc-uuid", &controller.to_string());
                news.push(What::Leads { controller, term });
                Ok(())
            }
            Command::ReplaceConfig { expected, cib } => self.replace_config(expected, &cib, news),
            Command::PatchConfig { expected, patch } => self.patch_config(expected, &patch, news),
            Command::Rollout { version, step } => self.step_rollout(version, step, news),
            Command::Rotation { step } => self.step_rotation(step),
            Command::Preset => self.preset(),
            Command::Disable { resource } => self.disable(&resource, news),
            Command::NodeUp { node, .. } if self.is_removed(&node) => Err(Refusal::Superseded),
            Command::NodeUp { node, journal, incarnation, acknowledged } if self.has_lives() => {
                let tenant = Tenant { journal, process: incarnation, tenure: None };
                self.join(node, tenant, acknowledged, &Services::new(), news)
            }
            Command::NodeUp { node, journal, incarnation, acknowledged } => {
                self.node_up(node, journal, incarnation, acknowledged, news)
            }
            Command::NodeLost { node, incarnation, clean } => {
                self.apply_loss(&node, incarnation, clean, news)
            }
            Command::Life { node, news: what } => self.hear_of_node(node, what, news),
            Command::Found { level } if self.is_new() => {
                news.extend(self.rise(|versions| versions.found(level)));
                Ok(())
            }
            Command::Found { .. } => Err(Refusal::Superseded),
            Command::Report { node, journal, report } => self.report(&node, journal, report, news),
            Command::GiveUp { key, reason } => self.give_up(key, &reason, news),
            Command::SetAttribute { node, name, value, lifetime } => {
                self.set_attribute(node, name, value, lifetime, news)
            }
            Command::Plan { transition, utc_offset, feature_set: _ } => {
                self.plan(transition, utc_offset, Vec::new(), news)
            }
            Command::Overtake { transition, utc_offset, term, under_way } => {
                self.plan(transition, utc_offset, self.carried_with(term, &under_way)?, news)
            }
            Command::Digest { transition, controller, incarnation, digest } => {
                let voters = self.voters;
                let diverged =
                    self.agreement.report(transition, controller, incarnation, digest, voters);
                let ours = self.transition.as_ref().filter(|t| t.number == transition);
                let equal = ours.is_none_or(|ours| ours.digest == digest);
                news.push(What::Computed { transition, controller, equal });
                let diverged = diverged.into_iter();
                news.extend(diverged.map(|controller| What::Diverged { controller, transition }));
                Ok(())
            }
            Command::Cleanup { what } => self.cleanup(&what, news),
            Command::Ticket { ticket, change } => self.change_ticket(ticket, &change, news),
            Command::ConfirmFenced { node } => self.confirm_down(node, None, news),
            Command::Understands { controller, version } => {
                news.extend(self.rise(|versions| versions.says(controller, version)));
                Ok(())
            }
            Command::Connection { key, outcome } => self.connection_ended(key, outcome, news),
            Command::SwitchedOff { node, incarnation, action, by, detail } => {
                let fencing = FencingRecord {
                    at: self.clock,
                    target: node,
                    action,
                    by: Some(by),
                    succeeded: true,
                    detail,
                };
                self.switched_off(incarnation, fencing, news)
            }
            Command::FencedItself { key } => self.fenced_itself(key, news),
            Command::HoldAttribute { node, name, value, delay_ms } => {
                self.hold_attribute(&node, &name, value.as_deref(), delay_ms)
            }
            Command::ReleaseAttribute { name } => self.release_attribute(&name, news),
            Command::Fail { node, resource } => self.fail(&node, &resource, news),
            Command::Fence { node, action } => self.request_fencing(node, action, news),
            Command::ForgetFencings { node } => {
                self.forget_fencings(node, news);
                Ok(())
            }
            Command::RemoveNode { node } => self.remove_node(node, news),
            Command::AdmitNode { node, key } => {
                self.admit_node(node, key);
                Ok(())
            }
            Command::Annotate { index, message } => {
                self.annotate(index, message);
                Ok(())
            }
            Command::Sign { index, user, node } => {
                self.additions.changelog.sign(index, &user, &node);
                news.push(What::Signed { index, user, node });
                Ok(())
            }
        }
    }

    fn apply_loss(
        &mut self,
        node: &str,
        process: u64,
        clean: bool,
        news: &mut Vec<What>,
    ) -> Result<(), Refusal> {
        if self.has_lives() {
            self.lose(node, process, clean, news)
        } else {
            self.node_lost(node, process, clean, news)
        }
    }
}

/// Formats a name as a UUID, because Pacemaker's keys end with 36 characters.
fn uuid_of(name: &str) -> String {
    let digits = hex(&digest_of(name.as_bytes())[..16]);
    let parts = [&digits[..8], &digits[8..12], &digits[12..16], &digits[16..20], &digits[20..]];
    parts.join("-")
}

/// The digest of an encoded graph, for tests and tools.
pub fn digest_of(bytes: &[u8]) -> Digest {
    *blake3::hash(bytes).as_bytes()
}
