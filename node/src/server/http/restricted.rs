//! Answers to users whom ACLs restrict.
//!
//! Such a user gets the readable part of the configuration and the status. A configuration that they send is taken as a
//! change of that part. Everything else, for example the members and the fencing history, requires the right to read
//! the whole CIB.

use axum::Json;
use axum::body::{Body, Bytes};
use axum::extract::{Query, Request};
use axum::http::{Method, StatusCode, Uri};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use lockstep_engine::parse::{Document, Limits};

use super::problems::with_problems;
use super::server::{Judged, MAX_CIB, problem, stopping, xml};
use crate::api::types::{AttributeRequest, LifetimeText, Status};
use crate::model::acl::{Denied, Person, Rights};
use crate::model::cluster::{attributes, status};
use crate::server::driver::{Asker, CoreHandle};

/// Answers a user whom ACLs restrict.
pub(super) async fn answer(
    core: &CoreHandle,
    person: &Person,
    request: Request,
    next: Next,
) -> Response {
    let Some(cib) = core.ask(|view| view.cluster().cib().clone()).await else {
        return stopping();
    };
    let Some(rights) = Rights::of(&cib, person) else {
        let text = "ACLs are not in force any more: ask again";
        return problem(StatusCode::SERVICE_UNAVAILABLE, text, None);
    };
    let (path, method) = (request.uri().path().to_owned(), request.method().clone());
    let reads = matches!(method, Method::GET | Method::HEAD);
    match (reads, path.as_str()) {
        (true, "/v1/cib") => match rights.view(&cib) {
            Some(view) => xml(view.to_xml()),
            None => refused(&rights.denied("read the configuration")),
        },
        (true, "/v1/status") => match marked_status(core).await {
            Some(status) => match rights.view(&cib) {
                Some(view) => {
                    let status = shown(status, &view, rights.see_all(&cib));
                    let judged = Query::<Judged>::try_from_uri(request.uri());
                    Json(match judged {
                        Ok(Query(Judged { amiss: true, .. })) => {
                            with_problems(core, status, Some(view)).await
                        }
                        _ => status,
                    })
                    .into_response()
                }
                None => refused(&rights.denied("see the state of the cluster")),
            },
            None => stopping(),
        },
        (true, _) if rights.see_all(&cib) => next.run(request).await,
        (false, "/v1/config" | "/v1/attribute" | "/v1/cleanup" | "/v1/ticket") => {
            match permitted(&rights, &cib, request).await {
                Ok(request) => next.run(request).await,
                Err(response) => *response,
            }
        }
        _ => refused(&rights.denied(&format!("request {method} {path}"))),
    }
}

/// The status, with the reason why it may be out of date.
async fn marked_status(core: &CoreHandle) -> Option<Status> {
    let behind = core.behind(Asker::Operator).await.map(|behind| behind.why);
    Some(Status { behind, ..core.status().await? })
}

/// Checks a change, and returns the request to carry out.
async fn permitted(
    rights: &Rights,
    cib: &Document,
    request: Request,
) -> Result<Request, Box<Response>> {
    let (mut head, body) = request.into_parts();
    let body = axum::body::to_bytes(body, MAX_CIB).await.map_err(|_| {
        let text = "the request is too long or incomplete";
        Box::new(problem(StatusCode::PAYLOAD_TOO_LARGE, text, None))
    })?;
    let denied = |denied: Denied| Box::new(refused(&denied));
    let body = match head.uri.path() {
        "/v1/config" => {
            let merged = rights.merge(cib, &document(&body)?).map_err(denied)?;
            head.uri = expecting(&head.uri, cib);
            Bytes::from(merged.to_xml())
        }
        "/v1/attribute" => {
            // The handler refuses an invalid request.
            if let Ok(wanted) = serde_json::from_slice::<AttributeRequest>(&body) {
                let mut after = cib.clone();
                let set = match wanted.lifetime {
                    LifetimeText::Forever => attributes::set_permanent,
                    LifetimeText::Reboot => attributes::set_transient,
                };
                set(&mut after, &wanted.node, &wanted.name, wanted.value.as_deref());
                rights.permit(cib, &after).map_err(denied)?;
            }
            body
        }
        _ if rights.write_status(cib) => body,
        _ => return Err(denied(rights.denied("change the status"))),
    };
    head.headers.remove("content-length");
    Ok(Request::from_parts(head, Body::from(body)))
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
    let has = |name: &str, value: &str| {
        let mut elements = view.subtree(view.root());
        elements.any(|e| view.attr(e, name) == Some(value))
    };
    status.resources.retain(|resource| has("id", &resource.id));
    status.nodes.retain(|node| has("uname", &node.name));
    status.remote_nodes.retain(|node| has("uname", &node.name));
    for resource in &mut status.resources {
        resource.active.retain(|active| has("uname", &active.node));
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
