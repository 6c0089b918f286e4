//! Finds values that are read differently than they were meant.
//!
//! The engine reads values as Pacemaker does: `4G` is 4, `1m30s` is a minute, and an invalid timeout is 20 s. A stop that
//! times out too early gets its machine fenced. Admission only warns of such a value, because Pacemaker's tools accept
//! it. Lockstep's own commands refuse it.

#[cfg(test)]
mod tests;
mod types;

use std::collections::BTreeSet;

use lockstep_engine::config::{
    ALERT_OPTIONS, FENCE_PARAMETERS, NODE_OPTIONS, OPERATION_OPTIONS, OPTIONS, OptionSpec,
    RESOURCE_OPTIONS,
};
use lockstep_engine::parse::{Document, ElementId};

pub use self::types::{UNITS, ValueType};
use crate::edit::nvpairs;

/// A value that does not have the type of its setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrongValue {
    pub element: ElementId,
    /// For example `timeout of stop of 'db'`.
    pub setting: String,
    pub expected: ValueType,
    /// The setting, how its value is read, and the likely spelling.
    pub text: String,
    /// Whether the engine has a message of its own about it.
    pub is_reported: bool,
}

/// The wrong values of a configuration.
pub fn wrong_values(cib: &Document) -> Vec<WrongValue> {
    let all = cib.child(cib.root(), "configuration").into_iter().flat_map(|e| cib.descendants(e));
    all.flat_map(|e| wrong_values_of(cib, e)).collect()
}

/// Those of them that the configuration `before` does not have.
pub fn new_wrong_values(before: &Document, after: &Document) -> Vec<WrongValue> {
    let known = BTreeSet::from_iter(wrong_values(before).into_iter().map(|wrong| wrong.text));
    wrong_values(after).into_iter().filter(|wrong| !known.contains(&wrong.text)).collect()
}

/// The wrong values of a pair, or among the attributes of an operation.
pub fn wrong_values_of(cib: &Document, e: ElementId) -> Vec<WrongValue> {
    let settings = match cib.name(e) {
        "op" => Vec::from_iter(cib.attrs(e)),
        "nvpair" => Vec::from_iter(nvpairs::name_and_value(cib, e)),
        _ => Vec::new(),
    };
    let wrong = settings.into_iter().filter_map(|(name, value)| {
        let spec = catalog(cib, e).iter().find(|spec| spec.has_name(name));
        let expected = type_of(cib, e, name, spec)?;
        let objection = expected.objection(value)?;
        let setting = format!("{name}{}", of_owner(cib, e));
        let is_reported =
            cib.name(e) == "nvpair" && spec.is_some_and(|spec| !spec.values.accept(value));
        let text = format!("{setting}: {objection}");
        Some(WrongValue { element: e, setting, expected, text, is_reported })
    });
    wrong.collect()
}

/// The options that an operation or a pair can have.
fn catalog(cib: &Document, e: ElementId) -> &'static [OptionSpec] {
    let mut around = around(cib, e).map(|e| cib.name(e));
    match [around.next(), around.next(), around.next()].map(Option::unwrap_or_default) {
        ["op", ..] | [_, "meta_attributes", "op" | "op_defaults"] => OPERATION_OPTIONS,
        [_, "cluster_property_set", _] => OPTIONS,
        [_, "meta_attributes", "alert" | "recipient"] => ALERT_OPTIONS,
        [_, "meta_attributes", _] => RESOURCE_OPTIONS,
        [_, "instance_attributes", "node"] => NODE_OPTIONS,
        [_, "instance_attributes", _] => FENCE_PARAMETERS,
        _ => &[],
    }
}

/// `None` if only an agent or a script reads the setting.
fn type_of(
    cib: &Document,
    e: ElementId,
    name: &str,
    spec: Option<&OptionSpec>,
) -> Option<ValueType> {
    let is_of_monitor =
        || around(cib, e).any(|e| cib.name(e) == "op" && cib.attr(e, "name") == Some("monitor"));
    match (cib.name(cib.parent(e)?), name) {
        ("utilization", _) => Some(ValueType::AMOUNT),
        (_, "timeout") if spec.is_some() && is_of_monitor() => Some(ValueType::MONITOR_TIMEOUT),
        _ => spec.map(ValueType::of),
    }
}

/// An element, and the elements around it.
fn around(cib: &Document, e: ElementId) -> impl Iterator<Item = ElementId> {
    std::iter::successors(Some(e), |e| cib.parent(*e))
}

/// ` of stop of 'db'`
fn of_owner(cib: &Document, e: ElementId) -> String {
    let owners = around(cib, e).filter_map(|e| match cib.name(e) {
        "op" => cib.attr(e, "name").map(|name| format!(" of {name}")),
        "nvpair" | "operations" | "cluster_property_set" | "utilization" => None,
        set if set.ends_with("_attributes") => None,
        _ => cib.attr(e, "uname").or_else(|| cib.id(e)).map(|id| format!(" of '{id}'")),
    });
    let is_of_operation = around(cib, e).any(|e| cib.name(e) == "op");
    owners.take(if is_of_operation { 2 } else { 1 }).collect()
}
