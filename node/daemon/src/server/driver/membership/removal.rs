//! Removes machines from the cluster: revokes the node in the log, and takes its controller out of the group.

use lockstep_consensus::types::NodeId;
use lockstep_model::cluster::command::Command;
use lockstep_model::cluster::nodes::removal::Obstacle;

use super::Membership;
use crate::server::driver::{Asker, CoreHandle, SubmitError};

/// The result of a removal.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Removed {
    /// The machine's controller, if it had one.
    pub(crate) controller: Option<NodeId>,
    /// Whether the machine's executor is refused from now on. That needs upgraded controllers.
    pub(crate) is_revoked: bool,
    /// Why the node is still in the configuration.
    pub(crate) obstacle: Option<Obstacle>,
}

/// Why a machine was not removed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NotRemoved {
    #[error(
        "there is no node or controller '{0}': `lockstep node list` and `lockstep cluster members` list them"
    )]
    Unknown(String),
    #[error("'{0}' is still running: stop the cluster there first")]
    Running(String),
    #[error(
        "'{0}' is a remote node or guest: first delete the resource or the `remote-node` option that defines it"
    )]
    Remote(String),
    #[error("{0}")]
    Failed(String),
}

impl Membership {
    /// Removes a machine, given by the name of its node or the id of its controller. With `only_stopped`, refuses a
    /// machine that is running.
    pub(crate) async fn remove_machine(
        &self,
        who: &str,
        only_stopped: bool,
    ) -> Result<Removed, NotRemoved> {
        let stopping = || NotRemoved::Failed(SubmitError::Stopping.to_string());
        let behind = self.core.behind(Asker::Operator).await;
        let controller = self.find(who).ok();
        let name = controller.and_then(|id| self.status().members.names.get(&id).cloned());
        let node = name.unwrap_or_else(|| who.to_owned());
        let name = node.clone();
        let before = self.core.ask(move |view| {
            let cluster = view.cluster();
            (
                cluster.knows_node(&name),
                cluster.is_remote(&name),
                cluster.obstacle_to_removal(&name),
            )
        });
        let (is_known, is_remote, obstacle) = before.await.ok_or_else(stopping)?;
        let is_running =
            obstacle == Some(Obstacle::Online) || controller.is_some_and(|id| self.is_running(id));
        let removed = match controller {
            None if is_remote => return Err(NotRemoved::Remote(node)),
            None if !is_known => {
                let outdated = behind.map(|behind| NotRemoved::Failed(behind.why));
                return Err(outdated.unwrap_or(NotRemoved::Unknown(node)));
            }
            _ if only_stopped && is_running => return Err(NotRemoved::Running(node)),
            Some(id) => self.remove(id).await,
            None => self.core.remove_node(&node).await,
        };
        removed.map_err(NotRemoved::Failed)?;
        let after = self.core.ask(move |view| {
            let cluster = view.cluster();
            let obstacle = cluster.obstacle_to_removal(&node);
            Removed { controller, is_revoked: cluster.is_removed(&node), obstacle }
        });
        // A controller that has removed itself may have ended already.
        Ok(after.await.unwrap_or(Removed { controller, is_revoked: true, obstacle }))
    }

    fn is_running(&self, id: NodeId) -> bool {
        let is_connected = self.status().peers.iter().any(|peer| peer.id == id && peer.connected);
        id == self.me() || (is_connected && !self.silent().contains(&id))
    }
}

impl CoreHandle {
    /// Removes a node for good.
    pub(super) async fn remove_node(&self, node: &str) -> Result<(), String> {
        let removed = self.submit(Command::RemoveNode { node: node.to_owned() }).await.map(drop);
        removed.map_err(|error| format!("cannot remove node '{node}': {error}"))
    }

    /// Lets the machine with this key use a name whose earlier node was removed, or which it `replaces`.
    pub(crate) async fn admit_node(
        &self,
        node: &str,
        key: [u8; 32],
        replaces: bool,
    ) -> Result<(), String> {
        // The removal may have gone through another controller a moment ago. Without a leader, the last state has to do.
        self.behind(Asker::Operator).await;
        let name = node.to_owned();
        let command = self.ask(move |view| view.cluster().admission(&name, key, replaces)).await;
        let admitted = match command.ok_or(SubmitError::Stopping) {
            Ok(Some(command)) => self.submit(command).await.map(drop),
            other => other.map(drop),
        };
        admitted.map_err(|error| format!("cannot admit node '{node}': {error}"))
    }
}
