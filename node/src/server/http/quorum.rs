//! The quorum, in the sense of Corosync.

use axum::Json;
use axum::extract::State;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use crate::api::types::QuorumAnswer;
use crate::model::controller::Outlook;
use crate::server::driver::CoreHandle;

pub(super) fn routes() -> OpenApiRouter<CoreHandle> {
    OpenApiRouter::new().routes(routes!(quorum))
}

/// Get whether this machine has a quorum, as Corosync would say
///
/// One of two controllers has no leader while it fences the other, but its services continue.
#[utoipa::path(get, path = "/v1/quorum", extensions(("x-open" = json!(true))), responses((status = 200, body = QuorumAnswer)))]
async fn quorum(State(core): State<CoreHandle>) -> Json<QuorumAnswer> {
    let group = core.group();
    let is_pair = group.members.voters.len() == 2;
    let quorate = group.leader.is_some() || (is_pair && core.outlook().await == Outlook::TakesOver);
    Json(QuorumAnswer { quorate })
}
