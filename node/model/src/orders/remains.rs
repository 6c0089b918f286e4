//! Reports about services that run by an agent, or with parameters, that may no longer be
//! configured.
//!
//! Executors send them as a repeated [`Report`] of a task that no agent has, with the details as
//! text.

use std::collections::BTreeMap;

use bincode::{Decode, Encode};
use serde::{Deserialize, Serialize};

use super::{AgentName, Operation, Outcome, Report, ResultCode, Status};

/// The task of such a report.
pub const REMAINS: &str = "remains";

/// The parameter of a probe that names the node from which the resource was migrated here. It may
/// run with the parameters of that time.
pub const SENT_FROM: &str = "CRM_meta_migrate_source";

/// The parameter of a probe, demotion or stop that says with which agent and parameters the resource was migrated here.
pub const SENT_AS: &str = "CRM_meta_migrated_as";

/// The parameter of a probe that an operator has asked for. The configured agent and parameters may take the service over.
pub(crate) const MAY_ADOPT: &str = "CRM_meta_lockstep_may_adopt";

/// The parameter of the monitor of an unmanaged service. No restart follows a change of its parameters, so the monitor
/// returns to those of the start if the new ones miss the service.
pub(crate) const MAY_FALL_BACK: &str = "CRM_meta_lockstep_may_fall_back";

/// The parameter of a probe that follows the cleanup of a managed service. It may end what a failed start has left.
pub const MAY_CLEAR: &str = "CRM_meta_lockstep_may_clear";

/// The agent and parameters with which a resource is running.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode, Serialize, Deserialize)]
pub struct Remains {
    /// The agent's last task: `start`, or `monitor` if the resource was found running.
    pub task: String,
    /// The agent.
    pub agent: AgentName,
    /// The resource's own parameters at that time.
    pub parameters: Vec<(String, String)>,
}

impl Remains {
    /// Adds this to the outcome of the agent's latest monitor.
    pub(crate) fn told_with(&self, mut outcome: Outcome) -> Outcome {
        outcome.output = serde_json::to_string(self).unwrap_or_default();
        outcome
    }

    /// Whether another node sends the resource here, and it is not known to have arrived.
    pub(crate) fn is_on_its_way(&self) -> bool {
        self.task == "migrate_to"
    }

    /// Whether it is a fence device, for which nothing runs.
    pub(crate) fn is_device(&self) -> bool {
        self.agent.class == "stonith"
    }

    /// The value for [`SENT_AS`].
    pub(crate) fn to_parameter(&self) -> String {
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Reads [`SENT_AS`] from an operation.
    pub(crate) fn sent_for(operation: &Operation) -> Option<Self> {
        serde_json::from_str(operation.parameter(SENT_AS)?).ok()
    }

    /// Reads it from a report. `None` if the report says that nothing remains.
    pub fn of(report: &Report) -> Option<Self> {
        let is_told = report.repeated && report.task == REMAINS;
        is_told.then(|| serde_json::from_str(&report.outcome.output).ok())?
    }
}

/// What an executor knows to run on its node: its answer to the node's own controller when that has no quorum.
///
/// Such a controller may have missed the latest plans.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Inventory {
    /// The latest plan of which the executor had an order.
    pub newest_transition: u64,
    /// How each resource was started.
    pub running: BTreeMap<String, Remains>,
}

/// The roles of the resources in an [`Inventory`], as far as the executor knows them.
pub(crate) type Roles = BTreeMap<String, KnownRole>;

/// The role in which the latest operation has left a resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum KnownRole {
    Unpromoted,
    /// Also while its promotion is under way, and after that has failed.
    Promoted,
}

/// The whole answer of an executor.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Stock {
    #[serde(flatten)]
    pub(crate) inventory: Inventory,
    #[serde(default)]
    pub(crate) roles: Roles,
}

impl Inventory {
    /// The operation that asks for it.
    pub(crate) fn question() -> Operation {
        let agent = AgentName { class: String::new(), provider: None, kind: String::new() };
        Operation { resource: String::new(), ..Operation::alone(agent, REMAINS) }
    }
}

impl Stock {
    /// Puts this into the outcome of the question.
    pub(crate) fn told(&self) -> Outcome {
        let mut outcome = Outcome::new(ResultCode::OK, Status::Done, "");
        outcome.output = serde_json::to_string(self).unwrap_or_default();
        outcome
    }

    /// Reads it from the answer.
    pub(crate) fn of(report: &Report) -> Option<Self> {
        serde_json::from_str(&report.outcome.output).ok()
    }
}
