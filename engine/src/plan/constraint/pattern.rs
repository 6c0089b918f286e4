//! Matches resource names against `rsc-pattern`.
//!
//! Patterns are POSIX extended regular expressions. They are translated for the `regex` crate,
//! which treats backslashes in brackets and repeated operators differently. POSIX prefers the
//! longest match, this crate the first alternative. That can only change which text a group
//! captures.

use regex::Regex;

/// A compiled pattern.
pub(super) struct Pattern {
    regex: Regex,
    inverted: bool,
}

/// Byte ranges of the whole match and of each group; `None` for groups that did not match.
pub(super) type Groups = Vec<Option<(usize, usize)>>;

/// How a name matches a pattern.
pub(super) enum Match {
    /// The name matches, with these groups.
    Direct(Groups),
    /// The pattern is inverted, and the name does not match it.
    Inverted,
}

impl Pattern {
    /// Compiles a pattern; a leading `!` inverts it. `None` if it is invalid.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (inverted, text) = match text.strip_prefix('!') {
            Some(rest) => (true, rest),
            None => (false, text),
        };
        let regex = Regex::new(&translate(text)?).ok()?;
        Some(Self { regex, inverted })
    }

    pub(super) fn matches(&self, name: &str) -> Option<Match> {
        match (self.regex.captures(name), self.inverted) {
            (Some(found), false) => {
                let range = |group: Option<regex::Match<'_>>| Some((group?.start(), group?.end()));
                Some(Match::Direct(found.iter().map(range).collect()))
            }
            (None, true) => Some(Match::Inverted),
            _ => None,
        }
    }
}

/// Whether a location constraint with this `rsc-pattern` applies to a resource of this name.
#[must_use]
pub fn matches_pattern(pattern: &str, name: &str) -> bool {
    Pattern::parse(pattern).is_some_and(|pattern| pattern.matches(name).is_some())
}

/// Translates a POSIX extended pattern. `None` if it is incomplete or not supported.
fn translate(pattern: &str) -> Option<String> {
    let mut translated = String::with_capacity(pattern.len() + 8);
    let mut rest = pattern.chars().peekable();
    let mut open_groups = 0_u32;
    while let Some(c) = rest.next() {
        match c {
            '[' => bracket(&mut rest, &mut translated)?,
            '\\' => escape(rest.next()?, &mut translated),
            '{' if rest.peek() == Some(&',') => translated.push_str("{0"),
            // A brace that does not begin a repetition is a literal.
            '{' if !rest.peek().is_some_and(char::is_ascii_digit) => translated.push_str("\\{"),
            '.' => translated.push_str("(?s:.)"),
            '(' => {
                translated.push('(');
                open_groups += 1;
                // `(?` is invalid in POSIX, but begins an extension in the `regex` crate.
                if rest.peek() == Some(&'?') {
                    return None;
                }
            }
            ')' if open_groups == 0 => translated.push_str("\\)"),
            ')' => {
                translated.push(')');
                open_groups -= 1;
            }
            '*' | '+' | '?' => {
                translated.push(c);
                // POSIX allows repeated operators. In the `regex` crate, `*?` would be lazy.
                while rest.next_if(|next| matches!(next, '*' | '+' | '?')).is_some() {
                    translated.pop();
                    translated.push('*');
                }
            }
            _ => translated.push(c),
        }
    }
    Some(translated)
}

/// Translates the character after a backslash. Supports the classes and anchors of glibc.
fn escape(c: char, translated: &mut String) {
    match c {
        'w' => translated.push_str("[A-Za-z0-9_]"),
        'W' => translated.push_str("[^A-Za-z0-9_]"),
        's' => translated.push_str("[ \\t\\n\\r\\x0B\\x0C]"),
        'S' => translated.push_str("[^ \\t\\n\\r\\x0B\\x0C]"),
        '<' => translated.push_str("(?-u:\\b{start})"),
        '>' => translated.push_str("(?-u:\\b{end})"),
        'b' => translated.push_str("(?-u:\\b)"),
        'B' => translated.push_str("(?-u:\\B)"),
        '`' => translated.push_str("\\A"),
        '\'' => translated.push_str("\\z"),
        c => translated.push_str(&regex::escape(c.encode_utf8(&mut [0; 4]))),
    }
}

/// Translates a bracket expression after its `[`.
fn bracket(
    rest: &mut std::iter::Peekable<std::str::Chars<'_>>,
    translated: &mut String,
) -> Option<()> {
    translated.push('[');
    if rest.next_if_eq(&'^').is_some() {
        translated.push('^');
    }
    let mut first = true;
    loop {
        let c = rest.next()?;
        match c {
            ']' if !first => break,
            '[' if rest.peek() == Some(&':') => {
                translated.push('[');
                loop {
                    let c = rest.next()?;
                    translated.push(c);
                    if c == ']' {
                        break;
                    }
                }
            }
            // `[=a=]` and `[.a.]` stand for the character itself.
            '[' if rest.peek().is_some_and(|next| matches!(next, '=' | '.')) => {
                let kind = rest.next()?;
                let c = rest.next()?;
                if (rest.next()?, rest.next()?) != (kind, ']') {
                    return None;
                }
                translated.push_str(&regex::escape(c.encode_utf8(&mut [0; 4])));
            }
            '-' => translated.push('-'),
            c if c.is_ascii_punctuation() => {
                translated.push('\\');
                translated.push(c);
            }
            c => translated.push(c),
        }
        first = false;
    }
    translated.push(']');
    Some(())
}
