//! Refuses a change whose preview has a fencing, as the commands do.

use std::sync::Arc;

use axum::extract::Query;
use axum::extract::rejection::QueryRejection;
use axum::http::request::Parts;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::patch;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::attributes::TERMINATE;
use lockstep_model::cluster::command::{Command, Lifetime};
use lockstep_model::cluster::sandbox;
use lockstep_model::policy::Engine;
use serde::Deserialize;
use tokio::task::spawn_blocking;
use utoipa::IntoParams;

use crate::analysis::drill::{preview, try_configuration};
use crate::api::types::REVIEWED;
use crate::server::driver::CoreHandle;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct Force {
    /// Makes the change even if it causes a fencing.
    #[serde(default)]
    force: bool,
}

/// Whether the sender of a request accepts the fencings that it causes.
pub(super) fn accepts_fencings(request: &Parts) -> Result<bool, QueryRejection> {
    let query = Query::<Force>::try_from_uri(&request.uri)?;
    Ok(query.force || request.headers.contains_key(REVIEWED))
}

/// The nodes that would only be fenced because of a command. Without a preview, there are none.
pub(super) async fn caused_fencings(core: &CoreHandle, command: &Command) -> Vec<String> {
    let predict = async {
        let command = is_reviewed(command).then(|| command.clone())?;
        let (before, now) = core.ask(|view| (view.shared_cib(), view.time())).await?;
        let conditions = core.preview_conditions().await?;
        let play = move || {
            preview([&before, &changed(&before, command, now)?], None, now, &conditions).ok()
        };
        spawn_blocking(play).await.ok()?
    };
    predict.await.map(|preview| preview.caused_fencings).unwrap_or_default()
}

/// Whether a fencing would be a side effect of a command, and not its purpose.
fn is_reviewed(command: &Command) -> bool {
    match command {
        // Programs set transient attributes all the time, and must not wait for the engine.
        Command::SetAttribute { name, lifetime, .. } => {
            *lifetime == Lifetime::Permanent && name != TERMINATE
        }
        Command::ReplaceConfig { .. }
        | Command::PatchConfig { .. }
        | Command::Disable { .. }
        | Command::Cleanup { .. }
        | Command::Ticket { .. } => true,
        _ => false,
    }
}

/// The CIB after a command; `None` if the cluster would refuse that command.
fn changed(before: &Document, command: Command, now: Timestamp) -> Option<Document> {
    let parse = |bytes: &[u8]| Document::parse(bytes, &Limits::default()).ok();
    let mut cib = before.clone();
    match command {
        Command::ReplaceConfig { cib: new, .. } => try_configuration(before, &parse(&new)?).ok(),
        Command::PatchConfig { patch, .. } => {
            patch::apply(&mut cib, &parse(&patch)?).ok()?;
            try_configuration(before, &cib).ok()
        }
        _ => {
            sandbox::carry_out(&mut cib, command, now.seconds, Arc::new(Engine)).ok()?;
            Some(cib)
        }
    }
}
