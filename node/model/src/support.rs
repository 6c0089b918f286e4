//! Lists which parts of a Pacemaker configuration this version supports.
//!
//! [`LISTS`] has every option, element and kind of agent in Pacemaker's configuration with its
//! [`Fate`]. [`missing`] finds unsupported ones in a configuration, so that none is ignored silently.
//! `docs/reference/options.md` shows the lists to users; a test compares both.

mod elements;
mod options;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use lockstep_engine::config::{
    ALERT_OPTIONS, DESCRIPTIVE_OPTIONS, FENCE_PARAMETERS, OPERATION_OPTIONS, OPTIONS,
    RESOURCE_OPTIONS,
};
use lockstep_engine::parse::{Document, ElementId, Position};
use lockstep_engine::value::{boolean, interval};
use lockstep_engine::xpath;

use crate::edit::update::is_fence_device;
use crate::{edit, watching};

/// How Lockstep treats an option, an element or an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// Supported, as in Pacemaker.
    Done,
    /// Nothing has to be done for it, for this reason.
    Moot(&'static str),
    /// Not supported. The text says what happens instead.
    Not(&'static str),
    /// Not supported, and what happens instead does damage: a service runs wrongly, or a node
    /// cannot be fenced.
    Harmful(&'static str),
}

/// The kinds of items, each with a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// Options of the cluster: `crm_config`.
    ClusterOption,
    /// `meta_attributes` of resources, and `rsc_defaults`.
    ResourceOption,
    /// Options of `op`, as its attributes or `meta_attributes`, and `op_defaults`.
    OperationOption,
    /// Parameters of fence devices that the cluster reads.
    FenceParameter,
    /// `meta_attributes` of alerts and their recipients.
    AlertOption,
    /// Agents as `class:provider:type`; `*` matches any rest.
    Agent,
    /// Elements; `a/b` is a child, `a@b` an attribute.
    Element,
}

impl Kind {
    /// The noun for a message.
    fn noun(self) -> &'static str {
        match self {
            Self::ClusterOption => "cluster option",
            Self::ResourceOption => "resource option",
            Self::OperationOption => "operation option",
            Self::FenceParameter => "fence device parameter",
            Self::AlertOption => "alert option",
            Self::Agent => "agent",
            Self::Element => "element",
        }
    }
}

/// An option, an element or an agent, and how Lockstep treats it.
pub type Item = (&'static str, Fate);

/// The lists for all parts of a configuration.
pub static LISTS: LazyLock<[(Kind, Vec<Item>); 7]> = LazyLock::new(|| {
    let cluster = options::list(&[DESCRIPTIVE_OPTIONS, OPTIONS], options::CLUSTER);
    [
        (Kind::ClusterOption, cluster),
        (Kind::ResourceOption, options::list(&[RESOURCE_OPTIONS], options::RESOURCE)),
        (Kind::OperationOption, options::list(&[OPERATION_OPTIONS], &[])),
        (Kind::FenceParameter, options::list(&[FENCE_PARAMETERS], &[])),
        (Kind::AlertOption, options::list(&[ALERT_OPTIONS], &[])),
        (Kind::Agent, elements::AGENTS.to_vec()),
        (Kind::Element, elements::ELEMENTS.to_vec()),
    ]
});

/// The names in one list: everything of that kind that Pacemaker's documentation describes.
pub fn names(kind: Kind) -> impl Iterator<Item = &'static str> {
    let (_, list) = &LISTS[kind as usize];
    list.iter().map(|(name, _)| *name)
}

/// Whether something is supported.
#[must_use]
pub fn is_supported(kind: Kind, name: &str) -> bool {
    let (_, list) = &LISTS[kind as usize];
    list.iter().any(|(known, fate)| *known == name && *fate == Fate::Done)
}

/// An unsupported part of a configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Missing {
    /// Its position in the text of the configuration, if known.
    pub place: Option<Position>,
    /// Its name, and what happens instead.
    pub text: String,
    /// Whether that does damage.
    pub is_harmful: bool,
}

impl std::fmt::Display for Missing {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if let Some(Position { line, column }) = self.place {
            write!(f, "line {line}, column {column}: ")?;
        }
        write!(f, "{}", self.text)
    }
}

/// The unsupported parts of a configuration, in document order.
#[must_use]
pub fn missing(cib: &Document) -> Vec<Missing> {
    let mut search = Search {
        cib,
        lists: LISTS.each_ref().map(|(_, list)| list.iter().copied().collect()),
        found: Vec::new(),
    };
    for (name, _) in cib.attrs(cib.root()) {
        let name = format!("cib@{name}");
        search.look(Kind::Element, cib.root(), &name, "");
    }
    let configuration = cib.child(cib.root(), "configuration");
    for element in configuration.into_iter().flat_map(|e| cib.descendants(e)) {
        search.element(element);
    }
    search.found
}

struct Search<'c> {
    cib: &'c Document,
    /// The items of each list, in the order of [`LISTS`].
    lists: [BTreeMap<&'static str, Fate>; 7],
    found: Vec<Missing>,
}

impl Search<'_> {
    fn element(&mut self, element: ElementId) {
        let cib = self.cib;
        let name = cib.name(element);
        let parent = cib.parent(element).map_or("", |parent| cib.name(parent));
        match name {
            "nvpair" => self.pair(element, parent),
            "op" => {
                let attributes = cib.attrs(element);
                for (name, value) in attributes.filter(|(name, _)| *name != "id") {
                    self.look(Kind::OperationOption, element, name, value);
                }
            }
            "primitive" | "template" => self.agent(element),
            "acl_permission" => self.permission(element),
            "rsc_location" => self.location(element),
            _ => {}
        }
        self.look(Kind::Element, element, name, "");
    }

    /// The engine lets a bundle prefer a container as its host, as Pacemaker does. The plans for that never complete.
    fn location(&mut self, constraint: ElementId) {
        let cib = self.cib;
        let attr = |name| cib.attr(constraint, name).unwrap_or_default();
        let is_bundle =
            |id: &str| edit::resource(cib, id).is_some_and(|it| cib.name(it) == "bundle");
        let is_container = |node: &&str| {
            let replica = node.rsplit_once('-');
            replica.is_some_and(|(owner, number)| number.parse::<u32>().is_ok() && is_bundle(owner))
        };
        let is_ban = |it| cib.attr(it, "score").is_some_and(|score| score.starts_with('-'));
        let in_rules =
            cib.descendants(constraint).filter(|it| cib.attr(*it, "operation") == Some("eq"));
        let mut nodes = in_rules.filter_map(|it| cib.attr(it, "value")).chain([attr("node")]);
        let bundle = attr("rsc");
        if let Some(node) = nodes.find(is_container)
            && is_bundle(bundle)
            && !cib.subtree(constraint).any(is_ban)
        {
            self.found.push(Missing {
                place: cib.nearest_position(constraint),
                text: format!(
                    "constraint '{}' lets the bundle '{bundle}' run in the container '{node}', which keeps its \
                     services from starting: name a host instead",
                    attr("id")
                ),
                is_harmful: true,
            });
        }
    }

    fn pair(&mut self, pair: ElementId, set: &str) {
        let cib = self.cib;
        let Some(name) = cib.attr(pair, "name") else {
            return;
        };
        let owner = cib.parent(pair).and_then(|set| cib.parent(set));
        let owner_name = owner.map_or("", |owner| cib.name(owner));
        let is_device = || owner.is_some_and(|owner| is_fence_device(cib, owner));
        let value = cib.attr(pair, "value").unwrap_or_default();
        // A fence agent reads one parameter from each line.
        if set == "instance_attributes"
            && is_device()
            && value.contains('\n')
            && !name.starts_with("pcmk_")
        {
            let device = self.owner(pair).unwrap_or_default();
            self.found.push(Missing {
                place: cib.nearest_position(pair),
                text: format!(
                    "parameter '{name}' of '{device}' is ignored: its value has a line break"
                ),
                is_harmful: true,
            });
        }
        if let Some(pitfall) = owner.and_then(|owner| watching::pitfall(cib, owner, name, value)) {
            let of = self.owner(pair).map_or_else(String::new, |id| format!(" of '{id}'"));
            self.found.push(Missing {
                place: cib.nearest_position(pair),
                text: format!("'{name}'{of} {pitfall}"),
                is_harmful: watching::is_unreadable_check(name, value),
            });
        }
        let has_rule = || cib.parent(pair).is_some_and(|set| cib.child(set, "rule").is_some());
        if set == "cluster_property_set" && has_rule() && options::is_read_without_rules(name) {
            self.found.push(Missing {
                place: cib.nearest_position(pair),
                text: format!("the rule for cluster option '{name}' is ignored outside of plans: set that option without a rule"),
                is_harmful: false,
            });
        }
        let kind = match (set, owner_name) {
            ("cluster_property_set", _) => Kind::ClusterOption,
            ("meta_attributes", "op" | "op_defaults") => Kind::OperationOption,
            ("meta_attributes", "alert" | "recipient") => Kind::AlertOption,
            ("meta_attributes", _) => Kind::ResourceOption,
            ("instance_attributes", _) if name.starts_with("pcmk_") && is_device() => {
                Kind::FenceParameter
            }
            _ => return,
        };
        self.look(kind, pair, name, value);
    }

    fn agent(&mut self, resource: ElementId) {
        let part = |name| self.cib.attr(resource, name);
        let (Some(class), Some(agent)) = (part("class"), part("type")) else {
            return;
        };
        let name = match part("provider") {
            Some(provider) => format!("{class}:{provider}:{agent}"),
            None => format!("{class}:{agent}"),
        };
        self.look(Kind::Agent, resource, &name, "");
    }

    /// Checks the path of an ACL permission.
    fn permission(&mut self, permission: ElementId) {
        let path = self.cib.attr(permission, "xpath").filter(|path| *path != "/");
        let Some(Err(error)) = path.map(|path| xpath::select(self.cib, path)) else {
            return;
        };
        let instead = match self.cib.attr(permission, "kind") {
            Some("deny") => "its users may do nothing",
            _ => "it grants nothing",
        };
        let id = self.cib.id(permission).unwrap_or_default();
        self.found.push(Missing {
            place: self.cib.nearest_position(permission),
            text: format!("the path of permission '{id}' is not supported ({error}): {instead}"),
            is_harmful: false,
        });
    }

    /// Records an item, unless it is supported or its value switches it off.
    fn look(&mut self, kind: Kind, element: ElementId, name: &str, value: &str) {
        let (instead, is_harmful) = match self.fate(kind, name) {
            Fate::Done | Fate::Moot(_) => return,
            Fate::Not(_) | Fate::Harmful(_) if is_off(value) => return,
            Fate::Not(instead) => (instead, false),
            Fate::Harmful(instead) => (instead, true),
        };
        let noun = kind.noun();
        let of = match self.owner(element) {
            Some(id) if kind != Kind::ClusterOption => format!(" of '{id}'"),
            _ => String::new(),
        };
        self.found.push(Missing {
            place: self.cib.nearest_position(element),
            text: format!("{noun} '{name}'{of} is ignored: {instead}"),
            is_harmful,
        });
    }

    fn fate(&self, kind: Kind, name: &str) -> Fate {
        let list = &self.lists[kind as usize];
        if let Some(fate) = list.get(name) {
            return *fate;
        }
        match kind {
            Kind::Agent => {
                let fits = |pattern: &str| {
                    let begin = pattern.strip_suffix('*');
                    begin.is_some_and(|begin| name.starts_with(begin))
                };
                let fitting = list.iter().filter(|(pattern, _)| fits(pattern));
                // The longest match is the most specific one.
                let best = fitting.max_by_key(|(pattern, _)| pattern.len());
                best.map_or(Fate::Not("its actions fail"), |(_, fate)| *fate)
            }
            Kind::FenceParameter => Fate::Not("there is no such parameter"),
            // Users and programs may store their own data under other names.
            _ => Fate::Done,
        }
    }

    /// The id of the resource, or of the nearest element with an id, that contains an element.
    fn owner(&self, element: ElementId) -> Option<&str> {
        let mut above = std::iter::successors(Some(element), |e| self.cib.parent(*e));
        let owner = above.find(|e| {
            let part = ["nvpair", "meta_attributes", "instance_attributes", "op"];
            !part.contains(&self.cib.name(*e)) && self.cib.id(*e).is_some()
        })?;
        self.cib.id(owner)
    }
}

/// Whether a value switches an option off.
fn is_off(value: &str) -> bool {
    let zero = || {
        let time = interval(value);
        time.valid && time.ms == 0
    };
    !value.is_empty() && (boolean(value) == Some(false) || zero())
}
