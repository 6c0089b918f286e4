//! Finds free ports on loopback.

use std::net::{Ipv4Addr, TcpListener};
use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};

/// Below the system's range for outgoing connections, so that a free port stays free until it is
/// used.
const PORTS: Range<u16> = 12_000..32_000;

/// Free ports. Each is returned once during the life of this process; `None` if there are too few.
/// Processes begin at different offsets, so that concurrent ones do not collide.
pub fn free(count: usize) -> Option<Vec<u16>> {
    static GIVEN: AtomicU32 = AtomicU32::new(0);
    let width = u32::from(PORTS.end - PORTS.start);
    let first = std::process::id().wrapping_mul(257);
    let candidates = (0..width).map(|_| {
        let given = GIVEN.fetch_add(1, Ordering::Relaxed);
        // Less than the width, which is a port number.
        PORTS.start + (first.wrapping_add(given) % width) as u16
    });
    let is_free = |port: &u16| TcpListener::bind((Ipv4Addr::LOCALHOST, *port)).is_ok();
    let found: Vec<u16> = candidates.filter(is_free).take(count).collect();
    (found.len() == count).then_some(found)
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    #[test]
    fn no_port_is_given_away_twice_and_one_in_use_not_at_all() {
        let first = super::free(3).expect("ports are free");
        let used = TcpListener::bind(("127.0.0.1", first[0])).expect("the port is free");
        let second = super::free(20).expect("ports are free");
        let mut all = [first, second].concat();
        drop(used);
        all.sort_unstable();
        all.dedup();
        assert_eq!(all.len(), 23);
    }
}
