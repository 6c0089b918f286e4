//! Operations: what an agent is asked to do for a resource.

use bincode::{Decode, Encode};
use lockstep_base::process::KillScope;
use serde::{Deserialize, Serialize};

use super::{FENCE, ResultCode};

/// The parameter that tells an agent its timeout, in milliseconds.
pub(crate) const TIMEOUT: &str = "CRM_meta_timeout";

/// The value of a parameter that each machine reads from a secret file.
pub const SECRET: &str = "lrm://";

/// The agent of a resource: `class:provider:kind`, as in a CIB's `primitive`.
#[derive(
    Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode, Serialize, Deserialize,
)]
pub struct AgentName {
    /// The standard: `ocf`, `stonith`, `systemd`.
    pub class: String,
    /// The provider, where the standard has providers (`ocf`).
    pub provider: Option<String>,
    /// `type` in the CIB.
    pub kind: String,
}

/// A text that is not the name of an agent.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "unknown agent '{0}': names look like ocf:heartbeat:IPaddr2, systemd:nginx or stonith:fence_ipmilan"
)]
pub struct NoAgentName(String);

impl std::str::FromStr for AgentName {
    type Err = NoAgentName;

    fn from_str(text: &str) -> Result<Self, NoAgentName> {
        let parts: Vec<_> = text.split(':').collect();
        let (class, provider, kind) = match parts.as_slice() {
            ["ocf", provider, kind] => ("ocf", Some(*provider), *kind),
            ["ocf", kind] => ("ocf", Some("heartbeat"), *kind),
            [class, kind] => (*class, None, *kind),
            [kind] if kind.starts_with("fence_") || kind.starts_with("external/") => {
                ("stonith", None, *kind)
            }
            _ => return Err(NoAgentName(text.to_owned())),
        };
        if [class, kind].contains(&"") || provider == Some("") {
            return Err(NoAgentName(text.to_owned()));
        }
        Ok(Self {
            class: class.to_owned(),
            provider: provider.map(str::to_owned),
            kind: kind.to_owned(),
        })
    }
}

impl std::fmt::Display for AgentName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.provider {
            Some(provider) => write!(f, "{}:{provider}:{}", self.class, self.kind),
            None => write!(f, "{}:{}", self.class, self.kind),
        }
    }
}

/// One operation of a resource on this node.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Operation {
    /// The node's name for the resource: the `id` of the graph's `primitive`.
    pub resource: String,
    /// The agent that carries it out.
    pub agent: AgentName,
    /// `start`, `stop`, `monitor`, …
    pub task: String,
    /// Interval for repeated operations, in milliseconds; 0 for an operation that runs once.
    pub interval_ms: u64,
    /// Time limit in milliseconds; 0 for none.
    pub timeout_ms: u64,
    /// Delay of the first run, in milliseconds.
    pub start_delay_ms: u64,
    /// Parameters for the agent: instance attributes by name, meta attributes as
    /// `CRM_meta_*`.
    pub parameters: Vec<(String, String)>,
}

/// Whether a parameter of an operation is one of its resource, and not added by the cluster.
pub(crate) fn is_own_parameter(name: &str) -> bool {
    !name.starts_with("CRM_meta_") && name != "crm_feature_set"
}

impl Operation {
    /// An operation that belongs to no resource of a cluster.
    pub fn alone(agent: AgentName, task: &str) -> Self {
        Self {
            resource: agent.kind.clone(),
            agent,
            task: task.to_owned(),
            interval_ms: 0,
            timeout_ms: 0,
            start_delay_ms: 0,
            parameters: Vec::new(),
        }
    }

    /// Whether it may change the state of the resource, so that earlier observations no longer
    /// hold.
    pub fn changes_state(&self) -> bool {
        const OBSERVING: [&str; 5] = ["monitor", "notify", "meta-data", "validate-all", FENCE];
        self.interval_ms == 0 && !OBSERVING.contains(&self.task.as_str())
    }

    /// Whether its agent is a script that may leave a daemon behind.
    pub fn may_launch(&self) -> bool {
        matches!(self.agent.class.as_str(), "ocf" | "lsb" | "service")
            && self.changes_state()
            && self.task != "stop"
    }

    /// The processes to kill if the agent does not end in time. With `on-fail=block` an operator decides what
    /// happens to the service: a database that is still starting must not be killed (as with Pacemaker's
    /// `SVC_ACTION_LEAVE_GROUP`).
    pub fn kill_scope(&self) -> KillScope {
        let on_fail = self.parameter("CRM_meta_on_fail");
        if on_fail.is_some_and(|on_fail| on_fail.eq_ignore_ascii_case("block")) {
            KillScope::Agent
        } else {
            KillScope::Group
        }
    }

    /// The exit code that the plan expects.
    pub(crate) fn expected_code(&self) -> ResultCode {
        let expected = self.parameter("CRM_meta_op_target_rc").and_then(|code| code.parse().ok());
        expected.map_or(ResultCode::OK, ResultCode)
    }

    /// Changes the time limit, also in the parameter that tells the agent.
    pub(crate) fn set_timeout(&mut self, timeout_ms: u64) {
        self.timeout_ms = timeout_ms;
        self.parameters.retain(|(name, _)| name != TIMEOUT);
        self.parameters.push((TIMEOUT.to_owned(), timeout_ms.to_string()));
    }

    /// The value of a parameter.
    pub fn parameter(&self, name: &str) -> Option<&str> {
        let found = self.parameters.iter().find(|(key, _)| key == name);
        found.map(|(_, value)| value.as_str())
    }
}
