//! Drills: failures that are played through before they happen.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The kinds of failures that are played.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum DrillKind {
    /// One machine is lost.
    Machine,
    /// A saved incident happens again.
    Incident,
    /// All machines that share an attribute are lost.
    Group,
    /// Several machines are lost at once.
    Machines,
    /// A service fails.
    Service,
}

/// `GET /v1/drill`: the predicted outcome of one failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Drill {
    /// The failure: `n2`, `n2,n3`, `rack=7`, `service:db` or `incident:backup-night`.
    pub what: String,
    pub kind: DrillKind,
    /// The failure as a clause: `n2 dies`.
    pub event: String,
    /// Whether too few controllers are left to decide anything.
    pub quorum_lost: bool,
    /// Services that do not come back.
    pub lost: Vec<LostService>,
    /// Services that are interrupted, in the order in which they come back.
    pub interrupted: Vec<Outage>,
    /// What the prediction takes for granted, besides that agents and fence devices work.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub assumptions: Vec<String>,
    /// The actions of all plans, in the order in which they end. Lists of drills leave them out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<DrillStep>,
}

/// A service that does not come back, or that loses its last sound replica.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LostService {
    pub service: String,
    /// The reason, as a clause.
    pub why: String,
    /// Whether an operator accepts its loss (`lockstep-expendable`).
    pub expendable: bool,
    /// Whether the cluster leaves it alone, for example during maintenance.
    pub unmanaged: bool,
    /// Whether it keeps a primary, and only has replicas that its agent bars from promotion. Writes may wait then.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unreplicated: bool,
}

/// The interruption of a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Outage {
    pub service: String,
    /// The node on which it comes back.
    pub node: String,
    /// Time from the failure until it is back.
    pub back_after_ms: u64,
    /// Time during which it is down. It may keep running for a while after the failure.
    pub down_ms: u64,
    /// The parts of `back_after_ms`: the longest path through the plans.
    pub phases: Vec<OutagePhase>,
}

/// A part of an outage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OutagePhase {
    /// What takes the time: `notice`, `fence with board2`, `start`, …
    pub task: String,
    pub ms: u64,
    /// Whether the cluster has not measured this yet.
    pub guessed: bool,
}

/// An action of a drill. Its times count from the failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DrillStep {
    /// Its operation key.
    pub key: String,
    pub node: String,
    pub begins_ms: u64,
    pub ends_ms: u64,
    pub failed: bool,
}

/// `GET /v1/drills`: the drills that a controller has played.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Drills {
    /// Results for the present state of the cluster.
    pub current: Vec<Drill>,
    /// Results for an earlier state, which wait to be played again.
    pub outdated: Vec<Drill>,
}

/// `GET /v1/drills/conditions`: the inputs of drills that are not in the CIB.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DrillConditions {
    /// The nodes of the voting controllers; empty means every cluster node.
    pub voters: BTreeSet<String>,
    /// Those of them that do not answer, or cannot write to their disks.
    pub silent: BTreeSet<String>,
    /// The pairs of them between which no entries arrive.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    #[schema(value_type = Vec<Vec<String>>)]
    pub cuts: BTreeSet<(String, String)>,
    /// For each of them, the nodes whose executors do not reach its controller.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub unheard: BTreeMap<String, BTreeSet<String>>,
    /// Time until a machine without power counts as lost.
    pub notice_ms: u64,
    /// Number of processors that each machine is assumed to have.
    pub cores: u32,
    /// The latest duration of operations, by keys like `db_start_0`.
    pub operations_ms: BTreeMap<String, u64>,
    /// The duration of the latest fencing of each node.
    pub fencings_ms: BTreeMap<String, u64>,
    /// For previews: the nodes whose latest fencing has failed, each with the reason.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub failed_fencings: BTreeMap<String, String>,
    /// For previews: the actions that are changing services now.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub running: Vec<RunningAction>,
}

/// An action under way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RunningAction {
    /// The order, as `transition:action`.
    pub order: String,
    /// Its operation key.
    pub key: String,
    pub node: String,
    /// What its success adds to the status of that node, as an element `lrm_resource`.
    pub success: String,
}

/// Whether the cluster survives the loss of any one machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Reserve {
    /// `survives the loss of any one machine`, or `does not survive the loss of n2`.
    pub text: String,
    /// When the drills were played, in seconds since the epoch.
    pub at: i64,
    /// Whether the cluster has changed since. The drills are then played again.
    pub outdated: bool,
    pub machines: Vec<MachineReserve>,
}

/// The consequences of the loss of one machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MachineReserve {
    pub node: String,
    /// Whether the quorum is kept, and all services come back that are not expendable.
    pub survived: bool,
    /// Time until the last interrupted service is back.
    pub recovery_ms: u64,
}
