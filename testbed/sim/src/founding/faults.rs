//! Faults during the founding, and the operator who adds machines to the file.

use lockstep_daemon::host::founding::admission::{Past, check_growth};

use super::super::bugs::Bug;
use super::super::world::{MachineId, note};
use super::{Event, MACHINES, Site, members_of_file, name};

/// Longest time between two faults, in microseconds.
const FAULT_US: u64 = 2_500_000;
/// Longest duration of a fault, in microseconds.
const LASTS_US: u64 = 10_000_000;

impl Site {
    /// Starts one fault, and schedules the next one.
    pub(super) fn strike(&mut self) {
        if self.now >= self.heals_at {
            return;
        }
        let wait = self.random.below(FAULT_US);
        self.after(wait, Event::Fault);
        self.summary.faults += 1;
        let machine = self.random.below(self.listed as u64) as MachineId;
        match self.random.below(10) {
            0..2 => self.cut_power(machine),
            2..5 => self.split(),
            5..7 => self.lose_data(machine),
            _ => self.add_machine(machine),
        }
    }

    fn cut_power(&mut self, machine: MachineId) {
        if !std::mem::take(&mut self.machines[machine].is_on) {
            return;
        }
        note!(self, "{} loses its power", name(machine));
        self.end_process(machine);
        if let Some(data) = &mut self.machines[machine].data {
            data.log.lose_power(&mut self.random);
        }
        let wait = self.random.below(LASTS_US);
        self.after(wait, Event::PowerOn(machine));
    }

    /// Splits the network in two. Sometimes one machine reaches both sides.
    fn split(&mut self) {
        let sides: Vec<bool> = (0..MACHINES).map(|_| self.random.per_mille(500)).collect();
        let bridge = self.random.below(2 * MACHINES as u64) as MachineId;
        let pairs = (0..MACHINES).flat_map(|one| (one..MACHINES).map(move |other| (one, other)));
        let is_cut = |(one, other): &(MachineId, MachineId)| {
            sides[*one] != sides[*other] && ![*one, *other].contains(&bridge)
        };
        self.cut = pairs.filter(is_cut).collect();
        let side: Vec<_> = (0..self.listed).filter(|machine| sides[*machine]).map(name).collect();
        note!(self, "the network splits off {side:?}, bridged by {}", name(bridge));
        let wait = self.random.below(LASTS_US);
        self.after(wait, Event::MendNetwork);
    }

    /// Deletes the data folder of a machine, if the cluster can recover from that without an operator.
    fn lose_data(&mut self, machine: MachineId) {
        if self.machines[machine].data.is_some() && self.can_spare(machine) {
            self.give_up_place(machine, "loses its data");
        }
    }

    /// Whether a majority remains without a machine's data. The simulator has no fencing, by which half of a group could
    /// take over; a pair only recovers if its machines have never met.
    fn can_spare(&self, machine: MachineId) -> bool {
        let listed = &self.machines[..self.listed];
        let is_recovering =
            listed.iter().any(|machine| machine.past == Past::Member && machine.data.is_none());
        let have_met =
            listed.iter().flat_map(|machine| &machine.data).any(|data| !data.folders.is_empty());
        let is_new_pair = self.listed == 2 && !have_met && self.checks.members.is_none();
        let can_spare = self.checks.members.as_ref().map_or(self.listed > 2, |(_, members)| {
            let is_voter = members.voters.iter().any(|id| members.names[id] == name(machine));
            !members.is_joint() && (!is_voter || members.voters.len() > 2)
        });
        !is_recovering && self.checks.is_replaced(listed) && (is_new_pair || can_spare)
    }

    /// `pcs cluster node add` on a machine. Machines that it does not reach may keep their file.
    fn add_machine(&mut self, on: MachineId) {
        let Some((data, process)) = self.controller(on).filter(|_| self.listed < MACHINES) else {
            return;
        };
        let members = process.group.members();
        let is_running = |node: &str| {
            let namesake = members.names.iter().find(|(_, name)| *name == node);
            let counts_absent = self.bug == Some(Bug::CountAbsentMembers);
            namesake.is_some_and(|(id, _)| {
                counts_absent || *id == data.id || process.peers.contains_key(id)
            })
        };
        if check_growth(&members_of_file(self.listed + 1), is_running).is_err() {
            return;
        }
        let added = self.listed;
        self.listed += 1;
        self.summary.operations += 1;
        note!(self, "{} is added to corosync.conf", name(added));
        for machine in 0..self.listed {
            if machine == added || self.reaches(on, machine) {
                self.machines[machine].listed = self.listed;
            }
        }
        self.start_sometime(added);
    }

    /// Ends all faults, copies the latest file to all machines, and starts them.
    pub(super) fn heal(&mut self) {
        note!(self, "ALL FAULTS END");
        self.cut.clear();
        for machine in 0..self.listed {
            self.machines[machine].listed = self.listed;
            self.power_on(machine);
        }
        self.after(0, Event::Look);
    }
}
