//! Checks that `docs/internals/protocol.md` names each message between controllers and executors.

use std::fs;
use std::path::Path;

/// The text of every source file below a folder, in one.
fn sources(folder: &Path) -> String {
    let mut text = String::new();
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            text += &sources(&path);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            text += &fs::read_to_string(&path).unwrap();
        }
    }
    text
}

/// The names of an enum's variants.
fn variants<'a>(code: &'a str, name: &str) -> Vec<&'a str> {
    let begin = format!(" enum {name} {{\n");
    let (_, body) = code.split_once(&begin).unwrap_or_else(|| {
        panic!("there is no enum {name} any more: name the one that has its messages now")
    });
    let (body, _) = body.split_once("\n}").unwrap();
    let lines = body.lines().filter_map(|line| line.strip_prefix("    "));
    lines
        .filter(|line| line.starts_with(char::is_uppercase))
        .filter_map(|line| line.split([' ', '(', ',']).next())
        .collect()
}

#[test]
fn every_message_is_in_the_reference_of_the_protocol() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let page = fs::read_to_string(root.join("docs/internals/protocol.md")).unwrap();
    let code = sources(&root.join("node"));
    let enums = [
        "ToExecutor",
        "FromExecutor",
        "OrderRefusal",
        "ToController",
        "FromController",
        "PeerRequest",
    ];
    for name in enums {
        for message in variants(&code, name) {
            // Not a message, but what carries those to and from executors.
            if message == "Executor" {
                continue;
            }
            let is_told = [" ", "`"].iter().any(|end| page.contains(&format!("`{message}{end}")));
            assert!(
                is_told,
                "docs/internals/protocol.md does not say what {name}::{message} is for"
            );
        }
    }
}
