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
use lockstep_model::cluster::plans::history::SavedPlan;
use lockstep_model::cluster::plans::policy::guarded;
use lockstep_model::cluster::{attributes, status, view};
use lockstep_model::edit;
use lockstep_model::edit::constrain::{self, is_score};
use serde::Deserialize;
use utoipa::IntoParams;

use super::history;
use super::query::Parameters;
use super::server::{problem, stopping};
use crate::analysis::drill;
use crate::analysis::drill::impact::Impact;
use crate::analysis::drill::reserve::{DrillPolicy, PATIENCE};
use crate::analysis::problems::capacity;
use crate::analysis::problems::{Problem, problems};
use crate::analysis::remedies::prove;
use crate::api::types::{ConfigText, DrillConditions, Explained, PlannedGraph, Preview, Supposed};
use crate::server::driver::CoreHandle;

mod operation;

use operation::Operation;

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
    /// A cluster option that is reset to its default.
    unset: Option<String>,
    /// A resource that is operated, or gets another score on a `node`, or another stickiness.
    resource: Option<String>,
    /// What to do with the resource.
    #[param(inline)]
    operation: Option<Operation>,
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

impl Supposition {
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
            None => Some(Input::Present(cluster.cib().clone(), view.time())),
            Some(number) => cluster.history().record(number).map(|plan| Input::Past(plan.joined())),
        }
    });
    let input = match asked.await {
        Some(Some(input)) => input,
        Some(None) => return history::missing(number.unwrap_or_default()),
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
    let asked = core.ask(|view| (view.cluster().cib().clone(), view.time()));
    let Some((cib, now)) = asked.await else {
        return stopping();
    };
    if let Some(refusal) = supposition.refusal() {
        return refusal;
    }
    let conditions = core.drill_conditions().await;
    with_engine(move || {
        let impact = conditions.and_then(|known| impact(&cib, now, &supposition, &known));
        let mut supposed = supposed(cib, now, supposition)?;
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
    let asked = core.ask(|view| (view.cluster().cib().clone(), view.time()));
    let (Some((cib, now)), Some(conditions)) = (asked.await, core.drill_conditions().await) else {
        return stopping();
    };
    if let Some(refusal) = wanted.refusal() {
        return refusal;
    }
    with_engine(move || {
        let mut after = cib.clone();
        assume(&mut after, now, &wanted)?;
        let preview = match wanted.operation {
            Some(Operation::Restart) => drill::preview_restart([&cib, &after], now, &conditions),
            _ => drill::preview([&cib, &after], wanted.off.as_deref(), now, &conditions),
        };
        let reserve = impact(&cib, now, &wanted, &conditions).map(|impact| impact.all());
        Ok(Json(Preview { reserve, ..preview.map_err(|error| error.to_string())? }).into_response())
    })
    .await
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
            explained.remedies = [for_room, proof.remedies(explained.remedies)].concat();
            Ok(explained.text())
        }
        (None, Some(node)) => Ok(explainer.node(node).text()),
        (None, None) => {
            let nodes = explainer.all_nodes().map(|node| explainer.node(node));
            Ok(happening(&Vec::from_iter(nodes), &Vec::from_iter(explainer.unsettled())))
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

/// Applies the assumed change. Returns the configuration, if the page has to replace it for that.
fn assume(
    cib: &mut Document,
    now: Timestamp,
    wanted: &Supposition,
) -> Result<Option<ConfigText>, String> {
    let Supposition { standby, online, node, .. } = wanted;
    let scored = node.as_ref().filter(|_| wanted.operation.is_none());
    for node in [standby.as_ref(), online.as_ref(), scored].into_iter().flatten() {
        if status::node_id(cib, node).is_none() {
            return Err(format!("there is no node '{node}'"));
        }
    }
    for (node, value) in [(standby, Some("on")), (online, None)] {
        if let Some(node) = node {
            attributes::set_permanent(cib, node, "standby", value);
        }
    }
    (wanted.resource.is_some() || wanted.unset.is_some())
        .then(|| changed(cib, wanted, now))
        .transpose()
}

/// The failures that are no longer survived after the assumed change, as far as drills find them in time.
fn impact(
    cib: &Document,
    now: Timestamp,
    wanted: &Supposition,
    conditions: &DrillConditions,
) -> Option<Impact> {
    let mut after = cib.clone();
    let is_change = assume(&mut after, now, wanted).ok()?.is_some() || wanted.standby.is_some();
    if !is_change || DrillPolicy::of(cib) == DrillPolicy::Off {
        return None;
    }
    let until = thread_time() + PATIENCE;
    Impact::of([cib.clone(), after], now, conditions, |_| thread_time() < until).ok()?
}

fn supposed(mut cib: Document, now: Timestamp, wanted: Supposition) -> Result<Supposed, String> {
    let config = assume(&mut cib, now, &wanted)?;
    let settings = Settings {
        schedule: true,
        execute: true,
        injections: Injections {
            node_fail: wanted.off.into_iter().collect(),
            ..Injections::default()
        },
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
    })
}

/// Changes an option or a resource as wanted. Returns the changed configuration.
fn changed(cib: &mut Document, wanted: &Supposition, now: Timestamp) -> Result<ConfigText, String> {
    let expected = ["admin_epoch", "epoch"].map(|counter| status::number(cib, counter));
    if let Some(option) = &wanted.unset {
        edit::option::unset(cib, option);
    }
    match (&wanted.resource, wanted.operation) {
        (Some(resource), Some(operation)) => {
            operation::carry_out(
                cib,
                operation,
                resource,
                wanted.node.as_deref(),
                wanted.seconds,
                now,
            )?;
        }
        (Some(resource), None) => rescore(cib, resource, wanted)?,
        (None, _) => {}
    }
    let mut config = cib.clone();
    if let Some(status) = config.child(config.root(), "status") {
        config.remove(status);
    }
    Ok(ConfigText {
        cib: config.to_xml(),
        expected: expected.map(|number| number.to_string()).join("."),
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
    if let (Some(node), Some(score)) = (&wanted.node, &wanted.score) {
        constrain::relocate(cib, &whole, node, score);
    }
    Ok(())
}

#[cfg(test)]
mod tests;
