//! The members of the group, and requests that change them.

use std::collections::BTreeSet;

use axum::Json;
use axum::extract::{Extension, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use lockstep_consensus::runtime::{GroupStatus, PeerStatus};
use lockstep_consensus::types::{Members, NodeId};
use lockstep_model::cluster::nodes::removal::Obstacle;
use lockstep_model::cluster::versions::Versions;
use serde::Deserialize;
use utoipa::IntoParams;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::error::Handled;
use super::query::Parameters;
use super::server::problem;
use super::unknown::Unknown;
use crate::api::types::{
    MemberAnswer, MemberText, MembersAnswer, RemovalAnswer, SnapshotText, StaysText,
};
use crate::host::fabric::Answer;
use crate::server::driver::membership::removal::{NotRemoved, Removed};
use crate::server::driver::{CoreHandle, Membership, NotByHand, version_of};

pub(super) fn routes() -> OpenApiRouter<Membership> {
    OpenApiRouter::new()
        .routes(routes!(list))
        .routes(routes!(transfer))
        .routes(routes!(remove))
        .routes(routes!(leave))
        .routes(routes!(take_over))
}

/// List the controllers
#[utoipa::path(get, path = "/v1/members", extensions(("x-open" = json!(true))), responses((status = 200, body = MembersAnswer)))]
async fn list(State(membership): State<Membership>) -> Response {
    let (versions, missing) = tokio::join!(membership.versions(), membership.missing());
    Json(described(&membership.status(), &missing, versions.as_ref())).into_response()
}

/// The same for an agent.
pub(super) async fn for_agent(core: &CoreHandle) -> Answer {
    let versions = core.versions().await;
    let members = described(&core.group(), &BTreeSet::new(), versions.as_ref());
    Answer { code: 200, body: serde_json::to_vec(&members).unwrap_or_default() }
}

pub(super) fn describe(membership: &Membership, versions: Option<&Versions>) -> MembersAnswer {
    described(&membership.status(), &membership.silent(), versions)
}

/// The members; `silent` are those that do not answer, although there may be a connection.
fn described(
    status: &GroupStatus,
    silent: &BTreeSet<NodeId>,
    versions: Option<&Versions>,
) -> MembersAnswer {
    let members = &status.members;
    let member = |id: NodeId| {
        let peer = status.peers.iter().find(|peer| peer.id == id);
        MemberText {
            id,
            node: members.names.get(&id).cloned().unwrap_or_default(),
            address: members.addresses.get(&id).cloned().unwrap_or_default(),
            role: role(members, status.leader, id).to_owned(),
            connected: peer.map(|peer| peer.connected && !silent.contains(&id)),
            refused: peer.and_then(|peer| peer.refused.clone()),
            behind: peer
                .and_then(|peer| peer.matched)
                .map(|matched| status.last_index.saturating_sub(matched)),
            snapshot: peer.and_then(snapshot),
            version: version_of(id, status.node_id, members, versions),
        }
    };
    MembersAnswer {
        controller: status.node_id,
        leader: status.leader,
        term: status.term,
        changing: members.is_joint(),
        disk_full: status.disk_full,
        members: members.ids().into_iter().map(member).collect(),
        level: versions.map(Versions::level),
    }
}

fn role(members: &Members, leader: Option<NodeId>, id: NodeId) -> &'static str {
    if leader == Some(id) {
        "leader"
    } else if members.voters.contains(&id) {
        "voter"
    } else if members.outgoing.contains(&id) {
        "leaving"
    } else {
        "learner"
    }
}

fn snapshot(peer: &PeerStatus) -> Option<SnapshotText> {
    let (sent, bytes) = match peer.snapshot_progress {
        Some(progress) => progress,
        None if peer.snapshot => (0, 0),
        None => return None,
    };
    Some(SnapshotText { sent, bytes })
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct Who {
    /// Name of the node, or the id of its controller.
    who: String,
    /// Refuse a machine that is running.
    #[serde(default)]
    stopped: bool,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct To {
    /// Name of the controller's node, or the controller's id; by default the most suitable one.
    to: Option<String>,
}

/// Transfer leadership to another controller
#[utoipa::path(post, path = "/v1/members/transfer", params(To),
    responses((status = 200, body = MemberAnswer)))]
async fn transfer(
    State(membership): State<Membership>,
    Parameters(To { to }): Parameters<To>,
    Extension(unknown): Extension<Unknown>,
) -> Handled {
    if to.is_none() {
        unknown.refuse()?;
    }
    match to.map(|who| membership.find(&who)).transpose() {
        Ok(to) => answer(membership.transfer(to).await),
        Err(unknown) => Err(problem(StatusCode::NOT_FOUND, unknown, None).into()),
    }
}

/// Remove a controller or worker from the cluster for good
#[utoipa::path(post, path = "/v1/members/remove", params(Who),
    responses((status = 200, body = RemovalAnswer)))]
async fn remove(
    State(membership): State<Membership>,
    Parameters(Who { who, stopped }): Parameters<Who>,
    Extension(unknown): Extension<Unknown>,
) -> Handled {
    if !stopped {
        unknown.refuse()?;
    }
    let why = match membership.remove_machine(&who, stopped).await {
        Ok(Removed { controller, is_revoked, obstacle }) => {
            let stays = obstacle.map(|obstacle| match obstacle {
                Obstacle::Online => StaysText::Online,
                Obstacle::Unfenced => StaysText::Unfenced,
            });
            return Ok(
                Json(RemovalAnswer { controller, revoked: is_revoked, stays }).into_response()
            );
        }
        Err(why) => why,
    };
    let code = match why {
        NotRemoved::Unknown(_) => StatusCode::NOT_FOUND,
        NotRemoved::Running(_) => StatusCode::PRECONDITION_FAILED,
        NotRemoved::Remote(_) | NotRemoved::Failed(_) => StatusCode::CONFLICT,
    };
    Err(problem(code, why.to_string(), None).into())
}

/// Remove this machine from the cluster for good, and stop its controller
#[utoipa::path(post, path = "/v1/members/leave", responses((status = 200, body = MemberAnswer)))]
async fn leave(State(membership): State<Membership>) -> Handled {
    answer(membership.leave().map(|()| membership.me()))
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct Force {
    /// Continue even if something may be lost.
    #[serde(default)]
    force: bool,
}

/// Continue without the controllers that this one cannot reach
#[utoipa::path(post, path = "/v1/members/take-over", params(Force),
    responses((status = 200, body = MemberAnswer)))]
async fn take_over(
    State(membership): State<Membership>,
    Parameters(Force { force }): Parameters<Force>,
) -> Response {
    let why = match membership.take_over(force).await {
        Ok(controller) => return Json(MemberAnswer { controller }).into_response(),
        Err(why) => why,
    };
    let code = match why {
        NotByHand::Led(_) => StatusCode::CONFLICT,
        NotByHand::Unsafe { .. } => StatusCode::PRECONDITION_FAILED,
        NotByHand::Refused(_) => StatusCode::SERVICE_UNAVAILABLE,
    };
    problem(code, why.to_string(), None)
}

fn answer(done: Result<NodeId, String>) -> Handled {
    let controller = done.map_err(|why| refused(&why))?;
    Ok(Json(MemberAnswer { controller }).into_response())
}

fn refused(why: &str) -> Response {
    problem(StatusCode::CONFLICT, why, None)
}
