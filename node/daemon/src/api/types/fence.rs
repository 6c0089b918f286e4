//! Requests to fence a node, and their results.

use lockstep_model::cluster::command::PowerAction;
use lockstep_model::cluster::fencing::requests::RequestResult;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::change::Name;

/// `POST /v1/fence`: fences a node, whatever its state is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FenceRequest {
    #[schema(value_type = Name)]
    pub node: String,
    /// By default, the option `fencing-action` decides.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub action: Option<FenceAction>,
}

/// `POST /v1/forget-fencings`: deletes fencings from the history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ForgetFencingsRequest {
    /// Only those of this node. By default, all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Name>)]
    pub node: Option<String>,
}

/// What a fence device does to a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum FenceAction {
    Off,
    Reboot,
}

/// `GET /v1/fence`: the state of the requests to fence one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FenceAnswer {
    /// Whether a request has not ended yet.
    pub pending: bool,
    /// The latest result.
    pub ended: Option<FenceResult>,
}

/// How a request to fence a node ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FenceResult {
    /// Log index of the end. The result answers all requests with a lower index.
    pub index: u64,
    pub succeeded: bool,
    /// The device's report, or the reason for the failure.
    pub detail: String,
}

impl From<FenceAction> for PowerAction {
    fn from(action: FenceAction) -> Self {
        match action {
            FenceAction::Off => Self::Off,
            FenceAction::Reboot => Self::Reboot,
        }
    }
}

impl From<RequestResult> for FenceResult {
    fn from(RequestResult { index, succeeded, detail }: RequestResult) -> Self {
        Self { index, succeeded, detail }
    }
}
