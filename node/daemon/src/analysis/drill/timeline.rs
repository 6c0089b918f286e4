//! The virtual time of a drill, and the longest path through it.

use crate::api::types::OutagePhase;

/// Upper bound on one span, so that absurd durations in a CIB cannot overflow a sum: a year.
const LONGEST_MS: u64 = 365 * 24 * 60 * 60 * 1000;

/// Something that takes time.
struct Span {
    phase: OutagePhase,
    begins_ms: u64,
    /// The span whose end let this one begin.
    after: Option<usize>,
}

/// All spans so far, by their numbers.
#[derive(Default)]
pub(super) struct Timeline {
    spans: Vec<Span>,
    /// The span that ended last.
    latest: Option<usize>,
    now_ms: u64,
}

impl Timeline {
    pub(super) fn now_ms(&self) -> u64 {
        self.now_ms
    }

    /// Begins a new path at this time, or now if that is later.
    pub(super) fn skip_to(&mut self, at_ms: u64) {
        self.now_ms = self.now_ms.max(at_ms);
        self.latest = None;
    }

    /// Begins a span now, and returns its number.
    pub(super) fn begin(&mut self, mut phase: OutagePhase) -> usize {
        phase.ms = phase.ms.min(LONGEST_MS);
        self.spans.push(Span { phase, begins_ms: self.now_ms, after: self.latest });
        self.spans.len() - 1
    }

    pub(super) fn begins_ms(&self, span: usize) -> u64 {
        self.spans[span].begins_ms
    }

    pub(super) fn ends_ms(&self, span: usize) -> u64 {
        self.begins_ms(span) + self.spans[span].phase.ms
    }

    /// Moves on to the end of a span.
    pub(super) fn end(&mut self, span: usize) {
        self.now_ms = self.ends_ms(span);
        self.latest = Some(span);
    }

    /// The path that leads to the end of a span, with the time of each task added up.
    pub(super) fn path_to(&self, span: usize) -> Vec<OutagePhase> {
        let path: Vec<usize> =
            std::iter::successors(Some(span), |at| self.spans[*at].after).collect();
        let mut phases: Vec<OutagePhase> = Vec::new();
        for phase in path.into_iter().rev().map(|at| &self.spans[at].phase) {
            match phases.iter_mut().find(|known| known.task == phase.task) {
                Some(known) => {
                    known.ms += phase.ms;
                    known.guessed |= phase.guessed;
                }
                None => phases.push(phase.clone()),
            }
        }
        phases
    }
}
