//! Describes the rules and the sets of resources in a constraint.

use lockstep_engine::parse::{Document, ElementId};

/// `-INFINITY if pingd not_defined or pingd lte 0`
pub fn rule(cib: &Document, e: ElementId) -> String {
    let score = cib.attr(e, "score").or_else(|| cib.attr(e, "score-attribute"));
    let role = cib.attr(e, "role").map(|role| format!("as {role}"));
    let condition = format!("if {}", condition(cib, e));
    Vec::from_iter([score, role.as_deref(), Some(&condition)].into_iter().flatten()).join(" ")
}

fn condition(cib: &Document, rule: ElementId) -> String {
    if let Some(shared) = cib.attr(rule, "id-ref") {
        return format!("rule {shared} holds");
    }
    let test = |e| match cib.name(e) {
        "rule" => format!("({})", condition(cib, e)),
        "expression" => {
            let words = ["attribute", "operation", "value"].map(|name| cib.attr(e, name));
            Vec::from_iter(words.into_iter().flatten()).join(" ")
        }
        kind => {
            let attributes = cib.subtree(e).flat_map(|e| cib.attrs(e));
            let words = attributes.filter(|(name, _)| *name != "id").map(|(name, value)| {
                if name == "operation" { format!(" {value}") } else { format!(" {name}={value}") }
            });
            kind.trim_end_matches("_expression").to_owned() + &String::from_iter(words)
        }
    };
    let operator = format!(" {} ", cib.attr(rule, "boolean-op").unwrap_or("and"));
    Vec::from_iter(cib.children(rule).map(test)).join(&operator)
}

/// `(a, b), (c)`
pub(super) fn sets(cib: &Document, constraint: ElementId) -> String {
    let set = |e| {
        let members = cib.children(e).filter_map(|member| cib.id(member));
        format!("({})", Vec::from_iter(members.chain(cib.attr(e, "id-ref"))).join(", "))
    };
    Vec::from_iter(cib.children_named(constraint, "resource_set").map(set)).join(", ")
}
