//! Decides which parts of a configuration a manifest controls.

use std::collections::BTreeSet;

use lockstep_engine::config::{Role, option_names};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::cluster::versions::HOLD;
use lockstep_model::edit::hold::is_part_of_hold;
use lockstep_model::edit::runtime::{NODE_MODES, belongs_to_agent};
use lockstep_model::edit::{defaults, nvpairs};

use super::marks::is_marked;

/// What an export and an application do with an element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Treatment {
    /// Exported, written, and pruned if the file lacks it.
    Managed,
    /// Exported and written, but not pruned, because an operator or an agent may have set it.
    Lasting,
    /// An operator's intervention. It is exported, but only written together with the resources that it is about.
    Intervention,
    /// An option that a program keeps. It is written if the file has it, but neither exported nor pruned.
    Bookkeeping,
    /// The state of an agent, a node or a restart. It is never exported, written or pruned.
    Foreign,
}

impl Treatment {
    pub(super) fn of(cib: &Document, e: ElementId) -> Self {
        const MOVES: [&str; 2] = ["cli-prefer-", "cli-ban-"];
        let is_move = |id: &str| MOVES.iter().any(|prefix| id.starts_with(prefix));
        match cib.name(e) {
            _ if belongs_to_agent(cib, e) || is_part_of_hold(cib, e) => Self::Foreign,
            "rsc_location" if cib.id(e).is_some_and(is_move) => Self::Intervention,
            "node" => Self::Lasting,
            "nvpair" if is_marked(cib, e) => Self::Managed,
            "nvpair" => Self::of_pair(cib, e).unwrap_or(Self::Managed),
            _ => Self::Managed,
        }
    }

    fn of_pair(cib: &Document, pair: ElementId) -> Option<Self> {
        let (set, name) = (cib.parent(pair)?, cib.attr(pair, "name")?);
        // With a rule, maintenance is a schedule.
        let is_switch = cib.child(set, "rule").is_none();
        Some(match (cib.name(cib.parent(set)?), cib.name(set), name) {
            ("node", "instance_attributes", _) if is_switch && NODE_MODES.contains(&name) => {
                Self::Foreign
            }
            // Any agent may have written it.
            ("node", "instance_attributes", _) => Self::Lasting,
            ("rsc_defaults", ..) if defaults::is_as_founded(cib, pair) => Self::Lasting,
            (_, "meta_attributes", "target-role") => Self::Lasting,
            (_, "meta_attributes", "maintenance" | "is-managed") if is_switch => Self::Intervention,
            ("crm_config", _, "maintenance-mode" | "have-watchdog") if is_switch => {
                Self::Intervention
            }
            ("crm_config", _, "cluster-name" | "stop-all-resources" | HOLD) => Self::Lasting,
            ("crm_config", ..) if option_names().all(|known| known != name) => Self::Bookkeeping,
            _ => Self::Managed,
        })
    }
}

/// Whether an element is the option with which an operator has disabled a resource.
pub(super) fn disables(cib: &Document, e: ElementId) -> bool {
    let role = nvpairs::name_and_value(cib, e).filter(|(name, _)| *name == "target-role");
    role.is_some_and(|(_, role)| Role::parse(role) == Some(Role::Stopped))
        && !is_part_of_hold(cib, e)
}

pub(super) fn configured(cib: &Document) -> impl Iterator<Item = ElementId> {
    cib.child(cib.root(), "configuration").into_iter().flat_map(|e| cib.descendants(e))
}

/// The ids that other elements refer to. The short form has none for sets, pairs and operations.
pub(super) fn referenced_ids(cib: &Document) -> BTreeSet<&str> {
    let mut ids = BTreeSet::new();
    for e in configured(cib) {
        ids.extend(["id-ref", "reference"].into_iter().filter_map(|name| cib.attr(e, name)));
        ids.extend(cib.id(e).filter(|_| cib.name(e) == "obj_ref"));
        ids.extend(cib.attr(e, "xpath").into_iter().flat_map(|path| path.split(['"', '\''])));
    }
    ids
}

/// Whether an element is a set of names and values.
pub(super) fn is_set(cib: &Document, e: ElementId) -> bool {
    matches!(
        cib.name(e),
        "cluster_property_set" | "instance_attributes" | "meta_attributes" | "utilization"
    )
}

/// Whether an element is a set without a rule, a score or a reference. Several of these mean the same as one.
pub(super) fn is_plain_set(cib: &Document, e: ElementId) -> bool {
    is_set(cib, e)
        && !is_part_of_hold(cib, e)
        && cib.attrs(e).all(|(name, _)| name == "id")
        && cib
            .children(e)
            .all(|pair| cib.name(pair) == "nvpair" && cib.attr(pair, "name").is_some())
}

/// An element in a message: `web`, `constraint web-with-db`, `ip of address`.
pub(super) fn label(cib: &Document, e: ElementId) -> String {
    let names = ["uname", "name", "id", "id-ref"];
    let name = |e| names.into_iter().find_map(|name| cib.attr(e, name)).unwrap_or_default();
    let owner = cib.parent(e).and_then(|list| cib.parent(list));
    match (cib.name(e), owner.map(|owner| (cib.name(owner), name(owner)))) {
        ("nvpair", Some(("crm_config", _))) => format!("option {}", name(e)),
        ("nvpair", Some((_, ""))) => format!("default {}", name(e)),
        ("nvpair", Some((_, owner))) => format!("{} of {owner}", name(e)),
        ("op", Some((_, owner))) => format!("operation {} of {owner}", name(e)),
        ("primitive", _) => name(e).to_owned(),
        (kind, _) if kind.starts_with("rsc_") => format!("constraint {}", name(e)),
        (kind, _) => format!("{kind} {}", name(e)),
    }
}
