//! Writes the results of planned actions to the status.
//!
//! [`Cluster::recording_of`] decides what a result leaves there, or why it is dropped. [`Cluster::record`] carries that out.

use std::borrow::Cow;

use lockstep_engine::config::Role;
use lockstep_engine::graph::{GraphAction, GraphActionKind};
use lockstep_engine::task::Task;

use super::interrupted::record_interruption;
use super::probes::suspect_service_of;
use super::roles::note_failed_stop;
use crate::cluster::Cluster;
use crate::cluster::cib::Cib;
use crate::cluster::event::What;
use crate::cluster::migrations::survivors::doubt_stops_elsewhere;
use crate::cluster::migrations::traces;
use crate::cluster::nodes::locks::record_lock;
use crate::cluster::plan::action::{expected_code, instance, interval_ms, meta, resource};
use crate::cluster::plan::kind::{Effect, Kind, Then, then};
use crate::cluster::plan::policy::ActionResult;
use crate::cluster::status::{self, recurring};
use crate::orders::{OrderKey, Outcome, ResultCode, Status};

/// The result of a planned action on a node.
#[derive(Clone, Copy)]
struct Ended<'a> {
    node: &'a str,
    action: &'a GraphAction,
    order: OrderKey,
    outcome: &'a Outcome,
    /// Whether it is the expected one.
    success: bool,
}

/// What a result leaves in the status.
enum Recording<'a> {
    Nothing,
    /// The service counts as active and failed.
    Interruption,
    /// Only a probe can tell how far the action got.
    Doubt,
    /// The history of this resource ends.
    Deletion(&'a str),
    /// A recurring operation of this resource ends.
    Cancellation(&'a str),
    /// An entry in the history of this resource.
    Entry(&'a str),
}

impl Cluster {
    /// Writes a result to the status. Returns whether it is the expected one. A fencing that proves too little becomes
    /// a failure.
    pub(in crate::cluster) fn record(
        &mut self,
        node: &str,
        action: &GraphAction,
        order: OrderKey,
        outcome: &mut Outcome,
        news: &mut Vec<What>,
    ) -> bool {
        self.spare_one_shot(node, action, outcome);
        let success = outcome.code.effective().0 == expected_code(action);
        self.migrations.note_answer(&self.nodes, node, action, order, outcome);
        if (action.kind, action.to_task()) == (GraphActionKind::Cluster, Task::Fence) {
            return self.fencing_ended(node, action, order, outcome, news);
        }
        let ended = Ended { node, action, order, outcome, success };
        match self.recording_of(ended) {
            Recording::Nothing => {}
            Recording::Interruption => {
                record_interruption(&mut self.cib, node, action, order, outcome)
            }
            Recording::Doubt => self.doubt_result(node, action, news),
            Recording::Deletion(resource) => {
                // An old Pacemaker has kept the history of an anonymous clone under a name with a number.
                let numbered = action.primitive.as_ref().and_then(|it| it.long_id.as_deref());
                for name in numbered.into_iter().chain([resource]) {
                    status::forget_resource(&mut self.cib.xml, node, name);
                }
            }
            Recording::Cancellation(resource) => self.cancelled(node, resource, &action.key, news),
            Recording::Entry(resource) => self.record_entry(ended, resource, news),
        }
        success
    }

    fn recording_of<'a>(&self, ended: Ended<'a>) -> Recording<'a> {
        let Ended { node, action, order, success, .. } = ended;
        match (action.kind, action.to_task(), instance(action)) {
            // The node came up since, and all that was known about it was forgotten: it is probed.
            (GraphActionKind::Resource, ..) if self.nodes.is_earlier_life(node, order) => {
                Recording::Nothing
            }
            (GraphActionKind::Resource, _, Some(resource)) => self.recording_for(resource, ended),
            (_, Task::Delete | Task::LrmDelete, Some(resource)) if success => {
                Recording::Deletion(resource)
            }
            // Only its sign-off says that a node has left, and not the result of its shutdown.
            _ => Recording::Nothing,
        }
    }

    /// The same for an action of a resource, in the present tenure of its node.
    fn recording_for<'a>(&self, resource: &'a str, ended: Ended<'_>) -> Recording<'a> {
        let Ended { node, action, order, outcome, success } = ended;
        let is_interrupted = outcome.is_interrupted();
        match action.to_task() {
            _ if self.nodes.is_void(node, action, order, outcome)
                || self.migrations.only_answers(&self.cib, node, action) =>
            {
                Recording::Nothing
            }
            Task::Start | Task::Stop | Task::Promote | Task::Demote if is_interrupted => {
                Recording::Interruption
            }
            task if is_interrupted
                && !matches!(task, Task::MigrateTo | Task::MigrateFrom)
                && !self.nodes.may_skip_probes(&self.cib) =>
            {
                Recording::Doubt
            }
            // The next plan repeats the action.
            _ if outcome.is_unkillable() && would_free_place(&self.cib, node, resource, action) => {
                Recording::Nothing
            }
            // It was cleaned up meanwhile, and is probed.
            _ if needs_history(action, success)
                && !status::is_role_known(&self.cib, node, resource) =>
            {
                Recording::Nothing
            }
            Task::Stop
                if success && self.nodes.stays_connected(&self.cib, &self.plans, resource) =>
            {
                Recording::Nothing
            }
            Task::Delete | Task::LrmDelete if success => Recording::Deletion(resource),
            Task::Cancel if success => Recording::Cancellation(resource),
            _ => Recording::Entry(resource),
        }
    }

    /// Writes the entry for a result, with what follows from it for migrations, fail counts and inquiries.
    fn record_entry(&mut self, ended: Ended<'_>, resource: &str, news: &mut Vec<What>) {
        let Ended { node, action, order, outcome, success } = ended;
        let (task, result) = (action.to_task(), entry_for(&self.cib, ended, resource));
        let has_stopped = success && task == Task::Stop;
        let is_doubted = has_stopped
            && self.migrations.doubt_stop(&self.cib, &self.plans, &self.nodes, node, resource);
        let is_ignored = meta(action, "on_fail") == Some("ignore");
        if !success {
            self.claims.follow_failure(&self.cib, &self.plans, &self.nodes, node, action, outcome);
        }
        if !success && task == Task::Stop {
            note_failed_stop(&mut self.cib, node, resource, is_ignored);
        }
        self.track_arrival(node, action, outcome.code);
        let recorded = as_recorded(&self.cib, node, resource, action, outcome);
        let digests =
            (task == Task::Demote).then(|| status::Digests::of(&self.cib, node, resource));
        self.cib.record(&recorded, &result);
        if let Some(digests) = digests {
            digests.keep(&mut self.cib.xml, node, resource);
        }
        record_lock(&mut self.cib, node, resource, action, outcome);
        if task == Task::MigrateTo {
            traces::forget_earlier_arrivals(&mut self.cib.xml, node, resource);
        }
        if has_stopped {
            self.after_stop(node, resource, order, news);
        }
        if !success {
            self.plans.count_failure(&mut self.cib, (node, resource), &recorded, outcome);
        }
        self.migrations.follow_whereabouts(
            &mut self.cib,
            &self.plans,
            node,
            action,
            outcome,
            success,
        );
        if is_doubted {
            self.probe_before_start(action, news);
        }
    }

    /// Asks for a plan with the probes of an inquiry. The present one may continue if it does not start the resource.
    fn probe_before_start(&mut self, stop: &GraphAction, news: &mut Vec<What>) {
        let reason = format!("{} may run elsewhere", resource(stop).unwrap_or_default());
        self.plans.wanted.get_or_insert_with(|| reason.clone());
        if self.plans.would_start(stop) {
            self.interrupt(&reason, news);
        }
    }

    /// A stop completes a migration, and shows that a killed agent has ended.
    fn after_stop(&mut self, node: &str, resource: &str, order: OrderKey, news: &mut Vec<What>) {
        traces::forget_if_complete(&mut self.cib.xml, node, resource, order.transition);
        let mut doubted = doubt_stops_elsewhere(&mut self.cib, &self.nodes, node, resource);
        if !doubted.is_empty() {
            news.append(&mut doubted);
            self.interrupt(&format!("a killed agent of {resource} has ended"), news);
        }
    }

    /// Deletes a recurring operation with its failure. If nothing has followed that failure, the service would count as
    /// healthy again, so it is probed.
    fn cancelled(&mut self, node: &str, resource: &str, key: &str, news: &mut Vec<What>) {
        let history = status::resource_history(&self.cib, node, resource);
        let failure = history.and_then(|history| status::final_failure(&self.cib, history));
        let hides_failure = failure.is_some_and(|it| it.operation_key() == Some(key));
        recurring::forget(&mut self.cib.xml, node, resource, key);
        if hides_failure && !self.nodes.is_remote(resource) {
            self.forget_for_probe(node, resource, news);
            self.interrupt(&format!("the failed {key} on {node} was cancelled"), news);
        }
    }

    fn doubt_result(&mut self, node: &str, action: &GraphAction, news: &mut Vec<What>) {
        if let Some(primitive) = &action.primitive {
            news.append(&mut traces::forget_counterparts(&mut self.cib, node, &primitive.id));
        }
        suspect_service_of(&mut self.cib.xml, node, action);
        self.suspect_unasked();
    }
}

/// A failure after which the plan goes on is written as a success, because the engine would recover from it.
fn entry_for(cib: &Cib, ended: Ended<'_>, resource: &str) -> ActionResult {
    let Ended { node, action, order, outcome, success } = ended;
    let restart_for = restart_for(cib, node, resource, action, outcome);
    let result = ActionResult { restart_for, ..cib.reported_result(node, action, order, outcome) };
    if success || then(action, outcome, false) != Then::GoOn {
        return result;
    }
    let op_status = i32::from(Status::Done as u8);
    ActionResult { rc: result.expected_rc, op_status, exit_reason: String::new(), ..result }
}

/// Whether a result says too little without the earlier ones. As the only entry, it would take the place of a probe.
fn needs_history(action: &GraphAction, success: bool) -> bool {
    match action.to_task() {
        // These do not say in which role the service runs.
        Task::Reload | Task::ReloadAgent => success,
        Task::Notify => true,
        // Its entry would be lost with its cancellation.
        Task::Monitor => success && is_watching(action),
        // It does not say with which parameters the service runs.
        Task::Demote => success,
        _ => false,
    }
}

/// Whether a monitor is repeated, and expects its service to run.
pub(in crate::cluster) fn is_watching(monitor: &GraphAction) -> bool {
    interval_ms(monitor) > 0 && expected_code(monitor) != ResultCode::NOT_RUNNING.0
}

/// The parameters that a service cannot reload. A start that names none keeps those of the entry that it replaces.
/// Otherwise their old digest would stay there, and every plan would restart the service.
fn restart_for(
    cib: &Cib,
    node: &str,
    resource: &str,
    action: &GraphAction,
    outcome: &Outcome,
) -> Option<Vec<String>> {
    let inherits = Kind::of(action) == Kind::Start;
    let earlier = || inherits.then(|| status::restart_parameters(cib, node, resource))?;
    outcome.restart_for.clone().or_else(earlier)
}

/// Whether the engine would start or promote a service elsewhere after this action has failed, without a fencing.
/// It does so if the failure is to be ignored. It also takes an instance for demoted whose demotion has failed.
fn would_free_place(cib: &Cib, node: &str, resource: &str, action: &GraphAction) -> bool {
    let kind = Kind::of(action);
    let on_fail = meta(action, "on_fail").unwrap_or("fence").to_ascii_lowercase();
    let fences = on_fail == "fence" && cib.is_fencing_enabled();
    let may_be_promoted = || {
        let history = status::resource_history(cib, node, resource);
        let mut entries = history.into_iter().flat_map(|of| status::entries(cib, of));
        entries.any(|entry| entry.task() == "demote" && entry.has_failed())
    };
    kind.row().effect == Effect::Ends
        && (on_fail == "ignore" || kind == Kind::Stop && !fences && may_be_promoted())
}

/// The action under which a result is recorded.
///
/// Pacemaker records a reload without an agent as a probe, so that the running service counts as stopped. Here it
/// is a failed start, like a reload with a wrong exit code.
fn as_recorded<'a>(
    cib: &Cib,
    node: &str,
    resource: &str,
    action: &'a GraphAction,
    outcome: &Outcome,
) -> Cow<'a, GraphAction> {
    if let Some(promotion) = as_promotion(cib, node, resource, action) {
        return Cow::Owned(promotion);
    }
    let is_start =
        matches!(outcome.status, Status::Done | Status::NotInstalled | Status::NotSupported);
    if Kind::of(action) == Kind::Reload && is_start && outcome.code.effective() != ResultCode::OK {
        let task = Task::Start.name().to_owned();
        return Cow::Owned(GraphAction { task, ..action.clone() });
    }
    Cow::Borrowed(action)
}

/// The reload of a primary as a promotion. Pacemaker records it as a start, which replaces the entry of the promotion.
/// Until the next monitor, the instance then counts as unpromoted, and another one may be promoted beside it.
pub(in crate::cluster) fn as_promotion(
    cib: &Cib,
    node: &str,
    resource: &str,
    action: &GraphAction,
) -> Option<GraphAction> {
    (Kind::of(action) == Kind::Reload && cib.role_on(node, resource) == Role::Promoted)
        .then(|| GraphAction { task: Task::Promote.name().to_owned(), ..action.clone() })
}
