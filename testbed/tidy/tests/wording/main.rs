//! Checks the language rules of CONTRIBUTING.md, as far as a program can.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Phrases, each with a plainer replacement.
const PHRASES: &str = include_str!("phrases.txt");

/// Words that may follow "is no"; all others read better as "is not a …".
const AFTER_IS_NO: [&str; 21] = [
    "longer",
    "older",
    "later",
    "larger",
    "better",
    "worse",
    "good",
    "more",
    "such",
    "way",
    "need",
    "other",
    "different",
    "quorum",
    "leader",
    "room",
    "point",
    "answer",
    "connection",
    "reason",
    "problem",
];

fn root() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."))
}

/// Source files and pages that git knows; none in a package without git.
fn texts() -> Vec<PathBuf> {
    let listed = Command::new("git").arg("-C").arg(root()).args(["ls-files", "-z"]).output();
    let Ok(listed) = listed else { return Vec::new() };
    let names = String::from_utf8_lossy(&listed.stdout).into_owned();
    let is_ours = |name: &&str| {
        let kind = name.rsplit('.').next().unwrap_or_default();
        ["rs", "md", "py", "pyi", "h"].contains(&kind) && !name.contains("testdata")
    };
    names.split('\0').filter(is_ours).map(PathBuf::from).collect()
}

/// The text of a line that people read: in code, comments and strings with several words.
fn readable(path: &Path, line: &str) -> String {
    if path.extension().is_some_and(|kind| kind == "md") {
        return line.to_lowercase();
    }
    let trimmed = line.trim_start();
    if ["//", "#", "*", "\""].iter().any(|begin| trimmed.starts_with(begin)) {
        return line.to_lowercase();
    }
    let (mut text, mut quoted) = (String::new(), false);
    for part in line.split('"') {
        if quoted && part.contains(' ') {
            text += part;
        }
        text.push(' ');
        quoted = !quoted;
    }
    if let Some((_, comment)) = line.split_once("// ") {
        text += comment;
    }
    text.to_lowercase()
}

/// Whether a phrase occurs as whole words.
fn contains_words(text: &str, phrase: &str) -> bool {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    text.match_indices(phrase).any(|(at, _)| {
        !text[..at].ends_with(is_word) && !text[at + phrase.len()..].starts_with(is_word)
    })
}

fn complaints(path: &Path, line: &str) -> Vec<String> {
    let text = readable(path, line);
    // The account with this name.
    let text = text.replace("user nobody", "").replace("'nobody'", "").replace("\"nobody\"", "");
    let phrases = PHRASES.lines().filter_map(|line| line.split_once(" | "));
    let phrases = phrases.filter(|(phrase, _)| contains_words(&text, phrase));
    let mut found: Vec<String> =
        phrases.map(|(phrase, better)| format!("'{phrase}': write {better}")).collect();
    for (at, phrase) in text.match_indices("is no ") {
        let next = text[at + phrase.len()..].split(|c: char| !c.is_alphanumeric()).next();
        let next = next.unwrap_or_default();
        let before = text[..at].trim_end();
        if !before.ends_with("there") && !next.is_empty() && !AFTER_IS_NO.contains(&next) {
            found.push(format!("'is no {next}': write 'is not a {next}'"));
        }
    }
    found
}

#[test]
fn texts_are_in_plain_english() {
    let mut all = Vec::new();
    for path in texts() {
        let text = fs::read_to_string(root().join(&path)).unwrap_or_default();
        let mut in_heading = true;
        for (number, line) in text.lines().enumerate() {
            let is_heading = line.starts_with("//!");
            if in_heading && is_heading && line.contains('?') {
                all.push(format!("{}:{}: a question as heading", path.display(), number + 1));
            }
            // The first paragraph is the heading.
            in_heading &= !is_heading || line.trim() != "//!";
            for complaint in complaints(&path, line) {
                all.push(format!("{}:{}: {complaint}", path.display(), number + 1));
            }
        }
    }
    assert!(all.is_empty(), "{} texts read badly:\n{}", all.len(), all.join("\n"));
}

#[test]
fn pages_wrap_at_120_columns() {
    let mut long = Vec::new();
    for path in texts().iter().filter(|path| path.extension().is_some_and(|kind| kind == "md")) {
        let text = fs::read_to_string(root().join(path)).unwrap_or_default();
        let mut in_code = false;
        for (number, line) in (1..).zip(text.lines()) {
            in_code ^= line.trim_start().starts_with("```");
            let can_wrap = !in_code && !line.trim_start().starts_with(['|', '!']);
            if can_wrap && line.chars().count() > 120 {
                long.push(format!("{}:{number}", path.display()));
            }
        }
    }
    assert!(long.is_empty(), "these lines are too long:\n{}", long.join("\n"));
}

#[test]
fn bad_texts_are_found_and_good_ones_are_not() {
    let rust = |line: &str| complaints(Path::new("a.rs"), line).len();
    let phrases = PHRASES.lines().filter_map(|line| line.split_once(" | "));
    for (phrase, _) in phrases {
        assert_eq!(rust(&format!("    /// We know {phrase} there.")), 1);
        assert_eq!(rust(&format!("let {phrase} = 1;")), 0, "code is not text");
    }
    assert_eq!(rust(&format!("let text = format!(\"it {} controller\");", "is no")), 1);
    assert_eq!(rust("    // There is no leader, and it is no longer online."), 0);
}
