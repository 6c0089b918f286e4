//! Checks that no node is fenced, and no healthy service is stopped, for a service that never ran there.
//!
//! Both follow if the cluster takes a service for running on a machine that lacks its software. The cluster then stops it
//! there, and beside it wherever it really runs. That stop fails, and the machine is fenced. So the stop is the finding,
//! unless the agent has left a doubt.

use std::collections::BTreeMap;

use lockstep_model::cluster::command::{Cleanup, Command};
use lockstep_model::orders::Operation;

use super::super::excuses::Excuse;
use super::super::lacking::Lack;
use super::super::world::{MachineId, World};
use super::primitive_of;

pub(crate) const RULE: &str = "16 (no harm for a service that never ran)";

/// A reason to think that a service runs on a machine that lacks its software.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Doubt {
    /// An agent was told to start it there.
    Started,
    /// Its agent has ended with an error.
    Error,
    /// An operator has cleaned that error up during this plan. Later plans have no reason any more.
    CleanedUp(u64),
}

#[derive(Debug, Default)]
pub(super) struct NeverRanChecks {
    /// By machine and primitive.
    doubts: BTreeMap<(MachineId, String), Doubt>,
    /// The latest entry of the log that was taken in.
    index: u64,
}

impl NeverRanChecks {
    fn doubt(&mut self, machine: MachineId, resource: &str, doubt: Doubt) {
        let known =
            self.doubts.entry((machine, primitive_of(resource).to_owned())).or_insert(doubt);
        if *known != Doubt::Started {
            *known = doubt;
        }
    }
}

impl World {
    /// An executor is about to carry out an order.
    pub(crate) fn check_never_ran(&mut self, machine: MachineId, order: &str, call: &Operation) {
        let target = call.parameter("CRM_meta_migrate_target").and_then(|it| self.machine_of(it));
        let machine = target.filter(|_| call.task == "migrate_to").unwrap_or(machine);
        let Some(lack) = self.lack(machine, &call.resource) else { return };
        let doubt = match (call.task.as_str(), lack) {
            ("stop" | "demote", _) => return self.check_ending(machine, order, call),
            ("start", Lack::Program | Lack::Library) | ("migrate_to", _) => Doubt::Started,
            ("monitor", Lack::Library) => Doubt::Error,
            _ => return,
        };
        self.checks.never_ran.doubt(machine, &call.resource, doubt);
    }

    fn check_ending(&mut self, machine: MachineId, order: &str, call: &Operation) {
        let place = (machine, primitive_of(&call.resource).to_owned());
        let plan = order.split_once(':').and_then(|(plan, _)| plan.parse::<u64>().ok());
        let excuse = match self.checks.never_ran.doubts.get(&place) {
            Some(Doubt::Started) => Some(Excuse::StartTried),
            Some(Doubt::CleanedUp(during)) if plan > Some(*during) => None,
            Some(Doubt::Error | Doubt::CleanedUp(_)) => Some(Excuse::ProbeFailed),
            None => None,
        };
        if let Some(excuse) = excuse {
            return self.checks.excuses.count(excuse);
        }
        let Operation { task, resource, .. } = call;
        let what = format!("n{} is to {task} {resource}, which never ran there", machine + 1);
        self.violate(RULE, what);
    }

    /// A controller has applied an entry. The log tells whether a cleanup came after an agent's error, or before it.
    pub(super) fn follow_doubts(&mut self, machine: MachineId, index: u64) {
        let checks = &mut self.checks.never_ran;
        if checks.doubts.is_empty() || index <= checks.index {
            return;
        }
        checks.index = index;
        for command in Vec::from_iter(self.checks.log.commands(index).cloned()) {
            match command {
                Command::Report { node, report, .. } => {
                    if let Some(at) = self.machine_of(&node)
                        && self.lack(at, &report.resource) == Some(Lack::Library)
                    {
                        self.checks.never_ran.doubt(at, &report.resource, Doubt::Error);
                    }
                }
                Command::Cleanup { what } => self.end_doubts(machine, &what),
                _ => {}
            }
        }
    }

    fn end_doubts(&mut self, controller: MachineId, cleanup: &Cleanup) {
        let Some(controller) = &self.machines[controller].controller else { return };
        let cluster = controller.core.cluster();
        for ((machine, primitive), doubt) in &mut self.checks.never_ran.doubts {
            let node = &self.machines[*machine].name;
            if *doubt == Doubt::Error
                && cleanup.resource.as_ref().is_none_or(|it| it == primitive)
                && cleanup.node.as_ref().is_none_or(|it| it == node)
                && cluster.nodes().get(node).is_some_and(|it| it.online)
            {
                *doubt = Doubt::CleanedUp(cluster.planned());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::RULE;
    use crate::mode::Mode;
    use crate::tests::assert_clean;
    use crate::{Bug, Simulation};

    #[test]
    #[cfg_attr(debug_assertions, ignore = "needs `--profile ci`")]
    fn a_doubt_about_an_absent_service_is_found() {
        let is_found = |seed| {
            let sound = Simulation::new(seed, Mode::Lacking);
            assert_clean(&sound.run());
            let planted = Simulation { bug: Some(Bug::DoubtAbsence), ..sound };
            planted.run().finding.is_some_and(|finding| finding.rule == RULE)
        };
        assert!((0..20).any(is_found));
    }
}
