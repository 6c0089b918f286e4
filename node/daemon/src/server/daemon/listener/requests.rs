//! Passes each request of an executor or another controller to the code that answers it.

use super::{About, admit_guest};
use crate::host::fabric::Answer;
use crate::host::fabric::peer_request::{Decoded, PeerRequest};
use crate::server::http::{self, Machine, checks};

/// Answers the executor of a node, or an agent there.
pub(super) async fn answer_executor(machine: &Machine, request: Decoded, about: &About) -> Answer {
    let (core, node) = (&about.core, machine.node.as_str());
    let request = match request {
        Decoded::Peer(request) => request,
        Decoded::Malformed(error) => return Answer::problem(400, &error.to_string()),
        Decoded::Other(asked) => return http::answer_node(core.clone(), machine, asked).await,
    };
    let answer = match request {
        PeerRequest::Guest(request) => Some(admit_guest(node, request, about).await),
        PeerRequest::WatchChecks(known) => about.checks.watch(node, known).await,
        PeerRequest::ListChecks => about.checks.list(core, node).await,
        PeerRequest::ReportChecks(report) => checks::record(core, node, &report).await,
        PeerRequest::ReportConditions(all) => checks::record_conditions(core, node, &all).await,
        PeerRequest::Rollout { version, step } => {
            checks::step_rollout(core, node, version, step).await
        }
        PeerRequest::ListWatching => about.checks.list_watching(core, machine).await,
        PeerRequest::ListUnits => about.checks.list_units(core, node).await,
        PeerRequest::DeviceTurn(device) => checks::device_turn(core, node, device).await,
        PeerRequest::Rotation { met } => Some(core.instruct_executor(node, met).await),
        // The connection takes a capacity itself, and only controllers send the other requests.
        PeerRequest::Capacity(_)
        | PeerRequest::AuthorityKey(_)
        | PeerRequest::Health(_)
        | PeerRequest::Padding(_)
        | PeerRequest::OwnFacts
        | PeerRequest::CibOffer
        | PeerRequest::IsDown(_)
        | PeerRequest::Withdrawal(_) => Some(unknown()),
    };
    answer.unwrap_or_else(|| Answer::problem(400, "this cannot be answered now"))
}

/// Answers another controller.
pub(super) async fn answer_controller(request: Decoded, about: &About) -> Answer {
    let Decoded::Peer(request) = request else { return unknown() };
    match request {
        PeerRequest::Health(report) => {
            about.core.answer_health(report).await.unwrap_or_else(received)
        }
        PeerRequest::Padding(_) => received(),
        PeerRequest::IsDown(node) => {
            about.core.hear_from_another_that_it_is_down(node).await;
            received()
        }
        PeerRequest::OwnFacts => about.core.answer_with_facts().await,
        PeerRequest::CibOffer => about.core.answer_with_offer(),
        PeerRequest::AuthorityKey(authority) => {
            let key = about.doorkeeper.files.aside(move |files| Ok(files.next_key(&authority)));
            key.await
                .ok()
                .flatten()
                .map_or_else(unknown, |key| Answer { code: 200, body: key.into_bytes() })
        }
        PeerRequest::Withdrawal(withdrawal) => {
            about.forwarded.answer(withdrawal, &about.group.status())
        }
        // Only executors send these requests.
        PeerRequest::Capacity(_)
        | PeerRequest::Guest(_)
        | PeerRequest::WatchChecks(_)
        | PeerRequest::ListChecks
        | PeerRequest::ListUnits
        | PeerRequest::ListWatching
        | PeerRequest::DeviceTurn(_)
        | PeerRequest::ReportChecks(_)
        | PeerRequest::ReportConditions(_)
        | PeerRequest::Rotation { .. }
        | PeerRequest::Rollout { .. } => unknown(),
    }
}

fn received() -> Answer {
    Answer { code: 200, body: Vec::new() }
}

/// The body stays empty: a controller would read any JSON object as [`crate::analysis::assessment::OwnFacts`].
fn unknown() -> Answer {
    Answer { code: 404, body: Vec::new() }
}
