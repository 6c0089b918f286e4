//! Goes on after machines are lost for good: with a new machine under an old name, or by force.

use lockstep_consensus::types::{MemberStep, NodeId};
use lockstep_model::cluster::command::Command;
use lockstep_model::controller::{ByHand, Input};

use super::super::disk::Disk;
use super::super::world::{Event, FOREVER_US, MachineId, World, note};
use super::{EVERY_US, RunbookEvent};

/// Time for which machines stay off if the operator does not go on by force, in microseconds.
const OUTAGE_US: u64 = 20_000_000;
/// Pause between two attempts to go on by force, in microseconds. An attempt is valid for 5 s.
const AGAIN_US: u64 = 6_000_000;
/// Pause between a confirmation and the next attempt to join, in microseconds.
const CONFIRMED_US: u64 = 1_000_000;

impl World {
    /// No command can be typed on such a machine.
    pub(crate) fn is_lost_for_good(&self, machine: MachineId) -> bool {
        self.machines[machine].unplugged_until == FOREVER_US
    }

    pub(super) fn replace_by_token(&mut self) {
        let machine = self.scenario.machines() - 1;
        let is_remote = self.configuration.is_remote(&self.machines[machine].name);
        if machine >= self.scenario.controllers && !is_remote {
            self.remove_machine(machine);
            let wait = self.operator_draws("join_us", EVERY_US);
            self.after_step(wait, RunbookEvent::Join(machine));
        }
    }

    /// Installs a removed machine again. Like `cluster join`, it is refused while services may run under its name.
    pub(super) fn join_by_token(&mut self, machine: MachineId) {
        let node = self.machines[machine].name.clone();
        let Some(leader) = self.leader() else { return };
        let cluster = self.machines[leader].controller.as_ref().map(|own| own.core.cluster());
        let Some(cluster) =
            cluster.filter(|it| it.is_removed(&node) && !it.may_run_services(&node))
        else {
            return;
        };
        if cluster.is_name_in_use(&node) {
            note!(self, "OPERATOR: confirms that the removed {node} is off");
            for machine in self.with_twin(machine) {
                self.power_off(machine);
                self.machines[machine].on_predecessor.clear();
            }
            self.submit(leader, Command::ConfirmFenced { node });
            return self.after_step(CONFIRMED_US, RunbookEvent::Join(machine));
        }
        let Some(admission) = cluster.admission(&node, [0; 32], false) else { return };
        note!(self, "a new machine joins as {node}");
        self.power_off(machine);
        let state = &mut self.machines[machine];
        (state.journal_disk, state.tenancy) = (Disk::for_journal(self.bug), None);
        (state.hardware, state.unplugged_until) = (state.hardware + 1, 0);
        self.checks.commands.admitted(machine);
        self.configuration.removed.remove(&node);
        self.submit_soon(admission);
        self.after_about(1_000_000, Event::PowerOn(machine));
    }

    fn choose_survivor(&mut self) -> Option<MachineId> {
        let is_forced = self.runbooks.as_ref().is_some_and(|runbooks| runbooks.is_forced);
        let members = self.members();
        if is_forced || members.len() < 2 {
            return None;
        }
        let survivor = members[self.operator_draws("survivor", members.len() as u64) as usize];
        (!self.is_witness(survivor)).then_some(survivor)
    }

    pub(super) fn lose_all_controllers_but_one(&mut self) {
        if let Some(survivor) = self.choose_survivor() {
            self.lose_all_controllers_but(survivor);
        }
    }

    /// The others go on without the survivor, and are lost when it returns.
    pub(super) fn lose_survivor_first(&mut self) {
        let Some(survivor) = self.choose_survivor() else { return };
        let wait = 3_000_000 + self.operator_draws("outage_us", OUTAGE_US);
        let plug = &mut self.machines[survivor].unplugged_until;
        *plug = (*plug).max(self.now + wait);
        self.lose_power(survivor, false);
        self.after_step(wait, RunbookEvent::LoseAllBut(survivor));
    }

    pub(super) fn lose_all_controllers_but(&mut self, survivor: MachineId) {
        if self.runbooks.as_ref().is_some_and(|runbooks| runbooks.is_forced) {
            return;
        }
        for machine in (0..self.scenario.controllers).filter(|machine| *machine != survivor) {
            let plug = &mut self.machines[machine].unplugged_until;
            *plug = (*plug).max(self.now + OUTAGE_US);
            self.lose_power(machine, false);
        }
        let wait = 3_000_000 + self.operator_draws("force_us", 3_000_000);
        self.after_step(wait, RunbookEvent::Force(survivor));
    }

    /// The command says that it loses what the survivor lacks, and that workers which it does not know have to be off.
    fn give_up_entries(&mut self, survivor: MachineId) {
        let Some(own) = &self.machines[survivor].controller else { return };
        let (index, plan) = (own.core.cluster().index(), own.core.cluster().planned());
        let workers = self.scenario.controllers..self.machines.len();
        let known = self.guarded_machines(own.core.cluster());
        let unknown = Vec::from_iter(workers.clone().filter(|at| !known.contains(at)));
        let silent =
            Vec::from_iter(workers.filter(|at| {
                !known.contains(at) && !own.core.is_connected(&self.machines[*at].name)
            }));
        note!(self, "the entries after {index} may be lost");
        // The earlier machine of a name is not connected either.
        unknown.into_iter().for_each(|machine| self.machines[machine].on_predecessor.clear());
        for machine in silent {
            self.lose_power(machine, false);
            self.machines[machine].died_with.clear();
        }
        let lost = self.checks.give_up_after(index, plan);
        self.give_up_promises(lost);
    }

    /// Tells the survivor to go on until it leads, and then removes the other machines.
    pub(super) fn force(&mut self, survivor: MachineId) {
        let lost: Vec<_> = (0..self.scenario.controllers).filter(|it| *it != survivor).collect();
        let Some(runbooks) = &mut self.runbooks else { return };
        if !runbooks.is_forced {
            let own = self.machines[survivor].controller.as_ref();
            let knows_all =
                own.is_some_and(|own| own.core.cluster().index() >= self.checks.log.last());
            let is_member =
                own.is_some_and(|own| own.group.members().voters.contains(&(survivor as u64 + 1)));
            let is_removed =
                own.is_some_and(|own| own.core.cluster().is_removed(&self.machines[survivor].name));
            if !is_member || is_removed {
                return;
            }
            runbooks.is_forced = true;
            runbooks.chosen.clear();
            for machine in &lost {
                self.machines[*machine].unplugged_until = FOREVER_US;
                self.machines[*machine].died_with.clear();
                // The operator switches off each machine of that name.
                self.machines[*machine].on_predecessor.clear();
            }
            if !knows_all {
                self.give_up_entries(survivor);
            }
        }
        let own = self.machines[survivor].controller.as_ref().filter(|_| self.is_leader(survivor));
        if let Some(cluster) = own.map(|own| own.core.cluster()) {
            let names = lost.iter().map(|machine| self.machines[*machine].name.clone());
            let left: Vec<_> = names.filter(|node| !cluster.is_removed(node)).collect();
            if left.is_empty() {
                // A survivor that has gone on by itself keeps the other controllers as learners.
                let Some(other) = self.members().into_iter().find(|it| *it != survivor) else {
                    return;
                };
                self.change_members(survivor, MemberStep::Remove { id: other as NodeId + 1 });
            }
            left.into_iter().for_each(|node| self.submit_soon(Command::RemoveNode { node }));
        } else {
            note!(self, "controller {} is told to go on by force", survivor + 1);
            self.core_hears(survivor, Input::ByHand(ByHand::GoOn));
        }
        self.after_step(AGAIN_US, RunbookEvent::Force(survivor));
    }
}
