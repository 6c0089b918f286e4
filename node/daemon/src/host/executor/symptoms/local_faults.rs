//! Keeps a fault of this machine from stopping a service on all nodes.
//!
//! Agents answer "not configured" if an interface, a device or a folder of their parameters is missing. That code forbids
//! every node. Right after this machine has lost such a thing, it only describes this machine.

use std::collections::BTreeMap;

use lockstep_model::executor::RunId;
use lockstep_model::orders::{Operation, Outcome, ResultCode};

/// Time for the recovery that follows a monitor, in milliseconds.
const RECOVERY_MS: u64 = 60_000;

#[derive(Default)]
pub(super) struct LocalFaults {
    /// The resources that have lost something, each with the time until which that explains its failures.
    explained_until_ms: BTreeMap<String, u64>,
    /// The resource of each start, promotion and recurring monitor that runs.
    runs: BTreeMap<RunId, String>,
}

impl LocalFaults {
    /// Takes in a symptom of the resource of a monitor.
    pub(super) fn note(&mut self, monitor: &Operation, now_ms: u64) {
        self.explained_until_ms.retain(|_, until_ms| now_ms < *until_ms);
        let until_ms = now_ms.saturating_add(monitor.interval_ms).saturating_add(RECOVERY_MS);
        self.explained_until_ms.insert(monitor.resource.clone(), until_ms);
    }

    pub(super) fn run_begins(&mut self, run: RunId, operation: &Operation) {
        if operation.interval_ms > 0 || matches!(operation.task.as_str(), "start" | "promote") {
            self.runs.insert(run, operation.resource.clone());
        }
    }

    /// Turns "not configured" into an ordinary failure, if a symptom explains it.
    pub(super) fn run_ended(&mut self, run: RunId, outcome: &mut Outcome, now_ms: u64) {
        let until_ms = self.runs.remove(&run).and_then(|it| self.explained_until_ms.get(&it));
        if outcome.code == ResultCode::NOT_CONFIGURED && until_ms.is_some_and(|it| now_ms < *it) {
            outcome.code = ResultCode::UNKNOWN_ERROR;
        }
    }
}

#[cfg(test)]
mod tests {
    use lockstep_model::orders::Status;

    use super::*;

    #[test]
    fn only_the_recovery_after_a_symptom_cannot_forbid_all_nodes() {
        let operation = |resource: &str, task, interval_ms| Operation {
            resource: resource.to_owned(),
            interval_ms,
            ..Operation::alone("ocf:heartbeat:IPaddr2".parse().unwrap(), task)
        };
        for (resource, task, interval_ms, now_ms, code, reported) in [
            ("vip", "monitor", 10_000, 10_000, 6, 1),
            ("vip", "start", 0, 10_000, 6, 1),
            ("vip", "start", 0, 10_000, 5, 5),
            ("vip", "stop", 0, 10_000, 6, 6),
            ("vip", "start", 0, 10_000 + RECOVERY_MS, 6, 6),
            ("web", "start", 0, 10_000, 6, 6),
        ] {
            let mut faults = LocalFaults::default();
            faults.note(&operation("vip", "monitor", 10_000), 0);
            faults.run_begins(RunId(1), &operation(resource, task, interval_ms));
            let mut outcome = Outcome::new(ResultCode(code), Status::Done, "");
            faults.run_ended(RunId(1), &mut outcome, now_ms);
            assert_eq!(outcome.code.0, reported, "{task} of {resource} at {now_ms} ms");
        }
    }
}
