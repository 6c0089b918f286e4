//! Tells in constant time that nothing has changed in an element or below it.
//!
//! Each edit gives a new revision to its element and to all elements above it. Documents with the same source take their
//! revisions from one counter. So an element that has the same revision in two of them has the same content in both,
//! however each of them was edited. The reverse does not hold: an edit may have changed nothing.

use std::sync::atomic::Ordering;

use super::{Document, ElementId};

/// Identifies the content of an element and of everything below it, among documents with the same source.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Revision(u64);

/// The revisions of a document's elements.
#[derive(Clone, Debug, Default)]
pub(super) struct Revisions {
    /// The revision of elements that were not edited since they got their numbers.
    base: Revision,
    /// By element. It is empty until the first edit.
    edited: Vec<Revision>,
}

impl Document {
    pub(super) fn revision(&self, e: ElementId) -> Revision {
        self.revisions.edited.get(e.index()).copied().unwrap_or(self.revisions.base)
    }

    /// Notes a change of an element's name, attributes or children.
    pub(super) fn revise(&mut self, e: ElementId) {
        let revision = self.next_revision();
        self.revisions.edited.resize(self.elements.len(), self.revisions.base);
        let mut next = Some(e);
        while let Some(e) = next {
            self.revisions.edited[e.index()] = revision;
            next = self.parent(e);
        }
    }

    /// Notes that an element, and everything below it, leaves its place or has taken a new one.
    pub(super) fn revise_subtree(&mut self, top: ElementId) {
        self.revise(top);
        let revision = self.revision(top);
        let mut edited = std::mem::take(&mut self.revisions.edited);
        for e in self.subtree_nodes(top) {
            edited[e.index()] = revision;
        }
        self.revisions.edited = edited;
    }

    /// Notes that the elements have new numbers.
    pub(super) fn revise_all(&mut self) {
        self.revisions = Revisions { base: self.next_revision(), edited: Vec::new() };
    }

    fn next_revision(&self) -> Revision {
        Revision(self.source.revisions.fetch_add(1, Ordering::Relaxed) + 1)
    }
}
