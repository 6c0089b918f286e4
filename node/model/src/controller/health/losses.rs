//! Finds a node whose packets are lost at random. Its connections would break sooner or later, but it is better emptied
//! while they still work.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_base::moment::Moment;

use super::{BREAKS_WITHIN_MS, MAX_NAMED, is_within};

/// A node is lossy after this many lost packets, in this many measurements, within this many milliseconds. One short
/// outage is not enough.
const PACKETS: u64 = 6;
const MEASUREMENTS: usize = 3;
const WITHIN_MS: u64 = 8_000;
/// Losses are widespread if most nodes have this many within that time.
const SOME_PACKETS: u64 = 3;
/// A measurement only counts if one in this many packets was lost. A busy connection loses some on any network.
const ONE_IN: u32 = 10;
/// Time for which a node then counts as lossy, in milliseconds. Other controllers find it out at other times.
const LOSSY_FOR_MS: u64 = 15_000;

#[derive(Debug, Default)]
pub(super) struct Losses {
    /// The latest measurements with losses.
    latest: Vec<Loss>,
    /// When each node was last found lossy.
    found_ms: BTreeMap<String, u64>,
    /// The nodes with losses when that last concerned most of them, and that time.
    widespread: (BTreeSet<String>, u64),
    /// Since when they have been widespread without a break.
    widespread_since_ms: Option<u64>,
}

#[derive(Debug)]
struct Loss {
    node: String,
    packets: u32,
    at_ms: u64,
}

impl Losses {
    /// Adds a measurement about one of this many nodes. If the others lose half as much, the cause may be this machine or
    /// the network. The worst of them are not compared, as long as they and this node are a minority of the cluster.
    pub(super) fn add(&mut self, node: String, sent: u32, lost: u32, nodes: usize, now: Moment) {
        if lost.saturating_mul(ONE_IN) < sent {
            return;
        }
        self.latest.retain(|loss| is_within(WITHIN_MS, loss.at_ms, now));
        self.found_ms.retain(|_, at_ms| is_within(LOSSY_FOR_MS, *at_ms, now));
        self.latest.push(Loss { node: node.clone(), packets: lost, at_ms: now.monotonic_ms });
        let mut packets: BTreeMap<&String, u64> = BTreeMap::new();
        for loss in &self.latest {
            *packets.entry(&loss.node).or_default() += u64::from(loss.packets);
        }
        let own = packets[&node];
        let others = packets.iter().filter(|(other, _)| ***other != node);
        let mut others = Vec::from_iter(others.map(|(_, lost)| *lost));
        others.sort_unstable();
        let usual: u64 = others.iter().rev().skip((nodes / 2).saturating_sub(1)).sum();
        packets.retain(|_, lost| *lost >= SOME_PACKETS);
        if packets.len() > 1 && packets.len() * 2 > nodes {
            let goes_on = is_within(WITHIN_MS, self.widespread.1, now);
            self.widespread_since_ms =
                self.widespread_since_ms.filter(|_| goes_on).or(Some(now.monotonic_ms));
            self.widespread =
                (packets.into_keys().take(MAX_NAMED).cloned().collect(), now.monotonic_ms);
        }
        let measurements = self.latest.iter().filter(|loss| loss.node == node).count();
        if measurements >= MEASUREMENTS && own >= PACKETS && own > 2 * usual {
            self.found_ms.insert(node, now.monotonic_ms);
        }
    }

    /// Counts the own node as lossy if losses have just been widespread for longer than one outage shows. Only the sender
    /// notices a loss, so no other controller can report that this machine's packets do not leave.
    pub(super) fn suspect_own(&mut self, node: &str, now: Moment) {
        let is_lasting =
            self.widespread_since_ms.is_some_and(|since_ms| !is_within(WITHIN_MS, since_ms, now));
        if is_lasting && self.widespread.1 == now.monotonic_ms {
            self.found_ms.insert(node.to_owned(), now.monotonic_ms);
        }
    }

    /// Widespread losses are remembered for as long as the breaks that they cause.
    pub(super) fn all_lossy(&self, now: Moment) -> BTreeSet<String> {
        let (nodes, at_ms) = &self.widespread;
        if is_within(BREAKS_WITHIN_MS, *at_ms, now) { nodes.clone() } else { BTreeSet::new() }
    }

    pub(super) fn forget(&mut self, node: &str) {
        self.latest.retain(|loss| loss.node != node);
        self.found_ms.remove(node);
    }

    pub(super) fn lossy(&self, now: Moment) -> BTreeSet<String> {
        let recent =
            self.found_ms.iter().filter(|(_, at_ms)| is_within(LOSSY_FOR_MS, **at_ms, now));
        recent.map(|(node, _)| node.clone()).take(MAX_NAMED).collect()
    }
}
