//! Requests about drills.

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use serde::Deserialize;
use utoipa::IntoParams;

use super::query::Parameters;
use super::server::stopping;
use super::trial::with_engine;
use crate::analysis::drill::Baseline;
use crate::api::types::{Drill, DrillConditions, DrillKind, Drills};
use crate::server::driver::CoreHandle;

#[derive(Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(default)]
pub(super) struct Selection {
    /// Whether to omit pairs of machines and failures of services.
    brief: bool,
}

/// List the drills that this controller has played in the background
#[utoipa::path(get, path = "/v1/drills", params(Selection), responses((status = 200, body = Drills)))]
pub(super) async fn list(
    State(core): State<CoreHandle>,
    Parameters(Selection { brief }): Parameters<Selection>,
) -> Response {
    let Some(mut drills) = core.drills().await else {
        return stopping();
    };
    for list in [&mut drills.current, &mut drills.outdated] {
        list.retain(|drill| !brief || drill.kind <= DrillKind::Group);
    }
    Json(drills).into_response()
}

/// Get the inputs of drills that are not in the CIB
#[utoipa::path(get, path = "/v1/drills/conditions", responses((status = 200, body = DrillConditions)))]
pub(super) async fn conditions(State(core): State<CoreHandle>) -> Response {
    core.preview_conditions().await.map_or_else(stopping, |found| Json(found).into_response())
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct Wanted {
    /// The failure: `n2`, `n2,n3`, `rack=7`, `service:db` or `incident:backup-night`.
    what: String,
}

/// Play one drill now, and get all of its steps
///
/// Nothing is changed.
#[utoipa::path(get, path = "/v1/drill", params(Wanted), responses((status = 200, body = Drill)))]
pub(super) async fn one(
    State(core): State<CoreHandle>,
    Parameters(Wanted { what }): Parameters<Wanted>,
) -> Response {
    let state = core.ask(|view| (view.cluster().cib().clone(), view.time()));
    let (Some((cib, now)), Some(conditions)) = (state.await, core.drill_conditions().await) else {
        return stopping();
    };
    with_engine(move || {
        Baseline::new(cib, now, conditions)
            .and_then(|baseline| baseline.play(&baseline.scenario(&what)?))
            .map(|drill| Json(drill).into_response())
            .map_err(|error| error.to_string())
    })
    .await
}
