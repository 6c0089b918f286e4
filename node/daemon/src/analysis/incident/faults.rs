//! Finds what happened to a cluster between the inputs of its plans, apart from what the plans did.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::config::NodeKind;
use lockstep_engine::parse::Document;
use lockstep_engine::places;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::failures::PLAYED;
use lockstep_model::cluster::{attributes, view};
use lockstep_model::orders::Status;

use super::IncidentPlan;
use crate::analysis::drill::{AgentFailure, Fault, TimedFault};

/// Node attributes that the engine reads without any rule.
const ORDERS: [&str; 3] = ["standby", "terminate", "shutdown"];

/// The position of the last input before the first fault, and all faults; `None` if nothing failed.
pub(super) fn find(
    plans: &[IncidentPlan],
    inputs: &[Document],
) -> Option<(usize, Vec<TimedFault>)> {
    let steps: Vec<(u32, Vec<Fault>)> = inputs
        .array_windows()
        .zip(plans.iter().skip(1))
        .map(|([before, after], plan)| (plan.at, between(before, after, plan.now())))
        .collect();
    let is_bad = |fault: &Fault| !matches!(fault, Fault::MachineReturns { .. });
    let first = steps.iter().position(|(_, faults)| faults.iter().any(is_bad))?;
    let began = steps[first].0;
    let (mut timed, mut earliest) = (Vec::new(), 0);
    for (at, faults) in steps.into_iter().skip(first).filter(|(_, faults)| !faults.is_empty()) {
        // Faults with the same time strike together, but these had a plan between them.
        let at = at.saturating_sub(began).max(earliest);
        earliest = at.saturating_add(1);
        timed.extend(faults.into_iter().map(|fault| TimedFault { at, fault }));
    }
    Some((first, timed))
}

fn between(before: &Document, after: &Document, now: Timestamp) -> Vec<Fault> {
    let [(_, old), (_, new)] = [before, after].map(|cib| view::present(cib, now));
    let mut faults = Vec::new();
    for node in new.into_iter().filter(|node| node.kind != NodeKind::Guest) {
        let Some(was) = old.iter().find(|was| was.name == node.name) else {
            continue;
        };
        // The plan before has fenced an unclean node, which may be back already.
        let was_up = was.online && !was.states.contains(&"unclean");
        match (was_up, node.online) {
            (true, false) => faults.push(Fault::MachineDies { node: node.name }),
            (true, true) => faults.extend(changed_attributes(before, after, &node.name)),
            (false, true) if !node.states.contains(&"unclean") => {
                faults.push(Fault::MachineReturns { node: node.name })
            }
            (false, _) => {}
        }
    }
    let known = failures(before);
    faults.extend(
        failures(after)
            .into_iter()
            .filter(|(key, _)| !known.contains_key(key))
            .map(|(_, fault)| fault),
    );
    faults
}

/// Changes of the attributes that decide where resources may run. Promotion scores follow from actions.
fn changed_attributes(before: &Document, after: &Document, node: &str) -> Vec<Fault> {
    let constraints = places::section(after, &["configuration", "constraints"]);
    let in_rules: BTreeSet<&str> = constraints
        .into_iter()
        .flat_map(|section| after.descendants(section))
        .filter_map(|element| {
            after.attr(element, "attribute").or(after.attr(element, "score-attribute"))
        })
        .collect();
    let [old, new] = [before, after].map(|cib| {
        let pairs = attributes::permanent_pairs(cib, node)
            .into_iter()
            .chain(attributes::transient_pairs(cib, node));
        let is_read = |name: &str| {
            ORDERS.contains(&name) || in_rules.contains(name) || name.starts_with("#health")
        };
        // Only a value overrides a permanent standby in a drill.
        [("standby", "off")]
            .into_iter()
            .chain(pairs)
            .filter(|(name, _)| is_read(name))
            .collect::<BTreeMap<_, _>>()
    });
    let names: BTreeSet<&str> = old.keys().chain(new.keys()).copied().collect();
    names
        .into_iter()
        .filter(|name| old.get(name) != new.get(name))
        .map(|name| Fault::AttributeChanges {
            node: node.to_owned(),
            name: name.to_owned(),
            value: new.get(name).map(|value| (*value).to_owned()),
        })
        .collect()
}

/// The latest failure of each resource on each node, by what distinguishes it from earlier ones.
fn failures(cib: &Document) -> BTreeMap<[&str; 4], Fault> {
    let mut found = BTreeMap::new();
    for state in places::node_states(cib) {
        let node = cib.attr(state, "uname").unwrap_or_default();
        for entry in places::histories(cib, state).flat_map(|history| cib.children(history)) {
            let text = |name| cib.attr(entry, name).unwrap_or_default();
            let Some(resource) = text("id").strip_suffix("_last_failure_0") else {
                continue;
            };
            let key = [node, resource, text("call-id"), text("last-rc-change")];
            let failure = AgentFailure {
                code: text("rc-code").parse().unwrap_or(1),
                timed_out: text("op-status").parse() == Ok(Status::Timeout as u8),
                after_ms: text("exec-time").parse().unwrap_or(0),
            };
            let (node, resource) = (node.to_owned(), resource.to_owned());
            let fault = match (text("operation"), text("interval")) {
                // A probe that finds a running resource is recorded like a failure.
                ("monitor", "0") => continue,
                ("monitor" | PLAYED, _) => Fault::MonitorFails { resource, node, failure },
                (task, _) => Fault::ActionFails { resource, task: task.to_owned(), node, failure },
            };
            found.insert(key, fault);
        }
    }
    found
}
