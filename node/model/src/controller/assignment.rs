//! Assigns actions of a graph to executors.

use std::collections::BTreeSet;

use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::task::Task;

use super::fencing;
use crate::cluster::Cluster;
use crate::cluster::plan::action::{instance, interval_ms, is_probe, meta, resource};
use crate::cluster::status;
use crate::completion;
use crate::edit::{meta, update};
use crate::orders::{
    AgentName, FENCE, MAY_ADOPT, MAY_CLEAR, MAY_FALL_BACK, Operation, SENT_AS, Work,
};

#[cfg(test)]
mod tests;

/// How to carry out an action that is more than an ordering point.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Assignment {
    /// By an executor.
    Executor { node: String, work: Work },
    /// Not at all; the action fails for this reason.
    Impossible(String),
}

/// The node whose executor carries out an action. Remote nodes and guests have their own executors,
/// so it does not matter which node holds the connection.
pub fn executor_of(action: &GraphAction) -> Option<&str> {
    action.node.as_ref().map(|node| node.name.as_str())
}

/// Decides how to carry out an action. `available` tells whether a node's executor can be reached.
pub fn of(
    action: &GraphAction,
    cluster: &Cluster,
    voters: &BTreeSet<String>,
    available: impl Fn(&str) -> bool,
) -> Assignment {
    let on_node = |work| match executor_of(action) {
        Some(node) => Assignment::Executor { node: node.to_owned(), work },
        None => Assignment::Impossible(format!("{} names no node", action.key)),
    };
    match (action.kind, action.to_task()) {
        (GraphActionKind::Cluster, Task::Fence) => {
            fencing::assign(action, cluster, voters, available)
        }
        (GraphActionKind::Cluster, Task::Shutdown) => on_node(Work::Leave),
        (GraphActionKind::Cluster | GraphActionKind::Resource, Task::Delete | Task::LrmDelete) => {
            match &action.primitive {
                Some(primitive) => on_node(Work::Forget { resource: primitive.id.clone() }),
                None => Assignment::Impossible(format!("{} names no resource", action.key)),
            }
        }
        (GraphActionKind::Resource, Task::Cancel) => match &action.primitive {
            Some(primitive) => on_node(Work::Cancel {
                resource: primitive.id.clone(),
                task: meta(action, "operation").unwrap_or("monitor").to_owned(),
                interval_ms: interval_ms(action),
            }),
            None => Assignment::Impossible(format!("{} names no resource", action.key)),
        },
        (GraphActionKind::Resource, _) => match operation(action) {
            Some(mut operation) => {
                allow_for_former_agent(&mut operation, action, cluster);
                operation.parameters.extend(arrival(action, cluster));
                operation.parameters.extend(adoption(action, cluster));
                operation.parameters.extend(fallback(action, cluster));
                operation.parameters.extend(clearing(action, cluster));
                on_node(Work::Operate(operation))
            }
            None => Assignment::Impossible(format!("{} names no resource", action.key)),
        },
        (_, task) => {
            Assignment::Impossible(format!("this version does not know the task '{}'", task.name()))
        }
    }
}

/// The parameter that lets an executor find a resource that a migration may have brought to its node.
fn arrival(action: &GraphAction, cluster: &Cluster) -> Option<(String, String)> {
    if !matches!(action.to_task(), Task::Monitor | Task::Demote | Task::Stop)
        || interval_ms(action) > 0
    {
        return None;
    }
    let sent = cluster.migrations.sent_as(executor_of(action)?, &action.primitive.as_ref()?.id)?;
    Some((SENT_AS.to_owned(), sent.to_owned()))
}

/// The parameter that lets a probe take a service over, after an operator's cleanup.
fn adoption(action: &GraphAction, cluster: &Cluster) -> Option<(String, String)> {
    let (node, resource) = (executor_of(action)?, instance(action)?);
    let is_asked = is_probe(action) && status::may_adopt(cluster.cib(), node, resource);
    is_asked.then(|| (MAY_ADOPT.to_owned(), "true".to_owned()))
}

/// The parameter that lets the monitor of an unmanaged service use the parameters of its start.
fn fallback(action: &GraphAction, cluster: &Cluster) -> Option<(String, String)> {
    let is_monitor = action.to_task() == Task::Monitor && interval_ms(action) > 0;
    let is_unmanaged = is_monitor && meta::is_unmanaged(cluster.cib(), resource(action)?);
    is_unmanaged.then(|| (MAY_FALL_BACK.to_owned(), "true".to_owned()))
}

/// The agent that has started a service also ends it, and may need more time than the configured one.
fn allow_for_former_agent(operation: &mut Operation, action: &GraphAction, cluster: &Cluster) {
    let cib = cluster.cib();
    let advised = || {
        let history = status::resource_history(cib, executor_of(action)?, &operation.resource)?;
        let former = update::agent(cib, history).filter(|it| *it != operation.agent)?;
        completion::advised_timeout_ms(cib, &former, &operation.task)
    };
    if matches!(action.to_task(), Task::Stop | Task::Demote)
        && let Some(timeout_ms) = advised().filter(|ms| *ms > operation.timeout_ms)
    {
        operation.set_timeout(timeout_ms);
    }
}

/// The parameter that lets a probe end the processes of a failed start, after an operator's cleanup.
fn clearing(action: &GraphAction, cluster: &Cluster) -> Option<(String, String)> {
    let (node, resource) = (executor_of(action)?, instance(action)?);
    let is_asked = is_probe(action) && status::may_clear(cluster.cib(), node, resource);
    is_asked.then(|| (MAY_CLEAR.to_owned(), "true".to_owned()))
}

fn operation(action: &GraphAction) -> Option<Operation> {
    let primitive = action.primitive.as_ref()?;
    let milliseconds = |name| meta(action, name).and_then(|text| text.parse().ok()).unwrap_or(0);
    Some(Operation {
        resource: primitive.id.clone(),
        agent: AgentName {
            class: primitive.class.clone(),
            provider: primitive.provider.clone(),
            kind: primitive.agent.clone(),
        },
        task: action.task.clone(),
        interval_ms: interval_ms(action),
        timeout_ms: milliseconds("timeout"),
        start_delay_ms: milliseconds("start_delay"),
        parameters: action.attributes.clone(),
    })
}

/// Time after which the leader stops waiting for a result, in milliseconds: the agent's own
/// timeout, which the executor enforces, and time for the messages.
pub fn patience_ms(work: &Work, cluster_delay_ms: u64) -> u64 {
    match work {
        Work::Fence(fencing) => fencing::patience_ms(fencing).saturating_add(cluster_delay_ms),
        Work::Operate(operation) if operation.task == FENCE => {
            fencing::patience_for_ms(operation).saturating_add(cluster_delay_ms)
        }
        Work::Operate(operation) if operation.timeout_ms == 0 => u64::MAX / 2,
        Work::Operate(operation) => {
            let own_ms = operation.timeout_ms.saturating_add(operation.start_delay_ms);
            own_ms.saturating_add(cluster_delay_ms)
        }
        _ => cluster_delay_ms,
    }
}
