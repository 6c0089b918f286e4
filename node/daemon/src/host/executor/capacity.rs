//! Measures how much work this machine can do at a time.
//!
//! The leader gives no node more work than that. So executors report the number of
//! processors there are and, after a while, how busy they are.

use std::num::NonZeroU32;

use lockstep_model::orders::Capacity;

use crate::host::settings::sysconfig::Sysconfig;

/// The file in which the kernel tells the machine's load.
const LOAD: &str = "/proc/loadavg";

/// The capacity of this machine. The load counts only once the machine had time to come to rest
/// after a start.
pub(super) fn of_this_machine(looks_at_load: bool) -> Capacity {
    let cores = std::thread::available_parallelism().map_or(1, |cores| cores.get());
    let load = looks_at_load.then(|| std::fs::read_to_string(LOAD).ok());
    Capacity {
        cores: u32::try_from(cores).unwrap_or(u32::MAX),
        load_percent: load.flatten().and_then(|text| load_percent(&text)),
    }
}

/// The limit for concurrent actions that an operator has set on this machine.
pub(super) fn action_limit() -> Option<NonZeroU32> {
    Sysconfig::of_pacemaker().action_limit()
}

/// The first number of `0.42 0.37 0.30 1/512 4711`, in hundredths.
fn load_percent(text: &str) -> Option<u32> {
    let (whole, rest) = text.split_once('.')?;
    let hundredths = rest.get(..2)?.parse::<u32>().ok()?;
    let whole = whole.parse::<u32>().ok()?;
    Some(whole.saturating_mul(100).saturating_add(hundredths))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_load_is_read_as_the_kernel_writes_it() {
        assert_eq!(load_percent("12.07 0.37 0.30 1/512 4711\n"), Some(1207));
        for odd in ["", "1", "1.", "1.2", "x.20 "] {
            assert_eq!(load_percent(odd), None, "{odd:?}");
        }
    }

    #[test]
    fn a_machine_has_processors_and_is_busy_later() {
        let capacity = of_this_machine(false);
        assert!(capacity.cores > 0 && capacity.load_percent.is_none());
        assert!(of_this_machine(true).load_percent.is_some());
    }
}
