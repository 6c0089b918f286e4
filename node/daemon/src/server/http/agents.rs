//! Answers the requests of agents, which their node's executor forwards.
//!
//! Agents on a controller's machine may do everything, because that machine has the authority's key. A worker, a remote
//! node, a guest or a container has the rights of [`Rights::of_machine`].

use std::sync::LazyLock;

use axum::Router;
use axum::body::Body;
use axum::extract::{DefaultBodyLimit, Extension, Request, State};
use axum::http::{Method, StatusCode};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::Response;
use lockstep_model::acl::{self, Rights};
use lockstep_model::cluster::changelog::AGENT;
use tokio::task::spawn_blocking;

use super::author::Author;
use super::guard::Restriction;
use super::reader::Public;
use super::server::{MAX_CIB, call, shared, stopping};
use super::turns::{self, Sender};
use super::{behalf, description, members, restricted, threads, unknown};
use crate::api::types::{AttributeRequest, LifetimeText, REVIEWED};
use crate::host::fabric::{Answer, Asked};
use crate::server::driver::{Asker, CoreHandle};

/// The machine of an executor, according to its certificate.
#[derive(Clone, Debug)]
pub(crate) struct Machine {
    pub(crate) node: String,
    pub(crate) is_controller: bool,
}

/// The node that has sent a request, if its rights have to be checked. Other requests lack this extension.
#[derive(Clone)]
struct RestrictedNode(String);

/// Answers an agent that may do everything.
pub async fn answer(core: CoreHandle, asked: Asked) -> Answer {
    answer_as(core, asked, None, None).await
}

/// Answers an agent on this machine.
pub(crate) async fn answer_node(core: CoreHandle, machine: &Machine, asked: Asked) -> Answer {
    let Machine { node, is_controller } = machine;
    let attribute = attribute_in(&asked);
    // Agents set these all the time.
    let is_transient = attribute.as_ref().is_some_and(|one| one.lifetime == LifetimeText::Reboot);
    let author = (asked.change && !is_transient).then(|| Author::on(AGENT, node));
    // The most frequent change needs no copy of the CIB.
    let is_own = attribute.is_some_and(|one| acl::is_own_attribute(node, &one.node, &one.name));
    let restricted = (!is_controller && !is_own).then(|| RestrictedNode(node.clone()));
    let answered =
        threads::run_on(&threads::of_clients(), answer_as(core, asked, restricted, author)).await;
    answered.unwrap_or_else(|| Answer::problem(503, "this controller is stopping"))
}

fn attribute_in(asked: &Asked) -> Option<AttributeRequest> {
    (asked.change && asked.path == "/v1/attribute")
        .then(|| serde_json::from_slice(&asked.body).ok())?
}

async fn answer_as(
    core: CoreHandle,
    asked: Asked,
    restricted: Option<RestrictedNode>,
    author: Option<Author>,
) -> Answer {
    if !asked.change && asked.path.split('?').next() == Some("/v1/members") {
        return members::for_agent(&core).await;
    }
    // Generating the description takes longer than an answer.
    static ROUTES: LazyLock<Router<CoreHandle>> = LazyLock::new(|| {
        Router::from(shared()).layer(from_fn(unknown::notice)).layer(DefaultBodyLimit::max(MAX_CIB))
    });
    let behind = if asked.change { None } else { core.behind(Asker::Agent).await };
    let method = if asked.change { Method::POST } else { Method::GET };
    // Agents use the commands and tools.
    let head = Request::builder().method(method).uri(&asked.path).header(REVIEWED, "true");
    let Ok(mut request) = head.body(Body::from(asked.body)) else {
        return Answer::problem(StatusCode::BAD_REQUEST.as_u16(), "malformed request");
    };
    // Headers are not forwarded, so only the status tells an agent's tools.
    behind.map(|behind| request.extensions_mut().insert(behind));
    author.map(|author| request.extensions_mut().insert(author));
    restricted.map(|node| request.extensions_mut().insert(node));
    // Its executor asks another controller then, or this one again.
    let core = core.without_waiting();
    let routes = ROUTES.clone().with_state(core.clone()).layer(from_fn_with_state(core, admit));
    call(routes, request).await
}

/// Checks the rights of a restricted node, which cannot act as another user.
async fn admit(
    State(core): State<CoreHandle>,
    restricted: Option<Extension<RestrictedNode>>,
    mut request: Request,
    next: Next,
) -> Response {
    let user = behalf::take(&mut request);
    let Some(Extension(RestrictedNode(node))) = restricted else {
        return behalf::answer(&core, user, request, next).await;
    };
    if request.method() == Method::GET && description::is_open(request.uri().path()) {
        request.extensions_mut().insert(Public);
        return next.run(request).await;
    }
    let name = node.clone();
    let is_tenant = core.ask(move |view| {
        view.cluster().is_remote(&name) && acl::are_in_force(view.cluster().cib())
    });
    let (is_tenant, sender) = (is_tenant.await == Some(true), Sender::Node(node.clone()));
    let answer = async move |request| answer_restricted(&core, node, request, next).await;
    // An agent that waits behind ordinary users may time out. So only remote nodes under ACLs take turns with them.
    if is_tenant { turns::take(sender, request, answer).await } else { answer(request).await }
}

async fn answer_restricted(
    core: &CoreHandle,
    node: String,
    request: Request,
    next: Next,
) -> Response {
    let name = node.clone();
    let services = core.ask(move |view| view.cluster().claimed_services(&name)).await;
    let Some((services, cib)) = services.zip(restricted::cib_for(core, request.uri()).await) else {
        return stopping();
    };
    let judge = move || {
        let rights = Rights::of_machine(&cib, &node, &services);
        (!rights.write_all(&cib)).then_some(Restriction { rights, cib })
    };
    match spawn_blocking(judge).await {
        Ok(Some(restriction)) => restricted::answer_within(core, restriction, request, next).await,
        Ok(None) => next.run(request).await,
        Err(_) => stopping(),
    }
}
