//! Logs refused requests. Any user can send them, so neither the number nor the length of these lines is theirs to choose.

use std::sync::LazyLock;

use lockstep_base::text::for_log;
use lockstep_consensus::Counter;

/// Number of characters of a description that are logged.
const MAX_DESCRIPTION: usize = 200;

/// Logs a refusal, or only counts it if another one was logged a moment ago.
pub(super) fn log(description: &str) {
    static REFUSALS: LazyLock<Counter> = LazyLock::new(Counter::default);
    if let Some(times) = REFUSALS.count() {
        let beginning: String = description.chars().take(MAX_DESCRIPTION).collect();
        tracing::warn!(times, "refused: {}", for_log(&beginning));
    }
}
