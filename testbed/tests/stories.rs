//! Tests that the stories can be parsed. Playing them needs hosts, so mistakes should be found
//! earlier.

use std::path::{Path, PathBuf};

use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Input, plan};

fn stories() -> Vec<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("stories");
    let entries = std::fs::read_dir(folder).expect("the stories");
    let folders = entries.map(|entry| entry.expect("an entry").path());
    let mut folders: Vec<_> = folders.filter(|path| path.is_dir()).collect();
    folders.sort();
    folders
}

fn text(story: &Path, name: &str) -> String {
    let path = story.join(name);
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// The titles that the player gives the steps. Steps that it does not wait for are one with the
/// next.
fn titles(steps: &str) -> Vec<String> {
    let lines = steps.lines().map(|line| line.split('#').next().unwrap_or_default());
    let before = ["hosts", "feeds", "remote", "guest", "secret", "quorum"];
    let mut titles = vec!["start".to_owned()];
    let mut goes_on = false;
    for line in lines {
        let words: Vec<_> = line.split_whitespace().collect();
        let Some(first) = words.first().filter(|first| !before.contains(first)) else {
            continue;
        };
        assert!(first.chars().all(|c| c.is_ascii_lowercase() || c == '-'), "{line}");
        match titles.last_mut().filter(|_| goes_on) {
            Some(title) => *title = format!("{title} {}", words.join(" ")),
            None => titles.push(words.join(" ")),
        }
        goes_on = words.last() == Some(&"&");
    }
    titles.push("end".to_owned());
    titles
}

#[test]
fn each_has_a_configuration_that_can_be_planned_for() {
    let stories = stories();
    assert!(!stories.is_empty());
    for story in stories {
        let cib = text(&story, "cib.xml");
        let cib = Document::parse(cib.as_bytes(), &Limits::default());
        let cib = cib.unwrap_or_else(|error| panic!("{}: {error}", story.display()));
        let now = Timestamp::utc(1_700_000_000);
        let planned = plan(&Input { cib: &cib, now });
        assert!(planned.is_ok(), "{}: {:?}", story.display(), planned.err());
    }
}

#[test]
fn what_is_expected_is_of_the_steps() {
    for story in stories() {
        let expected = text(&story, "expected");
        let expected: Vec<_> = expected.lines().filter(|line| !line.is_empty()).collect();
        let told = expected.iter().filter_map(|line| line.strip_prefix("== "));
        let told: Vec<_> = told.collect();
        assert_eq!(told, titles(&text(&story, "steps")), "{}", story.display());
        for line in expected {
            let is_known = ["== ", "= ", "    ", "#"].iter().any(|start| line.starts_with(start));
            assert!(is_known || line.contains(" -> "), "{}: {line}", story.display());
        }
    }
}
