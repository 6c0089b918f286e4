//! Checks the calls between methods of `Cluster`, which no `use` shows.

use std::collections::BTreeMap;
use std::fs;

use super::circles::{Graph, in_circles};
use super::{files, is_of_tests, is_upwards, module_of, root};

#[test]
fn the_methods_of_the_cluster_call_each_other_in_one_direction() {
    let sources = root().join("node/model/src");
    let mut texts = Vec::new();
    for file in files(&sources, "rs") {
        let module = module_of(file.strip_prefix(&sources).expect("a source"));
        if !module.iter().any(|name| is_of_tests(name)) {
            texts.push((module.join("/"), fs::read_to_string(&file).expect("a source")));
        }
    }
    let graph = graph(&texts);
    assert!(
        graph["cluster/decide/commands"].contains("cluster/decide/results"),
        "the calls are no longer found"
    );
    for (caller, called) in &graph {
        let later = called.iter().find(|it| is_upwards(caller, it));
        assert_eq!(later, None, "{caller} calls into a later folder");
    }
    let found = in_circles(&graph);
    assert!(found.is_empty(), "move what these share below them:\n{}\n", found.join("\n"));
}

#[test]
fn a_circle_of_calls_is_found() {
    let found = |call: &str| {
        let text = |name, body| format!("impl Cluster {{\n    fn {name}(&self) {{ {body} }}\n}}\n");
        let texts = [("a", text("one", "self.two()")), ("b", text("two", call))];
        in_circles(&graph(&texts.map(|(module, text)| (module.to_owned(), text))))
    };
    assert_eq!(found("self\n        .one()"), ["a", "b"]);
    assert_eq!(found("self.nodes.one()"), [""; 0]);
}

/// For each module, the other ones whose methods of `Cluster` its own call.
fn graph(texts: &[(String, String)]) -> Graph {
    let blocks = texts.iter().flat_map(|(module, text)| {
        let blocks = text.split("impl Cluster {").skip(1);
        blocks.map(move |rest| (module, rest.split_once("\n}").map_or(rest, |(block, _)| block)))
    });
    let mut homes = BTreeMap::new();
    for (module, block) in blocks.clone() {
        homes.extend(names_after("fn ", block).map(|name| (name, module)));
    }
    let mut graph = Graph::new();
    for (module, block) in blocks {
        let joined = String::from_iter(block.split_whitespace());
        let called = names_after("self.", &joined).filter_map(|name| homes.get(name).copied());
        graph.entry(module.clone()).or_default().extend(called.filter(|it| *it != module).cloned());
    }
    graph
}

/// The names of the functions that follow a prefix.
fn names_after<'t>(prefix: &'t str, text: &'t str) -> impl Iterator<Item = &'t str> {
    text.split(prefix).skip(1).filter_map(|rest| Some(rest.split_once(['(', '<'])?.0))
}
