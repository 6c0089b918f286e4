//! Asks fence devices whether a silent machine is off.
//!
//! The controller calls their agents itself. The question changes nothing, so it needs neither a plan nor a journal.

use std::sync::Arc;
use std::time::Duration;

use lockstep_model::controller::{Input, PowerQuery};
use tokio::sync::{Semaphore, mpsc};

use super::handle::Message;
use crate::host::agent::{Agents, Site};
use crate::host::config::Config;

/// Upper bound on the machines that are asked about at once. A broken switch silences hundreds.
const MAX_QUERIES: usize = 4;

#[derive(Clone)]
pub(super) struct PowerMeter {
    agents: Agents,
    room: Arc<Semaphore>,
}

impl PowerMeter {
    pub(super) fn new(config: &Config) -> std::io::Result<Self> {
        let agents = Agents::new(Site::of(config, std::env::current_exe()?));
        Ok(Self { agents, room: Arc::new(Semaphore::new(MAX_QUERIES)) })
    }

    /// Asks the devices, and sends the answer to the core.
    pub(super) async fn ask(self, query: PowerQuery, core: mpsc::WeakSender<Message>) {
        let deadline = tokio::time::Instant::now() + Duration::from_millis(query.within_ms);
        let _turn = self.room.acquire().await;
        let node = &query.node;
        tracing::info!(node, "silent: asking its fence device whether it is off");
        let is_off = self.agents.is_machine_off(&query, deadline).await;
        if is_off {
            tracing::warn!(node, "its fence device says that it is off");
        } else {
            tracing::info!(node, "not known to be off: the timers apply");
        }
        if let Some(core) = core.upgrade() {
            let _ = core.send(Message::Input(Input::Power { query, is_off })).await;
        }
    }
}
