//! Raises the level of the replicated state.

use super::feature::Feature;
use super::versions::Versions;
use crate::cluster::Cluster;
use crate::cluster::event::What;

impl Cluster {
    /// Applies a change that may raise the level, and records up to which plan the old one applied.
    pub(in crate::cluster) fn rise(
        &mut self,
        change: impl FnOnce(&mut Versions) -> Option<u16>,
    ) -> Option<What> {
        let former = self.versions.level();
        let level = change(&mut self.versions)?;
        let brings = |feature: Feature| feature.is_in(level) && !feature.is_in(former);
        self.cib.level = level;
        self.plans.earlier.leaves(former, self.plans.planned);
        self.nodes.find_remote_nodes(&mut self.cib);
        if brings(Feature::HasLives) {
            self.enter_level_6();
        }
        if brings(Feature::KeepsClaims) {
            self.enter_level_7();
        }
        // At the new level, the engine may decide differently. A new plan shows that now, and not
        // when something happens.
        self.plans.wanted.get_or_insert_with(|| "all controllers are upgraded".into());
        Some(What::Level { level })
    }
}
