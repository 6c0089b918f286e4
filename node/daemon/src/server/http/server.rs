//! The handlers of the API.

use std::sync::LazyLock;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{DefaultBodyLimit, Extension, Request, State};
use axum::http::{HeaderValue, Method, StatusCode};
use axum::middleware::{Next, from_fn, from_fn_with_state, map_response};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use lockstep_engine::encode::graph_xml;
use lockstep_model::acl::outline;
use lockstep_model::cluster::event::Event;
use rustix::process::{Resource, getrlimit};
use serde::Deserialize;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;
use tower_service::Service;
use utoipa::IntoParams;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::caller::Caller;
use super::query::Parameters;
use super::reader::{Public, Reader};
use super::turns::Turn;
use super::{
    Login, caller, change, configuration, description, drill, history, login, members, metrics,
    page, plan, stream, threads, trial, unknown,
};
use crate::api::connections::{self, Admitted, MAX_CONNECTIONS};
use crate::api::socket::ApiSocket;
use crate::api::types::{
    BEHIND, BEHIND_SINCE, EventText, Events, FailureText, Failures, Problem, StateDigest, Status,
    natural,
};
use crate::host::fabric::Answer;
use crate::server::driver::{Asker, Audience, Behind, CoreHandle, Membership, assessed};

/// Maximum length of a CIB in a request, in bytes: it must fit into one log entry.
pub const MAX_CIB: usize = 15 << 20;
/// Maximum length of an answer that is forwarded to another node, in bytes: it must fit into one
/// message.
const MAX_PASSED_ON: usize = 32 << 20;
/// Upper limit for the time that a request may wait for events.
const MAX_WAIT: Duration = Duration::from_secs(25);
/// Upper limit for the time that a request waits while half of the connections are doing that.
const CROWDED_WAIT: Duration = Duration::from_millis(100);
/// Maximum number of events in an answer, unless a single index has more.
const MAX_EVENTS: usize = 1000;

/// Number of connections to the API's socket, and to its port. Half of the file descriptors stay free for the cluster.
pub(super) fn max_connections() -> usize {
    const MOST: u64 = 2048;
    let descriptors = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    usize::try_from((descriptors / 4).min(MOST)).unwrap_or(MAX_CONNECTIONS)
}

/// Serves requests without end. Each port is served once it is open.
pub(crate) async fn serve(
    socket: ApiSocket,
    port: impl Future<Output = TcpListener>,
    page: impl Future<Output = (TcpListener, Login)>,
    core: CoreHandle,
    membership: Membership,
) {
    let entrances = login::Entrances::default();
    let api = |more| routes(core.clone(), membership.clone(), more);
    let giving = || Router::from(login::giving()).with_state(entrances.clone());
    let near = async {
        let port = port.await;
        serve_port(port, api(giving()), &entrances).await;
    };
    let far = async {
        let (page, login) = page.await;
        entrances.far.get_or_init(|| login.clone());
        login::serve(page, login, api(Router::new())).await;
    };
    tokio::join!(serve_socket(socket, api(giving())), near, far);
}

/// Answers the users of this host.
async fn serve_socket(socket: ApiSocket, api: Router) {
    connections::serve(socket, max_connections(), threads::of_clients(), api, |stream, _| async {
        Some(Admitted { client: Caller::of(&stream), stream, kept: None })
    })
    .await;
}

/// Answers browsers and anonymous clients on this host.
async fn serve_port(port: TcpListener, api: Router, entrances: &login::Entrances) {
    let routes = match port.local_addr() {
        Ok(address) => entrances.open_near(address, api),
        Err(_) => api,
    };
    connections::serve(port, max_connections(), threads::of_clients(), routes, |stream, _| async {
        Some(Admitted::over_tcp(stream, Caller::Anonymous))
    })
    .await;
}

/// The whole API, with `more` routes.
fn routes(core: CoreHandle, membership: Membership, more: Router) -> Router {
    asked_here(&core, &membership)
        .merge(Router::from(metrics::routes()).with_state((core.clone(), membership)))
        .merge(description::routes())
        .merge(page::routes())
        .merge(more)
        .layer(from_fn(unknown::notice))
        .layer(from_fn_with_state(core.clone(), say_if_behind))
        .fallback(async || problem(StatusCode::NOT_FOUND, "unknown path", None))
        .method_not_allowed_fallback(async || {
            let text = "this path does not support the method";
            problem(StatusCode::METHOD_NOT_ALLOWED, text, None)
        })
        .layer(DefaultBodyLimit::max(MAX_CIB))
        .layer(map_response(name_limit))
        .layer(from_fn_with_state(Some(core), caller::admit))
}

/// Replaces the library's refusal of a long body, which is plain text and does not name the limit.
async fn name_limit(response: Response) -> Response {
    if response.status() == StatusCode::PAYLOAD_TOO_LARGE { too_large() } else { response }
}

pub(super) fn too_large() -> Response {
    let text = format!(
        "the request is larger than {} MiB, the most that a controller takes",
        MAX_CIB >> 20
    );
    problem(
        StatusCode::PAYLOAD_TOO_LARGE,
        text,
        Some("a configuration needs no status section: leave it out"),
    )
}

/// Marks every answer of a controller that is behind. It is a header, because some answers are XML.
async fn say_if_behind(
    State(core): State<CoreHandle>,
    mut request: Request,
    next: Next,
) -> Response {
    // Changes are answered when this controller has applied them.
    if !matches!(*request.method(), Method::GET | Method::HEAD) {
        return next.run(request).await;
    }
    let Some(behind) = core.behind(Asker::Operator).await else {
        return next.run(request).await;
    };
    // For answers with a field for that.
    request.extensions_mut().insert(behind.clone());
    let mut response = next.run(request).await;
    if let Ok(why) = HeaderValue::try_from(behind.why) {
        response.headers_mut().insert(BEHIND, why);
        response.headers_mut().insert(BEHIND_SINCE, behind.since.into());
    }
    response
}

/// The part of the API that agents can use, too, through their node's executor.
pub(super) fn shared() -> OpenApiRouter<CoreHandle> {
    OpenApiRouter::new()
        .routes(routes!(status))
        .routes(routes!(events))
        .routes(routes!(cib))
        .routes(routes!(configuration::replace))
        .routes(routes!(change::attribute))
        .routes(routes!(change::cleanup))
        .routes(routes!(change::disable))
        .routes(routes!(change::ticket))
        .routes(routes!(change::fail))
        .routes(routes!(change::confirm_fenced))
        .routes(routes!(super::fence::request_fencing, super::fence::fencing_result))
        .routes(routes!(super::fence::forget_fencings))
        .merge(super::links::routes())
        .merge(super::quorum::routes())
}

/// The part of the API for people and programs on this machine. [`caller`] checks their
/// permissions.
pub(super) fn operators() -> OpenApiRouter<CoreHandle> {
    OpenApiRouter::new()
        .routes(routes!(stream::events))
        .routes(routes!(digest))
        .routes(routes!(failures))
        .routes(routes!(graph))
        .routes(routes!(plan::plan))
        .routes(routes!(trial::explain))
        .routes(routes!(trial::what_if))
        .routes(routes!(trial::preview))
        .routes(routes!(super::versions::versions))
        .routes(routes!(super::versions::reverted))
        .routes(routes!(super::rename::rename))
        .routes(routes!(super::settings::settings))
        .routes(routes!(super::restart::request_restart, super::restart::restart_progress))
        .routes(routes!(super::restart::restart_preview))
        .routes(routes!(super::authority::renew_authority))
        .routes(routes!(drill::list))
        .routes(routes!(drill::conditions))
        .routes(routes!(drill::one))
        .routes(routes!(history::list))
        .routes(routes!(history::one))
        .routes(routes!(history::cib))
        .routes(routes!(cib_outline))
        .routes(routes!(history::changes))
        .routes(routes!(history::graph))
}

fn asked_here(core: &CoreHandle, membership: &Membership) -> Router {
    let of_core = shared().merge(operators()).with_state(core.clone());
    let of_members = members::routes().with_state(membership.clone());
    of_core.merge(of_members).into()
}

/// The API's answer for a path, for a report.
///
/// # Errors
/// If the request is refused or fails.
pub async fn told(
    core: &CoreHandle,
    membership: &Membership,
    path: &str,
) -> Result<String, String> {
    let request = Request::builder().uri(path).body(Body::empty());
    let request = request.map_err(|error| error.to_string())?;
    let answer = call(asked_here(core, membership), request).await;
    match answer.code {
        200 => String::from_utf8(answer.body).map_err(|error| error.to_string()),
        _ => Err(answer.reason()),
    }
}

pub(super) async fn call(mut routes: Router, request: Request) -> Answer {
    // The router is always ready, and never fails.
    let Ok(response) = routes.call(request).await;
    let code = response.status().as_u16();
    match axum::body::to_bytes(response.into_body(), MAX_PASSED_ON).await {
        Ok(bytes) => Answer { code, body: bytes.to_vec() },
        Err(_) => Answer::problem(
            StatusCode::PAYLOAD_TOO_LARGE.as_u16(),
            "the answer is too long to be forwarded",
        ),
    }
}

pub(super) fn problem(code: StatusCode, text: impl Into<String>, hint: Option<&str>) -> Response {
    let problem = Problem { problem: text.into(), hint: hint.map(str::to_owned) };
    (code, Json(problem)).into_response()
}

pub(super) fn stopping() -> Response {
    problem(StatusCode::SERVICE_UNAVAILABLE, "this controller is stopping", None)
}

#[derive(Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(default)]
pub(super) struct Judged {
    /// Whether to include all problems, with their remedies.
    pub(super) amiss: bool,
    /// Whether to leave out nodes, resources and actions. Such an answer is quick in a cluster of any size.
    brief: bool,
}

/// Get the state of the cluster
///
/// Nodes, resources and the latest plan, as this controller knows them.
#[utoipa::path(get, path = "/v1/status", extensions(("x-open" = json!(true))), params(Judged), responses((status = 200, body = Status)))]
async fn status(
    State(core): State<CoreHandle>,
    Parameters(judged): Parameters<Judged>,
    behind: Option<Extension<Behind>>,
    public: Option<Extension<Public>>,
) -> Response {
    let behind = behind.map(|Extension(behind)| behind.why);
    let status = async {
        if judged.amiss {
            let (status, known) = core.knowledge().await?;
            let audience = if public.is_some() { Audience::Public } else { Audience::Operator };
            return assessed(Status { behind, ..status }, known, audience).await;
        }
        let status = if judged.brief {
            core.ask(|view| view.brief_status()).await
        } else {
            core.status().await
        };
        let mut status = Status { behind, ..status? };
        if public.is_some() {
            status.forget_exit_reasons();
        }
        Some(status)
    };
    status.await.map_or_else(stopping, |status| Json(status).into_response())
}

/// Get the digest of the replicated state
///
/// Controllers that have applied the same index have the same digest.
#[utoipa::path(get, path = "/v1/digest", extensions(("x-open" = json!(true))), responses((status = 200, body = StateDigest)))]
async fn digest(State(core): State<CoreHandle>) -> Response {
    match core.ask(|view| view.digest()).await {
        Some(digest) => Json(digest).into_response(),
        None => stopping(),
    }
}

pub(super) fn xml(text: String) -> Response {
    ([("content-type", "application/xml")], text).into_response()
}

#[derive(Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(default)]
pub(super) struct Detail {
    /// Whether to include an entry for each operation under way.
    pub(super) pending: bool,
}

/// Get the CIB with its status
#[utoipa::path(get, path = "/v1/cib", params(Detail),
    responses((status = 200, body = String, content_type = "application/xml")))]
async fn cib(State(core): State<CoreHandle>, Parameters(detail): Parameters<Detail>) -> Response {
    let Some(copy) = super::quorum::present_cib(&core, detail.pending).await else {
        return stopping();
    };
    // Writing takes much longer than copying, and no order waits for it here.
    tokio::task::spawn_blocking(move || copy.to_xml()).await.map_or_else(|_| stopping(), xml)
}

/// Get the CIB without parameters and other free text, as `crm_mon` needs it
#[utoipa::path(get, path = "/v1/cib/outline", extensions(("x-open" = json!(true))),
    responses((status = 200, body = String, content_type = "application/xml")))]
async fn cib_outline(State(core): State<CoreHandle>) -> Response {
    let Some(copy) = super::quorum::present_cib(&core, true).await else {
        return stopping();
    };
    let write = move || outline::of(&copy).to_xml();
    tokio::task::spawn_blocking(write).await.map_or_else(|_| stopping(), xml)
}

/// List failures since this controller started, with the output of the agents
#[utoipa::path(get, path = "/v1/failures", responses((status = 200, body = Failures)))]
async fn failures(State(core): State<CoreHandle>) -> Response {
    let (events, _) = core.events_after(0);
    let failures = events.iter().filter_map(FailureText::of).collect();
    Json(Failures { failures }).into_response()
}

/// Get the latest transition graph in Pacemaker's format
#[utoipa::path(get, path = "/v1/graph",
    responses((status = 200, body = String, content_type = "application/xml")))]
async fn graph(State(core): State<CoreHandle>) -> Response {
    match core.ask(|view| view.cluster().transition().map(|t| t.planned_graph())).await {
        Some(Some(graph)) => trial::with_engine(move || Ok(xml(graph_xml(&graph)))).await,
        Some(None) => problem(StatusCode::NOT_FOUND, "there is no plan yet", None),
        None => stopping(),
    }
}

#[derive(Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(default)]
struct Since {
    /// Index of the log after which to begin: `next` of the last answer.
    #[serde(deserialize_with = "natural")]
    after: u64,
    /// Time to wait for new events, at most 25 s.
    #[serde(deserialize_with = "natural")]
    wait_ms: u64,
}

/// List events after an index
#[utoipa::path(get, path = "/v1/events", extensions(("x-open" = json!(true))), params(Since), responses((status = 200, body = Events)))]
async fn events(
    State(core): State<CoreHandle>,
    Parameters(since): Parameters<Since>,
    turn: Option<Extension<Turn>>,
    reader: Option<Extension<Reader>>,
    public: Option<Extension<Public>>,
) -> Response {
    static WAITING: LazyLock<Semaphore> = LazyLock::new(|| Semaphore::new(max_connections() / 2));
    turn.inspect(|turn| turn.give_back());
    let place = WAITING.try_acquire();
    let limit = if place.is_ok() { MAX_WAIT } else { CROWDED_WAIT };
    let wait = Duration::from_millis(since.wait_ms).min(limit);
    let mut news = core.news();
    let there = news.wait_for(|index| *index > since.after);
    // Without new events, the answer is empty.
    let _ = tokio::time::timeout(wait, there).await;
    let (events, upto) = core.events_after(since.after);
    if let Some(Extension(mut reader)) = reader
        && !events.is_empty()
        && !reader.may_read_events(&core).await
    {
        return problem(
            StatusCode::FORBIDDEN,
            "the ACLs no longer let this user read events",
            None,
        );
    }
    Json(page(&shown(events, public.as_deref()), upto)).into_response()
}

/// Events as the sender of a request may see them.
pub(super) fn shown(events: Vec<Event>, public: Option<&Public>) -> Vec<Event> {
    let reduce = |event: Event| Event { what: event.what.without_exit_reason(), ..event };
    if public.is_some() { events.into_iter().map(reduce).collect() } else { events }
}

/// The events for one answer. Events of one index stay together, because the next request continues
/// after an index. So all events of the first index are included, whatever their number.
pub(super) fn page(events: &[Event], upto: u64) -> Events {
    let last = match events.get(MAX_EVENTS) {
        Some(first_left) => (first_left.index - 1).max(events[0].index),
        None => upto,
    };
    let shown = events.iter().take_while(|event| event.index <= last);
    Events { events: shown.map(EventText::from).collect(), next: last }
}

#[cfg(test)]
mod tests;
