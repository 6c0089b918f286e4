//! Answers requests that a trusted caller makes on behalf of another user, as pcs does for the user who is logged in.
//!
//! The parameter `as=USER` works with every request ([`crate::api::types::behalf`]). Only root, `hacluster` and the
//! controller's own user may act as another user: from other users it is ignored, as under Pacemaker. ACLs then decide
//! as if that user had asked.

use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use lockstep_model::acl::{self, Person};

use super::restricted;
use super::server::stopping;
use crate::api::types::behalf;
use crate::server::driver::CoreHandle;

/// Removes the parameter from a request, and returns the user that it names.
pub(super) fn take(request: &mut Request) -> Option<String> {
    let (user, rest) = behalf::take(request.uri().path_and_query()?.as_str())?;
    if let Ok(rest) = rest.parse() {
        *request.uri_mut() = rest;
    }
    Some(user)
}

/// Answers a caller who may do everything, and so act as another user.
pub(super) async fn answer(
    core: &CoreHandle,
    user: Option<String>,
    request: Request,
    next: Next,
) -> Response {
    let Some(user) = user else {
        return next.run(request).await;
    };
    match core.ask(|view| acl::are_in_force(view.cluster().cib())).await {
        None => return stopping(),
        Some(false) => return next.run(request).await,
        Some(true) => {}
    }
    let person = tokio::task::spawn_blocking(move || Person::named(&user)).await;
    let person = person.unwrap_or_default();
    if person.is_privileged() {
        return next.run(request).await;
    }
    restricted::answer(core, &person, request, next).await
}
