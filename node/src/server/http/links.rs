//! The state of the links between controllers, and their problems.

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use lockstep_engine::Severity;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use super::server::stopping;
use crate::analysis::problems::Problem;
use crate::api::types::{ControllerLinks, LinksAnswer};
use crate::host::config::Timers;
use crate::server::driver::{CoreHandle, OwnFacts};

pub(super) fn routes() -> OpenApiRouter<CoreHandle> {
    OpenApiRouter::new().routes(routes!(list))
}

/// List the links between controllers
#[utoipa::path(get, path = "/v1/links", extensions(("x-open" = json!(true))), responses((status = 200, body = LinksAnswer)))]
async fn list(State(core): State<CoreHandle>) -> Response {
    let Some(Timers { silence_ms, node_lost_ms, .. }) = core.ask(|view| view.config().timers).await
    else {
        return stopping();
    };
    Json(LinksAnswer { silence_ms, node_lost_ms, controllers: core.link_states() }).into_response()
}

/// One problem for each link that is down somewhere. A controller that answers on no link has a problem of its own.
pub(super) fn problems(facts: &[OwnFacts]) -> Vec<Problem> {
    let mut down: BTreeMap<usize, BTreeSet<String>> = BTreeMap::new();
    for OwnFacts { node: from, links: controllers, link_numbers, .. } in facts {
        for ControllerLinks { node: to, links } in controllers {
            let answers = links.iter().any(|link| link.connected == Some(true));
            for (place, link) in links.iter().enumerate() {
                if answers && link.connected == Some(false) {
                    let pair = format!("between {} and {}", from.min(to), from.max(to));
                    down.entry(link_numbers.at(place)).or_default().insert(pair);
                }
            }
        }
    }
    let problem = |(number, pairs)| {
        let pairs = Vec::from_iter(pairs).join(", ");
        Problem::new(Severity::Warning, format!("Link {number} is down"))
            .because(&format!("{pairs}; another link carries the traffic"))
            .helped_by("lockstep cluster links")
            .advised("check its cables, switches and firewalls. This shows its addresses:")
    };
    down.into_iter().map(problem).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::types::LinkText;

    fn finds(from: &str, to: &str, connected: [bool; 2]) -> OwnFacts {
        let links = connected.map(|is| LinkText { address: String::new(), connected: Some(is) });
        let links = vec![ControllerLinks { node: to.into(), links: links.into() }];
        OwnFacts { node: from.into(), links, ..OwnFacts::default() }
    }

    #[test]
    fn a_broken_link_is_one_problem_and_a_dead_machine_is_not_a_broken_link() {
        let facts = [
            finds("n1", "n2", [true, false]),
            finds("n2", "n1", [true, false]),
            finds("n1", "n3", [false, false]),
        ];
        let texts: Vec<String> = problems(&facts).into_iter().map(|problem| problem.text).collect();
        assert_eq!(texts, ["Link 1 is down: between n1 and n2; another link carries the traffic"]);
    }
}
