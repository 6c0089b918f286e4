//! Reduces the problems of a cluster to what a user may know whom ACLs restrict.
//!
//! The whole CIB decides what is wrong, because a part of it has problems that the cluster does not have. But the user
//! only gets a sentence if it also follows from that part, so no sentence can quote a hidden name or value.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::parse::Document;

use super::{Overview, Problem, listed};

const HIDDEN_REASON: &str = "the ACLs hide the reason";

impl Overview {
    /// `evident` is the overview of the user's `view` of the CIB.
    pub(crate) fn restrict(self, evident: &Self, view: &Document) -> Self {
        let ids = view.subtree(view.root()).filter_map(|e| view.id(e));
        let ids: BTreeSet<&str> = ids.collect();
        let is_visible = |id: &String| ids.contains(id.as_str());
        let reasons = |all: BTreeMap<String, String>, evident: &BTreeMap<String, String>| {
            let visible = all.into_iter().filter(|(id, _)| is_visible(id));
            let with_reason = |(id, why): (String, String)| {
                let why = if evident.get(&id) == Some(&why) { why } else { HIDDEN_REASON.into() };
                (id, why)
            };
            visible.map(with_reason).collect()
        };
        let problems = self.problems.into_iter();
        Self {
            problems: problems
                .filter_map(|one| one.restrict(&evident.problems, is_visible))
                .collect(),
            down: reasons(self.down, &evident.down),
            without_primary: reasons(self.without_primary, &evident.without_primary),
            starting: self.starting.into_iter().filter(is_visible).collect(),
            unprobed: self.unprobed,
            lacking_room: self.lacking_room.into_iter().filter(is_visible).collect(),
        }
    }
}

impl Problem {
    /// `None` if the problem is neither evident nor concerns a visible resource.
    fn restrict(self, evident: &[Self], is_visible: impl Fn(&String) -> bool) -> Option<Self> {
        let affects = Vec::from_iter(self.affects.iter().filter(|id| is_visible(id)).cloned());
        if let Some(same) = evident.iter().find(|other| other.text == self.text) {
            return Some(Self { affects, ..same.clone() });
        }
        let resource = self.resource.clone().filter(is_visible);
        let headline = match (affects.as_slice(), &resource) {
            _ if evident.iter().any(|other| other.headline() == self.headline()) => {
                self.headline().to_owned()
            }
            ([], None) => return None,
            ([], Some(resource)) => format!("{resource} has a problem"),
            ([only], _) => format!("{only} is down"),
            (all, _) => format!("{} are down", listed(all)),
        };
        Some(Self {
            resource,
            affects,
            ..Self::new(self.severity, headline).because(HIDDEN_REASON)
        })
    }
}
