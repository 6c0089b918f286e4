//! Explains which instances of a promotable clone can be promoted, and what prevents the others.

use super::causes::MAX_COLOCATION_DEPTH;
use super::trail::{Effect, Trail};
use super::{Candidate, Demand, Explainer, Why};
use crate::base::id::{NodeId, ResourceId};
use crate::base::value::Score;
use crate::cib::rule::Lookup as _;
use crate::plan::config::{Role, Variant};
use crate::plan::score::Cause;
use crate::plan::state::topology;

/// The node attribute in which an agent says how well a primitive could be promoted.
pub(super) struct PromotionScore {
    pub(super) of: ResourceId,
    /// The node that has the attribute: the primitive's own, or the host of its container.
    pub(super) holder: NodeId,
    pub(super) attribute: String,
    pub(super) value: Option<Score>,
}

impl Explainer<'_> {
    /// The instances of a promotable clone with their promotion priorities.
    pub(super) fn promotions(&self, id: ResourceId) -> Option<Why> {
        let clone = self.promotable_around(id)?;
        let Variant::Clone(settings) = &self.state().resources[clone].variant else {
            return None;
        };
        let candidates = self.placed_instances(clone).filter_map(|(instance, node)| {
            let is_promoted =
                |id: &ResourceId| self.draft().resource[*id].next_role == Role::Promoted;
            let priority =
                Score::from(self.decided.placement.resource[instance].promotion_priority);
            Some(Candidate {
                resource: self.name(instance),
                node: Some(self.places(instance, None).pop()?),
                priority,
                promoted: self.primitives(instance).iter().any(is_promoted),
                barred: if priority.is_negative() {
                    self.barred(clone, instance, node, MAX_COLOCATION_DEPTH)
                } else {
                    Vec::new()
                },
            })
        });
        let of: Vec<Candidate> = candidates.collect();
        let max = settings.promoted_max;
        (!of.is_empty()).then_some(Why::Need(Demand::Promotions { max, of }))
    }

    /// The promotable clone that a resource is, contains or belongs to.
    pub(super) fn promotable_around(&self, id: ResourceId) -> Option<ResourceId> {
        self.clone_around(id).filter(|&clone| {
            matches!(&self.state().resources[clone].variant, Variant::Clone(one) if one.promotable)
        })
    }

    /// The instances of a clone that have a node, in the order of their promotion priorities.
    pub(super) fn placed_instances(
        &self,
        clone: ResourceId,
    ) -> impl Iterator<Item = (ResourceId, NodeId)> {
        let placement = &self.decided.placement;
        placement.resource[clone].children.iter().filter_map(move |&instance| {
            let mut parts = self.primitives(instance).into_iter().rev();
            Some((instance, parts.find_map(|part| placement.resource[part].node)?))
        })
    }

    /// Why the instance on a node is not promoted; none if no instance runs there. `depth` limits
    /// how many colocations are followed.
    pub(super) fn unpromoted(&self, id: ResourceId, node: NodeId, depth: u32) -> Option<Vec<Why>> {
        let clone = self.promotable_around(id)?;
        let (instance, _) = self
            .placed_instances(clone)
            .find(|&(instance, on)| on == node && !self.places(instance, None).is_empty())?;
        let mut found = match depth.checked_sub(1) {
            Some(depth) => self.barred(clone, instance, node, depth),
            None => Vec::new(),
        };
        let scores = self.promotion_scores(instance, node);
        let meta = |score: &PromotionScore| &self.state().resources[score.of].meta;
        if let Some(held) = scores.iter().find(|s| meta(s).target_role == Some(Role::Unpromoted)) {
            found.push(self.target_role(held.of, Role::Unpromoted));
        }
        if let Some(first) = scores.first()
            && found.is_empty()
            && scores.iter().all(|score| score.value.is_none())
        {
            let name = &first.attribute;
            found.push(Why::Said(format!(
                "its agent has set no promotion score there (node attribute {name})"
            )));
        }
        Some(found)
    }

    /// The promotion scores of the primitives in an instance.
    pub(super) fn promotion_scores(
        &self,
        instance: ResourceId,
        node: NodeId,
    ) -> Vec<PromotionScore> {
        let each = self.primitives(instance).into_iter().map(|of| {
            let configured = &self.state().resources[of];
            let launcher =
                topology::guest_launcher(self.state(), node).filter(|_| configured.targets_host());
            let host = launcher.and_then(|launcher| self.decided.placement.resource[launcher].node);
            let holder = host.unwrap_or(node);
            let attributes = &self.state().node_states[holder].attributes;
            let own =
                self.state().resource_states[of].history_id.as_ref().unwrap_or(&configured.id);
            let mut attribute = format!("master-{own}");
            if !configured.unique && attributes.value(&attribute).is_none() {
                attribute = format!("master-{}", configured.config_id);
            }
            let value = attributes.value(&attribute).and_then(Score::parse);
            PromotionScore { of, holder, attribute, value }
        });
        each.collect()
    }

    /// Why an instance of a promotable clone is not promoted although its own promotion score is
    /// higher: a resource that has to run with the promoted instance cannot run there.
    pub(super) fn dragged(&self, id: ResourceId) -> Option<Why> {
        let clone = self.clone_around(id)?;
        let instances = &self.decided.placement.resource[clone].children;
        let node_of = |instance: ResourceId| {
            let parts = self.primitives(instance).into_iter();
            parts.rev().find_map(|part| self.decided.placement.resource[part].node)
        };
        let is_promoted = |instance: ResourceId| {
            let mut parts = self.primitives(instance).into_iter();
            parts.any(|part| self.draft().resource[part].next_role == Role::Promoted)
        };
        let promoted: Vec<NodeId> = instances
            .iter()
            .filter(|&&instance| is_promoted(instance))
            .filter_map(|&instance| node_of(instance))
            .collect();
        let others = instances.iter().filter(|&&instance| !is_promoted(instance));
        // The highest score of those that dependents have lowered.
        let (from, own, index) = others
            .filter_map(|&instance| {
                let node = node_of(instance)?;
                let (own, index) = self.lowered(clone, node)?;
                Some((node, own, index))
            })
            .max_by_key(|&(_, own, _)| own)?;
        let lowest =
            promoted.iter().filter_map(|&node| self.own_promotion_score(clone, node)).min();
        if lowest.is_none_or(|lowest| lowest >= own) {
            return None;
        }
        let colocation = &self.decided.placement.colocations[index as usize];
        Some(Why::Need(Demand::Dragged {
            clone: self.name(clone),
            from: self.node_name(from),
            to: promoted.into_iter().map(|node| self.node_name(node)).collect(),
            id: colocation.id.clone(),
            score: colocation.score,
            by: self.name(colocation.dependent),
            because: self.own_bans(colocation.dependent, from),
        }))
    }

    /// The score of a clone on a node that promotion scores resulted in, and what changed it later.
    fn promotion_trail(&self, clone: ResourceId, node: NodeId) -> Option<(Score, Trail<'_>)> {
        let mut trail = self.trails.of(self.world, clone, node);
        let last = trail.steps.iter().rposition(|(entry, _)| entry.cause == Cause::Promotion)?;
        let own = trail.steps[last].1;
        trail.steps.drain(..=last);
        Some((own, trail))
    }

    fn own_promotion_score(&self, clone: ResourceId, node: NodeId) -> Option<Score> {
        Some(self.promotion_trail(clone, node)?.0)
    }

    /// The own promotion score on a node, and the colocation that lowered it, if a dependent cannot
    /// run there.
    fn lowered(&self, clone: ResourceId, node: NodeId) -> Option<(Score, u32)> {
        let (own, trail) = self.promotion_trail(clone, node)?;
        let lowering = trail.steps.iter().find_map(|(entry, after)| match entry.cause {
            Cause::Colocation(index) if *after < own => Some(index),
            _ => None,
        })?;
        let dependent = self.decided.placement.colocations[lowering as usize].dependent;
        (!self.own_bans(dependent, node).is_empty()).then_some((own, lowering))
    }

    /// The clone that a resource is, contains or belongs to.
    fn clone_around(&self, id: ResourceId) -> Option<ResourceId> {
        match &self.state().resources[id].variant {
            Variant::Clone(_) => Some(id),
            Variant::Bundle(bundle) => bundle.child,
            _ => self.collective_of(id),
        }
    }

    /// What prevents the promotion of an instance on a node: its agent, or constraints.
    pub(super) fn barred(
        &self,
        clone: ResourceId,
        instance: ResourceId,
        node: NodeId,
        depth: u32,
    ) -> Vec<Why> {
        let is_it = |id: ResourceId| id == clone || id == instance;
        let forbidden = Effect::SetTo(Score::MINUS_INFINITY);
        let constraints = &self.world.constraints;
        let mut found = Vec::new();
        for PromotionScore { attribute, value, .. } in self.promotion_scores(instance, node) {
            if let Some(value) = value.filter(|value| value.is_negative()) {
                found.push(Why::Said(format!(
                    "its agent forbids the promotion, with the score {value} in node attribute {attribute}"
                )));
            }
        }
        for (index, location) in (0..).zip(&constraints.locations) {
            let score = location.nodes.iter().find(|(at, _)| *at == node);
            if let Some((_, score)) = score
                && is_it(location.resource)
                && location.role == Some(Role::Promoted)
                && score.is_negative()
            {
                let effect = Effect::SetTo(*score);
                found.extend(self.cause(instance, node, Cause::Location(index), effect));
            }
        }
        for (index, ticket) in (0..).zip(&constraints.tickets) {
            if is_it(ticket.resource) && ticket.role == Some(Role::Promoted) && !ticket.satisfied {
                found.extend(self.cause(instance, node, Cause::Ticket(index), forbidden));
            }
        }
        for (index, colocation) in (0..).zip(&self.decided.placement.colocations) {
            let is_of_role =
                is_it(colocation.dependent) && colocation.dependent_role == Some(Role::Promoted);
            if !is_of_role || !colocation.explicit {
                continue;
            }
            let there = self.places(colocation.primary, colocation.primary_role);
            let is_there = there.contains(&self.node_name(node));
            if (colocation.score.is_infinite() && !is_there)
                || (colocation.score.is_minus_infinite() && is_there)
            {
                found.push(self.colocation((instance, node), index, forbidden, depth));
            }
        }
        found
    }
}
