//! Completes the operations of a file with the timeouts that their agents recommend.
//!
//! An operator who only wants another interval would otherwise get the default timeout for the stop, whose failure has
//! the node fenced.

use lockstep_engine::parse::{Document, ElementId};
use lockstep_engine::value::{DEFAULT_TIMEOUT_MS, timeout_ms};
use lockstep_model::edit::create::{Cloning, role_name, single_actions};
use lockstep_model::edit::nvpairs::Pairs;
use lockstep_model::edit::{self, update};
use lockstep_model::metadata::Action;
use lockstep_model::orders::AgentName;

use super::{Manifest, Unnamed};

impl Manifest {
    /// The manifest with the recommended timeouts that are longer than the default, for the cluster with this CIB.
    ///
    /// A resource of the cluster that does without such a timeout stays so, so that an export changes nothing.
    #[must_use]
    pub fn with_timeouts(
        &self,
        cib: &Document,
        unnamed: Unnamed,
        mut actions_of: impl FnMut(&AgentName) -> Vec<Action>,
    ) -> Self {
        let (file, mut completed) = (&self.elements, self.clone());
        let kept = edit::section(cib, "op_defaults").filter(|_| unnamed == Unnamed::Keep);
        if has_default(file, file.child(file.root(), "op_defaults")) || has_default(cib, kept) {
            return completed;
        }
        // Only lists of the short form have operations without ids.
        let lists = file.subtree(file.root()).filter(|e| file.name(*e) == "operations");
        for list in lists.filter(|e| file.first_child(*e).is_some_and(|op| file.id(op).is_none())) {
            let Some(primitive) = file.parent(list) else { continue };
            let Some(agent) = update::agent(file, primitive) else { continue };
            let is_promotable = edit::is_promotable(file, primitive);
            let present = file.id(primitive).and_then(|id| edit::resource(cib, id)).filter(|e| {
                update::agent(cib, *e).as_ref() == Some(&agent)
                    && edit::is_promotable(cib, *e) == is_promotable
            });
            // Without pruning, the cluster keeps the timeouts that it has.
            if present.is_some() && unnamed == Unnamed::Keep {
                continue;
            }
            let actions = actions_of(&agent);
            let monitor = actions.iter().find(|it| it.name == "monitor").map(|it| ("monitor", it));
            for (name, action) in
                single_actions(&actions, Cloning::of(file, primitive)).chain(monitor)
            {
                let advised = action.timeout.as_deref();
                if let Some(timeout) =
                    advised.filter(|it| timeout_ms(Some(it)) > DEFAULT_TIMEOUT_MS)
                {
                    let is_due = |role: Option<&str>| {
                        present.is_none_or(|e| has_timeout(cib, e, name, role))
                    };
                    complete(&mut completed.elements, list, (name, timeout), is_due);
                }
            }
        }
        completed
    }
}

/// Gives the operations of one name a timeout if they lack one. `is_due` says that for each role.
fn complete(
    file: &mut Document,
    list: ElementId,
    (name, timeout): (&str, &str),
    is_due: impl Fn(Option<&str>) -> bool,
) {
    let named = file.children(list).filter(|op| file.attr(*op, "name") == Some(name));
    let mut named = Vec::from_iter(named);
    if named.is_empty() && name != "monitor" && is_due(None) {
        named.push(file.append(list, "op"));
        file.set_attr(named[0], "name", name);
    }
    for op in named {
        if file.attr(op, "timeout").is_none() && is_due(file.attr(op, "role")) {
            file.set_attr(op, "timeout", timeout);
        }
    }
}

fn has_default(cib: &Document, defaults: Option<ElementId>) -> bool {
    let mut all = defaults.into_iter().flat_map(|e| cib.descendants(e));
    all.any(|e| cib.attr(e, "name") == Some("timeout"))
}

fn has_timeout(cib: &Document, primitive: ElementId, name: &str, role: Option<&str>) -> bool {
    let mut all = cib.children_named(primitive, "operations").flat_map(|list| cib.children(list));
    all.any(|op| {
        cib.attr(op, "name") == Some(name)
            && cib.attr(op, "role").map(role_name) == role.map(role_name)
            && cib.attr(op, "timeout").or_else(|| Pairs::options(op).get(cib, "timeout")).is_some()
    })
}
