//! Writes a tree as TOML or JSON.

use serde::{Serialize, Serializer};
use toml_writer::{ToTomlKey as _, ToTomlValue as _, TomlStringBuilder};

use super::tree::{Item, Value};

/// A table that needs a longer line gets one line for each of its keys.
const MAX_LINE: usize = 160;

/// The sections in which each entry has a heading.
const WITH_HEADINGS: [&str; 2] = ["nodes", "resources"];

pub(super) fn toml(sections: &[Item]) -> String {
    let mut tables = Vec::new();
    for section in sections {
        if WITH_HEADINGS.contains(&section.key.as_str()) && !items(section).is_empty() {
            let heading = |entry: &Item| format!("{}.{}", section.key, entry.key.to_toml_key());
            tables.extend(items(section).iter().map(|entry| table(&heading(entry), entry)));
        } else {
            tables.push(table(&section.key, section));
        }
    }
    tables.join("\n")
}

fn items(table: &Item) -> &[Item] {
    table.table().unwrap_or_default()
}

fn table(heading: &str, table: &Item) -> String {
    let lines = items(table).iter().map(|item| {
        let line = assignment(item);
        if line.len() <= MAX_LINE && !line.contains('\n') || items(item).is_empty() {
            return line + "\n";
        }
        let key = item.key.to_toml_key();
        items(item).iter().map(|inner| format!("{key}.{}\n", assignment(inner))).collect()
    });
    format!("[{heading}]\n{}", String::from_iter(lines))
}

fn assignment(item: &Item) -> String {
    let key = item.key.to_toml_key();
    match items(item) {
        [only] => format!("{key}.{}", assignment(only)),
        _ => format!("{key} = {}", inline(&item.value)),
    }
}

fn inline(value: &Value) -> String {
    match value {
        Value::Text(text) if number(text).is_some() || text.parse::<bool>().is_ok() => text.clone(),
        Value::Text(text) => {
            let text_builder = TomlStringBuilder::new(text);
            let block = text_builder.as_ml_literal().filter(|_| text.contains('\n'));
            block.unwrap_or_else(|| text_builder.as_default()).to_toml_value()
        }
        Value::List(all) => {
            format!("[{}]", Vec::from_iter(all.iter().map(|one| inline(&one.value))).join(", "))
        }
        Value::Table(all) if all.is_empty() => "{}".to_owned(),
        Value::Table(all) => {
            format!("{{ {} }}", Vec::from_iter(all.iter().map(assignment)).join(", "))
        }
    }
}

/// The number that a text is, if every program would write it in the same way.
fn number(text: &str) -> Option<i32> {
    text.parse().ok().filter(|number: &i32| number.to_string() == text)
}

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Text(text) => match (number(text), text.parse()) {
                (Some(number), _) => out.serialize_i32(number),
                (_, Ok(flag)) => out.serialize_bool(flag),
                _ => out.serialize_str(text),
            },
            Self::List(all) => out.collect_seq(all.iter().map(|one| &one.value)),
            Self::Table(all) => out.collect_map(all.iter().map(|one| (&one.key, &one.value))),
        }
    }
}
