//! Warns of a monitor that takes much longer than before. Its service may hang, and its timeout may be far off.

use std::collections::BTreeMap;
use std::time::Duration;

use lockstep_model::checks::Verdict;
use lockstep_model::executor::RunId;
use lockstep_model::orders::Operation;
use tokio::task::JoinSet;

use crate::host::executor::warnings::{Topic, Warning, Warnings};

/// A monitor is overdue after three times its previous duration, and this time.
const PATIENCE: Duration = Duration::from_secs(3);

/// The task that waits for each running monitor.
#[derive(Default)]
pub(super) struct Overdue(BTreeMap<RunId, JoinSet<()>>);

impl Overdue {
    pub(super) fn run_begins(
        &mut self,
        run: RunId,
        monitor: &Operation,
        previous: Duration,
        warnings: &Warnings,
    ) {
        let warning = Warning::new(warnings, &monitor.resource, Topic::Monitor);
        let verdict = Verdict::Overdue { timeout_s: monitor.timeout_ms / 1_000 };
        let wait = async move {
            tokio::time::sleep(previous.saturating_mul(3).saturating_add(PATIENCE)).await;
            warning.raise(verdict);
            std::future::pending().await
        };
        self.0.insert(run, JoinSet::from_iter([wait]));
    }

    pub(super) fn run_ended(&mut self, run: RunId) {
        self.0.remove(&run);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_monitor_is_overdue_long_after_its_previous_duration_and_until_it_ends() {
        let (mut overdue, warnings) = (Overdue::default(), Warnings::default());
        let monitor = Operation::alone("ocf:any:Any".parse().unwrap(), "monitor");
        let mut seen = warnings.subscribe();
        let began = tokio::time::Instant::now();
        overdue.run_begins(RunId(1), &monitor, Duration::from_secs(10), &warnings);
        seen.wait_for(|all| !all.is_empty()).await.unwrap();
        assert_eq!(began.elapsed().as_secs(), 33);
        overdue.run_ended(RunId(1));
        seen.wait_for(BTreeMap::is_empty).await.unwrap();
    }
}
