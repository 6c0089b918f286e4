//! Extracts the part of a document that a partial plan needs.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::full::FullPlan;
use super::resting::RestingResources;
use crate::base::id::{IdSet, ResourceId};
use crate::cib::parse::{Document, ElementId, names};

/// An excerpt of a document.
pub(super) struct Excerpt {
    pub(super) document: Document,
    /// For each history in the excerpt: number of actions that omitted histories before it request.
    pub(super) asked_before: BTreeMap<ElementId, usize>,
    /// Number of actions that all omitted histories request.
    pub(super) requested: usize,
}

/// Copies everything that is not about a resource, and everything about these components.
pub(super) fn make(
    document: &Document,
    whole: &FullPlan,
    rest: &RestingResources,
    parts: &IdSet<ResourceId>,
) -> Excerpt {
    let state = &whole.cluster.state;
    let moving = state.top.iter().filter(|top| parts.contains(rest.components.part(**top)));
    let mut selection = Selection {
        document,
        before: &whole.document,
        rest,
        parts,
        resources: moving.filter_map(|top| state.resources[*top].element).collect(),
        elements: Vec::new(),
        asked_before: BTreeMap::new(),
        requested: 0,
    };
    selection.all();
    Excerpt {
        document: document.excerpt(&selection.elements),
        asked_before: selection.asked_before,
        requested: selection.requested,
    }
}

struct Selection<'a> {
    document: &'a Document,
    /// The document of the latest full plan.
    before: &'a Document,
    rest: &'a RestingResources,
    parts: &'a IdSet<ResourceId>,
    /// Elements of the top-level resources in the excerpt.
    resources: BTreeSet<ElementId>,
    elements: Vec<ElementId>,
    asked_before: BTreeMap<ElementId, usize>,
    requested: usize,
}

impl Selection<'_> {
    fn all(&mut self) {
        let document = self.document;
        self.elements.push(document.root());
        for section in document.children(document.root()) {
            match document.name_of(section) {
                names::CONFIGURATION => self.within(section, Self::configured),
                names::STATUS => self.within(section, Self::observed),
                _ => self.whole(section),
            }
        }
    }

    /// Selects an element, and those of its children that `take` selects.
    fn within(&mut self, e: ElementId, take: fn(&mut Self, ElementId)) {
        self.elements.push(e);
        for child in self.document.children(e) {
            take(self, child);
        }
    }

    fn whole(&mut self, e: ElementId) {
        self.elements.extend(self.document.subtree(e));
    }

    fn configured(&mut self, section: ElementId) {
        match self.document.name_of(section) {
            names::RESOURCES => self.within(section, |this, resource| {
                let is_template = this.document.is(resource, names::TEMPLATE);
                if is_template || this.resources.contains(&resource) {
                    this.whole(resource);
                }
            }),
            names::CONSTRAINTS => {
                self.elements.push(section);
                for &(constraint, resource) in &self.rest.constraints {
                    if resource.is_none_or(|resource| self.moves(resource)) {
                        self.whole(constraint);
                    }
                }
            }
            _ => self.whole(section),
        }
    }

    fn observed(&mut self, section: ElementId) {
        if !self.document.is(section, names::NODE_STATE) {
            return self.whole(section);
        }
        self.within(section, |this, part| match this.document.name_of(part) {
            names::LRM => this.within(part, Self::histories),
            _ => this.whole(part),
        });
    }

    fn histories(&mut self, list: ElementId) {
        self.elements.push(list);
        let known = self
            .rest
            .histories
            .get(&list)
            .filter(|_| self.document.is_untouched(self.before, list));
        let all = known
            .map_or_else(|| Cow::Owned(self.rest.histories_in(self.document, list)), Cow::Borrowed);
        for history in all.iter() {
            if history.part.is_none_or(|part| self.parts.contains(part)) {
                self.asked_before.insert(ElementId::at(self.elements.len()), self.requested);
                self.whole(history.element);
            } else {
                self.requested += history.requested;
            }
        }
    }

    fn moves(&self, resource: ResourceId) -> bool {
        self.parts.contains(self.rest.components.part(resource))
    }
}
