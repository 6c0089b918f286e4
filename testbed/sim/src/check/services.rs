//! Checks that no service is active where it must not be, or ends without a reason.

use lockstep_model::orders::Operation;

use super::super::cib::Limit;
use super::super::excuses::Excuse;
use super::super::world::{MachineId, Phase, ServiceRole, World};

pub(crate) const NEVER_TWICE: &str = "1 (never active twice)";

/// The primitive that an instance belongs to.
pub(crate) fn primitive_of(resource: &str) -> &str {
    resource.split_once(':').map_or(resource, |(id, _)| id)
}

/// A service without its agent. The instances of a unique clone keep their numbers.
fn instance_of(service: &str) -> &str {
    service.rsplit_once(':').map_or(service, |(instance, _)| instance)
}

impl World {
    fn limit(&self, resource: &str) -> Option<Limit> {
        let limits = &self.configuration.limits;
        limits.get(primitive_of(resource)).copied()
    }

    /// Rule 1, after a service became active or was promoted.
    pub(crate) fn check_active_once(&mut self, resource: &str) {
        let Some(limit) = self.limit(resource) else {
            return;
        };
        let id = primitive_of(resource);
        let mut active = Vec::new();
        let mut promoted = 0;
        let starts_early = self.configuration.starts_early(id);
        let counted = self.machines.iter().enumerate().filter(|(at, machine)| {
            let mut services = machine.services.keys().chain(machine.on_predecessor.keys());
            machine.has_storage
                && services.any(|name| primitive_of(name) == id)
                && !self
                    .checks
                    .excuses
                    .grant(Excuse::ServiceGivenUp, starts_early && self.was_given_up(*at))
        });
        for (at, machine) in counted.clone() {
            let here = machine.services.iter().chain(&machine.on_predecessor);
            for (_, role) in here.filter(|(name, _)| primitive_of(name) == id) {
                active.push(format!("n{}", at + 1));
                promoted += usize::from(*role == ServiceRole::Promoted);
            }
        }
        // The instances of a unique clone have numbers, and each of them runs once.
        let is_doubled = resource.matches(':').count() > 1
            && limit.active < usize::MAX
            && counted.filter(|(_, it)| it.services.contains_key(resource)).count() > 1;
        if is_doubled || active.len() > limit.active || promoted > limit.promoted {
            let what = format!(
                "{id} is active on {} ({promoted} promoted), and may be on {} ({} promoted)",
                active.join(", "),
                limit.active,
                limit.promoted
            );
            self.violate(NEVER_TWICE, what);
        }
    }

    /// Rule 2, when an executor is about to do something.
    pub(crate) fn check_recovery(&mut self, machine: MachineId, operation: &Operation) {
        let role = match operation.task.as_str() {
            "start" => ServiceRole::Started,
            "promote" => ServiceRole::Promoted,
            _ => return,
        };
        let Some(limit) = self.limit(&operation.resource) else {
            return;
        };
        // An order from before a fencing may arrive after it. Rule 1 counts that service once it has storage.
        let state = &self.machines[machine];
        let process = state.executor.as_ref().map(|it| it.core.identity().incarnation);
        let is_cut_off =
            !state.has_storage && process.is_some() && state.cut_off_process == process;
        if self.checks.excuses.grant(Excuse::OrderBeforeFencing, is_cut_off) {
            return;
        }
        let once = match role {
            ServiceRole::Started => limit.active == 1,
            ServiceRole::Promoted => limit.promoted == 1,
        };
        let id = primitive_of(&operation.resource);
        let lost = self.machines.iter().position(|machine| {
            machine.died_with.iter().any(|(name, had)| primitive_of(name) == id && *had >= role)
        });
        let needs_fencing = self.configuration.is_fenced() && !self.configuration.starts_early(id);
        if let Some(lost) = lost.filter(|lost| once && *lost != machine && needs_fencing) {
            let what = format!(
                "n{} is to {} {id}, which ran on n{} when that lost its power; n{} was not fenced",
                machine + 1,
                operation.task,
                lost + 1,
                lost + 1
            );
            self.violate("2 (fenced before it is recovered)", what);
        }
    }

    /// Rule 6, when an agent is about to run for `service`. With other parameters, a demotion would miss its instance.
    pub(crate) fn check_demotion(&mut self, machine: MachineId, order: &Operation, service: &str) {
        let services = &self.machines[machine].services;
        if order.task != "demote" || services.contains_key(service) {
            return;
        }
        let missed = services.iter().find(|(name, role)| {
            **role == ServiceRole::Promoted && instance_of(name) == instance_of(service)
        });
        if let Some((name, _)) = missed {
            let what = format!("n{} demotes {service}, and {name} is promoted", machine + 1);
            self.violate("6 (it converges)", what);
        }
    }

    /// Rule 7, after a service ended or a node was fenced: where only controllers are in trouble,
    /// nothing has a reason to.
    pub(crate) fn check_left_alone(&mut self, machine: MachineId, what: &str, why: &str) {
        let only_controllers =
            self.is_quiet_profile() && matches!(self.phase, Phase::Trouble | Phase::Healed { .. });
        if only_controllers {
            let what = format!(
                "{what} on n{} is {why}, and only controllers were in trouble",
                machine + 1
            );
            self.violate("7 (losing the control plane ends nothing)", what);
        }
    }
}
