//! Raises the [level](crate::cluster::versions) of the replicated state.

use crate::cluster::Cluster;
use crate::cluster::event::What;
use crate::cluster::versions::Versions;

impl Cluster {
    /// Raises the level after a change of the voters.
    pub(in crate::cluster) fn raise_level(&mut self) -> Option<What> {
        self.rise(Versions::rise)
    }

    /// Applies a change that may raise the level.
    pub(in crate::cluster) fn rise(
        &mut self,
        change: impl FnOnce(&mut Versions) -> Option<u16>,
    ) -> Option<What> {
        let level = change(&mut self.versions)?;
        self.plans.wanted.get_or_insert_with(|| "all controllers are upgraded".into());
        Some(What::Level { level })
    }
}
