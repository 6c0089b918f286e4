//! Explains the constraint with which DRBD keeps stale data from being promoted.

use lockstep_engine::Severity;
use lockstep_engine::parse::{Document, ElementId};
use lockstep_model::edit;
use lockstep_model::edit::difference::DRBD_CONSTRAINT;

use super::{Overview, Problem, Seen, listed};

/// The constraint that DRBD's fence handler sets when it loses its peer.
pub(super) struct Guard<'c> {
    id: &'c str,
    clone: &'c str,
    /// The nodes or sites with the current data.
    current: Vec<String>,
}

impl<'c> Guard<'c> {
    fn read(cib: &'c Document, constraint: ElementId) -> Option<Self> {
        let id = cib.id(constraint).filter(|id| id.starts_with(DRBD_CONSTRAINT))?;
        let exempt =
            cib.descendants(constraint).filter(|e| cib.attr(*e, "operation") == Some("ne"));
        let current =
            Vec::from_iter(exempt.filter_map(|e| cib.attr(e, "value")).map(str::to_owned));
        let clone = cib.attr(constraint, "rsc").filter(|_| !current.is_empty())?;
        Some(Self { id, clone, current })
    }

    fn all(cib: &'c Document) -> impl Iterator<Item = Self> {
        let constraints =
            edit::section(cib, "constraints").into_iter().flat_map(|all| cib.children(all));
        constraints.filter_map(|constraint| Self::read(cib, constraint))
    }

    /// The guards that leave only nodes that run nothing, with their clones.
    pub(super) fn blocking(seen: &Seen<'c>) -> impl Iterator<Item = (&'c str, Self)> {
        let state = &seen.cluster.state;
        let is_away = |name: &String| {
            let mut nodes = state.nodes.iter().zip(state.node_states.iter());
            nodes.any(|(node, now)| node.name == *name && (!now.online || now.standby))
        };
        let blocking = Self::all(seen.cib).filter(move |guard| guard.current.iter().all(is_away));
        blocking.map(|guard| (guard.clone, guard))
    }

    fn reason(&self) -> String {
        format!(
            "the current data is only on {}, says DRBD's constraint {}",
            listed(&self.current),
            self.id
        )
    }

    /// The problem of a clone that this guard keeps from being promoted.
    pub(super) fn outage(&self) -> Problem {
        Problem::new(Severity::Error, format!("{} has nothing promoted", self.clone))
            .of(self.clone)
            .because(&self.reason())
            .advised(format!(
                "bring {} back. Keep the constraint: the other copies lack the latest writes",
                listed(&self.current)
            ))
    }
}

/// Warns of each guard whose clone has no worse problem.
pub(super) fn add(seen: &Seen<'_>, overview: &mut Overview) {
    for guard in Guard::all(seen.cib) {
        let reason = guard.reason();
        if overview.problems.iter().all(|problem| problem.reason() != reason) {
            let problem =
                Problem::new(Severity::Warning, format!("{} is not replicated", guard.clone))
                    .of(guard.clone)
                    .because(&reason)
                    .advised("DRBD removes it once its peer is connected and has caught up. See:")
                    .helped_by("drbdadm status");
            overview.problems.push(problem);
        }
    }
}
