//! Creates resources, with the operations and timeouts that their agents recommend.
//!
//! Without those, every operation has a timeout of 20 seconds, and nothing is monitored.

use std::collections::BTreeMap;

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::spelling::nearest;
use lockstep_engine::value::interval;

use super::id::new_id;
use super::{add_pair, is_promotable, is_same, meta, resource, section_or_new, with_parents};
use crate::metadata::{Action, Metadata};
use crate::orders::AgentName;

#[cfg(test)]
mod tests;

/// Interval of the monitor for services whose agent recommends none.
pub(super) const MONITOR_INTERVAL: &str = "10s";
/// The same for fence devices. Each monitor logs in to a management board, which has few sessions.
const DEVICE_INTERVAL: &str = "60s";
/// The actions that the cluster asks for, besides `monitor`.
const ACTIONS: [&str; 8] =
    ["start", "stop", "promote", "demote", "notify", RELOAD, "migrate_to", "migrate_from"];
const RELOAD: &str = "reload-agent";

/// A resource to create.
#[derive(Clone, Copy, Debug)]
pub struct New<'n> {
    pub id: &'n str,
    pub agent: &'n AgentName,
    /// The agent's metadata, if it is known.
    pub metadata: Option<&'n Metadata>,
    /// Parameters of the agent.
    pub parameters: &'n BTreeMap<String, String>,
    /// Meta attributes: options that the cluster reads.
    pub options: &'n BTreeMap<String, String>,
    /// Where the resource goes in the configuration.
    pub place: Place<'n>,
}

impl New<'_> {
    /// Whether it gets `notify=true` without being asked. Instances of such agents find each other by notifications:
    /// without them, Redis does not replicate.
    pub fn gets_notifications(&self) -> bool {
        let actions = self.metadata.map_or(&[][..], |metadata| &metadata.actions);
        matches!(self.place, Place::Clone | Place::Promotable)
            && actions.iter().any(|action| action.name == "notify")
            && !self.options.contains_key("notify")
    }
}

/// Where a new resource goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place<'n> {
    /// On its own.
    Alone,
    /// At the end of this group, which is created if necessary.
    Group(&'n str),
    /// In a clone, so that it runs on all nodes.
    Clone,
    /// In a promotable clone.
    Promotable,
}

/// Why a resource cannot be created.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CannotCreate {
    /// The id is taken.
    #[error("a resource or other element named '{0}' already exists")]
    Exists(String),
    /// The id given for its group belongs to something else.
    #[error("'{0}' is not a group")]
    NoGroup(String),
    /// Not a valid XML id.
    #[error(
        "'{0}' cannot be a name: use letters, digits, '-', '_' and '.', and do not begin with a digit"
    )]
    BadId(String),
    /// Required parameters are missing.
    #[error("{agent} needs {}", missing.join(", "))]
    Missing {
        agent: String,
        /// The names of the missing parameters.
        missing: Vec<String>,
    },
    /// The agent has no such parameter.
    #[error("{agent} has no parameter '{name}'{}", instead.as_ref().map_or_else(
        || format!("; `lockstep agent metadata {agent}` shows all"),
        |name| format!(": did you mean '{name}'?"),
    ))]
    Unknown {
        agent: String,
        /// The unknown name.
        name: String,
        /// The known name that is probably meant.
        instead: Option<String>,
    },
}

/// Creates a resource. Returns the id of the outermost new element: a clone has its own id.
///
/// # Errors
/// If the id is taken, or the agent cannot work with these parameters.
pub fn create(cib: &mut Document, new: &New<'_>) -> Result<String, CannotCreate> {
    check_id(cib, new.id)?;
    check_parameters(new)?;
    let resources = section_or_new(cib, "resources");
    let (parent, outermost) = match new.place {
        Place::Alone => (resources, new.id.to_owned()),
        Place::Group(group) => (group_or_new(cib, resources, group)?, new.id.to_owned()),
        Place::Clone | Place::Promotable => {
            let id = format!("{}-clone", new.id);
            check_id(cib, &id)?;
            let clone = cib.append(resources, "clone");
            cib.set_attr(clone, "id", &id);
            (clone, id)
        }
    };
    let primitive = cib.append(parent, "primitive");
    cib.set_attr(primitive, "id", new.id);
    cib.set_attr(primitive, "class", &new.agent.class);
    if let Some(provider) = &new.agent.provider {
        cib.set_attr(primitive, "provider", provider);
    }
    cib.set_attr(primitive, "type", &new.agent.kind);
    if !new.parameters.is_empty() {
        let set = cib.append(primitive, "instance_attributes");
        let set_id = new_id(cib, &format!("{}-instance_attributes", new.id));
        cib.set_attr(set, "id", &set_id);
        for (name, value) in new.parameters {
            let id = new_id(cib, &format!("{set_id}-{name}"));
            add_pair(cib, set, &id, name, value);
        }
    }
    add_operations(cib, primitive, new);
    if new.place == Place::Promotable {
        meta::set(cib, parent, "promotable", "true");
    }
    // Options of a clone belong to the clone, those of a member to the member, not to its group.
    let holder = match new.place {
        Place::Clone | Place::Promotable => parent,
        _ => primitive,
    };
    if new.gets_notifications() {
        meta::set(cib, holder, "notify", "true");
    }
    for (name, value) in new.options {
        meta::set(cib, holder, name, value);
    }
    Ok(outermost)
}

/// Whether a resource exists just as `make` would create it, and in the same group or clone.
pub fn exists_as<T, E>(
    cib: &Document,
    id: &str,
    make: impl FnOnce(&mut Document) -> Result<T, E>,
) -> bool {
    let Some(present) = resource(cib, id) else { return false };
    let mut trial = cib.clone();
    super::delete(&mut trial, present);
    let Some(made) = make(&mut trial).ok().and_then(|_| resource(&trial, id)) else { return false };
    match (super::parent(cib, present), super::parent(&trial, made)) {
        (Some(one), Some(other)) if trial.name(other) == "clone" => {
            is_same((cib, one), (&trial, other))
        }
        (one, other) => {
            one.map(|e| cib.id(e)) == other.map(|e| trial.id(e))
                && is_same((cib, present), (&trial, made))
        }
    }
}

fn check_id(cib: &Document, id: &str) -> Result<(), CannotCreate> {
    let mut letters = id.chars();
    let begins = letters.next().is_some_and(|first| first.is_alphabetic() || first == '_');
    if !begins || !letters.all(|c| c.is_alphanumeric() || "-_.".contains(c)) {
        return Err(CannotCreate::BadId(id.to_owned()));
    }
    // The status still mentions deleted resources. Their names are free.
    let configuration = cib.child(cib.root(), "configuration").into_iter();
    let mut configured = configuration.flat_map(|e| cib.subtree(e));
    if configured.any(|e| cib.id(e) == Some(id)) {
        return Err(CannotCreate::Exists(id.to_owned()));
    }
    Ok(())
}

fn check_parameters(new: &New<'_>) -> Result<(), CannotCreate> {
    let Some(metadata) = new.metadata else {
        return Ok(());
    };
    let check = ParameterCheck { agent: new.agent, metadata };
    check.known(new.parameters.keys().map(String::as_str))?;
    let missing = check.missing(|name| new.parameters.get(name).is_some_and(|v| !v.is_empty()));
    if missing.is_empty() {
        return Ok(());
    }
    Err(CannotCreate::Missing { agent: new.agent.to_string(), missing })
}

/// Compares parameters with an agent's metadata.
#[derive(Clone, Copy, Debug)]
pub struct ParameterCheck<'m> {
    pub agent: &'m AgentName,
    pub metadata: &'m Metadata,
}

impl ParameterCheck<'_> {
    /// Whether the cluster reads a parameter itself, or sets it: it does so for fence devices.
    fn is_clusters(self, name: &str) -> bool {
        let is_set = ["plug", "port", "action"].contains(&name);
        self.agent.class == "stonith" && (name.starts_with("pcmk_") || is_set)
    }

    /// Checks that the agent reads these parameters.
    ///
    /// # Errors
    /// Names the first unknown one.
    pub fn known<'p>(self, names: impl IntoIterator<Item = &'p str>) -> Result<(), CannotCreate> {
        let is_known = |name: &str| self.metadata.has_parameter(name) || self.is_clusters(name);
        let Some(name) = names.into_iter().find(|name| !is_known(name)) else {
            return Ok(());
        };
        let known = self.metadata.parameters.iter().map(|parameter| &*parameter.name);
        Err(CannotCreate::Unknown {
            agent: self.agent.to_string(),
            name: name.to_owned(),
            instead: nearest(name, known).map(str::to_owned),
        })
    }

    /// The required parameters that are not given.
    pub fn missing(self, is_given: impl Fn(&str) -> bool) -> Vec<String> {
        let missing = self.metadata.parameters.iter().filter(|parameter| {
            let has_default = parameter.default.as_ref().is_some_and(|text| !text.is_empty());
            let former = parameter.obsoletes.as_deref();
            parameter.required
                && !parameter.deprecated
                && !has_default
                && !is_given(&parameter.name)
                && !former.is_some_and(&is_given)
                && !self.is_clusters(&parameter.name)
        });
        missing.map(|parameter| parameter.name.clone()).collect()
    }
}

pub(super) fn group_or_new(
    cib: &mut Document,
    resources: ElementId,
    id: &str,
) -> Result<ElementId, CannotCreate> {
    match resource(cib, id) {
        Some(group) if cib.name(group) == "group" => Ok(group),
        Some(_) => Err(CannotCreate::NoGroup(id.to_owned())),
        None => {
            check_id(cib, id)?;
            let group = cib.append(resources, "group");
            cib.set_attr(group, "id", id);
            Ok(group)
        }
    }
}

/// How a primitive is cloned, which decides about the actions that it can get.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cloning {
    Single,
    Plain,
    Promotable,
}

impl Cloning {
    pub fn of(cib: &Document, primitive: ElementId) -> Self {
        if is_promotable(cib, primitive) {
            Self::Promotable
        } else if with_parents(cib, primitive).any(|e| matches!(cib.name(e), "clone" | "bundle")) {
            Self::Plain
        } else {
            Self::Single
        }
    }
}

/// An agent's actions that the cluster may ask for, except `monitor`. Each comes with the name of its operation.
pub fn single_actions(
    advised: &[Action],
    cloning: Cloning,
) -> impl Iterator<Item = (&'static str, &Action)> {
    let has_reload = advised.iter().any(|action| action.name == RELOAD);
    advised.iter().filter_map(move |action| {
        // The `reload` of OCF 1.0 runs as the operation `reload-agent`, and with its timeout.
        let name = if action.name == "reload" && !has_reload { RELOAD } else { &action.name };
        let is_possible = match name {
            "promote" | "demote" => cloning == Cloning::Promotable,
            "notify" => cloning != Cloning::Single,
            _ => true,
        };
        ACTIONS.into_iter().find(|it| *it == name && is_possible).map(|name| (name, action))
    })
}

/// Gives a primitive the operations that its agent recommends.
pub fn add_operations(cib: &mut Document, primitive: ElementId, new: &New<'_>) {
    let cloning = match new.place {
        Place::Promotable => Cloning::Promotable,
        _ => Cloning::of(cib, primitive),
    };
    let operations = cib.append(primitive, "operations");
    let mut add = |name: &str, interval: &str, action: Option<&Action>, role: Option<&str>| {
        let op = cib.append(operations, "op");
        let id = new_id(cib, &format!("{}-{name}-interval-{interval}", new.id));
        cib.set_attr(op, "id", &id);
        cib.set_attr(op, "name", name);
        cib.set_attr(op, "interval", interval);
        if let Some(timeout) = action.and_then(|action| action.timeout.as_ref()) {
            cib.set_attr(op, "timeout", timeout);
        }
        if let Some(role) = role {
            cib.set_attr(op, "role", role);
        }
    };
    let advised = new.metadata.map_or(&[][..], |metadata| &metadata.actions);
    for (name, action) in single_actions(advised, cloning) {
        add(name, "0s", Some(action), None);
    }
    let monitors = || advised.iter().filter(|action| action.name == "monitor");
    let is_promotable = new.place == Place::Promotable;
    // An operation without a role applies to unpromoted instances: it is redundant beside one for
    // those.
    let has_both = ["Promoted", "Unpromoted"]
        .iter()
        .all(|wanted| monitors().any(|action| role_of(action) == Some(wanted)));
    let default = if new.agent.class == "stonith" { DEVICE_INTERVAL } else { MONITOR_INTERVAL };
    let mut intervals: Vec<u32> = Vec::new();
    // Deeper checks need a check level, and are for the operator to add.
    let mut by_depth: Vec<&Action> = monitors().collect();
    by_depth.sort_by_key(|action| action.depth.as_deref().is_some_and(|depth| depth != "0"));
    let mut roles = Vec::new();
    for action in by_depth {
        let is_wanted = match role_of(action) {
            role if roles.contains(&role) => false,
            Some(_) => is_promotable,
            None => !(is_promotable && has_both),
        };
        let text = action.interval.as_deref().unwrap_or(default);
        let mut text = text.to_owned();
        if !is_wanted || interval(&text).ms == 0 {
            continue;
        }
        // Operations of one name differ by their intervals.
        while intervals.contains(&interval(&text).ms) {
            text = format!("{}s", interval(&text).ms / 1_000 + 1);
        }
        intervals.push(interval(&text).ms);
        roles.push(role_of(action));
        add("monitor", &text, Some(action), role_of(action));
    }
    if intervals.is_empty() {
        let action = advised.iter().find(|action| action.name == "monitor");
        add("monitor", default, action, None);
        intervals.push(interval(default).ms);
    }
    // No other monitor watches a primary.
    if is_promotable && !roles.contains(&Some("Promoted")) {
        let longest_s = intervals.iter().max().map_or(0, |ms| ms / 1_000);
        add("monitor", &format!("{}s", longest_s + 1), monitors().next(), Some("Promoted"));
    }
}

/// The current name of an operation's role.
fn role_of(action: &Action) -> Option<&str> {
    action.role.as_deref().map(role_name)
}

/// The current name of a role.
pub fn role_name(role: &str) -> &str {
    match role.to_ascii_lowercase().as_str() {
        "master" | "promoted" => "Promoted",
        "slave" | "unpromoted" => "Unpromoted",
        _ => role,
    }
}
