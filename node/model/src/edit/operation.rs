//! Changes the operations of a resource: their timeouts, intervals and reactions.

use std::str::FromStr;

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::spelling::nearest;
use lockstep_engine::value::interval;

use super::create::{MONITOR_INTERVAL, role_name};
use super::id::as_id;

#[cfg(test)]
mod tests;

/// What can be set for an operation.
const SETTINGS: [&str; 7] =
    ["timeout", "interval", "on-fail", "enabled", "start-delay", "record-pending", "description"];

/// A setting of an operation, written as `start.timeout=90s` or `monitor:Promoted.interval=5s`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OperationSetting {
    /// `start`, `monitor`, …
    pub operation: String,
    /// Only the operation for this role.
    pub role: Option<String>,
    /// `timeout`, `interval`, `on-fail`, …
    pub name: String,
    /// The new value; empty for the default.
    pub value: String,
}

/// Why the setting of an operation is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadOperation {
    /// It is not written as it should be.
    #[error("'{0}' is not OPERATION.NAME=VALUE, for example start.timeout=90s")]
    Malformed(String),
    /// Operations have no such setting.
    #[error("operations have no setting '{name}'{}", did_you_mean(*.instead))]
    Unknown {
        name: String,
        /// The setting that is probably meant.
        instead: Option<&'static str>,
    },
    /// The value is not a duration.
    #[error("'{0}' is not a duration, for example 90s")]
    NotADuration(String),
    /// Two operations of one kind must have different intervals.
    #[error(
        "there are {0} operations '{1}', and their intervals must differ: name a role, for example \
         {1}:Promoted.interval=5s"
    )]
    Several(usize, String),
}

fn did_you_mean(name: Option<&str>) -> String {
    name.map_or_else(String::new, |name| format!(": did you mean '{name}'?"))
}

impl FromStr for OperationSetting {
    type Err = BadOperation;

    fn from_str(text: &str) -> Result<Self, BadOperation> {
        let malformed = || BadOperation::Malformed(text.to_owned());
        let (setting, value) = text.split_once('=').ok_or_else(malformed)?;
        let (operation, name) = setting.split_once('.').ok_or_else(malformed)?;
        let (operation, role) = match operation.split_once(':') {
            Some((operation, role)) => (operation, Some(role_name(role).to_owned())),
            None => (operation, None),
        };
        if operation.is_empty() || name.is_empty() || role.as_deref() == Some("") {
            return Err(malformed());
        }
        if !SETTINGS.contains(&name) {
            let instead = nearest(name, SETTINGS);
            return Err(BadOperation::Unknown { name: name.to_owned(), instead });
        }
        let is_duration = ["timeout", "interval", "start-delay"].contains(&name);
        if is_duration && !value.is_empty() && !interval(value).valid {
            return Err(BadOperation::NotADuration(value.to_owned()));
        }
        let (operation, name, value) = (operation.to_owned(), name.to_owned(), value.to_owned());
        Ok(Self { operation, role, name, value })
    }
}

/// Changes one setting of a primitive's operations.
///
/// # Errors
/// If several operations would get the same interval.
pub fn set(
    cib: &mut Document,
    primitive: ElementId,
    setting: &OperationSetting,
) -> Result<(), BadOperation> {
    let OperationSetting { operation, role, name, value } = setting;
    let has_role = |op: ElementId| {
        let own = cib.attr(op, "role").map(role_name);
        role.as_deref().is_none_or(|role| own.is_some_and(|own| own.eq_ignore_ascii_case(role)))
    };
    let mut found: Vec<ElementId> = cib
        .children_named(primitive, "operations")
        .flat_map(|list| cib.children_named(list, "op"))
        .filter(|op| cib.attr(*op, "name") == Some(operation) && has_role(*op))
        .collect();
    if name == "interval" && found.len() > 1 {
        return Err(BadOperation::Several(found.len(), operation.clone()));
    }
    if found.is_empty() && !value.is_empty() {
        found.push(new_operation(cib, primitive, operation, role.as_deref()));
    }
    for op in found {
        let old_id = id_of(cib, primitive, op);
        match (cib.find_name(name), value.as_str()) {
            // Every operation needs an interval.
            (_, "") if name == "interval" => cib.set_attr(op, name, default_interval(operation)),
            (Some(name), "") => drop(cib.remove_attr(op, name)),
            (None, "") => {}
            (_, value) => cib.set_attr(op, name, value),
        }
        // The id that `create` gives contains the interval.
        if cib.id(op) == Some(&old_id) {
            let id = id_of(cib, primitive, op);
            cib.set_attr(op, "id", &id);
        }
    }
    Ok(())
}

fn new_operation(
    cib: &mut Document,
    primitive: ElementId,
    operation: &str,
    role: Option<&str>,
) -> ElementId {
    let list = cib.child(primitive, "operations");
    let list = list.unwrap_or_else(|| cib.append(primitive, "operations"));
    let op = cib.append(list, "op");
    cib.set_attr(op, "id", "");
    cib.set_attr(op, "name", operation);
    cib.set_attr(op, "interval", default_interval(operation));
    if let Some(role) = role {
        cib.set_attr(op, "role", role);
    }
    let id = id_of(cib, primitive, op);
    cib.set_attr(op, "id", &id);
    op
}

/// The interval of an operation for which none is given.
pub fn default_interval(operation: &str) -> &'static str {
    if operation == "monitor" { MONITOR_INTERVAL } else { "0s" }
}

/// The id that `create` gives to an operation.
fn id_of(cib: &Document, primitive: ElementId, op: ElementId) -> String {
    let resource = cib.id(primitive).unwrap_or_default();
    let part = |name| cib.attr(op, name).unwrap_or_default();
    as_id(&format!("{resource}-{}-interval-{}", part("name"), part("interval")))
}
