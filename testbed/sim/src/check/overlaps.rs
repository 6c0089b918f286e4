//! Checks that no action overtakes one of an earlier plan that it depends on.
//!
//! This goes by the agents that really run, and by the constraints in the inputs of both plans. For a resource that was
//! deleted before either, it goes by the last input that had it. It knows nothing of what the controllers withhold.

use std::collections::BTreeMap;

use lockstep_daemon::host::agent::Operation;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::places;
use lockstep_model::edit;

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
}

impl<'a> Work<'a> {
    fn of(machine: MachineId, operation: &'a Operation) -> Option<Self> {
        let task = operation.task.as_str();
        let resource = operation.resource.split(':').next()?;
        let changes = matches!(task, "start" | "stop" | "promote" | "demote" | "migrate_to");
        (changes && operation.agent.class != "stonith").then_some(Self { machine, task, resource })
    }

    /// The top-level resource: `r3` for the member `r3m1`, and for the instance `r3i`.
    fn service(&self) -> &'a str {
        self.resource.split(['m', 'i']).next().unwrap_or_default()
    }

    fn is_instance(&self) -> bool {
        self.resource.ends_with('i')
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
            plans.any(|it| must_wait(later, *earlier, self.input_of(it, inputs)))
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
fn must_wait(later: Work<'_>, earlier: Work<'_>, cib: Option<&Document>) -> bool {
    if later.resource == earlier.resource {
        let is_exclusive = if later.is_instance() { "promote" } else { "start" };
        return later.task == is_exclusive && (earlier.task != "start" || !later.is_instance());
    }
    if !matches!(earlier.task, "start" | "stop") {
        return false;
    }
    let (first, then) = match later.task {
        "start" => (earlier, later),
        "stop" => (later, earlier),
        _ => return false,
    };
    // One instance may stop while a service that needs the clone starts.
    let needs_first = later.task != earlier.task && !first.is_instance();
    let constraints = cib.into_iter().flat_map(|cib| {
        let section = places::section(cib, &["configuration", "constraints"]);
        let all = section.into_iter().flat_map(|section| cib.children(section));
        all.map(move |constraint| move |name| cib.attr(constraint, name).unwrap_or_default())
    });
    let mut binding = constraints.filter(|attr| {
        let is_ordered = [attr("first"), attr("then")] == [first.service(), then.service()]
            && (later.task == earlier.task || needs_first && attr("kind") == "Mandatory");
        let apart = [attr("rsc"), attr("with-rsc")];
        let is_kept_apart = attr("score") == "-INFINITY"
            && (apart == [first.service(), then.service()]
                || apart == [then.service(), first.service()]);
        is_ordered || is_kept_apart && later.task == "start" && later.machine == earlier.machine
    });
    let is_member = cib.is_some_and(|cib| edit::resource(cib, first.resource).is_some());
    is_member && first.service() == then.service() && first.resource < then.resource
        || binding.next().is_some()
}
