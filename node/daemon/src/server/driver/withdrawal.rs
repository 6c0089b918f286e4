//! Settles what became of a forwarded command whose connection ended.
//!
//! The sender cannot simply repeat it, because it might be applied twice. So the sender asks the leader to withdraw it. If
//! the leader has not received the command, it promises to ignore it, and the sender submits it again.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use lockstep_consensus::runtime::GroupStatus;
use lockstep_model::cluster::command::{ControllerId, RequestId};

use crate::host::fabric::Answer;
use crate::host::fabric::peer_request::Withdrawal;

/// The code of the answer if the command is withdrawn.
pub(super) const WITHDRAWN: u16 = 200;
/// The code of the answer if the command may have been received.
const TOO_LATE: u16 = 409;
/// Number of requests that are remembered for each controller.
const REMEMBERED: usize = 4096;

/// The commands that other controllers have recently forwarded to this process.
#[derive(Clone, Debug, Default)]
pub(crate) struct Forwarded(Arc<Mutex<BTreeMap<ControllerId, Requests>>>);

/// Numbers of one controller's requests.
#[derive(Debug, Default)]
struct Requests {
    /// The highest ones that were received.
    received: BTreeSet<u64>,
    /// The highest one that was dropped from `received`.
    forgotten: Option<u64>,
    withdrawn: VecDeque<u64>,
}

impl Forwarded {
    /// Records a command, and returns whether it may be proposed.
    pub(super) fn admits(&self, request: RequestId) -> bool {
        let mut all = self.lock();
        let requests = all.entry(request.controller).or_default();
        if requests.withdrawn.contains(&request.number) {
            return false;
        }
        requests.received.insert(request.number);
        if requests.received.len() > REMEMBERED {
            requests.forgotten = requests.forgotten.max(requests.received.pop_first());
        }
        true
    }

    pub(crate) fn answer(&self, withdrawal: Withdrawal, group: &GroupStatus) -> Answer {
        // Only one process ever leads a term, so no earlier process can have received the command.
        let still_leads = group.leader == Some(group.node_id) && group.term == withdrawal.term;
        let is_withdrawn = still_leads && self.withdraws(withdrawal.request);
        Answer { code: if is_withdrawn { WITHDRAWN } else { TOO_LATE }, body: Vec::new() }
    }

    fn withdraws(&self, RequestId { controller, number }: RequestId) -> bool {
        let mut all = self.lock();
        let requests = all.entry(controller).or_default();
        if requests.received.contains(&number) || Some(number) <= requests.forgotten {
            return false;
        }
        requests.withdrawn.push_front(number);
        requests.withdrawn.truncate(REMEMBERED);
        true
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<ControllerId, Requests>> {
        // No code panics while it holds the lock.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_is_either_proposed_or_withdrawn() {
        let request = |number| RequestId { controller: 2, number };
        let forwarded = Forwarded::default();
        assert!(forwarded.admits(request(2)));
        assert!(!forwarded.withdraws(request(2)));
        assert!(forwarded.withdraws(request(1)));
        assert!(!forwarded.admits(request(1)), "it arrives late, on the old connection");
        assert!(forwarded.withdraws(request(1)), "the first answer was lost");
        assert!((3..).take(REMEMBERED).all(|number| forwarded.admits(request(number))));
        assert!(!forwarded.withdraws(request(2)), "it is forgotten, but was proposed");
    }
}
