//! Checks the links and contents of the documentation.

use std::fs;
use std::path::{Path, PathBuf};

use super::{files, root};

fn pages() -> Vec<PathBuf> {
    let mut pages = files(&root().join("docs"), "md");
    pages.extend(["README.md", "ARCHITECTURE.md"].map(|page| root().join(page)));
    pages
}

/// The lines of a page with their numbers, without what is quoted from a terminal or a file.
fn prose(page: &Path) -> Vec<(usize, String)> {
    let text = fs::read_to_string(page).unwrap_or_else(|error| panic!("{page:?}: {error}"));
    let mut quoted = false;
    let mut lines = Vec::new();
    for (number, line) in text.lines().enumerate() {
        if line.trim_start().starts_with("```") {
            quoted = !quoted;
        } else if !quoted {
            lines.push((number + 1, line.to_owned()));
        }
    }
    lines
}

/// The anchor of a heading: the part behind `#` in links to it.
fn anchor(heading: &str) -> String {
    let title = heading.trim_start_matches('#').trim().to_lowercase();
    let kept = title.chars().filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
    kept.map(|c| if c == ' ' { '-' } else { c }).collect()
}

#[test]
fn every_link_leads_somewhere() {
    let mut dead = Vec::new();
    for page in pages() {
        for (number, line) in prose(&page) {
            for link in line.split("](").skip(1) {
                let link = link.split(')').next().unwrap_or_default();
                if link.contains("://") || link.starts_with("mailto:") {
                    continue;
                }
                let (path, heading) = link.split_once('#').unwrap_or((link, ""));
                let target = match path {
                    "" => page.clone(),
                    path => page.with_file_name("").join(path),
                };
                let is_there = target.exists()
                    && (heading.is_empty()
                        || prose(&target)
                            .iter()
                            .any(|(_, line)| line.starts_with('#') && anchor(line) == heading));
                if !is_there {
                    dead.push(format!("{}:{number}: {link}", page.display()));
                }
            }
        }
    }
    assert!(dead.is_empty(), "these lead nowhere:\n{}", dead.join("\n"));
}

/// Pages name source files by the end of their path.
#[test]
fn every_named_source_file_exists() {
    let folders = ["engine", "consensus", "node", "testbed", "fuzz/src", "fuzz/fuzz_targets"];
    let sources =
        Vec::from_iter(folders.iter().flat_map(|folder| files(&root().join(folder), "rs")));
    let mut gone = Vec::new();
    for page in pages() {
        for (number, line) in prose(&page) {
            let is_path = |text: &&str| {
                text.chars().all(|c| c.is_ascii_lowercase() || "_/.0123456789".contains(c))
            };
            let named = line.split('`').filter(|text| text.ends_with(".rs")).filter(is_path);
            for name in named.filter(|name| !sources.iter().any(|source| source.ends_with(name))) {
                gone.push(format!("{}:{number}: {name}", page.display()));
            }
        }
    }
    assert!(gone.is_empty(), "these files do not exist:\n{}", gone.join("\n"));
}

/// A page says what holds today; what held at some commit is in the history.
#[test]
fn no_page_names_a_commit() {
    // The name of a kind of key.
    let is_word = |word: &str| word == "ed25519";
    let is_commit = |word: &&str| {
        let digits = word.bytes().filter(u8::is_ascii_digit).count();
        let letters = word.bytes().filter(|c| matches!(c, b'a'..=b'f')).count();
        !is_word(word)
            && (7..=40).contains(&word.len())
            && digits + letters == word.len()
            && digits > 0
            && letters > 0
    };
    let mut named = Vec::new();
    for page in pages() {
        for (number, line) in prose(&page) {
            let mut words = line.split(|c: char| !c.is_alphanumeric() && c != '-');
            if let Some(commit) = words.find(is_commit) {
                named.push(format!("{}:{number}: {commit}", page.display()));
            }
        }
    }
    assert!(named.is_empty(), "say what holds today instead:\n{}", named.join("\n"));
}
