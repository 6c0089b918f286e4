//! Finds names of nodes, fence devices and capacities that do not exist.

use std::collections::BTreeSet;

use super::{configured, of_owner, owner};
use crate::base::spelling::nearest;
use crate::base::value;
use crate::cib::diagnostic::{Diagnostic, Severity};
use crate::cib::parse::{Document, ElementId, names};
use crate::plan::Cluster;
use crate::plan::config::{NodeKind, PlacementStrategy};

/// Suggestions are only sought among up to this many names, because each one is compared.
const COMPARED: usize = 256;

pub(super) fn find(cib: &Document, cluster: &Cluster) -> Vec<Diagnostic> {
    let mut found = devices(cib, cluster);
    // A configuration without members is written before they join.
    if cluster.state.nodes.iter().any(|node| node.kind == NodeKind::Cluster) {
        found.extend(nodes(cib, cluster));
        found.extend(capacities(cib, cluster));
    }
    found
}

fn nodes(cib: &Document, cluster: &Cluster) -> Vec<Diagnostic> {
    let all: BTreeSet<&str> = cluster.state.nodes.iter().map(|node| node.name.as_str()).collect();
    let known: BTreeSet<String> = all.iter().map(|name| name.to_ascii_lowercase()).collect();
    let id = |element| cib.id(element).unwrap_or_default();
    let mut found = Vec::new();
    let mut check = |element: ElementId, node: &str, what: &dyn Fn() -> String| {
        if !known.contains(&node.to_ascii_lowercase()) {
            let message = format!("{} there is no node '{node}'{}", what(), meant(node, &all));
            found.push(Diagnostic::warning(element, message));
        }
    };
    for (name, attribute, word) in [
        (names::RSC_LOCATION, "node", "location"),
        (names::FENCING_LEVEL, "target", "fencing level"),
    ] {
        for element in configured(cib, name) {
            let what = || format!("{word} '{}' has no effect, because", id(element));
            cib.attr(element, attribute).inspect(|node| check(element, node, &what));
        }
    }
    for expression in configured(cib, names::EXPRESSION) {
        let what = || format!("expression '{}' is the same for all nodes, because", id(expression));
        compared_node(cib, expression).inspect(|node| check(expression, node, &what));
    }
    for pair in configured(cib, names::NVPAIR) {
        let name = cib.attr_by(pair, names::NAME).unwrap_or_default();
        let what = || format!("'{name}'{} has an entry without effect:", of_owner(cib, pair));
        let value = cib.attr_by(pair, names::VALUE).unwrap_or_default();
        targets(name, value).into_iter().for_each(|node| check(pair, node, &what));
    }
    found
}

/// The name that an expression compares with that of a node, unless it comes from a resource.
fn compared_node(cib: &Document, expression: ElementId) -> Option<&str> {
    let attr = |name| cib.attr(expression, name);
    let is_literal = attr("value-source").is_none_or(|source| source == "literal");
    let is_equality = matches!(attr("operation"), Some("eq" | "ne"));
    let value = attr("value").filter(|value| !value.contains('%'));
    value.filter(|_| attr("attribute") == Some("#uname") && is_literal && is_equality)
}

/// The nodes in a parameter of a fence device.
fn targets<'v>(parameter: &str, value: &'v str) -> Vec<&'v str> {
    let entries = |separators: &'static str| {
        let entries = value.split(move |c: char| c.is_whitespace() || separators.contains(c));
        entries.filter(|entry| !entry.is_empty())
    };
    match parameter {
        "pcmk_host_list" => entries(",;").collect(),
        // With an escaped blank, a word may be the rest of a plug's name.
        "pcmk_host_map" if !value.contains('\\') => {
            entries(";").filter_map(|entry| Some(entry.split_once([':', '='])?.0)).collect()
        }
        _ => Vec::new(),
    }
}

fn devices(cib: &Document, cluster: &Cluster) -> Vec<Diagnostic> {
    let devices = cluster.state.resources.iter().filter(|resource| resource.fence_device);
    let known: BTreeSet<&str> = devices.map(|device| device.config_id.as_str()).collect();
    let mut found = Vec::new();
    for level in configured(cib, names::FENCING_LEVEL) {
        let named = cib.attr(level, "devices").unwrap_or_default().split(',').map(str::trim);
        // The device `watchdog` needs no resource.
        for name in named.filter(|name| !known.contains(name) && *name != "watchdog") {
            let message = format!(
                "fencing level '{}' cannot succeed, because there is no fence device '{name}'{}",
                cib.id(level).unwrap_or_default(),
                meant(name, &known)
            );
            found.push(Diagnostic::warning(level, message));
        }
    }
    found
}

fn capacities(cib: &Document, cluster: &Cluster) -> Vec<Diagnostic> {
    let of_nodes = cluster.state.nodes.iter().flat_map(|node| &node.utilization);
    let known: BTreeSet<&str> = of_nodes.map(|(name, _)| name.as_str()).collect();
    let pairs = configured(cib, names::UTILIZATION).flat_map(|set| cib.children(set));
    let mut needs = pairs.filter_map(|pair| {
        let [name, amount] = cib.attrs_of(pair, [names::NAME, names::VALUE]);
        let is_need = !cib.is(owner(cib, pair)?, names::NODE) && value::integer(amount?)? > 0;
        is_need.then_some((pair, name?))
    });
    if cluster.config.options.placement_strategy == PlacementStrategy::Default {
        // Only a notice: some agents set the utilization by themselves.
        let message =
            "the utilization of resources has no effect while placement-strategy is default";
        let first = needs.next().map(|(pair, _)| Diagnostic::warning(pair, message));
        return Vec::from_iter(first.map(|one| Diagnostic { severity: Severity::Notice, ..one }));
    }
    let unknown = needs.filter(|(_, name)| !known.contains(name)).map(|(pair, name)| {
        let message = format!(
            "the utilization{} fits nowhere, because no node has a capacity '{name}'{}",
            of_owner(cib, pair),
            meant(name, &known)
        );
        Diagnostic::warning(pair, message)
    });
    unknown.collect()
}

fn meant(name: &str, known: &BTreeSet<&str>) -> String {
    let near = nearest(name, known.iter().copied().take(COMPARED));
    near.map_or_else(String::new, |near| format!(": did you mean '{near}'?"))
}
