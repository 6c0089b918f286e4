//! Past plans and their saved inputs.

use axum::Json;
use axum::extract::{Extension, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use lockstep_engine::parse::{Document, Limits};
use lockstep_engine::time::Timestamp;
use lockstep_model::cluster::Cluster;
use lockstep_model::cluster::event::cut_exit_reason;
use lockstep_model::cluster::plan::history::{Record, SavedPlan};
use lockstep_model::cluster::plan::orders::Order;
use lockstep_model::cluster::plan::transition::Progress;
use serde::Deserialize;
use utoipa::IntoParams;

use super::query::{Number, Parameters};
use super::reader::Public;
use super::server::{problem, stopping, xml};
use super::trial::with_engine;
use crate::api::types::{OrderText, PlannedGraph, ProgressText, SavedPlanText};
use crate::server::driver::CoreHandle;

/// Selects the parts of the history.
#[derive(Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(default)]
pub(super) struct Extent {
    /// Number of the latest plans; by default all.
    last: Option<usize>,
    /// Whether to omit the progress of each action.
    brief: bool,
}

/// List saved plans
#[utoipa::path(get, path = "/v1/history", extensions(("x-open" = json!(true))), params(Extent),
    responses((status = 200, body = [SavedPlanText])))]
pub(super) async fn list(
    State(core): State<CoreHandle>,
    Parameters(Extent { last, brief }): Parameters<Extent>,
    public: Option<Extension<Public>>,
) -> Response {
    let all = core.ask(move |view| {
        let cluster = view.cluster();
        let latest = cluster.history().records().rev();
        let latest = latest.take(last.unwrap_or(usize::MAX));
        let mut plans: Vec<_> = latest.map(|plan| described(cluster, plan, brief)).collect();
        plans.reverse();
        if public.is_some() {
            for SavedPlanText { reason, abandoned, .. } in &mut plans {
                abandoned.iter_mut().chain([reason]).for_each(cut_exit_reason);
            }
        }
        plans
    });
    match all.await {
        Some(all) => Json(all).into_response(),
        None => stopping(),
    }
}

/// Get a saved plan
#[utoipa::path(get, path = "/v1/history/{transition}", params(("transition" = u64, Path, description = "Its number")),
    responses((status = 200, body = SavedPlanText)))]
pub(super) async fn one(State(core): State<CoreHandle>, Number(transition): Number) -> Response {
    let found = core.ask(move |view| {
        let cluster = view.cluster();
        let plan = cluster.history().record(transition);
        let orders = cluster.orders_of(transition).into_iter().map(Into::into).collect();
        plan.map(|plan| SavedPlanText { orders, ..described(cluster, plan, false) })
    });
    match found.await {
        Some(Some(plan)) => Json(plan).into_response(),
        Some(None) => NoInput::NotSaved(transition).answer(),
        None => stopping(),
    }
}

/// Get a saved plan as a graph, computed again by the engine
#[utoipa::path(get, path = "/v1/history/{transition}/plan", params(("transition" = u64, Path, description = "Its number")),
    responses((status = 200, body = PlannedGraph)))]
pub(super) async fn graph(State(core): State<CoreHandle>, Number(transition): Number) -> Response {
    let found = core.ask(move |view| {
        let cluster = view.cluster();
        let plan = with_input(cluster, transition)?;
        Ok((plan.joined(), progress(cluster, transition).to_vec()))
    });
    let (plan, progress) = match found.await {
        Some(Ok(found)) => found,
        Some(Err(lack)) => return NoInput::answer(lack),
        None => return stopping(),
    };
    with_engine(move || {
        let (cib, now) = input(&plan)?;
        let cluster = lockstep_engine::Cluster::read(&cib, now);
        let cluster = cluster.map_err(|error| error.to_string())?;
        let graph = cluster.plan(&cib, now).graph;
        Ok(Json(PlannedGraph::of(transition, &graph, &progress)).into_response())
    })
    .await
}

/// The input of a saved plan, with its time.
pub(super) fn input(plan: &SavedPlan) -> Result<(Document, Timestamp), String> {
    let cib = Document::parse(plan.cib.as_bytes(), &Limits::default());
    let now = Timestamp { seconds: plan.now, offset: plan.utc_offset };
    Ok((cib.map_err(|error| error.to_string())?, now))
}

/// List what was changed in the configuration before a saved plan
///
/// In words, in comparison with the saved plan before it. Passwords are named without their values.
#[utoipa::path(get, path = "/v1/history/{transition}/changes", params(("transition" = u64, Path, description = "Its number")),
    responses((status = 200, body = [String])))]
pub(super) async fn changes(
    State(core): State<CoreHandle>,
    Number(transition): Number,
) -> Response {
    let found = core.ask(move |view| {
        let is_earlier =
            |plan: &&Record| plan.head.transition < transition && !plan.has_lost_input();
        let previous = view.cluster().history().records().rfind(is_earlier);
        Ok((previous.map(Record::joined), with_input(view.cluster(), transition)?.joined()))
    });
    let (before, after) = match found.await {
        Some(Ok((Some(before), after))) => (before, after),
        Some(Ok((None, _))) => return Json(Vec::<String>::new()).into_response(),
        Some(Err(lack)) => return NoInput::answer(lack),
        None => return stopping(),
    };
    with_engine(move || {
        let ((before, _), (after, _)) = (input(&before)?, input(&after)?);
        Ok(Json(crate::analysis::changes::between(&before, &after).sentences).into_response())
    })
    .await
}

/// Get the CIB from which a saved plan was made
#[utoipa::path(get, path = "/v1/history/{transition}/cib", params(("transition" = u64, Path, description = "Its number")),
    responses((status = 200, body = String, content_type = "application/xml")))]
pub(super) async fn cib(State(core): State<CoreHandle>, Number(transition): Number) -> Response {
    let found = core.ask(move |view| {
        with_input(view.cluster(), transition).map(|plan| plan.input.joined().to_string())
    });
    match found.await {
        Some(Ok(cib)) => xml(cib),
        Some(Err(lack)) => lack.answer(),
        None => stopping(),
    }
}

/// Why the input of the plan with this number cannot be shown.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub(crate) enum NoInput {
    #[error("plan {0} is not saved")]
    NotSaved(u64),
    #[error("plan {0} is from before the upgrade from 0.1, which could not rebuild its input")]
    Lost(u64),
}

impl NoInput {
    pub(super) fn answer(self) -> Response {
        let hint = "`lockstep history list` shows the saved plans";
        problem(StatusCode::NOT_FOUND, self.to_string(), Some(hint))
    }
}

pub(crate) fn with_input(cluster: &Cluster, transition: u64) -> Result<&Record, NoInput> {
    let plan = cluster.history().record(transition).ok_or(NoInput::NotSaved(transition))?;
    if plan.has_lost_input() { Err(NoInput::Lost(transition)) } else { Ok(plan) }
}

/// The progress of a plan's actions.
fn progress(cluster: &Cluster, number: u64) -> &[Progress] {
    match (cluster.transition(), cluster.endings().find(number)) {
        (Some(transition), _) if transition.number == number => {
            &transition.all_progress()[..transition.planned_count()]
        }
        (_, Some(ending)) => &ending.progress,
        _ => &[],
    }
}

/// A saved plan, and how it ended; `brief` omits the progress of each action.
pub(crate) fn described(cluster: &Cluster, record: &Record, brief: bool) -> SavedPlanText {
    let plan = &record.head;
    let in_force = cluster.transition().filter(|transition| transition.number == plan.transition);
    let ending = cluster.endings().find(plan.transition);
    let aborted = match (in_force, ending) {
        (Some(transition), _) => &transition.aborted,
        (None, Some(ending)) => &ending.aborted,
        (None, None) => &None,
    };
    let progress = progress(cluster, plan.transition);
    let failed = progress.iter().filter(|at| **at == Progress::Failed);
    let told = if brief { &[] } else { progress };
    let state = match (aborted, in_force, plan.digest) {
        (_, _, None) => "refused",
        (Some(_), ..) => "abandoned",
        (None, Some(transition), _) if !transition.is_over() => "running",
        _ => "complete",
    };
    SavedPlanText {
        transition: plan.transition,
        index: plan.index,
        now: plan.now,
        utc_offset: plan.utc_offset,
        reason: plan.told_reason().to_owned(),
        digest: plan.digest.map(hex::encode),
        bytes: record.input.len(),
        input_lost: record.has_lost_input(),
        state: state.to_owned(),
        abandoned: aborted.clone(),
        actions: progress.len(),
        failed: failed.count(),
        progress: told.iter().copied().map(Into::into).collect(),
        orders: Vec::new(),
    }
}

impl From<Order> for OrderText {
    fn from(Order { action, key, node, executor, progress }: Order) -> Self {
        Self { action, key, node, executor, progress: progress.into() }
    }
}

impl From<Progress> for ProgressText {
    fn from(progress: Progress) -> Self {
        match progress {
            Progress::Waiting => Self::Waiting,
            Progress::Done => Self::Done,
            Progress::Failed => Self::Failed,
        }
    }
}
