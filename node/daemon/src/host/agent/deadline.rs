//! Timeouts of actions, which do not count the time for which this process stood still.
//!
//! An agent may have ended in time during such a pause, or may have waited for this process. A timeout would then
//! restart a healthy service, or get its node fenced.

use std::time::Duration;

use tokio::time::{Instant, sleep};

/// The time is counted in steps of this length. A step that ends later by as much was a pause.
const STEP: Duration = Duration::from_secs(1);

/// Waits for `work`. Returns `None` if it has not ended within the timeout.
pub(crate) async fn within<T>(
    timeout: Option<Duration>,
    work: impl Future<Output = T>,
) -> Option<T> {
    let Some(timeout) = timeout else { return Some(work.await) };
    tokio::select! {
        biased;
        result = work => Some(result),
        () = run_for(timeout) => None,
    }
}

async fn run_for(mut left: Duration) {
    let mut was_late = false;
    while !left.is_zero() {
        let (began, step) = (Instant::now(), left.min(STEP));
        sleep(step).await;
        let took = began.elapsed();
        let is_late = took >= step + STEP;
        // An executor that is late at every step still has to time its agents out.
        if !is_late || was_late {
            left = left.saturating_sub(if is_late { step } else { took });
        }
        was_late = is_late;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Option<Duration> = Some(Duration::from_secs(10));

    #[tokio::test(start_paused = true)]
    async fn a_process_that_is_always_late_still_times_out() {
        let work = async {
            for _ in 0..100 {
                tokio::time::advance(3 * STEP).await;
                tokio::task::yield_now().await;
            }
        };
        assert_eq!(within(TIMEOUT, work).await, None);
    }

    #[tokio::test(start_paused = true)]
    async fn only_the_time_without_pauses_counts() {
        for (before_s, pause_s, after_s, is_in_time) in [
            (0, 0, 9, true),
            (0, 0, 11, false),
            (2, 25, 7, true),
            (9, 25, 0, true),
            (2, 25, 11, false),
        ] {
            let work = async {
                sleep(Duration::from_secs(before_s) + STEP / 2).await;
                tokio::time::advance(Duration::from_secs(pause_s)).await;
                sleep(Duration::from_secs(after_s) + STEP / 10).await;
            };
            let result = within(TIMEOUT, work).await;
            assert_eq!(result.is_some(), is_in_time, "{before_s} {pause_s} {after_s}");
        }
    }
}
