//! Checks that no modules of the command line use each other in a circle, at any depth.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use super::{files, is_of_tests, module_of, root, uses};

/// For each module, the siblings that it or one of its children uses.
pub(super) type Graph = BTreeMap<String, BTreeSet<String>>;

#[test]
fn the_command_line_has_no_circle() {
    let sources = root().join("node/src");
    let mut texts = Vec::new();
    for file in files(&sources, "rs") {
        let module = module_of(file.strip_prefix(&sources).expect("a source"));
        if !module.iter().any(|name| is_of_tests(name)) {
            texts.push((module, fs::read_to_string(&file).expect("a source can be read")));
        }
    }
    let found = in_circles(&graph(&texts));
    assert!(found.is_empty(), "move what these share below them:\n{}\n", found.join("\n"));
}

#[test]
fn a_circle_is_found_through_children_and_third_modules() {
    let found = |last: &str| {
        let texts = [("a/inner", "use crate::b::B;"), ("b", "use super::c;"), ("c", last)];
        let module = |path: &str| path.split('/').map(str::to_owned).collect();
        in_circles(&graph(&texts.map(|(path, text)| (module(path), text.to_owned()))))
    };
    assert_eq!(found("fn f() { crate::a::inner::g() }"), ["a", "b", "c"]);
    assert_eq!(found("use crate::d;"), [""; 0]);
}

fn graph(texts: &[(Vec<String>, String)]) -> Graph {
    let mut graph = Graph::new();
    for (module, text) in texts {
        for used in uses::of(text, module) {
            if let Some(fork) = module.iter().zip(&used.path).position(|(own, other)| own != other)
            {
                let siblings = graph.entry(module[..=fork].join("/")).or_default();
                siblings.insert(used.path[..=fork].join("/"));
            }
        }
    }
    graph
}

/// The modules that lead back to themselves.
pub(super) fn in_circles(graph: &Graph) -> Vec<String> {
    let leads_back = |start: &&String| {
        let (mut seen, mut next) = (BTreeSet::new(), vec![*start]);
        while let Some(module) = next.pop() {
            next.extend(graph.get(module).into_iter().flatten().filter(|used| seen.insert(*used)));
        }
        seen.contains(start)
    };
    graph.keys().filter(leads_back).cloned().collect()
}
