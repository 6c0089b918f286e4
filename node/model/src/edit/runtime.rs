//! Run-time state inside the configuration: what agents record there, and which nodes operators have taken out.
//!
//! A saved file has the state of its own time. Written back, an old promotion score could promote stale data.

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::places;

use super::difference::{DRBD_CONSTRAINT, is_promotion_score};
use super::id::new_id;
use super::nvpairs::Pairs;
use super::{is_promotable, is_true, resource, section};
use crate::known_agents::{REPLICATION_PREFIXES, replication_suffixes};

/// The attributes by which an operator takes a node out of service.
pub const NODE_MODES: [&str; 2] = ["standby", "maintenance"];

/// Whether an agent maintains an element.
pub fn belongs_to_agent(cib: &Document, e: ElementId) -> bool {
    let is_agents = |name: &str| {
        is_promotion_score(name)
            || REPLICATION_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
            || replication_suffixes().any(|suffix| name.ends_with(suffix))
    };
    let owner = || Some(cib.name(cib.parent(cib.parent(e)?)?));
    match cib.name(e) {
        "rsc_location" => cib.id(e).is_some_and(|id| id.starts_with(DRBD_CONSTRAINT)),
        "nvpair" => {
            matches!(owner(), Some("node" | "crm_config"))
                && cib.attr(e, "name").is_some_and(is_agents)
        }
        _ => false,
    }
}

fn agents_state(cib: &Document) -> Vec<ElementId> {
    let sections = ["crm_config", "nodes", "constraints"].map(|name| section(cib, name));
    let all = sections.into_iter().flatten().flat_map(|section| cib.descendants(section));
    all.filter(|e| belongs_to_agent(cib, *e)).collect()
}

/// Removes what agents maintain.
pub fn remove_agents_state(cib: &mut Document) {
    agents_state(cib).into_iter().for_each(|e| cib.remove(e));
}

/// Gives a new configuration what agents maintain in the old one, instead of its own.
///
/// A cluster without replicated services has nothing to protect: it takes over the state of the file's cluster.
pub fn keep_agents_state(old: &Document, new: &mut Document) {
    let state = agents_state(old);
    let mut resources = section(old, "resources").into_iter().flat_map(|all| old.children(all));
    if state.is_empty() && !resources.any(|e| is_promotable(old, e)) {
        return;
    }
    remove_agents_state(new);
    for e in state.into_iter().rev() {
        if old.attr(e, "rsc").is_none_or(|id| resource(new, id).is_some()) {
            restore(old, e, new);
        }
    }
}

/// Keeps nodes in standby or maintenance, if a new configuration would end that. Returns each with its mode.
pub fn keep_node_modes<'o>(old: &'o Document, new: &mut Document) -> Vec<(&'o str, &'static str)> {
    let is_in =
        |cib: &Document, node, mode| Pairs::parameters(node).get(cib, mode).is_some_and(is_true);
    let mut kept = Vec::new();
    for (was, mode) in places::nodes(old).flat_map(|node| NODE_MODES.map(|mode| (node, mode))) {
        let name = old.attr(was, "uname").unwrap_or_default();
        let Some(node) = places::node(new, name) else { continue };
        if !is_in(old, was, mode) || is_in(new, node, mode) {
            continue;
        }
        Pairs::parameters(node).named(new, mode).into_iter().for_each(|pair| new.remove(pair));
        for pair in Pairs::parameters(was).named(old, mode) {
            restore(old, pair, new);
        }
        kept.push((name, mode));
    }
    kept
}

/// Copies an element to the same place in the new configuration, unless its node is missing there.
fn restore(old: &Document, e: ElementId, new: &mut Document) -> Option<()> {
    let parent = counterpart(old, old.parent(e)?, new)?;
    let id = new_id(new, old.id(e)?);
    let copy = new.copy_from(old, e, parent);
    new.set_attr(copy, "id", &id);
    put_in_place(old, e, new, copy);
    Some(())
}

/// The same section, node or set in the new configuration. A missing set is created.
fn counterpart(old: &Document, e: ElementId, new: &mut Document) -> Option<ElementId> {
    match old.name(e) {
        "node" => places::node(new, old.attr(e, "uname")?),
        name @ ("crm_config" | "constraints") => section(new, name),
        name => {
            let parent = counterpart(old, old.parent(e)?, new)?;
            let found = new.children_named(parent, name).find(|set| new.id(*set) == old.id(e));
            found.or_else(|| {
                let id = new_id(new, old.id(e)?);
                let set = new.append(parent, name);
                new.set_attr(set, "id", &id);
                put_in_place(old, e, new, set);
                Some(set)
            })
        }
    }
}

/// Moves a copy before the first sibling that followed its original, so that an equal file stays equal.
fn put_in_place(old: &Document, e: ElementId, new: &mut Document, copy: ElementId) {
    let mut following = std::iter::successors(old.next_sibling(e), |e| old.next_sibling(*e));
    let next = following.find_map(|next| {
        new.children(new.parent(copy)?).find(|e| *e != copy && new.id(*e) == old.id(next))
    });
    if let Some(next) = next {
        new.move_before(copy, next);
    }
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    fn cib(attributes: &str, options: &str, constraints: &str) -> Document {
        let text = format!(
            "<cib><configuration><crm_config>{options}</crm_config><nodes><node id='1' uname='n1'>\
             <instance_attributes id='a'>{attributes}<nvpair id='r' name='rack' value='7'/></instance_attributes>\
             </node></nodes><resources><primitive id='db'/></resources>\
             <constraints>{constraints}<rsc_location id='home' rsc='db'/></constraints></configuration></cib>"
        );
        Document::parse(text.as_bytes(), &Limits::default()).unwrap()
    }

    fn with_state(value: &str) -> Document {
        cib(
            &format!("<nvpair id='s' name='master-db' value='{value}'/>"),
            &format!(
                "<cluster_property_set id='SAPHanaSR'><nvpair id='h' name='hana_ha1_srHook' value='{value}'/>\
                 </cluster_property_set>"
            ),
            &format!("<rsc_location id='drbd-fence-by-handler-r0' rsc='db' node='{value}'/>"),
        )
    }

    #[test]
    fn agents_keep_their_state_whatever_a_file_has() {
        let present = with_state("now");
        for mut file in [with_state("then"), cib("", "", "")] {
            keep_agents_state(&present, &mut file);
            assert_eq!(file.to_xml(), present.to_xml());
        }
    }

    #[test]
    fn a_new_cluster_takes_over_the_state_of_a_file() {
        let mut file = with_state("then");
        keep_agents_state(&cib("", "", ""), &mut file);
        assert_eq!(file.to_xml(), with_state("then").to_xml());
    }

    #[test]
    fn a_file_ends_no_standby() {
        let standby =
            |value| cib(&format!("<nvpair id='s' name='standby' value='{value}'/>"), "", "");
        let present = standby("on");
        for mut file in [standby("off"), cib("", "", "")] {
            assert_eq!(keep_node_modes(&present, &mut file), [("n1", "standby")]);
            assert_eq!(file.to_xml(), present.to_xml());
        }
    }
}
