//! The reasons for which an action that is due has to wait.

/// Why an action that is due has to wait.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Wait {
    /// A probe may show that it is unnecessary.
    Probes,
    /// The load of this node exceeds `load-threshold`.
    Load { node: String },
    /// `batch-limit` actions are under way.
    BatchLimit,
    /// `node-action-limit` actions, or twice as many as processors, are under way on this node.
    NodeLimit { node: String },
    /// `migration-limit` migrations from or to this node are under way.
    MigrationLimit { node: String },
    /// The resource has to stop before its history is deleted.
    Stop,
    /// Fencing has just failed, or the device is in use.
    FenceDevice,
    /// The node still has something to do before it leaves.
    NodeIsBusy { node: String },
    /// The executor of this node is not connected.
    Disconnected { node: String },
    /// Earlier plans contained it, too, and did not get further.
    Repeated,
    /// The target of a fencing or of a migration is about to join.
    Arrival { node: String },
    /// The target of a fencing is one of two voters, and is about to lose its vote.
    Vote { node: String },
    /// The target of a migration has yet to record it.
    Target { node: String },
    /// The target of a fencing still answers, and the cluster has no quorum without it.
    Quorum { node: String, left_s: Option<u64> },
    /// This node was fenced during a migration of the resource, and may still send it, or have received it since.
    Migration { node: String, resource: String },
    /// A device may still act on the last fencing or unfencing of this node, and undo the opposite.
    LateEffect { node: String },
    /// This node may have stopped services without a quorum.
    News { node: String },
    /// This node may still run the resource, and has yet to stop it, or to be probed or fenced.
    Unseen { node: String, resource: String },
    /// This resource is still changing, and was related in an earlier configuration.
    FormerRelative { resource: String },
    /// The target of a fencing leads, and hands over to the controller of this node.
    Successor { node: String },
    /// The executor of this node still knows a service by its old name.
    Rename { node: String },
}

impl std::fmt::Display for Wait {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Probes => write!(f, "the state of some resources is being checked"),
            Self::Load { node } => write!(f, "the load of {node} exceeds load-threshold"),
            Self::BatchLimit => write!(f, "batch-limit allows no more actions at once"),
            Self::NodeLimit { node } => {
                write!(f, "{node} carries out no more actions at once (node-action-limit)")
            }
            Self::MigrationLimit { node } => {
                write!(f, "migration-limit allows no more migrations from or to {node}")
            }
            Self::Stop => write!(f, "the resource has to stop first"),
            Self::FenceDevice => write!(f, "the fence device is in use, or has just failed"),
            Self::NodeIsBusy { node } => write!(f, "{node} has other actions to carry out first"),
            Self::Disconnected { node } => write!(f, "the executor of {node} is not connected"),
            Self::Repeated => write!(f, "it was tried several times, so a pause comes first"),
            Self::Arrival { node } => write!(f, "{node} is about to join"),
            Self::Vote { node } => write!(f, "the controller of {node} gives up its vote first"),
            Self::Rename { node } => write!(f, "{node} has yet to record a new name"),
            Self::Target { node } => write!(f, "{node} has yet to record the migration"),
            Self::Quorum { node, .. } => write!(f, "the cluster has no quorum without {node}"),
            Self::Migration { node, .. } => write!(f, "{node} may still complete a migration"),
            Self::Unseen { node, resource } => write!(f, "{node} may still run {resource}"),
            Self::FormerRelative { resource } => {
                write!(f, "an action of {resource}, to which it was related, has to end first")
            }
            Self::Successor { node } => write!(f, "the controller of {node} takes the lead first"),
            Self::News { node } => {
                write!(f, "{node} has yet to report what it did without a leader")
            }
            Self::LateEffect { node } => {
                write!(f, "a device may still act on an earlier order for {node}")
            }
        }
    }
}
