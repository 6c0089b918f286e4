//! Manifests: a cluster's configuration in a short form, as TOML or JSON. No I/O.
//!
//! [`Manifest::read`] translates a file into the elements of a CIB. [`merge()`] writes these into the cluster's CIB in
//! place, so that ids and unnamed settings stay. [`export()`] goes the other way.

mod alone;
#[cfg(any(test, fuzzing))]
pub mod claim;
mod export;
mod interventions;
mod keys;
mod marks;
mod merge;
mod modes;
mod print;
mod read;
mod renames;
mod schema;
mod sweep;
#[cfg(test)]
mod tests;
mod timeouts;
mod treatment;
mod tree;

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::text::is_in_xml;
use lockstep_engine::parse::{Document, ElementId, Position};
use lockstep_engine::spelling::nearest;
use lockstep_model::edit::rename::Names;

pub use export::{Export, export};
pub use keys::OPERATIONS;
pub use merge::merge;
pub use schema::schema;

/// A file, as the elements that it asks for.
#[derive(Clone, Debug)]
pub struct Manifest {
    /// A `<configuration>`. Sets, pairs and operations of the short form have no ids.
    elements: Document,
    places: BTreeMap<ElementId, Position>,
    /// The elements that have no value yet, because it is outside of the file.
    secrets: BTreeMap<ElementId, Source>,
    /// The elements that have got their value from there.
    fetched: BTreeSet<ElementId>,
    /// The primitives about whose operations the file says nothing.
    without_operations: BTreeSet<ElementId>,
    /// The names of resources, by those that they have had before.
    renamed: Names,
}

/// Where a value is that does not stand in the file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    Variable(String),
    File(String),
}

/// What becomes of the resources, constraints and settings that a manifest does not name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unnamed {
    Keep,
    Prune,
}

/// A CIB with a manifest in it.
pub struct Merged {
    pub cib: Document,
    /// The elements that the manifest names, with their positions in it.
    pub named: BTreeMap<ElementId, Position>,
    /// The primitives that are to get the operations which their agents recommend.
    pub without_operations: Vec<ElementId>,
    /// What pruning would have deleted.
    pub kept: Vec<String>,
    /// The state of nodes and agents in the manifest that differs from the cluster's.
    pub left_alone: Vec<String>,
    /// The interventions that only the cluster or only the manifest has. They stay as they are.
    pub interventions: Vec<String>,
    /// The sources that had no value, so that the cluster keeps its own.
    pub unset: Vec<String>,
    /// The elements whose values are outside of the file.
    pub secrets: Vec<ElementId>,
}

impl Merged {
    /// The position in the manifest of an element, or of the nearest one around it.
    pub fn origin(&self, e: ElementId) -> Option<Position> {
        let mut around = std::iter::successors(Some(e), |e| self.cib.parent(*e));
        around.find_map(|e| self.named.get(&e).copied())
    }
}

/// Why a file cannot be applied.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {}, column {}: {text}", place.line, place.column)]
pub struct Mistake {
    place: Position,
    text: String,
}

impl Mistake {
    fn new(place: Position, text: impl Into<String>) -> Self {
        Self { place, text: text.into() }
    }
}

impl Manifest {
    /// Fills in the values from outside of the file. If `fetch` has none, the cluster keeps its present value.
    pub fn fetch_secrets(
        &mut self,
        fetch: impl Fn(&Source) -> Result<Option<String>, String>,
    ) -> Result<(), Mistake> {
        for (e, source) in self.secrets.clone() {
            let Some(value) = fetch(&source).map_err(|why| self.mistake(e, why))? else { continue };
            if !value.chars().all(is_in_xml) {
                return Err(self.mistake(e, format!("{source} contains a control character")));
            }
            self.elements.set_attr(e, "value", &value);
            self.secrets.remove(&e);
            self.fetched.insert(e);
        }
        Ok(())
    }

    /// The position of an element, or of the nearest one around it.
    fn place(&self, e: ElementId) -> Position {
        let mut around = std::iter::successors(Some(e), |e| self.elements.parent(*e));
        around.find_map(|e| self.places.get(&e).copied()).unwrap_or(tree::START)
    }

    fn mistake(&self, e: ElementId, text: String) -> Mistake {
        Mistake::new(self.place(e), text)
    }
}

impl std::fmt::Display for Source {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Variable(name) => write!(f, "the variable {name}"),
            Self::File(path) => write!(f, "the file {path}"),
        }
    }
}

/// `: did you mean 'x'?`, or nothing.
fn did_you_mean<'k>(typed: &str, known: impl IntoIterator<Item = &'k str>) -> Option<String> {
    nearest(typed, known).map(|word| format!(": did you mean '{word}'?"))
}
