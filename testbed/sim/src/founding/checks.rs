//! The rules of founding: one cluster, one history, no member twice, and in the end all machines vote.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use lockstep_consensus::group::Apply;
use lockstep_consensus::types::{BOOTSTRAP_INDEX, Members};
use lockstep_daemon::host::founding::admission::Past;
use lockstep_daemon::host::founding::members::FirstMembers;

use super::super::world::{MachineId, note};
use super::{Machine, Site, name};

/// What the controllers of all machines have decided.
#[derive(Default)]
pub(super) struct Checks {
    /// The authority of the group that had the first leader.
    authority: Option<FirstMembers>,
    /// The data folder of each term's leader.
    leaders: BTreeMap<u64, u64>,
    entries: BTreeMap<u64, Bytes>,
    /// The latest members, with their index. None until the group has a leader.
    pub(super) members: Option<(u64, Members)>,
}

impl Checks {
    /// Whether each machine that has lost a place has a controller among the voters again.
    pub(super) fn is_replaced(&self, machines: &[Machine]) -> bool {
        let former = machines.iter().filter(|machine| machine.past == Past::Member);
        former.flat_map(|machine| &machine.data).all(|data| {
            self.members.as_ref().is_some_and(|(_, members)| members.voters.contains(&data.id))
        })
    }
}

impl Site {
    pub(super) fn check_leader(&mut self, machine: MachineId, term: u64) {
        let Some((data, process)) = self.controller(machine) else { return };
        let (authority, folder) = (data.authority.clone(), data.folder);
        let members = Members::clone(&process.group.members());
        self.checks.members.get_or_insert((BOOTSTRAP_INDEX, members));
        let node = name(machine);
        if *self.checks.authority.get_or_insert_with(|| authority.clone()) != authority {
            self.violate("F1 (one file, one cluster)", format!("{node} leads a second cluster"));
        }
        if *self.checks.leaders.entry(term).or_insert(folder) != folder {
            self.violate("F2 (one history)", format!("{node} is the second leader of term {term}"));
        }
    }

    pub(super) fn check_applied(&mut self, machine: MachineId, applied: &Apply) {
        match applied {
            Apply::Command(entry) => {
                let known =
                    self.checks.entries.entry(entry.index).or_insert_with(|| entry.data.clone());
                if *known != entry.data {
                    let what =
                        format!("{} applies another entry at {}", name(machine), entry.index);
                    self.violate("F2 (one history)", what);
                }
                self.summary.entries = self.checks.entries.len() as u64;
            }
            Apply::Members(changed) => self.check_members(changed.index, &changed.members),
            Apply::Restore(_) => {}
        }
    }

    fn check_members(&mut self, index: u64, members: &Members) {
        // During a replacement, the former controller is an outgoing voter.
        let staying = members.voters.union(&members.learners);
        let names: Vec<_> = staying.filter_map(|id| members.names.get(id)).collect();
        if BTreeSet::from_iter(&names).len() < names.len() {
            self.violate("F3 (no member twice)", format!("the members are {:?}", members.names));
        }
        if self.checks.members.as_ref().is_some_and(|(latest, _)| index > *latest) {
            let Members { voters, learners, .. } = members;
            note!(self, "from {index} on, the voters are {voters:?} and the learners {learners:?}");
            self.checks.members = Some((index, members.clone()));
        }
    }

    /// Adds each controller's place in the log to the trace.
    pub(super) fn note_positions(&mut self) {
        for machine in 0..self.listed {
            let position = self.controller(machine).map(|(_, process)| process.group.position());
            note!(self, "{}: {position:?}", name(machine));
        }
    }

    /// The first thing that is not well yet: each machine is a voter, follows a leader, and has all entries.
    pub(super) fn unsettled(&self) -> Option<String> {
        let last = self.checks.entries.last_key_value().map(|(index, _)| *index);
        (0..self.listed).find_map(|machine| {
            let node = name(machine);
            let Some((data, process)) = self.controller(machine) else {
                return Some(format!("{node} is not a member"));
            };
            let position = process.group.position();
            let voters = &position.members.voters;
            if !voters.contains(&data.id) || voters.len() != self.listed {
                return Some(format!(
                    "{node} is controller {}, and the voters are {voters:?}",
                    data.id
                ));
            }
            let is_in_step = position.role.leader.is_some()
                && last.is_some_and(|last| position.applied >= last)
                && process.peers.len() + 1 == self.listed;
            (!is_in_step).then(|| format!("{node} is not in step with the others"))
        })
    }
}
