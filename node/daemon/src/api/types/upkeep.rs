//! Previews of changes, the history of the configuration, and rolling restarts.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The header in which root names the user who has called `sudo`.
pub(crate) const SUDO_USER: &str = "lockstep-sudo-user";

/// The header with which Lockstep's own programs ask for no review. The commands have made theirs, and Pacemaker's
/// tools accept what Pacemaker accepts.
pub(crate) const REVIEWED: &str = "lockstep-reviewed";

/// Upper bound on the message of a change, in bytes.
pub const MAX_MESSAGE: usize = 1000;

/// `GET /v1/preview`: what a change would do to the services.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Preview {
    pub effects: Vec<Consequence>,
    /// Failures that the cluster survives now, and would not survive then. Missing if that is not known.
    pub reserve: Option<Vec<String>>,
    /// What the prediction takes for granted.
    pub assumptions: Vec<String>,
    /// The nodes that would be fenced.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fenced: Vec<String>,
    /// The nodes that the cluster would try to fence only because of the change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub caused_fencings: Vec<String>,
    /// A resource that has to stop first, and would not. Then the change is given up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked_by: Option<String>,
}

/// What would happen to some services.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Consequence {
    pub services: Vec<String>,
    /// For example `restarts, n1 → n2`, `migrates live, n1 → n2` or `stops on n1`.
    pub what: String,
    /// For example `away for about 3 s`.
    pub outage: Option<String>,
    pub stays_down: bool,
    /// The services in a few words, for example `group web`.
    #[serde(default)]
    pub subject: String,
    /// How long they are down, and what else to know; may be empty.
    #[serde(default)]
    pub remark: String,
    /// What has to happen before they work again, for example `n3 is fenced`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
    /// Whether the same would happen without the change.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub anyway: bool,
    /// Whether an instance is stopped or demoted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub interrupts: bool,
}

/// `GET /v1/config/history`: a change of the configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ConfigVersion {
    /// The version that it has made, as `ADMIN.EPOCH`.
    pub version: String,
    /// The version before it.
    pub previous: String,
    /// Its index in the log.
    pub index: u64,
    /// Its time, in seconds since 1970.
    pub at: i64,
    /// For example `alice (sudo) on n1`.
    pub author: Option<String>,
    /// Whether an agent has made it. Such a change is never reverted.
    pub by_agent: bool,
    /// The change in words.
    pub changes: Vec<String>,
    /// Whether it has changed no setting, so that there is nothing to undo: a restart, for example.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub passing: bool,
    /// What its author has said about it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}

/// `POST /v1/restart`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct RestartRequest {
    /// Reboot each machine, instead of restarting Lockstep there.
    pub reboot: bool,
    /// The absolute path of a program that root owns. It runs on each machine once that is empty.
    pub hook: Option<String>,
    /// Give the rolling restart up.
    pub cancel: bool,
}

impl RestartRequest {
    /// Checks what can be checked without the machines.
    pub fn check(&self) -> Result<(), &'static str> {
        if self.hook.as_ref().is_some_and(|hook| !hook.starts_with('/')) {
            return Err("the hook has to be the absolute path of a program, without arguments");
        }
        Ok(())
    }
}

/// `GET /v1/restart`: the latest rolling restart.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RestartProgress {
    /// The machines that have been restarted.
    pub done: Vec<String>,
    /// The others, beginning with the one whose turn it is.
    pub left: Vec<String>,
    /// What happens now, for example `n2 reboots`.
    pub doing: Option<String>,
    /// Why it does not go on.
    pub stopped: Option<String>,
    /// The machine whose turn it is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub current: Option<String>,
    /// Whether the restart keeps that machine in standby.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_standby: bool,
}

impl RestartProgress {
    pub fn is_under_way(&self) -> bool {
        !self.left.is_empty() && self.stopped.is_none()
    }
}

/// `GET /v1/restart/preview`: what would happen to one machine of a rolling restart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct RestartTurn {
    pub node: String,
    /// What happens when it is emptied.
    pub leaving: Preview,
    /// What happens when it is back.
    pub returning: Preview,
    /// For example `without n1, db has no replica`.
    pub warning: Option<String>,
}
