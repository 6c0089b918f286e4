//! Explanations and what-if questions for the web page, answered by the engine.

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use lockstep_base::clock::thread_time;
use lockstep_engine::explain::{Explainer, NodeExplanation, ResourceExplanation, report};
use lockstep_engine::parse::Document;
use lockstep_engine::simulate::{self, Injections, Settings};
use lockstep_engine::time::Timestamp;
use lockstep_engine::{Cluster, Severity};
use lockstep_model::cluster::changelog::Changelog;
use lockstep_model::cluster::plan::history::SavedPlan;
use lockstep_model::cluster::plan::policy::guarded;
use lockstep_model::cluster::{status, view};
use lockstep_model::edit;
use lockstep_model::edit::constrain::{self, is_score};
use lockstep_model::operation::{Steps, find_node};
use serde::Deserialize;
use utoipa::IntoParams;

use super::query::Parameters;
use super::server::{problem, stopping};
use super::{history, versions};
use crate::analysis::drill;
use crate::analysis::drill::impact::Impact;
use crate::analysis::drill::reserve::{DrillPolicy, PATIENCE};
use crate::analysis::problems::{Problem, problems};
use crate::analysis::problems::{capacity, replicas};
use crate::analysis::remedies::prove;
use crate::api::types::{
    AttributeRequest, ConfigText, DrillConditions, Explained, PlannedGraph, Preview, Supposed,
};
use crate::server::driver::CoreHandle;

mod operation;

use operation::Verb;

/// The subject of a question; without one, everything that happens.
#[derive(Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(default)]
pub(super) struct About {
    /// A resource; with a node, only what concerns that node.
    resource: Option<String>,
    /// A node.
    node: Option<String>,
    /// A saved plan instead of the present state.
    plan: Option<u64>,
}

/// The input for the engine.
enum Input {
    Present(Document, Timestamp),
    Past(SavedPlan),
}

/// The assumed change.
#[derive(Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
#[serde(default)]
pub(super) struct Supposition {
    /// A node that fails.
    off: Option<String>,
    /// A node that is put into standby.
    standby: Option<String>,
    /// A node that is taken out of it.
    online: Option<String>,
    /// A node that is put into maintenance.
    maintenance: Option<String>,
    /// A node that is taken out of it.
    ready: Option<String>,
    /// A version to which the configuration returns, as `ADMIN.EPOCH`.
    revert: Option<String>,
    /// A cluster option that is reset to its default.
    unset: Option<String>,
    /// A resource that is operated, or gets another score on a `node`, or another stickiness.
    resource: Option<String>,
    /// What to do with the resource.
    #[param(inline)]
    operation: Option<Verb>,
    /// The node to which the resource moves, or for which it gets the `score`.
    node: Option<String>,
    /// The number of seconds after which a move ends by itself.
    #[param(value_type = Option<u64>, maximum = 4294967295.0)]
    seconds: Option<u32>,
    /// A number, `INFINITY` or `-INFINITY`.
    #[param(pattern = r"^[+-]?(INFINITY|[0-9]+)$")]
    score: Option<String>,
    /// The same, for staying on its present node.
    #[param(pattern = r"^[+-]?(INFINITY|[0-9]+)$")]
    stickiness: Option<String>,
}

/// The cluster to which a supposition is applied.
struct Present {
    cib: Document,
    changelog: Changelog,
    now: Timestamp,
}

/// A cluster right after an assumed change, with the requests that make the change.
struct Assumed {
    cib: Document,
    /// The steps of the last operation. Only the first of them has been taken.
    steps: Option<Steps>,
    config: Option<ConfigText>,
    attributes: Vec<AttributeRequest>,
}

impl Supposition {
    fn assume(&self, Present { cib, changelog, now }: &Present) -> Result<Assumed, String> {
        let mut assumed =
            Assumed { cib: cib.clone(), steps: None, config: None, attributes: Vec::new() };
        if let Some(version) = &self.revert {
            versions::revert(changelog, &mut assumed.cib, Some(version))?;
        }
        if let Some(option) = &self.unset {
            edit::option::unset(&mut assumed.cib, option);
        }
        if let (Some(resource), None) = (&self.resource, self.operation) {
            rescore(&mut assumed.cib, resource, self)?;
        }
        for operation in self.operations(*now) {
            let steps = operation.steps(&assumed.cib, *now).map_err(|error| error.to_string())?;
            let first = steps.first();
            first.apply(&mut assumed.cib, *now).map_err(|error| error.to_string())?;
            assumed.attributes.extend(first.settings().into_iter().map(AttributeRequest::from));
            assumed.steps = Some(steps);
        }
        let is_edit = self.resource.is_some() && self.operation != Some(Verb::Cleanup);
        if is_edit || self.unset.is_some() || self.revert.is_some() {
            assumed.config = Some(versions::config_text(assumed.cib.clone(), status::epoch(cib)));
        }
        Ok(assumed)
    }

    /// The answer if a score cannot be read.
    fn refusal(&self) -> Option<Response> {
        let wrong = self.score.iter().chain(&self.stickiness).find(|score| !is_score(score))?;
        let hint = "use a number, INFINITY or -INFINITY";
        Some(problem(StatusCode::BAD_REQUEST, format!("'{wrong}' is not a score"), Some(hint)))
    }
}

/// Explain why a resource or a node is in its state
#[utoipa::path(get, path = "/v1/explain", params(About), responses((status = 200, body = Explained)))]
pub(super) async fn explain(
    State(core): State<CoreHandle>,
    Parameters(about): Parameters<About>,
) -> Response {
    let number = about.plan;
    let asked = core.ask(move |view| {
        let cluster = view.cluster();
        match number {
            None => Ok(Input::Present(cluster.cib().clone(), view.time())),
            Some(number) => {
                history::with_input(cluster, number).map(|plan| Input::Past(plan.joined()))
            }
        }
    });
    let input = match asked.await {
        Some(Ok(input)) => input,
        Some(Err(lack)) => return history::NoInput::answer(lack),
        None => return stopping(),
    };
    with_engine(move || {
        let (cib, now) = match input {
            Input::Present(cib, now) => (cib, now),
            Input::Past(plan) => history::input(&plan)?,
        };
        explained(&cib, now, &about).map(|text| Json(Explained { text }).into_response())
    })
    .await
}

/// Predict the cluster after an assumed change
///
/// Nothing is changed.
#[utoipa::path(get, path = "/v1/what-if", params(Supposition), responses((status = 200, body = Supposed)))]
pub(super) async fn what_if(
    State(core): State<CoreHandle>,
    Parameters(supposition): Parameters<Supposition>,
) -> Response {
    if let Some(refusal) = supposition.refusal() {
        return refusal;
    }
    let (Some(present), Some(conditions)) = (present(&core).await, core.drill_conditions().await)
    else {
        return stopping();
    };
    with_engine(move || {
        let assumed = supposition.assume(&present)?;
        let impact = impact(&present, &assumed, &conditions);
        let mut supposed = supposed(assumed, present.now, supposition.off)?;
        let severe = supposed.amiss.partition_point(|problem| problem.severity != "notice");
        let problem = |why: String| {
            Problem::new(Severity::Warning, "This reduces the reserve").because(&why).into()
        };
        supposed
            .amiss
            .splice(severe..severe, impact.unwrap_or_default().unexpected.into_iter().map(problem));
        Ok(Json(supposed).into_response())
    })
    .await
}

/// Say what an assumed change would do to the services
///
/// Nothing is changed. `--dry-run` prints the same.
#[utoipa::path(get, path = "/v1/preview", params(Supposition), responses((status = 200, body = Preview)))]
pub(super) async fn preview(
    State(core): State<CoreHandle>,
    Parameters(wanted): Parameters<Supposition>,
) -> Response {
    if let Some(refusal) = wanted.refusal() {
        return refusal;
    }
    if let Some(why) = core.lasting_loss_of_quorum().await {
        let text = format!("nothing can be changed, because there is no quorum: {why}");
        return problem(StatusCode::SERVICE_UNAVAILABLE, text, None);
    }
    let (Some(present), Some(conditions)) = (present(&core).await, core.preview_conditions().await)
    else {
        return stopping();
    };
    with_engine(move || {
        let assumed = wanted.assume(&present)?;
        let (cibs, now) = ([&present.cib, &assumed.cib], present.now);
        let preview = match assumed.steps.as_ref().filter(|_| wanted.off.is_none()) {
            Some(steps) => drill::preview_steps(cibs, steps, now, &conditions),
            None => drill::preview(cibs, wanted.off.as_deref(), now, &conditions),
        };
        let reserve = impact(&present, &assumed, &conditions).map(|impact| impact.all());
        Ok(Json(Preview { reserve, ..preview.map_err(|error| error.to_string())? }).into_response())
    })
    .await
}

/// `None` if the core has ended.
async fn present(core: &CoreHandle) -> Option<Present> {
    let copy = core.ask(|view| Present {
        cib: view.cluster().cib().clone(),
        changelog: view.cluster().changelog().clone(),
        now: view.time(),
    });
    copy.await
}

/// Runs the engine on a thread of its own, because it needs some time for a large cluster.
pub(super) async fn with_engine(
    answer: impl FnOnce() -> Result<Response, String> + Send + 'static,
) -> Response {
    let answered = tokio::task::spawn_blocking(move || guarded(answer));
    match answered.await.ok().flatten() {
        Some(Ok(answer)) => answer,
        Some(Err(why)) => problem(StatusCode::NOT_FOUND, why, None),
        None => {
            let text = "the engine failed on this CIB: please report it";
            problem(StatusCode::INTERNAL_SERVER_ERROR, text, None)
        }
    }
}

fn explained(cib: &Document, now: Timestamp, about: &About) -> Result<String, String> {
    let cluster = Cluster::read(cib, now).map_err(|error| error.to_string())?;
    let decided = cluster.decide_with_ledger(cib, now);
    let explainer = Explainer::new(&cluster, cib, &decided, now);
    let node = about.node.as_deref().map(|name| explainer.find_node(name));
    let node = node.transpose().map_err(|error| error.to_string())?;
    match (&about.resource, node) {
        (Some(name), only) => {
            let id = explainer.find_resource(name).map_err(|error| error.to_string())?;
            let mut explained = explainer.resource(id, only);
            let until = thread_time() + PATIENCE;
            let proof = prove(cib, now, name, &|| thread_time() < until);
            let for_room = capacity::remedies(&cluster, &explainer, id);
            let by_hand = Vec::from_iter(replicas::remedy(cib, &cluster, id, now));
            explained.remedies = [for_room, by_hand, proof.remedies(explained.remedies)].concat();
            Ok(explained.text())
        }
        (None, Some(node)) => Ok(explainer.node(node).text()),
        (None, None) => {
            let nodes = explainer.all_nodes().map(|node| explainer.node(node));
            Ok(happening(&Vec::from_iter(nodes), &Vec::from_iter(explainer.changing())))
        }
    }
}

/// The actions and their reasons, reduced to the subject.
pub fn happening(nodes: &[NodeExplanation], resources: &[ResourceExplanation]) -> String {
    let nodes = nodes.iter().filter(|node| !node.actions.is_empty());
    let resources = resources
        .iter()
        .filter(|resource| !(resource.changes.is_empty() && resource.actions.is_empty()));
    let texts = nodes.map(|node| node.text());
    let resources = report(resources);
    let texts = texts.chain((!resources.is_empty()).then_some(resources));
    texts.collect::<Vec<_>>().join("\n")
}

/// The failures that are no longer survived after the assumed change, as far as drills find them in time.
fn impact(present: &Present, assumed: &Assumed, conditions: &DrillConditions) -> Option<Impact> {
    let is_change = assumed.config.is_some() || !assumed.attributes.is_empty();
    if !is_change || DrillPolicy::of(&present.cib) == DrillPolicy::Off {
        return None;
    }
    let (cibs, until) = ([present.cib.clone(), assumed.cib.clone()], thread_time() + PATIENCE);
    Impact::of(cibs, present.now, conditions, |_| thread_time() < until).ok()?
}

/// The cluster once it has carried out one plan. The node `off` fails first.
fn supposed(assumed: Assumed, now: Timestamp, off: Option<String>) -> Result<Supposed, String> {
    let Assumed { mut cib, config, attributes, .. } = assumed;
    let settings = Settings {
        schedule: true,
        execute: true,
        injections: Injections { node_fail: off.into_iter().collect(), ..Injections::default() },
        wall_clock: now.seconds,
        ..Settings::default()
    };
    let simulated = simulate::run(&mut cib, now, &settings).map_err(|error| error.to_string())?;
    let graph = simulated.decided.and_then(|(.., graph)| graph);
    let graph = graph.map(|graph| PlannedGraph::of(0, &graph, &[]));
    Ok(Supposed {
        resources: view::resources_at(&cib, now).into_iter().map(Into::into).collect(),
        amiss: problems(&cib, now, &[]).into_iter().map(Into::into).collect(),
        actions: graph.map(|graph| graph.actions).unwrap_or_default(),
        config,
        attributes,
    })
}

/// Gives a resource other scores.
fn rescore(cib: &mut Document, resource: &str, wanted: &Supposition) -> Result<(), String> {
    let whole = constrain::outermost(cib, resource);
    let Some(element) = edit::resource(cib, &whole) else {
        return Err(format!("there is no resource '{resource}'"));
    };
    if let Some(stickiness) = &wanted.stickiness {
        edit::meta::set(cib, element, "resource-stickiness", stickiness);
    }
    let node = wanted.node.as_ref().map(|node| find_node(cib, node)).transpose();
    if let (Some(node), Some(score)) = (node.map_err(|error| error.to_string())?, &wanted.score) {
        constrain::relocate(cib, &whole, &node, score);
    }
    Ok(())
}

#[cfg(test)]
mod tests;
