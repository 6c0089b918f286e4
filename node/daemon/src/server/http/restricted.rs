//! Answers to users whom ACLs restrict, and to machines without a controller.
//!
//! Such a user gets the readable part of the configuration and the status. A configuration that they send is taken as a
//! change of that part. Everything else, for example the members and the fencing history, requires the right to read
//! the whole CIB.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Query, Request};
use axum::http::{Method, StatusCode, Uri};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use lockstep_engine::parse::Document;
use lockstep_model::acl::{Denied, Person, Rights};
use tokio::task::spawn_blocking;

use super::guard::Restriction;
use super::quorum::present_cib;
use super::reader::Reader;
use super::refusals;
use super::server::{Detail, Judged, problem, stopping, xml};
use crate::api::types::Status;
use crate::server::driver::{Asker, Audience, CoreHandle, assessed};

/// The changes that consist of nothing but a command, which [`super::guard`] checks.
const GUARDED: [&str; 4] = ["/v1/config", "/v1/attribute", "/v1/cleanup", "/v1/ticket"];

/// Answers a user whom ACLs restrict.
pub(super) async fn answer(
    core: &CoreHandle,
    person: &Person,
    mut request: Request,
    next: Next,
) -> Response {
    let Some(cib) = cib_for(core, request.uri()).await else {
        return stopping();
    };
    let Some(rights) = Rights::of(&cib, person) else {
        let text = "ACLs are not in force any more: ask again";
        return problem(StatusCode::SERVICE_UNAVAILABLE, text, None);
    };
    request.extensions_mut().insert(Reader::of(person.clone()));
    answer_within(core, Restriction { rights, cib }, request, next).await
}

/// The CIB that decides about a request, and is its answer if it asks for the CIB. `None` if the core has ended.
pub(super) async fn cib_for(core: &CoreHandle, uri: &Uri) -> Option<Arc<Document>> {
    let detail = Query::<Detail>::try_from_uri(uri);
    let pending = uri.path() == "/v1/cib" && detail.is_ok_and(|Query(detail)| detail.pending);
    present_cib(core, pending).await
}

/// Answers a sender who has these rights.
pub(super) async fn answer_within(
    core: &CoreHandle,
    Restriction { rights, cib }: Restriction,
    mut request: Request,
    next: Next,
) -> Response {
    let (path, method) = (request.uri().path().to_owned(), request.method().clone());
    let denied = rights.denied(&format!("request {method} {path}"));
    let reads = matches!(method, Method::GET | Method::HEAD);
    match (reads, path.as_str()) {
        (true, "/v1/cib") => {
            let shown = spawn_blocking(move || match rights.view(&cib) {
                Some(view) => xml(view.to_xml()),
                None => refused(&rights.denied("read the configuration")),
            });
            shown.await.unwrap_or_else(|_| stopping())
        }
        (true, "/v1/status") => {
            let judged = Query::<Judged>::try_from_uri(request.uri());
            let amiss = judged.is_ok_and(|Query(judged)| judged.amiss);
            status(core, rights, cib, amiss).await.unwrap_or_else(stopping)
        }
        (true, _) => match spawn_blocking(move || rights.see_all(&cib)).await {
            Ok(true) => next.run(request).await,
            Ok(false) => refused(&denied),
            Err(_) => stopping(),
        },
        (false, path) if GUARDED.contains(&path) => {
            request.extensions_mut().insert(Arc::new(Restriction { rights, cib }));
            next.run(request).await
        }
        (false, _) => refused(&denied),
    }
}

/// The part of the status that a user may see; `None` if the core has ended.
async fn status(
    core: &CoreHandle,
    rights: Rights,
    cib: Arc<Document>,
    amiss: bool,
) -> Option<Response> {
    let behind = core.behind(Asker::Operator).await.map(|behind| behind.why);
    let (status, known) = if amiss {
        core.knowledge().await.map(|(status, known)| (status, Some(known)))?
    } else {
        (core.status().await?, None)
    };
    let status = Status { behind, ..status };
    let seen = spawn_blocking(move || match rights.view(&cib) {
        Some(view) => Ok((shown(status, &view, rights.see_all(&cib)), view)),
        None => Err(rights.denied("see the state of the cluster")),
    });
    Some(match (seen.await.ok()?, known) {
        (Ok((status, view)), Some(known)) => {
            Json(assessed(status, known, Audience::Restricted(view)).await?).into_response()
        }
        (Ok((status, _)), None) => Json(status).into_response(),
        (Err(denied), _) => refused(&denied),
    })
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
    status.set_aside.fill("an input".to_owned());
    status.versions.clear();
    status.wanted = status.wanted.map(|_| "something happened".to_owned());
    if let Some(plan) = &mut status.plan {
        plan.leftover = None;
        plan.actions.clear();
        plan.abandoned = None;
    }
    status
}

pub(super) fn refused(denied: &Denied) -> Response {
    refusals::log(&denied.to_string());
    problem(StatusCode::FORBIDDEN, denied.to_string(), Some(denied.hint))
}

/// The account of a user, with its groups.
pub(super) async fn person(uid: u32) -> Option<Person> {
    spawn_blocking(move || Person::of_uid(uid)).await.ok()?
}
