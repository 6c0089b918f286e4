//! Compares elements of a document with those of an earlier copy.

use std::sync::Arc;

use super::{Attribute, Document, ElementId, Name, names};

impl Document {
    /// Whether both documents come from the same text, so that elements can be compared by number.
    pub(crate) fn is_related_to(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.source, &other.source) && self.names.agree(&other.names)
    }

    /// Whether it is certain that an element and everything below it is the same in two related documents.
    pub(crate) fn is_untouched(&self, other: &Self, e: ElementId) -> bool {
        self.revision(e) == other.revision(e)
    }

    /// Whether a name occurs in the document, including removed elements.
    pub(crate) fn mentions(&self, name: Name) -> bool {
        self.elements.iter().any(|element| element.name == name)
            || self.attributes.iter().any(|attribute| attribute.name == name)
    }

    /// Whether an element has this id.
    #[must_use]
    pub fn has_id(&self, id: &str) -> bool {
        // The table is much faster to search than the tree, but also has the attributes of removed elements.
        let is_it = |one: &Attribute| {
            one.name == names::ID && one.len as usize == id.len() && self.value(one) == id
        };
        self.attributes.iter().any(is_it)
            && self.subtree(self.root()).any(|e| self.id(e) == Some(id))
    }

    /// Whether an element has the same name, parent and siblings in two related documents.
    pub(crate) fn has_same_place(&self, other: &Self, e: ElementId) -> bool {
        let Some(before) = other.elements.get(e.index()) else {
            return false;
        };
        let now = self.element(e);
        (now.name, now.parent, now.previous, now.next, now.offset)
            == (before.name, before.parent, before.previous, before.next, before.offset)
    }

    /// Whether an element has the same first and last child in two related documents.
    pub(crate) fn has_same_children(&self, other: &Self, e: ElementId) -> bool {
        let (now, before) = (self.element(e), other.element(e));
        (now.first_child, now.last_child) == (before.first_child, before.last_child)
    }

    /// Whether an element has the same attributes in two related documents, apart from `ignored`.
    pub(crate) fn has_same_attributes(&self, other: &Self, e: ElementId, ignored: &[Name]) -> bool {
        let is_same = |now: &Attribute, before: &Attribute| {
            let value = || self.value(now) == other.value(before);
            now.name == before.name
                && (ignored.contains(&now.name) || self.is_same(now, before) || value())
        };
        let (now, before) = (self.attributes_of(e), other.attributes_of(e));
        now.len() == before.len()
            && now.iter().zip(before).all(|(now, before)| is_same(now, before))
    }

    /// Whether two values are the same range of the source text.
    fn is_same(&self, now: &Attribute, before: &Attribute) -> bool {
        (now.start, now.len) == (before.start, before.len)
            && (now.start as usize) < self.source.text.len()
    }
}

#[cfg(test)]
mod tests {
    use super::super::Limits;
    use super::*;

    #[test]
    fn the_id_of_a_removed_element_is_gone_however_much_is_edited() {
        let mut cib = Document::parse(b"<cib/>", &Limits::default()).unwrap();
        for round in 0..200 {
            let e = cib.append(cib.root(), "node");
            cib.set_attr(e, "id", "n1");
            assert!(cib.has_id("n1"));
            cib.remove(e);
            cib.set_attr(cib.root(), "note", &"x".repeat(10_000 + round));
            assert!(!cib.has_id("n1"));
        }
    }
}
