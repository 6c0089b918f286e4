//! Looks for a service on all nodes before its first start after a time in which the cluster has left it alone.
//!
//! An operator may have started or moved it meanwhile, and no monitor runs where it counts as stopped. The
//! [inquiry](crate::cluster::migrations::inquiries) waits for that start, so the end of a maintenance costs nothing.

use std::collections::BTreeSet;

use lockstep_engine::config::Variant;
use lockstep_engine::graph::Graph;
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::boolean;

use crate::cluster::cib::Cib;
use crate::cluster::plan::action::instance;
use crate::cluster::plan::policy::guarded;
use crate::cluster::view::left_behind::is_in_maintenance;
use crate::cluster::{Cluster, status};

/// The attribute of a history that may be outdated. It ends with that history, for example at a boot or a refresh.
const LEFT_ALONE: &str = "lockstep-left-alone";
/// Its values.
const NOW: &str = "now";
const EARLIER: &str = "earlier";

/// The services without clones. The instances of a clone have monitors on their nodes.
#[derive(Default)]
struct Services {
    all: BTreeSet<String>,
    unmanaged: BTreeSet<String>,
}

/// Before a plan: marks the histories of the services that are in an operator's hands, or have been.
pub(super) fn mark_left_alone(cib: &mut Cib, now: Timestamp) {
    let services = has_unmanaged_setting(cib).then(|| Services::of(cib, now)).flatten();
    if services.is_none() && cib.find_name(LEFT_ALONE).is_none() {
        return;
    }
    let Services { all, unmanaged } = services.unwrap_or_default();
    let mut changes = Vec::new();
    for (node, state) in status::states(cib) {
        let left_alone = if is_in_maintenance(cib, node) { &all } else { &unmanaged };
        for (name, history) in status::histories(cib, state) {
            let present = cib.attr(history, LEFT_ALONE);
            let due =
                if left_alone.contains(name) { Some(NOW) } else { present.and(Some(EARLIER)) };
            changes.extend(due.filter(|_| due != present).map(|due| (history, due)));
        }
    }
    for (history, value) in changes {
        cib.xml.set_attr(history, LEFT_ALONE, value);
    }
}

impl Cluster {
    /// Opens the inquiries for the services that a new graph starts for the first time since. Returns whether there are any.
    pub(super) fn doubt_handed_back(&mut self, graph: &Graph) -> bool {
        let Some(mark) = self.cib.find_name(LEFT_ALONE) else { return false };
        let actions = graph.synapses.iter().map(|synapse| &synapse.action);
        let started = BTreeSet::from_iter(
            actions.filter(|it| it.to_task() == Task::Start).filter_map(instance),
        );
        let histories =
            status::states(&self.cib).flat_map(|(_, state)| status::histories(&self.cib, state));
        let doubted = histories.filter(|(name, it)| {
            started.contains(name) && self.cib.attr(*it, LEFT_ALONE) == Some(EARLIER)
        });
        let doubted = Vec::from_iter(doubted.map(|(name, history)| (name.to_owned(), history)));
        for (name, history) in &doubted {
            self.cib.xml.remove_attr(*history, mark);
            self.migrations.doubt_absence(&self.plans, name);
        }
        !doubted.is_empty()
    }
}

impl Services {
    fn of(cib: &Cib, now: Timestamp) -> Option<Self> {
        let state = guarded(|| lockstep_engine::Cluster::read(cib, now).ok())??.state;
        let single = state.resources.enumerate().filter(|(_, resource)| {
            let mut parents =
                std::iter::successors(resource.parent, |it| state.resources[*it].parent);
            resource.agent().is_some_and(|agent| agent.class != "stonith")
                && !resource.remote_connection
                && parents.all(|it| matches!(state.resources[it].variant, Variant::Group(_)))
        });
        let single = Vec::from_iter(single);
        let unmanaged = single.iter().filter(|(id, _)| !state.resource_states[*id].managed);
        Some(Self {
            all: single.iter().map(|(_, it)| it.id.clone()).collect(),
            unmanaged: unmanaged.map(|(_, it)| it.id.clone()).collect(),
        })
    }
}

/// Whether any setting could leave a service alone. That is quicker to see than the engine's state.
pub(super) fn has_unmanaged_setting(cib: &Cib) -> bool {
    let configuration = cib.child(cib.root(), "configuration");
    configuration.into_iter().flat_map(|all| cib.descendants(all)).any(|pair| {
        let value = || cib.attr(pair, "value").and_then(boolean);
        match cib.attr(pair, "name") {
            Some("maintenance" | "maintenance-mode") => value() == Some(true),
            Some("is-managed") => value() == Some(false),
            _ => false,
        }
    })
}
