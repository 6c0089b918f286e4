//! The states that operations are meant to bring about.

use lockstep_base::text::listed;

/// The state that an operator expects once the cluster has nothing left to do.
#[derive(Clone, Copy, Debug)]
pub enum Goal<'w> {
    /// A resource runs, and has a primary if it should have one.
    Runs(&'w str),
    /// The resource runs, unless it is disabled.
    AsConfigured(&'w str),
    /// The resource runs nowhere.
    Stopped(&'w str),
    /// The resource runs on that node, and is promoted there if `promoted` is set.
    On(&'w str, &'w str, Promoted),
    /// The resource does not run there, or is not promoted there.
    NotOn(&'w str, &'w str, Promoted),
    /// Nothing runs on these nodes.
    Empty(&'w [String]),
    /// These resources have no problems.
    Well(&'w [&'w str]),
    /// None of these resources is down. They may be disabled.
    NotDown(&'w [&'w str]),
}

/// Whether only the promoted role counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Promoted(pub bool);

impl Goal<'_> {
    /// The goal as a fact.
    pub fn reached(self) -> String {
        match self {
            Self::Runs(id) => format!("{id} is up"),
            Self::Stopped(id) => format!("{id} is stopped"),
            Self::On(id, node, Promoted(true)) => format!("{id} is promoted on {node}"),
            Self::On(id, node, _) => format!("{id} runs on {node}"),
            Self::NotOn(id, node, Promoted(true)) => format!("{id} is not promoted on {node}"),
            Self::NotOn(id, node, _) => format!("{id} is off {node}"),
            Self::Empty([node]) => format!("{node} is empty"),
            Self::Empty(nodes) => format!("{} are empty", listed(nodes)),
            Self::Well([]) | Self::NotDown(_) | Self::AsConfigured(_) => {
                "the cluster has settled".to_owned()
            }
            Self::Well(_) => "the failures are gone".to_owned(),
        }
    }
}
