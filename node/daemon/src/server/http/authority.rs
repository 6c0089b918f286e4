//! The request to replace the cluster's certificate authority.

use axum::extract::Extension;
use lockstep_model::cluster::command::{Command, RotationStep};

use super::change::apply;
use super::error::Handled;
use super::guard::Guarded;
use super::unknown::Unknown;
use crate::api::types::AppliedAnswer;

/// Replace the cluster's certificate authority
///
/// The answer comes when the request is in the log. The status has a warning until all machines have followed.
#[utoipa::path(post, path = "/v1/authority/renew", responses((status = 200, body = AppliedAnswer)))]
pub(super) async fn renew_authority(
    guarded: Guarded,
    Extension(unknown): Extension<Unknown>,
) -> Handled {
    unknown.refuse()?;
    apply(&guarded, Command::Rotation { step: RotationStep::Begin }).await
}
