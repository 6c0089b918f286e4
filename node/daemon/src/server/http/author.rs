//! Finds the user who makes a change, so that every controller's history can say so.

use axum::http::HeaderMap;
use lockstep_model::acl::Person;
use tokio::task::spawn_blocking;

use crate::api::types::SUDO_USER;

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

    /// The user and the node, for a controller that runs on the node `here`.
    pub(super) fn seen_from(self, here: &str) -> (String, String) {
        (self.user, self.node.unwrap_or_else(|| here.to_owned()))
    }
}

/// The user who has called `sudo`, according to a client that may do everything.
pub(super) fn behind_sudo(headers: &HeaderMap) -> Option<String> {
    const MAX_NAME: usize = 256;
    let name = headers.get(SUDO_USER)?.to_str().ok().filter(|name| name.len() <= MAX_NAME)?;
    Some(format!("{name} (sudo)"))
}
