//! Differences between two configurations, in words.

use std::collections::BTreeMap;

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;

use crate::model::edit::{self, constrain};

/// Maximum number of differences in an answer; a new configuration may have thousands.
const MAX_SHOWN: usize = 100;

/// The elements that are described together with everything in them.
const WHOLES: [&str; 17] = [
    "primitive",
    "group",
    "clone",
    "master",
    "bundle",
    "template",
    "node",
    "rsc_location",
    "rsc_colocation",
    "rsc_order",
    "rsc_ticket",
    "fencing-level",
    "alert",
    "tag",
    "acl_role",
    "acl_target",
    "acl_group",
];

/// What distinguishes an element from the others of its document.
type Key<'d> = (&'d str, &'d str);

/// Everything that was added, changed or removed.
pub(super) fn between(before: &Document, after: &Document) -> Vec<String> {
    let (old, new) = (described(before), described(after));
    let is_in = |other: &BTreeMap<Key<'_>, ElementId>, cib: &Document, e| {
        let whole = whole(cib, e).and_then(|whole| key(cib, whole));
        whole.is_none_or(|key| other.contains_key(&key))
    };
    let mut found = Vec::new();
    for (key, &e) in &new {
        match old.get(key) {
            None if is_in(&old, after, e) => found.push(describe(after, e, "added")),
            Some(&was) if !before.attrs(was).eq(after.attrs(e)) => {
                found.push(describe(after, e, "changed"));
            }
            _ => {}
        }
    }
    let gone = old.iter().filter(|(key, e)| !new.contains_key(*key) && is_in(&new, before, **e));
    found.extend(gone.map(|(_, e)| describe(before, *e, "removed")));
    let more = found.len().saturating_sub(MAX_SHOWN);
    if more > 0 {
        found.truncate(MAX_SHOWN);
        found.push(format!("and {more} more"));
    }
    found
}

fn key(cib: &Document, e: ElementId) -> Option<Key<'_>> {
    Some((cib.name(e), cib.id(e)?))
}

/// All elements of a configuration that are worth a line: options, operations, and [`WHOLES`].
fn described(cib: &Document) -> BTreeMap<Key<'_>, ElementId> {
    let configuration = places::section(cib, &["configuration"]);
    let elements = configuration.into_iter().flat_map(|e| cib.descendants(e));
    let worth_a_line = |name| ["nvpair", "op"].contains(&name) || WHOLES.contains(&name);
    let elements = elements.filter(|e| worth_a_line(cib.name(*e)));
    elements.filter_map(|e| Some((key(cib, e)?, e))).collect()
}

/// The resource, node or the like to which an element belongs.
fn whole(cib: &Document, e: ElementId) -> Option<ElementId> {
    let mut above = std::iter::successors(cib.parent(e), |e| cib.parent(*e));
    above.find(|e| WHOLES.contains(&cib.name(*e)))
}

fn describe(cib: &Document, e: ElementId, change: &str) -> String {
    let id = cib.id(e).unwrap_or_default();
    let name = cib.attr(e, "name").unwrap_or_default();
    let of = whole(cib, e).and_then(|whole| cib.id(whole).map(|id| (cib.name(whole), id)));
    let of = match of {
        Some(("node", _)) => {
            let node = whole(cib, e).and_then(|node| cib.attr(node, "uname"));
            format!("{}: ", node.unwrap_or("a node"))
        }
        Some((_, id)) => format!("{id}: "),
        None => String::new(),
    };
    match cib.name(e) {
        "nvpair" => match (cib.attr(e, "value"), change) {
            // Parameters of agents may be passwords.
            _ if is_parameter(cib, e) => format!("{of}parameter {name} {change}"),
            (Some(value), "added" | "changed") => format!("{of}{name}={value}"),
            _ => format!("{of}{name} {change}"),
        },
        "op" => format!("{of}operation {name} {change}"),
        "node" => format!("node {} {change}", cib.attr(e, "uname").unwrap_or(id)),
        constraint if constraint.starts_with("rsc_") => {
            format!("constraint {change}: {}", constrain::describe(cib, e))
        }
        _ if edit::is_resource(cib, e) => format!("resource {id} {change}"),
        kind => format!("{kind} {id} {change}"),
    }
}

/// Whether an option is a parameter of a resource's agent.
fn is_parameter(cib: &Document, pair: ElementId) -> bool {
    let set = cib.parent(pair).map(|set| cib.name(set));
    let of_node = whole(cib, pair).is_some_and(|whole| cib.name(whole) == "node");
    set == Some("instance_attributes") && !of_node
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    fn cib(resources: &str, more: &str) -> Document {
        let text = format!(
            r#"<cib><configuration>
              <crm_config><cluster_property_set id="o">{more}</cluster_property_set></crm_config>
              <nodes><node id="1" uname="n1"><instance_attributes id="a">
                <nvpair id="a-s" name="standby" value="{}"/></instance_attributes></node></nodes>
              <resources>{resources}</resources></configuration></cib>"#,
            if more.is_empty() { "off" } else { "on" }
        );
        Document::parse(text.as_bytes(), &Limits::default()).expect("it is XML")
    }

    #[test]
    fn changes_are_described_without_passwords() {
        let before = cib(
            r#"<primitive id="db" class="ocf" type="pgsql"><instance_attributes id="p">
                 <nvpair id="p-1" name="password" value="old"/></instance_attributes></primitive>
               <primitive id="mail" class="ocf" type="Dummy"/>"#,
            "",
        );
        let after = cib(
            r#"<primitive id="db" class="ocf" type="pgsql"><instance_attributes id="p">
                 <nvpair id="p-1" name="password" value="new"/></instance_attributes>
                 <meta_attributes id="m"><nvpair id="m-1" name="target-role" value="Stopped"/></meta_attributes>
               </primitive>
               <clone id="logs"><primitive id="log" class="ocf" type="Dummy">
                 <meta_attributes id="l"><nvpair id="l-1" name="priority" value="1"/></meta_attributes>
               </primitive></clone>"#,
            r#"<nvpair id="o-1" name="maintenance-mode" value="true"/>"#,
        );
        let mut told = between(&before, &after);
        told.sort();
        assert_eq!(
            told,
            [
                "db: parameter password changed",
                "db: target-role=Stopped",
                "maintenance-mode=true",
                "n1: standby=on",
                "resource logs added",
                "resource mail removed",
            ]
        );
        assert_eq!(between(&after, &after), Vec::<String>::new());
    }
}
