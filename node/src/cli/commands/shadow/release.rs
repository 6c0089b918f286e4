//! The decisions of a running Lockstep cluster, which may have another release than this program.

use std::fmt;

use lockstep_daemon::analysis::decisions::{Difference, decide};
use lockstep_daemon::api::client::Client;
use lockstep_daemon::api::types::SavedPlanText;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::time::Timestamp;

use super::{Compared, Incumbent};
use crate::cli::shared::failure::Failure;

pub(super) struct Release {
    client: Client,
    /// Number of the latest plan that was returned.
    latest: u64,
}

pub(super) struct SavedPlan(SavedPlanText);

impl fmt::Display for SavedPlan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "plan {}", self.0.transition)
    }
}

impl Release {
    pub(super) fn new(client: Client) -> Self {
        Self { client, latest: 0 }
    }
}

impl Incumbent for Release {
    const NAME: &'static str = "the running release";
    type Input = SavedPlan;

    async fn new_inputs(&mut self) -> Result<Vec<SavedPlan>, Failure> {
        let mut plans = self.client.brief_history().await?;
        plans.retain(|plan| plan.transition > self.latest && !plan.input_lost);
        self.latest = plans.last().map_or(self.latest, |plan| plan.transition);
        Ok(plans.into_iter().map(SavedPlan).collect())
    }

    async fn compare(&self, SavedPlan(plan): &SavedPlan) -> Result<Compared, String> {
        let cib =
            self.client.plan_input(plan.transition).await.map_err(|error| error.to_string())?;
        let cib = Document::parse(cib.as_bytes(), &Limits::default())
            .map_err(|error| error.to_string())?;
        let theirs =
            self.client.plan_graph(plan.transition).await.map_err(|error| error.to_string())?;
        let ours = decide(&cib, Timestamp { seconds: plan.now, offset: plan.utc_offset })?;
        Ok(Compared {
            difference: Difference::between(&theirs.actions, &ours),
            has_actions: theirs.actions.iter().any(|action| !action.is_point),
            took: None,
        })
    }
}
