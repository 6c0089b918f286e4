//! Puts the disks of all controllers back to a snapshot, while the workers run on.

use std::collections::BTreeSet;
use std::sync::Arc;

use lockstep_consensus::types::Members;
use lockstep_daemon::host::executor::tenancy::Tenancy;
use lockstep_model::cluster::Cluster;
use lockstep_model::cluster::command::RequestId;

use super::super::disk::Disk;
use super::super::world::{MachineId, World, note};
use super::{EVERY_US, RunbookEvent};

/// The longest time from the stop of a worker to the snapshot, in microseconds.
const STOPPED_US: u64 = 3_000_000;
/// The longest time for which a machine is missing after the restore, in microseconds.
const MISSING_US: u64 = 40_000_000;

/// The disks of the controllers' machines, and what their log has.
pub(super) struct Snapshot {
    disks: Vec<(Disk, Disk, Option<Tenancy>)>,
    index: u64,
    plan: u64,
    members: Arc<Members>,
    guarded: BTreeSet<MachineId>,
    /// A request that is refused later may have its entry on these disks.
    refused: BTreeSet<RequestId>,
}

impl World {
    /// The machines that a cluster with this log fences if it does not see them after a start.
    pub(super) fn guarded_machines(&self, cluster: &Cluster) -> BTreeSet<MachineId> {
        let is_guarded = |at: &MachineId| {
            let node = &self.machines[*at].name;
            self.configuration.is_fenced()
                && !self.configuration.is_remote(node)
                && cluster.nodes().contains_key(node)
        };
        (0..self.machines.len()).filter(is_guarded).collect()
    }

    /// A worker leaves first, so that the snapshot may call it down.
    pub(super) fn prepare_snapshot(&mut self) {
        self.stop_some_worker();
        let wait = self.operator_draws("snapshot_us", STOPPED_US);
        self.after_step(wait, RunbookEvent::TakeSnapshot);
    }

    pub(super) fn take_snapshot(&mut self) {
        let leader = self.leader().and_then(|at| self.machines[at].controller.as_ref());
        let Some(own) = leader.filter(|it| it.core.cluster().index() >= self.checks.log.last())
        else {
            return;
        };
        let cluster = own.core.cluster();
        let guarded = self.guarded_machines(cluster);
        let is_guarded = self.members().iter().all(|it| guarded.contains(it));
        let runbooks = self.runbooks.as_mut().filter(|it| is_guarded && it.snapshot.is_none());
        let Some(runbooks) = runbooks else { return };
        let machines = self.machines[..self.scenario.controllers].iter();
        let disks =
            machines.map(|it| (it.log_disk.copy(), it.journal_disk.copy(), it.tenancy.clone()));
        runbooks.snapshot = Some(Snapshot {
            disks: disks.collect(),
            index: cluster.index(),
            plan: cluster.planned(),
            members: own.group.members(),
            guarded,
            refused: self.client.refused.clone(),
        });
        note!(self, "the disks of all controllers get a snapshot");
        let wait = self.operator_draws("restore_us", EVERY_US);
        self.after_step(wait, RunbookEvent::PutSnapshotBack);
    }

    pub(super) fn put_snapshot_back(&mut self) {
        let Some(snapshot) = self.runbooks.as_mut().and_then(|it| it.snapshot.take()) else {
            return;
        };
        let leader = self.leader().and_then(|at| self.machines[at].controller.as_ref());
        let has_same_members = leader.is_some_and(|it| it.group.members() == snapshot.members);
        if !has_same_members || !self.configuration.removed.is_empty() {
            return;
        }
        note!(self, "the disks of all controllers are put back to {}", snapshot.index);
        let controllers = self.scenario.controllers;
        for machine in 0..self.machines.len() {
            if !snapshot.guarded.contains(&machine) {
                self.lose_power(machine, false);
                self.machines[machine].died_with.clear();
                self.machines[machine].on_predecessor.clear();
            } else if machine < controllers {
                self.lose_power(machine, false);
            }
        }
        self.drop_packets();
        for (machine, disks) in self.machines.iter_mut().zip(snapshot.disks) {
            (machine.log_disk, machine.journal_disk, machine.tenancy) = disks;
        }
        let (missing, wait) = (self.any_machine(), self.operator_draws("missing_us", MISSING_US));
        self.isolate(missing, false, wait);
        self.checks.log.forget_leaders();
        let lost = self.checks.give_up_after(snapshot.index, snapshot.plan);
        self.give_up_promises(lost);
        self.client.refused = snapshot.refused;
    }
}
