//! Follows the fencings that a command's change brings about, through all waits of that command.
//!
//! A fencing counts if the preview has foreseen it, or if an action has failed on its node since the change. A fencing
//! that was due anyway does not count, and neither does that of a node which is lost meanwhile.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_daemon::api::types::{EventText, parts_of};
use lockstep_model::cluster::base_name;

#[derive(Default)]
pub(crate) struct Fencings {
    /// For each node whose fencing would count, the reason as a clause.
    causes: BTreeMap<String, String>,
    /// A sentence for each fencing that counts. Several waits may see the same event.
    seen: BTreeSet<String>,
}

impl Fencings {
    pub(crate) fn foresee(&mut self, nodes: &[String]) {
        let cause = |node: &String| (node.clone(), "of this change".to_owned());
        self.causes.extend(nodes.iter().map(cause));
    }

    pub(crate) fn follow(&mut self, event: &EventText) {
        let Some((key, succeeded)) = event.key.as_deref().zip(event.expected) else { return };
        if let Some((node, action)) = fencing_of(key) {
            if let Some(cause) = self.causes.get(node).filter(|_| succeeded && action != "on") {
                self.seen.insert(format!("{node} was fenced, because {cause}"));
            }
        } else if let Some(node) = event.node.as_ref().filter(|_| !succeeded) {
            self.causes.extend(failure(key).map(|cause| (node.clone(), cause)));
        }
    }

    pub(crate) fn sentences(&self) -> impl Iterator<Item = String> {
        self.seen.iter().cloned()
    }
}

/// The target and the action, if this is the key of a fencing.
pub(crate) fn fencing_of(key: &str) -> Option<(&str, &str)> {
    key.strip_prefix("stonith-")?.rsplit_once('-')
}

/// The unexpected result of an action, as a clause. A probe also has such a result if it finds its service.
fn failure(key: &str) -> Option<String> {
    match parts_of(key)? {
        (_, "monitor", 0) => None,
        (id, "stop", _) => Some(format!("{} could not be stopped there", base_name(id))),
        (id, task, _) => Some(format!("the {task} of {} failed there", base_name(id))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The sentences about a fencing of n3 that follows a failure, such as `db_stop_0` on `n3`.
    fn after(mut fencings: Fencings, failure: Option<(&str, &str)>) -> Vec<String> {
        let event = |key: &str, node: &str, succeeded| EventText {
            key: Some(key.into()),
            node: Some(node.into()),
            expected: Some(succeeded),
            ..EventText::default()
        };
        failure.inspect(|(key, node)| fencings.follow(&event(key, node, false)));
        fencings.follow(&event("stonith-n3-on", "n1", true));
        fencings.follow(&event("stonith-n3-reboot", "n1", false));
        assert_eq!(fencings.sentences().count(), 0);
        fencings.follow(&event("stonith-n3-reboot", "n1", true));
        fencings.sentences().collect()
    }

    #[test]
    fn a_fencing_counts_after_a_failed_action_on_its_node() {
        let after = |key, node| after(Fencings::default(), Some((key, node)));
        assert_eq!(
            after("db_stop_0", "n3"),
            ["n3 was fenced, because db could not be stopped there"]
        );
        assert_eq!(
            after("db:1_demote_0", "n3"),
            ["n3 was fenced, because the demote of db failed there"]
        );
        assert_eq!(after("db_stop_0", "n2"), [""; 0]);
        assert_eq!(after("db_monitor_0", "n3"), [""; 0]);
    }

    #[test]
    fn any_other_fencing_only_counts_if_it_was_foreseen() {
        assert_eq!(after(Fencings::default(), None), [""; 0]);
        let mut fencings = Fencings::default();
        fencings.foresee(&["n3".to_owned()]);
        assert_eq!(after(fencings, None), ["n3 was fenced, because of this change"]);
    }
}
