//! Checks that what a command has acknowledged has happened.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::config::{Variant, resolve};
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::command::{Cleanup, Command, Lifetime};
use lockstep_model::cluster::event::What;
use lockstep_model::cluster::{Cluster, attributes, status, view};
use lockstep_model::controller::Effect;
use lockstep_model::edit;
use lockstep_model::orders::Operation;

use super::super::excuses::Excuse;
use super::super::world::{MachineId, Part, World};
use super::primitive_of;

pub(crate) const RULE: &str = "10 (what is acknowledged has happened)";

/// Commands whose effect is checked later than their entry.
#[derive(Debug, Default)]
pub(crate) struct CommandChecks {
    fencings: Vec<FenceRequest>,
    removed: BTreeMap<MachineId, Removal>,
    /// The services of each machine that were unmanaged when it was last ordered to leave.
    unmanaged: BTreeMap<MachineId, BTreeSet<String>>,
}

/// An operator who waits for a fencing.
#[derive(Debug)]
struct FenceRequest {
    target: MachineId,
    /// The log index of the request.
    index: u64,
    /// The executor's process with which the target last joined before the request.
    incarnation: u64,
}

#[derive(Debug)]
struct Removal {
    /// Its log index.
    index: u64,
    /// The last life of the machine's executor that may still get orders.
    life: u64,
}

impl CommandChecks {
    pub(super) fn give_up_after(&mut self, index: u64) {
        self.fencings.retain(|request| request.index <= index);
        self.removed.retain(|_, removal| removal.index <= index);
    }

    pub(crate) fn removed(&mut self, machine: MachineId, index: u64, life: u64) {
        self.removed.insert(machine, Removal { index, life });
    }

    pub(crate) fn admitted(&mut self, machine: MachineId) {
        self.removed.remove(&machine);
    }
}

impl World {
    /// A controller has accepted a command, and has not applied anything since.
    pub(crate) fn check_accepted(&mut self, machine: MachineId, command: &Command) {
        let Some(controller) = &self.machines[machine].controller else {
            return;
        };
        let cluster = controller.core.cluster();
        if let Command::Fence { node, .. } = command
            && let (Some(target), Some(record)) = (self.machine_of(node), cluster.nodes().get(node))
        {
            let request =
                FenceRequest { target, index: cluster.index(), incarnation: record.incarnation };
            self.checks.commands.fencings.push(request);
        }
        self.summary.renames += u64::from(matches!(command, Command::Rename { .. }));
        if !is_in_effect(command, cluster) {
            self.violate(RULE, format!("{command:?} was accepted, and has no effect"));
        }
    }

    /// A controller has applied an entry, which may end requests for fencing.
    pub(crate) fn check_fence_requests(&mut self, machine: MachineId, effects: &[Effect]) {
        for request in std::mem::take(&mut self.checks.commands.fencings) {
            let controller = self.machines[machine].controller.as_ref();
            let node = &self.machines[request.target].name;
            // The cluster believes an operator, whose confirmation may arrive late.
            let confirmed = What::ConfirmedFenced { node: node.clone() };
            let is_confirmation = |effect: &Effect| matches!(effect, Effect::Event(event) if event.what == confirmed && event.index > request.index);
            if self
                .checks
                .excuses
                .grant(Excuse::RequestConfirmed, effects.iter().any(is_confirmation))
            {
                continue;
            }
            let result =
                controller.and_then(|controller| controller.core.cluster().request_result(node));
            match result
                .filter(|result| result.index > request.index)
                .map(|result| result.succeeded)
            {
                Some(true) => self.check_fenced_by_hand(&request),
                Some(false) => {}
                None => self.checks.commands.fencings.push(request),
            }
        }
    }

    /// An operator is told that a node was fenced: the boot in which the node joined must be over.
    fn check_fenced_by_hand(&mut self, &FenceRequest { target, incarnation, .. }: &FenceRequest) {
        if self.machines[target].executors_since_boot.contains(&incarnation) {
            let what = format!("n{} was fenced on request, and has not been off", target + 1);
            self.violate(RULE, what);
        }
    }

    /// A controller orders an executor to leave.
    pub(crate) fn note_leave_order(&mut self, by: MachineId, machine: MachineId) {
        let Some(controller) = &self.machines[by].controller else { return };
        let (cib, state) = (controller.core.cluster().cib(), &self.machines[machine]);
        let unmanaged = state.services.keys().filter(|it| is_unmanaged(cib, &state.name, it));
        self.checks.commands.unmanaged.insert(machine, unmanaged.cloned().collect());
    }

    /// An executor has left in order. Its controller may disarm the watchdog before it hears of a request for fencing.
    pub(crate) fn note_sign_off(&mut self, machine: MachineId) {
        if !self.has_fence_devices() {
            self.machines[machine].executors_since_boot.clear();
        }
    }

    /// A controller reports that its node has left in order.
    pub(crate) fn check_departed(&mut self, machine: MachineId) {
        let state = &self.machines[machine];
        let cib = state.controller.as_ref().map(|controller| controller.core.cluster().cib());
        let may_stay = |service: &String| {
            self.checks.commands.unmanaged.get(&machine).is_some_and(|all| all.contains(service))
                || cib.is_some_and(|cib| is_unmanaged(cib, &state.name, service))
        };
        let left = state
            .services
            .keys()
            .find(|it| !self.checks.excuses.grant(Excuse::UnmanagedStays, may_stay(it)));
        if let Some(service) = left {
            let what = format!("{} has left in order, and {service} still runs there", state.name);
            self.violate(RULE, what);
        }
    }

    /// A controller has applied an entry. Only the operator's command in that entry may let a service leave the cluster.
    pub(super) fn check_releases(&mut self, machine: MachineId, index: u64, effects: &[Effect]) {
        for effect in effects {
            let Effect::Event(event) = effect else { continue };
            let What::Released { resource, node } = &event.what else { continue };
            let Some(controller) = &self.machines[machine].controller else { return };
            let (cib, typed) =
                (controller.core.cluster().cib(), Vec::from_iter(self.checks.log.commands(index)));
            if !typed.iter().any(|typed| asks_for_release(typed, cib, node, resource)) {
                self.violate(RULE, format!("{resource} is released on {node} by {typed:?}"));
            }
        }
    }

    /// An executor is about to carry out an order.
    pub(crate) fn check_not_removed(&mut self, machine: MachineId, operation: &Operation) {
        let life = self.process(machine, Part::Executor).life;
        let is_shut_out =
            self.checks.commands.removed.get(&machine).is_some_and(|last| life > last.life);
        if is_shut_out && matches!(operation.task.as_str(), "start" | "promote" | "migrate_from") {
            let Operation { task, resource, .. } = operation;
            self.violate(
                RULE,
                format!("n{} was removed, and is to {task} {resource}", machine + 1),
            );
        }
    }
}

/// Whether a command is the waiver: a refresh that names a deleted resource, on a node in maintenance.
fn asks_for_release(typed: &Command, cib: &Document, node: &str, service: &str) -> bool {
    let Command::Cleanup { what } = typed else { return false };
    let id = primitive_of(service);
    what.everything
        && what.resource.as_deref().map(primitive_of) == Some(id)
        && what.node.as_ref().is_none_or(|named| named == node)
        && edit::resource(cib, id).is_none()
        && is_in_maintenance(cib, node)
}

pub(super) fn is_in_maintenance(cib: &Document, node: &str) -> bool {
    [status::option(cib, "maintenance-mode"), attributes::permanent(cib, node, "maintenance")]
        .into_iter()
        .flatten()
        .any(edit::is_true)
}

fn is_unmanaged(cib: &Document, node: &str, service: &str) -> bool {
    let is_it = |resource: &view::Resource| service.split(':').next() == Some(&resource.id);
    is_in_maintenance(cib, node)
        || view::resources(cib).iter().any(|resource| is_it(resource) && resource.unmanaged)
        || is_in_unmanaged_bundle(cib, service)
}

/// The containers and addresses of a bundle have no elements of their own.
fn is_in_unmanaged_bundle(cib: &Document, service: &str) -> bool {
    let Ok((_, roster)) = resolve(cib, Timestamp::utc(0)) else { return false };
    let mut bundles = roster.resources.iter().filter(|it| matches!(it.variant, Variant::Bundle(_)));
    bundles.any(|bundle| {
        let mut parts = bundle.children.iter().map(|part| &roster.resources[*part]);
        bundle.meta_text.get("is-managed").is_some_and(|it| &**it == "false")
            && parts.any(|part| part.config_id == primitive_of(service))
    })
}

/// Whether the state right after a command shows what the command promises.
fn is_in_effect(command: &Command, cluster: &Cluster) -> bool {
    let cib = cluster.cib();
    match command {
        Command::SetAttribute { node, name, value, lifetime: Lifetime::Permanent } => {
            attributes::permanent(cib, node, name) == value.as_deref()
        }
        Command::ConfirmFenced { node } => !status::is_expected(cib, node),
        Command::Rename { names, .. } => names.iter().all(|(old, new)| {
            edit::resource(cib, old).is_none() && edit::resource(cib, new).is_some()
        }),
        Command::RemoveNode { node } => cluster.is_removed(node),
        Command::Cleanup { what: Cleanup { node: Some(node), resource: None, .. } } => {
            !cluster.is_held(node)
        }
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use lockstep_engine::parse::Limits;

    use super::*;

    #[test]
    fn only_a_refresh_of_a_deleted_resource_in_maintenance_asks_for_a_release() {
        let xml = r#"<cib><configuration><nodes><node id="2" uname="n2"/><node id="1" uname="n1">
            <instance_attributes id="i"><nvpair id="m" name="maintenance" value="true"/></instance_attributes></node></nodes>
            <resources><primitive id="kept" class="ocf" provider="sim" type="Dummy"/></resources></configuration></cib>"#;
        let cib = Document::parse(xml.as_bytes(), &Limits::default()).unwrap();
        let asks = |what: Cleanup, node, service| {
            asks_for_release(&Command::Cleanup { what }, &cib, node, service)
        };
        let refresh = |id: &str| Cleanup {
            resource: Some(id.into()),
            everything: true,
            ..Cleanup::default()
        };
        assert!(asks(refresh("db"), "n1", "db"));
        assert!(!asks(refresh("db"), "n2", "db"));
        assert!(!asks(refresh("db"), "n1", "web"));
        assert!(!asks(refresh("kept"), "n1", "kept"));
        assert!(!asks(Cleanup { everything: false, ..refresh("db") }, "n1", "db"));
        assert!(!asks(Cleanup { resource: None, ..refresh("db") }, "n1", "db"));
        assert!(!asks(Cleanup { node: Some("n2".into()), ..refresh("db") }, "n1", "db"));
    }
}
