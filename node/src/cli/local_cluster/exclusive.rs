//! Checks that no resource was active twice, or recovered before its node was fenced.
//!
//! A resource that may run only once is *claimed* for a node from the moment its agent begins to
//! start it there. The claim ends when the end is certain: the agent stopped the resource or found
//! it not running, or the node was fenced. Starting it elsewhere during a claim violates one of two
//! rules. The service may still be running there (rule 1), or its host is off, but nothing had
//! confirmed that (rule 2). The promoted role of a promotable clone is claimed in the same way.
//!
//! The demo and the testbed's hosts record agent calls in different files. Both are read as [`Event`]s.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_model::orders::ResultCode;

/// Something that really happened on a node.
#[derive(Clone, Copy, Debug)]
pub struct Event<'a> {
    /// Microseconds since the epoch.
    pub at_us: u64,
    pub node: &'a str,
    pub kind: EventKind<'a>,
}

/// An agent's call, or a change of the node's power.
#[derive(Clone, Copy, Debug)]
pub enum EventKind<'a> {
    /// An agent began a task.
    Began { resource: &'a str, task: &'a str },
    /// An agent finished a task.
    Ended { resource: &'a str, task: &'a str, code: ResultCode },
    /// The node lost its power, which the cluster cannot know yet.
    PoweredOff,
    /// The node booted.
    PoweredOn,
    /// A fence device or an operator confirmed that the node is off.
    Fenced,
}

/// Resources that may be active, or promoted, in one place only.
#[derive(Clone, Debug, Default)]
pub struct Exclusive {
    /// Resources that may run once.
    pub resources: BTreeSet<String>,
    /// Promotable resources, of which one instance may be promoted.
    pub promotable: BTreeSet<String>,
}

/// A safety rule was broken.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Violation {
    /// It may still be active elsewhere.
    #[error("rule 1: {what} became active on {node} while it was active on {holder}")]
    ActiveTwice {
        /// The resource, or its role Promoted.
        what: String,
        /// The node on which it became active.
        node: String,
        /// The node on which it still was.
        holder: String,
        /// Time of the violation, in microseconds since the epoch.
        at_us: u64,
    },
    /// Its node is down, but that was not known.
    #[error(
        "rule 2: {what} became active on {node} before {holder}, which had lost its power, was fenced"
    )]
    BeforeFencing {
        /// The resource, or its role Promoted.
        what: String,
        /// The node on which it became active.
        node: String,
        /// The node that had lost its power.
        holder: String,
        /// Time of the violation, in microseconds since the epoch.
        at_us: u64,
    },
}

impl Violation {
    /// When it happened, in microseconds since the epoch.
    #[must_use]
    pub fn at_us(&self) -> u64 {
        match self {
            Self::ActiveTwice { at_us, .. } | Self::BeforeFencing { at_us, .. } => *at_us,
        }
    }
}

/// The name under which the promoted role of a resource is claimed.
fn promoted_role(resource: &str) -> String {
    format!("{resource} (promoted)")
}

/// The nodes on which exclusive resources are active, and the nodes that are off.
#[derive(Default)]
struct Claims<'a> {
    /// Nodes that hold a resource or a role, by its name.
    held: BTreeMap<String, BTreeSet<&'a str>>,
    off: BTreeSet<&'a str>,
    violations: Vec<Violation>,
}

impl<'a> Claims<'a> {
    fn claim(&mut self, what: &str, Event { at_us, node, .. }: Event<'a>) {
        let holders = self.held.entry(what.to_owned()).or_default();
        for &holder in holders.iter().filter(|&&holder| holder != node) {
            let is_off = self.off.contains(holder);
            let (what, node, holder) = (what.to_owned(), node.to_owned(), holder.to_owned());
            self.violations.push(if is_off {
                Violation::BeforeFencing { what, node, holder, at_us }
            } else {
                Violation::ActiveTwice { what, node, holder, at_us }
            });
        }
        holders.insert(node);
    }

    fn release(&mut self, what: &str, node: &str) {
        if let Some(holders) = self.held.get_mut(what) {
            holders.remove(node);
        }
    }
}

/// All violations among the events, which are in the order in which they happened.
#[must_use]
pub fn check<'a>(
    events: impl IntoIterator<Item = Event<'a>>,
    exclusive: &Exclusive,
) -> Vec<Violation> {
    use EventKind::{Began, Ended, Fenced, PoweredOff, PoweredOn};

    let mut claims = Claims::default();
    for event in events {
        let node = event.node;
        match event.kind {
            Began { resource, task: "start" | "migrate_from" }
                if exclusive.resources.contains(resource) =>
            {
                claims.claim(resource, event);
            }
            Began { resource, task: "promote" } if exclusive.promotable.contains(resource) => {
                claims.claim(&promoted_role(resource), event);
            }
            Ended { resource, task: "stop" | "migrate_to", code: ResultCode::OK }
            | Ended { resource, task: "monitor", code: ResultCode::NOT_RUNNING } => {
                claims.release(resource, node);
                claims.release(&promoted_role(resource), node);
            }
            Ended { resource, task: "demote", code: ResultCode::OK } => {
                claims.release(&promoted_role(resource), node);
            }
            Began { .. } | Ended { .. } => {}
            Fenced => {
                for holders in claims.held.values_mut() {
                    holders.remove(node);
                }
                claims.off.insert(node);
            }
            PoweredOff => {
                claims.off.insert(node);
            }
            PoweredOn => {
                claims.off.remove(node);
            }
        }
    }
    claims.violations
}
