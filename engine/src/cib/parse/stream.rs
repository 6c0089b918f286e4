//! Writes XML element by element, without a [`Document`](super::Document).

use super::escape_attribute;

/// Writes XML as Pacemaker does: one tag on each line, indented by two spaces for each level.
#[derive(Debug, Default)]
pub struct XmlWriter {
    text: String,
    /// Number of open elements.
    depth: usize,
}

impl XmlWriter {
    /// Writes an element without content.
    pub fn element<'a>(&mut self, name: &str, attributes: impl XmlAttributes<'a>) {
        self.start_tag(name, attributes);
        self.text.push_str("/>\n");
    }

    /// Writes an element with the children that `children` writes.
    pub fn within<'a>(
        &mut self,
        name: &str,
        attributes: impl XmlAttributes<'a>,
        children: impl FnOnce(&mut Self),
    ) {
        let open = self.open(name, attributes);
        children(self);
        self.close(open);
    }

    /// Begins an element. Everything until [`XmlWriter::close`] is its content.
    pub fn open<'n, 'a>(
        &mut self,
        name: &'n str,
        attributes: impl XmlAttributes<'a>,
    ) -> OpenElement<'n> {
        self.start_tag(name, attributes);
        self.text.push_str(">\n");
        self.depth += 1;
        OpenElement { name, content_at: self.text.len() }
    }

    /// Ends the innermost open element.
    pub fn close(&mut self, element: OpenElement<'_>) {
        self.depth -= 1;
        if self.text.len() == element.content_at {
            self.text.truncate(element.content_at - ">\n".len());
            self.text.push_str("/>\n");
        } else {
            self.indent();
            self.end_tag(element.name);
        }
    }

    /// Writes an element that contains a text. Quotes and line breaks stay as they are.
    pub fn text<'a>(&mut self, name: &str, attributes: impl XmlAttributes<'a>, text: &str) {
        self.start_tag(name, attributes);
        self.text.push('>');
        self.text.push_str(&text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;"));
        self.end_tag(name);
    }

    /// Writes an element that contains a text as CDATA.
    pub fn cdata<'a>(&mut self, name: &str, attributes: impl XmlAttributes<'a>, text: &str) {
        self.start_tag(name, attributes);
        // A CDATA section ends at the first `]]>`.
        self.text.extend(["><![CDATA[", &text.replace("]]>", "]]]]><![CDATA[>"), "]]>"]);
        self.end_tag(name);
    }

    /// Indents and adds lines that are XML already.
    pub fn lines(&mut self, xml: &str) {
        for line in xml.lines() {
            self.indent();
            self.text.extend([line, "\n"]);
        }
    }

    /// A writer for the children of a root element that is written later, with [`XmlWriter::append`].
    #[must_use]
    pub fn below_root() -> Self {
        Self { text: String::new(), depth: 1 }
    }

    /// Adds the output of another writer of the same depth, unchanged.
    pub fn append(&mut self, other: &Self) {
        self.text.push_str(&other.text);
    }

    /// The XML that was written.
    #[must_use]
    pub fn finish(self) -> String {
        self.text
    }

    fn start_tag<'a>(&mut self, name: &str, attributes: impl XmlAttributes<'a>) {
        self.indent();
        self.text.extend(["<", name]);
        for (name, value) in attributes {
            self.text.extend([" ", name, "=\""]);
            escape_attribute(value, &mut self.text);
            self.text.push('"');
        }
    }

    fn end_tag(&mut self, name: &str) {
        self.text.extend(["</", name, ">\n"]);
    }

    fn indent(&mut self) {
        self.text.extend(std::iter::repeat_n("  ", self.depth));
    }
}

/// The names and values of an element's attributes, in order.
pub trait XmlAttributes<'a>: IntoIterator<Item = (&'a str, &'a str)> {}

impl<'a, T: IntoIterator<Item = (&'a str, &'a str)>> XmlAttributes<'a> for T {}

/// An element whose end tag is not written yet.
#[derive(Debug)]
#[must_use = "an open element has to be closed"]
pub struct OpenElement<'n> {
    name: &'n str,
    /// The position behind the start tag.
    content_at: usize,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn markup_in_values_and_texts_stays_text() {
        let mut out = XmlWriter::default();
        out.within("a", [("name", "\"<\n")], |out| {
            out.within("empty", [], |_| ());
            out.text("text", [], "1 < 2 & \"3\"");
            out.cdata("data", [], "<b>]]>");
        });
        let expected = r#"<a name="&quot;&lt;&#x0A;">
  <empty/>
  <text>1 &lt; 2 &amp; "3"</text>
  <data><![CDATA[<b>]]]]><![CDATA[>]]></data>
</a>
"#;
        assert_eq!(out.finish(), expected);
    }
}
