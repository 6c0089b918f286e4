//! The request that renames resources. The executors try the new names first.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::Extension;
use axum::response::IntoResponse;
use lockstep_base::clock::Clock;
use lockstep_base::text::listed;
use lockstep_model::checks::{NameTrial, TRIAL, TRIED};
use lockstep_model::cluster::Refusal;
use lockstep_model::cluster::command::{Command, Epoch};
use lockstep_model::cluster::event::What;
use lockstep_model::cluster::nodes::hidden_attributes;
use lockstep_model::edit::rename::Names;
use tokio::time::{Instant, sleep};

use super::change::{check, not_applied, read};
use super::configuration::{check_message, parse_epoch};
use super::error::Handled;
use super::guard::{Guarded, NotDone};
use super::unknown::Unknown;
use crate::api::types::{ConfigAnswer, MAX_MESSAGE, RenameRequest};
use crate::server::driver::{CoreHandle, SubmitError};

/// Time for work under way to end, and for the executors to answer. A client waits longer.
const PATIENCE: Duration = Duration::from_secs(12);
/// Pause between two looks at the state.
const POLL: Duration = Duration::from_millis(200);

/// Renames resources
///
/// Running services go on, with their histories, failures and constraints. It is refused with 412 if a node does not
/// answer or an agent depends on the name, and with 503 while an action of the resource is under way.
#[utoipa::path(post, path = "/v1/rename", request_body = RenameRequest,
    responses((status = 200, body = ConfigAnswer)))]
pub(super) async fn rename(
    guarded: Guarded,
    Extension(unknown): Extension<Unknown>,
    body: Bytes,
) -> Handled {
    let RenameRequest { names, expected, message, dry_run } = read(&body)?;
    unknown.refuse()?;
    let all = Vec::from_iter(names.iter().flat_map(|(old, new)| [old.as_str(), new.as_str()]));
    // An empty name stands for a request without any.
    check(if all.is_empty() { &[""] } else { &all }, Some(&as_json(0, &names)))?;
    check_message(message.as_deref())?;
    let expected = expected.as_deref().map(parse_epoch).transpose()?;
    let guarded = guarded.with_message(message.or_else(|| Some(in_words(&names))));
    let (core, until) = (&guarded.core, Instant::now() + PATIENCE);
    let done = loop {
        match attempt(&guarded, (expected, &names), dry_run, until).await {
            Err(NotDone::Failed(SubmitError::Refused(Refusal::NotRenamedYet { .. })))
                if Instant::now() + PATIENCE / 2 < until =>
            {
                sleep(POLL).await;
            }
            done => break done,
        }
    };
    let answer = done.map_err(|error| not_applied(&error, core.is_disk_full()))?;
    Ok(Json(answer).into_response())
}

async fn attempt(
    guarded: &Guarded,
    (expected, names): (Option<Epoch>, &Names),
    dry_run: bool,
    until: Instant,
) -> Result<ConfigAnswer, NotDone> {
    let (core, asked) = (&guarded.core, names.clone());
    let checked = core.ask(move |view| {
        let cluster = view.cluster();
        let tried = cluster.check_rename(&asked)?;
        cluster.check_agents_of_rename(&asked).map(|()| (tried, cluster.epoch(), cluster.index()))
    });
    let (tried, present, index) = checked.await.ok_or_else(stopping)?.map_err(refused)?;
    let trial = NameTrial { id: Clock::start().unix_us(), names: names.clone() };
    let answered = try_names(&guarded.unsigned(), &trial, &tried, until).await;
    for (node, name) in tried.keys().flat_map(|node| [(node, TRIAL), (node, TRIED)]) {
        // What stays behind does no harm: each trial has its own id.
        if core.submit(hold(node, name, None)).await.is_err() {
            break;
        }
    }
    answered?;
    if dry_run {
        return Ok(ConfigAnswer { epoch: present.to_string(), index, notes: Vec::new() });
    }
    let index = guarded.submit(Command::Rename { expected, names: names.clone(), tried }).await?;
    let epoch = core.events_at(index).into_iter().find_map(|event| match event.what {
        What::Configured { epoch } => Some(epoch),
        _ => None,
    });
    Ok(ConfigAnswer { epoch: epoch.unwrap_or_default(), index, notes: Vec::new() })
}

/// Succeeds if the agents on these nodes find their services under the new names.
async fn try_names(
    guarded: &Guarded,
    trial: &NameTrial,
    nodes: &BTreeMap<String, u64>,
    until: Instant,
) -> Result<(), NotDone> {
    for node in nodes.keys() {
        guarded.submit(hold(node, TRIAL, Some(as_json(trial.id, &trial.names)))).await?;
    }
    for node in nodes.keys() {
        let mut answer = answer_of(&guarded.core, node, trial.id).await;
        while answer.is_none() && Instant::now() < until {
            sleep(POLL / 4).await;
            answer = answer_of(&guarded.core, node, trial.id).await;
        }
        let failure = match &answer {
            Some(missed) => missed.names.iter().next().map(|(old, new)| {
                let why = format!(
                    "its agent on {node} does not find the service under the name {new}, and would start a second \
                     one. Stop it first: lockstep resource disable {old} --wait"
                );
                (old, why)
            }),
            None => trial.names.keys().next().map(|old| {
                let why = format!(
                    "the executor of {node} has not tried the new name in time. The monitor may be slow. \
                     A stopped resource needs no trial"
                );
                (old, why)
            }),
        };
        if let Some((old, why)) = failure {
            return Err(refused(Refusal::NotRenamed { resource: old.clone(), why }));
        }
    }
    Ok(())
}

async fn answer_of(core: &CoreHandle, node: &str, id: u64) -> Option<NameTrial> {
    let node = node.to_owned();
    let answer = core.ask(move |view| {
        serde_json::from_str(hidden_attributes::latest(view.cluster().cib(), &node, TRIED)?).ok()
    });
    answer.await?.filter(|answer: &NameTrial| answer.id == id)
}

/// Without a message, the history would only show a deletion and a new resource.
fn in_words(names: &Names) -> String {
    let all = Vec::from_iter(names.iter().map(|(old, new)| format!("{old} to {new}")));
    let message = Some(format!("renamed {}", listed(&all))).filter(|it| it.len() <= MAX_MESSAGE);
    message.unwrap_or_else(|| format!("renamed {} resources", all.len()))
}

fn as_json(id: u64, names: &Names) -> String {
    // Plain data always encodes.
    serde_json::to_string(&NameTrial { id, names: names.clone() }).unwrap_or_default()
}

fn hold(node: &str, name: &str, value: Option<String>) -> Command {
    Command::HoldAttribute { node: node.to_owned(), name: name.to_owned(), value, delay_ms: None }
}

fn refused(refusal: Refusal) -> NotDone {
    NotDone::Failed(refusal.into())
}

fn stopping() -> NotDone {
    NotDone::Failed(SubmitError::Stopping)
}
