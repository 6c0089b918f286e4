//! The links between controllers, and their quorum.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// `GET /v1/links`: the network, as the answering controller finds it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinksAnswer {
    /// Time after which a connection without any message ends, in milliseconds.
    pub silence_ms: u64,
    /// Time after which a node without a connection counts as lost, in milliseconds.
    pub node_lost_ms: u64,
    /// All controllers.
    pub controllers: Vec<ControllerLinks>,
}

/// The links of one controller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ControllerLinks {
    /// The name of its node.
    pub node: String,
    /// Link 0, link 1 and so on.
    pub links: Vec<LinkText>,
}

/// A controller's address on one network.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LinkText {
    /// IP address and port.
    pub address: String,
    /// Whether the answering controller reaches it; absent for its own addresses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connected: Option<bool>,
}

/// `GET /v1/quorum`: the quorum, in the sense of Corosync.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct QuorumAnswer {
    /// Whether there is a leader, or one of two controllers is about to continue alone.
    pub quorate: bool,
}
