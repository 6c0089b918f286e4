//! The settings of one resource or node, for people.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use lockstep_base::clock;
use lockstep_engine::parse::Document;
use lockstep_model::cluster::{attributes, status};
use lockstep_model::edit;
use lockstep_model::edit::nvpairs::Pairs;
use serde::Deserialize;
use utoipa::IntoParams;

use super::query::Parameters;
use super::server::stopping;
use super::trial::with_engine;
use crate::analysis::redact::without_secret;
use crate::server::driver::CoreHandle;

#[derive(Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(default)]
pub(super) struct Owner {
    resource: Option<String>,
    node: Option<String>,
}

/// Get the parameters of a resource, or the attributes of a node, without passwords
#[utoipa::path(get, path = "/v1/config/settings", params(Owner), responses((status = 200, body = BTreeMap<String, String>)))]
pub(super) async fn settings(
    State(core): State<CoreHandle>,
    Parameters(owner): Parameters<Owner>,
) -> Response {
    let Some(cib) = core.ask(|view| view.cluster().cib().clone()).await else {
        return stopping();
    };
    with_engine(move || Ok(Json(of(&cib, &owner)).into_response())).await
}

fn of<'c>(cib: &'c Document, Owner { resource, node }: &Owner) -> BTreeMap<&'c str, String> {
    let resource = resource.iter().filter_map(|id| edit::resource(cib, id));
    let parameters = resource.flat_map(|e| Pairs::parameters(e).values(cib));
    let pairs =
        parameters.chain(node.iter().flat_map(|node| attributes::permanent_pairs(cib, node)));
    let since = node
        .iter()
        .filter_map(|node| status::member_since(cib, node))
        .map(|at| ("online since", clock::date_and_time(at)));
    pairs.map(|(name, value)| (name, without_secret(name, value))).chain(since).collect()
}
