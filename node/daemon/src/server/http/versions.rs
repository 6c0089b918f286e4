//! The history of the configuration, and the way back to an earlier version.

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use lockstep_engine::places;
use lockstep_model::cluster::changelog::Change;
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
    let Some(changelog) = core.ask(|view| view.cluster().changelog().clone()).await else {
        return stopping();
    };
    with_engine(move || {
        let recent =
            changelog.iter().filter(|change| change.at >= since.map_or(i64::MIN, i64::from));
        Ok(Json(Vec::from_iter(recent.filter_map(|change| described(change, name.as_deref()))))
            .into_response())
    })
    .await
}

/// `None` if the change is not about that name.
fn described(change: &Change, name: Option<&str>) -> Option<ConfigVersion> {
    let wording = describe(&change.differences);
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
        let parse = |text: String| {
            Epoch::parse(&text).ok_or(format!("'{text}' is not a version, such as 0.12"))
        };
        changelog
            .revert(&mut cib, version.map(parse).transpose()?)
            .map_err(|error| error.to_string())?;
        let root = cib.root();
        places::remove_children(&mut cib, root, "status");
        Ok(Json(ConfigText { cib: cib.to_xml(), expected: status::epoch(&cib).to_string() })
            .into_response())
    })
    .await
}
