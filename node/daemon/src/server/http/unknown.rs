//! Notices parameters and fields that the API's description does not have for a request.
//!
//! The answer names them in a header, because a newer client may send what this version ignores. A handler refuses them
//! if a misspelt field would make its request do more.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use axum::body::Body;
use axum::extract::{MatchedPath, Query, Request};
use axum::http::{HeaderValue, StatusCode};
use axum::middleware::Next;
use axum::response::Response;
use serde::de::IgnoredAny;
use serde_json::Value;

use super::description;
use super::error::ApiError;
use super::server::{MAX_CIB, problem, too_large};
use crate::api::types::IGNORED;

/// Upper limit for the names in a header or a refusal, in characters.
const MAX_NAMED: usize = 200;

/// What one kind of request can have.
#[derive(Debug, Default)]
struct Known {
    parameters: BTreeSet<String>,
    /// The fields of its body, if that is JSON.
    fields: BTreeSet<String>,
}

/// The unknown names in a request. Every request has this extension.
#[derive(Clone, Debug)]
pub(super) struct Unknown {
    /// A list in ASCII; empty if all names are known.
    names: String,
    known: &'static Known,
}

impl Unknown {
    /// Refuses the request if it has unknown names.
    pub(super) fn refuse(&self) -> Result<(), ApiError> {
        if self.names.is_empty() {
            return Ok(());
        }
        let known = self.known.parameters.iter().chain(&self.known.fields);
        let known: Vec<&str> = known.map(String::as_str).collect();
        let text = format!("invalid request: {} is unknown", self.names);
        let hint = format!("Nothing was changed. This request has {}.", known.join(", "));
        Err(ApiError::from(problem(StatusCode::BAD_REQUEST, text, Some(&hint))))
    }
}

/// Gives a request its [`Unknown`] names, and its answer the header.
pub(super) async fn notice(request: Request, next: Next) -> Response {
    static ALL: LazyLock<BTreeMap<String, Known>> = LazyLock::new(all_known);
    let path = request.extensions().get::<MatchedPath>().map_or("", MatchedPath::as_str);
    let Some(known) = ALL.get(&format!("{} {path}", request.method())) else {
        return next.run(request).await;
    };
    let (mut head, mut body) = request.into_parts();
    let parameters = Query::<BTreeMap<String, IgnoredAny>>::try_from_uri(&head.uri);
    let parameters = parameters.map(|Query(all)| all).unwrap_or_default().into_keys();
    let mut names: Vec<String> = parameters.filter(|one| !known.parameters.contains(one)).collect();
    if !known.fields.is_empty() {
        let Ok(bytes) = axum::body::to_bytes(body, MAX_CIB).await else {
            return too_large();
        };
        // The handler says what is wrong with a body that is not an object.
        let fields: BTreeMap<String, IgnoredAny> =
            serde_json::from_slice(&bytes).unwrap_or_default();
        names.extend(fields.into_keys().filter(|one| !known.fields.contains(one)));
        body = Body::from(bytes);
    }
    let names = listed(&names);
    head.extensions.insert(Unknown { names: names.clone(), known });
    let mut response = next.run(Request::from_parts(head, body)).await;
    if let Some(names) = HeaderValue::try_from(names).ok().filter(|names| !names.is_empty()) {
        response.headers_mut().insert(IGNORED, names);
    }
    response
}

fn listed(names: &[String]) -> String {
    let quoted: Vec<_> =
        names.iter().map(|name| format!("\"{}\"", name.escape_default())).collect();
    quoted.join(", ").chars().take(MAX_NAMED).collect()
}

/// What each request can have, by method and path: `GET /v1/cib`.
fn all_known() -> BTreeMap<String, Known> {
    let api = serde_json::to_value(description::described()).unwrap_or_default();
    let mut all = BTreeMap::new();
    for (path, methods) in api["paths"].as_object().into_iter().flatten() {
        for (method, operation) in methods.as_object().into_iter().flatten() {
            let parameters = operation["parameters"].as_array().into_iter().flatten();
            let parameters = parameters.filter_map(|one| Some(one["name"].as_str()?.to_owned()));
            let body = &operation["requestBody"]["content"]["application/json"]["schema"];
            let known = Known { parameters: parameters.collect(), fields: fields(body, &api) };
            all.insert(format!("{} {path}", method.to_uppercase()), known);
        }
    }
    all
}

/// The fields that an object of this schema can have.
fn fields(schema: &Value, api: &Value) -> BTreeSet<String> {
    let referred = schema["$ref"].as_str().and_then(|to| api.pointer(to.strip_prefix('#')?));
    let parts = ["allOf", "oneOf"].into_iter().filter_map(|key| schema[key].as_array()).flatten();
    let own = schema["properties"].as_object().into_iter().flat_map(|all| all.keys().cloned());
    own.chain(parts.chain(referred).flat_map(|part| fields(part, api))).collect()
}
