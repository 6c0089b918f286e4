//! Changes of a service that a restart of its executor has interrupted.
//!
//! The agent is killed, but what it has set in motion goes on: a daemon that is still starting, or still writing its
//! data. A probe would call that "not running". So the service counts as active and failed, and is stopped first. This
//! is not held against the node: the fail count stays as it is.

use lockstep_engine::graph::GraphAction;
use lockstep_engine::task::Task;

use crate::cluster::cib::Cib;
use crate::cluster::plan::policy::ActionResult;
use crate::cluster::status;
use crate::orders::{OrderKey, Outcome, ResultCode};

/// Records an interrupted start, stop, promotion or demotion as a failed probe.
pub(super) fn record_interruption(
    cib: &mut Cib,
    node: &str,
    action: &GraphAction,
    order: OrderKey,
    outcome: &Outcome,
) {
    let history =
        action.primitive.as_ref().and_then(|it| status::resource_history(cib, node, &it.id));
    let mut entries = history.into_iter().flat_map(|history| status::entries(cib, history));
    // The engine repeats the stop at the source of a migration. A failure here would also restart the target.
    let is_source = entries.any(|entry| entry.sent_to().is_some());
    drop(entries);
    let code = match action.to_task() {
        Task::Stop if is_source => return,
        Task::Promote | Task::Demote => ResultCode::FAILED_PROMOTED,
        _ => ResultCode::UNKNOWN_ERROR,
    };
    let expected_rc = ResultCode::NOT_RUNNING.0;
    let result = ActionResult {
        rc: code.0,
        op_status: 0,
        expected_rc,
        exit_reason: format!("the executor restarted during its {}", action.task),
        transition_key: cib.transition_key(order, expected_rc),
        last_rc_change: outcome.began_at,
        exec_ms: 0,
        queue_ms: 0,
        restart_for: None,
        node: node.to_owned(),
    };
    let probe = GraphAction { task: Task::Monitor.name().to_owned(), ..action.clone() };
    cib.record(&probe, &result);
}
