//! Writes documents as Pacemaker 3.0 does: two spaces per level, one element per line, attributes
//! in document order, no XML declaration.

use super::{Document, ElementId, some};

impl Document {
    /// The whole document as XML.
    pub fn to_xml(&self) -> String {
        let mut text = String::with_capacity(self.source.text.len() + self.edits.len());
        self.write_xml(self.root(), &mut text);
        text
    }

    /// Writes an element with everything below it. The element itself is not indented.
    pub fn write_xml(&self, top: ElementId, text: &mut String) {
        let (mut node, mut depth) = (top, 0);
        loop {
            let first = self.nodes(node).next();
            self.write_start(node, depth, first.is_none(), text);
            if let Some(child) = first {
                (node, depth) = (child, depth + 1);
                continue;
            }
            // Close parents until there is a next sibling.
            loop {
                if node == top {
                    return;
                }
                if let Some(next) = some(self.element(node).next) {
                    node = next;
                    break;
                }
                let Some(parent) = self.parent(node) else { return };
                (node, depth) = (parent, depth - 1);
                self.write_end(node, depth, text);
            }
        }
    }

    pub(super) fn write_end(&self, node: ElementId, depth: usize, text: &mut String) {
        indent(depth, text);
        text.push_str("</");
        text.push_str(self.name(node));
        text.push_str(">\n");
    }

    pub(super) fn write_start(
        &self,
        node: ElementId,
        depth: usize,
        empty: bool,
        text: &mut String,
    ) {
        indent(depth, text);
        if let Some(comment) = self.comment(node) {
            text.push_str("<!--");
            text.push_str(comment);
            text.push_str("-->\n");
            return;
        }
        text.push('<');
        text.push_str(self.name(node));
        for (name, value) in self.attrs(node) {
            text.push(' ');
            text.push_str(name);
            text.push_str("=\"");
            escape_attribute(value, text);
            text.push('"');
        }
        text.push_str(if empty { "/>\n" } else { ">\n" });
    }
}

fn indent(depth: usize, text: &mut String) {
    text.extend(std::iter::repeat_n("  ", depth));
}

/// Appends an attribute value with Pacemaker's escapes: control characters become numbers.
pub fn escape_attribute(value: &str, text: &mut String) {
    // Almost no value has any. Without an early exit, many bytes are checked at once.
    let is_special = |byte: u8| byte.is_ascii_control() | matches!(byte, b'<' | b'>' | b'&' | b'"');
    if !value.bytes().fold(false, |found, byte| found | is_special(byte)) {
        return text.push_str(value);
    }
    let mut plain = 0;
    for (at, byte) in value.bytes().enumerate() {
        let control;
        let escaped = match byte {
            b'<' => "&lt;",
            b'>' => "&gt;",
            b'&' => "&amp;",
            b'"' => "&quot;",
            _ if byte.is_ascii_control() => {
                control = format!("&#x{byte:02X};");
                &control
            }
            _ => continue,
        };
        text.push_str(&value[plain..at]);
        text.push_str(escaped);
        plain = at + 1;
    }
    text.push_str(&value[plain..]);
}
