//! Takes the vote from one of two controllers before its node is fenced.
//!
//! Otherwise the fencing would cost the other controller its quorum. That controller would have to take over, which
//! needs a second fencing: the first one does not prove that the node has not come back since.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use lockstep_consensus::runtime::{GroupStatus, Handle};
use lockstep_consensus::types::{MemberStep, MembersChange, NodeId, Role};
use lockstep_model::controller::Input;
use lockstep_model::controller::votes::BeforeFencing;

use super::handle::Message;
use super::membership::Membership;

/// Pause between two checks.
const POLL: Duration = Duration::from_millis(100);

impl Membership {
    /// Tells the core which nodes vote, and as leader takes the vote from a node that is to be fenced.
    pub(crate) async fn watch_pair(self, group: Handle) {
        let mut known = BTreeSet::new();
        loop {
            tokio::time::sleep(POLL).await;
            let status = self.status();
            if status.members.is_joint() {
                continue;
            }
            let nodes: BTreeSet<String> = voters(&status).map(|(_, node)| node).collect();
            if nodes != known {
                known.clone_from(&nodes);
                self.core.send(Message::Input(Input::VotingNodes { nodes })).await;
            }
            if status.role == Role::Leader && known.len() == 2 {
                self.take_vote_if_due(&group, &status).await;
            }
        }
    }

    async fn take_vote_if_due(&self, group: &Handle, status: &GroupStatus) {
        let all: BTreeMap<NodeId, String> = voters(status).collect();
        let (id, done) = match self.core.ask(move |view| view.before_fencing(&all)).await.flatten()
        {
            None => return,
            Some(BeforeFencing::HandOver { .. }) => {
                (self.me(), self.transfer(None).await.map(drop))
            }
            Some(BeforeFencing::TakeVote { from: id }) => {
                let node = status.members.names.get(&id);
                tracing::info!(node, "the node is to be fenced, so its controller loses its vote");
                let (address, name) = (String::new(), String::new());
                let steps = vec![MemberStep::AddLearner { id, address, name }];
                let changed = group.change_members(MembersChange { steps }).await;
                (id, changed.map(drop).map_err(|error| error.to_string()))
            }
        };
        if let Err(why) = done {
            let node = status.members.names.get(&id);
            tracing::warn!(node, why, "the node still votes, so it may be fenced twice");
        }
    }
}

/// The voters with the names of their nodes.
fn voters(status: &GroupStatus) -> impl Iterator<Item = (NodeId, String)> {
    let names = &status.members.names;
    status.members.voters.iter().filter_map(move |id| Some((*id, names.get(id)?.clone())))
}
