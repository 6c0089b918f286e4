//! Requests that change something. Each becomes one command, and is answered when this controller
//! has its entry. Invalid requests are refused before anything is proposed.

use axum::Json;
use axum::body::Bytes;
use axum::extract::Extension;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use lockstep_base::text::some_of;
use lockstep_model::cluster::Refusal;
use lockstep_model::cluster::command::{Command, TicketChange};
use lockstep_model::controller::CONFIRMATION_MS;
use lockstep_model::edit::is_true;
use lockstep_model::operation::is_plain_stop;
use serde::de::DeserializeOwned;

use super::error::{ApiError, Handled};
use super::guard::{Guarded, NotDone};
use super::restricted;
use super::review::Force;
use super::server::{problem, stopping};
use super::unknown::Unknown;
use crate::analysis::drill::reserve;
use crate::analysis::rollout::standby_refusal;
use crate::api::types::{
    AppliedAnswer, AttributeBody, AttributeRequest, CleanupRequest, ConfirmFencedRequest,
    DisableRequest, EventText, FailRequest, HoldRequest, LifetimeText, TicketChangeText,
    TicketRequest, check_storable,
};
use crate::server::driver::{CoreHandle, SubmitError};

/// Stops a resource, and keeps it stopped
///
/// This is much quicker than replacing a large configuration. It is refused with 412 if a fence device or a node may
/// stop with the resource, or if a member's own `target-role` or a restart is in the way.
#[utoipa::path(post, path = "/v1/disable", params(Force), request_body = DisableRequest,
    responses((status = 200, body = AppliedAnswer)))]
pub(super) async fn disable(guarded: Guarded, body: Bytes) -> Handled {
    let DisableRequest { resource } = read(&body)?;
    check(&[&resource], None)?;
    let id = resource.clone();
    let obstacle = guarded.core.ask(move |view| {
        let cib = view.cluster().cib();
        if reserve::may_depend_on(cib, &id) {
            return Some(format!("a fence device or a node may stop together with {id}"));
        }
        (!is_plain_stop(cib, &id))
            .then(|| format!("{id} has other target roles, which have to change too"))
    });
    match obstacle.await {
        Some(None) => apply(&guarded, Command::Disable { resource }).await,
        Some(Some(text)) => {
            let hint =
                "Nothing was changed. `lockstep resource disable` checks what follows first.";
            Err(problem(StatusCode::PRECONDITION_FAILED, text, Some(hint)).into())
        }
        None => Err(stopping().into()),
    }
}

/// Sets or removes a node attribute
#[utoipa::path(post, path = "/v1/attribute", params(Force), request_body = AttributeBody,
    responses((status = 200, body = AppliedAnswer)))]
pub(super) async fn attribute(
    guarded: Guarded,
    Extension(unknown): Extension<Unknown>,
    body: Bytes,
) -> Handled {
    let request: AttributeRequest = read(&body)?;
    let names = [request.node.as_str(), request.name.as_str()];
    check(&names, request.value.as_deref())?;
    if request.value.is_none() {
        unknown.refuse()?;
    }
    check_not_held(&guarded.core, &request).await?;
    let hold: HoldRequest = read(&body)?;
    if request.lifetime == LifetimeText::Reboot && hold != HoldRequest::default() {
        let held = Command::HoldAttribute {
            node: request.node,
            name: request.name,
            value: request.value,
            delay_ms: (!hold.private).then_some(hold.delay_ms),
        };
        return apply(&guarded, held).await;
    }
    let command = Command::SetAttribute {
        node: request.node,
        name: request.name,
        value: request.value,
        lifetime: request.lifetime.into(),
    };
    apply(&guarded, command).await
}

/// Refuses to end the standby of the machine that a rolling restart is working on.
async fn check_not_held(core: &CoreHandle, request: &AttributeRequest) -> Result<(), ApiError> {
    if request.name != "standby" || request.value.as_deref().is_some_and(is_true) {
        return Ok(());
    }
    let held = core.ask(|view| view.cluster().rollout().held_node().map(str::to_owned)).await;
    match held.flatten().filter(|node| node.eq_ignore_ascii_case(&request.node)) {
        Some(node) => {
            Err(problem(StatusCode::PRECONDITION_FAILED, standby_refusal(&node), None).into())
        }
        None => Ok(()),
    }
}

/// Clears failures
///
/// The affected resources are then probed.
#[utoipa::path(post, path = "/v1/cleanup", params(Force), request_body = CleanupRequest,
    responses((status = 200, body = AppliedAnswer)))]
pub(super) async fn cleanup(
    guarded: Guarded,
    Extension(unknown): Extension<Unknown>,
    body: Bytes,
) -> Handled {
    let request: CleanupRequest = read(&body)?;
    unknown.refuse()?;
    let names = [&request.resource, &request.node, &request.task]
        .map(|name| name.as_deref().unwrap_or("-"));
    check(&names, None)?;
    apply(&guarded, Command::Cleanup { what: request.into() }).await
}

/// Treats a resource as failed on a node
#[utoipa::path(post, path = "/v1/fail", request_body = FailRequest,
    responses((status = 200, body = AppliedAnswer)))]
pub(super) async fn fail(guarded: Guarded, body: Bytes) -> Handled {
    let FailRequest { resource, node } = read(&body)?;
    check(&[&resource, &node], None)?;
    apply(&guarded, Command::Fail { node, resource }).await
}

/// Changes a ticket
#[utoipa::path(post, path = "/v1/ticket", params(Force), request_body = TicketRequest,
    responses((status = 200, body = AppliedAnswer)))]
pub(super) async fn ticket(
    guarded: Guarded,
    Extension(unknown): Extension<Unknown>,
    body: Bytes,
) -> Handled {
    let TicketRequest { ticket, change } = read(&body)?;
    let (name, value) = match &change {
        TicketChangeText::Attribute { name, value } => (name.as_str(), value.as_deref()),
        _ => ("-", None),
    };
    check(&[&ticket, name], value)?;
    if matches!(change, TicketChangeText::Attribute { value: None, .. }) {
        unknown.refuse()?;
    }
    let change = TicketChange::from(change);
    apply(&guarded, Command::Ticket { ticket, change }).await
}

/// Confirms that a node is down
///
/// If it is not, its services run twice.
#[utoipa::path(post, path = "/v1/confirm-fenced", request_body = ConfirmFencedRequest,
    responses((status = 200, body = AppliedAnswer)))]
pub(super) async fn confirm_fenced(guarded: Guarded, body: Bytes) -> Handled {
    let ConfirmFencedRequest { node } = read(&body)?;
    let core = &guarded.core;
    if let Some(part) = core.keeps_answering(&node).await {
        let text = format!("{node} is not down: its {part} answers");
        let hint = format!("Switch the machine off first, or use `lockstep node fence {node}`.");
        return Err(problem(StatusCode::PRECONDITION_FAILED, text, Some(&hint)).into());
    }
    match core.hear_that_it_is_down(&node).await {
        // The group writes it to the log itself.
        Ok(true) => Ok(Json(AppliedAnswer { index: *core.news().borrow(), events: Vec::new() })
            .into_response()),
        Ok(false) => {
            let name = node.clone();
            let command = core.ask(move |view| view.cluster().confirmation(name)).await;
            apply(&guarded, command.unwrap_or(Command::ConfirmFenced { node })).await
        }
        Err(why) => {
            let text = format!(
                "the confirmation for {node} holds for {} s, but there is still no quorum: {why}",
                CONFIRMATION_MS / 1_000
            );
            let hint = "If half of the controllers are left, confirm each missing machine. \
                        `lockstep cluster take-over` continues without all missing controllers.";
            Err(problem(StatusCode::SERVICE_UNAVAILABLE, text, Some(hint)).into())
        }
    }
}

pub(super) fn read<T: DeserializeOwned>(body: &[u8]) -> Result<T, ApiError> {
    // A list would be read as the fields in their order, and an empty list as a request without
    // limits.
    if !body.trim_ascii_start().starts_with(b"{") {
        let text = "the request must be a JSON object, for example {\"node\": \"n1\"}";
        return Err(ApiError::from(problem(StatusCode::BAD_REQUEST, text, None)));
    }
    serde_json::from_slice(body).map_err(|error| {
        let text = format!("invalid request: {error}");
        ApiError::from(problem(StatusCode::BAD_REQUEST, text, None))
    })
}

/// Checks that names and a value can be stored in the CIB.
pub(super) fn check(names: &[&str], value: Option<&str>) -> Result<(), ApiError> {
    check_storable(names, value)
        .map_err(|text| ApiError::from(problem(StatusCode::BAD_REQUEST, text, None)))
}

pub(super) async fn apply(guarded: &Guarded, command: Command) -> Handled {
    let core = &guarded.core;
    match guarded.submit(command).await {
        Ok(index) => {
            let events: Vec<_> = core.events_at(index).iter().map(EventText::from).collect();
            Ok(Json(AppliedAnswer { index, events }).into_response())
        }
        Err(error) => Err(not_applied(&error, core.is_disk_full()).into()),
    }
}

pub(super) fn not_applied(error: &NotDone, is_disk_full: bool) -> Response {
    let error = match error {
        NotDone::Denied(denied) => return restricted::refused(denied),
        NotDone::Fences(nodes) => {
            let text = format!("this change gets {} fenced", some_of(nodes));
            let hint = "Nothing was changed. The parameter `force=true` applies it anyway.";
            return problem(StatusCode::PRECONDITION_FAILED, text, Some(hint));
        }
        NotDone::Failed(error) => error,
    };
    let code = match error {
        SubmitError::Refused(Refusal::OtherEpoch { .. }) => StatusCode::CONFLICT,
        SubmitError::Refused(
            Refusal::UnknownNode(_) | Refusal::UnknownResource(_) | Refusal::UnknownTicket(_),
        ) => StatusCode::NOT_FOUND,
        SubmitError::Refused(
            Refusal::IsOnline(_)
            | Refusal::MayRunServices { .. }
            | Refusal::MayBeRenamed { .. }
            | Refusal::NotRenamed { .. },
        ) => StatusCode::PRECONDITION_FAILED,
        SubmitError::Refused(Refusal::NotRenamedYet { .. }) => StatusCode::SERVICE_UNAVAILABLE,
        SubmitError::Refused(Refusal::SetAside) => StatusCode::INTERNAL_SERVER_ERROR,
        SubmitError::Refused(_) => StatusCode::UNPROCESSABLE_ENTITY,
        SubmitError::Slow => StatusCode::GATEWAY_TIMEOUT,
        SubmitError::NotProposed(_) | SubmitError::Stopping => StatusCode::SERVICE_UNAVAILABLE,
    };
    problem(code, error.to_string(), why_slow(error, is_disk_full))
}

/// Why there was no answer in time, as far as this controller knows.
fn why_slow(error: &SubmitError, is_disk_full: bool) -> Option<&'static str> {
    let is_slow = matches!(error, SubmitError::Slow);
    (is_slow && is_disk_full).then_some(
        "the disk of this controller is full: free some space, or ask another controller (`--api`) for the result",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_waits_for_a_full_disk_is_told_so() {
        let why = why_slow(&SubmitError::Slow, true);
        assert!(why.is_some_and(|why| why.contains("disk of this controller is full")), "{why:?}");
        assert_eq!(why_slow(&SubmitError::Slow, false), None);
        assert_eq!(why_slow(&SubmitError::Stopping, true), None);
    }
}
