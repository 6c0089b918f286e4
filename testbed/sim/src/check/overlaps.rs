//! Checks that no action overtakes one of an earlier plan that it depends on.
//!
//! This goes by the agents that really run, and by the constraints in the inputs of both plans. For a resource that was
//! deleted before either, it goes by the last input that had it. It knows nothing of what the controllers withhold.

use std::collections::BTreeMap;

use lockstep_daemon::host::agent::Operation;
use lockstep_engine::parse::{Document, Limits};
use lockstep_model::edit::{self, meta};

use super::super::agents::RunNumber;
use super::super::world::{MachineId, World};

const RULE: &str = "12 (orders and exclusions hold across plans)";

/// The first action number of orders that belong to no plan.
const UNPLANNED: u32 = 1 << 31;

/// Upper bound on the inputs that are searched for a deleted resource, and on those that are kept.
const MAX_INPUTS: usize = 16;

/// The plan of each run that may still be going on.
#[derive(Debug, Default)]
pub(crate) struct OverlapChecks {
    plans: BTreeMap<RunNumber, u64>,
    /// The inputs of the plans that were last looked at.
    inputs: BTreeMap<u64, Option<Document>>,
}

/// An agent at work.
#[derive(Clone, Copy)]
struct Work<'a> {
    machine: MachineId,
    task: &'a str,
    resource: &'a str,
    /// Whether it is an instance of a clone.
    is_instance: bool,
}

impl<'a> Work<'a> {
    fn of(machine: MachineId, operation: &'a Operation) -> Option<Self> {
        let task = operation.task.as_str();
        let resource = operation.resource.split(':').next()?;
        let changes = matches!(task, "start" | "stop" | "promote" | "demote" | "migrate_to");
        let is_instance = operation.parameter("CRM_meta_clone").is_some();
        let work = Self { machine, task, resource, is_instance };
        (changes && operation.agent.class != "stonith").then_some(work)
    }

    /// Whether an id is that of its resource, or of a group or clone around that.
    fn is_part_of(&self, cib: &Document, id: Option<&str>) -> bool {
        let resource = edit::resource(cib, self.resource).into_iter();
        resource.flat_map(|it| edit::with_parents(cib, it)).any(|it| cib.id(it) == id)
    }
}

impl World {
    /// Rule 12, when an executor begins an order.
    pub(crate) fn check_overlaps(
        &mut self,
        machine: MachineId,
        run: RunNumber,
        order: &str,
        operation: &Operation,
    ) {
        let key = order
            .split_once(':')
            .and_then(|(plan, action)| plan.parse().ok().zip(action.parse().ok()));
        let (Some((plan, action)), Some(later)) = (key, Work::of(machine, operation)) else {
            return;
        };
        let mut checks = std::mem::take(&mut self.checks.overlaps);
        checks.plans.retain(|run, _| self.runs.contains_key(run));
        let earlier = checks.plans.iter().filter(|(_, other)| **other < plan && UNPLANNED > action);
        let earlier = earlier.map(|(run, plan)| (&self.runs[run], *plan));
        let earlier =
            earlier.filter(|(run, _)| !run.over && self.machines[run.machine].has_storage);
        let mut earlier =
            earlier.filter_map(|(run, plan)| Some((Work::of(run.machine, &run.operation)?, plan)));
        let inputs = &mut checks.inputs;
        let overtaken = earlier.find(|(earlier, own_plan)| {
            let has_it = |cib: &Document| edit::resource(cib, earlier.resource).is_some();
            let mut before = (1..=*own_plan).rev().take(MAX_INPUTS);
            let configured = before.find(|it| self.input_of(*it, inputs).is_some_and(has_it));
            let mut plans = configured.into_iter().chain([plan]);
            let is_ordered = |cib: &Document| must_wait(later, *earlier, cib);
            self.is_exclusive(later, *earlier)
                || plans.any(|it| self.input_of(it, inputs).is_some_and(is_ordered))
        });
        let what = overtaken.map(|(earlier, _)| {
            let [later, earlier] = [later, earlier]
                .map(|it| format!("{} of {} on n{}", it.task, it.resource, it.machine + 1));
            format!("the {later} ({order}) begins while the {earlier} is running")
        });
        while checks.inputs.len() > MAX_INPUTS {
            checks.inputs.pop_first();
        }
        checks.plans.insert(run, plan);
        self.checks.overlaps = checks;
        if let Some(what) = what {
            self.violate(RULE, what);
        }
    }

    /// Whether the later action gives a resource a role that it may only have once, while the earlier one changes it.
    fn is_exclusive(&self, later: Work<'_>, earlier: Work<'_>) -> bool {
        let limit = self.configuration.limits.get(later.resource);
        later.resource == earlier.resource
            && match later.task {
                "start" => !later.is_instance,
                "promote" => earlier.task != "start" && limit.is_some_and(|it| it.promoted == 1),
                _ => false,
            }
    }

    fn input_of<'a>(
        &self,
        plan: u64,
        known: &'a mut BTreeMap<u64, Option<Document>>,
    ) -> Option<&'a Document> {
        let read = || {
            let mut controllers =
                self.machines.iter().filter_map(|machine| machine.controller.as_ref());
            let record = controllers.find_map(|it| it.core.cluster().history().record(plan))?;
            Document::parse(record.input.joined().as_bytes(), &Limits::default()).ok()
        };
        known.entry(plan).or_insert_with(read).as_ref()
    }
}

/// Whether one plan with both actions would have to order them.
fn must_wait(later: Work<'_>, earlier: Work<'_>, cib: &Document) -> bool {
    if later.resource == earlier.resource || !matches!(earlier.task, "start" | "stop") {
        return false;
    }
    let (first, then) = match later.task {
        "start" => (earlier, later),
        "stop" => (later, earlier),
        _ => return false,
    };
    let is_together = later.machine == earlier.machine;
    // Instances on different nodes need not wait for each other.
    if first.is_instance && then.is_instance && !is_together {
        return false;
    }
    let constraints = edit::section(cib, "constraints").into_iter().flat_map(|it| cib.children(it));
    let mut attributes = constraints.map(|constraint| move |name| cib.attr(constraint, name));
    let is_binding = attributes.any(|attr| {
        let is_about_starts = ["first-action", "then-action"]
            .iter()
            .all(|it| attr(it).is_none_or(|it| it == "start"));
        let is_symmetrical = attr("symmetrical").is_none_or(edit::is_true);
        let is_mandatory = attr("kind").map_or(attr("score") != Some("0"), |it| it == "Mandatory");
        // One instance may stop while a service that needs the clone starts.
        let needs_first = is_mandatory && is_symmetrical && !first.is_instance;
        let is_ordered = first.is_part_of(cib, attr("first"))
            && then.is_part_of(cib, attr("then"))
            && is_about_starts
            && attr("kind") != Some("Serialize")
            && (later.task == earlier.task && (later.task == "start" || is_symmetrical)
                || needs_first);
        let is_between =
            |one, other| first.is_part_of(cib, attr(one)) && then.is_part_of(cib, attr(other));
        let is_kept_apart = attr("score") == Some("-INFINITY")
            && ["rsc-role", "with-rsc-role"]
                .iter()
                .all(|it| attr(it).is_none_or(|it| it == "Started"))
            && (is_between("rsc", "with-rsc") || is_between("with-rsc", "rsc"));
        is_ordered || is_kept_apart && later.task == "start" && is_together
    });
    is_binding || precedes_in_group(cib, first.resource, then.resource)
}

fn precedes_in_group(cib: &Document, first: &str, then: &str) -> bool {
    let group = edit::resource(cib, first).and_then(|it| edit::parent(cib, it));
    group.filter(|it| cib.name(*it) == "group").is_some_and(|group| {
        let mut members = cib.children_named(group, "primitive").filter_map(|it| cib.id(it));
        meta::get(cib, group, "ordered").is_none_or(edit::is_true)
            && members.any(|id| id == first)
            && members.any(|id| id == then)
    })
}
