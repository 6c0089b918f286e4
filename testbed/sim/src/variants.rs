//! Less common kinds of clusters. A seed has one of them at most.

use lockstep_consensus::random::Random;
use serde::{Deserialize, Serialize};

use super::Simulation;
use super::faults::FAULTS;
use super::mode::{Faults, Fencing, Operator, Setup, Size};
use super::scenario::{Profile, Scenario};
use super::script::Choices;

/// Runs with each variant, per thousand of those that can have it.
const SHARE: u64 = 150;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Variant {
    /// The first worker is a remote node.
    Remote,
    /// Each of a machine's two power supplies has its own device. A fencing level needs both.
    Levels,
    /// Fencing is disabled. Only controllers fail, and machines that are really off.
    Unfenced,
    /// Machines reset themselves, except for workers. An operator confirms those.
    UnguardedWorkers,
    /// The last of the first voters is a witness.
    Witness,
    /// A copy of the first worker runs beside it.
    Twins,
}

impl Variant {
    /// Draws the variant of a seed, and adapts its scenario.
    pub(super) fn of(
        simulation: &Simulation,
        setup: Setup,
        scenario: &mut Scenario,
        choices: &mut Choices,
    ) -> Option<Self> {
        let mut random = Random::new(simulation.seed ^ 0x7a41_a275);
        let all = [
            Self::Remote,
            Self::Levels,
            Self::Unfenced,
            Self::UnguardedWorkers,
            Self::Witness,
            Self::Twins,
        ];
        let at = random.below(1_000) / SHARE;
        let variant = choices.feature("variant", all.get(at as usize).copied())?;
        let has_devices = setup.fencing == Fencing::Devices;
        let fits = match variant {
            _ if setup.size == Size::Huge => false,
            Self::Remote => has_devices && scenario.workers > 0,
            Self::Levels => has_devices,
            Self::Unfenced => {
                let Setup { size, faults, operator, .. } = setup;
                has_devices
                    && (size, faults, operator) == (Size::Odd, Faults::Random, Operator::Everyday)
            }
            Self::UnguardedWorkers => !has_devices && setup.faults != Faults::Harmless,
            Self::Witness => simulation.mode.is_mixed() && setup.size == Size::Odd,
            Self::Twins => {
                simulation.mode.is_mixed()
                    && (scenario.workers > 0 || !has_devices)
                    && scenario.profile == Profile::Mixed
                    && setup.faults != Faults::Harmless
            }
        };
        match fits.then_some(variant)? {
            Self::Unfenced => spare_running_machines(scenario),
            Self::UnguardedWorkers => {
                scenario.workers =
                    choices.setting("unguarded_workers", 1 + random.below(2) as usize)
            }
            Self::Twins => scenario.workers = scenario.workers.max(1),
            Self::Remote | Self::Levels | Self::Witness => {}
        }
        Some(variant)
    }
}

/// Without fencing, the operator accepts that a silent machine counts as off. So it has to be off.
pub(super) fn spare_running_machines(scenario: &mut Scenario) {
    let is_off = |at: usize| FAULTS[at].name.starts_with("a machine loses its power");
    scenario.faults.retain(|at| FAULTS[*at].spares_services || is_off(*at));
    scenario.agents = 0;
}
