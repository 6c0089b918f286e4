//! Changes the members of the group: controllers join as learners, and are removed for good. The core decides about votes.

use lockstep_consensus::group::Input as GroupInput;
use lockstep_consensus::types::{MemberStep, Members, MembersChange, NodeId};
use lockstep_model::controller::votes::{self, BeforeFencing, Promotion};

use super::excuses::Excuse;
use super::world::{Event, MachineId, Part, World, note};

/// Controllers are removed down to this number.
pub(super) const FEWEST: usize = 3;

/// The relation of a machine to the group of controllers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Membership {
    /// The machine may be asked to join.
    Spare,
    /// The machine is a member, or was asked to be one.
    Member,
    /// The machine was removed; its number is never used again.
    Removed,
}

impl World {
    /// A spare machine, or one that was not heard, is to be a controller.
    pub(super) fn join_controller(&mut self) {
        let Some((leader, machine)) = self.leader().zip(self.next_to_join()) else { return };
        let id = machine as NodeId + 1;
        note!(self, "controller {id} is to join");
        self.machines[machine].membership = Membership::Member;
        self.after(1_000, Event::StartController(machine));
        let name = self.machines[machine].name.clone();
        let address = format!("{name}:1");
        let step = MemberStep::AddLearner { id, address, name };
        self.change_members(leader, step);
    }

    fn next_to_join(&self) -> Option<MachineId> {
        let (_, members) = self.leaders_members()?;
        (0..self.scenario.controllers).find(|machine| {
            let id = *machine as NodeId + 1;
            self.machines[*machine].membership != Membership::Removed
                && !self.is_lost_for_good(*machine)
                && !members.contains(id)
                && id >= members.next_id
        })
    }

    /// The controller whose addition a fault has lost.
    pub(super) fn failed_join(&self) -> Option<MachineId> {
        self.next_to_join().filter(|at| self.machines[*at].membership == Membership::Member)
    }

    /// An operator runs `cluster join` again if it has failed.
    pub(super) fn repeat_failed_join(&mut self) {
        if self.checks.excuses.grant(Excuse::JoinRepeated, self.failed_join().is_some()) {
            self.join_controller();
        }
    }

    /// Removes one of the controllers that vote.
    pub(super) fn remove_controller(&mut self) {
        let Some((leader, members)) = self.leaders_members() else {
            return;
        };
        let voters: Vec<NodeId> = members.voters.iter().copied().collect();
        if voters.len() > FEWEST
            && let Some(&id) =
                self.choices.entry("machine", self.random.pick(&voters), voters.iter(), |id| {
                    format!("n{id}")
                })
        {
            note!(self, "controller {id} is to be removed");
            self.change_members(leader, MemberStep::Remove { id });
        }
    }

    /// Removes the controller of a machine, if it has one.
    pub(super) fn remove_member(&mut self, machine: MachineId) {
        let id = machine as NodeId + 1;
        if let Some((leader, members)) = self.leaders_members()
            && members.contains(id)
            && members.voters.len() > FEWEST
        {
            self.change_members(leader, MemberStep::Remove { id });
        }
    }

    /// Asks the leader to make one of two voters a learner, so that the other voter can decide alone.
    pub(super) fn give_vote_back(&mut self, machine: MachineId) {
        let controller = self.machines[machine].controller.as_ref();
        let leader = controller.and_then(|own| {
            let leader = own.role.leader? as MachineId - 1;
            (leader == machine || own.lines.contains_key(&leader)).then_some(leader)
        });
        if let Some(leader) = leader {
            let (id, address, name) = (machine as NodeId + 1, String::new(), String::new());
            self.change_members(leader, MemberStep::AddLearner { id, address, name });
        }
    }

    /// As leader, takes the vote from the one of two voters that is to be fenced.
    pub(super) fn take_vote_if_due(&mut self, machine: MachineId) {
        let controller = self.machines[machine].controller.as_ref();
        let Some(controller) = controller.filter(|_| self.is_leader(machine)) else {
            return;
        };
        let members = controller.group.members();
        let voters = members.voters.iter().map(|id| (*id, format!("n{id}"))).collect();
        match controller.core.before_fencing(&voters).filter(|_| !members.is_joint()) {
            Some(BeforeFencing::HandOver { to }) => {
                let input = GroupInput::TransferLeader { id: self.number(), to };
                let process = self.process(machine, Part::Controller);
                self.after(20, Event::GroupInput(process, input));
            }
            Some(BeforeFencing::TakeVote { from: id }) => {
                let (address, name) = (String::new(), String::new());
                self.change_members(machine, MemberStep::AddLearner { id, address, name });
            }
            None => {}
        }
    }

    /// As leader, makes a learner a voter when it has caught up.
    pub(super) fn promote_learners(&mut self, machine: MachineId) {
        if !self.is_leader(machine) {
            return;
        }
        let Some(controller) = self.machines[machine].controller.as_ref() else {
            return;
        };
        if controller.group.members().learners.is_empty() {
            return;
        }
        let position = controller.group.position();
        if position.members.is_joint() {
            return;
        }
        let voters = position.members.voters.len();
        let ready = position.peers.iter().find(|peer| {
            position.members.learners.contains(&peer.id)
                && !peer.snapshot
                && votes::has_caught_up(peer.matched, position.commit)
                && controller.core.promotion(peer.id, &format!("n{}", peer.id), voters)
                    == Promotion::Due
        });
        if let Some(id) = ready.map(|peer| peer.id) {
            let (address, name) = (String::new(), String::new());
            self.change_members(machine, MemberStep::AddVoter { id, address, name });
        }
    }

    pub(super) fn change_members(&mut self, leader: MachineId, step: MemberStep) {
        let id = self.number();
        let change = MembersChange { steps: vec![step] };
        let process = self.process(leader, Part::Controller);
        let input = GroupInput::ChangeMembers { id, change };
        self.after(20, Event::GroupInput(process, input));
    }

    fn leaders_members(&self) -> Option<(MachineId, std::sync::Arc<Members>)> {
        let leader = self.leader()?;
        let controller = self.machines[leader].controller.as_ref()?;
        Some((leader, controller.group.members()))
    }

    /// The machines whose controllers take part, as the leader has it.
    pub(super) fn members(&self) -> Vec<MachineId> {
        let members = self.leaders_members().map(|(_, members)| members.ids());
        let members = members.unwrap_or_default();
        members.into_iter().map(|id| id as MachineId - 1).collect()
    }

    /// A controller learned the members. A removed one ends when another controller refuses its connection, and not
    /// because of its own log.
    pub(super) fn members_change(&mut self, informed: MachineId, members: &Members) {
        for machine in (0..self.scenario.controllers).filter(|machine| *machine != informed) {
            let id = machine as NodeId + 1;
            let removed = id < members.known_ids() && !members.contains(id);
            if removed && self.machines[machine].membership == Membership::Member {
                note!(self, "controller {} is a member no more", machine + 1);
                self.machines[machine].membership = Membership::Removed;
                self.summary.membership_changes += 1;
                let process = self.process(machine, Part::Controller);
                self.after(500_000, Event::Leave(process));
            }
        }
    }
}
