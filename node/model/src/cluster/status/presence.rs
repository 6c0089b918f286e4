//! What may run of a service on a node, according to its history there.
//!
//! Where a service is in the whole cluster takes more than that: [`crate::cluster::view`].

use lockstep_engine::config::Role;
use lockstep_engine::parse::{Document, ElementId};

use super::history::{
    Entry, entries, final_failure, forget_resource, is_trace, leave_trace, resource_history,
};
use crate::orders::ResultCode;

/// The attribute of a history whose instance may have been promoted when its latest stop failed.
pub(in crate::cluster) const MAY_BE_PROMOTED: &str = "lockstep-may-be-promoted";

/// The attribute of a history whose latest failed stop has `on-fail=ignore`.
pub(in crate::cluster) const IS_IGNORED: &str = "lockstep-stop-is-ignored";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cluster) enum Presence {
    Stopped,
    Running(Role),
    /// It may run in any role, and waits for a probe.
    Unprobed,
    /// Its latest operation has failed.
    Failed {
        /// The role by the results that are left.
        role: Role,
        task: FailedTask,
        is_recurring: bool,
        /// Whether the engine takes the service for stopped after this failure.
        says_absent: bool,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cluster) enum FailedTask {
    Monitor,
    Stop(FailedStop),
    Other,
}

/// What is kept on record before a failed stop replaces the entries that tell the role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cluster) struct FailedStop {
    pub(in crate::cluster) may_be_promoted: bool,
    pub(in crate::cluster) is_ignored: bool,
}

impl Presence {
    /// Reads a history.
    pub(in crate::cluster) fn of(cib: &Document, history: ElementId) -> Self {
        if is_trace(cib, history) {
            return Self::Unprobed;
        }
        let role = role_in(cib, history);
        let Some(failure) = final_failure(cib, history) else {
            return if role == Role::Stopped { Self::Stopped } else { Self::Running(role) };
        };
        Self::Failed {
            role,
            task: match failure.task() {
                "monitor" => FailedTask::Monitor,
                "stop" => FailedTask::Stop(FailedStop::of(cib, history)),
                _ => FailedTask::Other,
            },
            is_recurring: failure.interval_ms() != Some(0),
            says_absent: failure
                .code()
                .is_none_or(|code| ResultCode::ABSENT.contains(&ResultCode(code))),
        }
    }

    /// The role that the results show. Without results, that is [`Role::Stopped`].
    pub(in crate::cluster) fn role(self) -> Role {
        match self {
            Self::Stopped | Self::Unprobed => Role::Stopped,
            Self::Running(role) | Self::Failed { role, .. } => role,
        }
    }

    /// Whether a failure has not shown that the service is stopped. A recurring monitor never does: it asks with the
    /// configured parameters, and an unmanaged service keeps its earlier ones.
    pub(in crate::cluster) fn is_doubtful(self) -> bool {
        matches!(self, Self::Failed { is_recurring, says_absent, .. } if is_recurring || !says_absent)
    }

    /// Whether the service may run, in any role, although no result says so.
    pub(in crate::cluster) fn is_unknown(self) -> bool {
        self == Self::Unprobed || self.is_doubtful()
    }

    pub(in crate::cluster) fn may_be_active(self) -> bool {
        match self.failed_stop() {
            Some(stop) => !stop.is_ignored,
            None => self.role() != Role::Stopped || self.is_unknown(),
        }
    }

    /// After a failed stop, only its record tells: the entry of an earlier monitor may be left, and that of a demotion gone.
    pub(in crate::cluster) fn may_be_promoted(self) -> bool {
        self.failed_stop().map_or(self.role() == Role::Promoted, |stop| stop.may_be_promoted)
    }

    pub(in crate::cluster) fn failed_stop(self) -> Option<FailedStop> {
        match self {
            Self::Failed { task: FailedTask::Stop(stop), .. } => Some(stop),
            _ => None,
        }
    }

    pub(in crate::cluster) fn has_failed_probe(self) -> bool {
        matches!(self, Self::Failed { task: FailedTask::Monitor, is_recurring: false, .. })
    }
}

impl FailedStop {
    fn of(cib: &Document, history: ElementId) -> Self {
        let has = |name| cib.attr(history, name).is_some();
        Self { may_be_promoted: has(MAY_BE_PROMOTED), is_ignored: has(IS_IGNORED) }
    }

    pub(in crate::cluster) fn record(self, cib: &mut Document, history: ElementId) {
        for (name, holds) in
            [(MAY_BE_PROMOTED, self.may_be_promoted), (IS_IGNORED, self.is_ignored)]
        {
            if holds {
                cib.set_attr(history, name, "true");
            } else if let Some(name) = cib.find_name(name) {
                cib.remove_attr(history, name);
            }
        }
    }
}

/// The role in which the results of a history leave a service, one after the other.
pub(in crate::cluster) fn role_in(cib: &Document, history: ElementId) -> Role {
    let mut entries: Vec<_> = entries(cib, history).collect();
    entries.sort_by_key(|entry| entry.call().unwrap_or(0));
    let meaning = |entry: &Entry<'_>| Some(ResultCode(entry.code()?).effective().0);
    entries.into_iter().fold(Role::Stopped, |role, entry| match (entry.task(), meaning(&entry)) {
        ("start" | "migrate_from" | "demote" | "monitor", Some(0)) => Role::Started,
        ("promote", Some(0)) | ("monitor", Some(8)) => Role::Promoted,
        ("stop" | "migrate_to", Some(0)) | ("monitor", Some(7)) => Role::Stopped,
        // Such a failure replaces the entry of the start, and may have left the instance promoted.
        ("promote" | "demote", Some(code)) if code != 7 => Role::Promoted,
        _ => role,
    })
}

/// Deletes the entries of a resource's history, but keeps the mark that it may be running there.
pub(in crate::cluster) fn erase_entries(cib: &mut Document, node: &str, resource: &str) {
    let Some(history) = resource_history(cib, node, resource) else {
        return;
    };
    if !may_run(cib, history) {
        return forget_resource(cib, node, resource);
    }
    leave_trace(cib, history);
}

/// Whether the last known state of a resource is anything but stopped.
pub(in crate::cluster) fn may_run(cib: &Document, history: ElementId) -> bool {
    let entries = entries(cib, history);
    let last = entries.max_by_key(|entry| entry.call().unwrap_or(i64::MAX));
    last.is_some_and(|last| {
        let has_stopped = last.task() == "stop" && last.code() == Some(0);
        // A recurring monitor asks with the configured parameters. An unmanaged service keeps its earlier ones.
        let is_in_doubt = last.interval_ms() != Some(0);
        !has_stopped && !last.is_probe_without_service() && (last.code() != Some(7) || is_in_doubt)
    })
}
