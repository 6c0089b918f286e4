//! What remains of an inquiry: a resource that stays after a failed migration, or that was found on another node.
//!
//! Each mark is a transient attribute of the resource's node, and ends with a cleanup. The engine reads the first kind.

use lockstep_engine::assign::STAYS;
use lockstep_engine::config::Role;
use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::Document;
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Input, plan};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::Migrations;
use crate::cluster::cib::Cib;
use crate::cluster::event;
use crate::cluster::plan::Plans;
use crate::cluster::plan::action::{meta, resource};
use crate::cluster::plan::policy::guarded;
use crate::cluster::status::{self, attributes};
use crate::edit::is_true;
use crate::orders::Outcome;

/// With the name of a resource, the attribute of the node where it was found.
const FOUND: &str = "#found-";

/// A mark, with the node and the resource that it is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mark<T> {
    pub node: String,
    pub resource: String,
    pub details: T,
}

/// A migration that has failed, and is not tried again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stay {
    pub target: String,
    /// The agent's reason.
    pub reason: String,
    /// In seconds since the epoch.
    pub at: i64,
    /// The configuration and the standby under which the migration was last known to be wanted.
    wanted_in: (String, bool),
}

/// A migration that the cluster has not completed itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Found {
    pub source: String,
    /// In seconds since the epoch.
    pub at: i64,
}

pub fn stays(cib: &Document) -> Vec<Mark<Stay>> {
    all(cib, STAYS)
}

/// Removes the agents' words from the marks in a copy of the CIB.
pub fn forget_exit_reasons(cib: &mut Document) {
    for Mark { node, resource, mut details } in stays(cib) {
        event::cut_exit_reason(&mut details.reason);
        set(cib, STAYS, &node, &resource, &details);
    }
}

pub fn found(cib: &Document) -> Vec<Mark<Found>> {
    all(cib, FOUND)
}

fn all<T: DeserializeOwned>(cib: &Document, prefix: &str) -> Vec<Mark<T>> {
    let lists = status::states(cib)
        .filter_map(|(node, state)| Some((node, cib.child(state, "transient_attributes")?)));
    let marks = lists.flat_map(|(node, list)| {
        cib.descendants(list).filter_map(move |pair| {
            let resource = cib.attr(pair, "name")?.strip_prefix(prefix)?.to_owned();
            let details = serde_json::from_str(cib.attr(pair, "value")?).ok()?;
            Some(Mark { node: node.to_owned(), resource, details })
        })
    });
    marks.collect()
}

fn set(cib: &mut Document, prefix: &str, node: &str, resource: &str, details: &impl Serialize) {
    let value = serde_json::to_string(details).ok();
    attributes::set_transient(cib, node, &format!("{prefix}{resource}"), value.as_deref());
}

fn remove(cib: &mut Document, prefix: &str, node: &str, resource: &str) -> bool {
    attributes::set_transient(cib, node, &format!("{prefix}{resource}"), None)
}

/// Whether a failed migration may leave a resource on a node. If it was to stay already, something stronger wants it away.
pub(super) fn may_stay(cib: &Document, node: &str, resource: &str) -> bool {
    attributes::shutdown_asked(cib, node).is_none()
        && attributes::transient(cib, node, &format!("{STAYS}{resource}")).is_none()
}

/// Whether a resource would keep running on its node if its migration from there failed now.
pub fn could_stay(cib: &Document, node: &str, name: &str, now: Timestamp) -> bool {
    let is_planned = |cib: &Document, is_meant: fn(&GraphAction) -> bool| {
        let graph = guarded(|| plan(&Input { cib, now }).ok()).flatten().map(|it| it.graph);
        let mut actions = graph.iter().flat_map(|graph| &graph.synapses).map(|it| &it.action);
        actions.any(|action| resource(action) == Some(name) && is_meant(action))
    };
    let mut marked = cib.clone();
    set(&mut marked, STAYS, node, name, &());
    may_stay(cib, node, name)
        && !is_planned(cib, |it| it.to_task() == Task::MigrateTo && !wants_recovery(it))
        && !is_planned(&marked, |it| it.to_task() == Task::Stop)
}

/// Whether `on-fail` leaves the failure of a migration to the cluster.
pub(super) fn wants_recovery(migration: &GraphAction) -> bool {
    meta(migration, "on_fail").is_none_or(|it| it.eq_ignore_ascii_case("restart"))
}

/// Removes the marks of a resource on a node. Returns whether there were any.
pub(in crate::cluster) fn clear(cib: &mut Document, node: &str, resource: &str) -> bool {
    remove(cib, STAYS, node, resource) | remove(cib, FOUND, node, resource)
}

/// Lets the failed migrations from a node be tried again.
pub(in crate::cluster) fn end_stays_on(cib: &mut Document, node: &str) {
    for mark in stays(cib).into_iter().filter(|mark| mark.node == node) {
        remove(cib, STAYS, node, &mark.resource);
    }
}

pub(super) fn mark_stay(cib: &mut Cib, name: &str, source: &str, target: &str, outcome: &Outcome) {
    let (target, reason) = (target.to_owned(), event::describe(outcome));
    let stay = Stay { target, reason, at: cib.time, wanted_in: circumstances(cib, source) };
    set(&mut cib.xml, STAYS, source, name, &stay);
}

pub(in crate::cluster) fn mark_found(cib: &mut Cib, name: &str, source: &str, node: &str) {
    set(&mut cib.xml, FOUND, node, name, &Found { source: source.to_owned(), at: cib.time });
}

fn circumstances(cib: &Cib, node: &str) -> (String, bool) {
    let standby = attributes::transient(cib, node, "standby")
        .or_else(|| attributes::permanent(cib, node, "standby"));
    (status::epoch(cib).to_string(), standby.is_some_and(is_true))
}

impl Migrations {
    /// Before a plan: removes the marks that no longer apply.
    pub(in crate::cluster) fn retire_marks(&self, cib: &mut Cib, plans: &Plans, now: Timestamp) {
        for Mark { node, resource, .. } in found(cib) {
            if !has_running(cib, &node, &resource) {
                remove(&mut cib.xml, FOUND, &node, &resource);
            }
        }
        for Mark { node, resource, details } in stays(cib) {
            if self.inquiries.contains_key(&resource) {
                continue;
            }
            let wanted_in @ (_, is_standby) = &circumstances(cib, &node);
            let applies = if !has_running(cib, &node, &resource) {
                // The other resources of the node would migrate next.
                *is_standby
            } else {
                *wanted_in == details.wanted_in
                    || would_migrate(cib, plans, &node, &resource, &details.target, now)
            };
            if !applies {
                remove(&mut cib.xml, STAYS, &node, &resource);
            } else if *wanted_in != details.wanted_in {
                let stay = Stay { wanted_in: wanted_in.clone(), ..details };
                set(&mut cib.xml, STAYS, &node, &resource, &stay);
            }
        }
    }
}

/// Whether a resource runs on a node, or is yet to be probed there.
fn has_running(cib: &Cib, node: &str, resource: &str) -> bool {
    status::resource_history(cib, node, resource).is_none_or(|history| {
        cib.presence_in(history).role() != Role::Stopped
            && !status::last_change_failed(cib, node, resource)
    })
}

/// Whether the engine would try the same migration again without the mark.
fn would_migrate(
    cib: &Cib,
    plans: &Plans,
    node: &str,
    name: &str,
    target: &str,
    now: Timestamp,
) -> bool {
    let mut copy = cib.xml.clone();
    remove(&mut copy, STAYS, node, name);
    let trial = cib.policy.plan(&copy, plans.planned, now);
    trial.iter().flat_map(|trial| &trial.graph.synapses).any(|synapse| {
        synapse.action.to_task() == Task::MigrateTo
            && resource(&synapse.action) == Some(name)
            && meta(&synapse.action, "migrate_target") == Some(target)
    })
}
