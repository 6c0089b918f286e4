//! The warnings about this machine and its running services that it shows in `status`.

use std::collections::BTreeMap;

use lockstep_model::checks::{Subject, Verdict};
use tokio::sync::watch;

/// The source of a warning. A subject has at most one warning from each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Topic {
    WarmUp,
    Monitor,
    Name,
    Space,
    Guest,
    Migration,
}

/// The present warnings, by subject and topic.
pub(super) type Warnings = watch::Sender<BTreeMap<(Subject, Topic), Verdict>>;

/// The place of one warning. The warning ends with this value.
pub(super) struct Warning {
    key: (Subject, Topic),
    all: Warnings,
}

impl Warning {
    pub(super) fn new(all: &Warnings, resource: &str, topic: Topic) -> Self {
        Self { key: (Subject::Service { resource: resource.to_owned() }, topic), all: all.clone() }
    }

    pub(super) fn of_machine(all: &Warnings, topic: Topic) -> Self {
        Self { key: (Subject::Machine, topic), all: all.clone() }
    }

    pub(super) fn raise(&self, verdict: Verdict) {
        self.all.send_if_modified(|all| {
            all.insert(self.key.clone(), verdict.clone()).is_none_or(|before| before != verdict)
        });
    }

    pub(super) fn clear(&self) {
        self.all.send_if_modified(|all| all.remove(&self.key).is_some());
    }
}

impl Drop for Warning {
    fn drop(&mut self) {
        self.clear();
    }
}
