//! Parses XML into a [`Document`]: an editable tree of elements and attributes with positions.
//!
//! A document is a few flat tables over its source text. Elements and attributes have dense 32-bit
//! numbers, and names are interned ([`names`]). An attribute takes 12 bytes, which point into the
//! source. Only edited values, and values with references, are stored separately. Text and
//! processing instructions have no meaning in a CIB and are dropped.
//!
//! Comments are kept for the people who wrote them. They are elements with a name of their own, and
//! everything that walks through a document skips them, except [`Document::nodes`].
//!
//! Nothing here recurses, so nesting depth does not use the stack.

mod chars;
mod compare;
mod edit;
mod error;
mod excerpt;
mod ids;
mod matches;
pub mod names;
mod revision;
mod rewrite;
mod scan;
mod shared_text;
mod stream;
#[cfg(test)]
mod tests;
mod write;

use std::fmt;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock};

pub use chars::is_attribute_name;
pub(crate) use chars::valid_id;
pub use error::{ErrorKind, ParseError};
pub use ids::{IdIndex, Referent, Scope};
pub use matches::{Matches, Matching};
pub use names::Name;
use names::Names;
use revision::Revisions;
pub use rewrite::Rewriter;
pub(crate) use scan::is_xml_name;
pub use shared_text::SharedText;
pub use stream::{OpenElement, XmlAttributes, XmlWriter};
pub use write::escape_attribute;

/// The number of an element in its document. Numbers are dense and start at 0 for the root, in
/// document order. Elements that are added later follow.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ElementId(u32);

impl ElementId {
    /// The element with this number.
    pub(crate) fn at(index: usize) -> Self {
        Self(index as u32)
    }

    /// The number, to index tables with.
    pub fn index(self) -> usize {
        self.0 as usize
    }
}

impl fmt::Debug for ElementId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "element {}", self.0)
    }
}

/// A position in the source text.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Hash)]
pub struct Position {
    /// Line, from 1.
    pub line: u32,
    /// Column in characters, from 1.
    pub column: u32,
}

/// Limits for a source text. The defaults are at least those of libxml2, so that every CIB that
/// Pacemaker accepts is accepted.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Bytes of text; never more than 2 GiB.
    pub bytes: usize,
    pub depth: usize,
    /// Number of attributes of one element.
    pub attributes: usize,
    /// Bytes of one element or attribute name.
    pub name_bytes: usize,
    /// Bytes of one attribute value.
    pub value_bytes: usize,
}

/// Offsets have 32 bits, and edits need room as well.
const MAX_BYTES: usize = 1 << 31;

impl Default for Limits {
    fn default() -> Self {
        Self {
            bytes: MAX_BYTES,
            depth: 256,
            attributes: 100_000,
            name_bytes: 50_000,
            value_bytes: 10_000_000,
        }
    }
}

/// A source text with an index of its lines, shared by all clones of a document.
#[derive(Debug, Default)]
struct Source {
    text: String,
    /// Offsets of the line starts; computed when the first position is needed.
    lines: OnceLock<Vec<u32>>,
    /// Number of [revisions](revision) that these documents have taken.
    revisions: AtomicU64,
}

impl Source {
    fn new(text: String) -> Self {
        Self { text, ..Self::default() }
    }

    fn position(&self, offset: usize) -> Position {
        let lines = self.lines.get_or_init(|| {
            let newlines = self.text.bytes().enumerate().filter(|&(_, byte)| byte == b'\n');
            std::iter::once(0).chain(newlines.map(|(at, _)| at as u32 + 1)).collect()
        });
        let line = lines.partition_point(|&start| start as usize <= offset);
        let start = lines[line - 1] as usize;
        let before = self.text.get(start..offset).unwrap_or_default();
        Position { line: line as u32, column: before.chars().count() as u32 + 1 }
    }
}

const NONE: u32 = u32::MAX;

#[derive(Clone, Debug)]
struct Element {
    name: Name,
    parent: u32,
    first_child: u32,
    last_child: u32,
    previous: u32,
    next: u32,
    /// The element has `attributes` entries of the attribute table, starting here.
    first_attribute: u32,
    attributes: u32,
    /// Offset of its `<` in the source; `NONE` if it was added later.
    offset: u32,
}

/// A name, and a range of the document's text: first the source, then the edits.
#[derive(Clone, Copy, Debug)]
struct Attribute {
    name: Name,
    start: u32,
    len: u32,
}

/// An XML document of elements and attributes, as a tree that can be edited.
///
/// Clones share the source text. Removed elements and replaced attributes use memory until
/// [`Document::compact`]. The memory for replaced values is bounded without it.
#[derive(Clone, Debug)]
pub struct Document {
    source: Arc<Source>,
    /// Values that do not occur literally in the source.
    edits: String,
    /// Bytes of `edits` that are no longer used.
    stale_edits: usize,
    /// Entries of `attributes` that are no longer used.
    stale_attributes: usize,
    /// Number of removed elements.
    stale_elements: usize,
    names: Names,
    elements: Vec<Element>,
    attributes: Vec<Attribute>,
    revisions: Revisions,
}

impl Document {
    /// Reads a document.
    ///
    /// # Errors
    /// The text is not UTF-8, not well-formed, or exceeds a limit.
    pub fn parse(bytes: &[u8], limits: &Limits) -> Result<Self, ParseError> {
        Self::parse_owned(bytes.to_owned(), limits)
    }

    /// Reads a document from bytes without copying them.
    ///
    /// # Errors
    /// As [`Document::parse`].
    pub fn parse_owned(bytes: Vec<u8>, limits: &Limits) -> Result<Self, ParseError> {
        scan::parse(bytes, limits)
    }

    /// Creates a document with a root element and nothing else.
    pub fn new(root: &str) -> Self {
        let mut names = Names::default();
        let root = Element::new(names.intern(root), NONE, NONE);
        Self {
            source: Arc::default(),
            edits: String::new(),
            stale_edits: 0,
            stale_attributes: 0,
            stale_elements: 0,
            names,
            elements: vec![root],
            attributes: Vec::new(),
            revisions: Revisions::default(),
        }
    }

    /// The root element.
    pub fn root(&self) -> ElementId {
        ElementId(0)
    }

    /// The element with this number, if there ever was one.
    pub fn element_at(&self, index: usize) -> Option<ElementId> {
        let number = u32::try_from(index).ok()?;
        (index < self.elements.len()).then_some(ElementId(number))
    }

    /// One more than the highest element number: the size of a table indexed by element.
    pub fn element_count(&self) -> usize {
        self.elements.len()
    }

    /// The name of an element.
    pub fn name(&self, e: ElementId) -> &str {
        self.names.text(self.name_of(e))
    }

    /// The name of an element, to compare with [`names`] constants.
    pub fn name_of(&self, e: ElementId) -> Name {
        self.element(e).name
    }

    /// Whether an element has this name.
    pub fn is(&self, e: ElementId, name: Name) -> bool {
        self.name_of(e) == name
    }

    /// The text of a name.
    pub fn name_text(&self, name: Name) -> &str {
        self.names.text(name)
    }

    /// The number of a name, if it is well known or occurs in this document.
    pub fn find_name(&self, text: &str) -> Option<Name> {
        self.names.find(text)
    }

    /// The value of an attribute, by a name that is known only at run time.
    pub fn attr(&self, e: ElementId, name: &str) -> Option<&str> {
        self.attr_by(e, self.names.find(name)?)
    }

    /// The value of an attribute.
    pub fn attr_by(&self, e: ElementId, name: Name) -> Option<&str> {
        let attribute = self.attributes_of(e).iter().find(|a| a.name == name)?;
        Some(self.value(attribute))
    }

    /// The values of several attributes, found in one pass.
    pub(crate) fn attrs_of<const N: usize>(
        &self,
        e: ElementId,
        wanted: [Name; N],
    ) -> [Option<&str>; N] {
        let mut values = [None; N];
        for attribute in self.attributes_of(e) {
            if let Some(at) = wanted.iter().position(|&name| name == attribute.name) {
                values[at] = Some(self.value(attribute));
            }
        }
        values
    }

    /// The value of the attribute `id`.
    pub fn id(&self, e: ElementId) -> Option<&str> {
        self.attr_by(e, names::ID)
    }

    /// Names and values of the attributes, in document order.
    pub fn attrs(&self, e: ElementId) -> impl DoubleEndedIterator<Item = (&str, &str)> + Clone {
        self.attributes_of(e).iter().map(|a| (self.names.text(a.name), self.value(a)))
    }

    /// Like [`Document::attrs`], with interned names.
    pub fn attrs_by(&self, e: ElementId) -> impl DoubleEndedIterator<Item = (Name, &str)> + Clone {
        self.attributes_of(e).iter().map(|a| (a.name, self.value(a)))
    }

    /// The parent; none for the root and for removed elements.
    pub fn parent(&self, e: ElementId) -> Option<ElementId> {
        some(self.element(e).parent)
    }

    /// The child elements in document order.
    pub fn children(&self, e: ElementId) -> Siblings<'_> {
        Siblings { document: self, next: self.element(e).first_child }
    }

    /// The child elements in reverse document order.
    pub fn children_reversed(&self, e: ElementId) -> impl Iterator<Item = ElementId> {
        let last = some(self.element(e).last_child);
        let all = std::iter::successors(last, |&child| some(self.element(child).previous));
        all.filter(|&child| !self.is_comment(child))
    }

    /// The child elements and the comments between them, in document order.
    pub fn nodes(&self, e: ElementId) -> impl Iterator<Item = ElementId> + Clone {
        let first = some(self.element(e).first_child);
        std::iter::successors(first, |&node| some(self.element(node).next))
    }

    /// The text of a comment; none for elements.
    pub fn comment(&self, node: ElementId) -> Option<&str> {
        self.attr_by(node, names::COMMENT)
    }

    /// Whether this is a comment, not an element.
    pub fn is_comment(&self, node: ElementId) -> bool {
        self.name_of(node) == names::COMMENT
    }

    /// The child elements with a name.
    pub fn children_by(&self, e: ElementId, name: Name) -> impl Iterator<Item = ElementId> + Clone {
        self.children(e).filter(move |&child| self.name_of(child) == name)
    }

    /// The child elements with a name that is known only at run time.
    pub fn children_named(&self, e: ElementId, name: &str) -> impl Iterator<Item = ElementId> {
        let name = self.names.find(name);
        self.children(e).filter(move |&child| Some(self.name_of(child)) == name)
    }

    /// The first child element with a name that is known only at run time.
    pub fn child(&self, e: ElementId, name: &str) -> Option<ElementId> {
        self.children_named(e, name).next()
    }

    /// The first child element with a name.
    pub fn child_by(&self, e: ElementId, name: Name) -> Option<ElementId> {
        self.children_by(e, name).next()
    }

    /// The first child element.
    pub fn first_child(&self, e: ElementId) -> Option<ElementId> {
        self.children(e).next()
    }

    /// The last child element.
    pub fn last_child(&self, e: ElementId) -> Option<ElementId> {
        self.children_reversed(e).next()
    }

    /// The next sibling.
    pub fn next_sibling(&self, e: ElementId) -> Option<ElementId> {
        Siblings { document: self, next: self.element(e).next }.next()
    }

    /// An element and everything below it, in document order.
    pub fn subtree(&self, e: ElementId) -> Subtree<'_> {
        Subtree { document: self, top: e, next: Some(e), comments: false }
    }

    /// The same with comments.
    pub fn subtree_nodes(&self, e: ElementId) -> Subtree<'_> {
        Subtree { comments: true, ..self.subtree(e) }
    }

    /// Everything below an element, in document order.
    pub fn descendants(&self, e: ElementId) -> impl Iterator<Item = ElementId> + Clone {
        self.subtree(e).skip(1)
    }

    /// Everything below an element with a name, in document order.
    pub fn descendants_by(
        &self,
        e: ElementId,
        name: Name,
    ) -> impl Iterator<Item = ElementId> + Clone {
        self.descendants(e).filter(move |&below| self.name_of(below) == name)
    }

    /// The only element with this name in the whole document; none if there are several. Pacemaker
    /// finds the sections of a CIB in this way.
    pub fn only(&self, name: Name) -> Option<ElementId> {
        let mut found = (0..self.elements.len() as u32)
            .map(ElementId)
            .filter(|&e| self.name_of(e) == name && self.is_in_tree(e));
        let first = found.next()?;
        found.next().is_none().then_some(first)
    }

    /// Whether an element is part of the tree: neither unlinked nor removed.
    fn is_in_tree(&self, e: ElementId) -> bool {
        let top = std::iter::successors(Some(e), |&e| self.parent(e)).last();
        top == Some(self.root())
    }

    /// The position of an element in the source text; none if it was added later.
    pub fn position(&self, e: ElementId) -> Option<Position> {
        match self.element(e).offset {
            NONE => None,
            offset => Some(self.source.position(offset as usize)),
        }
    }

    /// The position of an element, or of the nearest ancestor that has one.
    pub fn nearest_position(&self, e: ElementId) -> Option<Position> {
        let mut around = std::iter::successors(Some(e), |&e| self.parent(e));
        around.find_map(|e| self.position(e))
    }

    /// The position of an attribute's value, or else of its element.
    pub fn attr_position(&self, e: ElementId, name: Name) -> Option<Position> {
        let attribute = self.attributes_of(e).iter().find(|a| a.name == name)?;
        match attribute.start as usize {
            start if start < self.source.text.len() => Some(self.source.position(start)),
            _ => self.position(e),
        }
    }

    fn element(&self, e: ElementId) -> &Element {
        &self.elements[e.index()]
    }

    fn attributes_of(&self, e: ElementId) -> &[Attribute] {
        let element = self.element(e);
        let first = element.first_attribute as usize;
        &self.attributes[first..first + element.attributes as usize]
    }

    fn value(&self, attribute: &Attribute) -> &str {
        let (start, len) = (attribute.start as usize, attribute.len as usize);
        match start.checked_sub(self.source.text.len()) {
            None => &self.source.text[start..start + len],
            Some(start) => &self.edits[start..start + len],
        }
    }
}

impl Element {
    fn new(name: Name, parent: u32, offset: u32) -> Self {
        Self {
            name,
            parent,
            first_child: NONE,
            last_child: NONE,
            previous: NONE,
            next: NONE,
            first_attribute: 0,
            attributes: 0,
            offset,
        }
    }
}

fn some(number: u32) -> Option<ElementId> {
    (number != NONE).then_some(ElementId(number))
}

/// An element and its following siblings.
#[derive(Clone)]
pub struct Siblings<'d> {
    document: &'d Document,
    next: u32,
}

impl Iterator for Siblings<'_> {
    type Item = ElementId;

    fn next(&mut self) -> Option<ElementId> {
        loop {
            let e = some(self.next)?;
            let element = self.document.element(e);
            self.next = element.next;
            if element.name != names::COMMENT {
                return Some(e);
            }
        }
    }
}

/// An element and everything below it, in document order.
#[derive(Clone)]
pub struct Subtree<'d> {
    document: &'d Document,
    top: ElementId,
    next: Option<ElementId>,
    comments: bool,
}

impl Iterator for Subtree<'_> {
    type Item = ElementId;

    fn next(&mut self) -> Option<ElementId> {
        loop {
            let e = self.next?;
            let first = some(self.document.element(e).first_child);
            self.next = first.or_else(|| self.after(e));
            if self.comments || e == self.top || !self.document.is_comment(e) {
                return Some(e);
            }
        }
    }
}

impl Subtree<'_> {
    /// The next node that is not below `e`.
    fn after(&self, mut e: ElementId) -> Option<ElementId> {
        while e != self.top {
            if let Some(next) = some(self.document.element(e).next) {
                return Some(next);
            }
            e = self.document.parent(e)?;
        }
        None
    }
}
