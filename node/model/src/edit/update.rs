//! Changes the parameters, options and operations of a resource.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::verify::is_clone_option;

use super::create::{CannotCreate, ParameterCheck};
use super::nvpairs::{self, Pairs};
use super::operation::{self, BadOperation, OperationSetting};
use super::{meta, primitives, resource};
use crate::metadata::Metadata;
use crate::orders::AgentName;

#[cfg(test)]
mod tests;

/// Options that count for a whole clone, although single resources can have them.
const SHARED: [&str; 3] = ["globally-unique", "notify", "ordered"];

/// A change of a resource. An empty value removes the setting.
#[derive(Clone, Copy, Debug)]
pub struct Update<'u> {
    /// The resource.
    pub id: &'u str,
    /// Parameters of its agent.
    pub parameters: &'u BTreeMap<String, String>,
    /// Meta attributes: options that the cluster reads.
    pub options: &'u BTreeMap<String, String>,
    pub operations: &'u [OperationSetting],
    /// The metadata of its agent, if it is known.
    pub metadata: Option<&'u Metadata>,
}

/// Why a resource cannot be changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CannotUpdate {
    /// There is no such resource.
    #[error("there is no resource '{0}'; `lockstep resource list` shows all")]
    Unknown(String),
    /// Only single resources have parameters and operations.
    #[error("{id} consists of several resources: change one of {}", members.join(", "))]
    Several {
        id: String,
        /// The resources inside.
        members: Vec<String>,
    },
    /// The agent cannot work with these parameters.
    #[error(transparent)]
    Parameters(#[from] CannotCreate),
    /// An operation cannot be changed like that.
    #[error(transparent)]
    Operation(#[from] BadOperation),
}

/// Changes a resource.
///
/// # Errors
/// If there is no such resource, or its agent could not work any more.
pub fn update(cib: &mut Document, change: &Update<'_>) -> Result<(), CannotUpdate> {
    let unknown = || CannotUpdate::Unknown(change.id.to_owned());
    let found = resource(cib, change.id).ok_or_else(unknown)?;
    for (name, value) in change.options {
        let holder = option_holder(cib, found, name);
        match value.as_str() {
            "" => drop(meta::remove(cib, holder, name)),
            value => meta::set(cib, holder, name, value),
        }
    }
    if change.parameters.is_empty() && change.operations.is_empty() {
        return Ok(());
    }
    let primitive = only_primitive(cib, found)?;
    set_parameters(cib, primitive, change)?;
    for setting in change.operations {
        operation::set(cib, primitive, setting)?;
    }
    Ok(())
}

/// The element that an option belongs to: the resource, or the clone around it.
fn option_holder(cib: &Document, resource: ElementId, name: &str) -> ElementId {
    let mut around = super::with_parents(cib, resource);
    let clone = around.find(|e| ["clone", "master"].contains(&cib.name(*e)));
    let is_clones = is_clone_option(name) || SHARED.contains(&name);
    clone.filter(|_| is_clones).unwrap_or(resource)
}

/// A primitive, or the only one in a clone, group or bundle.
fn only_primitive(cib: &Document, found: ElementId) -> Result<ElementId, CannotUpdate> {
    let inside = primitives(cib, found);
    let one = inside.first().filter(|_| inside.len() == 1).and_then(|id| resource(cib, id));
    one.ok_or_else(|| {
        let members = inside.into_iter().map(str::to_owned).collect();
        CannotUpdate::Several { id: cib.id(found).unwrap_or_default().to_owned(), members }
    })
}

fn set_parameters(
    cib: &mut Document,
    primitive: ElementId,
    change: &Update<'_>,
) -> Result<(), CannotUpdate> {
    let agent = agent(cib, primitive);
    let check = agent.as_ref().zip(change.metadata);
    let check = check.map(|(agent, metadata)| ParameterCheck { agent, metadata });
    // Parameters that were missing or unknown before are not this change's fault.
    let missing = |cib: &Document| {
        let given = given(cib, primitive);
        check.map_or_else(Vec::new, |check| check.missing(|name| given.contains(name)))
    };
    let missed = missing(cib);
    let new = change.parameters.iter().filter(|(_, value)| !value.is_empty());
    if let Some(check) = check {
        check.known(new.map(|(name, _)| name.as_str()))?;
    }
    let pairs = Pairs::parameters(primitive);
    for (name, value) in change.parameters {
        match value.as_str() {
            "" => drop(pairs.remove(cib, name)),
            value => pairs.set(cib, name, value),
        }
    }
    let mut missing = missing(cib);
    missing.retain(|name| !missed.contains(name));
    match agent.filter(|_| !missing.is_empty()) {
        Some(agent) => Err(CannotCreate::Missing { agent: agent.to_string(), missing }.into()),
        None => Ok(()),
    }
}

/// The template of a primitive, if it has one.
#[must_use]
pub fn template(cib: &Document, primitive: ElementId) -> Option<ElementId> {
    let id = cib.attr(primitive, "template")?;
    let resources = super::section(cib, "resources")?;
    cib.children_named(resources, "template").find(|e| cib.id(*e) == Some(id))
}

/// The agent of a primitive, which its template may name.
#[must_use]
pub fn agent(cib: &Document, primitive: ElementId) -> Option<AgentName> {
    let from = template(cib, primitive).unwrap_or(primitive);
    let part = |name| cib.attr(from, name).map(str::to_owned);
    Some(AgentName { class: part("class")?, provider: part("provider"), kind: part("type")? })
}

/// Whether an element is a fence device, or a template for some.
#[must_use]
pub fn is_fence_device(cib: &Document, e: ElementId) -> bool {
    cib.attr(template(cib, e).unwrap_or(e), "class") == Some("stonith")
}

/// The agent of the only primitive in a resource.
#[must_use]
pub fn agent_of(cib: &Document, id: &str) -> Option<AgentName> {
    agent(cib, only_primitive(cib, resource(cib, id)?).ok()?)
}

/// The names of the parameters that a primitive has, also from its template and shared sets.
pub fn given(cib: &Document, primitive: ElementId) -> BTreeSet<String> {
    let holders = [Some(primitive), template(cib, primitive)].into_iter().flatten();
    let sets = holders.flat_map(|holder| cib.children_named(holder, "instance_attributes"));
    let shared = |set: ElementId| {
        let id = cib.attr(set, "id-ref")?;
        cib.subtree(cib.root()).find(|e| cib.id(*e) == Some(id))
    };
    let sets = sets.map(|set| shared(set).unwrap_or(set));
    let pairs = sets.flat_map(|set| nvpairs::in_set(cib, set));
    let values = pairs.filter_map(|pair| nvpairs::name_and_value(cib, pair));
    values.filter(|(_, value)| !value.is_empty()).map(|(name, _)| name.to_owned()).collect()
}
