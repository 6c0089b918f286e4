//! Excerpts: documents with some of the elements of another one.

use std::sync::Arc;

use super::{Document, Element, ElementId, NONE, Revisions};

impl Document {
    /// A document with only these elements: first the root, and each after its parent. The position
    /// in the list becomes the element's number. The source text is shared, not copied.
    pub(crate) fn excerpt(&self, elements: &[ElementId]) -> Document {
        let mut excerpt = Document {
            source: Arc::clone(&self.source),
            edits: self.edits.clone(),
            stale_edits: self.stale_edits,
            stale_attributes: 0,
            stale_elements: 0,
            names: self.names.clone(),
            elements: Vec::with_capacity(elements.len()),
            attributes: Vec::new(),
            revisions: Revisions::default(),
        };
        excerpt.revise_all();
        let mut copies = vec![NONE; self.elements.len()];
        for (copy, &original) in (0..).zip(elements) {
            let element = self.element(original);
            excerpt.elements.push(Element {
                first_attribute: excerpt.attributes.len() as u32,
                attributes: element.attributes,
                ..Element::new(element.name, NONE, element.offset)
            });
            let attributes = self.attributes_of(original);
            excerpt.attributes.extend_from_slice(attributes);
            copies[original.index()] = copy;
            if let Some(&parent) = copies.get(element.parent as usize)
                && parent != NONE
            {
                excerpt.link(ElementId(copy), ElementId(parent), NONE);
            }
        }
        excerpt
    }
}
