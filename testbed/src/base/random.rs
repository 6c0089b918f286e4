//! Draws sizes, names and samples for generated cases from a printed seed.

use lockstep_consensus::random::Random as Generator;

/// The simulators' generator, with the draws that generated cases need.
#[derive(Clone, Debug)]
pub struct Random(Generator);

impl Random {
    /// The sequence of a seed.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Random(Generator::new(seed))
    }

    /// The sequence of one case of a run: independent of how many cases came before.
    #[must_use]
    pub fn of_case(seed: u64, index: u64) -> Self {
        let mut run = Random::new(seed);
        let mut case = Random::new(run.next() ^ index.wrapping_mul(0x9e37_79b9_7f4a_7c15));
        Random::new(case.next())
    }

    /// The next number.
    #[expect(
        clippy::should_implement_trait,
        reason = "an endless sequence of numbers needs no adaptors"
    )]
    pub fn next(&mut self) -> u64 {
        self.0.draw()
    }

    /// A number below `bound`; 0 if there is none.
    pub fn below(&mut self, bound: usize) -> usize {
        if bound == 0 {
            return 0;
        }
        // Not the generator's own `below`: recorded seeds would give other cases.
        (self.next() % bound as u64) as usize
    }

    /// A number from `low` to `high`, both possible.
    pub fn between(&mut self, low: usize, high: usize) -> usize {
        low + self.below(high.saturating_sub(low) + 1)
    }

    /// True in `times` of a hundred calls.
    pub fn percent(&mut self, times: usize) -> bool {
        self.below(100) < times
    }

    /// Draws one of several.
    pub fn pick<'a, T>(&mut self, choices: &'a [T]) -> Option<&'a T> {
        choices.get(self.below(choices.len()))
    }

    /// Draws one of several words; "" if there is none.
    pub fn word<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        self.pick(choices).copied().unwrap_or("")
    }

    /// Draws one of several names; "" if there is none.
    pub fn name(&mut self, choices: &[String]) -> String {
        self.pick(choices).cloned().unwrap_or_default()
    }

    /// Draws up to `count` different ones of several, in random order.
    pub fn sample<T: Clone>(&mut self, choices: &[T], count: usize) -> Vec<T> {
        let mut rest = choices.to_vec();
        let mut sample = Vec::new();
        while sample.len() < count && !rest.is_empty() {
            sample.push(rest.swap_remove(self.below(rest.len())));
        }
        sample
    }
}
