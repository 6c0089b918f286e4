//! Requests between machines that are not part of the API, with their paths and encodings.
//!
//! They travel as an [`Asked`], like the requests of agents. A controller closes a connection on which it receives
//! an unknown message, but answers an unknown path with an error.

#[cfg(test)]
mod tests;

use std::num::NonZeroU32;

use bincode::{Decode, Encode};
use lockstep_base::codec::{self, CodecError};
use lockstep_model::checks::{Demand, Report};
use lockstep_model::cluster::command::{RequestId, RolloutStep};
use lockstep_model::cluster::nodes::prerequisites::Condition;
use lockstep_model::controller::health::Health;
use lockstep_model::orders::Capacity;
use serde::{Deserialize, Serialize};
use serde_json::from_slice;

use super::Asked;

/// `change` and `path` of an [`Asked`].
type Route = (bool, &'static str);

const CAPACITY: Route = (true, "/v1/capacity");
const GUEST: Route = (true, "/v1/guest");
const WATCH_CHECKS: Route = (true, "/v1/checks/watch");
const LIST_CHECKS: Route = (true, "/v1/checks/list");
const REPORT_CHECKS: Route = (true, "/v1/checks/report");
const REPORT_CONDITIONS: Route = (true, "/v1/checks/conditions");
const ROLLOUT: Route = (true, "/v1/checks/rollout");
const OWN_FACTS: Route = (false, "/v1/own-facts");
const CIB_OFFER: Route = (false, "/v1/cib-offer");
const IS_DOWN: Route = (true, "/v1/is-down");
const HEALTH: Route = (true, "/v1/health");
const PADDING: Route = (false, "/v1/padding");
const LIST_WATCHING: Route = (true, "/v1/checks/watching");
const LIST_UNITS: Route = (true, "/v1/checks/units");
const DEVICE_TURN: Route = (true, "/v1/checks/turn");
const WITHDRAWAL: Route = (true, "/v1/withdrawal");
const ROTATION: Route = (false, "/v1/authority/rotation");
const AUTHORITY_KEY: Route = (false, "/v1/authority/key");

/// A request of an executor or a controller to a controller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum PeerRequest {
    /// From an executor: how much work its machine can take. It gets no answer.
    Capacity(CapacityReport),
    /// From an executor: certify the node in a container.
    Guest(GuestRequest),
    /// From an executor: answer when the node's demand differs from this one.
    WatchChecks(Demand),
    /// From an executor: list the checks of its node.
    ListChecks,
    /// From an executor: replicate the results of its checks.
    ReportChecks(Report),
    /// From an executor: replicate what its kernel says about the links and file systems of services.
    ReportConditions(Vec<Condition>),
    /// From an executor: confirm that its part in a rolling restart still has this version, and take the step.
    Rollout { version: u64, step: Option<RolloutStep> },
    /// From an executor: list the resources that are not watched in the usual way.
    ListWatching,
    /// From an executor: answer whether its check may ask this fence device, or go on asking. `None` ends its turn.
    DeviceTurn(Option<String>),
    /// From an executor: it has met the requirement of this round of a rotation; send the next one.
    Rotation { met: Option<u64> },
    /// From a controller: send the key of the new authority, which has this certificate.
    AuthorityKey(String),
    /// From a controller: its report, or one that it passes on.
    Health(Box<Health>),
    /// From a controller: answer once this many bytes have arrived.
    Padding(usize),
    /// From a controller: send the facts that are not in the log.
    OwnFacts,
    /// From a controller: describe the `cib.xml` that was found at the start.
    CibOffer,
    /// From a controller: ignore a forwarded command, unless it has arrived.
    Withdrawal(Withdrawal),
    /// From a controller without a quorum: an operator has confirmed that this node is down.
    IsDown(String),
    /// From an executor: list the units that a boot of its machine must not start.
    ListUnits,
}

/// How much work a machine can take.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CapacityReport {
    #[serde(flatten)]
    pub(crate) capacity: Capacity,
    /// The limit for concurrent actions.
    pub(crate) action_limit: Option<NonZeroU32>,
}

/// The request of the host's executor for a container.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct GuestRequest {
    /// The resource that is the container.
    pub container: String,
    /// The public half of the key that it gets.
    pub(crate) key: [u8; 32],
}

/// A request to withdraw a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Withdrawal {
    /// The term of the leader to which the command was sent.
    pub(crate) term: u64,
    pub(crate) request: RequestId,
}

/// The meaning of an [`Asked`] that has arrived.
#[derive(Debug)]
pub(crate) enum Decoded {
    Peer(PeerRequest),
    /// The route is that of a [`PeerRequest`], but the body is not.
    Malformed(BodyError),
    /// A request to the API, or a request of a newer release.
    Other(Asked),
}

/// Why the body of a request cannot be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BodyError {
    #[error(transparent)]
    Guest(CodecError),
    #[error(transparent)]
    Withdrawal(CodecError),
    #[error("malformed data: {0}")]
    Json(#[from] serde_json::Error),
}

impl PeerRequest {
    pub(crate) fn encode(&self) -> Asked {
        let ((change, path), body) = match self {
            Self::Capacity(report) => (CAPACITY, json(report)),
            Self::Guest(request) => (GUEST, codec::encode(request)),
            Self::WatchChecks(known) => (WATCH_CHECKS, json(known)),
            Self::ListChecks => (LIST_CHECKS, json(&())),
            Self::ReportChecks(report) => (REPORT_CHECKS, json(report)),
            Self::ReportConditions(all) => (REPORT_CONDITIONS, json(all)),
            Self::Rollout { version, step } => (ROLLOUT, json(&(version, step))),
            Self::ListWatching => (LIST_WATCHING, Vec::new()),
            Self::ListUnits => (LIST_UNITS, Vec::new()),
            Self::DeviceTurn(device) => (DEVICE_TURN, json(device)),
            Self::Rotation { met } => (ROTATION, json(met)),
            Self::AuthorityKey(authority) => (AUTHORITY_KEY, json(authority)),
            Self::Health(report) => (HEALTH, json(report)),
            Self::Padding(bytes) => (PADDING, vec![0; *bytes]),
            Self::OwnFacts => (OWN_FACTS, Vec::new()),
            Self::IsDown(node) => (IS_DOWN, json(node)),
            Self::CibOffer => (CIB_OFFER, Vec::new()),
            Self::Withdrawal(withdrawal) => (WITHDRAWAL, codec::encode(withdrawal)),
        };
        Asked { change, path: path.to_owned(), body }
    }

    pub(crate) fn decode(asked: Asked) -> Decoded {
        match Self::parse(&asked) {
            Ok(Some(request)) => Decoded::Peer(request),
            Ok(None) => Decoded::Other(asked),
            Err(error) => Decoded::Malformed(error),
        }
    }

    fn parse(Asked { change, path, body }: &Asked) -> Result<Option<Self>, BodyError> {
        Ok(Some(match (*change, path.as_str()) {
            CAPACITY => Self::Capacity(from_slice(body)?),
            GUEST => Self::Guest(codec::decode(body).map_err(BodyError::Guest)?),
            WATCH_CHECKS => Self::WatchChecks(from_slice(body)?),
            LIST_CHECKS => Self::ListChecks,
            REPORT_CHECKS => Self::ReportChecks(from_slice(body)?),
            REPORT_CONDITIONS => Self::ReportConditions(from_slice(body)?),
            ROLLOUT => from_slice(body).map(|(version, step)| Self::Rollout { version, step })?,
            LIST_WATCHING => Self::ListWatching,
            LIST_UNITS => Self::ListUnits,
            DEVICE_TURN => Self::DeviceTurn(from_slice(body)?),
            ROTATION => Self::Rotation { met: from_slice(body)? },
            AUTHORITY_KEY => Self::AuthorityKey(from_slice(body)?),
            HEALTH => Self::Health(from_slice(body)?),
            PADDING => Self::Padding(body.len()),
            OWN_FACTS => Self::OwnFacts,
            IS_DOWN => Self::IsDown(from_slice(body)?),
            CIB_OFFER => Self::CibOffer,
            WITHDRAWAL => Self::Withdrawal(codec::decode(body).map_err(BodyError::Withdrawal)?),
            _ => return Ok(None),
        }))
    }
}

fn json(body: &impl Serialize) -> Vec<u8> {
    // Plain data always encodes.
    serde_json::to_vec(body).unwrap_or_default()
}
