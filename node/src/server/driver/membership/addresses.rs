//! Records the new addresses of controllers in the log.
//!
//! A certificate identifies a controller, so its address may change. Each controller says where it listens when it
//! calls another one, and is called back there. That is enough to elect a leader, even if all addresses have changed.
//! The leader then corrects the members, and executors and all other connections follow.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use lockstep_consensus::runtime::Handle;
use lockstep_consensus::types::{MemberStep, Members, MembersChange, NodeId, Role};
use tokio::sync::watch;

use crate::server::driver::proposer::Forwarder;

/// Pause between two comparisons of the log with the addresses that controllers have announced.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// As leader, keeps the addresses in the log equal to this controller's `own`, and to those that the others have
/// `announced`. Runs until it is dropped.
pub(crate) async fn keep_current(
    own: SocketAddr,
    announced: watch::Receiver<BTreeMap<NodeId, String>>,
    group: Handle,
    others: Forwarder,
) {
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let mut addresses = announced.borrow().clone();
        let me = group.status().node_id;
        addresses.insert(me, own.to_string());
        for (id, address) in addresses {
            // The status is read again after each wait: the step has to keep the member's present role.
            let step = || {
                let status = group.status();
                relocation(&status.members, id, &address).filter(|_| status.role == Role::Leader)
            };
            if step().is_none() || (id != me && !others.answers_at(id, &address).await) {
                continue;
            }
            let Some(step) = step() else { continue };
            match group.change_members(MembersChange { steps: vec![step] }).await {
                Ok(_) => tracing::info!(controller = id, address, "controller has a new address"),
                Err(error) => tracing::debug!(controller = id, %error, "cannot change its address"),
            }
        }
    }
}

/// The step that changes nothing but the address of a member; `None` if that is not needed, or has to wait.
fn relocation(members: &Members, id: NodeId, address: &str) -> Option<MemberStep> {
    if members.is_joint() || members.addresses.get(&id)? == address {
        return None;
    }
    // With a name, the step would be about another machine that wants this id.
    let (address, name) = (address.to_owned(), String::new());
    Some(if members.voters.contains(&id) {
        MemberStep::AddVoter { id, address, name }
    } else {
        MemberStep::AddLearner { id, address, name }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_address_changes_no_vote_and_adds_no_member() {
        let mut members = Members::of_voters([(1, "a:1".to_owned())]);
        members.learners.insert(2);
        members.addresses.insert(2, "b:1".into());
        assert!(matches!(relocation(&members, 1, "c:1"), Some(MemberStep::AddVoter { .. })));
        assert!(matches!(relocation(&members, 2, "c:1"), Some(MemberStep::AddLearner { .. })));
        assert_eq!(relocation(&members, 2, "b:1"), None);
        assert_eq!(relocation(&members, 3, "c:1"), None);
        members.outgoing.insert(1);
        assert_eq!(relocation(&members, 2, "c:1"), None, "roles are changing");
    }
}
