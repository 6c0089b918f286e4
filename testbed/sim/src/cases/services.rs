//! What a case asks of each of its services.

use std::collections::BTreeMap;

use lockstep_engine::config::{Operation, Requires, Resource, Role, Roster, Variant};
use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::edit;

use crate::cib::{LONGEST_INTERVAL_S, Limit};

/// A primitive with all of its instances.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Service {
    pub(crate) limit: Limit,
    /// Whether the cluster is to notice its end, in each of its roles.
    pub(crate) is_watched: bool,
    pub(crate) needs_quorum: bool,
    /// Whether it may start before a node that has it is fenced.
    pub(crate) starts_early: bool,
    /// Whether it is the container or the address of a bundle's replica.
    pub(crate) is_replica: bool,
    /// The service that its option `container` names. It ends with that one.
    pub(crate) container: Option<String>,
}

pub(super) fn of(cib: &Document, roster: &Roster) -> BTreeMap<String, Service> {
    let mut services = BTreeMap::new();
    let with_agent = roster.resources.iter().filter(|it| it.agent().is_some());
    for instance in with_agent.filter(|it| !it.fence_device && !it.remote_connection) {
        let service = services.entry(instance.config_id.clone()).or_insert_with(|| Service {
            limit: Limit { active: 0, promoted: promoted_max(roster, instance) },
            is_watched: is_watched(cib, instance),
            needs_quorum: instance.meta.requires > Requires::Nothing,
            starts_early: instance.meta.requires < Requires::Fencing,
            is_replica: instance
                .parent
                .is_some_and(|it| matches!(roster.resources[it].variant, Variant::Bundle(_))),
            container: instance.launcher.map(|it| roster.resources[it].config_id.clone()),
        });
        let Limit { active, promoted } = &mut service.limit;
        *active = active.saturating_add(1);
        if may_run_twice(cib, instance) {
            (*active, *promoted) = (usize::MAX, if instance.promotable { usize::MAX } else { 0 });
        }
    }
    services
}

fn promoted_max(roster: &Roster, instance: &Resource) -> usize {
    let parent = |of: &Resource| of.parent.map(|parent| &roster.resources[parent]);
    let mut parents = std::iter::successors(parent(instance), |it| parent(it));
    let most = parents.find_map(|it| match &it.variant {
        Variant::Clone(clone) if clone.promotable => usize::try_from(clone.promoted_max).ok(),
        _ => None,
    });
    most.unwrap_or(0)
}

/// Whether the configuration lets it start after a stop that has failed.
fn may_run_twice(cib: &Document, instance: &Resource) -> bool {
    ["stop", "demote", "migrate_to"].iter().any(|task| ignores_failures(cib, instance, task))
}

pub(super) fn is_watched(cib: &Document, instance: &Resource) -> bool {
    let recurring = || instance.operations.iter().filter(|op| op.name == "monitor");
    // The engine ignores monitors that share their interval.
    let is_frequent = |op: &&Operation| {
        op.enabled
            && (1..=LONGEST_INTERVAL_S * 1_000).contains(&op.interval_ms.into())
            && recurring().filter(|other| other.interval_ms == op.interval_ms).count() == 1
    };
    let has_monitor = |is_promoted: bool| {
        let lower = if instance.promotable { Role::Unpromoted } else { Role::Started };
        let role = if is_promoted { Role::Promoted } else { lower };
        recurring().filter(is_frequent).any(|op| op.role.unwrap_or(lower) == role)
    };
    has_monitor(false)
        && (has_monitor(true) || !instance.promotable)
        && !ignores_failures(cib, instance, "monitor")
}

fn ignores_failures(cib: &Document, instance: &Resource, task: &str) -> bool {
    let says_so = |element: ElementId| {
        let is_option = cib.attr(element, "name") == Some("on-fail");
        cib.attr(element, if is_option { "value" } else { "on-fail" }) == Some("ignore")
    };
    let own = instance.operations.iter().filter(|op| op.name == task).filter_map(|op| op.element);
    own.chain(edit::section(cib, "op_defaults")).flat_map(|top| cib.subtree(top)).any(says_so)
}
