//! The commands on which a leader decides.
//!
//! Each comes as a [`Submission`], with its time. The steps use no other clock. The log has no commands, but
//! [what they have changed](super::store).

use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};
use lockstep_base::codec;

use super::safety::life::Spared;
use crate::edit::rename::Names;
use crate::orders::tenure::{Progress, Services, SignOff, Tenant};
use crate::orders::{OrderKey, Outcome, Report};

#[cfg(test)]
mod tests;

/// The format of entries, submissions and snapshots, which users know as the highest [level](super::versions) of this program. A
/// controller that reads a higher one stops, rather than skip what the others carry out.
pub const VERSION: u16 = 8;

/// Id of a controller in its group.
pub type ControllerId = u64;

/// The version of a configuration, as counted by the root of a CIB.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Epoch {
    /// `admin_epoch`: only set by people.
    pub admin: u64,
    /// `epoch`: counts changes of the configuration.
    pub epoch: u64,
}

impl Epoch {
    /// Reads `ADMIN.EPOCH`.
    pub fn parse(text: &str) -> Option<Self> {
        let (admin, epoch) = text.split_once('.')?;
        Some(Self { admin: admin.parse().ok()?, epoch: epoch.parse().ok()? })
    }
}

impl std::fmt::Display for Epoch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}.{}", self.admin, self.epoch)
    }
}

/// A change of the replicated state.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Command {
    /// This controller is the leader, and has applied everything that was committed earlier.
    Lead { controller: ControllerId, term: u64 },
    /// Replace the configuration, if it is still the expected one.
    ReplaceConfig {
        /// The version from which the change was made; `None` replaces any version.
        expected: Option<Epoch>,
        /// A whole CIB; its status is ignored.
        cib: Vec<u8>,
    },
    /// A node's executor is disconnected.
    NodeLost {
        node: String,
        /// The id of the process that ended.
        incarnation: u64,
        /// Whether it left in order, with nothing active.
        clean: bool,
    },
    /// An executor reports a result.
    Report {
        node: String,
        /// The id of its journal.
        journal: u64,
        report: Report,
    },
    /// The leader stops waiting for an action.
    GiveUp {
        /// The order for the action.
        key: OrderKey,
        /// The reason, for people.
        reason: String,
    },
    /// Set or remove a node attribute.
    SetAttribute {
        node: String,
        /// The name of the attribute.
        name: String,
        /// The new value; `None` removes the attribute.
        value: Option<String>,
        lifetime: Lifetime,
    },
    /// Run the engine on the present state.
    Plan {
        /// The number of the transition; a second `Plan` with the same number is ignored.
        transition: u64,
        /// The proposer's offset from UTC in seconds: rules may ask for the hour of the day.
        utc_offset: i32,
    },
    /// The digest of the graph that a controller computed from a `Plan`.
    Digest {
        transition: u64,
        controller: ControllerId,
        /// The id of the controller's process.
        incarnation: u64,
        /// The id of its program.
        build: u64,
        digest: [u8; 32],
    },
    /// Delete the history of operations, so that the resources are probed.
    Cleanup { what: Cleanup },
    /// Change a ticket.
    Ticket {
        /// The name of the ticket.
        ticket: String,
        change: TicketChange,
    },
    /// An operator confirmed that a node is down.
    ConfirmFenced { node: String },
    /// A controller understands more than the group's level.
    Understands {
        controller: ControllerId,
        /// The highest version of commands that it understands.
        version: u16,
    },
    /// The leader started, stopped or checked the connection to a remote node or guest.
    Connection {
        /// The order for the action that did it.
        key: OrderKey,
        outcome: Outcome,
    },
    /// A node was switched off while there was no quorum, so that the remaining controllers can
    /// continue without it.
    SwitchedOff {
        /// The node that was switched off.
        node: String,
        /// The id of the executor's process that ended with it.
        incarnation: u64,
        /// `reboot` or `off`.
        action: String,
        /// The node whose executor did it.
        by: String,
        /// The device that did it.
        detail: String,
    },
    /// The leader has waited long enough for a node that resets itself.
    FencedItself {
        /// The order for the fencing that this completes.
        key: OrderKey,
    },
    /// Set or remove a transient node attribute without showing it to the engine yet.
    HoldAttribute {
        /// Name of the node.
        node: String,
        /// Name of the attribute.
        name: String,
        /// The new value; `None` removes the attribute.
        value: Option<String>,
        /// The engine sees the value when the attribute has not been set anywhere for this time, in
        /// milliseconds. `None`: never.
        delay_ms: Option<u64>,
    },
    /// Show the engine the delayed values of an attribute.
    ReleaseAttribute {
        /// Name of the attribute.
        name: String,
    },
    /// Treat a resource as failed, as a test.
    Fail {
        /// The node on which it runs.
        node: String,
        /// Its name in that node's history.
        resource: String,
    },
    /// Change parts of the configuration, if it is still the expected one.
    PatchConfig {
        /// The version from which the patch was made.
        expected: Epoch,
        /// A patch in Pacemaker's format.
        patch: Vec<u8>,
    },
    /// Set the target role of a resource to `Stopped`.
    Disable { resource: String },
    /// Fence a node, whatever its state is.
    Fence {
        node: String,
        /// `None` leaves it to the option `fencing-action`.
        action: Option<PowerAction>,
    },
    /// Remove a node for good, and refuse its executors from now on.
    RemoveNode { node: String },
    /// A machine has joined under the name of a node that was removed, or that it replaces.
    AdmitNode {
        node: String,
        /// The public key in its certificate.
        key: [u8; 32],
    },
    /// Give a cluster that has no configuration yet the defaults of a new one. It still counts as not configured.
    Preset,
    /// Take a step of a rolling restart, if that is still at this version.
    Rollout { version: u64, step: RolloutStep },
    /// Delete the fencings of a node, or of all nodes, from the history.
    ForgetFencings { node: Option<String> },
    /// Something has happened in the life of a node.
    Life { node: String, news: NodeNews },
    /// A new group begins at this level, without waiting for its voters that have not started yet.
    Found { level: u16 },
    /// [`Self::Plan`], while the executors have these orders under way, and no others.
    Overtake { transition: u64, utc_offset: i32, under_way: Vec<Running> },
    /// Take a step in the replacement of the cluster's authority.
    Rotation { step: RotationStep },
    /// Give resources other names, without any action of their agents.
    Rename {
        /// The version for which the names are meant; `None` for any.
        expected: Option<Epoch>,
        names: Names,
        /// The processes of the executors whose agents have found the services under the new names, by node.
        tried: BTreeMap<String, u64>,
    },
    /// These are the members without a controller. Only the leader knows which nodes vote.
    Workers { nodes: BTreeSet<String> },
    /// The log may lack entries, so it stops trusting what it knows about nodes.
    BeginEpoch { cause: EpochCause },
}

/// Why the log may lack entries.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum EpochCause {
    /// The group has gone on by force at this index.
    Force { index: u64 },
    /// No voter has run since the last plan.
    Restart,
    /// The executor of this voter has followed a leader whose entries are lost.
    Ahead { node: String },
}

impl std::fmt::Display for EpochCause {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Force { .. } => f.write_str("a controller has gone on by force"),
            Self::Restart => f.write_str("all controllers have restarted"),
            Self::Ahead { node } => write!(f, "{node} has followed plans that are lost"),
        }
    }
}

/// A step of a [rotation](super::rotation).
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum RotationStep {
    /// An operator wants a new authority.
    Begin,
    /// The leader has made an authority with this certificate.
    Propose { round: u64, authority: String },
    /// A process has done what the round demands.
    Confirm { round: u64, party: Party },
    /// The leader has seen all confirmations.
    Advance { round: u64 },
}

/// A process that shows and checks certificates.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub enum Party {
    Controller(ControllerId),
    /// The executor of this node.
    Executor(String),
}

/// An order that is under way while a plan is made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Running {
    pub key: OrderKey,
    /// When it was given, in seconds since the epoch.
    pub since: i64,
}

/// The news of [`Command::Life`]. Silence and fencings have commands of their own.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum NodeNews {
    /// The node's executor asks to take part.
    Hello {
        tenant: Tenant,
        /// The last report that it knows to be committed.
        acknowledged: u64,
        /// The services that may run there.
        services: Services,
    },
    SignOff(SignOff),
    /// The node's controller announces what its watchdog will not cover.
    Spare {
        tenant: Tenant,
        spared: Spared,
    },
    /// An operator has confirmed that the node is down, after it had last joined with this process.
    ConfirmedDown {
        process: u64,
    },
    /// The node's controller names the machine of a process that has named no tenure.
    Located {
        process: u64,
        machine: u64,
    },
    /// The executor's journal and the log may disagree, so anything may run on the node.
    Doubt {
        tenant: Tenant,
        progress: Progress,
        services: Services,
    },
    /// The log may be old, and the node has not joined in time. It had last joined with this process.
    Unseen {
        process: u64,
    },
}

/// What a rolling restart does on each machine.
#[derive(
    Clone, Debug, Default, PartialEq, Eq, Encode, Decode, serde::Serialize, serde::Deserialize,
)]
pub struct RolloutJob {
    /// Whether the machine is rebooted. Otherwise Lockstep is restarted there.
    pub reboot: bool,
    /// The path of a program that runs before that.
    pub hook: Option<String>,
}

/// A step of a rolling restart. Those from `Empty` to `Finish` are taken for each machine.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode, serde::Serialize, serde::Deserialize)]
pub enum RolloutStep {
    /// Begin, or go on after a stop.
    Begin {
        job: RolloutJob,
        nodes: Vec<String>,
    },
    Empty {
        node: String,
    },
    Prepare,
    /// `life` is the id of the boot or of the process that has to end.
    Restart {
        life: String,
    },
    Rejoin,
    Finish,
    Stop {
        why: String,
    },
    Cancel,
}

impl Command {
    /// Whether the command makes a plan.
    pub fn is_plan(&self) -> bool {
        matches!(self, Self::Plan { .. } | Self::Overtake { .. })
    }
}

/// What a fence device does to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum PowerAction {
    Off,
    Reboot,
}

impl PowerAction {
    /// The name of the action in the fence agent API.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Off => "off",
            Self::Reboot => "reboot",
        }
    }
}

/// Selects operations whose history is deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Cleanup {
    /// Only of this resource and its members; `None` for all resources.
    pub resource: Option<String>,
    /// Only on this node; `None` for all nodes.
    pub node: Option<String>,
    /// Only if this operation failed; `None` for any operation.
    pub operation: Option<CleanupOperation>,
    /// Whether to include resources without a failure (a refresh).
    pub everything: bool,
}

/// An operation of a resource.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct CleanupOperation {
    /// `start`, `monitor`, …
    pub task: String,
    /// The interval in milliseconds; 0 if it is not repeated.
    pub interval_ms: u64,
}

/// A change of a ticket.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum TicketChange {
    /// Grant it to this site.
    Grant,
    /// Revoke it from this site.
    Revoke,
    /// Put it on standby before this site loses it (`true`), or activate it again.
    Standby(bool),
    /// Set an attribute of the ticket.
    Attribute {
        /// The name of the attribute.
        name: String,
        /// The new value; `None` removes the attribute.
        value: Option<String>,
    },
    /// Remove the ticket.
    Remove,
}

/// How long a node attribute is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Lifetime {
    /// Until the node leaves; kept in the status.
    Transient,
    /// Permanently, in the configuration.
    Permanent,
}

/// The id of a request, by which its sender recognises the answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct RequestId {
    /// The controller that has submitted it.
    pub controller: ControllerId,
    /// A number that no other request of this controller has.
    pub number: u64,
}

/// Who has asked for a change, and why.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Signature {
    /// The user, and the node on which that user was.
    pub author: Option<(String, String)>,
    /// The message for the history.
    pub message: Option<String>,
}

/// A command on its way to the leader.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Submission {
    /// When it was submitted, in seconds since the epoch.
    pub at: i64,
    /// Its id, if a client waits for the answer.
    pub request: Option<RequestId>,
    /// The term in which it was sent. No leader of another one decides on a request.
    pub term: u64,
    pub signature: Signature,
    pub command: Command,
}

/// Why a record of the log, or a submission, could not be decoded.
#[derive(Debug, thiserror::Error)]
pub enum FormatError {
    #[error(
        "the log has an entry of version {found}, this controller knows up to {VERSION}: upgrade it \
         and start it again"
    )]
    Newer { found: u16 },
    #[error("the log has an entry of an earlier version")]
    Older,
    #[error("malformed log entry: {0}")]
    Malformed(#[from] codec::CodecError),
    #[error("malformed log entry: too short")]
    Short,
}

impl Submission {
    /// A command for whose result no client waits.
    pub fn new(at: i64, command: Command) -> Self {
        Self { at, request: None, term: 0, signature: Signature::default(), command }
    }

    /// The same with an answer.
    pub fn request(at: i64, request: RequestId, command: Command) -> Self {
        Self { request: Some(request), ..Self::new(at, command) }
    }

    pub fn encode(&self) -> Vec<u8> {
        encode_with_version(self)
    }

    pub fn decode(bytes: &[u8]) -> Result<Self, FormatError> {
        decode_with_version(bytes)
    }
}

pub(super) fn encode_with_version(value: &impl Encode) -> Vec<u8> {
    [&VERSION.to_le_bytes()[..], &codec::encode(value)].concat()
}

pub(super) fn decode_with_version<T: Decode<()>>(bytes: &[u8]) -> Result<T, FormatError> {
    let (version, rest) = bytes.split_first_chunk::<2>().ok_or(FormatError::Short)?;
    match u16::from_le_bytes(*version) {
        ..VERSION => Err(FormatError::Older),
        VERSION => Ok(codec::decode(rest)?),
        found => Err(FormatError::Newer { found }),
    }
}
