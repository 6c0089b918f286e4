//! Resources as a tree: each group, clone and bundle above its members.

use lockstep_daemon::api::types::{ParentText, ResourceStatus, Status};

use super::look::Look;
use super::states::whereabouts;

/// A table of resources. Their agents are left out if the terminal is too narrow.
pub(crate) fn tree<'s>(
    resources: impl IntoIterator<Item = &'s ResourceStatus>,
    status: &Status,
    look: Look,
) -> String {
    let row = |depth: usize, id: &str, kind: &str, state| {
        vec!["  ".repeat(depth) + id, kind.to_owned(), state]
    };
    let (mut rows, mut open): (_, &[ParentText]) = (Vec::new(), &[]);
    for resource in resources {
        let new = resource
            .parents
            .iter()
            .enumerate()
            .filter(|(depth, parent)| open.get(*depth) != Some(parent));
        rows.extend(new.map(|(depth, parent)| row(depth, &parent.id, &parent.kind, String::new())));
        open = &resource.parents;
        let marks = [(resource.disabled, " (disabled)"), (resource.unmanaged, " (unmanaged)")];
        let marks: String =
            marks.into_iter().filter_map(|(holds, mark)| holds.then_some(mark)).collect();
        rows.push(row(
            open.len(),
            &resource.id,
            &resource.agent,
            whereabouts(resource, status) + &marks,
        ));
    }
    if !look.has_room(&rows) {
        rows.iter_mut().for_each(|row| drop(row.remove(1)));
    }
    look.states(&rows)
}
