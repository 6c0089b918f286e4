//! The versions of the controllers, as far as this controller knows them.

use std::time::Duration;

use lockstep_consensus::types::{Members, NodeId};
use lockstep_model::cluster::command::VERSION;
use lockstep_model::cluster::versions::{Versions, is_level_held};

use super::{CoreHandle, View};

/// Time limit for the core's answer. Operators also list the members to find out why a controller is stuck.
const ANSWER_TIME: Duration = Duration::from_secs(2);

impl CoreHandle {
    /// The level and the versions; `None` if the core does not answer in time.
    pub(crate) async fn versions(&self) -> Option<Versions> {
        let asked = self.ask(|view| view.versions());
        tokio::time::timeout(ANSWER_TIME, asked).await.ok()?
    }
}

impl View<'_> {
    /// The announced versions. While the level is held, they include what controllers report and do not announce.
    pub(super) fn versions(&self) -> Versions {
        let announced = self.cluster().versions().clone();
        if !is_level_held(self.cluster().cib()) {
            return announced;
        }
        let (reported, names) = (self.health().versions, &self.core.group.status().members.names);
        announced.with(names.iter().filter_map(|(id, node)| Some((*id, *reported.get(node)?))))
    }
}

/// The version of the member `id`, if the controller `me` knows it.
pub(crate) fn version_of(
    id: NodeId,
    me: NodeId,
    members: &Members,
    versions: Option<&Versions>,
) -> Option<u16> {
    if id == me {
        return Some(VERSION);
    }
    // The replicated state only has the versions of voters.
    versions.filter(|_| members.voters.contains(&id)).map(|versions| versions.of(id))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_of_a_learner_is_only_known_to_the_learner() {
        let members = Members { voters: [1, 2].into(), learners: [3].into(), ..Members::default() };
        let versions = Versions::founded_at(VERSION - 1);
        let seen_by = |me| [1, 2, 3].map(|id| version_of(id, me, &members, Some(&versions)));
        assert_eq!(seen_by(1), [Some(VERSION), Some(VERSION - 1), None]);
        assert_eq!(seen_by(3), [Some(VERSION - 1), Some(VERSION - 1), Some(VERSION)]);
    }
}
