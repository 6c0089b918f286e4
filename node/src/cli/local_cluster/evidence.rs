//! Evidence of what really ran: the agents' records and the executors' journals.
//!
//! Neither is written by a controller: agents write their records themselves, and executors write
//! their journals before they run anything.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::exit::Exit;
use lockstep_daemon::api::types::PlanStatus;
use lockstep_daemon::host::agent::bundled::{FENCED, Phase, Testimony};
use lockstep_daemon::host::executor::journal::Journal;
use lockstep_daemon::host::executor::{Record, shell};
use lockstep_model::orders::{ResultCode, Work};

use super::exclusive::{self, Event, EventKind, Exclusive, Violation};
use super::{LocalCluster, LocalClusterError};

#[cfg(test)]
mod tests;

/// What agents and executors really did.
#[derive(Debug, Default)]
pub struct Evidence {
    /// All records of agents, by time.
    pub testimonies: Vec<Testimony>,
    /// Orders that executors accepted, with their nodes and whether an agent ran for them.
    orders: BTreeMap<String, Vec<(String, bool)>>,
}

impl Evidence {
    /// Reads everything recorded so far.
    ///
    /// # Errors
    /// If a file cannot be read or is malformed.
    pub fn read(local: &LocalCluster) -> Result<Self, LocalClusterError> {
        let mut evidence = Self::default();
        let path = local.witness();
        let failed = |error: String| {
            LocalClusterError::new(Exit::Io, format!("{}: {error}", path.display()))
        };
        let text = std::fs::read_to_string(&path).map_err(|error| failed(error.to_string()))?;
        for line in text.lines() {
            let testimony =
                serde_json::from_str(line).map_err(|error| failed(error.to_string()))?;
            evidence.testimonies.push(testimony);
        }
        evidence.testimonies.sort_by_key(|testimony| testimony.at_us);
        for node in &local.nodes {
            let path = shell::journal_path(&local.executor_folder(node));
            let records = Journal::read(&path)
                .map_err(|error| LocalClusterError::new(Exit::BadData, error))?;
            for record in records {
                if let Record::Began(order) = record {
                    // Fence devices only record what they do to other nodes.
                    let runs_agent = matches!(
                        &order.work,
                        Work::Operate(operation) if operation.agent.class != "stonith"
                    );
                    let began = evidence.orders.entry(order.key.to_string()).or_default();
                    began.push((node.clone(), runs_agent));
                }
            }
        }
        Ok(evidence)
    }

    /// Checks that every action of the plan ran exactly once, and nothing else ran for it.
    pub fn exactly_once(&self, plan: &PlanStatus) -> Result<(), String> {
        let runs = self.runs();
        for action in &plan.actions {
            let accepted = self.orders.get(&action.order);
            let count = accepted.map_or(0, Vec::len);
            if count != 1 {
                return Err(format!(
                    "{} ({}) was accepted by {count} executors",
                    action.order, action.key
                ));
            }
            let ran = runs.get(action.order.as_str()).copied().unwrap_or(0);
            let expected = usize::from(accepted.is_some_and(|all| all.iter().all(|(_, run)| *run)));
            if ran != expected {
                return Err(format!("{} ({}) was run {ran} times", action.order, action.key));
            }
        }
        let planned: BTreeSet<_> = plan.actions.iter().map(|action| &action.order).collect();
        let prefix = format!("{}:", plan.transition);
        let extra = self.orders.keys().find(|k| k.starts_with(&prefix) && !planned.contains(k));
        match extra {
            Some(order) => Err(format!("{order} was run and is not in the plan")),
            None => Ok(()),
        }
    }

    /// Checks that no order was accepted by two executors, or run twice.
    pub fn nothing_twice(&self) -> Result<(), String> {
        if let Some((order, nodes)) = self.orders.iter().find(|(_, nodes)| nodes.len() != 1) {
            return Err(format!("{order} was accepted {} times", nodes.len()));
        }
        match self.runs().into_iter().find(|(_, count)| *count != 1) {
            Some((order, count)) => Err(format!("{order} was run {count} times")),
            None => Ok(()),
        }
    }

    /// Number of agent runs per order.
    fn runs(&self) -> BTreeMap<&str, usize> {
        let mut runs = BTreeMap::new();
        for line in &self.testimonies {
            // Repeated monitors have no order.
            if line.phase == Phase::Begin && !line.order.is_empty() {
                *runs.entry(line.order.as_str()).or_default() += 1;
            }
        }
        runs
    }

    /// Checks that no resource was active on two nodes at once, except those in `several`.
    pub fn never_on_two_nodes(&self, several: &BTreeSet<String>) -> Result<(), String> {
        let violations = exclusive::check(self.events(), &self.all_resources_except(several));
        violations.first().map_or(Ok(()), |violation| Err(violation.to_string()))
    }

    fn events(&self) -> impl Iterator<Item = Event<'_>> {
        self.testimonies.iter().filter_map(|line| {
            let (resource, task) = (line.resource.as_str(), line.task.as_str());
            let kind = match line.phase {
                _ if task == FENCED => EventKind::Fenced,
                Phase::Begin => EventKind::Began { resource, task },
                Phase::End => EventKind::Ended { resource, task, code: ResultCode(line.code?) },
            };
            Some(Event { at_us: line.at_us, node: &line.node, kind })
        })
    }

    fn all_resources_except(&self, several: &BTreeSet<String>) -> Exclusive {
        let resources = self.testimonies.iter().map(|line| &line.resource);
        let resources = resources.filter(|&resource| !several.contains(resource));
        Exclusive { resources: resources.cloned().collect(), promotable: BTreeSet::new() }
    }

    /// Number of a plan's orders that began within a period, in microseconds since the epoch.
    pub fn begun_between(&self, transition: u64, from_us: u64, to_us: u64) -> usize {
        let prefix = format!("{transition}:");
        let lines = self.testimonies.iter().filter(|line| line.order.starts_with(&prefix));
        let begins = lines.filter(|line| line.phase == Phase::Begin);
        begins.filter(|line| (from_us..to_us).contains(&line.at_us)).count()
    }

    /// Number of a plan's orders that were running at a moment.
    pub fn under_way_at(&self, transition: u64, at_us: u64) -> usize {
        let prefix = format!("{transition}:");
        let mut open = BTreeSet::new();
        let lines = self.testimonies.iter().filter(|line| line.at_us < at_us);
        for line in lines.filter(|line| line.order.starts_with(&prefix)) {
            match line.phase {
                Phase::Begin => open.insert(&line.order),
                Phase::End => open.remove(&line.order),
            };
        }
        open.len()
    }

    /// Time at which a node was first fenced after a moment, in microseconds since the epoch.
    pub fn fenced_after(&self, node: &str, at_us: u64) -> Option<u64> {
        let mut lines = self.testimonies.iter().filter(|line| line.at_us >= at_us);
        lines.find(|line| line.task == FENCED && line.node == node).map(|line| line.at_us)
    }

    /// Checks that what was active on a lost node was not started elsewhere before the node was
    /// fenced.
    pub fn recovered_only_after_fencing(&self, node: &str, lost_us: u64) -> Result<(), String> {
        let Some(fenced_us) = self.fenced_after(node, lost_us) else {
            return Err(format!("{node} was never fenced"));
        };
        let loss = Event { at_us: lost_us, node, kind: EventKind::PoweredOff };
        let before = self.events().filter(|event| event.at_us < lost_us);
        let after = self.events().filter(|event| (lost_us..fenced_us).contains(&event.at_us));
        let all = self.all_resources_except(&BTreeSet::new());
        let violations = exclusive::check(before.chain([loss]).chain(after), &all);
        // Instances of clones are active on several nodes, so only the second rule counts here.
        let early = violations.iter().find(|violation| match violation {
            Violation::BeforeFencing { holder, .. } => holder == node,
            Violation::ActiveTwice { .. } => false,
        });
        early.map_or(Ok(()), |violation| Err(violation.to_string()))
    }
}
