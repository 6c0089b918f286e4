//! Wires the group: what it is told, and what it wants sent, written and applied.

use lockstep_consensus::group::{Apply, Effects, Input as GroupInput, Rejection};
use lockstep_consensus::types::{Members, Phase, Role as GroupRole, RoleChange};
use lockstep_model::controller::Input;

use super::super::bugs::Bug;
use super::super::world::{Event, MachineId, Part, Process, TICK_US, World, note};
use super::Open;

impl World {
    pub(in super::super) fn raft_tick(&mut self, process: Process) {
        if !self.lives(process) {
            return;
        }
        let machine = process.machine;
        let until = self.still_until(machine, Part::Controller);
        if until > self.now {
            // Ticks that were missed say nothing. It may go on sooner than was planned.
            let wait = (until - self.now).min(TICK_US);
            self.after(wait, Event::Tick(process));
            return;
        }
        let jitter = self.random.below(TICK_US / 10);
        let wait = self.local(machine, TICK_US) + jitter;
        self.after(wait, Event::Tick(process));
        self.step_group(machine, Some(GroupInput::Tick));
    }

    /// Lets the group take in what happened, and carries out what it wants.
    pub(in super::super) fn step_group(&mut self, machine: MachineId, input: Option<GroupInput>) {
        let process = self.process(machine, Part::Controller);
        let Some(controller) = self.controller(machine) else {
            return;
        };
        let Effects { send, persist, apply, role, reads, snapshots: _, rejected, malformed } =
            controller.group.step(input);
        if let Some(persist) = persist {
            controller.writes.push_back(persist);
        }
        if let Some(rule) = controller.group.contradiction() {
            let what = format!("the group of controller {process:?}: {rule}");
            self.violate("9 (no part contradicts itself)", what);
        }
        if let Some((from, wrong)) = malformed.first() {
            let what =
                format!("controller {process:?} finds a message of {from} malformed: {wrong}");
            self.violate("robustness", what);
        }
        self.note_hardware(machine);
        self.begin_write(machine);
        for message in send {
            self.send_packet(process, message);
        }
        for (request, rejection) in rejected {
            self.group_refuses(machine, request, rejection);
        }
        let prepared = self.controller(machine);
        let prepared = prepared.map(|controller| controller.group.take_prepared());
        for (_, prepared) in prepared.into_iter().flatten() {
            self.take_over_prepared(machine, prepared);
        }
        if let Some(role) = role {
            self.role_changes(machine, role);
        }
        for step in apply {
            self.group_applies(machine, step);
        }
        let reads: Vec<u64> = reads.into_iter().map(|read| read.id).collect();
        self.knows_what_is_decided(machine, &reads);
        self.pump_core(machine);
    }

    pub(super) fn role_changes(&mut self, machine: MachineId, role: RoleChange) {
        let leads = role.role == GroupRole::Leader;
        let now = self.now;
        let Some(controller) = self.controller(machine) else {
            return;
        };
        if controller.role.leader != role.leader {
            controller.leader_since = now;
        }
        controller.role = role;
        controller.inbox.push_back(Input::Role { leads, term: role.term });
        let has = role.leader.is_some();
        controller.inbox.push_back(Input::Quorum { has });
        if leads {
            self.summary.elections += 1;
            note!(self, "controller {} leads in term {}", machine + 1, role.term);
            self.overtaken_by(machine);
            let other = self.checks.log.leads(machine, role.term);
            if let Some(other) = other {
                let what = format!(
                    "controllers {} and {} both lead in term {}",
                    other + 1,
                    machine + 1,
                    role.term
                );
                self.violate("4 (one leader a term)", what);
            }
        }
    }

    pub(super) fn group_applies(&mut self, machine: MachineId, step: Apply) {
        let skips = self.bug == Some(Bug::SkipEntry) && machine == 1;
        match step {
            Apply::Restore(snapshot) => {
                // The group's own beginning holds nothing of ours.
                if snapshot.data.is_empty() {
                    let index = snapshot.meta.index;
                    return self.core_has_members(machine, index, &snapshot.meta.members);
                }
                self.summary.restores += 1;
                let Some(controller) = self.controller(machine) else {
                    return;
                };
                controller.snapshot_at = snapshot.meta.index;
                controller.inbox.push_back(Input::Restore { data: snapshot.data.to_vec() });
            }
            Apply::Command(committed) => {
                let (index, data) = (committed.index, committed.data);
                let what = self.checks.log.commits(machine, index, &data);
                if let Err(what) = what {
                    self.violate("3 (nothing acknowledged is lost)", what);
                }
                self.overtake_if_due(machine, index);
                let answered = committed.proposal;
                let Some(controller) = self.controller(machine) else {
                    return;
                };
                answered.and_then(|request| controller.open.remove(&request));
                if !(skips && index % 97 == 0) {
                    controller.inbox.push_back(Input::Committed { index, data: data.to_vec() });
                }
            }
            Apply::Members(changed) => {
                let Members { voters, learners, .. } = &changed.members;
                let (number, index) = (machine + 1, changed.index);
                note!(
                    self,
                    "controller {number} has at {index} as members {voters:?} and learning {learners:?}"
                );
                self.damage.is_taking_over &= learners.is_empty();
                self.members_change(machine, &changed.members);
                self.core_has_members(machine, index, &changed.members);
            }
        }
    }

    fn core_has_members(&mut self, machine: MachineId, index: u64, members: &Members) {
        let lacks_vote = |at: &MachineId| !members.voters.contains(&(*at as u64 + 1));
        self.checks.orders.lack_votes((0..self.machines.len()).filter(lacks_vote));
        if let Some(controller) = self.controller(machine) {
            if let Phase::Forced { index } = members.phase {
                controller.inbox.push_back(Input::Forced { index });
            }
            controller.inbox.push_back(Input::Members { index, voters: members.voters.clone() });
            if !members.is_joint() {
                let nodes = members.voters.iter().map(|id| format!("n{id}")).collect();
                controller.inbox.push_back(Input::VotingNodes { nodes });
            }
        }
    }

    pub(super) fn group_refuses(&mut self, machine: MachineId, request: u64, rejection: Rejection) {
        let Some(controller) = self.controller(machine) else {
            return;
        };
        controller.asked.remove(&request);
        let Some(open) = controller.open.remove(&request) else {
            return;
        };
        match open {
            Open::TakeOver => self.take_over_refused(machine, &rejection),
            Open::Own => self.not_proposed(machine),
        }
    }

    pub(in super::super) fn is_leader(&self, machine: MachineId) -> bool {
        let controller = self.machines[machine].controller.as_ref();
        controller.is_some_and(|controller| controller.role.role == GroupRole::Leader)
    }

    /// The leader with the highest term.
    pub(in super::super) fn leader(&self) -> Option<MachineId> {
        let leading = (0..self.scenario.controllers).filter(|machine| self.is_leader(*machine));
        leading.max_by_key(|machine| {
            let controller = self.machines[*machine].controller.as_ref();
            controller.map_or(0, |controller| controller.role.term)
        })
    }
}
