//! Requests that change something. Each becomes one command, and is answered when this controller
//! has applied it. Invalid requests are refused before anything is proposed.

use std::collections::BTreeMap;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Extension, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use lockstep_engine::parse::Document;
use lockstep_engine::places;
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use utoipa::IntoParams;

use super::author::Changed;
use super::query::Parameters;
use super::server::{problem, stopping};
use crate::analysis::drill::reserve;
use crate::api::types::{
    AppliedAnswer, AttributeBody, AttributeRequest, CleanupRequest, ConfigAnswer,
    ConfirmFencedRequest, DisableRequest, EventText, FailRequest, HoldRequest, LifetimeText,
    MAX_NAME, MAX_VALUE, TicketChangeText, TicketRequest,
};
use crate::base::clock;
use crate::model::cluster::command::{Command, Epoch, TicketChange};
use crate::model::cluster::feature::Feature;
use crate::model::cluster::{Refusal, as_patch, attributes};
use crate::model::policy::{self, NotAdmitted};
use crate::model::support::{self, Missing};
use crate::server::driver::{CoreHandle, SubmitError};

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct Expectation {
    /// Version of the configuration to replace, for example `0.12`; by default any.
    expected: Option<String>,
    /// Accepts the configuration even if ignored options can do damage.
    #[serde(default)]
    force: bool,
}

/// Replaces the configuration
///
/// The status section of the body is ignored: the cluster keeps its own.
#[utoipa::path(post, path = "/v1/config", params(Expectation),
    request_body(content = String, content_type = "application/xml", description = "A CIB"),
    responses((status = 200, body = ConfigAnswer)))]
pub(super) async fn config(
    State(core): State<CoreHandle>,
    Parameters(expectation): Parameters<Expectation>,
    Parameters(all): Parameters<BTreeMap<String, String>>,
    body: Bytes,
) -> Response {
    if expectation.expected.is_none()
        && let Err(refused) = only_known_of(all.keys(), &["expected", "force", "as"])
    {
        return *refused;
    }
    let expected = match expectation.expected.as_deref().map(parse_epoch) {
        None => None,
        Some(Some(epoch)) => Some(epoch),
        Some(None) => {
            let text = "`expected` must be ADMIN.EPOCH, for example 0.12";
            return problem(StatusCode::BAD_REQUEST, text, None);
        }
    };
    let Some(now) = core.ask(|view| view.now().at).await else {
        return stopping();
    };
    // Checked before it is proposed, so that a refused configuration changes nothing.
    let checked =
        tokio::task::spawn_blocking(move || policy::admit(&body, clock::local(now))).await;
    let mut admitted = match checked {
        Ok(Ok(admitted)) => admitted,
        Ok(Err(refused)) => return not_admitted(&refused),
        Err(_) => {
            let text = "the engine failed on this CIB: please report it";
            return problem(StatusCode::UNPROCESSABLE_ENTITY, text, None);
        }
    };
    let harmful = std::mem::take(&mut admitted.harmful);
    if !expectation.force && !harmful.is_empty() {
        // Harmful settings that are already in force must not prevent other changes.
        let known = core.ask(|view| support::missing(view.cluster().cib()));
        let Some(known) = known.await else {
            return stopping();
        };
        let is_new = |one: &&Missing| known.iter().all(|known| known.text != one.text);
        if let Some(harm) = harmful.iter().find(is_new) {
            let hint = "Nothing was changed. `--force` (`force=true`) applies it anyway.";
            return problem(StatusCode::UNPROCESSABLE_ENTITY, harm.to_string(), Some(hint));
        }
    }
    let notes = std::mem::take(&mut admitted.notes);
    let Some(level) = core.ask(|view| view.cluster().versions().level()).await else {
        return stopping();
    };
    let mut cib = admitted.for_level(level);
    // The cluster keeps its own status, so that of the given CIB need not be replicated.
    let root = cib.root();
    places::remove_children(&mut cib, root, "status");
    match submit_config(&core, expected, cib, level).await {
        Ok(index) => match core.ask(|view| view.cluster().epoch().to_string()).await {
            Some(epoch) => {
                let notes = notes.into_iter().map(Into::into).collect();
                let answer = Json(ConfigAnswer { epoch, index, notes });
                (Extension(Changed(index)), answer).into_response()
            }
            None => stopping(),
        },
        Err(error) => not_applied(&error, core.is_disk_full()),
    }
}

/// Replicates a patch if there is one that is shorter than the new configuration, and otherwise all of that.
async fn submit_config(
    core: &CoreHandle,
    expected: Option<Epoch>,
    cib: Document,
    level: u16,
) -> Result<u64, SubmitError> {
    let present = core.ask(move |view| {
        let cluster = view.cluster();
        let is_expected = expected.is_none_or(|expected| expected == cluster.epoch());
        (Feature::ReplicatesChanges.is_in(level) && is_expected).then(|| cluster.cib().clone())
    });
    let present = present.await.ok_or(SubmitError::Stopping)?;
    let encode = move || (present.and_then(|present| as_patch(present, &cib)), cib.to_xml());
    let (patch, whole) =
        tokio::task::spawn_blocking(encode).await.map_err(|_| SubmitError::Stopping)?;
    let is_shorter = |command: &Command| match command {
        Command::PatchConfig { patch, .. } => patch.len() < whole.len(),
        _ => false,
    };
    if let Some(patch) = patch.filter(is_shorter) {
        match core.submit(patch).await {
            // Another change got in first. That only matters if the client has named a version.
            Err(SubmitError::Refused(_)) => {}
            done => return done,
        }
    }
    core.submit(Command::ReplaceConfig { expected, cib: whole.into_bytes() }).await
}

/// Stops a resource, and keeps it stopped
///
/// This is much quicker than replacing a large configuration. It is refused with 412 if a fence device or a node may
/// stop with the resource.
#[utoipa::path(post, path = "/v1/disable", request_body = DisableRequest,
    responses((status = 200, body = AppliedAnswer)))]
pub(super) async fn disable(State(core): State<CoreHandle>, body: Bytes) -> Response {
    let resource = match read::<DisableRequest>(&body) {
        Ok(DisableRequest { resource }) => resource,
        Err(refused) => return *refused,
    };
    if let Err(refused) = check(&[&resource], None) {
        return *refused;
    }
    let id = resource.clone();
    match core.ask(move |view| reserve::may_depend_on(view.cluster().cib(), &id)).await {
        Some(false) => apply(&core, Command::Disable { resource }).await,
        Some(true) => {
            let text = format!("a fence device or a node may stop together with {resource}");
            let hint =
                "Nothing was changed. `lockstep resource disable` checks what follows first.";
            problem(StatusCode::PRECONDITION_FAILED, text, Some(hint))
        }
        None => stopping(),
    }
}

/// Sets or removes a node attribute
#[utoipa::path(post, path = "/v1/attribute", request_body = AttributeBody,
    responses((status = 200, body = AppliedAnswer)))]
pub(super) async fn attribute(State(core): State<CoreHandle>, body: Bytes) -> Response {
    let request = match read::<AttributeRequest>(&body) {
        Ok(request) => request,
        Err(refused) => return *refused,
    };
    let names = [request.node.as_str(), request.name.as_str()];
    if let Err(refused) = check(&names, request.value.as_deref()) {
        return *refused;
    }
    if request.value.is_none()
        && let Err(refused) =
            only_known(&body, &["node", "name", "value", "lifetime", "private", "delay_ms"])
    {
        return *refused;
    }
    let hold = match read::<HoldRequest>(&body) {
        Ok(hold) => hold,
        Err(refused) => return *refused,
    };
    if request.lifetime == LifetimeText::Reboot && hold != HoldRequest::default() {
        let held = Command::HoldAttribute {
            node: request.node.clone(),
            name: request.name.clone(),
            value: request.value.clone(),
            delay_ms: (!hold.private).then_some(hold.delay_ms),
        };
        let level = core.ask(|view| view.cluster().versions().level());
        // As long as one controller does not support this, the attribute is set like any other.
        if level.await.is_some_and(|level| level >= held.since()) {
            return apply(&core, held).await;
        }
    }
    if let Err(refused) = check_id(&core, &request).await {
        return *refused;
    }
    let command = Command::SetAttribute {
        node: request.node,
        name: request.name,
        value: request.value,
        lifetime: request.lifetime.into(),
    };
    apply(&core, command).await
}

/// Refuses an attribute for which older controllers would make an invalid id. That would block other changes.
async fn check_id(core: &CoreHandle, request: &AttributeRequest) -> Result<(), Box<Response>> {
    if request.lifetime == LifetimeText::Reboot || request.value.is_none() {
        return Ok(());
    }
    let (node, name) = (request.node.clone(), request.name.clone());
    let is_too_early = core.ask(move |view| {
        let cluster = view.cluster();
        !Feature::MakesValidIds.is_in(cluster.versions().level())
            && attributes::needs_valid_ids(cluster.cib(), &node, &name)
    });
    if is_too_early.await != Some(true) {
        return Ok(());
    }
    let text = format!(
        "a permanent attribute cannot be called '{}' before every controller is upgraded",
        request.name
    );
    let hint = "Nothing was changed. Choose another name, with letters, digits, '-' and '_' only.";
    Err(Box::new(problem(StatusCode::UNPROCESSABLE_ENTITY, text, Some(hint))))
}

/// Clears failures
///
/// The affected resources are then probed.
#[utoipa::path(post, path = "/v1/cleanup", request_body = CleanupRequest,
    responses((status = 200, body = AppliedAnswer)))]
pub(super) async fn cleanup(State(core): State<CoreHandle>, body: Bytes) -> Response {
    let request = match read::<CleanupRequest>(&body) {
        Ok(request) => request,
        Err(refused) => return *refused,
    };
    if let Err(refused) =
        only_known(&body, &["resource", "node", "task", "interval_ms", "everything"])
    {
        return *refused;
    }
    let names = [&request.resource, &request.node, &request.task]
        .map(|name| name.as_deref().unwrap_or("-"));
    if let Err(refused) = check(&names, None) {
        return *refused;
    }
    apply(&core, Command::Cleanup { what: request.into() }).await
}

/// Treats a resource as failed on a node
#[utoipa::path(post, path = "/v1/fail", request_body = FailRequest,
    responses((status = 200, body = AppliedAnswer)))]
pub(super) async fn fail(State(core): State<CoreHandle>, body: Bytes) -> Response {
    let FailRequest { resource, node } = match read::<FailRequest>(&body) {
        Ok(request) => request,
        Err(refused) => return *refused,
    };
    if let Err(refused) = check(&[&resource, &node], None) {
        return *refused;
    }
    apply(&core, Command::Fail { node, resource }).await
}

/// Changes a ticket
#[utoipa::path(post, path = "/v1/ticket", request_body = TicketRequest,
    responses((status = 200, body = AppliedAnswer)))]
pub(super) async fn ticket(State(core): State<CoreHandle>, body: Bytes) -> Response {
    let TicketRequest { ticket, change } = match read::<TicketRequest>(&body) {
        Ok(request) => request,
        Err(refused) => return *refused,
    };
    let (name, value) = match &change {
        TicketChangeText::Attribute { name, value } => (name.as_str(), value.as_deref()),
        _ => ("-", None),
    };
    if let Err(refused) = check(&[&ticket, name], value) {
        return *refused;
    }
    if matches!(change, TicketChangeText::Attribute { value: None, .. })
        && let Err(refused) = only_known(&body, &["ticket", "change", "name", "value"])
    {
        return *refused;
    }
    let change = TicketChange::from(change);
    apply(&core, Command::Ticket { ticket, change }).await
}

/// Confirms that a node is down
///
/// If it is not, its services run twice.
#[utoipa::path(post, path = "/v1/confirm-fenced", request_body = ConfirmFencedRequest,
    responses((status = 200, body = AppliedAnswer)))]
pub(super) async fn confirm_fenced(State(core): State<CoreHandle>, body: Bytes) -> Response {
    let node = match read::<ConfirmFencedRequest>(&body) {
        Ok(ConfirmFencedRequest { node }) => node,
        Err(refused) => return *refused,
    };
    match core.hear_that_it_is_down(&node).await {
        // The group writes it to the log itself.
        Ok(true) => {
            Json(AppliedAnswer { index: *core.news().borrow(), events: Vec::new() }).into_response()
        }
        Ok(false) => apply(&core, Command::ConfirmFenced { node }).await,
        Err(why) => {
            let text = format!(
                "the confirmation for {node} was noted here, but there is still no quorum: {why}"
            );
            let hint = "`lockstep cluster take-over` continues without all missing controllers.";
            problem(StatusCode::SERVICE_UNAVAILABLE, text, Some(hint))
        }
    }
}

pub(super) fn read<T: DeserializeOwned>(body: &[u8]) -> Result<T, Box<Response>> {
    // A list would be read as the fields in their order, and an empty list as a request without
    // limits.
    if !body.trim_ascii_start().starts_with(b"{") {
        let text = "the request must be a JSON object, for example {\"node\": \"n1\"}";
        return Err(Box::new(problem(StatusCode::BAD_REQUEST, text, None)));
    }
    serde_json::from_slice(body).map_err(|error| {
        let text = format!("invalid request: {error}");
        Box::new(problem(StatusCode::BAD_REQUEST, text, None))
    })
}

/// Refuses a body with an unknown field. This is for requests that do more without a field, which may be misspelt.
fn only_known(body: &[u8], known: &[&str]) -> Result<(), Box<Response>> {
    only_known_of(read::<BTreeMap<String, IgnoredAny>>(body)?.keys(), known)
}

fn only_known_of<'n>(
    mut names: impl Iterator<Item = &'n String>,
    known: &[&str],
) -> Result<(), Box<Response>> {
    let Some(unknown) = names.find(|name| !known.contains(&name.as_str())) else {
        return Ok(());
    };
    let text = format!("invalid request: {unknown:?} is unknown");
    let hint = format!("Nothing was changed. This request has {}.", known.join(", "));
    Err(Box::new(problem(StatusCode::BAD_REQUEST, text, Some(&hint))))
}

/// Checks that names and a value can be stored in the CIB.
pub(super) fn check(names: &[&str], value: Option<&str>) -> Result<(), Box<Response>> {
    let refused = |text: String| Box::new(problem(StatusCode::BAD_REQUEST, text, None));
    for name in names {
        if name.is_empty() || name.chars().count() > MAX_NAME || !name.chars().all(is_plain) {
            return Err(refused(format!("{name:?} is not a valid name")));
        }
    }
    let is_sayable = |c: char| is_plain(c) || matches!(c, '\t' | '\n' | '\r');
    match value {
        Some(value) if value.chars().count() > MAX_VALUE || !value.chars().all(is_sayable) => {
            let text = format!("the value is longer than {MAX_VALUE} characters, or is not text");
            Err(refused(text))
        }
        _ => Ok(()),
    }
}

/// Whether a character is visible, and allowed in XML.
fn is_plain(c: char) -> bool {
    !c.is_control() && !matches!(c, '\u{FFFE}' | '\u{FFFF}')
}

pub(super) async fn apply(core: &CoreHandle, command: Command) -> Response {
    match core.submit(command).await {
        Ok(index) => {
            let events: Vec<_> = core.events_at(index).iter().map(EventText::from).collect();
            let has_changed = !events.is_empty();
            let mut answer = Json(AppliedAnswer { index, events }).into_response();
            if has_changed {
                answer.extensions_mut().insert(Changed(index));
            }
            answer
        }
        Err(error) => not_applied(&error, core.is_disk_full()),
    }
}

fn not_admitted(refused: &NotAdmitted) -> Response {
    let code =
        if refused.malformed { StatusCode::BAD_REQUEST } else { StatusCode::UNPROCESSABLE_ENTITY };
    problem(code, refused.to_string(), refused.hint.as_deref())
}

fn not_applied(error: &SubmitError, is_disk_full: bool) -> Response {
    let code = match error {
        SubmitError::Refused(Refusal::OtherEpoch { .. }) => StatusCode::CONFLICT,
        SubmitError::Refused(
            Refusal::UnknownNode(_) | Refusal::UnknownResource(_) | Refusal::UnknownTicket(_),
        ) => StatusCode::NOT_FOUND,
        SubmitError::Refused(Refusal::IsOnline(_)) => StatusCode::PRECONDITION_FAILED,
        SubmitError::Refused(_) | SubmitError::TooEarly(_) => StatusCode::UNPROCESSABLE_ENTITY,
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

fn parse_epoch(text: &str) -> Option<Epoch> {
    let (admin, epoch) = text.split_once('.')?;
    Some(Epoch { admin: admin.parse().ok()?, epoch: epoch.parse().ok()? })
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
