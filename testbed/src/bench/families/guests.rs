//! Virtual machines as in their guide: each one prefers the hosts on which a clone runs.

use super::cib::{Cib, DUMMY, MACHINE, Role};

/// Processors and memory of the guests, in turn.
const SIZES: [(usize, usize); 3] = [(1, 2), (2, 8), (4, 16)];

pub(super) fn make(guests: usize) -> String {
    let (mut cib, hosts) = Cib::growing_with(guests);
    cib.option("placement-strategy", "fit");
    for host in 0..hosts {
        cib.capacity(host, &[("cpu", 48), ("hv_memory", 192)]);
    }
    cib.clone_everywhere("hypervisor", DUMMY);
    for number in 0..guests {
        let id = format!("guest{number}");
        let (cpu, memory) = SIZES[number % SIZES.len()];
        let (runs, needs) =
            ([(number % hosts, Role::Started)], [("cpu", cpu), ("hv_memory", memory)]);
        let primitive = cib.needy_primitive(&id, MACHINE, &runs, &needs);
        cib.resources(&primitive);
        cib.colocation(&id, "hypervisor-clone", "50", "");
        if number % 10 == 1 {
            cib.colocation(&id, &format!("guest{}", number - 1), "-INFINITY", "");
        }
    }
    cib.write(true)
}
