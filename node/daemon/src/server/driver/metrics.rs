//! Counters and durations of this controller since its start, for monitoring.

use std::time::Duration;

use lockstep_model::cluster::event::What;

/// Upper bounds of the histogram's buckets, in seconds; the last bucket has none.
pub(crate) const BOUNDS_S: [f64; 12] =
    [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 5.0, 20.0];

/// Counters; they only grow.
#[derive(Clone, Debug, Default)]
pub(crate) struct Metrics {
    /// Elected leaders.
    pub leaders: u64,
    /// Plans made.
    pub planned: u64,
    /// Plans carried out completely.
    pub completed: u64,
    /// Plans abandoned for another one.
    pub abandoned: u64,
    /// Actions with the expected result.
    pub done: u64,
    /// Actions with another result.
    pub failed: u64,
    /// Lost nodes.
    pub lost: u64,
    /// Time to make a plan.
    pub planning: Durations,
    /// Time until a change submitted here was committed and applied.
    pub changing: Durations,
}

/// A histogram of durations.
#[derive(Clone, Debug, Default)]
pub(crate) struct Durations {
    pub within: [u64; BOUNDS_S.len() + 1],
    pub sum_s: f64,
}

impl Durations {
    pub(super) fn add(&mut self, duration: Duration) {
        let seconds = duration.as_secs_f64();
        self.within[BOUNDS_S.partition_point(|bound| *bound < seconds)] += 1;
        self.sum_s += seconds;
    }
}

impl Metrics {
    pub(super) fn count(&mut self, what: &What) {
        let counted = match what {
            What::Leads { .. } => &mut self.leaders,
            What::Planned { .. } => &mut self.planned,
            What::Completed { .. } => &mut self.completed,
            What::Aborted { .. } => &mut self.abandoned,
            What::Done { expected: true, .. } => &mut self.done,
            What::Done { .. } => &mut self.failed,
            What::NodeLost { clean: false, .. } => &mut self.lost,
            _ => return,
        };
        *counted += 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_duration_counts_at_the_first_bound_that_it_does_not_exceed() {
        let mut durations = Durations::default();
        for millis in [0, 1, 2, 20_000, 20_001] {
            durations.add(Duration::from_millis(millis));
        }
        let mut wanted = [0; BOUNDS_S.len() + 1];
        (wanted[0], wanted[1], wanted[11], wanted[12]) = (2, 1, 1, 1);
        assert_eq!(durations.within, wanted);
    }
}
