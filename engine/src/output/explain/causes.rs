//! Translates ledger entries and notes on operation histories into reasons.

use super::trail::Effect;
use super::{
    Ban, Colocated, Demand, Explainer, Influence, NodeFact, Obstacle, Operation, ResourceFact, Why,
};
use crate::base::id::{IdSet, NodeId, ResourceId};
use crate::base::time::{Date, Timestamp};
use crate::base::value::{self, Score};
use crate::cib::parse::{ElementId, names};
use crate::cib::schema;
use crate::plan::assign::Shortage;
use crate::plan::config::{HealthStrategy, MultipleActive, NoQuorumPolicy, OnFail, Role, Variant};
use crate::plan::constraint::{Colocation, Location};
use crate::plan::score::{Cause, Limit};
use crate::plan::state::fail_count::Scope;
use crate::plan::state::topology;
use crate::plan::state::{self, Note};
use crate::plan::world::failures::fail_count;

/// How many mandatory colocations are followed to the resource that cannot run.
pub(super) const MAX_COLOCATION_DEPTH: u32 = 8;

impl Explainer<'_> {
    /// The reason behind a change of a score.
    pub(super) fn cause(
        &self,
        resource: ResourceId,
        node: NodeId,
        cause: Cause,
        effect: Effect,
    ) -> Vec<Why> {
        let score = effect.score();
        let why = match cause {
            Cause::Location(index) => self.location((resource, node), index, score),
            Cause::Colocation(index) => {
                self.colocation((resource, node), index, effect, MAX_COLOCATION_DEPTH)
            }
            Cause::Ticket(index) => {
                let ticket = &self.world.constraints.tickets[index as usize];
                Why::Ban(Ban::Ticket {
                    constraint: ticket.id.clone(),
                    ticket: ticket.ticket_id.clone(),
                    standby: self.ticket_granted(&ticket.ticket_id),
                })
            }
            Cause::Stickiness => Why::Score(Influence::Stickiness { score }),
            Cause::FailureThreshold => self.threshold(resource, node),
            Cause::ExclusiveDiscovery => {
                Why::Ban(Ban::ExclusiveDiscovery { by: self.exclusive(resource, node) })
            }
            Cause::ShutdownLock => match self.decided.placement.resource[resource].lock {
                Some((locked_to, since)) => Why::Ban(Ban::ShutdownLock {
                    node: self.node_name(locked_to),
                    since: date(since),
                    until: self.lock_limit().map(|limit| date(since.saturating_add(limit))),
                }),
                None => Why::Need(Demand::LockVoid),
            },
            Cause::NodeKind => Why::Ban(self.wrong_kind_of_node(resource)),
            Cause::Utilization(index) => {
                self.shortage(node, self.decided.placement.shortages[index as usize])
            }
            Cause::TargetRole => return self.wanted_stopped(resource),
            Cause::InstanceLimit(Limit::NodeUnavailable) => return self.unusable(node),
            Cause::InstanceLimit(limit) => return self.limit(resource, node, limit),
            Cause::Promotion => Why::Score(Influence::Promotion { score }),
            Cause::Bundle => {
                let own = self.own_node(resource);
                Why::Ban(Ban::OwnReplica { node: own.map(|node| self.node_name(node)) })
            }
            Cause::Undone => Why::Score(Influence::NoPreference),
        };
        vec![why]
    }

    /// Seconds after which a shutdown lock ends; none if it does not.
    fn lock_limit(&self) -> Option<i64> {
        let limit_ms = self.world.config.options.shutdown_lock_limit_ms;
        (limit_ms > 0).then(|| value::seconds(limit_ms).into())
    }

    /// Why a resource cannot run on a node of this kind.
    fn wrong_kind_of_node(&self, resource: ResourceId) -> Ban {
        let configured = &self.state().resources[resource];
        match configured.launcher {
            Some(launcher) if !configured.remote_connection => {
                Ban::OnlyIn { launcher: self.name(launcher) }
            }
            _ if configured.fence_device => Ban::NodeKind { what: "a fence device" },
            _ if configured.remote_connection => {
                Ban::NodeKind { what: "a connection to another node" }
            }
            _ => Ban::NodeKind { what: "a resource that launches a guest node" },
        }
    }

    fn location(&self, at: (ResourceId, NodeId), index: u32, score: Score) -> Why {
        let Location { id, resource, .. } = &self.world.constraints.locations[index as usize];
        let options = &self.world.config.options;
        if options.health_strategy != HealthStrategy::None && options.health_strategy.name() == id {
            let values = self.health_attributes(at.1);
            return Why::Score(Influence::Health { strategy: id.clone(), score, values });
        }
        Why::Score(match self.constraint_of_rule(id) {
            Some(constraint) => Influence::Location {
                id: constraint,
                rule: Some(id.clone()),
                score,
                because: self.decisive(id, *resource, at.1, true),
            },
            None => Influence::Location { id: id.clone(), rule: None, score, because: Vec::new() },
        })
    }

    /// The location constraint that contains a rule, or refers to it, by the id that its author gave it.
    pub(super) fn constraint_of_rule(&self, rule: &str) -> Option<String> {
        self.index.rules.get(rule).map(|id| schema::id_before_upgrade(id).to_owned())
    }

    /// The kind of the constraint with this id.
    pub(super) fn kind_of_constraint(&self, id: &str) -> &'static str {
        self.index.kinds.get(id).copied().unwrap_or("order")
    }

    /// Why a node has no room for a resource.
    pub(super) fn shortage(&self, node: NodeId, shortage: Shortage) -> Why {
        let attribute = self.decided.placement.scarce(shortage).to_owned();
        let capacities = self.state().nodes[node].utilization.iter();
        let names: Vec<&str> = capacities.map(|(name, _)| name.as_str()).collect();
        if names.contains(&attribute.as_str()) {
            return Why::Ban(Ban::Capacity {
                attribute,
                needed: shortage.needed,
                left: shortage.left,
            });
        }
        let others = match names[..] {
            [] => String::new(),
            _ => format!(", only {}", names.join(", ")),
        };
        Why::Said(format!("the node has no capacity called {attribute}{others}"))
    }

    /// What becomes of a resource that only the history knows: a surplus instance, or a resource
    /// that was removed from the configuration.
    pub(super) fn removed(&self, resource: ResourceId, kept: bool) -> Why {
        let collective = self.collective_of(resource).map(|id| &self.state().resources[id]);
        let Some((of, Variant::Clone(clone))) = collective.map(|one| (&one.id, &one.variant))
        else {
            return Why::Resource(ResourceFact::Removed { kept });
        };
        let fate = if kept { "stay as they are (stop-removed-resources=false)" } else { "stop" };
        Why::Said(format!(
            "the instances of {of} beyond clone-max={} or clone-node-max={} {fate}",
            clone.max, clone.node_max
        ))
    }

    fn ticket_granted(&self, name: &str) -> bool {
        let tickets = self.state().tickets.iter();
        let mut named = tickets.filter(|ticket| ticket.id == name);
        named.any(|ticket| ticket.granted)
    }

    /// The effect of a colocation; `depth` limits how many further ones are followed.
    pub(super) fn colocation(
        &self,
        (resource, node): (ResourceId, NodeId),
        index: u32,
        effect: Effect,
        depth: u32,
    ) -> Why {
        let colocation = &self.decided.placement.colocations[index as usize];
        let effect = Some(effect.score());
        let inside = |outer: ResourceId| {
            resource == outer || topology::is_inside(self.state(), resource, outer)
        };
        let id =
            colocation.explicit.then(|| colocation.id.clone()).filter(|id| !id.starts_with('#'));
        if inside(colocation.primary) && !inside(colocation.dependent) {
            if let Some(why) = self.kept_apart(colocation) {
                return why;
            }
            let because = match effect {
                Some(score) if score.is_minus_infinite() => {
                    self.own_bans(colocation.dependent, node)
                }
                _ => Vec::new(),
            };
            return Why::Score(Influence::Wish {
                id,
                of: self.name(colocation.dependent),
                effect,
                because,
            });
        }
        let with = self.name(colocation.primary);
        let on = self.places(colocation.primary, colocation.primary_role);
        let because = match effect {
            Some(score) if score.is_minus_infinite() && on.is_empty() => {
                let needs_promoted = colocation.primary_role == Some(Role::Promoted);
                let why = needs_promoted.then(|| self.unpromoted(colocation.primary, node, depth));
                why.flatten().unwrap_or_else(|| self.kept_from(colocation.primary, node, depth))
            }
            _ => Vec::new(),
        };
        match id {
            Some(id) => Why::Score(Influence::Colocation(Colocated {
                id,
                with,
                role: colocation.primary_role,
                score: colocation.score,
                on,
                effect,
                attribute: Some(colocation.node_attribute.clone())
                    .filter(|attribute| attribute != "#uname"),
                because,
            })),
            None => Why::Score(Influence::Together {
                with,
                how: match colocation.id.as_str() {
                    "#group-members" => "members of a group run together",
                    "#ip-with-container" => "an address runs with its container",
                    "#resource-with-container" => "a launched resource runs with its launcher",
                    _ => "a bundle's connection runs where its container does",
                },
                on,
                effect,
                because,
            }),
        }
    }

    /// What keeps a resource without a node from this one: its own bans, or a resource it must run
    /// with.
    fn kept_from(&self, resource: ResourceId, node: NodeId, depth: u32) -> Vec<Why> {
        let own = self.own_bans(resource, node);
        if !own.is_empty() || depth == 0 {
            return own;
        }
        let primitives = self.primitives(resource).into_iter();
        let mut others = primitives.flat_map(|primitive| {
            let trail = self.trails.of(self.world, primitive, node);
            let forbidding = trail.forbidding().into_iter();
            forbidding.map(move |entry| (primitive, entry.cause))
        });
        let other = others.find_map(|(primitive, cause)| match cause {
            Cause::Colocation(index) => Some((primitive, index)),
            _ => None,
        });
        let effect = Effect::SetTo(Score::MINUS_INFINITY);
        let why = other.map(|(one, index)| self.colocation((one, node), index, effect, depth - 1));
        why.into_iter().collect()
    }

    /// What keeps a resource from a node, apart from colocations.
    pub(super) fn own_bans(&self, resource: ResourceId, node: NodeId) -> Vec<Why> {
        let mut found: Vec<Why> = self.unusable(node);
        for primitive in self.primitives(resource) {
            let trail = self.trails.of(self.world, primitive, node);
            let mut bans = match trail.start {
                Some(score) if score.is_minus_infinite() => self.banned_by_status(primitive, node),
                _ => Vec::new(),
            };
            for (entry, _) in &trail.steps {
                let forbids = entry.change.apply(Score::INFINITY).is_minus_infinite();
                if forbids && !matches!(entry.cause, Cause::Colocation(_)) {
                    let effect = Effect::SetTo(Score::MINUS_INFINITY);
                    bans.extend(self.cause(primitive, node, entry.cause, effect));
                }
            }
            for why in bans {
                if !found.contains(&why) {
                    found.push(why);
                }
            }
        }
        found
    }

    /// The nodes that the primitives in a resource are assigned to, in one role if one is given.
    pub(super) fn places(&self, resource: ResourceId, role: Option<Role>) -> Vec<String> {
        let (mut nodes, mut seen) = (Vec::new(), IdSet::new());
        for primitive in self.primitives(resource) {
            let placed = &self.decided.placement.resource[primitive];
            if let Some(node) = placed.node
                && placed.next_role != Role::Stopped
                && role.is_none_or(|role| role <= Role::Started || role == placed.next_role)
                && seen.insert(node)
            {
                nodes.push(node);
            }
        }
        nodes.into_iter().map(|node| self.node_name(node)).collect()
    }

    fn threshold(&self, resource: ResourceId, node: NodeId) -> Why {
        let scope = Scope { effective: true, launched: true };
        // The ban may come from another instance, or from a group member.
        let top = topology::top_below_bundle(self.state(), resource);
        let all = std::iter::once(resource).chain(self.primitives(top));
        let reached = all
            .map(|one| {
                let timeout_ms = self.decided.placement.resource[one].failure_timeout_ms;
                let count = fail_count(self.world, node, one, timeout_ms, scope).count;
                let threshold = self.state().resources[one].meta.migration_threshold;
                (one, count, threshold)
            })
            .find(|&(_, count, threshold)| threshold > 0 && count >= threshold);
        match reached {
            Some((one, count, threshold)) => Why::Ban(Ban::Failures {
                count,
                threshold,
                last: self.last_failure(one, node),
                expiry: self.expiry(one, node),
            }),
            None => Why::Resource(ResourceFact::FailedSomehow { on_fail: None }),
        }
    }

    fn limit(&self, resource: ResourceId, node: NodeId, limit: Limit) -> Vec<Why> {
        let Some(collective) = self.collective_of(resource) else {
            return vec![Why::Ban(Ban::Surplus)];
        };
        let of = self.name(collective);
        let (max, per_node) = match &self.state().resources[collective].variant {
            Variant::Clone(clone) => (clone.max, clone.node_max),
            Variant::Bundle(bundle) => {
                (i32::try_from(bundle.replicas.len()).unwrap_or(i32::MAX), bundle.replicas_per_host)
            }
            Variant::Primitive(_) | Variant::Group(_) => (1, 1),
        };
        match limit {
            Limit::Max => vec![Why::Ban(Ban::InstancesMax { of, max })],
            Limit::PerNode => vec![Why::Ban(Ban::InstancesPerNode {
                here: self.instances_on(collective, node),
                of,
                max: per_node,
            })],
            Limit::NodeUnavailable => self.unusable(node),
            Limit::Forbidden => {
                let trail = self.trails.of(self.world, collective, node);
                let mut found: Vec<Why> = Vec::new();
                for entry in trail.forbidding() {
                    let effect = Effect::SetTo(Score::MINUS_INFINITY);
                    found.extend(self.cause(collective, node, entry.cause, effect));
                }
                if found.is_empty() {
                    found.extend(self.banned_by_status(collective, node));
                }
                match trail.score() {
                    _ if !found.is_empty() => found,
                    Some(score) if score.is_negative() => {
                        let sum = Why::Said(format!("{of} has a negative score there ({score})"));
                        [vec![sum], self.preferences(collective, node, &trail)].concat()
                    }
                    _ => vec![Why::Ban(Ban::CollectiveForbidden { of })],
                }
            }
            Limit::Surplus => vec![Why::Ban(Ban::Surplus)],
        }
    }

    /// The clone or bundle that a resource belongs to.
    pub(super) fn collective_of(&self, resource: ResourceId) -> Option<ResourceId> {
        let resources = &self.state().resources;
        let parent = |id: &ResourceId| resources[*id].parent;
        let mut above = std::iter::successors(parent(&resource), parent);
        above.find(|&id| matches!(resources[id].variant, Variant::Clone(_) | Variant::Bundle(_)))
    }

    fn instances_on(&self, collective: ResourceId, node: NodeId) -> Vec<String> {
        let instances = self.state().resources[collective].children.iter();
        let here = instances.filter(|&&instance| {
            let primitives = self.primitives(instance);
            let mut nodes = primitives.iter().map(|&id| self.draft().resource[id].node);
            nodes.any(|placed| placed == Some(node))
        });
        here.map(|&instance| self.name(instance)).collect()
    }

    /// The node that a bundle creates for a contained resource.
    fn own_node(&self, resource: ResourceId) -> Option<NodeId> {
        let bundle = self.state().resources.iter();
        let mut replicas = bundle.flat_map(|resource| match &resource.variant {
            Variant::Bundle(bundle) => &bundle.replicas[..],
            _ => &[],
        });
        let replica = replicas.find(|replica| replica.child == Some(resource))?;
        replica.node
    }

    /// Why a resource has to stop.
    pub(super) fn wanted_stopped(&self, resource: ResourceId) -> Vec<Why> {
        let configured = &self.state().resources[resource];
        let mut found = Vec::new();
        let mut seen = Vec::new();
        if configured.meta.target_role == Some(Role::Stopped) {
            found.push(self.target_role(resource, Role::Stopped));
        }
        for note in self.notes_on(resource) {
            let stops = match note.effect {
                state::Effect::Reaction(on_fail) => {
                    matches!(on_fail, OnFail::Stop | OnFail::ResetRemote | OnFail::Block)
                }
                state::Effect::BannedEverywhere => true,
                _ => false,
            };
            let fresh = note.element.is_none() || !seen.contains(&note.element);
            if stops && fresh {
                seen.push(note.element);
                found.push(self.note(note));
            }
        }
        if let Some(node) = configured.connection_to
            && self.state().node_states[node].shutdown
        {
            found.push(Why::Node(NodeFact::NodeLeaves { node: self.node_name(node) }));
        }
        if found.is_empty() {
            found.extend(self.facts_of_stop(resource));
        }
        found
    }

    fn facts_of_stop(&self, resource: ResourceId) -> Vec<Why> {
        let notes = self.notes_on(resource).filter(|note| note.effect != state::Effect::Expired);
        let mut notes = notes.map(|note| self.note(note));
        match notes.next() {
            Some(first) => std::iter::once(first).chain(notes).collect(),
            None => vec![self.given_up(resource)],
        }
    }

    /// Why placement has stopped a resource that is not disabled: it has already
    /// looked for a node, and found none.
    fn given_up(&self, resource: ResourceId) -> Why {
        let mut mandatory = self.idle_colocations(resource).filter(|one| one.score.is_infinite());
        let Some(one) = mandatory.next() else {
            return Why::Said("an earlier round of the placement found no node for it".to_owned());
        };
        Why::Score(Influence::Colocation(Colocated {
            id: one.id.clone(),
            with: self.name(one.primary),
            role: one.primary_role,
            score: one.score,
            on: Vec::new(),
            effect: Some(Score::MINUS_INFINITY),
            attribute: None,
            because: Vec::new(),
        }))
    }

    /// The configured colocations that draw a resource to another one which is nowhere.
    pub(super) fn idle_colocations(&self, id: ResourceId) -> impl Iterator<Item = &Colocation> {
        let numbers = self.containers(id).flat_map(|id| &self.index.colocations[id]);
        let all = numbers.map(|&number| &self.decided.placement.colocations[number as usize]);
        all.filter(|one| {
            one.explicit
                && one.score.value() > 0
                && self.places(one.primary, one.primary_role).is_empty()
        })
    }

    /// The `target-role`, with the outermost resource that has the same.
    pub(super) fn target_role(&self, resource: ResourceId, role: Role) -> Why {
        let resources = &self.state().resources;
        let parent = |id: &ResourceId| resources[*id].parent;
        let above = std::iter::successors(parent(&resource), parent);
        let same = above.filter(|id| resources[*id].meta.target_role == Some(role));
        Why::Resource(ResourceFact::TargetRole { role, of: same.last().map(|id| self.name(id)) })
    }

    /// Notes on a resource and on the resources that contain it.
    pub(super) fn notes_on(&self, resource: ResourceId) -> impl Iterator<Item = &Note> {
        let state = self.state();
        state.notes.iter().filter(move |note| {
            note.resource == resource || topology::is_inside(state, resource, note.resource)
        })
    }

    /// The reason that a note stands for.
    pub(super) fn note(&self, note: &Note) -> Why {
        let operation = note.element.map(|element| self.operation(element, note));
        let Some(operation) = operation else {
            return match note.effect {
                state::Effect::MultiplyActive => self.multiply_active(note.resource),
                state::Effect::Reaction(on_fail) => {
                    Why::Resource(ResourceFact::FailedSomehow { on_fail: Some(on_fail) })
                }
                _ => Why::Resource(ResourceFact::FailedSomehow { on_fail: None }),
            };
        };
        match note.effect {
            state::Effect::Banned => Why::Resource(ResourceFact::OperationBans { operation }),
            state::Effect::BannedEverywhere => {
                Why::Resource(ResourceFact::OperationBansEverywhere { operation })
            }
            state::Effect::Reaction(on_fail) => {
                Why::Resource(ResourceFact::Failed { operation, on_fail: Some(on_fail) })
            }
            state::Effect::Ignored => Why::Resource(ResourceFact::FailureIgnored { operation }),
            state::Effect::StopImpossible => {
                Why::Resource(ResourceFact::StopImpossible { operation })
            }
            state::Effect::MultiplyActive => self.multiply_active(note.resource),
            state::Effect::LostInMigration => {
                Why::Resource(ResourceFact::LostInMigration { operation })
            }
            state::Effect::ConnectionLost => {
                Why::Resource(ResourceFact::ConnectionLost { operation })
            }
            state::Effect::Expired => Why::Resource(ResourceFact::FailureExpired {
                operation,
                timeout: self.failure_timeout(note.resource),
            }),
        }
    }

    pub(super) fn multiply_active(&self, resource: ResourceId) -> Why {
        let on = &self.state().resource_states[resource].active_on;
        let policy = match self.state().resources[resource].meta.multiple_active {
            MultipleActive::StopStart => "stop_start",
            MultipleActive::StopOnly => "stop_only",
            MultipleActive::Block => "block",
            MultipleActive::StopUnexpected => "stop_unexpected",
        };
        Why::Resource(ResourceFact::MultiplyActive {
            on: on.iter().map(|&node| self.node_name(node)).collect(),
            policy,
        })
    }

    pub(super) fn operation(&self, element: ElementId, note: &Note) -> Operation {
        let document = self.world.document;
        let text = |name| document.attr_by(element, name);
        let number = |name| text(name).and_then(|text| text.parse().ok());
        let key = text(names::OPERATION_KEY).or_else(|| document.id(element));
        let when = text(names::LAST_RC_CHANGE).and_then(crate::base::value::integer);
        Operation {
            resource: self.name(note.resource),
            key: key.unwrap_or_default().to_owned(),
            node: self.node_name(note.node),
            code: number(names::RC_CODE),
            status: number(names::OP_STATUS),
            said: text(names::EXIT_REASON).filter(|said| !said.is_empty()).map(str::to_owned),
            when: when.filter(|&when| when > 0).map(|at| self.time(at)),
        }
    }

    /// Why the observed state alone bans a resource from a node.
    pub(super) fn banned_by_status(&self, resource: ResourceId, node: NodeId) -> Vec<Why> {
        let configured = &self.state().resources[resource];
        if configured.removed {
            return vec![self.removed(resource, false)];
        }
        let bans = |note: &&Note| match note.effect {
            state::Effect::Banned | state::Effect::Reaction(OnFail::Ban) => note.node == node,
            state::Effect::BannedEverywhere => true,
            state::Effect::MultiplyActive => {
                configured.meta.multiple_active == MultipleActive::StopOnly
            }
            _ => false,
        };
        let mut found: Vec<Why> = Vec::new();
        for note in self.notes_on(resource).filter(bans) {
            let why = self.note(note);
            if !found.contains(&why) {
                found.push(why);
            }
        }
        let base = self.world.state.nodes[node].base_score;
        if found.is_empty() && base.is_minus_infinite() && self.unusable(node).is_empty() {
            found.push(Why::Score(Influence::NodeScore { score: base }));
        }
        found
    }

    /// The lack of quorum, if it has consequences.
    pub(super) fn no_quorum(&self) -> Option<Why> {
        let options = &self.world.config.options;
        let policy = options.no_quorum_policy;
        let matters = !options.quorate && policy != NoQuorumPolicy::Ignore;
        matters.then_some(Why::Obstacle(Obstacle::NoQuorum { policy }))
    }
}

/// A time in UTC.
fn date(seconds: i64) -> String {
    format!("{:#}", Date::new(Timestamp::utc(seconds)))
}
