//! Explains, node by node, why a resource is or is not placed there.

use super::trail::{Effect, Trail};
use super::{Ban, Explainer, Influence, NodeVerdict, Placed, ResourceFact, Tie, Verdict, Why};
use crate::base::id::{NodeId, ResourceId};
use crate::base::value::Score;
use crate::plan::assign::is_last_choice;
use crate::plan::config::{OnFail, PlacementStrategy, Role, Variant};
use crate::plan::state::topology;
use crate::plan::state::{self, Note};

impl Explainer<'_> {
    /// Why a node was chosen or rejected for a resource.
    pub(super) fn verdict(&self, id: ResourceId, node: NodeId) -> NodeVerdict {
        match &self.state().resources[id].variant {
            Variant::Primitive(_) => self.primitive_verdict(id, node),
            Variant::Group(_) => self.group_verdict(id, node),
            Variant::Clone(_) | Variant::Bundle(_) => self.collective_verdict(id, node),
        }
    }

    fn primitive_verdict(&self, id: ResourceId, node: NodeId) -> NodeVerdict {
        let trail = self.trails.of(self.world, id, node);
        let placed = self.placed_on(id, node);
        let assigned = self.draft().resource[id].node;
        let was_assigned = self.decided.placement.resource[id].node == Some(node);
        let given_up = self.no_peer(id).filter(|_| was_assigned);
        let managed = self.decided.placement.resource[id].managed;
        let (verdict, because) = if assigned == Some(node) && !managed {
            (Verdict::Kept, self.facts(id))
        } else if assigned == Some(node) {
            (Verdict::Chosen, self.preferences(id, node, &trail))
        } else if let Some(why) = given_up {
            (Verdict::Forbidden, vec![why])
        } else {
            self.refusal(id, node, &trail)
        };
        NodeVerdict {
            node: self.node_name(node),
            score: trail.score(),
            verdict,
            part: None,
            placed,
            because,
        }
    }

    fn placed_on(&self, id: ResourceId, node: NodeId) -> Vec<Placed> {
        let name = self.node_name(node);
        let mut placed = self.placed(id);
        placed.retain(|placed| placed.node == name);
        placed
    }

    /// Why a primitive is not on a node.
    fn refusal(&self, id: ResourceId, node: NodeId, trail: &Trail<'_>) -> (Verdict, Vec<Why>) {
        let unusable = self.unusable(node);
        let Some(score) = trail.score() else {
            let why = if self.is_bundle_node(node) {
                Why::Ban(Ban::BundleNode)
            } else if self.world.config.options.symmetric {
                Why::Ban(Ban::NoCandidate)
            } else {
                Why::Ban(Ban::NotOptedIn)
            };
            return (Verdict::Forbidden, vec![why]);
        };
        if score.is_minus_infinite() {
            let mut why = self.bans(id, node, trail);
            // That the node can run nothing at all is the more important reason.
            if !unusable.is_empty() {
                let follows = |why: &Why| matches!(why, Why::Score(Influence::Wish { .. }));
                why.retain(|why| !unusable.contains(why) && !follows(why));
                let all = unusable.into_iter().chain(why);
                return (Verdict::Unavailable, all.collect());
            }
            return (Verdict::Forbidden, why);
        }
        if !unusable.is_empty() {
            return (Verdict::Unavailable, unusable);
        }
        if let Some(why) = self.refusal_by_packing(id, node, score) {
            return (Verdict::Forbidden, vec![why]);
        }
        if score.is_negative() {
            return (Verdict::Unwanted, self.preferences(id, node, trail));
        }
        let because = self.preferences(id, node, trail);
        let Some(chosen) = self.draft().resource[id].node else {
            let facts = self.facts(id);
            let because = if facts.is_empty() { because } else { facts };
            return (Verdict::NotLookedFor, because);
        };
        if !self.decided.placement.resource[id].managed {
            return (Verdict::NotLookedFor, self.facts(id));
        }
        let best = self.trails.of(self.world, id, chosen).score();
        let is_last = |node, score| is_last_choice(self.state(), id, node, score);
        match best {
            Some(best) if best > score => {
                let (than, score) = (self.node_name(chosen), best);
                (Verdict::Less { than, score }, because)
            }
            Some(best) if is_last(node, score) && !is_last(chosen, best) => {
                let why = "the node is half broken, and only gets what cannot run elsewhere";
                (
                    Verdict::NotLookedFor,
                    [Why::Said(why.to_owned())].into_iter().chain(because).collect(),
                )
            }
            _ => {
                let (to, by) = (self.node_name(chosen), self.tie(id, chosen, node));
                (Verdict::Equal { to, by }, because)
            }
        }
    }

    /// What forbids a node to a primitive.
    fn bans(&self, id: ResourceId, node: NodeId, trail: &Trail<'_>) -> Vec<Why> {
        let mut found: Vec<Why> = Vec::new();
        if trail.start.is_some_and(|score| score.is_minus_infinite()) {
            found.extend(self.banned_by_status(id, node));
        }
        for entry in trail.forbidding() {
            let effect = Effect::SetTo(Score::MINUS_INFINITY);
            for why in self.cause(id, node, entry.cause, effect) {
                if !found.contains(&why) {
                    found.push(why);
                }
            }
        }
        if found.is_empty() {
            found.extend(self.facts(id));
        }
        if found.is_empty() {
            found.push(Why::Ban(Ban::NoCandidate));
        }
        found
    }

    /// What made up a resource's score on a node.
    pub(super) fn preferences(&self, id: ResourceId, node: NodeId, trail: &Trail<'_>) -> Vec<Why> {
        let mut found = Vec::new();
        if !self.state().resource_states[id].managed
            && self.state().resource_states[id].active_on.contains(&node)
        {
            found.push(Why::Score(Influence::ActiveUnmanaged));
        } else if let Some(score) = trail.start.filter(|score| score.value() != 0) {
            found.push(Why::Score(Influence::NodeScore { score }));
        }
        for (cause, effect) in trail.sums() {
            found.extend(self.cause(id, node, cause, effect));
        }
        found.extend(self.idle_preferences(id));
        if found.is_empty() {
            found.push(Why::Score(Influence::NoPreference));
        }
        found
    }

    /// The preferences for the node of another resource that add no score, because that is nowhere.
    fn idle_preferences(&self, id: ResourceId) -> impl Iterator<Item = Why> {
        let idle = self.idle_colocations(id).filter(|one| !one.score.is_infinite());
        idle.map(|one| {
            let is = if one.primary_role == Some(Role::Promoted) { "is promoted" } else { "runs" };
            let (id, score, with) = (&one.id, one.score, self.name(one.primary));
            Why::Said(format!("colocation {id} ({score}) adds nothing, as {with} {is} nowhere"))
        })
    }

    /// What decided between two nodes with the same score.
    fn tie(&self, id: ResourceId, chosen: NodeId, other: NodeId) -> Tie {
        let current = self.state().resource_states[id].active_on.contains(&chosen);
        if current {
            return Tie::Current;
        }
        if self.collective_of(id).is_some() {
            return Tie::Spread;
        }
        let strategy = self.world.config.options.placement_strategy;
        let by_name = self.rank(chosen) < self.rank(other);
        if strategy == PlacementStrategy::Minimal {
            return if by_name { Tie::Name } else { Tie::Spread };
        }
        if strategy == PlacementStrategy::Balanced || self.decided.placement.is_packed(id) {
            return Tie::Capacity;
        }
        let [here, there] = [chosen, other].map(|node| self.index.load(node, id));
        if here < there {
            let (chosen, other) = (here, there);
            Tie::FewerResources { chosen, other }
        } else if by_name {
            Tie::Name
        } else {
            Tie::Spread
        }
    }

    fn rank(&self, node: NodeId) -> &[u8] {
        self.state().nodes[node].name.as_bytes()
    }

    /// The verdict on the first member that is not on the node decides.
    fn group_verdict(&self, id: ResourceId, node: NodeId) -> NodeVerdict {
        let members = &self.state().resources[id].children;
        let verdicts = || members.iter().map(|&member| (member, self.verdict(member, node)));
        let placed = self.placed_on(id, node);
        let decisive = verdicts()
            .find(|(_, verdict)| !matches!(verdict.verdict, Verdict::Chosen | Verdict::Kept))
            .or_else(|| verdicts().next());
        match decisive {
            Some((member, verdict)) => {
                NodeVerdict { part: Some(self.name(member)), placed, ..verdict }
            }
            None => self.empty_collective(node),
        }
    }

    fn empty_collective(&self, node: NodeId) -> NodeVerdict {
        NodeVerdict {
            node: self.node_name(node),
            score: None,
            verdict: Verdict::NotLookedFor,
            part: None,
            placed: Vec::new(),
            because: vec![Why::Ban(Ban::NoCandidate)],
        }
    }

    /// The verdict on an instance that is on the node, or else on one that could have been placed
    /// there.
    fn collective_verdict(&self, id: ResourceId, node: NodeId) -> NodeVerdict {
        let instances = self.instances(id);
        let here = |instance: &ResourceId| {
            let mut parts = self.primitives(*instance).into_iter();
            parts.any(|part| self.draft().resource[part].node == Some(node))
        };
        let placed = self.placed_on(id, node);
        if let Some(&instance) = instances.iter().find(|instance| here(instance)) {
            let verdict = self.verdict(instance, node);
            return NodeVerdict {
                placed,
                part: Some(self.name(instance)),
                verdict: match verdict.verdict {
                    Verdict::Kept => Verdict::Kept,
                    _ => Verdict::Chosen,
                },
                ..verdict
            };
        }
        let is_unplaced = |instance: ResourceId| {
            let mut parts = self.primitives(instance).into_iter();
            parts.all(|part| self.draft().resource[part].node.is_none())
        };
        let unplaced = |instance: &&ResourceId| is_unplaced(**instance);
        let Some(&instance) = instances.iter().find(unplaced).or_else(|| instances.last()) else {
            return self.empty_collective(node);
        };
        let mut verdict = self.verdict(instance, node);
        let busy = !is_unplaced(instance);
        let only_limits = verdict.because.iter().all(|why| {
            matches!(
                why,
                Why::Ban(Ban::InstancesMax { .. } | Ban::InstancesPerNode { .. })
                    | Why::Score(Influence::NoPreference)
            )
        });
        let possible = matches!(
            verdict.verdict,
            Verdict::Less { .. } | Verdict::Equal { .. } | Verdict::Forbidden
        );
        if busy && possible && (only_limits || verdict.verdict != Verdict::Forbidden) {
            let max = i32::try_from(instances.len()).unwrap_or(i32::MAX);
            verdict.verdict = Verdict::AllElsewhere { max };
        }
        NodeVerdict { part: Some(self.name(instance)), placed, ..verdict }
    }

    fn is_bundle_node(&self, node: NodeId) -> bool {
        let connection = self.state().nodes[node].connection;
        connection.is_some_and(|id| topology::is_bundled(self.state(), id))
    }

    /// Instances of a clone, containers of a bundle.
    fn instances(&self, id: ResourceId) -> Vec<ResourceId> {
        let resource = &self.state().resources[id];
        match &resource.variant {
            Variant::Bundle(bundle) => {
                let replicas = bundle.replicas.iter();
                replicas.map(|replica| replica.container).collect()
            }
            _ => resource.children.clone(),
        }
    }

    /// The facts about a resource that do not depend on a node.
    pub(super) fn facts(&self, id: ResourceId) -> Vec<Why> {
        let mut found: Vec<Why> = Vec::new();
        for primitive in self.primitives(id) {
            for why in self.primitive_facts(primitive) {
                if !found.contains(&why) {
                    found.push(why);
                }
            }
        }
        found.extend(self.dragged(id));
        found.extend(self.promotions(id));
        found
    }

    fn primitive_facts(&self, id: ResourceId) -> Vec<Why> {
        let options = &self.world.config.options;
        let observed = &self.state().resource_states[id];
        let configured = &self.state().resources[id];
        let mut found = Vec::new();
        // A surplus instance that runs nowhere is only a place for the history of a node.
        let is_idle_instance = configured.parent.is_some() && observed.active_on.is_empty();
        if configured.removed && !is_idle_instance {
            found.push(self.removed(id, !options.stop_removed_resources));
        }
        if options.stop_all_resources {
            found.push(Why::Resource(ResourceFact::StopAll));
        }
        if !self.draft().resource[id].managed {
            found.extend(self.unmanaged(id));
        }
        if configured.meta.target_role == Some(Role::Stopped) {
            found.push(self.target_role(id, Role::Stopped));
        } else if configured.meta.target_role == Some(Role::Unpromoted) && configured.promotable {
            found.push(self.target_role(id, Role::Unpromoted));
        }
        let failures = self.failures_noted(id);
        if failures.iter().any(blocks) {
            found.retain(|why| *why != Why::Resource(ResourceFact::Blocked));
        }
        for why in failures {
            if !found.contains(&why) {
                found.push(why);
            }
        }
        if let Some((operation, node)) = &observed.pending {
            found.push(Why::Resource(ResourceFact::Pending {
                operation: operation.clone(),
                node: self.node_name(*node),
            }));
        }
        found.extend(self.packing_fact(id));
        found.extend(self.stay(id));
        found.extend(self.no_quorum());
        found
    }

    /// The failures of a resource, each with its most severe consequence.
    pub(super) fn failures_noted(&self, id: ResourceId) -> Vec<Why> {
        let severity = |effect: state::Effect| match effect {
            state::Effect::StopImpossible => 4,
            state::Effect::Reaction(OnFail::Restart | OnFail::Ban) => 2,
            state::Effect::Reaction(_) => 4,
            state::Effect::BannedEverywhere => 3,
            state::Effect::Banned => 1,
            _ => 2,
        };
        let mut kept: Vec<&Note> = Vec::new();
        for note in self.notes_on(id).filter(|note| note.effect != state::Effect::Expired) {
            // The history keeps an operation twice if it is both the last one and the last failed
            // one.
            let same = |other: &&mut &Note| {
                let key = |note: &Note| note.element.map(|element| self.operation(element, note));
                other.element.is_some() && other.node == note.node && key(other) == key(note)
            };
            match kept.iter_mut().find(same) {
                Some(other) if severity(note.effect) > severity(other.effect) => *other = note,
                Some(_) => {}
                None => kept.push(note),
            }
        }
        kept.into_iter().map(|note| self.note(note)).collect()
    }

    /// Why the cluster does not manage a resource.
    pub(super) fn unmanaged(&self, id: ResourceId) -> Vec<Why> {
        let options = &self.world.config.options;
        let observed = &self.state().resource_states[id];
        let configured = &self.state().resources[id];
        let frozen = self.world.constraints.tickets.iter().find(|ticket| {
            self.world.constraints.frozen.contains(&id)
                && !ticket.satisfied
                && (ticket.resource == id || topology::is_inside(self.state(), id, ticket.resource))
        });
        let in_maintenance =
            observed.active_on.iter().find(|&&node| self.state().node_states[node].maintenance);
        let mut found = Vec::new();
        if let Some(ticket) = frozen {
            found.push(Why::Resource(ResourceFact::Frozen { ticket: ticket.ticket_id.clone() }));
        }
        if options.maintenance_mode {
            found.push(Why::Resource(ResourceFact::MaintenanceCluster));
        } else if configured.meta.maintenance {
            found.push(Why::Resource(ResourceFact::MaintenanceResource));
        } else if let Some(&node) = in_maintenance {
            found.push(Why::Resource(ResourceFact::MaintenanceNode { node: self.node_name(node) }));
        }
        if observed.blocked {
            found.push(Why::Resource(ResourceFact::Blocked));
        } else if !configured.meta.managed && found.is_empty() {
            found.push(Why::Resource(ResourceFact::Unmanaged));
        }
        if options.fencing_enabled && !self.state().have_fencing {
            found.push(Why::Resource(ResourceFact::NoFenceDevice));
        }
        if found.is_empty() {
            found.push(if configured.removed {
                self.removed(id, true)
            } else {
                Why::Resource(ResourceFact::Unmanaged)
            });
        }
        found
    }
}

/// Whether a failure blocks its resource until a cleanup.
fn blocks(why: &Why) -> bool {
    matches!(
        why,
        Why::Resource(
            ResourceFact::StopImpossible { .. }
                | ResourceFact::Failed { on_fail: Some(OnFail::Block), .. }
        )
    )
}
