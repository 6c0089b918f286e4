//! Refuses a configuration that deletes a protected service, gives a service a second owner, or manages what the
//! cluster needs.
//!
//! The commands check the first two before they ask. This holds for Pacemaker's tools and for other programs, too.

use std::net::SocketAddr;

use axum::http::StatusCode;
use lockstep_engine::parse::Document;
use lockstep_model::edit::foundations::Foundations;
use lockstep_model::edit::protection;
use lockstep_model::edit::twins::{new_twins, unique_parameters};
use lockstep_model::orders::AgentName;
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;

use super::error::ApiError;
use super::server::{problem, stopping};
use crate::host::agent::{Agents, Site};
use crate::host::config::Config;
use crate::server::driver::CoreHandle;

const HOW_TO_FORCE: &str = "Nothing was changed. `lockstep`, `cibadmin` and `pcs resource` apply it with `--force`, and \
    the API with `force=true`.";

/// Returns the new configuration, unless it is refused.
pub(super) async fn check(
    core: &CoreHandle,
    new: Document,
    is_forced: bool,
) -> Result<Document, ApiError> {
    let asked = core.ask(|view| (view.shared_cib(), view.config()));
    let ((present, config), runtime) = (asked.await.ok_or_else(stopping)?, Handle::current());
    let foundations = foundations(core, &config);
    let check = move || {
        let refused = |text, hint| problem(StatusCode::UNPROCESSABLE_ENTITY, text, hint).into();
        if let Some(why) = protection::objection(&present, &new) {
            return Err(refused(why, None));
        }
        if is_forced {
            return Ok(new);
        }
        if let Some(why) = foundations.objection(&present, &new) {
            return Err(refused(why, Some(HOW_TO_FORCE)));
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
        Err(refused(twin.text, Some(HOW_TO_FORCE)))
    };
    spawn_blocking(check).await.map_err(|_| stopping())?
}

/// The other controllers are taken to have the same folders as this one.
fn foundations(core: &CoreHandle, config: &Config) -> Foundations {
    let links = core.link_states().into_iter().flat_map(|controller| controller.links);
    let addresses = links.filter_map(|link| link.address.parse::<SocketAddr>().ok());
    Foundations {
        addresses: addresses.map(|address| address.ip()).collect(),
        folders: vec![config.data_dir.clone(), "/etc/lockstep".into()],
    }
}
