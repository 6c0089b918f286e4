//! Holds a monitor's failure back while its daemon may be on its way out.
//!
//! A daemon that is restarted by hand refuses work some time before it ends. If a monitor falls into that time, its failure
//! would be reported before the end in order that excuses it.

use std::collections::BTreeMap;
use std::time::Duration;

use lockstep_model::executor::{Input, RunId};
use lockstep_model::orders::{Outcome, Status};
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::Symptom;

/// The longest time for which a failure is held back.
const HELD: Duration = Duration::from_secs(2);
/// Time after a symptom in which no failure is held back, in milliseconds.
const ALERT_MS: u64 = 10_000;

#[derive(Default)]
pub(super) struct HeldFailures {
    /// The resource of each repeated monitor that runs.
    monitors: BTreeMap<RunId, String>,
    /// The ends of runs by resource, each with the task that releases it.
    held: BTreeMap<String, (Input, JoinSet<()>)>,
    alert_until_ms: u64,
}

impl HeldFailures {
    pub(super) fn monitor_begins(&mut self, run: RunId, resource: &str) {
        self.monitors.insert(run, resource.to_owned());
    }

    /// Takes in a symptom after which a failure is expected.
    pub(super) fn alert(&mut self, now_ms: u64) {
        self.alert_until_ms = now_ms.saturating_add(ALERT_MS);
    }

    /// Returns an input, unless it is held back. Then [`Symptom::Lingers`] follows.
    pub(super) fn screen(
        &mut self,
        input: Input,
        now_ms: u64,
        has_daemon: impl FnOnce(&str) -> bool,
        symptoms: &mpsc::Sender<Symptom>,
    ) -> Option<Input> {
        let Input::Ended { run, outcome } = &input else { return Some(input) };
        let is_doubtful = |resource: &String| {
            is_refusal(outcome) && now_ms >= self.alert_until_ms && has_daemon(resource)
        };
        let Some(resource) = self.monitors.remove(run).filter(is_doubtful) else {
            return Some(input);
        };
        let (symptoms, symptom) = (symptoms.clone(), Symptom::Lingers(resource.clone()));
        let release = async move {
            tokio::time::sleep(HELD).await;
            // When there is no receiver any more, the executor has ended.
            let _ = symptoms.send(symptom).await;
        };
        self.held.insert(resource, (input, JoinSet::from_iter([release])));
        None
    }

    /// The input that was held back for a resource.
    pub(super) fn release(&mut self, resource: &str) -> Option<Input> {
        self.held.remove(resource).map(|(input, _)| input)
    }
}

/// After a timeout, the daemon has had its time.
fn is_refusal(outcome: &Outcome) -> bool {
    outcome.status == Status::Done && !outcome.is_running()
}

#[cfg(test)]
mod tests {
    use lockstep_model::orders::ResultCode;

    use super::*;

    #[tokio::test]
    async fn only_an_unexpected_failure_of_a_living_daemon_is_held_back_and_only_once() {
        let (symptoms, mut received) = mpsc::channel(1);
        for (code, status, has_daemon, now_ms, is_held) in [
            (1, Status::Done, true, ALERT_MS, true),
            (0, Status::Done, true, ALERT_MS, false),
            (1, Status::Timeout, true, ALERT_MS, false),
            (1, Status::Done, false, ALERT_MS, false),
            (1, Status::Done, true, ALERT_MS - 1, false),
        ] {
            let mut failures = HeldFailures::default();
            failures.alert(0);
            failures.monitor_begins(RunId(1), "db");
            let outcome = Outcome::new(ResultCode(code), status, "");
            let input = Input::Ended { run: RunId(1), outcome };
            let passed = failures.screen(input, now_ms, |_| has_daemon, &symptoms);
            assert_eq!(passed.is_none(), is_held, "{code} {status:?} {has_daemon} {now_ms}");
            if is_held {
                assert_eq!(received.recv().await, Some(Symptom::Lingers("db".into())));
                let input = failures.release("db").expect("it is held");
                assert!(failures.screen(input, now_ms, |_| true, &symptoms).is_some());
            }
        }
    }
}
