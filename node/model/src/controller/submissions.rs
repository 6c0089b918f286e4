//! Gets commands to the leader, and tells clients which of their requests are lost.
//!
//! Only the leader of its own term decides on a request. So a request that has no answer when the next leader's first
//! record is committed will never take effect, and its client may repeat it.

use super::{Controller, Effect};
use crate::cluster::command::Submission;

/// Upper bound on the requests that are remembered. A connection may lose one while its leader stays.
const REMEMBERED: usize = 4_096;

impl Controller {
    /// Takes this controller's commands out of the effects, if it leads itself.
    pub(super) fn route_submissions(&mut self, out: &mut Vec<Effect>) {
        for effect in std::mem::take(out) {
            let Effect::Forward(mut submission) = effect else {
                out.push(effect);
                continue;
            };
            submission.term = self.term;
            self.requests.extend(submission.request.map(|request| (request, self.term)));
            if self.requests.len() > REMEMBERED {
                self.requests.pop_first();
            }
            out.extend(match self.drafting {
                Some(_) => self.enqueue(*submission),
                None => Some(Effect::Forward(submission)),
            });
        }
    }

    /// Keeps a command for this leader's next entry. Returns the refusal of a request.
    pub(super) fn enqueue(&mut self, submission: Submission) -> Option<Effect> {
        let request = submission.request;
        let is_in_time = request.is_none() || submission.term == self.term;
        let taken = match self.drafting.as_mut().filter(|_| is_in_time) {
            Some(drafting) => drafting.enqueue(submission),
            None => Err("the leader has changed"),
        };
        Some(Effect::Declined { request: request?, why: taken.err()? })
    }

    pub(super) fn decline_requests_before(&mut self, term: u64, out: &mut Vec<Effect>) {
        let lost = self.requests.extract_if(.., |_, sent_in| *sent_in < term);
        out.extend(
            lost.map(|(request, _)| Effect::Declined { request, why: "the leader has changed" }),
        );
    }
}
