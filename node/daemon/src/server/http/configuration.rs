//! The request that replaces the configuration.

use std::sync::Arc;

use axum::Json;
use axum::body::Bytes;
use axum::extract::Extension;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use lockstep_base::clock;
use lockstep_engine::config::resolve;
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::places;
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::command::{Command, Epoch};
use lockstep_model::cluster::versions::{HOLD, is_level_held};
use lockstep_model::cluster::{Refusal, as_patch, is_in_force, status};
use lockstep_model::policy::{self, Admitted, NotAdmitted};
use lockstep_model::support::Missing;
use serde::Deserialize;
use tokio::task::spawn_blocking;
use utoipa::IntoParams;

use super::change::not_applied;
use super::error::{ApiError, Handled};
use super::guard::{Guarded, NotDone, Restriction};
use super::ownership;
use super::query::Parameters;
use super::restricted;
use super::server::{problem, stopping};
use super::unknown::Unknown;
use crate::api::types::{ConfigAnswer, MAX_MESSAGE};
use crate::server::driver::{Asker, CoreHandle, SubmitError};

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct Expectation {
    /// Version of the configuration to replace, for example `0.12`; by default any.
    expected: Option<String>,
    /// Accepts the configuration even if it causes a fencing, if ignored or oversized settings can do damage, or if two
    /// resources would own the same thing.
    #[serde(default)]
    force: bool,
    /// A message for the history, of up to 1000 bytes.
    message: Option<String>,
}

/// Replaces the configuration
///
/// The status section of the body is ignored: the cluster keeps its own. The configuration that is already in force
/// gets no new version, unless the body has a higher `epoch`.
#[utoipa::path(post, path = "/v1/config", params(Expectation),
    request_body(content = String, content_type = "application/xml", description = "A CIB"),
    responses((status = 200, body = ConfigAnswer)))]
pub(super) async fn replace(
    guarded: Guarded,
    Parameters(expectation): Parameters<Expectation>,
    Extension(unknown): Extension<Unknown>,
    body: Bytes,
) -> Handled {
    Ok(Json(replaced(&guarded, expectation, &unknown, body).await?).into_response())
}

async fn replaced(
    guarded: &Guarded,
    expectation: Expectation,
    unknown: &Unknown,
    mut body: Bytes,
) -> Result<ConfigAnswer, ApiError> {
    let core = &guarded.core;
    let not_done = |error| ApiError::from(not_applied(&error, core.is_disk_full()));
    let mut expected = expectation.expected.as_deref().map(parse_epoch).transpose()?;
    if expected.is_none() {
        unknown.refuse()?;
    }
    let mut hides = false;
    if let Some(restriction) = &guarded.restriction {
        (body, hides) = merged(Arc::clone(restriction), body).await?;
        // The change must fail if the configuration changes before it is applied.
        let present = status::epoch(&restriction.cib);
        if let Some(expected) = expected.replace(present).filter(|given| *given != present) {
            let refusal = Refusal::OtherEpoch { expected, present };
            return Err(not_done(NotDone::Failed(refusal.into())));
        }
    }
    let now = core.ask(|view| view.now().at).await.ok_or_else(stopping)?;
    check_message(expectation.message.as_deref())?;
    let mut admitted = admit(body, now).await?;
    if !expectation.force {
        refuse_new_harm(core, &admitted.harmful).await?;
    }
    // They are about the whole configuration, and quote its values.
    let notes = std::mem::take(&mut admitted.notes).into_iter().filter(|_| !hides);
    let notes = notes.map(Into::into).collect();
    let mut cib = admitted.into_stored();
    if status::option(&cib, HOLD).is_none() {
        refuse_to_drop_hold(core).await?;
    }
    // The cluster keeps its own status, so that of the given CIB need not be replicated.
    let root = cib.root();
    places::remove_children(&mut cib, root, "status");
    let cib = refuse_other_spelling(core, cib).await?;
    // A refusal of twins would tell a user whether a guess at a hidden value is right.
    let cib = ownership::check(core, cib, expectation.force || hides).await?;
    // The answer would tell a user whether a guess at a hidden value is right.
    if !hides && let Some((epoch, index)) = in_force(core, expected, &cib).await {
        return Ok(ConfigAnswer { epoch: epoch.to_string(), index, notes });
    }
    let index = submit(&guarded.with_message(expectation.message), expected, cib)
        .await
        .map_err(not_done)?;
    let epoch = core.ask(|view| view.cluster().epoch().to_string()).await.ok_or_else(stopping)?;
    Ok(ConfigAnswer { epoch, index, notes })
}

pub(super) fn check_message(message: Option<&str>) -> Result<(), ApiError> {
    if message.is_none_or(|message| message.len() <= MAX_MESSAGE) {
        return Ok(());
    }
    let text = format!("the message is longer than {MAX_MESSAGE} bytes");
    let hint = "Nothing was changed. Try again without the message.";
    Err(ApiError::from(problem(StatusCode::UNPROCESSABLE_ENTITY, text, Some(hint))))
}

/// The present version and log index, if a quorum confirms that the cluster already has a configuration.
async fn in_force(
    core: &CoreHandle,
    expected: Option<Epoch>,
    cib: &Document,
) -> Option<(Epoch, u64)> {
    let compare = async || {
        let asked = core.ask(|view| {
            let cluster = view.cluster();
            cluster.is_configured().then(|| (view.shared_cib(), cluster.index()))
        });
        let (present, index) = asked.await??;
        let (epoch, cib) = (status::epoch(&present), cib.clone());
        // `cibadmin --bump` asks for a new version in this way.
        let is_wanted = expected.is_none_or(|one| one == epoch) && status::epoch(&cib) <= epoch;
        let is_equal = spawn_blocking(move || is_wanted && is_in_force(&present, &cib));
        is_equal.await.ok()?.then_some((epoch, index))
    };
    // A real change does not wait for the leader's word.
    compare().await?;
    if core.behind(Asker::Operator).await.is_some() {
        return None;
    }
    compare().await
}

/// The whole configuration, if a restricted user's view of it is replaced by `body`. Also says whether that view lacks
/// anything.
async fn merged(restriction: Arc<Restriction>, body: Bytes) -> Result<(Bytes, bool), ApiError> {
    let merge = move || {
        let Restriction { rights, cib } = &*restriction;
        let given = Document::parse(&body, &Limits::default()).map_err(|error| {
            ApiError::from(problem(StatusCode::BAD_REQUEST, error.to_string(), Some(error.hint())))
        })?;
        let merged = rights.merge(cib, &given).map_err(|denied| restricted::refused(&denied))?;
        Ok((merged.to_xml().into(), !rights.see_all(cib)))
    };
    spawn_blocking(merge).await.map_err(|_| stopping())?
}

/// Checks a configuration before it is proposed, so that a refused one changes nothing.
async fn admit(body: Bytes, now: i64) -> Result<Admitted, ApiError> {
    match spawn_blocking(move || policy::admit(&body, clock::local(now))).await {
        Ok(admitted) => admitted.map_err(|refused| ApiError::from(not_admitted(&refused))),
        Err(_) => {
            let text = "the engine failed on this CIB: please report it";
            Err(ApiError::from(problem(StatusCode::UNPROCESSABLE_ENTITY, text, None)))
        }
    }
}

/// Harmful settings that are already in force must not prevent other changes.
async fn refuse_new_harm(core: &CoreHandle, harmful: &[Missing]) -> Result<(), ApiError> {
    if harmful.is_empty() {
        return Ok(());
    }
    let present = core.ask(|view| view.shared_cib()).await.ok_or_else(stopping)?;
    let known = spawn_blocking(move || policy::unusable(&present)).await.map_err(|_| stopping())?;
    let is_new = |one: &&Missing| known.iter().all(|known| known.text != one.text);
    let Some(harm) = harmful.iter().find(is_new) else {
        return Ok(());
    };
    let hint = "Nothing was changed. `--force` (`force=true`) applies it anyway.";
    Err(ApiError::from(problem(StatusCode::UNPROCESSABLE_ENTITY, harm.to_string(), Some(hint))))
}

/// Refuses a new connection `N4` beside the machine `n4`. No executor would answer it, so that machine would be fenced.
async fn refuse_other_spelling(core: &CoreHandle, cib: Document) -> Result<Document, ApiError> {
    let read = spawn_blocking(move || (connections(&cib), cib));
    let (names, cib) = read.await.map_err(|_| stopping())?;
    let found = core.ask(move |view| {
        let cluster = view.cluster();
        let mut misspelt =
            names.into_iter().filter_map(|it| Some((cluster.other_spelling(&it)?, it)));
        misspelt.find(|(_, name)| !connections(cluster.cib()).contains(name))
    });
    let Some((known, node)) = found.await.ok_or_else(stopping)? else { return Ok(cib) };
    let text = format!("the remote node {node} differs from the machine {known} only in case");
    let hint = format!("Nothing was changed. Call it {known}, or choose another name.");
    Err(ApiError::from(problem(StatusCode::UNPROCESSABLE_ENTITY, text, Some(&hint))))
}

/// The names of all connections to remote and guest nodes.
fn connections(cib: &Document) -> Vec<String> {
    let Ok((_, roster)) = resolve(cib, Timestamp::utc(0)) else { return Vec::new() };
    let connections = roster.resources.iter().filter(|it| it.connection_to.is_some());
    connections.map(|it| it.id.clone()).collect()
}

/// The level never falls, so an older file or a revert must not end the hold on it by the way.
async fn refuse_to_drop_hold(core: &CoreHandle) -> Result<(), ApiError> {
    if !core.ask(|view| is_level_held(view.cluster().cib())).await.ok_or_else(stopping)? {
        return Ok(());
    }
    let text =
        format!("without the option {HOLD}, an upgrade raises the level, and cannot be taken back");
    let hint = format!(
        "Nothing was changed. Keep {HOLD}=true, or end the hold: `lockstep option set {HOLD}=false`."
    );
    Err(ApiError::from(problem(StatusCode::UNPROCESSABLE_ENTITY, text, Some(&hint))))
}

/// Replicates a patch if there is one that is shorter than the new configuration, and otherwise all of that.
async fn submit(guarded: &Guarded, expected: Option<Epoch>, cib: Document) -> Result<u64, NotDone> {
    let stopping = || NotDone::Failed(SubmitError::Stopping);
    let present = guarded.core.ask(move |view| {
        let cluster = view.cluster();
        let is_expected = expected.is_none_or(|expected| expected == cluster.epoch());
        is_expected.then(|| cluster.cib().clone())
    });
    let present = present.await.ok_or_else(stopping)?;
    let encode = move || (present.and_then(|present| as_patch(present, &cib)), cib.to_xml());
    let (patch, whole) = spawn_blocking(encode).await.map_err(|_| stopping())?;
    let is_shorter = |command: &Command| match command {
        Command::PatchConfig { patch, .. } => patch.len() < whole.len(),
        _ => false,
    };
    if let Some(patch) = patch.filter(is_shorter) {
        match guarded.submit(patch).await {
            // Another change got in first. That only matters if the client has named a version.
            Err(NotDone::Failed(SubmitError::Refused(_))) => {}
            done => return done,
        }
    }
    guarded.submit(Command::ReplaceConfig { expected, cib: whole.into_bytes() }).await
}

fn not_admitted(refused: &NotAdmitted) -> Response {
    let code =
        if refused.malformed { StatusCode::BAD_REQUEST } else { StatusCode::UNPROCESSABLE_ENTITY };
    problem(code, refused.to_string(), refused.hint.as_deref())
}

pub(super) fn parse_epoch(text: &str) -> Result<Epoch, ApiError> {
    let parse = |(admin, epoch): (&str, &str)| {
        Some(Epoch { admin: admin.parse().ok()?, epoch: epoch.parse().ok()? })
    };
    text.split_once('.').and_then(parse).ok_or_else(|| {
        let text = "`expected` must be ADMIN.EPOCH, for example 0.12";
        ApiError::from(problem(StatusCode::BAD_REQUEST, text, None))
    })
}
