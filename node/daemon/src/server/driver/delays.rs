//! Measures how late the threads for heartbeats wake up, and warns before that gets a node fenced.

use std::collections::VecDeque;
use std::time::Duration;

use lockstep_base::clock::Clock;

use super::handle::CoreHandle;
use crate::analysis::assessment::Remark;
use crate::analysis::timers::Timers;

/// Time between two measurements.
const PAUSE: Duration = Duration::from_millis(100);
/// Time for which a delay is remembered.
const MEMORY: Duration = Duration::from_secs(300);

/// The recent delays that no later one has exceeded, each with its time. So the first is the longest.
#[derive(Default)]
struct Delays(VecDeque<(Duration, Duration)>);

impl Delays {
    /// Adds a delay, and returns the longest.
    fn add(&mut self, now: Duration, delay: Duration) -> Duration {
        self.0.retain(|(at, earlier)| *earlier > delay && now - *at < MEMORY);
        self.0.push_back((now, delay));
        self.0[0].1
    }
}

/// The warning about a delay of more than half the time after which a silent node is lost.
fn remark(delay: Duration, timers: &Timers) -> Option<Remark> {
    let limit = Duration::from_millis(timers.silence_ms.saturating_add(timers.node_lost_ms));
    (delay > limit / 2).then(|| {
        let (delay, limit) = (delay.as_secs_f64(), limit.as_secs_f64());
        Remark::warning(
            format!("Heartbeats were {delay:.1} s late"),
            format!("the machine stood still within the last five minutes, and is lost after {limit:.1} s"),
            "look for snapshots, migrations or overload of its host, or raise timers.node_lost_ms",
        )
    })
}

impl CoreHandle {
    /// Keeps the longest delay on the board until the core ends. In a trial, a delay says nothing about a machine.
    pub(crate) async fn watch_delays(self, is_machine: bool) {
        let (clock, mut delays) = (Clock::start(), Delays::default());
        loop {
            let due = clock.elapsed() + PAUSE;
            tokio::time::sleep(PAUSE).await;
            let now = clock.elapsed();
            let longest = delays.add(now, now.saturating_sub(due));
            if longest == self.board.borrow().longest_delay {
                continue;
            }
            let Some(timers) = self.ask(|view| view.config().timers.clone()).await else { return };
            let late = remark(longest, &timers).filter(|_| is_machine);
            if let Some(remark) = &late {
                tracing::warn!("{remark}");
            }
            self.board
                .send_modify(|findings| (findings.longest_delay, findings.late) = (longest, late));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delay_near_the_timer_is_a_warning_for_five_minutes() {
        let mut delays = Delays::default();
        for (at_s, delay_ms, longest_ms) in
            [(0, 5, 5), (10, 900, 900), (20, 700, 900), (311, 1, 700), (321, 2, 2)]
        {
            let longest = delays.add(Duration::from_secs(at_s), Duration::from_millis(delay_ms));
            assert_eq!(longest.as_millis(), longest_ms);
            assert_eq!(remark(longest, &Timers::default()).is_some(), longest_ms == 900);
        }
    }
}
