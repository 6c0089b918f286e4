//! Finds and edits name-value pairs: parameters, options, attributes.
//!
//! [`Pairs`] are those of one element. [`in_set`] and [`find`] look into a single set, and
//! [`Search`] finds pairs anywhere below an element.

mod search;
#[cfg(test)]
mod tests;

use lockstep_engine::parse::{Document, ElementId, names};
use lockstep_engine::places;

use super::id::new_id;
use super::is_resource;

pub use search::Search;

/// The name of the elements.
const PAIR: &str = "nvpair";

/// The name-value pairs of an element, in its sets of one kind.
#[derive(Clone, Copy, Debug)]
pub struct Pairs<'p> {
    /// The element above the sets.
    pub of: ElementId,
    /// The kind of the sets: `instance_attributes`, `meta_attributes`, …
    pub sets: &'p str,
}

impl Pairs<'_> {
    /// The agent's parameters of a resource.
    #[must_use]
    pub fn parameters(of: ElementId) -> Self {
        Self { of, sets: "instance_attributes" }
    }

    /// The options of a resource or operation that the cluster reads.
    #[must_use]
    pub fn options(of: ElementId) -> Self {
        Self { of, sets: "meta_attributes" }
    }

    /// The pairs, in document order.
    fn all(self, cib: &Document) -> impl Iterator<Item = ElementId> {
        cib.children_named(self.of, self.sets).flat_map(|set| in_set(cib, set))
    }

    /// The pairs with that name. There can be several, in sets with rules.
    #[must_use]
    pub fn named(self, cib: &Document, name: &str) -> Vec<ElementId> {
        self.all(cib).filter(|pair| cib.attr_by(*pair, names::NAME) == Some(name)).collect()
    }

    /// The names, in document order.
    #[must_use]
    pub fn names(self, cib: &Document) -> Vec<&str> {
        self.all(cib).filter_map(|pair| cib.attr_by(pair, names::NAME)).collect()
    }

    /// The names and values, in document order.
    #[must_use]
    pub fn values(self, cib: &Document) -> Vec<(&str, &str)> {
        self.all(cib).filter_map(|pair| name_and_value(cib, pair)).collect()
    }

    /// The first value with that name, which counts.
    #[must_use]
    pub fn get<'c>(self, cib: &'c Document, name: &str) -> Option<&'c str> {
        self.named(cib, name).into_iter().find_map(|pair| cib.attr_by(pair, names::VALUE))
    }

    /// Changes a value wherever it is set. Returns whether it was set.
    pub fn replace(self, cib: &mut Document, name: &str, value: &str) -> bool {
        let found = self.named(cib, name);
        for pair in &found {
            cib.set_attr(*pair, "value", value);
        }
        !found.is_empty()
    }

    /// Sets a value wherever it is already set, otherwise in the first set without a rule.
    pub fn set(self, cib: &mut Document, name: &str, value: &str) {
        if self.replace(cib, name, value) {
            return;
        }
        let plain = cib
            .children_named(self.of, self.sets)
            .find(|set| cib.child(*set, "rule").is_none() && cib.attr(*set, "id-ref").is_none());
        let set = plain.unwrap_or_else(|| {
            // The id of a node is a number, with which no other id may begin.
            let prefix = if cib.name(self.of) == "node" { "nodes-" } else { "" };
            let id = format!("{prefix}{}-{}", cib.id(self.of).unwrap_or_default(), self.sets);
            let id = new_id(cib, &id);
            let set = new_set(cib, self.of, self.sets);
            cib.set_attr(set, "id", &id);
            set
        });
        let id = format!("{}-{name}", cib.id(set).unwrap_or_default());
        let id = new_id(cib, &id);
        add_pair(cib, set, &id, name, value);
    }

    /// Removes a value, and sets that become empty. Returns whether it was set.
    pub fn remove(self, cib: &mut Document, name: &str) -> bool {
        let found = self.named(cib, name);
        for pair in &found {
            let set = cib.parent(*pair);
            cib.remove(*pair);
            if let Some(set) = set.filter(|set| cib.first_child(*set).is_none()) {
                cib.remove(set);
            }
        }
        !found.is_empty()
    }
}

/// The pairs in a set.
pub fn in_set(cib: &Document, set: ElementId) -> impl Iterator<Item = ElementId> {
    cib.children_named(set, PAIR)
}

/// The pair with that name in a set.
#[must_use]
pub fn find(cib: &Document, set: ElementId, name: &str) -> Option<ElementId> {
    in_set(cib, set).find(|pair| cib.attr_by(*pair, names::NAME) == Some(name))
}

/// The pair with that name in a set; created if it is missing.
pub fn find_or_new(cib: &mut Document, set: ElementId, name: &str) -> ElementId {
    places::child_with_or_new(cib, set, PAIR, ("name", name))
}

/// Name and value of a pair, unless one of them is missing.
#[must_use]
pub fn name_and_value(cib: &Document, pair: ElementId) -> Option<(&str, &str)> {
    Some((cib.attr_by(pair, names::NAME)?, cib.attr_by(pair, names::VALUE)?))
}

/// Adds a set of name-value pairs. In a primitive it may stand anywhere, but in a group, clone or
/// bundle it must come before the members.
pub fn new_set(cib: &mut Document, of: ElementId, kind: &str) -> ElementId {
    let first_inside = cib.children(of).find(|e| is_resource(cib, *e));
    match first_inside {
        Some(inside) if cib.name(of) != "bundle" => cib.insert_before(inside, kind),
        _ => cib.append(of, kind),
    }
}

/// Adds a name-value pair to a set, and returns it.
pub fn add_pair(
    cib: &mut Document,
    set: ElementId,
    id: &str,
    name: &str,
    value: &str,
) -> ElementId {
    let pair = cib.append(set, PAIR);
    cib.set_attr(pair, "id", id);
    cib.set_attr(pair, "name", name);
    cib.set_attr(pair, "value", value);
    pair
}
