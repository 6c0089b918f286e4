//! The types of the API's requests and answers.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};
use lockstep_model::cluster::fencing::records::FencingRecord;
use lockstep_model::cluster::view;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub mod behalf;
mod change;
mod drill;
mod event;
mod fence;
mod links;
mod problem;
mod removal;
mod upkeep;

pub use change::*;
pub use drill::*;
pub use event::*;
pub use fence::*;
pub use links::*;
pub use problem::*;
pub use removal::*;
pub use upkeep::*;

/// The header of an answer that may be out of date.
pub(crate) const BEHIND: &str = "lockstep-behind";
/// The header that says since when, in seconds since the epoch.
pub(crate) const BEHIND_SINCE: &str = "lockstep-behind-since";
/// Header of an answer whose request had unknown parameters or fields: their names.
pub(crate) const IGNORED: &str = "lockstep-ignored";

/// The state of other nodes while this controller has no contact with a leader.
pub const UNKNOWN: &str = "unknown";

/// `GET /v1/status`: the state of a controller, and of the cluster as it knows it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Status {
    /// Name of the cluster.
    pub cluster: String,
    /// The controller that answers.
    pub controller: ControllerStatus,
    /// Version of the configuration.
    pub epoch: String,
    /// Whether there is a configuration at all.
    pub configured: bool,
    /// Time of its last change, in seconds since the epoch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub configured_at: Option<i64>,
    /// The highest version of the replicated commands that all voting controllers understand.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub level: Option<u16>,
    /// Whether the option `hold-level` keeps the level from rising.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub level_held: bool,
    /// The version of each voting controller, by the name of its node.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub versions: BTreeMap<String, u16>,
    /// Members of the cluster.
    pub nodes: Vec<NodeStatus>,
    /// Remote nodes and guests; they count as connected if their connection is established.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub remote_nodes: Vec<NodeStatus>,
    /// All resources that are primitives.
    pub resources: Vec<ResourceStatus>,
    /// The latest plan.
    pub plan: Option<PlanStatus>,
    /// The reason for a new plan, if one is due.
    pub wanted: Option<String>,
    /// Controllers that have diverged, each with the evidence.
    #[schema(value_type = BTreeMap<String, String>)]
    pub diverged: BTreeMap<u64, String>,
    /// The inputs of the last hour that the cluster has left out, because they meet a bug on each controller.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub set_aside: Vec<String>,
    /// The latest fencings, oldest first.
    #[serde(default)]
    pub fencing: Vec<FencingText>,
    /// Why this answer may be out of date, and since when: the controller has no leader, or has not
    /// caught up. Absent if it is up to date.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub behind: Option<String>,
    /// Without a quorum: the missing controllers, and what is done about it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub no_quorum: Option<String>,
    /// Warnings about the future, even if all is well now.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// The state of the cluster in a few words; only with `amiss`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub headline: Option<Headline>,
    /// All problems, one for each cause, the worst first; only if requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amiss: Option<Vec<TroubleText>>,
    /// Whether the loss of any one machine is survived; only with `amiss`, once drills were played.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reserve: Option<Reserve>,
}

/// A fencing that succeeded or failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FencingText {
    /// Seconds since the epoch, by the log's time.
    pub at: i64,
    /// The fenced node.
    pub target: String,
    /// `reboot`, `off` or `on`.
    pub action: String,
    /// The node whose executor did it.
    pub by: Option<String>,
    /// Whether it succeeded.
    pub succeeded: bool,
    /// What was done by which device, or the reason for the failure.
    pub detail: String,
    /// The device that did it, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub device: Option<String>,
    /// Why it was necessary, as a clause; only with `amiss`, and only for the latest fencing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
}

impl From<&FencingRecord> for FencingText {
    fn from(record: &FencingRecord) -> Self {
        Self {
            at: record.at,
            target: record.target.clone(),
            action: record.action.clone(),
            by: record.by.clone(),
            succeeded: record.succeeded,
            detail: record.detail.clone(),
            device: record.device().map(str::to_owned),
            cause: None,
        }
    }
}

/// A controller's own view of itself.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ControllerStatus {
    pub id: u64,
    /// The name of its node.
    pub node: String,
    /// The id of its process.
    pub pid: u32,
    /// Its role in Raft.
    pub role: String,
    /// Id of the leading controller, if known.
    pub leader: Option<u64>,
    /// Name of the leader's node.
    pub leader_node: Option<String>,
    /// The present term of Raft.
    pub term: u64,
    /// Last index known to be committed.
    pub commit: u64,
    /// Last index applied here.
    pub applied: u64,
    /// Whether it leads and has applied all that was committed before.
    pub in_charge: bool,
    /// Whether writes wait for space on the disk.
    pub disk_full: bool,
    /// Other controllers, and whether they are connected.
    #[schema(value_type = BTreeMap<String, bool>)]
    pub peers: BTreeMap<u64, bool>,
    /// The time at which it became leader, if it is, in microseconds since the epoch.
    pub leads_since_us: Option<u64>,
    /// The time at which it had applied everything and sent out the actions that were ready, in
    /// microseconds since the epoch.
    pub in_charge_since_us: Option<u64>,
    /// The time of its first order as this leader, in microseconds since the epoch.
    pub first_order_us: Option<u64>,
    /// Number of connections that were closed because they did not belong to the cluster.
    pub strangers: u64,
    /// The highest version of the replicated commands that it understands.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u16>,
}

/// A node of the cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeStatus {
    pub name: String,
    /// Whether it takes part in the cluster, by the replicated state.
    pub online: bool,
    /// Whether its executor is connected to the controller that answers.
    pub connected: bool,
    /// Additional states: `unclean`, `pending`, `standby`, `maintenance`; or `unknown`, while the
    /// controller that answers has no quorum.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub states: Vec<String>,
    /// Its utilization attributes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub capacities: Vec<CapacityStatus>,
}

/// A capacity of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CapacityStatus {
    pub name: String,
    pub total: i64,
    /// The sum of what the active resources on the node need.
    pub used: i64,
}

/// A resource that is a primitive.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ResourceStatus {
    pub id: String,
    pub agent: String,
    /// The nodes on which it is active. Without a quorum: only the node that answers.
    pub active: Vec<ActiveOn>,
    /// Whether it should run, does not, and will not by itself, or lacks its primary; only with `amiss`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub down: bool,
    /// Why it is down, in one sentence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
    /// The groups, clones and bundles around it, the outermost first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parents: Vec<ParentText>,
    /// Whether an operator keeps it stopped.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub disabled: bool,
    /// Whether the cluster leaves it alone, because an operator asked for that.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unmanaged: bool,
}

/// A group, clone or bundle around a resource.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ParentText {
    pub id: String,
    /// `group`, `clone` or `bundle`.
    pub kind: String,
}

impl Status {
    /// Whether it is current, and the cluster has nothing left to do.
    pub fn is_at_rest(&self) -> bool {
        let is_over = self.plan.as_ref().is_none_or(|plan| plan.state != "running");
        self.behind.is_none()
            && self.controller.leader.is_some()
            && self.wanted.is_none()
            && is_over
    }

    pub fn all_nodes(&self) -> impl Iterator<Item = &NodeStatus> {
        self.nodes.iter().chain(&self.remote_nodes)
    }
}

impl ResourceStatus {
    pub fn is_fence_device(&self) -> bool {
        self.agent.starts_with("stonith:")
    }

    /// Its role on a node, if it is active there.
    pub fn role_on(&self, node: &str) -> Option<&str> {
        let there = self.active.iter().filter(|active| active.node == node);
        there.map(|active| active.role.as_str()).find(|role| *role != "stopped")
    }

    /// Its own name, and those of the groups, clones and bundles around it.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.parents.iter().map(|parent| parent.id.as_str()).chain([self.id.as_str()])
    }
}

impl From<view::Resource> for ResourceStatus {
    fn from(resource: view::Resource) -> Self {
        let active = resource.active.into_iter().map(|activity| ActiveOn {
            node: activity.node,
            role: match activity.role {
                view::Role::Stopped => "stopped",
                view::Role::Started => "started",
                view::Role::Promoted => "promoted",
            }
            .to_owned(),
            failed: activity.failed,
        });
        let parents = resource.parents.into_iter();
        let parents =
            parents.map(|view::Parent { id, kind }| ParentText { id, kind: kind.to_owned() });
        Self {
            id: resource.id,
            agent: resource.agent,
            active: active.collect(),
            down: false,
            why: None,
            parents: parents.collect(),
            disabled: resource.disabled,
            unmanaged: resource.unmanaged,
        }
    }
}

/// A resource on a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ActiveOn {
    pub node: String,
    /// `stopped`, `started` or `promoted`.
    pub role: String,
    /// Whether its last operation there failed.
    pub failed: bool,
}

/// A plan, with its progress.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct PlanStatus {
    pub transition: u64,
    /// Digest of its graph, as computed by the controller that answers.
    pub digest: String,
    /// `running`, `complete` or `abandoned`.
    pub state: String,
    /// The reason why it was abandoned.
    pub abandoned: Option<String>,
    /// All actions that an executor or the leader carries out.
    pub actions: Vec<ActionStatus>,
    /// Controllers with the same digest.
    pub equal: Vec<u64>,
    /// Controllers with another digest.
    pub different: Vec<u64>,
    /// Number of voters.
    pub voters: usize,
    /// Present while the plan only waits for actions of earlier plans.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leftover: Option<Leftover>,
}

/// What is left of a plan that only waits for actions of earlier ones.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Leftover {
    /// No change after this log index has caused the running actions.
    pub index: u64,
    /// The resources with running or waiting actions, with their relatives in groups and clones, and with their tags.
    pub resources: Vec<String>,
    /// The nodes of these actions.
    pub nodes: Vec<String>,
}

/// An action of a plan.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ActionStatus {
    /// The order, as `transition:action`.
    pub order: String,
    /// Its operation key.
    pub key: String,
    /// The node that carries it out, if one does.
    pub node: Option<String>,
    /// `waiting`, `ready`, `sent` (the leader only), `done` or `failed`.
    pub progress: String,
    /// Since when it has been under way, in seconds since the epoch; absent if it is not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<i64>,
    /// Why the leader has not sent it yet, although nothing before it is left to do; for example
    /// the load of a node. Absent in answers of other controllers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub held: Option<String>,
}

/// `GET /v1/plan`: the latest plan as a graph; `GET /v1/history/N/plan`: a saved one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PlannedGraph {
    /// The number of the plan.
    pub transition: u64,
    pub actions: Vec<PlannedAction>,
}

/// An action of a plan, with the actions that it waits for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PlannedAction {
    /// Its number in the plan.
    pub action: u32,
    /// Its operation key.
    pub key: String,
    /// The node that carries it out, if one does.
    pub node: Option<String>,
    /// Whether it is only an ordering point, without any work.
    pub is_point: bool,
    /// `waiting`, `done` or `failed`.
    pub progress: String,
    /// Numbers of the actions that have to end first.
    pub after: Vec<u32>,
}

/// `GET /v1/explain`: an explanation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Explained {
    /// The explanation, for people.
    pub text: String,
}

/// `GET /v1/what-if`: the predicted state of the cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Supposed {
    pub resources: Vec<ResourceStatus>,
    /// All predicted problems, the worst first.
    pub amiss: Vec<TroubleText>,
    /// The actions that lead there.
    #[serde(default)]
    pub actions: Vec<PlannedAction>,
    /// The configuration that leads to this, if it has to change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub config: Option<ConfigText>,
    /// The requests for `POST /v1/attribute` that lead to this.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attributes: Vec<AttributeRequest>,
}

/// A configuration for `POST /v1/config`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConfigText {
    /// The CIB, as XML.
    pub cib: String,
    /// The version that it may replace.
    pub expected: String,
}

/// `POST /v1/login`: a login for the web page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LoginAnswer {
    /// The address of the page: for other machines if that is turned on, and otherwise on loopback.
    pub address: String,
    /// Can be used once; the page also reads it from the fragment (`#…`) of its address.
    pub token: String,
    /// Its lifetime.
    pub seconds: u64,
    /// The user of this machine who will be logged in.
    pub user: String,
    /// SHA-256 fingerprint of the certificate, if browsers cannot verify it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<String>,
}

/// `POST /v1/session`: begins a session.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LoginRequest {
    pub token: String,
}

/// `GET`, `POST` and `DELETE` of `/v1/session`: the user of the session.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SessionText {
    /// A user of the controller's host.
    pub user: String,
}

/// `GET /v1/digest`: the digest of the state at an index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct StateDigest {
    /// Last index applied.
    pub index: u64,
    /// Digest of the whole replicated state.
    pub digest: String,
}

/// `GET /v1/history`: the saved inputs; `GET /v1/history/N`: one of them. Its CIB is at
/// `GET /v1/history/N/cib`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SavedPlanText {
    /// Number of the transition.
    pub transition: u64,
    /// Log index of the Plan.
    pub index: u64,
    /// The time for the engine, in seconds since the epoch.
    pub now: i64,
    /// The offset from UTC, in seconds.
    pub utc_offset: i32,
    /// The reason for the plan.
    pub reason: String,
    /// Digest of the graph that was carried out; absent if the engine refused the input.
    pub digest: Option<String>,
    /// Size of the CIB in bytes.
    pub bytes: usize,
    /// Whether the plan is from before an upgrade from 0.1, which could not rebuild its input.
    #[serde(default)]
    pub input_lost: bool,
    /// `running`, `complete`, `abandoned`, or `refused` by the engine.
    pub state: String,
    /// Why it was abandoned.
    pub abandoned: Option<String>,
    /// Number of its actions, including ordering points.
    #[serde(default)]
    pub actions: usize,
    /// Number of those that failed.
    #[serde(default)]
    pub failed: usize,
    /// The progress of each, in the order of the graph; empty in a brief answer.
    pub progress: Vec<ProgressText>,
    /// The orders that it has given; only in the answer about one plan.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub orders: Vec<OrderText>,
}

/// An order that a leader has given.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct OrderText {
    /// The number of its action in the plan.
    pub action: u32,
    pub key: String,
    /// The node that the action is about.
    pub node: Option<String>,
    /// The node that had to carry it out.
    pub executor: String,
    /// `waiting` if it has no result.
    pub progress: ProgressText,
}

/// Progress of a synapse, or its last progress before the next plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum ProgressText {
    /// No result yet.
    Waiting,
    /// The action had the expected result.
    Done,
    /// The action had another result, or none.
    Failed,
}

/// The answer to a request that was refused or failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Problem {
    pub problem: String,
    /// The remedy, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
}

/// The API's answer to an agent.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Answer {
    /// HTTP status code.
    pub code: u16,
    pub body: Vec<u8>,
}

impl Answer {
    /// An answer that refuses a request.
    pub fn problem(code: u16, text: &str) -> Self {
        let problem = Problem { problem: text.to_owned(), hint: None };
        let body = serde_json::to_vec(&problem).unwrap_or_default();
        Self { code, body }
    }

    /// The reason for a refusal.
    pub fn reason(&self) -> String {
        let problem = serde_json::from_slice::<Problem>(&self.body);
        problem.map_or_else(|_| format!("answer {}", self.code), |told| told.problem)
    }
}

/// `GET /v1/members`: the controllers, as one of them sees them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MembersAnswer {
    /// The controller that answers.
    pub controller: u64,
    /// Id of the leading controller, if known.
    pub leader: Option<u64>,
    /// The present term of Raft.
    pub term: u64,
    /// Whether a change of the members is under way.
    pub changing: bool,
    /// Whether the controller that answers waits for space on its disk.
    pub disk_full: bool,
    pub members: Vec<MemberText>,
    /// The highest version of the replicated commands that all voting controllers understand, if it is known.
    #[serde(default)]
    pub level: Option<u16>,
}

/// A controller as seen by another one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MemberText {
    pub id: u64,
    /// Name of its node.
    pub node: String,
    /// The address at which others reach it.
    pub address: String,
    /// `leader`, `voter`, `learner` (catching up) or `leaving`.
    pub role: String,
    /// Whether the controller that answers can send to it. Absent for that controller itself.
    pub connected: Option<bool>,
    /// Why it refuses connections from the controller that answers, if it does.
    pub refused: Option<String>,
    /// Number of entries that it has not confirmed, according to the leader.
    pub behind: Option<u64>,
    /// The progress of a snapshot that is being sent to it, if any.
    pub snapshot: Option<SnapshotText>,
    /// The highest version of the replicated commands that it is known to understand. Unknown for a controller
    /// without a vote, unless that controller answers.
    #[serde(default)]
    pub version: Option<u16>,
}

/// A snapshot that is being sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SnapshotText {
    /// Bytes sent so far.
    pub sent: u64,
    /// Total size; 0 if sending has not begun.
    pub bytes: u64,
}

/// `POST /v1/members/…`: the request was carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct MemberAnswer {
    /// The controller concerned.
    pub controller: u64,
}

#[cfg(test)]
impl Status {
    /// The status of a follower without nodes and resources, with new values at these JSON pointers.
    pub(crate) fn example(changed: serde_json::Value) -> Self {
        let mut status = serde_json::json!({
            "cluster": "c", "controller": {"id": 1, "node": "n1", "pid": 1, "role": "follower", "leader": 2,
                "leader_node": "n2", "term": 1, "commit": 1, "applied": 1, "in_charge": false, "disk_full": false,
                "peers": {"2": false}, "leads_since_us": null, "in_charge_since_us": null, "first_order_us": null,
                "strangers": 0},
            "epoch": "0.1", "configured": true, "nodes": [], "resources": [], "plan": null, "wanted": null,
            "diverged": {}});
        for (path, value) in changed.as_object().into_iter().flatten() {
            *status.pointer_mut(path).expect("it has that") = value.clone();
        }
        serde_json::from_value(status).expect("it is a status")
    }
}
