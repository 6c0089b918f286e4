//! The CIB of the replicated state, with the time and the engine by which it is read and written.

pub(super) mod connections;
pub(super) mod histories;
pub(super) mod watchdogs;

use std::collections::BTreeSet;
use std::ops::Deref;
use std::sync::Arc;

use lockstep_engine::config::{Config, Roster, resolve};
use lockstep_engine::graph::GraphAction;
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::boolean;

use super::event::What;
use super::plan::action::expected_code;
use super::plan::policy::{ActionResult, Planned, Policy, guarded};
use super::plan::prospects::Prospects;
use super::status::{self, TransitionKey};
use crate::orders::{OrderKey, Outcome};

/// The engine's input, before its corrections. It reads as its document.
#[derive(Clone)]
pub(crate) struct Cib {
    pub(super) xml: Document,
    /// Whether there has been a configuration.
    pub(super) is_configured: bool,
    /// The cluster's time, in seconds since the epoch.
    pub(super) time: i64,
    /// The last part of each `transition-key`.
    pub(super) uuid: String,
    pub(super) policy: Arc<dyn Policy>,
}

impl Deref for Cib {
    type Target = Document;

    fn deref(&self) -> &Document {
        &self.xml
    }
}

impl Cib {
    pub(super) fn new(uuid: String, policy: Arc<dyn Policy>) -> Self {
        Self { xml: status::empty_cib(), is_configured: false, time: 0, uuid, policy }
    }

    /// The plan with this number that the engine would make, without any correction.
    pub(super) fn plan(&self, number: u64, now: Timestamp) -> Result<Planned, String> {
        self.policy.plan(&self.xml, number, now)
    }

    pub(super) fn prospects(&self, now: Timestamp) -> Prospects {
        self.policy.prospects(&self.xml, now)
    }

    pub(super) fn comes_to_rest(&self, now: Timestamp) -> bool {
        self.policy.comes_to_rest(&self.xml, now)
    }

    pub(super) fn migratable(&self) -> BTreeSet<String> {
        self.policy.migratable(&self.xml)
    }

    /// The configuration as the engine reads it now; `None` if it cannot.
    pub(super) fn resolve(&self) -> Option<(Config, Roster)> {
        guarded(|| resolve(&self.xml, Timestamp::utc(self.time)).ok()).flatten()
    }

    /// Writes an action's entry into the history of its node.
    pub(super) fn record(&mut self, action: &GraphAction, result: &ActionResult) {
        self.policy.record(&mut self.xml, action, result);
    }

    /// The `transition-key` for the result of an order of this cluster.
    pub(super) fn transition_key(&self, order: OrderKey, expected: i32) -> String {
        let cluster = &self.uuid;
        TransitionKey { order, expected, cluster }.to_string()
    }

    pub(super) fn configuration_changed(&mut self, news: &mut Vec<What>) {
        status::bump(&mut self.xml, "epoch");
        let root = self.root();
        self.xml.set_attr(root, "num_updates", "0");
        news.push(What::Configured { epoch: status::epoch(self).to_string() });
    }

    pub(crate) fn is_fencing_enabled(&self) -> bool {
        status::option(self, "fencing-enabled").and_then(boolean) != Some(false)
    }

    /// The entry for an agent's outcome.
    pub(super) fn reported_result(
        &self,
        node: &str,
        action: &GraphAction,
        order: OrderKey,
        outcome: &Outcome,
    ) -> ActionResult {
        let expected_rc = expected_code(action);
        ActionResult {
            rc: outcome.code.0,
            op_status: i32::from(outcome.status as u8),
            expected_rc,
            exit_reason: outcome.reason.clone(),
            transition_key: self.transition_key(order, expected_rc),
            last_rc_change: outcome.began_at,
            exec_ms: outcome.exec_ms,
            queue_ms: outcome.queue_ms,
            restart_for: outcome.restart_for.clone(),
            node: node.to_owned(),
        }
    }

    /// The result of an action that no agent has reported, as if it had just ended with the expected code.
    pub(super) fn assumed_success(&self, node: &str, order: OrderKey, rc: i32) -> ActionResult {
        ActionResult {
            rc,
            op_status: 0,
            expected_rc: rc,
            exit_reason: String::new(),
            transition_key: self.transition_key(order, rc),
            last_rc_change: self.time,
            exec_ms: 0,
            queue_ms: 0,
            restart_for: None,
            node: node.to_owned(),
        }
    }
}
