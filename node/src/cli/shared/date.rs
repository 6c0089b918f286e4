//! Reads dates and durations in arguments.

use lockstep_engine::time::{Date, DateError, Span, Timestamp};

/// Reads a date. Unlike in rules, where Pacemaker's leniency counts, a number that is too large does not wrap around.
pub(crate) fn parse(text: &str, now: Timestamp) -> Result<Date, DateError> {
    let day = text.split([' ', 'T']).next().unwrap_or_default();
    let is_too_large = |number: &str| number.len() > 9 && number.parse::<u32>().is_err();
    // Without dashes, the length of each number is limited.
    if day.contains('-') && day.split(|c: char| !c.is_ascii_digit()).any(is_too_large) {
        return Err(DateError::Form);
    }
    Date::parse(text, now)
}

/// Reads a duration: `30min`, `2h`, `1d`, or as in ISO 8601.
pub(crate) fn span(text: &str) -> Result<Span, String> {
    let unit = text.trim_start_matches(|c: char| c.is_ascii_digit());
    let number = &text[..text.len() - unit.len()];
    let iso = match unit.trim() {
        "s" | "sec" => format!("PT{number}S"),
        "m" | "min" => format!("PT{number}M"),
        "h" | "hr" => format!("PT{number}H"),
        "d" => format!("P{number}D"),
        _ => text.to_owned(),
    };
    Span::parse(&iso).map_err(|error| error.to_string())
}

/// Reads a moment in the past: `today`, `yesterday`, a duration or a date. Returns seconds since 1970.
pub(crate) fn past(text: &str, now: Timestamp) -> Option<i64> {
    const DAY: i64 = 24 * 60 * 60;
    let midnight = now.seconds - (now.seconds + i64::from(now.offset)).rem_euclid(DAY);
    match (text, span(text)) {
        ("today", _) => Some(midnight),
        ("yesterday", _) => Some(midnight - DAY),
        (_, Ok(span)) => {
            let mut later = Date::new(now);
            later.add_span(&span);
            Some(now.seconds - (later.seconds() - now.seconds))
        }
        _ => parse(text, now).ok().map(|date| date.seconds()),
    }
}
