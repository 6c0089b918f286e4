//! Pieces of sentences, and text that is safe to show.

use std::borrow::Cow;

/// Names in a sentence: `n1, n2 and n3`.
pub fn listed(names: &[String]) -> String {
    match names {
        [] => String::new(),
        [only] => only.clone(),
        [others @ .., last] => format!("{} and {last}", others.join(", ")),
    }
}

/// The same, but a long list ends with `and 7 more`.
pub fn some_of(names: &[String]) -> String {
    const MAX_NAMED: usize = 12;
    match names.split_at_checked(MAX_NAMED) {
        Some((named, others)) if others.len() > 1 => {
            format!("{} and {} more", named.join(", "), others.len())
        }
        _ => listed(names),
    }
}

/// `1 node`, `2 nodes`.
pub fn counted(count: usize, what: &str) -> String {
    format!("{count} {what}{}", if count == 1 { "" } else { "s" })
}

/// Whether XML allows a character.
pub fn is_in_xml(c: char) -> bool {
    matches!(c, '\t' | '\n' | '\r') || c >= ' ' && !matches!(c, '\u{FFFE}' | '\u{FFFF}')
}

/// Text for XML: characters that it does not allow are written out.
pub fn for_xml(text: &str) -> Cow<'_, str> {
    escaped(text, |c, _| !is_in_xml(c))
}

/// Text for a terminal: characters that it would obey are written out. Line breaks, tabs and colours stay.
pub fn for_terminal(text: &str) -> Cow<'_, str> {
    escaped(text, |c, rest| match c {
        '\n' | '\t' => false,
        '\r' => !rest.starts_with('\n'),
        '\x1b' => !is_colour(rest),
        c => is_obeyed(c),
    })
}

/// Text for one line of a log, in which no further line can be forged.
pub fn for_log(text: &str) -> Cow<'_, str> {
    escaped(text, |c, _| is_obeyed(c))
}

/// Whether a character moves the cursor, begins a command, or changes the direction of the text.
fn is_obeyed(c: char) -> bool {
    c.is_control() || matches!(c, '\u{202A}'..='\u{202E}' | '\u{2066}'..='\u{2069}')
}

/// Whether the text after an escape character sets bold type or one of the basic colours, or ends them.
fn is_colour(text: &str) -> bool {
    matches!(text.as_bytes(), [b'[', b'0' | b'1', b'm', ..] | [b'[', b'3', b'1'..=b'6', b'm', ..])
}

/// Writes out the selected characters. `is_selected` also gets the text after each.
fn escaped(text: &str, is_selected: impl Fn(char, &str) -> bool) -> Cow<'_, str> {
    let selected =
        text.char_indices().filter(|(at, c)| is_selected(*c, &text[at + c.len_utf8()..]));
    let (mut clean, mut done) = (String::new(), 0);
    for (at, c) in selected {
        clean += &text[done..at];
        clean.extend(c.escape_default());
        done = at + c.len_utf8();
    }
    if done == 0 { Cow::Borrowed(text) } else { Cow::Owned(clean + &text[done..]) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_character_is_left_that_a_terminal_or_a_log_would_obey() {
        for c in ('\0'..='\u{2100}').filter(|c| is_obeyed(*c)) {
            let text = format!("ä{c}[2J");
            assert!(!for_log(&text).contains(c), "{c:?}");
            assert_eq!(for_terminal(&text).contains(c), matches!(c, '\n' | '\t'), "{c:?}");
        }
        assert_eq!(
            for_terminal("bad \x1b]0;TITLE\x07\x1b[8m"),
            r"bad \u{1b}]0;TITLE\u{7}\u{1b}[8m"
        );
        let plain = "\x1b[1m\x1b[31mERROR\x1b[0m Zürich →\r\n";
        assert_eq!(for_terminal(plain), plain);
    }
}
