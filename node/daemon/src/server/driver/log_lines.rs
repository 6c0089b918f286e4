//! Log lines about events, quorum and the watchdog.

use lockstep_base::text::for_log;
use lockstep_model::cluster::event::Event;
use lockstep_model::controller::WithoutQuorum;

use crate::api::types::EventText;

pub(super) fn without_quorum(fate: &WithoutQuorum, watchdog: bool, is_leaving: bool) {
    match fate {
        WithoutQuorum::Acts(count) if is_leaving => {
            tracing::warn!(count, "no quorum: stopping all managed services on this node");
        }
        WithoutQuorum::Acts(count) => {
            tracing::error!(count, "quorum LOST: applying no-quorum-policy to this node");
        }
        WithoutQuorum::Done => {
            tracing::warn!("no quorum: this node has no more stops or demotions to carry out")
        }
        WithoutQuorum::FenceSelf(reason) => {
            let how = if watchdog {
                "its watchdog will reset it"
            } else {
                "it has no watchdog: the others have to"
            };
            tracing::error!(reason, "no quorum: this node has to be FENCED, {how}");
        }
        WithoutQuorum::Regained => tracing::info!("quorum regained"),
    }
}

/// Logs an event in one line, with its details as fields. One from before `began`, the controller's start, says so.
pub(super) fn log(event: &Event, began: i64) {
    let age = if event.at < began { "earlier: " } else { "" };
    let EventText { index, kind, text, transition, order, node, controller, code, .. } =
        EventText::from(event);
    tracing::info!(
        index,
        kind,
        plan = transition,
        order = order.as_deref(),
        node = node.as_deref(),
        controller,
        code,
        "{age}{}",
        for_log(&text)
    );
}

/// Logs a problem with the watchdog.
pub(super) fn warn_of_watchdog(outcome: Result<(), String>) {
    if let Err(error) = outcome {
        tracing::error!(%error, "cannot use the watchdog: this node cannot fence itself");
    }
}
