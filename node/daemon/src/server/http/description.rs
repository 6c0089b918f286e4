//! The OpenAPI description of the API, from which clients, tests and pages can be generated.
//!
//! A route is declared with everything that clients and this controller have to know about it. `x-open` means that every
//! user of the host may read it, because its answers have no parameters of resources, and so no passwords.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use axum::Router;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use utoipa::OpenApi as _;
use utoipa::openapi::path::Operation;
use utoipa::openapi::{ContentBuilder, OpenApi, Ref, RefOr, ResponseBuilder};

use super::{login, members, metrics, server};
use crate::api::types::Problem;

/// The path of the description.
pub(super) const PATH: &str = "/v1/openapi.json";

/// The mark of a request that every user of the host may make.
const MARK: &str = "x-open";

/// The parts that do not belong to a handler.
#[derive(utoipa::OpenApi)]
#[openapi(
    info(
        title = "Lockstep",
        description = "State, history and changes of a cluster. Any of its controllers can answer.",
        license(name = "GPL-2.0-or-later", identifier = "GPL-2.0-or-later")
    ),
    servers((url = "http://127.0.0.1:4747", description = "the controller on this machine. Requests without `x-open` need its Unix socket /run/lockstep/api.sock, or a login")),
    components(schemas(Problem))
)]
struct Head;

pub(super) fn routes() -> Router {
    Router::new().route(PATH, get(answer))
}

async fn answer() -> Response {
    static TEXT: LazyLock<String> = LazyLock::new(written);
    ([("content-type", "application/json")], TEXT.as_str()).into_response()
}

/// Whether every user of the host may read this path.
pub(super) fn is_open(path: &str) -> bool {
    static OPEN: LazyLock<BTreeSet<String>> = LazyLock::new(|| {
        let paths = described().paths.paths.into_iter();
        let open = paths.filter(|(_, item)| {
            let extensions = item.get.as_ref().and_then(|get| get.extensions.as_ref());
            extensions.is_some_and(|all| all.get(MARK).is_some_and(|is| *is == true))
        });
        open.map(|(path, _)| path).collect()
    });
    OPEN.contains(path)
}

fn written() -> String {
    let mut text = described().to_pretty_json().unwrap_or_default();
    text.push('\n');
    text
}

pub(super) fn described() -> OpenApi {
    let mut all = Head::openapi();
    all.merge(server::shared().into_openapi());
    all.merge(server::operators().into_openapi());
    all.merge(members::routes().into_openapi());
    all.merge(metrics::routes().into_openapi());
    all.merge(login::giving().into_openapi());
    all.merge(login::sessions::routes().into_openapi());
    for (path, item) in &mut all.paths.paths {
        let methods =
            [("get", &mut item.get), ("post", &mut item.post), ("delete", &mut item.delete)];
        for (method, operation) in methods {
            if let Some(operation) = operation {
                complete(method, path, operation);
            }
        }
    }
    all
}

/// Adds what all requests have in common.
fn complete(method: &str, path: &str, operation: &mut Operation) {
    // Generated clients use these as function names.
    let name = path.trim_start_matches("/v1").replace(['{', '}'], "");
    operation.operation_id = Some(format!("{method}{}", name.replace(['/', '-'], "_")));
    for response in operation.responses.responses.values_mut() {
        if let RefOr::T(response) = response {
            response.description = operation.summary.clone().unwrap_or_default();
        }
    }
    // Any request can be refused, always in the same form.
    let problem = ContentBuilder::new().schema(Some(Ref::from_schema_name("Problem")));
    let refusal = ResponseBuilder::new()
        .description("The request was refused, or failed")
        .content("application/json", problem.build());
    let responses = &mut operation.responses.responses;
    responses.insert("default".to_owned(), RefOr::T(refusal.build()));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_reading_the_state_is_open_to_every_user() {
        let open = |path: &&str| is_open(path);
        let closed = [
            "/v1/cib",
            "/v1/failures",
            "/v1/graph",
            "/v1/history/{transition}",
            "/v1/explain",
            "/v1/elsewhere",
        ];
        assert_eq!(closed.iter().filter(|path| open(path)).count(), 0);
        let all = [
            "/v1/status",
            "/v1/cib/outline",
            "/v1/events",
            "/v1/events/stream",
            "/v1/digest",
            "/v1/history",
            "/v1/members",
            "/v1/plan",
            "/metrics",
        ];
        assert_eq!(all.iter().filter(|path| open(path)).count(), all.len());
    }

    /// People read it where there is no controller, and see in a change of it what changes for
    /// them.
    #[test]
    #[expect(
        clippy::disallowed_methods,
        reason = "the developer who runs the test wants the file written"
    )]
    fn the_documentation_has_this_description() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/openapi.json");
        if std::env::var_os("LOCKSTEP_UPDATE").is_some() {
            std::fs::write(path, written()).expect("it can be written");
        }
        let kept = std::fs::read_to_string(path).unwrap_or_default();
        assert!(
            kept == written(),
            "docs/openapi.json is not what the code says: LOCKSTEP_UPDATE=1 cargo test -p lockstep-daemon --lib description"
        );
    }

    #[test]
    fn every_request_is_in_the_reference() {
        let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/api.md");
        let page = std::fs::read_to_string(page).unwrap();
        let described: serde_json::Value = serde_json::from_str(&written()).unwrap();
        for (path, methods) in described["paths"].as_object().unwrap() {
            for method in methods.as_object().unwrap().keys() {
                let request = format!("`{} {path}`", method.to_uppercase());
                assert!(page.contains(&request), "docs/reference/api.md has no {request}");
            }
        }
    }
}
