//! The refusal of a request, as the error of a handler.

use axum::response::{IntoResponse, Response};

/// The answer that says why a request was refused.
pub(super) struct ApiError(Box<Response>);

/// The result of a handler.
pub(super) type Handled = Result<Response, ApiError>;

impl From<Response> for ApiError {
    fn from(response: Response) -> Self {
        Self(Box::new(response))
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        *self.0
    }
}
