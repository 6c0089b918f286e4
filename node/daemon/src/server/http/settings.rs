//! The settings of one resource or node, for people.

use std::collections::BTreeMap;

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use lockstep_base::clock;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::cluster::{attributes, status};
use lockstep_model::edit::nvpairs::Pairs;
use lockstep_model::edit::{self, constrain};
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
    /// Adds the description, operations and constraints of a resource, in words.
    more: bool,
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

fn of<'c>(cib: &'c Document, Owner { resource, node, more }: &Owner) -> BTreeMap<&'c str, String> {
    let resource = resource.iter().filter_map(|id| edit::resource(cib, id));
    let more = resource.clone().filter(|_| *more).flat_map(|e| in_words(cib, e));
    let parameters = resource.flat_map(|e| Pairs::parameters(e).values(cib));
    let pairs =
        parameters.chain(node.iter().flat_map(|node| attributes::permanent_pairs(cib, node)));
    let since = node
        .iter()
        .filter_map(|node| status::member_since(cib, node))
        .map(|at| ("online since", clock::date_and_time(at)));
    pairs
        .map(|(name, value)| (name, without_secret(name, value)))
        .chain(since)
        .chain(more)
        .collect()
}

/// The names have a space, so that they are not those of parameters.
fn in_words(cib: &Document, resource: ElementId) -> impl Iterator<Item = (&str, String)> {
    let operations = cib.children_named(resource, "operations").flat_map(|e| cib.children(e));
    let operations = operations.map(|op| {
        let settings =
            cib.attrs(op).filter(|it| !matches!(it, ("id" | "name", _) | ("interval", "0" | "0s")));
        let settings = Vec::from_iter(settings.map(|(name, value)| format!("{name} {value}")));
        format!("{}: {}", cib.attr(op, "name").unwrap_or_default(), settings.join(", "))
    });
    let around = edit::with_parents(cib, resource).filter_map(|e| cib.id(e));
    let ids = Vec::from_iter(around.flat_map(|id| constrain::naming(cib, id)));
    let constraints = constrain::all(cib).filter(|e| ids.iter().any(|id| cib.id(*e) == Some(id)));
    let constraints = constraints.map(|e| constrain::describe(cib, e));
    let all = [
        ("its description", cib.attr(resource, "description").unwrap_or_default().to_owned()),
        ("its operations", Vec::from_iter(operations).join("\n")),
        ("its constraints", Vec::from_iter(constraints).join("\n")),
    ];
    all.into_iter().filter(|(_, text)| !text.is_empty())
}
