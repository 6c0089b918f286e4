//! Checks that a controller that came back follows the leader.

use super::super::excuses::Excuse;
use super::super::world::{MachineId, Phase, World};

/// Time in which a running controller must hear of a leader when nothing stands between them.
const LET_IN_US: u64 = 1_500_000;

impl World {
    /// Once the faults are over, a controller that runs for long enough beside a leader follows it.
    pub(super) fn check_returned(&mut self) {
        let Phase::Healed { until } = self.phase else {
            return;
        };
        let healed = until - self.scenario.settle_us;
        let Some(leader) = self.leader() else {
            return;
        };
        let role = |machine: usize| {
            let controller = self.machines[machine].controller.as_ref()?;
            Some((controller.role, controller.leader_since))
        };
        let Some((leads, led_since)) = role(leader) else {
            return;
        };
        let outside = self.members().into_iter().find_map(|machine| {
            let (role, since) = role(machine)?;
            let provable = self.provable_since(machine, leader);
            self.checks
                .excuses
                .grant(Excuse::LogUnproved, provable.is_none() && role.leader != leads.leader);
            let both = since.max(led_since).max(healed).max(provable?);
            (role.leader != leads.leader && self.now > both + LET_IN_US).then_some((machine, both))
        });
        if let Some((machine, since)) = outside {
            let what = format!(
                "controller {} hears nothing of {}, which leads, for {} ms",
                machine + 1,
                leader + 1,
                (self.now - since) / 1_000
            );
            self.violate("8 (who returns is let in)", what);
        }
    }

    /// Since when a controller can follow. One that has lost its log needs a majority of the other voters behind the leader.
    fn provable_since(&self, machine: MachineId, leader: MachineId) -> Option<u64> {
        let controller = |machine: MachineId| self.machines[machine].controller.as_ref();
        if !controller(machine)?.group.is_recovering() {
            return Some(0);
        }
        let leader = controller(leader)?;
        let voters = &leader.group.members().voters;
        let others = voters.iter().filter_map(|id| controller(*id as MachineId - 1));
        let sound =
            others.filter(|it| !it.group.is_recovering() && it.role.leader == leader.role.leader);
        let mut since = Vec::from_iter(sound.map(|it| it.leader_since));
        since.sort_unstable();
        since.get(voters.len() / 2).copied()
    }
}
