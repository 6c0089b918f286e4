//! Edits documents.
//!
//! Tables only grow: the number of a removed element is not reused, and a new value is appended to
//! the edits. Unused entries are counted. When most of the edits are unused, the others are copied
//! to a new buffer, so repeated changes of attributes need bounded memory.

use super::{Attribute, Document, Element, ElementId, NONE, Name, chars, names};

/// With fewer bytes of unused values, packing is not worth a pass over all attributes.
const PACK_FROM: usize = 64 * 1024;

impl Document {
    /// Adds an element without attributes after the last child of `parent`.
    pub fn append(&mut self, parent: ElementId, name: &str) -> ElementId {
        let name = self.names.intern(name);
        self.append_by(parent, name)
    }

    /// Like [`Document::append`], by interned name.
    pub fn append_by(&mut self, parent: ElementId, name: Name) -> ElementId {
        let e = self.new_element(name);
        self.link(e, parent, NONE);
        self.revise(e);
        e
    }

    /// Adds a comment after the last child of `parent`. Its text must not contain `--`, or end with a
    /// hyphen.
    pub fn append_comment(&mut self, parent: ElementId, text: &str) -> ElementId {
        let comment = self.append_by(parent, names::COMMENT);
        self.set_attr_by(comment, names::COMMENT, text);
        comment
    }

    /// Removes all comments.
    pub fn remove_comments(&mut self) {
        let nodes = self.subtree_nodes(self.root());
        let comments: Vec<_> = nodes.filter(|node| self.is_comment(*node)).collect();
        for comment in comments {
            self.remove(comment);
        }
    }

    /// Adds an element without attributes before `sibling`, which is not the root.
    pub fn insert_before(&mut self, sibling: ElementId, name: &str) -> ElementId {
        let name = self.names.intern(name);
        let e = self.new_element(name);
        self.move_before(e, sibling);
        e
    }

    /// Makes an element the last child of `parent`. It must not be the root or an ancestor of
    /// `parent`.
    pub fn move_to(&mut self, e: ElementId, parent: ElementId) {
        self.unlink(e);
        self.link(e, parent, NONE);
        self.revise_subtree(e);
    }

    /// Moves an element before `sibling`. It must not be the root or an ancestor of `sibling`.
    pub fn move_before(&mut self, e: ElementId, sibling: ElementId) {
        let Some(parent) = self.parent(sibling) else {
            return;
        };
        if e != sibling {
            self.unlink(e);
            self.link(e, parent, sibling.0);
            self.revise_subtree(e);
        }
    }

    /// Removes an element with everything below it. The root cannot be removed.
    pub fn remove(&mut self, e: ElementId) {
        if self.parent(e).is_none() {
            return;
        }
        let removed: Vec<ElementId> = self.subtree_nodes(e).collect();
        for below in removed {
            let attributes = self.attributes_of(below);
            let edited: usize = attributes.iter().map(|a| self.edited_bytes(a)).sum();
            self.stale_elements += 1;
            self.stale_attributes += self.attributes_of(below).len();
            self.stale_edits += edited;
            self.elements[below.index()].attributes = 0;
        }
        self.unlink(e);
        self.revise_subtree(e);
    }

    /// Renames an element.
    pub fn rename(&mut self, e: ElementId, name: &str) {
        self.elements[e.index()].name = self.names.intern(name);
        self.revise(e);
    }

    /// Sets an attribute. A new one is added at the end.
    ///
    /// Characters that XML cannot express become U+FFFD, so that the document can always be written
    /// and read again. Agents' messages, for example, contain control characters.
    pub fn set_attr(&mut self, e: ElementId, name: &str, value: &str) {
        let name = self.names.intern(name);
        self.set_attr_by(e, name, value);
    }

    /// Like [`Document::set_attr`], by interned name.
    pub fn set_attr_by(&mut self, e: ElementId, name: Name, value: &str) {
        self.revise(e);
        self.pack_edits();
        let value = &*chars::expressible(value);
        let start = u32::try_from(self.source.text.len() + self.edits.len());
        let (Ok(start), Ok(len)) = (start, u32::try_from(value.len())) else {
            panic!("a document cannot hold more than 4 GiB of text and edits");
        };
        self.edits.push_str(value);
        let attribute = Attribute { name, start, len };
        let place = self.attributes_of(e).iter().position(|a| a.name == name);
        match place {
            Some(place) => {
                let place = self.elements[e.index()].first_attribute as usize + place;
                self.stale_edits += self.edited_bytes(&self.attributes[place]);
                self.attributes[place] = attribute;
            }
            None => self.push_attribute(e, attribute),
        }
    }

    /// Removes an attribute and returns its value.
    pub fn remove_attr(&mut self, e: ElementId, name: Name) -> Option<String> {
        let place = self.attributes_of(e).iter().position(|a| a.name == name)?;
        let value = self.value(&self.attributes_of(e)[place]).to_owned();
        let element = &mut self.elements[e.index()];
        let first = element.first_attribute as usize;
        let end = first + element.attributes as usize;
        element.attributes -= 1;
        self.stale_edits += self.edited_bytes(&self.attributes[first + place]);
        self.attributes.copy_within(first + place + 1..end, first + place);
        self.stale_attributes += 1;
        self.revise(e);
        Some(value)
    }

    /// Renames an attribute and keeps its position. An attribute that already has the new name is
    /// removed.
    pub fn rename_attr(&mut self, e: ElementId, from: Name, to: &str) {
        let to = self.names.intern(to);
        if from == to || self.attr_by(e, from).is_none() {
            return;
        }
        self.remove_attr(e, to);
        self.revise(e);
        let element = &self.elements[e.index()];
        let first = element.first_attribute as usize;
        let attributes = &mut self.attributes[first..first + element.attributes as usize];
        if let Some(attribute) = attributes.iter_mut().find(|a| a.name == from) {
            attribute.name = to;
        }
    }

    /// Copies an element with everything below it. The copy becomes the last child of `parent`.
    pub fn copy_subtree(&mut self, from: ElementId, parent: ElementId) -> ElementId {
        // Collected first, so that an element can be copied into itself.
        let originals: Vec<ElementId> = self.subtree_nodes(from).collect();
        let top = self.elements.len() as u32;
        let mut copies = std::collections::BTreeMap::new();
        for &original in &originals {
            let copy = self.new_element(self.name_of(original));
            let offset = self.element(original).offset;
            self.elements[copy.index()].offset = offset;
            for place in 0..self.attributes_of(original).len() {
                let attribute = self.attributes_of(original)[place];
                self.push_copy(copy, attribute);
            }
            let above = match self.parent(original) {
                Some(above) if original != from => copies.get(&above).copied().unwrap_or(parent),
                _ => parent,
            };
            self.link(copy, above, NONE);
            copies.insert(original, copy);
        }
        self.revise_subtree(ElementId(top));
        ElementId(top)
    }

    /// Copies an element of another document with everything below it. The copy becomes the last
    /// child of `parent`.
    pub fn copy_from(&mut self, other: &Self, from: ElementId, parent: ElementId) -> ElementId {
        let top = ElementId(self.elements.len() as u32);
        let (mut below, mut at) = (parent, from);
        for node in other.subtree_nodes(from) {
            // The parent of the next node is the present one, or one above it.
            while node != from && other.parent(node) != Some(at) {
                match (other.parent(at), self.parent(below)) {
                    (Some(above), Some(above_copy)) => (at, below) = (above, above_copy),
                    _ => return top,
                }
            }
            below = self.append(below, other.name(node));
            at = node;
            for (name, value) in other.attrs(node) {
                self.set_attr(below, name, value);
            }
        }
        top
    }

    /// Number of bytes in tables that are no longer used.
    pub fn stale_bytes(&self) -> usize {
        self.stale_elements * size_of::<Element>()
            + self.stale_attributes * size_of::<Attribute>()
            + self.stale_edits
    }

    /// Drops removed elements and replaced values. This renumbers the elements: their numbers are
    /// again dense and in document order.
    pub fn compact(&mut self) {
        let order: Vec<ElementId> = self.subtree_nodes(self.root()).collect();
        let mut number = vec![NONE; self.elements.len()];
        for (new, old) in order.iter().enumerate() {
            number[old.index()] = new as u32;
        }
        let renumber = |old: u32| {
            if old == NONE { NONE } else { number[old as usize] }
        };
        let mut elements = Vec::with_capacity(order.len());
        let mut attributes = Vec::with_capacity(self.attributes.len() - self.stale_attributes);
        for &old in &order {
            let element = self.element(old);
            elements.push(Element {
                name: element.name,
                parent: renumber(element.parent),
                first_child: renumber(element.first_child),
                last_child: renumber(element.last_child),
                previous: renumber(element.previous),
                next: renumber(element.next),
                first_attribute: attributes.len() as u32,
                attributes: element.attributes,
                offset: element.offset,
            });
            attributes.extend_from_slice(self.attributes_of(old));
        }
        self.elements = elements;
        self.attributes = attributes;
        self.stale_elements = 0;
        self.stale_attributes = 0;
        self.revise_all();
        self.rewrite_edits();
    }

    fn new_element(&mut self, name: Name) -> ElementId {
        let number = self.elements.len() as u32;
        let mut element = Element::new(name, NONE, NONE);
        element.first_attribute = self.attributes.len() as u32;
        self.elements.push(element);
        ElementId(number)
    }

    /// Makes an unlinked element a child of `parent`: before the child `next`, or last.
    pub(super) fn link(&mut self, e: ElementId, parent: ElementId, next: u32) {
        let previous = match self.elements.get(next as usize) {
            Some(next) => next.previous,
            None => self.elements[parent.index()].last_child,
        };
        let element = &mut self.elements[e.index()];
        element.parent = parent.0;
        element.previous = previous;
        element.next = next;
        self.join(parent.0, previous, e.0);
        self.join(parent.0, e.0, next);
    }

    fn unlink(&mut self, e: ElementId) {
        let element = &mut self.elements[e.index()];
        let (parent, previous, next) = (element.parent, element.previous, element.next);
        if parent == NONE {
            return;
        }
        element.parent = NONE;
        element.previous = NONE;
        element.next = NONE;
        self.join(parent, previous, next);
        self.revise(ElementId(parent));
    }

    /// Makes two children of `parent` neighbours. If one is `NONE`, the other becomes the first or
    /// last.
    fn join(&mut self, parent: u32, left: u32, right: u32) {
        match self.elements.get_mut(left as usize) {
            Some(left) => left.next = right,
            None => self.elements[parent as usize].first_child = right,
        }
        match self.elements.get_mut(right as usize) {
            Some(right) => right.previous = left,
            None => self.elements[parent as usize].last_child = left,
        }
    }

    /// Adds an attribute that the element does not have yet. The attributes of an element are
    /// contiguous, so they move to the end of the table if other entries follow them.
    fn push_attribute(&mut self, e: ElementId, attribute: Attribute) {
        let element = &self.elements[e.index()];
        let first = element.first_attribute as usize;
        let end = first + element.attributes as usize;
        if end != self.attributes.len() {
            self.stale_attributes += end - first;
            self.elements[e.index()].first_attribute = self.attributes.len() as u32;
            self.attributes.extend_from_within(first..end);
        }
        self.attributes.push(attribute);
        self.elements[e.index()].attributes += 1;
    }

    /// Like [`Document::push_attribute`], for a value that another attribute also uses. Ranges of
    /// the source can be shared, edits cannot.
    fn push_copy(&mut self, e: ElementId, attribute: Attribute) {
        if self.edited_bytes(&attribute) == 0 {
            self.push_attribute(e, attribute);
        } else {
            let value = self.value(&attribute).to_owned();
            self.set_attr_by(e, attribute.name, &value);
        }
    }

    fn edited_bytes(&self, attribute: &Attribute) -> usize {
        let is_edit = attribute.start as usize >= self.source.text.len();
        if is_edit { attribute.len as usize } else { 0 }
    }

    fn pack_edits(&mut self) {
        if self.stale_edits >= PACK_FROM && self.stale_edits > self.edits.len() / 2 {
            self.rewrite_edits();
        }
    }

    /// Copies the values that are still used to a new buffer.
    fn rewrite_edits(&mut self) {
        let base = self.source.text.len();
        let mut packed = String::with_capacity(self.edits.len() - self.stale_edits);
        let live: Vec<ElementId> = self.subtree_nodes(self.root()).collect();
        let mut is_live = vec![false; self.attributes.len()];
        for e in live {
            let element = &self.elements[e.index()];
            let first = element.first_attribute as usize;
            is_live[first..first + element.attributes as usize].fill(true);
            for attribute in &mut self.attributes[first..first + element.attributes as usize] {
                let Some(start) = (attribute.start as usize).checked_sub(base) else {
                    continue;
                };
                let value = &self.edits[start..start + attribute.len as usize];
                attribute.start = (base + packed.len()) as u32;
                packed.push_str(value);
            }
        }
        // Removed attributes stay in the table, and must not point beyond the new text.
        for (attribute, is_live) in self.attributes.iter_mut().zip(is_live) {
            if !is_live && attribute.start as usize >= base {
                (attribute.start, attribute.len) = (0, 0);
            }
        }
        self.edits = packed;
        self.stale_edits = 0;
    }
}
