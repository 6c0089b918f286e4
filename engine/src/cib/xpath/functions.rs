//! The functions of XPath 1.0.

use std::collections::BTreeSet;

use super::evaluate::{Context, Evaluator};
use super::read::Expression;
use super::value::{Node, Value};
use super::{Document, XPathError};

/// Calls a function.
pub(super) fn call(
    evaluator: &mut Evaluator<'_>,
    name: &str,
    arguments: &[Expression],
    here: Context,
) -> Result<Value, XPathError> {
    let document = evaluator.document;
    let expected = match name {
        "last" | "position" | "true" | "false" => 0..=0,
        "string" | "number" | "string-length" | "normalize-space" | "name" | "local-name"
        | "namespace-uri" => 0..=1,
        "count" | "sum" | "not" | "boolean" | "floor" | "ceiling" | "round" | "id" | "lang" => {
            1..=1
        }
        "contains" | "starts-with" | "substring-before" | "substring-after" => 2..=2,
        "substring" => 2..=3,
        "translate" => 3..=3,
        "concat" => 2..=usize::MAX,
        _ => return Err(XPathError::Invalid(format!("there is no function {name}()"))),
    };
    if !expected.contains(&arguments.len()) {
        let message = format!("{name}() does not take {} arguments", arguments.len());
        return Err(XPathError::Invalid(message));
    }
    if ["count", "sum", "name", "local-name", "namespace-uri"].contains(&name) {
        let nodes = match arguments.first() {
            Some(argument) => evaluator.nodes(argument, here)?,
            None => vec![here.node],
        };
        return Ok(of_nodes(document, name, &nodes));
    }
    if name == "id" {
        evaluator.visit_all()?;
    }
    let mut values = Vec::with_capacity(arguments.len());
    for argument in arguments {
        values.push(evaluator.value(argument, here)?);
    }
    if let ("string" | "number" | "string-length" | "normalize-space", true) =
        (name, values.is_empty())
    {
        values.push(Value::Nodes(vec![here.node]));
    }
    Ok(match name {
        "last" => Value::Number(here.size as f64),
        "position" => Value::Number(here.position as f64),
        "true" => Value::Boolean(true),
        "false" => Value::Boolean(false),
        "not" => Value::Boolean(!values[0].boolean()),
        "boolean" => Value::Boolean(values[0].boolean()),
        // Nothing has a language.
        "lang" => Value::Boolean(false),
        "id" => Value::Nodes(with_ids(document, &values[0])),
        "number" | "floor" | "ceiling" | "round" => {
            let number = values[0].number(document);
            Value::Number(match name {
                "floor" => number.floor(),
                "ceiling" => number.ceil(),
                // Halves are rounded up.
                "round" => (number + 0.5).floor(),
                _ => number,
            })
        }
        _ => {
            let texts: Vec<String> = values.iter().map(|value| value.text(document)).collect();
            let number = |at: usize| values.get(at).map(|value| value.number(document));
            of_texts(name, &texts, number(1), number(2))
        }
    })
}

fn of_nodes(document: &Document, name: &str, nodes: &[Node]) -> Value {
    let first = nodes.first().map_or("", |node| node.name(document));
    match name {
        "count" => Value::Number(nodes.len() as f64),
        "sum" => {
            let numbers = nodes.iter().map(|node| super::value::number(node.text(document)));
            Value::Number(numbers.sum())
        }
        "name" => Value::Text(first.to_owned()),
        "local-name" => Value::Text(first.rsplit(':').next().unwrap_or_default().to_owned()),
        // Prefixes are part of names here.
        _ => Value::Text(String::new()),
    }
}

/// The elements with ids from a list. Only `xml:id` counts, because a CIB declares no other.
fn with_ids(document: &Document, value: &Value) -> Vec<Node> {
    let ids = match value {
        Value::Nodes(nodes) => {
            nodes.iter().map(|node| node.text(document)).collect::<Vec<_>>().join(" ")
        }
        other => other.text(document),
    };
    let all = document.subtree(document.root());
    let ids: BTreeSet<&str> = ids.split_ascii_whitespace().collect();
    let is_wanted = |id: &str| ids.contains(id);
    all.filter(|e| document.attr(*e, "xml:id").is_some_and(is_wanted)).map(Node::Element).collect()
}

fn of_texts(name: &str, texts: &[String], second: Option<f64>, third: Option<f64>) -> Value {
    let first = texts[0].as_str();
    let other = texts.get(1).map_or("", String::as_str);
    match name {
        "contains" => Value::Boolean(first.contains(other)),
        "starts-with" => Value::Boolean(first.starts_with(other)),
        "string-length" => Value::Number(first.chars().count() as f64),
        "substring-before" => {
            Value::Text(first.split_once(other).map_or("", |(before, _)| before).to_owned())
        }
        "substring-after" => {
            Value::Text(first.split_once(other).map_or("", |(_, after)| after).to_owned())
        }
        "substring" => {
            let round = |number: f64| (number + 0.5).floor();
            let from = round(second.unwrap_or(1.0));
            let end = third.map_or(f64::INFINITY, |length| from + round(length));
            let characters = (1..).zip(first.chars());
            let inside = characters.filter(|(at, _)| {
                let at = f64::from(*at);
                at >= from && at < end
            });
            Value::Text(inside.map(|(_, c)| c).collect())
        }
        "normalize-space" => {
            let words = first.split([' ', '\t', '\r', '\n']).filter(|word| !word.is_empty());
            Value::Text(words.collect::<Vec<_>>().join(" "))
        }
        "translate" => {
            let to: Vec<char> = texts[2].chars().collect();
            let translated =
                first.chars().filter_map(|c| match other.chars().position(|o| o == c) {
                    Some(at) => to.get(at).copied(),
                    None => Some(c),
                });
            Value::Text(translated.collect())
        }
        "concat" => Value::Text(texts.concat()),
        _ => Value::Text(first.to_owned()),
    }
}
