//! Writes a document again after edits, and reuses the text of everything that has not changed.

use std::sync::Arc;

use super::revision::Revision;
use super::shared_text::{NextText, SharedText};
use super::{Document, ElementId, Source, some};

#[cfg(test)]
mod tests;

/// Writes one version of a document after the other. The text is always that of [`Document::to_xml`].
///
/// ```
/// use lockstep_engine::parse::{Document, Rewriter};
///
/// let (mut cib, mut rewriter) = (Document::new("cib"), Rewriter::default());
/// assert_eq!(&*rewriter.write(&cib), "<cib/>\n");
/// cib.set_attr(cib.root(), "epoch", "2");
/// assert_eq!(&*rewriter.write(&cib), "<cib epoch=\"2\"/>\n");
/// ```
#[derive(Debug, Default)]
pub struct Rewriter {
    /// The source of the latest document. Revisions of other sources cannot be compared with its own.
    source: Arc<Source>,
    /// The latest text.
    text: SharedText,
    /// By element.
    spans: Vec<Option<Span>>,
    next: NextText,
}

/// The place of an element in the latest text.
#[derive(Clone, Copy, Debug)]
struct Span {
    revision: Revision,
    /// The revision of its parent at that time. The span is outdated if the parent was written without it since.
    within: Revision,
    /// Counted from the start of the parent, so that it stays right if an element above is copied.
    start: usize,
    len: usize,
}

/// An element whose children are being written.
struct Open {
    element: ElementId,
    /// Its start in the new text.
    start: usize,
    /// Its revision and its start in the latest text, if it was there.
    old: Option<(Revision, usize)>,
    next_child: Option<ElementId>,
}

impl Rewriter {
    /// The whole document as XML. This is fastest if the document is an edited copy of the previous one.
    pub fn write(&mut self, document: &Document) -> Arc<str> {
        self.share(document).joined()
    }

    /// The same, without copying the parts that have not changed.
    pub fn share(&mut self, document: &Document) -> SharedText {
        if !Arc::ptr_eq(&self.source, &document.source) {
            self.source = Arc::clone(&document.source);
            self.spans.clear();
        }
        self.spans.resize(document.element_count(), None);
        let mut path = Vec::from_iter(self.begin(document, document.root(), &[]));
        while let Some(open) = path.last_mut() {
            if let Some(child) = open.next_child {
                open.next_child = some(document.element(child).next);
                let begun = self.begin(document, child, &path);
                path.extend(begun);
            } else {
                let (element, start) = (open.element, open.start);
                path.pop();
                document.write_end(element, path.len(), &mut self.next.fresh);
                self.note_span(document, element, start, &path);
            }
        }
        self.text = std::mem::take(&mut self.next).finish(&self.text);
        self.text.clone()
    }

    /// Copies an element, or writes its start tag. Returns it if its children have to follow.
    fn begin(&mut self, document: &Document, element: ElementId, path: &[Open]) -> Option<Open> {
        let start = self.next.len();
        let old = self.find(element, path.last());
        if let Some((span, from)) =
            old.filter(|(span, _)| span.revision == document.revision(element))
        {
            self.next.keep(from..from + span.len);
        } else {
            let next_child = document.nodes(element).next();
            document.write_start(element, path.len(), next_child.is_none(), &mut self.next.fresh);
            if next_child.is_some() {
                let old = old.map(|(span, from)| (span.revision, from));
                return Some(Open { element, start, old, next_child });
            }
        }
        self.note_span(document, element, start, path);
        None
    }

    /// The span of an element, and its start in the latest text.
    fn find(&self, element: ElementId, parent: Option<&Open>) -> Option<(Span, usize)> {
        let span = self.spans[element.index()]?;
        let Some(parent) = parent else { return Some((span, 0)) };
        let (revision, from) = parent.old?;
        (span.within == revision).then_some((span, from + span.start))
    }

    /// Notes the place of an element that ends the new text so far.
    fn note_span(&mut self, document: &Document, element: ElementId, start: usize, path: &[Open]) {
        let (parent, from) = path.last().map_or((element, 0), |open| (open.element, open.start));
        self.spans[element.index()] = Some(Span {
            revision: document.revision(element),
            within: document.revision(parent),
            start: start - from,
            len: self.next.len() - start,
        });
    }
}
