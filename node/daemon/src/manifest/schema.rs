//! Describes manifests as a JSON Schema, for editors. The types of options come from the catalog.

use lockstep_engine::config::{
    DESCRIPTIVE_OPTIONS, FENCE_PARAMETERS, OPERATION_OPTIONS, OPTIONS, OptionSpec, RESOURCE_OPTIONS,
};
use lockstep_model::policy::values::{UNITS, ValueType};
use serde_json::{Map, Value, json};

use super::keys::{self, Constraint, Key};

pub fn schema() -> Value {
    let mut constraints = Vec::from_iter(keys::CONSTRAINTS.iter().map(constraint));
    constraints.push(only([("xml", reference("text"))], &["xml"]));
    let mut schema = table(keys::FILE);
    schema["$schema"] = json!("http://json-schema.org/draft-07/schema#");
    schema["title"] = json!("Manifest of a Lockstep cluster");
    let number = r"\s*[+-]?\d+(\.00?)?\s*";
    let booleans = any_case(&["true", "false", "yes", "no", "y", "n", "on", "off", "1", "0"]);
    schema["definitions"] = json!({
        "text": { "type": ["string", "number", "boolean"] },
        "agent": { "type": "string", "pattern": "[:/]|^fence_" },
        "boolean": { "anyOf": [{ "enum": [true, false, 0, 1] }, matching(&["string"], &booleans)] },
        "duration": numeric(&format!(r"{number}({})?\s*|P.*", any_case(&UNITS))),
        "number": numeric(number),
        "score": numeric(&format!("{number}|[+-]?INFINITY")),
        "percentage": numeric(&format!("{number}%?")),
        "names": { "type": "array", "minItems": 1, "items": reference("text") },
        "source": { "allOf": [table(keys::SOURCE)], "minProperties": 1, "maxProperties": 1 },
        "value": or_source(reference("text")),
        "settings": each(reference("value")),
        "amounts": each(or_source(reference("number"))),
        "parameters": typed_settings(FENCE_PARAMETERS),
        "secrets": each(reference("source")),
        "cluster-options": cluster_options(),
        "resource-options": options(RESOURCE_OPTIONS),
        "operation-options": options(OPERATION_OPTIONS),
        "operations": operations(),
        "clone": { "anyOf": [{ "type": "boolean" }, reference("resource-options")] },
        "nodes": each(table(keys::NODE)),
        "resources": by_id(resource()),
        "constraints": by_id(json!({ "anyOf": constraints })),
        "sections": only(keys::XML_SECTIONS.map(|name| (name, reference("text"))), &[]),
    });
    schema
}

fn reference(definition: &str) -> Value {
    json!({ "$ref": format!("#/definitions/{definition}") })
}

fn described(value: Value, meaning: &str) -> Value {
    json!({ "allOf": [value], "description": meaning })
}

fn or_source(value: Value) -> Value {
    json!({ "anyOf": [value, reference("source")] })
}

/// A table with any keys.
fn each(value: Value) -> Value {
    json!({ "type": "object", "additionalProperties": value })
}

/// A table whose keys become ids.
fn by_id(value: Value) -> Value {
    let mut table = each(value);
    table["propertyNames"] = json!({ "pattern": r"^[^\s0-9.-]\S*$" });
    table
}

/// A table with no other keys than these.
fn only(keys: impl IntoIterator<Item = (&'static str, Value)>, required: &[&str]) -> Value {
    let keys = Map::from_iter(keys.into_iter().map(|(name, value)| (name.to_owned(), value)));
    json!({ "type": "object", "properties": keys, "required": required, "additionalProperties": false })
}

fn table(keys: &[Key]) -> Value {
    only(keys.iter().map(|key| (key.name, described(reference(key.definition), key.meaning))), &[])
}

fn resource() -> Value {
    let mut resource = table(keys::RESOURCE);
    resource["oneOf"] = ["agent", "members", "xml"].map(|key| json!({ "required": [key] })).into();
    resource
}

fn operations() -> Value {
    let settings = keys::operation_settings().map(|spec| (spec.name, option(spec, |value| value)));
    let mut operations = each(only(settings, &[]));
    operations["propertyNames"] = without_slips(&keys::OPERATIONS, "(:.*)?");
    operations
}

fn constraint(kind: &Constraint) -> Value {
    let value = |key| match key {
        _ if kind.flags.iter().any(|(flag, _)| *flag == key) => json!({ "type": "boolean" }),
        "score" => reference("score"),
        _ => keys::words_of(key).map_or_else(|| reference("text"), |it| json!({ "enum": it })),
    };
    only(kind.keys().into_iter().map(|key| (key, value(key))), &kind.required.map(|(key, _)| key))
}

fn cluster_options() -> Value {
    let mut options = typed_settings(&[OPTIONS, DESCRIPTIVE_OPTIONS].concat());
    options["additionalProperties"] = false.into();
    options
}

/// Programs may keep their own options beside the known ones, so only a slip in a known name is a mistake.
fn options(known: &[OptionSpec]) -> Value {
    let mut table = typed_settings(known);
    let names = Vec::from_iter(known.iter().flat_map(OptionSpec::names));
    table["propertyNames"] = without_slips(&names, "");
    table
}

/// A table with any keys, of which the known ones have types.
fn typed_settings(known: &[OptionSpec]) -> Value {
    let known = known
        .iter()
        .flat_map(|spec| spec.names().map(move |name| (name.to_owned(), option(spec, or_source))));
    let mut table = each(reference("value"));
    table["properties"] = Map::from_iter(known).into();
    table
}

fn option(spec: &OptionSpec, widen: fn(Value) -> Value) -> Value {
    let expected = ValueType::of(spec);
    let (value, examples) = match &expected {
        ValueType::Text | ValueType::Delays => (reference("text"), json!([])),
        ValueType::Boolean => (reference("boolean"), json!([true, false])),
        ValueType::Duration { .. } => (reference("duration"), json!([])),
        ValueType::Number { takes_infinity: true, .. } => (reference("score"), json!([])),
        ValueType::Number { .. } => (reference("number"), json!([])),
        ValueType::Percentage => (reference("percentage"), json!([])),
        ValueType::Word(words) => (matching(&["string"], &any_case(words)), json!(words)),
    };
    let mut option = described(widen(value), &format!("{} ({expected})", spec.meaning));
    option["examples"] = examples;
    option
}

/// A whole number, or a text with this pattern.
fn numeric(pattern: &str) -> Value {
    matching(&["integer", "string"], pattern)
}

/// Each option also takes the word for its default.
fn matching(types: &[&str], pattern: &str) -> Value {
    json!({ "type": types, "pattern": format!("^({pattern}|#?{})$", any_case(&["default"])) })
}

/// A pattern for these words. The patterns of a schema have no flag that ignores case.
fn any_case(words: &[&str]) -> String {
    let letter = |c: char| {
        if c.is_ascii_alphabetic() {
            format!("[{}{}]", c.to_ascii_lowercase(), c.to_ascii_uppercase())
        } else {
            c.to_string()
        }
    };
    Vec::from_iter(words.iter().map(|word| String::from_iter(word.chars().map(letter)))).join("|")
}

/// Any name, unless it is a known one with a letter added, dropped, replaced or swapped. `end` may follow it.
fn without_slips(known: &[&str], end: &str) -> Value {
    let mut slips = Vec::new();
    for name in known {
        slips.push(format!("{name}[^:]"));
        for at in 0..name.len() {
            let (before, letter, after) = (&name[..at], &name[at..=at], &name[at + 1..]);
            slips.push(format!("{before}(.{letter}?)?{after}"));
            if let Some((next, rest)) = after.split_at_checked(1) {
                slips.push(format!("{before}{next}{letter}{rest}"));
            }
        }
    }
    let one_of = |names: String| json!({ "pattern": format!("^({names}){end}$") });
    json!({ "anyOf": [one_of(known.join("|")), { "not": one_of(slips.join("|")) }] })
}
