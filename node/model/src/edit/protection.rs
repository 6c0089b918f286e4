//! Protects resources from deletion.
//!
//! The protection is part of the configuration in force, so it also holds against an old file that lacks the resource.

use lockstep_base::text::some_of;
use lockstep_engine::parse::Document;

use super::{defaults, is_true, meta, primitives, section, with_parents};

/// The option of a resource, of its group or clone, or of all resources.
const PROTECTED: &str = "lockstep-protected";

/// Why the change from one configuration to the other is refused, if it deletes what the first one protects.
pub fn objection(before: &Document, after: &Document) -> Option<String> {
    let protected = violations(before, after);
    let first = protected.first()?;
    Some(format!(
        "this would delete what is protected: {}\nNothing was changed. To allow it, first end the protection in \
         the file, or with `lockstep resource update {first} --option {PROTECTED}=false`.",
        some_of(&protected)
    ))
}

/// The primitives that `before` protects, and that `after` lacks.
fn violations(before: &Document, after: &Document) -> Vec<String> {
    let staying = section(after, "resources").map(|all| primitives(after, all)).unwrap_or_default();
    let default = defaults::get(before, PROTECTED);
    let all = section(before, "resources").into_iter().flat_map(|e| before.descendants(e));
    let violated = all.filter(|e| before.name(*e) == "primitive").filter_map(|e| {
        let id = before.id(e).filter(|id| !staying.contains(id))?;
        let own = with_parents(before, e).find_map(|e| meta::get(before, e, PROTECTED));
        own.or(default).is_some_and(is_true).then(|| id.to_owned())
    });
    violated.collect()
}
