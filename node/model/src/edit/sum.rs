//! Evaluates new values like `name++` and `name+=5`.

/// The highest score.
const INFINITY: i64 = 1_000_000;

/// The result of `name++` or `name+=5` (`value` may stand for the name); any other text is the
/// value itself.
pub fn expand(present: Option<&str>, name: &str, text: &str) -> String {
    let rest = text.strip_prefix(name).or(text.strip_prefix("value"));
    let step = match rest {
        Some("++") => Some(1),
        Some(rest) => rest.strip_prefix("+=").and_then(score),
        None => None,
    };
    let Some(step) = step else {
        return text.to_owned();
    };
    score_text(present.and_then(score).unwrap_or(0).saturating_add(step))
}

/// Parses a score.
pub fn score(text: &str) -> Option<i64> {
    match text {
        "INFINITY" | "+INFINITY" => Some(INFINITY),
        "-INFINITY" => Some(-INFINITY),
        number => number.parse().ok(),
    }
}

/// Formats a sum of scores.
pub fn score_text(sum: i64) -> String {
    match sum {
        INFINITY.. => "INFINITY".to_owned(),
        ..=MINUS_INFINITY => "-INFINITY".to_owned(),
        sum => sum.to_string(),
    }
}

const MINUS_INFINITY: i64 = -INFINITY;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_may_be_a_sum() {
        assert_eq!(expand(Some("4"), "x", "x++"), "5");
        assert_eq!(expand(None, "x", "value++"), "1");
        assert_eq!(expand(Some("4"), "x", "x+=-10"), "-6");
        assert_eq!(expand(Some("INFINITY"), "x", "x++"), "INFINITY");
        assert_eq!(expand(Some("4"), "x", "y++"), "y++");
        assert_eq!(expand(Some("4"), "x", "7"), "7");
    }
}
