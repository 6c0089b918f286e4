//! Reads the constraints section.
//!
//! Constraints are read after the status section: they can name resources by the names in
//! histories, and a lost ticket affects active resources. Node health is applied first, then the
//! configured constraints in document order, then the colocations that groups, bundles and
//! launchers imply.

mod colocation;
mod health;
mod implied;
mod location;
mod lookup;
mod order;
mod pattern;
mod set;
#[cfg(test)]
mod tests;
mod ticket;
mod types;

use crate::base::time::Timestamp;
use crate::base::value::Score;
use crate::cib::diagnostic::Diagnostic;
use crate::cib::parse::{Document, ElementId, Name, names};
use crate::plan::config::{Config, Evaluation, Role};
use crate::plan::state::State;
use crate::plan::task::End;

pub use pattern::matches_pattern;
pub use types::*;

use lookup::Lookup;

/// An element of the constraints section.
struct ConstraintType {
    element: Name,
    /// The constraint's name in explanations.
    word: &'static str,
    /// Reads a constraint with the given id.
    read: fn(&mut Reader<'_>, ElementId, &str),
}

const fn constraint_type(
    element: Name,
    word: &'static str,
    read: fn(&mut Reader<'_>, ElementId, &str),
) -> ConstraintType {
    ConstraintType { element, word, read }
}

/// All elements that the constraints section can have.
const TYPES: [ConstraintType; 4] = [
    constraint_type(names::RSC_LOCATION, "location", location::read),
    constraint_type(names::RSC_COLOCATION, "colocation", colocation::read),
    constraint_type(names::RSC_ORDER, "order", order::read),
    constraint_type(names::RSC_TICKET, "ticket", ticket::read),
];

/// The name for a constraint element in explanations.
pub(crate) fn word_for(element: Name) -> Option<&'static str> {
    Some(TYPES.iter().find(|constraint_type| constraint_type.element == element)?.word)
}

/// Reads all constraints. Invalid ones are reported in [`Constraints::diagnostics`] and ignored,
/// completely or in part.
#[must_use]
pub fn unpack(document: &Document, config: &Config, state: &State, now: Timestamp) -> Constraints {
    let mut reader = Reader {
        document,
        config,
        state,
        lookup: Lookup::new(config, state),
        evaluation: Evaluation::new(document, now),
        recent_rules: Vec::new(),
        constraints: Constraints::default(),
    };
    health::apply(&mut reader);
    if let Some(section) = section(document) {
        for element in document.children(section) {
            reader.constraint(element);
        }
    }

    implied::add(&mut reader);
    reader.constraints.recheck_by = reader.evaluation.recheck_by.0;
    reader.constraints.diagnostics = reader.evaluation.messages;
    reader.constraints.check();
    reader.constraints
}

impl Constraints {
    /// Checks the invariants that later passes rely on.
    fn check(&self) {
        debug_assert!(
            self.colocations.iter().all(|one| one.score != Score::ZERO),
            "colocations with a score of 0 are left out",
        );
        let has_helper = |end: &End| match end {
            End::Helper(position) => (*position as usize) < self.helpers.len(),
            _ => true,
        };
        debug_assert!(
            self.orderings.iter().all(|one| has_helper(&one.first) && has_helper(&one.then)),
            "orderings refer only to existing helper actions",
        );
    }
}

fn section(document: &Document) -> Option<ElementId> {
    let configuration = document.child_by(document.root(), names::CONFIGURATION)?;
    document.child_by(configuration, names::CONSTRAINTS)
}

/// The inputs for reading constraints, and the constraints read so far.
struct Reader<'a> {
    document: &'a Document,
    config: &'a Config,
    state: &'a State,
    lookup: Lookup<'a>,
    evaluation: Evaluation<'a>,
    recent_rules: Vec<location::EvaluatedRule>,
    constraints: Constraints,
}

/// The constraint is ignored, and the reason has been reported.
struct Ignored;

impl<'a> Reader<'a> {
    fn constraint(&mut self, element: ElementId) {
        let document = self.document;
        let name = document.name_of(element);
        let constraint_type = TYPES.iter().find(|constraint_type| constraint_type.element == name);
        match (document.id(element), constraint_type) {
            (None, _) => {
                let name = document.name(element);
                self.error(element, format!("Ignoring <{name}> constraint without id"));
            }
            (_, None) => {
                let name = document.name(element);
                self.error(element, format!("Unsupported constraint type: {name}"));
            }
            (Some(id), Some(constraint_type)) => (constraint_type.read)(self, element, id),
        }
    }

    /// The value of an attribute.
    fn text(&self, element: ElementId, name: Name) -> Option<&'a str> {
        self.document.attr_by(element, name)
    }

    /// The value of a boolean attribute. `None` if it is missing or invalid.
    fn boolean(&self, element: ElementId, name: Name) -> Option<bool> {
        self.text(element, name).and_then(crate::base::value::boolean)
    }

    fn score(&self, text: &str) -> Option<Score> {
        Score::parse_with(text, &self.config.options.health)
    }

    fn error(&mut self, element: ElementId, message: impl Into<String>) {
        self.evaluation.messages.push(Diagnostic::error(element, message));
    }

    fn warning(&mut self, element: ElementId, message: impl Into<String>) {
        self.evaluation.messages.push(Diagnostic::warning(element, message));
    }

    /// Reports an error at an attribute.
    fn error_at(&mut self, element: ElementId, name: Name, message: impl Into<String>) {
        self.evaluation.messages.push(Diagnostic::error(element, message).at(name));
    }

    /// The role that restricts a constraint. `Started` does not restrict it.
    fn role(
        &mut self,
        element: ElementId,
        id: &str,
        text: Option<&str>,
    ) -> Result<Option<Role>, Ignored> {
        self.role_or(element, text, |text| {
            format!("Ignoring constraint {id}: Invalid role '{text}'")
        })
    }

    /// Like [`Reader::role`], with the text of the diagnostic for an invalid role.
    fn role_or(
        &mut self,
        element: ElementId,
        text: Option<&str>,
        invalid: impl FnOnce(&str) -> String,
    ) -> Result<Option<Role>, Ignored> {
        let Some(text) = text else { return Ok(None) };
        match self.evaluation.role(text, element, names::ROLE) {
            Some(Role::Started) => Ok(None),
            Some(role) => Ok(Some(role)),
            None => {
                self.error_at(element, names::ROLE, invalid(text));
                Err(Ignored)
            }
        }
    }
}
