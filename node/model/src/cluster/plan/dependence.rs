//! Finds the actions of a plan that depend on actions of earlier plans.
//!
//! The engine has planned without the results of those, so this part of its plan is withheld. Decision 18 lists the
//! rules, and says why they are enough.

pub(super) mod notifications;
pub(in crate::cluster) mod relations;
mod spread;
#[cfg(test)]
mod tests;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use bincode::{Decode, Encode};
use lockstep_engine::graph::{Graph, GraphAction, GraphActionKind, Synapse};
use lockstep_engine::parse::Document;
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;
use lockstep_engine::value::boolean;

use self::relations::{Bond, REMOVED, Relations, Service, Visited};
use self::spread::{Part, Spread};
use super::action::{meta, resource};
use super::policy::Policy;
use crate::cluster::plan::action::is_unfencing;
use crate::cluster::status;

/// With the name of a node, the task of the ordering point between the stops there and the starts that need capacity.
const ROOM_IS_MADE: &str = "load_stopped_";

/// The input of a plan, with the engine that can read it.
#[derive(Clone, Copy)]
pub(in crate::cluster) struct Input<'a> {
    pub(in crate::cluster) cib: &'a Document,
    pub(in crate::cluster) now: Timestamp,
    pub(in crate::cluster) policy: &'a dyn Policy,
}

/// The part of a plan that has to wait.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(super) struct Dependence {
    /// Synapses that never begin, each with a carried one that it depends on.
    pub(super) withheld: BTreeMap<u32, u32>,
    /// Ordering points that only wait for room on a node that has enough. Their withheld inputs do not count.
    pub(super) unconstrained: BTreeSet<u32>,
}

/// How the first `planned` synapses depend on the others.
pub(super) fn find(graph: &Graph, planned: usize, input: Input<'_>) -> Dependence {
    let actions = || graph.synapses.iter().map(|synapse| &synapse.action);
    let relations = Relations::new(input.cib, actions());
    let mut search = Search::new(graph, planned, input, &relations);
    if search.counts_capacity {
        let arrivals = actions().filter_map(|action| search.arrival(action)).collect();
        search.ample = input.policy.ample_nodes(input.cib, input.now, &arrivals);
    }
    let has_room = |action: &GraphAction| {
        action.task.strip_prefix(ROOM_IS_MADE).is_some_and(|node| search.ample.contains(node))
    };
    let points = (0u32..).zip(actions()).take(planned).filter(|(_, action)| has_room(action));
    search.found.unconstrained = points.map(|(at, _)| at).collect();
    for (at, action) in (0u32..).zip(actions()).skip(planned) {
        search.add_carried(at, action);
    }
    search.found
}

/// For each synapse, a number that it shares with those of all services that are related to its own, directly or through
/// other services with actions.
pub(super) fn circles(graph: &Graph, cib: &Document) -> Vec<u32> {
    let actions = || graph.synapses.iter().map(|synapse| &synapse.action);
    let relations = Relations::new(cib, actions());
    let services: Vec<_> = actions().map(|action| relations.service_of(action)).collect();
    let mut unassigned: BTreeSet<Service<'_>> = services.iter().flatten().copied().collect();
    let (mut circles, mut visited) = (BTreeMap::new(), Visited::default());
    for circle in 1.. {
        let Some(first) = unassigned.pop_first() else { break };
        let mut open = vec![first];
        while let Some(service) = open.pop() {
            circles.insert(service, circle);
            let neighbours = relations.neighbours(service, &Bond::ALL, &mut visited);
            open.extend(neighbours.into_iter().filter(|other| unassigned.remove(other)));
        }
    }
    services.iter().map(|service| service.map_or(0, |service| circles[service])).collect()
}

/// All names by which an operator may refer to the services of these actions.
pub(in crate::cluster) fn names<'a>(
    cib: &'a Document,
    actions: impl Iterator<Item = &'a GraphAction> + Clone,
) -> BTreeSet<String> {
    let relations = Relations::new(cib, std::iter::empty());
    let services = actions.clone().filter_map(|action| relations.service_of(action)).collect();
    relations.names_of(&services).chain(actions.filter_map(resource)).map(str::to_owned).collect()
}

/// Something whose planned actions are withheld.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Subject<'a> {
    Part(Part<'a>),
    /// All that happens on a node, because it is being fenced or is leaving.
    Node(&'a str),
    /// The shutdown of a node.
    Shutdown(&'a str),
    /// What needs capacity on a node.
    Room(&'a str),
    /// Fencings, if they have to take turns.
    Fencing,
}

struct Search<'a> {
    synapses: &'a [Synapse],
    relations: &'a Relations<'a>,
    counts_capacity: bool,
    fences_in_turn: bool,
    /// The planned synapses of each subject.
    actions: BTreeMap<Subject<'a>, Vec<u32>>,
    followers: Vec<Vec<u32>>,
    /// The places for which the plan has reserved capacity.
    arrivals: BTreeSet<(&'a str, &'a str)>,
    held: BTreeSet<Subject<'a>>,
    spread: Spread<'a>,
    /// The nodes whose capacity is enough even if nothing stops there.
    ample: BTreeSet<String>,
    found: Dependence,
}

impl<'a> Search<'a> {
    fn new(
        graph: &'a Graph,
        planned: usize,
        input: Input<'_>,
        relations: &'a Relations<'a>,
    ) -> Self {
        let option = |name| status::option(input.cib, name);
        let mut search = Self {
            synapses: &graph.synapses[..planned],
            relations,
            counts_capacity: option("placement-strategy").is_some_and(|it| it != "default"),
            fences_in_turn: option("concurrent-fencing").and_then(boolean) == Some(false),
            actions: BTreeMap::new(),
            followers: vec![Vec::new(); planned],
            arrivals: BTreeSet::new(),
            held: BTreeSet::new(),
            spread: Spread::new(graph, planned, relations, input),
            ample: BTreeSet::new(),
            found: Dependence::default(),
        };
        for (at, synapse) in (0u32..).zip(search.synapses) {
            for subject in search.subjects(&synapse.action) {
                search.actions.entry(subject).or_default().push(at);
            }
            for input in &synapse.inputs {
                search.followers.get_mut(*input as usize).into_iter().for_each(|it| it.push(at));
            }
            search.arrivals.extend(search.arrival(&synapse.action));
        }
        search
    }

    /// The subjects to which a planned action belongs.
    fn subjects(&self, action: &'a GraphAction) -> Vec<Subject<'a>> {
        let mut subjects: Vec<_> = nodes(action).map(Subject::Node).collect();
        match action.to_task() {
            Task::Shutdown => subjects.extend(nodes(action).map(Subject::Shutdown)),
            _ if ends_node(action) => subjects.push(Subject::Fencing),
            _ => subjects.extend(self.spread.all_parts_of(action).into_iter().map(Subject::Part)),
        }
        subjects.extend(self.arrival(action).map(|(_, node)| Subject::Room(node)));
        subjects
    }

    /// The resource and the node, if an action uses up capacity.
    fn arrival(&self, action: &'a GraphAction) -> Option<(&'a str, &'a str)> {
        let node = match action.to_task() {
            Task::Start | Task::MigrateFrom => &action.node.as_ref()?.name,
            Task::MigrateTo => meta(action, "migrate_target")?,
            _ => return None,
        };
        let is_sized = self.relations.needs_capacity(self.relations.service_of(action)?);
        (self.counts_capacity && is_sized).then_some((action.primitive.as_ref()?.id.as_str(), node))
    }

    /// Withholds all that depends on a carried action.
    fn add_carried(&mut self, cause: u32, action: &'a GraphAction) {
        let mut subjects = self.affected_by(action);
        if matches!(action.to_task(), Task::Fence | Task::Shutdown) {
            subjects.extend(nodes(action).map(Subject::Node));
        }
        // An unfencing that keeps failing is part of every plan.
        let is_fencing = action.to_task() == Task::Fence
            && action.kind == GraphActionKind::Cluster
            && !is_unfencing(action);
        subjects.extend((is_fencing && self.fences_in_turn).then_some(Subject::Fencing));
        let unforeseen = self
            .arrival(action)
            .filter(|arrival| !self.arrivals.contains(arrival) && !self.ample.contains(arrival.1));
        subjects.extend(unforeseen.map(|(_, node)| Subject::Room(node)));

        let mut open = Vec::new();
        while !subjects.is_empty() {
            while let Some(subject) = subjects.pop() {
                if self.held.insert(subject) {
                    open.extend(self.actions.get(&subject).into_iter().flatten());
                    if let Subject::Part(part) = subject {
                        subjects
                            .extend(self.spread.dependents(part).into_iter().map(Subject::Part));
                    }
                }
            }
            while let Some(at) = open.pop() {
                if let Entry::Vacant(entry) = self.found.withheld.entry(at) {
                    entry.insert(cause);
                    let followers = self.followers[at as usize].iter();
                    open.extend(followers.filter(|it| !self.found.unconstrained.contains(it)));
                    subjects.extend(self.affected_by(&self.synapses[at as usize].action));
                }
            }
        }
    }

    /// The subjects for which the plan is in doubt if an action is running, or is withheld.
    fn affected_by(&self, action: &'a GraphAction) -> Vec<Subject<'a>> {
        let service = self.relations.service_of(action);
        // The size of a removed resource is not known, so the plan has given its room away.
        let rooms = nodes(action).filter(|_| service == Some(REMOVED)).map(Subject::Room);
        let shutdowns = nodes(action).map(Subject::Shutdown);
        let parts = self.spread.parts_of(action).into_iter().map(Subject::Part);
        shutdowns.chain(rooms).chain(parts).collect()
    }
}

/// Whether an action fences a node through a device, or shuts it down. No service holds that back by itself.
fn ends_node(action: &GraphAction) -> bool {
    action.to_task() == Task::Shutdown
        || action.to_task() == Task::Fence && action.kind == GraphActionKind::Cluster
}

/// The nodes that an action works on. An ordering point has none.
pub(in crate::cluster) fn nodes(action: &GraphAction) -> impl Iterator<Item = &str> {
    let between = ["migrate_source", "migrate_target"].into_iter();
    let migrates = matches!(action.to_task(), Task::MigrateTo | Task::MigrateFrom);
    let between = between.filter(move |_| migrates).filter_map(|name| meta(action, name));
    let own = action.node.as_ref().map(|node| node.name.as_str());
    own.into_iter().chain(between).filter(|_| action.kind != GraphActionKind::Pseudo)
}
