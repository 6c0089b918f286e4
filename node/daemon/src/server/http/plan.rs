//! The latest plan as a graph, with its progress.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use lockstep_engine::graph::{Graph, GraphActionKind, Synapse};
use lockstep_model::cluster::plan::transition::Progress;

use super::server::{problem, stopping};
use crate::api::types::{PlannedAction, PlannedGraph};
use crate::server::driver::CoreHandle;

/// Get the latest plan as a graph, with its progress
#[utoipa::path(get, path = "/v1/plan", extensions(("x-open" = json!(true))), responses((status = 200, body = PlannedGraph)))]
pub(super) async fn plan(State(core): State<CoreHandle>) -> Response {
    match core
        .ask(|view| {
            let latest = view.cluster().transition()?;
            let (number, progress) = (latest.number, latest.all_progress());
            Some(PlannedGraph::of(number, &latest.graph, progress))
        })
        .await
    {
        Some(Some(graph)) => Json(graph).into_response(),
        Some(None) => problem(StatusCode::NOT_FOUND, "there is no plan yet", None),
        None => stopping(),
    }
}

impl PlannedGraph {
    /// A plan, and the progress of each of its actions in the same order.
    pub(crate) fn of(transition: u64, graph: &Graph, progress: &[Progress]) -> Self {
        let number = |input: &u32| graph.synapses[*input as usize].action.id;
        let actions = graph.synapses.iter().enumerate().map(|(at, synapse)| {
            let Synapse { action, inputs, .. } = synapse;
            PlannedAction {
                action: action.id,
                key: action.key.clone(),
                node: action.node.as_ref().map(|node| node.name.clone()),
                is_point: action.kind == GraphActionKind::Pseudo,
                progress: match progress.get(at) {
                    Some(Progress::Done) => "done",
                    Some(Progress::Failed) => "failed",
                    Some(Progress::Waiting) | None => "waiting",
                }
                .to_owned(),
                after: inputs.iter().map(number).collect(),
            }
        });
        Self { transition, actions: actions.collect() }
    }
}
