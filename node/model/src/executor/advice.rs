//! Reports what agents recommend.

use super::{Effects, Executor};
use crate::orders::advice::ADVICE;
use crate::orders::{Advice, OrderKey, Outcome, ResultCode, Status};

impl Executor {
    /// The report precedes that of the probe, so the cluster has it before it orders a start.
    pub(super) fn pass_advice_on(&mut self, advice: Advice, out: &mut Effects) {
        if self.advised.get(&advice.agent) == Some(&advice) {
            return;
        }
        let Ok(output) = serde_json::to_string(&advice) else { return };
        let outcome = Outcome { output, ..Outcome::new(ResultCode::OK, Status::Done, "") };
        // No id has a space.
        let what = (format!("agent {}", advice.agent), ADVICE.to_owned(), 0);
        self.report(OrderKey::NONE, true, what, outcome, out);
        self.advised.insert(advice.agent.clone(), advice);
    }
}
