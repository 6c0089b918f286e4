//! Remembers which elements of two documents have the same content, while both are being edited.

use std::sync::Arc;

use super::revision::Revision;
use super::{Document, ElementId, Source};

/// Spares a comparison of two documents the elements that an earlier one has found equal.
#[derive(Debug, Default)]
pub struct Matches {
    /// The sources of the latest documents. Revisions of other sources cannot be compared with theirs.
    sources: [Arc<Source>; 2],
    /// By element of the second document: its equal in the first one, and the revisions of both.
    known: Vec<Option<(ElementId, Revision, Revision)>>,
}

/// The same, for two documents that do not change meanwhile.
#[derive(Debug)]
pub struct Matching<'a> {
    documents: [&'a Document; 2],
    known: &'a mut [Option<(ElementId, Revision, Revision)>],
    has_one_source: bool,
}

impl Matches {
    /// Begins a comparison. This is fastest if the documents are edited copies of the previous ones.
    pub fn between<'a>(&'a mut self, first: &'a Document, second: &'a Document) -> Matching<'a> {
        for (source, document) in self.sources.iter_mut().zip([first, second]) {
            if !Arc::ptr_eq(source, &document.source) {
                *source = Arc::clone(&document.source);
                self.known.clear();
            }
        }
        self.known.resize(second.element_count(), None);
        let has_one_source = Arc::ptr_eq(&first.source, &second.source);
        Matching { documents: [first, second], known: &mut self.known, has_one_source }
    }
}

impl Matching<'_> {
    /// Whether two elements, and everything below them, are known to be equal.
    #[must_use]
    pub fn knows(&self, first: ElementId, second: ElementId) -> bool {
        let pair @ (_, one, other) = self.pair(first, second);
        self.has_one_source && (first, one) == (second, other)
            || self.known[second.index()] == Some(pair)
    }

    /// Records that they are.
    pub fn note(&mut self, first: ElementId, second: ElementId) {
        self.known[second.index()] = Some(self.pair(first, second));
    }

    fn pair(&self, first: ElementId, second: ElementId) -> (ElementId, Revision, Revision) {
        (first, self.documents[0].revision(first), self.documents[1].revision(second))
    }
}
