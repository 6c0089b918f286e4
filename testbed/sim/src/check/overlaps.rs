//! Checks that no action overtakes one of an earlier plan that it depends on.
//!
//! This goes by the agents that really run, and by the constraints in the inputs of both plans. For a resource that was
//! deleted before either, it goes by the last input that had it. It knows nothing of what the controllers withhold.

mod constraints;

use std::collections::BTreeMap;

use lockstep_engine::parse::{Document, Limits};
use lockstep_model::edit;
use lockstep_model::orders::Operation;

use self::constraints::must_wait;
use super::super::agents::RunNumber;
use super::super::world::{MachineId, World};
use super::primitive_of;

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
    /// Its number, in a unique clone.
    number: Option<&'a str>,
}

impl<'a> Work<'a> {
    fn of(machine: MachineId, operation: &'a Operation) -> Option<Self> {
        let task = operation.task.as_str();
        let resource = primitive_of(&operation.resource);
        let changes = matches!(task, "start" | "stop" | "promote" | "demote" | "migrate_to");
        let is_instance = operation.parameter("CRM_meta_clone").is_some();
        let number = operation.resource.split_once(':').map(|(_, number)| number);
        let work = Self { machine, task, resource, is_instance, number };
        (changes && operation.agent.class != "stonith").then_some(work)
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
            let is_ordered = |cib: &Document| must_wait(later, *earlier, cib, &self.checks.excuses);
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
