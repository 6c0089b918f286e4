//! Events, for people and programs.
//!
//! They are part of the entries, so every controller has the same ones at the same index.

use bincode::{Decode, Encode};

use super::command::ControllerId;
use super::plan::policy::Digest;
use crate::orders::{OrderKey, Outcome, Status};

/// Maximum length of an attribute's value in an event, in characters.
const LONGEST: usize = 200;

/// Something that happened because of a log entry.
#[derive(Clone, Debug, PartialEq)]
pub struct Event {
    /// The entry's index.
    pub index: u64,
    /// The entry's time, in seconds since the epoch.
    pub at: i64,
    pub what: What,
}

/// The kinds of events.
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub enum What {
    /// A controller became the leader.
    Leads { controller: ControllerId, term: u64 },
    /// All controllers understand a higher version: the last one was upgraded.
    Level {
        /// The highest version of commands that all of them understand.
        level: u16,
    },
    /// A configuration was applied.
    Configured { epoch: String },
    /// A node joined.
    NodeUp { node: String },
    /// A node left, or was lost.
    NodeLost {
        node: String,
        /// Whether it left in order.
        clean: bool,
    },
    /// A node was removed for good.
    NodeRemoved { node: String },
    /// An operator deleted the fencings of a node, or of all nodes, from the history.
    FencingsForgotten { node: Option<String> },
    /// An attribute changed.
    Attribute {
        node: String,
        /// The name of the attribute.
        name: String,
        /// The new value; `None` if the attribute was removed.
        value: Option<String>,
    },
    /// The history of a resource on a node was deleted.
    Cleaned { resource: String, node: String },
    /// An operator has let the service of a deleted resource leave the cluster, without a stop.
    Released { resource: String, node: String },
    /// A ticket changed.
    Ticket {
        /// The name of the ticket.
        ticket: String,
        /// A description of the change.
        change: String,
    },
    /// An operator confirmed that a node is down.
    ConfirmedFenced { node: String },
    /// An operator or a program asked for the fencing of a node.
    FencingRequested { node: String },
    /// A node is kept out of the cluster, because it was fenced repeatedly for one cause.
    Held {
        node: String,
        /// Number of those fencings.
        fencings: u32,
    },
    /// An operator let a held node in again.
    Admitted { node: String },
    /// There is a new plan.
    Planned {
        /// The number of the plan.
        transition: u64,
        /// The digest of its graph.
        digest: Digest,
        /// Number of actions to carry out.
        actions: usize,
        /// The reason for the plan.
        reason: String,
    },
    /// The engine refused the state.
    NotPlanned {
        /// The number that the plan would have.
        transition: u64,
        /// The engine's error message.
        error: String,
    },
    /// An action ended.
    Done {
        /// The order for the action.
        order: OrderKey,
        /// Its operation key.
        key: String,
        /// The node on which it ran; empty if none.
        node: String,
        outcome: Outcome,
        /// Whether the graph expects this result.
        expected: bool,
    },
    /// The result of a recurring operation changed.
    Observed {
        node: String,
        /// Its operation key.
        key: String,
        /// The new result.
        outcome: Outcome,
    },
    /// A plan was abandoned.
    Aborted { transition: u64, reason: String },
    /// A plan is complete.
    Completed { transition: u64 },
    /// A node was switched off while there was no quorum, so that the others can continue without
    /// it.
    SwitchedOff {
        node: String,
        /// `reboot` or `off`.
        action: String,
        /// The node whose executor did it.
        by: String,
    },
    /// A controller computed a graph.
    Computed {
        transition: u64,
        controller: ControllerId,
        /// Whether its digest equals the leader's.
        equal: bool,
    },
    /// A controller computed another graph than the majority.
    Diverged {
        controller: ControllerId,
        /// The first transition with another digest.
        transition: u64,
    },
    /// A user has made a change.
    Signed {
        /// Log index of the change.
        index: u64,
        user: String,
        /// The node on which the user was.
        node: String,
    },
}

impl std::fmt::Display for What {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Level { level } => {
                write!(f, "all controllers understand version {level} of the commands")
            }
            Self::Leads { controller, term } => {
                write!(f, "controller {controller} leads in term {term}")
            }
            Self::Configured { epoch } => write!(f, "configuration {epoch} is in force"),
            Self::NodeUp { node } => write!(f, "node {node} is up"),
            Self::NodeLost { node, clean: true } => write!(f, "node {node} left"),
            Self::NodeLost { node, clean: false } => write!(f, "node {node} is lost"),
            Self::FencingsForgotten { node } => {
                write!(
                    f,
                    "the fencing history of {} is cleared",
                    node.as_deref().unwrap_or("all nodes")
                )
            }
            Self::NodeRemoved { node } => write!(f, "node {node} is removed from the cluster"),
            Self::Attribute { node, name, value: Some(value) } => {
                write!(f, "attribute {name} of {node} is now {value}")
            }
            Self::Attribute { node, name, value: None } => {
                write!(f, "attribute {name} of {node} is removed")
            }
            Self::Cleaned { resource, node } => {
                write!(f, "{resource} on {node} was cleaned up, and will be probed")
            }
            Self::Released { resource, node } => {
                write!(f, "{resource} on {node} is forgotten, and is not stopped")
            }
            Self::Ticket { ticket, change } => write!(f, "ticket {ticket} {change}"),
            Self::ConfirmedFenced { node } => {
                write!(f, "node {node} is confirmed to be down")
            }
            Self::FencingRequested { node } => write!(f, "node {node} is to be fenced on request"),
            Self::Held { node, fencings } => write!(
                f,
                "node {node} is held out of the cluster after {fencings} fencings for the same cause"
            ),
            Self::Admitted { node } => write!(f, "node {node} may join the cluster again"),
            Self::Planned { transition, digest, actions, reason } => write!(
                f,
                "plan {transition} [{}]: {actions} actions, because {reason}",
                short(digest)
            ),
            Self::NotPlanned { transition, error } => {
                write!(f, "plan {transition} cannot be made: {error}")
            }
            Self::Done { order, key, node, outcome, .. } => {
                write!(
                    f,
                    "{key} on {node}: {} ({order}, {} ms)",
                    describe(outcome),
                    outcome.exec_ms
                )
            }
            Self::Observed { node, key, outcome } => {
                write!(f, "{key} on {node} now says: {}", describe(outcome))
            }
            Self::Aborted { transition, reason } => {
                write!(f, "plan {transition} is abandoned: {reason}")
            }
            Self::SwitchedOff { node, by, .. } => {
                write!(f, "node {node} was switched off by {by}: the cluster continues without it")
            }
            Self::Completed { transition } => write!(f, "plan {transition} is complete"),
            Self::Computed { transition, controller, equal } => write!(
                f,
                "controller {controller} computed plan {transition}: {}",
                if *equal { "equal" } else { "DIFFERENT" }
            ),
            Self::Signed { index, user, node } => {
                write!(f, "change {index} was made by {user} on {node}")
            }
            Self::Diverged { controller, transition } => {
                write!(
                    f,
                    "controller {controller} has DIVERGED in plan {transition}: it cannot lead"
                )
            }
        }
    }
}

impl What {
    /// The event for a user who may not read the configuration: agents quote their parameters in exit reasons.
    #[must_use]
    pub fn without_exit_reason(mut self) -> Self {
        match &mut self {
            Self::Done { outcome, .. } | Self::Observed { outcome, .. } => outcome.reason.clear(),
            Self::Planned { reason, .. } | Self::Aborted { reason, .. } => cut_exit_reason(reason),
            _ => {}
        }
        self
    }

    /// Shortens a long value: thousands of events are kept, and agents store whole files in
    /// attributes.
    pub fn abridged(mut self) -> Self {
        if let Self::Attribute { value: Some(value), .. } = &mut self
            && let Some((end, _)) = value.char_indices().nth(LONGEST)
        {
            *value = format!("{}…", &value[..end]);
        }
        self
    }
}

/// The first bytes of a digest, enough for people to compare.
pub fn short(digest: &Digest) -> String {
    hex::encode(&digest[..4])
}

/// Describes a result.
pub fn describe(outcome: &Outcome) -> String {
    let code = match (outcome.status, outcome.code.0) {
        (Status::Timeout, _) => "timed out".into(),
        (Status::Cancelled, _) => "cancelled".into(),
        (Status::NotInstalled, _) => "not installed".into(),
        (Status::NotSupported, _) => "not supported".into(),
        (_, 0) => "ok".into(),
        (_, 7) => "not running".into(),
        (_, 8) => "promoted".into(),
        (_, 190) => "ok, but degraded".into(),
        (_, 191) => "promoted, but degraded".into(),
        (_, code) => format!("failed with code {code}"),
    };
    match outcome.reason.as_str() {
        "" => code,
        reason => format!("{code} ({reason})"),
    }
}

/// Removes the exit reason from a text that ends with the [description](describe) of a result. The replicated state
/// stores the reasons for plans only as such texts.
pub fn cut_exit_reason(text: &mut String) {
    text.truncate(text.find(" (").unwrap_or(text.len()));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn of_a_long_value_the_beginning_is_remembered() {
        let of = |value: &str| What::Attribute {
            node: "n1".into(),
            name: "notes".into(),
            value: Some(value.into()),
        };
        let short = "ü".repeat(LONGEST);
        assert_eq!(of(&short).abridged(), of(&short));
        assert_eq!(of(&(short.clone() + "ü")).abridged(), of(&(short + "…")));
    }
}
