//! Finds a node whose packets are lost at random. Its connections would break sooner or later, but it is better emptied
//! while they still work.

use lockstep_base::moment::Moment;

use super::is_within;

/// A node is lossy after this many lost packets, in this many measurements, within this many milliseconds. One short
/// outage is not enough.
const PACKETS: u32 = 8;
const MEASUREMENTS: usize = 3;
const WITHIN_MS: u64 = 8_000;
/// A measurement only counts if one in this many packets was lost. A busy connection loses some on any network.
const ONE_IN: u32 = 10;

/// The latest measurements with losses, the oldest first.
#[derive(Debug, Default)]
pub(super) struct Losses(Vec<Loss>);

#[derive(Debug)]
struct Loss {
    node: String,
    packets: u32,
    at_ms: u64,
}

impl Losses {
    /// Adds a measurement. Returns whether the node is lossy now. If others lose half as much, the cause may be this
    /// machine or the network.
    pub(super) fn add(&mut self, node: &str, sent: u32, lost: u32, now: Moment) -> bool {
        self.0.retain(|loss| is_within(WITHIN_MS, loss.at_ms, now));
        if lost.saturating_mul(ONE_IN) < sent {
            return false;
        }
        self.0.push(Loss { node: node.to_owned(), packets: lost, at_ms: now.monotonic_ms });
        let (own, others): (Vec<&Loss>, Vec<&Loss>) = self.0.iter().partition(|it| it.node == node);
        let sum = |losses: &[&Loss]| losses.iter().map(|it| u64::from(it.packets)).sum::<u64>();
        own.len() >= MEASUREMENTS && sum(&own) >= PACKETS.into() && sum(&own) > 2 * sum(&others)
    }
}
