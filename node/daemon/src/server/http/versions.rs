//! The history of the configuration, and the way back to an earlier version.

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use lockstep_engine::parse::Document;
use lockstep_engine::places;
use lockstep_model::cluster::changelog::{Change, Changelog, Meaning};
use lockstep_model::cluster::command::Epoch;
use lockstep_model::cluster::status;
use serde::Deserialize;
use utoipa::IntoParams;

use super::query::Parameters;
use super::server::stopping;
use super::trial::with_engine;
use crate::analysis::changes::describe;
use crate::api::types::{ConfigText, ConfigVersion};
use crate::server::driver::CoreHandle;

#[derive(Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(default)]
pub(super) struct Selection {
    /// Only changes from this time on, in seconds since 1970.
    #[param(value_type = Option<u64>, maximum = 4294967295.0)]
    since: Option<u32>,
    /// Only changes of this resource or node.
    name: Option<String>,
}

#[derive(Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(default)]
pub(super) struct Wanted {
    /// A version, as `ADMIN.EPOCH`; by default the one before an operator's latest change.
    version: Option<String>,
}

/// List the changes of the configuration, oldest first
#[utoipa::path(get, path = "/v1/config/history", params(Selection), responses((status = 200, body = [ConfigVersion])))]
pub(super) async fn versions(
    State(core): State<CoreHandle>,
    Parameters(Selection { since, name }): Parameters<Selection>,
) -> Response {
    let asked =
        core.ask(|view| (view.cluster().changelog().clone(), view.cluster().messages().clone()));
    let Some((changelog, messages)) = asked.await else {
        return stopping();
    };
    with_engine(move || {
        let since = since.map_or(i64::MIN, i64::from);
        let recent = changelog.operations().filter(|(change, _)| change.at >= since);
        let wanted = recent.filter_map(|(change, meaning)| {
            described(change, &meaning, messages.get(&change.index), name.as_deref())
        });
        Ok(Json(Vec::from_iter(wanted)).into_response())
    })
    .await
}

/// `None` if the change is not about that name.
fn described(
    change: &Change,
    meaning: &Meaning,
    message: Option<&String>,
    name: Option<&str>,
) -> Option<ConfigVersion> {
    let mut wording = describe(&change.differences);
    let mut tell = |sentence| wording.sentences = vec![sentence];
    match meaning {
        Meaning::Edit => {}
        Meaning::Restart(id) => tell(format!("restarted {id}")),
        Meaning::StopForDeletion(id) => tell(format!("stopped {id} in order to delete it")),
        Meaning::RollingRestart => tell("asked for a rolling restart".to_owned()),
        Meaning::Release(id) => {
            tell(format!("let {id} leave the cluster without a stop"));
            wording.subjects.insert(id.clone());
        }
    }
    let is_wanted =
        name.is_none_or(|name| wording.subjects.contains(name) || wording.parents.contains(name));
    is_wanted.then(|| ConfigVersion {
        version: change.to.to_string(),
        previous: change.from.to_string(),
        index: change.index,
        at: change.at,
        author: change.author.as_ref().map(|(user, node)| format!("{user} on {node}")),
        by_agent: change.is_by_agent(),
        changes: wording.sentences,
        passing: *meaning != Meaning::Edit,
        message: message.cloned(),
    })
}

/// Get the configuration without the changes that operators have made since a version
///
/// Nothing is changed: `POST /v1/config` applies the answer.
#[utoipa::path(get, path = "/v1/config/reverted", params(Wanted), responses((status = 200, body = ConfigText)))]
pub(super) async fn reverted(
    State(core): State<CoreHandle>,
    Parameters(Wanted { version }): Parameters<Wanted>,
) -> Response {
    let asked = core.ask(|view| (view.cluster().changelog().clone(), view.cluster().cib().clone()));
    let Some((changelog, mut cib)) = asked.await else {
        return stopping();
    };
    with_engine(move || {
        revert(&changelog, &mut cib, version.as_deref())?;
        let expected = status::epoch(&cib);
        Ok(Json(config_text(cib, expected)).into_response())
    })
    .await
}

/// Undoes in a CIB what operators have changed since a version, or their latest change.
pub(super) fn revert(
    changelog: &Changelog,
    cib: &mut Document,
    version: Option<&str>,
) -> Result<(), String> {
    let parse = |text| Epoch::parse(text).ok_or(format!("'{text}' is not a version, such as 0.12"));
    let reverted = changelog.revert(cib, version.map(parse).transpose()?);
    reverted.map(drop).map_err(|error| error.to_string())
}

/// The configuration of a CIB, as the replacement of a version.
pub(super) fn config_text(mut cib: Document, expected: Epoch) -> ConfigText {
    let root = cib.root();
    places::remove_children(&mut cib, root, "status");
    ConfigText { cib: cib.to_xml(), expected: expected.to_string() }
}
