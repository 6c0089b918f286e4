//! Makes machines members, as `cli::node::corosync` and `daemon::admissions` do. Each step takes time, so a machine may act
//! on an answer that is no longer true, or crash between two steps.

use lockstep_consensus::group::Input;
use lockstep_consensus::types::{BOOTSTRAP_INDEX, MemberStep, MembersChange, NodeId};
use lockstep_daemon::host::founding::admission::{
    Answer, Controller, Elsewhere, Known, Past, Step as Next, Verdict, belongs_elsewhere, next_step,
};
use lockstep_daemon::host::founding::members::FirstMembers;

use super::super::bugs::Bug;
use super::super::disk::Disk;
use super::super::world::{MachineId, note};
use super::{Data, Site, Step, members_of_file, name};

/// Longest pause between two attempts to become a member, in microseconds.
const ASK_AGAIN_US: u64 = 1_300_000;
/// Longest pause between two questions whether the others have a cluster without this machine, in microseconds.
pub(super) const ASK_ELSEWHERE_US: u64 = 4_000_000;
/// Longest time of a step in between, in microseconds.
const STEP_US: u64 = 200_000;

/// The steps by which a machine becomes a member.
pub(super) enum Admission {
    /// Ask the other machines of the file.
    Ask,
    /// Become one of these first members.
    Found(FirstMembers),
    /// Use a token of this member, in place of that controller.
    Join { member: MachineId, replaces: Option<NodeId> },
    /// Hear from the member whether the group has added the controller with this id.
    Joined { member: MachineId, id: NodeId },
    /// As a first member whose group has not begun, ask whether the others have another one.
    AskElsewhere,
}

impl Site {
    pub(super) fn admit(&mut self, machine: MachineId, step: Admission) {
        let next = match step {
            Admission::Ask => self.ask(machine),
            Admission::Found(first) => return self.found(machine, first),
            Admission::Join { member, replaces } => self.join(machine, member, replaces),
            Admission::Joined { member, id } => {
                match self.authority_if_added(machine, member, id) {
                    Some(authority) => return self.become_member(machine, authority, id, false),
                    None => None,
                }
            }
            Admission::AskElsewhere => return self.ask_elsewhere(machine),
        };
        match next {
            Some(next) => self.schedule(machine, STEP_US, Step::Admission(next)),
            None => self.schedule(machine, ASK_AGAIN_US, Step::Admission(Admission::Ask)),
        }
    }

    fn ask(&mut self, machine: MachineId) -> Option<Admission> {
        let (listed, past) = (self.machines[machine].listed, self.machines[machine].past);
        let mut verdicts = self.answers(machine, listed, past == Past::Member);
        let answers: Vec<Answer> = verdicts.iter().map(|(_, _, answer)| answer.clone()).collect();
        match next_step(&name(machine), &members_of_file(listed), past, &answers) {
            Next::Found(first) => Some(Admission::Found(first)),
            Next::Join(_) => verdicts.drain(..).find_map(|(member, verdict, _)| match verdict {
                Verdict::Join { replaces } => Some(Admission::Join { member, replaces }),
                _ => None,
            }),
            Next::Wait(reason) => {
                note!(self, "{} waits: {reason}", name(machine));
                None
            }
        }
    }

    /// The answers of the members that a machine reaches among the first `listed` ones.
    fn answers(
        &self,
        machine: MachineId,
        listed: usize,
        was_member: bool,
    ) -> Vec<(MachineId, Verdict, Answer)> {
        let others = (0..listed).filter(|other| *other != machine && self.reaches(machine, *other));
        let was_member = was_member && self.bug != Some(Bug::RetakePlace);
        others.filter_map(|member| self.answer(member, machine, was_member)).collect()
    }

    fn answer(
        &self,
        member: MachineId,
        machine: MachineId,
        was_member: bool,
    ) -> Option<(MachineId, Verdict, Answer)> {
        let (data, process) = self.controller(member)?;
        let (position, node) = (process.group.position(), name(machine));
        let has_begun = position.commit > BOOTSTRAP_INDEX;
        let namesake = position.members.names.iter().find(|(_, name)| **name == node);
        let verdict = Known {
            first: data.is_first.then_some(&data.authority),
            has_begun,
            has_leader: position.role.leader.is_some(),
            is_listed: machine < self.machines[member].listed,
            controller: namesake.map(|(id, _)| Controller {
                id: *id,
                is_connected: process.peers.contains_key(id),
            }),
            was_connected: process.nodes.contains(&node),
            was_member,
        }
        .judge(&node);
        let answer = match &verdict {
            Verdict::Found => Answer::Found { first: data.authority.clone(), has_begun },
            Verdict::Join { .. } => Answer::Join { token: name(member) },
            Verdict::Wait(reason) => Answer::Wait { reason: reason.clone() },
        };
        Some((member, verdict, answer))
    }

    fn found(&mut self, machine: MachineId, first: FirstMembers) {
        self.become_member(machine, first, machine as NodeId + 1, true);
    }

    /// Has the member ask its leader to add a learner.
    fn join(
        &mut self,
        machine: MachineId,
        member: MachineId,
        replaces: Option<NodeId>,
    ) -> Option<Admission> {
        if self.machines[machine].past == Past::New {
            self.machines[machine].past = Past::Invited;
        }
        let (data, process) = self.controller(member).filter(|_| self.reaches(machine, member))?;
        let (members, node) = (process.group.members(), name(machine));
        if members.names.iter().any(|(id, name)| *name == node && Some(*id) != replaces) {
            return None;
        }
        let leader = process.group.role().leader?;
        let leader = if leader == data.id { member } else { *process.peers.get(&leader)? };
        let id = members.next_id;
        let mut steps = vec![MemberStep::AddLearner { id, address: node.clone(), name: node }];
        steps.extend(
            replaces.filter(|old| members.contains(*old)).map(|id| MemberStep::Remove { id }),
        );
        let input =
            Input::ChangeMembers { id: self.random.draw(), change: MembersChange { steps } };
        self.schedule(leader, 2_000, Step::Hear(input.into()));
        Some(Admission::Joined { member, id })
    }

    fn authority_if_added(
        &self,
        machine: MachineId,
        member: MachineId,
        id: NodeId,
    ) -> Option<FirstMembers> {
        let (data, process) = self.controller(member).filter(|_| self.reaches(machine, member))?;
        let is_added = process.group.members().names.get(&id) == Some(&name(machine));
        is_added.then(|| data.authority.clone())
    }

    fn become_member(
        &mut self,
        machine: MachineId,
        authority: FirstMembers,
        id: NodeId,
        is_first: bool,
    ) {
        let founders = authority.nodes.len();
        note!(self, "{} is controller {id} of the group that {founders} founded", name(machine));
        self.summary.membership_changes += u64::from(!is_first);
        let (log, folder) = (Disk::for_log(None), self.random.draw());
        let data = Data { authority, id, is_first, log, folder, folders: Default::default() };
        self.machines[machine].data = Some(data);
        if is_first {
            self.machines[machine].past = Past::New;
        }
        self.start_controller(machine);
    }

    fn ask_elsewhere(&mut self, machine: MachineId) {
        let Some((data, process)) = self.controller(machine) else { return };
        if !data.is_first || process.group.position().commit > BOOTSTRAP_INDEX {
            return;
        }
        let answers = self.answers(machine, data.authority.nodes.len(), false);
        let answers: Vec<Answer> = answers.into_iter().map(|(_, _, answer)| answer).collect();
        match belongs_elsewhere(&data.authority, &answers) {
            Some(Elsewhere::Joins) => self.give_up_place(machine, "is to join"),
            Some(Elsewhere::OtherGroup) => {
                note!(self, "{} hears of another group", name(machine));
                self.machines[machine].data = None;
                self.start(machine);
            }
            None => {
                self.schedule(machine, ASK_ELSEWHERE_US, Step::Admission(Admission::AskElsewhere))
            }
        }
    }

    /// Ends a membership. A machine that is on asks for a new one.
    pub(super) fn give_up_place(&mut self, machine: MachineId, why: &str) {
        note!(self, "{} {why}", name(machine));
        self.machines[machine].data = None;
        self.machines[machine].past = Past::Member;
        if self.machines[machine].is_on {
            self.start(machine);
        }
    }
}
