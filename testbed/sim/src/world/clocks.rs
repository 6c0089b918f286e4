//! The clocks of machines, which run at different speeds and may show different dates.

use lockstep_base::moment::Moment;

use super::super::cib::EPOCH;
use super::{MachineId, World};

/// The clock of a machine.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct MachineClock {
    /// Parts in a million by which it is fast.
    pub(crate) drift_ppm: i64,
    /// Seconds by which its date is ahead.
    pub(crate) offset_s: i64,
}

impl World {
    /// The true length of a time that a machine's own clock measures.
    pub(crate) fn local(&self, machine: MachineId, time_us: u64) -> u64 {
        let drift = self.machines[machine].clock.drift_ppm;
        (time_us as i64 - time_us as i64 * drift / 1_000_000).max(1) as u64
    }

    /// A machine's own count of microseconds.
    pub(crate) fn monotonic_us(&self, machine: MachineId) -> u64 {
        let drift = self.machines[machine].clock.drift_ppm;
        (self.now as i64 + self.now as i64 * drift / 1_000_000).max(0) as u64
    }

    /// A machine's date, in seconds since the epoch.
    pub(crate) fn date(&self, machine: MachineId) -> i64 {
        self.true_date() + self.machines[machine].clock.offset_s
    }

    /// The date that a synchronised clock shows, whatever its own speed is.
    pub(crate) fn true_date(&self) -> i64 {
        EPOCH + (self.now / 1_000_000) as i64
    }

    /// The date that a machine's controller gives its entries.
    pub(crate) fn agreed_date(&self, machine: MachineId) -> i64 {
        self.agreed_moment(machine).at
    }

    /// The present time as a machine's controller takes it.
    pub(crate) fn agreed_moment(&self, machine: MachineId) -> Moment {
        let (own, controller) = (self.moment(machine), self.machines[machine].controller.as_ref());
        controller.map_or(own, |controller| controller.core.agreed(own))
    }

    /// The present time by a machine's clocks.
    pub(crate) fn moment(&self, machine: MachineId) -> Moment {
        let monotonic_ms = self.monotonic_us(machine) / 1_000;
        Moment { monotonic_ms, at: self.date(machine), utc_offset: 0 }
    }
}
