//! Answers the requests of agents, which their node's executor forwards.
//!
//! Agents on members and workers may do everything. While ACLs are in force, a remote node, a guest or a container is a
//! user with the node's name, as under Pacemaker.

use std::sync::LazyLock;

use axum::Router;
use axum::body::Body;
use axum::extract::{DefaultBodyLimit, Extension, Request, State};
use axum::http::{Method, StatusCode};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::Response;
use lockstep_model::acl::{self, Person};
use lockstep_model::cluster::changelog::AGENT;

use super::author::{self, Author};
use super::server::{MAX_CIB, call, shared};
use super::turns::{self, Sender};
use super::{behalf, members, restricted, threads, unknown};
use crate::api::types::{AttributeRequest, LifetimeText};
use crate::host::fabric::{Answer, Asked};
use crate::server::driver::{Asker, CoreHandle};

/// Answers an agent that may do everything.
pub async fn answer(core: CoreHandle, asked: Asked) -> Answer {
    answer_as(core, asked, None, None).await
}

/// Answers an agent on this node.
pub(crate) async fn answer_node(core: CoreHandle, node: &str, asked: Asked) -> Answer {
    let attribute = attribute_in(&asked);
    // Agents set these all the time.
    let is_transient = attribute.as_ref().is_some_and(|one| one.lifetime == LifetimeText::Reboot);
    let author = (asked.change && !is_transient).then(|| Author::on(AGENT, node));
    let name = node.to_owned();
    let is_restricted = core.ask(move |view| {
        view.cluster().is_remote(&name) && acl::are_in_force(view.cluster().cib())
    });
    let is_restricted =
        is_restricted.await != Some(false) && !is_own_matter(node, &asked, attribute);
    let person = is_restricted.then(|| Person { name: node.to_owned(), groups: Vec::new() });
    let answered =
        threads::run_on(&threads::of_clients(), answer_as(core, asked, person, author)).await;
    answered.unwrap_or_else(|| Answer::problem(503, "this controller is stopping"))
}

fn attribute_in(asked: &Asked) -> Option<AttributeRequest> {
    (asked.change && asked.path == "/v1/attribute")
        .then(|| serde_json::from_slice(&asked.body).ok())?
}

/// Whether every node may ask this: its services need their own attributes, and it needs the status to leave in order.
fn is_own_matter(node: &str, asked: &Asked, attribute: Option<AttributeRequest>) -> bool {
    match attribute {
        Some(AttributeRequest { node: owner, name, lifetime, .. }) => {
            owner == node && (lifetime == LifetimeText::Reboot || name.starts_with("master-"))
        }
        None => !asked.change && asked.path == "/v1/status",
    }
}

async fn answer_as(
    core: CoreHandle,
    asked: Asked,
    person: Option<Person>,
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
    let request = Request::builder().method(method).uri(&asked.path).body(Body::from(asked.body));
    let Ok(mut request) = request else {
        return Answer::problem(StatusCode::BAD_REQUEST.as_u16(), "malformed request");
    };
    // Headers are not forwarded, so only the status tells an agent's tools.
    behind.map(|behind| request.extensions_mut().insert(behind));
    author.map(|author| request.extensions_mut().insert(author));
    person.map(|person| request.extensions_mut().insert(person));
    // Its executor asks another controller then, or this one again.
    let core = core.without_waiting();
    let routes = ROUTES
        .clone()
        .with_state(core.clone())
        .layer(from_fn_with_state(core.clone(), author::sign))
        .layer(from_fn_with_state(core, admit));
    call(routes, request).await
}

/// Applies the ACLs to a restricted node, which cannot act as another user.
async fn admit(
    State(core): State<CoreHandle>,
    person: Option<Extension<Person>>,
    mut request: Request,
    next: Next,
) -> Response {
    let user = behalf::take(&mut request);
    match person {
        Some(Extension(person)) => {
            let sender = Sender::Node(person.name.clone());
            let answer =
                async move |request| restricted::answer(&core, &person, request, next).await;
            turns::take(sender, request, answer).await
        }
        None => behalf::answer(&core, user, request, next).await,
    }
}
