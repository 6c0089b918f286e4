//! The steps that break an agent, and make the cluster call it.

use lockstep_consensus::random::Random;
use lockstep_model::cluster::command::{Cleanup, Command};
use serde::{Deserialize, Serialize};

use super::super::cib::Resource;
use super::super::world::{MachineId, World, note};
use super::defects::{Calls, Defect};

/// Defects that strike all machines, per thousand. The others strike one.
const EVERYWHERE: u64 = 250;

/// Something that happens to the resource of a defect.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Step {
    pub(super) defect: usize,
    change: Change,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Change {
    AgentBreaks,
    ServiceDies,
    MachineLosesPower,
    Move,
    DisableOrEnable,
    Refresh,
    /// A restart, or a reload.
    NewParameter,
    /// Another agent that exists, or back to the first one.
    SwapAgent,
    /// An agent that does not exist, or back to the right one.
    MisspellOrCorrect,
}

/// The sequences that can follow any defect.
const SEQUENCES: &[&[Change]] = {
    use Change::*;
    &[
        &[ServiceDies],
        &[MachineLosesPower],
        &[Move],
        &[DisableOrEnable, DisableOrEnable],
        &[Refresh],
        &[NewParameter],
        &[SwapAgent, SwapAgent],
        &[MisspellOrCorrect, MisspellOrCorrect],
    ]
};

impl Step {
    /// The agent breaks, the cluster gets a reason to call it, and something else happens.
    pub(super) fn draw_all(random: &mut Random, at: usize, defect: &Defect) -> Vec<Self> {
        let reason: &[Change] = match defect.calls {
            Calls::Monitor | Calls::All => &[],
            Calls::Probe => &[Change::Refresh],
            Calls::Reload => &[Change::NewParameter],
            Calls::MigrateTo | Calls::MigrateFrom => &[Change::Move],
            _ if random.per_mille(500) => &[Change::ServiceDies],
            _ => &[Change::DisableOrEnable, Change::DisableOrEnable],
        };
        let more =
            random.pick(SEQUENCES).copied().filter(|_| random.per_mille(700)).unwrap_or_default();
        let changes = [&[Change::AgentBreaks], reason, more].concat();
        changes.into_iter().map(|change| Self { defect: at, change }).collect()
    }
}

impl World {
    pub(super) fn take_step(&mut self, Step { defect: at, change }: Step) {
        let Some(stage) = &mut self.broken_agents else { return };
        let (mut random, defect) = (stage.random.fork(), stage.defects[at].clone());
        let count = self.machines.len();
        let any = random.below(count as u64) as MachineId;
        let place = self.best_place(&defect.primitive);
        let machine = place.as_ref().map_or(any, |(machine, _)| *machine);
        let next = (machine + 1) % count;
        note!(self, "BROKEN AGENTS: {change:?}, {} on n{}", defect.primitive, machine + 1);
        match change {
            Change::AgentBreaks => {
                let is_everywhere =
                    self.choices.setting("defect_everywhere", random.per_mille(EVERYWHERE));
                let broken = if defect.calls == Calls::MigrateFrom { next } else { machine };
                let Some(stage) = &mut self.broken_agents else { return };
                stage.defects[at]
                    .machines
                    .extend((0..count).filter(|one| is_everywhere || *one == broken));
                note!(self, "{:?}", stage.defects[at]);
            }
            Change::ServiceDies => {
                if let Some((machine, service)) = place {
                    self.deactivate(machine, &service, "died");
                }
            }
            Change::MachineLosesPower => self.lose_power(machine, false),
            Change::Refresh => {
                let what = Cleanup {
                    resource: Some(defect.primitive),
                    everything: true,
                    ..Cleanup::default()
                };
                self.submit_soon(Command::Cleanup { what });
            }
            Change::Move => {
                self.configuration
                    .preferences
                    .insert(defect.resource, (self.machines[next].name.clone(), 5_000));
                self.replace_configuration();
            }
            Change::DisableOrEnable => {
                self.edit_resource(&defect, |resource| resource.stopped ^= true)
            }
            Change::NewParameter => self.edit_resource(&defect, Resource::change_parameter),
            Change::SwapAgent => self.edit_resource(&defect, Resource::swap_agent),
            Change::MisspellOrCorrect => {
                self.edit_resource(&defect, |resource| resource.is_misspelt ^= true)
            }
        }
    }

    fn edit_resource(&mut self, defect: &Defect, edit: impl FnMut(&mut Resource)) {
        let resources = self.configuration.resources.iter_mut();
        resources.filter(|resource| resource.id == defect.resource).for_each(edit);
        self.replace_configuration();
    }

    /// The machine on which a primitive has its highest role, and the name of that service.
    fn best_place(&self, primitive: &str) -> Option<(MachineId, String)> {
        let all = self
            .machines
            .iter()
            .enumerate()
            .flat_map(|(at, machine)| machine.services.iter().map(move |one| (at, one)));
        let own = all.filter(|(_, (name, _))| name.split(':').next() == Some(primitive));
        own.max_by_key(|(_, (_, role))| **role).map(|(at, (name, _))| (at, name.clone()))
    }
}
