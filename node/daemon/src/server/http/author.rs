//! Records in the log which user made a change, so that every controller's history can say so.

use axum::extract::{Request, State};
use axum::http::HeaderMap;
use axum::middleware::Next;
use axum::response::Response;
use lockstep_model::acl::Person;
use lockstep_model::cluster::command::Command;
use tokio::task::spawn_blocking;

use crate::api::types::SUDO_USER;
use crate::server::driver::CoreHandle;

/// The user who sent a request.
#[derive(Clone, Debug)]
pub(super) struct Author {
    user: String,
    /// The node that it came from, unless that is this one.
    node: Option<String>,
}

impl Author {
    /// The user on whose behalf a request was made, or the one with this id.
    pub(super) async fn find(behalf: Option<String>, uid: Option<u32>) -> Option<Self> {
        let user = match (behalf, uid) {
            (Some(user), _) => user,
            (None, Some(uid)) => spawn_blocking(move || Person::name_of(uid)).await.ok()??,
            (None, None) => return None,
        };
        Some(Self { user, node: None })
    }

    pub(super) fn on(user: &str, node: &str) -> Self {
        Self { user: user.to_owned(), node: Some(node.to_owned()) }
    }
}

/// The user who has called `sudo`, according to a client that may do everything.
pub(super) fn behind_sudo(headers: &HeaderMap) -> Option<String> {
    const MAX_NAME: usize = 256;
    let name = headers.get(SUDO_USER)?.to_str().ok().filter(|name| name.len() <= MAX_NAME)?;
    Some(format!("{name} (sudo)"))
}

/// Marks an answer to a request that has changed something: the log index of the change.
#[derive(Clone, Copy, Debug)]
pub(super) struct Changed(pub(super) u64);

/// Names the author of each change in the log. The answer does not wait for this.
pub(super) async fn sign(
    State(core): State<CoreHandle>,
    mut request: Request,
    next: Next,
) -> Response {
    let author = request.extensions_mut().remove::<Author>();
    let response = next.run(request).await;
    let changed = response.extensions().get::<Changed>().copied();
    if let (Some(Author { user, node }), Some(Changed(index))) = (author, changed) {
        tokio::spawn(async move {
            let Some(node) = core.ask(|view| node.unwrap_or_else(|| view.config().node)).await
            else {
                return;
            };
            if let Err(error) = core.submit(Command::Sign { index, user, node }).await {
                tracing::debug!(index, %error, "the author of a change is not recorded");
            }
        });
    }
    response
}
