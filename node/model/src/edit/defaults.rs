//! Finds and sets the defaults of resource options. Sets with rules apply only to some resources, and are left alone.

use lockstep_engine::config::meta_attribute;
use lockstep_engine::parse::{Document, ElementId};

use super::id::new_id;
use super::nvpairs::{self, add_pair};
use super::{section, section_or_new};

const SECTION: &str = "rsc_defaults";

/// The defaults with which a new cluster moves a service that keeps failing, and forgets its failures.
const FAILURE_PRESETS: [(&str, &str); 2] =
    [("migration-threshold", "3"), ("failure-timeout", "5min")];
/// The least stickiness keeps a returning machine from causing a second outage, and yields to every preference.
pub(crate) const STICKINESS_PRESET: (&str, &str) = ("resource-stickiness", "1");
/// The values for failures as numbers.
pub(crate) const THRESHOLD: u64 = 3;
pub(crate) const FAILURE_TIMEOUT_S: i64 = 300;

/// The id of the set that crmsh writes to.
const SET: &str = "rsc-options";

fn plain_sets(cib: &Document) -> impl Iterator<Item = ElementId> {
    let sets = section(cib, SECTION)
        .into_iter()
        .flat_map(|all| cib.children_named(all, "meta_attributes"));
    sets.filter(|set| cib.child(*set, "rule").is_none() && cib.attr(*set, "id-ref").is_none())
}

/// The defaults with their values.
pub fn all(cib: &Document) -> impl Iterator<Item = (&str, &str)> {
    let pairs = plain_sets(cib).flat_map(|set| nvpairs::in_set(cib, set));
    pairs.filter_map(|pair| nvpairs::name_and_value(cib, pair))
}

/// The value of a default, if it is set without a rule.
pub fn get<'c>(cib: &'c Document, name: &str) -> Option<&'c str> {
    all(cib).find(|(other, _)| *other == name).map(|(_, value)| value)
}

/// Sets a default. An empty value removes it.
pub fn set(cib: &mut Document, name: &str, value: &str) {
    let found: Vec<_> = plain_sets(cib).filter_map(|set| nvpairs::find(cib, set, name)).collect();
    if found.is_empty() && !value.is_empty() {
        let first = plain_sets(cib).next();
        let set = first.unwrap_or_else(|| new_set(cib));
        let id = new_id(cib, &format!("{}-{name}", cib.id(set).unwrap_or_default()));
        add_pair(cib, set, &id, name, value);
    }
    for pair in found {
        if value.is_empty() {
            cib.remove(pair);
        } else {
            cib.set_attr(pair, "value", value);
        }
    }
}

/// Sets the defaults that a new cluster has for failures.
pub fn preset_failures(cib: &mut Document) {
    for (name, value) in FAILURE_PRESETS {
        set(cib, name, value);
    }
}

/// Whether both of them stand as a new cluster has them. Otherwise an operator has chosen the values.
pub(crate) fn has_failure_presets(cib: &Document) -> bool {
    let own = plain_sets(cib).filter(|set| cib.id(*set) == Some(SET));
    let pairs = own.flat_map(|set| nvpairs::in_set(cib, set));
    let found = Vec::from_iter(pairs.filter_map(|pair| nvpairs::name_and_value(cib, pair)));
    FAILURE_PRESETS.iter().all(|preset| found.contains(preset))
}

/// Whether a resource gets an option from those defaults, and not from a setting of its own.
pub(crate) fn is_preset(cib: &Document, resource: Option<ElementId>, name: &str) -> bool {
    let set = meta_attribute(cib, resource, name).and_then(|pair| cib.parent(pair));
    set.is_some_and(|set| cib.id(set) == Some(SET)) && has_failure_presets(cib)
}

/// Whether a default stands as a new cluster has it.
pub fn is_as_founded(cib: &Document, pair: ElementId) -> bool {
    let is_preset = |it| it == STICKINESS_PRESET || FAILURE_PRESETS.contains(&it);
    cib.parent(pair).is_some_and(|set| cib.id(set) == Some(SET))
        && nvpairs::name_and_value(cib, pair).is_some_and(is_preset)
}

fn new_set(cib: &mut Document) -> ElementId {
    let (id, section) = (new_id(cib, SET), section_or_new(cib, SECTION));
    let set = cib.append(section, "meta_attributes");
    cib.set_attr(set, "id", &id);
    set
}
