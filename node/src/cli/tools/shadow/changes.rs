//! Writes the changes of a patch for people, as Pacemaker does.

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::patch;

/// A line for each change, after the versions.
pub(super) fn text(diff: &Document) -> String {
    let version = |counters: Option<[u64; 3]>| {
        counters.unwrap_or_default().map(|counter| counter.to_string()).join(".")
    };
    let (from, to) = (version(patch::source(diff)), version(patch::target(diff)));
    let mut text = if from == to {
        format!("Local-only Change: {to}\n")
    } else {
        format!("Diff: --- {from} 2\nDiff: +++ {to} (no digest)\n")
    };
    for change in diff.children_named(diff.root(), "change") {
        text += &line(diff, change);
    }
    text
}

fn line(diff: &Document, change: ElementId) -> String {
    let attr = |name| diff.attr(change, name).unwrap_or_default();
    let (path, position) = (attr("path"), diff.attr(change, "position"));
    match attr("operation") {
        "create" => {
            let mut xml = String::new();
            for new in diff.nodes(change) {
                diff.write_xml(new, &mut xml);
            }
            let prefix = format!("++ {path}:  ");
            let further = format!("\n++{}", " ".repeat(prefix.len() - 2));
            format!("{prefix}{}\n", xml.trim_end().replace('\n', &further))
        }
        "move" => format!("+~ {path} moved to offset {}\n", position.unwrap_or_default()),
        "delete" => match position {
            Some(position) => format!("-- {path} ({position})\n"),
            None => format!("-- {path}\n"),
        },
        _ => {
            let list = diff.child(change, "change-list");
            let all = list.into_iter().flat_map(|list| diff.children(list));
            let (mut set, mut unset) = (Vec::new(), Vec::new());
            for one in all {
                let name = diff.attr(one, "name").unwrap_or_default();
                match diff.attr(one, "value") {
                    Some(value) => set.push(format!("@{name}={value}")),
                    None => unset.push(format!("@{name}")),
                }
            }
            let told = |sign: &str, names: &[String]| {
                if names.is_empty() {
                    String::new()
                } else {
                    format!("{sign} {path}:  {}\n", names.join(", "))
                }
            };
            told("+ ", &set) + &told("--", &unset)
        }
    }
}
