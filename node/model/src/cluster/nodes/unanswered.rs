//! Moves a service that has not passed its health check once since its start.
//!
//! Each further restart on that node would cost another warm-up, and the failures could expire between them. So the
//! service avoids that node: a second fail count tops the real one up to `migration-threshold`. The cause may be the same
//! on every node, so each plan takes that back where a service could otherwise run nowhere. It ends with the real count.

use lockstep_engine::parse::Document;
use lockstep_engine::places;

use crate::cluster::cib::Cib;
use crate::cluster::status::failures::{self, TOP_UP};
use crate::cluster::status::{self, attributes};
use crate::orders::Outcome;

/// A resource that has not answered on a node.
pub(in crate::cluster) struct Unanswered {
    node: String,
    resource: String,
}

/// Takes in a failure of a recurring monitor.
pub(in crate::cluster) fn note_unanswered(
    cib: &mut Cib,
    node: &str,
    resource: &str,
    outcome: &Outcome,
) {
    if outcome.has_never_answered() {
        let place = Unanswered { node: node.to_owned(), resource: resource.to_owned() };
        place.top_up(&mut cib.xml, Some(0));
    }
}

/// Before a plan: leaves only the real fail counts. Returns the places with a second one, the oldest failure first.
pub(in crate::cluster) fn forgive_unanswered(cib: &mut Cib) -> Vec<Unanswered> {
    let mut places = Vec::new();
    for (node, state) in status::states(cib) {
        let lists = cib.child(state, "transient_attributes").into_iter();
        let names = lists.flat_map(|list| cib.descendants(list));
        let counts = names.filter_map(|it| places::failures_of(cib.attr(it, "name")?));
        for (resource, _) in counts.filter(|(_, operation)| *operation == Some(TOP_UP)) {
            places.push(Unanswered { node: node.to_owned(), resource: resource.to_owned() });
        }
    }
    places.iter().for_each(|place| place.top_up(&mut cib.xml, Some(0)));
    places.sort_by_key(|it| failures::latest(cib, &it.node, &it.resource));
    places
}

/// Removes the second fail counts that have outlived the real ones.
pub(in crate::cluster) fn forget_answered(cib: &mut Cib, places: &[Unanswered]) {
    for place in places {
        if failures::total(cib, &place.node, &place.resource) == 0 {
            place.top_up(&mut cib.xml, None);
        }
    }
}

impl Unanswered {
    fn top_up(&self, cib: &mut Document, by: Option<u64>) {
        let name = format!("fail-count-{}#{TOP_UP}", self.resource);
        attributes::set_transient(cib, &self.node, &name, by.map(|it| it.to_string()).as_deref());
    }
}
