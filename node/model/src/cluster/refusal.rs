//! The reasons why a command changes nothing.

use bincode::{Decode, Encode};

use super::command::Epoch;

/// Why a command changed nothing.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode, thiserror::Error)]
pub enum Refusal {
    /// The configuration has changed in the meantime.
    #[error(
        "the configuration has changed (now {present}, expected {expected}): read it again and retry"
    )]
    OtherEpoch {
        /// The version from which the change was made.
        expected: Epoch,
        /// The present version.
        present: Epoch,
    },
    /// The given text is not a CIB.
    #[error("{0}")]
    NotACib(String),
    /// An earlier command made this one unnecessary.
    #[error("superseded")]
    Superseded,
    /// There is no such node.
    #[error("there is no node '{0}'")]
    UnknownNode(String),
    /// There is no such resource.
    #[error("there is no resource '{0}'")]
    UnknownResource(String),
    /// There is no such ticket.
    #[error("there is no ticket '{0}'")]
    UnknownTicket(String),
    /// The node is online.
    #[error("node '{0}' is online: it cannot be confirmed to be down")]
    IsOnline(String),
    /// A ticket cannot have an attribute of that name.
    #[error(
        "'{0}' cannot be the name of a ticket's attribute: use letters, digits, '-', '_' and '.'"
    )]
    NotAnAttribute(String),
    /// The configuration lacks the connection to a remote node, on which these services may be running.
    #[error(
        "the connection '{node}' has to stay, because {} may still run there: stop that, fence the node, or confirm \
         that it is down",
        services.join(", ")
    )]
    MayRunServices { node: String, services: Vec<String> },
    /// A new resource has the agent of a deleted one, which may be running on a node that does not answer.
    #[error(
        "'{new}' could be a second copy of '{old}', which has the same agent and may still run on {node}: first let the \
         cluster stop it there, fence that node, or confirm that it is down. See `lockstep status`"
    )]
    MayBeRenamed { node: String, old: String, new: String },
    /// A resource cannot get that name.
    #[error("cannot rename {resource}: {why}")]
    NotRenamed { resource: String, why: String },
    /// The decision about it has ended with a panic on each controller that could lead.
    #[error("a bug in Lockstep keeps it from carrying this out: please send a `lockstep report`")]
    SetAside,
    /// A resource cannot get that name until the cluster has finished some work.
    #[error("cannot rename {resource} now: {why}. Try again after `lockstep resource wait`")]
    NotRenamedYet { resource: String, why: String },
}
