//! Begins, follows and cancels a rolling restart.

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Extension, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use lockstep_model::cluster::command::{Command, RolloutJob, RolloutStep};
use lockstep_model::cluster::rollout::Rollout;
use lockstep_model::cluster::{Cluster, status};

use super::change::{apply, check, read};
use super::error::{ApiError, Handled};
use super::guard::Guarded;
use super::server::{problem, stopping};
use super::trial::with_engine;
use super::unknown::Unknown;
use crate::analysis::rollout::{self, Next, missing_hook};
use crate::api::types::{AppliedAnswer, RestartProgress, RestartRequest, RestartTurn};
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
    if let Some(hook) = request.hook.clone().filter(|_| request.check().is_ok()) {
        check_hook(&guarded.core, hook).await?;
    }
    match guarded.core.ask(|view| command(request, view.cluster())).await {
        Some(Ok(Some(command))) => apply(&guarded, command).await,
        Some(Ok(None)) => Ok(Json(AppliedAnswer { index: 0, events: Vec::new() }).into_response()),
        Some(Err(why)) => Err(problem(StatusCode::CONFLICT, why, None).into()),
        None => Err(stopping().into()),
    }
}

/// Refuses a hook that is missing on this machine, before any machine is emptied for it.
async fn check_hook(core: &CoreHandle, hook: String) -> Result<(), ApiError> {
    // A witness runs no hook.
    let own = core.ask(|view| {
        let node = view.config().node;
        machines(view.cluster()).contains(&node).then_some(node)
    });
    let Some(node) = own.await.flatten() else { return Ok(()) };
    if tokio::fs::try_exists(&hook).await.is_ok_and(|exists| !exists) {
        return Err(problem(StatusCode::NOT_FOUND, missing_hook(&hook, &node), None).into());
    }
    Ok(())
}

/// The machines of a rolling restart.
fn machines(cluster: &Cluster) -> Vec<String> {
    let mut nodes = status::node_names(cluster.cib());
    nodes.retain(|node| !cluster.is_remote(node));
    nodes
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
    let nodes = machines(cluster);
    // The hook may be the reason why it has stopped.
    let is_alike = rollout.job.reboot == reboot && rollout.job.hook.is_some() == job.hook.is_some();
    let may_continue = rollout.job == job || rollout.stopped.is_some() && is_alike;
    if rollout.is_unfinished() && !may_continue {
        return Err("another rolling restart has not ended: `lockstep cluster restart --cancel` gives it up".into());
    }
    if rollout.is_under_way() {
        return Ok(None);
    }
    rollout::check_beginning(cib, &nodes)?;
    Ok(Some(Command::Rollout { version, step: RolloutStep::Begin { job, nodes } }))
}

/// Get the progress of the latest rolling restart
#[utoipa::path(get, path = "/v1/restart", responses((status = 200, body = RestartProgress)))]
pub(super) async fn restart_progress(State(core): State<CoreHandle>) -> Response {
    let Some((rollout, next)) = core.rollout().await else {
        return stopping();
    };
    let doing = if let Some(Next::Wait(what)) = next { Some(what) } else { None };
    Json(RestartProgress { doing, ..progress(rollout) }).into_response()
}

fn progress(rollout: Rollout) -> RestartProgress {
    let keeps_standby = rollout.keeps_standby();
    let Rollout { turn, waiting, done, stopped, .. } = rollout;
    let current = turn.map(|turn| turn.node);
    let left = current.iter().cloned().chain(waiting).collect();
    RestartProgress { done, left, doing: None, stopped, current, keeps_standby }
}

/// Say what a rolling restart would do to the services, machine by machine
///
/// Nothing is changed. `--dry-run` prints the same.
#[utoipa::path(get, path = "/v1/restart/preview", responses((status = 200, body = [RestartTurn])))]
pub(super) async fn restart_preview(State(core): State<CoreHandle>) -> Response {
    let asked = core.ask(|view| {
        let cluster = view.cluster();
        (cluster.cib().clone(), machines(cluster), progress(cluster.rollout().clone()), view.time())
    });
    let (Some((cib, all, progress, now)), Some(conditions)) =
        (asked.await, core.preview_conditions().await)
    else {
        return stopping();
    };
    if let Err(why) = rollout::check_preview(&cib, &all, &progress) {
        return problem(StatusCode::CONFLICT, why, None);
    }
    with_engine(move || {
        let turns = rollout::preview(cib, all, &progress, now, conditions);
        turns.map(|turns| Json(turns).into_response()).map_err(|error| error.to_string())
    })
    .await
}
