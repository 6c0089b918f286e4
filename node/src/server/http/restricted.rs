//! Answers to users whom ACLs restrict.
//!
//! Such a user gets the readable part of the configuration and the status. A configuration that they send is taken as a
//! change of that part. Everything else, for example the members and the fencing history, requires the right to read
//! the whole CIB.

use std::collections::BTreeSet;

use axum::Json;
use axum::body::{Body, Bytes};
use axum::extract::{Query, Request};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode, Uri};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use lockstep_engine::parse::{Document, Limits};
use tokio::sync::Semaphore;

use super::change;
use super::quorum::present_cib;
use super::server::{Judged, MAX_CIB, problem, stopping, xml};
use crate::api::types::{AttributeRequest, LifetimeText, Status};
use crate::model::acl::{Denied, Person, Rights};
use crate::model::cluster::{attributes, status};
use crate::server::driver::{Asker, CoreHandle, Remedies, assessed};

/// Number of restricted requests whose rights are checked at once. Each costs work in proportion to the CIB.
const CHECKS_AT_ONCE: usize = 1;

/// Checks rights on a thread of its own, because the threads of requests also carry the cluster's heartbeats.
async fn aside<T: Send + 'static>(check: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    static TURNS: Semaphore = Semaphore::const_new(CHECKS_AT_ONCE);
    let turn = TURNS.acquire().await.ok()?;
    let checked = tokio::task::spawn_blocking(move || {
        let _turn = turn;
        check()
    });
    checked.await.ok()
}

/// Answers a user whom ACLs restrict.
pub(super) async fn answer(
    core: &CoreHandle,
    person: &Person,
    request: Request,
    next: Next,
) -> Response {
    let Some(cib) = present_cib(core, false).await else {
        return stopping();
    };
    let Some(rights) = Rights::of(&cib, person) else {
        let text = "ACLs are not in force any more: ask again";
        return problem(StatusCode::SERVICE_UNAVAILABLE, text, None);
    };
    let (path, method) = (request.uri().path().to_owned(), request.method().clone());
    let denied = rights.denied(&format!("request {method} {path}"));
    let reads = matches!(method, Method::GET | Method::HEAD);
    let permitted = match (reads, path.as_str()) {
        (true, "/v1/cib") => {
            let shown = aside(move || match rights.view(&cib) {
                Some(view) => xml(view.to_xml()),
                None => refused(&rights.denied("read the configuration")),
            });
            return shown.await.unwrap_or_else(stopping);
        }
        (true, "/v1/status") => {
            let judged = Query::<Judged>::try_from_uri(request.uri());
            let amiss = judged.is_ok_and(|Query(judged)| judged.amiss);
            return status(core, rights, cib, amiss).await.unwrap_or_else(stopping);
        }
        (true, _) => {
            let sees_all = aside(move || rights.see_all(&cib)).await;
            sees_all.map(|all| if all { Ok(request) } else { Err(Box::new(refused(&denied))) })
        }
        (false, "/v1/config" | "/v1/attribute" | "/v1/cleanup" | "/v1/ticket") => {
            let (head, body) = request.into_parts();
            let Ok(body) = axum::body::to_bytes(body, MAX_CIB).await else {
                let text = "the request is too long or incomplete";
                return problem(StatusCode::PAYLOAD_TOO_LARGE, text, None);
            };
            aside(move || permitted(&rights, &cib, head, body)).await
        }
        (false, _) => return refused(&denied),
    };
    match permitted {
        Some(Ok(request)) => next.run(request).await,
        Some(Err(refusal)) => *refusal,
        None => stopping(),
    }
}

/// The part of the status that a user may see; `None` if the core has ended.
async fn status(core: &CoreHandle, rights: Rights, cib: Document, amiss: bool) -> Option<Response> {
    let behind = core.behind(Asker::Operator).await.map(|behind| behind.why);
    let (status, known) = if amiss {
        core.knowledge().await.map(|(status, known)| (status, Some(known)))?
    } else {
        (core.status().await?, None)
    };
    let status = Status { behind, ..status };
    let seen = aside(move || match rights.view(&cib) {
        Some(view) => Ok((shown(status, &view, rights.see_all(&cib)), view)),
        None => Err(rights.denied("see the state of the cluster")),
    });
    Some(match (seen.await?, known) {
        (Ok((status, view)), Some(mut known)) => {
            known.restrict(view);
            Json(assessed(status, known, Remedies::Untried).await?).into_response()
        }
        (Ok((status, _)), None) => Json(status).into_response(),
        (Err(denied), _) => refused(&denied),
    })
}

/// Checks a change, and returns the request to carry out.
fn permitted(
    rights: &Rights,
    cib: &Document,
    mut head: Parts,
    body: Bytes,
) -> Result<Request, Box<Response>> {
    let denied = |denied: Denied| Box::new(refused(&denied));
    let body = match head.uri.path() {
        "/v1/config" => {
            let merged = rights.merge(cib, &document(&body)?).map_err(denied)?;
            // An unchanged configuration gets a new version, too.
            if !rights.write_anything() {
                return Err(denied(rights.denied("change the configuration")));
            }
            head.uri = expecting(&head.uri, cib);
            Bytes::from(merged.to_xml())
        }
        "/v1/attribute" => {
            permit_attribute(rights, cib, &change::read(&body)?).map_err(denied)?;
            body
        }
        _ if rights.write_status(cib) => body,
        _ => return Err(denied(rights.denied("change the status"))),
    };
    head.headers.remove("content-length");
    Ok(Request::from_parts(head, Body::from(body)))
}

/// Checks the right to write an attribute, whether or not the request changes its visible value: it may replace a private
/// or a delayed one.
fn permit_attribute(
    rights: &Rights,
    cib: &Document,
    wanted: &AttributeRequest,
) -> Result<(), Denied> {
    let AttributeRequest { node, name, value, lifetime } = wanted;
    let set = match lifetime {
        LifetimeText::Forever => attributes::set_permanent,
        LifetimeText::Reboot => attributes::set_transient,
    };
    let other = format!("not {}", value.as_deref().unwrap_or_default());
    for value in [value.as_deref(), Some(&other)] {
        let mut after = cib.clone();
        if set(&mut after, node, name, value) {
            return rights.permit(cib, &after);
        }
    }
    Err(rights.denied(&format!("change attributes of '{node}'")))
}

fn document(body: &[u8]) -> Result<Document, Box<Response>> {
    Document::parse(body, &Limits::default()).map_err(|error| {
        let hint = Some(error.hint());
        Box::new(problem(StatusCode::BAD_REQUEST, error.to_string(), hint))
    })
}

/// Adds the current epoch to a request, so that it fails if the configuration changes before it is applied.
fn expecting(uri: &Uri, cib: &Document) -> Uri {
    let query = uri.query().unwrap_or_default();
    if query.contains("expected=") {
        return uri.clone();
    }
    let path = format!("{}?{query}&expected={}", uri.path(), status::epoch(cib));
    path.parse().unwrap_or_else(|_| uri.clone())
}

/// Removes from a status what is not in the user's view of the CIB.
fn shown(mut status: Status, view: &Document, all: bool) -> Status {
    if all {
        return status;
    }
    let values = |name| -> BTreeSet<&str> {
        view.subtree(view.root()).filter_map(|e| view.attr(e, name)).collect()
    };
    let (ids, nodes) = (values("id"), values("uname"));
    status.resources.retain(|resource| ids.contains(resource.id.as_str()));
    status.nodes.retain(|node| nodes.contains(node.name.as_str()));
    status.remote_nodes.retain(|node| nodes.contains(node.name.as_str()));
    for resource in &mut status.resources {
        resource.active.retain(|active| nodes.contains(active.node.as_str()));
    }
    status.fencing.clear();
    status.diverged.clear();
    status.wanted = status.wanted.map(|_| "something happened".to_owned());
    if let Some(plan) = &mut status.plan {
        plan.actions.clear();
        plan.abandoned = None;
    }
    status
}

fn refused(denied: &Denied) -> Response {
    tracing::warn!("refused: {denied}");
    let hint = "`enable-acl` is on: root can change the permissions in `acls` of the configuration";
    problem(StatusCode::FORBIDDEN, denied.to_string(), Some(hint))
}

/// The account of a user, with its groups.
pub(super) async fn person(uid: u32) -> Option<Person> {
    tokio::task::spawn_blocking(move || Person::of_uid(uid)).await.ok()?
}
