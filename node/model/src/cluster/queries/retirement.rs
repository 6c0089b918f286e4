//! Lets deleted resources stop with their former timeouts, and in their former order.
//!
//! The engine knows nothing of a deleted resource but its agent. It would unmount a file system under the service that
//! is saving its data, and fence the node after 20 s. So the leader asks the engine how the former configuration would
//! have stopped everything, and follows that graph. New resources are probed and started afterwards, because one may
//! replace a deleted one: its probe would find the service that is about to be stopped.

use std::collections::{BTreeMap, BTreeSet};

use lockstep_engine::graph::{Graph, GraphAction, GraphActionKind};
use lockstep_engine::parse::Document;
use lockstep_engine::task::Task;
use lockstep_engine::time::Timestamp;

use super::former_relatives::MAX_CONFIGURATIONS;
use crate::cluster::Cluster;
use crate::cluster::claims::request_of;
use crate::cluster::decide::cycles::awaited_by_cycles;
use crate::cluster::plan::action::{is_probe, meta, resource};
use crate::cluster::plan::policy::{Planned, Policy};
use crate::cluster::plan::transition::Transition;
use crate::cluster::status::configured_primitives;
use crate::edit::{difference, option};
use crate::orders::TIMEOUT;

/// The settings that would keep a former configuration from stopping a service.
const UNMANAGING: [&str; 3] = ["is-managed", "maintenance", "maintenance-mode"];

/// What the former configuration says about the stops and demotions of one plan.
#[derive(Debug, Default)]
pub(super) struct Retirement {
    /// For each synapse, those that have to end before it begins, beyond the inputs of the graph.
    inputs: BTreeMap<u32, Vec<u32>>,
    /// The stops and demotions of deleted resources.
    endings: Vec<u32>,
    /// The probes and starts of the resources that the former configuration lacks.
    successors: Vec<u32>,
    pub(super) timeouts_ms: BTreeMap<u32, u64>,
}

/// The task, the resource and the node of a stop or a demotion.
type Ending<'g> = (&'g str, &'g str, &'g str);

fn ending(action: &GraphAction) -> Option<Ending<'_>> {
    let is_ending = action.kind == GraphActionKind::Resource
        && matches!(action.to_task(), Task::Stop | Task::Demote);
    is_ending.then(|| Some((&*action.task, resource(action)?, &*action.node.as_ref()?.name)))?
}

/// Gives the stops of deleted resources their former order and timeouts, in a graph that a node carries out by itself.
/// `cib` is the input of that graph.
pub(crate) fn amend(
    graph: &mut Graph,
    cluster: &Cluster,
    policy: &dyn Policy,
    cib: &Document,
    now: Timestamp,
) {
    let plan = |former: &Document| policy.plan(former, cluster.planned(), now);
    let Some((retirement, _)) = Retirement::of_graph(cluster, cib, graph, |_| true, plan) else {
        return;
    };
    for (at, inputs) in retirement.inputs {
        graph.synapses[at as usize].inputs.extend(inputs);
    }
    for (at, timeout_ms) in retirement.timeouts_ms {
        let attributes = &mut graph.synapses[at as usize].action.attributes;
        attributes.retain(|(name, _)| name != TIMEOUT);
        attributes.push((TIMEOUT.to_owned(), timeout_ms.to_string()));
    }
}

impl Retirement {
    pub(super) fn of(cluster: &Cluster, plan: &Transition) -> Self {
        let plan_of = |former: &Document| cluster.cib.policy.plan(former, plan.number, plan.now);
        let found =
            Self::of_graph(cluster, &cluster.cib.xml, &plan.graph, |at| plan.is_open(at), plan_of);
        let Some((retirement, former)) = found else { return Self::default() };
        Self { successors: retirement.find_successors(plan, &former), ..retirement }
    }

    /// The order and the timeouts, with the former configuration. `None` if the graph ends no deleted resource.
    fn of_graph(
        cluster: &Cluster,
        cib: &Document,
        graph: &Graph,
        is_open: impl Fn(u32) -> bool,
        plan: impl Fn(&Document) -> Result<Planned, String>,
    ) -> Option<(Self, Document)> {
        let open = (0..).zip(&graph.synapses).filter(|(at, _)| is_open(*at));
        let endings =
            BTreeMap::from_iter(open.filter_map(|(at, it)| Some((ending(&it.action)?, at))));
        let mut deleted = BTreeSet::from_iter(endings.keys().map(|(_, resource, _)| *resource));
        if !deleted.is_empty() {
            let configured = cluster.nodes.configured_or_implied(&cluster.cib);
            deleted.retain(|resource| !configured.contains(*resource));
        }
        let cib = former_configuration(cluster, cib, &deleted)?;
        let former = plan(&cib).ok()?.graph;

        let is_deleted = |at: u32| {
            resource(&graph.synapses[at as usize].action).is_some_and(|it| deleted.contains(it))
        };
        let in_plan = |former: &GraphAction| endings.get(&ending(former)?).copied();
        let (mut retirement, mut pairs) = (Self::default(), Vec::new());
        for synapse in &former.synapses {
            let Some(later) = in_plan(&synapse.action) else { continue };
            let timeout_ms = meta(&synapse.action, "timeout").and_then(|it| it.parse().ok());
            retirement
                .timeouts_ms
                .extend(timeout_ms.filter(|_| is_deleted(later)).map(|it| (later, it)));
            let earlier = nearest(&former, &synapse.inputs, in_plan).into_iter();
            pairs.extend(earlier.map(|earlier| [earlier, later]));
        }
        // Unless the former graph has a cycle, only the present order of the remaining services can contradict it.
        let has_cycle = awaited_by_cycles(&former).next().is_some();
        let (own, mixed): (Vec<_>, Vec<_>) = pairs
            .into_iter()
            .filter(|pair| pair[0] != pair[1] && pair.iter().any(|at| is_deleted(*at)))
            .partition(|pair| !has_cycle && pair.iter().all(|at| is_deleted(*at)));
        for [earlier, later] in own {
            retirement.inputs.entry(later).or_default().push(earlier);
        }
        for [earlier, later] in mixed {
            if !retirement.all_before(graph, vec![earlier]).contains(&later) {
                retirement.inputs.entry(later).or_default().push(earlier);
            }
        }

        retirement.endings = endings.into_values().filter(|at| is_deleted(*at)).collect();
        Some((retirement, cib))
    }

    /// The probes and starts of new resources, except those that the deleted ones wait for.
    fn find_successors(&self, plan: &Transition, former: &Document) -> Vec<u32> {
        let needed = self.all_before(&plan.graph, self.endings.clone());
        let known = configured_primitives(former);
        let successors = plan.open_actions().filter(|(at, action)| {
            // A fence device may be needed at once.
            let is_new_service = action.primitive.as_ref().is_some_and(|it| it.class != "stonith")
                && resource(action).is_some_and(|it| !known.contains(it));
            let may_wait = is_probe(action)
                || action.to_task() == Task::Start && request_of(plan, *at).is_some();
            is_new_service && may_wait && !needed.contains(at)
        });
        successors.map(|(at, _)| at).collect()
    }

    /// The synapses that have to wait now, each with one that it waits for.
    pub(super) fn waits(&self, plan: &Transition) -> impl Iterator<Item = (u32, u32)> {
        let open = |all: &[u32]| all.iter().copied().find(|it| plan.is_open(*it));
        let endings = self.inputs.iter().filter_map(move |(at, inputs)| Some((*at, open(inputs)?)));
        let ending = open(&self.endings);
        let successors = self.successors.iter().filter_map(move |at| Some((*at, ending?)));
        endings.chain(successors).filter(|(at, _)| plan.inherited(*at).is_none())
    }

    pub(super) fn holds_any(&self) -> bool {
        !self.inputs.is_empty() || !self.successors.is_empty()
    }

    /// The synapses that these wait for, directly or not.
    fn all_before(&self, graph: &Graph, mut open: Vec<u32>) -> BTreeSet<u32> {
        let mut found = BTreeSet::new();
        while let Some(at) = open.pop() {
            let planned = &graph.synapses[at as usize].inputs;
            let inputs = planned.iter().chain(self.inputs.get(&at).into_iter().flatten());
            open.extend(inputs.filter(|input| found.insert(**input)));
        }
        found
    }
}

/// The latest configuration that had the deleted resources, changed so that it stops all services.
fn former_configuration(
    cluster: &Cluster,
    present: &Document,
    deleted: &BTreeSet<&str>,
) -> Option<Document> {
    if deleted.is_empty() {
        return None;
    }
    let (mut cib, mut missing, mut former) = (present.clone(), deleted.len(), None);
    for change in cluster.changelog().iter().rev().take(MAX_CONFIGURATIONS) {
        difference::undo(&mut cib, &change.differences);
        let configured = configured_primitives(&cib);
        let left = deleted.iter().filter(|resource| !configured.contains(**resource)).count();
        if left < missing {
            (missing, former) = (left, Some(cib.clone()));
        }
        if missing == 0 {
            break;
        }
    }
    let mut former = former?;
    manage_everything(&mut former);
    option::set(&mut former, "stop-all-resources", "true");
    Some(former)
}

fn manage_everything(cib: &mut Document) {
    let is_unmanaging = |e: &_| cib.attr(*e, "name").is_some_and(|name| UNMANAGING.contains(&name));
    for setting in Vec::from_iter(cib.descendants(cib.root()).filter(is_unmanaging)) {
        cib.remove(setting);
    }
}

/// The first actions behind these inputs that the present plan has, too, by their synapses there. A probe orders no
/// stops: it waits for the unfencing or the connection of its node, and these wait for all stops there.
fn nearest(
    graph: &Graph,
    inputs: &[u32],
    in_plan: impl Fn(&GraphAction) -> Option<u32>,
) -> BTreeSet<u32> {
    let (mut open, mut seen, mut found) = (inputs.to_vec(), BTreeSet::new(), BTreeSet::new());
    while let Some(at) = open.pop() {
        let synapse = &graph.synapses[at as usize];
        match in_plan(&synapse.action) {
            Some(present) => _ = found.insert(present),
            None if is_probe(&synapse.action) => {}
            None => open.extend(synapse.inputs.iter().filter(|input| seen.insert(**input))),
        }
    }
    found
}
