//! Machines that take the name of a node which is cut off and keeps running.
//!
//! The newcomer is a new installation of a worker, or a copy of any node's disk. It gets the node's address. The fence
//! device of that name still switches the first machine, and so does that machine's own watchdog.

use lockstep_consensus::group::Group;
use lockstep_consensus::types::NodeId;
use lockstep_model::cluster::command::Command;
use lockstep_model::controller::Exclusion;

use super::controller::ControllerProcess;
use super::disk::Disk;
use super::excuses::Excuse;
use super::world::{Event, MachineId, Phase, World, note};

/// Time after the faults for which an operator waits for a quorum without the copies, in microseconds.
const PATIENCE_US: u64 = 20_000_000;

impl World {
    pub(super) fn replace_machine(&mut self, machine: MachineId) {
        let state = &self.machines[machine];
        let is_worker = machine >= self.scenario.controllers;
        let is_possible = (is_worker || self.has_named_machine(machine))
            && !self.is_guest(machine)
            && state.executor.is_some()
            && state.on_predecessor.is_empty()
            && self.configuration.is_fenced();
        if !is_possible {
            return;
        }
        if let Some(at) = state.watchdog.reset_at().filter(|_| !self.has_fence_devices()) {
            self.after(at.saturating_sub(self.now), Event::PredecessorResets(machine));
        }
        let running = self.machines[machine].services.clone();
        self.power_off(machine);
        let is_copy = self.detail_per_mille("copy", 500) || !is_worker;
        note!(self, "another machine is called n{}; it is a copy: {is_copy}", machine + 1);
        let state = &mut self.machines[machine];
        let all = std::mem::take(&mut state.died_with).into_iter();
        (state.on_predecessor, state.died_with) =
            all.partition(|(name, _)| running.contains_key(name));
        state.hardware += 1;
        if !is_copy {
            (state.journal_disk, state.tenancy) = (Disk::for_journal(self.bug), None);
        }
        self.after_about(1_000_000, Event::PowerOn(machine));
    }

    pub(super) fn doubt_copy(&self, machine: MachineId, group: &mut Group) {
        let state = &self.machines[machine];
        if state.last_hardware != state.hardware {
            group.begin_probation();
        }
    }

    pub(super) fn note_hardware(&mut self, machine: MachineId) {
        let state = &mut self.machines[machine];
        let is_accepted = |own: &ControllerProcess| {
            !own.group.is_recovering()
                && own.core.cluster().is_configured()
                && !own.core.cluster().has_other_machine(&state.name, state.hardware)
        };
        if state.last_hardware != state.hardware
            && state.controller.as_ref().is_some_and(is_accepted)
        {
            state.last_hardware = state.hardware;
        }
    }

    /// Where the other controllers have no quorum, an operator switches the original of a copy off, and lets the copy vote.
    pub(super) fn vouch_for_copies(&mut self) {
        let Phase::Healed { until } = self.phase else { return };
        if self.leader().is_some() || self.now < until - self.scenario.settle_us + PATIENCE_US {
            return;
        }
        if self.has_quorum_without_copies() {
            return;
        }
        for machine in 0..self.machines.len() {
            let state = &mut self.machines[machine];
            if state.controller.as_ref().is_some_and(|own| own.group.is_on_probation()) {
                state.on_predecessor.clear();
                state.last_hardware = state.hardware;
                self.checks.excuses.count(Excuse::CopyVouchedFor);
                note!(self, "OPERATOR: vouches for the copy of n{}", machine + 1);
                self.kill_controller(machine, false);
            }
        }
    }

    /// Whether a majority of the voters may vote, by the members that each running controller knows.
    fn has_quorum_without_copies(&self) -> bool {
        let may_vote = |id: &&NodeId| {
            let own = self.machines[**id as MachineId - 1].controller.as_ref();
            own.is_some_and(|own| !own.group.is_recovering())
        };
        self.machines.iter().flat_map(|state| &state.controller).all(|own| {
            let voters = &own.group.members().voters;
            2 * voters.iter().filter(may_vote).count() > voters.len()
        })
    }

    pub(super) fn reset_predecessor(&mut self, machine: MachineId) {
        note!(self, "the watchdog resets the earlier n{}", machine + 1);
        self.machines[machine].on_predecessor.clear();
    }

    /// Where no fencing can end a namesake's wait, an operator switches the first machine off, and confirms that.
    pub(super) fn confirm_predecessors(&mut self) {
        let Some(leader) = self.leader().filter(|_| !self.may_report_twin()) else { return };
        let Some(own) = &self.machines[leader].controller else { return };
        let cluster = own.core.cluster();
        let cannot_be_fenced = |node: &str| {
            let latest = cluster.fencings().iter().rfind(|fencing| fencing.target == node);
            let is_worker = self.machine_of(node).is_some_and(|it| it >= self.scenario.controllers);
            let has_no_watchdog = is_worker
                || latest.is_some_and(|fencing| !fencing.succeeded)
                || cluster.life(node).is_some_and(|life| !life.phase.is_open())
                || own.group.members().voters.len() < 3;
            cluster.nodes().iter().all(|(name, record)| !record.online || cluster.is_remote(name))
                || !self.has_fence_devices() && has_no_watchdog
                || self.configuration.fences_storage && !cluster.may_run_services(node)
        };
        let mut excluded = own.core.exclusions().into_iter();
        let found =
            excluded.find(|(node, why)| *why == Exclusion::NameIsTaken && cannot_be_fenced(node));
        let Some((machine, node)) =
            found.and_then(|(node, _)| Some((self.machine_of(&node)?, node)))
        else {
            return;
        };
        let is_known = !cluster.has_other_machine(&node, self.machines[machine].hardware);
        self.checks.excuses.grant(Excuse::PredecessorConfirmed, true);
        note!(self, "OPERATOR: confirms that the earlier {node} is off");
        if is_known && !self.machines[machine].services.is_empty() {
            // Only a migration brings a service to a namesake, so this is the first machine.
            return self
                .violate("6 (it converges)", format!("{node} is taken for its own namesake"));
        }
        self.machines[machine].on_predecessor.clear();
        self.machines[machine].died_with.clear();
        self.submit(leader, Command::ConfirmFenced { node });
    }

    /// Whether the log knows the identity of a node's machine.
    pub(super) fn has_named_machine(&self, machine: MachineId) -> bool {
        let leader = self.leader().and_then(|leader| self.machines[leader].controller.as_ref());
        let life = leader.and_then(|it| it.core.cluster().life(&self.machines[machine].name));
        life.is_some_and(|life| life.tenant.tenure.is_some())
    }
}
