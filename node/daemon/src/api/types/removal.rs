//! The result of removing a machine.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// `POST /v1/members/remove`: the machine was removed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct RemovalAnswer {
    /// Its controller, if it had one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub controller: Option<u64>,
    /// Whether its executor is refused from now on. False while some controllers are not upgraded.
    pub revoked: bool,
    /// Why its node is still in the configuration, if it is.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stays: Option<StaysText>,
}

/// Why a removed node is still in the configuration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum StaysText {
    /// It has not left yet.
    Online,
    /// It was lost, and has not been fenced.
    Unfenced,
}
