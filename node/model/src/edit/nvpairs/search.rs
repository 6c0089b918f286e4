//! Searches for name-value pairs anywhere below an element.

use lockstep_engine::parse::{Document, ElementId};

use super::{PAIR, add_pair};
use crate::edit::id::{as_id, new_id};

/// Selects pairs below an element. What is not given may be anything.
#[derive(Clone, Copy, Debug, Default)]
pub struct Search<'p> {
    /// The kind of the sets: `instance_attributes`, `cluster_property_set`, …
    pub sets: Option<&'p str>,
    /// The id of the set.
    pub set: Option<&'p str>,
    /// The id of the pair.
    pub id: Option<&'p str>,
    pub name: Option<&'p str>,
}

impl Search<'_> {
    /// The selected pairs, in document order.
    #[must_use]
    pub fn find(self, cib: &Document, of: ElementId) -> Vec<ElementId> {
        let is = |wanted: Option<&str>, found: Option<&str>| wanted.is_none() || wanted == found;
        let in_set = |pair: ElementId| {
            let above = std::iter::successors(cib.parent(pair), |e| cib.parent(*e));
            let mut above = above.take_while(|e| *e != of);
            above.any(|e| is(self.sets, Some(cib.name(e))) && is(self.set, cib.id(e)))
        };
        let pairs = cib.descendants(of).filter(|e| cib.name(*e) == PAIR);
        let fitting =
            pairs.filter(|e| is(self.id, cib.id(*e)) && is(self.name, cib.attr(*e, "name")));
        fitting.filter(|e| in_set(*e)).collect()
    }

    /// Sets a value in the pair that was found. Without one, adds a pair to its set, or else to the set
    /// `new_set`. Returns the pair.
    pub fn set(
        self,
        cib: &mut Document,
        of: ElementId,
        found: Option<ElementId>,
        value: &str,
        new_set: &str,
    ) -> ElementId {
        if let Some(pair) = found {
            cib.set_attr(pair, "value", value);
            return pair;
        }
        let new_set = as_id(new_set);
        let (sets, set_id) = (self.sets.unwrap_or_default(), self.set.unwrap_or(&new_set));
        let present = cib.children_named(of, sets).find(|set| cib.id(*set) == Some(set_id));
        let set = present.unwrap_or_else(|| {
            let set = super::new_set(cib, of, sets);
            cib.set_attr(set, "id", set_id);
            set
        });
        let name = self.name.or(self.id).unwrap_or_default();
        let id = self.id.map_or_else(|| new_id(cib, &format!("{set_id}-{name}")), str::to_owned);
        add_pair(cib, set, &id, name, value)
    }
}
