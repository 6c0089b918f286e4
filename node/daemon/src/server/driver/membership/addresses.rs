//! Records the new addresses of controllers in the log.
//!
//! A certificate identifies a controller, so its address may change. Each controller says where it listens when it
//! calls another one, and is called back there. That is enough to elect a leader, even if all addresses have changed.
//! The leader then corrects the members, and executors and all other connections follow.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use lockstep_consensus::runtime::Handle;
use lockstep_consensus::types::{MembersChange, NodeId, Role};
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
                status.members.relocation(id, &address).filter(|_| status.role == Role::Leader)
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
