//! Metrics for monitoring, in Prometheus's text format.

mod own;
mod pacemaker;
mod page;

use axum::Router;
use axum::extract::{Request, State};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;
use tokio::net::TcpListener;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::members::describe;
use super::server::stopping;
use super::threads;
use super::turns::{self, Sender};
use crate::api::connections::{self, Admitted, MAX_CONNECTIONS};
use crate::api::types::{MembersAnswer, Status};
use crate::server::driver::metrics::Metrics;
use crate::server::driver::{Asker, Audience, CoreHandle, Membership, assessed};
use page::Page;

/// The sources of the metrics.
struct Seen {
    status: Status,
    members: MembersAnswer,
    metrics: Metrics,
    longest_delay: std::time::Duration,
    /// When this node's certificate expires, in seconds since the epoch.
    certified_until: Option<i64>,
}

pub(super) fn routes() -> OpenApiRouter<(CoreHandle, Membership)> {
    OpenApiRouter::new().routes(routes!(answer))
}

/// Serves metrics to other machines, without end.
pub async fn serve_metrics(listener: TcpListener, core: CoreHandle, membership: Membership) {
    let routes = Router::from(routes()).with_state((core, membership)).layer(from_fn(in_turn));
    connections::serve(
        listener,
        MAX_CONNECTIONS,
        threads::of_clients(),
        routes,
        |stream, _| async { Some(Admitted::over_tcp(stream, ())) },
    )
    .await;
}

/// The metrics that follow from a CIB alone.
#[must_use]
pub fn metrics_of(cib: &Document, now: Timestamp) -> String {
    let mut page = Page::default();
    pacemaker::of_cib(&mut page, None, cib, now);
    page.into_text()
}

async fn in_turn(request: Request, next: Next) -> Response {
    turns::take(Sender::Unknown, request, |request| next.run(request)).await
}

/// Get metrics of the cluster and this controller
#[utoipa::path(get, path = "/metrics", extensions(("x-open" = json!(true))), responses((status = 200, body = String, content_type = "text/plain")))]
async fn answer(State((core, membership)): State<(CoreHandle, Membership)>) -> Response {
    let behind = core.behind(Asker::Operator).await.map(|behind| behind.why);
    let asked = core.ask(|view| {
        let cib = view.partition().unwrap_or_else(|| view.cluster().cib_with_pending());
        (view.metrics(), cib, view.config(), view.time())
    });
    let (Some((metrics, cib, config, now)), Some((status, known))) =
        tokio::join!(asked, core.knowledge())
    else {
        return stopping();
    };
    let Some(status) = assessed(Status { behind, ..status }, known, Audience::Program).await else {
        return stopping();
    };
    let members = describe(&membership, None);
    // On a thread of its own, because a large cluster takes some time.
    let written = tokio::task::spawn_blocking(move || {
        let files = crate::host::security::files::Files::of_config(&config);
        let seen = Seen {
            status,
            members,
            metrics,
            longest_delay: core.board.borrow().longest_delay,
            certified_until: files.good_until().ok().filter(|until| *until > 0),
        };
        let mut page = Page::default();
        pacemaker::write(&mut page, &seen, &cib, now);
        own::write(&mut page, &seen);
        page.into_text()
    });
    match written.await {
        Ok(text) => ([("content-type", "text/plain; version=0.0.4")], text).into_response(),
        Err(_) => stopping(),
    }
}
