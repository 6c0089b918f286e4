//! Makes valid XML ids from names, which may contain any text.

use lockstep_engine::parse::{Document, is_attribute_name};

#[cfg(test)]
mod tests;

/// A text with a dot for each character that an id may not contain. The text must begin like an id.
pub fn as_id(text: &str) -> String {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || is_attribute_name(&format!("_{c}"));
    text.chars().map(|c| if is_allowed(c) { c } else { '.' }).collect()
}

/// The id for a new element, made from a text. It gets a number if it is taken: different names can lead to one id.
pub(crate) fn new_id(cib: &Document, text: &str) -> String {
    let id = as_id(text);
    if !cib.has_id(&id) {
        return id;
    }
    let mut numbered = (1_u64..).map(|number| format!("{id}-{number}"));
    numbered.find(|id| !cib.has_id(id)).unwrap_or_default()
}
