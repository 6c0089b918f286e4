//! Detects changes of the configuration since operations ran: resources are restarted or reloaded,
//! monitors rescheduled or cancelled, and histories erased.

use std::collections::BTreeMap;

use super::clear_failcount;
use crate::base::id::{NodeId, ResourceId};
use crate::cib::parse::{Document, ElementId, names};
use crate::plan::config::{self, Evaluation};
use crate::plan::draft::{Draft, fencing};
use crate::plan::relate;
use crate::plan::state::digest::{self, ParameterChange};
use crate::plan::state::entry::HistoryEntry;
use crate::plan::state::order::{self, Active};
use crate::plan::state::topology;
use crate::plan::task::{Effects, End, Key, Need, Reason, Task};
use crate::plan::world::{World, parameters};

mod by_name;
mod unchanged;

use by_name::HistoryNames;
use unchanged::Subject;
pub(crate) use unchanged::UnchangedHistories;

/// The attribute of a demotion's entry that names the operation whose digests it has kept. The peer compares no demotion.
pub const DIGESTS_OF: &str = "lockstep-digests-of";

/// Checks the histories of all nodes that are available or in maintenance mode, and requests the
/// actions that changes of the configuration require.
pub(super) fn check<'a>(
    world: World<'a>,
    draft: &mut Draft,
    unchanged: &'a mut UnchangedHistories,
) -> Check<'a> {
    let resources = HistoryNames::new(world.state);
    let lists = history_lists(world.document);
    let (digests, deferred) = (world.state.digests.clone(), Vec::new());
    let mut check = Check { world, digests, deferred, unchanged, skipped: Vec::new() };
    for node in world.state.nodes_by_name.iter().copied() {
        let observed = &world.state.node_states[node];
        let drafted = &draft.node[node];
        let standby = observed.standby || observed.standby_on_fail;
        let available = drafted.online && !drafted.shutdown && !drafted.unclean && !standby;
        if !observed.maintenance && !available {
            continue;
        }
        check.skipped.clear();
        let mut familiar = observed.familiar.iter().copied().peekable();
        let name = world.state.nodes[node].name.as_str();
        let list = lists.get(name).copied().flatten();
        for history in list.into_iter().flat_map(|list| histories(world.document, list)) {
            let known = familiar.next_if(|(element, _)| *element == history);
            if let Some((_, resource)) = known
                && resources.is_only(resource)
            {
                if world.state.resource_states[resource].active_on.contains(&node) {
                    check.unless_unchanged(draft, history, resource, node);
                }
                continue;
            }
            let id = world.document.id(history).unwrap_or_default();
            // If the agent has not changed, the history does not concern instances on other nodes.
            let alike = resources.alike(id);
            if let Some(alike) = alike.filter(|alike| alike.agent.is_of(world.document, history)) {
                for resource in alike.active_on(node) {
                    check.active_history(draft, history, resource, node);
                }
                continue;
            }
            for resource in resources.find(id) {
                check.resource_history(draft, history, resource, node);
            }
        }
    }
    check
}

/// The list of histories of each node by name. Like Pacemaker, ignores a node that has two lists.
fn history_lists(document: &Document) -> BTreeMap<&str, Option<ElementId>> {
    let mut lists = BTreeMap::new();
    let status = document.child_by(document.root(), names::STATUS);
    let states = status.into_iter();
    for state in states.flat_map(|status| document.children_by(status, names::NODE_STATE)) {
        let Some(name) = document.attr_by(state, names::UNAME) else {
            continue;
        };
        for lrm in document.children_by(state, names::LRM) {
            for list in document.children_by(lrm, names::LRM_RESOURCES) {
                lists.entry(name).and_modify(|found| *found = None).or_insert(Some(list));
            }
        }
    }
    lists
}

/// The non-empty histories in a list, in document order.
fn histories(document: &Document, list: ElementId) -> impl Iterator<Item = ElementId> {
    document
        .children_by(list, names::LRM_RESOURCE)
        .filter(|history| document.first_child(*history).is_some())
}

/// The state of the check, with comparisons that were deferred.
pub(super) struct Check<'a> {
    world: World<'a>,
    digests: digest::Cache,
    /// Comparisons that have to wait until containers are assigned, in the order found.
    deferred: Vec<(ResourceId, NodeId, ElementId)>,
    unchanged: &'a mut UnchangedHistories,
    /// Histories of the current node that were skipped because they have not changed.
    skipped: Vec<(ResourceId, ElementId)>,
}

impl Check<'_> {
    /// Checks the history of an active resource, unless it is known to require no action.
    fn unless_unchanged(
        &mut self,
        draft: &mut Draft,
        history: ElementId,
        resource: ResourceId,
        node: NodeId,
    ) {
        if !self.unchanged.is_kept() {
            self.active_history(draft, history, resource, node);
            return;
        }
        let subject = Subject::new(self.world, resource, node);
        if self.unchanged.contains(self.world, history, subject) {
            self.skipped.push((resource, history));
            return;
        }
        let skipped = self.skipped.iter().any(|(other, _)| *other == resource);
        let is_first = !skipped && !self.digests.has_any(node, resource);
        if !self.active_history(draft, history, resource, node) && is_first {
            self.unchanged.remember(self.world, history, subject);
        }
    }

    /// Carries out the comparisons that had to wait for assignment, the latest first: operations of
    /// bundle connections, then failures that are cleared because parameters have changed.
    pub(super) fn deferred(mut self, draft: &mut Draft) {
        let world = self.world;
        for (resource, node, element) in std::mem::take(&mut self.deferred).into_iter().rev() {
            let entry = HistoryEntry::read(world.document, element);
            self.active_operation(draft, &entry, resource, node);
        }
        for failure in world.state.deferred_checks.iter().rev() {
            let entry = HistoryEntry::read(world.document, failure.element);
            let verdict = self.compare(draft, &entry, failure.resource, failure.node);
            if !matches!(verdict, ParameterChange::Unknown | ParameterChange::Match) {
                clear_failcount::request(world, draft, failure.resource, failure.node);
            }
        }
    }

    fn resource_history(
        &mut self,
        draft: &mut Draft,
        history: ElementId,
        resource: ResourceId,
        node: NodeId,
    ) {
        let world = self.world;
        if world.state.resources[resource].removed {
            let top = topology::top_below_bundle(world.state, resource);
            if !topology::is_anonymous_clone(world.state, top) {
                self.erase_history(draft, resource, node);
            }
            return;
        }
        let active = world.state.resource_states[resource].active_on.contains(&node);
        if self.agent_changed(draft, history, resource, node, active) {
            self.erase_history(draft, resource, node);
        }
        if active {
            self.active_history(draft, history, resource, node);
        }
    }

    /// Checks the history of an active resource. Returns whether it requires any action.
    fn active_history(
        &mut self,
        draft: &mut Draft,
        history: ElementId,
        resource: ResourceId,
        node: NodeId,
    ) -> bool {
        // The first of two histories of the same resource decides which digests are compared.
        let skipped = self.skipped.iter().position(|(other, _)| *other == resource);
        if let Some(place) = skipped {
            let (_, earlier) = self.skipped.swap_remove(place);
            self.active_history(draft, earlier, resource, node);
        }
        let document = self.world.document;
        let operations = document.children_by(history, names::LRM_RSC_OP);
        let mut entries: Vec<HistoryEntry<'_>> =
            operations.map(|op| HistoryEntry::read(document, op)).collect();
        order::sort(&mut entries);
        let present = Active::find(&entries);
        let mut eventful = false;
        if present.is_stopped() {
            return eventful;
        }
        for (at, entry) in entries.iter().enumerate() {
            if present.contains(at) {
                eventful |= self.operation(draft, entry, resource, node);
            }
        }
        eventful
    }

    /// Whether the resource has another class, provider or type than its history. If it is active,
    /// it is restarted.
    fn agent_changed(
        &self,
        draft: &mut Draft,
        history: ElementId,
        resource: ResourceId,
        node: NodeId,
        active: bool,
    ) -> bool {
        let world = self.world;
        let Some(agent) = world.state.resources[resource].agent() else {
            return false;
        };
        let changed = !agent.is_of(world.document, history);
        if changed {
            fencing::unfence_for(world, draft, resource, node, "Device definition changed");
        }
        if changed && active {
            let stop = draft.require(world, resource, Task::Stop, Some(node));
            draft.justify(stop, Need::AgentChanged);
            draft.resource[resource].start_pending = true;
        }
        changed
    }

    /// Erases a history while the resource is stopped, unless the resource has failed or the node
    /// is unavailable.
    fn erase_history(&self, draft: &mut Draft, resource: ResourceId, node: NodeId) {
        if draft.resource[resource].failed || draft.node[node].unclean || !draft.node[node].online {
            return;
        }
        let world = self.world;
        let erase = draft.require(world, resource, Task::Delete, Some(node));
        draft.justify(erase, Need::HistoryVoid);
        let rule = "a history is erased while its resource is stopped";
        for (first, then) in [(Task::Stop, Task::Delete), (Task::Delete, Task::Start)] {
            let [first, then] = [first, then].map(|task| End::task(resource, task));
            relate::order_by_rule(world, draft, first, then, Effects::ORDERED, rule);
        }
    }

    /// Checks an operation of the current state. Returns whether it requires any action.
    fn operation(
        &mut self,
        draft: &mut Draft,
        entry: &HistoryEntry<'_>,
        resource: ResourceId,
        node: NodeId,
    ) -> bool {
        let world = self.world;
        let Some(task) = entry.operation else {
            return false;
        };
        let maintenance = world.state.resource_states[resource].maintenance
            || world.state.node_states[node].maintenance;
        if entry.interval_ms > 0 && maintenance {
            self.cancel(draft, entry, task, (resource, node), Need::MonitorUnwanted);
            return true;
        }
        let compared = ["monitor", "start", "promote", "migrate_from"];
        let is_compared = entry.interval_ms > 0
            || compared.iter().any(|name| name.eq_ignore_ascii_case(task))
            || task == "demote" && world.document.attr(entry.element, DIGESTS_OF).is_some();
        if !is_compared {
            return false;
        }
        let mut evaluation = Evaluation::new(world.document, world.now);
        let waits = digest::follows_container(&world.state.resources[resource], &mut evaluation);
        draft.recheck_by.merge(evaluation.recheck_by);
        if waits {
            self.deferred.push((resource, node, entry.element));
            return true;
        }
        self.active_operation(draft, entry, resource, node)
    }

    /// Requests the necessary actions if the operation's configuration has changed, and clears
    /// failures. Returns whether it has changed.
    fn active_operation(
        &mut self,
        draft: &mut Draft,
        entry: &HistoryEntry<'_>,
        resource: ResourceId,
        node: NodeId,
    ) -> bool {
        let changed = self.config_changed(draft, entry, resource, node);
        if changed && clear_failcount::has_failures(self.world, draft, resource, node) {
            clear_failcount::request(self.world, draft, resource, node);
        }
        changed
    }

    fn config_changed(
        &mut self,
        draft: &mut Draft,
        entry: &HistoryEntry<'_>,
        resource: ResourceId,
        node: NodeId,
    ) -> bool {
        let world = self.world;
        let Some(task) = entry.operation else {
            return false;
        };
        let interval_ms = entry.interval_ms;
        let configured = &world.state.resources[resource];
        if interval_ms > 0
            && config::operation::find(configured, task, interval_ms, false).is_none()
        {
            if world.config.options.cancel_removed_actions {
                self.cancel(draft, entry, task, (resource, node), Need::MonitorRemoved);
            }
            return true;
        }
        let reloadable = world.document.attr_by(entry.element, names::OP_RESTART_DIGEST).is_some();
        match self.compare(draft, entry, resource, node) {
            ParameterChange::Match | ParameterChange::OnlyPrivate => return false,
            ParameterChange::Restart => self.restart(draft, task, interval_ms, resource, node),
            // The new monitor replaces the old one.
            ParameterChange::Unknown | ParameterChange::Mismatch if interval_ms > 0 => {
                let reason = "Device parameters changed (reschedule)";
                fencing::unfence_for(world, draft, resource, node, reason);
                let key = Key::Operation { resource, task: Task::from_name(task), interval_ms };
                let monitor = draft.request(world, key, Some(node), true);
                draft.actions[monitor].reschedule = true;
            }
            ParameterChange::Unknown | ParameterChange::Mismatch if reloadable => {
                let reason = "Device parameters changed (reload)";
                fencing::unfence_for(world, draft, resource, node, reason);
                self.reload(draft, resource, node);
            }
            ParameterChange::Unknown | ParameterChange::Mismatch => {
                self.restart(draft, task, interval_ms, resource, node)
            }
        }
        true
    }

    fn compare(
        &mut self,
        draft: &mut Draft,
        entry: &HistoryEntry<'_>,
        resource: ResourceId,
        node: NodeId,
    ) -> ParameterChange {
        let Draft { resource: drafted, recheck_by, .. } = draft;
        let host = |container: ResourceId| drafted[container].node;
        let digests = &mut self.digests;
        // Each operation may have parameters of its own.
        let kept = (entry.operation == Some("demote"))
            .then(|| self.world.document.attr(entry.element, DIGESTS_OF));
        let entry = &HistoryEntry { operation: kept.flatten().or(entry.operation), ..*entry };
        parameters::compare(self.world, digests, resource, node, entry, &host, recheck_by)
    }

    fn cancel(
        &self,
        draft: &mut Draft,
        entry: &HistoryEntry<'_>,
        task: &str,
        (resource, node): (ResourceId, NodeId),
        need: Need,
    ) {
        let world = self.world;
        let cancel = draft.cancel(world, resource, &Task::from_name(task), entry.interval_ms, node);
        draft.justify(cancel, need);
        if let Some(call_id) = world.document.attr_by(entry.element, names::CALL_ID) {
            draft.actions[cancel].meta.set("call-id", call_id.to_owned());
        }
        let (stop, cancel) = (End::task(resource, Task::Stop), End::Action(cancel));
        let rule = "monitors are cancelled after stops";
        relate::order_by_rule(world, draft, stop, cancel, Effects::ORDERED, rule);
    }

    /// Requires the operation to run again: a monitor, or the start together with a stop.
    fn restart(
        &self,
        draft: &mut Draft,
        task: &str,
        interval_ms: u32,
        resource: ResourceId,
        node: NodeId,
    ) {
        let task = match task {
            "monitor" | "migrate_from" | "promote" | "demote" if interval_ms == 0 => Task::Start,
            _ => Task::from_name(task),
        };
        let key = Key::Operation { resource, task, interval_ms };
        let required = draft.request(self.world, key, None, false);
        draft.justify(required, Need::DefinitionChanged);
        draft.actions[required].set_reason(Some(Reason::ResourceDefinitionChange), true);
        fencing::unfence_for(self.world, draft, resource, node, "Device parameters changed");
    }

    /// Reloads the agent's parameters. A stop or a demotion cancels the reload.
    fn reload(&self, draft: &mut Draft, resource: ResourceId, node: NodeId) {
        let world = self.world;
        let drafted = &draft.resource[resource];
        if !drafted.managed || drafted.failed {
            return;
        }
        if drafted.start_pending {
            // It is not known which parameters the pending start uses.
            let stop = draft.require(world, resource, Task::Stop, Some(node));
            draft.justify(stop, Need::DefinitionChanged);
            return;
        }
        draft.resource[resource].reload = true;
        let reload = draft.require(world, resource, Task::ReloadAgent, Some(node));
        draft.justify(reload, Need::DefinitionChanged);
        draft.actions[reload].set_reason(Some(Reason::ResourceDefinitionChange), false);
        for task in [Task::Stop, Task::Demote] {
            let (first, then) = (End::Action(reload), End::task(resource, task));
            let effects = Effects::ORDERED | Effects::THEN_CANCELS_FIRST;
            let rule = "a stop or demotion cancels a reload";
            relate::order_by_rule(world, draft, first, then, effects, rule);
        }
    }
}
