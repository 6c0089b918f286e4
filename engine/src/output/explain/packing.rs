//! Explains the decisions of the strategy `fit`, and finds the room that other strategies miss.

use super::{Explainer, Why};
use crate::base::id::{NodeId, ResourceId};
use crate::base::value::Score;
use crate::plan::assign::{PackingReason, staying_on};
use crate::plan::config::PlacementStrategy;
use crate::plan::constraint::Colocation;
use crate::plan::rearrange::{Goal, Migration, rearrange};

impl Explainer<'_> {
    /// Why the packing has moved or stopped a primitive.
    pub(super) fn packing_fact(&self, id: ResourceId) -> Option<Why> {
        Some(Why::Said(match self.decided.placement.packing_reason(id)? {
            PackingReason::Searched => {
                "its node was chosen so that other resources fit, too".to_owned()
            }
            PackingReason::MakesRoom(other) => {
                format!("it migrates to make room for {}", self.name(other))
            }
            PackingReason::Displaced(other) => {
                format!("it makes room for {}, which has a higher priority", self.name(other))
            }
            PackingReason::Relieves => {
                "it migrates because its node has less capacity than its resources need".to_owned()
            }
        }))
    }

    /// Why the packing has not chosen a node with this score, unless the scores say so.
    pub(super) fn refusal_by_packing(
        &self,
        id: ResourceId,
        node: NodeId,
        score: Score,
    ) -> Option<Why> {
        let placement = &self.decided.placement;
        let chosen = placement.resource[id].node.filter(|_| placement.is_packed(id))?;
        if let Some(shortage) = placement.lack(id, node) {
            return Some(self.shortage(node, shortage));
        }
        let best = self.trails.of(self.world, id, chosen).score();
        let is_searched = placement.packing_reason(id).is_some() && best == Some(score);
        (!score.is_negative() && (is_searched || best < Some(score))).then(|| {
            let chosen = self.node_name(chosen);
            Why::Said(format!("{chosen} suits it better together with the other resources"))
        })
    }

    /// Why a colocation restricts its primary, if the packing has given its dependent a node.
    pub(super) fn kept_apart(&self, colocation: &Colocation) -> Option<Why> {
        let placement = &self.decided.placement;
        let dependent = self.primitives(colocation.dependent).into_iter();
        let packed = dependent.filter(|&id| placement.is_packed(id));
        let node = packed.filter_map(|id| placement.resource[id].node).next()?;
        colocation.score.is_minus_infinite().then(|| {
            let (id, other) = (&colocation.id, self.name(colocation.dependent));
            let node = self.node_name(node);
            Why::Said(format!(
                "colocation {id} (-INFINITY) keeps it away from {other}, which is on {node}"
            ))
        })
    }

    /// The fact that a failed migration keeps a primitive on its node.
    pub(super) fn stay(&self, id: ResourceId) -> Option<Why> {
        let (state, name) = (self.state(), self.name(id));
        let node = self.draft().resource[id].node?;
        let staying: Vec<&str> = staying_on(state, node).collect();
        let cause = match staying.first() {
            _ if staying.contains(&name.as_str()) => "its migration".to_owned(),
            Some(other) if state.node_states[node].standby => format!("the migration of {other}"),
            _ => return None,
        };
        Some(Why::Said(format!("it stays on {} because {cause} has failed", self.node_name(node))))
    }

    /// The live migrations after which there is room for a resource that has no node.
    #[must_use]
    pub fn room_for(&self, resource: ResourceId) -> Option<&[Migration]> {
        let (state, options) = (self.state(), &self.world.config.options);
        let lacks_room = |id: &ResourceId| {
            self.draft().resource[*id].node.is_none()
                && !state.resources[*id].utilization.is_empty()
        };
        let homeless = Vec::from_iter(self.primitives(resource).into_iter().filter(lacks_room));
        // The strategy `fit` has already searched.
        if homeless.is_empty()
            || options.fits
            || options.placement_strategy == PlacementStrategy::Default
        {
            return None;
        }
        let found = self.room.get_or_init(|| rearrange(self.world, &[Goal::Room]));
        let starts = |&id: &ResourceId| found.started.contains(&self.name(id));
        homeless.iter().any(starts).then_some(&found.migrations)
    }
}
