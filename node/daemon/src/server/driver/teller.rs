//! Selects the events for which this controller sends alerts.
//!
//! A controller that starts or catches up sees past events again, for which alerts were already
//! sent. It only sends alerts for events after it has caught up with a leader.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use lockstep_base::clock::Clock;
use lockstep_consensus::runtime::{Handle, ProposeError};
use lockstep_consensus::types::Role;
use lockstep_model::cluster::event::Event;
use lockstep_model::controller::Controller;

use super::core::About;
use crate::host::alerts::{Agents, Notice, Teller, recipients};

/// Time without a leader after which a controller may have missed alerts of others.
const MISSED_MS: u64 = 10_000;
/// Pause between two attempts to find the log's last index at the start of this controller.
const AGAIN: Duration = Duration::from_millis(50);
/// Higher than any index: nothing is sent yet.
const NOTHING: u64 = u64::MAX;

/// Sends the alerts of this controller.
pub(super) struct Alerts {
    node: String,
    clock: Clock,
    group: Handle,
    agents: Agents,
    /// Other controllers send the alerts for events up to this index.
    told_upto: Arc<AtomicU64>,
    /// Since when there is no leader, by a monotonic clock.
    leaderless_since_ms: Option<u64>,
}

impl Alerts {
    pub(super) fn new(about: &About, group: &Handle) -> Self {
        let alerts = Self {
            node: about.me.node.clone(),
            clock: about.clock,
            group: group.clone(),
            agents: Agents::new(tokio::runtime::Handle::current(), about.clock),
            told_upto: Arc::new(AtomicU64::new(NOTHING)),
            leaderless_since_ms: None,
        };
        alerts.learn(&tokio::runtime::Handle::current());
        alerts
    }

    /// Whether there is a leader.
    pub(super) fn led(&mut self, is_led: bool, runtime: &tokio::runtime::Handle) {
        let now_ms = self.clock.monotonic_ms();
        if !is_led {
            self.leaderless_since_ms.get_or_insert(now_ms);
            return;
        }
        let since_ms = self.leaderless_since_ms.take();
        if since_ms.is_some_and(|since_ms| now_ms.saturating_sub(since_ms) >= MISSED_MS) {
            self.told_upto.store(NOTHING, Ordering::Relaxed);
            self.learn(runtime);
        }
    }

    /// Determines which events are old.
    fn learn(&self, runtime: &tokio::runtime::Handle) {
        let (group, told_upto) = (self.group.clone(), Arc::clone(&self.told_upto));
        runtime.spawn(async move {
            loop {
                match group.read_index().await {
                    Ok(upto) => return told_upto.store(upto, Ordering::Relaxed),
                    Err(ProposeError::Stopped) => return,
                    Err(_) => tokio::time::sleep(AGAIN).await,
                }
            }
        });
    }

    /// Sends an alert for an event, if this controller is responsible and a recipient selected it.
    pub(super) fn tell(&mut self, event: &Event, controller: &Controller) {
        if event.index <= self.told_upto.load(Ordering::Relaxed) {
            return;
        }
        let recipients = recipients(controller.cluster().cib());
        if recipients.is_empty() {
            return;
        }
        let status = self.group.status();
        let names = &status.members.names;
        let leader = status.leader.and_then(|leader| names.get(&leader));
        let teller = Teller {
            node: &self.node,
            leads: status.role == Role::Leader,
            leader: leader.map_or("?", String::as_str),
            has_controller: &|node| names.values().any(|name| name == node),
        };
        if let Some(notice) = Notice::of(event, controller.cluster(), teller) {
            self.agents.tell(&notice, &recipients);
        }
    }
}
