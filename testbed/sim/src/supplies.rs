//! Machines with two power supplies.
//!
//! In some runs each has two supplies of power, and a plug for each. A fence device switches the plugs
//! that its agent reads of; a machine that has one left runs on.

use lockstep_consensus::random::Random;
use lockstep_daemon::host::agent::standard_input;
use lockstep_model::orders::Operation;

use super::bugs::Bug;
use super::world::{MachineId, World};

/// Runs in which machines have two supplies, per thousand.
const DOUBLE: u64 = 250;

/// Whether machines have two supplies, as the seed says; by dice of its own, so that other runs are what
/// they would be anyway.
pub(super) fn are_double(seed: u64) -> bool {
    Random::new(seed ^ 0x0002_9106).per_mille(DOUBLE)
}

/// `pcmk_host_map` for these machines.
pub(super) fn map<'n>(machines: impl Iterator<Item = &'n str>) -> String {
    let plugs = machines.map(|name| format!("{name}:{name}a,{name}b"));
    plugs.collect::<Vec<_>>().join(";")
}

/// The machine that a fence device switches.
pub(super) struct Switched {
    pub(super) machine: MachineId,
    /// Whether these are all plugs that feed the machine.
    pub(super) entirely: bool,
}

impl World {
    /// The machine that a fence device switches for an operation; `None` if it has no such plug.
    pub(super) fn switched(&self, operation: &Operation) -> Option<Switched> {
        let input = standard_input(operation, "off", None);
        let plugs = input.lines().find_map(|line| line.strip_prefix("plug="))?;
        let mut plugs: Vec<&str> = plugs.split(',').collect();
        if self.bug == Some(Bug::FirstPlug) {
            plugs.truncate(1);
        }
        if !self.configuration.double_supplies {
            let machine = self.machine_of(plugs.first()?)?;
            let entirely = true;
            return Some(Switched { machine, entirely });
        }
        let machine = self.machine_of(plugs.first()?.trim_end_matches(['a', 'b']))?;
        let name = &self.machines[machine].name;
        let entirely =
            ["a", "b"].iter().all(|supply| plugs.contains(&format!("{name}{supply}").as_str()));
        Some(Switched { machine, entirely })
    }
}
