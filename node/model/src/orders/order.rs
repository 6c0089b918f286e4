//! Orders to executors, and reports about them.

use bincode::{Decode, Encode};

use super::{FENCE, Fencing, Operation, Outcome, TARGET};

/// The beginning of a report's resource, if its order was to switch off the node whose name follows. No id has a space.
pub(crate) const SWITCHING_OFF: &str = "switching off ";

/// The transition and the action of an order. Unique during the life of the cluster, because
/// the replicated log assigns transition numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct OrderKey {
    /// Number of the transition.
    pub transition: u64,
    /// Number of the action in its graph.
    pub action: u32,
}

/// The first number for orders that belong to no plan. No graph has this many actions.
const FIRST_UNPLANNED: u32 = 1 << 31;

impl OrderKey {
    /// The key in a message that answers no order.
    pub(crate) const NONE: Self = Self { transition: 0, action: 0 };

    /// The key of an order that belongs to no plan. Its id distinguishes it from others of this time.
    pub(crate) fn unplanned(transition: u64, id: [u8; 4]) -> Self {
        Self { transition, action: FIRST_UNPLANNED | u32::from_le_bytes(id) }
    }

    /// Whether a plan in the log contains the order. The cluster does not know what other orders did.
    pub(crate) fn is_planned(self) -> bool {
        self.action < FIRST_UNPLANNED
    }
}

impl std::fmt::Display for OrderKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}", self.transition, self.action)
    }
}

/// An action of a graph in the form that its executor gets.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Order {
    pub key: OrderKey,
    pub work: Work,
}

/// The kinds of work for an executor.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Work {
    /// Run an agent; with an interval, repeat it.
    Operate(Operation),
    /// Stop repeating an operation.
    Cancel {
        resource: String,
        /// The task that is repeated.
        task: String,
        /// The interval in milliseconds, which identifies the operation.
        interval_ms: u64,
    },
    /// Stop repeating all operations of this resource, because it was removed from the
    /// configuration.
    Forget { resource: String },
    /// Leave the cluster; everything here is already stopped.
    Leave,
    /// Fence a node, with one device after another.
    Fence(Fencing),
}

impl Work {
    /// The resource concerned; orders for one resource run one after another.
    pub fn resource(&self) -> &str {
        match self {
            Self::Operate(operation) => &operation.resource,
            Self::Cancel { resource, .. } | Self::Forget { resource } => resource,
            Self::Leave => "",
            Self::Fence(fencing) => &fencing.lane,
        }
    }

    /// What a report about it names as its resource.
    pub(crate) fn subject(&self) -> String {
        let first = match self {
            Self::Operate(operation) => Some(operation),
            Self::Fence(fencing) => fencing.attempts().next().map(|it| &it.operation),
            Self::Cancel { .. } | Self::Forget { .. } | Self::Leave => None,
        };
        let fencing = first.filter(|it| it.task == FENCE && it.parameter("action") != Some("on"));
        match fencing.and_then(|it| it.parameter(TARGET)) {
            Some(target) => format!("{SWITCHING_OFF}{target}"),
            None => self.resource().to_owned(),
        }
    }

    /// The name of the work, for logs and reports.
    pub fn task(&self) -> &str {
        match self {
            Self::Operate(operation) => &operation.task,
            Self::Cancel { .. } => "cancel",
            Self::Forget { .. } => "delete",
            Self::Leave => "leave",
            Self::Fence(_) => FENCE,
        }
    }
}

/// The result of an order, or of a later run of a recurring operation.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Report {
    /// Number of the report in its journal, without gaps.
    pub sequence: u64,
    /// The order; for a later run of a recurring operation, the one that began it.
    pub key: OrderKey,
    /// Whether this is a later run, whose result differs from the one before.
    pub repeated: bool,
    /// The resource concerned.
    pub resource: String,
    /// The task that was done.
    pub task: String,
    /// The interval in milliseconds; 0 unless the operation recurs.
    pub interval_ms: u64,
    pub outcome: Outcome,
}

impl Report {
    /// The node that its order was to fence.
    pub(crate) fn target(&self) -> Option<&str> {
        self.resource.strip_prefix(SWITCHING_OFF)
    }
}
