//! Reads dates in arguments.

use lockstep_engine::time::{Date, DateError, Timestamp};

/// Reads a date. Unlike in rules, where Pacemaker's leniency counts, a number that is too large does not wrap around.
pub(super) fn parse(text: &str, now: Timestamp) -> Result<Date, DateError> {
    let day = text.split([' ', 'T']).next().unwrap_or_default();
    let is_too_large = |number: &str| number.len() > 9 && number.parse::<u32>().is_err();
    // Without dashes, the length of each number is limited.
    if day.contains('-') && day.split(|c: char| !c.is_ascii_digit()).any(is_too_large) {
        return Err(DateError::Form);
    }
    Date::parse(text, now)
}
