//! Describes manifests as a JSON Schema, for editors.

use lockstep_engine::config::{
    DESCRIPTIVE_OPTIONS, OPERATION_OPTIONS, OPTIONS, OptionSpec, RESOURCE_OPTIONS,
};
use serde_json::{Map, Value, json};

use super::keys::{self, Constraint, Key};

pub(crate) fn schema() -> Value {
    let mut constraints = Vec::from_iter(keys::CONSTRAINTS.iter().map(constraint));
    constraints.push(only([("xml", reference("text"))], &["xml"]));
    let settings = keys::operation_settings().map(|spec| (spec.name, option(spec, "text")));
    let mut schema = table(keys::FILE);
    schema["$schema"] = json!("http://json-schema.org/draft-07/schema#");
    schema["title"] = json!("Manifest of a Lockstep cluster");
    schema["definitions"] = json!({
        "text": { "type": ["string", "number", "boolean"] },
        "names": { "type": "array", "minItems": 1, "items": reference("text") },
        "source": { "allOf": [table(keys::SOURCE)], "minProperties": 1, "maxProperties": 1 },
        "value": { "anyOf": [reference("text"), reference("source")] },
        "settings": each(reference("value")),
        "secrets": each(reference("source")),
        "cluster-options": options(OPTIONS.iter().chain(DESCRIPTIVE_OPTIONS)),
        "resource-options": options(RESOURCE_OPTIONS),
        "operation-options": options(OPERATION_OPTIONS),
        "operations": each(only(settings, &[])),
        "clone": { "anyOf": [{ "type": "boolean" }, reference("resource-options")] },
        "nodes": each(table(keys::NODE)),
        "resources": each(table(keys::RESOURCE)),
        "constraints": each(json!({ "anyOf": constraints })),
        "sections": only(keys::XML_SECTIONS.map(|name| (name, reference("text"))), &[]),
    });
    schema
}

fn reference(definition: &str) -> Value {
    json!({ "$ref": format!("#/definitions/{definition}") })
}

fn described(definition: &str, meaning: &str) -> Value {
    json!({ "allOf": [reference(definition)], "description": meaning })
}

/// A table with any keys.
fn each(value: Value) -> Value {
    json!({ "type": "object", "additionalProperties": value })
}

/// A table with no other keys than these.
fn only(keys: impl IntoIterator<Item = (&'static str, Value)>, required: &[&str]) -> Value {
    let keys = Map::from_iter(keys.into_iter().map(|(name, value)| (name.to_owned(), value)));
    json!({ "type": "object", "properties": keys, "required": required, "additionalProperties": false })
}

fn table(keys: &[Key]) -> Value {
    only(keys.iter().map(|key| (key.name, described(key.definition, key.meaning))), &[])
}

fn constraint(kind: &Constraint) -> Value {
    let is_flag = |key| kind.flags.iter().any(|(flag, _)| *flag == key);
    let value = |key| if is_flag(key) { json!({ "type": "boolean" }) } else { reference("text") };
    only(kind.keys().into_iter().map(|key| (key, value(key))), &kind.required.map(|(key, _)| key))
}

/// Editors suggest the known options. Programs may keep their own beside them.
fn options(known: impl IntoIterator<Item = &'static OptionSpec>) -> Value {
    let known = known.into_iter().map(|spec| (spec.name.to_owned(), option(spec, "value")));
    let mut table = each(reference("value"));
    table["properties"] = Map::from_iter(known).into();
    table
}

fn option(spec: &OptionSpec, definition: &str) -> Value {
    let mut option = described(definition, &format!("{} ({})", spec.meaning, spec.values));
    option["examples"] = json!(spec.values.words());
    option
}
