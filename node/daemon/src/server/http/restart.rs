//! Begins, follows and cancels a rolling restart.

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Extension, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use lockstep_model::cluster::command::{Command, RolloutJob, RolloutStep};
use lockstep_model::cluster::{Cluster, status};

use super::change::{apply, check, read};
use super::error::Handled;
use super::guard::Guarded;
use super::server::{problem, stopping};
use super::unknown::Unknown;
use crate::analysis::drill::reserve::DrillPolicy;
use crate::analysis::rollout::Next;
use crate::api::types::{AppliedAnswer, RestartProgress, RestartRequest};
use crate::server::driver::CoreHandle;

/// Restart all machines, one after the other
///
/// A rolling restart that has stopped goes on. The answer comes when the request is in the log.
#[utoipa::path(post, path = "/v1/restart", request_body = RestartRequest, responses((status = 200, body = AppliedAnswer)))]
pub(super) async fn request_restart(
    guarded: Guarded,
    Extension(unknown): Extension<Unknown>,
    body: Bytes,
) -> Handled {
    let request: RestartRequest = read(&body)?;
    check(&[], request.hook.as_deref())?;
    unknown.refuse()?;
    match guarded.core.ask(|view| command(request, view.cluster())).await {
        Some(Ok(Some(command))) => apply(&guarded, command).await,
        Some(Ok(None)) => Ok(Json(AppliedAnswer { index: 0, events: Vec::new() }).into_response()),
        Some(Err(why)) => Err(problem(StatusCode::CONFLICT, why, None).into()),
        None => Err(stopping().into()),
    }
}

/// `None` if the same restart is under way.
fn command(request: RestartRequest, cluster: &Cluster) -> Result<Option<Command>, String> {
    request.check()?;
    let RestartRequest { reboot, hook, cancel } = request;
    let (rollout, cib) = (cluster.rollout(), cluster.cib());
    let version = rollout.version;
    if cancel {
        return Ok(Some(Command::Rollout { version, step: RolloutStep::Cancel }));
    }
    let job = RolloutJob { reboot, hook };
    let mut nodes = status::node_names(cib);
    nodes.retain(|node| !cluster.is_remote(node));
    if rollout.is_unfinished() && rollout.job != job {
        return Err("another rolling restart has not ended: `lockstep cluster restart --cancel` gives it up".into());
    }
    if rollout.is_under_way() {
        return Ok(None);
    }
    if DrillPolicy::of(cib) == DrillPolicy::Off {
        return Err("drills tell when a machine can be spared: `lockstep option unset drill-policy` turns them on".into());
    }
    if let Some(node) = nodes.iter().find(|node| status::member_since(cib, node).is_none()) {
        return Err(format!("{node} is offline: start Lockstep there, or remove the node"));
    }
    Ok(Some(Command::Rollout { version, step: RolloutStep::Begin { job, nodes } }))
}

/// Get the progress of the latest rolling restart
#[utoipa::path(get, path = "/v1/restart", responses((status = 200, body = RestartProgress)))]
pub(super) async fn restart_progress(State(core): State<CoreHandle>) -> Response {
    let Some((rollout, next)) = core.rollout().await else {
        return stopping();
    };
    let left = rollout.turn.map(|turn| turn.node).into_iter().chain(rollout.waiting).collect();
    let doing = if let Some(Next::Wait(what)) = next { Some(what) } else { None };
    Json(RestartProgress { done: rollout.done, left, doing, stopped: rollout.stopped })
        .into_response()
}
