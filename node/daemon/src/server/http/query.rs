//! Parses the parameters of requests. Errors have the same form as all others.

use axum::extract::{FromRequestParts, Path, Query};
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::Response;
use serde::de::DeserializeOwned;

use super::server::problem;

/// Like [`Query`], whose errors are plain text.
pub(super) struct Parameters<T>(pub(super) T);

impl<T: DeserializeOwned, S: Send + Sync> FromRequestParts<S> for Parameters<T> {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Response> {
        match Query::try_from_uri(&parts.uri) {
            Ok(Query(read)) => Ok(Self(read)),
            Err(error) => {
                let hint = Some("docs/reference/api.md lists the parameters of each request");
                Err(problem(StatusCode::BAD_REQUEST, error.body_text(), hint))
            }
        }
    }
}

/// The number in a path, as [`Path`] reads it.
pub(super) struct Number(pub(super) u64);

impl<S: Send + Sync> FromRequestParts<S> for Number {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Response> {
        match Path::from_request_parts(parts, state).await {
            Ok(Path(number)) => Ok(Self(number)),
            Err(error) => Err(problem(error.status(), error.body_text(), None)),
        }
    }
}

#[cfg(test)]
mod tests {
    use axum::http::Request;
    use serde::Deserialize;

    use super::*;
    use crate::api::types::{Problem, natural};

    #[derive(Debug, Deserialize)]
    struct After {
        #[serde(deserialize_with = "natural")]
        after: u64,
    }

    async fn read(uri: &str) -> Result<u64, (StatusCode, Problem)> {
        let request = Request::get(uri).body(()).expect("it is a request");
        let (mut parts, ()) = request.into_parts();
        match Parameters::<After>::from_request_parts(&mut parts, &()).await {
            Ok(Parameters(After { after })) => Ok(after),
            Err(refused) => {
                let code = refused.status();
                let body = axum::body::to_bytes(refused.into_body(), 10_000).await;
                let body = body.expect("it is in memory");
                Err((code, serde_json::from_slice(&body).expect("it is JSON")))
            }
        }
    }

    #[tokio::test]
    async fn a_parameter_that_is_wrong_is_a_problem_like_any_other() {
        assert_eq!(read("/v1/events?after=7").await, Ok(7));
        for uri in ["/v1/events?after=x", "/v1/events?after=-1", "/v1/events"] {
            let (code, problem) = read(uri).await.expect_err("it is wrong");
            assert_eq!(code, StatusCode::BAD_REQUEST);
            assert!(problem.problem.contains("after"), "{problem:?}");
        }
    }

    #[test]
    fn whole_numbers_are_read_however_they_are_written() {
        let read = |text: &str| serde_json::from_str(text).ok().map(|After { after }| after);
        assert_eq!(read(r#"{"after": 5000}"#), Some(5000));
        assert_eq!(read(r#"{"after": 5000.0}"#), Some(5000));
        for none in ["-1", "0.5", "1e300", "9223372036854775808", "null", "\"7\""] {
            assert_eq!(read(&format!(r#"{{"after": {none}}}"#)), None, "{none}");
        }
    }
}
