//! Requests to fence a node, and their results.

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Extension, State};
use axum::response::{IntoResponse, Response};
use lockstep_model::cluster::command::Command;
use serde::Deserialize;
use utoipa::IntoParams;

use super::change::{apply, check, read};
use super::error::Handled;
use super::guard::Guarded;
use super::query::Parameters;
use super::server::stopping;
use super::unknown::Unknown;
use crate::api::types::{AppliedAnswer, FenceAnswer, FenceRequest, ForgetFencingsRequest};
use crate::server::driver::CoreHandle;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct Target {
    /// The name of the node.
    node: String,
}

/// Fences a node, whatever its state is
///
/// The answer comes when the request is in the log. `GET /v1/fence` has the result.
#[utoipa::path(post, path = "/v1/fence", request_body = FenceRequest,
    responses((status = 200, body = AppliedAnswer)))]
pub(super) async fn request_fencing(
    guarded: Guarded,
    Extension(unknown): Extension<Unknown>,
    body: Bytes,
) -> Handled {
    let FenceRequest { node, action } = read(&body)?;
    check(&[&node], None)?;
    unknown.refuse()?;
    apply(&guarded, Command::Fence { node, action: action.map(Into::into) }).await
}

/// The result of the latest request to fence a node
#[utoipa::path(get, path = "/v1/fence", params(Target),
    responses((status = 200, body = FenceAnswer)))]
pub(super) async fn fencing_result(
    State(core): State<CoreHandle>,
    Parameters(Target { node }): Parameters<Target>,
) -> Response {
    let answer = core.ask(move |view| FenceAnswer {
        pending: view.cluster().is_fencing_requested(&node),
        ended: view.cluster().request_result(&node).cloned().map(Into::into),
    });
    answer.await.map_or_else(stopping, |answer| Json(answer).into_response())
}

/// Deletes fencings from the history
///
/// A node that is held out, or still has to be fenced, stays so.
#[utoipa::path(post, path = "/v1/forget-fencings", request_body = ForgetFencingsRequest,
    responses((status = 200, body = AppliedAnswer)))]
pub(super) async fn forget_fencings(
    guarded: Guarded,
    Extension(unknown): Extension<Unknown>,
    body: Bytes,
) -> Handled {
    let ForgetFencingsRequest { node } = read(&body)?;
    check(node.as_deref().as_slice(), None)?;
    unknown.refuse()?;
    apply(&guarded, Command::ForgetFencings { node }).await
}
