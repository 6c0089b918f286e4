//! Suggestions for misspelt words.

use strsim::osa_distance;

/// Longer words are not compared.
const MAX_LETTERS: usize = 64;
/// Beginnings that reverse the meaning of a word.
const NEGATIONS: [&str; 4] = ["un", "dis", "de", "no-"];

/// The known word that a misspelt one was probably meant to be.
///
/// Never suggests the opposite: `unstandby` does not lead to `standby`.
#[must_use]
pub fn nearest<'k>(typed: &str, known: impl IntoIterator<Item = &'k str>) -> Option<&'k str> {
    let typed = typed.to_lowercase();
    let letters = typed.chars().count();
    if !(2..=MAX_LETTERS).contains(&letters) {
        return None;
    }
    let known: Vec<&str> = known.into_iter().filter(|word| !negates(&typed, word)).collect();
    let close = known.iter().map(|word| (osa_distance(&typed, word), *word));
    let close = close.filter(|(distance, _)| *distance <= (letters / 3).max(1)).min();
    close.map(|(_, word)| word).or_else(|| only_longer(&typed, &known))
}

/// The only known word of which the typed one is a part: `maintenance` of `maintenance-mode`.
fn only_longer<'k>(typed: &str, known: &[&'k str]) -> Option<&'k str> {
    let separators = |c: char| !c.is_alphanumeric();
    let parts = typed.split(separators).count();
    let mut longer = known.iter().filter(|word| {
        let words: Vec<&str> = word.split(separators).collect();
        let typed: Vec<&str> = typed.split(separators).collect();
        words.windows(parts).any(|some| some == typed)
    });
    let first = longer.next()?;
    longer.all(|other| other == first).then_some(first)
}

/// Whether one of two words is the other one with a negation.
fn negates(one: &str, other: &str) -> bool {
    let is = |long: &str, short: &str| {
        NEGATIONS.iter().any(|negation| long.strip_prefix(negation) == Some(short))
    };
    let both = |one: &str, other: &str| {
        // `enable` and `disable`
        one.strip_prefix("en").is_some_and(|rest| other.strip_prefix("dis") == Some(rest))
    };
    is(one, other) || is(other, one) || both(one, other) || both(other, one)
}

/// The known word that another one resembles so much that it must be a typing error: at most `allowed`
/// letters differ, or one. `_` and `-` are the same.
#[must_use]
pub fn misspelt<'k>(
    word: &str,
    known: impl IntoIterator<Item = &'k str>,
    allowed: usize,
) -> Option<&'k str> {
    let plain = |word: &str| word.to_lowercase().replace('_', "-");
    let allowed = allowed.max(1);
    let near = known.into_iter().filter(|known| known.len().abs_diff(word.len()) <= allowed);
    let near = near.map(|known| (osa_distance(&plain(word), &plain(known)), known));
    near.filter(|(distance, _)| *distance <= allowed).min().map(|(_, known)| known)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_suggestion_is_close_and_never_the_opposite() {
        let known =
            ["standby", "manage", "enable", "true", "web", "maintenance-mode", "fencing-timeout"];
        for (typed, wanted) in [
            ("ture", Some("true")),
            ("wbe", Some("web")),
            ("standbye", Some("standby")),
            ("maintenance", Some("maintenance-mode")),
            ("mode", Some("maintenance-mode")),
            ("Fencing-Timout", Some("fencing-timeout")),
            ("unstandby", None),
            ("unmanage", None),
            ("disable", None),
            ("x", None),
            ("", None),
            ("reboot", None),
        ] {
            assert_eq!(nearest(typed, known), wanted, "{typed}");
        }
        assert_eq!(nearest(&"a".repeat(1 << 20), known), None);
        assert_eq!(nearest("mode", ["maintenance-mode", "other-mode"]), None);
        assert_eq!(nearest("mode", ["a-mode", "a-mode"]), Some("a-mode"));
    }

    #[test]
    fn names_of_agents_are_not_typing_errors() {
        let known = ["clone-max", "failure-timeout", "priority", "standby"];
        for (word, wanted) in [
            ("clone_max", Some("clone-max")),
            ("failover-timeout", Some("failure-timeout")),
            ("Priority", Some("priority")),
            ("stanby", Some("standby")),
            ("hana_ha1_site", None),
            ("site", None),
            ("max", None),
            ("", None),
        ] {
            assert_eq!(misspelt(word, known, word.len() / 4), wanted, "{word}");
        }
    }
}
