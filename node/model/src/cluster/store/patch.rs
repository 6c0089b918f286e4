//! Exact patches of documents.
//!
//! Pacemaker's patches name elements by ids, which not all of them have. These walk through the tree, and count children.

use std::collections::{BTreeMap, VecDeque};

use bincode::{Decode, Encode};
use lockstep_engine::parse::{Document, ElementId, Matches, Matching};

use super::StoreError::{self, Misfit};

/// The edits that turn one document into another with the same name of its root.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Patch(Vec<Edit>);

/// A step of the walk, which begins in the root, before its first child. Comments count as children.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
enum Edit {
    /// Passes this many children.
    Keep(usize),
    /// Removes this many children.
    Remove(usize),
    /// Goes into the next child.
    Enter,
    /// Goes into a new child with this name.
    Insert(String),
    /// Returns to the parent, behind the present element.
    Leave,
    /// Sets an attribute of the present element.
    Set(String, String),
    Unset(String),
}

impl Patch {
    pub(super) fn between(old: &Document, new: &Document, matches: &mut Matches) -> Self {
        let matching = matches.between(old, new);
        let mut comparison = Comparison { old, new, matching, edits: Vec::new() };
        comparison.compare(old.root(), new.root());
        Self(comparison.edits)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn apply(&self, document: &mut Document) -> Result<(), StoreError> {
        const MISFIT: StoreError = Misfit("the CIB");
        let open = |document: &Document, e| (e, Vec::from_iter(document.nodes(e)).into_iter());
        let mut path = vec![open(document, document.root())];
        for edit in &self.0 {
            let (element, children) = path.last_mut().ok_or(MISFIT)?;
            match edit {
                Edit::Keep(count) | Edit::Remove(count) if *count > children.len() => {
                    return Err(MISFIT);
                }
                Edit::Keep(count) => children.take(*count).for_each(drop),
                Edit::Remove(count) => children.take(*count).for_each(|it| document.remove(it)),
                Edit::Enter => {
                    let child = children.next().ok_or(MISFIT)?;
                    path.push(open(document, child));
                }
                Edit::Insert(name) => {
                    let child = match children.as_slice().first() {
                        Some(next) => document.insert_before(*next, name),
                        None => document.append(*element, name),
                    };
                    path.push(open(document, child));
                }
                Edit::Leave => drop(path.pop()),
                Edit::Set(name, value) => document.set_attr(*element, name, value),
                Edit::Unset(name) => {
                    let name = document.find_name(name).ok_or(MISFIT)?;
                    document.remove_attr(*element, name).ok_or(MISFIT)?;
                }
            }
        }
        Ok(())
    }
}

/// It recurses, because the parser limits the depth of a CIB.
struct Comparison<'d> {
    old: &'d Document,
    new: &'d Document,
    matching: Matching<'d>,
    edits: Vec<Edit>,
}

impl Comparison<'_> {
    fn compare(&mut self, old: ElementId, new: ElementId) {
        self.compare_attributes(old, new);
        let olds = Vec::from_iter(self.old.nodes(old));
        let news = Vec::from_iter(self.new.nodes(new));
        let mut next = 0;
        for (place, child) in self.places(&olds, &news).into_iter().zip(news) {
            match place {
                Some(place) => {
                    self.remove(place - next);
                    self.compare_child(olds[place], child);
                    next = place + 1;
                }
                None => self.insert(child),
            }
        }
        self.remove(olds.len() - next);
        self.edits.pop_if(|last| matches!(last, Edit::Keep(_)));
    }

    /// For each new child, the place of the old one that it is made from. The places ascend.
    fn places(&self, olds: &[ElementId], news: &[ElementId]) -> Vec<Option<usize>> {
        let corresponds = |(old, new): &(&ElementId, &ElementId)| {
            self.matching.knows(**old, **new) || key(self.old, **old) == key(self.new, **new)
        };
        let head = olds.iter().zip(news).take_while(corresponds).count();
        let backwards = olds[head..].iter().rev().zip(news[head..].iter().rev());
        let tail = backwards.take_while(corresponds).count();
        let mut by_key: BTreeMap<_, VecDeque<usize>> = BTreeMap::new();
        for (place, old) in (head..).zip(&olds[head..olds.len() - tail]) {
            by_key.entry(key(self.old, *old)).or_default().push_back(place);
        }
        let mut next = head;
        let middle = news[head..news.len() - tail].iter().map(|new| {
            let places = by_key.get_mut(&key(self.new, *new))?;
            let place = std::iter::from_fn(|| places.pop_front()).find(|place| *place >= next)?;
            next = place + 1;
            Some(place)
        });
        (0..head).map(Some).chain(middle).chain((olds.len() - tail..olds.len()).map(Some)).collect()
    }

    fn compare_child(&mut self, old: ElementId, new: ElementId) {
        if !self.matching.knows(old, new) {
            self.edits.push(Edit::Enter);
            self.compare(old, new);
            if self.edits.pop_if(|last| *last == Edit::Enter).is_none() {
                return self.edits.push(Edit::Leave);
            }
            self.matching.note(old, new);
        }
        match self.edits.last_mut() {
            Some(Edit::Keep(count)) => *count += 1,
            _ => self.edits.push(Edit::Keep(1)),
        }
    }

    /// A new attribute comes last. So all are set again from the first one that has another place.
    fn compare_attributes(&mut self, old: ElementId, new: ElementId) {
        let pairs = self.old.attrs(old).zip(self.new.attrs(new));
        let in_place = pairs.take_while(|(old, new)| old.0 == new.0);
        let count = in_place.clone().count();
        let changed = in_place.filter(|(old, new)| old.1 != new.1).map(|(_, new)| new);
        let unset = self.old.attrs(old).skip(count).map(|(name, _)| Edit::Unset(name.to_owned()));
        self.edits.extend(unset.chain(changed.chain(self.new.attrs(new).skip(count)).map(set)));
    }

    fn insert(&mut self, element: ElementId) {
        let new = self.new;
        self.edits.push(Edit::Insert(new.name(element).to_owned()));
        self.edits.extend(new.attrs(element).map(set));
        new.nodes(element).for_each(|child| self.insert(child));
        self.edits.push(Edit::Leave);
    }

    fn remove(&mut self, count: usize) {
        self.edits.extend((count > 0).then_some(Edit::Remove(count)));
    }
}

fn key(document: &Document, element: ElementId) -> (&str, Option<&str>) {
    (document.name(element), document.id(element))
}

fn set((name, value): (&str, &str)) -> Edit {
    Edit::Set(name.to_owned(), value.to_owned())
}
