//! Creates the notify actions of a clone's instances.

use std::cell::OnceCell;
use std::sync::Arc;

use super::{CAUSE, round};
use crate::base::id::{ActionId, NodeId, ResourceId};
use crate::plan::config::Role;
use crate::plan::draft::{Draft, MetaLayer, Points, Round, TOP_PRIORITY, link};
use crate::plan::relate::notify::environment::Activity;
use crate::plan::state::topology;
use crate::plan::task::{Effects, Key, NotifyPhase, Task};
use crate::plan::world::World;

/// Creates the notify actions of a clone. Must be called after all actions are settled, in the
/// order in which clones are added to the graph.
pub(crate) fn schedule(world: World<'_>, draft: &mut Draft, clone: ResourceId) {
    let Some(rounds) = draft.notifications.get(&clone).cloned() else {
        return;
    };
    let rounds = [rounds.start, rounds.stop, rounds.promote, rounds.demote];
    for round in rounds.into_iter().flatten() {
        let activity = Activity::of(world, draft, clone);
        if activity.has(&round.of) {
            let points = round.before.into_iter().chain([round.after]);
            for id in points.flat_map(|points| [points.begin, points.confirmed]) {
                draft.actions[id].optional = false;
            }
        }
        let round = Notifier {
            world,
            round: &round,
            needed: activity.has(&round.of),
            make_environment: &|draft| activity.environment(world, draft, clone),
            environment: OnceCell::new(),
        };
        round.notify_all(draft, clone);
    }
}

/// Notifies instances of a stop that is implied by fencing, after the fencing.
pub(crate) fn order_after_fencing(
    world: World<'_>,
    draft: &mut Draft,
    stop: ActionId,
    clone: ResourceId,
    fencing: ActionId,
) {
    if !world.state.resources[clone].meta.notify {
        return;
    }
    let round = round(world, draft, clone, Task::Stop, None, fencing);
    let node = draft.actions[stop].node.map(|node| world.state.nodes[node].name.as_str());
    let environment = MetaLayer::from_iter([
        ("notify_stop_resource", &*world.state.resources[clone].id),
        ("notify_stop_uname", node.unwrap_or_default()),
    ]);
    let environment = Arc::new(environment);
    let round = Notifier {
        world,
        round: &round,
        needed: false,
        make_environment: &|_| Arc::clone(&environment),
        environment: OnceCell::new(),
    };
    round.notify_all(draft, topology::top_below_bundle(world.state, clone));
}

/// Creates the notify actions for one round of notifications.
struct Notifier<'a> {
    world: World<'a>,
    round: &'a Round,
    /// Whether any instance has the action that this round is about.
    needed: bool,
    /// Builds the environment for agents on first use, because most rounds have no notifications.
    make_environment: &'a dyn Fn(&Draft) -> Arc<MetaLayer>,
    environment: OnceCell<Arc<MetaLayer>>,
}

impl Notifier<'_> {
    fn environment(&self, draft: &Draft) -> Arc<MetaLayer> {
        Arc::clone(self.environment.get_or_init(|| (self.make_environment)(draft)))
    }

    fn notify_all(&self, draft: &mut Draft, resource: ResourceId) {
        let children = draft.resource[resource].children.clone();
        if children.is_empty() {
            self.notify_instance(draft, resource);
        }
        for &child in children.iter() {
            self.notify_all(draft, child);
        }
    }

    fn notify_instance(&self, draft: &mut Draft, instance: ResourceId) {
        // The instance's own actions get the environment as well.
        for id in draft.of(instance).to_vec() {
            let action = &draft.actions[id];
            let has_environment =
                matches!(action.task, Task::Start | Task::Stop | Task::Promote | Task::Demote);
            if has_environment && !action.optional && action.node.is_some() {
                let environment = self.environment(draft);
                draft.actions[id].meta.share(environment);
            }
        }
        match self.round.of {
            // Fencing can imply stops that are not planned as actions.
            Task::Stop => self.notify_of_stop_or_demote(draft, instance),
            Task::Demote if self.needed => self.notify_of_stop_or_demote(draft, instance),
            Task::Start | Task::Promote if self.needed => {
                self.notify_of_start_or_promote(draft, instance)
            }
            _ => {}
        }
    }

    fn notify_of_stop_or_demote(&self, draft: &mut Draft, instance: ResourceId) {
        if draft.resource[instance].role == Role::Stopped {
            return;
        }
        let stop = draft.newest(instance, &Task::Stop, None);
        let (stops, implied) = match stop.map(|id| &draft.actions[id]) {
            Some(stop) => (!stop.optional, stop.pseudo),
            None => (false, false),
        };
        for node in self.world.state.resource_states[instance].active_on.clone() {
            // An instance on a node that is being fenced cannot be notified.
            let state = &draft.node[node];
            if implied && (state.unclean || state.remote_reset) {
                continue;
            }
            self.notify_before(draft, instance, node);
            if self.round.of == Task::Demote || !stops {
                self.notify_after(draft, instance, node);
            }
        }
    }

    fn notify_of_start_or_promote(&self, draft: &mut Draft, instance: ResourceId) {
        if draft.resource[instance].next_role == Role::Stopped {
            return;
        }
        let start = draft.newest(instance, &Task::Start, None);
        if start.is_some_and(|start| self.connection_is_blocked(draft, start)) {
            return;
        }
        let Some(node) = draft.resource[instance].node else {
            return;
        };
        if self.round.of == Task::Promote || start.is_none_or(|start| draft.actions[start].optional)
        {
            self.notify_before(draft, instance, node);
        }
        self.notify_after(draft, instance, node);
    }

    /// Whether an action needs a remote connection that cannot start.
    fn connection_is_blocked(&self, draft: &Draft, action: ActionId) -> bool {
        let node = draft.actions[action].node;
        let start = node
            .and_then(|node| self.world.state.nodes[node].connection)
            .and_then(|id| draft.newest(id, &Task::Start, None));
        start.is_some_and(|start| !draft.actions[start].runnable)
    }

    fn notify_before(&self, draft: &mut Draft, instance: ResourceId, node: NodeId) {
        if let Some(points) = self.round.before {
            self.notify(draft, instance, node, NotifyPhase::Pre, points);
        }
    }

    fn notify_after(&self, draft: &mut Draft, instance: ResourceId, node: NodeId) {
        let points = self.round.after;
        if let Some(notify) = self.notify(draft, instance, node, NotifyPhase::Post, points) {
            draft.actions[notify].priority = TOP_PRIORITY;
        }
        for id in draft.of(instance).to_vec() {
            let action = &draft.actions[id];
            if action.key.interval_ms() > 0 && action.task != Task::Cancel {
                link(draft, points.confirmed, id, Effects::ORDERED, CAUSE);
            }
        }
    }

    fn notify(
        &self,
        draft: &mut Draft,
        instance: ResourceId,
        node: NodeId,
        phase: NotifyPhase,
        points: Points,
    ) -> Option<ActionId> {
        let begin = &draft.actions[points.begin];
        if !draft.node[node].online || !begin.runnable {
            return None;
        }
        let (optional, meta) = (begin.optional, begin.meta.clone());
        let key = Key::Notify { resource: instance, phase, of: self.round.of.clone() };
        let id = draft.request(self.world, key, Some(node), optional);
        draft.actions[id].meta.fill_from(&meta);
        let environment = self.environment(draft);
        draft.actions[id].meta.share(environment);
        link(draft, points.begin, id, Effects::ORDERED, CAUSE);
        link(draft, id, points.confirmed, Effects::ORDERED, CAUSE);
        Some(id)
    }
}
