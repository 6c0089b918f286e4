//! The difference between two states, as a list of changes, and the code that applies such a list.
//!
//! Nothing here knows why something has changed. So controllers that decide differently still have equal states.

mod patch;
mod plans;
mod tables;
#[cfg(test)]
mod tests;

use bincode::{Decode, Encode};
use lockstep_engine::parse::Matches;

use self::patch::Patch;
use self::plans::PlanChange;
use self::tables::TableChange;
use super::Cluster;

/// The changes that turn one state into another.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Changes {
    cib: Patch,
    tables: Vec<TableChange>,
    plans: Vec<PlanChange>,
}

/// Changes were made for another state than the present one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("its changes do not fit {0}")]
pub struct Misfit(pub(super) &'static str);

impl Changes {
    /// What `new` has changed since it was equal to `old`. It may have made one plan.
    pub fn between(old: &Cluster, new: &mut Cluster, matches: &mut Matches) -> Self {
        Self {
            cib: Patch::between(&old.cib, &new.cib, matches),
            tables: tables::between(old, new),
            plans: plans::between(&old.plans, new),
        }
    }

    pub fn is_empty(&self) -> bool {
        self.cib.is_empty() && self.tables.is_empty() && self.plans.is_empty()
    }

    /// Changes a state. With the `draft` from which the changes were made, the engine need not run again.
    pub fn apply(self, to: &mut Cluster, draft: Option<&Cluster>) -> Result<(), Misfit> {
        self.cib.apply(&mut to.cib.xml)?;
        self.tables.into_iter().try_for_each(|change| change.apply(to))?;
        self.plans.into_iter().try_for_each(|change| change.apply(to, draft))?;
        to.compact_cib_if_due();
        Ok(())
    }
}
