//! The state of the links between controllers.

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::server::stopping;
use crate::api::types::LinksAnswer;
use crate::host::config::Timers;
use crate::server::driver::CoreHandle;

pub(super) fn routes() -> OpenApiRouter<CoreHandle> {
    OpenApiRouter::new().routes(routes!(list))
}

/// List the links between controllers
#[utoipa::path(get, path = "/v1/links", extensions(("x-open" = json!(true))), responses((status = 200, body = LinksAnswer)))]
async fn list(State(core): State<CoreHandle>) -> Response {
    let Some(Timers { silence_ms, node_lost_ms, .. }) = core.ask(|view| view.config().timers).await
    else {
        return stopping();
    };
    Json(LinksAnswer { silence_ms, node_lost_ms, controllers: core.link_states() }).into_response()
}
