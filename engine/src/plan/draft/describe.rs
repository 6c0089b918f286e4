//! Describes the configuration of operations for their actions.

use std::collections::BTreeMap;
use std::sync::Arc;

use smallvec::SmallVec;

use super::{Action, ActionMeta};
use crate::base::id::{NodeId, ResourceId, Table};
use crate::base::time::Earliest;
use crate::cib::diagnostic::Diagnostic;
use crate::plan::config::{
    self, Agent, Attribute, Attributes, Evaluation, LayeredSets, Operation, OperationContext,
    Requires, Resource, Variant,
};
use crate::plan::state::State;
use crate::plan::task::Task;
use crate::plan::world::World;

/// The configuration of a resource's operation.
#[derive(Clone, Debug)]
pub(super) struct Description {
    pub(super) meta: ActionMeta,
    parameters: Option<LayeredSets>,
    /// Earliest time at which a rule about the meta attributes changes its result.
    pub(super) recheck_by: Earliest,
    /// Diagnostics about the operation's settings.
    pub(super) messages: Vec<Diagnostic>,
}

/// Cached descriptions by resource, task and interval.
#[derive(Clone, Debug, Default)]
pub(crate) struct Descriptions {
    /// For each resource, the first one with the same descriptions: instances of the same clone,
    /// replicas of the same bundle, and primitives with the same agent and operations.
    model: Table<ResourceId, ResourceId>,
    /// Descriptions by that first resource. Those with diagnostics are stored for their own
    /// resource, which the diagnostics name.
    known: Table<ResourceId, Vec<Known>>,
    /// Whether any description depends on the time of the plan.
    dated: bool,
}

#[derive(Clone, Debug)]
struct Known {
    task: Task,
    interval_ms: u32,
    managed: bool,
    requires: Requires,
    description: Arc<Description>,
}

impl Descriptions {
    pub(super) fn new(state: &State) -> Self {
        let (mut by_element, mut by_part) = (BTreeMap::new(), BTreeMap::new());
        let mut by_operations = BTreeMap::new();
        let is_bundle = |id: ResourceId| matches!(state.resources[id].variant, Variant::Bundle(_));
        let models = state.resources.enumerate().map(|(id, resource)| {
            if resource.removed {
                return id;
            }
            if let Some(element) = resource.element {
                return *by_element.entry(element).or_insert_with(|| {
                    let written = written_operations(resource);
                    written.map_or(id, |written| *by_operations.entry(written).or_insert(id))
                });
            }
            match resource.parent.filter(|parent| is_bundle(*parent)) {
                Some(bundle) if resource.agent().is_some() => {
                    let part = (resource.replica_container, resource.remote_connection);
                    *by_part.entry((bundle, part)).or_insert(id)
                }
                _ => id,
            }
        });
        Descriptions {
            model: models.collect(),
            known: Table::filled(Vec::new(), state.resources.len()),
            dated: false,
        }
    }

    /// Whether the descriptions are valid at another time, provided that no rule depends on the
    /// date.
    pub(crate) fn hold_later(&self) -> bool {
        !self.dated
    }

    /// The description of an operation. For a fence device it can depend on the node.
    pub(super) fn get(
        &mut self,
        world: World<'_>,
        resource: ResourceId,
        node: Option<NodeId>,
        task: &Task,
        interval_ms: u32,
    ) -> Arc<Description> {
        if world.state.resources[resource].fence_device {
            return Arc::new(describe(world, resource, node, task, interval_ms));
        }
        let state = &world.state.resource_states[resource];
        let (managed, requires) = (state.managed, state.requires);
        let model = self.model[resource];
        let same = |known: &&Known| {
            known.interval_ms == interval_ms
                && known.task == *task
                && (known.managed, known.requires) == (managed, requires)
        };
        let shared = self.known[model].iter();
        let shared = shared.filter(|known| known.description.messages.is_empty());
        if let Some(known) = shared.chain(&self.known[resource]).find(same) {
            return Arc::clone(&known.description);
        }
        let description = Arc::new(describe(world, resource, node, task, interval_ms));
        self.dated |= description.meta.get("interval-origin").is_some();
        let is_shared = description.messages.is_empty();
        self.known[if is_shared { model } else { resource }].push(Known {
            task: task.clone(),
            interval_ms,
            managed,
            requires,
            description: Arc::clone(&description),
        });
        description
    }
}

/// Agent and operations of a primitive, if its descriptions depend on nothing else. Nvpair sets in
/// operations can have rules.
fn written_operations(resource: &Resource) -> Option<(&Agent, SmallVec<&[Attribute], 4>)> {
    let attributes = resource.operations.iter().map(|operation| {
        let has_sets =
            [&operation.meta, &operation.parameters].iter().any(|sets| !sets.levels.is_empty());
        (!has_sets).then_some(&operation.attributes[..])
    });
    Some((resource.agent()?, attributes.collect::<Option<_>>()?))
}

fn describe(
    world: World<'_>,
    resource: ResourceId,
    node: Option<NodeId>,
    task: &Task,
    interval_ms: u32,
) -> Description {
    let find = |name: &str| {
        config::operation::find(&world.state.resources[resource], name, interval_ms, true)
    };
    // The completion of a notification has the settings of `notify`.
    let notified = || (*task == Task::Notified).then(|| find(Task::Notify.name())).flatten();
    let operation: Option<&Operation> = find(task.name()).or_else(notified);
    let context = OperationContext {
        managed: world.state.resource_states[resource].managed,
        node: node.map(|node| &*world.state.node_states[node].attributes),
    };
    let configured = &world.state.resources[resource];
    let mut evaluation = Evaluation::new(world.document, world.now);
    let described = config::operation_meta(
        &mut evaluation,
        world.config,
        configured,
        task.name(),
        interval_ms,
        operation,
        context,
    );
    Description {
        meta: ActionMeta::of_operation(Arc::new(described.meta.into())),
        parameters: operation.map(|operation| operation.parameters.clone()),
        recheck_by: evaluation.recheck_by,
        messages: evaluation.messages,
    }
}

impl Action {
    /// The operation's own parameters on the action's node. Evaluated only for actions in the
    /// graph.
    #[must_use]
    pub fn parameters(&self, world: World<'_>) -> Attributes {
        let blocks = self.parameter_blocks();
        self.evaluate(world, blocks).0
    }

    /// Whether the configuration is valid and does not depend on the node.
    pub(crate) fn is_same_everywhere(&self) -> bool {
        let description = self.description.as_ref();
        description.is_none_or(|description| description.messages.is_empty())
            && !self.parameter_blocks().is_some_and(LayeredSets::has_rules)
    }

    /// Earliest time at which a rule about the operation's own parameters changes its result.
    pub(super) fn recheck_parameters_by(&self, world: World<'_>) -> Earliest {
        let ruled = self.parameter_blocks().filter(|blocks| blocks.has_rules());
        self.evaluate(world, ruled).1
    }

    fn parameter_blocks(&self) -> Option<&LayeredSets> {
        self.description.as_ref()?.parameters.as_ref()
    }

    fn evaluate(&self, world: World<'_>, blocks: Option<&LayeredSets>) -> (Attributes, Earliest) {
        let (Some(blocks), Some(node)) = (blocks, self.node) else {
            return Default::default();
        };
        let mut evaluation = Evaluation::new(world.document, world.now);
        let node = &world.state.node_states[node].attributes;
        let parameters = evaluation.parameters(blocks, Some(node));
        (parameters, evaluation.recheck_by)
    }
}

/// The condition for an action to run. Only starts and promotions have one.
#[must_use]
pub(super) fn required_first(world: World<'_>, resource: ResourceId, task: &Task) -> Requires {
    match task {
        Task::Start | Task::Promote => world.state.resource_states[resource].requires,
        _ => Requires::Nothing,
    }
}
