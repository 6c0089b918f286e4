//! Keeps a service that was left running from being started again under another name.
//!
//! A probe would find a renamed service, but a node that has left cannot be probed. Parameters prove nothing either,
//! because only the agent knows which of them identify a service. So each new resource with that agent is suspect.

use std::collections::BTreeSet;

use lockstep_engine::parse::Document;
use lockstep_engine::time::Timestamp;

use crate::cluster::life::Phase;
use crate::cluster::plans::policy::guarded;
use crate::cluster::{Cluster, Refusal};

/// A service that may stay on a node which does not answer.
pub(in crate::cluster) struct Unreachable<'c> {
    node: &'c str,
    service: &'c str,
    agent: &'c str,
}

/// The name under which a configured primitive runs, and the type of its agent.
type Primitive = (String, String);

impl Unreachable<'_> {
    fn is(&self, (name, agent): &Primitive) -> bool {
        self.service == name && self.agent == agent
    }
}

impl Cluster {
    pub(in crate::cluster) fn unreachable_services(&self) -> impl Iterator<Item = Unreachable<'_>> {
        self.lives.iter().flat_map(|(node, life)| {
            let services = match &life.phase {
                Phase::Parked(services) => Some(services),
                Phase::Lost => Some(&life.spared.services),
                Phase::Up | Phase::Down | Phase::Fenced => None,
            };
            services.into_iter().flatten().map(move |(name, remains)| Unreachable {
                node,
                service: name,
                agent: &remains.agent.kind,
            })
        })
    }

    /// Refuses the present configuration if it lacks such a service, and adds a resource with the same agent.
    pub(in crate::cluster) fn objection_to_new_names(&self, before: &Document) -> Option<Refusal> {
        let left = Vec::from_iter(self.unreachable_services());
        if left.is_empty() || !self.is_fencing_enabled() {
            return None;
        }
        let now = Timestamp::utc(self.clock);
        let (before, after) = (primitives(before, now)?, primitives(&self.cib, now)?);
        let mut added = after.difference(&before).filter(|new| !left.iter().any(|it| it.is(new)));
        added.find_map(|(id, agent)| {
            let mut alike = left.iter().filter(|it| it.agent == agent);
            let old = alike.find(|old| !after.iter().any(|it| old.is(it)))?;
            let (node, old) = (old.node.to_owned(), old.service.to_owned());
            Some(Refusal::MayBeRenamed { node, old, new: id.clone() })
        })
    }
}

/// All configured primitives, also those that bundles imply.
fn primitives(cib: &Document, now: Timestamp) -> Option<BTreeSet<Primitive>> {
    let read = guarded(|| lockstep_engine::Cluster::read(cib, now).ok())??;
    let all = read.state.resources.iter().filter(|resource| !resource.removed);
    Some(
        all.filter_map(|it| Some((it.printable_id().to_owned(), it.agent()?.agent.clone())))
            .collect(),
    )
}
