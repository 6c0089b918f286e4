//! The API of a controller that cannot answer any request yet.

use std::io;
use std::os::fd::AsFd;

use axum::Router;
use axum::http::{StatusCode, header};
use tokio::net::TcpListener;

use super::server::problem;

/// Answers every request with the same error. No connection outlasts its request, so the real API can take over.
pub(crate) async fn refuse_all(
    api: &TcpListener,
    text: String,
    hint: Option<String>,
) -> io::Result<()> {
    let listener = TcpListener::from_std(api.as_fd().try_clone_to_owned()?.into())?;
    let refuse = move || {
        let answer = problem(StatusCode::SERVICE_UNAVAILABLE, text.clone(), hint.as_deref());
        std::future::ready(([(header::CONNECTION, "close")], answer))
    };
    axum::serve(listener, Router::new().fallback(refuse)).await
}
