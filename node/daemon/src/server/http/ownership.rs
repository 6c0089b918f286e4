//! Refuses a configuration that deletes a protected service, or gives a service a second owner.
//!
//! The commands check the same before they ask. This holds for Pacemaker's tools and for other programs, too.

use axum::http::StatusCode;
use lockstep_engine::parse::Document;
use lockstep_model::edit::protection;
use lockstep_model::edit::twins::{new_twins, unique_parameters};
use lockstep_model::orders::AgentName;
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;

use super::error::ApiError;
use super::server::{problem, stopping};
use crate::host::agent::{Agents, Site};
use crate::server::driver::CoreHandle;

/// Returns the new configuration, unless it is refused.
pub(super) async fn check(
    core: &CoreHandle,
    new: Document,
    allows_twins: bool,
) -> Result<Document, ApiError> {
    let asked = core.ask(|view| (view.shared_cib(), view.config()));
    let ((present, config), runtime) = (asked.await.ok_or_else(stopping)?, Handle::current());
    let check = move || {
        let refused = |text, hint| problem(StatusCode::UNPROCESSABLE_ENTITY, text, hint).into();
        if let Some(why) = protection::objection(&present, &new) {
            return Err(refused(why, None));
        }
        if allows_twins {
            return Ok(new);
        }
        let unique = |agent: &AgentName| {
            let site = Site::of(&config, std::env::current_exe().unwrap_or_default());
            let ask = || runtime.block_on(Agents::new(site).metadata(agent)).ok();
            let described = (agent.class == "ocf").then(ask).flatten();
            unique_parameters(described.as_ref().map(|(_, metadata)| metadata))
        };
        // Twins that arrive together may have worked in another cluster.
        let twins = new_twins(Some(&present), &new, unique);
        let Some(twin) = twins.into_iter().find(|twin| twin.concerns_existing) else {
            return Ok(new);
        };
        Err(refused(
            twin.text,
            Some(
                "Nothing was changed. `lockstep` and `cibadmin` apply it with `--force`, and the API with `force=true`.",
            ),
        ))
    };
    spawn_blocking(check).await.map_err(|_| stopping())?
}
