//! The warnings about running services that this node shows in `status`.

use std::collections::BTreeMap;

use lockstep_model::checks::Verdict;
use tokio::sync::watch;

/// The source of a warning. A service has at most one warning from each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::host::executor) enum Topic {
    WarmUp,
    Name,
    Link,
}

/// The present warnings, by resource and topic.
pub(in crate::host::executor) type Warnings = watch::Sender<BTreeMap<(String, Topic), Verdict>>;

/// The place of one warning. The warning ends with this value.
pub(super) struct Warning {
    key: (String, Topic),
    all: Warnings,
}

impl Warning {
    pub(super) fn new(all: &Warnings, resource: &str, topic: Topic) -> Self {
        Self { key: (resource.to_owned(), topic), all: all.clone() }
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
