//! Keeps resources on the node from which they could not migrate.
//!
//! Controllers give that node the attribute [`STAYS`] for such a resource. Otherwise each plan would
//! try the migration again. If the node is in standby, all its healthy resources stay: their
//! migrations would probably fail, too, and the resource may need them.

use super::assigner::Assigner;
use crate::base::id::{IdSet, NodeId, ResourceId};
use crate::base::value::Score;
use crate::plan::score::{Cause, Change, Limit};
use crate::plan::state::State;

/// With the name of a resource, the node attribute which says that it stays on that node.
pub const STAYS: &str = "#stays-";

/// The further stickiness of the other resources of a node in standby. An operator's move overcomes it.
const RELUCTANCE: i32 = 100_000;

/// The names of the resources that are to stay on a node. None stays on a node that shuts down.
pub(crate) fn staying_on(state: &State, node: NodeId) -> impl Iterator<Item = &str> {
    let observed = &state.node_states[node];
    let is_usable = observed.online && !observed.unclean && !observed.shutdown;
    let names = observed.attributes.keys().filter(move |_| is_usable && !observed.standby_on_fail);
    names.filter_map(|name| name.strip_prefix(STAYS))
}

impl Assigner<'_> {
    pub(super) fn apply_stays(&mut self) {
        let state = self.world.state;
        for node in state.nodes.ids() {
            let staying: Vec<&str> = staying_on(state, node).collect();
            if staying.is_empty() {
                continue;
            }
            let observed = &state.node_states[node];
            let is_named = |id: &ResourceId| staying.contains(&state.resources[*id].id.as_str());
            let tops = observed.running.iter().copied().filter(is_named).map(|id| self.top_of(id));
            let tops: Vec<ResourceId> = tops.collect();
            let needed = self.clones_needed_by(&observed.running);
            for (id, resource) in state.resources.enumerate() {
                if resource.agent().is_none() {
                    continue;
                }
                let is_healthy = self.active_on(id) == [node] && !self.resources[id].failed;
                if is_healthy && tops.contains(&self.top_of(id)) {
                    self.pin(id, node);
                } else if is_healthy && observed.standby {
                    self.add_score(id, node, Score::from(RELUCTANCE), Cause::Stickiness);
                } else if observed.standby && !needed.contains(self.top_of(id)) {
                    self.ban(id, node, Cause::InstanceLimit(Limit::NodeUnavailable));
                }
            }
        }
    }

    /// Whether the migration of a primitive from a node has failed.
    pub(super) fn has_to_stay(&self, resource: ResourceId, node: NodeId) -> bool {
        staying_on(self.world.state, node).any(|name| name == self.configured(resource).id)
    }

    /// The clones that these primitives must run with. Their instances may have stopped already, and can come back.
    fn clones_needed_by(&self, primitives: &[ResourceId]) -> IdSet<ResourceId> {
        let tops: IdSet<ResourceId> = primitives.iter().map(|&id| self.top_of(id)).collect();
        let mandatory = self.colocations.iter().filter(|colocation| {
            colocation.score.is_infinite() && tops.contains(self.top_of(colocation.dependent))
        });
        let primaries = mandatory.map(|colocation| self.top_of(colocation.primary));
        primaries.filter(|&primary| self.is_clone(primary)).collect()
    }

    /// Overrides the score of a primitive on its node. A removed resource stops nevertheless.
    fn pin(&mut self, resource: ResourceId, node: NodeId) {
        let has_ticket = || {
            let mut banned = self.world.constraints.banned.iter();
            banned.all(|&(banned, _)| self.top_of(banned) != self.top_of(resource))
        };
        if self.configured(resource).removed || !has_ticket() {
            return;
        }
        let entry = self.resources[resource].entry(node, self.nodes.base_entry(node));
        self.ledger.change(
            (resource, node),
            entry,
            Change::Set(Score::INFINITY),
            Cause::Stickiness,
        );
    }
}
