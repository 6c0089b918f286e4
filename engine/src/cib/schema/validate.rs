//! Validates a document against a schema version.

use std::fmt;
use std::ops::{Range, RangeInclusive};

use super::grammar::{AfterChild, Attributes, ContentId, Grammar, IdKind, PatternId, Symbol, trim};
use super::version::Version;
use crate::base::hashed::{hash_of, sort_by_hash};
use crate::cib::parse::{Document, ElementId, Name, Position};

/// The first violation of a schema version in a document.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    pub version: Version,
    pub element: ElementId,
    /// Its name and id, for messages.
    pub element_text: String,
    /// The position of the element or attribute in the source text.
    pub position: Option<Position>,
    pub problem: Problem,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(Position { line, column }) = self.position {
            write!(f, "line {line}, column {column}: ")?;
        }
        write!(f, "{}: {}", self.element_text, self.problem)
    }
}

impl std::error::Error for Violation {}

/// What is wrong with an element.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Problem {
    #[error("the document is not a CIB: its outermost element must be 'cib'")]
    NotACib,
    #[error("attribute '{attribute}' is not allowed here, only {}", listed(.allowed))]
    UnknownAttribute { attribute: String, allowed: Vec<String> },
    #[error("'{value}' is not a valid '{attribute}': it must be {expected}")]
    InvalidValue { attribute: String, value: String, expected: String },
    #[error("attribute '{attribute}' cannot be combined with the other attributes")]
    ConflictingAttribute { attribute: String },
    #[error("attribute {} is missing", .0.join(" or "))]
    MissingAttribute(Vec<String>),
    #[error("element '{child}' is not allowed here, only {}", listed(.allowed))]
    UnexpectedChild { child: String, allowed: Vec<String> },
    #[error("the element is incomplete: {} is missing", .0.join(" or "))]
    Incomplete(Vec<String>),
    #[error("the id '{id}' is used more than once")]
    DuplicateId { id: String },
    #[error("'{attribute}' refers to '{id}', which does not exist")]
    Dangling { attribute: String, id: String },
}

/// Lists names for an error message, up to a limit.
fn listed(names: &[String]) -> String {
    const MANY: usize = 12;
    match names {
        [] => "the end".to_owned(),
        _ if names.len() > MANY => format!("{}, …", names[..MANY].join(", ")),
        _ => names.join(", "),
    }
}

impl Problem {
    /// How to correct the problem.
    pub fn hint(&self) -> &'static str {
        match self {
            Self::NotACib => "give the file that 'cibadmin --query' writes",
            Self::UnknownAttribute { .. } | Self::UnexpectedChild { .. } => {
                "check its spelling and place, or validate-with if it belongs to another version"
            }
            Self::InvalidValue { .. } => "change the value",
            Self::ConflictingAttribute { .. } => "keep one of the conflicting attributes",
            Self::MissingAttribute(_) => "add the attribute",
            Self::Incomplete(_) => "add what is missing, or remove the element",
            Self::DuplicateId { .. } => "give one of them another id",
            Self::Dangling { .. } => "remove the reference, or add its target",
        }
    }
}

/// Validates documents, in one schema version at a time.
///
/// Versions differ little. An element that is valid in one version is not checked again in others
/// where the grammar that applies to it is the same.
pub(super) struct Validator {
    version: Version,
    grammar: Grammar,
    /// By the document's name numbers: symbols of the grammar, once they were looked up.
    symbols: Vec<Option<Option<Symbol>>>,
    /// By element number: valid elements since [`Validator::forget`]. None if this is not recorded.
    seen: Option<Vec<Option<Seen>>>,
    /// The ids and references of the last valid document.
    known: References,
}

/// An element that is valid with its contents.
#[derive(Clone)]
struct Seen {
    /// The content that it was validated against.
    content: ContentId,
    versions: RangeInclusive<Version>,
    /// Ranges of its ids and references in [`Validator::known`].
    ids: Range<u32>,
    idrefs: Range<u32>,
}

type Validity<T = ()> = Result<T, Box<Violation>>;

impl Validator {
    /// A validator for checking one document in several versions.
    pub(super) fn new(version: Version) -> Self {
        Self { seen: Some(Vec::new()), ..Self::for_once(version) }
    }

    /// A validator for a single check, which records nothing.
    pub(super) fn for_once(version: Version) -> Self {
        Self {
            version,
            grammar: Grammar::new(version),
            symbols: Vec::new(),
            seen: None,
            known: References::default(),
        }
    }

    /// Switches to another version.
    pub(super) fn set_version(&mut self, version: Version) {
        self.version = version;
        self.grammar.set_version(version);
    }

    /// Must be called before another document, or an edited one, is validated.
    pub(super) fn forget(&mut self) {
        self.seen.iter_mut().for_each(Vec::clear);
        self.known = References::default();
    }

    /// Validates a document. It must be the same as in the last call, unless [`Validator::forget`]
    /// was called. Returns the last version in which everything that the document uses is the same.
    pub(super) fn validate(&mut self, document: &Document) -> Validity<Version> {
        let valid = self.validate_tree(document).and_then(|references| {
            if references != self.known {
                check_references(document, &references).map_err(|(element, name, problem)| {
                    self.violation(document, element, name, problem)
                })?;
                if !self.known.ids.is_empty() {
                    // The recorded ranges may be outdated.
                    self.seen.iter_mut().for_each(Vec::clear);
                }
                self.known = references;
            }
            Ok(self.grammar.same_through())
        });
        if valid.is_err() {
            self.forget();
        }
        valid
    }

    fn validate_tree(&mut self, document: &Document) -> Validity<References> {
        // Name numbers are specific to a document.
        self.symbols.clear();
        let root = document.root();
        let start = self.grammar.start();
        let symbol = self.symbol(document, document.name_of(root));
        let after = symbol.and_then(|symbol| self.grammar.after_child(start, symbol));
        let Some(AfterChild { content, .. }) = after else {
            return Err(self.violation(document, root, None, Problem::NotACib));
        };
        let mut references = References::default();
        let mut open = Vec::new();
        open.extend(self.enter(document, root, content, &mut references)?);
        while let Some(Open { element, child, content, .. }) = open.last_mut() {
            let Some(current) = *child else {
                if !self.grammar.may_end(*content) {
                    let expected = self.grammar.missing_children(*content);
                    let expected = expected.into_iter().map(str::to_owned).collect();
                    let problem = Problem::Incomplete(expected);
                    return Err(self.violation(document, *element, None, problem));
                }
                if let Some(open) = open.pop() {
                    self.close(open, &references);
                }
                continue;
            };
            let symbol = self.symbol(document, document.name_of(current));
            let after = symbol.and_then(|symbol| self.grammar.after_child(*content, symbol));
            let Some(after) = after else {
                let allowed = self.grammar.next_children(*content);
                let problem = Problem::UnexpectedChild {
                    child: document.name(current).to_owned(),
                    allowed: allowed.into_iter().map(str::to_owned).collect(),
                };
                return Err(self.violation(document, current, None, problem));
            };
            *child = document.next_sibling(current);
            *content = after.pattern;
            open.extend(self.enter(document, current, after.content, &mut references)?);
        }
        Ok(references)
    }

    /// Opens an element, unless it may contain anything or is known to be valid.
    fn enter(
        &mut self,
        document: &Document,
        element: ElementId,
        content: ContentId,
        references: &mut References,
    ) -> Validity<Option<Open>> {
        if self.grammar.is_any(content) {
            return Ok(None);
        }
        if let Some(Some(seen)) = self.seen.as_ref().and_then(|seen| seen.get(element.index()))
            && seen.content == content
            && seen.versions.contains(&self.version)
        {
            self.grammar.rely_through(*seen.versions.end());
            references.take_over(&self.known, seen);
            return Ok(None);
        }
        let outside = self.grammar.begin_part();
        let (ids, idrefs) = (references.ids.len(), references.idrefs.len());
        Ok(Some(Open {
            element,
            child: document.first_child(element),
            whole: content,
            content: self.attributes(document, element, content, references)?,
            outside,
            ids: ids as u32,
            idrefs: idrefs as u32,
        }))
    }

    /// Records that an element is valid.
    fn close(&mut self, open: Open, references: &References) {
        let through = self.grammar.end_part(open.outside);
        let Some(seen) = &mut self.seen else { return };
        let number = open.element.index();
        if seen.len() <= number {
            seen.resize(number + 1, None);
        }
        seen[number] = Some(Seen {
            content: open.whole,
            versions: self.version..=through,
            ids: open.ids..references.ids.len() as u32,
            idrefs: open.idrefs..references.idrefs.len() as u32,
        });
    }

    /// Checks the attributes of an element. Returns the pattern for its children.
    fn attributes(
        &mut self,
        document: &Document,
        element: ElementId,
        content: ContentId,
        references: &mut References,
    ) -> Validity<PatternId> {
        let mut attributes = Attributes::new(content);
        for (name, value) in document.attrs_by(element) {
            let symbol = self.symbol(document, name);
            let kind = symbol.and_then(|symbol| attributes.take(symbol, value));
            match kind {
                Some(Some(IdKind::Id)) => references.ids.push(Reference::new(element, name, value)),
                Some(Some(IdKind::IdRef)) => {
                    references.idrefs.push(Reference::new(element, name, value));
                }
                Some(None) => {}
                None => {
                    let problem = attribute_problem(document, content, name, value);
                    return Err(self.violation(document, element, Some(name), problem));
                }
            }
        }
        self.grammar.after_attributes(&attributes).ok_or_else(|| {
            let missing = attributes.missing().into_iter();
            let missing = missing.map(|name| format!("'{name}'")).collect();
            self.violation(document, element, None, Problem::MissingAttribute(missing))
        })
    }

    /// The symbol of a name, if it occurs in the grammar.
    fn symbol(&mut self, document: &Document, name: Name) -> Option<Symbol> {
        if self.symbols.len() <= name.index() {
            self.symbols.resize(name.index() + 1, None);
        }
        *self.symbols[name.index()].get_or_insert_with(|| Symbol::of(document.name_text(name)))
    }

    fn violation(
        &self,
        document: &Document,
        element: ElementId,
        attribute: Option<Name>,
        problem: Problem,
    ) -> Box<Violation> {
        let element_text = match document.id(element) {
            Some(id) => format!("{} '{id}'", document.name(element)),
            None => document.name(element).to_owned(),
        };
        let position = match attribute {
            Some(name) => document.attr_position(element, name),
            None => document.position(element),
        };
        Box::new(Violation { version: self.version, element, element_text, position, problem })
    }
}

/// Why an attribute is not allowed.
fn attribute_problem(document: &Document, content: ContentId, name: Name, value: &str) -> Problem {
    let attribute = document.name_text(name).to_owned();
    let types: Vec<_> = content
        .attribute_types()
        .filter(|(name, _)| *name == attribute)
        .map(|(_, kind)| kind)
        .collect();
    if types.is_empty() {
        let mut allowed: Vec<String> = Vec::new();
        for (name, _) in content.attribute_types() {
            if allowed.iter().all(|known| known != name) {
                allowed.push(name.to_owned());
            }
        }
        return Problem::UnknownAttribute { attribute, allowed };
    }
    if types.iter().any(|kind| kind.admits(value)) {
        return Problem::ConflictingAttribute { attribute };
    }
    let expected: Vec<String> = types.iter().map(|kind| kind.describe()).collect();
    let value = value.to_owned();
    Problem::InvalidValue { attribute, value, expected: expected.join(", or ") }
}

/// An element whose children are being checked.
struct Open {
    element: ElementId,
    /// The next child.
    child: Option<ElementId>,
    /// The content that the element is validated against.
    whole: ContentId,
    /// The pattern for the remaining children.
    content: PatternId,
    /// For [`Grammar::end_part`].
    outside: Version,
    /// Number of ids and references before this element.
    ids: u32,
    idrefs: u32,
}

/// Ids and references to them, in document order.
#[derive(Default, PartialEq, Eq)]
struct References {
    ids: Vec<Reference>,
    idrefs: Vec<Reference>,
}

impl References {
    /// Adds the ids and references of an element that is known to be valid.
    fn take_over(&mut self, known: &References, seen: &Seen) {
        let part = |range: &Range<u32>| range.start as usize..range.end as usize;
        self.ids.extend_from_slice(&known.ids[part(&seen.ids)]);
        self.idrefs.extend_from_slice(&known.idrefs[part(&seen.idrefs)]);
    }
}

/// An attribute that is an id or refers to one. Most comparisons only need the hash of the id.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Reference {
    hash: u64,
    element: ElementId,
    name: Name,
}

impl Reference {
    fn new(element: ElementId, name: Name, value: &str) -> Self {
        Self { hash: hash_of(trim(value)), element, name }
    }

    /// The id without surrounding white space, which is not significant.
    fn id<'d>(&self, document: &'d Document) -> &'d str {
        trim(document.attr_by(self.element, self.name).unwrap_or_default())
    }
}

/// Checks that ids are unique, and that the targets of all references exist.
fn check_references(
    document: &Document,
    references: &References,
) -> Result<(), (ElementId, Option<Name>, Problem)> {
    let by_id = |a: &Reference, b: &Reference| a.id(document).cmp(b.id(document));
    let compare = |a: &Reference, b: &Reference| a.hash.cmp(&b.hash).then_with(|| by_id(a, b));
    let mut ids = references.ids.clone();
    let by_id_and_place =
        |a: &Reference, b: &Reference| by_id(a, b).then(a.element.cmp(&b.element));
    sort_by_hash(&mut ids, |id| id.hash, by_id_and_place);
    let pairs = ids.array_windows().filter(|[a, b]| a.hash == b.hash);
    let repeated = pairs.map(|[a, b]| (a.id(document), b.id(document), b.element));
    let first_by_id =
        repeated.filter(|(id, next, _)| id == next).map(|(id, _, element)| (id, element)).min();
    if let Some((id, element)) = first_by_id {
        let problem = Problem::DuplicateId { id: id.to_owned() };
        return Err((element, None, problem));
    }
    for reference in &references.idrefs {
        if ids.binary_search_by(|id| compare(id, reference)).is_err() {
            let problem = Problem::Dangling {
                attribute: document.name_text(reference.name).to_owned(),
                id: reference.id(document).to_owned(),
            };
            return Err((reference.element, Some(reference.name), problem));
        }
    }
    Ok(())
}
