//! Follows the roles of resources, for a controller that has no quorum and may have missed a promotion.
//!
//! Roles are not journalled. After a restart, they are unknown until the next operation.

use super::{Executor, JobKind};
use crate::orders::{KnownRole, Report, ResultCode, Roles, Status};

impl Executor {
    /// Records what a result says about the role of its resource.
    pub(super) fn note_role(&mut self, report: &Report) {
        let Report { resource, task, outcome, .. } = report;
        let answer = (outcome.status == Status::Done).then(|| outcome.code.effective());
        let role = match (task.as_str(), answer) {
            ("promote", _)
            | ("monitor", Some(ResultCode::RUNNING_PROMOTED | ResultCode::FAILED_PROMOTED)) => {
                KnownRole::Promoted
            }
            ("start", _) | ("demote" | "monitor", Some(ResultCode::OK)) => KnownRole::Unpromoted,
            ("stop", Some(ResultCode::OK)) => {
                self.roles.remove(resource);
                return;
            }
            _ => return,
        };
        self.roles.insert(resource.clone(), role);
    }

    /// The answer of a probe that finds a resource in the role of its latest result. `None` if no result has told.
    pub fn code_of_role(&self, resource: &str) -> Option<ResultCode> {
        self.roles.get(resource).map(|role| match role {
            KnownRole::Promoted => ResultCode::RUNNING_PROMOTED,
            KnownRole::Unpromoted => ResultCode::OK,
        })
    }

    /// The known roles, including those that orders under way may bring about.
    pub(super) fn known_roles(&self) -> Roles {
        let mut roles = self.roles.clone();
        for job in self.jobs() {
            let JobKind::Order(order) = &job.what else { continue };
            let resource = order.work.resource().to_owned();
            match order.work.task() {
                "promote" => roles.insert(resource, KnownRole::Promoted),
                "start" if !roles.contains_key(&resource) => {
                    roles.insert(resource, KnownRole::Unpromoted)
                }
                _ => None,
            };
        }
        roles
    }
}
