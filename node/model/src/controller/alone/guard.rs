//! Decides until when the watchdog of a machine may be put off, if the cluster counts on it.
//!
//! If no device can fence a node, the other nodes wait until its watchdog must have reset it, and
//! then start its services elsewhere. So the reset has to happen in time whatever state the node is
//! in, even if it is isolated or hangs.
//!
//! A watchdog resets the machine when its timer, with timeout T, runs out. The timer is only reset
//! during a *term of trust*, which begins when the node asks for the committed state, and lasts
//! four fifths of T. The node gets a term if
//!
//! 1. a majority answered the leader after the node asked, so that everything committed before is known;
//! 2. the node's controller has applied all of that;
//! 3. according to that state, the node takes part and is not to be fenced ([`Cluster::is_trusted`]).
//!
//! Suppose that the cluster decides to fence the node. A term that would begin later is refused
//! because of 3. A term that began earlier ends within 4/5 T, and the machine is off at most T
//! after that: within 9/5 T of the decision. If the controller ends meanwhile, Linux resets the
//! timer once more when it closes the device, which makes 14/5 T. The node announces 3 T, and the
//! others wait at least that long after they have applied the decision. The remaining fifth
//! of T allows for clocks that run at different speeds. Clocks are never compared.
//!
//! A node that has to be fenced before its watchdog was armed, because it has just started, for example, arms it then. It
//! gets a single term, which begins before it tells the others, so that they wait long enough.
//!
//! An election has to fit into a term several times, or each would reset all machines: so there is a shortest timeout.
//! A term and the timer after it, 9/5 T, also outlast a network outage for which no node would count as lost.

use crate::cluster::Cluster;
use crate::cluster::command::{Command, Lifetime};
use crate::cluster::fencing::self_fencing::OFF_WITHIN;
use crate::controller::Controller;

#[cfg(test)]
mod tests;

/// Number of elections that fit into the minimum timeout. An election takes up to twice
/// `timers.election_ms`.
const ELECTIONS: u64 = 5;
/// Pause before another attempt to arm a watchdog, in milliseconds.
const AGAIN_MS: u64 = 60_000;
/// The unit of watchdog timeouts, in milliseconds.
const SECOND_MS: u64 = 1_000;

/// The minimum timeout of a watchdog whose controller starts an election after `election_ms` without a leader.
pub(in crate::controller) fn shortest_timeout_ms(election_ms: u64) -> u64 {
    election_ms.saturating_mul(ELECTIONS).div_ceil(SECOND_MS).saturating_mul(SECOND_MS)
}

impl Controller {
    /// Time after which a silent node counts as lost, in milliseconds.
    pub fn node_lost_ms(&self) -> u64 {
        self.settings.node_lost_ms
    }
}

/// The state machine for one machine's watchdog. It does not access the device.
#[derive(Debug)]
pub struct Guard {
    node: String,
    shortest_ms: u64,
    /// The timeout that the machine's settings ask for.
    configured_ms: Option<u64>,
    /// Time after which a silent node counts as lost.
    node_lost_ms: u64,
    armed: Option<Armed>,
    /// When to try again to arm it.
    pauses_until_ms: u64,
}

#[derive(Debug)]
struct Armed {
    timeout_ms: u64,
    /// The requested timeout, which the device may not support.
    wanted_ms: u64,
    /// Until when the timer may be reset.
    until_ms: u64,
}

/// What the caller has to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GuardAct {
    /// Arm the watchdog, if possible with this timeout, and answer with [`Guard::armed`] or
    /// [`Guard::not_armed`].
    Arm {
        /// The timeout in milliseconds; whole seconds.
        timeout_ms: u64,
    },
    /// Propose this command.
    Say(Box<Command>),
    /// Disarm the watchdog: the cluster no longer relies on it.
    Disarm,
}

impl Guard {
    /// For a node whose controller starts an election after `election_ms` without a leader.
    pub fn new(node: &str, election_ms: u64) -> Self {
        Self {
            node: node.to_owned(),
            shortest_ms: shortest_timeout_ms(election_ms),
            configured_ms: None,
            node_lost_ms: 0,
            armed: None,
            pauses_until_ms: 0,
        }
    }

    /// Uses this timeout, if there is one, instead of half of `fencing-watchdog-timeout`.
    #[must_use]
    pub fn with_timeout(mut self, timeout_ms: Option<u64>) -> Self {
        self.configured_ms = timeout_ms;
        self
    }

    pub(in crate::controller) fn node(&self) -> &str {
        &self.node
    }

    /// Sets the time after which a silent node counts as lost. A shorter outage resets no machine.
    pub fn set_node_lost_ms(&mut self, node_lost_ms: u64) {
        self.node_lost_ms = node_lost_ms;
    }

    /// The timeout for a cluster that waits at least `wait_ms` for a reset.
    fn wanted_ms(&self, wait_ms: u64) -> u64 {
        let asked_ms = self.configured_ms.unwrap_or(wait_ms / 2) / SECOND_MS * SECOND_MS;
        let for_outage_ms = self.node_lost_ms.saturating_mul(3).div_ceil(5 * SECOND_MS) * SECOND_MS;
        asked_ms.max(self.shortest_ms).max(for_outage_ms)
    }

    /// The node's controller has applied everything that was committed at `asked_ms`, when it asked
    /// a majority.
    pub fn in_touch(&mut self, cluster: &Cluster, asked_ms: u64) -> Option<GuardAct> {
        let is_trusted = cluster.is_trusted(&self.node);
        let is_online = cluster.nodes().get(&self.node).is_some_and(|record| record.online);
        if !is_online {
            return None;
        }
        let wanted_ms = cluster.counts_on_watchdogs().map(|wait_ms| self.wanted_ms(wait_ms));
        let said_ms = cluster.off_within_ms(&self.node);
        let Some(armed) = &mut self.armed else {
            return match (said_ms, wanted_ms) {
                // An earlier process of this controller did, and may have had another timeout.
                (Some(_), _) => is_trusted.then(|| self.say(None)),
                (None, Some(timeout_ms)) if asked_ms >= self.pauses_until_ms => {
                    Some(GuardAct::Arm { timeout_ms })
                }
                _ => None,
            };
        };
        let off_within_ms = armed.timeout_ms.saturating_mul(3);
        if !is_trusted {
            return said_ms.is_none().then(|| self.say(Some(off_within_ms)));
        }
        armed.until_ms = asked_ms.saturating_add(armed.timeout_ms / 5 * 4);
        match (said_ms, wanted_ms == Some(armed.wanted_ms)) {
            (None, true) => Some(self.say(Some(off_within_ms))),
            (Some(_), true) => None,
            (Some(_), false) => Some(self.say(None)),
            (None, false) => {
                self.armed = None;
                Some(GuardAct::Disarm)
            }
        }
    }

    /// The watchdog was armed as requested by [`GuardAct::Arm`], but with the device's own timeout.
    /// Returns whether that timeout is long enough.
    pub fn armed(&mut self, timeout_ms: u64, wanted_ms: u64, asked_ms: u64) -> bool {
        if timeout_ms < self.shortest_ms {
            self.not_armed(asked_ms);
            return false;
        }
        self.armed = Some(Armed {
            timeout_ms,
            wanted_ms,
            until_ms: asked_ms.saturating_add(timeout_ms / 5 * 4),
        });
        true
    }

    /// The watchdog could not be armed.
    pub fn not_armed(&mut self, asked_ms: u64) {
        self.pauses_until_ms = asked_ms.saturating_add(AGAIN_MS);
    }

    /// The node left the cluster in order. Returns whether to disarm the watchdog.
    pub fn left(&mut self) -> bool {
        self.armed.take().is_some()
    }

    /// Whether the cluster may rely on the watchdog.
    pub fn is_armed(&self) -> bool {
        self.armed.is_some()
    }

    /// Whether the timer may be reset now.
    pub fn lets_run(&self, now_ms: u64) -> bool {
        let armed = self.armed.as_ref();
        armed.is_none_or(|armed| now_ms < armed.until_ms)
    }

    fn say(&self, off_within_ms: Option<u64>) -> GuardAct {
        GuardAct::Say(Box::new(Command::SetAttribute {
            node: self.node.clone(),
            name: OFF_WITHIN.to_owned(),
            value: off_within_ms.map(|ms| ms.to_string()),
            lifetime: Lifetime::Transient,
        }))
    }
}
