//! The quorum, in the sense of Corosync.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use lockstep_engine::parse::Document;
use lockstep_model::controller::Outlook;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use crate::api::types::QuorumAnswer;
use crate::server::driver::CoreHandle;

pub(super) fn routes() -> OpenApiRouter<CoreHandle> {
    OpenApiRouter::new().routes(routes!(quorum))
}

/// Get whether this machine has a quorum, as Corosync would say
///
/// One of two controllers has no leader while it fences the other, but its services continue.
#[utoipa::path(get, path = "/v1/quorum", extensions(("x-open" = json!(true))), responses((status = 200, body = QuorumAnswer)))]
async fn quorum(State(core): State<CoreHandle>) -> Json<QuorumAnswer> {
    Json(QuorumAnswer { quorate: is_quorate(&core).await })
}

async fn is_quorate(core: &CoreHandle) -> bool {
    let group = core.group();
    let is_pair = group.members.voters.len() == 2;
    group.leader.is_some() || (is_pair && core.outlook().await == Outlook::TakesOver)
}

/// Configuration and status as far as this node can tell now: without a leader, those of its own partition. With
/// `pending`, operations under way have entries. `None` if the core has ended.
pub(super) async fn present_cib(core: &CoreHandle, pending: bool) -> Option<Arc<Document>> {
    let is_quorate = is_quorate(core).await;
    let copy = core.ask(move |view| match view.partition() {
        Some(mut cib) => {
            cib.set_attr(cib.root(), "have-quorum", if is_quorate { "1" } else { "0" });
            Arc::new(cib)
        }
        None if pending => Arc::new(view.cluster().cib_with_pending()),
        None => view.shared_cib(),
    });
    copy.await
}
