//! Selects a few seeds that reach as many different situations as possible.

use std::collections::BTreeSet;

use super::Report;
use super::situations::Situation;

/// A seed with all that it reaches.
#[derive(Clone, Debug)]
pub struct Candidate {
    pub seed: u64,
    /// Events that the simulator plays for it: its cost.
    pub events: u64,
    pub situations: BTreeSet<Situation>,
}

impl Candidate {
    /// The candidate that a run is.
    pub fn of(report: Report) -> Self {
        let Report { seed, summary, situations, .. } = report;
        Self { seed, events: summary.events, situations }
    }
}

/// Selects greedily: always the seed with the most new situations for its cost, while all of them together cost no more
/// than `most_events`. Returns each with the number of its new situations.
pub fn select(mut candidates: Vec<Candidate>, most_events: u64) -> Vec<(u64, usize)> {
    let (mut selected, mut events) = (Vec::new(), 0);
    loop {
        candidates.retain(|candidate| {
            !candidate.situations.is_empty() && events + candidate.events <= most_events
        });
        // The seed makes it unique.
        let worth = |candidate: &Candidate| {
            let new = candidate.situations.len() as u128;
            (new * 1_000_000_000 / u128::from(candidate.events.max(1)), u64::MAX - candidate.seed)
        };
        let Some(at) = (0..candidates.len()).max_by_key(|at| worth(&candidates[*at])) else {
            return selected;
        };
        let best = candidates.swap_remove(at);
        events += best.events;
        selected.push((best.seed, best.situations.len()));
        for candidate in &mut candidates {
            candidate.situations.retain(|situation| !best.situations.contains(situation));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::moments::Moment;
    use super::super::situations::Ending;
    use super::*;

    fn candidate(seed: u64, events: u64, troubles: &[&'static str]) -> Candidate {
        let situation = |name: &&'static str| (Moment::Start, *name, Ending::Failed);
        Candidate { seed, events, situations: troubles.iter().map(situation).collect() }
    }

    #[test]
    fn each_selected_seed_adds_situations_and_all_stay_within_the_cost() {
        let candidates = vec![
            candidate(1, 100, &["a", "b"]),
            candidate(2, 100, &["a", "b", "c"]),
            candidate(3, 10, &["c"]),
            candidate(4, 100, &["d"]),
            candidate(5, 1_000, &["e", "f"]),
        ];
        assert_eq!(select(candidates.clone(), 210), [(3, 1), (1, 2), (4, 1)]);
        assert_eq!(select(candidates, 10), [(3, 1)]);
    }
}
