//! Preserves what a replacement for the configuration does not mention.
//!
//! Files from elsewhere often lack nodes or their attributes, such as standby, maintenance, and
//! those that rules and agents read. Agents also keep options of their own among the cluster's. A
//! new file should not delete these.

use std::collections::BTreeSet;

use lockstep_engine::config::option_names;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;

use super::nvpairs::{self, Search};
use super::{option, section_or_new};

/// Maximum number of characters of a value in a message.
const LONGEST: usize = 60;

/// Copies these parts from the old configuration. Returns descriptions of them.
pub fn keep(old: &Document, new: &mut Document) -> Vec<String> {
    let mut kept = Vec::new();
    for node in places::nodes(old) {
        let Some(name) = old.attr(node, "uname") else {
            continue;
        };
        let attributes = pairs(old, node);
        if attributes.is_empty() || places::node(new, name).is_some() {
            continue;
        }
        let nodes = section_or_new(new, "nodes");
        let id = free_id(new, old.id(node).unwrap_or_default());
        let copy = new.copy_from(old, node, nodes);
        new.set_attr(copy, "id", &id);
        kept.push(format!("{name}: {}", attributes.join(", ")));
    }
    let known: BTreeSet<&str> = option_names().collect();
    let set: BTreeSet<String> =
        option::all(new).into_iter().map(|(name, _)| name.to_owned()).collect();
    for sets in places::option_sets(old) {
        for pair in nvpairs::in_set(old, sets) {
            let Some((name, value)) = nvpairs::name_and_value(old, pair) else {
                continue;
            };
            if known.contains(name) || set.contains(name) {
                continue;
            }
            let options = section_or_new(new, "crm_config");
            let id = old.id(sets).unwrap_or("agents");
            let sets = places::child_with_or_new(new, options, "cluster_property_set", ("id", id));
            new.copy_from(old, pair, sets);
            kept.push(format!("option {}", worded(name, value)));
        }
    }
    kept
}

/// Describes node attributes and agents' options that the old configuration has and the new one
/// lacks.
pub fn dropped(old: &Document, new: &Document) -> Vec<String> {
    let mut dropped = Vec::new();
    for node in places::nodes(old) {
        let name = old.attr(node, "uname").unwrap_or_default();
        let left = places::node(new, name).map_or_else(Vec::new, |node| named(new, node));
        let is_left = |name: &str| left.iter().any(|(known, _)| *known == name);
        let mut gone = named(old, node);
        gone.retain(|(name, _)| !is_left(name));
        if !gone.is_empty() {
            dropped.push(format!("{name}: {}", said(&gone).join(", ")));
        }
    }
    let known: BTreeSet<&str> = option_names().collect();
    let left = option::all(new);
    let is_left = |name: &str| left.iter().any(|(known, _)| *known == name);
    let gone = option::all(old).into_iter();
    let gone = gone.filter(|(name, _)| !known.contains(name) && !is_left(name));
    dropped.extend(gone.map(|(name, value)| format!("option {}", worded(name, value))));
    dropped
}

fn pairs(cib: &Document, node: ElementId) -> Vec<String> {
    said(&named(cib, node))
}

fn said(pairs: &[(&str, &str)]) -> Vec<String> {
    let pairs = pairs.iter();
    pairs.map(|(name, value)| worded(name, value)).collect()
}

/// A name with its value. Long values are cut, because agents keep whole files in attributes.
fn worded(name: &str, value: &str) -> String {
    match value.char_indices().nth(LONGEST) {
        Some((end, _)) => format!("{name}={}…", &value[..end]),
        None => format!("{name}={value}"),
    }
}

/// The name-value pairs below an element.
fn named(cib: &Document, node: ElementId) -> Vec<(&str, &str)> {
    let pairs = Search::default().find(cib, node).into_iter();
    pairs.filter_map(|pair| nvpairs::name_and_value(cib, pair)).collect()
}

/// The given id, or a number that no node uses.
fn free_id(cib: &Document, id: &str) -> String {
    let taken: BTreeSet<&str> = places::nodes(cib).filter_map(|node| cib.id(node)).collect();
    if !id.is_empty() && !taken.contains(id) {
        return id.to_owned();
    }
    let numbers = taken.iter().filter_map(|id| id.parse::<u64>().ok());
    (numbers.max().unwrap_or(0) + 1).to_string()
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    fn document(text: &str) -> Document {
        Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML")
    }

    const OLD: &str = r#"<cib><configuration><crm_config><cluster_property_set id="SAPHanaSR"><nvpair id="h"
        name="hana_ha1_glob" value="SOK"/><nvpair id="d" name="cluster-delay" value="1s"/></cluster_property_set>
        </crm_config><nodes><node id="1" uname="n1"/><node id="2" uname="n2"><instance_attributes id="a"><nvpair id="s"
        name="standby" value="on"/></instance_attributes></node></nodes></configuration></cib>"#;

    #[test]
    fn attributes_of_nodes_and_options_of_agents_survive_a_file_without_them() {
        let old = document(OLD);
        let mut new = document(
            r#"<cib><configuration><crm_config/><nodes><node id="2" uname="n1"/></nodes></configuration></cib>"#,
        );
        assert_eq!(keep(&old, &mut new), ["n2: standby=on", "option hana_ha1_glob=SOK"]);
        let n2 = places::node(&new, "n2").expect("it was kept");
        assert_eq!(new.id(n2), Some("3"));
        assert_eq!(option::all(&new), [("hana_ha1_glob", "SOK")]);
        assert_eq!(keep(&old, &mut new), [""; 0]);
    }

    #[test]
    fn what_a_file_speaks_of_is_taken_as_it_says() {
        let mut new = document(
            r#"<cib><configuration><crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
            </configuration></cib>"#,
        );
        assert_eq!(keep(&document(OLD), &mut new), ["option hana_ha1_glob=SOK"]);
        assert_eq!(dropped(&document(OLD), &new), ["n2: standby=on"]);
    }

    #[test]
    fn of_a_long_value_the_beginning_is_told() {
        let old =
            document(&OLD.replace("value=\"on\"", &format!("value=\"{}\"", "ü".repeat(30_000))));
        let new = document("<cib><configuration><crm_config/><nodes/></configuration></cib>");
        let told = format!("n2: standby={}…", "ü".repeat(LONGEST));
        assert_eq!(dropped(&old, &new), [told, "option hana_ha1_glob=SOK".to_owned()]);
    }
}
