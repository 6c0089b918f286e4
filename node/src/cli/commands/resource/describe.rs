//! A resource's configuration for people, without its secrets.

use lockstep_daemon::analysis::redact::without_secret;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::edit::nvpairs::Pairs;
use lockstep_model::edit::{self, constrain};

use crate::cli::shared::output::section;
use crate::cli::shared::status_text::look::Look;

/// The parameters, options and operations of a resource and of its members.
pub(super) fn settings(cib: &Document, resource: ElementId, look: Look) -> String {
    let pairs = |pairs: Pairs<'_>| -> Vec<Vec<String>> {
        pairs
            .values(cib)
            .into_iter()
            .map(|(name, value)| vec![name.to_owned(), without_secret(name, value)])
            .collect()
    };
    let operation = |op| {
        let settings = cib
            .attrs(op)
            .filter(|pair| !matches!(pair, ("id" | "name", _) | ("interval", "0" | "0s")));
        let settings = Vec::from_iter(settings.map(|(name, value)| format!("{name} {value}")));
        vec![cib.attr(op, "name").unwrap_or_default().to_owned(), settings.join(", ")]
    };
    let mut text = String::new();
    for e in cib.subtree(resource).filter(|e| edit::is_resource(cib, *e)) {
        let of =
            cib.id(e).filter(|_| e != resource).map_or_else(String::new, |id| format!(" of {id}"));
        let operations =
            cib.children_named(e, "operations").flat_map(|list| cib.children_named(list, "op"));
        for (title, rows) in [
            ("Parameters", pairs(Pairs::parameters(e))),
            ("Options", pairs(Pairs::options(e))),
            ("Operations", operations.map(operation).collect()),
        ] {
            text += &section(&format!("{title}{of}"), &look.indented().table(&rows));
        }
    }
    text
}

pub(super) fn constraints(cib: &Document, ids: &[String], look: Look) -> String {
    let rows = constrain::all(cib).filter_map(|e| {
        Some(vec![
            ids.iter().find(|id| cib.id(e) == Some(id))?.clone(),
            constrain::describe(cib, e),
        ])
    });
    section("Constraints", &look.indented().table(&Vec::from_iter(rows)))
}

/// Its XML.
pub(super) fn definition(mut cib: Document, resource: ElementId) -> String {
    let pairs = cib
        .subtree(resource)
        .filter_map(|e| Some((e, without_secret(cib.attr(e, "name")?, cib.attr(e, "value")?))));
    for (pair, value) in Vec::from_iter(pairs) {
        cib.set_attr(pair, "value", &value);
    }
    let mut xml = String::new();
    cib.write_xml(resource, &mut xml);
    xml
}
