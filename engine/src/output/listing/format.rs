//! Nested lists, as text for people or as XML for programs.
//!
//! In text, a list has a title and items. An item is indented by two spaces per level and begins
//! with `* `. In XML, lists and items are elements; what only people need is left out.

use std::collections::BTreeMap;
use std::fmt::Display;

use super::result::Envelope;
use crate::cib::parse::{Document, ElementId, XmlWriter};

/// Attributes of an element, in order.
pub(crate) type Attributes<'a> = &'a [(&'a str, &'a str)];

/// A list under construction.
#[derive(Default)]
pub(crate) struct Listing {
    text: String,
    /// Number of open lists.
    depth: usize,
    /// A title that is written together with the first item.
    title: Option<String>,
    /// The document, if the output is XML.
    xml: Option<Xml>,
}

struct Xml {
    /// The command that is answered.
    request: String,
    document: Document,
    /// Open elements, the root first.
    open: Vec<ElementId>,
    /// Texts in elements, which [`Document`] does not have.
    texts: BTreeMap<ElementId, String>,
}

impl Xml {
    /// Writes the children of an element, with their texts.
    fn write_children(&self, parent: ElementId, out: &mut XmlWriter) {
        for child in self.document.children(parent) {
            let (name, attributes) = (self.document.name(child), self.document.attrs(child));
            match self.texts.get(&child) {
                Some(text) => out.text(name, attributes, text),
                None => out.within(name, attributes, |out| self.write_children(child, out)),
            }
        }
    }
}

impl Listing {
    /// A list that is written as XML, in answer to `request`.
    pub(crate) fn xml(request: &str) -> Self {
        let document = Envelope::of(request).document();
        let open = vec![document.root()];
        let xml = Xml { request: request.to_owned(), document, open, texts: BTreeMap::new() };
        Self { xml: Some(xml), ..Self::default() }
    }

    /// The document and its innermost open element, if the output is XML.
    pub(crate) fn document(&mut self) -> Option<(&mut Document, ElementId)> {
        let xml = self.xml.as_mut()?;
        let open = xml.open.last().copied();
        Some((&mut xml.document, open?))
    }

    /// The text; empty if the output is XML.
    pub(crate) fn into_text(self) -> String {
        self.text
    }

    /// The whole output. XML ends with the exit code and the errors.
    pub(crate) fn finish(self, code: i32, errors: &[String]) -> String {
        let Some(xml) = self.xml else {
            return self.text;
        };
        let content = |out: &mut XmlWriter| xml.write_children(xml.document.root(), out);
        Envelope::of(&xml.request).write(content, code, errors)
    }

    /// Writes a line without indentation.
    pub(crate) fn line(&mut self, line: impl Display) {
        self.text.push_str(&format!("{line}\n"));
    }

    /// Writes an empty line.
    pub(crate) fn spacer(&mut self) {
        self.text.push('\n');
    }

    /// Writes an empty line, unless it would be the first line.
    pub(crate) fn gap(&mut self) {
        self.spacer_after(!self.text.is_empty());
    }

    /// Writes an empty line if something was shown before.
    pub(crate) fn spacer_after(&mut self, shown: bool) {
        if shown {
            self.spacer();
        }
    }

    /// Opens a list whose title, and an empty line before it, are written only if an item follows.
    pub(crate) fn begin_section(&mut self, title: &str) {
        self.title = Some(title.to_owned());
    }

    /// Closes a list that [`Listing::begin_section`] opened.
    pub(crate) fn end_section(&mut self) {
        if self.title.take().is_none() {
            self.end();
        }
    }

    fn write_title(&mut self) {
        if let Some(title) = self.title.take() {
            self.gap();
            self.begin(title);
        }
    }

    /// Opens a list with a title.
    pub(crate) fn begin(&mut self, title: impl Display) {
        self.write_title();
        self.bullet();
        self.text.push_str(&format!("{title}:\n"));
        self.depth += 1;
        if let Some(xml) = &mut self.xml {
            xml.open.extend_from_within(xml.open.len() - 1..);
        }
    }

    /// Writes what follows one level deeper than before, or less deep again.
    pub(crate) fn deeper(&mut self, is_deeper: bool) {
        self.depth = if is_deeper { self.depth + 1 } else { self.depth - 1 };
    }

    /// Opens a list that is an element in XML.
    pub(crate) fn begin_as(&mut self, title: impl Display, name: &str) {
        self.begin(title);
        if let Some(xml) = &mut self.xml
            && let Some(open) = xml.open.last_mut()
        {
            *open = xml.document.append(*open, name);
        }
    }

    /// Closes the innermost list.
    pub(crate) fn end(&mut self) {
        self.depth -= 1;
        if let Some(xml) = &mut self.xml {
            xml.open.pop();
        }
    }

    /// Writes an item that is only for people.
    pub(crate) fn item(&mut self, item: impl Display) {
        self.write_title();
        self.bullet();
        self.text.push_str(&format!("{item}\n"));
    }

    /// Writes an item: its text for people, or an element in XML.
    pub(crate) fn item_as(&mut self, item: impl Display, name: &str, attributes: Attributes<'_>) {
        match self.document() {
            Some((document, open)) => {
                add(document, open, name, attributes);
            }
            None => self.item(item),
        }
    }

    /// Like [`Listing::item_as`], with values that are child elements in XML.
    pub(crate) fn item_with(
        &mut self,
        item: impl Display,
        name: &str,
        attributes: Attributes<'_>,
        values: &[(String, String)],
    ) {
        let Some(xml) = &mut self.xml else {
            self.item(item);
            return;
        };
        let Some(&open) = xml.open.last() else { return };
        let e = add(&mut xml.document, open, name, attributes);
        for (name, value) in values {
            let child = xml.document.append(e, name);
            xml.texts.insert(child, value.clone());
        }
    }

    fn bullet(&mut self) {
        if self.depth > 0 {
            for _ in 0..self.depth {
                self.text.push_str("  ");
            }
            self.text.push_str("* ");
        }
    }
}

/// The spaces that fill a column after a text. The width counts bytes, as in C's `printf`.
pub(crate) fn padding(text: &str, width: usize) -> String {
    " ".repeat(width.saturating_sub(text.len()))
}

/// Adds an element with attributes.
pub(crate) fn add(
    document: &mut Document,
    parent: ElementId,
    name: &str,
    attributes: Attributes<'_>,
) -> ElementId {
    let e = document.append(parent, name);
    for (name, value) in attributes {
        document.set_attr(e, name, value);
    }
    e
}
