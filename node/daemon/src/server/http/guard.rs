//! The way of a request's command into the log, on which its sender's rights and its fencings are checked.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::response::Response;
use lockstep_engine::parse::Document;
use lockstep_model::acl::{Denied, Rights};
use lockstep_model::cluster::command::{Command, Signature};
use tokio::task::spawn_blocking;

use super::author::Author;
use super::review;
use super::server::problem;
use crate::server::driver::{CoreHandle, SubmitError};

/// The rights of a request's sender, with the CIB that grants them. Requests of other senders lack this extension.
pub(super) struct Restriction {
    pub(super) rights: Rights,
    pub(super) cib: Arc<Document>,
}

/// The core, as the sender of one request may use it.
#[derive(Clone)]
pub(super) struct Guarded {
    pub(super) core: CoreHandle,
    pub(super) restriction: Option<Arc<Restriction>>,
    accepts_fencings: bool,
    signature: Signature,
}

/// Why the command of a request had no effect.
pub(super) enum NotDone {
    Denied(Denied),
    /// It would get these nodes fenced.
    Fences(Vec<String>),
    Failed(SubmitError),
}

impl FromRequestParts<CoreHandle> for Guarded {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, core: &CoreHandle) -> Result<Self, Response> {
        let accepts_fencings = review::accepts_fencings(parts)
            .map_err(|error| problem(error.status(), error.body_text(), None))?;
        let author = parts.extensions.remove::<Author>().map(|it| it.seen_from(core.node()));
        Ok(Self {
            core: core.clone(),
            restriction: parts.extensions.get().cloned(),
            accepts_fencings,
            signature: Signature { author, message: None },
        })
    }
}

impl Guarded {
    /// The same for a change with a message.
    pub(super) fn with_message(&self, message: Option<String>) -> Self {
        Self { signature: Signature { message, ..self.signature.clone() }, ..self.clone() }
    }

    /// The same for a step that the history need not show.
    pub(super) fn unsigned(&self) -> Self {
        Self { signature: Signature::default(), ..self.clone() }
    }

    /// Has a command applied, if the sender may give it. Returns its index.
    pub(super) async fn submit(&self, mut command: Command) -> Result<u64, NotDone> {
        // A confirmation may be what brings the quorum back.
        if !matches!(command, Command::ConfirmFenced { .. } | Command::Life { .. })
            && let Some(why) = self.core.lasting_loss_of_quorum().await
        {
            let why = format!("nothing was changed, because there is no quorum: {why}");
            return Err(NotDone::Failed(SubmitError::NotProposed(why)));
        }
        if let Some(restriction) = self.restriction.clone() {
            let check = move || {
                let Restriction { rights, cib } = &*restriction;
                rights.permit_command(cib, &command).map(|()| command)
            };
            let checked = spawn_blocking(check).await;
            let checked = checked.map_err(|_| NotDone::Failed(SubmitError::Stopping))?;
            command = checked.map_err(NotDone::Denied)?;
        }
        if !self.accepts_fencings {
            let nodes = review::caused_fencings(&self.core, &command).await;
            if !nodes.is_empty() {
                return Err(NotDone::Fences(nodes));
            }
        }
        self.core.submit_signed(command, self.signature.clone()).await.map_err(NotDone::Failed)
    }
}
