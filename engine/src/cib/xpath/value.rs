//! Values of expressions, and how one kind is converted to another.

use crate::cib::parse::{Document, ElementId, Name};

/// A node of a document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Node {
    /// What contains the outermost element.
    Document,
    Element(ElementId),
    Comment(ElementId),
    Attribute(ElementId, Name),
}

impl Node {
    /// The element, or that of an attribute.
    pub fn element(self) -> Option<ElementId> {
        match self {
            Self::Element(e) | Self::Attribute(e, _) => Some(e),
            Self::Document | Self::Comment(_) => None,
        }
    }

    /// The text of an attribute or comment. Elements have none, because a CIB has no text.
    pub(super) fn text(self, document: &Document) -> &str {
        match self {
            Self::Document | Self::Element(_) => "",
            Self::Comment(comment) => document.comment(comment).unwrap_or_default(),
            Self::Attribute(e, name) => document.attr_by(e, name).unwrap_or_default(),
        }
    }

    pub(super) fn name(self, document: &Document) -> &str {
        match self {
            Self::Document | Self::Comment(_) => "",
            Self::Element(e) => document.name(e),
            Self::Attribute(_, name) => document.name_text(name),
        }
    }
}

/// The value of an expression.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Value {
    /// In document order.
    Nodes(Vec<Node>),
    Number(f64),
    Text(String),
    Boolean(bool),
}

impl Value {
    pub(super) fn boolean(&self) -> bool {
        match self {
            Self::Nodes(nodes) => !nodes.is_empty(),
            Self::Number(number) => *number != 0.0 && !number.is_nan(),
            Self::Text(text) => !text.is_empty(),
            Self::Boolean(boolean) => *boolean,
        }
    }

    pub(super) fn number(&self, document: &Document) -> f64 {
        match self {
            Self::Number(number) => *number,
            Self::Boolean(boolean) => f64::from(u8::from(*boolean)),
            Self::Nodes(_) | Self::Text(_) => number(&self.text(document)),
        }
    }

    pub(super) fn text(&self, document: &Document) -> String {
        match self {
            Self::Nodes(nodes) => {
                nodes.first().map_or_else(String::new, |node| node.text(document).to_owned())
            }
            Self::Number(number) if number.is_infinite() => {
                if *number > 0.0 { "Infinity" } else { "-Infinity" }.to_owned()
            }
            // Negative zero has no sign.
            Self::Number(number) if *number == 0.0 => "0".to_owned(),
            Self::Number(number) => number.to_string(),
            Self::Text(text) => text.clone(),
            Self::Boolean(boolean) => boolean.to_string(),
        }
    }
}

/// The number in a text: digits with an optional point and minus sign, nothing else.
pub(super) fn number(text: &str) -> f64 {
    let text = text.trim_matches([' ', '\t', '\r', '\n']);
    let digits = text.trim_prefix('-');
    let is_number = digits.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.')
        && digits.bytes().any(|byte| byte.is_ascii_digit());
    if is_number { text.parse().unwrap_or(f64::NAN) } else { f64::NAN }
}
