//! Finds the monitors and timeouts that this machine's agents recommend.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use lockstep_model::completion;
use lockstep_model::orders::{Advice, AgentName, Operation};
use tokio::sync::OnceCell;
use tokio::time::timeout;

use super::Agents;
use super::reload::{Version, version};

/// Meta-data is not waited for longer, because the result of a probe waits, too.
const PATIENCE: Duration = Duration::from_secs(5);

/// The advice of each agent that has given some.
#[derive(Clone, Default)]
pub(super) struct Known(Arc<Mutex<BTreeMap<AgentName, Asked>>>);

/// An answer, with the version of the file that gives it.
type Asked = (Option<Version>, Arc<OnceCell<Advice>>);

impl Agents {
    /// Asks an agent until it has answered, and again when its file has changed. A stand-in has no advice.
    pub async fn advice(&self, agent: &AgentName) -> Option<Advice> {
        if self.is_played(agent) {
            return None;
        }
        let call = self.invocation(&Operation::alone(agent.clone(), "meta-data"));
        let present = call.ok().and_then(|call| version(&call.program));
        let known = {
            let mut all = self.advice.0.lock().unwrap_or_else(PoisonError::into_inner);
            let (asked, answer) = all.entry(agent.clone()).or_default();
            if *asked != present {
                (*asked, *answer) = (present, Arc::default());
            }
            Arc::clone(answer)
        };
        let ask = || async {
            let answer = self.metadata(agent).await;
            answer.map(|(_, metadata)| completion::advice(agent.clone(), &metadata))
        };
        timeout(PATIENCE, known.get_or_try_init(ask)).await.ok()?.ok().cloned()
    }
}
