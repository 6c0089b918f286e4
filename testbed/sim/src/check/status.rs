//! Checks what controllers say about the cluster against what really runs.
//!
//! A controller needs time to find things out. So a false statement only counts once it has lasted longer than the
//! timers allow.

use std::collections::BTreeMap;

use lockstep_daemon::analysis::assessment::{Assessment, Knowledge};
use lockstep_daemon::api::types::{NodeStatus, ResourceStatus};
use lockstep_model::cluster::plan::action::meta;
use lockstep_model::cluster::status::failed_stops;

use super::super::agents::is_described_by;
use super::super::bugs::Bug;
use super::super::excuses::Excuse;
use super::super::scenario::Profile;
use super::super::world::{MachineId, ServiceRole, World, note};

pub(crate) const RULE: &str = "11 (the status is true)";

/// Time between two samples, in microseconds.
const SAMPLE_US: u64 = 2_500_000;

/// Time within which the loss of a machine is noticed, in microseconds: an election, and the time for a lost node.
const MACHINE_US: u64 = 6_000_000;

/// Time within which the state of a service is noticed, in microseconds: the interval and the timeout of a monitor.
const SERVICE_US: u64 = 12_000_000;

/// Time within which a failed service is stopped, or found to work again, in microseconds.
const RECOVERY_US: u64 = 60_000_000;

/// A false statement.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Untruth {
    AllIsWell { missing: String },
    RunsOnDeadMachine { service: String, node: String },
    IsDown { service: String, node: String, has_failed: bool },
}

#[derive(Debug, Default)]
pub(crate) struct StatusChecks {
    next_sample_us: u64,
    /// The false statements of the latest sample, each with its controller and the time of its first sample.
    untruths: BTreeMap<(MachineId, Untruth), u64>,
    /// The last status that each controller gave with a leader, for a planted bug.
    remembered: BTreeMap<MachineId, Assessment>,
}

impl World {
    /// Asks every controller for its status, if that is due.
    pub(super) fn check_status(&mut self) {
        if self.now < self.checks.status.next_sample_us {
            return;
        }
        // The status of a large cluster costs as much as its plans.
        let is_large = self.scenario.profile == Profile::Large;
        self.checks.status.next_sample_us = self.now + SAMPLE_US * if is_large { 6 } else { 1 };
        let earlier = std::mem::take(&mut self.checks.status.untruths);
        for machine in 0..self.scenario.controllers {
            let status = self.current_status(machine);
            self.check_advice_to_wait(machine, status.as_ref());
            let Some(status) = status else { continue };
            for untruth in self.untruths(machine, &status) {
                let key = (machine, untruth);
                let since_us = earlier.get(&key).copied().unwrap_or(self.now);
                if self.now - since_us > key.1.tolerance_us() {
                    let seconds = (self.now - since_us) / 1_000_000;
                    let what =
                        format!("for {seconds} s, controller {} {}", machine + 1, key.1.text());
                    for problem in &status.problems {
                        note!(self, "controller {} says: {}", machine + 1, problem.text);
                    }
                    self.violate(RULE, what);
                }
                self.checks.status.untruths.insert(key, since_us);
            }
        }
    }

    /// The status of a controller, unless that says that it is out of date.
    fn current_status(&mut self, machine: MachineId) -> Option<Assessment> {
        let is_current = |known: &Knowledge| known.no_quorum.is_some() || known.behind.is_none();
        let known = self.knowledge(machine).filter(is_current)?;
        let status = self.sampled_status(machine, &known)?;
        if self.bug == Some(Bug::StaleStatus) {
            if known.no_quorum.is_some() {
                return self.checks.status.remembered.get(&machine).cloned();
            }
            self.checks.status.remembered.insert(machine, status.clone());
        }
        Some(status)
    }

    fn untruths(&self, asked: MachineId, status: &Assessment) -> Vec<Untruth> {
        let is_certain = |node: &&NodeStatus| {
            node.online && !node.states.iter().any(|state| state == "unknown" || state == "unclean")
        };
        let certain =
            status.placement.nodes.iter().chain(&status.placement.remote_nodes).filter(is_certain);
        let certain: Vec<_> =
            certain.filter_map(|node| Some((node, self.machine_of(&node.name)?))).collect();
        let mut found = Vec::new();
        for resource in status.placement.resources.iter().filter(|one| !is_virtual(one)) {
            let service = || resource.id.clone();
            for (node, machine) in &certain {
                let is_shown = resource
                    .active
                    .iter()
                    .any(|one| one.node == node.name && one.role != "stopped");
                if is_shown && !self.machines[*machine].on {
                    found.push(Untruth::RunsOnDeadMachine {
                        service: service(),
                        node: node.name.clone(),
                    });
                }
                let is_reached = node.connected && self.network.connects(asked, *machine);
                // After an agent has reported a failure, the state of its service is not known.
                let has_failed =
                    resource.active.iter().any(|one| one.node == node.name && one.failed);
                // A promotion only counts once its result is in the log.
                let is_promoting = || {
                    self.serving_role(&resource.id) == ServiceRole::Promoted
                        && self.is_at_work(asked, &resource.id)
                };
                let has_failed_stop = || has_failed && self.has_failed_stop(asked, &node.name);
                if resource.down
                    && is_reached
                    && self.runs_as_configured(asked, *machine, &resource.id)
                    && !self.checks.excuses.grant(Excuse::StopFailed, has_failed_stop())
                    && !self.checks.excuses.grant(Excuse::ServiceAtWork, is_promoting())
                {
                    let (service, node) = (service(), node.name.clone());
                    found.push(Untruth::IsDown { service, node, has_failed });
                }
            }
        }
        if status.headline.severity == "ok" {
            let missing = self.missing_services(status);
            let missing = missing.filter(|id| {
                !self.checks.excuses.grant(Excuse::ServiceAtWork, self.is_at_work(asked, id))
                    && !self
                        .checks
                        .excuses
                        .grant(Excuse::ServiceUnwatched, is_unwatched(status, id))
            });
            found.extend(missing.map(|missing| Untruth::AllIsWell { missing }));
        }
        found
    }

    /// The enabled services of a status that really run nowhere.
    pub(crate) fn missing_services(&self, status: &Assessment) -> impl Iterator<Item = String> {
        let enabled =
            status.placement.resources.iter().filter(|one| !one.disabled && !is_virtual(one));
        let runs = |id: &String| (0..self.machines.len()).any(|machine| self.runs_on(machine, id));
        enabled.map(|one| one.id.clone()).filter(move |id| !runs(id))
    }

    /// Whether an action of a service is under way. No monitor runs until it ends or times out. An action that
    /// only waits for its `start-delay` holds no monitor back.
    fn is_at_work(&self, asked: MachineId, resource: &str) -> bool {
        let controller = self.machines[asked].controller.as_ref();
        let cluster = controller.map(|controller| controller.core.cluster());
        cluster.and_then(|it| Some((it, it.transition()?))).is_some_and(|(cluster, plan)| {
            let actions = cluster.under_way().map(|at| plan.action(at));
            let running = actions.filter(|it| meta(it, "start_delay").is_none_or(|ms| ms == "0"));
            let mut primitives = running.filter_map(|it| it.primitive.as_ref());
            primitives.any(|one| one.id.split(':').next() == Some(resource))
        })
    }

    /// Whether a stop has failed on a node. That also holds up the recovery of the services before it.
    fn has_failed_stop(&self, asked: MachineId, node: &str) -> bool {
        let cib = self.machines[asked].controller.as_ref().map(|own| own.core.cluster().cib());
        cib.is_some_and(|cib| failed_stops(cib).any(|(on, _)| on == node))
    }

    /// With other parameters, an unmanaged service is not the one that its monitor asks for.
    fn runs_as_configured(&self, asked: MachineId, machine: MachineId, resource: &str) -> bool {
        let cib = self.machines[asked].controller.as_ref().map(|own| own.core.cluster().cib());
        let mut services = self.machines[machine].services.iter();
        services.any(|(name, role)| {
            name.split(':').next() == Some(resource)
                && *role >= self.serving_role(resource)
                && cib.is_some_and(|cib| is_described_by(cib, name))
        })
    }

    /// The role without which a primitive is down.
    pub(crate) fn serving_role(&self, resource: &str) -> ServiceRole {
        let is_promotable =
            self.configuration.limits.get(resource).is_some_and(|limit| limit.promoted > 0);
        if is_promotable { ServiceRole::Promoted } else { ServiceRole::Started }
    }

    fn runs_on(&self, machine: MachineId, resource: &str) -> bool {
        self.machines[machine].services.keys().any(|name| name.split(':').next() == Some(resource))
    }
}

/// Whether a service is shown on a node in maintenance. The status says that no monitor runs there.
fn is_unwatched(status: &Assessment, id: &str) -> bool {
    let resources = status.placement.resources.iter().filter(|one| one.id == id);
    let mut hosts = resources.flat_map(|one| &one.active).map(|active| &active.node);
    hosts.any(|host| {
        status.placement.nodes.iter().any(|node| {
            node.name == *host && node.states.iter().any(|state| state == "maintenance")
        })
    })
}

/// Whether no agent runs for a resource: it is a fence device, or a connection.
pub(super) fn is_virtual(resource: &ResourceStatus) -> bool {
    resource.agent.starts_with("stonith") || resource.agent.ends_with(":remote")
}

impl Untruth {
    fn tolerance_us(&self) -> u64 {
        match self {
            Self::RunsOnDeadMachine { .. } => MACHINE_US,
            Self::IsDown { has_failed: true, .. } => RECOVERY_US,
            Self::AllIsWell { .. } | Self::IsDown { .. } => SERVICE_US,
        }
    }

    fn text(&self) -> String {
        match self {
            Self::AllIsWell { missing } => {
                format!("has said that all is well, and {missing} does not run")
            }
            Self::RunsOnDeadMachine { service, node } => {
                format!("has shown {service} on {node}, which is off")
            }
            Self::IsDown { service, node, .. } => {
                format!("has shown {service} as down, which runs on {node}")
            }
        }
    }
}
