//! The faults of saved incidents, as the configuration keeps them.
//!
//! Each incident is one cluster option with its faults as JSON. So it is replicated like any setting, controllers of
//! older versions ignore it, and `config replace` keeps it.

use lockstep_engine::parse::Document;
use lockstep_model::edit::option;

use super::TimedFault;

const PREFIX: &str = "lockstep-incident-";

/// All incidents that this version can read, by name.
pub fn all(cib: &Document) -> impl Iterator<Item = (&str, Vec<TimedFault>)> {
    option::all(cib).into_iter().filter_map(|(name, value)| {
        Some((name.strip_prefix(PREFIX)?, serde_json::from_str(value).ok()?))
    })
}

pub fn add(cib: &mut Document, name: &str, faults: &[TimedFault]) {
    option::set(cib, &format!("{PREFIX}{name}"), &serde_json::json!(faults).to_string());
}

pub fn remove(cib: &mut Document, name: &str) {
    option::unset(cib, &format!("{PREFIX}{name}"));
}
