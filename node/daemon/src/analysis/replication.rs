//! Tells the sound replicas of a promotable clone from those that merely run.
//!
//! An agent rates each instance with a promotion score, and bars a replica that does not replicate. Its monitor still
//! succeeds. Problems, drills and rolling restarts all take the agent's verdict from here.

#[cfg(test)]
mod tests;

use std::cell::LazyCell;
use std::collections::BTreeSet;

use lockstep_engine::Cluster;
use lockstep_engine::config::{Resource, Role, Variant};
use lockstep_engine::constraint::{self, Location};
use lockstep_engine::id::{NodeId, ResourceId};
use lockstep_engine::parse::Document;
use lockstep_engine::rule::Lookup;
use lockstep_engine::state::State;
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::{Score, duration_ms};
use lockstep_model::cluster::base_name;
use lockstep_model::cluster::plan::policy::guarded;
use lockstep_model::edit;
use lockstep_model::known_agents::{Fact, facts};
use lockstep_model::policy::next_nodes;

/// Upper bound on the wait for a replica's new score, in seconds.
const MAX_SCORE_AGE_S: i64 = 120;

/// What the promotion score says about a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fitness {
    /// Its agent or a location constraint allows its promotion.
    Sound,
    /// It is not next in line, and its agent has no complaint.
    InReserve,
    /// It has no score, which is normal for some agents until the primary is gone.
    Unrated,
    /// Its agent forbids its promotion.
    Barred,
}

/// An unpromoted instance that works.
#[derive(Clone, Debug)]
pub(super) struct Replica {
    pub(super) node: String,
    pub(super) fitness: Fitness,
    /// The sum of the scores that agents have set.
    pub(super) score: Option<Score>,
    /// The node that has its score, and the name of that attribute.
    pub(super) attribute: (String, String),
}

/// The working instances of an anonymous promotable clone.
#[derive(Clone, Debug)]
pub(super) struct Replication {
    pub(super) clone: ResourceId,
    /// The configured id of the cloned primitive or group.
    pub(super) name: String,
    pub(super) primitives: Vec<String>,
    /// The nodes of the primaries.
    pub(super) primaries: Vec<String>,
    pub(super) replicas: Vec<Replica>,
    /// The number of configured instances.
    size: usize,
    facts: Vec<Fact>,
}

impl Replication {
    /// Those of a CIB; none if the engine cannot read it.
    pub(super) fn of_cib(cib: &Document, now: Timestamp) -> Vec<Self> {
        let read = || Some(Self::all(cib, &Cluster::read(cib, now).ok()?, now));
        guarded(read).flatten().unwrap_or_default()
    }

    pub(super) fn all(cib: &Document, cluster: &Cluster, now: Timestamp) -> Vec<Self> {
        let state = &cluster.state;
        let locations = LazyCell::new(|| {
            let mut all = constraint::unpack(cib, &cluster.config, state, now).locations;
            all.retain(|location| location.role == Some(Role::Promoted));
            all
        });
        let clones = state.resources.enumerate().filter(|(_, it)| {
            matches!(&it.variant, Variant::Clone(clone) if clone.promotable)
                && !it.removed
                && !it.unique
        });
        clones.filter_map(|(clone, _)| Self::of(state, clone, &|| &locations)).collect()
    }

    fn of<'l>(
        state: &State,
        clone: ResourceId,
        locations: &dyn Fn() -> &'l [Location],
    ) -> Option<Self> {
        let instances = &state.resources[clone].children;
        let first = *instances.first()?;
        let members = Vec::from_iter(members(state, first).map(|id| &state.resources[id]));
        let agents = members.iter().filter_map(|it| it.agent());
        let mut found = Self {
            clone,
            name: state.resources[first].config_id.clone(),
            primitives: members.iter().map(|it| it.config_id.clone()).collect(),
            primaries: Vec::new(),
            replicas: Vec::new(),
            size: instances.iter().filter(|id| !state.resources[**id].removed).count(),
            facts: agents.flat_map(|it| facts(&it.agent)).copied().collect(),
        };
        for &instance in instances.iter() {
            let Some((node, role)) = place(state, instance) else { continue };
            if role == Role::Promoted {
                found.primaries.push(state.nodes[node].name.clone());
                continue;
            }
            let located = || {
                let own = locations().iter().filter(|it| [clone, instance].contains(&it.resource));
                let here = own.flat_map(|it| &it.nodes).filter(|(on, _)| *on == node);
                here.fold(Score::ZERO, |sum, (_, score)| sum + *score)
            };
            found.replicas.extend(found.replica(state, instance, node, located));
        }
        found.primaries.sort();
        found.replicas.sort_by(|one, other| one.node.cmp(&other.node));
        Some(found)
    }

    /// `located` is the sum of the location scores for the promoted role.
    fn replica(
        &self,
        state: &State,
        instance: ResourceId,
        node: NodeId,
        located: impl Fn() -> Score,
    ) -> Option<Replica> {
        let ratings = members(state, instance).map(|id| rating(state, id, node));
        let ratings = Vec::from_iter(ratings);
        let score = ratings.iter().filter_map(|it| it.1).reduce(|sum, score| sum + score);
        let (attribute, _) = ratings.into_iter().min_by_key(|it| (it.1.is_none(), it.1))?;
        let is_in_reserve = |fact: &Fact| match fact {
            Fact::Streams(end) => self.primitives.iter().any(|id| {
                let value = state.node_states[node].attributes.value(&format!("{id}{end}"));
                value.is_some_and(|it| it.starts_with("STREAMING"))
            }),
            Fact::RanksBelowZero => score.is_some_and(|it| !it.is_minus_infinite()),
            _ => false,
        };
        let fitness = match score {
            Some(score) if score > Score::ZERO => Fitness::Sound,
            _ if self.facts.iter().any(is_in_reserve) => Fitness::InReserve,
            // A constraint that outweighs the agent's verdict does not make the data any better.
            Some(score) if score.is_negative() => Fitness::Barred,
            None if self.has(Fact::RatesReplicas) => Fitness::Barred,
            _ if located() > Score::ZERO => Fitness::Sound,
            _ => Fitness::Unrated,
        };
        Some(Replica { node: state.nodes[node].name.clone(), fitness, score, attribute })
    }

    pub(super) fn has(&self, fact: Fact) -> bool {
        self.facts.contains(&fact)
    }

    /// The replicas whose agents bar them beside a primary. Without a primary, agents bar instances for an election.
    pub(super) fn barred(&self) -> impl Iterator<Item = &Replica> {
        let all = self.replicas.iter().filter(|_| !self.primaries.is_empty());
        all.filter(|it| it.fitness == Fitness::Barred)
    }

    /// Whether only one primary is left, apart from barred replicas.
    pub(super) fn has_one_copy(&self) -> bool {
        self.primaries.len() == 1 && self.replicas.iter().all(|it| it.fitness == Fitness::Barred)
    }

    /// Whether this node has one of the last two sound copies, of which one is the primary.
    pub(super) fn needs_for_replication(&self, node: &str) -> bool {
        let sound = self.replicas.iter().filter(|it| it.fitness == Fitness::Sound);
        let nodes = Vec::from_iter(self.primaries.iter().chain(sound.map(|it| &it.node)));
        !self.primaries.is_empty() && nodes.len() == 2 && nodes.iter().any(|it| *it == node)
    }

    /// Whether writes would wait without this node, although a further instance could run. A pair has no such choice.
    pub(super) fn awaits_another_replica(&self, node: &str) -> bool {
        self.has(Fact::AwaitsReplicas) && self.size > 2 && self.needs_for_replication(node)
    }

    /// The time after which a monitor has renewed a score, in seconds: the longest interval. A monitor that is too rare
    /// to wait for only counts if there is no other.
    pub(super) fn score_age_s(&self, cib: &Document) -> i64 {
        let parts = edit::resource(cib, &self.name).into_iter().flat_map(|it| cib.descendants(it));
        let intervals = parts.filter_map(|it| duration_ms(cib.attr(it, "interval")?));
        let seconds = intervals.filter(|ms| *ms > 0).map(|ms| ms / 1000);
        seconds.max_by_key(|s| (*s <= MAX_SCORE_AGE_S, *s)).map_or(0, |s| s.min(MAX_SCORE_AGE_S))
    }
}

/// The service and the node of a barred replica that would be promoted after a change, and not without it. The healthy
/// primary would be demoted first, and the agent would then refuse the promotion, or lose writes.
pub fn barred_promotion(
    [before, after]: [&Document; 2],
    now: Timestamp,
) -> Option<(String, String)> {
    Replication::of_cib(after, now).into_iter().find_map(|replication| {
        replication.barred().next()?;
        let primitives = BTreeSet::from_iter(replication.primitives.iter().map(String::as_str));
        let [old, new] =
            [before, after].map(|cib| next_nodes(cib, &primitives, Role::Promoted, now));
        let mut nodes = replication.barred().map(|it| &it.node);
        let node = nodes.find(|node| new.contains(*node) && !old.contains(*node))?;
        Some((replication.name.clone(), node.clone()))
    })
}

/// The primitives of an instance.
fn members(state: &State, instance: ResourceId) -> impl Iterator<Item = ResourceId> {
    let children = &state.resources[instance].children;
    children.iter().copied().chain(children.is_empty().then_some(instance))
}

/// The online node on which all of an instance works, with its highest role.
fn place(state: &State, instance: ResourceId) -> Option<(NodeId, Role)> {
    let seen = Vec::from_iter(members(state, instance).map(|id| &state.resource_states[id]));
    let node = *seen.first()?.active_on.first()?;
    let works = seen.iter().all(|it| !it.failed && it.active_on.contains(&node));
    let role = seen.iter().map(|it| it.role).max()?;
    (works && state.node_states[node].online).then_some((node, role))
}

/// The node and the name of a primitive's promotion score, with its value.
fn rating(state: &State, id: ResourceId, node: NodeId) -> ((String, String), Option<Score>) {
    let resource = &state.resources[id];
    let holder = host(state, resource, node).unwrap_or(node);
    let value = |name: &String| state.node_states[holder].attributes.value(name);
    let known_as = state.resource_states[id].history_id.as_ref().unwrap_or(&resource.id);
    let name = Some(format!("master-{known_as}")).filter(|name| value(name).is_some());
    let name = name.unwrap_or_else(|| format!("master-{}", base_name(known_as)));
    let score = value(&name).and_then(Score::parse);
    ((state.nodes[holder].name.clone(), name), score)
}

/// The host of a guest node, if a resource keeps its attributes there.
fn host(state: &State, resource: &Resource, guest: NodeId) -> Option<NodeId> {
    let connection = state.nodes[guest].connection.filter(|_| resource.targets_host())?;
    state.resource_states[state.resources[connection].launcher?].active_on.first().copied()
}
